/* decide.c - asks plugins about records, without a broker. */
#include "plugin/attach/policy.h"
#include "base/mem.h"
#include "base/murmur2.h"
#include "tools/plugin/decide.h"
#include "tools/plugin/decide_processor.h"
#include "plugin/host/trial.h"
#include "plugin/host/reason_core.h"
#include "plugin/view/view_decoded.h"
#include "wire/record_edit.h"
#include <time.h>

enum { DECIDE_BYTES_MAX = 16 << 20 }; /* of the records that are queued */

struct decide_item {
    struct batch_record record;
    struct decision decision;
    struct decide_item *next; /* of the same partition; in a ring */
};

const char *decide_part_name(enum decide_part part)
{
    static const char *const names[DECIDE_PARTS] = {"key", "value", "headers",
                                                    "timestamp"};

    return names[part];
}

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
    if (decide->processor != NULL) {
        return decide_processor_add(decide, record, partition, line, why);
    }
    item = &decide->items[decide->count++];
    item->record = decide_copy(&decide->arena, record);
    item->decision = (struct decision){.line = line,
                                       .given = item->record,
                                       .from = partition,
                                       .to = partition};
    last = &decide->lanes[partition];
    item->next = *last == NULL ? item : (*last)->next;
    if (*last != NULL) {
        (*last)->next = item;
    }
    *last = item;
    decide->bytes += decide_bytes(record);
    /* A partitioner must not see the records that serializers remove from a
     * batch. With both, each record is a batch. */
    return decide->count >= decide->records_max ||
                   (decide->serializers_count > 0 &&
                    decide->partitioner.plugin != NULL) ||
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

/* Applies the partitioner's on_error to a failure or a verdict. */
static void decide_settle(const struct decide *decide, int32_t home,
                          struct str key, struct decision *decision)
{
    enum attachment_on_error on_error =
        decide->partitioner.attachment->on_error;

    if (home == PLUGIN_DEAD_LETTER || on_error == ATTACHMENT_DEAD_LETTER) {
        decision->fate = CHAIN_DEAD_LETTER;
    } else if (home == PLUGIN_REJECTED || on_error == ATTACHMENT_REJECT) {
        decision->fate = CHAIN_REJECT;
    } else if (on_error == ATTACHMENT_MURMUR2 && !str_is_null(key)) {
        decision->to = murmur2_partition(key, decide_count_active(decide));
    }
}

static bool decide_is_compacted(const struct decide *decide)
{
    return decide->checks != NULL && (decide->checks->settings.cleanup_policy &
                                      TOPIC_CLEANUP_COMPACT) != 0;
}

/* Whether a broker would reject a failed record in place of applying on_error,
 * as plugin/route/partitioner.c does after an exceeded limit, if the topic is
 * compacted or has keep_order. */
static bool decide_refuses_fallback(const struct decide *decide,
                                    const struct plugin_batch *batch)
{
    enum attachment_on_error on_error =
        decide->partitioner.attachment->on_error;

    return batch->overruns.count > 0 &&
           (decide_is_compacted(decide) || decide->keeps_order) &&
           on_error != ATTACHMENT_REJECT && on_error != ATTACHMENT_DEAD_LETTER;
}

/* Calls the partitioner for a batch. item: the last of the batch's ring. */
static void decide_place(struct decide *decide, struct arena *arena,
                         struct plugin_batch *batch, struct decide_item *item)
{
    enum attachment_apply_to apply_to =
        decide->partitioner.attachment->apply_to;
    struct record_iter iter;
    struct record record;
    int64_t begin_ns;

