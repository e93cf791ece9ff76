/* How the files of deleted segments and logs go: never in the way of syncs. */
#include "unit/storage/log/one_log.h"

#include <string.h>

enum { JOBS_MAX = 256, OPEN_MAX = 256 };

/* Sees what a log does, and passes it on. */
static struct {
    const struct env_ops *env;
    const struct disk_ops *disk;
    struct env_ops env_spy;
    struct disk_ops disk_spy;
    void (*run)(struct work *work); /* of the job that runs */
    uint64_t key;                   /* of the latest job that removed a .log */
    int keys;                       /* how often that changed */
    int removed;                    /* .log files, in all */
    int removed_by_job_max;
    char *open[OPEN_MAX]; /* paths */
    int removed_while_open;
} spy;

static struct work *spied[JOBS_MAX];
static void (*spied_run[JOBS_MAX])(struct work *work);

static void spy_run(struct work *work)
{
    int removed = spy.removed;
    size_t i = 0;

    while (spied[i] != work) {
        i++;
    }
    work->run = spied_run[i];
    spied[i] = NULL;
    work->run(work);
    if (spy.removed > removed) {
        spy.keys += spy.key != work->key;
        spy.key = work->key;
        spy.removed_by_job_max =
            MAX(spy.removed_by_job_max, spy.removed - removed);
    }
}

static void spy_work(struct env *env, struct work *work)
{
    size_t i = 0;

    while (spied[i] != NULL) {
        i++;
        assert_true(i < JOBS_MAX);
    }
    spied[i] = work;
    spied_run[i] = work->run;
    work->run = spy_run;
    spy.env->work(env, work);
}

static enum err spy_open(struct disk *disk, const char *path,
                         enum file_mode mode, struct file **out,
                         struct why *why)
{
    enum err err = spy.disk->open(disk, path, mode, out, why);

    for (size_t i = 0; err == ERR_NONE && i < OPEN_MAX; i++) {
        if (spy.open[i] == NULL) {
            spy.open[i] = mem_dupz(path);
            return err;
        }
    }
    return err;
}

/* The path that is open as this file, or NULL. */
static char **spy_find(const char *path, size_t length)
{
    for (size_t i = 0; i < OPEN_MAX; i++) {
        if (spy.open[i] != NULL && strlen(spy.open[i]) == length &&
            memcmp(spy.open[i], path, length) == 0) {
            return &spy.open[i];
        }
    }
    return NULL;
}

static enum err spy_close(struct file *file, struct why *why)
{
    char **open = spy_find(file->path, strlen(file->path));

    assert_non_null(open);
    mem_free(*open);
    *open = NULL;
    return spy.disk->close(file, why);
}

static enum err spy_remove(struct disk *disk, const char *path, struct why *why)
{
    const char *dot = strstr(path, ".log");

    if (dot != NULL) {
        spy.removed++;
        spy.removed_while_open +=
            spy_find(path, (size_t)(dot - path) + strlen(".log")) != NULL;
    }
    return spy.disk->remove(disk, path, why);
}

static void spy_on(struct one_log *one)
{
    struct env *env = simenv_env(one->simenv);

    memset(&spy, 0, sizeof(spy));
    spy.env = env->ops;
    spy.env_spy = *env->ops;
    spy.env_spy.work = spy_work;
    env->ops = &spy.env_spy;
    spy.disk = one->disk->ops;
    spy.disk_spy = *one->disk->ops;
    spy.disk_spy.open = spy_open;
    spy.disk_spy.close = spy_close;
    spy.disk_spy.remove = spy_remove;
    one->disk->ops = &spy.disk_spy;
}

/* A log of so many segments, all of which but the last one may go. */
static void fill(struct one_log *one, int segments)
{
    one_init(one, 1);
    spy_on(one);
    one->config.segment_bytes = 200; /* a batch */
    one->config.retention_bytes = 0;
    one->config.file_delete_delay_ms = 0;
    one_open(one, false);
    for (int i = 0; i < segments; i++) {
        (void)one_put(one, (struct one_batch){.count = 1, .value_bytes = 100});
    }
    one_show(one);
}

static void do_retain(void *arg)
{
    (void)log_retain(((struct one_log *)arg)->log, 1);
}

/* All with one key: the disk threads run one of them at a time. */
static void segments_are_removed_by_a_job_each_one_at_a_time(void **state)
{
    struct one_log one;

    (void)state;
    fill(&one, 40);
    for (int i = 0; i < 3; i++) {
        simenv_run(one.simenv, do_retain, &one);
    }
    simclock_run_for_ms(&one.clock, 2000);
    assert_int_equal(spy.removed, 39);
    assert_int_equal(spy.removed_by_job_max, 1);
    assert_int_equal(spy.keys, 1);
    one_close(&one);
    one_fini(&one);
}

/* Whoever closes a removed file last waits until its blocks are free: that is
 * not to be a loop. */
static void
loops_close_the_files_of_a_segment_before_it_is_removed(void **state)
{
    struct one_log one;

    (void)state;
    fill(&one, 10);
    simenv_set_pace(one.simenv, (struct simenv_pace){.mail_us = 100000});
    simenv_run(one.simenv, do_retain, &one);
    simclock_run_for_ms(&one.clock, 2000);
    assert_int_equal(spy.removed, 9);
    assert_int_equal(spy.removed_while_open, 0);
    one_close(&one);
    one_fini(&one);
}

static void do_remove(void *arg)
{
    struct one_log *one = arg;

    log_remove(one->log, one_closed, one);
}

static void a_log_is_removed_by_a_job_for_each_segment(void **state)
{
    struct one_log one;

    (void)state;
    fill(&one, 20);
    simenv_run(one.simenv, do_remove, &one);
    assert_true(simclock_run_until_set(&one.clock, &one.closed, 10000));
    assert_int_equal(spy.removed, 20);
    assert_int_equal(spy.removed_by_job_max, 1);
    assert_int_equal(spy.keys, 1);
    one_fini(&one);
}

/* With flush = "async" nobody else may ever ask for the sync. */
static void retention_syncs_what_is_due_and_is_not_on_the_disk(void **state)
{
    struct one_log one;

    (void)state;
    one_init(&one, 2);
    one.config.flush_commit = false;
    one.config.retention_ms = 0;
    one_open(&one, false);
    (void)one_append(&one, (struct one_batch){.count = 5});
    one_settle(&one);
    one_show(&one);
    assert_int_equal(log_retain(one.log, 99999), 1000);
    assert_int_equal(log_local_start(one.log), 0);
    one_settle(&one);
    assert_int_equal(log_flushed_end(one.log), 5);
    assert_true(log_retain(one.log, 99999) == INT64_MAX);
    assert_int_equal(log_local_start(one.log), 5);
    one_close(&one);
    one_fini(&one);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(segments_are_removed_by_a_job_each_one_at_a_time),
        cmocka_unit_test(
            loops_close_the_files_of_a_segment_before_it_is_removed),
        cmocka_unit_test(a_log_is_removed_by_a_job_for_each_segment),
        cmocka_unit_test(retention_syncs_what_is_due_and_is_not_on_the_disk),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
