/* txn_logs.h - the copies of a partition: appends, as replica_append.c does
 * them, replication, and compaction, as compact_run.c does it. */
#ifndef SIM_TXN_LOGS_H
#define SIM_TXN_LOGS_H

#include "storage/log/compact_batch_core.h"
#include "sim/txn_checks.h"

static void gates_run(struct copy *copy);
static void elect_copy(void *copy);
static void depose_copy(void *copy);
static void split_off_leader(struct copy *copy);

/* ---- appends ---- */

static void producers_note(struct copy *copy, const struct entry *entry)
{
    struct aborted_txn ended;

    (void)ledger_note(&copy->producers.ledger, entry, &ended);
    if (w.bug != BUG_NUMBERS || entry->batch != NULL ||
        !lane_id_is(entry->header.producer_id)) {
        producer_state_note(&copy->producers, &entry->header, w.now_ms);
    }
}

static int log_put(struct copy *copy, int which, struct entry entry)
{
    struct copy_log *log = &copy->logs[which];

    must(log->end < ENTRIES_MAX);
    entry.number = ++w.numbers;
    entry.header.base_offset = (int64_t)log->end * RECORDS;
    entry.kept = entry.records;
    log->entries[log->end] = entry;
    if (which == DATA) {
        producers_note(copy, &entry);
    }
    return log->end++;
}

static struct entry entry_of(struct batch *batch, unsigned records,
                             struct txn_producer producer, int32_t sequence)
{
    int32_t count = __builtin_popcount(records);

    return (struct entry){.batch = batch,
                          .records = records,
                          .header = {.attributes = BATCH_TRANSACTIONAL,
                                     .producer_id = producer.id,
                                     .producer_epoch = producer.epoch,
                                     .base_sequence = sequence,
                                     .record_count = count,
                                     .last_offset_delta = count - 1}};
}

/* The producers' state decides; *slot is set for a duplicate. */
static enum err append_check_sequence(const struct append *append, int *slot)
{
    const struct producer_state *state = &append->copy->producers;
    struct batch_header header = append->entry.header;
    bool is_duplicate = false;
    int64_t base = 0;
    enum err err;

    if (append->may_add && header.base_sequence != 0 &&
        producer_state_find(state, header.producer_id) == NULL) {
        return ERR_OUT_OF_ORDER_SEQUENCE_NUMBER;
    }
    err = producer_state_check(state, &header, &is_duplicate, &base);
    if (w.bug == BUG_REUSE && err == ERR_OUT_OF_ORDER_SEQUENCE_NUMBER) {
        header.attributes = 0;
        err = producer_state_check(state, &header, &is_duplicate, &base);
    }
    if (is_duplicate) {
        *slot = (int)((base + header.last_offset_delta) / RECORDS);
    }
    return err;
}

/* The turn that appends. is_in_order: a lane has checked the sequence. */
static void append_write(struct append *append, bool is_in_order)
{
    struct copy *copy = append->copy;
    const struct gate_batch *gate = &append->gate;
    enum err err = w.bug == BUG_RECHECK || w.bug == BUG_JOIN
                       ? ERR_NONE
                       : gates_check(&copy->gates, gate->producer_id,
                                     gate->epoch, gate->serial);

    append->slot = -1;
    if (err == ERR_NONE && !is_in_order) {
        err = append_check_sequence(append, &append->slot);
    }
    if (err == ERR_NONE && append->slot < 0 && fault(FAULT_FULL, 300)) {
        producer_state_refuse(&copy->producers, &append->entry.header,
                              w.now_ms);
        err = ERR_KAFKA_STORAGE_ERROR;
    }
    say("%d/%d gets records %x of %s as %llx.%d@%d, serial %lld: %s at %d",
        COPY_ARG(copy), append->entry.records, text_of(append->entry.batch),
        (long long)append->entry.header.producer_id, gate->epoch,
        append->entry.header.base_sequence, (long long)gate->serial,
        append->slot >= 0 ? "duplicate" : err_name(err), copy->logs[DATA].end);
    if (err != ERR_NONE) {
        append->done(append, err);
        return;
    }
    append->is_duplicate = append->slot >= 0;
    if (!append->is_duplicate) {
        check_writer(copy, append->entry.batch);
        append->slot = log_put(copy, DATA, append->entry);
        if (fault(FAULT_TAIL, is_in_order ? 40 : 400)) {
            deliver_at(w.now_ms, depose_copy, copy);
        }
    }
    if (append->slot < copy->logs[DATA].high_watermark) {
        append->done(append, ERR_NONE);
        return;
    }
    list_push(&copy->appends, &append->node);
    if (append->written != NULL) {
        append->written(append);
    }
}

