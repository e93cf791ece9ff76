/* replica_holdup.c - gathers the facts for holdup_core.h. */
#include "cluster/replica/replica_private.h"

/* A refusal's cause and time share one atomic number. */
enum { HOLDUP_CAUSES = 256 };

static int64_t replica_holdup_now_ms(void)
{
    return env_now_ms(loop_env(loop_current()));
}

static void replica_store_refusal(struct replica *replica,
                                  enum holdup_cause cause, int64_t now_ms)
{
    atomic_store(&replica->holdups.refusal, now_ms * HOLDUP_CAUSES + cause);
}

void replica_note_refusal(struct replica *replica, enum holdup_cause cause)
{
    replica_store_refusal(replica, cause, replica_holdup_now_ms());
}

void replica_note_copied(struct replica *replica, int64_t age_ms)
{
    atomic_store(&replica->holdups.copied_ms, replica_holdup_now_ms() - age_ms);
}

void replica_holdup_begin_epoch(struct replica *replica)
{
    struct replica_holdups *known = &replica->holdups;

    /* No producer has written to a new partition, or tried to for long. */
    if (!known->is_new || replica->core.leader_epoch > 0) {
        replica_store_refusal(replica, HOLDUP_NEW_LEADER,
                              env_now_ms(replica->env));
    }
    known->seen_end = log_end_offset(replica->log);
    known->is_retried = false;
    atomic_store(&known->retried_end, 0);
    atomic_store(&known->uncommitted_ms, 0);
}

/* The owner loop sets the time of a refusal before it clears a lasting cause,
 * so this reads them in the other order. */
static struct holdup_facts replica_holdup_facts(const struct replica *replica)
{
    const struct replica_holdups *known = &replica->holdups;
    struct holdup_facts facts = {0};
    int64_t refusal;

    facts.lacks_replicas = atomic_load(&known->lacks_replicas);
    facts.uncommitted_ms = atomic_load(&known->uncommitted_ms);
    facts.copied_ms = atomic_load(&known->copied_ms);
    refusal = atomic_load(&known->refusal);
    facts.refusal = (enum holdup_cause)(refusal % HOLDUP_CAUSES);
    facts.refused_ms = refusal / HOLDUP_CAUSES;
    return facts;
}

static void replica_watch_commit(struct replica *replica, int64_t end,
                                 int64_t now_ms)
{
    struct replica_holdups *known = &replica->holdups;
    int64_t since_ms = atomic_load(&known->uncommitted_ms);
    int64_t committed = log_visible_end(replica->log);

    if (since_ms != 0 && committed < known->awaited_end) {
        return;
    }
    if (since_ms != 0 && now_ms - since_ms >= HOLDUP_STALL_MS) {
        replica_store_refusal(replica, HOLDUP_STALL, now_ms);
    }
    known->awaited_end = end;
    atomic_store_explicit(&known->uncommitted_ms, committed < end ? now_ms : 0,
                          memory_order_release);
}

void replica_holdup_update(struct replica *replica)
{
    struct replica_holdups *known = &replica->holdups;
    bool lacks_replicas = replica->core.is_unconfirmed ||
                          !replica_core_has_enough(&replica->core);
    int64_t now_ms = env_now_ms(replica->env);
    int64_t end = log_end_offset(replica->log);
    bool was_retried = known->is_retried;
    struct holdup_facts facts;

    replica_watch_commit(replica, end, now_ms);
    if (lacks_replicas != atomic_load(&known->lacks_replicas)) {
        replica_store_refusal(replica, HOLDUP_REPLICAS, now_ms);
        atomic_store(&known->lacks_replicas, lacks_replicas);
    }
    facts = replica_holdup_facts(replica);
    facts.is_copy = mirror_is_read_only(replica->mirror);
    known->is_retried = holdup_is_refusal(holdup_judge(&facts, now_ms).cause);
    if (known->is_retried && !was_retried) {
        atomic_store(&known->retried_from, known->seen_end);
    }
    if (known->is_retried) {
        atomic_store(&known->retried_end, end);
    }
    known->seen_end = end;
}

struct holdup replica_holdup(const struct replica *replica,
                             const struct topic *topic)
{
    struct holdup_facts facts = replica_holdup_facts(replica);
    int64_t limit = barrier_limit(topic->barrier, replica->partition);
    struct holdup holdup;

    facts.is_copy = mirror_is_read_only(topic->settings.mirror);
    facts.is_at_barrier = barrier_pauses(topic->barrier) ||
                          limit < log_visible_end(replica->log);
    holdup = holdup_judge(&facts, replica_holdup_now_ms());
    holdup.retried_from = atomic_load(&replica->holdups.retried_from);
    holdup.retried_end = atomic_load(&replica->holdups.retried_end);
    return holdup;
}
