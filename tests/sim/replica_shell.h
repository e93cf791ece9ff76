/* replica_shell.h - a node of replica_world.c: does what its core decides. */
#ifndef SIM_REPLICA_SHELL_H
#define SIM_REPLICA_SHELL_H

#include "sim/replica_model.h"

static void node_take_report(const struct message *message);
static void node_take_update(const struct message *message);

/* The node has the committed records below end, unless it has deleted them. */
static void node_check_records(struct node *node, int64_t end)
{
    for (int64_t i = MAX(node->checked_end, node->start); i < end; i++) {
        expect(i < node->end && node->log[i].value == w.committed[i].value,
               node, "lacks a committed record");
    }
    node->checked_end = MAX(node->checked_end, end);
}

/* Any leader acknowledges and shows all below its high watermark. */
static void node_acknowledge(struct node *node)
{
    const struct replica_core *core = &node->core;

    if (w.is_rolled_back) {
        return;
    }
    while (core->role == REPLICA_LEADER &&
           w.committed_end < core->high_watermark) {
        w.committed[w.committed_end] = node->log[w.committed_end];
        w.committed_end++;
    }
    expect(core->high_watermark <= w.committed_end, node,
           "shows a record that no leader has committed");
    node_check_records(node, core->high_watermark);
    if (replica_core_is_settled(core) &&
        core->leader_epoch == w.last->partition.leader_epoch) {
        expect(core->high_watermark == w.committed_end, node,
               "shows a high watermark that went back");
    }
}

static void node_feed(struct node *node, struct replica_follower *follower)
{
    struct replica_ends ends = log_ends(node);
    int64_t from = follower->sent_end;
    int64_t count = MIN(node->end - from, (int64_t)UPDATE_RECORDS_MAX);
    struct message message = {.deliver = node_take_update,
                              .from = node->id,
                              .to = follower->node,
                              .follower = follower->node};

    message.update =
        replica_core_send(&node->core, follower, &ends, from + count);
    memcpy(message.records, &node->log[from],
           (size_t)count * sizeof(struct entry));
    if (from < node->start) {
        message.update.kind = UPDATE_RETRY;
        follower->has_session = false;
    }
    message_send(&message);
}

static void node_lead(struct node *node, bool is_tick)
{
    struct replica_core *core = &node->core;
    struct replica_ends ends = log_ends(node);
    struct command_alter_isr_partition proposal;

    if (isr_core_propose(core, &ends, &w.arena, &proposal)) {
        message_send(&(struct message){.deliver = command_take_proposal,
                                       .from = node->id,
                                       .to = CONTROLLER,
                                       .follower = -1,
                                       .proposal = proposal});
    }
    for (int32_t i = 0; i < core->followers_count; i++) {
        struct replica_follower *follower = &core->followers[i];

        follower->is_proposed = follower->is_proposed && w.bug != BUG_PROPOSAL;
        if (follower->has_session &&
            replica_core_owes(core, follower, &ends, is_tick)) {
            node_feed(node, follower);
        }
    }
}

static void node_follow(struct node *node, bool is_tick)
{
    struct replica_core *core = &node->core;
    struct copy_request_report report;
    struct replica_ends ends = log_ends(node);

    log_start_at(node, start_offset_core_wanted(core, &ends));
    ends = log_ends(node);
    if (core->session.number == 0 && is_tick) {
        report = follower_core_begin(core, &ends, node->broker_epoch,
                                     ++node->last_session);
    } else if (!follower_core_report(core, &ends, &report)) {
        return;
    }
    message_send(&(struct message){.deliver = node_take_report,
                                   .from = node->id,
                                   .to = core->leader,
                                   .follower = node->id,
                                   .report = report});
}

static void node_advance(struct node *node, bool is_tick)
{
    struct replica_core *core = &node->core;
    struct replica_ends ends = log_ends(node);

    if (w.bug == BUG_MIN_INSYNC) {
        core->min_insync = 1;
    }
    core->must_reconcile = w.has_lane;
    isr_core_check_brokers(core, node->known->brokers);
    for (int32_t i = 0; i < core->followers_count; i++) {
        core->followers[i].is_spared =
            election_spares(node->known->brokers, &node->known->partition, NULL,
                            core->followers[i].node);
    }
    replica_core_advance(core, &ends);
    if (w.bug == BUG_WATERMARK && core->role == REPLICA_LEADER) {
        core->high_watermark = ends.durable;
    }
    node_acknowledge(node);
    if (core->role == REPLICA_LEADER) {
        node_lead(node, is_tick);
    } else if (core->role == REPLICA_FOLLOWER) {
        node_follow(node, is_tick);
    }
}

static void node_take_report(const struct message *message)
{
    struct node *node = &w.nodes[message->to];
    struct copy_request_report report = message->report;
    struct replica_ends ends = log_ends(node);
    struct message refusal = {.deliver = node_take_update,
                              .from = node->id,
                              .to = message->from,
                              .follower = message->from};

    if (w.bug == BUG_LOG_EPOCH) {
        report.last_epoch = -1;
    } else if (w.bug == BUG_LEADER_EPOCH) {
        report.leader_epoch = node->core.leader_epoch;
    }
    if (report.kind != REPORT_BEGIN) {
        replica_core_hear(&node->core, message->from, &report);
    } else if (!replica_core_accept(&node->core, message->from, &report, &ends,
                                    &refusal.update)) {
        message_send(&refusal);
    }
    node_advance(node, false);
}

