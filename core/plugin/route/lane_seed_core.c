/* lane_seed_core.c - a lane after a start, or with a new leader: what its
 * journal and its log know, put together by epoch and sequence. Of a
 * transaction without an open gate, only the next sequence is kept. */
#include "plugin/route/lane_private.h"

#include "base/mem.h"
#include "wire/lane_id.h"

#include <stdlib.h>

void lane_seed_gates(struct lane *lane, const struct lane_gates *gates)
{
    lane->gates = *gates;
}

static int64_t lane_seed_open_serial(const struct lane *lane,
                                     const struct lane_client *client)
{
    return lane->gates.open_serial == NULL
               ? 0
               : lane->gates.open_serial(lane->gates.arg, client->id);
}

/* The client's next batches have this serial, which may be 0. Returns false if
 * their transaction has ended. */
static bool lane_seed_serial(struct lane *lane, struct lane_client *client,
                             int64_t serial)
{
    bool has_ended =
        serial != 0 && serial != lane_seed_open_serial(lane, client);
    struct lane_effects none = {0};

    if (has_ended || serial != client->serial) {
        lane_txn_switch(lane, client, has_ended ? 0 : serial,
                        ERR_INVALID_TXN_STATE, &none);
    }
    return !has_ended;
}

static struct lane_client *lane_seed_client(struct lane *lane, int64_t id,
                                            int16_t epoch)
{
    struct lane_client *client = lane_client_find(lane, id);
    struct lane_effects none = {0};

    if (client == NULL) {
        client = lane_client_add(lane, id);
    }
    if (epoch > client->epoch) {
        (void)lane_seed_serial(lane, client, 0);
        lane_client_begin(lane, client, epoch, &none);
    }
    return client;
}

/* A batch that is in the log or has a receipt, at its place. */
static struct lane_batch *lane_seed_batch(struct lane_client *client,
                                          int32_t base_sequence, int32_t count)
{
    struct lane_batch *batch = MEM_NEW(struct lane_batch);
    struct list *before = client->batches.prev;

    while (
        before != &client->batches &&
        lane_is_before(base_sequence, lane_batch_of(before)->base_sequence)) {
        before = before->prev;
    }
    batch->client = client;
    batch->epoch = client->epoch;
    batch->base_sequence = base_sequence;
    batch->count = count;
    batch->phase = LANE_KNOWN;
    batch->is_inherited = true;
    list_init(&batch->waiting);
    list_init(&batch->asked);
    list_push(before->next, &batch->node);
    client->batches_count++;
    return batch;
}

/* A later receipt says which batches were wholly stored. Their parts need no
 * probe, and would take most of the memory of a lane with many clients. */
static void lane_seed_stored(struct lane_client *client)
{
    list_each(node, &client->batches)
    {
        struct lane_batch *batch = lane_batch_of(node);

        if (batch->parts != NULL &&
            sequence_run_has(client->stored, batch->base_sequence,
                             batch->count)) {
            batch->is_stored = true;
            lane_batch_set_memo(batch, STR_NULL);
            lane_batch_drop_parts(batch);
        }
    }
}

static void lane_seed_receipt(struct lane *lane, const struct receipt *receipt)
{
    struct lane_client *client =
        lane_seed_client(lane, receipt->producer_id, receipt->producer_epoch);
    struct lane_batch *batch;

    if (receipt->producer_epoch < client->epoch) {
        return;
    }
    client->next_sequence =
        batch_sequence_add(receipt->base_sequence, receipt->count);
    client->seen_ms = MAX(client->seen_ms, receipt->append_time_ms);
    if (!lane_seed_serial(lane, client, receipt->serial)) {
        return;
    }
    sequence_run_add(&client->stored, receipt->stored.first,
                     receipt->stored.count);
    lane_client_drop_from(client, receipt->base_sequence);
    lane_seed_stored(client);
    batch = lane_seed_batch(client, receipt->base_sequence, receipt->count);
    batch->is_split = true;
    batch->is_doubted = true;
    batch->records_crc = receipt->records_crc;
    batch->offset = -1;
    batch->generation = receipt->generation;
    batch->append_time_ms = receipt->append_time_ms;
    lane_parts_set(batch, receipt->parts, receipt->parts_count);
    lane_batch_set_memo(batch, receipt->memo);
    batch->is_stored = batch->done == batch->parts_count;
    for (int32_t i = 0; i < receipt->parts_count; i++) {
        const struct receipt_part *part = &receipt->parts[i];
        struct lane_stream *stream = lane_stream_put(lane, client, part->home);

        stream->now.epoch = part->epoch;
        stream->now.next_sequence =
            batch_sequence_add(part->sequence, part->count);
        if (client->serial == 0 &&
            lane_epoch_is_after(part->epoch, client->part_epoch)) {
            client->part_epoch = part->epoch;
        }
        client->has_parts |= client->serial == 0;
    }
    lane_client_trim(client);
}

