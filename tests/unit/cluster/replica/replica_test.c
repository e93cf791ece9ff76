/* A replica: appends from any loop, the high watermark, who waits for it, and
 * its end while all of that goes on. Each test runs with one loop and with
 * four. */
#include "unit/cluster/replica/loops_world.h"

#include "base/mem.h"
#include "base/trace.h"
#include "cluster/replica/copy.h"
#include "cluster/replica/gate.h"
#include "cluster/replica/replica.h"
#include "cluster/replica/wall.h"
#include "lib/fault.h"
#include "metadata/model/topic_core.h"
#include "storage/log/compact_batch_core.h"
#include "wire/marker.h"

static const unsigned loop_counts[] = {1, 4};

struct partition {
    struct loops_world world;
    struct wall *wall;
    struct replica *replica;
    struct log_recovery report;
    struct why why;
    char path[FIXTURE_PATH_BYTES + 32];
    unsigned owner; /* the last loop */
    bool flush_commit;
    bool removing;
    int32_t timeout_ms; /* of appends */
    _Atomic int failures;
    _Atomic int asked; /* appends that are on their way */
    int64_t segment_bytes;
    int64_t retention_check_ms;
};

static void partition_failed(void *arg, const struct why *why)
{
    atomic_fetch_add(&((struct partition *)arg)->failures, 1);
}

static void partition_do_open(struct errand *errand)
{
    struct partition *p = errand->arg;
    struct replica_options options = {
        .loops = p->world.loops,
        .loop = loop_current(),
        .folder = p->path,
        .topic = STR_LIT("orders"),
        .topic_id = {{1, 2, 3}},
        .partition = 3,
        .leader_epoch = 5,
        .config = {.segment_bytes = p->segment_bytes,
                   .segment_ms = INT64_C(7) * 86400000,
                   .segment_index_bytes = 10 << 20,
                   .index_interval_bytes = 4096,
                   .retention_ms = -1,
                   .retention_bytes = -1,
                   .file_delete_delay_ms = 100,
                   .flush_messages = INT64_MAX,
                   .flush_ms = INT64_MAX,
                   .flush_commit = p->flush_commit},
        .retention_check_ms = p->retention_check_ms,
        .wall = p->wall,
        .failed = partition_failed,
        .failed_arg = p};

    must(replica_open(&options, &p->replica, &p->report, &p->why) == ERR_NONE);
    errand_end(errand);
}

static void partition_open_wall(struct errand *errand)
{
    struct partition *p = errand->arg;

    p->wall = wall_open(loop_env(loop_current()), p->world.folder);
    errand_end(errand);
}

static void partition_open(struct partition *p, unsigned loops, bool commit)
{
    *p = (struct partition){.owner = loops - 1,
                            .flush_commit = commit,
                            .timeout_ms = 30000,
                            .segment_bytes = 1 << 30,
                            .retention_check_ms = 300000};
    loops_world_open(&p->world, loops);
    snprintf(p->path, sizeof(p->path), "%s/orders-3", p->world.folder);
    loops_world_do(&p->world, 0, partition_open_wall, p);
    loops_world_do(&p->world, p->owner, partition_do_open, p);
}

static void partition_do_close(struct errand *errand)
{
    struct partition *p = errand->arg;

    replica_close(p->replica, p->removing, errand_end, errand);
}

static void partition_close(struct partition *p)
{
    loops_world_do(&p->world, p->owner, partition_do_close, p);
    assert_int_equal(atomic_load(&p->failures), 0);
}

static void partition_fini(struct partition *p)
{
    wall_close(p->wall);
    loops_world_close(&p->world);
}

/* ---- appends ---- */

struct one_append {
    struct replica_append append;
    struct errand errand;
    struct partition *partition;
    unsigned from;          /* the loop that asks */
    int64_t high_watermark; /* when it was answered */
    struct arena arena;
};

static void append_done(struct replica_append *append)
{
    struct one_append *a = container_of(append, struct one_append, append);

    must(loop_index(loop_current()) == a->from);
    a->high_watermark = replica_high_watermark(a->partition->replica);
    errand_end(&a->errand);
}

static void append_run(struct errand *errand)
{
    struct one_append *a = errand->arg;
    struct partition *p = a->partition; /* a may be over when this returns */

    replica_append(&a->append);
    atomic_fetch_add(&p->asked, 1);
}

static void append_written(struct replica_append *append);
static bool append_written_wanted; /* by the next append_start() */

