/* plugin_test.c - a script decides about the records of a batch, and cannot do
 * more than that. */
#include "lib/fixture.h"
#include "plugin/host/plugin.h"

#include <stdio.h>

enum { PARTITIONS = 12, RECORDS_MAX = 1000 };

struct fixture {
    struct arena arena;
    struct plugin_program *program;
    struct plugin *plugin;
    struct batch_header header;
    struct str payload;
    int32_t homes[RECORDS_MAX];
    struct plugin_batch batch;
    struct str options;
};

static int setup(void **state)
{
    static struct fixture f;

    f = (struct fixture){0};
    *state = &f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    plugin_close(f->plugin);
    plugin_program_unref(f->program);
    arena_reset(&f->arena);
    return 0;
}

static enum err load(struct fixture *f, const char *source, struct why *why)
{
    const struct plugin_file file = {STR_LIT("plugins/p.lua"), str_of(source)};
    const struct plugin_spec spec = {.files = &file,
                                     .files_count = 1,
                                     .options = f->options,
                                     .topic = STR_LIT("users"),
                                     .partitions = PARTITIONS,
                                     .limits = PLUGIN_LIMITS};
    enum err err = plugin_program_new(&spec, &f->program, why);

    return err ? err : plugin_open(f->program, &f->plugin, why);
}

/* A batch of these values, with the keys "k0", "k1"... */
static void records(struct fixture *f, int count, const char *const *values)
{
    static const struct record_header header = {{"region", 6}, {"eu", 2}};
    struct batch_options options = BATCH_OPTIONS;
    struct batch_builder builder;
    struct str out;

    batch_builder_init(&builder, &f->arena, &options, 0);
    for (int i = 0; i < count; i++) {
        batch_builder_add(
            &builder,
            &(struct batch_record){.timestamp = 1000 + i,
                                   .key = arena_printf(&f->arena, "k%d", i),
                                   .value = str_of(values ? values[i] : "{}"),
                                   .headers = &header,
                                   .headers_count = 1});
    }
    assert_int_equal(batch_builder_finish(&builder, &out), ERR_NONE);
    assert_int_equal(batch_parse(out.ptr, out.len, &f->header), ERR_NONE);
    assert_int_equal(
        batch_payload(out.ptr, &f->header, 1 << 20, &f->arena, &f->payload),
        ERR_NONE);
}

static void run(struct fixture *f)
{
    static const struct plugin_context context = {.topic = {"users", 5},
                                                  .client_id = {"tutorial", 8}};

    f->batch = (struct plugin_batch){.header = &f->header,
                                     .payload = f->payload,
                                     .context = &context,
                                     .lane = 7,
                                     .partitions = PARTITIONS,
                                     .store.arena = &f->arena,
                                     .homes = f->homes};
    plugin_partition(f->plugin, &f->batch);
}

static void ten_lines_send_records_by_country(void **state)
{
    static const char source[] =
        "return function(key, all, available, record)\n"
        "  local country = record:json(\"address.country\")\n"
        "  if country == \"DE\" then return 0 end\n"
        "  if country == \"FR\" then return 1 end\n"
        "end\n";
    static const char *const values[] = {
        "{\"address\": {\"country\": \"DE\"}}",
        "{\"address\": {\"country\": \"FR\"}}",
        "{\"address\": {\"country\": \"IT\"}}",
        "no JSON",
        NULL,
    };
    struct fixture *f = *state;

    assert_int_equal(load(f, source, NULL), ERR_NONE);
    records(f, 5, values);
    run(f);
    assert_int_equal(f->batch.failures, 0);
    assert_int_equal(f->homes[0], 0);
    assert_int_equal(f->homes[1], 1);
    assert_int_equal(f->homes[2], PLUGIN_KEEP);
    assert_int_equal(f->homes[3], PLUGIN_KEEP);
    assert_int_equal(f->homes[4], PLUGIN_KEEP);
}

