/* tier_core.h - the objects of tiered partitions, and the store that has them.
 *
 * A tiered partition has three offsets: log_start <= local start <= tiered_end.
 * Clients see the first. The second is the partition's agreed start, below
 * which replicas delete their records. The stored objects cover log_start to
 * tiered_end, without gaps or overlaps.
 * Pure; any thread. */
#ifndef MODEL_TIER_CORE_H
#define MODEL_TIER_CORE_H

#include "base/uuid.h"
#include "metadata/model/sorted_list_core.h"

enum {
    TIER_LEVEL = 11,
    TIER_OBJECTS_MAX = 1000000, /* in all states; uploads stop there */
    TIER_NAME_BYTES = 340,
};

enum tier_state {
    TIER_UPLOADING,
    TIER_STORED,
    TIER_LOST, /* stored, but readers skip its unreadable blocks */
    TIER_DELETING,
};

/* In deleting_since_ms: the controller has yet to note the time. */
#define TIER_UNDATED INT64_MAX

/* A row of tier_objects, and an item of a sorted_list. It never changes. */
struct tier_object {
    struct uuid topic_id;
    int32_t partition;
    int32_t leader_epoch; /* of its batches */
    int64_t first_offset;
    int64_t end_offset;
    int64_t records_end;  /* behind its last record for consumers */
    int64_t bytes;        /* of its batches; the trailer follows them */
    int64_t oldest_at_ms; /* -1: no batch has a timestamp */
    int64_t newest_at_ms; /* then the time of the segment's file */
    int64_t index;        /* of its begin_upload */
    int64_t random;
    int64_t deleting_since_ms;
    uint32_t trailer_bytes;
    uint32_t trailer_crc;
    enum tier_state state;
    bool was_stored;
    char topic[]; /* the topic's name */
};

/* A transaction that has batches below tiered_end, and its marker above. */
struct tier_span {
    int64_t producer_id;
    int16_t producer_epoch;
    bool is_committed;
};

/* Topics share it, so it changes only before topic_new() has seen it. */
struct tier_partition {
    _Atomic uint32_t refs; /* private */
    int32_t spans_count;
    int64_t log_start;
    int64_t tiered_end;
    int64_t bytes;                    /* of `objects` */
    struct sorted_list objects;       /* the stored and lost ones, by offset */
    const struct tier_object *upload; /* NULL: none is under way */
    struct tier_span *spans;
};

/* The cluster's part. Zero is valid. */
struct tier_store {
    struct uuid id;   /* zero: the cluster has no store yet */
    int32_t *readers; /* the brokers that have found this id in `owner` */
    int32_t readers_count;
    int64_t objects_count;       /* in all states */
    struct sorted_list deleting; /* by deleting_since_ms */
};

const char *tier_state_name(enum tier_state state);
MUST_USE bool tier_state_find(struct str name, enum tier_state *out);

/* A copy of `from` with one reference, for sorted_list_item_unref(). */
struct tier_object *tier_object_new(const struct tier_object *from,
                                    struct str topic);
/* Its name in the store. Returns `into`. */
const char *tier_object_name(const struct tier_object *object,
                             char into[TIER_NAME_BYTES]);

/* These two give one reference. */
struct tier_partition *tier_partition_new(int64_t start);
struct tier_partition *tier_partition_copy(const struct tier_partition *from);
/* These three accept NULL. */
const struct tier_partition *
tier_partition_ref(const struct tier_partition *tier);
void tier_partition_unref(const struct tier_partition *tier);
static inline bool tier_has_objects(const struct tier_partition *tier)
{
    return tier != NULL && tier->objects.count > 0;
}

/* The place of the first object that ends above the offset. */
int32_t tier_partition_seek(const struct tier_partition *tier, int64_t offset);
/* NULL: there is no object at this place. */
static inline const struct tier_object *
tier_partition_at(const struct tier_partition *tier, int32_t place)
{
    return sorted_list_at(&tier->objects, place);
}
/* The object that holds the offset; NULL: none. tier: may be NULL. */
const struct tier_object *tier_partition_find(const struct tier_partition *tier,
                                              int64_t offset);
/* Inserts an object, and takes over its reference. */
void tier_partition_insert(struct tier_partition *tier, int32_t place,
                           struct tier_object *object);
void tier_partition_remove(struct tier_partition *tier, int32_t place);
/* Copies the spans. */
void tier_partition_set_spans(struct tier_partition *tier,
                              const struct tier_span *spans, int32_t count);
uint64_t tier_partition_fingerprint(const struct tier_partition *tier);

void tier_store_fini(struct tier_store *store);
bool tier_store_has_reader(const struct tier_store *store, int32_t broker_id);
/* Adds an object that is being deleted, and takes over its reference. */
void tier_store_add_deleting(struct tier_store *store,
                             struct tier_object *object);
/* The place in `deleting` of the object with the key's deleting_since_ms, index
 * and random; -1: none. */
int32_t tier_store_find_deleting(const struct tier_store *store,
                                 const struct tier_object *key);
uint64_t tier_store_digest(const struct tier_store *store);

#endif