/* A cut of committed records needs a cause, and they must be saved. */
static void node_check_cut(const struct node *node, struct replica_step step,
                           const struct copy_reply_update *update)
{
    const struct topic_partition *p = &node->known->partition;

    if (step.offset < node->core.high_watermark &&
        node->start < node->core.high_watermark) {
        expect(w.may_fork && (w.is_async || p->forced_epoch > 0), node,
               "cuts below its high watermark");
        expect(step.keeps && step.keep_from <= MAX(step.offset, node->start),
               node, "does not save committed records");
    } else {
        expect(step.keeps || !node->core.defends ||
                   MAX(step.offset, node->start) >= node->flushed,
               node, "does not save synced records");
        expect(w.is_rolled_back || update->is_unproven ||
                   node->core.is_unproven || step.is_uncommitted,
               node, "warns of a cut for nothing");
    }
}

static void node_take_update(const struct message *message)
{
    const struct copy_reply_update *update = &message->update;
    struct node *node = &w.nodes[message->to];
    struct replica_ends ends = log_ends(node);
    struct replica_step step = follower_core_take(&node->core, update, &ends);

    if (step.kind == STEP_TRUNCATE || step.kind == STEP_RESTART) {
        node_check_cut(node, step, update);
    }
    if (step.kind == STEP_APPEND && now_ms() < node->full_ms) {
        follower_core_end_session(&node->core);
    } else if (step.kind == STEP_APPEND) {
        expect(update->offset == node->end, node, "appends at a wrong offset");
        for (int64_t i = 0; i < update->next_offset - update->offset; i++) {
            log_add(node, message->records[i]);
        }
    } else if (step.kind == STEP_TRUNCATE) {
        say("node %d cuts from %lld to %lld", node->id, (long long)node->end,
            (long long)step.offset);
        log_cut(node, step.offset);
    } else if (step.kind == STEP_RESTART) {
        say("node %d starts empty at %lld", node->id, (long long)step.offset);
        log_empty_at(node, step.offset);
    } else if (step.kind == STEP_IMPORT) {
        node->lacks_producers = now_ms() < node->full_ms;
    }
    node_advance(node, false);
}

/* partition: NULL while the node doubts that it may lead. */
static void node_assign(struct node *node,
                        const struct topic_partition *partition)
{
    struct replica_core *core = &node->core;

    for (int32_t i = 0; partition == NULL && i < core->followers_count; i++) {
        link_break(core->followers[i].node); /* its feeds say that they end */
    }
    if (!replica_core_assign(core, partition, node->end)) {
        return;
    }
    if (core->role == REPLICA_LEADER) {
        (void)epochs_assign(&node->epochs, core->leader_epoch, node->end);
    } else {
        (void)epochs_cut_end(&node->epochs, node->end);
    }
}

static void node_open(struct node *node)
{
    replica_core_fini(&node->core);
    replica_core_init(&node->core, node->id, node->stored_watermark);
    node->core.lag_ms = LAG_MS;
    node->core.is_async = w.is_async;
    node->core.defends = w.bug != BUG_UNDEFENDED;
}

/* Applies some commands, and acts only on the last one. */
static void node_learn(struct node *node)
{
    const struct topic_partition *p;

    while (node->known->next != NULL && below(3) > 0) {
        node->known = node->known->next;
    }
    p = &node->known->partition;
    if (broker_ids_have(p->replicas, p->replicas_count, node->id)) {
        node_assign(node, p);
    } else {
        log_empty_at(node, 0);
        node_open(node);
    }
}

static void node_start(struct node *node)
{
    struct broker broker = {.id = node->id, .epoch = ++w.last_broker_epoch};
    struct election election = command_begin(&broker);

    election_restart(&election, node->id, node->loss);
    command_end("start of", node->id, ERR_NONE);
    node->broker_epoch = broker.epoch;
    node->last_session = 0;
    node->known = w.last;
    node_open(node);
    node->core.is_unproven = node->loss != ELECTION_LOST_NOTHING;
    node->core.is_unconfirmed =
        node->core.is_unproven && w.bug != BUG_UNCONFIRMED;
    node->core.saw_all_in_sync = node->saw_all_in_sync;
    node->loss = ELECTION_LOST_NOTHING;
}

static void node_stop(struct node *node, enum election_loss loss)
{
    if (loss == ELECTION_LOST_ALL) {
        log_empty_at(node, 0);
    } else if (loss != ELECTION_LOST_NOTHING) {
        log_cut(node, node->flushed + below(node->end - node->flushed + 1));
    }
    say("node %d stops with loss %d at %lld", node->id, (int)loss,
        (long long)node->end);
    node_assign(node, NULL);
    node->flushed = node->end;
    node->loss = loss;
    node->saw_all_in_sync =
        !w.is_async && node->known->partition.isr_count ==
                           node->known->partition.replicas_count;
    node->known = NULL;
}

static void node_produce(struct node *node)
{
    if (now_ms() < node->full_ms) {
        isr_core_fault(&node->core);
    } else if (node->end < RECORDS_MAX && !node->core.is_unconfirmed) {
        log_add(node, (struct entry){node->core.leader_epoch, ++w.last_value});
    }
}

/* STEP_MS in the life of a node that is up. */
static void node_step(struct node *node)
{
    if (!is_cut(CONTROLLER, node->id)) {
        node_learn(node);
    } else if (below(100) == 0) {
        node_assign(node, NULL);
    }
    if (node->reset_at_ms != 0 && node->reset_at_ms <= now_ms()) {
        node->reset_at_ms = 0;
        follower_core_end_session(&node->core);
    }
    if (now_ms() >= node->stalled_ms && below(w.is_async ? 30 : 2) == 0) {
        node->flushed = node->end;
        node->stored_watermark = node->core.high_watermark;
    }
    (void)isr_core_tick(&node->core, STEP_MS);
    node_advance(node, true);
}

#endif
