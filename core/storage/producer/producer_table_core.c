/* producer_table_core.c - the entries of a producer_state.
 *
 * A chained hash table of small entries; the ids are given out by ourselves,
 * so the hash needs no secret. */
#include "storage/producer/producer_table_core.h"

#include "base/mem.h"
#include "wire/lane_id.h"

enum {
    PRODUCER_TABLE_SLOTS_MIN = 16,
    PRODUCER_TABLE_DEEP_PAIRS_MAX = 1000,
    PRODUCER_TABLE_SHORT_BYTES = offsetof(struct producer_entry, batches) +
                                 sizeof(struct producer_batch),
    PRODUCER_TABLE_EXTRA_BYTES = 20, /* the allocator's header, and slots */
};

_Static_assert(PRODUCER_TABLE_SHORT_BYTES <= 88, "a pair takes 96 bytes");

/* The ids of one client in different lanes differ only in their high bits,
 * which a product alone does not carry to the bits of the slot. */
static struct producer_entry **
producer_table_slot(const struct producer_state *state, int64_t producer_id)
{
    const uint64_t golden = UINT64_C(0x9e3779b97f4a7c15);
    uint64_t h = (uint64_t)producer_id * golden;

    h = (h ^ h >> 32) * golden;
    return &state->slots[(uint32_t)(h >> 32) & (state->slot_count - 1)];
}

/* The link to the entry, or the null link at the end of its chain. */
static struct producer_entry **
producer_table_link(const struct producer_state *state, int64_t producer_id)
{
    struct producer_entry **at = producer_table_slot(state, producer_id);

    while (*at != NULL && (*at)->producer_id != producer_id) {
        at = &(*at)->next;
    }
    return at;
}

struct producer_entry *producer_table_find(const struct producer_state *state,
                                           int64_t producer_id)
{
    return state->slot_count == 0 ? NULL
                                  : *producer_table_link(state, producer_id);
}

static void producer_table_insert(struct producer_state *state,
                                  struct producer_entry *entry)
{
    struct producer_entry **slot =
        producer_table_slot(state, entry->producer_id);

    entry->next = *slot;
    *slot = entry;
}

static void producer_table_grow(struct producer_state *state)
{
    struct producer_entry **old = state->slots;
    uint32_t old_count = state->slot_count;

    state->slot_count = MAX(old_count * 2, (uint32_t)PRODUCER_TABLE_SLOTS_MIN);
    state->slots = (struct producer_entry **)mem_zalloc(
        state->slot_count * sizeof(struct producer_entry *));
    for (uint32_t i = 0; i < old_count; i++) {
        while (old[i] != NULL) {
            struct producer_entry *entry = old[i];

            old[i] = entry->next;
            producer_table_insert(state, entry);
        }
    }
    mem_free((void *)old);
}

static size_t producer_table_bytes(bool is_short)
{
    return is_short ? PRODUCER_TABLE_SHORT_BYTES
                    : sizeof(struct producer_entry);
}

/* change: 1 for an entry that comes, -1 for one that goes. */
static void producer_table_count(struct producer_state *state,
                                 const struct producer_entry *entry, int change)
{
    int64_t bytes = (int64_t)producer_table_bytes(entry->is_short) +
                    PRODUCER_TABLE_EXTRA_BYTES;

    state->count += (uint32_t)change;
    if (lane_id_is(entry->producer_id)) {
        state->pairs_count += (uint32_t)change;
        state->deep_pairs_count += entry->is_short ? 0 : (uint32_t)change;
    }
    if (entry->is_charged) {
        state->charged_count += (uint32_t)change;
        producer_memory_charge(state->memory, change * bytes);
    }
}

void producer_table_remove(struct producer_state *state,
                           struct producer_entry *entry)
{
    *producer_table_link(state, entry->producer_id) = entry->next;
    list_remove(&entry->node);
    producer_table_count(state, entry, -1);
    mem_free(entry);
}

void producer_table_clear(struct producer_state *state)
{
    for (uint32_t i = 0; i < state->slot_count; i++) {
        while (state->slots[i] != NULL) {
            producer_table_remove(state, state->slots[i]);
        }
    }
}

