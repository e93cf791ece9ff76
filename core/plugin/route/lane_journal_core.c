/* lane_journal_core.c - what a lane writes to its journal.
 *
 * A note goes through all clients, some with each entry, while the lane works
 * on: each write that ends is followed by the next entry. So a note costs no
 * long turn. A client that comes meanwhile needs no place in it: what the
 * journal has of it lies behind the note's first entry. */
#include "plugin/route/lane_private.h"

#include "base/array.h"
#include "base/mem.h"
#include "base/must.h"

/* Of a client, a home, a receipt and a run in a note, about. */
enum {
    LANE_NOTE_CLIENT_BYTES = 32,
    LANE_NOTE_STREAM_BYTES = 12,
    LANE_NOTE_BATCH_BYTES = 48,
    LANE_NOTE_PART_BYTES = 24,
    LANE_NOTE_RUN_BYTES = 3,
};

static void lane_journal(struct lane *lane, const struct receipt_entry *entry,
                         struct lane_journal_write *write,
                         struct lane_effects *out)
{
    struct lane_effect *effect = lane_effect(out, LANE_JOURNAL, NULL);
    enum err err = receipt_encode(entry, &out->arena, &effect->value);

    /* A receipt is smaller than its batch; entries of notes are bounded. */
    must(err == ERR_NONE);
    write->number = lane->next_write++;
    effect->write = write->number;
    lane->journal_bytes += effect->value.len;
    list_push(&lane->writes, &write->node);
}

static struct receipt lane_receipt_of(const struct lane_batch *batch)
{
    return (struct receipt){.producer_id = batch->client->id,
                            .producer_epoch = batch->epoch,
                            .serial = batch->client->serial,
                            .records_crc = batch->records_crc,
                            .base_sequence = batch->base_sequence,
                            .count = batch->count,
                            .generation = batch->generation,
                            .append_time_ms = batch->append_time_ms,
                            .memo = {batch->memo, batch->memo_bytes},
                            .parts = batch->parts,
                            .parts_count = batch->parts_count};
}

void lane_journal_receipt(struct lane *lane, struct lane_batch *batch,
                          struct lane_effects *out)
{
    struct lane_journal_write *write = MEM_NEW(struct lane_journal_write);
    struct receipt_entry entry = {.kind = RECEIPT_BATCH,
                                  .batch = lane_receipt_of(batch)};

    if (lane->options.saves_runs) {
        entry.batch.stored = batch->client->stored;
    }
    write->client_id = batch->client->id;
    write->batch = batch;
    lane_journal(lane, &entry, write, out);
}

void lane_journal_restart(struct lane *lane,
                          const struct receipt_restart *restart,
                          struct lane_effects *out)
{
    struct lane_journal_write *write = MEM_NEW(struct lane_journal_write);

    write->client_id = restart->producer_id;
    write->restart = *restart;
    lane_journal(
        lane,
        &(struct receipt_entry){.kind = RECEIPT_RESTART, .restart = *restart},
        write, out);
}

/* The sequence behind all that the log and the journal have of the client. */
static int32_t lane_client_certain_sequence(const struct lane_client *client)
{
    list_each(node, &client->batches)
    {
        const struct lane_batch *batch = lane_batch_of(node);

        if (batch->epoch == client->epoch && !batch->is_split &&
            !batch->is_stored) {
            return batch->base_sequence;
        }
    }
    return list_is_empty(&client->arriving)
               ? client->next_sequence
               : lane_batch_of(client->arriving.next)->base_sequence;
}

/* The client as a note has it, in the arena. Gives its bytes, about. */
static size_t lane_note_client(const struct lane *lane,
                               const struct lane_client *client,
                               struct arena *arena, struct receipt_client *out)
{
    size_t bytes = LANE_NOTE_CLIENT_BYTES;

    *out = (struct receipt_client){
        .producer_id = client->id,
        .producer_epoch = client->epoch,
        .serial = client->serial,
        .next_sequence = lane_client_certain_sequence(client),
        .part_epoch = client->part_epoch,
        .seen_ms = client->seen_ms,
        .streams = arena_array(arena, (size_t)client->streams_count,
                               sizeof(*out->streams)),
        .streams_count = client->streams_count,
        .receipts = arena_array(arena, (size_t)client->batches_count,
                                sizeof(*out->receipts))};
    if (lane->options.saves_runs) {
        out->stored = client->stored;
    }
    for (int32_t i = 0; i < client->streams_count; i++) {
        out->streams[i] = client->streams[i].now;
        bytes += LANE_NOTE_STREAM_BYTES;
    }
    list_each(node, &client->batches)
    {
        const struct lane_batch *batch = lane_batch_of(node);

        if (!batch->is_split || batch->epoch != client->epoch) {
            continue;
        }
        out->receipts[out->receipts_count++] = lane_receipt_of(batch);
        bytes += LANE_NOTE_BATCH_BYTES + batch->memo_bytes;
        for (int32_t i = 0; i < batch->parts_count; i++) {
            bytes += LANE_NOTE_PART_BYTES +
                     LANE_NOTE_RUN_BYTES * (size_t)batch->parts[i].runs_count;
        }
    }
    return bytes;
}

