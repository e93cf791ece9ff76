/* producer_state_core.c - Kafka's rules of idempotence. */
#include "storage/producer/producer_state_core.h"

#include "base/array.h"
#include "base/mem.h"
#include "storage/producer/producer_files_core.h"
#include "storage/producer/producer_table_core.h"
#include "wire/lane_id.h"

enum { PRODUCER_STATE_PARTS_USUAL = 6 }; /* that a home takes in one turn */

/* A batch that was taken, and what was known of its producer before. */
struct producer_taken {
    struct batch_header batch;
    int64_t seen_ms;
    bool was_known;
    struct producer_entry before; /* but for its links */
};

static struct producer_state *producer_state_of(struct log_producers *p)
{
    return container_of(p, struct producer_state, producers);
}

const struct producer_entry *
producer_state_find(const struct producer_state *state, int64_t producer_id)
{
    return producer_table_find(state, producer_id);
}

struct producer_entry *producer_state_put(struct producer_state *state,
                                          int64_t producer_id)
{
    struct producer_entry *entry = producer_table_find(state, producer_id);

    return entry != NULL ? entry : producer_table_add(state, producer_id, 0);
}

void producer_state_clear(struct producer_state *state)
{
    producer_table_clear(state);
    txn_ledger_fini(&state->ledger);
    mem_free(state->taken);
    state->taken = NULL;
    state->taken_count = 0;
    state->taken_capacity = 0;
}

void producer_state_fini(struct producer_state *state)
{
    producer_state_clear(state);
    mem_free(state->slots);
    state->slots = NULL;
    state->slot_count = 0;
}

/* Whether the batch may repeat the one that ends at this offset. */
static bool producer_state_may_repeat(const struct producer_entry *entry,
                                      const struct batch_header *batch,
                                      int64_t last_offset)
{
    return (batch->attributes & BATCH_TRANSACTIONAL) == 0 ||
           (entry->txn_first_offset >= 0 &&
            last_offset >= entry->txn_first_offset);
}

/* The cached batch with exactly these sequences; NULL: none. */
static const struct producer_batch *
producer_state_duplicate(const struct producer_entry *entry,
                         const struct batch_header *batch)
{
    for (uint8_t i = 0; i < entry->count; i++) {
        const struct producer_batch *seen = &entry->batches[i];

        if (seen->offset_delta == batch->last_offset_delta &&
            seen->last_sequence == batch_last_sequence(batch) &&
            producer_state_may_repeat(entry, batch, seen->last_offset)) {
            return seen;
        }
    }
    return NULL;
}

/* A part that a lane has sent before: a lane sends without gaps, so all up to
 * the last known sequence is here. */
static bool producer_state_has_part(const struct producer_entry *entry,
                                    const struct batch_header *batch,
                                    int64_t *base_offset)
{
    const struct producer_batch *last;
    int32_t behind;

    if (!lane_id_is(batch->producer_id) || entry->count == 0) {
        return false;
    }
    last = &entry->batches[entry->count - 1];
    behind = (int32_t)(((uint32_t)last->last_sequence -
                        (uint32_t)batch_last_sequence(batch)) &
                       INT32_MAX);
    /* Its place is not known, but that it is not behind the last one. */
    *base_offset = last->last_offset - batch->last_offset_delta;
    return behind < (1 << 30);
}

/* Parts count from 0 in each transaction, also if their client has sent batches
 * outside of one. */
static bool producer_state_begins_parts(const struct producer_entry *entry,
                                        const struct batch_header *batch)
{
    return (batch->attributes & BATCH_TRANSACTIONAL) != 0 &&
           lane_id_is(batch->producer_id) && entry->txn_first_offset < 0;
}

/* The sequence that a refused producer must go on with. A gate refuses batches
 * of abandoned connections too, so an earlier batch may follow a later one. */
static int32_t producer_state_awaited(const struct producer_entry *entry,
                                      const struct batch_header *batch)
{
    bool is_earlier = (batch->attributes & BATCH_TRANSACTIONAL) != 0 &&
                      sequence_distance(batch->base_sequence,
                                        entry->awaited_sequence) < 1 << 30;

    return is_earlier ? batch->base_sequence : entry->awaited_sequence;
}