static void append_start(struct partition *p, struct one_append *a,
                         unsigned from, int16_t acks, int32_t sequence)
{
    struct str batch;

    *a = (struct one_append){.partition = p, .from = from};
    batch = loops_world_batch(&a->arena, 2, sequence);
    a->append = (struct replica_append){
        .replica = p->replica,
        .batch = (uint8_t *)(uintptr_t)batch.ptr,
        .bytes = (uint32_t)batch.len,
        .acks = acks,
        .timeout_ms = p->timeout_ms,
        .written = append_written_wanted ? append_written : NULL,
        .done = append_done};
    errand_start(&p->world, from, &a->errand, append_run, a);
}

static void append_end(struct one_append *a)
{
    if (!errand_ends_within(&a->errand, 20)) {
        fail_msg("an append was never answered");
    }
    sem_destroy(&a->errand.ended);
    arena_reset(&a->arena);
}

static void an_append_is_answered_where_it_was_asked(void **state)
{
    for (size_t c = 0; c < ARRAY_COUNT(loop_counts); c++) {
        struct partition p;
        struct one_append a;
        int64_t next = 0;

        partition_open(&p, loop_counts[c], true);
        for (unsigned from = 0; from < loop_counts[c]; from++) {
            for (int16_t acks = -1; acks <= 1; acks++) {
                append_start(&p, &a, from, acks, -1);
                append_end(&a);
                assert_int_equal(a.append.err, ERR_NONE);
                assert_int_equal(a.append.base_offset, next);
                assert_int_equal(a.append.log_start_offset, 0);
                next += 2;
                /* What waits for the disk may be read when it is answered. */
                assert_true(acks == 0 || a.high_watermark >= next);
            }
        }
        partition_close(&p);
        partition_fini(&p);
    }
}

static _Atomic int64_t written_at; /* the high watermark then */

static void append_written(struct replica_append *append)
{
    must(append->base_offset == 0 && replica_append_is_written(append));
    atomic_store(&written_at, replica_high_watermark(append->replica));
}

/* What has to keep an order need not wait for the disk each time. */
static void whoever_wants_to_know_hears_when_it_is_written(void **state)
{
    struct partition p;
    struct one_append a;

    for (size_t i = 0; i < ARRAY_COUNT(loop_counts); i++) {
        partition_open(&p, loop_counts[i], true);
        atomic_store(&written_at, -1);
        append_written_wanted = true;
        append_start(&p, &a, 0, -1, 0);
        append_written_wanted = false;
        append_end(&a);
        assert_int_equal(a.append.err, ERR_NONE);
        assert_int_equal(atomic_load(&written_at), 0);
        assert_int_equal(a.high_watermark, 2);
        partition_close(&p);
        partition_fini(&p);
    }
}

static void async_answers_when_it_is_written(void **state)
{
    for (size_t c = 0; c < ARRAY_COUNT(loop_counts); c++) {
        struct partition p;
        struct one_append a;

        partition_open(&p, loop_counts[c], false);
        append_start(&p, &a, 0, -1, -1);
        append_end(&a);
        assert_int_equal(a.append.err, ERR_NONE);
        assert_true(a.high_watermark >= 2);
        partition_close(&p);
        partition_fini(&p);
    }
}

static void a_batch_that_comes_again_has_its_old_offset(void **state)
{
    struct partition p;
    struct one_append a;

    partition_open(&p, 1, true);
    append_start(&p, &a, 0, -1, 0);
    append_end(&a);
    append_start(&p, &a, 0, -1, 2);
    append_end(&a);
    assert_int_equal(a.append.base_offset, 2);
    append_start(&p, &a, 0, -1, 0);
    append_end(&a);
    assert_int_equal(a.append.err, ERR_NONE);
    assert_int_equal(a.append.base_offset, 0);
    append_start(&p, &a, 0, -1, 9);
    append_end(&a);
    assert_int_equal(a.append.err, ERR_OUT_OF_ORDER_SEQUENCE_NUMBER);
    partition_close(&p);
    partition_fini(&p);
}

static void fetch_run(struct errand *errand)
{
    struct partition *p = errand->arg;
    struct log_range range;

    must(log_read(replica_log(p->replica), 1, 1 << 20, true, &range) ==
         ERR_NONE);
    replica_note_fetch(p->replica, 1, &range);
    log_range_unpin(&range);
    errand_end(errand);
}

/* Each loop counts for itself; a batch that comes again counts once. */
static void what_clients_send_and_fetch_is_counted(void **state)
{
    struct partition p;
    struct one_append a;
    struct errand errand;
    struct replica_traffic traffic;

    partition_open(&p, 2, true);
    append_start(&p, &a, 0, -1, 0);
    append_end(&a);
    append_start(&p, &a, 1, -1, 2);
    append_end(&a);
    append_start(&p, &a, 1, -1, 2);
    append_end(&a);
    assert_int_equal(a.append.err, ERR_NONE);
    for (unsigned from = 0; from < 2; from++) {
        errand_start(&p.world, from, &errand, fetch_run, &p);
        assert_true(errand_ends_within(&errand, 20));
        sem_destroy(&errand.ended);
    }
    traffic = replica_traffic(p.replica);
    assert_int_equal(traffic.records_in, 4);
    assert_int_equal(traffic.records_out, 6); /* both from offset 1 on */
    assert_int_equal(traffic.bytes_in, replica_bytes(p.replica));
    assert_int_equal(traffic.bytes_out, 2 * traffic.bytes_in);
    partition_close(&p);
    partition_fini(&p);
}

