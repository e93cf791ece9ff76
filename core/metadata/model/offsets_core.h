/* offsets_core.h - what groups have committed: a part of the state.
 *
 * group -> topic id -> partition. A topic that is made again has another id,
 * so an offset of the old one is never taken for one of the new. Arrays that
 * are sorted, as a group reads few topics and commits all their partitions:
 * one struct offset and its text each. Pure; belongs to the control loop. */
#ifndef META_OFFSETS_CORE_H
#define META_OFFSETS_CORE_H

#include "base/map.h"
#include "base/pace.h"
#include "base/uuid.h"
#include "metadata/model/progress_core.h"
#include "metadata/model/rows_core.h"

enum { OFFSETS_READER_LEVEL = 12 }; /* the feature level of view_readers */

struct offset {
    int32_t partition;
    int32_t leader_epoch; /* -1: unknown */
    int64_t offset;
    int64_t committed_at_ms;
    int64_t expire_at_ms; /* -1: never */
    char *metadata;       /* owned; NULL: empty */
    uint32_t metadata_bytes;
    struct offset_progress progress; /* zero below feature level 11 */
    /* Of the commits that this node has applied since its start and the last
     * reset. It is not stored, and no decision may depend on it. */
    struct pace pace;
    /* The first commit, if the group had no members then; otherwise 0. It is
     * not stored either. */
    int64_t chosen_offset;
    struct stored_queue *queue; /* owned; NULL unless a share group has one */
};

struct offsets_topic {
    struct uuid topic_id;
    struct offset *items; /* sorted by partition */
    int32_t count;
    int32_t capacity; /* private */
    /* Of a view: view_skips_reader() of the last commit's principal; 0:
     * unknown, as below OFFSETS_READER_LEVEL. */
    uint64_t reader;
};

struct offsets_group {
    char *group_id; /* owned; group_id_bytes long */
    uint32_t group_id_bytes;
    int32_t count;
    int32_t capacity;             /* private */
    struct offsets_topic *topics; /* sorted by id */
};

/* Zero is a valid empty one. */
struct offsets {
    uint64_t digest;      /* the sum of their fingerprints */
    int64_t queue_ranges; /* of all queues together */
    struct map groups;    /* private from here on */
    int64_t count;
};

/* Which offset is meant. name: the topic's, for the tables. */
struct offset_place {
    struct str group_id;
    struct uuid topic_id;
    struct str topic_name;
    int32_t partition;
};

/* Frees all. */
void offsets_fini(struct offsets *offsets);
/* Offsets of all groups together. */
int64_t offsets_count(const struct offsets *offsets);
/* Groups that have any. */
size_t offsets_group_count(const struct offsets *offsets);

/* Borrowed until the next command; NULL when nothing was committed. */
const struct offset *offsets_find(const struct offsets *offsets,
                                  struct str group_id, struct uuid topic_id,
                                  int32_t partition);
/* The same, for stored_queue_begin(). */
struct offset *offsets_find_writable(struct offsets *offsets,
                                     const struct offset_place *place);
/* How many partitions the topic had when the group got its first queue there;
 * INT32_MAX: it has no queue there. */
int32_t offsets_first_partitions(const struct offsets *offsets,
                                 struct str group_id, struct uuid topic_id);
/* The topic's `reader`; 0 if the group has no offset in it. */
uint64_t offsets_find_reader(const struct offsets *offsets, struct str group_id,
                             struct uuid topic_id);
/* Sets it. The place must have an offset. */
void offsets_set_reader(struct offsets *offsets,
                        const struct offset_place *place, uint64_t reader, struct rows *rows);
/* Sets it from a row of view_readers. False: the group has no offset there. */
MUST_USE bool offsets_load_reader(struct offsets *offsets, struct str group_id,
                                  struct uuid topic_id, uint64_t reader);
/* To walk through: NULL when the group has none. */
const struct offsets_group *offsets_find_group(const struct offsets *offsets,
                                               struct str group_id);
MUST_USE bool offsets_next(const struct offsets *offsets, size_t *at,
                           const struct offsets_group **out);

/* The text beside an offset; never null. */
static inline struct str offset_metadata(const struct offset *offset)
{
    return offset->metadata == NULL
               ? STR_LIT("")
               : str_sub(offset->metadata, offset->metadata_bytes);
}

/* Whether it counts as not committed, until a command removes it. now_ms: of
 * the wall clock. */
static inline bool offset_is_expired(const struct offset *offset,
                                     int64_t now_ms)
{
    return offset->expire_at_ms != -1 && offset->expire_at_ms <= now_ms;
}

/* value: its metadata and queue are ignored; metadata is copied. rows: NULL at
 * start, when the row is there. */
struct offset *offsets_put(struct offsets *offsets,
                           const struct offset_place *place,
                           const struct offset *value, struct str metadata,
                           struct rows *rows);
/* False when there was none, or it was committed at another time than
 * only_if_at_ms (-1: whenever). */
bool offsets_remove(struct offsets *offsets, const struct offset_place *place,
                    int64_t only_if_at_ms, struct rows *rows);
/* All groups' offsets in a topic that goes away. */
void offsets_remove_topic(struct offsets *offsets, struct uuid topic_id,
                          struct str topic_name, struct rows *rows);
/* One topic's offsets of a group; its id decides, its name is for the rows. */
void offsets_remove_group_topic(struct offsets *offsets, struct str group_id,
                                struct uuid topic_id, struct str topic_name,
                                struct rows *rows);

#endif
