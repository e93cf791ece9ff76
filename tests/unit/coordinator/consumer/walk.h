/* walk.h - a consumer group driven by arbitrary bytes, for the fuzzer and for a
 * test.
 *
 * Clients follow no protocol here. After each event the group's own check
 * holds, the limits hold, and the disk equals the group unless a store is due.
 * An answer leaves only when the disk has its epoch, and each held answer is
 * released exactly once. */
#ifndef UNIT_CONSUMER_WALK_H
#define UNIT_CONSUMER_WALK_H

#include "unit/coordinator/consumer/rig.h"

enum { WALK_MEMBERS = 6, WALK_PLANS = 2 };

struct walk {
    const uint8_t *at;
    const uint8_t *end;
    struct rig rig;
    struct consumer_group *group;
    struct consumer_effects effects;
    struct consumer_delta delta;
    struct consumer_plan *plans[WALK_PLANS];
    bool must_store;
    bool is_storing;
    int64_t now_ms;
    long held;
    long stable; /* events after which a group with partitions was stable */
};

static inline unsigned walk_below(struct walk *walk, unsigned limit)
{
    return (walk->at < walk->end ? *walk->at++ : 0U) % limit;
}

static inline struct str walk_id(struct walk *walk)
{
    unsigned i = walk_below(walk, WALK_MEMBERS + 1);

    return str_sub(&"mnopqr"[i], i < WALK_MEMBERS);
}

static inline struct str walk_instance(struct walk *walk)
{
    unsigned i = walk_below(walk, 8);

    return i < 2 ? str_sub(&"ij"[i], 1) : STR_NULL;
}

static inline uint32_t walk_set(struct walk *walk)
{
    uint32_t set = walk_below(walk, 256);

    return set << walk_below(walk, RIG_TOPICS) * RIG_WIDTH;
}

/* Mostly the member's own. */
static inline int32_t walk_epoch(struct walk *walk, struct str id)
{
    const struct consumer_member *member = map_find(&walk->group->by_id, id);
    int32_t i = (int32_t)walk_below(walk, 32);

    if (member == NULL || i < 4) {
        return i < 4 ? -i : 0;
    }
    return i == 4 ? member->record.previous_epoch
                  : member->record.epoch + (i == 5);
}

static inline const struct consumer_record *
walk_find_stored(const struct walk *walk, struct str id)
{
    for (int32_t i = 0; i < walk->rig.disk.members_count; i++) {
        if (str_eq(walk->rig.stored[i].profile.id, id)) {
            return &walk->rig.stored[i];
        }
    }
    return NULL;
}

static inline void walk_check_stored(const struct walk *walk,
                                     const struct consumer_record *record)
{
    const struct consumer_record *stored =
        walk_find_stored(walk, record->profile.id);

    must(stored != NULL && stored->epoch == record->epoch &&
         stored->previous_epoch == record->previous_epoch &&
         stored->is_waiting == record->is_waiting &&
         stored->is_away == record->is_away &&
         stored->profile.names_count == record->profile.names_count &&
         str_eq(stored->profile.expression, record->profile.expression) &&
         stored->owned.count == record->owned.count);
    for (int32_t i = 0; i < stored->owned.count; i++) {
        const struct consumer_partition *a = &stored->owned.items[i];
        const struct consumer_partition *b = &record->owned.items[i];

        must(uuid_eq(a->topic_id, b->topic_id) && a->index == b->index &&
             a->epoch == b->epoch && a->is_revoking == b->is_revoking);
    }
}

static inline void walk_take_effects(struct walk *walk)
{
    for (uint32_t i = 0; i < walk->effects.released.count; i++) {
        bool *is_held = walk->effects.released.items[i];

        must(*is_held);
        *is_held = false;
        walk->held--;
    }
    if (walk->effects.plan != NULL) {
        must(walk->plans[0] == NULL || walk->plans[1] == NULL);
        walk->plans[walk->plans[0] != NULL] = walk->effects.plan;
    }
    must(!walk->effects.store || !(walk->must_store || walk->is_storing));
    walk->must_store |= walk->effects.store;
    consumer_effects_fini(&walk->effects);
}