static void what_was_answered_is_there_after_a_restart(void **state)
{
    struct partition p;
    struct one_append a;

    partition_open(&p, 1, true);
    append_start(&p, &a, 0, 1, -1);
    append_end(&a);
    partition_close(&p);
    loops_world_do(&p.world, p.owner, partition_do_open, &p);
    assert_int_equal(p.report.end_offset, 2);
    assert_int_equal(replica_high_watermark(p.replica), 2);
    assert_int_equal(replica_leader_epoch(p.replica), 5);
    assert_int_equal(log_last_epoch(replica_log(p.replica)), 5);
    partition_close(&p);
    partition_fini(&p);
}

/* ---- waiting ---- */

struct one_waiter {
    struct replica_waiter waiter;
    struct errand errand;
    struct partition *partition;
    int64_t at_least;
    bool waits; /* what replica_wait() said first */
    bool cancelled;
    _Atomic int woken;
};

static void waiter_ask(struct one_waiter *w)
{
    w->waits = replica_wait(w->partition->replica, &w->waiter, w->at_least);
}

/* Woken for less: asks again, as a fetch does. */
static void waiter_wake(struct replica_waiter *waiter)
{
    struct one_waiter *w = container_of(waiter, struct one_waiter, waiter);

    atomic_fetch_add(&w->woken, 1);
    if (replica_is_open(w->partition->replica)) {
        waiter_ask(w);
        if (w->waits) {
            return;
        }
    }
    errand_end(&w->errand);
}

static void waiter_run(struct errand *errand)
{
    struct one_waiter *w = errand->arg;

    w->waiter.wake = waiter_wake;
    waiter_ask(w);
    if (!w->waits) {
        errand_end(errand);
    }
}

static void waiter_start(struct partition *p, struct one_waiter *w,
                         unsigned loop, int64_t at_least)
{
    *w = (struct one_waiter){.partition = p, .at_least = at_least};
    errand_start(&p->world, loop, &w->errand, waiter_run, w);
}

static void waiter_end(struct one_waiter *w)
{
    if (!errand_ends_within(&w->errand, 20)) {
        fail_msg("a waiter was never woken");
    }
    sem_destroy(&w->errand.ended);
}

static void who_waits_is_woken_by_the_high_watermark(void **state)
{
    for (size_t c = 0; c < ARRAY_COUNT(loop_counts); c++) {
        struct partition p;
        struct one_waiter waiters[4];
        struct one_append a;

        partition_open(&p, loop_counts[c], true);
        for (unsigned i = 0; i < loop_counts[c]; i++) {
            waiter_start(&p, &waiters[i], i, 1);
        }
        append_start(&p, &a, 0, 0, -1);
        append_end(&a);
        for (unsigned i = 0; i < loop_counts[c]; i++) {
            waiter_end(&waiters[i]);
        }
        waiter_start(&p, &waiters[0], 0, 2); /* it is there: no wait */
        waiter_end(&waiters[0]);
        assert_int_equal(atomic_load(&waiters[0].woken), 0);
        partition_close(&p);
        partition_fini(&p);
    }
}

static void waiter_cancel(struct errand *errand)
{
    struct one_waiter *w = errand->arg;

    replica_wait_cancel(&w->waiter);
    replica_wait_cancel(&w->waiter); /* twice is once */
    errand_end(errand);
}

static void who_has_cancelled_is_not_woken(void **state)
{
    for (size_t c = 0; c < ARRAY_COUNT(loop_counts); c++) {
        struct partition p;
        struct one_waiter stays, goes;
        struct one_append a;

        partition_open(&p, loop_counts[c], true);
        waiter_start(&p, &goes, 0, 1);
        waiter_start(&p, &stays, 0, 1);
        loops_world_do(&p.world, 0, waiter_cancel, &goes);
        append_start(&p, &a, 0, 0, -1);
        append_end(&a);
        waiter_end(&stays);
        assert_int_equal(atomic_load(&goes.woken), 0);
        sem_destroy(&goes.errand.ended);
        partition_close(&p);
        partition_fini(&p);
    }
}

