/* group_state.c - see group_state.h.
 *
 * The coordinator tells of the members, then of the committed offsets; the
 * leaders tell the ends of the partitions, topic by topic. */
#include "client/group_state.h"

#include "base/map.h"
#include "client/client_topic.h"
#include "client/place.h"
#include "wire/consumer_protocol.h"
#include "wire/offset_fetch.h"
#include <stdlib.h>

struct group_found {
    struct group_partition partition;
    struct group_found *next;
};

/* An entry of struct group_topics. */
struct group_topic {
    struct metadata_response_topic *topic; /* NULL: it is gone */
    int64_t *ends;                         /* by partition; NULL: not asked */
    int64_t *firsts;
};

/* Partitions as they are found. */
struct group_finds {
    struct arena *arena; /* borrowed */
    struct group_topics *topics;
    struct map places; /* "INDEX TOPIC" -> struct group_found */
    struct group_found *newest;
    size_t count;
};

int64_t group_partition_lag(const struct group_partition *partition)
{
    int64_t next =
        partition->committed >= 0 ? partition->committed : partition->first;

    return next < 0 || partition->end < 0 ? -1 : MAX(partition->end - next, 0);
}

int64_t group_state_lag(const struct group_state *state)
{
    int64_t lag = 0;

    for (size_t i = 0; i < state->partitions_count; i++) {
        const struct group_partition *part = &state->partitions[i];
        int64_t records = group_partition_lag(part);

        if (part->is_gone) {
            continue;
        }
        if (records < 0) {
            return -1;
        }
        lag += records;
    }
    return state->partitions_count == 0 ? -1 : lag;
}

void group_topics_fini(struct group_topics *topics)
{
    map_fini(&topics->by_name);
    arena_reset(&topics->arena);
}

/* The partition, new or found before. */
static struct group_partition *group_find(struct group_finds *finds,
                                          struct str topic, int32_t index)
{
    struct str key =
        arena_printf(finds->arena, "%d %.*s", (int)index, STR_ARG(topic));
    struct group_found *found = map_find(&finds->places, key);

    if (found == NULL) {
        found = ARENA_NEW(finds->arena, struct group_found);
        *found = (struct group_found){.partition = {.topic = topic,
                                                    .index = index,
                                                    .committed = -1,
                                                    .first = -1,
                                                    .end = -1},
                                      .next = finds->newest};
        (void)map_put(&finds->places, key, found);
        finds->newest = found;
        finds->count++;
    }
    return &found->partition;
}

static enum err group_ask_members(struct client *client, int32_t node,
                                  struct str name, struct arena *arena,
                                  struct group_state *out, struct why *why)
{
    struct describe_groups_request request;
    struct describe_groups_response response;
    struct exchange x = {.arena = arena};
    enum err err =
        client_exchange(client, node, &x, API_DESCRIBE_GROUPS, 5, why);

    if (!err) {
        describe_groups_request_init(&request);
        request.groups = &name;
        request.groups_count = 1;
        request.include_rebalance_reason = true;
        err = EXCHANGE_ASK(describe_groups, &x, &request, &response, why);
    }
    if (!err && response.groups_count != 1) {
        err = why_set(why, ERR_MALFORMED,
                      "the broker does not tell of the one group it was asked "
                      "for");
    }
    if (!err) {
        out->group = response.groups; /* the arena's */
        err = client_error(response.groups->error_code);
        if (err) {
            err = why_set(why, err, "group \"%.*s\": %s", STR_ARG(name),
                          err_text(err));
        }
    }
    return err;
}

/* Other kinds of groups than consumers have assignments in words of their own.
 */
static void group_take_assignment(
    struct group_finds *finds,
    const struct describe_groups_response_described_group_member *member)
{
    struct consumer_protocol_assignment assignment;
    struct reader r;

    reader_init(&r, member->member_assignment.ptr,
                member->member_assignment.len);
    (void)reader_i16(&r); /* the version */
    consumer_protocol_assignment_init(&assignment);
    consumer_protocol_assignment_decode(&r, finds->arena, 0, &assignment);
    for (int32_t i = 0; !r.failed && i < assignment.assigned_partitions_count;
         i++) {
        const struct consumer_protocol_assignment_topic_partition *topic =
            &assignment.assigned_partitions[i];

        for (int32_t j = 0; j < topic->partitions_count; j++) {
            group_find(finds, topic->topic, topic->partitions[j])->member =
                member;
        }
    }
}

static enum err group_ask_offsets(struct client *client, int32_t node,
                                  struct str name, struct group_finds *finds,
                                  struct why *why)
{
    struct offset_fetch_request request;
    struct offset_fetch_response response;
    struct exchange x = {.arena = finds->arena};
    enum err err = client_exchange(client, node, &x, API_OFFSET_FETCH, 7, why);

    if (!err) {
        offset_fetch_request_init(&request);
        request.group_id = name;
        request.topics_count = -1; /* all */
        err = EXCHANGE_ASK(offset_fetch, &x, &request, &response, why);
    }
    if (!err && response.error_code != 0) {
        err = client_error(response.error_code);
        err = why_set(why, err, "offsets of group \"%.*s\": %s", STR_ARG(name),
                      err_text(err));
    }
    for (int32_t i = 0; !err && i < response.topics_count; i++) {
        const struct offset_fetch_response_topic *topic = &response.topics[i];

        for (int32_t j = 0; j < topic->partitions_count; j++) {
            group_find(finds, topic->name, topic->partitions[j].partition_index)
                ->committed = topic->partitions[j].committed_offset;
        }
    }
    return err;
}

