/* group_state.c - see group_state.h.
 *
 * The coordinator tells of the members, then of the committed offsets; the
 * leaders tell the ends of the partitions. Each of these steps is one request
 * to a broker, however many groups and topics there are. */
#include "tools/client/group_state.h"

#include "base/map.h"
#include "tools/client/client_topic.h"
#include "tools/client/group_convert.h"
#include "tools/client/place.h"
#include "wire/consumer_protocol.h"
#include "wire/offset_fetch.h"
#include <stdlib.h>

/* The first version of OffsetFetch that takes many groups: KIP-709. */
enum { GROUP_FETCH_MANY_VERSION = 8 };

struct group_found {
    struct group_partition partition;
    struct group_found *next;
};

/* The partitions of a group as they are found. */
struct group_finds {
    struct arena *arena; /* borrowed */
    struct group_query *query;
    bool has_offsets;  /* the coordinator has answered for them */
    struct map places; /* "INDEX TOPIC" -> struct group_found */
    struct group_found *newest;
    size_t count;
};

/* Groups that are asked for together. Borrows everything but by_name. */
struct group_batch {
    struct client *client;
    struct arena *arena;
    struct group_topics *topics; /* NULL: asks only `node` */
    int32_t node;                /* the coordinator */
    bool skips_members;
    bool requires_stable;
    struct group_finds *groups;
    size_t count;
    struct map by_name; /* of the groups; Kafka answers in any order */
};

int64_t group_partition_lag(const struct group_partition *partition)
{
    int64_t next =
        partition->committed >= 0 ? partition->committed : partition->first;

    return next < 0 || partition->end < 0
               ? -1
               : MAX(partition->records_end - MAX(next, partition->position),
                     0);
}

int64_t group_state_lag(const struct described_group *state)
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
    map_fini(&topics->ends);
    map_fini(&topics->firsts);
    map_fini(&topics->records_ends);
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

/* Takes the broker's code as the error of the group, unless it has one.
 * what: the start of the message. */
static void group_take_error(struct group_query *query, int16_t code,
                             const char *what, struct why *why)
{
    enum err err = client_error(code);

    if (err && !query->err) {
        query->err =
            why_set(why, err, "%s \"%.*s\": %s%s", what, STR_ARG(query->name),
                    err_text(err), client_remedy(err));
    }
}

static enum err group_ask_members(struct group_batch *batch, struct why *why)
{
    struct describe_groups_request request;
    struct describe_groups_response response;
    struct exchange x = {.arena = batch->arena};
    enum err err = client_exchange(batch->client, batch->node, &x,
                                   API_DESCRIBE_GROUPS, 5, why);

    if (err) {
        return err;
    }
    describe_groups_request_init(&request);
    request.groups =
        arena_array(batch->arena, batch->count, sizeof(*request.groups));
    for (size_t i = 0; i < batch->count; i++) {
        request.groups[request.groups_count++] = batch->groups[i].query->name;
    }
    request.include_rebalance_reason = true;
    err = EXCHANGE_ASK(describe_groups, &x, &request, &response, why);
    for (int32_t i = 0; !err && i < response.groups_count; i++) {
        struct group_finds *finds =
            map_find(&batch->by_name, response.groups[i].group_id);

        if (finds != NULL) {
            finds->query->state.group = &response.groups[i]; /* the arena's */
            group_take_error(finds->query, response.groups[i].error_code,
                             "group", why);
        }
    }
    return err;
}

static void group_take_consumer(
    struct group_batch *batch,
    const struct consumer_group_describe_response_described_group *group,
    struct why *why)
{
    struct group_finds *finds = map_find(&batch->by_name, group->group_id);

    if (finds == NULL || finds->query->state.group == NULL ||
        client_error(group->error_code) == ERR_GROUP_ID_NOT_FOUND) {
        return;
    }
    group_take_error(finds->query, group->error_code, "group", why);
    finds->query->state.consumer = group;
    group_convert(group, batch->arena, finds->query->state.group);
}

/* DescribeGroups calls a consumer group of KIP-848 "Dead". */
static enum err group_ask_consumers(struct group_batch *batch, struct why *why)
{
    struct consumer_group_describe_request request = {
        .group_ids =
            arena_array(batch->arena, batch->count, sizeof(struct str)),
        .include_details = true};
    struct consumer_group_describe_response response;
    struct exchange x = {.arena = batch->arena};
    enum err err;

