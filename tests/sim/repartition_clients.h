/* repartition_clients.h - the producers with their lanes, and the readers. */
#ifndef SIM_REPARTITION_CLIENTS_H
#define SIM_REPARTITION_CLIENTS_H

#include "repartition_checks.h"

static int place(const struct topic *topic, int key)
{
    uint32_t mixed = (uint32_t)(key + 1) * (uint32_t)(2 * rule_of(topic) + 1);

    return (int)((mixed * 2654435761u >> 16) %
                 (uint32_t)topic->partitions_count);
}

static void begin_batch(struct producer *producer)
{
    int first_key = (int)(producer - w.producers) * KEYS;
    int32_t known = view(1 + (int)below(BROKERS))->partitions_count;

    *producer = (struct producer){.has_batch = true,
                                  .lane = (int)below((uint64_t)known)};
    for (int i = 0; i < KEYS; i++) {
        int key = first_key + i;
        int record = ++w.records_count;

        must(record < RECORDS_MAX);
        records[record] =
            (struct record){.key = key, .previous = w.last_records[key]};
        producer->parts[i].record = w.last_records[key] = record;
    }
}

/* A retry keeps the homes of its receipt. */
static void admit_batch(struct producer *producer)
{
    int broker = 1 + (int)below(BROKERS);

    for (int i = 1; i < BROKERS && led_epoch(broker, producer->lane) < 0; i++) {
        broker = broker % BROKERS + 1;
    }
    if (led_epoch(broker, producer->lane) < 0 ||
        (barrier_pauses(view(broker)->barrier) && !world_has_bug("admit"))) {
        return;
    }
    producer->worker = broker;
    producer->epoch = led_epoch(broker, producer->lane);
    producer->has_sent_parts = false;
    producer->acts_ms = delay(20, FAULT_LANE, 40, 1000);
    for (int i = 0; !producer->has_receipt && i < KEYS; i++) {
        struct record *record = &records[producer->parts[i].record];

        record->generation = w.log[w.nodes[broker].applied].generation;
        producer->parts[i].home = place(view(broker), record->key);
    }
}

/* A replaced leader cannot commit a receipt. */
static void send_parts(struct producer *producer)
{
    if (producer->epoch < partitions[producer->lane].epoch) {
        return;
    }
    if (!producer->has_receipt) {
        producer->has_receipt = true;
        producer->receipt_epoch = producer->epoch;
    }
    producer->has_sent_parts = true;
    for (int i = 0; i < KEYS; i++) {
        producer->parts[i].arrives_ms = delay(60, FAULT_LANE, 60, 1000);
    }
}

/* A home stores each part once. */
static void store_part(struct part *part)
{
    struct partition *home = &partitions[part->home];

    if (home->leader == 0 ||
        led_epoch(home->leader, part->home) != home->epoch ||
        !w.nodes[home->leader].is_settled[part->home] ||
        !take_due(&part->arrives_ms) || part->is_stored) {
        return;
    }
    if (records[part->record].generation != head()->generation) {
        wrong("a record of the old rule is stored behind the barrier");
    }
    part->is_stored = true;
    home->records[home->end++] = part->record;
    w.nodes[home->leader].watermarks[part->home] = home->end;
}

static bool lacks_parts(const struct producer *producer)
{
    for (int i = 0; i < KEYS; i++) {
        if (!producer->parts[i].is_stored) {
            return true;
        }
    }
    return false;
}

/* The lane has ended. Some of its parts still arrive. */
static void orphan_batch(struct producer *producer)
{
    say("lane %d drops a batch", producer->lane);
    producer->worker = 0;
    producer->acts_ms = after(chance(50) ? 100 : 2500);
    for (int i = 0; i < KEYS; i++) {
        if (chance(70)) {
            producer->parts[i].arrives_ms = 0;
        }
    }
}

static void step_producer(struct producer *producer)
{
    if (producer->worker != 0 &&
        led_epoch(producer->worker, producer->lane) != producer->epoch) {
        orphan_batch(producer);
    }
    for (int i = 0; producer->has_batch && i < KEYS; i++) {
        store_part(&producer->parts[i]);
    }
    if (producer->acts_ms > w.steps) {
        return;
    }
    if (!producer->has_batch) {
        if (w.is_producing) {
            begin_batch(producer);
        }
    } else if (producer->worker == 0) {
        admit_batch(producer);
    } else if (!producer->has_sent_parts) {
        send_parts(producer);
    } else if (!lacks_parts(producer)) {
        *producer =
            (struct producer){.acts_ms = after(w.is_calm ? 100 : w.pace_ms)};
    }
}

static int64_t find_limit(const struct order_barrier *barrier, int partition)
{
    if (barrier_is_over(barrier) ||
        (barrier_pauses(barrier) ? world_has_bug("read-in-pause")
                                 : world_has_bug("read-in-drain")) ||
        (barrier->phase == BARRIER_DRAIN && partition >= barrier->ends.count &&
         world_has_bug("read-new-partition"))) {
        return INT64_MAX;
    }
    return barrier_limit(barrier, partition);
}

/* Surveys leave out a fenced broker, so it must not serve as a follower from
 * before it is fenced until it has caught up. */
static void fetch(struct cursor *cursor, int partition)
{
    int broker = 1 + (int)below(BROKERS);
    const struct node *node = &w.nodes[broker];
    int64_t end = MIN(node->watermarks[partition],
                      find_limit(view(broker)->barrier, partition));
    bool is_cut_off = node->left_ms != 0 && w.steps - node->left_ms >= LEASE_MS;

    if (!node->is_down && (!is_cut_off || led_epoch(broker, partition) >= 0 ||
                           world_has_bug("read-fenced"))) {
        cursor->fetched = MAX(cursor->fetched, end);
    }
}

static void stop_reader(int r, int64_t until_ms)
{
    struct consumer *reader = &w.readers[r];

    reader->returns_ms = until_ms;
    for (int p = 0; p < PARTITIONS_MAX; p++) {
        struct cursor *cursor = &reader->cursors[p];

        cursor->fetched = cursor->processed = cursor->committed;
    }
}

/* Each partition has its own pace, as if another member read it. */
static void step_reader(int r)
{
    struct consumer *reader = &w.readers[r];
    bool commits = reader->commits_ms <= w.steps;

    if (reader->returns_ms > w.steps) {
        if (reader->lags_ms == 0 && is_behind(r, true_ends())) {
            reader->lags_ms = w.steps;
        }
        return;
    }
    reader->lags_ms = 0;
    reader->commits_ms = commits ? after(600) : reader->commits_ms;
    for (int p = 0; p < head()->topic->partitions_count; p++) {
        struct cursor *cursor = &reader->cursors[p];

        cursor->committed = commits ? cursor->processed : cursor->committed;
        if (cursor->acts_ms > w.steps) {
            continue;
        }
        while (cursor->processed < cursor->fetched) {
            check_processing(r, partitions[p].records[cursor->processed++]);
        }
        fetch(cursor, p);
        cursor->acts_ms = delay(120, FAULT_READER, 100, 2500);
    }
}

#endif
