/* place.c - turns "first", "10m" or a time into offsets.
 *
 * 1. place_parse() reads the text: an offset, a distance from the end, or a
 *    time for ListOffsets (which has negative times for the first and the next
 *    offset).
 * 2. place_offsets() turns that into an offset for each partition.
 * 3. place_find() asks the leaders of all partitions for a time. A partition
 *    without a record so late gives its end, for which it asks once more.
 *
 * `consume --json` prints times as milliseconds since 1970. As text they look
 * like offsets; a number of 13 digits is a time unless a log is so long. */
#include "base/date.h"
#include "base/map.h"
#include "base/synonym.h"
#include "base/units.h"
#include "tools/client/client_topic.h"
#include "tools/client/place.h"
#include "wire/list_offsets.h"
#include "wire/records_end.h"
#include <inttypes.h>
#include <time.h>

enum { PLACE_KNOWN_MS = 2000 };

enum err place_parse(const char *text, int64_t now_ms, struct place *out,
                     struct why *why)
{
    struct date date;
    int64_t ms;

    *out = (struct place){.kind = PLACE_TIME};
    if (synonym_means(str_of(text), "first")) {
        out->number = PLACE_FIRST;
        return ERR_NONE;
    }
    if (synonym_means(str_of(text), "end")) {
        out->number = PLACE_END;
        return ERR_NONE;
    }
    if (text[0] == '-' && str_to_i64(str_of(text + 1), &out->number) &&
        out->number >= 0) {
        out->kind = PLACE_LAST;
        return ERR_NONE;
    }
    if (str_to_i64(str_of(text), &out->number) && out->number >= 0) {
        out->kind = PLACE_OFFSET;
        return ERR_NONE;
    }
    if (units_duration(str_of(text), &ms)) {
        out->number = MAX(now_ms - ms, 0);
        return ERR_NONE;
    }
    if (date_parse(text, &date)) {
        /* Records of a millisecond that has begun are earlier than the time. */
        out->number = MAX(date.ms + date.has_fraction, 0);
        return ERR_NONE;
    }
    return why_set(why, ERR_INVALID,
                   "expected first, end, an offset, -100 (the last 100 of each "
                   "partition), a duration such as 10m (ago) or a time such as "
                   "2026-11-25T10:00:00Z, got \"%s\"",
                   text);
}

static bool place_is_stable(int64_t place)
{
    return place == PLACE_STABLE_END || place == PLACE_STABLE_RECORDS_END;
}

/* The timestamp that ListOffsets needs for a place. */
static int64_t place_timestamp(int64_t place)
{
    if (place == PLACE_RECORDS_END || place == PLACE_STABLE_RECORDS_END) {
        return RECORDS_END_TIMESTAMP;
    }
    if (place == PLACE_MARKERS_END) {
        return MARKERS_END_TIMESTAMP;
    }
    if (place == PLACE_VIEW_POSITION) {
        return VIEW_POSITION_TIMESTAMP;
    }
    return place == PLACE_STABLE_END ? PLACE_END : place;
}

/* Whether the broker does not know this timestamp of ours. */
static bool place_is_unknown(const struct list_offsets_response *response,
                             int64_t timestamp)
{
    for (int32_t t = 0; t < response->topics_count; t++) {
        for (int32_t p = 0; p < response->topics[t].partitions_count; p++) {
            const struct list_offsets_response_partition *part =
                &response->topics[t].partitions[p];

            if (part->error_code == 0
                    ? part->timestamp != timestamp
                    : part->error_code == ERR_UNSUPPORTED_VERSION) {
                return true;
            }
        }
    }
    return false;
}

/* Puts the partitions that a node leads into a request; gives their number. */
static int32_t place_request(const struct metadata_response_topic *topic,
                             int32_t node, int64_t timestamp_ms,
                             struct list_offsets_request_partition *parts)
{
    int32_t count = 0;

