/* readers_core.h - the queues and pipelines, by the topic whose log they read.
 *
 * Unlike a consumer group, such a *reader* is expected to process every record.
 * Pure; the result is valid until the next command. */
#ifndef META_READERS_CORE_H
#define META_READERS_CORE_H

#include "metadata/state/state_core.h"

struct topic_reader {
    struct offset_place place;  /* its topic may be a view; no partition */
    const struct topic *source; /* has the log */
    /* From this partition on, it begins at the log's start if it has no offset.
     */
    int32_t first_unread;
};

/* Sorted by source id, group and topic, so equal on all nodes. */
struct topic_readers {
    struct topic_reader *items;
    int32_t count;
};

/* Walks all groups. */
struct topic_readers readers_list(const struct state *state,
                                  struct arena *arena);
/* The readers for which keep_order waits: the consumer groups with offsets in
 * the topic or its views, its pipelines, and its queues with a router. Walks
 * all groups. */
struct topic_readers readers_in_order(const struct state *state,
                                      const struct topic *source,
                                      struct arena *arena);
/* The part of the list with this source. */
struct topic_readers readers_of(struct topic_readers all,
                                struct uuid source_id);
/* The reader's lowest unfinished offset from `start` on; INT64_MAX: it does not
 * read this partition. */
int64_t readers_position(const struct state *state,
                         const struct topic_reader *reader, int32_t partition,
                         int64_t start);
/* Whether retention.ms waits for the group: it belongs to a pipeline or to a
 * declared queue. */
bool readers_is_awaited(const struct state *state, struct str group_id);
/* Whether the group is that of a pipeline which was deleted, or which no longer
 * has this source. Its offsets stay, but nobody reads on. */
bool readers_has_left(const struct state *state, struct str group_id,
                      const struct topic *topic);
/* For messages: `queue "mail"` or `pipeline "totals"`. */
const char *readers_name(struct arena *arena, struct str group_id);

#endif
