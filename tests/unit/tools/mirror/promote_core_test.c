/* Each reason to refuse the promotion of the topic "t". */
#include "tools/mirror/promote_core.h"
#include "lib/fixture.h"

#include <stdio.h>

#define TOPIC(members) "'topics':[{'topic':'t'," members "}]"
#define LEVEL          TOPIC("'lag':0,'ends':5")
#define GROUP(members) LEVEL ",'groups':[{'topic':'t','group':'g'," members "}]"
#define COPIED         "'offsets':'a','is_copied':true"

static const struct jsontree *check_of(const char *members, struct arena *arena)
{
    size_t bytes = strlen(members) + 3;
    char *text = arena_alloc(arena, bytes);
    struct jsontree *tree;

    snprintf(text, bytes, "{%s}", members);
    for (char *at = text; (at = strchr(at, '\'')) != NULL;) {
        *at = '"';
    }
    assert_int_equal(jsontree_parse(str_of(text), arena, &tree, NULL),
                     ERR_NONE);
    return tree;
}

/* wanted: the start of the only refusal; NULL: there is none. */
static void expect_in(const char *state, const char *before, const char *after,
                      const char *wanted)
{
    struct arena arena = {0};
    struct promote_topic topic = {
        .name = STR_LIT("t"), .state = state, .problem = STR_LIT("why")};
    struct promote_input input = {&topic, 1, check_of(before, &arena),
                                  check_of(after, &arena)};
    struct promote_verdict verdict = promote_judge(&input, &arena);

    assert_int_equal(verdict.count, wanted != NULL);
    if (wanted != NULL) {
        char found[80];

        snprintf(found, sizeof(found), "%s: %s", verdict.refusals->word,
                 verdict.refusals->reason.ptr);
        found[strlen(wanted)] = '\0';
        assert_string_equal(found, wanted);
    }
    arena_reset(&arena);
}

static void expect(const char *before, const char *after, const char *wanted)
{
    expect_in(NULL, before, after, wanted);
}

static void a_quiet_and_level_topic_passes(void **state)
{
    expect(LEVEL, LEVEL, NULL);
    expect(TOPIC("'lag':3,'ends':5"), LEVEL, NULL);
    expect(GROUP("'offsets':'a'"), GROUP(COPIED), NULL);
    expect(LEVEL, LEVEL ",'groups':[{'topic':'other','group':'g'}]", NULL);
}

static void the_topic_must_be_copied_all_the_time(void **state)
{
    const char *troubled = TOPIC("'lag':0,'ends':5,'problem':'away'");

    expect_in("stopped", LEVEL, LEVEL, "stopped: why");
    expect("", LEVEL, "waiting: it was not copying");
    expect(LEVEL, "", "waiting: it was not copying");
    expect(LEVEL, TOPIC("'ends':5"), "waiting: it was not copying");
    expect(troubled, LEVEL, "waiting: it was not copying");
    expect(LEVEL, troubled, "waiting: away");
}

static void the_masks_and_the_partitioner_must_fit(void **state)
{
    expect(LEVEL,
           TOPIC("'lag':0,'ends':5,'warnings':[{'cause':'no_mask','problem':'"
                 "open'}]"),
           "mask: open; or accept that with --force");
    expect(LEVEL, LEVEL ",'partitioners':[{'topic':'t','problem':'differs'}]",
           "partitioner: differs");
    expect(LEVEL, LEVEL ",'partitioners':[{'topic':'u','problem':'differs'}]",
           NULL);
}

static void all_records_must_be_here(void **state)
{
    expect(LEVEL, TOPIC("'lag':1,'ends':5"), "lag: the copy is behind by 1");
    expect(LEVEL, TOPIC("'lag':0,'ends':6"), "writes: ");
    expect(LEVEL, TOPIC("'lag':0,'ends':5,'open_transaction':0"),
           "transaction: partition 0");
}

static void all_groups_must_be_idle_and_copied(void **state)
{
    const char *idle = GROUP(COPIED);

    expect(idle, GROUP(COPIED ",'member':'m'"), "group: \"g\" has a member");
    expect(idle, GROUP(COPIED ",'is_pending':true"),
           "group: \"g\" has pending");
    expect(LEVEL, idle, "group: \"g\" still commits");
    expect(GROUP("'offsets':'b'"), idle, "group: \"g\" still commits");
    expect(idle, GROUP("'offsets':'a','is_copied':false"),
           "group: \"g\" has offsets that are not copied");
    expect(idle, LEVEL, "group: \"g\" is no longer listed");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_quiet_and_level_topic_passes),
        cmocka_unit_test(the_topic_must_be_copied_all_the_time),
        cmocka_unit_test(the_masks_and_the_partitioner_must_fit),
        cmocka_unit_test(all_records_must_be_here),
        cmocka_unit_test(all_groups_must_be_idle_and_copied),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