static void a_script_sees_all_of_a_record(void **state)
{
    static const char source[] =
        "local options\n"
        "return { api = 1, options = { n = { type = 'integer' } },\n"
        "  init = function(o, env) options = o\n"
        "    assert(env.topic == 'users') end,\n"
        "  partition = function(key, all, available, r, ctx)\n"
        "    assert(key == 'k0' and r.key == key and r.key_size == 2)\n"
        "    assert(#all == 12 and all[1] == 0 and all[12] == 11)\n"
        "    assert(#available == 12)\n"
        "    assert(r.timestamp == 1000 and r.partition == 7)\n"
        "    assert(r.headers.region == 'eu' and r.offset == nil)\n"
        "    assert(r:header_list()[1][2] == 'eu')\n"
        "    assert(r.value_size == #r.value and r.value_is_utf8 == true)\n"
        "    local v = r:json()\n"
        "    assert(v.big == 9007199254740993 and v.list[2] == 2.5)\n"
        "    assert(r:json('list.0') == 1 and r:json('t') == 'a\\tb')\n"
        "    assert(r:u8(1) == 123 and r:u16(100) == nil)\n"
        "    assert(r.nothing == nil)\n"
        "    assert(ctx.topic == 'users' and ctx.client_id == 'tutorial')\n"
        "    return options.n\n"
        "  end }\n";
    static const char *const values[] = {
        "{\"big\": 9007199254740993, \"list\": [1, 2.5], \"t\": \"a\\tb\"}"};
    struct fixture *f = *state;

    f->options = STR_LIT("{\"n\": 3}");
    assert_int_equal(load(f, source, NULL), ERR_NONE);
    records(f, 1, values);
    run(f);
    assert_string_equal(f->batch.why.text, "");
    assert_int_equal(f->homes[0], 3);
}

static void a_record_that_fails_is_alone(void **state)
{
    static const struct {
        const char *body;
        const char *why;
    } cases[] = {
        {"error('bad')", "plugins/p.lua:3: bad"},
        {"return nil, 'no region'", "plugins/p.lua:1: no region"},
        {"return 12",
         "plugins/p.lua:1: returned 12 for a topic with 12 partitions (0-11)"},
        {"return -1", "returned -1 for a topic with 12 partitions (0-11)"},
        {"return '3'",
         "plugins/p.lua:1: returned a string: expected the number "
         "of a partition, or nil"},
        {"return 1.5", "returned 1.5 for a topic with 12 partitions (0-11)"},
        {"return {}", "returned a table: "},
        {"local x = nil; return x.y", "plugins/p.lua:3: "},
    };
    struct fixture *f = *state;

    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        struct str source = arena_printf(
            &f->arena,
            "return function(key)\n  if key ~= 'k1' then return 5 end\n"
            "  %s\nend\n",
            cases[i].body);

        assert_int_equal(load(f, source.ptr, NULL), ERR_NONE);
        records(f, 3, NULL);
        run(f);
        assert_int_equal(f->homes[0], 5);
        assert_int_equal(f->homes[1], PLUGIN_FAILED);
        assert_int_equal(f->homes[2], 5);
        assert_int_equal(f->batch.failures, 1);
        assert_int_equal(f->batch.failed_record, 1);
        assert_non_null(strstr(f->batch.why.text, cases[i].why));
        assert_int_equal(teardown(state), 0);
        assert_int_equal(setup(state), 0);
    }
}

static void what_does_not_end_is_stopped(void **state)
{
    static const char *const bodies[] = {
        "while true do end",
        "while true do pcall(function() while true do end end) end",
        "local function f() pcall(f); f() end f()",
        "string.rep('a', 100):find(string.rep('a*', 30) .. 'b')",
        "local s = 'x' while true do s = s .. s end",
        "local t = {} while true do t[#t + 1] = {} end",
        "while true do ('x'):rep(1e6) end",
        "local function f() return f() end f()",
    };
    struct fixture *f = *state;

    for (size_t i = 0; i < ARRAY_COUNT(bodies); i++) {
        struct str source = arena_printf(
            &f->arena,
            "return function(key)\n  if key ~= 'k1' then return 5 end\n"
            "  %s\nend\n",
            bodies[i]);

        assert_int_equal(load(f, source.ptr, NULL), ERR_NONE);
        records(f, 3, NULL);
        run(f);
        assert_int_equal(f->homes[0], 5);
        assert_int_equal(f->homes[1], PLUGIN_FAILED);
        assert_int_equal(f->homes[2], 5);
        run(f); /* and the state goes on */
        assert_int_equal(f->homes[2], 5);
        assert_int_equal(teardown(state), 0);
        assert_int_equal(setup(state), 0);
    }
}

static void a_trial_gives_a_batch_of_endless_loops_up(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(load(f,
                          "return function(key)\n"
                          "  if key == 'k0' then return 5 end\n"
                          "  while true do end\nend\n",
                          NULL),
                     ERR_NONE);
    records(f, RECORDS_MAX, NULL);
    run(f);
    assert_int_equal(f->homes[0], 5);
    assert_int_equal(f->batch.failures, RECORDS_MAX - 1);
    assert_int_equal(f->batch.overruns.count, PLUGIN_OVERRUNS_MAX);
    assert_in_range(f->batch.overruns.runaways, 2, PLUGIN_OVERRUNS_MAX);
}