static int group_compare(const void *a, const void *b)
{
    const struct group_partition *x = a;
    const struct group_partition *y = b;
    int order = str_cmp(x->topic, y->topic);

    if (order != 0) {
        return order;
    }
    return x->index < y->index ? -1 : x->index > y->index;
}

static enum err group_find_topic(struct client *client,
                                 struct group_topics *topics, struct str name,
                                 struct group_topic **out, struct why *why)
{
    struct metadata_response_topic *topic = NULL;
    enum err err;

    *out = map_find(&topics->by_name, name);
    if (*out != NULL) {
        return ERR_NONE;
    }
    err = client_topic_for(client, name, false, CLIENT_NO_LEADERS,
                           &topics->arena, &topic, why);
    if (err && err != ERR_UNKNOWN_TOPIC_OR_PARTITION) {
        return err;
    }
    *out = ARENA_NEW(&topics->arena, struct group_topic);
    (*out)->topic = err ? NULL : topic;
    (void)map_put(&topics->by_name, name, *out);
    return ERR_NONE;
}

/* Fills *offsets, unless that is done. place: PLACE_FIRST or PLACE_END. */
static enum err group_ask_place(struct client *client, struct arena *arena,
                                const struct metadata_response_topic *topic,
                                int64_t place, int64_t **offsets,
                                struct why *why)
{
    int64_t *found;
    enum err err;

    if (*offsets != NULL) {
        return ERR_NONE;
    }
    found = arena_array(arena, (size_t)topic->partitions_count, sizeof(*found));
    err = place_find_known(client, topic, place, found, arena, why);
    *offsets = err ? NULL : found;
    return err;
}

static enum err group_ask_range(struct client *client,
                                struct group_topics *topics,
                                struct group_partition *part, struct why *why)
{
    struct group_topic *of;
    enum err err = group_find_topic(client, topics, part->topic, &of, why);

    /* The index is also the partition's place: see client_topic(). */
    if (err || of->topic == NULL || part->index < 0 ||
        part->index >= of->topic->partitions_count) {
        part->is_gone = true;
        return err;
    }
    err = group_ask_place(client, &topics->arena, of->topic, PLACE_END,
                          &of->ends, why);
    part->end = err ? -1 : of->ends[part->index];
    if (part->end >= 0 && part->committed < 0) {
        err = group_ask_place(client, &topics->arena, of->topic, PLACE_FIRST,
                              &of->firsts, why);
        part->first = err ? -1 : of->firsts[part->index];
    }
    return err;
}

/* Sorts the partitions and asks for their ends. */
static enum err group_complete(struct client *client,
                               const struct group_finds *finds,
                               struct group_state *out, struct why *why)
{
    enum err err = ERR_NONE;
    size_t end = finds->count;

    out->partitions_count = finds->count;
    out->partitions =
        arena_array(finds->arena, finds->count, sizeof(*out->partitions));
    for (const struct group_found *found = finds->newest; found != NULL;
         found = found->next) {
        out->partitions[--end] = found->partition;
    }
    if (finds->count > 0) {
        qsort(out->partitions, finds->count, sizeof(*out->partitions),
              group_compare);
    }
    for (size_t i = 0; !err && i < finds->count; i++) {
        err = group_ask_range(client, finds->topics, &out->partitions[i], why);
    }
    return err;
}

static enum err group_ask_once(struct client *client, struct str group,
                               struct group_topics *topics, struct arena *arena,
                               struct group_state *out, struct why *why)
{
    struct group_finds finds = {.arena = arena, .topics = topics};
    int32_t node;
    enum err err = client_coordinator(client, group, &node, why);

    if (!err) {
        err = group_ask_members(client, node, group, arena, out, why);
    }
    if (!err) {
        err = group_ask_offsets(client, node, group, &finds, why);
    }
    if (!err && finds.count == 0 &&
        str_eq(out->group->group_state, STR_LIT("Dead"))) {
        err = ERR_GROUP_ID_NOT_FOUND;
    }
    if (!err && str_eq(out->group->protocol_type, STR_LIT("consumer"))) {
        for (int32_t i = 0; i < out->group->members_count; i++) {
            group_take_assignment(&finds, &out->group->members[i]);
        }
    }
    if (!err) {
        err = group_complete(client, &finds, out, why);
    }
    map_fini(&finds.places);
    return err;
}

enum err group_state_ask(struct client *client, struct str group,
                         struct group_topics *topics, struct arena *arena,
                         struct group_state *out, struct why *why)
{
    static const struct client_topics none = {.count = 0};
    int64_t deadline_ms = client_now_ms() + CLIENT_FAILOVER_MS;
    struct metadata_response brokers;
    enum err err = client_metadata(client, &none, arena, &brokers, why);

    if (err) {
        return err;
    }
    do {
        err = group_ask_once(client, group, topics, arena, out, why);
    } while (client_retry(client, err, deadline_ms));
    return err;
}
