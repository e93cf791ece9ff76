/* gate_markers.c - appends the markers that end a transaction in a partition.
 *
 * They go straight to the log, past the guest and the checks of producers. They
 * are written also while too few replicas are in sync: the high watermark
 * passes them later. */
#include "cluster/replica/gate_private.h"

#include "base/mem.h"
#include "storage/log/log_txn.h"
#include "wire/marker.h"

struct gate_marker {
    struct log_append append;
    struct gate_markers_job *job;
    uint8_t batch[MARKER_BYTES];
};

struct gate_markers_job {
    struct replica *replica;
    int64_t client_id;
    uint64_t ticket;
    uint32_t pending;
    enum err err;
    int64_t end_offset;
    struct gate_marker markers[];
};

static void gate_markers_finish(struct gate_markers_job *job)
{
    struct replica *replica = job->replica;

    replica->gates->lacks_room = job->err == ERR_FULL;
    gates_marked(&replica->gates->core, job->client_id, job->ticket,
                 job->err == ERR_NONE ? job->end_offset : -1);
    replica_markers_written(replica, job->err);
    gate_run(replica);
    mem_free(job);
}

static void gate_marker_written(struct log_append *append, enum err err)
{
    struct gate_markers_job *job =
        container_of(append, struct gate_marker, append)->job;

    if (err != ERR_NONE) {
        job->err = err;
    }
    job->end_offset = MAX(job->end_offset, append->last_offset + 1);
    if (--job->pending == 0) {
        gate_markers_finish(job);
    }
}

void gate_markers_write(struct replica *replica, const struct gate_txn *txn,
                        uint64_t ticket)
{
    const struct control_marker control = {
        .type = txn->state == GATE_COMMIT ? CONTROL_COMMIT : CONTROL_ABORT,
        /* A restore tells transactions apart by this. */
        .coordinator_epoch = (int32_t)(txn->serial & INT32_MAX),
        .timestamp = env_wall_ms(replica->env)};
    struct open_txns open = {0};
    struct gate_markers_job *job;

    if (replica->core.is_unconfirmed) { /* the gate tries again in a second */
        gates_marked(&replica->gates->core, txn->producer_id, ticket, -1);
        return;
    }
    /* The transaction joined before a mirror adopted the empty topic. A marker
     * would take an offset of the source. */
    if (mirror_is_read_only(replica->mirror)) {
        gates_marked(&replica->gates->core, txn->producer_id, ticket, 0);
        return;
    }
    log_open_txns(replica->log, txn->producer_id, &open);
    if (open.count == 0) {
        /* A follower may have records of the transaction that this log lacks.
         * It cannot copy a marker before it has cut them. */
        open_txns_add(&open,
                      &(struct open_txn){.producer_id = txn->producer_id});
    }
    job = mem_zalloc(sizeof(*job) + open.count * sizeof(job->markers[0]));
    job->replica = replica;
    job->client_id = txn->producer_id;
    job->ticket = ticket;
    job->pending = open.count;
    for (uint32_t i = 0; i < open.count; i++) {
        struct gate_marker *marker = &job->markers[i];

        marker->job = job;
        marker_write(marker->batch, open.items[i].producer_id,
                     (int16_t)MAX(txn->epoch, open.items[i].producer_epoch),
                     &control);
        marker->append =
            (struct log_append){.batch = marker->batch,
                                .bytes = MARKER_BYTES,
                                .leader_epoch = replica->core.leader_epoch,
                                .done = gate_marker_written};
        log_append(replica->log, &marker->append);
    }
    open_txns_fini(&open);
}