enum err producer_state_check(const struct producer_state *state,
                              const struct batch_header *batch, bool *duplicate,
                              int64_t *base_offset)
{
    const struct producer_entry *entry = NULL;
    int32_t expected = 0;

    *duplicate = false;
    if (batch->producer_id < 0) {
        return ERR_NONE;
    }
    entry = producer_table_find(state, batch->producer_id);
    if (entry == NULL || entry->epoch < 0 ||
        producer_state_begins_parts(entry, batch)) {
        return lane_id_is(batch->producer_id) && batch->base_sequence != 0
                   ? ERR_OUT_OF_ORDER_SEQUENCE_NUMBER
                   : ERR_NONE;
    }
    if (batch->producer_epoch == entry->epoch) {
        const struct producer_batch *seen =
            producer_state_duplicate(entry, batch);

        if (seen != NULL) {
            *duplicate = true;
            *base_offset = seen->last_offset - seen->offset_delta;
            return ERR_NONE;
        }
        if (producer_state_has_part(entry, batch, base_offset)) {
            *duplicate = true;
            return ERR_NONE;
        }
    }
    if (batch->producer_epoch < entry->epoch) {
        return ERR_INVALID_PRODUCER_EPOCH;
    }
    if (batch->producer_epoch == entry->epoch && entry->awaits) {
        expected = producer_state_awaited(entry, batch);
    } else if (batch->producer_epoch == entry->epoch && entry->count > 0) {
        expected = batch_sequence_add(
            entry->batches[entry->count - 1].last_sequence, 1);
    }
    if (batch->base_sequence != expected) {
        return ERR_OUT_OF_ORDER_SEQUENCE_NUMBER;
    }
    if (entry->txn_first_offset >= 0 &&
        (batch->attributes & BATCH_TRANSACTIONAL) == 0) {
        return ERR_INVALID_TXN_STATE;
    }
    return ERR_NONE;
}

static int32_t producer_batch_first_sequence(const struct producer_batch *batch)
{
    return (int32_t)sequence_distance(batch->offset_delta,
                                      batch->last_sequence);
}

bool producer_state_has_older(const struct producer_state *state,
                              const struct batch_header *batch,
                              int64_t *last_offset)
{
    const struct producer_entry *entry =
        producer_table_find(state, batch->producer_id);

    if (entry == NULL || entry->count == 0 ||
        entry->epoch != batch->producer_epoch) {
        return false;
    }
    *last_offset =
        entry->batches[0].last_offset - entry->batches[0].offset_delta - 1;
    return producer_state_may_repeat(entry, batch, *last_offset) &&
           sequence_run_has(entry->older, batch->base_sequence,
                            (int64_t)batch->last_offset_delta + 1);
}

/* Makes room for another batch. */
static void producer_state_drop_oldest(struct producer_entry *entry)
{
    const struct producer_batch *oldest = &entry->batches[0];

    if (oldest->last_offset >= entry->txn_first_offset) {
        sequence_run_add(&entry->older, producer_batch_first_sequence(oldest),
                         (int64_t)oldest->offset_delta + 1);
    }
    entry->count--;
    memmove(entry->batches, entry->batches + 1,
            sizeof(entry->batches[0]) * entry->count);
}

static void producer_state_begin_epoch(struct producer_entry *entry,
                                       int16_t epoch)
{
    entry->epoch = epoch;
    entry->count = 0;
    entry->older = (struct sequence_run){0};
}

/* A lane id is left without an epoch, so that it counts as unknown. */
static void producer_state_note_marker(struct producer_entry *entry,
                                       const struct batch_header *batch)
{
    if (lane_id_is(entry->producer_id)) {
        producer_state_begin_epoch(entry, -1);
    } else if (batch->producer_epoch > entry->epoch) {
        producer_state_begin_epoch(entry, batch->producer_epoch);
    } else if (entry->count > 0) {
        entry->batches[0] = entry->batches[entry->count - 1];
        entry->count = 1;
        entry->older = (struct sequence_run){0};
    }
    entry->coordinator_epoch = MAX(entry->coordinator_epoch, 0);
    entry->txn_first_offset = -1;
}