    for (int32_t i = 0; i < topic->partitions_count; i++) {
        if (topic->partitions[i].leader_id == node) {
            list_offsets_request_partition_init(&parts[count]);
            parts[count].partition_index = topic->partitions[i].partition_index;
            parts[count].timestamp = timestamp_ms;
            count++;
        }
    }
    return count;
}

/* Takes the offsets of a topic; its partitions may come in any order. */
static enum err place_answer(struct place_topic *into,
                             const struct list_offsets_response_topic *answer,
                             struct why *why)
{
    const struct metadata_response_topic *topic = into->topic;
    enum err failed = ERR_NONE;

    for (int32_t p = 0; p < answer->partitions_count; p++) {
        const struct list_offsets_response_partition *part =
            &answer->partitions[p];
        enum err err = client_error(part->error_code);

        if (err) {
            failed =
                why_set(why, err, "partition \"%.*s-%" PRId32 "\": %s",
                        STR_ARG(topic->name), part->partition_index,
                        err == ERR_KAFKA_STORAGE_ERROR
                            ? "the broker cannot read its disk, or the store "
                              "of tiered storage; see `tidemark cluster status`"
                            : err_text(err));
            continue;
        }
        into->is_view = part->is_view;
        for (uint32_t n = 0; n < (uint32_t)topic->partitions_count; n++) {
            /* A partition's number is usually its place. */
            uint32_t i = ((uint32_t)part->partition_index + n) %
                         (uint32_t)topic->partitions_count;

            if (topic->partitions[i].partition_index == part->partition_index) {
                into->offsets[i] = part->offset;
                if (into->holdups != NULL) {
                    into->holdups[i] = (struct holdup){
                        .cause = (enum holdup_cause)part->holdup,
                        .behind_ms = part->behind_ms};
                }
                break;
            }
        }
    }
    return failed;
}

/* One search for a time in all partitions of topics. Borrows everything. */
struct place_search {
    struct client *client;
    struct place_topic *topics; /* an offset of -1 is not known yet */
    size_t count;
    int64_t timestamp_ms; /* or one of PLACE_ */
    struct arena *arena;
    struct str group_id; /* for PLACE_VIEW_POSITION; else null */
};

/* Asks one leader for its partitions. */
static enum err place_ask(const struct place_search *search, int32_t node,
                          int64_t timestamp, struct why *why)
{
    struct arena *arena = search->arena;
    struct list_offsets_response response;
    struct list_offsets_request request;
    struct exchange x = {.arena = arena};
    struct map by_name = {0};
    enum err failed = ERR_NONE;
    enum err err =
        client_exchange(search->client, node, &x, API_LIST_OFFSETS, 7, why);

    if (err) {
        return err;
    }
    list_offsets_request_init(&request);
    request.replica_id = -1;
    request.group_id = search->group_id;
    request.isolation_level = place_is_stable(search->timestamp_ms) ? 1 : 0;
    request.topics = arena_array(arena, search->count, sizeof(*request.topics));
    for (size_t i = 0; i < search->count; i++) {
        const struct metadata_response_topic *topic = search->topics[i].topic;
        struct list_offsets_request_topic *asked =
            &request.topics[request.topics_count];

        list_offsets_request_topic_init(asked);
        asked->name = topic->name;
        asked->partitions = arena_array(arena, (size_t)topic->partitions_count,
                                        sizeof(*asked->partitions));
        asked->partitions_count =
            place_request(topic, node, timestamp, asked->partitions);
        request.topics_count += asked->partitions_count > 0;
        (void)map_put(&by_name, topic->name, &search->topics[i]);
    }
    err = EXCHANGE_ASK(list_offsets, &x, &request, &response, why);
    if (!err && timestamp < PLACE_FIRST && str_is_null(search->group_id) &&
        place_is_unknown(&response, timestamp)) {
        map_fini(&by_name);
        return place_ask(
            search, node,
            timestamp == MARKERS_END_TIMESTAMP ? PLACE_FIRST : PLACE_END, why);
    }
    for (int32_t i = 0; !err && i < response.topics_count; i++) {
        struct place_topic *into = map_find(&by_name, response.topics[i].name);
        enum err refused =
            into ? place_answer(into, &response.topics[i], why) : ERR_NONE;

        failed = refused ? refused : failed;
    }
    map_fini(&by_name);
    return err ? err : failed;
}

