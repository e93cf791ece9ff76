/* dlq_topic.h - the dead letters of one topic, and which of them still wait.
 *
 * Replays delete nothing. The group "tidemark.dlq.TOPIC" has a ledger for each
 * partition (dlq_ledger_core.h). Reading stops where the partitions ended at
 * dlq_topic_open(), or at the oldest open transaction. Aborted letters are left
 * out. */
#ifndef CLI_PLUGIN_DLQ_TOPIC_H
#define CLI_PLUGIN_DLQ_TOPIC_H

#include "base/args.h"
#include "tools/cli/cli.h"
#include "tools/dlq/dlq_ledger_core.h"
#include "tools/client/member.h"
#include "tools/client/receiver.h"

/* Set the first four fields and zero the rest. Arrays are by partition. */
struct dlq_topic {
    struct cli *cli; /* that has opened the client */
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
    struct str client_id;
    /* Fetches through admin.sock in place of `client`; owned; may be NULL. */
    struct client *reader;
    bool has_tried_socket;
    struct member *member;
    struct member_offset *commits;
    struct arena arena;
};

/* Reads --since, and lends the client of the command to `dlq`. Returns
 * cli_is_ok(). */
MUST_USE bool dlq_topic_connect(struct cli *cli, struct dlq_topic *dlq);

/* name: of the topic or of its dead letters; borrowed. Close `dlq` after an
 * error too. */
MUST_USE enum err dlq_topic_open(struct dlq_topic *dlq, struct str name,
                                 struct why *why);
void dlq_topic_close(struct dlq_topic *dlq);
/* The id tells the broker in which form it sends masked letters. Borrowed. */
void dlq_topic_set_id(struct dlq_topic *dlq, struct str client_id);
/* Fetches the ledgers again. */
MUST_USE enum err dlq_topic_refresh(struct dlq_topic *dlq, struct why *why);
/* The ledger as it was last fetched. */
void dlq_topic_ledger(const struct dlq_topic *dlq, int32_t partition,
                      struct dlq_ledger *out);
/* Stores a ledger. The member must have joined its group. */
MUST_USE enum err dlq_topic_commit(struct dlq_topic *dlq, int32_t partition,
                                   const struct dlq_ledger *ledger,
                                   struct why *why);

/* Counts the waiting dead letters, or the replayed ones. It reads those up to
 * the last marker, because markers and aborted letters have offsets too. If
 * that fails, it counts offsets. */
int64_t dlq_topic_count_waiting(struct dlq_topic *dlq);
int64_t dlq_topic_count_replayed(struct dlq_topic *dlq);

struct dlq_visitor {
    receiver_cb take;
    void *arg;
    bool has_enough; /* out: take() returned false */
};

/* Hands on all dead letters of a range, with the timestamps of their clients.
 */
MUST_USE enum err dlq_topic_read(struct dlq_topic *dlq, int32_t partition,
                                 struct dlq_range range,
                                 struct dlq_visitor *visitor, struct why *why);
/* Hands on the waiting dead letters, one partition after the other. */
MUST_USE enum err dlq_topic_walk(struct dlq_topic *dlq,
                                 struct dlq_visitor *visitor, struct why *why);
/* The same, from this offset of this partition on. */
MUST_USE enum err dlq_topic_walk_from(struct dlq_topic *dlq, int32_t partition,
                                      int64_t offset,
                                      struct dlq_visitor *visitor,
                                      struct why *why);

#endif
