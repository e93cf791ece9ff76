/* types_test.c - the committed file for editors is what the tables say, and the
 * tables are what a plugin sees. */
#include "base/must.h"
#include "lib/fixture.h"
#include "plugin/host/trial.h"
#include "plugin/host/types.h"
#include <stdio.h>

enum { FILE_BYTES_MAX = 256 << 10 };

static void the_committed_file_is_current(void **state)
{
    static char committed[FILE_BYTES_MAX];
    FILE *file = fopen("plugins/types/tidemark.d.lua", "rb");
    struct arena arena = {0};
    struct str text = types_text(&arena);
    size_t bytes;

    (void)state;
    must(file != NULL);
    bytes = fread(committed, 1, sizeof(committed), file);
    fclose(file);
    if (!str_eq(str_sub(committed, bytes), text)) {
        fail_msg("run: build/tidemark plugin types > "
                 "plugins/types/tidemark.d.lua");
    }
    arena_reset(&arena);
}

/* The names that C sets by hand, each as a field of its class. */
static void contexts_have_the_fields_that_are_told(void **state)
{
    static const char source[] =
        "local function names(t) local all = {}\n"
        "  for name in pairs(t) do all[#all + 1] = name end\n"
        "  table.sort(all) return table.concat(all, ' ') end\n"
        "local env\n"
        "return { api = 1, init = function(_, e) env = names(e) end,\n"
        "partition = function(_, _, _, _, ctx)\n"
        "  assert(env == 'generation node_id partitions topic', env)\n"
        "  local all = names(ctx)\n"
        "  assert(all == 'batch client_id host idempotent listener principal "
        "'\n"
        "    .. 'roles topic transactional', all) return 1 end }";
    const struct plugin_file file = {STR_LIT("p.lua"), str_of(source)};
    const struct plugin_spec spec = {.files = &file,
                                     .files_count = 1,
                                     .topic = STR_LIT("t"),
                                     .limits = PLUGIN_LIMITS};
    const struct plugin_context context = {.topic = STR_LIT("t"),
                                           .client_id = STR_LIT("c"),
                                           .principal = STR_LIT("p"),
                                           .host = STR_LIT("h"),
                                           .listener = STR_LIT("l")};
    const struct batch_record record = {.key = STR_LIT("k")};
    int32_t home;
    struct plugin_batch batch = {
        .context = &context, .partitions = 3, .homes = &home};
    struct plugin_program *program;
    struct plugin *plugin;
    struct arena arena = {0};

    (void)state;
    assert_int_equal(plugin_program_new(&spec, &program, NULL), ERR_NONE);
    assert_int_equal(plugin_open(program, &plugin, NULL), ERR_NONE);
    assert_int_equal(trial_batch(&arena, &record, 1, &batch), ERR_NONE);
    batch.store.arena = &arena;
    plugin_partition(plugin, &batch);
    assert_string_equal(batch.why.text, "");
    assert_int_equal(home, 1);
    plugin_close(plugin);
    plugin_program_unref(program);
    arena_reset(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_committed_file_is_current),
        cmocka_unit_test(contexts_have_the_fields_that_are_told),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
