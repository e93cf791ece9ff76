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

/* Partitions as they are found. */
struct group_finds {
    struct arena *arena; /* borrowed */
    struct map places;   /* "INDEX TOPIC" -> struct group_found */
    struct group_found *newest;
    size_t count;
};

int64_t group_partition_lag(const struct group_partition *partition)
{
    if (partition->committed < 0 || partition->end < 0) {
        return -1;
    }
    return MAX(partition->end - partition->committed, 0);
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

/* The ends of partitions of one topic, which follow each other. */
static enum err group_ask_ends(struct client *client,
                               struct group_partition *partitions, size_t count,
                               struct arena *arena, struct why *why)
{
    struct metadata_response_topic *topic;
    int64_t *ends;
    enum err err = client_topic_for(client, partitions[0].topic, false,
                                    CLIENT_NO_LEADERS, arena, &topic, why);

    if (err) {
        return err == ERR_UNKNOWN_TOPIC_OR_PARTITION ? ERR_NONE : err;
    }
    ends = arena_array(arena, (size_t)topic->partitions_count, sizeof(*ends));
    err = place_find_known(client, topic, PLACE_END, ends, arena, why);
    for (size_t i = 0; !err && i < count; i++) {
        int32_t index =
            partitions[i].index; /* also the place: client_topic() */

        if (index >= 0 && index < topic->partitions_count) {
            partitions[i].end = ends[index];
        }
    }
    return err;
}

/* Sorts the partitions and asks for the ends of each topic. */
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
    for (size_t at = 0; !err && at < finds->count; at = end) {
        for (end = at + 1;
             end < finds->count &&
             str_eq(out->partitions[at].topic, out->partitions[end].topic);
             end++) {
        }
        err = group_ask_ends(client, out->partitions + at, end - at,
                             finds->arena, why);
    }
    return err;
}

static enum err group_ask_once(struct client *client, struct str group,
                               struct arena *arena, struct group_state *out,
                               struct why *why)
{
    struct group_finds finds = {.arena = arena};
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
                         struct arena *arena, struct group_state *out,
                         struct why *why)
{
    static const struct client_topics none = {.count = 0};
    int64_t deadline_ms = client_now_ms() + CLIENT_FAILOVER_MS;
    struct metadata_response brokers;
    enum err err = client_metadata(client, &none, arena, &brokers, why);

    if (err) {
        return err;
    }
    do {
        err = group_ask_once(client, group, arena, out, why);
    } while (client_retry(client, err, deadline_ms));
    return err;
}
