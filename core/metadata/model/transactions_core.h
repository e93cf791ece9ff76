/* transactions_core.h - all transactional ids, with the partitions and pending
 * offsets of their transactions: a part of the state (state->transactions).
 *
 * No lookup or change costs more with more ids.
 * Everything is borrowed until the next command. Pure; belongs to the control
 * loop. */
#ifndef TXNMETA_TRANSACTIONS_CORE_H
#define TXNMETA_TRANSACTIONS_CORE_H

#include "base/list.h"
#include "base/map.h"
#include "base/uuid.h"
#include "metadata/model/txn_head_core.h"

/* A limit of N ids also limits their bytes, to N times this. */
enum { TXN_ID_AVERAGE_BYTES = 256 };

struct txn_partition {
    struct uuid topic_id; /* the topic may have been deleted */
    int32_t index;
};

/* An offset that a group gets if the transaction commits. */
struct txn_offset {
    struct str group_id;
    struct txn_partition partition;
    int32_t leader_epoch;
    int64_t offset;
    struct str metadata;
    int64_t at_ms;
    /* Higher than those of older pending offsets of its place. */
    int64_t number;
    /* The group has since got a later offset, or its offset was reset or
     * deleted. A commit then skips this offset. */
    bool is_superseded;

    /* Set by transactions_put_offset(). */
    int32_t slot; /* in transaction->offsets */
    struct transaction *transaction;
    struct txn_offset *later; /* of the same place, in another transaction */
};

struct transaction {
    struct str id;
    struct txn_head head;
    /* Both are empty unless the transaction is active; the offsets also once it
     * is decided. */
    struct txn_partition *partitions; /* sorted by topic id and index */
    struct txn_offset **offsets;
    int32_t partitions_count;
    int32_t offsets_count;
    struct list node; /* private from here on */
    struct list added;
    int64_t number; /* higher than those of the ids that were added before */
};

struct transactions {
    uint64_t digest;     /* the sum of all fingerprints */
    uint64_t id_bytes;   /* of all transactional ids */
    uint64_t open_bytes; /* of all partitions and pending offsets */
    int64_t active_count;
    struct map by_id; /* private from here on */
    struct map by_producer;
    struct map groups;  /* group id -> map of places -> oldest txn_offset */
    struct list active; /* open or ending */
    struct list idle;   /* the least recently changed first */
    struct list added;  /* all ids, by their numbers */
    int64_t last_number;
};

/* A place in a walk over all ids. It stays valid over commands, but means
 * nothing to another broker, or after a snapshot has replaced the state. Zero
 * is the start. */
struct transactions_cursor {
    int64_t number;      /* of the last id that the walk gave */
    int64_t producer_id; /* finds that id again, unless it has changed */
};

/* The transactions must not move afterwards. */
void transactions_init(struct transactions *all);
void transactions_fini(struct transactions *all);

/* Of all ids, active or idle. */
size_t transactions_count(const struct transactions *all);
/* NULL: there is no such id. */
struct transaction *transactions_find(const struct transactions *all,
                                      struct str id);
/* By head.producer.id, or by head.writer.id of an active transaction. */
struct transaction *transactions_find_producer(const struct transactions *all,
                                               int64_t producer_id);
/* Walks the open and ending transactions: after NULL comes the first, and after
 * the last NULL. */
struct transaction *transactions_next_active(const struct transactions *all,
                                             const struct transaction *after);
/* The same for all other ids, from the least recently changed one. */
struct transaction *transactions_next_idle(const struct transactions *all,
                                           const struct transaction *after);
/* Moves the cursor to the next id; NULL: the end. A walk that takes many turns
 * gives each id once that exists all the time. */
struct transaction *transactions_step(const struct transactions *all,
                                      struct transactions_cursor *cursor);
/* A binary search. */
bool transactions_has_partition(const struct transaction *transaction,
                                struct txn_partition partition);
/* The oldest pending offset of a group in a partition; NULL: there is none. */
struct txn_offset *transactions_find_offset(const struct transactions *all,
                                            struct str group_id,
                                            struct txn_partition partition);
/* The same, of one transaction. */
struct txn_offset *transactions_find_own_offset(
    const struct transactions *all, const struct transaction *transaction,
    struct str group_id, struct txn_partition partition);
/* Whether the group has any pending offset. */
bool transactions_has_group(const struct transactions *all,
                            struct str group_id);
/* The number of such groups. */
size_t transactions_count_groups(const struct transactions *all);
/* Walks them in no order: start with *at = 0; false at the end. */
bool transactions_next_group(const struct transactions *all, size_t *at,
                             struct str *group_id);

/* The functions below serve metadata/state and metadata/db. */

/* Adds the id, or replaces its head. id: copied. */
struct transaction *transactions_put(struct transactions *all, struct str id,
                                     const struct txn_head *head);
void transactions_remove(struct transactions *all,
                         struct transaction *transaction);
/* False: the transaction has the partition already. */
bool transactions_add_partition(struct transactions *all,
                                struct transaction *transaction,
                                struct txn_partition partition);
void transactions_clear_partitions(struct transactions *all,
                                   struct transaction *transaction);
/* Copies the offset, and replaces that of the transaction in the same place.
 * With the number 0, it becomes the latest of its place. */
const struct txn_offset *
transactions_put_offset(struct transactions *all,
                        struct transaction *transaction,
                        const struct txn_offset *offset);
void transactions_clear_offsets(struct transactions *all,
                                struct transaction *transaction);
/* False: it was superseded already. */
bool transactions_supersede(struct transactions *all,
                            struct txn_offset *offset);
/* Supersedes all pending offsets of a group. False: it has none. */
bool transactions_supersede_group(struct transactions *all,
                                  struct str group_id);

enum txn_change_kind {
    TXN_CHANGE_JOINED,    /* open, and these partitions are new in it */
    TXN_CHANGE_DECIDED,   /* all its partitions need markers */
    TXN_CHANGE_COMPLETED, /* all its partitions have them */
    TXN_CHANGE_OTHER,     /* init, offsets or forget; has no partitions */
};

/* What one step of a command did; state_result lists these in order. They are
 * copies, because a later step of the command may change the id again. */
struct txn_change {
    enum txn_change_kind kind;
    struct str id;
    struct txn_producer writer;
    int64_t serial;
    int16_t marker_epoch; /* of a decided transaction */
    bool is_commit;       /* the same */
    const struct txn_partition *partitions;
    int32_t partitions_count;
};

#endif
