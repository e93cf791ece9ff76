/* wal_test.c - the queue and the files, with members that only count calls. */
#include "base/must.h"
#include "lib/fault.h"
#include "lib/fixture.h"
#include "lib/simdisk.h"
#include "lib/simenv.h"
#include "storage/wal/wal.h"

enum { MEMBERS = 3, CHECKPOINT_BYTES = 4000, IDLE_MS = 1000 };

struct member {
    struct wal_member member;
    int synced;
    int refused;
    int checkpoints;
    int blocking_syncs;
    int released;
};

static struct {
    struct simclock clock;
    struct simdisk *sim;
    struct fault fault;
    struct simenv *simenv;
    struct wal *wal;
    struct member members[MEMBERS];
    _Atomic bool is_allowed;
    size_t bytes; /* of the next append */
    enum err err; /* of wal_forget_now() */
    int failures;
    bool holds_checkpoint;
    bool closes_at_release;
    bool is_closed;
} w;

static struct member *member_of(struct wal_member *member)
{
    return container_of(member, struct member, member);
}

static void on_syncing(struct wal_member *member)
{
}

static void on_synced(struct wal_member *member)
{
    member_of(member)->synced++;
}

static void on_refused(struct wal_member *member)
{
    member_of(member)->refused++;
}

static void on_checkpoint(struct wal_member *member)
{
    member_of(member)->checkpoints++;
    if (!w.holds_checkpoint) {
        wal_checkpointed(member);
    }
}

static enum err on_sync_now(struct wal_member *member, struct why *why)
{
    member_of(member)->blocking_syncs++;
    return ERR_NONE;
}

static void on_closed(void *arg)
{
    w.is_closed = true;
}

static void do_close(void *arg)
{
    wal_close(w.wal, on_closed, NULL);
}

static void on_released(struct wal_member *member)
{
    member_of(member)->released++;
    if (w.closes_at_release) {
        do_close(NULL);
    }
}

static void on_failed(void *arg, const struct why *why)
{
    w.failures++;
}

static int set_up(void **state)
{
    static const struct wal_calls calls = {on_syncing,  on_synced,
                                           on_refused,  on_checkpoint,
                                           on_sync_now, on_released};

    memset(&w, 0, sizeof(w));
    simclock_init(&w.clock, 1);
    w.sim = simdisk_open();
    fault_init(&w.fault, simdisk_disk(w.sim));
    w.simenv = simenv_open(&w.clock, &w.fault.disk);
    w.is_allowed = true;
    w.bytes = 100;
    w.wal = wal_open(
        &(struct wal_options){.env = simenv_env(w.simenv),
                              .folder = "/",
                              .limits = {.log_bytes_max = 10000,
                                         .queue_bytes_max = 10000,
                                         .checkpoint_bytes = CHECKPOINT_BYTES,
                                         .grow_bytes = 1,
                                         .idle_ms = IDLE_MS,
                                         .age_ms = 30000},
                              .is_allowed = &w.is_allowed,
                              .failed = on_failed});
    for (int i = 0; i < MEMBERS; i++) {
        w.members[i].member = (struct wal_member){
            .wal = w.wal, .calls = &calls, .name = str_sub(&"abc"[i], 1)};
        wal_member_init(&w.members[i].member);
    }
    return 0;
}

static void count_file(void *arg, const char *name, bool is_folder)
{
    *(int *)arg += strstr(name, ".wal") != NULL;
}

static int file_count(void)
{
    int count = 0;

    must(!disk_list(simdisk_disk(w.sim), "/", count_file, &count, NULL));
    return count;
}

static int tear_down(void **state)
{
    assert_true(simclock_run_until_idle(&w.clock, 100000));
    assert_int_equal(file_count() > 0, w.failures > 0);
    if (!w.is_closed) {
        simenv_run(w.simenv, do_close, NULL);
    }
    assert_true(w.is_closed);
    simenv_close(w.simenv);
    simdisk_close(w.sim);
    simclock_fini(&w.clock);
    return 0;
}

static void do_add(void *arg)
{
    static char bytes[10000];
    struct member *m = arg;

    assert_true(wal_takes(&m->member, w.bytes));
    wal_add(&m->member, &(struct wal_point){.position = w.bytes},
            &(struct iovec){bytes, w.bytes}, 1);
}

static void do_add_all(void *arg)
{
    for (int i = 0; i < MEMBERS; i++) {
        do_add(&w.members[i]);
    }
}

static void do_checkpointed(void *arg)
{
    wal_checkpointed(&((struct member *)arg)->member);
}

static void do_forget(void *arg)
{
    wal_forget(&((struct member *)arg)->member);
}

static void do_forget_now(void *arg)
{
    struct why why;

    w.err = wal_forget_now(&((struct member *)arg)->member, &why);
}

static void run(void (*action)(void *arg), void *arg)
{
    simenv_run(w.simenv, action, arg);
    simclock_run_for_ms(&w.clock, 50);
}

static void fill_disk(void)
{
    simdisk_limit(w.sim, simdisk_used_bytes(w.sim));
}

static void all_logs_of_a_turn_share_one_sync(void **state)
{
    uint64_t syncs;

    run(do_add_all, NULL);
    syncs = simdisk_sync_count(w.sim);
    simenv_run(w.simenv, do_add_all, NULL);
    assert_int_equal(w.members[0].synced, 1);
    simclock_run_for_ms(&w.clock, 50);
    assert_int_equal(simdisk_sync_count(w.sim), syncs + 1);
    for (int i = 0; i < MEMBERS; i++) {
        assert_int_equal(w.members[i].synced, 2);
    }
}

