/* render_batch_test.c - a stored batch changes its values and nothing else. */
#include "lib/fixture.h"
#include "plugin/render/render_batch.h"

static struct {
    struct arena arena;
    struct plugin_program *program;
    struct plugin *plugin;
} f;

static int setup(void **state)
{
    const struct plugin_file file = {
        STR_LIT("twice.lua"),
        STR_LIT("return { api = 1, on_fetch = function(r) return "
                "r.value:rep(2) end }")};
    const struct plugin_spec spec = {
        .files = &file, .files_count = 1, .kind = PLUGIN_SERIALIZER};
    struct why why;

    (void)state;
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

/* Offsets 100 to 109 after compaction: a value at 102, a tombstone at 105. */
static struct str compacted(int attributes, struct str value)
{
    const struct batch_options options = {.base_offset = 100,
                                          .leader_epoch = 3,
                                          .attributes = (int16_t)attributes,
                                          .producer_id = 7,
                                          .producer_epoch = 1,
                                          .base_sequence = 40,
                                          .level = COMPRESS_LEVEL_DEFAULT};
    struct batch_builder builder;
    struct str out;

    batch_builder_init(&builder, &f.arena, &options, 256);
    batch_builder_add_at(&builder, 2,
                         &(struct batch_record){.timestamp = 50,
                                                .key = STR_LIT("a"),
                                                .value = value});
    batch_builder_add_at(
        &builder, 5,
        &(struct batch_record){.timestamp = 50, .key = STR_LIT("b")});
    builder.last_offset_delta = 9;
    assert_int_equal(batch_builder_finish(&builder, &out), ERR_NONE);
    return out;
}

static enum err render(struct str stored, struct str *out)
{
    struct chain_member member = {.plugin = f.plugin,
                                  .hooks = PLUGIN_BIT(PLUGIN_ON_FETCH)};
    struct plugin_context context = {.topic = STR_LIT("t")};
    struct batch_header header;
    struct chain_input input = {.members = &member,
                                .members_count = 1,
                                .header = &header,
                                .context = &context};

    assert_int_equal(batch_header_parse(stored.ptr, stored.len, &header),
                     ERR_NONE);
    return render_batch(stored, &input, &f.arena, out);
}

static struct str unpacked(struct str batch)
{
    struct batch_header header;
    struct str out;

    assert_int_equal(batch_parse(batch.ptr, batch.len, &header), ERR_NONE);
    assert_int_equal(header.bytes, batch.len);
    assert_int_equal(header.base_offset, 100);
    assert_int_equal(header.leader_epoch, 3);
    assert_int_equal(batch_payload(batch.ptr, &header, 4096, &f.arena, &out),
                     ERR_NONE);
    return out;
}

static void gaps_flags_and_every_compression_stay(void **state)
{
    static const int flags[] = {0, BATCH_LOG_APPEND_TIME, BATCH_DELETE_HORIZON,
                                BATCH_TRANSACTIONAL};
    struct str out;

    (void)state;
    for (int codec = CODEC_NONE; codec <= CODEC_ZSTD; codec++) {
        for (size_t i = 0; i < ARRAY_COUNT(flags); i++) {
            struct str wanted = compacted(codec | flags[i], STR_LIT("xyxy"));

            assert_int_equal(
                render(compacted(codec | flags[i], STR_LIT("xy")), &out),
                ERR_NONE);
            assert_memory_equal(out.ptr + BATCH_ATTRIBUTES_AT,
                                wanted.ptr + BATCH_ATTRIBUTES_AT,
                                BATCH_HEADER_BYTES - BATCH_ATTRIBUTES_AT);
            assert_true(str_eq(unpacked(out), unpacked(wanted)));
        }
    }
}

static void unchanged_and_control_batches_keep_their_bytes(void **state)
{
    const struct str stored[] = {compacted(CODEC_GZIP, STR_LIT("")),
                                 compacted(BATCH_CONTROL, STR_LIT("xy"))};
    struct str out;

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(stored); i++) {
        assert_int_equal(render(stored[i], &out), ERR_NONE);
        assert_ptr_equal(out.ptr, stored[i].ptr);
    }
}

static void a_damaged_batch_gets_no_new_checksum(void **state)
{
    struct str stored = compacted(CODEC_NONE, STR_LIT("xy"));
    struct str out;

    (void)state;
    ((char *)(uintptr_t)stored.ptr)[BATCH_MAX_TIMESTAMP_AT] ^= 1;
    assert_int_equal(render(stored, &out), ERR_CORRUPT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(gaps_flags_and_every_compression_stay),
        cmocka_unit_test(unchanged_and_control_batches_keep_their_bytes),
        cmocka_unit_test(a_damaged_batch_gets_no_new_checksum),
    };

    return cmocka_run_group_tests(tests, setup, teardown);
}
