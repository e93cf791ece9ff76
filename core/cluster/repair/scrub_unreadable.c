/* scrub_unreadable.c - verifies the files around a read that has failed.
 *
 * The reader gets a retriable error. The verification then finds out which
 * offsets are damaged, or rebuilds an index. The error may be transient, so the
 * verification is repeated with a backoff until the damage has gone. */
#include "cluster/repair/scrub_private.h"

#include "base/mem.h"
#include "base/trace.h"
#include "io/loop/read_errors.h"
#include "storage/files/names.h"

#include <stdlib.h>

enum {
    UNREADABLE_FILES_MAX = 1000, /* further files wait for their next read */
    UNREADABLE_REST_MS_MIN = 2000,
    UNREADABLE_REST_MS_MAX = 300000, /* each try may stall the disk */
    UNREADABLE_AGAIN_MS = 10000,     /* the longest rest after a new error */
    UNREADABLE_BUSY_MS = 200,
    UNREADABLE_BUSY_TRIES = 50,
};

/* Exactly one of its timer and its slice is pending. */
struct unreadable {
    struct scrub *scrub;
    char *path;
    int64_t base;    /* of its segment */
    int64_t damaged; /* the first damaged offset of this pass; -1: none */
    int32_t tries;
    int32_t rest_ms;
    bool is_verifying;
    bool is_retry;         /* this pass expects to fail */
    bool has_failed_again; /* during the rest */
    struct env_timer timer;
    struct scrub_slice slice;
};

static void unreadable_forget(struct env_timer *timer)
{
    struct unreadable *file = container_of(timer, struct unreadable, timer);

    env_timer_stop(file->scrub->env, timer);
    (void)map_remove(&file->scrub->unreadable, str_of(file->path));
    mem_free(file->path);
    mem_free(file);
}

static void unreadable_verify(struct env_timer *timer)
{
    struct unreadable *file = container_of(timer, struct unreadable, timer);

    file->is_verifying = true;
    scrub_submit(file->scrub, &file->slice);
}

/* After a rest: verifies the whole segment if another read has failed, or else
 * from the first damage on. */
static void unreadable_repeat(struct env_timer *timer)
{
    struct unreadable *file = container_of(timer, struct unreadable, timer);

    if (!file->has_failed_again && file->damaged < 0) {
        unreadable_forget(timer);
        return;
    }
    file->slice.verify.from =
        file->has_failed_again ? file->base : file->damaged;
    file->is_retry = !file->has_failed_again;
    file->has_failed_again = false;
    file->damaged = -1;
    file->tries = 0;
    timer->fire = unreadable_verify;
    unreadable_verify(timer);
}

static void unreadable_sliced(struct scrub_slice *slice)
{
    struct unreadable *file = container_of(slice, struct unreadable, slice);
    struct verify *verify = &slice->verify;
    int64_t delay_ms = 0;

    file->is_verifying = false;
    if (file->scrub->is_closing) {
        unreadable_forget(&file->timer);
        return;
    }
    if (file->damaged < 0 &&
        (verify->err == ERR_NONE
             ? verify->damaged < verify->next
             : file->is_retry && verify->err != ERR_CLOSED)) {
        file->damaged = verify->err ? verify->from : verify->damaged;
    }
    verify->from = verify->err ? verify->from : verify->next;
    if (verify->err == ERR_BUSY && ++file->tries < UNREADABLE_BUSY_TRIES) {
        delay_ms = UNREADABLE_BUSY_MS;
    } else if (verify->err || verify->checks_files ||
               verify->from >= MIN(verify->to, verify->segment_end)) {
        file->rest_ms = MIN(MAX(2 * file->rest_ms, UNREADABLE_REST_MS_MIN),
                            UNREADABLE_REST_MS_MAX);
        file->timer.fire = unreadable_repeat;
        delay_ms = file->rest_ms;
    }
    env_timer_set(file->scrub->env, &file->timer, delay_ms);
}

/* Notes another failed read, and returns whether it counts against the disk.
 * During a verification it does not: that may be on its way to the same sector,
 * or may have caused the read itself. */
