/* A delta on its way through a command into the state, and back. */
#include "unit/metadata/state/script.h"

#include "coordinator/consumer/consumer_command_core.h"
#include "coordinator/consumer/consumer_private.h"
#include "coordinator/consumer/embedded_core.h"

enum { COMMAND_HEAD_BYTES = 8 }; /* type, version, number of groups */

struct store {
    struct state state;
    struct rows rows;
    struct state_result result;
    struct arena arena;
};

static void store_apply(struct store *s, struct str command)
{
    rows_clear(&s->rows, 0);
    state_result_fini(&s->result);
    assert_int_equal(
        state_apply(&s->state,
                    &(struct state_entry){s->state.index + 1, 1, command},
                    &s->rows, &s->result, NULL),
        ERR_NONE);
    assert_int_equal(s->result.err, ERR_NONE);
}

static void store_say(struct store *s, const char *line)
{
    store_apply(s, script_encode(line, 1, &s->arena));
}

static int store_open(void **state)
{
    static struct store s;
    struct topic_settings defaults;

    *state = memset(&s, 0, sizeof(s));
    topic_settings_init(&defaults);
    state_init(&s.state, &defaults);
    for (int i = 1; i <= STATE_SCHEMA_VERSION; i++) {
        store_say(&s, arena_printf(&s.arena, "migrate %d", i).ptr);
    }
    store_say(&s, "broker 1 - 127.0.0.1:9092");
    store_say(&s, "slots 1 3");
    store_say(&s, "topic t T 2");
    return 0;
}

static int store_close(void **state)
{
    struct store *s = *state;

    state_result_fini(&s->result);
    state_fini(&s->state);
    rows_fini(&s->rows);
    arena_reset(&s->arena);
    return 0;
}

/* Returns the size of the command. */
static size_t store_groups(struct store *s,
                           struct command_change_groups_group *groups,
                           int32_t count)
{
    struct command command = {.type = COMMAND_CHANGE_GROUPS,
                              .change_groups = {groups, count}};
    struct str bytes;

    assert_int_equal(
        command_encode(&command, STATE_SCHEMA_VERSION, &s->arena, &bytes),
        ERR_NONE);
    store_apply(s, bytes);
    return bytes.len;
}

static const struct stored_group *store_delta(struct store *s,
                                              struct consumer_delta delta)
{
    struct command_change_groups_group group;
    size_t bytes =
        consumer_command_from_delta(STR_LIT("g"), &delta, &s->arena, &group);

    group.coordinator_epoch = 3;
    assert_in_range(store_groups(s, &group, 1), 1, COMMAND_HEAD_BYTES + bytes);
    assert_int_equal(s->result.refusals_count, 0);
    return groups_find(&s->state.groups, STR_LIT("g"));
}

static void every_field_of_a_member_comes_back(void **state)
{
    struct store *s = *state;
    struct str names[] = {STR_LIT("gone"), STR_LIT("t")};
    struct consumer_partition owned[] = {
        {script_uuid(STR_LIT("G")), 5, 1, false},
        {script_uuid(STR_LIT("T")), 0, 2, true},
        {script_uuid(STR_LIT("T")), 1, 3, false}};
    struct consumer_record records[] = {
        {{STR_LIT("m"), STR_LIT("instance"), STR_LIT("rack"),
          .client = {STR_LIT("client"), STR_LIT("host"), STR_LIT("\xff\0p")},
          STR_LIT("range"), STR_LIT(""), STR_LIT("sticky"), names, 2, 11, 12},
         .epoch = 4,
         .previous_epoch = 3,
         .is_waiting = true,
         .owned = {owned, 3}},
        {.profile.id = STR_LIT("n"), .is_away = true}};
    const struct stored_group *stored =
        store_delta(s, (struct consumer_delta){.epoch = 5,
                                               .topics_digest = UINT64_MAX,
                                               .assignor_digest = 9,
                                               .members = records,
                                               .members_count = 2});
    struct consumer_delta back = consumer_command_to_delta(stored, &s->arena);
    struct consumer_protocol_assignment shown;

    assert_int_equal(back.epoch, 5);
    assert_true(back.topics_digest == UINT64_MAX && back.assignor_digest == 9);
    assert_int_equal(back.members_count, 2);
    for (int i = 0; i < 2; i++) {
        const struct consumer_record *a = &records[i];
        const struct consumer_record *b = &back.members[i];

        assert_true(consumer_profile_eq(&a->profile, &b->profile));
        assert_true(a->epoch == b->epoch && a->is_waiting == b->is_waiting &&
                    a->previous_epoch == b->previous_epoch &&
                    a->is_away == b->is_away);
        assert_int_equal(a->owned.count, b->owned.count);
    }
    for (int i = 0; i < 3; i++) {
        const struct consumer_partition *p = &back.members[0].owned.items[i];

        assert_int_equal(consumer_partitions_compare(p, &owned[i]), 0);
        assert_true(p->epoch == owned[i].epoch &&
                    p->is_revoking == owned[i].is_revoking);
    }
    /* SQL sees only the topic that exists. */
    assert_true(embedded_read_assignment(stored->members[0].assignment,
                                         &s->arena, &shown));
    assert_int_equal(shown.assigned_partitions_count, 1);
    assert_true(str_eq(shown.assigned_partitions[0].topic, STR_LIT("t")));
    assert_int_equal(shown.assigned_partitions[0].partitions_count, 2);
    assert_int_equal(shown.assigned_partitions[0].partitions[1], 1);
}

