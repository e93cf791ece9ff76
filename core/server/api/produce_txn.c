/* produce_txn.c - the transactional batches of a Produce request.
 *
 * They all belong to one producer, and share one Join if their gates are not
 * open yet (cluster/replica/gate.h).
 *
 * Source: KIP-98, KIP-890. */
#include "server/api/produce_private.h"

#include "metadata/model/feature_core.h"

enum {
    /* Versions of Produce. */
    PRODUCE_TXN_ABORTABLE_FROM = 11, /* knows TRANSACTION_ABORTABLE */
    PRODUCE_TXN_ADDS_FROM = 12,      /* adds its partitions */
};

static enum err produce_txn_refuse(struct produce_part *part, enum err err,
                                   const char *text)
{
    part->checked.text = text;
    return err;
}

enum err produce_txn_check(struct produce_part *part,
                           const struct lookup_partition *found)
{
    struct produce *p = part->produce;
    const struct batch_header *batch = &part->checked.header;
    const struct image *image = controller_image(p->r->api->options.controller);
    struct gate_request *request = p->gate_request;

    /* The producer has its id from a coordinator at level 8, so this broker is
     * only late with the migration. Clients retry this error. */
    if (image->feature_level < STATE_SCHEMA_OF_FEATURES) {
        return produce_txn_refuse(
            part, ERR_NOT_ENOUGH_REPLICAS,
            "transactions need feature level 8: " FEATURE_REMEDY);
    }
    if (str_is_null(p->body.transactional_id)) {
        return produce_txn_refuse(
            part, ERR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
            "a request with a transactional batch needs a transactional id");
    }
    if (p->body.transactional_id.len == 0) {
        return produce_txn_refuse(part, ERR_INVALID_REQUEST,
                                  "the transactional id is empty");
    }
    if (request == NULL) {
        request = gate_request_new(p->body.transactional_id,
                                   p->r->version >= PRODUCE_TXN_ADDS_FROM,
                                   p->part_count);
        p->gate_request = request;
        p->txn_batch = batch;
    }
    if (batch->producer_id != p->txn_batch->producer_id ||
        batch->producer_epoch != p->txn_batch->producer_epoch) {
        return produce_txn_refuse(part, ERR_INVALID_PRODUCER_ID_MAPPING,
                                  "all transactional batches of a request need "
                                  "the same producer id and epoch");
    }
    part->topic_id = found->topic->id;
    part->leader_epoch = replica_leader_epoch(found->replica);
    request->partitions[request->partitions_count++] =
        (struct txn_partition){part->topic_id, part->in->index};
    return ERR_NONE;
}

void produce_txn_explain(struct produce_part *part)
{
    if (part->checked.text != NULL) {
        return;
    }
    if (part->err == ERR_NOT_ENOUGH_REPLICAS) {
        part->checked.text =
            "too few replicas are in sync, the controller does not answer, or "
            "the producer's previous transaction is still ending";
    } else if (part->err == ERR_INVALID_TXN_STATE) {
        part->checked.text = "the partition is not part of an open "
                             "transaction of this producer";
        if (part->produce->r->version >= PRODUCE_TXN_ABORTABLE_FROM) {
            part->err = ERR_TRANSACTION_ABORTABLE;
        }
    } else if (part->err == ERR_INVALID_PRODUCER_EPOCH) {
        part->checked.text =
            "the transaction has ended or timed out, or a newer producer has "
            "taken over the transactional id";
    } else if (part->err == ERR_POLICY_VIOLATION &&
               (part->lane == NULL ||
                part->lane->append.admission.err == part->err)) {
        part->checked.text =
            "the transaction has too many partitions: abort it, and write to "
            "fewer partitions or raise limits.transaction_partitions";
    }
}
