/* replay_core_test.c - when a replay gets a masked letter as it is stored. */
#include "plugin/render/replay_core.h"

#include "lib/fixture.h"

static void each_combination_of_facts_has_its_verdict(void **state)
{
    /* The columns: masked for nobody, the caller, the others, or both. */
    static const struct {
        bool may_read_stored, is_covered;
        const char *verdicts[4];
    } rows[] = {
        {false, false, {"plain", "exposed", "exposed", "exposed"}},
        {true, false, {"plain", "exposed", "exposed", "exposed"}},
        {false, true, {"plain", "denied", "stored", "denied"}},
        {true, true, {"plain", "stored", "stored", "stored"}},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        for (int c = 0; c < 4; c++) {
            struct replay_facts facts = {rows[i].may_read_stored,
                                         rows[i].is_covered, c % 2 == 1,
                                         c >= 2};

            assert_string_equal(replay_verdict_names[replay_decide(facts)],
                                rows[i].verdicts[c]);
        }
    }
}

/* In the tables, ' stands for ". */
static struct str json(const char *text, struct arena *arena)
{
    char *copy = arena_alloc(arena, strlen(text) + 1);

    for (size_t i = 0; text[i] != '\0'; i++) {
        copy[i] = text[i] == '\'' ? '"' : text[i];
    }
    return str_of(copy);
}

static void a_topic_must_hide_each_field_of_the_mask(void **state)
{
    enum { FETCH = ATTACHMENT_HAS_ON_FETCH };
    static const struct {
        bool covers;
        const char *plugin, *of_letters, *of_topic;
        struct attachment topic;
    } rows[] = {
        {true, "redact", "{'mask':['a']}", "{'mask':['b','a']}", {0}},
        {true, "redact", "{'mask':['a.b']}", "{'remove':['a']}", {0}},
        {false, "redact", "{'mask':['ab']}", "{'mask':['a']}", {0}},
        {false, "redact", "{'mask':['a']}", "{'mask':['a.b']}", {0}},
        {false, "redact", "{'mask':['b','a']}", "{'mask':['a']}", {0}},
        {false, "redact", "{'remove':['b']}", "{'mask':['a']}", {0}},
        {false,
         "redact",
         "{'mask':['a']}",
         "{'mask':['a']}",
         {.mode = ATTACHMENT_SHADOW}},
        {false,
         "redact",
         "{'mask':['a']}",
         "{'mask':['a']}",
         {.on_error = ATTACHMENT_MARK}},
        {false,
         "own",
         "{}",
         "{}",
         {.flags = FETCH, .on_fetch_error = ATTACHMENT_PASS}},
        {true, "own", "{'n':1}", "{'except':['User:a'],'n':1}", {0}},
        {false, "own", "{'n':1}", "{}", {0}},
        {false, "own", "{}", "{'n':1}", {0}},
        {false, "own", "{}", "{}", {.generation = 2}},
    };
    struct arena arena = {0};

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        struct attachment mask = {.plugin = str_of(rows[i].plugin),
                                  .options = json(rows[i].of_letters, &arena)};
        struct attachment item = rows[i].topic;
        struct lineup topic = {.items = &item, .count = 1};

        item.plugin = mask.plugin;
        item.options = json(rows[i].of_topic, &arena);
        assert_false(replay_covers(NULL, &mask, NULL));
        if (replay_covers(&topic, &mask, NULL) != rows[i].covers) {
            fail_msg("row %zu", i);
        }
    }
    arena_reset(&arena);
}

static void a_fix_must_leave_hidden_data_in_its_fields(void **state)
{
    static const struct {
        bool is_confined;
        const char *in, *in_masked, *out, *out_masked;
    } rows[] = {
        {true, "{'a':7}", "{'a':0}", "{'a':8,'b':1}", "{'b':1,'a':1}"},
        {true, "{'a':7}", "{}", "{'a':7,'b':1}", "{'b':1}"},
        {true, "{'a':7}", "{'a':0}", "text", "text"},
        {true, "[{'a':7}]", "[{'a':0}]", "[{'a':7},1]", "[{'a':0},1]"},
        {true, "text", "", "text", ""},
        {false, "text", "", "{'b':'text'}", ""},
        {false, "{'a':7}", "{'a':0}", "{'b':7}", "{'b':0}"},
        {false, "{'a':7}", "{}", "{'a':7,'b':7}", "{}"},
        {false, "{'a':7,'b':1}", "{'b':1}", "{'b':8}", "{'b':1}"},
        {false, "{'a':7}", "{'a':0}", "{'b':{'a':7}}", "{'b':{'a':0}}"},
        {false, "{'a':7}", "{'a':0}", "7", "0"},
        {false, "[{'a':7}]", "[{}]", "[{},7,7]", "[{}]"},
    };
    struct arena arena = {0};

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        struct replay_pair in = {json(rows[i].in, &arena),
                                 json(rows[i].in_masked, &arena)};
        struct replay_pair out = {json(rows[i].out, &arena),
                                  json(rows[i].out_masked, &arena)};

        if (replay_fix_is_confined(in, out) != rows[i].is_confined) {
            fail_msg("row %zu", i);
        }
    }
    arena_reset(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_combination_of_facts_has_its_verdict),
        cmocka_unit_test(a_topic_must_hide_each_field_of_the_mask),
        cmocka_unit_test(a_fix_must_leave_hidden_data_in_its_fields),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
