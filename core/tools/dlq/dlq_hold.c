/* dlq_hold.c - watches the keys of dead letters while it reads their topic. */
#include "tools/dlq/dlq_hold.h"

#include "base/mem.h"
#include "base/must.h"
#include "tools/dlq/dlq_hold_core.h"
#include "tools/client/client_topic.h"
#include "tools/client/configs.h"
#include "tools/client/place.h"
#include "storage/log/compact_map_core.h"
#include "wire/lane_id.h"

enum { DLQ_HOLD_WAIT_MS = 200, DLQ_HOLD_PROGRESS_LETTERS = 1000 };

struct dlq_hold {
    struct dlq_hold_options options;
    struct metadata_response_topic *metadata;
    struct dlq_hold_topic topic;
    struct compact_map places; /* of the watched keys in `keys` */
    struct dlq_key *keys;
    int64_t keys_count;
    bool fix_changes_keys;
    int64_t letters_seen;
    enum err err; /* that ended the search for keys */
    struct arena arena;
};

static enum err dlq_hold_ask_configs(const struct dlq_topic *dlq,
                                     struct dlq_hold *hold, bool *is_compacted,
                                     struct why *why)
{
    struct describe_configs_response_result configs;
    struct str policy;
    struct str retention;
    enum err err =
        configs_ask(dlq->client, dlq->topic, &hold->arena, &configs, why);

    if (err) {
        return err;
    }
    if (configs.error_code == ERR_TOPIC_AUTHORIZATION_FAILED) {
        return why_set(why, ERR_DENIED,
                       "checking whether \"%.*s\" is compacted needs "
                       "describe_configs on that topic: ask for this right, or "
                       "skip the check with --force",
                       STR_ARG(dlq->topic));
    }
    policy = configs_value(&configs, STR_LIT("cleanup.policy"));
    retention = configs_value(&configs, STR_LIT("delete.retention.ms"));
    if (str_is_null(policy) || str_is_null(retention) ||
        !str_to_i64(retention, &hold->topic.delete_retention_ms)) {
        return why_set(why, ERR_INVALID,
                       "the broker does not say whether \"%.*s\" is compacted: "
                       "try again, or skip the check with --force",
                       STR_ARG(dlq->topic));
    }
    *is_compacted =
        memmem(policy.ptr, policy.len, "compact", strlen("compact")) != NULL;
    return ERR_NONE;
}

enum err dlq_hold_open(const struct dlq_hold_options *options,
                       struct dlq_hold **out, struct why *why)
{
    const struct dlq_topic *dlq = options->dlq;
    struct dlq_hold *hold = MEM_NEW(struct dlq_hold);
    bool is_compacted = false;
    enum err err = client_topic(dlq->client, dlq->topic, false, &hold->arena,
                                &hold->metadata, why);

    *out = NULL;
    err = err ? err : dlq_hold_ask_configs(dlq, hold, &is_compacted, why);
    if (err || !is_compacted) {
        dlq_hold_close(hold);
        return err;
    }
    hold->options = *options;
    hold->topic.partitions = hold->metadata->partitions_count;
    hold->topic.logs = arena_array(&hold->arena, (size_t)hold->topic.partitions,
                                   sizeof(struct dlq_log));
    hold->keys = mem_zalloc(DLQ_HOLD_KEYS_MAX * sizeof(*hold->keys));
    compact_map_init(&hold->places, DLQ_HOLD_KEYS_MAX);
    *out = hold;
    return ERR_NONE;
}

void dlq_hold_close(struct dlq_hold *hold)
{
    if (hold != NULL) {
        compact_map_fini(&hold->places);
        mem_free(hold->keys);
        arena_reset(&hold->arena);
        mem_free(hold);
    }
}

/* NULL: the key is null or is not watched. */
static struct dlq_key *dlq_hold_find(const struct dlq_hold *hold,
                                     struct str key)
{
    int64_t place =
        str_is_null(key) ? -1 : compact_map_find(&hold->places, key);

    return place < 0 ? NULL : &hold->keys[place];
}

/* False: no more keys fit. */
static bool dlq_hold_watch(struct dlq_hold *hold, struct str key,
                           int32_t partition)
{
    if (!str_is_null(key) && dlq_hold_find(hold, key) == NULL) {
        must(compact_map_put(&hold->places, key, hold->keys_count));
        hold->keys[hold->keys_count++] =
            (struct dlq_key){.partition = partition};
    }
    return hold->keys_count < DLQ_HOLD_KEYS_MAX;
}

/* receiver_cb, of dead letters. */
static bool dlq_hold_watch_letter(void *arg, const struct receiver_record *in)
{
    struct dlq_hold *hold = arg;
    struct arena arena = {0};
    struct str key =
        hold->fix_changes_keys
            ? dlq_fix_predict(hold->options.fix, in, &arena).record.key
            : in->record->key;
    bool has_room = dlq_hold_watch(hold, key, in->partition);

    arena_reset(&arena);
    if (++hold->letters_seen % DLQ_HOLD_PROGRESS_LETTERS == 0) {
        hold->err = hold->options.progress(hold->options.arg, 0, 0);
    }
    return has_room && !hold->err;
}

/* Forgets all it has read, and watches the keys from these letters on. */
static enum err dlq_hold_restart(struct dlq_hold *hold,
                                 const struct dlq_item *items, int32_t count,
                                 struct why *why)
{
    const struct dlq_item *last = &items[count - 1];
    struct dlq_visitor visitor = {.take = dlq_hold_watch_letter, .arg = hold};
    enum err err;

