/* handover.h - helps three clients to find a new group coordinator.
 *
 * kafkajs looks for the coordinator only when it joins, and joins again after a
 * Fetch with NOT_LEADER_OR_FOLLOWER. @platformatic/kafka 2 looks for it after a
 * failed connection, but only if Metadata still lists the old coordinator.
 *
 * Neither client sends ApiVersions on most of its connections, unlike nearly
 * all others. That and the versions of their requests identify them.
 *
 * A producer of librdkafka caches the coordinator for TxnOffsetCommit. Once
 * Metadata has stopped listing that broker, the producer waits for it until any
 * of its connections opens or closes (librdkafka's issue 5511). It does the
 * same after FindCoordinator has failed three times.
 *
 * A consumer of librdkafka never reads its new partitions if OffsetFetch tells
 * it to look for the coordinator (its issue 5586). After a lost connection it
 * asks again. */
#ifndef API_HANDOVER_H
#define API_HANDOVER_H

#include "server/api/directory.h"

enum { HANDOVER_LISTED_MAX = 5 };

struct committed_fetch;

/* Control loop. */
struct handover *handover_open(struct controller *controller);
void handover_close(struct handover *handover);

/* Whether this Fetch must fail with NOT_LEADER_OR_FOLLOWER. True once for each
 * connection of kafkajs, within 30 s of a change of the coordinator. */
bool handover_take_rejoin(struct api_request *r);
/* After a successful AddOffsetsToTxn. Unless an EndTxn follows within 2 s,
 * closes the connection if the producer may have cached a former coordinator,
 * or as soon as an election begins. */
void handover_expect_offsets(struct api_request *r, int64_t producer_id);
/* After ApiVersions. A connection that follows such a close is closed too if it
 * stays unused for 2 s. */
void handover_note_connection(struct api_request *r);
/* After a successful TxnOffsetCommit: the producer has cached this broker. */
void handover_note_offsets(struct api_request *r, int64_t producer_id);
/* Replaces api_answer_end() for a FindCoordinator that has found the
 * coordinator of this id. If an election has interrupted the id's transaction,
 * closes the connection 4 s later. */
void handover_answer_found(struct api_request *r, struct str transactional_id);
/* For an EndTxn: the producer does not wait for a former coordinator. */
void handover_note_end(struct api_request *r);
/* Whether this OffsetFetch must close its connection instead of answering. */
bool handover_hides_refusal(const struct api_request *r,
                            const struct committed_fetch *fetch);
/* For a Metadata request that names topics. If it may come from
 * @platformatic/kafka 2, gives the coordinators of the last 60 s that the
 * directory lacks. Gives their number. */
int32_t handover_list_former(const struct directory *directory,
                             struct directory_broker out[HANDOVER_LISTED_MAX]);

#endif