/* The batch is in the log. If it is a marker, its lane id can go. */
static void producer_state_end_lane_id(struct producer_state *state,
                                       const struct batch_header *batch)
{
    struct producer_entry *entry =
        (batch->attributes & BATCH_CONTROL) != 0
            ? producer_table_find(state, batch->producer_id)
            : NULL;

    if (entry != NULL && entry->epoch < 0) {
        producer_table_remove(state, entry);
    }
}

static void producer_state_apply(struct producer_state *state,
                                 const struct batch_header *batch,
                                 int64_t seen_ms)
{
    struct producer_entry *entry = NULL;
    struct producer_batch *newest = NULL;

    if (batch->producer_id < 0) {
        return;
    }
    entry = producer_table_find(state, batch->producer_id);
    if (entry == NULL) {
        entry = producer_table_add(state, batch->producer_id, seen_ms);
    }
    producer_table_file(state, entry, false);
    entry->seen_ms = MAX(entry->seen_ms, seen_ms);
    if ((batch->attributes & BATCH_CONTROL) != 0) {
        producer_state_note_marker(entry, batch);
        return;
    }
    if (entry->count > 0 && entry->batches[entry->count - 1].last_offset >=
                                batch_last_offset(batch)) {
        return;
    }
    if (batch->producer_epoch != entry->epoch ||
        producer_state_begins_parts(entry, batch)) {
        producer_state_begin_epoch(entry, batch->producer_epoch);
    }
    if (entry->is_short && entry->count > 0 &&
        producer_table_may_deepen(state, entry)) {
        entry = producer_table_deepen(state, entry);
    }
    if (entry->is_short) {
        entry->count = 0;
    } else if (entry->count == PRODUCER_STATE_DEPTH) {
        producer_state_drop_oldest(entry);
    }
    newest = &entry->batches[entry->count++];
    *newest =
        (struct producer_batch){.last_sequence = batch_last_sequence(batch),
                                .offset_delta = batch->last_offset_delta,
                                .last_offset = batch_last_offset(batch),
                                .timestamp = batch->max_timestamp};
    if ((batch->attributes & BATCH_TRANSACTIONAL) != 0 &&
        entry->txn_first_offset < 0) {
        entry->txn_first_offset = batch->base_offset;
    }
}

void producer_state_note(struct producer_state *state,
                         const struct batch_header *batch, int64_t seen_ms)
{
    producer_state_apply(state, batch, seen_ms);
    producer_state_end_lane_id(state, batch);
}

void producer_state_refuse(struct producer_state *state,
                           const struct batch_header *batch, int64_t seen_ms)
{
    struct producer_entry *entry;

    if (batch->producer_id < 0 || (batch->attributes & BATCH_CONTROL) != 0) {
        return;
    }
    /* For a producer with stored batches, these give the next sequence. */
    entry = producer_table_find(state, batch->producer_id);
    if (entry != NULL) {
        if (entry->awaits && entry->epoch == batch->producer_epoch) {
            entry->awaited_sequence = producer_state_awaited(entry, batch);
        }
        return;
    }
    entry = producer_table_add(state, batch->producer_id, seen_ms);
    entry->epoch = batch->producer_epoch;
    entry->seen_ms = seen_ms;
    entry->awaited_sequence = batch->base_sequence;
    producer_table_file(state, entry, true);
}

void producer_state_take(struct producer_state *state,
                         const struct batch_header *batch, int64_t seen_ms)
{
    struct producer_taken *taken;
    const struct producer_entry *entry;

    if (batch->producer_id < 0) {
        return;
    }
    entry = producer_table_find(state, batch->producer_id);
    if (state->taken == NULL && lane_id_is(batch->producer_id)) {
        state->taken_capacity = PRODUCER_STATE_PARTS_USUAL;
        state->taken = mem_alloc(state->taken_capacity * sizeof(*taken));
    }
    taken = ARRAY_PUSH(NULL, state->taken, state->taken_count,
                       state->taken_capacity);
    taken->batch = *batch;
    taken->seen_ms = seen_ms;
    taken->was_known = entry != NULL;
    if (entry != NULL) {
        producer_table_copy(&taken->before, entry);
    }
    producer_state_apply(state, batch, seen_ms);
}

