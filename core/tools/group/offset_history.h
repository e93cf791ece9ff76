/* offset_history.h - a group's offsets at an earlier time, from `lag_history`.
 */
#ifndef CLI_OFFSET_HISTORY_H
#define CLI_OFFSET_HISTORY_H

#include "base/arena.h"
#include "base/map.h"
#include "base/why.h"

enum topic_fate { TOPIC_IS_SAME, TOPIC_WAS_DELETED, TOPIC_WAS_CREATED_AGAIN };

struct past_topic {
    struct str name;
    enum topic_fate fate;
    struct map offsets; /* int32_t partition -> int64_t; -1: it had no commit */
    struct past_topic *next;
};

/* Set the arena, which gets all memory but that of offset_history_fini(). */
struct offset_history {
    struct arena *arena;
    int64_t at_ms;             /* of the sample */
    struct past_topic *topics; /* that the group read then */
    /* The partitions that it reads now, but has no offset in: "topic-7". */
    struct map uncommitted;
};

/* Reads the last sample up to the time. place: as for ask().
 * Errors: ERR_INVALID (the history has a gap there), and those of sql_run(). */
MUST_USE enum err offset_history_read(struct offset_history *history,
                                      char *place, struct str group,
                                      int64_t until_ms, struct why *why);
/* NULL: the group did not read the topic. */
const struct past_topic *
offset_history_find_topic(const struct offset_history *history,
                          struct str name);
/* NULL: the group did not read the partition. topic: may be NULL. */
const int64_t *past_topic_find(const struct past_topic *topic,
                               int32_t partition);
bool offset_history_is_uncommitted(const struct offset_history *history,
                                   struct str topic, int32_t partition);
void offset_history_fini(struct offset_history *history);

#endif
