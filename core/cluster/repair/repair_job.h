/* repair_job.h - carries out one step of repair_core.h on the replica's loop.
 * Both functions belong to the control loop. */
#ifndef REPAIR_REPAIR_JOB_H
#define REPAIR_REPAIR_JOB_H

#include "storage/log/log_repair.h"
#include "cluster/repair/repair_core.h"
#include "cluster/replica/replica.h"
#include "cluster/rpc/mesh.h"

/* Caller's memory, in use until done. */
struct repair_job {
    struct mesh *mesh;
    struct replica *replica; /* found in this turn */
    struct uuid topic_id;
    int32_t partition;
    struct repair_step step;
    void (*done)(struct repair_job *job); /* perhaps at once */
    /* Out. */
    enum err err;
    bool is_of_source; /* see repair_core_end_step() */
    int64_t repaired_offsets;
    uint64_t repaired_bytes;
    struct log_repair_hidden hidden;

    struct loop *loop; /* private from here on */
    struct call call;
    struct call cancel;
    struct log_repair log;
    struct mesh_call ask;
    struct replica_trim trim;
    bool is_running; /* on the replica's loop */
    bool is_finishing;
    int pending_count; /* of the two calls */
};

void repair_job_start(struct repair_job *job);
/* Makes done come soon. At most once, before done. */
void repair_job_cancel(struct repair_job *job);

#endif