/* Asks each leader once, and gives the last error. */
static enum err place_ask_leaders(const struct place_search *search,
                                  struct why *why)
{
    struct map asked = {0};
    enum err failed = ERR_NONE;

    for (size_t t = 0; t < search->count; t++) {
        const struct metadata_response_topic *topic = search->topics[t].topic;

        for (int32_t i = 0; i < topic->partitions_count; i++) {
            int32_t node = topic->partitions[i].leader_id;
            struct str key = str_sub((const char *)&node, sizeof(node));

            if (node >= 0 && map_put(&asked, key, &asked) == NULL) {
                enum err err = place_ask(
                    search, node, place_timestamp(search->timestamp_ms), why);

                failed = err ? err : failed;
            }
        }
    }
    map_fini(&asked);
    return failed;
}

/* Updates the leaders in the topics, where the metadata names new ones. */
static void place_follow_leaders(const struct place_search *search)
{
    struct arena arena = {0};
    struct str *names = arena_array(&arena, search->count, sizeof(*names));
    struct metadata_response_topic **now =
        arena_array(&arena, search->count, sizeof(now[0]));
    enum err err;

    for (size_t t = 0; t < search->count; t++) {
        names[t] = search->topics[t].topic->name;
    }
    err = client_topic_many(search->client, names, search->count, &arena, now,
                            NULL);
    for (size_t t = 0; !err && t < search->count; t++) {
        const struct metadata_response_topic *topic = search->topics[t].topic;

        for (int32_t i = 0; now[t] && i < topic->partitions_count; i++) {
            int32_t index = topic->partitions[i].partition_index;

            if (index >= 0 && index < now[t]->partitions_count &&
                now[t]->partitions[index].leader_id >= 0) {
                topic->partitions[i].leader_id =
                    now[t]->partitions[index].leader_id;
            }
        }
    }
    arena_reset(&arena);
}

/* Asks every leader, and waits so long for a failover. */
static enum err place_ask_all(const struct place_search *search,
                              int patience_ms, struct why *why)
{
    int64_t deadline_ms = client_now_ms() + patience_ms;

    for (size_t t = 0; t < search->count; t++) {
        const struct place_topic *it = &search->topics[t];

        for (int32_t i = 0; i < it->topic->partitions_count; i++) {
            it->offsets[i] = -1;
        }
    }
    for (;;) {
        enum err err = place_ask_leaders(search, why);

        if (!client_retry(search->client, err, deadline_ms)) {
            return err;
        }
        place_follow_leaders(search);
    }
}

/* Leaves -1 for partitions whose leader does not answer. */
static enum err place_ask_known(const struct place_search *search,
                                struct why *why)
{
    enum err err = place_ask_all(search, PLACE_KNOWN_MS, why);

    return client_is_failover(search->client, err) ? ERR_NONE : err;
}

enum err place_find_view_positions(struct client *client, struct str group_id,
                                   struct place_topic *views, size_t count,
                                   struct arena *arena, struct why *why)
{
    return place_ask_known(&(struct place_search){client, views, count,
                                                  PLACE_VIEW_POSITION, arena,
                                                  group_id},
                           why);
}

enum err place_find_known_many(struct client *client,
                               struct place_topic *topics, size_t count,
                               int64_t timestamp_ms, struct arena *arena,
                               struct why *why)
{
    return place_ask_known(&(struct place_search){client, topics, count,
                                                  timestamp_ms, arena,
                                                  STR_NULL},
                           why);
}

enum err place_find_once(struct client *client, struct place_topic *topics,
                         size_t count, int64_t timestamp_ms,
                         struct arena *arena, struct why *why)
{
    struct place_search search = {client,       topics, count,
                                  timestamp_ms, arena,  STR_NULL};

