/* replica_arrivals.c - how fast a leader's log grows, and when its offsets
 * became readable.
 *
 * The owner loop takes the lock only at the first advance in a slot. Until
 * then, the newest mark is in last_arrival_ms and arrived_end. */
#include "cluster/replica/replica_private.h"

#include "base/mem.h"
#include "base/must.h"
#include "storage/log/log_txn.h"

/* A new leader does not know when the earlier offsets came. They count as old,
 * so that a failover ends no reader's stall. */
void replica_start_arrivals(struct replica *replica)
{
    int64_t stable_end = log_stable_end(replica->log);

    meter_start(&replica->rate, env_now_ms(replica->env));
    replica->rate_end = log_end_offset(replica->log);
    atomic_store(&replica->arrived_end, stable_end);
    atomic_store(&replica->led_from, stable_end);
    must(pthread_mutex_lock(&replica->arrivals_lock) == 0);
    mem_free(replica->arrivals);
    replica->arrivals = NULL;
    replica->first_arrival = (struct arrival){.end = stable_end};
    atomic_store(&replica->last_arrival_ms, 0);
    must(pthread_mutex_unlock(&replica->arrivals_lock) == 0);
}

static void replica_keep_arrival(struct replica *replica, struct arrival mark)
{
    must(pthread_mutex_lock(&replica->arrivals_lock) == 0);
    if (replica->arrivals == NULL) {
        replica->arrivals = MEM_NEW(struct arrivals);
    }
    arrivals_add(replica->arrivals, mark);
    must(pthread_mutex_unlock(&replica->arrivals_lock) == 0);
}

void replica_note_arrivals(struct replica *replica)
{
    int64_t end = log_end_offset(replica->log);
    int64_t stable_end = log_stable_end(replica->log);
    int64_t arrived_end = atomic_load(&replica->arrived_end);

    if (end > replica->rate_end) {
        meter_add(&replica->rate, env_now_ms(replica->env),
                  (uint64_t)(end - replica->rate_end));
        replica->rate_end = end;
    }
    if (stable_end > arrived_end) {
        int64_t now_ms = env_wall_ms(replica->env);
        int64_t last_ms = atomic_load(&replica->last_arrival_ms);

        if (last_ms != 0 &&
            last_ms / ARRIVALS_SLOT_MS != now_ms / ARRIVALS_SLOT_MS) {
            replica_keep_arrival(replica,
                                 (struct arrival){last_ms, arrived_end, false});
        }
        atomic_store_explicit(&replica->last_arrival_ms, now_ms,
                              memory_order_relaxed);
        atomic_store_explicit(&replica->arrived_end, stable_end,
                              memory_order_release);
    }
}

int64_t replica_led_from(const struct replica *replica)
{
    return atomic_load(&replica->led_from);
}
