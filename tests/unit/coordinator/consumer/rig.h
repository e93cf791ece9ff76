/* rig.h - the surroundings of a consumer group in tests: topics, rights, a
 * plugin's name and a disk.
 *
 * The topics are "a" to "d", and the users "0" and "1". An expression matches
 * the topics whose letters it has. */
#ifndef UNIT_CONSUMER_RIG_H
#define UNIT_CONSUMER_RIG_H

#include "base/mem.h"
#include "base/must.h"
#include "coordinator/consumer/consumer_classic_core.h"
#include "coordinator/consumer/consumer_describe_core.h"
#include "coordinator/consumer/consumer_heartbeat_core.h"
#include "coordinator/consumer/consumer_offsets_core.h"
#include "coordinator/consumer/consumer_plan_core.h"
#include "coordinator/consumer/consumer_store_core.h"
#include "coordinator/consumer/embedded_core.h"

#include <stdio.h>

enum {
    RIG_TOPICS = 4,
    RIG_USERS = 2,
    RIG_WIDTH = 8, /* a set of partitions has so many bits for each topic */
    RIG_STORED_MAX = 256,
};

struct rig {
    struct consumer_context context;
    int32_t counts[RIG_TOPICS]; /* 0: the topic does not exist */
    uint8_t incarnations[RIG_TOPICS];
    unsigned denied[RIG_USERS]; /* a bit for each topic */
    struct consumer_plugin plugin;
    long lookups; /* of topics and rights */
    struct consumer_delta disk;
    struct consumer_record stored[RIG_STORED_MAX];
    struct arena arena; /* lives as long as the rig */
};

static inline struct str rig_name(int topic)
{
    return str_sub(&"abcd"[topic], 1);
}

/* Ids sort the other way than names. */
static inline struct uuid rig_id(const struct rig *rig, int topic)
{
    return (struct uuid){
        {(uint8_t)(RIG_TOPICS - topic), rig->incarnations[topic]}};
}

static inline int rig_topic_of(struct uuid id)
{
    return RIG_TOPICS - id.bytes[0];
}

static inline uint32_t rig_bit(int topic, int32_t index)
{
    return UINT32_C(1) << (topic * RIG_WIDTH + index);
}

static inline bool rig_find_topic(const struct consumer_context *context,
                                  struct str name, struct consumer_topic *out)
{
    struct rig *rig = container_of(context, struct rig, context);
    int topic = name.len == 1 ? name.ptr[0] - 'a' : -1;

    rig->lookups++;
    if (topic < 0 || topic >= RIG_TOPICS || rig->counts[topic] == 0) {
        return false;
    }
    *out = (struct consumer_topic){rig_name(topic), rig_id(rig, topic),
                                   rig->counts[topic]};
    return true;
}

static inline bool rig_may_describe(const struct consumer_context *context,
                                    const struct consumer_client *client,
                                    struct str name)
{
    struct rig *rig = container_of(context, struct rig, context);
    int topic = name.len == 1 ? name.ptr[0] - 'a' : -1;

    rig->lookups++;
    return topic < 0 || topic >= RIG_TOPICS ||
           !(rig->denied[client->principal.ptr[0] - '0'] >> topic & 1);
}

static inline struct consumer_plugin
rig_find_plugin(const struct consumer_context *context, struct str group_id)
{
    return container_of(context, struct rig, context)->plugin;
}

static inline struct consumer_limits
rig_find_share_limits(const struct consumer_context *context, struct str id)
{
    struct consumer_limits limits = context->limits;

    limits.session_ms = 9000;
    return limits;
}

static inline void rig_init(struct rig *rig)
{
    *rig = (struct rig){.context = {.limits = {.session_ms = 45000,
                                               .interval_ms = 1000,
                                               .plan_wait_ms = 2000,
                                               .members = 100,
                                               .bytes = 4 << 20,
                                               .subscriptions = 1 << 20,
                                               .partitions = 1 << 20},
                                    .find_topic = rig_find_topic,
                                    .may_describe = rig_may_describe,
                                    .find_plugin = rig_find_plugin}};
    rig->context.find_share_limits = rig_find_share_limits;
    rig->disk.members = rig->stored;
}

