/* records_fetch.c - see records_fetch.h.
 *
 * A load keeps the records of some offsets, and takes them out of the range.
 * Loads begin small and double, so that a lookup or a limit costs little. */
#include "tools/sql/records_fetch.h"

#include "base/array.h"
#include "base/mem.h"
#include "tools/cli/folder.h"
#include "tools/client/client_topic.h"
#include "tools/client/place.h"
#include "wire/own_clients.h"
#include <inttypes.h>

enum {
    FETCH_ASK_BYTES_MIN = 16 << 10,
    FETCH_ASK_BYTES_MAX = 1 << 20,
    FETCH_KEPT_BYTES_MAX = 8 << 20, /* and one more record */
    FETCH_SPAN_MIN = 64,
    /* The query fails after both have passed without progress. A quota can make
     * a single poll long. */
    FETCH_STALL_MS = 2000,
    FETCH_STALL_POLLS = 10,
    FETCH_STORE_STALL_MS = 20000, /* a partition seems empty while it loads */
    FETCH_PAUSE_MS = 100,
};

struct records_fetched {
    struct records_row row;
    struct record record;
};

static void fetch_drop_kept(struct records_fetch *fetch, int64_t first)
{
    arena_reset(&fetch->arena);
    fetch->count = fetch->given = fetch->bytes = 0;
    fetch->first = first;
}

/* receiver_cb. When the memory is full, a later load fetches the rest again. */
static bool fetch_keep(void *arg, const struct receiver_record *in)
{
    struct records_fetch *fetch = arg;
    struct records_fetched *it;

    if (in->timestamp_ms < fetch->range.since ||
        in->timestamp_ms > fetch->range.until) {
        return true;
    }
    if (fetch->bytes >= FETCH_KEPT_BYTES_MAX) { /* only backwards */
        fetch_drop_kept(fetch, in->offset);
    }
    it = ARRAY_PUSH(NULL, fetch->kept, fetch->count, fetch->capacity);
    *it = (struct records_fetched){
        .row = {.batch.header = *in->batch, .offset = in->offset},
        .record = *in->record};
    it->row.batch.header.bytes = -1;
    it->record.key = arena_str(&fetch->arena, in->record->key);
    it->record.value = arena_str(&fetch->arena, in->record->value);
    it->record.headers = arena_str(&fetch->arena, in->record->headers);
    fetch->bytes += sizeof(*it) + it->record.key.len + it->record.value.len +
                    it->record.headers.len;
    if (fetch->bytes >= FETCH_KEPT_BYTES_MAX && !fetch->is_backward) {
        fetch->partition.end = in->offset + 1;
    }
    return true;
}

/* why: has the last error of the leader, or is empty. */
static enum err fetch_explain_stall(const struct records_fetch *fetch,
                                    struct why *why)
{
    if (why->text[0] == '\0') {
        (void)why_set(why, ERR_TIMEOUT,
                      "a plugin is disabled or not loaded, or it or a view's "
                      "`select` fails for that record; see `tidemark doctor` "
                      "and the table plugin_errors");
    }
    if (fetch->partition.position < fetch->tiered_end) {
        (void)why_wrap(why, ERR_TIMEOUT,
                       "the store of tiered storage may be away (see "
                       "`tidemark cluster status`)");
    }
    return why_wrap(why, ERR_TIMEOUT,
                    "could not read %.*s-%" PRId32 " from offset %" PRId64
                    " on",
                    STR_ARG(fetch->receiver.topic), fetch->partition.index,
                    fetch->partition.position);
}

/* Fetches until the position has moved. */
static enum err fetch_poll(struct records_fetch *fetch, struct why *why)
{
    struct receiver *receiver = &fetch->receiver;
    int64_t position = fetch->partition.position;
    int64_t began_ms = client_now_ms();
    bool is_tiered = position < fetch->tiered_end;

    for (int polls = 1;; polls++) {
        int64_t stall_ms;
        enum err err;

        why->text[0] = '\0';
        err = receiver_poll(receiver, is_tiered ? FETCH_PAUSE_MS : 0, why);
        if (err || fetch->partition.position > position) {
            receiver->partition_bytes = MIN(2 * receiver->partition_bytes,
                                            (int32_t)FETCH_ASK_BYTES_MAX);
            return err;
        }
        stall_ms = is_tiered && why->text[0] == '\0' ? FETCH_STORE_STALL_MS
                                                     : FETCH_STALL_MS;
        if (polls >= FETCH_STALL_POLLS &&
            client_now_ms() >= began_ms + stall_ms) {
            return fetch_explain_stall(fetch, why);
        }
        client_sleep(receiver->client, FETCH_PAUSE_MS);
    }
}