static inline void walk_check(struct walk *walk)
{
    const struct consumer_group *group = walk->group;
    const struct consumer_limits *limits = &walk->rig.context.limits;

    walk_take_effects(walk);
    consumer_group_check(group);
    must(consumer_group_deadline_ms(group) > walk->now_ms);
    must(group->members_count <= limits->members &&
         group->profile_bytes <= limits->bytes &&
         group->subscriptions <= limits->subscriptions &&
         map_count(&group->owners) <= limits->partitions);
    walk->stable += consumer_describe_state(group) == CONSUMER_STABLE &&
                    map_count(&group->owners) > 0;
    if (group->storing.is_due || walk->is_storing) {
        return;
    }
    must(walk->held == 0 &&
         walk->rig.disk.members_count == (int32_t)group->members_count);
    for (uint32_t i = 0; i < group->members_count; i++) {
        walk_check_stored(walk, &group->members[i]->record);
    }
}

static inline struct consumer_call walk_call(struct walk *walk)
{
    return (struct consumer_call){
        .token = ARENA_NEW(&walk->rig.arena, bool),
        .now_ms = walk->now_ms,
        .client = rig_client(walk_below(walk, 8) == 1),
        .new_member_id = str_sub(&"stuv"[walk_below(walk, 4)], 1),
        .is_memory_short = walk_below(walk, 64) == 1,
        .arena = &walk->rig.arena};
}

/* id: of the member whose epoch or partitions the answer tells. */
static inline void walk_answer(struct walk *walk,
                               const struct consumer_call *call, enum err err,
                               struct str id)
{
    const struct consumer_member *member = map_find(&walk->group->by_id, id);

    must(!err || !call->is_held);
    *(bool *)call->token = call->is_held;
    walk->held += call->is_held;
    if (!err && !call->is_held && member != NULL) {
        walk_check_stored(walk, &member->record);
    }
}

static inline void walk_beat(struct walk *walk)
{
    static const char *const assignors[16] = {NULL, "range", "uniform", "p"};
    struct consumer_call call = walk_call(walk);
    struct consumer_group_heartbeat_response response;
    struct consumer_group_heartbeat_request request = {
        .group_id = STR_LIT("g"),
        .member_id = walk_id(walk),
        .rebalance_timeout_ms = -1,
        .subscribed_topic_names_count = -1,
        .topic_partitions_count = -1};
    unsigned fields = walk_below(walk, 32);
    enum err err;

    request.instance_id = walk_instance(walk);
    request.server_assignor = str_of(assignors[walk_below(walk, 16)]);
    request.member_epoch = walk_epoch(walk, request.member_id);
    if (request.member_epoch == 0 || fields == 1) {
        request.rebalance_timeout_ms = (int32_t)walk_below(walk, 256) * 50;
        request.subscribed_topic_names_count = rig_names(
            walk_below(walk, 16), call.arena, &request.subscribed_topic_names);
    }
    if (fields == 2 || fields == 3) {
        request.subscribed_topic_regex =
            rig_expression(walk_below(walk, 4), call.arena);
    }
    if (request.member_epoch == 0 || fields >= 12) {
        rig_report(&walk->rig, request.member_epoch == 0 ? 0 : walk_set(walk),
                   call.arena, &request);
    }
    err = consumer_heartbeat_check(&request, 0, &call.why);
    err = err ? err
              : consumer_heartbeat(walk->group, &call, &request, &response,
                                   &walk->effects);
    walk_answer(walk, &call, err, err ? STR_NULL : response.member_id);
}

/* Sometimes one byte is damaged, or the end is cut off. */
static inline struct str walk_damage(struct walk *walk, struct str bytes)
{
    unsigned how = walk_below(walk, 32);
    unsigned at = walk_below(walk, (unsigned)bytes.len);

    if (how == 1) {
        ((uint8_t *)bytes.ptr)[at] = (uint8_t)walk_below(walk, 256);
    }
    return how == 2 ? str_sub(bytes.ptr, at) : bytes;
}

