/* auto_balance_core.c - each function walks all partitions. Lanes are skipped:
 * they follow their topic. */
#include "cluster/controller/auto_balance_core.h"

#include "metadata/model/placement_core.h"

/* Zero is the start. */
struct walk {
    size_t at;
    struct topic *topic;
    int32_t index;
};

struct mover {
    const struct topics *topics;
    const struct brokers *brokers;
    int32_t staying;
    int32_t joining;
    int64_t *loads; /* replicas of each broker once all moves are complete */
    int32_t copying;
};

/* NULL at the end. */
static const struct topic_partition *
auto_balance_next(const struct state *state, struct walk *walk)
{
    walk->index++;
    while (walk->topic == NULL || walk->topic->is_lanes ||
           walk->index == walk->topic->partitions_count) {
        if (!topics_next(&state->topics, &walk->at, &walk->topic)) {
            return NULL;
        }
        walk->index = 0;
    }
    return &walk->topic->partitions[walk->index];
}

/* A move that waits for a broker that is down does not hold up other moves. */
static bool auto_balance_is_copying(const struct brokers *brokers,
                                    const struct topic_partition *p)
{
    for (int32_t i = 0; p->leader >= 0 && i < p->adding_count; i++) {
        if (brokers_is_live(brokers, p->adding[i]) &&
            !broker_ids_have(p->isr, p->isr_count, p->adding[i])) {
            return true;
        }
    }
    return false;
}

static struct mover auto_balance_survey(const struct state *state,
                                        const struct brokers *brokers,
                                        int32_t joining, struct arena *arena)
{
    struct mover mover = {
        .topics = &state->topics,
        .brokers = brokers,
        .staying = brokers_count_staying(brokers),
        .joining = joining,
        .loads = arena_array(arena, (size_t)brokers->count, sizeof(int64_t))};
    const struct topic_partition *p;

    for (struct walk walk = {0};
         (p = auto_balance_next(state, &walk)) != NULL;) {
        mover.copying += auto_balance_is_copying(brokers, p);
        for (int32_t i = 0; i < topic_partition_target_count(p); i++) {
            const struct broker *broker = brokers_find(brokers, p->replicas[i]);

            if (broker != NULL) {
                mover.loads[broker - brokers->items]++;
            }
        }
    }
    return mover;
}

/* Adds the emptiest of the brokers with the lowest placement_cost(). False if
 * no broker can take a replica. */
static bool auto_balance_add_replica(struct mover *mover, int32_t *target,
                                     int32_t *count)
{
    int32_t best = -1;
    int32_t lowest = INT32_MAX;

    for (int32_t i = 0; i < mover->brokers->count; i++) {
        const struct broker *broker = &mover->brokers->items[i];
        int32_t cost;

        if (broker->state != BROKER_LIVE || broker->is_leaving ||
            broker_ids_have(target, *count, broker->id)) {
            continue;
        }
        cost = placement_cost(mover->brokers, target, *count, broker);
        if (best < 0 || cost < lowest ||
            (cost == lowest && mover->loads[i] < mover->loads[best])) {
            best = i;
            lowest = cost;
        }
    }
    if (best < 0) {
        return false;
    }
    mover->loads[best]++;
    target[(*count)++] = mover->brokers->items[best].id;
    return true;
}

/* A pipeline's own topics get as many replicas as its source, except for dead
 * letters whose number an operator has chosen. 0 for other topics. */
static int32_t auto_balance_inherit(const struct topics *topics,
                                    const struct topic *topic)
{
    const struct pipeline *owner =
        pipelines_find_owner(topics->pipelines, topic->name);
    const struct topic *source =
        owner == NULL ? NULL : topics_find(topics, owner->sources[0]);

    if (source == NULL || (pipeline_writes(owner, topic->name) &&
                           (topic->replication_factor == TOPIC_FACTOR_BY_HAND ||
                            !str_eq(topic->source, STR_LIT("plugin"))))) {
        return 0;
    }
    return topic_partition_target_count(
        &topics_resolve(topics, source)->partitions[0]);
}

/* Whether a single replica stays alone until a third broker is there. Of two
 * replicas both must be in sync, so the loss of the new one would stop writes.
 */
static bool auto_balance_awaits_third(const struct mover *mover,
                                      const struct topic *topic, int32_t wanted)
{
    int32_t live = 0;

    if (topic->replication_factor == TOPIC_FACTOR_UNSET) {
        wanted = placement_default_replicas(mover->staying + mover->joining);
    }
    for (int32_t i = 0; i < mover->brokers->count; i++) {
        live += mover->brokers->items[i].state == BROKER_LIVE &&
                !mover->brokers->items[i].is_leaving;
    }
    return wanted >= 3 && live < 3 && mover->staying + mover->joining >= 3;
}

/* Writes the replicas that the partition should move to, and returns their
 * number; 0: it stays as it is. A leaving broker keeps its replica while the
 * broker that must replace it is down. */
static int32_t auto_balance_choose(struct mover *mover,
                                   const struct topic *topic,
                                   const struct topic_partition *p,
                                   int32_t *target)
{
    int32_t present = topic_partition_target_count(p);
    int32_t factor = topic->replication_factor == TOPIC_FACTOR_UNSET
                         ? placement_default_replicas(mover->staying)
                         : topic->replication_factor;
    int32_t inherited = auto_balance_inherit(mover->topics, topic);
    int32_t wanted = MAX(MAX(factor, inherited), present);
    int32_t count = 0;

    for (int32_t i = 0; i < present; i++) {
        if (brokers_is_staying(mover->brokers, p->replicas[i])) {
            target[count++] = p->replicas[i];
        }
    }
    if (present == 1 && count == 1 &&
        auto_balance_awaits_third(mover, topic, wanted)) {
        return 0;
    }
    while (count < wanted) {
        if (!auto_balance_add_replica(mover, target, &count)) {
            break;
        }
    }
    if (count < MIN(present, mover->staying) ||
        broker_ids_eq(target, count, p->replicas, present)) {
        return 0;
    }
    return count;
}

