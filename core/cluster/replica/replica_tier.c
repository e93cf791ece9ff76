/* replica_tier.c - a replica follows the objects of its tiered partition.
 *
 * Stored offsets are never given out again. So the store overrules a new leader
 * that lacks its records, or has other ones: an operator has elected it, or its
 * files are old or lost. */
#include "cluster/replica/replica_private.h"

#include "base/mem.h"
#include "base/trace.h"
#include "cluster/tier/goal_core.h"
#include "storage/log/log_tier.h"
#include "wire/marker.h"

struct span_marker {
    struct log_append append;
    uint8_t batch[MARKER_BYTES];
};

bool replica_follow_objects(struct replica *replica,
                            const struct tier_partition *objects)
{
    if (objects != NULL && replica->tiered == NULL) {
        replica->tiered = tier_log_open(replica->tier, replica->log,
                                        replica->topic_id, replica->partition);
    }
    replica->core.history_start =
        tier_has_objects(objects) ? objects->log_start : -1;
    return replica->tiered != NULL && tier_log_update(replica->tiered, objects);
}

/* A leader that has skipped stored records cannot serve them any more. Replicas
 * with older records could not join it until the start rises. */
void replica_end_tiering(struct replica *replica)
{
    if (replica->core.role == REPLICA_LEADER) {
        replica->core.ordered_start =
            MAX(replica->core.ordered_start, log_local_start(replica->log));
    }
}

static int32_t replica_own_epoch_of(const void *log, int64_t offset)
{
    return epochs_of(log_epochs(log), offset);
}

bool replica_skip_objects(struct replica *replica,
                          const struct tier_partition *objects)
{
    struct log *log = replica->log;
    struct lead_log own = {.start = log_local_start(log),
                           .end = log_next_offset(log),
                           .guessed_end = log_guessed_end(log),
                           .epoch_of = replica_own_epoch_of,
                           .arg = log};
    int64_t fork =
        tier_has_objects(objects) ? goal_find_fork(&own, objects) : -1;

    if (!tier_has_objects(objects) ||
        (fork < 0 && own.end >= objects->tiered_end)) {
        return false;
    }
    if (fork >= 0) {
        trace(TRACE_WARN,
              "partition \"%s-%d\": from offset %lld on, this replica has "
              "other records than the store; they are kept in *.cut files, and "
              "it leads from offset %lld",
              replica->topic_name, (int)replica->partition, (long long)fork,
              (long long)objects->tiered_end);
    } else {
        trace(TRACE_WARN,
              "partition \"%s-%d\": this replica lacks records that the store "
              "has, so it leads from offset %lld; replicas with older records "
              "join once it has checked the store",
              replica->topic_name, (int)replica->partition,
              (long long)objects->tiered_end);
    }
    /* A log that fails here is ending the process already. */
    return fork < 0
               ? !log_restart_at(log, objects->tiered_end, NULL)
               : !log_restart_keeping(log, objects->tiered_end, fork, NULL);
}

static void replica_span_ended(struct log_append *append, enum err err)
{
    (void)err; /* the next leader writes the marker then */
    mem_free(container_of(append, struct span_marker, append));
}

/* The marker was committed before the upload began. So a log lacks it only if
 * it ends with the objects, or still has the transaction open. */
static bool replica_lacks_marker(struct replica *replica, int64_t producer_id,
                                 int64_t tiered_end)
{
    struct open_txns open = {0};
    const struct open_txn *txn;
    bool lacks;

    log_open_txns(replica->log, LOG_ALL_CLIENTS, &open);
    txn = open_txns_find(&open, producer_id);
    lacks =
        log_end_offset(replica->log) == tiered_end ||
        (txn != NULL && txn->first_offset < tiered_end &&
         !log_damage_in(replica->log,
                        MAX(txn->first_offset, log_local_start(replica->log)),
                        INT64_MAX, NULL));
    open_txns_fini(&open);
    return lacks;
}

/* A mirror's copy gets its markers from the source. */
void replica_end_spans(struct replica *replica,
                       const struct tier_partition *objects)
{
    if (objects == NULL || mirror_is_read_only(replica->mirror)) {
        return;
    }
    for (int32_t i = 0; i < objects->spans_count; i++) {
        const struct tier_span *span = &objects->spans[i];
        struct span_marker *marker;

        if (!replica_lacks_marker(replica, span->producer_id,
                                  objects->tiered_end)) {
            continue;
        }
        marker = MEM_NEW(struct span_marker);
        marker_write(
            marker->batch, span->producer_id, span->producer_epoch,
            &(struct control_marker){.type = span->is_committed ? CONTROL_COMMIT
                                                                : CONTROL_ABORT,
                                     .timestamp = env_wall_ms(replica->env)});
        marker->append =
            (struct log_append){.batch = marker->batch,
                                .bytes = MARKER_BYTES,
                                .leader_epoch = replica->core.leader_epoch,
                                .done = replica_span_ended};
        log_append(replica->log, &marker->append);
    }
}
