/* dlq_letter_core.h - a dead letter is a client's record followed by the
 * broker's notes: headers named tidemark.dlq.NOTE. Pure. */
#ifndef CLI_PLUGIN_DLQ_LETTER_CORE_H
#define CLI_PLUGIN_DLQ_LETTER_CORE_H

#include "base/uuid.h"
#include "wire/batch.h"

/* The value of a note such as "reason"; null: it has none. Headers before the
 * last note "topic" are the client's, and do not count. */
struct str dlq_letter_note(const struct record *record, const char *name);
/* When it was set aside; `timestamp` if no note says so. */
int64_t dlq_letter_time(const struct record *record, int64_t timestamp);
/* The timestamp that its client gave it. stored: the letter's own timestamp,
 * which is the client's if no note has that. */
int64_t dlq_letter_timestamp(const struct record *record, int64_t stored);
/* Whether a serializer has withheld a record's value from the reader. */
bool dlq_letter_is_withheld(const struct record *record);

/* The job of a queue that a letter is about. It borrows from the letter. */
struct dlq_job_place {
    struct str group; /* empty: no queue has written the letter */
    struct str topic; /* or the view that the group reads */
    int32_t partition;
    int64_t offset;
};

struct dlq_job_place dlq_letter_job(const struct record *record);

/* The place of a dead letter among the records of its topic. */
struct dlq_origin {
    int32_t partition;
    int64_t offset;      /* the records below it are earlier; -1: unknown */
    int64_t timestamp;   /* the client's */
    int64_t first_at_ms; /* when it was first set aside */
    bool is_of_deleted_topic;
    bool is_returned; /* a replay has put it at the end of TOPIC.dlq */
    bool key_may_change;
};

/* topic_id: of the topic as it exists now. */
struct dlq_origin dlq_letter_origin(const struct record *record,
                                    int32_t partition, int64_t timestamp,
                                    struct uuid topic_id);

/* A copy without the notes, in the arena. */
struct batch_record dlq_letter_strip(const struct record *record,
                                     int64_t timestamp, struct arena *arena);

/* Both records have their headers as lists. */
bool dlq_letter_has_same_key_and_headers(const struct batch_record *a,
                                         const struct batch_record *b);

struct dlq_renewal {
    int64_t timestamp; /* the client's */
    int64_t now_ms;
    /* Replaces the reason and the notes about its plugin; null: these stay. */
    struct str reason;
    struct str held; /* why it was held back; null: it was not */
};

/* A copy that is set aside again, in the arena. */
struct batch_record dlq_letter_renew(const struct record *record,
                                     const struct dlq_renewal *renewal,
                                     struct arena *arena);

#endif
