/* chain_test.c - serializers over a batch: verdicts, order, failures, bounds.
 *
 * A batch is written as its values, "a b -", where "-" is a tombstone. Results
 * add "+" for each header, and the fate unless it is keep: "a+:mark". */
#include "lib/fixture.h"
#include "plugin/host/chain.h"

#define PRODUCE(body) "on_produce = function(r, ctx) " body " end,"
#define FETCH(body)   "on_fetch = function(r, ctx) " body " end,"
#define CODEC                                                                  \
    "encode = function(v) return '<' .. v end,"                                \
    "decode = function(v) return assert(v:match '^<(.*)', v) end,"

static struct fixture {
    struct arena arena;
    struct chain_member members[4];
    struct batch_options options;
    int32_t step; /* between offsets */
    struct batch_header header;
    struct chain_input input;
    struct chain_result result;
    struct why why;
} f;

static int reset(void **state)
{
    static const struct plugin_context context;

    (void)state;
    for (int32_t i = 0; i < f.input.members_count; i++) {
        plugin_close(f.members[i].plugin);
    }
    arena_reset(&f.arena);
    f = (struct fixture){.options = BATCH_OPTIONS,
                         .step = 1,
                         .input = {.members = f.members,
                                   .header = &f.header,
                                   .context = &context,
                                   .record_bytes_max = 1000,
                                   .bytes_max = 2000}};
    return 0;
}

static enum err load(const char *fields, struct plugin_program **out)
{
    const struct plugin_file file = {
        STR_LIT("p.lua"),
        arena_printf(&f.arena, "return { api = 1,\n%s }", fields)};
    /* Enough time that only endless loops exceed it. */
    const struct plugin_spec spec = {.files = &file,
                                     .files_count = 1,
                                     .kind = PLUGIN_SERIALIZER,
                                     .limits = {.memory_bytes = 1 << 20,
                                                .batch_ns = 200000000,
                                                .batch_ns_max = 200000000,
                                                .load_ms = 5000}};

    return plugin_program_new(&spec, out, &f.why);
}

static struct chain_member *add(const char *fields)
{
    struct chain_member *member = &f.members[f.input.members_count++];
    struct plugin_program *program;

    assert_int_equal(load(fields, &program), ERR_NONE);
    assert_int_equal(plugin_open(program, &member->plugin, NULL), ERR_NONE);
    member->hooks = plugin_program_manifest(program)->hooks;
    plugin_program_unref(program);
    return member;
}

static void build(const char *values)
{
    struct batch_builder builder;
    struct str batch;

    batch_builder_init(&builder, &f.arena, &f.options, 0);
    for (int32_t i = 0; *values != '\0'; i++) {
        struct str value = str_sub(values, strcspn(values, " "));

        batch_builder_add_at(
            &builder, i * f.step,
            &(struct batch_record){.timestamp = 1000 + i,
                                   .key = STR_LIT("k"),
                                   .value = *values == '-' ? STR_NULL : value});
        values += value.len + (values[value.len] == ' ');
    }
    builder.last_offset_delta += f.step - 1;
    assert_int_equal(batch_builder_finish(&builder, &batch), ERR_NONE);
    assert_int_equal(batch_parse(batch.ptr, batch.len, &f.header), ERR_NONE);
    assert_int_equal(batch_payload(batch.ptr, &f.header, 1 << 20, &f.arena,
                                   &f.input.payload),
                     ERR_NONE);
}

static const char *show(void)
{
    const char *text = "";
    struct record_iter iter;
    struct record record;

    record_iter_init(&iter, &f.result.header, f.result.payload);
    for (int32_t i = 0; record_iter_next(&iter, &record); i++) {
        enum chain_fate fate = f.result.verdicts[i].fate;
        struct str value =
            str_is_null(record.value) ? STR_LIT("-") : record.value;

        assert_int_equal(record.offset_delta, i * f.step);
        text = arena_printf(&f.arena, "%s %.*s%.*s%s%s", text,
                            (int)MIN(value.len, (size_t)11), value.ptr,
                            record.headers_count, "+++",
                            fate == CHAIN_KEEP ? "" : ":",
                            fate == CHAIN_KEEP ? "" : chain_fate_name(fate))
                   .ptr;
    }
    assert_int_equal(record_iter_finish(&iter), ERR_NONE);
    return text + 1;
}

static const char *produce(const char *values)
{
    build(values);
    return chain_produce(&f.input, &f.arena, &f.result, &f.why) ? f.why.text
                                                                : show();
}

