/* txn_lanes.h - the shell of a lane, as in hosted*.c and homes.c. It also plays
 * the plugin. Each result reaches the lane in a later message. */
#ifndef SIM_TXN_LANES_H
#define SIM_TXN_LANES_H

#include "sim/txn_gates.h"

/* One try to send a batch. */
struct produce {
    struct lane_request request; /* first */
    struct append append;
    struct append whole; /* of LANE_WRITE */
    int connection;
    struct lane_wrote wrote;
    enum err err;
    bool is_answered;
    int leader_epoch; /* of its broker, when it arrived */
    bool is_admitted;
    bool is_stale; /* its leader had been replaced */
    bool is_released;
    bool is_busy; /* with the plugin, or not written yet */
    bool is_cut;
    unsigned cut[PARTITIONS]; /* the records of each part */
};

/* A part or a probe. */
struct delivery {
    struct append append; /* first */
    struct copy *from;
    int generation;
    int home;
    int leader_epoch;
    struct produce *produce; /* NULL: a probe */
    int32_t index;
    struct list node; /* in channel->flight */
    bool is_settled;
    enum lane_part_result result;
    struct lane_probe probe;
};

static void hosted_perform(struct copy *copy, struct lane_effects *effects);
static void produce_answer(struct append *append, enum err err);

static struct receipt_home home_of(int partition)
{
    return partition < LANES
               ? (struct receipt_home){.partition = partition}
               : (struct receipt_home){.topic = partition_of(LETTERS).topic_id};
}

static int home_index(struct receipt_home home)
{
    return uuid_is_zero(home.topic) ? home.partition : LETTERS;
}

/* ---- the plugin ---- */

static void decide_parts(struct produce *produce,
                         struct lane_decision *decision,
                         struct receipt_part *parts)
{
    const struct batch *batch = produce->append.entry.batch;
    bool stays = chance(w.stay_percent);

    for (int32_t i = 0; i < batch->count; i++) {
        int home = stays ? batch->stream : (int)below(LANES);
        int32_t k = 0;

        home = batch->fates[i] == RECORD_ROUTED ? home : LETTERS;
        if (home != batch->stream) {
            decision->verdict = LANE_SPLIT;
        }
        if (batch->fates[i] == RECORD_DROPPED) {
            continue;
        }
        while (k < decision->parts_count && home_index(parts[k].home) != home) {
            k++;
        }
        decision->parts_count = MAX(decision->parts_count, k + 1);
        parts[k].home = home_of(home);
        parts[k].runs[parts[k].runs_count++] = (struct receipt_run){i, 1};
        produce->cut[k] |= 1U << i;
    }
}

static void hosted_decided(void *arg)
{
    struct produce *produce = arg;
    struct copy *copy = produce->append.copy;
    struct receipt_run runs[PARTITIONS][RECORDS];
    struct receipt_part parts[PARTITIONS];
    struct lane_decision decision = {
        .verdict = LANE_STAYS, .now_ms = w.now_ms, .parts = parts};
    struct lane_effects effects = {0};

    if (produce->is_released) {
        return;
    }
    for (int i = 0; i < PARTITIONS; i++) {
        parts[i] = (struct receipt_part){.runs = runs[i]};
    }
    if (produce->is_cut) {
        decision.verdict = produce->is_answered ? LANE_REJECTED : LANE_SPLIT;
        decision.err = ERR_REQUEST_TIMED_OUT;
    } else if (fault(FAULT_REJECTION, 200)) {
        decision.verdict = LANE_REJECTED;
        decision.err = ERR_INVALID_RECORD;
    } else {
        decide_parts(produce, &decision, parts);
    }
    produce->is_busy = false;
    lane_decided(copy->lane, &produce->request, &decision, &effects);
    hosted_perform(copy, &effects);
}

static void hosted_ask(struct produce *produce,
                       const struct lane_effect *effect)
{
    produce->is_busy = true;
    produce->is_cut = effect->kind == LANE_CUT;
    for (int32_t i = 0; produce->is_cut && i < effect->parts_count; i++) {
        const struct receipt_part *part = &effect->parts[i];

        for (int32_t k = 0; k < part->runs_count; k++) {
            produce->cut[i] |= ((1U << part->runs[k].count) - 1)
                               << part->runs[k].first;
        }
    }
    deliver_at(fault(FAULT_LAG, 500) ? much_later() : soon(), hosted_decided,
               produce);
}

