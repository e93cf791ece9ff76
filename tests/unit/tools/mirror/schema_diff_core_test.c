/* Mirrors copy between registries until nothing is left to do. */
#include "tools/mirror/schema_diff_core.h"

#include "base/must.h"
#include "lib/fixture.h"
#include "wire/commands.h"

enum { STEPS_MAX = 10 };

static void change(const struct registry **registry,
                   struct command_change_registry what)
{
    const struct registry *before = *registry;

    what.revision = registry_revision(before);
    assert_int_equal(registry_change(before, &what, registry, NULL), ERR_NONE);
    registry_unref(before);
}

/* The text is also the fingerprint. */
static void add(const struct registry **registry, const char *subject,
                int32_t number, int32_t id, const char *text)
{
    struct command_change_registry_schema schema = {
        .id = id, .fingerprint = str_of(text), .text = str_of(text)};
    struct command_change_registry_version version = {
        .subject = str_of(subject), .number = number, .schema_id = id};

    change(registry, (struct command_change_registry){.schemas = &schema,
                                                      .schemas_count = 1,
                                                      .versions = &version,
                                                      .versions_count = 1});
}

/* 0: there is no such version. */
static int32_t id_of(const struct registry *registry, const char *subject,
                     int32_t number)
{
    const struct registry_version *found =
        registry_find(registry, REGISTRY_VERSIONS,
                      &(struct registry_version){.subject = str_of(subject),
                                                 .version = number});

    return found == NULL ? 0 : found->schema_id;
}

struct copied {
    int steps;
    int32_t wrong_id;
    bool has_wrong_version;
};

/* The mirror copies only the topic "t". */
static struct copied run(const struct registry *source,
                         const struct registry **local, bool has_source_changed)
{
    struct arena arena = {0};
    struct jsontree *setting;
    struct copied out = {0};

    assert_int_equal(
        jsontree_parse(STR_LIT("{\"topics\":[\"t\"]}"), &arena, &setting, NULL),
        ERR_NONE);
    for (;; out.steps++) {
        struct schema_diff diff = schema_diff_next(
            &(struct schema_diff_input){source, *local, STR_LIT("m"), setting,
                                        UINT32_MAX, has_source_changed},
            &arena);

        assert_true(out.steps < STEPS_MAX);
        if (diff.has_change) {
            change(local, diff.change);
        } else if (diff.missing_count > 0) {
            const struct registry_schema *s =
                registry_find(source, REGISTRY_SCHEMAS,
                              &(struct registry_schema){.id = diff.missing[0]});
            struct command_change_registry_schema row = {
                .id = s->id, .fingerprint = s->fingerprint, .text = s->text};

            change(local, (struct command_change_registry){.schemas = &row,
                                                           .schemas_count = 1});
        } else {
            out.wrong_id = diff.wrong_id;
            out.has_wrong_version = diff.wrong_version != NULL;
            arena_reset(&arena);
            return out;
        }
    }
}

static struct copied copy(const struct registry *source,
                          const struct registry **local)
{
    return run(source, local, true);
}

static void two_mirrors_do_not_take_turns(void **state)
{
    const struct registry *a = NULL;
    const struct registry *b = NULL;
    const struct registry *local = NULL;

    add(&a, "t-value", 1, 1, "x");
    add(&b, "t-value", 1, 2, "x");
    (void)copy(a, &local);
    (void)copy(b, &local);
    assert_int_equal(id_of(local, "t-value", 1), 2);
    assert_int_equal(run(a, &local, false).steps, 0);
    registry_unref(a);
    registry_unref(b);
    registry_unref(local);
}

static void two_sources_agree_on_one_id_of_a_schema(void **state)
{
    const struct registry *a = NULL;
    const struct registry *b = NULL;
    const struct registry *local = NULL;

    add(&a, "common", 1, 1, "x");
    add(&b, "common", 1, 2, "x");
    (void)copy(b, &local);
    (void)copy(a, &local);
    assert_int_equal(copy(b, &local).steps + copy(a, &local).steps, 0);
    assert_int_equal(id_of(local, "common", 1), 1);
    registry_unref(a);
    registry_unref(b);
    registry_unref(local);
}

static void mirrors_in_both_directions_replace_no_version(void **state)
{
    const struct registry *a = NULL;
    const struct registry *b = NULL;

    add(&a, "z", 1, 1, "x");
    add(&b, "z", 1, 2, "y");
    add(&b, "z", 2, 3, "z");
    assert_true(copy(a, &b).has_wrong_version);
    assert_true(copy(b, &a).has_wrong_version);
    assert_int_equal(id_of(a, "z", 1), 1);
    assert_int_equal(id_of(a, "z", 2), 0);
    registry_unref(a);
    registry_unref(b);
}

static void mirrors_in_both_directions_do_not_use_up_the_ids(void **state)
{
    const struct registry *sides[2] = {NULL, NULL};

    (void)copy(sides[1], &sides[0]);
    for (int32_t i = 0; i < 200; i++) {
        const struct registry **side = &sides[i % 2];

        must(*side != NULL);
        add(side, "s", i + 1, (*side)->last_id + 1, "x");
        assert_int_equal(copy(*side, &sides[1 - i % 2]).wrong_id, 0);
    }
    must(sides[0] != NULL);
    assert_in_range(sides[0]->last_id, 1, INT32_MAX / 100);
    registry_unref(sides[0]);
    registry_unref(sides[1]);
}

static void a_subject_of_another_topic_comes_only_as_a_reference(void **state)
{
    struct command_change_registry_schema user = {
        .id = 9,
        .fingerprint = STR_LIT("u"),
        .text = STR_LIT("u"),
        .references = STR_LIT("[{\"subject\":\"part-value\"}]")};
    const struct registry *source = NULL;
    const struct registry *local = NULL;

    add(&source, "other-value", 1, 1, "x");
    add(&source, "part-value", 1, 2, "y");
    change(&source, (struct command_change_registry){.schemas = &user,
                                                     .schemas_count = 1});
    (void)copy(source, &local);
    assert_int_equal(id_of(local, "other-value", 1), 0);
    assert_int_equal(id_of(local, "part-value", 1), 2);
    registry_unref(source);
    registry_unref(local);
}

static void a_schema_that_the_source_revives_is_copied(void **state)
{
    struct command_change_registry_schema deleted = {
        .id = 1, .fingerprint = STR_LIT("x")};
    const struct registry *source = NULL;
    const struct registry *local = NULL;

    change(&source, (struct command_change_registry){.schemas = &deleted,
                                                     .schemas_count = 1});
    (void)copy(source, &local);
    assert_null(registry_find_schema(local, 1));
    add(&source, "t-value", 1, 1, "x");
    (void)copy(source, &local);
    assert_int_equal(id_of(local, "t-value", 1), 1);
    registry_unref(source);
    registry_unref(local);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(two_mirrors_do_not_take_turns),
        cmocka_unit_test(two_sources_agree_on_one_id_of_a_schema),
        cmocka_unit_test(mirrors_in_both_directions_replace_no_version),
        cmocka_unit_test(mirrors_in_both_directions_do_not_use_up_the_ids),
        cmocka_unit_test(a_subject_of_another_topic_comes_only_as_a_reference),
        cmocka_unit_test(a_schema_that_the_source_revives_is_copied),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
