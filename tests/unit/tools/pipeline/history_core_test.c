/* history_core_test.c - checkpoints, and the decision of a starting worker. */
#include "tools/pipeline/history_core.h"
#include "lib/fixture.h"
#include "plugin/tm/store_core.h"

#include <stdlib.h>

#define STATE  "stateAAAAAAAAAAAAAAAAA"
#define SOURCE "sourceAAAAAAAAAAAAAAAA"
#define TARGET "targetAAAAAAAAAAAAAAAA"
#define OTHER  "otherAAAAAAAAAAAAAAAAA"
#define OUTPUT " output=" TARGET ":2:,7@3 pending=70"
#define FOURTH "checkpoint=4 state=" STATE ":1:44 source=" SOURCE ":2"
#define FIFTH  "checkpoint=5 state=" STATE ":2:55 source=" SOURCE ":2"
#define WHOLE  FIFTH ":50@1,51@2" OUTPUT

static const struct history_offset none = {{-1, -1}, false};
static const struct history_offset own = {{40, 1}, true};
static const struct history_offset reset = {{9, 1}, false};
static struct arena arena;

static const struct checkpoint *parsed(const char *text)
{
    return checkpoint_read(str_of(text), &arena);
}

static struct uuid id_of(const char *text)
{
    struct uuid id = {{0}};

    assert_true(text == NULL || uuid_parse(str_of(text), &id));
    return id;
}

static struct history healthy(void)
{
    return (struct history){.stored = parsed(FIFTH OUTPUT),
                            .in_state = parsed(WHOLE),
                            .has_empty_key = true,
                            .state = {id_of(STATE), 2, 55}};
}

/* It has got a third partition since the checkpoints. */
static struct checkpoint_topic topic_of(const char *id, const char *origin)
{
    return (struct checkpoint_topic){
        .id = id_of(id),
        .origin = id_of(origin),
        .count = 3,
        .marks = arena_array(&arena, 3, sizeof(struct checkpoint_mark))};
}

static const char *marks_of(struct checkpoint_topic topic)
{
    struct checkpoint one = {.sources = &topic, .sources_count = 1};

    return strrchr(checkpoint_write(&one, true, 8192, &arena).ptr, ':') + 1;
}

static const char *start(const struct history *h, struct checkpoint_topic topic,
                         struct history_offset a, struct history_offset b)
{
    struct history_offset offsets[] = {a, b, none};

    return history_find_positions(h, offsets, &topic) ? marks_of(topic)
                                                      : "stop";
}

static const char *ends(const struct history *h, struct checkpoint_topic topic)
{
    history_find_ends(h, &topic);
    assert_true(topic.pending_ms == 70 || topic.marks[1].offset < 0);
    topic.pending_ms = 0;
    return marks_of(topic);
}

static void a_pipeline_without_a_checkpoint_is_trusted(void **state)
{
    struct history h = {.has_empty_key = true, .state = {id_of(STATE), 9, 9}};

    (void)state;
    assert_true(history_state_fits(&h));
    assert_string_equal(start(&h, topic_of(SOURCE, NULL), reset, none),
                        "9@-1,,");
    assert_string_equal(ends(&h, topic_of(TARGET, NULL)), ",,");
}

static void the_state_must_fit_the_newest_checkpoint(void **state)
{
    struct history h = healthy();

    (void)state;
    assert_true(history_state_fits(&h));
    h.state.checksum++;
    assert_false(history_state_fits(&h));
    h.in_state = parsed(FOURTH);
    h.state = h.in_state->state;
    assert_false(history_state_fits(&h));
    h.in_state = NULL;
    assert_false(history_state_fits(&h));
    h.in_group = h.stored;
    h.stored = NULL;
    assert_true(history_state_fits(&h)); /* an older release has run since */
    h.has_empty_key = false;
    assert_false(history_state_fits(&h));
    h.state.id = id_of(OTHER);
    assert_true(history_state_fits(&h));
}

static void deleted_offsets_come_from_the_state_or_stop_it(void **state)
{
    struct checkpoint_topic source = topic_of(SOURCE, NULL);
    struct history h = healthy();

    (void)state;
    assert_string_equal(start(&h, source, own, reset), "40@1,9@-1,");
    assert_string_equal(start(&h, source, none, reset), "50@1,9@-1,");
    h.in_state = parsed(FOURTH ":40@1,41@1");
    assert_string_equal(start(&h, source, none, none), "stop");
    assert_string_equal(start(&h, topic_of(OTHER, NULL), none, none), ",,");
    h.state.id = id_of(OTHER);
    assert_string_equal(start(&h, source, own, none), "stop");
    assert_string_equal(start(&h, source, none, none), ",,");
    h.state.id = id_of(NULL);
    assert_string_equal(start(&h, source, none, none), "stop");
}

