/* redo_threads_test.c - logs on two real loops append and truncate, while disk
 * threads sync and discard the write-ahead files. */
#include "base/arena.h"
#include "base/mem.h"
#include "base/must.h"
#include "lib/backstage.h"
#include "lib/fixture.h"
#include "lib/simdisk.h"
#include "storage/log/log.h"
#include "lib/replay.h"
#include "storage/wal/wal.h"

enum { LOOPS = 2, LOGS = 3, ROUNDS = 300, CUT_EACH = 7, BYTES_MAX = 200 };

struct partition {
    char *folder;
    struct log *log;
    struct log_append append;
    struct waiter waiter;
    uint8_t batch[BYTES_MAX];
    int rounds;
    atomic_bool is_closed;
};

/* What one loop owns. */
struct share {
    struct wal *wal;
    struct partition partitions[LOGS];
    atomic_bool is_closed;
};

static struct simdisk *sim;
static struct share shares[LOOPS];

static void must_not_fail(void *arg, const struct why *why)
{
    must(false);
}

static void append_next(struct partition *p);

/* Cuts the last batch off now and then, before it is flushed. */
static void appended(struct log_append *append, enum err err)
{
    struct partition *p = container_of(append, struct partition, append);

    must(err == ERR_NONE);
    if (++p->rounds % CUT_EACH == 0) {
        must(log_truncate(p->log, append->base_offset, NULL) == ERR_NONE);
    }
    if (!watch_wait(log_flushed_watch(p->log), &p->waiter,
                    log_end_offset(p->log))) {
        append_next(p);
    }
}

static void append_next(struct partition *p)
{
    struct batch_options options = BATCH_OPTIONS;
    struct batch_builder builder;
    struct arena arena = {0};
    struct str batch;

    if (p->rounds == ROUNDS) {
        log_close(p->log, backstage_raise, &p->is_closed);
        return;
    }
    batch_builder_init(&builder, &arena, &options, BYTES_MAX);
    batch_builder_add(&builder, &(struct batch_record){.value = STR_LIT("v")});
    must(batch_builder_finish(&builder, &batch) == ERR_NONE);
    memcpy(p->batch, batch.ptr, batch.len);
    p->append = (struct log_append){
        .batch = p->batch, .bytes = (uint32_t)batch.len, .done = appended};
    arena_reset(&arena);
    log_append(p->log, &p->append);
}

static void flushed(struct waiter *waiter)
{
    append_next(container_of(waiter, struct partition, waiter));
}

static struct log_recovery open_log(struct partition *p, struct wal *wal)
{
    struct log_options options = {.folder = p->folder,
                                  .topic = STR_LIT("t"),
                                  .topic_id = {{7}},
                                  .config = {.segment_bytes = 3000,
                                             .segment_ms = INT64_MAX / 4,
                                             .segment_index_bytes = 1 << 20,
                                             .flush_commit = true},
                                  .wal = wal,
                                  .failed = must_not_fail};
    struct log_recovery report;

    must(!log_open(loop_env(loop_current()), &options, &p->log, &report, NULL));
    return report;
}

static void open_wal(void *arg)
{
    struct share *share = arg;
    struct wal_options options = {.env = loop_env(loop_current()),
                                  .folder = "/",
                                  .sibling = shares[0].wal,
                                  .limits = wal_limits_default(),
                                  .failed = must_not_fail};

    options.env->disk = simdisk_disk(sim);
    options.limits.overlaps_min = 0;
    options.limits.checkpoint_bytes = 2000;
    options.limits.grow_bytes = 500;
    share->wal = wal_open(&options);
}

static void start(void *arg)
{
    struct share *share = arg;

    for (int i = 0; i < LOGS; i++) {
        struct partition *p = &share->partitions[i];

        p->folder = mem_printf("/t%d-%d", (int)(share - shares), i);
        p->waiter.wake = flushed;
        (void)open_log(p, share->wal);
        append_next(p);
    }
}

static void close_wal(void *arg)
{
    struct share *share = arg;

    must(counter_get(&wal_counts(share->wal)->appends) > 0);
    wal_close(share->wal, backstage_raise, &share->is_closed);
}

static void check_log(void *arg)
{
    struct partition *p = arg;
    struct log_recovery report = open_log(p, NULL);

    must(report.end_offset == ROUNDS - ROUNDS / CUT_EACH);
    must(report.damaged_offset < 0);
    p->is_closed = false;
    log_close(p->log, backstage_raise, &p->is_closed);
}

static void wait_for_log(struct partition *p)
{
    UNTIL(p->is_closed);
}

static void truncations_race_with_syncs_and_checkpoints(void **state)
{
    sim = simdisk_open();
    for (unsigned loop = 0; loop < LOOPS; loop++) {
        backstage_run(loop, open_wal, &shares[loop]);
    }
    for (unsigned loop = 0; loop < LOOPS; loop++) {
        backstage_run(loop, start, &shares[loop]);
    }
    for (unsigned loop = 0; loop < LOOPS; loop++) {
        for (int i = 0; i < LOGS; i++) {
            wait_for_log(&shares[loop].partitions[i]);
        }
        backstage_run(loop, close_wal, &shares[loop]);
        UNTIL(shares[loop].is_closed);
    }
    simdisk_crash_losing_all(sim);
    assert_int_equal(replay_all(simdisk_disk(sim), "/", NULL), ERR_NONE);
    for (int i = 0; i < LOOPS * LOGS; i++) {
        struct partition *p = &shares[i / LOGS].partitions[i % LOGS];

        backstage_run(0, check_log, p);
        wait_for_log(p);
        mem_free(p->folder);
    }
    simdisk_close(sim);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(truncations_race_with_syncs_and_checkpoints),
    };

    return cmocka_run_group_tests(tests, backstage_open, backstage_close);
}