    compact_map_fini(&hold->places);
    compact_map_init(&hold->places, DLQ_HOLD_KEYS_MAX);
    hold->keys_count = 0;
    hold->err = ERR_NONE;
    memset(hold->topic.logs, 0,
           (size_t)hold->topic.partitions * sizeof(struct dlq_log));
    for (int32_t i = 0; i < count; i++) {
        dlq_hold_watch(hold, items[i].fixed.record.key, items[i].partition);
    }
    err = dlq_topic_walk_from(hold->options.dlq, last->partition,
                              last->offset + 1, &visitor, why);
    return err ? err : hold->err;
}

/* receiver_cb, of the topic. */
static bool dlq_hold_note_record(void *arg, const struct receiver_record *in)
{
    struct dlq_hold *hold = arg;
    struct dlq_key *key = dlq_hold_find(hold, in->record->key);
    bool is_replayed =
        in->producer_id >= 0 &&
        lane_id_client(in->producer_id) == hold->options.producer_id;

    dlq_log_note(&hold->topic.logs[in->partition], in->offset, in->timestamp_ms,
                 is_replayed);
    if (key == NULL) {
        return true;
    }
    if (!is_replayed) {
        dlq_key_note(key, in->partition, in->offset, in->timestamp_ms);
    } else if (!key->sent.exists || key->sent.partition < 0) {
        /* It was sent before dlq_hold_restart(). */
        key->sent = (struct dlq_sent){
            .exists = true,
            .partition = -1,
            .timestamp = MAX(key->sent.timestamp, in->timestamp_ms)};
    }
    return true;
}

/* The receiver's skip(). */
static void dlq_hold_note_hidden(void *arg, int32_t partition,
                                 const struct batch_header *batch)
{
    struct dlq_hold *hold = arg;

    dlq_log_note_hidden(&hold->topic.logs[partition], batch->base_offset,
                        batch_last_offset(batch) + 1, batch->max_timestamp);
}

/* Gives each partition the range that is still unread. The receiver waits for
 * transactions that are open in it, because they may commit a later value. */
static enum err dlq_hold_find_unread(struct dlq_hold *hold,
                                     struct receiver *receiver,
                                     struct arena *arena, struct why *why)
{
    size_t count = (size_t)hold->topic.partitions;
    int64_t *first = arena_array(arena, count, sizeof(*first));
    int64_t *end = arena_array(arena, count, sizeof(*end));
    enum err err = place_find(receiver->client, hold->metadata, PLACE_FIRST,
                              first, arena, why);

    err = err ? err
              : place_find(receiver->client, hold->metadata, PLACE_END, end,
                           arena, why);
    receiver->partitions =
        arena_array(arena, count, sizeof(*receiver->partitions));
    for (int32_t p = 0; !err && p < hold->topic.partitions; p++) {
        hold->topic.logs[p].start = first[p];
        receiver->partitions[receiver->partition_count++] =
            (struct receiver_partition){
                .index = p,
                .leader = hold->metadata->partitions[p].leader_id,
                .position = MAX(first[p], hold->topic.logs[p].next),
                .end = end[p]};
    }
    return err;
}

static int64_t dlq_hold_count_unread(const struct receiver *receiver)
{
    int64_t count = 0;

    for (int32_t p = 0; p < receiver->partition_count; p++) {
        const struct receiver_partition *part = &receiver->partitions[p];

        count += MAX(part->end - part->position, (int64_t)0);
    }
    return count;
}

static enum err dlq_hold_catch_up(struct dlq_hold *hold, struct why *why)
{
    struct receiver receiver = {.client = hold->options.dlq->client,
                                .topic = hold->options.dlq->topic,
                                .take = dlq_hold_note_record,
                                .skip = dlq_hold_note_hidden,
                                .arg = hold};
    struct arena arena = {0};
    enum err err = dlq_hold_find_unread(hold, &receiver, &arena, why);
    int64_t total = dlq_hold_count_unread(&receiver);

    while (!err && !receiver_is_done(&receiver)) {
        err = hold->options.progress(
            hold->options.arg, total - dlq_hold_count_unread(&receiver), total);
        err = err ? err : receiver_poll(&receiver, DLQ_HOLD_WAIT_MS, why);
    }
    for (int32_t p = 0; !err && p < receiver.partition_count; p++) {
        dlq_log_end(&hold->topic.logs[p], receiver.partitions[p].end);
    }
    arena_reset(&arena);
    return err;
}

enum err dlq_hold_read(struct dlq_hold *hold, const struct dlq_item *items,
                       int32_t count, struct why *why)
{
    bool sends = false;
    bool watches_all = true;
    enum err err;

    for (int32_t i = 0; i < count; i++) {
        struct str key = items[i].fixed.record.key;

        sends |= items[i].fixed.fate == DLQ_SEND;
        if (items[i].fixed.fate == DLQ_SEND && !str_is_null(key)) {
            watches_all &= dlq_hold_find(hold, key) != NULL;
            hold->fix_changes_keys |= !str_eq(key, items[i].letter.key);
        }
    }
    err = watches_all ? ERR_NONE : dlq_hold_restart(hold, items, count, why);
    return err || !sends ? err : dlq_hold_catch_up(hold, why);
}

struct str dlq_hold_check(struct dlq_hold *hold, const struct dlq_item *item,
                          int64_t now_ms)
{
    const struct batch_record *record = &item->fixed.record;
    struct dlq_key *key = dlq_hold_find(hold, record->key);
    struct dlq_origin origin =
        dlq_letter_origin(&item->letter, item->partition, item->timestamp,
                          hold->metadata->topic_id);
    /* Without a key of its own, it can get one from a serializer. */
    struct dlq_key none = {0};

    hold->topic.now_ms = now_ms;
    return key == NULL && !origin.key_may_change
               ? STR_NULL
               : dlq_hold_judge(&hold->topic, &origin,
                                str_is_null(record->value),
                                key == NULL ? &none : key);
}
