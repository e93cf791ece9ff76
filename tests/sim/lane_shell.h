/* lane_shell.h - the caller of the lanes of lane_world.c. It plays the plugin,
 * carries out the effects, and reports their results. */
#ifndef SIM_LANE_SHELL_H
#define SIM_LANE_SHELL_H

#include "sim/lane_logs.h"

/* Half of the streams have memos, so journals mix both versions. */
static struct str memo_of(const struct request *request)
{
    const struct batch *batch = request->batch;

    return str_sub(&batch->first,
                   stream_index(batch->stream) % 2 ? sizeof(batch->first) : 0);
}

/* Adds a record to the part for its home. */
static void decide_record(struct request *request, int32_t record, int home,
                          struct lane_decision *decision,
                          struct receipt_part *parts)
{
    int32_t k = 0;

    while (k < decision->parts_count && home_index(parts[k].home) != home) {
        k++;
    }
    decision->parts_count = MAX(decision->parts_count, k + 1);
    parts[k].home = home_of(home);
    parts[k].runs[parts[k].runs_count++] = (struct receipt_run){record, 1};
    request->cut[k] |= (uint8_t)(1 << record);
}

/* The plugin decides anew each time. Only a late request never overturns a
 * rejection, which the client may already have reported. */
static void decide(struct request *request, struct lane_decision *decision,
                   struct receipt_part *parts)
{
    struct batch *batch = request->batch;
    int lane = batch->stream->lane;
    bool stays = chance(w.stay_percent);
    int common = stays ? lane : (int)below(HOMES);
    uint64_t spread = stays || chance(30) ? 0 : 60;
    int homes[BATCH_RECORDS];

    if (fault(FAULT_REJECTION, 40) ||
        (request->is_late && batch->was_rejected)) {
        batch->was_rejected = true;
        decision->verdict = LANE_REJECTED;
        decision->err = ERR_INVALID_RECORD;
        return;
    }
    decision->verdict = LANE_STAYS;
    decision->memo = memo_of(request);
    for (int32_t i = 0; i < batch->count; i++) {
        homes[i] = chance(spread) ? (int)below(HOMES + 1) : common;
        if (homes[i] != lane) {
            decision->verdict = LANE_SPLIT;
        }
        if (homes[i] != DROPPED) {
            decide_record(request, i, homes[i], decision, parts);
        }
    }
    note_decision(batch, homes);
}

static void decide_cut(const struct request *request,
                       struct lane_decision *decision)
{
    decision->verdict = LANE_SPLIT;
    if (fault(FAULT_CUT, 20)) {
        decision->verdict = LANE_REJECTED;
    } else if (request->batch->stream->client->family->survives_failure &&
               fault(FAULT_FAILURE, 40)) {
        say("%s can never be cut", text_of(request->batch));
        decision->verdict = LANE_FAILED;
        decision->err = ERR_POLICY_VIOLATION;
    }
}

static void effect_cut(struct request *request,
                       const struct lane_effect *effect)
{
    struct str memo = memo_of(request);

    if (!w.has_lost && effect->parts_count > 0 &&
        (effect->value.len != memo.len ||
         (memo.len > 0 && !str_eq(effect->value, memo)))) {
        wrong("%s is cut without its memo", text_of(request->batch));
    }
    must(effect->parts_count <= HOMES);
    for (int32_t i = 0; i < effect->parts_count; i++) {
        const struct receipt_part *part = &effect->parts[i];

        for (int32_t k = 0; k < part->runs_count; k++) {
            request->cut[i] |= (uint8_t)(((1 << part->runs[k].count) - 1)
                                         << part->runs[k].first);
        }
    }
}

static struct waiter waiter_of(struct leader *leader, struct request *request,
                               int32_t index)
{
    return (struct waiter){.leader = leader,
                           .generation = leader->generation,
                           .request = request,
                           .index = index};
}