static inline struct consumer_classic walk_classic(struct walk *walk)
{
    struct consumer_classic classic = {.member_id = walk_id(walk),
                                       .protocol_type = STR_LIT("consumer"),
                                       .session_timeout_ms = 9000,
                                       .rebalance_timeout_ms = 5000};
    unsigned topics = walk_below(walk, 16);

    classic.instance_id = walk_instance(walk);
    classic.protocol = str_of(topics & 2 ? "range" : "cooperative-sticky");
    classic.metadata = walk_damage(
        walk, rig_subscription(topics, walk_set(walk), &walk->rig.arena));
    return classic;
}

static inline void walk_join(struct walk *walk)
{
    struct consumer_call call = walk_call(walk);
    struct consumer_classic join = walk_classic(walk);
    struct consumer_caller joined;
    enum err err =
        consumer_classic_join(walk->group, &call, &join, walk_below(walk, 2),
                              &joined, &walk->effects);

    walk_answer(walk, &call, err, joined.member_id);
}

static inline void walk_ask(struct walk *walk)
{
    struct consumer_call call = walk_call(walk);
    struct consumer_sync sync = {.caller.member_id = walk_id(walk)};
    struct consumer_commit commit = {.member_id = sync.caller.member_id};
    unsigned verb = walk_below(walk, 8);
    enum err err;

    sync.caller.instance_id = walk_instance(walk);
    sync.caller.generation = commit.epoch = walk_epoch(walk, commit.member_id);
    if (verb < 3) {
        err = consumer_classic_sync(walk->group, &call, &sync);
        walk_answer(walk, &call, err, sync.caller.member_id);
    } else if (verb < 6) {
        err =
            consumer_classic_heartbeat(walk->group, &sync.caller, walk->now_ms);
    } else if (verb == 6) {
        consumer_classic_leave(walk->group, &call, &sync.caller, 1, &err,
                               &walk->effects);
        walk_answer(walk, &call, ERR_NONE, STR_NULL);
    } else {
        commit.version = 9;
        err = consumer_offsets_check_commit(walk->group, &commit);
        err = err ? err
                  : consumer_offsets_check_partition(&commit,
                                                     rig_id(&walk->rig, 0), 0);
        must(consumer_describe(walk->group, call.arena).members_count ==
             (int32_t)walk->group->members_count);
    }
    must(err >= 0 && err < 1000); /* one of Kafka's */
}

static inline void walk_store(struct walk *walk)
{
    unsigned outcome = walk_below(walk, 16);

    if (walk->must_store) {
        walk->delta = consumer_store_begin(walk->group, &walk->rig.arena);
        walk->must_store = false;
        walk->is_storing = true;
    }
    if (walk->is_storing && outcome < 12) {
        walk->is_storing = false;
        if (outcome != 1) {
            rig_store(&walk->rig, &walk->delta);
        }
        consumer_store_end(walk->group,
                           outcome == 1 || outcome == 2 ? ERR_NOT_CONTROLLER
                                                        : ERR_NONE,
                           walk->now_ms, &walk->effects);
    }
}

static inline void walk_plan(struct walk *walk)
{
    unsigned i = walk->plans[1] != NULL && walk_below(walk, 4) > 0;
    struct consumer_plan *plan = walk->plans[i];
    bool fails;

    if (plan == NULL) {
        return;
    }
    fails = plan->assignor == CONSUMER_PLUGIN && walk_below(walk, 4) == 1;
    walk->plans[i] = NULL;
    if (!fails) {
        rig_plan(plan);
    }
    consumer_group_planned(walk->group, plan, fails ? "it failed" : NULL,
                           walk->now_ms, &walk->effects);
    consumer_plan_close(plan);
}

static inline void walk_match(struct walk *walk)
{
    struct str expression = consumer_group_take_expression(walk->group);

    if (str_is_null(expression)) {
        expression = rig_expression(walk_below(walk, 4), &walk->rig.arena);
    }
    rig_match(&walk->rig, walk->group, expression, walk->now_ms,
              &walk->effects);
}

