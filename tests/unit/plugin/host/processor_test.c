/* Calls of a processor, as the worker of a pipeline makes them. */
#include "plugin/host/processor.h"
#include "plugin/tm/lookup_table.h"

#include "lib/fixture.h"

/* on_record runs the given code; on_due emits its entry, or fails for false. */
#define SOURCE                                                                 \
    "local kept = {} return { api = 1, needs = { 'state' }, on_record = "      \
    "function(record, ctx) %s end, on_due = function(key, value) "             \
    "assert(value and not tm.state.get(key)) tm.emit { topic = 'a', value = "  \
    "value } end }"

static struct {
    struct arena arena;
    struct state_store *state;
    struct processor_lookup lookup;
    struct processor *processor;
    size_t memory_bytes;
    struct plugin_limits limits;
} f;

static int set_up(void **state)
{
    f.state = store_new();
    f.lookup = (struct processor_lookup){STR_LIT("names"),
                                         lookup_table_new((struct decoder){0})};
    f.processor = NULL;
    f.memory_bytes = 1 << 20;
    f.limits = plugin_kind_limits(PLUGIN_PROCESSOR);
    return 0;
}

static int tear_down(void **state)
{
    processor_close(f.processor);
    store_free(f.state);
    lookup_table_free(f.lookup.rows);
    arena_reset(&f.arena);
    return 0;
}

static struct processor_result run_again(void)
{
    const struct record record = {.offset_delta = 2,
                                  .key = STR_LIT("k"),
                                  .value = STR_LIT("{\"x\":10.10}"),
                                  .headers_count = 1,
                                  .headers = STR_LIT("\2h\2v")};

    return processor_on_record(f.processor,
                               &(struct processor_input){&record, 3, 42, 1000});
}

/* Replaces the script, keeps the state, and processes one record. */
static struct processor_result run(const char *code)
{
    static const struct processor_target targets[] = {{{"a", 1}, 2},
                                                      {{"b", 1}, 0}};
    static const struct plugin_context context = {.topic = {"in", 2}};
    const struct plugin_file file = {STR_LIT("p.lua"),
                                     arena_printf(&f.arena, SOURCE, code)};
    const struct plugin_spec spec = {.files = &file,
                                     .files_count = 1,
                                     .kind = PLUGIN_PROCESSOR,
                                     .limits = f.limits};
    struct processor_options options = {.context = &context,
                                        .targets = targets,
                                        .targets_count = 2,
                                        .lookups = &f.lookup,
                                        .lookups_count = 1,
                                        .state = f.state,
                                        .memory_bytes = f.memory_bytes};
    struct why why;

    processor_close(f.processor);
    f.processor = NULL;
    if (plugin_program_new(&spec, &options.program, &why) ||
        processor_open(&options, &f.processor, &why)) {
        fail_msg("%s", why.text);
    }
    plugin_program_unref(options.program);
    return run_again();
}

static struct processor_result expect_done(const char *code)
{
    struct processor_result result = run(code);

    if (result.outcome != PROCESSOR_DONE) {
        fail_msg("%s: %s", code, result.reason.ptr);
    }
    return result;
}

/* Also expects that the call leaves no trace. Returns its timeouts. */
static int32_t expect_end(const char *code, enum processor_outcome outcome,
                          const char *text)
{
    size_t bytes = store_bytes(f.state);
    size_t changed_bytes = store_changed_bytes(f.state);
    struct processor_result result =
        run(arena_printf(&f.arena,
                         "tm.emit { topic = 'a' } tm.state.set('trace', 1) %s",
                         code)
                .ptr);

    if (result.outcome != outcome || strstr(result.reason.ptr, text) == NULL) {
        fail_msg("%s: %d, %.*s", code, result.outcome, STR_ARG(result.reason));
    }
    assert_int_equal(result.emits_count, 0);
    assert_int_equal(store_bytes(f.state), bytes);
    assert_int_equal(store_changed_bytes(f.state), changed_bytes);
    return result.timeouts;
}

static void an_emit_takes_its_missing_parts_from_the_record(void **state)
{
    const struct processor_emit *emits =
        expect_done(
            "assert(record.partition == 3 and record.offset == 42) "
            "assert(ctx.topic == 'in') tm.emit { topic = 'a' } "
            "tm.emit { topic = 'b', key = 7, value = { record:json() }, "
            "  headers = { { 'n' } }, timestamp = 5, partition = 9 } "
            "tm.emit { topic = 'a', key = tm.NULL, value = tm.NULL, "
            "  headers = {} }")
            .emits;

    assert_int_equal(emits[0].partition, -1);
    assert_int_equal(emits[0].record.timestamp, 1000);
    assert_string_equal(emits[0].record.key.ptr, "k");
    assert_string_equal(emits[0].record.headers_encoded.ptr, "\2h\2v");
    assert_int_equal(emits[1].target, 1);
    assert_int_equal(emits[1].partition, 9);
    assert_int_equal(emits[1].record.timestamp, 5);
    assert_string_equal(emits[1].record.key.ptr, "7");
    assert_string_equal(emits[1].record.value.ptr, "[{\"x\":10.10}]");
    assert_string_equal(emits[1].record.headers_encoded.ptr, "\2n\1");
    assert_null(emits[2].record.key.ptr);
    assert_null(emits[2].record.value.ptr);
    assert_int_equal(emits[2].record.headers_count, 0);
}