/* Ends the appends that wait below a slot. */
static void appends_finish(struct copy *copy, int end, enum err err)
{
    list_each_safe(node, &copy->appends)
    {
        struct append *append = container_of(node, struct append, node);

        if (append->slot < end) {
            list_remove(node);
            append->done(append, err);
        }
    }
}

/* ---- replication ---- */

/* The end of the shortest copy in sync; -1: one has not cut its log yet. */
static int fetched_by_all(const struct copy *leader, int which)
{
    const struct copy_log *log = &leader->logs[which];
    int end = log->end;

    for (int i = 0; i < BROKERS; i++) {
        if (i != leader->broker->id && leader->role.isr >> i & 1) {
            end = MIN(end, log->fetched[i]);
        }
    }
    return end;
}

static void leader_advance(struct copy *leader, int which)
{
    struct copy_log *log = &leader->logs[which];
    int end = fetched_by_all(leader, which);

    if (end <= log->high_watermark) {
        return;
    }
    for (; log->high_watermark < end; log->high_watermark++) {
        const struct entry *entry = &log->entries[log->high_watermark];

        if (entry->batch != NULL) {
            entry->batch->stored |= entry->records;
        }
    }
    if (which == DATA) {
        appends_finish(leader, end, ERR_NONE);
        gates_advance(&leader->gates, (int64_t)end * RECORDS);
        gates_run(leader);
    }
}

static void follower_cut(struct copy_log *log, const struct copy_log *from)
{
    log->end = MIN(log->end, from->end);
    while (log->end > 0 && log->entries[log->end - 1].number !=
                               from->entries[log->end - 1].number) {
        log->end--;
    }
    must(log->end >= log->high_watermark);
}

/* The leader of a follower's epoch may have been replaced already. */
static void follower_fetch(struct copy *copy, int which)
{
    struct copy *leader = copy_at(copy->role.leader, copy->partition);
    struct copy_log *from = &leader->logs[which];
    struct copy_log *log = &copy->logs[which];
    int *fetched = &from->fetched[copy->broker->id];

    if (!leader->leads || leader->role.epoch != copy->role.epoch ||
        log->stalled_ms > w.now_ms) {
        return;
    }
    if (*fetched < 0) {
        follower_cut(log, from);
    }
    while (log->end < from->end && chance(90)) {
        log->entries[log->end] = from->entries[log->end];
        log->end++;
    }
    if (which == DATA && log->end < from->end && fault(FAULT_SHORT, 60)) {
        log->stalled_ms = w.now_ms + (int64_t)below(REQUEST_MS);
        deliver_at(log->stalled_ms - 2, elect_copy, copy);
    }
    *fetched = log->end;
    log->start = MAX(log->start, MIN(from->start, log->end));
    log->high_watermark =
        MAX(log->high_watermark, MIN(from->high_watermark, log->end));
    leader_advance(leader, which);
}

/* A current leader drops a stalled follower, and takes one back that has caught
 * up. Two copies stay in sync. */
static void leader_review_isr(struct copy *leader, int follower)
{
    struct role *role = &w.roles[leader->partition];
    unsigned bit = 1U << follower;
    bool has_all = true;

    if (role->epoch != leader->role.epoch || follower == role->leader) {
        return;
    }
    for (int i = 0; i < (leader->partition < LANES ? LOGS : 1); i++) {
        has_all &= leader->logs[i].fetched[follower] == leader->logs[i].end;
    }
    if (role->isr == ALL_BROKERS && !has_all && chance(10) &&
        copy_at(follower, leader->partition)->logs[DATA].stalled_ms >
            w.now_ms) {
        role->isr &= ~bit;
    } else if (has_all) {
        role->isr |= bit;
    }
    leader->role.isr = role->isr;
}

/* ---- compaction ---- */

