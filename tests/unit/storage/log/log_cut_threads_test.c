/* log_cut_threads_test.c - a truncation beside a sync on a real disk thread.
 * Both save the list of leader epochs, through the same temporary file. */
#include "base/arena.h"
#include "base/mem.h"
#include "base/must.h"
#include "lib/fixture.h"
#include "storage/log/log.h"
#include "storage/files/names.h"
#include "io/loop/loop.h"
#include <pthread.h>
#include <stdatomic.h>
#include <unistd.h>

static struct {
    struct loops *loops;
    struct log *log;
    pthread_t owner;
    char folder[FIXTURE_PATH_BYTES];
    struct arena arena;
    struct log_append appends[2];
    struct env_timer timer;
    _Atomic bool is_syncing;
    _Atomic bool is_cutting;
    _Atomic bool job_has_renamed;
    enum err cut_err;
} w;

static bool is_owner(void)
{
    return pthread_equal(pthread_self(), w.owner) != 0;
}

static void wait_for(const _Atomic bool *flag, int most_ms)
{
    for (int i = 0; i < most_ms && !atomic_load(flag); i++) {
        usleep(1000);
    }
}

/* The job's sync lasts until the truncation is about to rename its list. */
static enum err sync_slowly(struct file *file, struct why *why)
{
    if (!is_owner()) {
        atomic_store(&w.is_syncing, true);
        wait_for(&w.is_cutting, 10000);
    }
    return disk_real()->ops->sync(file, why);
}

/* The truncation lets the job go first, if the job can. */
static enum err rename_late(struct disk *disk, const char *from, const char *to,
                            struct why *why)
{
    bool is_list = strstr(to, NAMES_EPOCHS) != NULL;
    enum err err;

    if (is_list && is_owner()) {
        atomic_store(&w.is_cutting, true);
        wait_for(&w.job_has_renamed, 200);
    }
    err = disk_real()->ops->rename(disk, from, to, why);
    if (is_list && !is_owner()) {
        atomic_store(&w.job_has_renamed, true);
    }
    return err;
}

static void ignore_failure(void *arg, const struct why *why)
{
}

static void closed(void *arg)
{
    loops_stop(w.loops);
}

static void cut(struct env_timer *timer)
{
    wait_for(&w.is_syncing, 10000);
    w.cut_err = log_truncate(w.log, 1, NULL);
    log_close(w.log, closed, NULL);
}

static void written(struct log_append *append, enum err err)
{
    must(err == ERR_NONE);
    w.timer.fire = cut;
    env_timer_set(loop_env(loops_at(w.loops, 0)), &w.timer, 1);
}

static void append_one(struct log_append *append)
{
    struct batch_options options = BATCH_OPTIONS;
    struct batch_record record = {.timestamp = 1000, .value = STR_LIT("v")};
    struct batch_builder builder;
    struct str batch;

    batch_builder_init(&builder, &w.arena, &options, 256);
    batch_builder_add(&builder, &record);
    must(batch_builder_finish(&builder, &batch) == ERR_NONE);
    *append = (struct log_append){.batch = arena_raw(&w.arena, batch.len),
                                  .bytes = (uint32_t)batch.len,
                                  .leader_epoch = 1,
                                  .done = written};
    memcpy(append->batch, batch.ptr, batch.len);
    log_append(w.log, append);
}

static void start(void *disk)
{
    struct env *env = loop_env(loops_at(w.loops, 0));
    struct log_options options = {.folder = w.folder,
                                  .topic = STR_LIT("t"),
                                  .config = {.segment_bytes = 50000,
                                             .segment_ms = INT64_MAX / 4,
                                             .segment_index_bytes = 1 << 20,
                                             .index_interval_bytes = 1000,
                                             .flush_messages = INT64_MAX,
                                             .flush_ms = INT64_MAX,
                                             .flush_commit = true},
                                  .failed = ignore_failure};
    struct log_recovery report;

    w.owner = pthread_self();
    env->disk = disk;
    must(log_open(env, &options, &w.log, &report, NULL) == ERR_NONE);
    append_one(&w.appends[0]);
    append_one(&w.appends[1]);
}

static void a_sync_does_not_take_the_file_of_a_truncation(void **state)
{
    static struct disk_ops ops;
    static struct disk disk = {&ops};

    ops = *disk_real()->ops;
    ops.sync = sync_slowly;
    ops.rename = rename_late;
    fixture_folder(w.folder);
    assert_int_equal(loops_open(1, 2, &w.loops, NULL), ERR_NONE);
    loops_run(w.loops, start, &disk);
    loops_close(w.loops);
    arena_reset(&w.arena);
    fixture_remove(w.folder);
    assert_true(atomic_load(&w.is_syncing));
    assert_false(atomic_load(&w.job_has_renamed)); /* its list is the older */
    assert_int_equal(w.cut_err, ERR_NONE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_sync_does_not_take_the_file_of_a_truncation),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
