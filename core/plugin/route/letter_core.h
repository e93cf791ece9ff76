/* letter_core.h - builds the part of a batch that goes to TOPIC.dlq.
 *
 * A dead letter is the record as its client sent it, without the fields that
 * `redact` keeps off the disk. Notes follow: the headers tidemark.dlq.{topic,
 * partition,stage,plugin,version,reason,client_id,principal,at,timestamp}, all
 * as text. "topic" is always the first note. The letter's own timestamp is
 * "at", so retention counts from then. The note "key_removed" says that the key
 * was equal to such a field.
 *
 * A replay must not overwrite later records of a compacted topic, so letters of
 * such a topic also note:
 *   topic_id        all records of a re-created topic are later
 *   topic_offset    the partition's records below it are earlier
 *   key_may_change  serializers may store the record under another key
 *
 * Pure; any thread. */
#ifndef ROUTE_LETTER_CORE_H
#define ROUTE_LETTER_CORE_H

#include "base/uuid.h"
#include "plugin/route/cut_core.h"
#include "wire/validate.h"

/* Of the dead letters of one batch, before compression. */
enum { LETTER_BYTES_MAX = 64 << 20 };

/* Why a record is a dead letter. */
struct letter_cause {
    struct str stage; /* the hook: "on_produce" */
    struct str plugin;
    struct str version;
    struct str reason;
};

/* The facts at the moment when the lane admitted a batch. */
struct letter_moment {
    int64_t high_watermark; /* of the lane's partition */
    /* The client's timestamp moves into a note. Below feature level 8 it stays
     * in the record, where older programs look for it. */
    bool moves_timestamp;
};

struct letter_batch {
    const struct cut_source *sent; /* all records, unchanged */
    /* Of the lane's topic. A timestamp that they refuse becomes now_ms, because
     * they would refuse its replay too. */
    const struct validate_rules *rules;
    const int32_t *homes;              /* at least one is CUT_DEAD_LETTER */
    const struct letter_cause *causes; /* by index, like homes */
    struct letter_moment moment;
    bool is_retry; /* later records may be below the high watermark by now */
    bool keys_may_change;
    struct str topic;
    struct uuid topic_id;
    int32_t partition;
    struct str client_id;
    struct str principal;
    /* Hides fields of a letter that has its notes. May be NULL. */
    void (*mask)(void *arg, struct record *letter, struct arena *arena);
    void *mask_arg;
    size_t plain_bytes_max; /* a larger batch is always compressed */
    size_t bytes_max;
};

/* out: a batch without a producer, in the arena.
 * Errors: ERR_TOO_LARGE (over bytes_max or LETTER_BYTES_MAX). */
MUST_USE enum err letter_build(const struct letter_batch *letters,
                               struct arena *arena, struct str *out);

/* The record, or the entry of its state, for which a pipeline has failed. */
struct letter_single {
    const struct record *record;
    struct letter_cause cause;
    struct str topic;  /* the source */
    int32_t partition; /* -1 for an entry, like the offset */
    int64_t offset;
    int64_t timestamp_ms;
    int64_t now_ms;
    struct str client_id;
    struct str principal;
};

/* Its letter, with the further note "offset". The headers are in the arena. */
struct batch_record letter_make(const struct letter_single *single,
                                struct arena *arena);

/* A dead record of a queue. */
struct letter_queue {
    struct letter_single single; /* its record is not used */
    struct uuid topic_id;
    struct str named; /* the topic or view that the group reads */
    struct str group;
    int32_t deliveries;
    bool has_notes;  /* and the record's headers: it goes to TOPIC.dlq */
    bool has_record; /* its key and value */
    bool keys_may_change;
    bool is_too_large; /* a mark stands for the record */
};

/* Its letter, which ends with Kafka's headers __dlq.errors.* (KIP-1191). */
struct batch_record letter_of_queue(const struct letter_queue *dead,
                                    struct record record, struct arena *arena);
/* Seals a batch of letters. The limits are those of struct letter_batch.
 * Errors: ERR_TOO_LARGE. */
MUST_USE enum err letter_finish(struct batch_builder *builder,
                                size_t plain_bytes_max, size_t bytes_max,
                                struct str *out);

/* The producer id of dead letters, from a client's id in a lane of this topic.
 *
 * TOPIC.dlq outlives its topic. A new topic of that name numbers its parts from
 * 0 again, and under the same id they would count as duplicates. Only one lane
 * of a topic writes to each partition of TOPIC.dlq, so a number of the topic
 * can take the place of the lane's number. These ranges do not overlap:
 *
 *   below 2^17        the lanes that TOPIC.dlq may have itself
 *   2^17 to 2^20 - 2  topics by their incarnation (struct topic)
 *   above             topics without an incarnation, by a hash of their id */
int64_t letter_producer_id(struct uuid topic_id, int64_t incarnation,
                           int64_t lane_id);

#endif