/* The entry as a real batch. A record's value is its place in the batch. */
static struct str entry_encode(const struct entry *entry)
{
    static const char places[RECORDS] = {0, 1, 2};
    struct batch_options options = BATCH_OPTIONS;
    struct batch_builder builder;
    struct str bytes;

    options.base_offset = entry->header.base_offset;
    options.attributes = entry->header.attributes;
    options.producer_id = entry->header.producer_id;
    if (entry->batch == NULL) {
        return batch_control(
            &w.arena, &options,
            &(struct control_marker){.type = entry->is_commit ? CONTROL_COMMIT
                                                              : CONTROL_ABORT});
    }
    batch_builder_init(&builder, &w.arena, &options, 100);
    for (int k = 0; k < RECORDS; k++) {
        if (entry->records >> k & 1) {
            batch_builder_add(&builder,
                              &(struct batch_record){
                                  .key = str_sub(&entry->batch->keys[k], 1),
                                  .value = str_sub(&places[k], 1)});
        }
    }
    must(batch_builder_finish(&builder, &bytes) == ERR_NONE);
    return bytes;
}

static struct batch_header entry_parse(struct entry *entry)
{
    struct batch_header header;

    if (entry->bytes.ptr == NULL) {
        entry->bytes = entry_encode(entry);
    }
    must(batch_header_parse(entry->bytes.ptr, entry->bytes.len, &header) ==
         ERR_NONE);
    return header;
}

static unsigned entry_records(struct entry *entry, struct arena *arena)
{
    struct batch_header header = entry_parse(entry);
    struct record_iter iter;
    struct record record;
    struct str payload;
    unsigned records = 0;

    must(batch_payload(entry->bytes.ptr, &header, SIZE_MAX, arena, &payload) ==
         ERR_NONE);
    record_iter_init(&iter, &header, payload);
    while (entry->batch != NULL && record_iter_next(&iter, &record)) {
        records |= 1U << record.value.ptr[0];
    }
    return records;
}

/* written: the transactions of the entries that this run has kept. */
static void compact_entry(struct compact_rules *rules, struct entry *entry,
                          struct txn_ledger *written, struct arena *arena)
{
    struct batch_header header = entry_parse(entry);
    struct aborted_txn ended;
    enum compact_fate fate;
    struct str less;

    rules->ends_batches =
        entry->batch == NULL &&
        open_txns_find(&written->open, header.producer_id) != NULL;
    must(compact_batch(rules, (const uint8_t *)entry->bytes.ptr, &header, arena,
                       &fate, &less) == ERR_NONE);
    if (fate == COMPACT_NONE) {
        entry->is_gone = true;
        entry->kept = 0;
        return;
    }
    if (fate == COMPACT_LESS) {
        entry->bytes = arena_str(&w.arena, less);
        entry->kept = entry_records(entry, arena);
    }
    (void)ledger_note(written, entry, &ended);
}

/* One run up to the last stable offset: the keys, then the batches. */
static void copy_compact(struct copy *copy)
{
    struct copy_log *log = &copy->logs[DATA];
    struct survey survey = survey_log(log, true);
    struct compact_rules rules = {
        .wall_ms = w.now_ms,
        .delete_retention_ms = 1,
        .keeps_expired =
            w.roles[copy->partition].isr != ALL_BROKERS && w.bug != BUG_ABSENT};
    struct txn_ledger written = {0};
    struct arena arena = {0};
    bool is_full;

    say("%d/%d is compacted up to %d", COPY_ARG(copy), survey.stable_end);
    compact_map_init(&rules.map, KEYS);
    for (int i = 0; i < 2 * survey.stable_end; i++) {
        struct entry *entry = &log->entries[i % survey.stable_end];
        struct batch_header header;

        if (entry->is_gone) {
            continue;
        }
        header = entry_parse(entry);
        rules.is_aborted = entry->batch != NULL && !is_shown(&survey, entry);
        if (i >= survey.stable_end) {
            compact_entry(&rules, entry, &written, &arena);
            continue;
        }
        rules.last_offset = batch_last_offset(&header);
        must(compact_note(&rules, (const uint8_t *)entry->bytes.ptr, &header,
                          &arena, &is_full) == ERR_NONE);
    }
    compact_map_fini(&rules.map);
    txn_ledger_fini(&written);
    aborted_list_fini(&survey.aborted);
    arena_reset(&arena);
}

#endif