static const char *fetch(const char *values)
{
    build(values);
    return chain_fetch(&f.input, &f.arena, &f.result, &f.why) ? f.why.text
                                                              : show();
}

static void expect_in(const char *text, const char *part)
{
    if (strstr(text, part) == NULL) {
        fail_msg("\"%s\" is not in \"%s\"", part, text);
    }
}

static void verdicts_name_plugin_line_and_reason(void **state)
{
    (void)state;
    add(PRODUCE("return r.value:upper()"));
    add(PRODUCE("\nif #r.value > 1 then return tm[r.value:lower()]('no') end"));
    add(PRODUCE("return r.value .. '!'"));
    assert_string_equal(
        produce("a mark drop dead_letter reject"),
        "A! MARK!+:mark drop:drop dead_letter:dead_letter reject:reject");
    assert_string_equal(f.result.verdicts[4].reason.ptr, "p.lua:3: no");
    assert_int_equal(f.result.verdicts[4].member, 1);
    assert_int_equal(f.members[1].tally.failures, 0);
    assert_int_equal(f.members[2].tally.records, 2);
    f.options.attributes = BATCH_TRANSACTIONAL;
    assert_string_equal(produce("a drop"), "A! drop:drop");
}

static void an_unchanged_batch_is_not_copied(void **state)
{
    (void)state;
    add(PRODUCE(
        "return { key = r.key, value = r.value, headers = r.headers }"));
    add(PRODUCE("return r.value == 'a' and 'x' or tm.drop()"))->is_shadow =
        true;
    assert_string_equal(produce("a b"), "a b");
    assert_null(f.result.batch.ptr);
    assert_ptr_equal(f.result.payload.ptr, f.input.payload.ptr);
    assert_int_equal(f.members[1].tally.changed, 1);
    assert_int_equal(f.members[1].tally.fates[CHAIN_DROP], 1);
}

static void hooks_run_in_order_and_skip_tombstones(void **state)
{
    (void)state;
    add(CODEC PRODUCE("return r.value .. 1") FETCH("return r.value .. 1"));
    add(PRODUCE("return r.value .. 2") FETCH("return r.value .. 2"));
    assert_string_equal(produce("a -"), "<a12 -");
    assert_string_equal(fetch("<a -"), "a21 -");
    add("null_values = true," PRODUCE("return r.value and tm.NULL or ''"));
    assert_string_equal(produce("a -"), "- <");
    f.options.attributes = BATCH_CONTROL;
    assert_string_equal(fetch("a"), "a");
}

static void on_error_decides_and_absent_members_fail_closed(void **state)
{
    static const char *const wanted[][2] = {
        [CHAIN_ON_ERROR_DEFAULT] = {"e:reject r:reject a", "off"},
        [CHAIN_ON_ERROR_REJECT] = {"e:reject r:reject a", "off"},
        [CHAIN_ON_ERROR_DEAD_LETTER] = {"e:dead_letter r:dead_letter a", "off"},
        [CHAIN_ON_ERROR_DROP] = {"e:drop r:drop a", "off"},
        [CHAIN_ON_ERROR_MARK] = {"e+:mark r+:mark a", "a+:mark"},
        [CHAIN_ON_ERROR_PASS] = {"e r:reject a", "a"},
        [CHAIN_ON_ERROR_WITHHOLD] = {"e:reject r:reject a", "off"},
    };

    (void)state;
    for (enum chain_on_error i = 0; i < ARRAY_COUNT(wanted); i++) {
        reset(NULL);
        add(PRODUCE("assert(r.value ~= 'e') "
                    "if r.value == 'r' then return tm.reject() end"))
            ->on_error = i;
        assert_string_equal(produce("e r a"), wanted[i][0]);
        assert_int_equal(f.members[0].tally.failures, 1);
        plugin_close(f.members[0].plugin);
        f.members[0].plugin = NULL;
        f.members[0].absence = STR_LIT("off");
        assert_string_equal(produce("a"), wanted[i][1]);
        f.members[0].hooks =
            PLUGIN_BIT(PLUGIN_ENCODE) | PLUGIN_BIT(PLUGIN_ON_FETCH);
        assert_string_equal(produce("a"), "off");
    }
    assert_string_equal(fetch("a"), "on_fetch fa+:mark");
}