static void lane_note_begin(struct lane *lane)
{
    lane->is_noting = true;
    lane->note_index = 0;
    lane->journal_bytes = 0;
    lane->note_bytes = 0;
    list_move(&lane->noted, &lane->unnoted);
}

void lane_journal_note(struct lane *lane, struct lane_effects *out)
{
    struct arena arena = {0};
    struct receipt_entry entry = {.kind = RECEIPT_NOTE};
    struct lane_journal_write *write;
    size_t capacity = 0;
    size_t bytes = 0;

    if (!lane->is_noting &&
        lane->journal_bytes >=
            MAX(lane->options.journal_bytes, 2 * lane->note_bytes)) {
        lane_note_begin(lane);
    }
    if (!lane->is_noting || lane->note_writing) {
        return;
    }
    while (bytes < lane->options.note_bytes && !list_is_empty(&lane->unnoted)) {
        struct list *node = list_pop(&lane->unnoted);
        const struct lane_client *client =
            container_of(node, struct lane_client, note);

        list_push(&lane->noted, node);
        if (client->is_resuming) {
            continue; /* the next leader must not trust its sequence */
        }
        bytes +=
            lane_note_client(lane, client, &arena,
                             ARRAY_PUSH(&arena, entry.note.clients,
                                        entry.note.clients_count, capacity));
    }
    entry.note.index = lane->note_index++;
    entry.note.is_last = list_is_empty(&lane->unnoted);
    entry.note.first_epoch = lane->first_epoch;
    write = MEM_NEW(struct lane_journal_write);
    write->is_note = true;
    write->is_first = entry.note.index == 0;
    write->is_last = entry.note.is_last;
    lane->note_writing = true;
    lane->note_bytes += bytes;
    lane_journal(lane, &entry, write, out);
    arena_reset(&arena);
}

static void lane_note_written(struct lane *lane,
                              const struct lane_journal_write *write,
                              int64_t offset, struct lane_effects *out)
{
    lane->note_writing = false;
    if (write->is_first) {
        lane->note_offset = offset;
    }
    if (write->is_last) {
        lane->is_noting = false;
        lane_effect(out, LANE_TRIM, NULL)->offset = lane->note_offset;
    }
}

/* Whether the write is a restart that still counts for the client. */
static bool lane_journal_restarts(const struct lane_journal_write *write,
                                  const struct lane_client *client)
{
    return !write->is_dropped && client != NULL && client->serial == 0;
}

/* The write is on disk. */
static void lane_journal_done(struct lane *lane,
                              const struct lane_journal_write *write,
                              int64_t offset, struct lane_effects *out)
{
    struct lane_client *client;

    if (write->is_note) {
        lane_note_written(lane, write, offset, out);
        return;
    }
    client = lane_client_find(lane, write->client_id);
    if (write->batch != NULL) {
        write->batch->phase = LANE_KNOWN;
        client->receipts_writing--;
        lane_parts_go(lane, write->batch, out);
    } else if (lane_journal_restarts(write, client)) {
        lane_stream_restarted(lane, client, &write->restart, true, out);
    }
}

/* The write is not in the journal. */
static void lane_journal_undo(struct lane *lane,
                              const struct lane_journal_write *write,
                              enum err err, struct lane_effects *out)
{
    struct lane_client *client;

    if (write->is_note) {
        /* A new one begins when the journal has grown once more. */
        lane->is_noting = false;
        lane->note_writing = false;
        list_move(&lane->unnoted, &lane->noted);
        return;
    }
    client = lane_client_find(lane, write->client_id);
    if (write->batch != NULL) {
        lane_client_take_back(lane, write->batch, err, out);
    } else if (lane_journal_restarts(write, client)) {
        lane_stream_restarted(lane, client, &write->restart, false, out);
    }
}

/* After what came of the write, others of its client may have their turn. */
static void lane_journal_end(struct lane *lane,
                             struct lane_journal_write *write,
                             struct lane_effects *out)
{
    struct lane_client *client =
        write->is_note ? NULL : lane_client_find(lane, write->client_id);

    if (client != NULL) {
        lane_client_follow(lane, client, out);
    }
    list_remove(&write->node);
    mem_free(write);
}

void lane_journaled(struct lane *lane, uint64_t number, enum err err,
                    int64_t offset, struct lane_effects *out)
{
    struct lane_journal_write *write;
    struct list failed;

    must(!list_is_empty(&lane->writes));
    write = container_of(lane->writes.next, struct lane_journal_write, node);
    must(write->number == number);
    if (err == ERR_NONE) {
        lane_journal_done(lane, write, offset, out);
        lane_journal_end(lane, write, out);
        lane_journal_note(lane, out);
        return;
    }
    list_init(&failed);
    list_move(&lane->writes, &failed);
    /* The last one first: each undoes its numbers. Only then anything new. */
    for (struct list *node = failed.prev; node != &failed; node = node->prev) {
        lane_journal_undo(lane,
                          container_of(node, struct lane_journal_write, node),
                          err, out);
    }
    /* NOLINTNEXTLINE(*StackAddressEscape): the local list ends empty */
    list_each_safe(node, &failed)
    {
        lane_journal_end(
            lane, container_of(node, struct lane_journal_write, node), out);
    }
}