/* ---- whole batches ---- */

/* A whole batch keeps its order with the parts for the lane itself. */
static struct channel *own_channel(struct copy *copy)
{
    return &copy->channels[copy->partition];
}

static void whole_report(struct produce *produce, struct lane_wrote wrote)
{
    struct copy *copy = produce->whole.copy;
    struct lane_effects effects = {0};

    if (!produce->is_released) {
        produce->is_busy = false;
        lane_wrote(copy->lane, &produce->request, &wrote, &effects);
        hosted_perform(copy, &effects);
    }
}

static void whole_report_written(void *produce)
{
    whole_report(produce, (struct lane_wrote){0});
}

static void whole_report_done(void *arg)
{
    struct produce *produce = arg;

    whole_report(produce, produce->wrote);
}

static void whole_written(struct append *append)
{
    deliver_at(in_order(&own_channel(append->copy)->back_ms),
               whole_report_written,
               container_of(append, struct produce, whole));
}

static void whole_done(struct append *append, enum err err)
{
    struct produce *produce = container_of(append, struct produce, whole);

    produce->wrote = (struct lane_wrote){.err = err, .is_stored = !err};
    deliver_at(in_order(&own_channel(append->copy)->back_ms), whole_report_done,
               produce);
}

static void whole_append(void *arg)
{
    struct produce *produce = arg;

    if (!produce->is_released) {
        append_write(&produce->whole, true);
    }
}

static void hosted_write(struct copy *copy, struct produce *produce)
{
    produce->is_busy = true;
    produce->whole = produce->append;
    produce->whole.written = whole_written;
    produce->whole.done = whole_done;
    deliver_at(in_order(&own_channel(copy)->out_ms), whole_append, produce);
}

/* ---- parts and probes ---- */

static struct channel *channel_of(const struct delivery *delivery)
{
    return &delivery->from->channels[delivery->home];
}

static bool is_heard(const struct delivery *delivery)
{
    return delivery->generation == delivery->from->generation;
}

static void part_report(struct delivery *part, enum lane_part_result result)
{
    struct lane_effects effects = {0};

    if (!part->produce->is_released) {
        lane_sent(part->from->lane, &part->produce->request, part->index,
                  result, &effects);
        hosted_perform(part->from, &effects);
    }
}

static void part_report_written(void *part)
{
    part_report(part, LANE_PART_WRITTEN);
}

static void delivery_report(void *arg)
{
    struct delivery *delivery = arg;
    struct lane_effects effects = {0};

    if (!is_heard(delivery)) {
        return;
    }
    list_remove(&delivery->node);
    channel_of(delivery)->is_paused |= delivery->result == LANE_PART_BUSY;
    if (delivery->produce != NULL) {
        part_report(delivery, delivery->result);
        return;
    }
    if (delivery->result != LANE_PART_STORED) {
        delivery->probe.result = delivery->result == LANE_PART_DELETED
                                     ? LANE_PROBE_DELETED
                                     : LANE_PROBE_BUSY;
    }
    lane_probed(delivery->from->lane, delivery->append.entry.header.producer_id,
                home_of(delivery->home), &delivery->probe, &effects);
    hosted_perform(delivery->from, &effects);
}

/* Only the first result counts. */
static void delivery_settle(struct delivery *delivery,
                            enum lane_part_result result)
{
    if (!delivery->is_settled && is_heard(delivery)) {
        delivery->is_settled = true;
        delivery->result = result;
        deliver_at(in_order(&channel_of(delivery)->back_ms), delivery_report,
                   delivery);
    }
}

/* The lane gives up its deliveries, which may still arrive. */
static void channel_cancel(struct channel *channel)
{
    list_each(node, &channel->flight)
    {
        delivery_settle(container_of(node, struct delivery, node),
                        LANE_PART_BUSY);
    }
}

static void part_written(struct append *append)
{
    struct delivery *part = (struct delivery *)append;

    if (part->home == part->from->partition) {
        deliver_at(in_order(&channel_of(part)->back_ms), part_report_written,
                   part);
    }
}

