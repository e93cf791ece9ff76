/* replica.c - opening, closing, the guest, and the small questions. */
#include "cluster/replica/replica_private.h"

#include "base/mem.h"
#include "base/must.h"
#include "cluster/replica/copy.h"
#include "cluster/replica/gate_private.h"
#include "storage/log/log_change.h"
#include "storage/log/log_space.h"

static void replica_retention_due(struct env_timer *timer)
{
    struct replica *replica = container_of(timer, struct replica, retention);

    replica_retain(replica);
    if (replica->copy != NULL) {
        replica->copy->has_failed_trim = false;
        replica_advance(replica); /* reports its vote */
    }
}

static struct replica *replica_new(const struct replica_options *options)
{
    unsigned count = loops_count(options->loops);
    struct replica *replica =
        mem_zalloc(sizeof(*replica) + count * sizeof(replica->news[0]));

    replica->loops = options->loops;
    replica->loop = options->loop;
    replica->env = loop_env(options->loop);
    replica->replication = options->replication;
    replica->joiner = options->joiner;
    replica->checker = options->checker;
    replica->tier = options->tier;
    replica->gates_epoch = -1;
    replica->topic_name = str_dup(options->topic);
    replica->topic_id = options->topic_id;
    replica->partition = options->partition;
    atomic_init(&replica->leader_epoch, -1);
    atomic_init(&replica->reconciled_epoch, -1);
    replica->reconcile.deliver = replica_deliver_reconcile;
    replica->retention_check_ms = options->retention_check_ms;
    replica->wall = options->wall;
    replica->controller = options->controller;
    replica->traffic = options->traffic;
    replica->failed = options->failed;
    replica->failed_arg = options->failed_arg;
    replica->damage_changed = options->damage_changed;
    replica->damage_arg = options->damage_arg;
    replica->appends_tick.fire = replica_appends_tick;
    replica->loops_count = count;
    replica_retain_init(replica);
    replica->retention.fire = replica_retention_due;
    watch_init(&replica->committed, 0);
    must(pthread_mutex_init(&replica->hidden_lock, NULL) == 0);
    must(pthread_mutex_init(&replica->arrivals_lock, NULL) == 0);
    list_init(&replica->appends);
    list_init(&replica->trims);
    list_init(&replica->trimmed);
    for (unsigned i = 0; i < count; i++) {
        replica->news[i].replica = replica;
        replica->news[i].mail.deliver = replica_deliver_news;
        list_init(&replica->news[i].waiters);
    }
    producer_state_init(&replica->producers, REPLICA_PRODUCER_EXPIRATION_MS);
    replica->producers.limit = options->producers_max;
    replica->producers.memory = options->producer_memory;
    replica->producers.keeps_recent = options->has_plugins;
    return replica;
}

static void replica_lead_alone(struct replica *replica, int32_t leader_epoch)
{
    int32_t self = replica->core.node;
    struct topic_partition alone = {.leader = self,
                                    .leader_epoch = leader_epoch,
                                    .replicas_count = 1,
                                    .isr_count = 1,
                                    .replicas = &self,
                                    .isr = &self};

    replica_take_role(replica, &alone);
}

static void replica_note_config(struct replica *replica,
                                const struct log_config *config)
{
    replica->core.is_async = !config->flush_commit;
    replica->core.is_compacted = config->compact;
}

enum err replica_open(const struct replica_options *options,
                      struct replica **out, struct log_recovery *report,
                      struct why *why)
{
    struct replica *replica = replica_new(options);
    struct log_options log_options = {
        .folder = options->folder,
        .topic = options->topic,
        .partition = options->partition,
        .topic_id = options->topic_id,
        .config = options->config,
        .producers = &replica->producers.producers,
        .sibling = options->sibling,
        .wal = options->wal,
        .parent = options->parent,
        .clean = options->clean,
        .has_copies = options->has_copies,
        .trusts_list = options->trusts_list,
        .has_agreed_start = topic_start_is_agreed(options->start),
        .agreed_start = options->start.offset,
        .failed = replica_log_failed,
        .failed_arg = replica,
        .damage_changed = replica_damage_changed,
        .damage_arg = replica,
        .start_raised = replica->traffic};
    /* The manager syncs the logs together, before it gives them roles. */
    enum err err =
        options->wal != NULL && options->leader_epoch < 0
            ? log_open_unsynced(replica->env, &log_options, &replica->log,
                                report, why)
            : log_open(replica->env, &log_options, &replica->log, report, why);