static void records_that_fail_slowly_do_not_overrun(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(load(f,
                          "return function()\n"
                          "  for _ = 1, 2e4 do end\n  error('no')\nend\n",
                          NULL),
                     ERR_NONE);
    records(f, RECORDS_MAX, NULL);
    run(f);
    assert_int_equal(f->batch.failures, RECORDS_MAX);
    assert_int_equal(f->batch.overruns.count, 0);
}

/* The slow script takes many turns, and draws the same numbers. */
static void turns_do_not_change_the_numbers_of_chance(void **state)
{
    static int32_t quick[RECORDS_MAX];
    struct fixture *f = *state;

    for (int spins = 0; spins <= 40000; spins += 40000) {
        char source[200];

        snprintf(source, sizeof(source),
                 "return { api = 1, needs = { 'random' }, partition =\n"
                 "function() for _ = 1, %d do end\n"
                 "return tm.random.integer(0, 11) end }",
                 spins);
        plugin_close(f->plugin);
        plugin_program_unref(f->program);
        assert_int_equal(load(f, source, NULL), ERR_NONE);
        records(f, RECORDS_MAX, NULL);
        run(f);
        assert_int_equal(f->batch.failures, 0);
        if (spins == 0) {
            memcpy(quick, f->homes, sizeof(quick));
        }
    }
    assert_memory_equal(quick, f->homes, sizeof(quick));
}

static void a_record_is_gone_after_its_call(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(load(f,
                          "local kept\n"
                          "return function(key, all, available, r, ctx)\n"
                          "  local was = kept\n  kept = ctx\n"
                          "  if was and was ~= ctx then\n"
                          "    assert(was.batch.r == r) end\n"
                          "  ctx.batch.r = r\n  return 1\nend\n",
                          NULL),
                     ERR_NONE);
    records(f, 2, NULL);
    run(f);
    run(f);
    assert_int_equal(f->batch.failures, 0);
}

/* Asks a plugin about the record of f; gives the partition. */
static int32_t ask(struct fixture *f, struct plugin *plugin)
{
    struct plugin *own = f->plugin;

    f->plugin = plugin;
    run(f);
    f->plugin = own;
    assert_string_equal(f->batch.why.text, "");
    return f->homes[0];
}

static void threads_and_generations_share_tm_kv(void **state)
{
    static const char source[] =
        "return { api = 1, needs = { 'kv' }, partition = function()\n"
        "  tm.metric.count('asked') return tm.kv.incr('n') end }";
    const struct plugin_file file = {STR_LIT("p.lua"), str_of(source)};
    struct plugin_spec spec = {
        .files = &file, .files_count = 1, .limits = PLUGIN_LIMITS};
    const struct plugin_metric *metrics;
    struct fixture *f = *state;
    struct plugin_program *next;
    struct plugin *other;

    assert_int_equal(load(f, source, NULL), ERR_NONE);
    assert_int_equal(plugin_open(f->program, &other, NULL), ERR_NONE);
    records(f, 1, NULL);
    assert_int_equal(ask(f, f->plugin), 1);
    assert_int_equal(ask(f, other), 2);
    plugin_close(other);
    spec.before = f->program;
    assert_int_equal(plugin_program_new(&spec, &next, NULL), ERR_NONE);
    assert_int_equal(plugin_open(next, &other, NULL), ERR_NONE);
    assert_int_equal(ask(f, other), 3);
    assert_int_equal(plugin_program_metrics(next, &f->arena, &metrics), 1);
    assert_string_equal(metrics->name.ptr, "asked");
    assert_int_equal((int)metrics->value, 3);
    plugin_close(other);
    plugin_program_unref(next);
    /* Another program has its own. */
    spec.before = NULL;
    assert_int_equal(plugin_program_new(&spec, &next, NULL), ERR_NONE);
    assert_int_equal(plugin_open(next, &other, NULL), ERR_NONE);
    assert_int_equal(ask(f, other), 1);
    plugin_close(other);
    plugin_program_unref(next);
}

static void more_labels_than_fit_are_counted_together(void **state)
{
    const struct plugin_metric *metrics;
    struct fixture *f = *state;

    /* init() runs twice: once to try the plugin. */
    assert_int_equal(load(f,
                          "return { api = 1, partition = print,\n"
                          "  init = function() for i = 1, 100 do\n"
                          "    tm.metric.count('seen', 1, { key = 'k' .. i })\n"
                          "  end\n"
                          "  tm.metric.count('seen', 1, {\n"
                          "    key = ('x'):rep(2000) })\n  end }\n",
                          NULL),
                     ERR_NONE);
    assert_int_equal(plugin_program_metrics(f->program, &f->arena, &metrics),
                     64);
    assert_string_equal(metrics[62].labels.ptr, "{key=\"k63\"}");
    assert_string_equal(metrics[63].labels.ptr, "{other=\"true\"}");
    assert_int_equal((int)metrics[63].value, 2 * (100 - 63 + 1));
}