static void part_done(struct append *append, enum err err)
{
    delivery_settle((struct delivery *)append,
                    lane_part_result_of(err, append->gate.serial));
}

static void probe_answer(struct delivery *delivery)
{
    const struct copy *copy = delivery->append.copy;
    const struct producer_entry *entry = producer_state_find(
        &copy->producers, delivery->append.entry.header.producer_id);
    bool is_committed = true;

    delivery->probe.epoch = -1;
    if (entry != NULL && entry->count > 0) {
        const struct producer_batch *last = &entry->batches[entry->count - 1];

        delivery->probe.epoch = entry->epoch;
        delivery->probe.last_sequence = last->last_sequence;
        is_committed =
            last->last_offset / RECORDS < copy->logs[DATA].high_watermark;
    }
    delivery_settle(delivery, is_committed ? LANE_PART_STORED : LANE_PART_BUSY);
}

static void part_arrive(struct delivery *part)
{
    struct append *append = &part->append;
    int64_t open = gates_open_serial(
        &append->copy->gates, lane_id_client(append->entry.header.producer_id));

    if (w.bug == BUG_JOIN && open == 0) {
        append_write(append, false);
        return;
    }
    gate_admit(append, w.bug == BUG_SERIAL && open != 0
                           ? open
                           : part->produce->request.serial);
}

static void delivery_arrive(void *arg)
{
    struct delivery *delivery = arg;
    const struct copy *home = delivery->append.copy;
    bool is_own = delivery->home == delivery->from->partition;

    if (is_own && !is_heard(delivery)) {
        return;
    }
    if (!is_own && fault(FAULT_NETWORK, 100)) {
        if (is_heard(delivery) && !delivery->is_settled) {
            channel_cancel(channel_of(delivery));
        }
        deliver_at(much_later(), delivery_arrive, delivery);
    } else if (!home->leads || home->role.epoch != delivery->leader_epoch) {
        delivery_settle(delivery, LANE_PART_BUSY);
    } else if (delivery->produce == NULL) {
        probe_answer(delivery);
    } else {
        part_arrive(delivery);
    }
}

static void delivery_start(struct copy *copy, struct delivery *delivery)
{
    struct role role = copy->broker->copies[delivery->home].role;
    struct channel *channel = &copy->channels[delivery->home];

    delivery->from = copy;
    delivery->generation = copy->generation;
    delivery->leader_epoch = role.epoch;
    if (!channel->is_paused && list_is_empty(&channel->flight)) {
        channel->leader = role.leader;
        channel->leader_epoch = role.epoch;
    }
    list_push(&channel->flight, &delivery->node);
    if (role.leader < 0) {
        delivery_settle(delivery, LANE_PART_DELETED);
    } else if (channel->is_paused || channel->leader_epoch != role.epoch) {
        channel->is_paused = true;
        delivery_settle(delivery, LANE_PART_BUSY);
    } else {
        delivery->append.copy = copy_at(role.leader, delivery->home);
        deliver_at(in_order(&channel->out_ms), delivery_arrive, delivery);
    }
}

static void hosted_send(struct copy *copy, struct produce *produce,
                        const struct lane_effect *effect)
{
    const struct receipt_part *numbers = &effect->parts[effect->index];
    struct delivery *part = NEW(struct delivery);

    must(numbers->count == __builtin_popcount(produce->cut[effect->index]));
    part->append = (struct append){
        .entry =
            entry_of(produce->append.entry.batch, produce->cut[effect->index],
                     (struct txn_producer){effect->producer_id, numbers->epoch},
                     numbers->sequence),
        .admitted = append_admitted,
        .written = part_written,
        .done = part_done};
    part->home = home_index(numbers->home);
    part->produce = produce;
    part->index = effect->index;
    delivery_start(copy, part);
}

static void hosted_probe(struct copy *copy, const struct lane_effect *effect)
{
    struct delivery *probe = NEW(struct delivery);

    probe->append.entry.header.producer_id = effect->producer_id;
    probe->home = home_index(effect->home);
    delivery_start(copy, probe);
}