/* The batches and numbers that a note has of the client. */
static void lane_seed_noted_parts(struct lane *lane, struct lane_client *client,
                                  const struct receipt_client *in)
{
    for (int32_t i = 0; i < in->receipts_count; i++) {
        lane_seed_receipt(lane, &in->receipts[i]);
    }
    for (int32_t i = 0; i < in->streams_count; i++) {
        lane_stream_put(lane, client, in->streams[i].home)->now =
            in->streams[i];
    }
    client->stored = in->stored;
}

static void lane_seed_note(struct lane *lane, const struct receipt_note *note)
{
    lane->first_epoch = note->first_epoch;
    for (int32_t i = 0; i < note->clients_count; i++) {
        const struct receipt_client *in = &note->clients[i];
        struct lane_client *client = lane_client_find(lane, in->producer_id);

        /* All that was known of it is in the note. */
        if (client != NULL) {
            lane_client_forget(lane, client);
        }
        client = lane_seed_client(lane, in->producer_id, in->producer_epoch);
        if (lane_seed_serial(lane, client, in->serial)) {
            lane_seed_noted_parts(lane, client, in);
        }
        /* A client that took a new epoch has no streams; homes remember them.
         */
        client->has_parts =
            (in->streams_count > 0 && in->serial == 0) ||
            lane_epoch_is_after(in->part_epoch, note->first_epoch);
        /* A damaged note must not put it before the client's receipts. */
        if (list_is_empty(&client->batches) ||
            lane_is_before(client->next_sequence, in->next_sequence)) {
            client->next_sequence = in->next_sequence;
        }
        client->part_epoch = in->part_epoch;
        client->seen_ms = in->seen_ms;
    }
}

enum err lane_seed_journal(struct lane *lane, struct str value, struct why *why)
{
    struct arena arena = {0};
    struct receipt_entry entry;
    struct lane_client *client;
    enum err err = receipt_decode(value, &arena, &entry, why);

    if (err == ERR_NONE) {
        lane->journal_bytes += value.len;
        switch (entry.kind) {
        case RECEIPT_BATCH:
            lane_seed_receipt(lane, &entry.batch);
            break;
        case RECEIPT_RESTART:
            client = lane_client_find(lane, entry.restart.producer_id);
            if (client != NULL && client->serial == 0) {
                lane_stream_restart(lane, client, &entry.restart);
            }
            break;
        case RECEIPT_NOTE:
            lane_seed_note(lane, &entry.note);
            break;
        }
    }
    arena_reset(&arena);
    return err;
}

/* The lane's log has the client's parts up to a sequence. */
static void lane_seed_own_parts(struct lane *lane, struct lane_client *client,
                                const struct producer_entry *entry)
{
    int32_t last = entry->batches[entry->count - 1].last_sequence;

    list_each(node, &client->batches)
    {
        struct lane_batch *batch = lane_batch_of(node);

        for (int32_t i = 0; i < batch->parts_count; i++) {
            struct lane_part *part = &batch->states[i];
            const struct receipt_part *numbers = &batch->parts[i];

            if (part->state == LANE_PART_IDLE && lane_part_is_own(lane, part) &&
                (numbers->epoch == entry->epoch
                     ? !lane_is_before(last, numbers->sequence)
                     : lane_epoch_is_after(entry->epoch, numbers->epoch))) {
                lane_part_finish(lane, part);
            }
        }
    }
}

/* Whether a retry of the client may repeat the batches that the log has. */
static bool lane_seed_is_current(struct lane *lane, struct lane_client *client,
                                 const struct producer_entry *entry)
{
    int64_t serial = lane_seed_open_serial(lane, client);

    if (entry->txn_first_offset < 0) {
        return client->serial == 0;
    }
    /* Without an open gate, the marker is on its way. */
    return serial != 0 && lane_seed_serial(lane, client, serial);
}

