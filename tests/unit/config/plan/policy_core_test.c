/* The order of a policy's plan, and what clients would lose by it. */
#include "config/plan/policy_core.h"
#include "config/plan/policy_loss_core.h"
#include "config/plan/policy_text.h"

#include "lib/fixture.h"

static struct arena arena;

static struct auth_change declared(struct auth_change change)
{
    change.origin = (struct auth_origin){.by = {.file = STR_LIT("/c.lua")},
                                         .is_declared = true};
    return change;
}

static struct auth_change acl(enum acl_permission permission, const char *topic)
{
    struct auth_change change = {.kind = AUTH_ADD_ACL,
                                 .acl = {.resource = ACL_TOPIC,
                                         .principal = STR_LIT("User:a"),
                                         .host = STR_LIT("*"),
                                         .operation = ACL_READ,
                                         .permission = permission}};

    acl_set_name(&change.acl, str_of(topic));
    return declared(change);
}

static struct auth_change mode(enum auth_mode value)
{
    return declared((struct auth_change){.kind = AUTH_SET_MODE, .mode = value});
}

/* Both lists end with a change without a kind. */
#define LIST(...) ((const struct auth_change[]){__VA_ARGS__, {0}})

/* Gives the lines of the plan, then what User:a would lose. */
static const char *plan_of(const struct auth_change *stored,
                           const struct auth_change *file)
{
    struct principal client = {.name = STR_LIT("User:a")};
    struct wanted_item items[8];
    struct auth_wanted wanted = {.items = items};
    struct auth *auth = auth_new();
    struct str text = STR_LIT("");
    struct policy_plan plan;
    struct policy_loss loss;
    struct str lost;

    for (; stored->kind != 0; stored++) {
        assert_int_equal(auth_apply(auth, stored, NULL, NULL), ERR_NONE);
    }
    for (; file->kind != 0; file++) {
        items[wanted.count++] = (struct wanted_item){.change = *file};
    }
    plan = policy_compare(&wanted, auth, POLICY_OF_ANY_FILE, false, &arena);
    for (size_t i = 0; i < plan.count; i++) {
        const char *line = policy_text(&plan.items[i], &arena).ptr;

        text = arena_printf(&arena, "%s%c %.*s\n", text.ptr,
                            policy_mark(&plan.items[i]),
                            (int)strcspn(line, "("), line);
    }
    loss = policy_loss_open(auth, &plan);
    lost = policy_loss_of_client(&loss, &client, false, &arena);
    assert_true(str_is_null(lost) || policy_may_take_rights(&plan));
    text = arena_printf(&arena, "%s%.*s", text.ptr, STR_ARG(lost));
    policy_loss_close(&loss);
    auth_unref(auth);
    return text.ptr;
}

static void no_moment_gives_more_or_less_than_both_ends(void **state)
{
    assert_string_equal(
        plan_of(LIST(mode(AUTH_MODE_AUDIT), acl(ACL_DENY, "a1"),
                     acl(ACL_ALLOW, "a*")),
                LIST(mode(AUTH_MODE_ENFORCE), acl(ACL_ALLOW, "b*"),
                     acl(ACL_DENY, "b1"))),
        "+ deny User:a read on topic \"b1\"\n"
        "+ allow User:a read on topic \"b*\"\n"
        "- allow User:a read on topic \"a*\" \n"
        "- deny User:a read on topic \"a1\" \n"
        "~ audit -> enforce\n"
        "would keep only the rights of its ACLs");
}

static void only_a_written_mode_lowers_the_stored_one(void **state)
{
    struct auth_change initial = {.kind = AUTH_SET_MODE,
                                  .mode = AUTH_MODE_AUDIT};

    assert_string_equal(plan_of(LIST(mode(AUTH_MODE_ENFORCE)), LIST(initial)),
                        "");
    assert_string_equal(
        plan_of(LIST(mode(AUTH_MODE_ENFORCE)), LIST(declared(initial))),
        "~ enforce -> audit\n");
    assert_string_equal(
        plan_of(LIST(mode(AUTH_MODE_OFF)), LIST(mode(AUTH_MODE_ENFORCE))),
        "~ off -> enforce\nwould lose all rights: no ACL names it");
}

static void a_denied_prefix_takes_the_names_below_it(void **state)
{
    assert_string_equal(
        plan_of(LIST(mode(AUTH_MODE_ENFORCE), acl(ACL_ALLOW, "ab")),
                LIST(acl(ACL_ALLOW, "ab"), acl(ACL_DENY, "a*"))),
        "+ deny User:a read on topic \"a*\"\n"
        "would lose read on topic \"ab\"");
}

static int teardown(void **state)
{
    arena_reset(&arena);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_moment_gives_more_or_less_than_both_ends),
        cmocka_unit_test(only_a_written_mode_lowers_the_stored_one),
        cmocka_unit_test(a_denied_prefix_takes_the_names_below_it),
    };

    return cmocka_run_group_tests(tests, NULL, teardown);
}
