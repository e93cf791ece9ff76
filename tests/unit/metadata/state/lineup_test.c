/* Serializers, their codec history, and assignors in the state. db_test.c
 * checks that the tables give the same state back. */
#include "unit/metadata/state/script.h"

#include "base/mem.h"

struct world {
    struct state state;
    struct arena arena;
    uint32_t changes; /* topics that the last command changed */
};

static enum err try(struct world *w, const char *line)
{
    struct state_entry entry = {w->state.index + 1, 1,
                                script_encode(line, 1000, &w->arena)};
    struct rows rows = {0};
    struct state_result result;
    enum err err;

    assert_int_equal(state_apply(&w->state, &entry, &rows, &result, NULL),
                     ERR_NONE);
    err = result.err;
    assert_true(err == ERR_NONE || rows_count(&rows) == 0);
    w->changes = result.changes_count;
    state_result_fini(&result);
    rows_fini(&rows);
    return err;
}

static void say(struct world *w, const char *line)
{
    assert_int_equal(try(w, line), ERR_NONE);
}

static int begin(void **arg)
{
    struct world *w = MEM_NEW(struct world);
    struct topic_settings defaults;

    topic_settings_init(&defaults);
    state_init(&w->state, &defaults);
    for (int i = 1; i <= STATE_SCHEMA_OF_LINEUPS; i++) {
        say(w, arena_printf(&w->arena, "migrate %d", i).ptr);
    }
    say(w, "broker 1 - h:1");
    say(w, "topic t A 2");
    say(w, "topic __lanes.t B 2");
    say(w, "plugin p 1 one");
    say(w, "plugin p 2 two");
    *arg = w;
    return 0;
}

static int end(void **arg)
{
    struct world *w = *arg;

    state_fini(&w->state);
    arena_reset(&w->arena);
    mem_free(w);
    return 0;
}

static const struct topic *topic(const struct world *w)
{
    return topics_find(&w->state.topics, STR_LIT("t"));
}

/* The leader epoch, which the journal must have too. */
static int32_t epoch(const struct world *w, int32_t partition)
{
    const struct topic *lanes = topics_find_lanes(&w->state.topics, topic(w));
    int32_t own = topic(w)->partitions[partition].leader_epoch;

    assert_int_equal(lanes->partitions[partition].leader_epoch, own);
    return own;
}

/* The generation of the codec in each of the first five epochs; "-": none. */
static const char *codecs(struct world *w, int32_t partition)
{
    const struct lineup *lineup = topic(w)->serializers;
    char *text = arena_alloc(&w->arena, 6);

    for (int32_t i = 0; i < 5; i++) {
        int32_t at = lineup_find_codec(lineup, partition, i);

        text[i] = "-12"[at < 0 ? 0 : lineup->codecs[at].attachment.generation];
    }
    return text;
}

static bool is_stored(const struct world *w, int32_t generation)
{
    return plugin_sources_find(w->state.plugins, STR_LIT("p"), generation) !=
           NULL;
}

static int32_t assignor(const struct world *w, const char *group)
{
    return lineup_find_assignor(state_assignors(&w->state), str_of(group));
}

static void a_codec_starts_an_epoch_in_partitions_and_journals(void **arg)
{
    struct world *w = *arg;

    say(w, "serializers t p:1:1");
    assert_int_equal(epoch(w, 0), 0);
    assert_false(lineup_changes_reads(topic(w)->serializers));
    say(w, "serializers t p:1:4");
    assert_int_equal(w->changes, 2);
    say(w, "serializers t p:2:1 p:1:4:drop"); /* the same codec */
    assert_int_equal(epoch(w, 1), 1);
    say(w, "grow A 2 1");
    say(w, "serializers t p:2:4");
    say(w, "serializers t");
    assert_int_equal(epoch(w, 0), 3);
    assert_int_equal(epoch(w, 2), 2);
    assert_string_equal(codecs(w, 0), "-12--");
    assert_string_equal(codecs(w, 2), "12---");
    assert_true(lineup_changes_reads(topic(w)->serializers));
}

