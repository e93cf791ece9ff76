/* Each kind of change beside each resource that is not as declared.
 *
 * Stored: the views eu and us of the topic orders, and the pipeline "old",
 * which copies orders to archive. */
#include "config/plan/plan_wait_core.h"

#include "base/must.h"
#include "lib/fixture.h"

static struct topics stored;
static struct arena arena;

static struct lineage_node topic(const char *name)
{
    return (struct lineage_node){.resource = RESOURCE_TOPIC,
                                 .name = str_of(name)};
}

static struct lineage_node view(const char *name)
{
    return (struct lineage_node){.resource = RESOURCE_VIEW,
                                 .name = str_of(name),
                                 .source = STR_LIT("orders")};
}

/* It looks up users, and writes to archive. */
static struct lineage_node pipeline(const char *name, const char *from)
{
    struct pipeline *out = ARENA_NEW(&arena, struct pipeline);
    struct str text = arena_printf(
        &arena, "{\"from\":\"%s\",\"to\":[\"archive\"],\"lookup\":[\"users\"]}",
        from);

    must(pipeline_read(str_of(name), text, &arena, out));
    return lineage_pipeline(out);
}

static struct plan_change sets(struct lineage_node node)
{
    return (struct plan_change){.node = node, .sets_lineup = true};
}

/* A deletion, or a change of configs. */
static struct plan_change alters(struct lineage_node node)
{
    return (struct plan_change){.node = node};
}

static struct plan_change adds_acl(enum acl_permission permission,
                                   enum acl_operation operation,
                                   const char *prefix)
{
    struct policy_item *item = ARENA_NEW(&arena, struct policy_item);

    item->action = POLICY_ADD;
    item->change.kind = AUTH_ADD_ACL;
    item->change.acl = (struct acl){.resource = ACL_TOPIC,
                                    .pattern = ACL_PREFIXED,
                                    .name = str_of(prefix),
                                    .operation = operation,
                                    .permission = permission};
    return (struct plan_change){.security = item};
}

static int setup(void **state)
{
    struct topic_settings defaults = {0};
    const char *views[] = {"eu", "us"};

    topics_init(&stored, &defaults);
    for (size_t i = 0; i < ARRAY_COUNT(views); i++) {
        struct topic_parts parts = {.name = str_of(views[i]),
                                    .id.bytes = {(uint8_t)(i + 1)},
                                    .source = STR_LIT("config.lua"),
                                    .defaults = &defaults,
                                    .view_of = STR_LIT("orders"),
                                    .view_definition =
                                        STR_LIT("{\"from\":\"orders\"}")};

        must(topics_load(&stored, topic_new(&parts)) == ERR_NONE);
    }
    stored.pipelines = pipelines_with(
        NULL, STR_LIT("old"),
        &(struct lineup){
            .topic = STR_LIT("old"),
            .pipeline = STR_LIT("{\"from\":\"orders\",\"to\":[\"archive\"]}")});
    return 0;
}

static int teardown(void **state)
{
    topics_fini(&stored);
    arena_reset(&arena);
    return 0;
}

/* The reason; empty if the change may go ahead. */
static const char *reason(struct plan_change change, enum plan_cause cause,
                          struct lineage_node unapplied)
{
    struct plan_unapplied set = {.cause = cause};
    struct why why;
    bool waits;

    change.stored = cause == PLAN_REQUEST_FAILED ? NULL : &stored;
    assert_false(plan_must_wait(change, &set, &why));
    plan_unapplied_add(&set, unapplied);
    waits = plan_must_wait(change, &set, &why);
    plan_unapplied_clear(&set);
    return waits ? arena_str(&arena, str_of(why.text)).ptr : "";
}

/* Three words: after a failed step, after a failed request, and at a start or
 * SIGHUP. Each has the initials of the resources that the change waits for. */
static const char *waits(struct plan_change change)
{
    const struct lineage_node nodes[] = {topic("orders"), view("eu"),
                                         topic("users"), topic("archive"),
                                         topic("x")};
    const enum plan_cause causes[] = {PLAN_STEP_FAILED, PLAN_REQUEST_FAILED,
                                      PLAN_NOT_SELECTED};
    const char *text = "";

    for (size_t c = 0; c < ARRAY_COUNT(causes); c++) {
        for (size_t i = 0; i < ARRAY_COUNT(nodes); i++) {
            bool goes = reason(change, causes[c], nodes[i])[0] == '\0';

            text =
                arena_printf(&arena, "%s%s%c", text, c > 0 && i == 0 ? " " : "",
                             goes ? '-' : nodes[i].name.ptr[0])
                    .ptr;
        }
    }
    return text;
}

