/* render_filter_test.c - the records of a batch that a view's reader gets. */
#include "lib/fixture.h"
#include "plugin/render/render_queue.h"
#include "plugin/view/view_read.h"

static const char script[] = "return { api = 1, on_fetch = function(r)\n"
                             "  if r.key == 'drop' then return tm.drop() end\n"
                             "  if r.key == 'fail' then error('failed') end\n"
                             "  if r.key == 'null' then return tm.NULL end\n"
                             "  if r.key == 'mark' then\n"
                             "    return { value = tm.NULL, headers = { "
                             "['tidemark.mark'] = 'x' } } end\n"
                             "  while r.key == 'loop' do end\n"
                             "end }";

static struct {
    struct arena arena;
    struct plugin_program *program;
    struct plugin *plugin;
    struct plugin_context context;
    struct chain_member member;
    struct topic_view view;
    struct render_filter filter;
    struct render_filtered filtered;
    struct str stored;
} f;

static int setup(void **state)
{
    const struct plugin_file file = {STR_LIT("p.lua"), str_of(script)};
    const struct plugin_spec spec = {
        .files = &file, .files_count = 1, .kind = PLUGIN_SERIALIZER};
    struct why why;

    (void)state;
    memset(&f, 0, sizeof(f));
    f.filter = (struct render_filter){.view = &f.view, .last_try_offset = -1};
    return plugin_program_new(&spec, &f.program, &why) ||
           plugin_open(f.program, &f.plugin, &why);
}

static int teardown(void **state)
{
    (void)state;
    plugin_close(f.plugin);
    plugin_program_unref(f.program);
    arena_reset(&f.arena);
    return 0;
}

static void define(const char *keys)
{
    struct str text = arena_printf(&f.arena, "{\"from\":\"t\",%s}", keys);

    assert_int_equal(view_read(text, &f.arena, &f.view, NULL), ERR_NONE);
}

static void attach(struct chain_input *chain)
{
    f.member = (struct chain_member){.plugin = f.plugin,
                                     .hooks = PLUGIN_BIT(PLUGIN_ON_FETCH),
                                     .on_error = CHAIN_ON_ERROR_PASS,
                                     .may_hide = chain == &f.filter.own};
    *chain = (struct chain_input){
        .members = &f.member, .members_count = 1, .context = &f.context};
}

/* Offsets 100 to 119 after compaction: a record at each even offset from 102
 * on, for each key. Its time is its offset. The key "text" has no JSON. */
static void store(const char *keys)
{
    struct batch_options options = BATCH_OPTIONS;
    struct batch_builder builder;

    options.base_offset = 100;
    options.attributes = CODEC_LZ4;
    batch_builder_init(&builder, &f.arena, &options, 256);
    for (int32_t delta = 2; *keys != '\0'; delta += 2) {
        struct str key = str_sub(keys, strcspn(keys, " "));

        batch_builder_add_at(
            &builder, delta,
            &(struct batch_record){
                .timestamp = 100 + delta,
                .key = key,
                .value = str_eq(key, STR_LIT("text")) ? key : STR_LIT("{}")});
        keys += key.len + (keys[key.len] == ' ');
    }
    builder.last_offset_delta = 19;
    assert_int_equal(batch_builder_finish(&builder, &f.stored), ERR_NONE);
}

static enum err run(void)
{
    struct batch_header header;

    assert_int_equal(batch_header_parse(f.stored.ptr, f.stored.len, &header),
                     ERR_NONE);
    return render_filter(&f.filter, f.stored, &header, &f.arena, &f.filtered);
}

/* "102 106 <120": the shown offsets, and the end of the decided ones. */
static const char *filter(const char *keys)
{
    struct str batch, payload, text = STR_LIT("");
    struct batch_header header;
    struct record_iter iter = {0};
    struct record record;

    store(keys);
    assert_int_equal(run(), ERR_NONE);
    batch = f.filtered.batch;
    if (!str_is_null(batch)) {
        assert_int_equal(batch_parse(batch.ptr, batch.len, &header), ERR_NONE);
        assert_int_equal(header.attributes, CODEC_LZ4);
        assert_int_equal(batch_last_offset(&header) + 1, f.filtered.end_offset);
        assert_int_equal(header.max_timestamp + 1, f.filtered.shown_end);
        assert_int_equal(
            batch_payload(batch.ptr, &header, 4096, &f.arena, &payload),
            ERR_NONE);
        record_iter_init(&iter, &header, payload);
    }
    while (record_iter_next(&iter, &record)) {
        text = arena_printf(&f.arena, "%s%d ", text.ptr,
                            100 + (int)record.offset_delta);
    }
    return arena_printf(&f.arena, "%s<%d", text.ptr, (int)f.filtered.end_offset)
        .ptr;
}

static void filter_keeps_the_offsets_of_matches(void **state)
{
    (void)state;
    define("\"where\":{\"key\":[\"a\"]}");
    assert_string_equal(filter("b a b a b"), "104 108 <120");
    assert_string_equal(filter("b b"), "<120");
    assert_string_equal(filter("a a"), "102 104 <120");
    assert_ptr_equal(f.filtered.batch.ptr, f.stored.ptr);
    f.filter.first_offset = 103;
    assert_string_equal(filter("a a b"), "104 <120");
    assert_int_equal(f.filtered.scanned_count, 2);
}

