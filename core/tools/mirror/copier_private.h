/* copier_private.h - copies the records of the partitions that this broker
 * leads.
 *
 * The copier hands each partition to the reader of its leader at the source.
 * After any error the reader hands it back, and it begins anew from our log. */
#ifndef MIRROR_COPIER_PRIVATE_H
#define MIRROR_COPIER_PRIVATE_H

#include "tools/mirror/convert_core.h"
#include "tools/mirror/mirror_private.h"

#include <pthread.h>

/* How far the worker has come with the source, if the mirror has no copy. */
enum mirror_contact {
    MIRROR_UNTRIED,
    MIRROR_UNREACHED, /* new schema ids have skipped ahead instead */
    MIRROR_ANSWERED,  /* its schemas are copied, if it offers them */
};

struct copier {
    const struct mirror *mirror;
    pthread_mutex_t lock;
    struct map partitions; /* only the copier's thread changes it, with lock */
    struct map readers;    /* by address; needs the lock */
    atomic_bool stores_facts; /* as the listing says */
    _Atomic enum mirror_contact contact;
    int64_t contact_due_ms;
    int64_t followed_index; /* of the listing that `partitions` follows */
    struct map absent;      /* a set of awaited topics; needs the lock */
};

struct copied_partition {
    struct str topic; /* from mem_ */
    struct uuid topic_id;
    int32_t index;
    _Atomic int64_t tombstone_ms; /* as the listing says */

    /* These need the lock. */
    bool is_wanted; /* this broker leads it, and the topic is being copied */
    bool has_reader;
    char *problem; /* its object in a report, from mem_; NULL: it is being
                      copied */
    int64_t problem_since_ms;
    int64_t retry_ms;

    /* The rest belongs to its reader, or else to the copier's thread. */
    struct uuid source_id; /* zero: the source has no topic ids */
    int32_t source_epoch;
    int64_t source_start;
    int64_t deleted_end;    /* the copy may delete the offsets below; or -1 */
    int64_t source_end;     /* its last known high watermark; -1: unknown */
    int64_t refused_offset; /* it was out of range in that epoch; or -1 */
    enum { COPIED_NEW, COPIED_RUNNING, COPIED_FAILED } phase;
    bool is_stuck; /* at its next batch, so only progress ends its problem */
    struct convert convert;
    struct arena arena; /* of convert.producers */
    int64_t local_start;
    int64_t session_offset; /* the fetch offset that the source remembers */
    struct str batches;     /* converted, and not appended yet */
    char *cluster_id;       /* of `stored`; from mem_ */
    struct command_note_copies_partition stored; /* the facts in the metadata */
    struct command_note_copies_partition learnt; /* and those of this worker */
    int64_t due_end; /* the source ended there at due_ms, in wall time */
    int64_t due_ms;
    struct copied_partition *next_handed;
};

/* A thread for one broker of the source. It ends without partitions. */
struct source_reader {
    struct copier *copier;
    struct copied_partition *handed; /* new partitions; needs the lock */
    struct copied_partition **partitions;
    size_t count;
    size_t capacity;
    struct connection source;
    char *cluster_id; /* behind that connection; from mem_ */
    int64_t sent_ms;  /* of the last fetch, in wall time */
    int64_t known_ms; /* each source_end is at least as new as this */
    struct client *local;
    struct arena arena; /* of the last answer and its append */
    struct exchange fetch;
    struct map by_key; /* the session's partitions, as answers name them */
    int32_t session_id;
    int32_t session_epoch; /* 0: the next fetch names all partitions */
    size_t first;          /* the partition that such a fetch begins with */
    int64_t trim_due_ms;
    int64_t ages_due_ms;
    int32_t wait_ms; /* of a fetch; these two adapt to the source */
    int32_t bytes_max;
    bool has_had_batches;
    int32_t empty_answers; /* in a row, although records were due */
};

/* The threads; arg is their struct. */
void *copier_main(void *arg);
void *source_reader_main(void *arg);

/* A key of a map, in the arena. Give either the topic's name or its id. */
struct str copier_key(struct str topic, struct uuid id, int32_t index,
                      struct arena *arena);

/* Prints the topics that have had a problem for longer than a failover. */
void copier_report(struct copier *copier);
/* Takes the lock. problem: copied; NULL if the partition is being copied. */
void copier_note(struct copier *copier, struct copied_partition *partition,
                 const struct mirror_fault *problem);
/* The same, and ends the partition's attempt. */
void copier_fail(struct copier *copier, struct copied_partition *partition,
                 const struct mirror_fault *problem);
/* The same, and stops the whole topic for good. */
void copier_stop(struct copier *copier, struct copied_partition *partition,
                 struct why *reason);

/* Puts a copy of the id into the partition's stored facts. */
void copier_keep_cluster_id(struct copied_partition *partition, struct str id);

/* For the copier's thread: tells a new mirror's broker whether the source has
 * answered, and which awaited topics it lacks. */
void source_contact_turn(struct copier *copier, struct client *source,
                         const struct mirror_listing *listing);

/* After a dial: asks for the source's cluster id. */
MUST_USE enum err source_history_identify(struct source_reader *reader,
                                          struct why *why);
/* Ends the attempt of each partition whose history the source does not have. */
MUST_USE enum err source_history_check(struct source_reader *reader,
                                       struct copied_partition **partitions,
                                       size_t count, struct why *why);
/* Learns from an answer that was just converted. */
void source_history_learn(struct copied_partition *partition,
                          const struct convert *before);
/* Before an append: stores the new facts of all partitions. */
MUST_USE enum err source_history_store(struct source_reader *reader,
                                       struct why *why);
/* After it: notes the partitions that have reached an end of the source. */
void source_history_note_complete(struct source_reader *reader);

/* Sets a new partition's position from our log, or ends its attempt. */
void local_log_begin(struct source_reader *reader,
                     struct copied_partition *partition);
/* Appends the batches of all partitions, and passes on their log starts. */
MUST_USE enum err local_log_append(struct source_reader *reader,
                                   struct why *why);

#endif