static void effect_write(struct leader *leader, struct request *request)
{
    int home = leader->partition;
    struct waiter waiter = waiter_of(leader, request, -1);
    struct numbers numbers = numbers_of(request);

    waiter.offset = w.logs[home].end;
    if (leader->is_deposed) {
        report_waiter(home, &waiter, LANE_PART_WRITTEN);
        return;
    }
    if (w.logs[home].is_full) {
        report(leader, QUEUE_LOG,
               (struct event){.kind = WROTE,
                              .request = request,
                              .wrote = {.err = ERR_KAFKA_STORAGE_ERROR}});
        return;
    }
    log_put(home,
            (struct entry){.header = header_of(numbers, request->lane.count),
                           .batch = request->batch,
                           .records = (1 << BATCH_RECORDS) - 1,
                           .client = numbers,
                           .at_ms = w.now_ms});
    if (w.bug == BUG_WHOLE) {
        report_waiter(home, &waiter, LANE_PART_STORED);
        return;
    }
    if (chance(80)) {
        report_waiter(home, &waiter, LANE_PART_WRITTEN);
    }
    wait_for_commit(home, waiter);
}

static void say_entry(const struct leader *leader, struct str value)
{
    struct arena arena = {0};
    struct receipt_entry entry;
    struct str text;

    must(receipt_decode(value, &arena, &entry, NULL) == ERR_NONE);
    text = receipt_explain(&entry, &arena);
    say("lane %d journals %.*s", leader->partition, STR_ARG(text));
    arena_reset(&arena);
}

/* After a failed write, all writes fail until the lane has heard of it. */
static void effect_journal(struct leader *leader,
                           const struct lane_effect *effect)
{
    struct journal *journal = &w.partitions[leader->partition].journal;

    if (leader->is_deposed || journal->has_failed) {
        return;
    }
    if (journal->is_full) {
        journal->has_failed = true;
        journal->failed_write = effect->write + 1;
        return;
    }
    if (w.loud) {
        say_entry(leader, effect->value);
    }
    if (lies_about_journal()) {
        report(leader, QUEUE_JOURNAL,
               (struct event){.kind = JOURNALED,
                              .write = effect->write,
                              .offset = journal->end});
    }
    journal_put(journal, effect->value, effect->write);
}

static void send_to_home(struct leader *leader, int home,
                         struct sending sending)
{
    struct channel *channel = &leader->channels[home];

    if (channel->first > channel->count / 2) {
        channel->count -= channel->first;
        memmove(channel->list, channel->list + channel->first,
                sizeof(sending) * (size_t)channel->count);
        channel->first = 0;
    }
    must(channel->count < QUEUE_MAX);
    channel->list[channel->count++] = sending;
}

static void effect_send(struct leader *leader, struct request *request,
                        const struct lane_effect *effect)
{
    const struct receipt_part *part = &effect->parts[effect->index];
    struct numbers numbers = {effect->producer_id, part->epoch, part->sequence};
    int home = home_index(part->home);
    struct sending sending = {
        .to = waiter_of(leader, request, effect->index),
        .entry = {.header = header_of(numbers, part->count),
                  .batch = request->batch,
                  .records = request->cut[effect->index],
                  .client = numbers_of(request)},
        .after = w.partitions[leader->partition].journal.end};

    must(part->count == __builtin_popcount(sending.entry.records));
    send_to_home(leader, home, sending);
    if (w.bug == BUG_OWN && home == leader->partition) {
        report_waiter(home, &sending.to, LANE_PART_WRITTEN);
    }
}

static void effect_probe(struct leader *leader,
                         const struct lane_effect *effect)
{
    if (w.bug != BUG_PROBE) {
        send_to_home(
            leader, home_index(effect->home),
            (struct sending){.to = waiter_of(leader, NULL, 0),
                             .entry.header.producer_id = effect->producer_id});
    }
}

static void answer(struct request *request, enum err err)
{
    int lane = request->batch->stream->lane;

    must(!request->is_answered);
    request->is_answered = true;
    request->err = err;
    request->after[0] = w.logs[lane].end;
    request->after[1] = w.partitions[lane].journal.end;
}

static void free_request_maybe(struct request *request)
{
    if (request->leader == NULL && request->is_left) {
        mem_free(request);
    }
}

static void release(struct request *request)
{
    list_remove(&request->node);
    request->leader = NULL;
    free_request_maybe(request);
}

