/* log_damage.c - the list of damaged ranges, in memory and in the folder.
 *
 * Any thread adds a range, under the lock, and sends mail to the owner loop.
 * The owner stores the list and calls options.damage_changed. The mail pins the
 * log until it is delivered. */
#include "storage/log/log_private.h"

#include "base/must.h"
#include "base/trace.h"
#include "storage/files/damage_core.h"

enum { LOG_DAMAGE_RETRY_MS = 1000 };

static void log_damage_lock(struct log *log)
{
    must(pthread_mutex_lock(&log->damage.lock) == 0);
}

static void log_damage_unlock(struct log *log)
{
    must(pthread_mutex_unlock(&log->damage.lock) == 0);
}

bool log_is_damaged(const struct log *log)
{
    return atomic_load_explicit(&log->damage.any, memory_order_acquire);
}

void log_damage_list(struct log *log, struct damage_list *out)
{
    out->count = 0;
    if (log_is_damaged(log)) {
        log_damage_lock(log);
        damage_copy(out, &log->damage.list);
        log_damage_unlock(log);
    }
}

bool log_damage_in(struct log *log, int64_t from, int64_t to,
                   struct log_damage *out)
{
    bool found = false;

    if (log_is_damaged(log)) {
        log_damage_lock(log);
        found = damage_find(&log->damage.list, from, to, out);
        log_damage_unlock(log);
    }
    return found;
}

enum err log_damage_store(struct log *log, struct why *why)
{
    struct damage_list list = {0};
    enum err err;

    log_damage_list(log, &list);
    err = small_files_save_damage(log->env->disk, log->folder, &list, why);
    damage_fini(&list);
    log->damage.is_unsaved = err != ERR_NONE;
    if (err && log->state == LOG_OPEN && log->damage.is_open) {
        env_timer_set(log->env, &log->damage.retry, LOG_DAMAGE_RETRY_MS);
    }
    return err;
}

static void log_damage_retry(struct env_timer *timer)
{
    struct log *log = container_of(timer, struct log, damage.retry);

    if (log->state == LOG_OPEN) {
        enum err err = log_damage_store(log, NULL);

        (void)err; /* the timer is set again */
    }
}

static void log_damage_deliver(struct mail *mail)
{
    struct log *log = container_of(mail, struct log, damage.mail);
    struct why why;

    log_damage_lock(log);
    log->damage.is_posted = false;
    log_damage_unlock(log);
    log_damage_trim(log);
    if (!log->removing && log_damage_store(log, &why)) {
        trace(TRACE_WARN, "cannot store the list of damage yet: %s", why.text);
    }
    log->listed.is_stale = true;
    log_segments_update(log);
    if (log->state == LOG_OPEN && log->damage.changed != NULL) {
        log->damage.changed(log->damage.changed_arg);
    }
    (void)atomic_fetch_sub(&log->pins, 1);
}

/* Under the lock, after each change of the list. */
static void log_damage_post(struct log *log)
{
    atomic_store_explicit(&log->damage.any, log->damage.list.count > 0,
                          memory_order_release);
    if (log->damage.is_open && !log->damage.is_posted) {
        log->damage.is_posted = true;
        (void)atomic_fetch_add(&log->pins, 1);
        env_post(log->env, &log->damage.mail);
    }
}

void log_damage_init(struct log *log, const struct log_options *options)
{
    log->damage.changed = options->damage_changed;
    log->damage.changed_arg = options->damage_arg;
    log->damage.mail.deliver = log_damage_deliver;
    log->damage.retry.fire = log_damage_retry;
    must(pthread_mutex_init(&log->damage.lock, NULL) == 0);
}

/* Under the lock. A range that has lost its front may begin in a later segment
 * than it did. Makes it describe that one. */
static void log_damage_locate(struct log *log)
{
    uint32_t at = 0;

    for (uint32_t i = 0; i < log->damage.list.count; i++) {
        struct log_damage *range = &log->damage.list.ranges[i];

        while (at + 1 < log->segment_count &&
               log->segments[at + 1]->base <= range->from) {
            at++;
        }
        if (at < log->segment_count && log->segments[at]->base > range->base) {
            range->base = log->segments[at]->base;
            range->position = 0;
            range->cause = damage_cause_of_rest(
                range->cause, range->from <= atomic_load(&log->view.start),
                segment_bytes(log->segments[at]) == 0);
        }
    }
}

void log_damage_open(struct log *log)
{
    log_damage_lock(log);
    log_damage_locate(log);
    log_damage_unlock(log);
    log->damage.is_open = true;
    if (log->damage.is_unsaved) {
        env_timer_set(log->env, &log->damage.retry, LOG_DAMAGE_RETRY_MS);
    }
}