/* The first n that were taken are forgotten. Most logs are idle: what is empty
 * has no memory. */
static void producer_state_drop_taken(struct producer_state *state, uint32_t n)
{
    state->taken_count -= n;
    if (state->taken_count > 0) {
        memmove(state->taken, state->taken + n,
                sizeof(state->taken[0]) * state->taken_count);
        return;
    }
    mem_free(state->taken);
    state->taken = NULL;
    state->taken_capacity = 0;
}

/* Whether a batch of the producer is taken, at this place or behind it. */
static bool producer_state_has_taken(const struct producer_state *state,
                                     uint32_t from, int64_t producer_id)
{
    for (uint32_t i = from; i < state->taken_count; i++) {
        if (state->taken[i].batch.producer_id == producer_id) {
            return true;
        }
    }
    return false;
}

/* The first n that were taken are in the log. An entry stays while later ones
 * are taken, because producer_state_before() needs it. */
static void producer_state_end_lane_ids(struct producer_state *state,
                                        uint32_t n)
{
    for (uint32_t i = 0; i < n; i++) {
        const struct batch_header *batch = &state->taken[i].batch;

        if ((batch->attributes & BATCH_CONTROL) != 0 &&
            !producer_state_has_taken(state, n, batch->producer_id)) {
            producer_state_end_lane_id(state, batch);
        }
    }
}

void producer_state_settle(struct producer_state *state, int64_t end_offset)
{
    uint32_t first = 0;

    while (first < state->taken_count &&
           batch_last_offset(&state->taken[first].batch) < end_offset) {
        first++;
    }
    if (first > 0) {
        producer_state_end_lane_ids(state, first);
        producer_state_drop_taken(state, first);
    }
}

/* The producer is what it was before the batch was taken. */
static void producer_state_undo(struct producer_state *state,
                                const struct producer_taken *taken)
{
    int64_t id = taken->batch.producer_id;
    struct producer_entry *entry = producer_table_find(state, id);

    if (!taken->was_known || (taken->before.epoch < 0 && lane_id_is(id))) {
        if (entry != NULL) {
            producer_table_remove(state, entry);
        }
        return;
    }
    /* It may have gone meanwhile, for want of room. */
    entry = producer_state_put(state, id);
    if (taken->before.count > 1) {
        entry = producer_table_deepen(state, entry);
    }
    producer_table_copy(entry, &taken->before);
    producer_table_file(state, entry, entry->awaits);
}

void producer_state_give_back(struct producer_state *state)
{
    uint32_t count = state->taken_count;

    for (uint32_t i = count; i > 0; i--) {
        producer_state_undo(state, &state->taken[i - 1]);
    }
    for (uint32_t i = 0; i < count; i++) {
        const struct producer_taken *taken = &state->taken[i];

        producer_state_refuse(state, &taken->batch, taken->seen_ms);
    }
    if (count > 0) {
        producer_state_drop_taken(state, count);
    }
}

const struct producer_entry *
producer_state_before(const struct producer_state *state,
                      const struct producer_entry *entry, int64_t offset)
{
    if (entry->count > 0 && entry->coordinator_epoch < 0 &&
        entry->batches[entry->count - 1].last_offset < offset) {
        return entry;
    }
    for (uint32_t i = 0; i < state->taken_count; i++) {
        const struct producer_taken *taken = &state->taken[i];

        if (taken->batch.producer_id == entry->producer_id &&
            batch_last_offset(&taken->batch) >= offset) {
            return taken->was_known && !taken->before.awaits &&
                           taken->before.epoch >= 0
                       ? &taken->before
                       : NULL;
        }
    }
    return entry;
}

static enum err producer_state_on_check(struct log_producers *producers,
                                        const struct batch_header *batch,
                                        bool *duplicate, int64_t *base_offset)
{
    return producer_state_check(producer_state_of(producers), batch, duplicate,
                                base_offset);
}