static void a_step_of_a_large_group_writes_few_rows(void **state)
{
    struct store *s = *state;

    for (int i = 0; i < 1000; i++) {
        store_say(s, arena_printf(&s->arena, "delta g 3 1 m%d", i).ptr);
    }
    store_say(s, "delta g 3 2 -m7 m500:T:0");
    assert_int_equal(rows_count(&s->rows), 4);
    assert_int_equal(groups_find(&s->state.groups, STR_LIT("g"))->members_count,
                     999);
}

static void offsets_stay_when_the_type_changes(void **state)
{
    struct store *s = *state;

    store_say(s, "group g 3 1 m");
    store_say(s, "commit g 3 T:0:5");
    store_say(s, "delta g 3 2 whole");
    store_say(s, "group g 3 3 m");
    assert_int_equal(
        state_find_offset(&s->state, STR_LIT("g"), STR_LIT("t"), 0)->offset, 5);
}

static void a_late_leave_does_not_bring_a_deleted_group_back(void **state)
{
    struct store *s = *state;

    store_say(s, "delta g 3 1 whole m");
    store_say(s, "ungroup g 3");
    store_say(s, "delta g 3 2 -m");
    assert_int_equal(groups_count(&s->state.groups), 0);
}

static void each_group_is_refused_alone(void **state)
{
    struct store *s = *state;
    struct command_change_groups_member bad = {STR_LIT("\0\0x")};
    struct command_change_groups_group groups[] = {
        {.group_id = STR_LIT("fenced"), .coordinator_epoch = 2},
        {.group_id = STR_LIT("g"), .coordinator_epoch = 3, .is_whole = true},
        {STR_LIT("bad"), 3, .members = &bad, .members_count = 1}};

    store_groups(s, groups, 3);
    assert_int_equal(s->result.refusals_count, 2);
    assert_int_equal(s->result.refusals[0].err, ERR_NOT_COORDINATOR);
    assert_int_equal(s->result.refusals[1].entry, 2);
    assert_int_equal(groups_count(&s->state.groups), 1);
}

static void an_instance_id_is_loaded_once(void **state)
{
    struct store *s = *state;
    struct consumer_record records[] = {
        {.profile = {STR_LIT("m"), STR_LIT("i")}},
        {.profile = {STR_LIT("n"), STR_LIT("i")}}};
    const struct stored_group *stored = store_delta(
        s, (struct consumer_delta){.members = records, .members_count = 2});

    assert_int_equal(consumer_command_to_delta(stored, &s->arena).members_count,
                     1);
}

#define STORE_TEST(name)                                                       \
    cmocka_unit_test_setup_teardown(name, store_open, store_close)

int main(void)
{
    const struct CMUnitTest tests[] = {
        STORE_TEST(every_field_of_a_member_comes_back),
        STORE_TEST(a_step_of_a_large_group_writes_few_rows),
        STORE_TEST(offsets_stay_when_the_type_changes),
        STORE_TEST(a_late_leave_does_not_bring_a_deleted_group_back),
        STORE_TEST(each_group_is_refused_alone),
        STORE_TEST(an_instance_id_is_loaded_once),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
