/* plugin_attack_test.c - what a plugin does to harm its host, by mistake or
 * not: each attack ends, is told, and the state goes on with the next record.
 *
 * attacks.txt is the list, which the tests of a whole broker read, too. */
#include "base/trace.h"
#include "lib/fixture.h"
#include "plugin/host/plugin.h"
#include "plugin/lua/source.h"

#define ATTACKS "tests/unit/plugin/host/attacks.txt"

enum { PARTITIONS = 4, HOME = 3 };

/* An attack of the list. */
struct attack {
    struct str body; /* of partition(), for the second of three records */
    struct str told; /* "|" between texts of which one is told */
    char mark;       /* '>': it runs; '!': it is refused before */
};

struct fixture {
    struct arena arena;
    struct batch_header header;
    struct str payload;
};

/* A batch with the keys "k0", "k1", "k2". */
static void make_batch(struct fixture *f)
{
    struct batch_options options = BATCH_OPTIONS;
    struct batch_builder builder;
    struct str out;

    batch_builder_init(&builder, &f->arena, &options, 0);
    for (int i = 0; i < 3; i++) {
        batch_builder_add(
            &builder,
            &(struct batch_record){.key = arena_printf(&f->arena, "k%d", i)});
    }
    assert_int_equal(batch_builder_finish(&builder, &out), ERR_NONE);
    assert_int_equal(batch_parse(out.ptr, out.len, &f->header), ERR_NONE);
    assert_int_equal(
        batch_payload(out.ptr, &f->header, 1 << 20, &f->arena, &f->payload),
        ERR_NONE);
}

/* Takes the next attack of the list; false: there is none. */
static bool next_attack(struct str *list, struct attack *out)
{
    while (list->len > 0) {
        const char *end = strstr(list->ptr, "\n\n");
        const char *line = strchr(list->ptr, '\n');
        struct str block = *list;

        if (end != NULL) {
            block.len = (size_t)(end - list->ptr);
        }
        list->ptr += MIN(block.len + 2, list->len);
        list->len -= MIN(block.len + 2, list->len);
        if (block.ptr[0] != '#') {
            size_t head = (size_t)(line - block.ptr);

            out->mark = block.ptr[0];
            out->told = str_sub(block.ptr + MIN(2, head), head - MIN(2, head));
            out->body = str_sub(line + 1, block.len - head - 1);
            return true;
        }
    }
    return false;
}

/* Opens a plugin that attacks; NULL: it is refused, why says for what. */
static struct plugin *open_attack(struct fixture *f, struct str body,
                                  struct why *why)
{
    const struct plugin_file file = {
        STR_LIT("p.lua"),
        arena_printf(&f->arena,
                     "return function(key, all, available, record, ctx)\n"
                     "if key ~= 'k1' then return %d end\ndo %.*s\nend end",
                     HOME, STR_ARG(body))};
    const struct plugin_spec spec = {
        .files = &file, .files_count = 1, .limits = PLUGIN_LIMITS};
    struct plugin_program *program;
    struct plugin *plugin;

    if (plugin_program_new(&spec, &program, why)) {
        return NULL;
    }
    assert_int_equal(plugin_open(program, &plugin, why), ERR_NONE);
    plugin_program_unref(program);
    return plugin;
}

/* Whether one of the wanted texts, with "|" between them, is in it. */
static bool is_told(const char *text, struct str wanted)
{
    const char *bar = memchr(wanted.ptr, '|', wanted.len);
    size_t bytes = bar == NULL ? wanted.len : (size_t)(bar - wanted.ptr);

    return memmem(text, strlen(text), wanted.ptr, bytes) != NULL ||
           (bar != NULL &&
            is_told(text, str_sub(bar + 1, wanted.len - bytes - 1)));
}

/* Whether the record ended as it should. On a slow machine time may be over
 * before the attack comes to its own end; and the thread sanitizer has no
 * watchdog, which ends what a hook that counts cannot. */
static bool has_ended(const struct attack *attack, int32_t home,
                      const char *why)
{
#ifdef __SANITIZE_THREAD__
    return home == PLUGIN_KEEP || home == PLUGIN_FAILED;
#else
    if (attack->told.len == 0) {
        return home == PLUGIN_KEEP;
    }
    return home == PLUGIN_FAILED && (is_told(why, attack->told) ||
                                     is_told(why, STR_LIT("took more than")));
#endif
}