/* Takes deliveries back from a former leader, and ends a pause. */
static void hosted_watch_home(struct copy *copy, int home)
{
    struct channel *channel = &copy->channels[home];
    struct lane_effects effects = {0};

    if (channel->leader != copy->broker->copies[home].role.leader) {
        channel_cancel(channel);
    }
    if (channel->is_paused && list_is_empty(&channel->flight) && chance(20)) {
        channel->is_paused = false;
        lane_home_ready(copy->lane, home_of(home), &effects);
        hosted_perform(copy, &effects);
    }
}

/* ---- effects ---- */

/* After a failed write, all writes fail until the lane has heard of it. */
static void hosted_journal(struct copy *copy, const struct lane_effect *effect)
{
    if (copy->failed_write == 0 && fault(FAULT_FULL, 300)) {
        copy->failed_write = effect->write + 1;
    }
    if (copy->failed_write != 0) {
        return;
    }
    if (copy->journaled == copy->logs[JOURNAL].end) {
        copy->next_write = effect->write;
    }
    (void)log_put(copy, JOURNAL,
                  (struct entry){.bytes = arena_str(&w.arena, effect->value)});
}

static void hosted_perform(struct copy *copy, struct lane_effects *effects)
{
    for (uint32_t i = 0; i < effects->count; i++) {
        const struct lane_effect *effect = &effects->list[i];
        struct produce *produce = (struct produce *)effect->request;

        switch (effect->kind) {
        case LANE_ASK:
        case LANE_CUT:
            hosted_ask(produce, effect);
            break;
        case LANE_WRITE:
            hosted_write(copy, produce);
            break;
        case LANE_JOURNAL:
            hosted_journal(copy, effect);
            break;
        case LANE_SEND:
            hosted_send(copy, produce, effect);
            break;
        case LANE_PROBE:
            hosted_probe(copy, effect);
            break;
        case LANE_ANSWER:
            produce_answer(&produce->append, effect->err);
            break;
        case LANE_RELEASE:
            produce->is_released = true;
            break;
        case LANE_TRIM:
            copy->logs[JOURNAL].start = (int)effect->offset;
            break;
        }
    }
    lane_effects_fini(effects);
}

/* ---- requests ---- */

static void hosted_arrive(struct produce *produce)
{
    const struct append *append = &produce->append;
    const struct batch_header *header = &append->entry.header;
    struct lane_effects effects = {0};

    produce->request =
        (struct lane_request){.producer_id = header->producer_id,
                              .producer_epoch = header->producer_epoch,
                              .base_sequence = header->base_sequence,
                              .serial = append->gate.serial,
                              .count = header->record_count,
                              .bytes = 100,
                              .begins_at_zero = append->may_add};
    lane_arrive(append->copy->lane, &produce->request, w.now_ms, &effects);
    hosted_perform(append->copy, &effects);
}

static void hosted_refuse(struct append *append, enum err err)
{
    list_remove(&append->node);
    produce_answer(append, err);
}

/* The request's time is over. */
static void hosted_give_up(void *arg)
{
    struct produce *produce = arg;
    struct copy *copy = produce->append.copy;
    struct lane_effects effects = {0};
    bool is_waiting = !list_is_empty(&produce->append.node);

    if (produce->is_answered) {
        return;
    }
    if (produce->is_busy) {
        deliver_at(w.now_ms + REQUEST_MS, hosted_give_up, produce);
        return;
    }
    hosted_refuse(&produce->append, ERR_REQUEST_TIMED_OUT);
    if (!is_waiting) {
        lane_leave(copy->lane, &produce->request, &effects);
        hosted_perform(copy, &effects);
    }
}

static void hosted_take(struct append *append)
{
    struct produce *produce = container_of(append, struct produce, append);

    list_init(&append->node);
    deliver_at(w.now_ms + REQUEST_MS / 2, hosted_give_up, produce);
    if (append->copy->lane == NULL) {
        list_push(&append->copy->waiting, &append->node);
    } else {
        hosted_arrive(produce);
    }
}

static void hosted_gate_closed(struct copy *copy, const struct gate_txn *txn)
{
    struct lane_effects effects = {0};

    list_each_safe(node, &copy->waiting)
    {
        struct append *append = container_of(node, struct append, node);

        if (append->gate.serial == txn->serial &&
            append->gate.producer_id == txn->producer_id) {
            hosted_refuse(append,
                          lane_gate_error(append->gate.epoch, txn->epoch));
        }
    }
    if (copy->lane != NULL) {
        lane_gate_closed(copy->lane, txn->producer_id, txn->serial, txn->epoch,
                         &effects);
        hosted_perform(copy, &effects);
    }
}

