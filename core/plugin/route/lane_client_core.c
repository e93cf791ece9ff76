/* lane_client_core.c - clients of a lane: whose turn it is, and what is taken
 * back. */
#include "plugin/route/lane_private.h"

#include "base/array.h"
#include "base/mem.h"
#include "base/must.h"

struct lane_client *lane_client_find(const struct lane *lane, int64_t id)
{
    return map_find(&lane->clients, str_sub(&id, sizeof(id)));
}

struct lane_client *lane_client_add(struct lane *lane, int64_t id)
{
    struct lane_client *client = MEM_NEW(struct lane_client);

    client->id = id;
    client->epoch = -1;
    client->part_epoch = lane->first_epoch;
    list_init(&client->arriving);
    list_init(&client->batches);
    list_init(&client->resends);
    list_push(&lane->idle, &client->idle);
    list_push(&lane->noted, &client->note);
    must(map_put(&lane->clients, str_sub(&id, sizeof(id)), client) == NULL);
    lane_admit_charge(lane, 1, 0);
    return client;
}

void lane_client_file(struct lane *lane, struct lane_client *client)
{
    list_remove(&client->idle);
    if (client->live == 0 && client->serial == 0) {
        list_push(&lane->idle, &client->idle);
    }
}

void lane_batch_free(struct lane_batch *batch)
{
    list_remove(&batch->node);
    mem_free(batch->parts);
    mem_free(batch->memo);
    mem_free(batch);
}

void lane_batch_set_memo(struct lane_batch *batch, struct str memo)
{
    mem_free(batch->memo);
    batch->memo = memo.len > 0 ? mem_dup(memo.ptr, memo.len) : NULL;
    batch->memo_bytes = memo.len;
}

/* Homes may remember the client for longer. Should it come again, its parts
 * have an epoch that none of them has seen. */
void lane_client_forget(struct lane *lane, struct lane_client *client)
{
    must(client->live == 0 && list_is_empty(&client->arriving));
    if (client->has_parts &&
        !lane_epoch_is_after(lane->first_epoch, client->part_epoch)) {
        lane->first_epoch = lane_epoch_next(client->part_epoch);
    }
    list_each_safe(node, &client->batches)
    {
        lane_batch_free(lane_batch_of(node));
    }
    lane_resend_forget(client);
    (void)map_remove(&lane->clients, str_sub(&client->id, sizeof(client->id)));
    list_remove(&client->idle);
    list_remove(&client->note);
    lane_admit_charge(lane, -1, -client->pairs);
    mem_free(client->streams);
    mem_free(client);
}

void lane_tick(struct lane *lane, int64_t now_ms, struct lane_effects *out)
{
    lane->now_ms = MAX(lane->now_ms, now_ms);
    lane_admit_shed(lane);
    lane_journal_note(lane, out);
}

static void lane_client_drop(struct lane_client *client,
                             struct lane_batch *batch)
{
    client->holes -= batch->holes;
    client->batches_count--;
    lane_batch_free(batch);
}

/* Whether a request of a later batch still depends on this one. */
static bool lane_client_holds_up(const struct lane_client *client,
                                 const struct lane_batch *batch)
{
    for (struct list *node = batch->node.next;
         !lane_batch_is_settled(batch) && node != &client->batches &&
         lane_batch_of(node)->epoch == batch->epoch;
         node = node->next) {
        if (!list_is_empty(&lane_batch_of(node)->waiting)) {
            return true;
        }
    }
    return false;
}

void lane_client_trim(struct lane_client *client)
{
    while (!list_is_empty(&client->batches)) {
        struct lane_batch *first = lane_batch_of(client->batches.next);

        if (first->source != NULL ||
            (client->batches_count <= LANE_DEPTH &&
             first->epoch == client->epoch) ||
            lane_client_holds_up(client, first)) {
            break;
        }
        lane_client_drop(client, first);
    }
}

void lane_client_drop_from(struct lane_client *client, int32_t sequence)
{
    while (!list_is_empty(&client->batches) &&
           !lane_is_before(lane_batch_of(client->batches.prev)->base_sequence,
                           sequence)) {
        lane_client_drop(client, lane_batch_of(client->batches.prev));
    }
}

/* Numbers that are used again need a new epoch, unless a marker has made the
 * homes forget them. */
void lane_client_begin_parts(struct lane_client *client)
{
    if (client->streams_count > 0 && client->serial == 0) {
        client->part_epoch = lane_epoch_next(client->part_epoch);
    }
    client->streams_count = 0;
}