static void producer_state_on_refuse(struct log_producers *producers,
                                     const struct batch_header *batch,
                                     int64_t seen_ms)
{
    producer_state_refuse(producer_state_of(producers), batch, seen_ms);
}

static void producer_state_on_take(struct log_producers *producers,
                                   const struct batch_header *batch,
                                   int64_t seen_ms)
{
    producer_state_take(producer_state_of(producers), batch, seen_ms);
}

static void producer_state_on_settle(struct log_producers *producers,
                                     int64_t end_offset)
{
    producer_state_settle(producer_state_of(producers), end_offset);
}

static void producer_state_on_give_back(struct log_producers *producers)
{
    producer_state_give_back(producer_state_of(producers));
}

static void producer_state_on_note(struct log_producers *producers,
                                   const struct batch_header *batch,
                                   int64_t seen_ms)
{
    producer_state_note(producer_state_of(producers), batch, seen_ms);
}

static void producer_state_on_forget(struct log_producers *producers,
                                     int64_t producer_id, int64_t before_offset)
{
    struct producer_entry *entry =
        producer_table_find(producer_state_of(producers), producer_id);

    while (entry != NULL && entry->count > 0 &&
           entry->batches[0].last_offset < before_offset) {
        producer_state_drop_oldest(entry);
        entry->older = (struct sequence_run){0};
    }
}

static void producer_state_on_reset(struct log_producers *producers)
{
    producer_state_clear(producer_state_of(producers));
}

static void producer_state_on_save(struct log_producers *producers,
                                   int64_t before_offset, char **kafka,
                                   size_t *kafka_bytes, char **deep,
                                   size_t *deep_bytes)
{
    struct producer_state *state = producer_state_of(producers);

    *kafka = producer_files_encode_kafka(state, before_offset, kafka_bytes);
    *deep = producer_files_encode_deep(state, before_offset, deep_bytes);
}

static bool producer_state_on_remembers(struct log_producers *producers,
                                        int64_t before_offset)
{
    const struct producer_state *state = producer_state_of(producers);
    const struct producer_entry *entry = NULL;

    if (state->ledger.markers_end > before_offset) {
        return false;
    }
    while ((entry = producer_state_next(state, entry)) != NULL) {
        const struct producer_entry *then =
            producer_state_before(state, entry, before_offset);

        if (then != NULL && then->count > 0 &&
            then->batches[0].last_offset >= before_offset) {
            return false;
        }
    }
    return true;
}

static enum err producer_state_on_load(struct log_producers *producers,
                                       struct str kafka, struct str deep,
                                       int64_t saved_ms)
{
    struct producer_state *state = producer_state_of(producers);

    if (!str_is_null(deep)) {
        return producer_files_decode_deep(state, deep);
    }
    return producer_files_decode_kafka(state, kafka, saved_ms);
}

static void producer_state_on_expire(struct log_producers *producers,
                                     int64_t wall_ms)
{
    producer_state_expire(producer_state_of(producers), wall_ms);
}

void producer_state_init(struct producer_state *state, int64_t expiration_ms)
{
    *state = (struct producer_state){
        .producers = {.check = producer_state_on_check,
                      .refuse = producer_state_on_refuse,
                      .take = producer_state_on_take,
                      .settle = producer_state_on_settle,
                      .give_back = producer_state_on_give_back,
                      .note = producer_state_on_note,
                      .forget = producer_state_on_forget,
                      .reset = producer_state_on_reset,
                      .save = producer_state_on_save,
                      .remembers = producer_state_on_remembers,
                      .load = producer_state_on_load,
                      .expire = producer_state_on_expire,
                      .ledger = &state->ledger},
        .expiration_ms = expiration_ms};
    list_init(&state->clients);
    list_init(&state->pairs);
    list_init(&state->refused);
}

/* Pairs come first. An older program that loads them all against one limit then
 * keeps the clients. */
const struct producer_entry *
producer_state_next(const struct producer_state *state,
                    const struct producer_entry *entry)
{
    const struct list *next =
        entry == NULL ? state->pairs.next : entry->node.next;

    if (next == &state->pairs) {
        next = state->clients.next;
    }
    return next == &state->clients
               ? NULL
               : container_of(next, const struct producer_entry, node);
}