/* After a marker, the log keeps one batch only for its sequence. */
static void lane_seed_batches(struct lane_client *client,
                              const struct producer_entry *entry)
{
    sequence_run_add(&client->stored, entry->older.first, entry->older.count);
    for (uint8_t i = 0; i < entry->count; i++) {
        const struct producer_batch *seen = &entry->batches[i];
        struct lane_batch *batch;

        if (seen->last_offset < entry->txn_first_offset) {
            continue;
        }
        batch = lane_seed_batch(
            client, lane_distance(seen->last_sequence, seen->offset_delta),
            seen->offset_delta + 1);
        batch->is_stored = true;
        batch->offset = seen->last_offset - seen->offset_delta;
        batch->append_time_ms = seen->timestamp;
    }
}

/* Whole batches of the client. */
static void lane_seed_wholes(struct lane *lane,
                             const struct producer_entry *entry)
{
    struct lane_client *client = lane_client_find(lane, entry->producer_id);
    bool was_known = client != NULL && client->epoch == entry->epoch;
    int32_t next;

    client = lane_seed_client(lane, entry->producer_id, entry->epoch);
    client->seen_ms = MAX(client->seen_ms, entry->seen_ms);
    if (entry->epoch < client->epoch) {
        return;
    }
    if (lane_seed_is_current(lane, client, entry)) {
        lane_seed_batches(client, entry);
    }
    next =
        batch_sequence_add(entry->batches[entry->count - 1].last_sequence, 1);
    if (!was_known || lane_is_before(client->next_sequence, next)) {
        client->next_sequence = next;
    }
}

void lane_seed_log(struct lane *lane, const struct producer_entry *entry)
{
    struct lane_client *client;

    if (entry->count == 0 || entry->epoch < 0) {
        return;
    }
    if (!lane_id_is(entry->producer_id)) {
        lane_seed_wholes(lane, entry);
        return;
    }
    client = lane_client_find(lane, lane_id_client(entry->producer_id));
    if (client != NULL &&
        lane_id_partition(entry->producer_id) == lane->options.partition &&
        (entry->txn_first_offset >= 0) == (client->serial != 0)) {
        lane_seed_own_parts(lane, client, entry);
    }
}

/* Finds the parts that need no probe. Numbers restart only behind stored parts,
 * and a whole batch is written only behind the parts for the lane itself. */
static void lane_seed_parts(struct lane *lane, struct lane_client *client)
{
    bool is_behind = false;

    for (struct list *node = client->batches.prev; node != &client->batches;
         node = node->prev) {
        struct lane_batch *batch = lane_batch_of(node);
        bool is_expired = lane_batch_is_expired(lane, batch);

        is_behind = is_behind || !batch->is_split || is_expired;
        for (int32_t i = 0; i < batch->parts_count; i++) {
            struct lane_part *part = &batch->states[i];
            const struct receipt_part *numbers = &batch->parts[i];

            if (part->state != LANE_PART_IDLE) {
                continue;
            }
            if ((is_behind && lane_part_is_own(lane, part)) ||
                lane_stream_find(client, numbers->home)->now.epoch !=
                    numbers->epoch) {
                lane_part_finish(lane, part);
            } else if (is_expired) {
                lane_part_presume(lane, part, LANE_PRESUMED_FORGOTTEN);
            }
        }
    }
}

static int lane_seed_order(const void *a, const void *b)
{
    const struct lane_client *one = *(struct lane_client *const *)a;
    const struct lane_client *other = *(struct lane_client *const *)b;

    if (one->seen_ms != other->seen_ms) {
        return one->seen_ms < other->seen_ms ? -1 : 1;
    }
    return one->id < other->id ? -1 : 1;
}

void lane_seeded(struct lane *lane, int64_t now_ms)
{
    size_t count = map_count(&lane->clients);
    struct lane_client **clients =
        (struct lane_client **)mem_alloc(count * sizeof(*clients));
    struct str key;
    void *client;
    size_t at = 0;

    lane->now_ms = now_ms;
    lane->gates = (struct lane_gates){0};
    for (size_t i = 0; map_next(&lane->clients, &at, &key, &client); i++) {
        lane_client_trim(client);
        lane_seed_parts(lane, client);
        clients[i] = client;
    }
    qsort((void *)clients, count, sizeof(*clients), lane_seed_order);
    for (at = 0; at < count; at++) {
        lane_client_file(lane, clients[at]);
    }
    mem_free((void *)clients);
    /* An idle log may know clients that the lane had forgotten. */
    lane_admit_shed(lane);
}