    batch->store.arena = arena;
    batch->homes = arena_array(arena, (size_t)batch->header->record_count,
                               sizeof(*batch->homes));
    batch->partitions = decide_count_active(decide);
    batch->has_inactive = batch->partitions < decide->partitions;
    batch->is_strict = decide->is_strict;
    batch->skips_keyed = apply_to == ATTACHMENT_UNKEYED;
    batch->skips_unkeyed = apply_to == ATTACHMENT_KEYED;
    begin_ns = decide_now_ns();
    plugin_partition(decide->partitioner.plugin, batch);
    decide->spent_ns += decide_now_ns() - begin_ns;
    decide->overruns += batch->overruns.count;
    record_iter_init(&iter, batch->header, batch->payload);
    for (int32_t i = 0; record_iter_next(&iter, &record); i++) {
        struct decision *decision = &item->next->decision;
        int32_t home = batch->homes[i];

        item = item->next;
        decision->to %= batch->partitions;
        if (home >= 0) {
            decision->to = home;
        } else if (home == PLUGIN_FAILED &&
                   decide_refuses_fallback(decide, batch)) {
            decision->fate = CHAIN_REJECT;
            decision->why =
                arena_printf(
                    &decide->arena, "a %s cannot store the key elsewhere: %.*s",
                    decide_is_compacted(decide) ? "compacted topic"
                                                : "topic with keep_order",
                    STR_ARG(batch->reasons[i]))
                    .ptr;
            decision->reason = decision->why;
        } else if (home != PLUGIN_KEEP) {
            const char *reason =
                arena_str(&decide->arena, batch->reasons[i]).ptr;

            decide_settle(decide, home, record.key, decision);
            decision->why = home == PLUGIN_FAILED ? reason : decision->why;
            decision->reason =
                decision->fate > CHAIN_MARKED ? reason : decision->reason;
        }
    }
}

/* Notes a failure that on_error has let pass. item: the last of the ring. */
static void decide_note_tally(struct decide *decide,
                              const struct chain_tally *tally,
                              struct decide_item *item)
{
    for (int32_t i = 0; i <= tally->failed_record; i++) {
        item = item->next;
    }
    if (item->decision.why == NULL && item->decision.fate <= CHAIN_MARKED) {
        item->decision.why = arena_str(&decide->arena, tally->failure).ptr;
    }
}

/* Notes the verdicts of produce or fetch. item: the last of the ring. */
static void decide_note_verdicts(struct decide *decide,
                                 const struct chain_result *result,
                                 struct decide_item *item)
{
    for (int32_t i = 0; i < result->header.record_count; i++) {
        const struct chain_verdict *verdict = &result->verdicts[i];
        struct decision *decision = &item->next->decision;

        item = item->next;
        if (decision->fate <= CHAIN_MARKED && verdict->fate != CHAIN_KEEP) {
            decision->fate = verdict->fate;
            decision->reason = arena_str(&decide->arena, verdict->reason).ptr;
            decision->why =
                verdict->is_failure ? decision->reason : decision->why;
        }
    }
}

/* Hides the records that the view's `where` does not match. A command has no
 * second try, so every overrun is a failure. item: the last of the ring. */
static struct chain_view *decide_match(const struct decide *decide,
                                       struct arena *arena,
                                       const struct plugin_batch *batch,
                                       struct decide_item *item)
{
    const struct plugin_context *context = &decide->context;
    const struct condition_reader reader = condition_reader_of(
        context->principal, context->roles, context->roles_count);
    struct chain_view *view = ARENA_NEW(arena, struct chain_view);
    struct record_iter iter;
    struct record record;

    view->end = batch->header->record_count;
    view->is_hidden = arena_array(arena, (size_t)view->end, sizeof(bool));
    view->last_try_offset = INT64_MAX;
    record_iter_init(&iter, batch->header, batch->payload);
    for (int32_t i = 0; record_iter_next(&iter, &record); i++) {
        item = item->next;
        if (!view_decoded_shows(decide->view, &context->decoder, &record,
                                &reader)) {
            view->is_hidden[i] = true;
            item->decision.fate = CHAIN_DROP;
            item->decision.reason = "it does not match the view's `where`";
        }
    }
    return view;
}

/* Applies the view's `select` to a record that is shown so far. */
static void decide_select(struct decide *decide, struct decision *decision)
{
    struct batch_record *result = &decision->result;
    struct record record = record_edit_of(result, &decide->arena);
    struct why why;

    if (view_decoded_select(decide->view, &decide->context.decoder, &record,
                            &decide->arena, &why)) {
        decision->fate = CHAIN_DROP;
        decision->why = decision->reason =
            arena_printf(&decide->arena, "select: %s", why.text).ptr;
        decision->result = (struct batch_record){0};
        memset(decision->is_changed, 0, sizeof(decision->is_changed));
    } else if (decide->view->select.count > 0) {
        decision->is_changed[DECIDE_VALUE] =
            !str_eq(record.value, decision->given.value);
        decision->is_changed[DECIDE_HEADERS] |=
            record.headers_count != result->headers_count;
        result->value = record.value;
        result->headers_count = record.headers_count;
        result->headers_encoded = record.headers;
    }
}