void producer_table_file(struct producer_state *state,
                         struct producer_entry *entry, bool awaits)
{
    struct list *stored =
        lane_id_is(entry->producer_id) ? &state->pairs : &state->clients;

    if (entry->awaits && !awaits) {
        entry->older = (struct sequence_run){0};
    }
    entry->awaits = awaits;
    list_remove(&entry->node);
    list_push(awaits ? &state->refused : stored, &entry->node);
}

void producer_table_copy(struct producer_entry *to,
                         const struct producer_entry *from)
{
    to->producer_id = from->producer_id;
    to->seen_ms = from->seen_ms;
    to->txn_first_offset = from->txn_first_offset;
    to->coordinator_epoch = from->coordinator_epoch;
    to->epoch = from->epoch;
    to->count = from->count;
    to->awaits = from->awaits;
    to->older = from->older;
    for (uint8_t i = 0; i < from->count; i++) {
        to->batches[i] = from->batches[i];
    }
}

struct producer_entry *producer_table_deepen(struct producer_state *state,
                                             struct producer_entry *entry)
{
    struct producer_entry *deep;

    if (!entry->is_short) {
        return entry;
    }
    deep = MEM_NEW(struct producer_entry);
    producer_table_copy(deep, entry);
    deep->is_charged = entry->is_charged;
    list_push(&entry->node, &deep->node);
    producer_table_remove(state, entry);
    producer_table_insert(state, deep);
    producer_table_count(state, deep, 1);
    return deep;
}

bool producer_table_may_deepen(const struct producer_state *state,
                               const struct producer_entry *entry)
{
    return entry->txn_first_offset >= 0 ||
           state->deep_pairs_count < PRODUCER_TABLE_DEEP_PAIRS_MAX;
}

/* --- forgetting --- */

/* A marker that is only taken may still be given back. */
static bool producer_table_is_in_txn(const struct producer_state *state,
                                     const struct producer_entry *entry)
{
    return entry->txn_first_offset >= 0 ||
           (entry->coordinator_epoch >= 0 && state->taken_count > 0 &&
            open_txns_find(&state->ledger.open, entry->producer_id) != NULL);
}

/* The longest silent entry that may be forgotten; NULL: there is none. */
static struct producer_entry *
producer_table_oldest(const struct producer_state *state,
                      const struct list *entries)
{
    list_each(node, entries)
    {
        struct producer_entry *entry =
            container_of(node, struct producer_entry, node);

        if (!producer_table_is_in_txn(state, entry)) {
            return entry;
        }
    }
    return NULL;
}

/* Forgets an entry that has not expired. */
static void producer_table_evict(struct producer_state *state,
                                 struct producer_entry *entry, int64_t wall_ms)
{
    if (!entry->awaits && wall_ms > 0 &&
        entry->seen_ms > wall_ms - PRODUCER_RECENT_MS) {
        producer_memory_count_early(state->memory);
    }
    if (!entry->awaits && lane_id_is(entry->producer_id)) {
        state->forgotten_ms = MAX(state->forgotten_ms, entry->seen_ms);
    }
    producer_table_remove(state, entry);
}

/* The entries that count against state->limit, beside a new one. */
static uint32_t producer_table_rivals(const struct producer_state *state,
                                      bool is_pair)
{
    if (state->memory == NULL) {
        return state->count;
    }
    return is_pair ? state->pairs_count : state->count - state->pairs_count;
}

/* The entry that makes room for a new one; NULL: all stay. Refused producers go
 * first: on a full disk, each client that begins anew is one more. */
static struct producer_entry *
producer_table_choose(const struct producer_state *state, bool is_pair,
                      int64_t wall_ms)
{
    enum producer_pressure pressure = producer_memory_pressure(state->memory);
    struct producer_entry *entry;

    if (state->memory != NULL && is_pair) {
        return pressure < PRODUCER_PRESSURE_OVERFLOW
                   ? NULL
                   : producer_table_oldest(state, &state->pairs);
    }
    entry = producer_table_oldest(state, &state->refused);
    if (entry != NULL) {
        return entry;
    }
    entry = producer_table_oldest(state, &state->clients);
    if (state->memory == NULL) {
        struct producer_entry *pair =
            producer_table_oldest(state, &state->pairs);

        return entry == NULL || (pair != NULL && pair->seen_ms < entry->seen_ms)
                   ? pair
                   : entry;
    }
    return entry != NULL && state->keeps_recent &&
                   pressure < PRODUCER_PRESSURE_OVERFLOW &&
                   producer_is_recent(entry->seen_ms, wall_ms)
               ? NULL
               : entry;
}

