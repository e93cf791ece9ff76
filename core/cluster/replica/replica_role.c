/* replica_role.c - leading and following, and the high watermark.
 *
 * replica_core.c decides. Every event ends in replica_advance(), which shows
 * the result to readers, to the other copies and to waiting appends. */
#include "cluster/replica/replica_private.h"

#include "base/must.h"
#include "storage/log/log_change.h"
#include "storage/log/log_txn.h"
#include "cluster/replica/copy.h"
#include "cluster/replica/gate_private.h"

static int64_t replica_lost_tail(const struct replica *replica, int64_t end)
{
    struct log_damage damage;

    return replica->awaits_repair &&
                   log_damage_in(replica->log, end - 1, end, &damage) &&
                   !damage_cause_is_stale(damage.cause)
               ? end - damage.from
               : 0;
}

struct replica_ends replica_ends(const struct replica *replica)
{
    int64_t end = log_end_offset(replica->log);

    return (struct replica_ends){
        .start = replica_shared_start(replica),
        .durable = replica->core.is_async ? end : log_flushed_end(replica->log),
        .end = end,
        .purged = log_purged_end(replica->log),
        .expired_end = log_expired_end(replica->log),
        .lost_tail = replica_lost_tail(replica, end),
        .guessed_end = log_guessed_end(replica->log),
        .epochs = log_epochs(replica->log),
        .awaits_repair = replica->awaits_repair,
        .asks_for_room = replica->asks_for_room,
        .lacks_producers = log_lacks_producers(replica->log) ||
                           log_doubts_producers(replica->log)};
}

/* Other loops see the high watermark before they see that it is settled, and
 * both before they see that the replica leads. */
static void replica_publish(struct replica *replica)
{
    const struct replica_core *core = &replica->core;
    bool is_settled = replica_core_is_settled(core);
    int32_t reconciled_epoch = core->is_reconciled ? core->leader_epoch : -1;
    bool has_moved = core->high_watermark > log_visible_end(replica->log);
    bool is_news = false;

    log_set_visible_end(replica->log, core->high_watermark);
    if (core->role == REPLICA_LEADER) {
        if (!replica_leads(replica) || !replica_is_settled(replica)) {
            replica_start_arrivals(replica);
        }
        replica_note_arrivals(replica);
        replica_holdup_update(replica);
    }
    if (is_settled != replica_is_settled(replica)) {
        atomic_store(&replica->is_settled, is_settled);
        is_news = true;
    }
    if (core->is_unconfirmed != replica_is_unconfirmed(replica)) {
        atomic_store(&replica->is_unconfirmed, core->is_unconfirmed);
    }
    if (reconciled_epoch != atomic_load(&replica->reconciled_epoch)) {
        atomic_store(&replica->reconciled_epoch, reconciled_epoch);
    }
    if (core->role == REPLICA_LEADER && !replica_leads(replica)) {
        atomic_store(&replica->leads, true);
    }
    if (core->role == REPLICA_FOLLOWER) {
        atomic_store_explicit(&replica->opened_end,
                              log_end_offset(replica->log),
                              memory_order_relaxed);
    }
    replica_publish_serving(replica);
    if (is_news) {
        replica_tell(replica);
    } else if (has_moved) {
        replica_tell_progress(replica);
    }
}

void replica_advance(struct replica *replica)
{
    struct replica_ends ends;

    if (!replica_is_open(replica)) {
        return;
    }
    ends = replica_ends(replica);
    replica_core_advance(&replica->core, &ends);
    if (replica->records_marker != NULL &&
        (replica->is_only_copy ? ends.durable : replica->core.high_watermark) >
            0) {
        replica_mark_records(replica);
    }
    replica_publish(replica);
    if (replica->copy != NULL) {
        copy_changed(replica->copy, &ends);
    }
    if (replica->tiered != NULL && replica->core.role == REPLICA_LEADER) {
        tier_log_review(replica->tiered, replica->core.leader_epoch,
                        start_offset_core_lowest(&replica->core, &ends));
    }
    watch_advance(&replica->committed, replica->core.high_watermark);
    replica_trims_answer(replica);
    if (replica->gates != NULL) {
        gate_advance(replica);
    }
}