/* Takes the batch through the serializers, and replaces its records. */
static enum err decide_serialize(struct decide *decide, struct arena *arena,
                                 struct plugin_batch *batch, bool is_fetch,
                                 struct decide_item *last)
{
    struct chain_member members[LINEUP_SERIALIZERS_MAX];
    struct chain_result *result = ARENA_NEW(arena, struct chain_result);
    struct chain_input input = trial_chain_input(batch, is_fetch);
    int64_t begin_ns = decide_now_ns();
    enum err err;

    for (int32_t i = 0; i < decide->serializers_count; i++) {
        members[i] = policy_member(decide->serializers[i].attachment, is_fetch);
        members[i].plugin = decide->serializers[i].plugin;
        members[i].hooks = decide->serializers[i].hooks;
        members[i].may_hide = decide->view != NULL || !decide->is_declared;
    }
    if (decide->view != NULL) {
        input.view = decide_match(decide, arena, batch, last);
    }
    if (decide->checks != NULL && !is_fetch) {
        input.record_bytes_max =
            (size_t)decide->checks->settings.max_message_bytes;
    }
    input.members = members;
    input.members_count = decide->serializers_count;
    input.wants_plain_values = !is_fetch && decide->partitioner.plugin != NULL;
    err = (is_fetch ? chain_fetch : chain_produce)(&input, arena, result,
                                                   &batch->why);
    if (err) {
        return err;
    }
    decide->spent_ns += decide_now_ns() - begin_ns;
    decide_note_verdicts(decide, result, last);
    for (int32_t i = 0; i < decide->serializers_count; i++) {
        decide->overruns += members[i].tally.overruns.count;
        if (members[i].tally.failures > 0) {
            decide_note_tally(decide, &members[i].tally, last);
        }
    }
    batch->header = &result->header;
    batch->payload = result->payload;
    batch->plain_values = result->plain_values;
    return ERR_NONE;
}

/* Notes the sizes of the stored records, and tells whether there are any. */
static bool decide_note_stored(const struct plugin_batch *stored,
                               struct decide_item *item)
{
    struct record_iter iter;
    struct record record;
    bool has_any = false;

    record_iter_init(&iter, stored->header, stored->payload);
    while (record_iter_next(&iter, &record)) {
        item = item->next;
        if (item->decision.fate <= CHAIN_MARKED) {
            item->decision.stored_bytes = record.value.len;
            has_any = true;
        }
    }
    return has_any;
}

/* Notes what consumers get, and how it differs from the sent records. */
static void decide_note_read(struct decide *decide,
                             const struct plugin_batch *sent,
                             const struct plugin_batch *read,
                             struct decide_item *item)
{
    struct record_iter olds;
    struct record_iter news;
    struct record old;
    struct record record;

    record_iter_init(&olds, sent->header, sent->payload);
    record_iter_init(&news, read->header, read->payload);
    while (record_iter_next(&olds, &old) && record_iter_next(&news, &record)) {
        struct decision *decision = &item->next->decision;
        bool *is_changed = decision->is_changed;

        item = item->next;
        if (decision->fate > CHAIN_MARKED) {
            continue;
        }
        decision->result = decide_copy(
            &decide->arena,
            &(struct batch_record){.timestamp =
                                       record_timestamp(read->header, &record),
                                   .key = record.key,
                                   .value = record.value,
                                   .headers_count = record.headers_count,
                                   .headers_encoded = record.headers});
        if (reason_is_withheld(&record) && !reason_is_withheld(&old)) {
            decision->withheld = decision->result.value;
        }
        is_changed[DECIDE_KEY] = !str_eq(record.key, old.key);
        is_changed[DECIDE_VALUE] = !str_eq(record.value, old.value);
        is_changed[DECIDE_HEADERS] = record.headers.len + old.headers.len > 0 &&
                                     !str_eq(record.headers, old.headers);
        is_changed[DECIDE_TIMESTAMP] =
            decision->result.timestamp != record_timestamp(sent->header, &old);
        if (decide->view != NULL) {
            decide_select(decide, decision);
        }
    }
}