static void perform(struct leader *leader, const struct lane_effect *effect)
{
    struct request *request = (struct request *)effect->request;
    struct event decided = {.kind = DECIDED, .request = request};

    switch (effect->kind) {
    case LANE_ASK:
        if (!leader->is_deposed) {
            check_asked(request->batch, numbers_of(request));
        }
        report(leader, QUEUE_PLUGIN, decided);
        break;
    case LANE_CUT:
        say("lane %d cuts %s", leader->partition, text_of(request->batch));
        effect_cut(request, effect);
        decided.is_cut = true;
        report(leader, QUEUE_PLUGIN, decided);
        break;
    case LANE_WRITE:
        say("lane %d writes %s", leader->partition, text_of(request->batch));
        effect_write(leader, request);
        break;
    case LANE_JOURNAL:
        effect_journal(leader, effect);
        break;
    case LANE_SEND:
        effect_send(leader, request, effect);
        break;
    case LANE_PROBE:
        effect_probe(leader, effect);
        break;
    case LANE_ANSWER:
        say("lane %d answers %s: %s", leader->partition,
            text_of(request->batch), err_name(effect->err));
        answer(request, effect->err == ERR_DUPLICATE_SEQUENCE_NUMBER
                            ? ERR_NONE
                            : effect->err);
        break;
    case LANE_RELEASE:
        release(request);
        break;
    case LANE_TRIM:
        if (!leader->is_deposed) {
            struct journal *journal = &w.partitions[leader->partition].journal;

            must(effect->offset <= journal->end);
            journal->start = MIN(effect->offset, journal->committed);
        }
        break;
    }
}

/* Carries out the effects. A crash may follow each of them. */
static void carry_out(struct leader *leader, struct lane_effects *effects)
{
    for (uint32_t i = 0; i < effects->count && !w.has_crashed; i++) {
        perform(leader, &effects->list[i]);
        w.has_crashed = fault(FAULT_CRASH, 4000);
    }
    lane_effects_fini(effects);
    if (!w.has_crashed) {
        lane_check(leader->lane);
    }
}

static void report_decision(struct leader *leader, const struct event *event,
                            struct lane_effects *effects)
{
    struct receipt_run runs[HOMES][BATCH_RECORDS];
    struct receipt_part parts[HOMES];
    struct lane_decision decision = {
        .now_ms = w.now_ms, .generation = w.steps, .parts = parts};

    for (int i = 0; i < HOMES; i++) {
        parts[i] = (struct receipt_part){.runs = runs[i]};
    }
    if (event->is_cut) {
        decide_cut(event->request, &decision);
    } else {
        decide(event->request, &decision, parts);
    }
    lane_decided(leader->lane, &event->request->lane, &decision, effects);
}

static void report_to_lane(struct leader *leader, const struct event *event)
{
    struct lane_effects effects = {0};
    struct lane *lane = leader->lane;

    switch (event->kind) {
    case DECIDED:
        report_decision(leader, event, &effects);
        break;
    case WROTE:
        lane_wrote(lane, &event->request->lane, &event->wrote, &effects);
        break;
    case JOURNALED:
        if (event->err != ERR_NONE && !leader->is_deposed) {
            w.partitions[leader->partition].journal.has_failed = false;
        }
        lane_journaled(lane, event->write, event->err, event->offset, &effects);
        break;
    case SENT:
        leader->is_busy[event->home] |= event->result == LANE_PART_BUSY;
        lane_sent(lane, &event->request->lane, event->index, event->result,
                  &effects);
        break;
    case PROBED:
        leader->is_busy[event->home] |= event->probe.result == LANE_PROBE_BUSY;
        lane_probed(lane, event->producer_id, home_of(event->home),
                    &event->probe, &effects);
        break;
    }
    carry_out(leader, &effects);
}

/* Reports the oldest result of one queue, or any result of the plugin. */
static void lane_step(struct leader *leader)
{
    int which = (int)below(QUEUES);
    struct queue *queue = &leader->queues[which];
    int chosen = queue->first;
    struct event event;

    if (queue->first == queue->count) {
        return;
    }
    if (which == QUEUE_PLUGIN) {
        chosen += (int)below((uint64_t)(queue->count - queue->first));
    }
    event = queue->list[chosen];
    queue->list[chosen] = queue->list[queue->first++];
    report_to_lane(leader, &event);
}

#endif