static void replica_flushed(struct waiter *waiter)
{
    struct replica *replica = container_of(waiter, struct replica, flushed);

    replica_watch_disk(replica);
    replica_advance(replica);
    replica_check_folder_maybe(replica);
}

void replica_watch_disk(struct replica *replica)
{
    replica->flushed.wake = replica_flushed;
    watch_cancel(&replica->flushed);
    must(watch_wait(log_flushed_watch(replica->log), &replica->flushed,
                    log_flushed_end(replica->log) + 1));
}

enum err replica_refusal(const struct replica *replica)
{
    if (!replica_is_open(replica)) {
        return replica->removing ? ERR_UNKNOWN_TOPIC_OR_PARTITION
                                 : ERR_STOPPING;
    }
    return replica_leads(replica) ? ERR_NONE : ERR_NOT_LEADER_OR_FOLLOWER;
}

static void replica_end_guest(struct replica *replica, enum err err)
{
    struct replica_guest *guest = replica->guest;

    if (guest != NULL) {
        replica->guest = NULL;
        replica_set_full(replica, false);
        guest->closing(guest, err);
    }
}

void replica_dismiss(struct replica *replica)
{
    atomic_store(&replica->leads, false);
    atomic_store(&replica->is_settled, false);
    replica_publish_serving(replica);
    replica_end_guest(replica, replica_refusal(replica));
    gate_end(replica, replica_refusal(replica));
    replica_appends_fail(replica, replica_refusal(replica));
    replica_trims_answer(replica);
    replica_tell(replica);
}

/* If it was the leader before, its appends wait on: its log was not cut. */
static void replica_begin_epoch(struct replica *replica)
{
    int32_t epoch = replica->core.leader_epoch;

    if (log_last_epoch(replica->log) < epoch) {
        enum err err = log_begin_epoch(replica->log, epoch, NULL);

        (void)err; /* a log that fails here is ending the process already */
    }
    replica_holdup_begin_epoch(replica);
    atomic_store(&replica->is_settled, replica_core_is_settled(&replica->core));
    atomic_store(&replica->leader_epoch, epoch);
    replica_end_guest(replica, ERR_NOT_LEADER_OR_FOLLOWER);
    gate_end(replica, ERR_NOT_LEADER_OR_FOLLOWER);
    replica_tell(replica);
}

/* From feature level 8 on, the controller takes the leadership from a damaged
 * replica. Below it, the leader resigns, and is then fetched again. */
static void replica_review_damage(struct replica *replica)
{
    bool is_damaged = replica->copy != NULL && replica_needs_repair(replica);

    replica->awaits_repair = is_damaged && copy_repairs_in_place(replica->copy);
    replica->core.is_damaged = is_damaged && !replica->awaits_repair;
    replica_note_skipped(replica);
}

void replica_damage_changed(void *arg)
{
    struct replica *replica = arg;

    if (!replica_is_open(replica)) {
        return;
    }
    replica_check_folder(replica);
    replica_review_damage(replica);
    gate_abort_orphans(replica);
    replica_advance(replica);
    replica_want_retention(replica);
    if (replica->damage_changed != NULL) {
        replica->damage_changed(replica->damage_arg);
    }
}

/* A leader that ends below the agreed start would store new records at offsets
 * that count as deleted. Its files are old, or an operator has elected it. */
static void replica_skip_to_start(struct replica *replica,
                                  const struct topic_partition *partition)
{
    if (partition != NULL && partition->leader == replica->core.node &&
        log_next_offset(replica->log) < partition->start.offset &&
        !log_restart_at(replica->log, partition->start.offset, NULL)) {
        replica_watch_disk(replica);
    }
}