    return place_ask_all(&search, -1, why);
}

enum err place_find_known(struct client *client,
                          const struct metadata_response_topic *topic,
                          int64_t timestamp_ms, int64_t *out,
                          struct arena *arena, struct why *why)
{
    return place_find_known_many(
        client, &(struct place_topic){.topic = topic, .offsets = out}, 1,
        timestamp_ms, arena, why);
}

enum err place_find(struct client *client,
                    const struct metadata_response_topic *topic,
                    int64_t timestamp_ms, int64_t *out, struct arena *arena,
                    struct why *why)
{
    struct place_topic one = {.topic = topic, .offsets = out};
    struct place_search search = {client,       &one,  1,
                                  timestamp_ms, arena, STR_NULL};
    bool late = false;
    enum err err = place_ask_all(&search, CLIENT_FAILOVER_MS, why);

    for (int32_t i = 0; i < topic->partitions_count; i++) {
        late = late || out[i] < 0;
    }
    if (!err && late && (timestamp_ms >= 0 || timestamp_ms == PLACE_FIRST)) {
        int64_t *end =
            arena_array(arena, (size_t)topic->partitions_count, sizeof(*end));

        err = place_find(client, topic, PLACE_END, end, arena, why);
        for (int32_t i = 0; !err && i < topic->partitions_count; i++) {
            out[i] = out[i] < 0 ? end[i] : out[i];
        }
    }
    return err;
}

/* Whether no partition has so many offsets: the number is a time. */
static bool place_is_time(const struct metadata_response_topic *topic,
                          int64_t number, const int64_t *end)
{
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        if (number <= end[i]) {
            return false;
        }
    }
    return number >= PLACE_TIME_MIN;
}

/* Refuses an offset outside the log, with the side it is on. */
static enum err place_check(const struct metadata_response_topic *topic,
                            int64_t offset, const int64_t *first,
                            const int64_t *end, struct why *why)
{
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        bool before = offset < first[i];

        if (before || offset > end[i]) {
            return why_set(
                why, ERR_OFFSET_OUT_OF_RANGE,
                "\"%.*s-%" PRId32 "\" has no offset %" PRId64
                ": it is %s, which is %" PRId64
                "; use --from %s, or choose a partition with --partition",
                STR_ARG(topic->name), topic->partitions[i].partition_index,
                offset, before ? "before the first offset" : "beyond the end",
                before ? first[i] : end[i], before ? "first" : "end");
        }
    }
    return ERR_NONE;
}

enum err place_offsets(struct client *client,
                       const struct metadata_response_topic *topic,
                       const struct place *place, bool inside, int64_t *out,
                       struct arena *arena, struct why *why)
{
    size_t count = (size_t)topic->partitions_count;
    int64_t *first = arena_array(arena, count, sizeof(*first));
    int64_t *end = arena_array(arena, count, sizeof(*end));
    enum err err;

    if (place->kind == PLACE_TIME) {
        bool is_stable = place->is_committed && place->number == PLACE_END;

        return place_find(client, topic,
                          is_stable ? PLACE_STABLE_END : place->number, out,
                          arena, why);
    }
    err = place_find(client, topic, PLACE_FIRST, first, arena, why);
    if (!err) {
        err = place_find(client, topic,
                         place->is_committed && place->kind == PLACE_LAST
                             ? PLACE_STABLE_RECORDS_END
                             : PLACE_END,
                         end, arena, why);
    }
    if (err) {
        return err;
    }
    if (place->kind == PLACE_OFFSET &&
        place_is_time(topic, place->number, end)) {
        return place_find(client, topic, place->number, out, arena, why);
    }
    for (size_t i = 0; i < count; i++) {
        out[i] = place->kind == PLACE_OFFSET
                     ? place->number
                     : MAX(first[i], end[i] - place->number);
    }
    return inside && place->kind == PLACE_OFFSET
               ? place_check(topic, place->number, first, end, why)
               : ERR_NONE;
}