/* No wake-up is lost: every append must reach every loop's waiter. */
static void appends_and_waiters_race_and_none_sleeps_on(void **state)
{
    struct partition p;
    struct one_waiter waiters[4];
    struct one_append a;

    partition_open(&p, 4, true);
    for (int64_t round = 0; round < 300; round++) {
        for (unsigned i = 0; i < 4; i++) {
            waiter_start(&p, &waiters[i], i, 2 * round + 2);
        }
        append_start(&p, &a, (unsigned)round % 4, 0, -1);
        for (unsigned i = 0; i < 4; i++) {
            waiter_end(&waiters[i]);
        }
        append_end(&a);
    }
    partition_close(&p);
    partition_fini(&p);
}

/* ---- readers and retention ---- */

enum { CHECK_MS = 5, ASKS = 20 };

struct asker {
    struct errand errand;
    struct partition *partition;
    struct env_timer timer;
    int left;
};

/* Runs right after retention, and before the loop takes its mail. */
static void asker_fire(struct env_timer *timer)
{
    struct asker *asker = container_of(timer, struct asker, timer);

    if (asker->left % 2 == 1) {
        (void)replica_log(asker->partition->replica);
    }
    if (--asker->left == 0) {
        errand_end(&asker->errand);
    } else {
        mail_send(loop_current(), &asker->errand.mail);
    }
}

/* Asks for the log, and keeps the loop busy until retention is due. */
static void asker_run(struct errand *errand)
{
    struct asker *asker = container_of(errand, struct asker, errand);

    (void)replica_log(asker->partition->replica);
    usleep(CHECK_MS * 3 * 1000);
    env_timer_set(loop_env(loop_current()), &asker->timer, CHECK_MS * 2);
}

/* The log tells its loop by mail that somebody reads: mail that is sent again
 * before it has arrived would make a ring of the loop's mail. */
static void readers_ask_while_retention_runs(void **state)
{
    struct partition p;
    struct asker asker = {
        .partition = &p, .timer = {.fire = asker_fire}, .left = ASKS};

    partition_open(&p, 1, true);
    partition_close(&p);
    p.retention_check_ms = CHECK_MS;
    loops_world_do(&p.world, p.owner, partition_do_open, &p);
    errand_start(&p.world, p.owner, &asker.errand, asker_run, NULL);
    assert_true(errand_ends_within(&asker.errand, 60));
    partition_close(&p);
    partition_fini(&p);
}

/* ---- the end ---- */

static void close_with_appends_and_waiters(unsigned loops, bool removing)
{
    struct partition p;
    struct one_waiter waiters[4];
    struct one_append appends[64];
    struct errand closing;

    partition_open(&p, loops, true);
    p.removing = removing;
    for (unsigned i = 0; i < loops; i++) {
        waiter_start(&p, &waiters[i], i, 1000000);
    }
    for (unsigned i = 0; i < ARRAY_COUNT(appends); i++) {
        append_start(&p, &appends[i], i % loops, -1, -1);
    }
    /* Nobody finds a replica that closes: what comes has been sent before. */
    while (atomic_load(&p.asked) < (int)ARRAY_COUNT(appends)) {
        usleep(20);
    }
    errand_start(&p.world, p.owner, &closing, partition_do_close, &p);
    for (unsigned i = 0; i < ARRAY_COUNT(appends); i++) {
        append_end(&appends[i]);
        assert_true(
            appends[i].append.err == ERR_NONE ||
            appends[i].append.err ==
                (removing ? ERR_UNKNOWN_TOPIC_OR_PARTITION : ERR_STOPPING));
    }
    for (unsigned i = 0; i < loops; i++) {
        waiter_end(&waiters[i]);
    }
    assert_true(errand_ends_within(&closing, 20));
    sem_destroy(&closing.ended);
    assert_int_equal(access(p.path, F_OK), removing ? -1 : 0);
    assert_int_equal(atomic_load(&p.failures), 0);
    partition_fini(&p);
}

static void a_stop_answers_who_appends_and_wakes_who_waits(void **state)
{
    for (int round = 0; round < 10; round++) {
        close_with_appends_and_waiters(1, false);
        close_with_appends_and_waiters(4, false);
    }
}

static void a_removal_answers_who_appends_and_wakes_who_waits(void **state)
{
    for (int round = 0; round < 10; round++) {
        close_with_appends_and_waiters(1, true);
        close_with_appends_and_waiters(4, true);
    }
}

/* ---- a disk that does not answer ---- */

static struct fault disk;
static struct disk_ops slow_ops;
static enum err (*true_sync)(struct file *file, struct why *why);
static _Atomic bool stuck;

static enum err slow_sync(struct file *file, struct why *why)
{
    while (atomic_load(&stuck)) {
        usleep(1000);
    }
    return true_sync(file, why);
}

