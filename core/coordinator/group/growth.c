/* growth.c - see growth.h. */
#include "coordinator/group/growth.h"

#include "base/bytes.h"
#include "coordinator/consumer/embedded_core.h"

/* Before each round. The first lets the other brokers apply the command. Every
 * second round only fails fetches, and starts no rebalance: Java drops the
 * error of a fetch if it rejoins before it has read it. */
static const int64_t growth_pauses_ms[] = {1000, 4500, 4500, 4500, 4500, 4500};

/* What a group's assignment has of a grown topic or of one of its views. */
struct growth_share {
    const struct topic *source;
    struct str reader; /* the id of a member that has a partition */
    bool has_last;     /* some member has the last partition */
};

static struct str growth_key(const struct topic *topic)
{
    return str_sub(topic->id.bytes, sizeof(topic->id.bytes));
}

static size_t growth_slot(struct uuid topic_id)
{
    return bytes_get_u64(topic_id.bytes + 8) % GROWTH_SLOTS;
}

/* shares: struct growth_share, by the name that the group reads. */
static void growth_add_member(const struct growth *growth,
                              const struct stored_member *member,
                              struct arena *arena, struct map *shares)
{
    const struct topics *topics = &controller_state(growth->controller)->topics;
    struct consumer_protocol_assignment all;

    if (!embedded_read_assignment(member->assignment, arena, &all)) {
        return;
    }
    for (int32_t i = 0; i < all.assigned_partitions_count; i++) {
        const struct consumer_protocol_assignment_topic_partition *own =
            &all.assigned_partitions[i];
        const struct topic *source =
            topics_resolve(topics, topics_find(topics, own->topic));
        struct growth_share *share = map_find(shares, own->topic);

        if (source == NULL || own->partitions_count == 0 ||
            map_find(&growth->topics, growth_key(source)) == NULL) {
            continue;
        }
        if (share == NULL) {
            share = ARENA_NEW(arena, struct growth_share);
            *share = (struct growth_share){source, member->member_id, false};
            (void)map_put(shares, own->topic, share);
        }
        for (int32_t j = 0; j < own->partitions_count; j++) {
            share->has_last |=
                own->partitions[j] == source->partitions_count - 1;
        }
    }
}

static void growth_check_group(struct growth *growth,
                               const struct stored_group *stored)
{
    int64_t now_ms = env_now_ms(growth->env);
    struct str reader = STR_NULL;
    struct arena arena = {0};
    struct map shares = {0};
    struct str name;
    void *found;

    for (int32_t i = 0; i < stored->members_count; i++) {
        growth_add_member(growth, &stored->members[i], &arena, &shares);
    }
    for (size_t at = 0; map_next(&shares, &at, &name, &found);) {
        const struct growth_share *share = found;

        if (!share->has_last) {
            growth->stale_ms[growth_slot(share->source->id)] = now_ms;
            growth->last_ms = now_ms;
            reader = share->reader;
        }
    }
    if (!str_is_null(reader) && growth->round % 2 == 0) {
        growth->rebalance(growth, stored->group_id, reader);
    }
    map_fini(&shares);
    arena_reset(&arena);
}

static void growth_run_round(struct env_timer *timer)
{
    struct growth *growth = container_of(timer, struct growth, timer);
    const struct groups *groups = &controller_state(growth->controller)->groups;
    const struct stored_group *stored;

    for (size_t at = 0; groups_next(groups, &at, &stored);) {
        if (stored->type == GROUP_TYPE_CLASSIC &&
            str_eq(stored->protocol_type, STR_LIT("consumer"))) {
            growth_check_group(growth, stored);
        }
    }
    if (++growth->round < ARRAY_COUNT(growth_pauses_ms)) {
        env_timer_set(growth->env, timer, growth_pauses_ms[growth->round]);
    } else {
        map_fini(&growth->topics);
    }
}

/* All topics that grow before the first round share it. */
static void growth_note(struct controller_watch *watch,
                        const struct state_result *result)
{
    struct growth *growth = container_of(watch, struct growth, watch);

    if (result->type != COMMAND_ADD_PARTITIONS || result->err != ERR_NONE) {
        return;
    }
    if (growth->round > 0 || map_count(&growth->topics) == 0) {
        growth->round = 0;
        env_timer_set(growth->env, &growth->timer, growth_pauses_ms[0]);
    }
    (void)map_put(&growth->topics, growth_key(result->topic_after), growth);
}

void growth_start(struct growth *growth)
{
    growth->timer.fire = growth_run_round;
    growth->watch.applied = growth_note;
    controller_watch(growth->controller, &growth->watch);
}

void growth_stop(struct growth *growth)
{
    controller_unwatch(&growth->watch);
    env_timer_stop(growth->env, &growth->timer);
    map_fini(&growth->topics);
}

bool growth_is_stale(const struct growth *growth, const struct uuid *topic_id,
                     int64_t since_ms)
{
    return since_ms < (topic_id == NULL
                           ? growth->last_ms
                           : growth->stale_ms[growth_slot(*topic_id)]);
}