static void parts_are_replaced(void **state)
{
    (void)state;
    add(PRODUCE("return { key = 'n', timestamp = 5, "
                "headers = { { 'h', '1' }, { 'h' } } }"))
        ->allows_key_change = true;
    add(PRODUCE("return r.key .. r.timestamp .. r:header_list()[1][2]"));
    f.options.producer_id = 7;
    f.options.base_sequence = 9;
    f.options.attributes = CODEC_GZIP;
    assert_string_equal(produce("a"), "n51++");
    assert_int_equal(f.result.header.max_timestamp, 5);
    assert_int_equal(f.result.header.producer_id, 7);
    assert_int_equal(f.result.header.base_sequence, 9);
    assert_true(batch_crc_matches(f.result.batch.ptr, f.result.batch.len));
}

static void nonsense_and_blow_ups_fail_only_their_record(void **state)
{
    static const char *const cases[][2] = {
        {"return false", "p.lua:2: returned a boolean"},
        {"return 1", "returned a number"},
        {"return r", "returned the record, which is read-only"},
        {"return nil, 'why'", "p.lua:2: why"},
        {"return { id = 1 }", "not id"},
        {"return { 'x' }", "splitting a record into several"},
        {"return { value = {} }", "a value that is not a string"},
        {"return { key = 'x' }", "allow_key_change"},
        {"return { timestamp = 0/0 }", "whole milliseconds"},
        {"return { headers = 1 }", "not a table"},
        {"return { headers = { 'a' } }", "not { name, value }"},
        {"return { headers = { a = 1 } }", "a header that is not a string"},
        {"return { headers = { ['\\xff'] = '' } }", "not UTF-8"},
        {"local h = { 'a', ('x'):rep(999) } return { headers = { h, h } }",
         "more headers than fit"},
        {"return tm.dead_letter('a', 'b')", "always go to"},
        {"error {}", "not text"},
        {"error(('\\xff\\n'):rep(999))", "p.lua:2: ????"},
        {"return ('x'):rep(1000)", "1001 bytes; the limit is 1000"},
        {"local s = 'x' while true do s = s .. s end", "of memory"},
        {"local function g() return 1 + g() end g()", "of memory"},
        {"while true do pcall(function() while true do end end) end",
         "took more than"},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        reset(NULL);
        add(arena_printf(&f.arena, PRODUCE("if r.value == 'b' then %s end"),
                         cases[i][0])
                .ptr);
        assert_string_equal(produce("a b c"), "a b:reject c");
        expect_in(f.result.verdicts[1].reason.ptr, cases[i][1]);
        assert_true(f.result.verdicts[1].is_failure);
        assert_true(f.result.verdicts[1].reason.len <= CHAIN_REASON_BYTES_MAX);
    }
}

static void each_timeout_fails_only_its_record(void **state)
{
    (void)state;
    add(PRODUCE("while r.value == 'x' do end"));
    assert_string_equal(produce("x a x b -"), "x:reject a x:reject b -");
    assert_int_equal(f.members[0].tally.overruns.runaways, 2);
    assert_string_equal(produce("a"), "a");
}

static void a_batch_cannot_grow_without_bound(void **state)
{
    (void)state;
    add(PRODUCE("return r.value:rep(900)") FETCH("return r.value:rep(900)"));
    expect_in(produce("a b c d"), "more than 2000 bytes");
    assert_int_equal(f.members[0].tally.records, 3);
    assert_string_equal(fetch("a b c"),
                        "aaaaaaaaaaa bbbbbbbbbbb on_fetch fa+:mark");
}

static void a_failed_fetch_leaks_nothing_and_omits_nothing(void **state)
{
    (void)state;
    add(CODEC);
    assert_string_equal(fetch("<a b"), "a b+:mark");
    add(FETCH("assert(#r.value == 1, r.value) "
              "if r.value == 'd' then return tm.drop() end"));
    add(FETCH("return { headers = { copy = r.value } }"));
    assert_string_equal(
        fetch("<a b <secret <d"),
        "a+ on_fetch fa+:mark on_fetch fa+:mark on_fetch fa+:mark");
    assert_null(memmem(f.result.batch.ptr, f.result.batch.len, "secret", 6));
    assert_int_equal(f.members[1].tally.failures, 2);
}