    for (size_t i = 0; i < batch->count; i++) {
        const struct group_query *query = batch->groups[i].query;

        if (!query->err && query->state.group != NULL &&
            str_eq(query->state.group->group_state, STR_LIT("Dead"))) {
            request.group_ids[request.group_ids_count++] = query->name;
        }
    }
    if (request.group_ids_count == 0) {
        return ERR_NONE;
    }
    err = client_exchange(batch->client, batch->node, &x,
                          API_CONSUMER_GROUP_DESCRIBE, 1, why);
    if (err) { /* an older broker has no such groups */
        return err == ERR_UNSUPPORTED ? ERR_NONE : err;
    }
    err = EXCHANGE_ASK(consumer_group_describe, &x, &request, &response, why);
    for (int32_t i = 0; !err && i < response.groups_count; i++) {
        group_take_consumer(batch, &response.groups[i], why);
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

static void group_take_target(struct group_finds *finds, int32_t member)
{
    const struct described_group *state = &finds->query->state;
    const struct consumer_group_describe_response_assignment *target =
        &state->consumer->members[member].target_assignment;

    for (int32_t i = 0; i < target->topic_partitions_count; i++) {
        const struct consumer_group_describe_response_topic_partitions *topic =
            &target->topic_partitions[i];

        for (int32_t j = 0; j < topic->partitions_count; j++) {
            group_find(finds, topic->topic_name, topic->partitions[j])->target =
                &state->group->members[member];
        }
    }
}

/* The two forms of OffsetFetch have different types for a partition. */
#define GROUP_TAKE_OFFSET(finds, topic, from)                                  \
    do {                                                                       \
        struct group_partition *to =                                           \
            group_find(finds, topic, (from).partition_index);                  \
        to->committed = (from).committed_offset;                               \
        to->metadata = (from).metadata;                                        \
        to->leader_epoch = (from).committed_leader_epoch;                      \
        to->err = client_error((from).error_code);                             \
    } while (0)

/* Runs an OffsetFetch of a version that takes one group. */
static enum err group_fetch_one(struct exchange *x, struct group_finds *finds,
                                bool requires_stable, struct why *why)
{
    struct offset_fetch_request request;
    struct offset_fetch_response response;
    enum err err;

    offset_fetch_request_init(&request);
    request.require_stable = requires_stable;
    request.group_id = finds->query->name;
    request.topics_count = -1; /* all */
    err = EXCHANGE_ASK(offset_fetch, x, &request, &response, why);
    if (err) {
        return err;
    }
    finds->has_offsets = true;
    group_take_error(finds->query, response.error_code, "offsets of group",
                     why);
    for (int32_t i = 0; i < response.topics_count; i++) {
        const struct offset_fetch_response_topic *topic = &response.topics[i];

        for (int32_t j = 0; j < topic->partitions_count; j++) {
            GROUP_TAKE_OFFSET(finds, topic->name, topic->partitions[j]);
        }
    }
    return ERR_NONE;
}

static void group_take_offsets(struct group_finds *finds,
                               const struct offset_fetch_response_group *group,
                               struct why *why)
{
    finds->has_offsets = true;
    group_take_error(finds->query, group->error_code, "offsets of group", why);
    for (int32_t i = 0; i < group->topics_count; i++) {
        const struct offset_fetch_response_topics *topic = &group->topics[i];

        for (int32_t j = 0; j < topic->partitions_count; j++) {
            GROUP_TAKE_OFFSET(finds, topic->name, topic->partitions[j]);
        }
    }
}

/* Runs an OffsetFetch for all groups. */
static enum err group_fetch_all(struct exchange *x, struct group_batch *batch,
                                struct why *why)
{
    struct offset_fetch_request request;
    struct offset_fetch_response response;
    enum err err;

    offset_fetch_request_init(&request);
    request.require_stable = batch->requires_stable;
    request.groups_count = (int32_t)batch->count;
    request.groups =
        arena_array(batch->arena, batch->count, sizeof(*request.groups));
    for (size_t i = 0; i < batch->count; i++) {
        offset_fetch_request_group_init(&request.groups[i]);
        request.groups[i].group_id = batch->groups[i].query->name;
        request.groups[i].topics_count = -1; /* all */
    }
    err = EXCHANGE_ASK(offset_fetch, x, &request, &response, why);
    for (int32_t i = 0; !err && i < response.groups_count; i++) {
        struct group_finds *finds =
            map_find(&batch->by_name, response.groups[i].group_id);

        if (finds != NULL) {
            group_take_offsets(finds, &response.groups[i], why);
        }
    }
    return err;
}

static enum err group_ask_offsets(struct group_batch *batch, struct why *why)
{
    enum err err = ERR_NONE;

    for (size_t i = 0; !err && i < batch->count; i++) {
        struct exchange x = {.arena = batch->arena};

        err = client_exchange(batch->client, batch->node, &x, API_OFFSET_FETCH,
                              GROUP_FETCH_MANY_VERSION, why);
        if (!err && x.version == GROUP_FETCH_MANY_VERSION) {
            return group_fetch_all(&x, batch, why);
        }
        err = err ? err
                  : group_fetch_one(&x, &batch->groups[i],
                                    batch->requires_stable, why);
    }
    return err;
}

int group_partition_compare(const void *a, const void *b)
{
    const struct group_partition *x = a;
    const struct group_partition *y = b;
    int order = str_cmp(x->topic, y->topic);

    if (order != 0) {
        return order;
    }
    return x->index < y->index ? -1 : x->index > y->index;
}

/* Puts the found partitions into the state. */
static void group_list_found(struct group_finds *finds)
{
    struct described_group *state = &finds->query->state;

    state->partitions_count = 0;
    state->partitions =
        arena_array(finds->arena, finds->count, sizeof(*state->partitions));
    for (const struct group_found *found = finds->newest; found != NULL;
         found = found->next) {
        state->partitions[state->partitions_count++] = found->partition;
    }
    if (finds->count > 0) {
        qsort(state->partitions, finds->count, sizeof(*state->partitions),
              group_partition_compare);
    }
}

/* Adds the assigned partitions to the committed ones, and puts all of them
 * into the state. A group with an error gets no partitions. */
static void group_complete(struct group_finds *finds, bool has_members,
                           struct why *why)
{
    struct group_query *query = finds->query;
    struct described_group *state = &query->state;

    if (query->err) {
        return;
    }
    if ((has_members && state->group == NULL) || !finds->has_offsets) {
        query->err = why_set(why, ERR_MALFORMED,
                             "the broker's answer leaves out group \"%.*s\"",
                             STR_ARG(query->name));
        return;
    }
    if (has_members && finds->count == 0 &&
        str_eq(state->group->group_state, STR_LIT("Dead"))) {
        query->err = ERR_GROUP_ID_NOT_FOUND;
        return;
    }
    if (has_members &&
        str_eq(state->group->protocol_type, STR_LIT("consumer"))) {
        for (int32_t i = 0; i < state->group->members_count; i++) {
            group_take_assignment(finds, &state->group->members[i]);
            if (state->consumer != NULL) {
                group_take_target(finds, i);
            }
        }
    }
    group_list_found(finds);
}

/* Whether the partition's lag depends on the offset at this place. */
static bool group_needs(const struct group_partition *part, int64_t place)
{
    if (place == PLACE_RECORDS_END) {
        return group_partition_lag(part) > 0;
    }
    return place == PLACE_END || part->committed < 0;
}

/* The names of the topics in the batch whose offsets at this place are needed,
 * and which `known` does not have, each once. */
static size_t group_new_topics(const struct group_batch *batch,
                               const struct map *known, int64_t place,
                               struct str **out)
{
    struct map seen = {0};
    struct str name;
    size_t count = 0;
    void *value;

    for (size_t g = 0; g < batch->count; g++) {
        struct described_group *state = &batch->groups[g].query->state;

        for (size_t i = 0; i < state->partitions_count; i++) {
            struct group_partition *part = &state->partitions[i];

            if (group_needs(part, place) &&
                map_find(known, part->topic) == NULL) {
                (void)map_put(&seen, part->topic, &part->topic);
            }
        }
    }
    *out = arena_array(batch->arena, map_count(&seen), sizeof(**out));
    for (size_t at = 0; map_next(&seen, &at, &name, &value);) {
        (*out)[count++] = *(struct str *)value;
    }
    map_fini(&seen);
    return count;
}

static struct place_topic
group_new_place(const struct metadata_response_topic *topic,
                struct arena *arena)
{
    return (struct place_topic){
        .topic = topic,
        .offsets = arena_array(arena, (size_t)topic->partitions_count,
                               sizeof(int64_t))};
}

/* Adds the topics that the batch needs to `known`, with their offsets at this
 * place, which is one of those that group_needs() knows, or PLACE_FIRST. */
static enum err group_ask_place(struct group_batch *batch, int64_t place,
                                struct map *known, struct why *why)
{
    static struct place_topic gone;
    struct arena *kept = &batch->topics->arena;
    struct str *names;
    size_t count = group_new_topics(batch, known, place, &names);
    struct metadata_response_topic **topics =
        arena_array(batch->arena, count, sizeof(topics[0]));
    struct place_topic *places = arena_array(kept, count, sizeof(*places));
    size_t found = 0;
    enum err err = count == 0 ? ERR_NONE
                              : client_topic_many(batch->client, names, count,
                                                  kept, topics, why);

    for (size_t i = 0; !err && i < count; i++) {
        if (topics[i] != NULL) {
            places[found++] = group_new_place(topics[i], kept);
        }
    }
    if (!err) {
        err = place_find_known_many(batch->client, places, found, place,
                                    batch->arena, why);
    }
    for (size_t i = 0; !err && i < count; i++) {
        (void)map_put(known, names[i], topics[i] == NULL ? &gone : places++);
    }
    return err;
}

/* The partition's offset in `known`; NULL: the partition does not exist. */
static const int64_t *group_offset(const struct map *known,
                                   const struct group_partition *part)
{
    const struct place_topic *of = map_find(known, part->topic);

    /* The index is also the partition's place: see client_topic(). */
    return of->topic == NULL || part->index < 0 ||
                   part->index >= of->topic->partitions_count
               ? NULL
               : &of->offsets[part->index];
}

/* Members subscribe to whole topics. So this adds the other partitions of each
 * topic in which a group of members has committed. */
static void group_add_uncommitted(const struct group_topics *topics,
                                  struct group_finds *finds)
{
    const struct described_group *state = &finds->query->state;
    struct str last = STR_NULL;

    if (state->partitions_count == 0 ||
        (state->consumer == NULL &&
         !str_eq(state->group->protocol_type, STR_LIT("consumer")))) {
        return;
    }
    for (size_t i = 0; i < state->partitions_count; i++) {
        const struct group_partition *part = &state->partitions[i];
        const struct place_topic *of = map_find(&topics->ends, part->topic);

        if (part->committed < 0 || of->topic == NULL ||
            str_eq(part->topic, last)) {
            continue;
        }
        last = part->topic;
        for (int32_t p = 0; p < of->topic->partitions_count; p++) {
            (void)group_find(finds, last, p);
        }
    }
    if (finds->count > state->partitions_count) {
        group_list_found(finds);
    }
}

static void group_take_ranges(const struct group_topics *topics,
                              struct described_group *state)
{
    for (size_t i = 0; i < state->partitions_count; i++) {
        struct group_partition *part = &state->partitions[i];
        const int64_t *end = group_offset(&topics->ends, part);
        const int64_t *first =
            part->committed < 0 ? group_offset(&topics->firsts, part) : NULL;

        part->is_gone = end == NULL;
        part->end = end == NULL ? -1 : *end;
        part->first = first == NULL || part->end < 0 ? -1 : *first;
        part->records_end = part->end;
        part->position = -1;
    }
}

static void group_take_records_ends(const struct group_topics *topics,
                                    struct described_group *state)
{
    for (size_t i = 0; i < state->partitions_count; i++) {
        struct group_partition *part = &state->partitions[i];
        const int64_t *end = group_needs(part, PLACE_RECORDS_END)
                                 ? group_offset(&topics->records_ends, part)
                                 : NULL;

        if (end != NULL && *end >= 0) {
            part->records_end = MIN(part->end, *end);
        }
    }
}

/* Asks how far the leaders have skipped in the views in which the group is
 * behind. In a share group, finished records count as skipped. */
static enum err group_ask_positions(struct group_batch *batch,
                                    struct group_query *query, struct why *why)
{
    struct described_group *state = &query->state;
    bool is_share = state->consumer != NULL && state->consumer->is_share;
    struct place_topic *views = NULL;
    struct map known = {0};
    enum err err = ERR_NONE;

    for (size_t i = 0; i < state->partitions_count; i++) {
        struct str name = state->partitions[i].topic;
        const struct place_topic *of =
            map_find(&batch->topics->records_ends, name);

        if (of == NULL || of->topic == NULL || !(of->is_view || is_share) ||
            map_find(&known, name) != NULL ||
            group_partition_lag(&state->partitions[i]) <= 0) {
            continue;
        }
        if (views == NULL) {
            views = arena_array(batch->arena, state->partitions_count,
                                sizeof(*views));
        }
        views[map_count(&known)] = group_new_place(of->topic, batch->arena);
        (void)map_put(&known, name, &views[map_count(&known)]);
    }
    if (views != NULL) {
        err = place_find_view_positions(batch->client, query->name, views,
                                        map_count(&known), batch->arena, why);
    }
    for (size_t i = 0; !err && i < state->partitions_count; i++) {
        struct group_partition *part = &state->partitions[i];
        const int64_t *position = map_find(&known, part->topic) == NULL
                                      ? NULL
                                      : group_offset(&known, part);

        part->position = position == NULL ? -1 : *position;
    }
    map_fini(&known);
    return err;
}

/* The result is the error that concerns all groups. */
static enum err group_ask_batch(struct group_batch *batch, struct why *why)
{
    struct group_topics *topics = batch->topics;
    enum err err =
        topics == NULL
            ? ERR_NONE
            : client_coordinator(batch->client, batch->groups[0].query->name,
                                 &batch->node, why);

    err = err || batch->skips_members ? err : group_ask_members(batch, why);
    err = err ? err : group_ask_consumers(batch, why);
    err = err ? err : group_ask_offsets(batch, why);
    for (size_t i = 0; !err && i < batch->count; i++) {
        group_complete(&batch->groups[i], !batch->skips_members, why);
    }
    if (topics == NULL) {
        return err;
    }
    err = err ? err : group_ask_place(batch, PLACE_END, &topics->ends, why);
    for (size_t i = 0; !err && i < batch->count; i++) {
        group_add_uncommitted(topics, &batch->groups[i]);
    }
    err = err ? err : group_ask_place(batch, PLACE_FIRST, &topics->firsts, why);
    for (size_t i = 0; !err && i < batch->count; i++) {
        group_take_ranges(topics, &batch->groups[i].query->state);
    }
    err = err ? err
              : group_ask_place(batch, PLACE_RECORDS_END, &topics->records_ends,
                                why);
    for (size_t i = 0; !err && i < batch->count; i++) {
        group_take_records_ends(topics, &batch->groups[i].query->state);
        err = group_ask_positions(batch, batch->groups[i].query, why);
    }
    return err;
}

/* why: tells of the last error. */
static void group_ask_once(struct group_batch batch,
                           struct group_query *queries, size_t count,
                           struct arena *arena, struct why *why)
{
    enum err err;

    batch.arena = arena;
    batch.groups = arena_array(arena, count, sizeof(*batch.groups));
    batch.count = count;
    for (size_t i = 0; i < count; i++) {
        queries[i] = (struct group_query){.name = queries[i].name};
        batch.groups[i] =
            (struct group_finds){.arena = arena, .query = &queries[i]};
        (void)map_put(&batch.by_name, queries[i].name, &batch.groups[i]);
    }
    err = count == 0 ? ERR_NONE : group_ask_batch(&batch, why);
    for (size_t i = 0; i < count; i++) {
        queries[i].err = err ? err : queries[i].err;
        map_fini(&batch.groups[i].places);
    }
    map_fini(&batch.by_name);
}

void group_state_ask_many(struct client *client, struct group_query *queries,
                          size_t count, struct group_topics *topics,
                          struct arena *arena)
{
    group_ask_once((struct group_batch){.client = client, .topics = topics},
                   queries, count, arena, NULL);
}

enum err group_state_ask(struct client *client, struct str group,
                         struct group_topics *topics, struct arena *arena,
                         struct described_group *out, struct why *why)
{
    static const struct client_topics none = {.count = 0};
    int64_t deadline_ms = client_now_ms() + CLIENT_FAILOVER_MS;
    struct group_query query = {.name = group};
    struct metadata_response brokers;
    enum err err = client_metadata(client, &none, arena, &brokers, why);

    if (err) {
        return err;
    }
    do {
        group_ask_once((struct group_batch){.client = client, .topics = topics},
                       &query, 1, arena, why);
    } while (client_retry(client, query.err, deadline_ms));
    *out = query.state;
    return query.err;
}

void group_state_ask_node(struct client *client, int32_t node, bool is_thorough,
                          struct group_query *queries, size_t count,
                          struct arena *arena)
{
    group_ask_once((struct group_batch){.client = client,
                                        .node = node,
                                        .skips_members = !is_thorough,
                                        .requires_stable = is_thorough},
                   queries, count, arena, NULL);
}

enum err group_state_list(struct client *client, int32_t node,
                          struct arena *arena, struct list_groups_response *out,
                          struct why *why)
{
    struct list_groups_request request;
    struct exchange x = {.arena = arena};
    enum err err = client_exchange(client, node, &x, API_LIST_GROUPS, 5, why);

    list_groups_request_init(&request);
    err = err ? err : EXCHANGE_ASK(list_groups, &x, &request, out, why);
    if (!err && out->error_code != 0) {
        err = client_error(out->error_code);
        err = why_set(why, err, "broker %d does not list its groups: %s",
                      (int)node, err_text(err));
    }
    return err;
}