static bool unreadable_fail_again(struct unreadable *file)
{
    if (file->timer.fire != unreadable_repeat) {
        return false;
    }
    if (!file->has_failed_again && file->rest_ms > UNREADABLE_AGAIN_MS) {
        env_timer_set(file->scrub->env, &file->timer, UNREADABLE_AGAIN_MS);
    }
    file->has_failed_again = true;
    return true;
}

/* Aims the slice at the segment of "TOPIC-PARTITION/BASE.SUFFIX", or else at
 * the small files of that partition. False: it is not an open copy. */
static bool unreadable_aim(struct scrub *scrub, const char *in_log,
                           struct scrub_slice *slice)
{
    const char *slash = strchr(in_log, '/');
    const char *dash =
        slash == NULL ? NULL : memrchr(in_log, '-', (size_t)(slash - in_log));
    const struct topic *topic =
        dash == NULL
            ? NULL
            : topics_find(&controller_state(scrub->options.controller)->topics,
                          str_sub(in_log, (size_t)(dash - in_log)));
    const char *suffix;
    struct replica *replica;

    if (topic == NULL) {
        return false;
    }
    slice->verify.topic_id = topic->id;
    slice->partition = (int32_t)strtol(dash + 1, NULL, 10);
    replica =
        replicas_find(scrub->options.replicas, topic->id, slice->partition);
    if (replica == NULL) {
        return false;
    }
    suffix = strchr(slash, '.');
    slice->verify.checks_files =
        suffix == NULL || !names_parse(slash + 1, suffix, &slice->verify.from);
    slice->verify.to = log_flushed_end(replica_log(replica));
    return true;
}

/* The path relative to the folder; NULL: it lies elsewhere. */
static const char *unreadable_below(const char *path, const char *folder)
{
    size_t length = strlen(folder);

    return strncmp(path, folder, length) == 0 && path[length] == '/'
               ? path + length + 1
               : NULL;
}

static void unreadable_heard(void *arg, const char *path, const char *text)
{
    struct scrub *scrub = arg;
    const char *in_data = unreadable_below(path, scrub->options.data_folder);
    const char *in_log =
        in_data == NULL ? NULL : unreadable_below(in_data, "log");
    struct scrub_slice slice = {
        .verify = {.checks_files = true, .max_bytes = SCRUB_SLICE_BYTES},
        .done = unreadable_sliced};
    struct unreadable *file;

    if (in_log == NULL &&
        (in_data == NULL || unreadable_below(in_data, "quorum") == NULL)) {
        return;
    }
    file = map_find(&scrub->unreadable, str_of(path));
    if (file == NULL || unreadable_fail_again(file)) {
        step_back_note_error(scrub->options.step_back);
    }
    if (file != NULL || map_count(&scrub->unreadable) >= UNREADABLE_FILES_MAX) {
        return;
    }
    trace_gated(&scrub->unreadable_lines, env_now_ms(scrub->env), 2, "%s",
                text);
    if (in_log != NULL && !unreadable_aim(scrub, in_log, &slice)) {
        return;
    }
    file = MEM_NEW(struct unreadable);
    *file = (struct unreadable){.scrub = scrub,
                                .path = mem_dupz(path),
                                .base = slice.verify.from,
                                .damaged = -1,
                                .timer.fire = unreadable_verify,
                                .slice = slice};
    map_put(&scrub->unreadable, str_of(file->path), file);
    unreadable_verify(&file->timer);
}

void scrub_unreadable_open(struct scrub *scrub)
{
    read_errors_watch(controller_loop(scrub->options.controller),
                      unreadable_heard, scrub);
}

void scrub_unreadable_close(struct scrub *scrub)
{
    struct str path;
    void *value;

    read_errors_watch(NULL, NULL, NULL);
    for (size_t at = 0; map_next(&scrub->unreadable, &at, &path, &value);) {
        struct unreadable *file = value;

        if (!file->is_verifying) {
            unreadable_forget(&file->timer);
        }
    }
}