static inline struct consumer_client rig_client(int user)
{
    return (struct consumer_client){STR_LIT("client"), STR_LIT("/host"),
                                    str_sub(&"01"[user], 1)};
}

/* The names of a set of topics. Returns their number. */
static inline int32_t rig_names(unsigned topics, struct arena *arena,
                                struct str **out)
{
    int32_t count = 0;

    *out = arena_array(arena, RIG_TOPICS, sizeof(**out));
    for (int topic = 0; topic < RIG_TOPICS; topic++) {
        if (topics >> topic & 1) {
            (*out)[count++] = rig_name(topic);
        }
    }
    return count;
}

/* The topics whose letters are in the text. */
static inline unsigned rig_letters(struct str text)
{
    unsigned topics = 0;

    for (size_t i = 0; i < text.len; i++) {
        int topic = text.ptr[i] - 'a';

        topics |= topic >= 0 && topic < RIG_TOPICS ? 1U << topic : 0;
    }
    return topics;
}

/* The expression for a set of topics. */
static inline struct str rig_expression(unsigned topics, struct arena *arena)
{
    return arena_printf(arena, "%s%s%s%s", topics & 1 ? "a" : "",
                        topics & 2 ? "b" : "", topics & 4 ? "c" : "",
                        topics & 8 ? "d" : "");
}

static inline void rig_match(struct rig *rig, struct consumer_group *group,
                             struct str expression, int64_t now_ms,
                             struct consumer_effects *out)
{
    unsigned topics = rig_letters(expression);
    struct str *names;
    int32_t count;

    for (int topic = 0; topic < RIG_TOPICS; topic++) {
        topics &= rig->counts[topic] == 0 ? ~(1U << topic) : ~0U;
    }
    count = rig_names(topics, &rig->arena, &names);
    consumer_group_matched(group, expression, names, count, now_ms, out);
}

/* The indexes of one topic in a set of partitions. Returns their number. */
static inline int32_t rig_indexes(uint32_t set, int topic, struct arena *arena,
                                  int32_t **out)
{
    int32_t count = 0;

    *out = arena_array(arena, RIG_WIDTH, sizeof(**out));
    for (int32_t index = 0; index < RIG_WIDTH; index++) {
        if (set & rig_bit(topic, index)) {
            (*out)[count++] = index;
        }
    }
    return count;
}

static inline uint32_t rig_set(int topic, const int32_t *indexes, int32_t count)
{
    uint32_t set = 0;

    for (int32_t i = 0; i < count; i++) {
        set |= rig_bit(topic, indexes[i]);
    }
    return set;
}

static inline void rig_report(const struct rig *rig, uint32_t owned,
                              struct arena *arena,
                              struct consumer_group_heartbeat_request *request)
{
    request->topic_partitions =
        arena_array(arena, RIG_TOPICS, sizeof(*request->topic_partitions));
    request->topic_partitions_count = 0;
    for (int topic = 0; topic < RIG_TOPICS; topic++) {
        struct consumer_group_heartbeat_request_topic_partitions *to =
            &request->topic_partitions[request->topic_partitions_count];

        to->topic_id = rig_id(rig, topic);
        to->partitions_count =
            rig_indexes(owned, topic, arena, &to->partitions);
        request->topic_partitions_count += to->partitions_count > 0;
    }
}

/* Deleted topics are left out, as clients do. */
static inline uint32_t
rig_assigned(const struct rig *rig,
             const struct consumer_group_heartbeat_response_assignment *list)
{
    uint32_t set = 0;

    for (int32_t i = 0; i < list->topic_partitions_count; i++) {
        const struct consumer_group_heartbeat_response_topic_partitions *from =
            &list->topic_partitions[i];
        int topic = rig_topic_of(from->topic_id);

        if (uuid_eq(from->topic_id, rig_id(rig, topic))) {
            set |= rig_set(topic, from->partitions, from->partitions_count);
        }
    }
    return set;
}