static enum err fetch_load(struct records_fetch *fetch, struct why *why)
{
    struct records_range *range = &fetch->range;
    struct receiver_partition *part = &fetch->partition;
    int64_t end = range->last + 1;
    enum err err;

    part->position = fetch->is_backward ? MAX(range->first, end - fetch->span)
                                        : range->first;
    part->end = end;
    fetch_drop_kept(fetch, part->position);
    do {
        err = fetch_poll(fetch, why);
    } while (!err && fetch->is_backward && part->position < end);
    if (!fetch->is_backward) {
        range->first = part->position;
        return err;
    }
    range->last = fetch->first - 1;
    fetch->span = end - fetch->first < fetch->span
                      ? MAX(fetch->span / 2, (int64_t)1)
                      : MIN(fetch->span, INT64_MAX / 4) * 2;
    return err;
}

enum err records_fetch_next(struct records_fetch *fetch, struct why *why)
{
    const struct records_fetched *it;

    while (fetch->given == fetch->count) {
        enum err err = fetch->range.first > fetch->range.last
                           ? ERR_NOT_FOUND
                           : fetch_load(fetch, why);

        if (err) {
            return err;
        }
    }
    it = &fetch->kept[fetch->is_backward ? fetch->count - 1 - fetch->given
                                         : fetch->given];
    fetch->given++;
    fetch->row = it->row;
    fetch->record = it->record;
    return ERR_NONE;
}

/* Makes consumer->topic this topic, with at least this partition. */
static enum err fetch_find_topic(struct records_consumer *consumer,
                                 struct str name, int32_t partition,
                                 struct why *why)
{
    struct metadata_response_topic *topic = consumer->topic;
    enum err err;

    if (topic != NULL && str_eq(topic->name, name) &&
        partition < topic->partitions_count &&
        topic->partitions[partition].leader_id >= 0) {
        return ERR_NONE;
    }
    if (consumer->client == NULL) {
        err = folder_connect(consumer->folder, &consumer->client, why);
        if (err) {
            return err;
        }
        client_set_id(consumer->client, STR_LIT(OWN_CLIENT_SQL));
    }
    arena_reset(&consumer->arena);
    err = client_topic_for(consumer->client, name, false, partition,
                           &consumer->arena, &topic, why);
    if (!err && partition >= topic->partitions_count) {
        err = why_set(why, ERR_BUSY,
                      "topic \"%.*s\" has just changed: run the query again",
                      STR_ARG(name));
    }
    consumer->topic = err ? NULL : topic;
    return err;
}

enum err records_fetch_start(struct records_fetch *fetch,
                             struct records_consumer *consumer,
                             struct str topic, int32_t partition,
                             struct why *why)
{
    enum err err = fetch_find_topic(consumer, topic, partition, why);
    struct metadata_response_topic one;
    int64_t first = 0;

    if (err) {
        return err;
    }
    one = *consumer->topic;
    one.partitions += partition;
    one.partitions_count = 1;
    if (fetch->range.since > 0) {
        err = place_find(consumer->client, &one, fetch->range.since, &first,
                         &fetch->arena, why);
    }
    fetch->range.first = MAX(fetch->range.first, first);
    fetch->span = FETCH_SPAN_MIN;
    fetch->partition = (struct receiver_partition){
        .index = partition, .leader = one.partitions->leader_id};
    fetch->receiver = (struct receiver){.client = consumer->client,
                                        .topic = topic,
                                        .partitions = &fetch->partition,
                                        .partition_count = 1,
                                        .partition_bytes = FETCH_ASK_BYTES_MIN,
                                        .take = fetch_keep,
                                        .arg = fetch};
    return err;
}

void records_fetch_fini(struct records_fetch *fetch)
{
    mem_free(fetch->kept);
    arena_reset(&fetch->arena);
}

void records_consumer_fini(struct records_consumer *consumer)
{
    client_close(consumer->client);
    arena_reset(&consumer->arena);
}