/* Forgets a batch that is in no log and no journal. */
static void lane_client_cancel(struct lane *lane, struct lane_batch *batch,
                               enum err err, struct lane_effects *out)
{
    struct lane_client *client = batch->client;

    must(client != NULL);
    if (batch->is_resent) {
        lane_resend_keep(client, batch);
    }
    lane_answer_all(lane, batch, err, out);
    if (batch->phase == LANE_ARRIVING && !batch->is_decided) {
        /* The plugin has its bytes. */
        list_remove(&batch->node);
        batch->client = NULL;
        batch->is_taken_back = true;
        if (--client->live == 0) {
            lane_client_file(lane, client);
        }
        return;
    }
    list_remove(&batch->asked);
    lane_release_source(lane, batch, out);
    lane_batch_free(batch);
}

void lane_client_cancel_behind(struct lane *lane, struct lane_client *client,
                               const struct list *after, enum err err,
                               struct lane_effects *out)
{
    while (client->arriving.prev != after) {
        lane_client_cancel(lane, lane_batch_of(client->arriving.prev), err,
                           out);
    }
}

void lane_client_begin(struct lane *lane, struct lane_client *client,
                       int16_t epoch, struct lane_effects *out)
{
    lane_resend_begin(client);
    lane_client_cancel_behind(lane, client, &client->arriving,
                              ERR_INVALID_PRODUCER_EPOCH, out);
    lane_client_begin_parts(client);
    client->epoch = epoch;
    client->is_resuming = false;
    client->next_sequence = 0;
    client->stored = (struct sequence_run){0};
    list_each(node, &client->batches)
    {
        lane_parts_count_holes(lane_batch_of(node));
    }
    lane_client_trim(client);
}

void lane_client_take_back(struct lane *lane, struct lane_batch *batch,
                           enum err err, struct lane_effects *out)
{
    struct lane_client *client = batch->client;
    bool had_turn = batch->phase == LANE_WRITING;

    if (batch->epoch == client->epoch) {
        lane_client_cancel_behind(lane, client,
                                  had_turn ? &client->arriving : &batch->node,
                                  ERR_OUT_OF_ORDER_SEQUENCE_NUMBER, out);
        client->next_sequence = batch->base_sequence;
    }
    if (had_turn) {
        client->batches_count--;
        if (batch->is_split) {
            client->receipts_writing--;
            lane_parts_unnumber(lane, batch);
        } else {
            client->wholes_writing--;
            client->wholes_unstored--;
        }
    }
    lane_client_cancel(lane, batch, err, out);
}

/* Whether an inherited batch has a part that no retry is bringing. */
static bool lane_batch_awaits_probe(const struct lane_batch *batch)
{
    return batch->is_doubted && !batch->is_cutting &&
           batch->moving + batch->there + batch->done + batch->presumed <
               batch->parts_count;
}

/* Invariant 5. A new batch also waits for the probes of inherited batches: if
 * one lacks a part, the client may send the new batch again in a new epoch. */
static bool lane_client_has_room(const struct lane_client *client)
{
    int32_t depth = 0;

    for (struct list *node = client->batches.prev;
         node != &client->batches &&
         lane_batch_of(node)->epoch == client->epoch;
         node = node->prev) {
        const struct lane_batch *batch = lane_batch_of(node);

        depth++;
        if (lane_batch_awaits_probe(batch) ||
            (depth >= LANE_DEPTH && !lane_batch_is_settled(batch))) {
            return false;
        }
    }
    return true;
}

/* Invariant 2: a crash must not keep a batch and lose an earlier one. */
static bool lane_client_has_turn(const struct lane_client *client,
                                 const struct lane_batch *batch)
{
    if (batch->is_split) {
        return client->wholes_unstored == 0;
    }
    return client->receipts_writing == 0 && client->own_parts == 0 &&
           client->cutting == 0 && client->wholes_writing == 0;
}

/* A home can be down for days. New batches do not hold their bytes for so long,
 * unless a request waits for them. */
static void lane_client_drop_unwanted(struct lane *lane,
                                      struct lane_client *client,
                                      struct lane_effects *out)
{
    while (!list_is_empty(&client->arriving)) {
        struct lane_batch *last = lane_batch_of(client->arriving.prev);

        if (last->phase != LANE_READY || !list_is_empty(&last->waiting)) {
            break;
        }
        lane_client_take_back(lane, last, ERR_REQUEST_TIMED_OUT, out);
    }
}