void log_damage_fini(struct log *log)
{
    (void)pthread_mutex_destroy(&log->damage.lock);
    damage_fini(&log->damage.list);
}

/* Whether readers can still find the segment, or any one if it is NULL. */
static bool log_damage_is_current(struct log *log,
                                  const struct segment *segment)
{
    struct view_list *list;
    bool is_current;

    if (!log->damage.is_open) {
        return true;
    }
    list = view_take(&log->view);
    is_current =
        list != NULL &&
        (segment == NULL ||
         (list->segments[view_list_floor(list, segment->base)] == segment &&
          !atomic_load(&segment->is_retired)));
    view_list_unref(list);
    return is_current;
}

bool log_damage_found(struct log *log, const struct segment *segment,
                      const struct log_damage *damage, const char *what)
{
    struct log_damage it = *damage;
    bool is_new = false;

    log_damage_lock(log);
    it.from = MAX(it.from, atomic_load(&log->view.start));
    if (log->damage.is_open) {
        it.to = MIN(it.to, atomic_load(&log->view.end));
    }
    if (it.from < it.to && log_damage_is_current(log, segment)) {
        is_new = damage_add(&log->damage.list, &it);
    }
    if (is_new) {
        log_damage_post(log);
    }
    log_damage_unlock(log);
    if (is_new) {
        trace(
            TRACE_ERROR,
            "damage: partition \"%s-%d\" offset %lld, file \"%s/%020lld.log\" "
            "position %llu: %s; offsets %lld to %lld cannot be read here; "
            "nothing is cut, the rest is served",
            log->topic, log->partition, (long long)it.from, log->folder,
            (long long)it.base, (unsigned long long)it.position,
            what != NULL ? what : damage_cause_text(it.cause),
            (long long)it.from, (long long)it.to - 1);
    }
    return is_new;
}

void log_damage_report(struct log *log, const struct log_damage *damage,
                       const char *what)
{
    (void)log_damage_found(log, NULL, damage, what);
}

void log_damage_skip_oldest(struct log *log)
{
    struct damage_list *list = &log->damage.list;

    log_damage_lock(log);
    if (list->count > 0 && list->ranges[0].cause == LOG_DAMAGE_OLDEST) {
        list->ranges[0].cause = LOG_DAMAGE_SKIPPED;
        log_damage_post(log);
    }
    log_damage_unlock(log);
}

void log_damage_reread(struct log *log, const struct log_damage *found)
{
    struct damage_list *list = &log->damage.list;

    log_damage_lock(log);
    for (uint32_t i = 0; i < list->count; i++) {
        struct log_damage *range = &list->ranges[i];

        if (range->cause == LOG_DAMAGE_UNREADABLE &&
            range->cause != found->cause && range->from >= found->from &&
            range->from < found->to) {
            range->cause = found->cause;
            log_damage_post(log);
        }
    }
    log_damage_unlock(log);
}

const char *log_damage_explain(struct log *log, const struct scan *scan,
                               struct log_damage *range, const char *what)
{
    if (scan == NULL || scan->forgiven == 0) {
        return what;
    }
    log->damage.has_skipped_sectors = true;
    range->cause = LOG_DAMAGE_UNREADABLE;
    return NULL;
}

/* Returns whether the list has changed. */
static bool log_damage_remove(struct log *log, int64_t from, int64_t to)
{
    bool changed;

    log_damage_lock(log);
    changed = damage_remove(&log->damage.list, from, to);
    if (changed) {
        log->damage.has_skipped_sectors &= log->damage.list.count > 0;
        log_damage_locate(log);
        log_damage_post(log);
    }
    log_damage_unlock(log);
    return changed;
}

void log_damage_trim(struct log *log)
{
    if (log_is_damaged(log)) {
        (void)log_damage_remove(log, 0, atomic_load(&log->view.start));
        (void)log_damage_remove(log, log->end_offset, INT64_MAX);
    }
}

enum err log_damage_clear(struct log *log, int64_t from, int64_t to,
                          struct why *why)
{
    bool changed = log_damage_remove(log, from, to);
    enum err err = log_mark_start(
        log, MAX(atomic_load(&log->view.start), log->segments[0]->base), why);

    /* The gaps first: until the range is gone, a start repeats the repair. */
    err =
        err ? err : log_segments_store(log, log->flush.stored.base, true, why);
    return err || !changed ? err : log_damage_store(log, why);
}
