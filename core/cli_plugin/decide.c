/* decide.c - asks a plugin about records, without a broker. */
#include "base/mem.h"
#include "base/murmur2.h"
#include "cli_plugin/decide.h"
#include "plugin/trial.h"
#include <time.h>

enum { DECIDE_BYTES_MAX = 16 << 20 }; /* of the records that are queued */

struct decide_item {
    struct batch_record record;
    struct decision decision;
    struct decide_item *next; /* of the same partition; in a ring */
};

static size_t decide_bytes(const struct batch_record *record)
{
    size_t bytes =
        record->key.len + record->value.len + record->headers_encoded.len;

    for (int32_t i = 0; record->headers != NULL && i < record->headers_count;
         i++) {
        bytes += record->headers[i].key.len + record->headers[i].value.len;
    }
    return bytes;
}

/* The record with all its texts, in the arena. */
static struct batch_record decide_copy(struct arena *arena,
                                       const struct batch_record *record)
{
    struct batch_record out = *record;
    size_t count = record->headers == NULL ? 0 : (size_t)record->headers_count;
    struct record_header *headers = arena_array(arena, count, sizeof(*headers));

    out.key = arena_str(arena, record->key);
    out.value = arena_str(arena, record->value);
    out.headers_encoded = arena_str(arena, record->headers_encoded);
    for (size_t i = 0; i < count; i++) {
        headers[i].key = arena_str(arena, record->headers[i].key);
        headers[i].value = arena_str(arena, record->headers[i].value);
    }
    out.headers = record->headers == NULL ? NULL : headers;
    return out;
}

enum err decide_add(struct decide *decide, const struct batch_record *record,
                    int32_t partition, int64_t line, struct why *why)
{
    struct decide_item *item;
    struct decide_item **last;

    if (partition >= decide->partitions) {
        return why_set(why, ERR_INVALID,
                       "the record is from partition %d, but there are only %d "
                       "(0-%d): raise --partitions",
                       (int)partition, (int)decide->partitions,
                       (int)decide->partitions - 1);
    }
    if (decide->items == NULL) {
        decide->items =
            mem_zalloc((size_t)decide->records_max * sizeof(*decide->items));
        decide->lanes = (struct decide_item **)mem_zalloc(
            (size_t)decide->partitions * sizeof(*decide->lanes));
    }
    if (partition < 0) {
        partition = str_is_null(record->key)
                        ? decide->turn
                        : murmur2_partition(record->key, decide->partitions);
    }
    item = &decide->items[decide->count++];
    item->record = decide_copy(&decide->arena, record);
    item->decision = (struct decision){.line = line,
                                       .key = item->record.key,
                                       .value = item->record.value,
                                       .from = partition,
                                       .to = partition};
    last = &decide->lanes[partition];
    item->next = *last == NULL ? item : (*last)->next;
    if (*last != NULL) {
        (*last)->next = item;
    }
    *last = item;
    decide->bytes += decide_bytes(record);
    return decide->count >= decide->records_max ||
                   decide->bytes >= DECIDE_BYTES_MAX
               ? decide_flush(decide, why)
               : ERR_NONE;
}

static int64_t decide_now_ns(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * INT64_C(1000000000) + now.tv_nsec;
}

/* Calls a partitioner for a batch. item: the last of the batch's ring. */
static void decide_ask(struct decide *decide, struct plugin_batch *batch,
                       struct decide_item *item)
{
    int64_t begin_ns = decide_now_ns();

    plugin_partition(decide->plugin, batch);
    decide->spent_ns += decide_now_ns() - begin_ns;
    decide->failed += batch->failures;
    for (int32_t i = 0; i < batch->header->record_count; i++) {
        int32_t home = batch->homes[i];

        item = item->next; /* from the first one on */
        if (home >= 0) {
            item->decision.to = home;
            decide->moved += home != item->decision.from;
        } else if (home == PLUGIN_FAILED) {
            item->decision.why =
                arena_str(&decide->arena, batch->reasons[i]).ptr;
        } else if (home != PLUGIN_KEEP) {
            item->decision.fate =
                home == PLUGIN_REJECTED ? CHAIN_REJECT : CHAIN_DEAD_LETTER;
            item->decision.reason =
                arena_str(&decide->arena, batch->reasons[i]).ptr;
        }
    }
}