    if (err != ERR_NONE) {
        producer_state_fini(&replica->producers);
        mem_free(replica->topic_name);
        mem_free(replica);
        return err;
    }
    atomic_store(&replica->open, true);
    replica->marker =
        options->marker == NULL ? NULL : str_dup(str_of(options->marker));
    replica->records_marker = options->records_marker == NULL
                                  ? NULL
                                  : str_dup(str_of(options->records_marker));
    replica->opened_end = log_end_offset(replica->log);
    replica_core_init(&replica->core, options->node_id, report->visible_end);
    replica->core.start = options->start;
    (void)replica_follow_objects(replica, options->objects);
    log_hold_expired(replica->log, options->start.is_shared);
    if (options->controller != NULL) {
        log_limit_compaction(replica->log, replica_compaction_limit, replica);
    }
    replica->holdups.is_new = options->is_new;
    replica->core.is_unproven = !options->clean && !options->is_new;
    replica->core.is_unconfirmed =
        replica->core.is_unproven && options->has_copies;
    replica->core.saw_all_in_sync = options->saw_all_in_sync;
    replica_note_config(replica, &options->config);
    if (options->leader_epoch >= 0) {
        replica_lead_alone(replica, options->leader_epoch);
    }
    replica_watch_disk(replica);
    if (log_end_offset(replica->log) > log_start_offset(replica->log) ||
        producer_state_is_large(&replica->producers)) {
        replica_want_retention(replica);
    }
    *out = replica;
    return ERR_NONE;
}

/* Both the log and the other loops have let go. */
static void replica_free(struct env_fence *fence)
{
    struct replica *replica = container_of(fence, struct replica, fence);
    void (*closed)(void *) = replica->closed;
    void *arg = replica->closed_arg;

    gate_free(replica);
    tier_log_free(replica->tiered);
    mem_free(replica->copy);
    mem_free(replica->marker);
    mem_free(replica->records_marker);
    mem_free(replica->topic_name);
    mem_free(replica->arrivals);
    (void)pthread_mutex_destroy(&replica->arrivals_lock);
    (void)pthread_mutex_destroy(&replica->hidden_lock);
    replica_core_fini(&replica->core);
    producer_state_fini(&replica->producers);
    mem_free(replica);
    closed(arg);
}

static void replica_log_closed(void *arg)
{
    struct replica *replica = arg;

    /* News may still be on its way to a loop. */
    replica->fence.done = replica_free;
    env_fence(replica->env, &replica->fence);
}

void replica_configure(struct replica *replica, const struct log_config *config)
{
    must(loop_is_current(replica->loop));
    must(atomic_load(&replica->open));
    if (log_space_note_config(replica->log, config)) {
        replica_continue_retention(replica, 0);
    }
    log_configure(replica->log, config);
    if (config->flush_commit && replica->core.is_async) {
        log_flush(replica->log); /* the last records may not be synced */
    }
    replica_note_config(replica, config);
    replica_advance(replica);
    replica_want_retention(replica);
}

void replica_close(struct replica *replica, bool removing,
                   void (*done)(void *arg), void *arg)
{
    must(loop_is_current(replica->loop));
    must(atomic_load(&replica->open));
    replica->removing = removing;
    replica->closed = done;
    replica->closed_arg = arg;
    atomic_store(&replica->open, false);
    if (replica->copy != NULL) {
        copy_close(replica->copy);
    }
    tier_log_close(replica->tiered);
    replica_dismiss(replica); /* appends that are being written end later */
    env_timer_stop(replica->env, &replica->retention);
    env_timer_stop(replica->env, &replica->shed);
    env_timer_stop(replica->env, &replica->appends_tick);
    watch_cancel(&replica->flushed);
    if (removing) {
        log_remove(replica->log, replica_log_closed, replica);
    } else {
        log_close(replica->log, replica_log_closed, replica);
    }
}

void replica_take_guest(struct replica *replica, struct replica_guest *guest)
{
    must(loop_is_current(replica->loop));
    must(replica->guest == NULL && atomic_load(&replica->open));
    replica->guest = guest;
}

struct replica_guest *replica_guest(const struct replica *replica)
{
    must(loop_is_current(replica->loop));
    return replica->guest;
}

void replica_set_full(struct replica *replica, bool is_full)
{
    must(loop_is_current(replica->loop));
    if (is_full != replica_is_full(replica)) { /* others read it all the time */
        atomic_store_explicit(&replica->is_full, is_full, memory_order_relaxed);
    }
}

bool replica_is_full(const struct replica *replica)
{
    return atomic_load_explicit(&replica->is_full, memory_order_relaxed);
}

void replica_note_producer_wait(struct replica *replica)
{
    atomic_store(&replica->producer_wait_ms, env_now_ms(replica->env));
    replica_note_refusal(replica, HOLDUP_MEMORY);
}

int64_t replica_producer_wait_ms(const struct replica *replica)
{
    return atomic_load(&replica->producer_wait_ms);
}

uint32_t replica_producers_charged(const struct replica *replica)
{
    return atomic_load_explicit(&replica->producers_charged,
                                memory_order_relaxed);
}

const struct producer_state *replica_producers(const struct replica *replica)
{
    return &replica->producers;
}

int64_t replica_high_watermark(const struct replica *replica)
{
    return log_visible_end(replica->log);
}

int64_t replica_last_stable_offset(const struct replica *replica)
{
    return log_stable_end(replica->log);
}

uint64_t replica_bytes(const struct replica *replica)
{
    return log_bytes(replica->log);
}

struct loop *replica_loop(const struct replica *replica)
{
    return replica->loop;
}

bool replica_is_open(const struct replica *replica)
{
    return atomic_load(&replica->open);
}