/* Runs it for the second of three records; gives whether all went as told. */
static bool run_attack(struct fixture *f, struct plugin *plugin,
                       const struct attack *attack)
{
    static const struct plugin_context context = {.topic = {"t", 1}};
    int32_t homes[3] = {0};
    struct plugin_batch batch = {.header = &f->header,
                                 .payload = f->payload,
                                 .context = &context,
                                 .partitions = PARTITIONS,
                                 .store.arena = &f->arena,
                                 .homes = homes};

    plugin_partition(plugin, &batch);
    if (homes[0] == HOME && has_ended(attack, homes[1], batch.why.text) &&
        homes[2] == HOME) {
        return true;
    }
    print_error("%.*s: %d %d %d, \"%s\", not \"%.*s\"\n", STR_ARG(attack->body),
                (int)homes[0], (int)homes[1], (int)homes[2], batch.why.text,
                STR_ARG(attack->told));
    return false;
}

static void each_attack_ends_and_is_told(void **state)
{
    struct fixture f = {0};
    struct attack attack;
    struct str list;
    struct why why = {""};
    int failed = 0;
    int count = 0;

    (void)state;
    make_batch(&f);
    if (source_read(disk_real(), ATTACKS, 1 << 20, &f.arena, &list, &why)) {
        fail_msg("%s: %s", ATTACKS, why.text);
    }
    while (next_attack(&list, &attack)) {
        struct plugin *plugin = open_attack(&f, attack.body, &why);

        count++;
        if ((plugin == NULL) != (attack.mark == '!') ||
            (plugin == NULL && !is_told(why.text, attack.told))) {
            print_error("%.*s: %s\n", STR_ARG(attack.body), why.text);
            failed++;
        }
        for (int round = 0; plugin != NULL && round < 2; round++) {
            failed += !run_attack(&f, plugin, &attack);
        }
        plugin_close(plugin);
    }
    arena_reset(&f.arena);
    assert_int_equal(failed, 0);
    assert_true(count > 90);
}

/* The same while a plugin is loaded: nothing counts for long. */
static void an_attack_at_load_ends_the_load(void **state)
{
    static const struct {
        const char *source;
        const char *why;
    } cases[] = {
        {"while true do end", "took more than 500 ms"},
        {"while true do pcall(function() while true do end end) end",
         "took more than 500 ms"},
        {"return { api = 1, partition = print, init = function()\n"
         "while true do end end }",
         "took more than 500 ms"},
        {"return { api = 1, partition = print, init = function()\n"
         "local s = 'x' while true do s = s .. s end end }",
         "needs more than 4 MiB of memory|took more than"},
        {"\033Lua", "compiled Lua"},
        {"return setmetatable({}, { __index = function() while true do end end "
         "})",
         "took more than 500 ms"},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        const struct plugin_file file = {STR_LIT("p.lua"),
                                         str_of(cases[i].source)};
        const struct plugin_spec spec = {
            .files = &file, .files_count = 1, .limits = PLUGIN_LIMITS};
        struct plugin_program *program;
        struct why why;

        assert_int_not_equal(plugin_program_new(&spec, &program, &why),
                             ERR_NONE);
        if (!is_told(why.text, str_of(cases[i].why))) {
            fail_msg("%s: %s", cases[i].source, why.text);
        }
    }
}

/* close() has a budget, too. */
static void an_attack_at_close_ends(void **state)
{
    const struct plugin_file file = {
        STR_LIT("p.lua"),
        STR_LIT("return { api = 1, partition = print,\n"
                "close = function() while true do end end }")};
    const struct plugin_spec spec = {
        .files = &file, .files_count = 1, .limits = PLUGIN_LIMITS};
    struct plugin_program *program;

    (void)state;
    assert_int_equal(plugin_program_new(&spec, &program, NULL), ERR_NONE);
    plugin_program_unref(program);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_attack_ends_and_is_told),
        cmocka_unit_test(an_attack_at_load_ends_the_load),
        cmocka_unit_test(an_attack_at_close_ends),
    };

    trace_level_set(TRACE_ERROR); /* close() is told as a warning */
    return cmocka_run_group_tests(tests, NULL, NULL);
}