/* The metadata of a classic join. */
static inline struct str rig_subscription(unsigned topics, uint32_t owned,
                                          struct arena *arena)
{
    struct consumer_protocol_subscription_topic_partition claims[RIG_TOPICS];
    struct consumer_protocol_subscription all = {
        .owned_partitions = claims, .owned_partitions_count = RIG_TOPICS};
    struct writer w;

    all.topics_count = rig_names(topics, arena, &all.topics);
    for (int topic = 0; topic < RIG_TOPICS; topic++) {
        claims[topic].topic = rig_name(topic);
        claims[topic].partitions_count =
            rig_indexes(owned, topic, arena, &claims[topic].partitions);
    }
    writer_init(&w, arena, 64);
    writer_i16(&w, 1);
    consumer_protocol_subscription_encode(&w, 1, &all);
    return writer_output(&w);
}

/* The assignment that a classic leader would send. */
static inline struct str rig_assignment(uint32_t set, struct str user_data,
                                        struct arena *arena)
{
    struct consumer_protocol_assignment_topic_partition list[RIG_TOPICS];
    struct consumer_protocol_assignment all = {list, RIG_TOPICS, user_data};
    struct writer w;

    for (int topic = 0; topic < RIG_TOPICS; topic++) {
        list[topic].topic = rig_name(topic);
        list[topic].partitions_count =
            rig_indexes(set, topic, arena, &list[topic].partitions);
    }
    writer_init(&w, arena, 64);
    writer_i16(&w, 0);
    consumer_protocol_assignment_encode(&w, 0, &all);
    return writer_output(&w);
}

/* The reverse. */
static inline uint32_t rig_synced(struct str bytes, struct arena *arena)
{
    struct consumer_protocol_assignment all;
    uint32_t set = 0;

    must(embedded_read_assignment(bytes, arena, &all));
    for (int32_t i = 0; i < all.assigned_partitions_count; i++) {
        set |= rig_set(all.assigned_partitions[i].topic.ptr[0] - 'a',
                       all.assigned_partitions[i].partitions,
                       all.assigned_partitions[i].partitions_count);
    }
    return set;
}

static inline void rig_erase(struct rig *rig, struct str id)
{
    for (int32_t i = 0; i < rig->disk.members_count; i++) {
        if (str_eq(rig->stored[i].profile.id, id)) {
            rig->stored[i] = rig->stored[--rig->disk.members_count];
        }
    }
}

/* Applies a delta that lies in the rig's arena. */
static inline void rig_store(struct rig *rig,
                             const struct consumer_delta *delta)
{
    rig->disk.is_share = delta->is_share;
    rig->disk.epoch = delta->epoch;
    rig->disk.topics_digest = delta->topics_digest;
    rig->disk.assignor_digest = delta->assignor_digest;
    if (delta->is_whole) {
        rig->disk.members_count = 0;
    }
    for (int32_t i = 0; i < delta->left_count; i++) {
        rig_erase(rig, delta->left[i]);
    }
    for (int32_t i = 0; i < delta->members_count; i++) {
        rig_erase(rig, delta->members[i].profile.id);
        must(rig->disk.members_count < RIG_STORED_MAX);
        rig->stored[rig->disk.members_count++] = delta->members[i];
    }
}

/* Runs a plan. A plugin gives each partition to the subscriber whose id comes
 * next after that of its last owner, so it moves all that it can. */
static inline void rig_plan(struct consumer_plan *plan)
{
    struct seating *seating = &plan->seating;

    if (plan->assignor != CONSUMER_PLUGIN) {
        consumer_plan_run(plan);
        return;
    }
    must(seating_lay_out(seating, &plan->arena, NULL) == ERR_NONE);
    consumer_plan_prepare(plan);
    for (int32_t p = 0; p < seating->partitions_count; p++) {
        struct seating_partition *partition = &seating->partitions[p];

        for (int32_t i = seating->members_count; i > 0; i--) {
            int32_t m = (partition->owner + i) % seating->members_count;

            if (seating_subscribes(seating, m, partition->topic)) {
                partition->planned = m;
            }
        }
    }
    consumer_plan_finish(plan);
}

#endif