static void a_newer_state_overrules_offsets_but_no_reset(void **state)
{
    struct history h = healthy();

    (void)state;
    h.stored = parsed(FOURTH);
    assert_true(history_state_fits(&h));
    assert_string_equal(start(&h, topic_of(SOURCE, NULL), own, reset),
                        "50@1,9@-1,");
}

static void a_copy_has_the_offsets_but_not_the_epochs(void **state)
{
    struct history h = healthy();

    (void)state;
    assert_string_equal(ends(&h, topic_of(TARGET, NULL)), ",7@3,");
    h.in_group = h.stored;
    h.stored = NULL;
    h.state_origin = h.state.id;
    h.state.id = id_of(OTHER);
    assert_string_equal(start(&h, topic_of(OTHER, SOURCE), own, own),
                        "50@-1,51@-1,");
    assert_string_equal(ends(&h, topic_of(OTHER, TARGET)), ",7@-1,");
    assert_string_equal(ends(&h, topic_of(OTHER, NULL)), ",,");
}

static void the_text_has_room_for_sources_and_new_words(void **state)
{
    struct history h = healthy();

    (void)state;
    assert_string_equal(checkpoint_write(h.in_state, true, 8192, &arena).ptr,
                        WHOLE);
    assert_string_equal(checkpoint_write(h.in_state, false, 8192, &arena).ptr,
                        FIFTH OUTPUT);
    h.in_state = parsed(WHOLE " clock=1 source=" OTHER ":1:8@0");
    assert_string_equal(start(&h, topic_of(OTHER, NULL), none, none), "8@0,,");
}

static void marks_that_do_not_fit_are_left_out(void **state)
{
    static struct checkpoint_mark marks[1000];
    struct checkpoint_topic topics[PIPELINE_TARGETS_MAX + 1];
    struct checkpoint wide = {.sources = topics,
                              .sources_count = 8,
                              .outputs = topics,
                              .outputs_count = ARRAY_COUNT(topics)};
    struct str text;

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(topics); i++) {
        topics[i] = (struct checkpoint_topic){.count = 1000, .marks = marks};
    }
    text = checkpoint_write(&wide, false, 8192, &arena);
    assert_true(text.len <= 8192);
    assert_non_null(parsed(text.ptr)->outputs[0].marks);
    assert_null(parsed(text.ptr)->outputs[PIPELINE_TARGETS_MAX].marks);
    for (size_t i = 8; i < ARRAY_COUNT(topics); i++) {
        topics[i].pending_ms = INT64_MAX;
    }
    assert_true(checkpoint_write(&wide, false, 8192, &arena).len <= 8192);
}

static void a_damaged_text_is_refused_or_can_be_written_again(void **state)
{
    static const char letters[] = " =:,@-09x";
    unsigned seed = 1;
    int valid = 0;

    (void)state;
    for (int i = 0; i < 20000; i++) {
        char text[] = WHOLE;
        const struct checkpoint *read;

        for (int n = 0; n <= i % 3; n++) {
            size_t at = (size_t)rand_r(&seed) % (sizeof(text) - 1);

            text[at] = letters[(size_t)rand_r(&seed) % sizeof(letters)];
        }
        read = parsed(text);
        if (read != NULL) {
            const char *again = checkpoint_write(read, true, 8192, &arena).ptr;

            assert_string_equal(
                checkpoint_write(parsed(again), true, 8192, &arena).ptr, again);
            valid++;
        }
        arena_reset(&arena);
    }
    assert_in_range(valid, 1000, 19000);
}

/* Stored checkpoints have this sum, so another one would stop all pipelines. */
static void the_checksum_of_a_state_never_changes(void **state)
{
    struct store_entry entry = {STR_LIT("key"), STR_LIT("12"), true, 1000};
    struct state_store *store = store_new();

    (void)state;
    store_set(store, &entry);
    entry.value = STR_NULL;
    store_begin(store);
    store_set(store, &entry);
    assert_int_equal(store_checksum(store), 0);
    store_rollback(store);
    assert_int_equal(store_checksum(store), UINT64_C(0x7f724d3af768a6eb));
    store_free(store);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_pipeline_without_a_checkpoint_is_trusted),
        cmocka_unit_test(the_state_must_fit_the_newest_checkpoint),
        cmocka_unit_test(deleted_offsets_come_from_the_state_or_stop_it),
        cmocka_unit_test(a_newer_state_overrules_offsets_but_no_reset),
        cmocka_unit_test(a_copy_has_the_offsets_but_not_the_epochs),
        cmocka_unit_test(the_text_has_room_for_sources_and_new_words),
        cmocka_unit_test(marks_that_do_not_fit_are_left_out),
        cmocka_unit_test(a_damaged_text_is_refused_or_can_be_written_again),
        cmocka_unit_test(the_checksum_of_a_state_never_changes),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
