/* damage_core.c - a sorted array of ranges. */
#include "storage/files/damage_core.h"

#include "base/mem.h"
#include <string.h>

void damage_fini(struct damage_list *list)
{
    if (list->arena == NULL) {
        mem_free(list->ranges);
    }
    *list = (struct damage_list){.arena = list->arena};
}

static void damage_reserve(struct damage_list *list, uint32_t count)
{
    struct log_damage *old = list->ranges;

    if (count <= list->capacity) {
        return;
    }
    list->capacity = MAX(count, 2 * list->capacity);
    if (list->arena == NULL) {
        list->ranges = mem_realloc(old, list->capacity * sizeof(*old));
        return;
    }
    list->ranges = arena_array(list->arena, list->capacity, sizeof(*old));
    if (list->count > 0) {
        memcpy(list->ranges, old, list->count * sizeof(*old));
    }
}

void damage_copy(struct damage_list *to, const struct damage_list *from)
{
    damage_reserve(to, from->count);
    to->count = from->count;
    if (to->count > 0) {
        memcpy(to->ranges, from->ranges, to->count * sizeof(to->ranges[0]));
    }
}

/* The place of the first range that ends above offset. */
static uint32_t damage_rank(const struct damage_list *list, int64_t offset)
{
    uint32_t low = 0;
    uint32_t high = list->count;

    while (low < high) {
        uint32_t middle = low + (high - low) / 2;

        if (list->ranges[middle].to <= offset) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static void damage_insert(struct damage_list *list, uint32_t at,
                          struct log_damage damage)
{
    damage_reserve(list, list->count + 1);
    memmove(list->ranges + at + 1, list->ranges + at,
            (list->count - at) * sizeof(damage));
    list->ranges[at] = damage;
    list->count++;
}

static void damage_erase(struct damage_list *list, uint32_t at)
{
    list->count--;
    memmove(list->ranges + at, list->ranges + at + 1,
            (list->count - at) * sizeof(list->ranges[0]));
}

/* Merges the range at this place with the next one. */
static void damage_merge(struct damage_list *list, uint32_t at)
{
    if (damage_cause_is_stale(list->ranges[at + 1].cause) &&
        list->ranges[at].cause != LOG_DAMAGE_OUTDATED) {
        list->ranges[at].cause = list->ranges[at + 1].cause;
    } else if (list->ranges[at].cause == LOG_DAMAGE_SKIPPED &&
               list->ranges[at + 1].cause != LOG_DAMAGE_SKIPPED) {
        /* Other replicas have the further offsets, and must keep them. */
        list->ranges[at].cause = LOG_DAMAGE_MISSING;
    }
    list->ranges[at].to = MAX(list->ranges[at].to, list->ranges[at + 1].to);
    damage_erase(list, at + 1);
}

/* Merges the two closest ranges of an overfull list, but not those at the
 * places kept and kept + 1. */
static void damage_bound(struct damage_list *list, uint32_t kept)
{
    int64_t least = INT64_MAX;
    uint32_t closest = 0;

    if (list->count <= LOG_DAMAGE_MAX) {
        return;
    }
    for (uint32_t i = 0; i + 1 < list->count; i++) {
        int64_t between = list->ranges[i + 1].from - list->ranges[i].to;

        if (i != kept && between < least) {
            least = between;
            closest = i;
        }
    }
    if (list->ranges[closest].cause == LOG_DAMAGE_OLDEST) {
        /* Raising the start would delete the good batches. */
        list->ranges[closest].cause = LOG_DAMAGE_MISSING;
    }
    damage_merge(list, closest);
}

bool damage_add(struct damage_list *list, const struct log_damage *damage)
{
    uint32_t at = damage_rank(list, damage->from);

    at += at < list->count && list->ranges[at].from <= damage->from;
    if (damage->from >= damage->to ||
        (at > 0 && list->ranges[at - 1].to >= damage->to)) {
        return false;
    }
    damage_insert(list, at, *damage);
    at -= at > 0 && list->ranges[at - 1].to >= damage->from;
    while (at + 1 < list->count &&
           list->ranges[at].to >= list->ranges[at + 1].from) {
        damage_merge(list, at);
    }
    damage_bound(list, UINT32_MAX);
    return true;
}

bool damage_remove(struct damage_list *list, int64_t from, int64_t to)
{
    bool changed = false;

    for (uint32_t end = MIN(damage_rank(list, to) + 1, list->count);
         end > 0 && from < to && list->ranges[end - 1].to > from; end--) {
        uint32_t i = end - 1;
        struct log_damage rest = list->ranges[i];

        if (rest.from >= to) {
            continue;
        }
        changed = true;
        rest.from = to;
        list->ranges[i].to = from;
        if (rest.from < rest.to) {
            damage_insert(list, i + 1, rest);
        }
        if (list->ranges[i].from >= from) {
            damage_erase(list, i);
        }
        damage_bound(list, i);
    }
    return changed;
}

bool damage_find(const struct damage_list *list, int64_t from, int64_t to,
                 struct log_damage *out)
{
    uint32_t at = damage_rank(list, from);

    if (from >= to || at == list->count || list->ranges[at].from >= to) {
        return false;
    }
    if (out != NULL) {
        *out = list->ranges[at];
    }
    return true;
}

enum log_damage_cause damage_cause_of_rest(enum log_damage_cause cause,
                                           bool is_at_start, bool is_empty)
{
    if (damage_cause_is_stale(cause) || cause == LOG_DAMAGE_OUTVOTED) {
        return cause;
    }
    if (cause == LOG_DAMAGE_OLDEST || cause == LOG_DAMAGE_SKIPPED) {
        return is_at_start ? cause : LOG_DAMAGE_MISSING;
    }
    return is_empty ? LOG_DAMAGE_MISSING : cause;
}

const char *damage_cause_text(enum log_damage_cause cause)
{
    static const char *const texts[LOG_DAMAGE_CAUSES] = {
        [LOG_DAMAGE_BATCH] = "a batch is damaged",
        [LOG_DAMAGE_SHORT] = "the segment is too short",
        [LOG_DAMAGE_MISSING] = "a segment file is missing",
        [LOG_DAMAGE_OLDEST] = "the oldest segment files are missing",
        [LOG_DAMAGE_SKIPPED] = "the oldest segment files are missing",
        [LOG_DAMAGE_UNREADABLE] = "the disk cannot read a segment file",
        [LOG_DAMAGE_STALE] = "a compacted segment is an older version",
        [LOG_DAMAGE_OUTDATED] = "the replica has missed the deletion of keys",
        [LOG_DAMAGE_OUTVOTED] = "other copies have other batches"};

    return texts[cause];
}