static void a_topic_keeps_a_mask_that_its_view_did_not_get(void **state)
{
    assert_string_equal(waits(sets(topic("orders"))), "-e--- oe--- -----");
    assert_string_equal(waits(alters(topic("orders"))), "----- oe--- -----");
}

static void a_view_waits_for_its_source(void **state)
{
    struct plan_change narrows = sets(view("us"));

    narrows.is_early = true;
    assert_string_equal(waits(sets(view("new"))), "o---- oe--- o----");
    assert_string_equal(waits(sets(view("us"))), "o---- oe--- o----");
    assert_string_equal(waits(narrows), "o---- oe--- -----");
    assert_string_equal(waits(alters(view("us"))), "----- oe--- -----");
}

static void a_pipeline_waits_for_each_topic_that_it_uses(void **state)
{
    assert_string_equal(waits(sets(pipeline("new", "orders"))),
                        "o-ua- oeuax o-ua-");
    assert_string_equal(waits(sets(pipeline("new", "eu"))),
                        "oeua- oeuax oeua-");
    assert_string_equal(waits(sets(pipeline("old", "orders"))),
                        "o-ua- oeuax --u--");
    assert_string_equal(waits(sets(pipeline("old", "eu"))),
                        "oeua- oeuax -eu--");
    assert_string_equal(waits(alters(pipeline("old", "orders"))),
                        "----- ----- -----");
}

static void groups_and_defaults_wait_for_no_topic(void **state)
{
    struct lineage_node groups = {.resource = RESOURCE_GROUPS};
    struct lineage_node defaults = {.resource = RESOURCE_DEFAULTS};

    assert_string_equal(waits(sets(groups)), "----- ----- -----");
    assert_string_equal(waits(alters(defaults)), "----- ----- -----");
}

static void only_an_acl_that_adds_readers_waits(void **state)
{
    assert_string_equal(waits(adds_acl(ACL_ALLOW, ACL_READ, "e")),
                        "-e--- -e--- -e---");
    assert_string_equal(waits(adds_acl(ACL_ALLOW, ACL_ALL, "e")),
                        "-e--- -e--- -e---");
    assert_string_equal(waits(adds_acl(ACL_DENY, ACL_READ, "e")),
                        "----- ----- -----");
    assert_string_equal(waits(adds_acl(ACL_ALLOW, ACL_DESCRIBE, "e")),
                        "----- ----- -----");
    assert_string_equal(waits(adds_acl(ACL_ALLOW, ACL_READ, "f")),
                        "----- ----- -----");
}

static void the_reason_names_the_resource(void **state)
{
    struct plan_change reads_view = sets(pipeline("new", "eu"));

    assert_string_equal(reason(reads_view, PLAN_STEP_FAILED, view("eu")),
                        "left out, because a step of view eu failed");
    assert_string_equal(reason(reads_view, PLAN_STEP_FAILED, topic("orders")),
                        "left out, because a step of topic orders failed");
    assert_string_equal(reason(reads_view, PLAN_NOT_SELECTED, topic("users")),
                        "was not created, because \"users\" differs from the "
                        "file: run `tidemark apply`");
    assert_string_equal(
        reason(sets(view("eu")), PLAN_NOT_SELECTED, topic("orders")),
        "was not changed, because the serializers of its source differ from "
        "the file: run `tidemark apply`");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_topic_keeps_a_mask_that_its_view_did_not_get),
        cmocka_unit_test(a_view_waits_for_its_source),
        cmocka_unit_test(a_pipeline_waits_for_each_topic_that_it_uses),
        cmocka_unit_test(groups_and_defaults_wait_for_no_topic),
        cmocka_unit_test(only_an_acl_that_adds_readers_waits),
        cmocka_unit_test(the_reason_names_the_resource),
    };

    return cmocka_run_group_tests(tests, setup, teardown);
}