static void use_slow_disk(struct errand *errand)
{
    fault_init(&disk, disk_real());
    slow_ops = *disk.disk.ops;
    true_sync = slow_ops.sync;
    slow_ops.sync = slow_sync;
    disk.disk.ops = &slow_ops;
    loop_env(loop_current())->disk = &disk.disk;
    errand_end(errand);
}

static void an_append_gives_up_a_disk_that_does_not_answer(void **state)
{
    for (size_t c = 0; c < ARRAY_COUNT(loop_counts); c++) {
        struct partition p;
        struct one_append patient, hasty;

        partition_open(&p, loop_counts[c], true);
        partition_close(&p);
        loops_world_do(&p.world, p.owner, use_slow_disk, NULL);
        loops_world_do(&p.world, p.owner, partition_do_open, &p);
        atomic_store(&stuck, true);
        append_start(&p, &patient, 0, -1, -1);
        p.timeout_ms = 1; /* a second, at least */
        append_start(&p, &hasty, 0, 1, -1);
        append_end(&hasty);
        assert_int_equal(hasty.append.err, ERR_REQUEST_TIMED_OUT);
        atomic_store(&stuck, false);
        append_end(&patient);
        assert_int_equal(patient.append.err, ERR_NONE);
        assert_true(patient.high_watermark >= 2);
        /* The hasty batch was written too, but may have a sync of its own. */
        p.timeout_ms = 30000;
        append_start(&p, &patient, 0, -1, -1);
        append_end(&patient);
        assert_int_equal(patient.append.base_offset, 4);
        assert_int_equal(patient.high_watermark, 6);
        partition_close(&p);
        partition_fini(&p);
    }
}

static void a_sync_that_fails_is_told_and_answers_nobody(void **state)
{
    struct partition p;
    struct one_append a;

    partition_open(&p, 1, true);
    partition_close(&p);
    loops_world_do(&p.world, p.owner, use_slow_disk, NULL);
    loops_world_do(&p.world, p.owner, partition_do_open, &p);
    disk.kinds = FAULT_SYNC;
    disk.for_good = true;
    fault_arm(&disk, 1);
    append_start(&p, &a, 0, -1, -1);
    for (int i = 0; i < 12000 && atomic_load(&p.failures) == 0; i++) {
        usleep(5000);
    }
    assert_int_equal(atomic_load(&p.failures), 1);
    assert_int_equal(sem_trywait(&a.errand.ended), -1);
    assert_int_equal(replica_high_watermark(p.replica), 0);
    loops_world_do(&p.world, p.owner, partition_do_close, &p);
    append_end(&a);
    assert_int_equal(a.append.err, ERR_STOPPING);
    partition_fini(&p);
}

/* No descriptor for the next segment: to a client that is the disk, which it
 * asks again; nothing has failed. */
static void a_want_of_descriptors_is_the_disk_to_a_client(void **state)
{
    struct partition p;
    struct one_append a;

    partition_open(&p, 1, true);
    partition_close(&p);
    p.segment_bytes = 160; /* of one batch */
    loops_world_do(&p.world, p.owner, use_slow_disk, NULL);
    disk.kinds = FAULT_OPEN; /* before any disk thread reads them */
    disk.for_good = true;
    disk.err = ERR_LIMIT;
    loops_world_do(&p.world, p.owner, partition_do_open, &p);
    for (int32_t sequence = 0; sequence < 6; sequence += 2) {
        fault_arm(&disk, sequence > 0 ? 1 : 0);
        append_start(&p, &a, 0, -1, sequence);
        append_end(&a);
        assert_int_equal(a.append.err, sequence > 0 ? ERR_DISK : ERR_NONE);
        fault_arm(&disk, 0);
        append_start(&p, &a, 0, -1, sequence);
        append_end(&a);
        assert_int_equal(a.append.err, ERR_NONE);
    }
    partition_close(&p);
    partition_fini(&p);
}

/* ---- roles: this node is 0, and no follower ever reports ---- */

static struct topic_partition assigned[4];
static int guests_ended;

static void guest_closing(struct replica_guest *guest, enum err err)
{
    must(err == ERR_NOT_LEADER_OR_FOLLOWER);
    guests_ended++;
}

static void do_take_guest(struct errand *errand)
{
    static struct replica_guest guest = {.closing = guest_closing};

    replica_take_guest(((struct partition *)errand->arg)->replica, &guest);
    errand_end(errand);
}

static void do_assign(struct errand *errand)
{
    struct topic topic = {.partitions_count = 4, .partitions = assigned};

    replica_assign(((struct partition *)errand->arg)->replica, &topic);
    errand_end(errand);
}

