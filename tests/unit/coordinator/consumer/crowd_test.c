/* Large groups: what a heartbeat and a join cost, and whom a join disturbs.
 *
 * Costs are counted, not timed. With MEASURE=1 a test also prints times. */
#include "unit/coordinator/consumer/rig.h"

#include "lib/fixture.h"

#include <stdlib.h>
#include <time.h>

enum { CROWD_MAX = 5001, CROWD_STEP_MS = 10 };

/* A client that acknowledges each new assignment at once. */
struct crowd_client {
    char id[16];
    int32_t epoch;
    int32_t *owned; /* of topic "a" */
    int32_t owned_count;
    bool must_report;
    int64_t beats_at_ms;
};

struct crowd {
    struct rig rig;
    struct consumer_group *group;
    struct consumer_effects effects;
    struct consumer_plan *plan; /* waits while plans are paused */
    bool pauses_plans;
    struct crowd_client clients[CROWD_MAX];
    int count;
    int64_t now_ms;
    uint64_t seed;
    long stores;
    long stored_members;
    long plans;
    long revoked; /* partitions */
    long gained;
    double plan_seconds;
};

static double crowd_seconds(void)
{
    struct timespec now;

    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
    return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

static void crowd_perform(struct crowd *crowd)
{
    for (;;) {
        bool stores = crowd->effects.store;
        struct consumer_plan *plan =
            crowd->plan != NULL ? crowd->plan : crowd->effects.plan;
        struct arena arena = {0};
        double began;

        crowd->plan = plan;
        consumer_effects_fini(&crowd->effects);
        if (stores) {
            crowd->stores++;
            crowd->stored_members +=
                consumer_store_begin(crowd->group, &arena).members_count;
            arena_reset(&arena);
            consumer_store_end(crowd->group, ERR_NONE, crowd->now_ms,
                               &crowd->effects);
            continue;
        }
        if (plan == NULL || crowd->pauses_plans) {
            return;
        }
        began = crowd_seconds();
        consumer_plan_run(plan);
        crowd->plan_seconds += crowd_seconds() - began;
        crowd->plans++;
        crowd->plan = NULL;
        consumer_group_planned(crowd->group, plan, NULL, crowd->now_ms,
                               &crowd->effects);
        consumer_plan_close(plan);
    }
}

static void
crowd_take(struct crowd *crowd, struct crowd_client *client,
           const struct consumer_group_heartbeat_response_assignment *list)
{
    struct consumer_group_heartbeat_response_topic_partitions to = {0};
    int32_t kept = 0;

    if (list->topic_partitions_count > 0) {
        to = list->topic_partitions[0];
    }
    for (int32_t i = 0; i < to.partitions_count; i++) {
        for (int32_t j = 0; j < client->owned_count; j++) {
            kept += to.partitions[i] == client->owned[j];
        }
    }
    crowd->revoked += client->owned_count - kept;
    crowd->gained += to.partitions_count - kept;
    client->must_report = kept < MAX(client->owned_count, to.partitions_count);
    client->owned_count = to.partitions_count;
    client->owned = arena_array(&crowd->rig.arena, (size_t)to.partitions_count,
                                sizeof(int32_t));
    for (int32_t i = 0; i < to.partitions_count; i++) {
        client->owned[i] = to.partitions[i];
    }
}

static void crowd_beat(struct crowd *crowd, struct crowd_client *client)
{
    struct consumer_group_heartbeat_request_topic_partitions owned = {
        rig_id(&crowd->rig, 0), client->owned, client->owned_count};
    struct str name = rig_name(0);
    struct consumer_group_heartbeat_request request = {
        .member_id = str_of(client->id),
        .member_epoch = client->epoch,
        .rebalance_timeout_ms = client->epoch == 0 ? 300000 : -1,
        .subscribed_topic_names = &name,
        .subscribed_topic_names_count = client->epoch == 0 ? 1 : -1,
        .topic_partitions = &owned,
        .topic_partitions_count = client->epoch == 0    ? 0
                                  : client->must_report ? 1
                                                        : -1};
    struct consumer_group_heartbeat_response response;
    struct arena arena = {0};
    struct consumer_call call = {.token = client,
                                 .now_ms = crowd->now_ms,
                                 .client = rig_client(0),
                                 .arena = &arena};

    must(consumer_heartbeat(crowd->group, &call, &request, &response,
                            &crowd->effects) == ERR_NONE);
    crowd_perform(crowd);
    client->epoch = response.member_epoch;
    client->must_report = false;
    if (response.assignment != NULL) {
        crowd_take(crowd, client, response.assignment);
    }
    client->beats_at_ms =
        crowd->now_ms +
        (client->must_report ? 0 : response.heartbeat_interval_ms);
    arena_reset(&arena);
}

static struct crowd_client *crowd_join(struct crowd *crowd)
{
    struct crowd_client *client = &crowd->clients[crowd->count++];

    *client = (struct crowd_client){0};
    snprintf(client->id, sizeof(client->id), "%08x%d",
             (unsigned)fixture_random(&crowd->seed), crowd->count);
    crowd_beat(crowd, client);
    return client;
}

static void crowd_leave(struct crowd *crowd, int at)
{
    crowd->clients[at].epoch = CONSUMER_EPOCH_LEAVE;
    crowd_beat(crowd, &crowd->clients[at]);
    crowd->clients[at] = crowd->clients[--crowd->count];
}

/* Each member heartbeats in turn until the group is stable. */
static void crowd_settle(struct crowd *crowd)
{
    for (int round = 0; round < 4; round++) {
        for (int i = 0; i < crowd->count; i++) {
            if (round == 0 || crowd->clients[i].beats_at_ms - crowd->now_ms <=
                                  CONSUMER_EAGER_INTERVAL_MS) {
                crowd_beat(crowd, &crowd->clients[i]);
            }
        }
    }
    must(consumer_describe_state(crowd->group) == CONSUMER_STABLE);
}

static void crowd_clear_counts(struct crowd *crowd)
{
    crowd->stores = crowd->stored_members = crowd->plans = 0;
    crowd->revoked = crowd->gained = crowd->rig.lookups = 0;
    crowd->plan_seconds = 0;
}

static struct crowd *crowd_open(int members, int32_t partitions)
{
    struct crowd *crowd = MEM_NEW(struct crowd);

    rig_init(&crowd->rig);
    crowd->seed = 1;
    crowd->rig.counts[0] = partitions;
    crowd->rig.context.limits.members = CROWD_MAX;
    crowd->group = consumer_group_open(STR_LIT("g"), 0, &crowd->rig.context);
    crowd->pauses_plans = true;
    while (crowd->count < members) {
        crowd_join(crowd);
    }
    crowd->pauses_plans = false;
    crowd_perform(crowd);
    assert_int_equal(crowd->plans, 2); /* the other joins share one plan */
    crowd_settle(crowd);
    consumer_group_check(crowd->group);
    crowd_clear_counts(crowd);
    return crowd;
}

static void crowd_close(struct crowd *crowd)
{
    consumer_group_close(crowd->group);
    arena_reset(&crowd->rig.arena);
    mem_free(crowd);
}

static void a_heartbeat_that_changes_nothing_costs_nothing(void **state)
{
    struct crowd *crowd = crowd_open(500, 1000);
    struct consumer_member **members = crowd->group->members;
    uint64_t bytes = consumer_group_bytes(crowd->group);

    crowd->group->members = NULL; /* a walk over the members would crash */
    for (int i = 0; i < 1000; i++) {
        crowd->clients[i % 500].must_report = i >= 500;
        crowd_beat(crowd, &crowd->clients[i % 500]);
    }
    crowd->group->members = members;
    assert_int_equal(crowd->stores + crowd->plans + crowd->rig.lookups, 0);
    assert_int_equal(consumer_group_bytes(crowd->group), bytes);
    crowd_close(crowd);
}

/* One join of a client that never returns is enough to store a target. */
static void a_target_counts_as_memory_before_it_has_owners(void **state)
{
    struct crowd *crowd = crowd_open(2, 2);
    uint64_t bytes = consumer_group_bytes(crowd->group);

    for (int32_t count = 1002; count > 0; count -= 1000) {
        struct consumer_effects effects = {0};

        crowd->rig.counts[0] = count;
        consumer_group_refresh(crowd->group, crowd->now_ms, &effects);
        consumer_group_check(crowd->group);
        assert_true(consumer_group_bytes(crowd->group) - bytes >=
                    (size_t)(count - 2) * sizeof(struct consumer_partition));
        if (effects.plan != NULL) {
            consumer_plan_close(effects.plan);
        }
    }
    assert_int_equal(consumer_group_bytes(crowd->group), bytes);
    crowd_close(crowd);
}

/* Returns how long the newcomer waited for its whole share. */
static int64_t crowd_time_join(struct crowd *crowd, int32_t share)
{
    int64_t began_ms = crowd->now_ms;
    struct crowd_client *newcomer;

    for (int i = 0; i < crowd->count; i++) {
        crowd->clients[i].beats_at_ms = began_ms + 1000 - i * 997 % 1000;
    }
    newcomer = crowd_join(crowd);
    while (newcomer->owned_count < share) {
        crowd->now_ms += CROWD_STEP_MS;
        must(crowd->now_ms < began_ms + 10000);
        for (int i = 0; i < crowd->count; i++) {
            if (crowd->clients[i].beats_at_ms <= crowd->now_ms) {
                crowd_beat(crowd, &crowd->clients[i]);
            }
        }
    }
    return crowd->now_ms - began_ms;
}

/* The time is the group's, not the machine's. */
static void
a_newcomer_gets_its_share_in_a_second_and_no_more_moves(void **state)
{
    static const int32_t sizes[] = {101, 150, 250, 1000, 1234};

    for (size_t i = 0; i < ARRAY_COUNT(sizes); i++) {
        struct crowd *crowd = crowd_open(100, sizes[i]);
        int32_t share = sizes[i] / 101;

        assert_in_range(crowd_time_join(crowd, share), 1, 1150);
        crowd_settle(crowd);
        assert_int_equal(crowd->revoked, share);
        assert_int_equal(crowd->gained, share);
        crowd_close(crowd);
    }
}

static void a_leave_takes_nothing_from_the_others(void **state)
{
    struct crowd *crowd = crowd_open(100, 250);

    for (int i = 0; i < 20; i++) {
        crowd_leave(crowd, i);
        crowd_settle(crowd);
    }
    assert_int_equal(crowd->revoked, 0);
    crowd_close(crowd);
}

/* From the join until the group is stable again. */
static void crowd_measure(struct crowd *crowd, int members)
{
    enum { JOINS = 20 };
    double joining = 0;
    double planning = 0;
    double settling = 0;

    for (int i = 0; i < JOINS; i++) {
        double began = crowd_seconds();

        crowd_clear_counts(crowd);
        crowd_join(crowd);
        joining += crowd_seconds() - began - crowd->plan_seconds;
        planning += crowd->plan_seconds;
        began = crowd_seconds();
        crowd_settle(crowd);
        settling += crowd_seconds() - began;
        crowd_leave(crowd, i);
        crowd_settle(crowd);
    }
    printf("%d members, us for a join: event %.0f, plan %.0f, heartbeats and "
           "deltas %.0f\n",
           members, joining / JOINS * 1e6, planning / JOINS * 1e6,
           settling / JOINS * 1e6);
}

static void a_join_costs_one_plan_and_one_record_for_each_member(void **state)
{
    for (int members = 500; members <= 5000; members *= 10) {
        struct crowd *crowd = crowd_open(members, 2 * members);

        crowd_join(crowd);
        crowd_settle(crowd);
        assert_int_equal(crowd->plans, 1);
        assert_in_range(crowd->stored_members, members, members + 5);
        assert_in_range(crowd->rig.lookups, 1, 3);
        if (getenv("MEASURE") != NULL) {
            crowd_leave(crowd, 0);
            crowd_settle(crowd);
            crowd_measure(crowd, members);
        }
        crowd_close(crowd);
    }
}

static void
built_in_assignors_are_not_bound_by_the_limit_of_plugins(void **state)
{
    struct crowd *crowd = crowd_open(1000, 0);
    int32_t owned = 0;

    crowd->rig.counts[0] = SEATING_ITEMS_MAX + 1;
    consumer_group_refresh(crowd->group, 0, &crowd->effects);
    crowd_perform(crowd);
    crowd_settle(crowd);
    for (int i = 0; i < crowd->count; i++) {
        owned += crowd->clients[i].owned_count;
    }
    assert_int_equal(owned, SEATING_ITEMS_MAX + 1);
    crowd_close(crowd);
}

static void
uniform_plans_for_a_group_that_is_too_large_for_a_plugin(void **state)
{
    struct crowd *crowd = crowd_open(2, 2);

    crowd->rig.plugin.name = STR_LIT("p");
    crowd->group->subscriptions += SEATING_SUBSCRIPTIONS_MAX;
    consumer_group_refresh(crowd->group, 0, &crowd->effects);
    crowd->group->subscriptions -= SEATING_SUBSCRIPTIONS_MAX;
    assert_int_equal(crowd->effects.plan->assignor, CONSUMER_UNIFORM);
    assert_non_null(strstr(crowd->group->fallback, "too many"));
    crowd_perform(crowd);
    crowd_close(crowd);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_heartbeat_that_changes_nothing_costs_nothing),
        cmocka_unit_test(a_target_counts_as_memory_before_it_has_owners),
        cmocka_unit_test(
            a_newcomer_gets_its_share_in_a_second_and_no_more_moves),
        cmocka_unit_test(a_leave_takes_nothing_from_the_others),
        cmocka_unit_test(a_join_costs_one_plan_and_one_record_for_each_member),
        cmocka_unit_test(
            built_in_assignors_are_not_bound_by_the_limit_of_plugins),
        cmocka_unit_test(
            uniform_plans_for_a_group_that_is_too_large_for_a_plugin),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