/* The group may hear of the change only with a later one. */
static inline void walk_change(struct walk *walk)
{
    struct rig *rig = &walk->rig;
    unsigned topic = walk_below(walk, RIG_TOPICS);
    int32_t count = (int32_t)walk_below(walk, RIG_WIDTH + 4);

    if (count <= RIG_WIDTH) {
        if (count < rig->counts[topic]) {
            rig->incarnations[topic]++;
        }
        rig->counts[topic] = count;
    } else if (count == RIG_WIDTH + 1) {
        rig->denied[1] ^= 1U << topic;
    } else {
        rig->plugin = (struct consumer_plugin){
            topic == 0 ? STR_NULL : STR_LIT("p"), topic};
    }
    if (walk_below(walk, 8) != 1) {
        consumer_group_refresh(walk->group, walk->now_ms, &walk->effects);
    }
}

static inline void walk_close(struct walk *walk)
{
    consumer_store_abandon(walk->group, ERR_NOT_COORDINATOR, &walk->effects);
    walk_take_effects(walk);
    must(walk->held == 0);
    consumer_group_close(walk->group);
    for (int i = 0; i < WALK_PLANS; i++) {
        if (walk->plans[i] != NULL) {
            consumer_plan_close(walk->plans[i]);
            walk->plans[i] = NULL;
        }
    }
    walk->must_store = walk->is_storing = false;
}

static inline void walk_fail_over(struct walk *walk)
{
    walk_close(walk);
    walk->group =
        consumer_store_load(STR_LIT("g"), &walk->rig.disk, &walk->rig.context,
                            walk->now_ms, &walk->effects);
}

/* The group begins with two classic members, if they can be converted. */
static inline void walk_convert(struct walk *walk)
{
    struct consumer_convert members[2];

    for (int i = 0; i < 2; i++) {
        members[i] = (struct consumer_convert){.member = walk_classic(walk),
                                               .client = rig_client(i)};
        members[i].member.member_id = str_sub(&"mn"[i], 1);
        members[i].member.instance_id = i == 0 ? STR_LIT("i") : STR_NULL;
        members[i].assignment = walk_damage(
            walk, rig_assignment(walk_set(walk), STR_NULL, &walk->rig.arena));
    }
    if (consumer_classic_convert(walk->group, members, 2, 0, NULL)) {
        walk_fail_over(walk);
    }
    consumer_group_tick(walk->group, 0, &walk->effects);
}

static inline void walk_event(struct walk *walk)
{
    unsigned event = walk_below(walk, 128);

    if (event < 56) {
        walk_beat(walk);
    } else if (event < 66) {
        walk_join(walk);
    } else if (event < 76) {
        walk_ask(walk);
    } else if (event < 96) {
        walk_store(walk);
    } else if (event < 114) {
        walk_plan(walk);
    } else if (event < 120) {
        walk_match(walk);
    } else if (event < 125) {
        walk->now_ms += walk_below(walk, 256) * 20;
        consumer_group_tick(walk->group, walk->now_ms, &walk->effects);
    } else if (event < 127) {
        walk_change(walk);
    } else {
        walk_fail_over(walk);
    }
}

/* Returns how often the group was stable. */
static inline long walk_bytes(const uint8_t *data, size_t bytes)
{
    struct walk *walk = MEM_NEW(struct walk);
    struct consumer_limits *limits = &walk->rig.context.limits;
    long stable;

    walk->at = data;
    walk->end = data + bytes;
    rig_init(&walk->rig);
    limits->session_ms = 9000;
    limits->members = 2 + walk_below(walk, WALK_MEMBERS);
    if (walk_below(walk, 4) == 1) {
        limits->bytes = 400;
        limits->subscriptions = 5;
        limits->partitions = 9;
    }
    for (int topic = 0; topic < RIG_TOPICS; topic++) {
        walk->rig.counts[topic] = 2 * (RIG_TOPICS - topic);
    }
    walk->group = consumer_group_open(STR_LIT("g"), 0, &walk->rig.context);
    if (walk_below(walk, 2) == 1) {
        walk_convert(walk);
    }
    for (walk_check(walk); walk->at < walk->end; walk_check(walk)) {
        walk_event(walk);
    }
    walk_close(walk);
    stable = walk->stable;
    arena_reset(&walk->rig.arena);
    mem_free(walk);
    return stable;
}

#endif