static void chance_repeats_for_a_batch_that_is_sent_again(void **state)
{
    struct fixture *f = *state;
    int32_t first[RECORDS_MAX];
    int others = 0;

    assert_int_equal(load(f,
                          "return { api = 1, needs = { 'random' },\n"
                          "partition = function(_, all)\n"
                          "  return all[tm.random.integer(1, #all)] end }",
                          NULL),
                     ERR_NONE);
    records(f, 100, NULL);
    f->header.producer_id = 5;
    f->header.producer_epoch = 1;
    f->header.base_sequence = 70;
    run(f);
    assert_int_equal(f->batch.failures, 0);
    memcpy(first, f->homes, sizeof(first));
    run(f);
    assert_memory_equal(first, f->homes, 100 * sizeof(first[0]));
    f->header.base_sequence = 170;
    run(f);
    for (int i = 0; i < 100; i++) {
        others += first[i] != f->homes[i];
    }
    assert_true(others > 50);
}

static void what_cannot_be_loaded_says_why(void **state)
{
    static const struct {
        const char *source;
        const char *why;
    } cases[] = {
        {"return function(", "plugins/p.lua:1: "},
        {"return 5", "plugins/p.lua: returned a number: a plugin returns"},
        {"", "plugins/p.lua: returned nil"},
        {"return { api = 1 }", "partition: is missing"},
        {"while true do end", "took more than 500 ms"},
        {"return { api = 1, init = function() error('no') end,\n"
         "partition = print }",
         "plugins/p.lua:1: init failed: no"},
        {"\033Lua", "compiled Lua"},
    };
    struct fixture *f = *state;

    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        struct why why = {0};

        assert_int_not_equal(load(f, cases[i].source, &why), ERR_NONE);
        if (strstr(why.text, cases[i].why) == NULL) {
            fail_msg("%s: %s", cases[i].source, why.text);
        }
    }
}

static void each_batch_gets_a_whole_list_of_many_partitions(void **state)
{
    static const char source[] =
        "local turn, changes = 0, { type, table.remove, type,\n"
        "  function(all) all[50] = 7 end, function(all) all[50] = 49.0 end,\n"
        "  function(all) all[50] = nil end, function(all) all.n = 1 end,\n"
        "  function(all) all[1] = 1 end, function(all) all[#all + 1] = 0 end,\n"
        "  function(all) table.sort(all, function(a, b) return a > b end) end "
        "}\n"
        "return function(key, all)\n"
        "  local count = #all\n"
        "  for i = 1, count do assert(tostring(all[i]) == tostring(i - 1)) "
        "end\n"
        "  changes[turn % #changes + 1](all)\n"
        "  turn = turn + 1\n"
        "  return count - 1\n"
        "end\n";
    struct fixture *f = *state;

    assert_int_equal(load(f, source, NULL), ERR_NONE);
    records(f, 1, NULL);
    run(f);
    for (int32_t i = 0; i < 40; i++) {
        f->batch.partitions = 100 + i / 18;
        plugin_partition(f->plugin, &f->batch);
        assert_int_equal(f->homes[0], f->batch.partitions - 1);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(
            each_batch_gets_a_whole_list_of_many_partitions, setup, teardown),
        cmocka_unit_test_setup_teardown(ten_lines_send_records_by_country,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(a_script_sees_all_of_a_record, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(a_record_that_fails_is_alone, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(what_does_not_end_is_stopped, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(records_that_fail_slowly_do_not_overrun,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(
            more_labels_than_fit_are_counted_together, setup, teardown),
        cmocka_unit_test_setup_teardown(
            a_trial_gives_a_batch_of_endless_loops_up, setup, teardown),
        cmocka_unit_test_setup_teardown(
            turns_do_not_change_the_numbers_of_chance, setup, teardown),
        cmocka_unit_test_setup_teardown(a_record_is_gone_after_its_call, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(threads_and_generations_share_tm_kv,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(
            chance_repeats_for_a_batch_that_is_sent_again, setup, teardown),
        cmocka_unit_test_setup_teardown(what_cannot_be_loaded_says_why, setup,
                                        teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