static void a_reader_stops_before_a_failure_at_its_offset(void **state)
{
    (void)state;
    add(FETCH("assert(r.value ~= 'e') while r.value == 'x' do end"));
    f.input.may_stop = f.input.may_cut = true;
    assert_string_equal(fetch("a b e c"), "a b");
    assert_string_equal(fetch("a b x c"), "a b");
    assert_int_equal(f.members[0].tally.stop.offset, 2);
    assert_false(f.result.is_stopped);
    f.input.first_offset = 2;
    (void)fetch("a b e c");
    assert_true(f.result.is_stopped && str_is_null(f.result.batch));
    f.input.first_offset = 3;
    assert_string_equal(fetch("a b e c"), "a b on_fetch fa+:mark c");
    f.input.first_offset = 0;
    f.input.may_cut = false;
    (void)fetch("a b e c");
    assert_true(f.result.is_stopped);
    f.members[0].on_error = CHAIN_ON_ERROR_WITHHOLD;
    assert_string_equal(fetch("e c"), "on_fetch fa+:mark c");
}

static void a_tombstone_passes_only_rules_that_need_its_value(void **state)
{
    static const char *const cases[][2] = {
        {"return tm.reject()", "-:reject"},
        {"return r.headers.h:upper()", "-:reject"},
        {"return { headers = { h = r.key } }", "-+"},
        {"return r.value:upper()", "-"},
        {"return 'new'", "-"},
        {"return not r:json('id') and tm.reject()", "-"},
        {"return r.size < 5 and tm.reject()", "-"},
        {"return r:u8(1) ~= 0 and tm.reject()", "-"},
        {"pcall(r.json, r) return tm.reject()", "-"},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        reset(NULL);
        add(arena_printf(&f.arena, PRODUCE("%s"), cases[i][0]).ptr);
        assert_string_equal(produce("-"), cases[i][1]);
    }
}

static void a_later_mask_leaves_only_the_mark_of_a_withheld_value(void **state)
{
    (void)state;
    add("hides = true," FETCH("return { value = r.value, headers = {} }"));
    add(FETCH("return { value = tm.NULL,"
              "headers = { { 'ssn', '1' }, { 'tidemark.mark', 'why' } } }"));
    assert_string_equal(fetch("a"), "why+");
}

static void a_compacted_batch_keeps_its_offsets(void **state)
{
    (void)state;
    add(FETCH("return tostring(r.offset)"));
    f.options.base_offset = 100;
    f.step = 3;
    assert_string_equal(fetch("a b"), "100 103");
    assert_int_equal(batch_last_offset(&f.result.header), 105);
}

static void a_wrong_manifest_is_refused(void **state)
{
    static const char *const cases[][2] = {
        {"kind = 'serializer'", "on_produce: is missing"},
        {"on_produc = print", "did you mean \"on_produce\""},
        {"encode = print", "decode: is missing"},
        {"partition = print", "cannot be attached as a serializer"},
        {"on_fetch = print, assign = print", "belongs to an assignor"},
        {CODEC "samples = { 'a', 1 }", "samples[2]: expected a string"},
        {"encode = string.upper, decode = string.lower, samples = { 'aB' }",
         "'aB' became 'ab'"},
    };
    struct plugin_program *program;

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        assert_int_equal(load(cases[i][0], &program), ERR_INVALID);
        expect_in(f.why.text, cases[i][1]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(verdicts_name_plugin_line_and_reason,
                                        reset, reset),
        cmocka_unit_test_setup_teardown(an_unchanged_batch_is_not_copied, reset,
                                        reset),
        cmocka_unit_test_setup_teardown(hooks_run_in_order_and_skip_tombstones,
                                        reset, reset),
        cmocka_unit_test_setup_teardown(
            on_error_decides_and_absent_members_fail_closed, reset, reset),
        cmocka_unit_test_setup_teardown(parts_are_replaced, reset, reset),
        cmocka_unit_test_setup_teardown(
            nonsense_and_blow_ups_fail_only_their_record, reset, reset),
        cmocka_unit_test_setup_teardown(each_timeout_fails_only_its_record,
                                        reset, reset),
        cmocka_unit_test_setup_teardown(a_batch_cannot_grow_without_bound,
                                        reset, reset),
        cmocka_unit_test_setup_teardown(
            a_failed_fetch_leaks_nothing_and_omits_nothing, reset, reset),
        cmocka_unit_test_setup_teardown(
            a_reader_stops_before_a_failure_at_its_offset, reset, reset),
        cmocka_unit_test_setup_teardown(
            a_tombstone_passes_only_rules_that_need_its_value, reset, reset),
        cmocka_unit_test_setup_teardown(
            a_later_mask_leaves_only_the_mark_of_a_withheld_value, reset,
            reset),
        cmocka_unit_test_setup_teardown(a_compacted_batch_keeps_its_offsets,
                                        reset, reset),
        cmocka_unit_test_setup_teardown(a_wrong_manifest_is_refused, reset,
                                        reset),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