static void filter_refuses_a_damaged_batch(void **state)
{
    (void)state;
    store("a");
    ((char *)(uintptr_t)f.stored.ptr)[BATCH_MAX_TIMESTAMP_AT] ^= 1;
    assert_int_equal(run(), ERR_CORRUPT);
}

static void filter_hides_failures_whatever_their_policy(void **state)
{
    (void)state;
    define("\"on_error\":\"skip\",\"tombstones\":true");
    attach(&f.filter.source);
    assert_string_equal(filter("fail drop mark null a"), "108 110 <120");
    assert_int_equal(f.member.tally.failures, 3);
}

static void filter_shows_hooks_only_the_matches(void **state)
{
    (void)state;
    define("\"where\":{\"key\":[\"a\",\"drop\"]}");
    attach(&f.filter.own);
    assert_string_equal(filter("fail drop a"), "106 <120");
    assert_int_equal(f.member.tally.records, 2);
    assert_int_equal(f.member.tally.failures, 0);
}

static void filter_stops_at_the_first_failure_of_any_stage(void **state)
{
    (void)state;
    define("\"on_error\":\"stop\",\"select\":[\"id\"]");
    attach(&f.filter.source);
    assert_string_equal(filter("a fail a text"), "102 <104");
    assert_string_equal(filter("a a text a fail"), "102 104 <106");
    assert_string_equal(filter("text a"), "<102");
    assert_int_equal(f.filtered.halt, CHAIN_HALT_FAILED);
}

static void filter_halts_at_an_overrun_until_its_last_try(void **state)
{
    (void)state;
    attach(&f.filter.own);
    assert_string_equal(filter("a loop a loop a"), "102 <104");
    assert_int_equal(f.filtered.halt, CHAIN_HALT_OVERRUN);
    assert_int_equal(f.member.tally.failures, 0);
    f.filter.first_offset = f.filter.last_try_offset = 104;
    assert_string_equal(filter("a loop a loop a"), "106 <108");
    assert_int_equal(f.member.tally.failures, 1);
}

static void filter_shows_hooks_only_the_wanted_records(void **state)
{
    struct queue_range wanted[] = {{.first = 7, .last = 9},
                                   {.first = 103, .last = 104},
                                   {.first = 107, .last = 107},
                                   {.first = 110, .last = 500}};

    (void)state;
    attach(&f.filter.source);
    f.filter.wanted = (struct queue_ranges){wanted, 4};
    assert_string_equal(filter("loop a fail loop a a"), "104 110 112 <120");
    assert_int_equal(f.member.tally.records, 3);
    f.filter.wanted = (struct queue_ranges){wanted + 2, 1};
    assert_string_equal(filter("a a a a"), "<120");
}

static void queue_gets_ascending_verdicts_up_to_a_halt(void **state)
{
    struct render_queue queue = {.arena = &f.arena};
    struct queue_range all = {.last = 500};

    (void)state;
    attach(&f.filter.source);
    f.filter.wanted = (struct queue_ranges){&all, 1};
    f.filter.form = RENDER_VERDICTS;
    assert_string_equal(filter("fail a mark a loop fail"), "<110");
    render_queue_take(&queue, &f.filter, &f.filtered, 1);
    assert_int_equal(queue.found.count, 4);
    for (int32_t i = 0; i < 4; i++) {
        const struct routed *item = &queue.found.items[i];

        assert_int_equal(item->first, 102 + 2 * i);
        assert_int_equal(item->last, item->first);
        assert_int_equal(item->verdict, i % 2 ? ROUTED_OPEN : ROUTED_FAILED);
    }
    assert_non_null(strstr(queue.found.items[0].text.ptr, "failed"));
}

static void queue_finds_its_wanted_offsets(void **state)
{
    struct queue_range wanted[] = {{.first = 5, .last = 11},
                                   {.first = 19, .last = 30}};
    struct render_queue queue = {.wanted = {wanted, 2}};
    struct batch_header header = {.base_offset = 10, .last_offset_delta = 9};

    (void)state;
    assert_int_equal(render_queue_count(&queue, &header), 3);
    assert_int_equal(render_queue_next(&queue, 11), 11);
    assert_int_equal(render_queue_next(&queue, 12), 19);
    assert_int_equal(render_queue_next(&queue, 31), INT64_MAX);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(filter_keeps_the_offsets_of_matches),
        TEST(filter_refuses_a_damaged_batch),
        TEST(filter_hides_failures_whatever_their_policy),
        TEST(filter_shows_hooks_only_the_matches),
        TEST(filter_stops_at_the_first_failure_of_any_stage),
        TEST(filter_halts_at_an_overrun_until_its_last_try),
        TEST(filter_shows_hooks_only_the_wanted_records),
        TEST(queue_gets_ascending_verdicts_up_to_a_halt),
        TEST(queue_finds_its_wanted_offsets),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
