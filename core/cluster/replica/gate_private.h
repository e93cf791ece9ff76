/* gate_private.h - the gates, as the other files of a replica use them. Owner
 * loop. */
#ifndef REPLICA_GATE_PRIVATE_H
#define REPLICA_GATE_PRIVATE_H

#include "cluster/replica/gate.h"
#include "cluster/replica/replica_private.h"

struct replica_gates {
    struct gates core;
    struct replica *replica;
    struct env_timer tick;
    bool is_ticking;
    bool is_running;
    bool lacks_room; /* the last write of markers found the disk full */
};

/* gate.c */
/* After each event: carries out the effects. Inside an effect it leaves that to
 * the outer call, so that batches keep their order. */
void gate_run(struct replica *replica);
/* gates_check() for a transactional batch. */
MUST_USE enum err gate_check(struct replica *replica,
                             const struct batch_header *batch, int64_t serial);
/* Aborts the open transactions of a leader's log that have no gate. */
void gate_abort_orphans(struct replica *replica);
/* The high watermark may have moved. Only for a replica that has gates. */
void gate_advance(struct replica *replica);
/* The leader epoch has ended; all that waits gets err. */
void gate_end(struct replica *replica, enum err err);
/* After gate_end(), once the log has closed. */
void gate_free(struct replica *replica);

/* gate_markers.c */
/* Carries out GATE_MARK. */
void gate_markers_write(struct replica *replica, const struct gate_txn *txn,
                        uint64_t ticket);

#endif