/* ---- the life of a lane ---- */

static int64_t hosted_open_serial(const void *gates, int64_t producer_id)
{
    return gates_open_serial(gates, producer_id);
}

static bool hosted_may_begin(struct copy *copy)
{
    const struct copy_log *journal = &copy->logs[JOURNAL];

    copy->begin_end = MIN(copy->begin_end, copy->logs[DATA].end);
    return copy->logs[DATA].high_watermark >= copy->begin_end &&
           journal->high_watermark == journal->end &&
           (w.bug == BUG_TAIL || (fetched_by_all(copy, DATA) >= 0 &&
                                  fetched_by_all(copy, JOURNAL) >= 0));
}

static void hosted_begin(struct copy *copy)
{
    const struct copy_log *journal = &copy->logs[JOURNAL];
    const struct producer_entry *producer = NULL;
    struct lane_options options = LANE_OPTIONS;
    struct list *node;

    say("the lane of %d/%d begins", COPY_ARG(copy));
    options.partition = copy->partition;
    options.journal_bytes = 600;
    options.saves_runs = true;
    copy->lane = lane_open(&options);
    lane_seed_gates(copy->lane,
                    &(struct lane_gates){hosted_open_serial, &copy->gates});
    for (int i = journal->start; i < journal->end; i++) {
        must(lane_seed_journal(copy->lane, journal->entries[i].bytes, NULL) ==
             ERR_NONE);
    }
    while ((producer = producer_state_next(&copy->producers, producer)) !=
           NULL) {
        lane_seed_log(copy->lane, producer);
    }
    lane_seeded(copy->lane, w.now_ms);
    copy->journaled = journal->end;
    copy->failed_write = 0;
    for (int i = 0; i < PARTITIONS; i++) {
        copy->channels[i] = (struct channel){0};
        list_init(&copy->channels[i].flight);
    }
    while ((node = list_pop(&copy->waiting)) != NULL) {
        list_init(node);
        hosted_arrive(container_of(node, struct produce, append.node));
    }
}

static void hosted_end(struct copy *copy)
{
    struct lane_effects effects = {0};

    if (copy->lane != NULL) {
        lane_abandon(copy->lane, ERR_NOT_LEADER_OR_FOLLOWER, &effects);
        hosted_perform(copy, &effects);
        lane_close(copy->lane);
        copy->lane = NULL;
    }
    copy->generation++;
    copy->begin_end = ENTRIES_MAX;
    while (!list_is_empty(&copy->waiting)) {
        hosted_refuse(container_of(copy->waiting.next, struct append, node),
                      ERR_NOT_LEADER_OR_FOLLOWER);
    }
}

static void hosted_report_journal(struct copy *copy)
{
    const struct copy_log *journal = &copy->logs[JOURNAL];
    struct lane_effects effects = {0};

    while (copy->journaled < journal->high_watermark) {
        lane_journaled(copy->lane, copy->next_write++, ERR_NONE,
                       copy->journaled++, &effects);
        hosted_perform(copy, &effects);
        effects = (struct lane_effects){0};
    }
    if (copy->failed_write != 0 && copy->journaled == journal->end) {
        lane_journaled(copy->lane, copy->failed_write - 1,
                       ERR_KAFKA_STORAGE_ERROR, -1, &effects);
        copy->failed_write = 0;
        hosted_perform(copy, &effects);
    }
}

static void hosted_step(struct copy *copy)
{

    if (copy->lane == NULL) {
        if (!list_is_empty(&copy->waiting) && hosted_may_begin(copy)) {
            hosted_begin(copy);
        }
        return;
    }
    hosted_report_journal(copy);
    for (int i = 0; i < PARTITIONS; i++) {
        hosted_watch_home(copy, i);
    }
    /* A planted bug must show to clients, not in an assertion. */
    if (w.steps % 4 == 0 && w.bug == BUG_NONE) {
        lane_check(copy->lane);
    }
    if (fault(FAULT_RELOAD, 3000)) {
        hosted_end(copy);
    }
}

#endif