/* Brokers 0 and 1 have the partition; acks=all needs both. */
static void assign(struct partition *p, int32_t leader, int32_t leader_epoch,
                   int32_t isr_count)
{
    static const int32_t ids[] = {0, 1};

    assigned[3] = (struct topic_partition){.leader = leader,
                                           .leader_epoch = leader_epoch,
                                           .partition_epoch =
                                               assigned[3].partition_epoch + 1,
                                           .min_insync = 2,
                                           .replicas_count = 2,
                                           .isr_count = isr_count,
                                           .replicas = ids,
                                           .isr = ids};
    loops_world_do(&p->world, p->owner, do_assign, p);
}

static enum err append_with(struct partition *p, int16_t acks)
{
    struct one_append a;

    append_start(p, &a, 0, acks, -1);
    append_end(&a);
    return a.append.err;
}

static void waiting_appends_fail_when_the_role_or_the_isr_goes(void **state)
{
    for (size_t c = 0; c < ARRAY_COUNT(loop_counts); c++) {
        struct partition p;
        struct one_append a;

        partition_open(&p, loop_counts[c], true);
        assign(&p, 0, 5, 2);
        append_start(&p, &a, 0, -1, -1);
        assert_int_equal(append_with(&p, 1), ERR_NONE);
        assign(&p, 0, 5, 1);
        append_end(&a);
        assert_int_equal(a.append.err, ERR_NOT_ENOUGH_REPLICAS_AFTER_APPEND);
        assert_int_equal(append_with(&p, -1), ERR_NOT_ENOUGH_REPLICAS);

        assign(&p, 0, 5, 2);
        append_start(&p, &a, 0, -1, -1);
        assert_int_equal(append_with(&p, 1), ERR_NONE);
        assign(&p, 1, 6, 2);
        append_end(&a);
        assert_int_equal(a.append.err, ERR_NOT_LEADER_OR_FOLLOWER);
        assert_int_equal(a.append.base_offset, 4);
        assert_int_equal(append_with(&p, 1), ERR_NOT_LEADER_OR_FOLLOWER);
        assert_int_equal(replica_high_watermark(p.replica), 0);

        assign(&p, 0, 7, 2);
        assert_true(replica_leads(p.replica));
        assert_false(replica_is_settled(p.replica));
        partition_close(&p);
        partition_fini(&p);
    }
}

static void a_guest_ends_with_its_leader_epoch(void **state)
{
    struct partition p;

    partition_open(&p, 1, true);
    loops_world_do(&p.world, p.owner, do_take_guest, &p);
    assign(&p, 0, 5, 2);
    assert_int_equal(guests_ended, 0);
    assign(&p, 0, 6, 2);
    assert_int_equal(guests_ended, 1);
    loops_world_do(&p.world, p.owner, do_take_guest, &p);
    assign(&p, 1, 7, 2);
    assert_int_equal(guests_ended, 2);
    partition_close(&p);
    partition_fini(&p);
}

/* The refusal comes at once, and reads neither the copy nor the batch. */
static void append_run_with_copies(struct errand *errand)
{
    struct one_append *a = errand->arg;
    struct replica *replica = a->append.replica;
    static struct copy copy;

    replica->copy = &copy;
    replica_append(&a->append);
    replica->copy = NULL;
}

static void a_batch_too_large_for_a_link_is_refused(void **state)
{
    struct partition p;
    struct one_append a = {.partition = &p};
    uint8_t header[BATCH_HEADER_BYTES] = {0}; /* only this much is read */

    partition_open(&p, 1, true);
    a.append = (struct replica_append){.replica = p.replica,
                                       .batch = header,
                                       .bytes = (120 << 20) + 1,
                                       .acks = 1,
                                       .done = append_done};
    errand_start(&p.world, 0, &a.errand, append_run_with_copies, &a);
    append_end(&a);
    assert_int_equal(a.append.err, ERR_MESSAGE_TOO_LARGE);
    assert_int_equal(append_with(&p, 1), ERR_NONE);
    partition_close(&p);
    partition_fini(&p);
}

/* ---- mirrors ---- */

static enum mirror_state mirror;

static void do_set_mirror(struct errand *errand)
{
    static const int32_t self = 0;
    struct replica *replica = ((struct partition *)errand->arg)->replica;
    struct topic topic = {.partitions_count = 4,
                          .partitions = assigned,
                          .settings.mirror = mirror};

    assigned[3] = (struct topic_partition){.leader_epoch = 5,
                                           .replicas_count = 1,
                                           .isr_count = 1,
                                           .replicas = &self,
                                           .isr = &self};
    replica_assign(replica, &topic);
    gate_load(replica, 5, NULL, 0);
    errand_end(errand);
}

static void set_mirror(struct partition *p, enum mirror_state state)
{
    mirror = state;
    loops_world_do(&p->world, p->owner, do_set_mirror, p);
}

