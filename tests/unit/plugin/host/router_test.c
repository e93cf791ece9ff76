/* router_test.c - a router over a batch: answers, mistakes and overruns.
 *
 * Each letter of a batch is the value of a record. Offsets start at 100. */
#include "lib/fixture.h"
#include "plugin/host/trial.h"

static struct fixture {
    struct arena arena;
    struct batch_header header;
    struct router_batch batch;
} f;

static int reset(void **state)
{
    (void)state;
    arena_reset(&f.arena);
    return 0;
}

static void build(const char *letters)
{
    static struct plugin_context context;
    struct plugin_batch batch = {.context = &context, .lane = 3};
    struct batch_record records[8];
    int32_t count = 0;

    context.topic = STR_LIT("t");
    context.client_id = STR_LIT("reader");
    for (; letters[count] != '\0'; count++) {
        records[count] =
            (struct batch_record){.value = str_sub(letters + count, 1)};
    }
    assert_int_equal(trial_batch(&f.arena, records, count, &batch), ERR_NONE);
    f.header = *batch.header;
    f.header.base_offset = 100;
    batch.header = &f.header;
    f.batch = trial_router_batch(&batch, STR_LIT("g"));
    f.batch.last_try_offset = -1;
}

static const struct router_result *route(const char *body)
{
    const struct plugin_file file = {
        STR_LIT("p.lua"),
        arena_printf(&f.arena,
                     "return { api = 1, route = function(r, ctx) %s end }",
                     body)};
    /* Enough time that only endless loops exceed it. */
    const struct plugin_spec spec = {.files = &file,
                                     .files_count = 1,
                                     .kind = PLUGIN_ROUTER,
                                     .limits = {.memory_bytes = 1 << 20,
                                                .batch_ns = 200000000,
                                                .batch_ns_max = 200000000,
                                                .load_ms = 5000}};
    struct plugin_program *program;
    struct plugin *plugin;

    assert_int_equal(plugin_program_new(&spec, &program, NULL), ERR_NONE);
    assert_int_equal(plugin_open(program, &plugin, NULL), ERR_NONE);
    router_run(plugin, &f.batch, &f.arena);
    plugin_close(plugin);
    plugin_program_unref(program);
    return f.batch.results;
}

static void fields_and_verdicts_are_read(void **state)
{
    const struct router_result *got;

    build("abacde");
    got = route("if r.value == 'd' then return tm.drop('old') end "
                "if r.value == 'e' then return tm.dead_letter('bad') end "
                "return ({ a = { key = '', at = 15.1, to = 'w*' }, "
                "b = { key = 'b' }, "
                "c = { key = tm.NULL, at = -1, to = false } })[r.value]");
    assert_int_equal(f.batch.end_offset, 106);
    assert_int_equal(f.batch.tally.failures, 0);
    assert_true(got[0].key_hash != 0 && got[0].key_hash != got[1].key_hash);
    assert_int_equal(got[0].key_hash, got[2].key_hash);
    assert_int_equal(got[0].at_ms, 16);
    assert_string_equal(got[0].text.ptr, "w*");
    assert_true(got[3].key_hash == 0 && got[3].at_ms == 0 &&
                str_is_null(got[3].text));
    assert_int_equal(got[4].fate, CHAIN_DROP);
    assert_int_equal(got[5].fate, CHAIN_DEAD_LETTER);
    assert_string_equal(got[5].text.ptr, "p.lua:1: bad");
}

static void a_mistake_fails_only_its_record(void **state)
{
    static const char *const cases[][2] = {
        {"{ key = 'k', ky = false }", "key, at and to, not ky"},
        {"{ 'k' }", "not an unnamed value"},
        {"{ key = 7 }", "a number as `key`: use tostring()"},
        {"{ key = {} }", "a table as `key`"},
        {"{ at = '5' }", "a string as `at`"},
        {"{ at = 2 ^ 63 }", "math.min()"},
        {"{ at = 0 / 0 }", "NaN"},
        {"{ to = 1 }", "a number as `to`"},
        {"{ to = '' }", "1 to 255 bytes"},
        {"{ to = '\\255' }", "of UTF-8"},
        {"{ to = ('x'):rep(256) }", "1 to 255 bytes"},
        {"'k'", "returned a string"},
        {"false", "returned a boolean"},
        {"r", "expected nothing"},
        {"tm.reject()", "cannot return tm.reject()"},
        {"tm.mark()", "cannot return tm.mark()"},
        {"nil, '100 %s'", "p.lua:1: 100 %s"},
        {"error('boom')", "p.lua:1: boom"},
    };

    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        const struct router_result *got;

        build("axa");
        got =
            route(arena_printf(&f.arena, "if r.value == 'x' then return %s end",
                               cases[i][0])
                      .ptr);
        assert_int_equal(f.batch.tally.fates[CHAIN_KEEP], 2);
        assert_true(got[1].is_failure && got[1].key_hash == 0);
        assert_non_null(strstr(got[1].text.ptr, cases[i][1]));
        assert_int_equal(f.batch.tally.reasons->offset, 101);
    }
}

static void ctx_has_the_history_of_each_record(void **state)
{
    struct queue_range ranges[] = {
        {.first = 5, .last = 6, .deliveries = 9},
        {.first = 99, .last = 101, .deliveries = 2, .failed_at_ms = 77},
        {.first = 102, .last = 102}};
    const struct router_result *got;

    build("abc");
    f.batch.history = (struct queue_ranges){ranges, 3};
    got = route("return { to = ('%s '):rep(7):format(ctx.group, ctx.topic, "
                "r.partition, r.offset, ctx.deliveries, ctx.failed_at, "
                "ctx.client_id) }");
    assert_int_equal(f.batch.count, 3);
    assert_string_equal(got[1].text.ptr, "g t 3 101 2 77 nil ");
    assert_string_equal(got[2].text.ptr, "g t 3 102 0 nil nil ");
}

static void an_overrun_fails_a_record_only_at_its_last_try(void **state)
{
    const char *body = "while r.value == 't' do end "
                       "if r.value == 'm' then r.value:rep(1 << 24) end";

    build("amata");
    route(body);
    assert_int_equal(f.batch.halt, CHAIN_HALT_OVERRUN);
    assert_int_equal(f.batch.end_offset, 101);
    assert_int_equal(f.batch.count, 1);
    assert_int_equal(f.batch.tally.failures, 0);

    build("amata");
    f.batch.last_try_offset = 101;
    assert_true(route(body)[1].is_failure);
    assert_int_equal(f.batch.halt, CHAIN_HALT_OVERRUN);
    assert_int_equal(f.batch.end_offset, 103);
    assert_int_equal(f.batch.count, 3);
    assert_int_equal(f.batch.tally.failures, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(fields_and_verdicts_are_read),
        cmocka_unit_test(a_mistake_fails_only_its_record),
        cmocka_unit_test(ctx_has_the_history_of_each_record),
        cmocka_unit_test(an_overrun_fails_a_record_only_at_its_last_try),
    };

    return cmocka_run_group_tests(tests, NULL, reset);
}