static int32_t *auto_balance_copy(const int32_t *ids, int32_t count,
                                  struct arena *arena)
{
    size_t bytes = (size_t)count * sizeof(*ids);

    return memcpy(arena_raw(arena, bytes), ids, bytes);
}

bool auto_balance_plan_moves(const struct state *state, int32_t joining,
                             struct arena *arena, struct command *out)
{
    struct mover mover =
        auto_balance_survey(state, state->brokers, joining, arena);
    int32_t *target =
        arena_array(arena, (size_t)state->brokers->count, sizeof(*target));
    struct command_reassign c = {
        .partitions =
            arena_array(arena, AUTO_BALANCE_MOVES_MAX, sizeof(*c.partitions)),
        .is_automatic = true};
    const struct topic_partition *p;
    struct walk walk = {0};

    while (mover.copying + c.partitions_count < AUTO_BALANCE_MOVES_MAX &&
           (p = auto_balance_next(state, &walk)) != NULL) {
        int32_t count =
            p->leader < 0 ? 0
                          : auto_balance_choose(&mover, walk.topic, p, target);

        if (count > 0) {
            c.partitions[c.partitions_count++] =
                (struct command_reassign_partition){
                    .topic_id = walk.topic->id,
                    .index = walk.index,
                    .replicas = auto_balance_copy(target, count, arena),
                    .replicas_count = count,
                    .expected = auto_balance_copy(p->replicas,
                                                  p->replicas_count, arena),
                    .expected_count = p->replicas_count};
        }
    }
    *out = (struct command){.type = COMMAND_REASSIGN, .reassign = c};
    return c.partitions_count > 0;
}

void auto_balance_foresee(const struct state *state,
                          const struct brokers *brokers, struct arena *arena,
                          auto_balance_each *each, void *arg)
{
    struct mover mover = auto_balance_survey(state, brokers, 0, arena);
    int32_t *target =
        arena_array(arena, (size_t)brokers->count, sizeof(*target));
    const struct topic_partition *p;

    for (struct walk walk = {0};
         (p = auto_balance_next(state, &walk)) != NULL;) {
        int32_t count =
            p->leader < 0 ? 0
                          : auto_balance_choose(&mover, walk.topic, p, target);

        each(arg, walk.topic, walk.index, count > 0 ? target : p->replicas,
             count > 0 ? count : topic_partition_target_count(p));
    }
}

/* Whether the broker's copy of the partition or of its journal is damaged. */
static bool auto_balance_is_damaged(const struct state *state,
                                    const struct walk *walk, int32_t broker_id)
{
    const struct topic *lanes = topics_find_lanes(&state->topics, walk->topic);
    const struct topic_partition *p = &walk->topic->partitions[walk->index];
    const struct topic_partition *journal =
        lanes == NULL ? p : &lanes->partitions[walk->index];

    return broker_ids_have(p->damaged, p->damaged_count, broker_id) ||
           broker_ids_have(journal->damaged, journal->damaged_count, broker_id);
}

bool auto_balance_plan_elections(const struct state *state, struct arena *arena,
                                 struct command *out)
{
    struct command_elect_leaders c = {
        .partitions = arena_array(arena, AUTO_BALANCE_ELECTIONS_MAX,
                                  sizeof(*c.partitions))};
    const struct topic_partition *p;
    struct walk walk = {0};

    while (c.partitions_count < AUTO_BALANCE_ELECTIONS_MAX &&
           (p = auto_balance_next(state, &walk)) != NULL) {
        int32_t preferred = p->replicas[0];

        if (p->leader != preferred && !topic_partition_is_moving(p) &&
            broker_ids_have(p->isr, p->isr_count, preferred) &&
            brokers_is_staying(state->brokers, preferred) &&
            !brokers_has_stepped_back(state->brokers, preferred) &&
            !auto_balance_is_damaged(state, &walk, preferred)) {
            c.partitions[c.partitions_count++] =
                (struct command_elect_leaders_partition){.topic_id =
                                                             walk.topic->id,
                                                         .index = walk.index,
                                                         .broker_id = -1};
        }
    }
    *out = (struct command){.type = COMMAND_ELECT_LEADERS, .elect_leaders = c};
    return c.partitions_count > 0;
}

static bool auto_balance_is_empty(const struct state *state, int32_t broker_id)
{
    struct topic *topic;

    for (size_t at = 0; topics_next(&state->topics, &at, &topic);) {
        if (topic_has_replica_on(topic, broker_id)) {
            return false;
        }
    }
    return true;
}

const struct broker *auto_balance_find_drained(const struct state *state)
{
    const struct broker *found = NULL;

    for (int32_t i = 0; i < state->brokers->count; i++) {
        const struct broker *broker = &state->brokers->items[i];

        if (broker->is_leaving &&
            (found == NULL || broker->state == BROKER_FENCED) &&
            auto_balance_is_empty(state, broker->id)) {
            found = broker;
        }
    }
    return found;
}
