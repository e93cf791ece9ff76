/* lane_logs.h - replicated logs and journals, reduced to arrays. An election
 * keeps the committed entries and any prefix of the others. */
#ifndef SIM_LANE_LOGS_H
#define SIM_LANE_LOGS_H

#include "sim/lane_checks.h"

static void report(struct leader *leader, int queue, struct event event)
{
    struct queue *q = &leader->queues[queue];

    if (q->first > q->count / 2) {
        q->count -= q->first;
        memmove(q->list, q->list + q->first, sizeof(event) * (size_t)q->count);
        q->first = 0;
    }
    must(q->count < QUEUE_MAX);
    q->list[q->count++] = event;
}

static bool is_heard(const struct waiter *waiter)
{
    return waiter->generation == waiter->leader->generation;
}

static void report_waiter(int home, const struct waiter *waiter,
                          enum lane_part_result result)
{
    struct event event = {.request = waiter->request,
                          .index = waiter->index,
                          .home = home,
                          .kind = SENT,
                          .result = result};

    if (!is_heard(waiter)) {
        return;
    }
    if (waiter->index >= 0) {
        report(waiter->leader, home, event);
        return;
    }
    event.kind = WROTE;
    event.wrote = (struct lane_wrote){.is_stored = result != LANE_PART_WRITTEN,
                                      .offset = waiter->offset,
                                      .append_time_ms = w.now_ms};
    report(waiter->leader, QUEUE_LOG, event);
}

/* The end of the new leader's copy. It is at least `floor`. */
static int64_t elected_end(int64_t floor, int64_t committed, int64_t end)
{
    if (floor < committed && fault(FAULT_LOSS, 10)) {
        int64_t lost = 1 + (int64_t)below(20);

        w.has_lost = true;
        return MAX(floor, committed - lost);
    }
    return committed + (int64_t)below((uint64_t)(end - committed) + 1);
}

/* ---- logs ---- */

static struct batch_header header_of(struct numbers numbers, int32_t count)
{
    return (struct batch_header){.producer_id = numbers.id,
                                 .producer_epoch = numbers.epoch,
                                 .base_sequence = numbers.sequence,
                                 .record_count = count,
                                 .last_offset_delta = count - 1};
}

static void count_copies(int home, const struct entry *entry, int written,
                         int committed)
{
    for (int32_t i = 0; i < entry->batch->count; i++) {
        struct place *place = &entry->batch->places[i];

        if (entry->records >> i & 1) {
            place->written[home] = (uint8_t)(place->written[home] + written);
            place->committed[home] =
                (uint8_t)(place->committed[home] + committed);
        }
    }
}

/* Each entry takes BATCH_RECORDS offsets. */
static void log_put(int home, struct entry entry)
{
    struct part_log *log = &w.logs[home];

    must(log->end < ENTRIES_MAX);
    entry.header.base_offset = log->end * BATCH_RECORDS;
    log->entries[log->end++] = entry;
    count_copies(home, &entry, 1, 0);
    check_copies(entry.batch);
    producer_state_note(&log->state, &entry.header, entry.at_ms);
}

static void log_cut(int home, int64_t end)
{
    struct part_log *log = &w.logs[home];

    while (log->end > end) {
        log->end--;
        count_copies(home, &log->entries[log->end], -1,
                     log->end < log->committed ? -1 : 0);
    }
    log->committed = MIN(log->committed, end);
}

/* A fresh copy holds no entries below the start. It has got their producer
 * state from the leader. Copies forget ids at different times. */
static void log_load_producers(struct part_log *log, bool is_fresh)
{
    producer_state_clear(&log->state);
    for (int64_t i = is_fresh && w.bug == BUG_FRESH ? log->start : 0;
         i < log->end; i++) {
        producer_state_note(&log->state, &log->entries[i].header,
                            log->entries[i].at_ms);
    }
    if (chance(60)) {
        producer_state_expire(&log->state, log->expired_ms);
    }
}

