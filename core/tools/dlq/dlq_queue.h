/* dlq_queue.h - the dead letters of one topic, and which of them still wait.
 *
 * Replays delete nothing. The group "tidemark.dlq.TOPIC" has a ledger for each
 * partition (dlq_ledger_core.h). A queue ends where its partitions ended when
 * it was opened, or at the oldest open transaction. It has no aborted letters.
 */
#ifndef CLI_PLUGIN_DLQ_QUEUE_H
#define CLI_PLUGIN_DLQ_QUEUE_H

#include "base/args.h"
#include "tools/cli/cli.h"
#include "tools/dlq/dlq_ledger_core.h"
#include "tools/client/member.h"
#include "tools/client/receiver.h"

/* Set the first three fields and zero the rest. Arrays are by partition. */
struct dlq_queue {
    struct client *client;
    int64_t since_ms;   /* older dead letters are left out; 0: none is */
    bool with_replayed; /* replayed dead letters count as waiting */

    struct str topic; /* "orders" */
    struct str name;  /* "orders.dlq" */
    int32_t partitions;
    struct metadata_response_topic *metadata;
    int64_t *first; /* of the log */
    int64_t *from;  /* the first dead letter since since_ms */
    int64_t *end;
    int64_t *markers_end; /* from here on, each offset has a dead letter */
    struct member *member;
    struct member_offset *commits;
    struct arena arena;
};

/* Reads --since, and lends the client of the command to the queue. Returns
 * cli_is_ok(). */
MUST_USE bool dlq_queue_connect(struct cli *cli, struct dlq_queue *queue);

/* name: of the topic or of its dead letters; borrowed. Close the queue after an
 * error too. */
MUST_USE enum err dlq_queue_open(struct dlq_queue *queue, struct str name,
                                 struct why *why);
void dlq_queue_close(struct dlq_queue *queue);
/* Fetches the ledgers again. */
MUST_USE enum err dlq_queue_refresh(struct dlq_queue *queue, struct why *why);
/* The ledger as it was last fetched. */
void dlq_queue_ledger(const struct dlq_queue *queue, int32_t partition,
                      struct dlq_ledger *out);
/* Stores a ledger. The member must have joined its group. */
MUST_USE enum err dlq_queue_commit(struct dlq_queue *queue, int32_t partition,
                                   const struct dlq_ledger *ledger,
                                   struct why *why);

/* Counts the waiting dead letters, or the replayed ones. It reads those up to
 * the last marker, because markers and aborted letters have offsets too. If
 * that fails, it counts offsets. */
int64_t dlq_queue_count_waiting(struct dlq_queue *queue);
int64_t dlq_queue_count_replayed(struct dlq_queue *queue);

struct dlq_visitor {
    receiver_cb take;
    void *arg;
    bool reads_uncommitted;
    bool has_enough; /* out: take() returned false */
};

/* Hands on all dead letters of a range, with the timestamps of their clients.
 */
MUST_USE enum err dlq_queue_read(struct dlq_queue *queue, int32_t partition,
                                 struct dlq_range range,
                                 struct dlq_visitor *visitor, struct why *why);
/* Hands on the waiting dead letters, one partition after the other. */
MUST_USE enum err dlq_queue_walk(struct dlq_queue *queue,
                                 struct dlq_visitor *visitor, struct why *why);
/* The same, from this offset of this partition on. */
MUST_USE enum err dlq_queue_walk_from(struct dlq_queue *queue,
                                      int32_t partition, int64_t offset,
                                      struct dlq_visitor *visitor,
                                      struct why *why);

#endif