void replica_take_role(struct replica *replica,
                       const struct topic_partition *partition)
{
    struct replica_core *core = &replica->core;
    bool was_writable = replica_leads(replica) && replica_core_has_enough(core);
    bool is_new;

    if (partition != NULL && partition->leader == core->node) {
        log_change_finish(replica->log);
        if (core->role != REPLICA_LEADER &&
            replica_skip_objects(replica, partition->tier)) {
            replica_watch_disk(replica);
        }
    }
    replica_skip_to_start(replica, partition);
    is_new =
        replica_core_assign(core, partition, log_next_offset(replica->log));
    log_hold_expired(replica->log, core->start.is_shared);
    if (is_new) {
        replica->checked_end = 0;
        atomic_store(&replica->held_end, 0);
    }
    if (!was_writable) {
        replica->writable_at_ms = env_now_ms(replica->env);
    }
    if (partition != NULL) {
        replica->is_only_copy =
            partition->replicas_count - partition->adding_count == 1;
        replica->is_arriving =
            broker_ids_have(partition->adding, partition->adding_count,
                            core->node) &&
            !core->is_in_sync;
    }
    copy_assign(replica, partition, is_new);
    replica_review_damage(replica);
    if (is_new && core->role == REPLICA_LEADER) {
        must(partition != NULL);
        replica_begin_epoch(replica);
        replica_end_spans(replica, partition->tier);
    } else if (is_new) {
        log_end_epoch(replica->log);
        replica_dismiss(replica);
        atomic_store(&replica->leader_epoch, core->leader_epoch);
    }
    replica_advance(replica);
    if (!replica_core_has_enough(core)) {
        watch_wake_all(&replica->committed); /* these appends fail now */
    }
}

void replica_assign(struct replica *replica, const struct topic *topic)
{
    const struct topic_partition *partition = NULL;
    enum mirror_state mirror_before = replica->mirror;
    int64_t history_start = replica->core.history_start;
    bool drops_history = replica->core.drops_history;

    must(loop_is_current(replica->loop) && replica_is_open(replica));
    if (topic != NULL) {
        must(replica->partition < topic->partitions_count);
        partition = &topic->partitions[replica->partition];
        replica->core.has_journal = topic->is_lanes || topic_has_lanes(topic);
        replica->needs_guest = lineup_count(topic->serializers) > 0;
        replica->producers.keeps_recent = topic_has_plugins(topic);
        replica->mirror = (enum mirror_state)topic->settings.mirror;
        replica->is_sealed = replica->mirror == MIRROR_ADOPTING &&
                             log_next_offset(replica->log) == 0;
        replica->core.drops_history =
            partition->tier != NULL && !topic->settings.is_tiered;
        if (replica_follow_objects(replica, partition->tier)) {
            replica_continue_retention(replica, 0);
            wakeup_signal(replica->traffic);
        }
        if (history_start >= 0 && partition->tier == NULL) {
            replica_end_tiering(replica);
        }
    }
    log_allow_purging(replica->log,
                      partition != NULL &&
                          partition->isr_count == partition->replicas_count);
    /* Most changes of a topic concern only a few of its partitions. */
    if (partition == NULL || replica->core.role == REPLICA_IDLE ||
        partition->leader_epoch != replica->core.leader_epoch ||
        partition->partition_epoch != replica->core.partition_epoch ||
        !topic_start_eq(partition->start, replica->core.start) ||
        history_start != replica->core.history_start ||
        drops_history != replica->core.drops_history) {
        replica_take_role(replica, partition);
    }
    if (replica->mirror != mirror_before) {
        gate_abort_orphans(replica);
    }
    if (topic != NULL && topic->barrier != NULL) {
        replica_tell(replica); /* waiting readers may have another limit */
    }
}

bool replica_is_sealed(const struct replica *replica)
{
    return replica->is_sealed;
}

bool replica_leads(const struct replica *replica)
{
    return atomic_load(&replica->leads);
}

bool replica_is_settled(const struct replica *replica)
{
    return atomic_load(&replica->is_settled);
}

bool replica_is_unconfirmed(const struct replica *replica)
{
    return atomic_load(&replica->is_unconfirmed);
}

void replica_deliver_reconcile(struct mail *mail)
{
    struct replica *replica = container_of(mail, struct replica, reconcile);

    atomic_store(&replica->is_reconcile_sent, false);
    replica->core.must_reconcile = true;
    replica_advance(replica);
}

bool replica_reconcile(struct replica *replica, int32_t leader_epoch)
{
    if (atomic_load(&replica->reconciled_epoch) == leader_epoch) {
        return true;
    }
    if (!atomic_exchange(&replica->is_reconcile_sent, true)) {
        mail_send(replica->loop, &replica->reconcile);
    }
    return false;
}

bool replica_has_enough(const struct replica *replica)
{
    return replica_core_has_enough(&replica->core);
}

int32_t replica_leader_epoch(const struct replica *replica)
{
    return atomic_load(&replica->leader_epoch);
}