static void log_elect(int home, bool takes_stale)
{
    struct part_log *log = &w.logs[home];
    bool is_fresh = !takes_stale && chance(30);

    if (takes_stale && log->stale.count > 0) {
        say("log %d gets %d stale entries back", home, log->stale.count);
        log_cut(home, log->stale.from);
        for (int i = 0; i < log->stale.count; i++) {
            /* A probe in between has not found it. */
            log->stale_entries[i].batch->may_be_unknown = true;
            log_put(home, log->stale_entries[i]);
        }
        log->stale.count = 0;
    } else {
        int64_t end = elected_end(log->start, log->committed, log->end);

        log->stale = (struct tail){end, (int)(log->end - end)};
        must(log->stale.count <= QUEUE_MAX);
        memcpy(log->stale_entries, log->entries + end,
               sizeof(struct entry) * (size_t)log->stale.count);
        say("log %d loses %d entries%s", home, log->stale.count,
            end < log->committed ? ", some of them committed" : "");
        log_cut(home, end);
    }
    if (is_fresh) {
        log->start = log->committed;
    }
    log_load_producers(log, is_fresh);
}

static void wait_for_commit(int home, struct waiter waiter)
{
    struct part_log *log = &w.logs[home];

    must(log->waiters_count < QUEUE_MAX);
    log->waiters[log->waiters_count++] = waiter;
}

/* A follower cuts its stale tail before it copies a new entry. */
static void log_commit(int home)
{
    struct part_log *log = &w.logs[home];

    if (log->end > log->stale.from || chance(5)) {
        log->stale.count = 0;
    }
    for (; log->committed < log->end; log->committed++) {
        count_copies(home, &log->entries[log->committed], 0, 1);
    }
    for (int i = 0; i < log->waiters_count; i++) {
        report_waiter(home, &log->waiters[i], LANE_PART_STORED);
    }
    log->waiters_count = 0;
}

/* ---- journals ---- */

static void journal_put(struct journal *journal, struct str value,
                        uint64_t write)
{
    must(journal->end < ENTRIES_MAX);
    mem_free((void *)journal->values[journal->end].ptr);
    journal->writes[journal->end] = write;
    journal->values[journal->end++] =
        (struct str){mem_dup(value.ptr, value.len), value.len};
}

static void journal_elect(int partition, bool takes_stale)
{
    struct journal *journal = &w.partitions[partition].journal;
    int64_t end;

    journal->has_failed = false;
    journal->failed_write = 0;
    if (takes_stale && journal->stale.count > 0) {
        say("journal %d gets %d stale entries back", partition,
            journal->stale.count);
        journal->end = journal->stale.from;
        for (int i = 0; i < journal->stale.count; i++) {
            journal_put(journal, journal->stale_values[i], 0);
        }
        journal->stale.count = 0;
        return;
    }
    end = elected_end(journal->start, journal->committed, journal->end);
    journal->stale = (struct tail){end, (int)(journal->end - end)};
    must(journal->stale.count <= QUEUE_MAX);
    for (int i = 0; i < journal->stale.count; i++) {
        mem_free((void *)journal->stale_values[i].ptr);
        journal->stale_values[i] = journal->values[end + i];
        journal->values[end + i] = STR_NULL;
    }
    say("journal %d loses %d entries%s", partition, journal->stale.count,
        end < journal->committed ? ", some of them committed" : "");
    journal->end = end;
    journal->committed = MIN(journal->committed, end);
}

static bool lies_about_journal(void)
{
    return w.bug == BUG_RECEIPT || w.bug == BUG_JOURNAL;
}

static void journal_commit(int partition)
{
    struct journal *journal = &w.partitions[partition].journal;
    struct leader *leader = leader_of(partition);

    if (journal->end > journal->stale.from || chance(5)) {
        journal->stale.count = 0;
    }
    for (; journal->committed < journal->end; journal->committed++) {
        if (leader->lane != NULL && !lies_about_journal()) {
            report(leader, QUEUE_JOURNAL,
                   (struct event){.kind = JOURNALED,
                                  .write = journal->writes[journal->committed],
                                  .offset = journal->committed});
        }
    }
    if (journal->failed_write != 0) {
        report(leader, QUEUE_JOURNAL,
               (struct event){.kind = JOURNALED,
                              .write = journal->failed_write - 1,
                              .err = ERR_KAFKA_STORAGE_ERROR});
        journal->failed_write = 0;
    }
}

#endif