static void values_of_the_state_come_back_exactly(void **state)
{
    expect_done("for _, v in ipairs { 0, math.mininteger, math.maxinteger, "
                "  1.0, -0.0, 0.1 + 0.2, 2^63, 1e15, 5e-324, true, false, "
                "  '', '1', '\\0\\255', tm.NULL } do "
                "  tm.state.set('k', v) local got = tm.state.get('k') "
                "  assert(got == v and tostring(got) == tostring(v), v) end "
                "tm.state.set('k', { a = { 1, 2.0, false }, b = {} }) "
                "assert(tm.json.encode(tm.state.get('k')) == "
                "  '{\"a\":[1,2.0,false],\"b\":{}}') "
                "tm.state.set('k', nil) assert(tm.state.get('k') == nil)");
}

static void a_mistake_is_explained_and_leaves_no_trace(void **state)
{
    static const char *const cases[][2] = {
        {"error('no')", "p.lua:1: no"},
        {"return nil, 'no'", "p.lua:1: no"},
        {"tm.emit { vaule = 1 }", "p.lua:1: tm.emit: unknown field \"vaule\""},
        {"tm.emit { 'x' }", "a field has no name"},
        {"tm.emit(record)", "tm.forward() to copy the record"},
        {"tm.emit {}", "has several targets: a, b"},
        {"tm.emit { topic = 'c' }", "\"c\" is not in the pipeline's `to`"},
        {"tm.emit { topic = 'a', partition = 2 }", "\"a\" has 0 to 1"},
        {"tm.emit { partition = -1 }", "from 0, got -1"},
        {"tm.emit { key = {} }", "key: expected a string, got a table"},
        {"tm.emit { headers = { n = 1 } }", "a header that is not a string"},
        {"tm.emit { value = { f = print } }", "JSON has no function"},
        {"tm.lookup('x', 'k')", "add it to the pipeline's `lookup`"},
        {"tm.state.get(nil)", "not empty, got nil"},
        {"tm.state.set('', 1)", "not empty, got \"\""},
        {"tm.state.set('k')", "the value is missing"},
        {"tm.state.set('k', 1, 1.5)", "milliseconds since 1970, got 1.5"},
        {"tm.state.set('k', ('x'):rep(1e3):rep(1e3))",
         "more than 1000000 bytes"},
        {"return 'x'", "on_record returned a string: write records with"},
        {"return record", "returned a record"},
        {"return tm.drop()", "returned a serializer's verdict"},
    };

    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        expect_end(cases[i][0], PROCESSOR_FAILED, cases[i][1]);
    }
    expect_end("return tm.dead_letter('bad')", PROCESSOR_DEAD_LETTER, "bad");
    assert_int_equal(
        expect_end("while true do end", PROCESSOR_FAILED, "took more than"), 3);
}

static void endless_output_is_over_the_limit(void **state)
{
    static const char *const cases[][2] = {
        {"tm.emit { topic = 'a', key = '', value = '' }", "16 MiB"},
        {"pcall(tm.emit, { topic = 'a' })", "16 MiB"},
        {"pcall(tm.state.set, i, 1)", "more than 1 MiB"},
    };

    /* On a slow machine, the default time would end before the size limit. */
    f.limits.batch_ns = f.limits.batch_ns_max = INT64_C(30000000000);
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        expect_end(
            arena_printf(&f.arena, "for i = 1, 1e18 do %s end", cases[i][0])
                .ptr,
            PROCESSOR_OVER_LIMIT, cases[i][1]);
    }
    f.limits = plugin_kind_limits(PLUGIN_PROCESSOR);
    expect_end(
        "while true do for _ = 1, 3e5 do end tm.emit { topic = 'a' } end",
        PROCESSOR_OVER_LIMIT, "endless loop");
    assert_int_equal(expect_done("for i = 1, 50000 do tm.emit { topic = 'a', "
                                 "value = { n = i } } end")
                         .emits_count,
                     50000);
}

static void a_full_state_may_change_but_not_grow(void **state)
{
    expect_done("tm.state.set('a', 1) tm.state.set('b', 1)");
    f.memory_bytes = 2 * store_bytes(f.state);
    lookup_table_load(
        f.lookup.rows,
        &(struct lookup_row){.key = STR_LIT("7"),
                             .value = arena_printf(&f.arena, "%999d", 1)});
    expect_end("", PROCESSOR_OVER_LIMIT, "raise the pipeline's `memory`");
    expect_done("assert(#tm.lookup('names', 7) == 999) "
                "assert(not tm.lookup('names', nil)) tm.state.set('a', 2) "
                "tm.state.set('c', 1) tm.state.set('b', nil)");
}

static void a_due_entry_stays_if_its_call_fails(void **state)
{
    struct processor_result result;

    expect_done("tm.state.set('b', false, 5) tm.state.set('a', { 1 }, 5)");
    result = processor_on_due(f.processor, 77);
    assert_int_equal(result.emits_count, 1);
    assert_null(result.emits[0].record.key.ptr);
    assert_string_equal(result.emits[0].record.value.ptr, "[1]");
    assert_int_equal(result.emits[0].record.timestamp, 77);
    assert_int_equal(processor_on_due(f.processor, 77).outcome,
                     PROCESSOR_FAILED);
    assert_int_equal(store_count(f.state), 1);
}

static void a_clogged_lua_state_fails_no_record(void **state)
{
    expect_done("kept[#kept + 1] = ctx.topic:rep(500):rep(200)");
    for (int i = 0; i < 400; i++) {
        assert_int_equal(run_again().outcome, PROCESSOR_DONE);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(an_emit_takes_its_missing_parts_from_the_record),
        TEST(values_of_the_state_come_back_exactly),
        TEST(a_mistake_is_explained_and_leaves_no_trace),
        TEST(endless_output_is_over_the_limit),
        TEST(a_full_state_may_change_but_not_grow),
        TEST(a_due_entry_stays_if_its_call_fails),
        TEST(a_clogged_lua_state_fails_no_record),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
