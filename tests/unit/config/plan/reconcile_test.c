/* The items that each occasion selects, and the memory of declarations. */
#include "config/plan/reconcile_core.h"

#include "lib/fixture.h"

/* A letter for each age (unset, edited, outdated): Run, warn, or a dot. */
static void expect_actions(enum reconcile_occasion occasion,
                           enum plan_kind kind, bool is_new,
                           const char *expected)
{
    char got[4] = "";

    for (enum reconcile_age age = RECONCILE_UNSET; age <= RECONCILE_OUTDATED;
         age++) {
        got[age - RECONCILE_UNSET] =
            ".wR"[reconcile_select(occasion, kind, is_new, age)];
    }
    if (strcmp(got, expected) != 0) {
        fail_msg("occasion %d, kind %d, new %d: %s, not %s", occasion, kind,
                 is_new, got, expected);
    }
}

static void each_occasion_selects_its_items(void **state)
{
    static const enum plan_kind others[] = {PLAN_CONFIGS, PLAN_PARTITIONS,
                                            PLAN_COPIES, PLAN_DELETE};
    static const struct {
        const char *create, *partitioner[2], *lineup[2], *other, *error;
    } rows[] = {
        [RECONCILE_SINGLE_START] =
            {"RRw", {"RRw", "RRw"}, {"RRw", "RRw"}, "www", "www"},
        [RECONCILE_RELOAD] =
            {"RRw", {"RRw", "RRw"}, {"RRw", "RRw"}, "www", "www"},
        [RECONCILE_CLUSTER_START] =
            {"RRw", {"www", "RRw"}, {"Rww", "RRw"}, "www", "www"},
        [RECONCILE_AUTO_CREATE] =
            {"...", {"...", "R.."}, {"...", "R.."}, "...", "..."},
        [RECONCILE_APPLY] =
            {"RRR", {"RRR", "RRR"}, {"RRR", "RRR"}, "RRR", "www"},
    };

    for (enum reconcile_occasion at = 0; at <= RECONCILE_APPLY; at++) {
        for (int is_new = 0; is_new < 2; is_new++) {
            expect_actions(at, PLAN_CREATE, is_new, rows[at].create);
            expect_actions(at, PLAN_PLUGIN, is_new,
                           rows[at].partitioner[is_new]);
            expect_actions(at, PLAN_LINEUP, is_new, rows[at].lineup[is_new]);
            expect_actions(at, PLAN_VIEW, is_new,
                           is_new ? rows[at].create : rows[at].lineup[0]);
            expect_actions(at, PLAN_ERROR, is_new, rows[at].error);
            expect_actions(at, PLAN_UNMANAGED, is_new, "...");
            for (size_t i = 0; i < ARRAY_COUNT(others); i++) {
                expect_actions(at, others[i], is_new, rows[at].other);
            }
        }
    }
}

/* Reads a config in which topic "a" has a partitioner. source NULL: the plugin
 * fails to load. */
static void read_at(struct declared *declared, uint64_t index, const char *mode,
                    const char *source)
{
    struct plugin_source_file file = {.text = str_of(source)};
    struct settings_plugin plugin = {.spec = {.plugin = STR_LIT("p"),
                                              .words = {.mode = str_of(mode)},
                                              .files = &file,
                                              .files_count = 1}};
    struct settings_skipped skipped = {.topic = "a", .plugin = "p"};
    struct settings_topic topic = {
        .name = "a", .partitioner = source == NULL ? NULL : &plugin};
    struct settings settings = {.topics = &topic,
                                .topic_count = 1,
                                .skipped = source == NULL ? &skipped : NULL};
    struct declared next = declared_next(declared, &settings, NULL, index, 0);

    declared_fini(declared);
    *declared = next;
}

static void expect_since(const struct declared *declared, uint64_t settings,
                         uint64_t source)
{
    assert_int_equal(
        declared_since(declared, STR_LIT("a"), DECLARED_PARTITIONER), settings);
    assert_int_equal(
        declared_since(declared, STR_LIT("a"), DECLARED_PARTITIONER_SOURCE),
        source);
}

static void only_an_edit_makes_a_declaration_newer(void **state)
{
    struct declared declared = {0};

    read_at(&declared, 10, "live", "one");
    expect_since(&declared, 0, 0);
    read_at(&declared, 20, "shadow", "\n\none");
    expect_since(&declared, 20, 0);
    read_at(&declared, 30, "shadow", "two");
    expect_since(&declared, 20, 30);
    read_at(&declared, 40, "shadow", NULL);
    read_at(&declared, 50, "shadow", "two");
    expect_since(&declared, 20, 30);
    assert_int_equal(declared_since(&declared, STR_LIT("a"), DECLARED_TOPIC),
                     0);
    declared_fini(&declared);
}

static void a_plugin_that_never_loaded_gets_only_a_new_source(void **state)
{
    struct declared declared = {0};

    read_at(&declared, 10, "live", NULL);
    read_at(&declared, 20, "live", "one");
    expect_since(&declared, 0, 20);
    declared_fini(&declared);
}

static void expect_refused(struct str bytes, const struct state *meta)
{
    struct declared read;

    assert_int_equal(declared_decode(bytes, meta, &read, NULL), ERR_DAMAGED);
    assert_false(read.is_known);
}

static void a_damaged_or_foreign_file_is_refused(void **state)
{
    struct state meta = {.index = 10, .cluster_id = "ours"};
    struct declared declared = {.is_known = true};
    struct declared read;
    struct arena arena = {0};
    struct str bytes;

    read_at(&declared, 10, "live", "one");
    bytes = declared_encode(&declared, &meta, &arena);
    assert_int_equal(declared_decode(bytes, &meta, &read, NULL), ERR_NONE);
    assert_true(declared_eq(&read, &declared));
    for (size_t i = 0; i < bytes.len; i++) {
        char *copy = memcpy(arena_raw(&arena, bytes.len), bytes.ptr, bytes.len);

        copy[i] ^= 1;
        expect_refused(str_sub(copy, bytes.len), &meta);
        expect_refused(str_sub(bytes.ptr, i), &meta);
    }
    expect_refused(bytes, &(struct state){.index = 9, .cluster_id = "ours"});
    expect_refused(bytes, &(struct state){.index = 10, .cluster_id = "other"});

    /* If the checksum changes, raise DECLARED_VERSION. */
    assert_memory_equal(bytes.ptr, "\xd2\x36\xf8\x9b\0\0\0\1", 8);
    declared_fini(&read);
    declared_fini(&declared);
    arena_reset(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_occasion_selects_its_items),
        cmocka_unit_test(only_an_edit_makes_a_declaration_newer),
        cmocka_unit_test(a_plugin_that_never_loaded_gets_only_a_new_source),
        cmocka_unit_test(a_damaged_or_foreign_file_is_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
