/* damage_core.c - a short sorted array of ranges. */
#include "log/damage_core.h"

#include <string.h>

static void damage_insert(struct damage_list *list, uint32_t at,
                          struct log_damage damage)
{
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
    damage_merge(list, closest);
}

bool damage_add(struct damage_list *list, const struct log_damage *damage)
{
    uint32_t at = 0;

    while (at < list->count && list->ranges[at].from <= damage->from) {
        at++;
    }
    if (damage->from >= damage->to ||
        (at > 0 && list->ranges[at - 1].to >= damage->to)) {
        return false;
    }
    damage_insert(list, at, *damage);
    for (uint32_t i = 0; i + 1 < list->count;) {
        if (list->ranges[i].to >= list->ranges[i + 1].from) {
            damage_merge(list, i);
        } else {
            i++;
        }
    }
    damage_bound(list, UINT32_MAX);
    return true;
}

bool damage_remove(struct damage_list *list, int64_t from, int64_t to)
{
    bool changed = false;

    for (uint32_t i = list->count; i-- > 0 && from < to;) {
        struct log_damage *range = &list->ranges[i];
        struct log_damage rest = *range;

        if (range->to <= from || range->from >= to) {
            continue;
        }
        changed = true;
        rest.from = to;
        range->to = from;
        if (rest.from < rest.to) {
            damage_insert(list, i + 1, rest);
        }
        if (range->from >= range->to) {
            damage_erase(list, i);
        }
        damage_bound(list, i);
    }
    return changed;
}

bool damage_find(const struct damage_list *list, int64_t from, int64_t to,
                 struct log_damage *out)
{
    for (uint32_t i = 0; i < list->count && from < to; i++) {
        if (list->ranges[i].to > from && list->ranges[i].from < to) {
            if (out != NULL) {
                *out = list->ranges[i];
            }
            return true;
        }
    }
    return false;
}

const char *damage_cause_text(enum log_damage_cause cause)
{
    static const char *const texts[LOG_DAMAGE_CAUSES] = {
        [LOG_DAMAGE_BATCH] = "a batch is damaged",
        [LOG_DAMAGE_SHORT] = "the segment is too short",
        [LOG_DAMAGE_MISSING] = "a segment file is missing",
        [LOG_DAMAGE_OLDEST] = "the oldest segment files are missing",
        [LOG_DAMAGE_UNREADABLE] = "the disk cannot read a segment file"};

    return texts[cause];
}