/* The batches of a source. */
struct source {
    struct one_append a;
    struct writer writer;
    int64_t end;
};

static void source_init(struct source *s, int64_t offset)
{
    *s = (struct source){.end = offset};
    writer_init(&s->writer, &s->a.arena, 256);
}

/* The leader epoch is higher than ours. */
static void source_add(struct source *s, uint8_t *batch, int16_t attributes)
{
    batch[BATCH_ATTRIBUTES_AT + 1] |= (uint8_t)attributes;
    batch_seal(batch);
    batch_set_base_offset(batch, s->end);
    batch_set_leader_epoch(batch, 99);
    writer_raw(&s->writer, batch, batch_bytes(batch));
    s->end += (int64_t)bytes_get_i32(batch + BATCH_LAST_OFFSET_DELTA_AT) + 1;
}

/* Two records of producer 7, always with the same sequence. */
static void source_add_data(struct source *s, int16_t attributes)
{
    source_add(s,
               (uint8_t *)(uintptr_t)loops_world_batch(&s->a.arena, 2, 9).ptr,
               attributes);
}

static void source_add_empty(struct source *s, int32_t count,
                             int64_t producer_id, int16_t attributes)
{
    uint8_t batch[BATCH_HEADER_BYTES];

    compact_header(&(struct batch_header){.last_offset_delta = count - 1,
                                          .producer_id = producer_id},
                   batch);
    source_add(s, batch, attributes);
}

static void source_start(struct source *s, struct partition *p)
{
    struct str all = writer_output(&s->writer);

    s->a.partition = p;
    s->a.append =
        (struct replica_append){.replica = p->replica,
                                .batch = (uint8_t *)(uintptr_t)all.ptr,
                                .bytes = (uint32_t)all.len,
                                .acks = -1,
                                .timeout_ms = p->timeout_ms,
                                .is_mirrored = true,
                                .done = append_done};
    errand_start(&p->world, 0, &s->a.errand, append_run, &s->a);
}

static enum err source_send(struct source *s, struct partition *p)
{
    source_start(s, p);
    append_end(&s->a);
    return s->a.append.err;
}

static enum err copy_at(struct partition *p, int64_t offset)
{
    struct source s;

    source_init(&s, offset);
    source_add_data(&s, BATCH_TRANSACTIONAL);
    return source_send(&s, p);
}

static void a_mirror_and_clients_never_write_at_the_same_time(void **state)
{
    struct partition p;

    partition_open(&p, 4, true);
    assert_int_equal(copy_at(&p, 0), ERR_POLICY_VIOLATION);
    set_mirror(&p, MIRROR_COPYING);
    assert_int_equal(append_with(&p, 1), ERR_POLICY_VIOLATION);
    assert_int_equal(copy_at(&p, 1), ERR_OFFSET_OUT_OF_RANGE);
    assert_int_equal(copy_at(&p, 0), ERR_NONE);
    assert_int_equal(copy_at(&p, 0), ERR_OFFSET_OUT_OF_RANGE);
    set_mirror(&p, MIRROR_STOPPED);
    assert_int_equal(copy_at(&p, 2), ERR_POLICY_VIOLATION);
    assert_int_equal(append_with(&p, 1), ERR_POLICY_VIOLATION);
    assert_int_equal(replica_last_stable_offset(p.replica), 0);
    set_mirror(&p, MIRROR_PROMOTED);
    assert_int_equal(copy_at(&p, 3), ERR_POLICY_VIOLATION);
    assert_int_equal(append_with(&p, -1), ERR_NONE);
    assert_int_equal(replica_last_stable_offset(p.replica), 5); /* one ABORT */
    assign(&p, 1, 6, 2);
    assert_int_equal(copy_at(&p, 5), ERR_NOT_LEADER_OR_FOLLOWER);
    partition_close(&p);
    partition_fini(&p);
}

static void source_add_every_kind(struct source *s)
{
    uint8_t marker[MARKER_BYTES];

    marker_write(marker, 7, 3, &(struct control_marker){CONTROL_ABORT, -1, 1});
    for (int i = 0; i < 600; i++) {
        source_add_empty(s, i % 200 < 2 ? INT32_MAX : 1, -1, 0);
        source_add_data(s, BATCH_LOG_APPEND_TIME);
        source_add_data(s, BATCH_TRANSACTIONAL);
        source_add(s, marker, 0);
        source_add(s, marker, BATCH_DELETE_HORIZON);
        source_add_empty(s, 3, 8, BATCH_TRANSACTIONAL);
        source_add_empty(s, 1, 8, BATCH_TRANSACTIONAL | BATCH_CONTROL);
    }
}

