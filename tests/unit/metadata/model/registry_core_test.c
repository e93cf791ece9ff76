/* Changes of the schema registry. */
#include "metadata/model/registry_core.h"

#include "lib/fixture.h"
#include "wire/commands.h"

/* Adds a version of "s". The text is also the fingerprint. */
static enum err add(const struct registry **registry, int32_t number,
                    int32_t id, const char *text)
{
    struct command_change_registry_schema schema = {
        .id = id, .fingerprint = str_of(text), .text = str_of(text)};
    struct command_change_registry_version version = {
        .subject = STR_LIT("s"), .number = number, .schema_id = id};
    const struct registry *before = *registry;
    const struct command_change_registry change = {
        .revision = registry_revision(before),
        .schemas = &schema,
        .schemas_count = 1,
        .versions = &version,
        .versions_count = 1};
    enum err err = registry_change(before, &change, registry, NULL);

    if (!err) {
        registry_unref(before);
    }
    return err;
}

static void a_change_for_another_revision_is_refused(void **state)
{
    const struct command_change_registry stale = {0};
    const struct registry *registry = NULL;

    assert_int_equal(add(&registry, 1, 1, "a"), ERR_NONE);
    assert_int_equal(registry_change(registry, &stale, &registry, NULL),
                     ERR_BUSY);
    registry_unref(registry);
}

static void a_deleted_id_takes_only_its_old_schema(void **state)
{
    struct command_change_registry_schema schema = {
        .id = 7, .fingerprint = STR_LIT("a")};
    struct command_change_registry_version version = {
        .subject = STR_LIT("s"), .number = 1, .is_removed = true};
    const struct command_change_registry deletion = {.revision = 1,
                                                     .schemas = &schema,
                                                     .schemas_count = 1,
                                                     .versions = &version,
                                                     .versions_count = 1};
    const struct registry *before = NULL;
    const struct registry *after = NULL;

    assert_int_equal(add(&before, 1, 7, "a"), ERR_NONE);
    assert_int_equal(registry_change(before, &deletion, &after, NULL),
                     ERR_NONE);
    assert_non_null(registry_find_schema(before, 7));
    registry_unref(before);
    assert_null(registry_find_schema(after, 7));
    assert_int_equal(registry_count(after, REGISTRY_USES), 0);
    assert_int_equal(after->last_id, 7);
    assert_int_equal(add(&after, 1, 7, "b"), ERR_INVALID);
    assert_int_equal(add(&after, 1, 7, "a"), ERR_NONE);
    assert_int_equal(registry_count(after, REGISTRY_FINGERPRINTS), 1);
    registry_unref(after);
}

static void the_digest_covers_the_items_but_not_their_order(void **state)
{
    const struct registry *all[3] = {0};

    for (int32_t i = 1; i <= 2; i++) {
        assert_int_equal(add(&all[0], i, i, "a"), ERR_NONE);
        assert_int_equal(add(&all[1], 3 - i, 3 - i, "a"), ERR_NONE);
        assert_int_equal(add(&all[2], i, 3 - i, "a"), ERR_NONE);
    }
    assert_int_equal(registry_digest(NULL), 0);
    assert_int_equal(registry_digest(all[0]), registry_digest(all[1]));
    assert_int_not_equal(registry_digest(all[0]), registry_digest(all[2]));
    for (size_t i = 0; i < ARRAY_COUNT(all); i++) {
        registry_unref(all[i]);
    }
}

static void a_full_registry_takes_no_further_version(void **state)
{
    const struct registry *registry = NULL;

    for (int32_t i = 1; i <= REGISTRY_VERSIONS_MAX; i++) {
        assert_int_equal(add(&registry, i, 1, "a"), ERR_NONE);
    }
    assert_int_equal(add(&registry, INT32_MAX, 2, "b"), ERR_TOO_LARGE);
    assert_null(registry_find_schema(registry, 2));
    registry_unref(registry);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_change_for_another_revision_is_refused),
        cmocka_unit_test(a_deleted_id_takes_only_its_old_schema),
        cmocka_unit_test(the_digest_covers_the_items_but_not_their_order),
        cmocka_unit_test(a_full_registry_takes_no_further_version),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