static void lane_client_write(struct lane *lane, struct lane_client *client,
                              struct lane_batch *batch,
                              struct lane_effects *out)
{
    list_remove(&batch->node);
    list_push(&client->batches, &batch->node);
    client->batches_count++;
    batch->phase = LANE_WRITING;
    if (batch->is_split) {
        client->receipts_writing++;
        lane_parts_number(lane, batch);
        lane_journal_receipt(lane, batch, out);
    } else {
        client->wholes_writing++;
        client->wholes_unstored++;
        lane_effect(out, LANE_WRITE, batch->source);
    }
}

/* Writes the batches whose turn it is. */
static void lane_client_advance(struct lane *lane, struct lane_client *client,
                                struct lane_effects *out)
{
    while (!list_is_empty(&client->arriving)) {
        struct lane_batch *batch = lane_batch_of(client->arriving.next);
        enum err err;

        if (batch->phase != LANE_READY) {
            break;
        }
        if (client->holes > 0) {
            lane_client_take_back(lane, batch, ERR_OUT_OF_ORDER_SEQUENCE_NUMBER,
                                  out);
            break;
        }
        if (!lane_client_has_room(client)) {
            lane_client_drop_unwanted(lane, client, out);
            break;
        }
        if (!lane_client_has_turn(client, batch)) {
            break;
        }
        err = lane_admit_batch(lane, batch);
        if (err) {
            lane_client_take_back(lane, batch, err, out);
            break;
        }
        lane_client_write(lane, client, batch, out);
    }
}

void lane_batch_drop_parts(struct lane_batch *batch)
{
    mem_free(batch->parts);
    batch->parts = NULL;
    batch->states = NULL;
    batch->parts_count = batch->done = 0;
}

/* Remembers the sequences of stored batches, before these are dropped. */
static void lane_client_note_stored(struct lane_client *client)
{
    list_each(node, &client->batches)
    {
        struct lane_batch *batch = lane_batch_of(node);

        if (batch->epoch != client->epoch) {
            continue;
        }
        if (!batch->is_stored) {
            break;
        }
        sequence_run_add(&client->stored, batch->base_sequence, batch->count);
        if (batch->parts != NULL && batch->source == NULL) {
            lane_batch_drop_parts(batch);
        }
    }
}

void lane_client_follow(struct lane *lane, struct lane_client *client,
                        struct lane_effects *out)
{
    lane_answer_client(lane, client, out);
    lane_client_note_stored(client);
    lane_client_trim(client);
    lane_probe_client(lane, client, out);
    lane_client_advance(lane, client, out);
}

/* The place of the home among the streams, or where it belongs. */
static int32_t lane_stream_place(const struct lane_client *client,
                                 struct receipt_home home, bool *found)
{
    int32_t low = 0;
    int32_t high = client->streams_count;

    /* A client that spreads its keys soon has a stream for each partition. */
    *found = home.partition >= 0 && home.partition < high &&
             receipt_home_eq(client->streams[home.partition].now.home, home);
    if (*found) {
        return home.partition;
    }
    while (low < high) {
        int32_t middle = (low + high) / 2;
        const struct receipt_home *at = &client->streams[middle].now.home;
        int order = at->partition != home.partition
                        ? (at->partition < home.partition ? -1 : 1)
                        : memcmp(&at->topic, &home.topic, sizeof(home.topic));

        if (order == 0) {
            *found = true;
            return middle;
        }
        if (order < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

struct lane_stream *lane_stream_find(const struct lane_client *client,
                                     struct receipt_home home)
{
    bool found;
    int32_t place = lane_stream_place(client, home, &found);

    return found ? &client->streams[place] : NULL;
}

struct lane_stream *lane_stream_put(struct lane *lane,
                                    struct lane_client *client,
                                    struct receipt_home home)
{
    bool found;
    int32_t place = lane_stream_place(client, home, &found);
    struct lane_stream *stream;

    if (!found) {
        (void)ARRAY_PUSH(NULL, client->streams, client->streams_count,
                         client->streams_capacity);
    }
    if (client->streams_count > client->pairs) {
        client->pairs++;
        lane_admit_charge(lane, 0, 1);
    }
    stream = &client->streams[place];
    if (!found) {
        memmove(stream + 1, stream,
                (size_t)(client->streams_count - 1 - place) * sizeof(*stream));
        *stream = (struct lane_stream){
            .now = {.home = home, .epoch = client->part_epoch}};
        if (client->serial != 0) {
            stream->now.epoch = client->epoch;
        }
    }
    return stream;
}