static void nothing_is_taken_before_it_is_allowed(void **state)
{
    w.is_allowed = false;
    assert_false(wal_takes(&w.members[0].member, 1));
}

static void a_file_stays_until_its_last_log_has_synced(void **state)
{
    w.holds_checkpoint = true;
    run(do_add_all, NULL);
    simclock_run_for_ms(&w.clock, (int64_t)3 * IDLE_MS);
    for (int i = 0; i < MEMBERS; i++) {
        assert_int_equal(file_count(), 1);
        assert_int_equal(w.members[0].released, 0);
        assert_int_equal(w.members[i].checkpoints, 1);
        run(do_checkpointed, &w.members[i]);
    }
    assert_int_equal(file_count(), 0);
    assert_int_equal(w.members[0].released, 1);
}

static void steady_appends_reuse_two_files(void **state)
{
    for (int i = 0; i < 100; i++) {
        run(do_add_all, NULL);
        assert_in_range(file_count(), 1, 2);
    }
    assert_true(counter_get(&wal_counts(w.wal)->checkpoints) > 10);
    assert_true(simdisk_used_bytes(w.sim) < (uint64_t)4 * CHECKPOINT_BYTES);
}

static void a_full_disk_refuses_appends_and_frees_the_file(void **state)
{
    run(do_add_all, NULL);
    fill_disk();
    run(do_add, &w.members[0]);
    assert_int_equal(w.members[0].synced, 1);
    assert_int_equal(w.members[0].refused, 1);
    assert_int_equal(w.members[1].checkpoints, 1);
    assert_int_equal(file_count(), 0);
    assert_false(wal_takes(&w.members[0].member, 1));
}

static void a_log_can_leave_on_a_full_disk(void **state)
{
    run(do_add_all, NULL);
    fill_disk();
    run(do_forget, &w.members[0]);
    assert_int_equal(w.members[0].released, 1);
    assert_int_equal(file_count(), 0);
}

static void a_blocking_forget_on_a_full_disk_removes_all_files(void **state)
{
    run(do_add_all, NULL);
    fill_disk();
    simenv_run(w.simenv, do_add, &w.members[1]);
    simenv_run(w.simenv, do_forget_now, &w.members[0]);
    assert_int_equal(w.err, ERR_NONE);
    assert_int_equal(w.members[1].refused, 1);
    for (int i = 1; i < MEMBERS; i++) {
        assert_int_equal(w.members[i].blocking_syncs, 1);
        assert_int_equal(w.members[i].released, 1);
    }
    simdisk_crash_losing_all(w.sim);
    assert_int_equal(file_count(), 0);
}

static void do_overfill_and_forget(void *arg)
{
    w.bytes = (size_t)2 * CHECKPOINT_BYTES;
    do_add(arg);
    fill_disk();
    do_forget_now(arg);
}

static void appends_resume_after_a_full_file_was_removed(void **state)
{
    run(do_overfill_and_forget, &w.members[0]);
    simclock_run_for_ms(&w.clock, (int64_t)3 * IDLE_MS);
    assert_true(wal_takes(&w.members[0].member, 1));
}

static void fail_a_sync(void)
{
    run(do_add, &w.members[0]);
    w.fault.kinds = FAULT_SYNC;
    fault_arm(&w.fault, 1);
    run(do_add, &w.members[0]);
}

static void a_failed_sync_acknowledges_nothing_and_keeps_the_file(void **state)
{
    fail_a_sync();
    assert_int_equal(w.failures, 1);
    assert_int_equal(w.members[0].synced, 1);
    assert_false(wal_takes(&w.members[1].member, 1));
    simenv_run(w.simenv, do_forget_now, &w.members[0]);
    assert_int_equal(w.err, ERR_DISK);
}

static void a_failed_log_may_be_closed_from_a_release(void **state)
{
    w.closes_at_release = true;
    fail_a_sync();
    assert_true(w.is_closed);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

static void a_point_waits_for_the_sync_of_batches(void **state)
{
    const struct counter *syncs = &wal_counts(w.wal)->syncs;

    run(do_add_all, NULL);
    w.bytes = 0;
    simenv_run(w.simenv, do_add, &w.members[0]);
    w.bytes = 100;
    run(do_add, &w.members[1]);
    assert_int_equal(counter_get(syncs), 2);
    w.bytes = 0;
    run(do_add, &w.members[0]);
    simclock_run_for_ms(&w.clock, 50);
    assert_int_equal(counter_get(syncs), 3);
    assert_int_equal(w.members[0].synced, 3);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_point_waits_for_the_sync_of_batches),
        TEST(all_logs_of_a_turn_share_one_sync),
        TEST(nothing_is_taken_before_it_is_allowed),
        TEST(a_file_stays_until_its_last_log_has_synced),
        TEST(steady_appends_reuse_two_files),
        TEST(a_full_disk_refuses_appends_and_frees_the_file),
        TEST(a_log_can_leave_on_a_full_disk),
        TEST(a_blocking_forget_on_a_full_disk_removes_all_files),
        TEST(appends_resume_after_a_full_file_was_removed),
        TEST(a_failed_sync_acknowledges_nothing_and_keeps_the_file),
        TEST(a_failed_log_may_be_closed_from_a_release),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