static void two_workers_store_every_kind_of_batch_once(void **state)
{
    for (size_t c = 0; c < ARRAY_COUNT(loop_counts); c++) {
        struct partition p;
        struct source s[2];
        size_t bytes;

        partition_open(&p, loop_counts[c], c == 0);
        set_mirror(&p, MIRROR_COPYING);
        for (int i = 0; i < 2; i++) {
            source_init(&s[i], 0);
            source_add_every_kind(&s[i]);
        }
        bytes = writer_total(&s[0].writer);
        source_start(&s[0], &p);
        assert_int_equal(source_send(&s[1], &p), ERR_OFFSET_OUT_OF_RANGE);
        append_end(&s[0].a);
        assert_int_equal(s[0].a.append.copied_end, s[0].end);
        assert_int_equal(s[0].a.high_watermark, s[0].end);
        partition_close(&p);
        loops_world_do(&p.world, p.owner, partition_do_open, &p);
        assert_int_equal(p.report.damaged_count, 0);
        assert_int_equal(replica_last_stable_offset(p.replica), s[0].end);
        assert_int_equal(replica_bytes(p.replica), bytes);
        assert_int_equal(log_epoch_of(p.replica->log, s[0].end - 1), 5);
        partition_close(&p);
        partition_fini(&p);
    }
}

static void wrong_batches_of_a_mirror_are_refused(void **state)
{
    struct partition p;
    struct source s;

    partition_open(&p, 1, true);
    set_mirror(&p, MIRROR_COPYING);
    for (int i = 0; i < BATCH_HEADER_BYTES; i++) {
        if (i < BATCH_LEADER_EPOCH_AT || i >= BATCH_MAGIC_AT) {
            source_init(&s, 0);
            source_add_empty(&s, 1, -1, 0);
            ((uint8_t *)(uintptr_t)writer_output(&s.writer).ptr)[i] ^= 1;
            assert_int_equal(source_send(&s, &p),
                             i < 8 ? ERR_OFFSET_OUT_OF_RANGE : ERR_CORRUPT);
        }
    }
    assert_int_equal(log_end_offset(p.replica->log), 0);
    partition_close(&p);
    partition_fini(&p);
}

static void a_removal_answers_a_mirror_between_two_slices(void **state)
{
    struct partition p;
    struct source s;

    partition_open(&p, 1, true);
    set_mirror(&p, MIRROR_COPYING);
    source_init(&s, 0);
    for (int i = 0; i < 100000; i++) {
        source_add_empty(&s, 1, -1, 0);
    }
    source_start(&s, &p);
    p.removing = true;
    partition_close(&p);
    append_end(&s.a);
    assert_true(s.a.append.err == ERR_UNKNOWN_TOPIC_OR_PARTITION ||
                s.a.high_watermark == s.end);
    partition_fini(&p);
}

static int quiet(void **state)
{
    trace_level_set(TRACE_ERROR);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_append_is_answered_where_it_was_asked),
        cmocka_unit_test(whoever_wants_to_know_hears_when_it_is_written),
        cmocka_unit_test(waiting_appends_fail_when_the_role_or_the_isr_goes),
        cmocka_unit_test(a_guest_ends_with_its_leader_epoch),
        cmocka_unit_test(a_batch_too_large_for_a_link_is_refused),
        cmocka_unit_test(a_mirror_and_clients_never_write_at_the_same_time),
        cmocka_unit_test(two_workers_store_every_kind_of_batch_once),
        cmocka_unit_test(wrong_batches_of_a_mirror_are_refused),
        cmocka_unit_test(a_removal_answers_a_mirror_between_two_slices),
        cmocka_unit_test(async_answers_when_it_is_written),
        cmocka_unit_test(a_batch_that_comes_again_has_its_old_offset),
        cmocka_unit_test(what_clients_send_and_fetch_is_counted),
        cmocka_unit_test(what_was_answered_is_there_after_a_restart),
        cmocka_unit_test(who_waits_is_woken_by_the_high_watermark),
        cmocka_unit_test(who_has_cancelled_is_not_woken),
        cmocka_unit_test(appends_and_waiters_race_and_none_sleeps_on),
        cmocka_unit_test(readers_ask_while_retention_runs),
        cmocka_unit_test(a_stop_answers_who_appends_and_wakes_who_waits),
        cmocka_unit_test(a_removal_answers_who_appends_and_wakes_who_waits),
        cmocka_unit_test(an_append_gives_up_a_disk_that_does_not_answer),
        cmocka_unit_test(a_sync_that_fails_is_told_and_answers_nobody),
        cmocka_unit_test(a_want_of_descriptors_is_the_disk_to_a_client),
    };

    return cmocka_run_group_tests(tests, quiet, NULL);
}