static void a_source_stays_while_batches_or_groups_need_it(void **arg)
{
    struct world *w = *arg;

    say(w, "serializers t p:1:4");
    say(w, "serializers t");
    say(w, "assignors g:p:2");
    for (int i = 3; i < 20; i++) {
        say(w, arena_printf(&w->arena, "plugin p %d text", i).ptr);
    }
    assert_true(is_stored(w, 1) && is_stored(w, 2) && !is_stored(w, 3));
    say(w, "untopic A");
    assert_false(is_stored(w, 1));
    assert_null(topics_find_lineup(&w->state.topics, STR_LIT("t")));
    say(w, "assignors");
    assert_false(is_stored(w, 2));
}

static void a_new_topic_has_the_serializers_of_its_name(void **arg)
{
    struct world *w = *arg;

    say(w, "serializers t p:1:4");
    say(w, "serializers t p:2:4");
    say(w, "untopic A");
    say(w, "topic t C 1");
    assert_true(topic_awaits_lanes(topic(w)));
    assert_string_equal(codecs(w, 0), "22222");
    say(w, "topic __lanes.t D 1");
    assert_int_equal(w->changes, 2);
    assert_false(topic_awaits_lanes(topic(w)));
    assert_int_equal(topic(w)->lanes_id.bytes[0], 'D');
}

static void the_exact_name_wins_then_the_longest_pattern(void **arg)
{
    struct world *w = *arg;

    assert_int_equal(assignor(w, "bill"), -1);
    say(w, "assignors b*:p:1 bill*:p:1 bill:p:2 *:p:1 billy");
    assert_int_equal(assignor(w, "bi"), 0);
    assert_int_equal(assignor(w, "billing"), 1);
    assert_int_equal(assignor(w, "bill"), 2);
    assert_int_equal(assignor(w, "x"), 3);
    assert_int_equal(assignor(w, "billy"), -1);
    say(w, "assignors bill:p:2 b*:p:2");
    assert_int_equal(state_assignors(&w->state)->items[0].index,
                     w->state.index - 1);
    assert_int_equal(state_assignors(&w->state)->items[1].index,
                     w->state.index);
}

static void a_refused_lineup_changes_nothing(void **arg)
{
    struct world *w = *arg;
    int64_t digest = state_digest(&w->state);

    assert_int_equal(try(w, "serializers t p:1:4 p:3:1"), ERR_INVALID_REQUEST);
    assert_int_equal(try(w, "serializers t p:1:4 p:2:4"), ERR_INVALID_CONFIG);
    assert_int_equal(try(w, "serializers t p:1:4:keep"), ERR_INVALID_CONFIG);
    assert_int_equal(try(w, "serializers __lanes.t p:1:1"),
                     ERR_INVALID_REQUEST);
    assert_int_equal(state_digest(&w->state), digest);
    say(w, "serializers other p:1:1");
    assert_int_not_equal(state_digest(&w->state), digest);
    say(w, "serializers other");
    assert_int_equal(state_digest(&w->state), digest);
}

static void a_codec_can_be_detached_at_the_limit(void **arg)
{
    struct world *w = *arg;

    for (int i = 0; i < LINEUP_CODECS_MAX; i += 2) {
        say(w, "serializers t p:1:4");
        say(w, "serializers t p:2:4");
    }
    assert_int_equal(try(w, "serializers t p:1:4"), ERR_INVALID_CONFIG);
    say(w, "serializers t p:2:4:drop");
    say(w, "serializers t");
}

/* Data folders hold digests: with another number here they would not open. */
static void the_digest_of_lineups_is_the_same_in_every_version(void **arg)
{
    struct world *w = *arg;

    say(w, "serializers t p:1:1:dead_letter p:2:4");
    say(w, "assignors g*:p:1");
    assert_int_equal((uint64_t)state_digest(&w->state), 0x315feca0e2dd3092);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(
            a_codec_starts_an_epoch_in_partitions_and_journals, begin, end),
        cmocka_unit_test_setup_teardown(
            a_source_stays_while_batches_or_groups_need_it, begin, end),
        cmocka_unit_test_setup_teardown(
            a_new_topic_has_the_serializers_of_its_name, begin, end),
        cmocka_unit_test_setup_teardown(
            the_exact_name_wins_then_the_longest_pattern, begin, end),
        cmocka_unit_test_setup_teardown(a_refused_lineup_changes_nothing, begin,
                                        end),
        cmocka_unit_test_setup_teardown(a_codec_can_be_detached_at_the_limit,
                                        begin, end),
        cmocka_unit_test_setup_teardown(
            the_digest_of_lineups_is_the_same_in_every_version, begin, end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