static bool decide_is_same(struct str a, struct str b)
{
    return str_is_null(a) == str_is_null(b) &&
           (a.len + b.len == 0 || str_eq(a, b));
}

/* Notes the verdicts of produce or fetch. item: the last of the ring. */
static void decide_note(struct decide *decide,
                        const struct chain_result *result, bool is_fetch,
                        struct decide_item *item)
{
    struct record_iter iter;
    struct record record;

    record_iter_init(&iter, &result->header, result->payload);
    for (int32_t i = 0; record_iter_next(&iter, &record); i++) {
        const struct chain_verdict *verdict = &result->verdicts[i];
        struct decision *decision = &item->next->decision;

        item = item->next;
        if (decision->fate <= CHAIN_MARKED && verdict->fate != CHAIN_KEEP) {
            decision->fate = verdict->fate;
            decision->reason = arena_str(&decide->arena, verdict->reason).ptr;
            decision->why = verdict->is_failure ? decision->reason : NULL;
            decide->failed += verdict->is_failure;
        }
        if (decision->fate > CHAIN_MARKED) {
            continue;
        }
        if (is_fetch) {
            decision->result = arena_str(&decide->arena, record.value);
            decision->is_changed =
                !decide_is_same(record.value, decision->value);
        } else {
            decision->stored_bytes = record.value.len;
        }
    }
}

/* Takes a batch through a serializer: produce, then fetch. */
static enum err decide_serialize(struct decide *decide, struct arena *arena,
                                 const struct plugin_batch *sent,
                                 struct decide_item *last, struct why *why)
{
    int64_t begin_ns = decide_now_ns();
    struct plugin_batch batch = *sent;
    struct chain_result stored;
    struct chain_result read;
    enum err err =
        trial_serialize(decide->plugin, &batch, false, arena, &stored);

    batch.header = &stored.header;
    batch.payload = stored.payload;
    err =
        err ? err : trial_serialize(decide->plugin, &batch, true, arena, &read);
    if (err) {
        return why_set(why, err, "%s", batch.why.text);
    }
    decide->spent_ns += decide_now_ns() - begin_ns;
    decide_note(decide, &stored, false, last);
    decide_note(decide, &read, true, last);
    return ERR_NONE;
}

/* Decides about the records of a partition. last: of its ring. */
static enum err decide_lane(struct decide *decide, struct arena *arena,
                            struct decide_item *last, struct why *why)
{
    struct plugin_batch batch = {.context = &decide->context,
                                 .lane = last->decision.from,
                                 .partitions = decide->partitions};
    struct decide_item *item = last;
    struct batch_record *records;
    int32_t count = 0;
    enum err err;

    do {
        item = item->next;
        count++;
    } while (item != last);
    records = arena_array(arena, (size_t)count, sizeof(*records));
    for (int32_t i = 0; i < count; i++) {
        item = item->next;
        records[i] = item->record;
    }
    err = trial_batch(arena, records, count, &batch);
    if (err) {
        return why_set(why, err, "the records are too large for a batch");
    }
    decide->records += count;
    if (decide->is_serializer) {
        return decide_serialize(decide, arena, &batch, last, why);
    }
    batch.store.arena = arena;
    batch.homes = arena_array(arena, (size_t)count, sizeof(*batch.homes));
    decide_ask(decide, &batch, last);
    return ERR_NONE;
}

enum err decide_flush(struct decide *decide, struct why *why)
{
    struct arena arena = {0};
    enum err err = ERR_NONE;

    for (int32_t i = 0; !err && i < decide->count; i++) {
        struct decide_item **last =
            &decide->lanes[decide->items[i].decision.from];

        if (*last != NULL) {
            err = decide_lane(decide, &arena, *last, why);
            *last = NULL;
        }
        arena_reset(&arena);
    }
    for (int32_t i = 0; !err && i < decide->count; i++) {
        decide->take(decide->arg, &decide->items[i].decision);
    }
    arena_reset(&decide->arena);
    decide->count = 0;
    decide->bytes = 0;
    decide->turn = (decide->turn + 1) % decide->partitions;
    return err;
}

void decide_free(struct decide *decide)
{
    arena_reset(&decide->arena);
    mem_free(decide->items);
    mem_free((void *)decide->lanes);
}