struct producer_entry *producer_table_add(struct producer_state *state,
                                          int64_t producer_id, int64_t wall_ms)
{
    bool is_pair = lane_id_is(producer_id);
    struct producer_entry *entry;

    while (state->limit > 0 &&
           producer_table_rivals(state, is_pair) >= state->limit &&
           (entry = producer_table_choose(state, is_pair, wall_ms)) != NULL) {
        producer_table_evict(state, entry, wall_ms);
    }
    if (state->count >= state->slot_count) {
        producer_table_grow(state);
    }
    entry = mem_zalloc(producer_table_bytes(is_pair));
    entry->producer_id = producer_id;
    entry->epoch = -1;
    entry->coordinator_epoch = -1;
    entry->seen_ms = -1;
    entry->txn_first_offset = -1;
    entry->is_short = is_pair;
    entry->is_charged =
        state->memory != NULL && (is_pair || state->keeps_recent);
    producer_table_insert(state, entry);
    list_push(is_pair ? &state->pairs : &state->clients, &entry->node);
    producer_table_count(state, entry, 1);
    return entry;
}

static void producer_table_expire(struct producer_state *state,
                                  struct list *entries, int64_t wall_ms)
{
    list_each_safe(node, entries)
    {
        struct producer_entry *entry =
            container_of(node, struct producer_entry, node);

        if (wall_ms - entry->seen_ms >= state->expiration_ms &&
            !producer_table_is_in_txn(state, entry)) {
            producer_table_remove(state, entry);
        }
    }
}

void producer_state_expire(struct producer_state *state, int64_t wall_ms)
{
    producer_table_expire(state, &state->clients, wall_ms);
    producer_table_expire(state, &state->pairs, wall_ms);
    producer_table_expire(state, &state->refused, wall_ms);
}

/* count: of the entries. Under pressure, a few of them stay. */
static void producer_table_shed(struct producer_state *state,
                                struct list *entries, uint32_t count,
                                int64_t wall_ms)
{
    list_each_safe(node, entries)
    {
        struct producer_entry *entry =
            container_of(node, struct producer_entry, node);

        if (producer_table_is_in_txn(state, entry)) {
            continue;
        }
        if (wall_ms - entry->seen_ms >= state->expiration_ms) {
            producer_table_remove(state, entry);
        } else if (count > PRODUCER_ENTRIES_FEW &&
                   !producer_is_recent(entry->seen_ms, wall_ms) &&
                   producer_memory_pressure(state->memory) >=
                       PRODUCER_PRESSURE_SHED) {
            producer_table_evict(state, entry, wall_ms);
        } else {
            return;
        }
        count--;
    }
}

void producer_state_shed(struct producer_state *state, int64_t wall_ms)
{
    producer_table_shed(state, &state->pairs, state->pairs_count, wall_ms);
    producer_table_shed(state, &state->clients,
                        state->count - state->pairs_count, wall_ms);
    producer_table_shed(state, &state->refused, UINT32_MAX, wall_ms);
}

/* No file says what an earlier run or another copy has shed. But that left many
 * pairs, and took only pairs that were older than these and not recent. */
int64_t producer_state_complete_since_ms(const struct producer_state *state,
                                         int64_t wall_ms)
{
    const struct producer_entry *oldest =
        producer_table_oldest(state, &state->pairs);
    /* It allows for clocks that differ by half the expiration. */
    int64_t since_ms = wall_ms - state->expiration_ms / 2;
    int64_t shed_ms = wall_ms - PRODUCER_RECENT_MS;

    if (oldest != NULL) {
        shed_ms = MIN(shed_ms, oldest->seen_ms + PRODUCER_SKEW_MS);
    }
    if (state->pairs_count >= PRODUCER_ENTRIES_FEW / 2) {
        since_ms = MAX(since_ms, shed_ms);
    }
    return state->forgotten_ms > 0 ? MAX(since_ms, state->forgotten_ms)
                                   : since_ms;
}