/* Rejects a record that would be stored, if one of the topic's checks fails. */
static void decide_check(struct decide *decide,
                         const char *(*check)(const struct topic_checks *checks,
                                              const struct plugin_batch *batch,
                                              struct arena *arena),
                         const struct plugin_batch *batch,
                         struct decision *decision)
{
    const char *reason = decide->checks == NULL || decision->fate > CHAIN_MARKED
                             ? NULL
                             : check(decide->checks, batch, &decide->arena);

    if (reason != NULL) {
        decision->fate = CHAIN_REJECT;
        decision->reason = reason;
    }
}

/* A topic without TOPIC.dlq rejects dead letters. */
static void decide_check_letter(struct decide *decide,
                                struct decision *decision)
{
    if (decision->fate == CHAIN_DEAD_LETTER && decide->is_declared &&
        decide->checks != NULL && !decide->checks->has_dead_letters) {
        decision->fate = CHAIN_REJECT;
        decision->reason =
            arena_printf(&decide->arena,
                         "the config has no %.*s.dlq (give the plugin on_error "
                         "= \"dead_letter\"), but this is a dead letter: %s",
                         STR_ARG(decide->context.topic), decision->reason)
                .ptr;
    }
}

/* Takes a batch on its way through a topic, in the broker's order. */
static enum err decide_batch(struct decide *decide, struct arena *arena,
                             const struct plugin_batch *sent,
                             struct decide_item *last, struct why *why)
{
    struct plugin_batch batch = *sent;
    struct decision *decision = &last->decision;
    enum err err = ERR_NONE;

    decide_check(decide, topic_checks_size, &batch, decision);
    if (decide->serializers_count > 0 && decide->view == NULL &&
        decision->fate <= CHAIN_MARKED) {
        err = decide_serialize(decide, arena, &batch, false, last);
    }
    decide_check(decide, topic_checks_record, &batch, decision);
    if (!err && decide->partitioner.plugin != NULL &&
        decision->fate <= CHAIN_MARKED) {
        decide_place(decide, arena, &batch, last);
        batch.lane = decision->to;
    }
    decide_check(decide, topic_checks_size, &batch, decision);
    decide_check_letter(decide, decision);
    if (decide->serializers_count == 0) {
        return ERR_NONE;
    }
    if (!err && decide_note_stored(&batch, last)) {
        err = decide_serialize(decide, arena, &batch, true, last);
    }
    if (err) {
        return why_set(why, err, "%s", batch.why.text);
    }
    decide_note_read(decide, sent, &batch, last);
    return ERR_NONE;
}

/* Calls the router for a batch. item: the last of the batch's ring. */
static void decide_route(struct decide *decide, const struct plugin_batch *sent,
                         struct decide_item *item)
{
    struct router_batch batch = trial_router_batch(sent, decide->group);
    int64_t begin_ns = decide_now_ns();

    router_run(decide->router, &batch, &decide->arena);
    decide->spent_ns += decide_now_ns() - begin_ns;
    decide->overruns += batch.tally.overruns.count;
    for (int32_t i = 0; i < batch.count; i++) {
        const struct router_result *result = &batch.results[i];

        item = item->next;
        item->decision.fate = result->fate;
        item->decision.stored_bytes = item->record.value.len;
        item->decision.why = result->is_failure ? result->text.ptr : NULL;
        if (result->fate == CHAIN_KEEP) {
            item->decision.route = result;
        } else {
            item->decision.reason = result->text.ptr;
        }
    }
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
    if (decide->router != NULL) {
        decide_route(decide, &batch, last);
        return ERR_NONE;
    }
    return decide_batch(decide, arena, &batch, last, why);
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
        const struct decision *decision = &decide->items[i].decision;

        decide->failed += decision->why != NULL;
        decide->moved += decision->to != decision->from;
        decide->take(decide->arg, decision);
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
    dry_run_close(&decide->dry_run);
    mem_free(decide->items);
    mem_free((void *)decide->lanes);
}
