/* authorizer_core_test.c - Kafka's rules by example, then against a model that
 * reads every ACL. */
#include "metadata/model/auth_change_core.h"
#include "lib/fixture.h"
#include "security/acl/authorizer_core.h"

#include <stdio.h>

static struct auth *auth;
static struct arena arena;
static struct principal shop;

static int setup(void **state)
{
    const struct auth *empty = auth_new();

    (void)state;
    auth = auth_draft(empty, 1);
    auth_unref(empty);
    shop = principal_anonymous(STR_LIT("10.1.2.3:5000"));
    shop.name = STR_LIT("User:shop");
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    auth_unref(auth);
    arena_reset(&arena);
    return 0;
}

static void change(struct auth_change one)
{
    struct auth_effect effect;

    assert_int_equal(auth_apply(auth, &one, &effect, NULL), ERR_NONE);
    sorted_list_item_unref(effect.before);
    sorted_list_item_unref(effect.after);
}

static void add_from(enum acl_permission permission, const char *principal,
                     enum acl_operation operation, const char *topic,
                     const char *host)
{
    struct acl acl = {.resource = ACL_TOPIC,
                      .principal = str_of(principal),
                      .host = str_of(host),
                      .operation = operation,
                      .permission = permission};

    acl_set_name(&acl, str_of(topic));
    change((struct auth_change){.kind = AUTH_ADD_ACL, .acl = acl});
}

static void allow(enum acl_operation operation, const char *topic)
{
    add_from(ACL_ALLOW, "User:shop", operation, topic, "*");
}

static void deny(enum acl_operation operation, const char *topic)
{
    add_from(ACL_DENY, "User:shop", operation, topic, "*");
}

static struct verdict decide(enum acl_operation operation, const char *topic)
{
    return authorizer_decide(
        auth, &shop, &(struct access){operation, ACL_TOPIC, str_of(topic)});
}

static bool may(enum acl_operation operation, const char *topic)
{
    return decide(operation, topic).is_allowed;
}

static bool may_write_any(void)
{
    return authorizer_allows_any(auth, &shop, ACL_WRITE, ACL_TOPIC);
}

static void an_allowance_implies_describe_and_a_denial_nothing(void **state)
{
    (void)state;
    assert_int_equal(decide(ACL_DESCRIBE, "a").reason, VERDICT_NO_ACL);
    allow(ACL_WRITE, "a");
    allow(ACL_ALTER_CONFIGS, "b");
    allow(ACL_CREATE, "c");
    deny(ACL_READ, "a");
    assert_true(may(ACL_DESCRIBE, "a") && may(ACL_DESCRIBE_CONFIGS, "b"));
    assert_false(may(ACL_DESCRIBE, "b") || may(ACL_DESCRIBE, "c") ||
                 may(ACL_DESCRIBE_CONFIGS, "a"));
}

static bool may_describe_all(void)
{
    return authorizer_allows_all(auth, &shop, ACL_DESCRIBE, ACL_TOPIC);
}

static void only_a_wildcard_without_a_denial_allows_all(void **state)
{
    (void)state;
    allow(ACL_READ, "orders.*");
    allow(ACL_CREATE, "*");
    assert_false(may_describe_all());
    allow(ACL_READ, "*");
    deny(ACL_READ, "wages");
    assert_true(may_describe_all());
    deny(ACL_DESCRIBE, "wages");
    assert_false(may_describe_all());
}

static void a_denial_wins_and_is_named(void **state)
{
    (void)state;
    allow(ACL_ALL, "orders.us");
    allow(ACL_ALL, "*");
    deny(ACL_WRITE, "orders.u*");
    assert_true(may(ACL_WRITE, "orders.") && may(ACL_READ, "orders.us"));
    assert_int_equal(decide(ACL_WRITE, "orders.us").reason, VERDICT_DENIED);
    assert_string_equal(
        acl_name_text(decide(ACL_WRITE, "orders.us").acl, &arena).ptr,
        "orders.u*");
}

static void a_host_is_an_address_or_a_network(void **state)
{
    (void)state;
    add_from(ACL_ALLOW, "User:*", ACL_READ, "a", "10.0.0.0/15");
    add_from(ACL_ALLOW, "User:*", ACL_READ, "b", "10.0.0.0/16");
    add_from(ACL_ALLOW, "User:*", ACL_READ, "c", "10.1.2.3");
    add_from(ACL_ALLOW, "User:*", ACL_READ, "d", "fd00::/8");
    assert_true(may(ACL_READ, "a") && may(ACL_READ, "c"));
    assert_false(may(ACL_READ, "b") || may(ACL_READ, "d"));
    shop.address = principal_parse_address(STR_LIT("[::ffff:10.1.2.3]:5000"));
    assert_true(may(ACL_READ, "c"));
    shop.address = principal_parse_address(STR_LIT("fd12::1"));
    assert_true(may(ACL_READ, "d") && !may(ACL_READ, "a"));
    shop.address = principal_parse_address(STR_LIT("admin.sock"));
    assert_false(may(ACL_READ, "a") || may(ACL_READ, "d"));
}

static void roles_come_from_the_user_and_from_the_token(void **state)
{
    const struct str token[] = {STR_LIT(""), STR_LIT("ops")};
    const struct str *roles;

    (void)state;
    add_from(ACL_ALLOW, "Role:eu", ACL_READ, "a", "*");
    change((struct auth_change){.kind = AUTH_ADD_SUPERUSER,
                                .name = STR_LIT("Role:ops")});
    assert_false(may(ACL_READ, "a"));
    change((struct auth_change){
        .kind = AUTH_ADD_ROLE, .name = STR_LIT("shop"), .role = STR_LIT("eu")});
    assert_int_equal(decide(ACL_READ, "a").reason, VERDICT_ALLOWED);
    shop.roles = token;
    shop.roles_count = 2;
    deny(ACL_ALL, "*");
    assert_int_equal(decide(ACL_READ, "b.dlq").reason, VERDICT_SUPERUSER);
    assert_int_equal(authorizer_roles(auth, &shop, &arena, &roles), 3);
    assert_true(str_eq(roles[2], STR_LIT("eu")));
}

static void only_the_exact_name_allows_reading_dead_letters(void **state)
{
    (void)state;
    allow(ACL_ALL, "*");
    allow(ACL_READ, "orders*");
    allow(ACL_READ, "orders.dlq*");
    allow(ACL_DESCRIBE, "orders.dlq");
    assert_int_equal(decide(ACL_READ, "orders.dlq").reason,
                     VERDICT_DEAD_LETTERS);
    assert_true(may(ACL_DELETE, "orders.dlq") && may(ACL_READ, "orders.dlq2"));
    allow(ACL_READ, "orders.dlq");
    assert_true(may(ACL_READ, "orders.dlq"));
}

static void a_denial_that_covers_all_allowances_leaves_no_topic(void **state)
{
    (void)state;
    allow(ACL_WRITE, "ab*");
    deny(ACL_WRITE, "ab");
    assert_true(may_write_any());
    deny(ACL_ALL, "a*");
    allow(ACL_WRITE, "abc");
    assert_false(may_write_any());
    allow(ACL_WRITE, "*");
    assert_true(may_write_any());
    deny(ACL_WRITE, "*");
    assert_false(may_write_any());
}

static void a_message_cuts_and_escapes_the_name(void **state)
{
    char name[1000];
    struct access access = {ACL_READ, ACL_GROUP, STR_LIT("a\n\xff")};

    (void)state;
    assert_string_equal(
        access_denied_text(&shop, &access, &arena).ptr,
        "access denied: User:shop needs read on group \"a\\n\\xff\"");
    memset(name, 'x', sizeof(name));
    access.name = str_sub(name, sizeof(name));
    assert_in_range(access_text(&access, &arena).len, 255, 300);
}

/* --- the model --- */

static uint64_t seed;

static size_t pick(size_t count)
{
    return (size_t)(fixture_random(&seed) >> 16) % count;
}

/* Two letters, so that many names are prefixes of others. */
static struct str pick_name(void)
{
    char name[4];
    size_t len = 1 + pick(sizeof(name));

    for (size_t i = 0; i < len; i++) {
        name[i] = "ab"[pick(2)];
    }
    return arena_printf(&arena, "%.*s%s", (int)len, name,
                        pick(6) == 0 ? ".dlq" : "");
}

static enum acl_operation pick_operation(void)
{
    return (enum acl_operation)(ACL_READ +
                                pick(ACL_IDEMPOTENT_WRITE - ACL_ALL));
}

/* Of both lists, the first four entries apply to the caller. */
static const char *const principals[] = {"User:shop", "User:*",   "Role:eu",
                                         "Role:ops",  "User:sho", "User:shop2",
                                         "Role:shop", "User:eu",  "Role:*"};
static const char *const hosts[] = {"*",          "*",         "10.1.2.3",
                                    "10.0.0.0/8", "10.1.2.30", "::1"};

static bool model_applies(const char *const *list, struct str text)
{
    for (int i = 0; i < 4; i++) {
        if (str_eq(text, str_of(list[i]))) {
            return true;
        }
    }
    return false;
}

static bool model_covers(const struct acl *acl, const struct access *access)
{
    static const uint32_t implied[] = {[ACL_READ] = 1 << ACL_DESCRIBE,
                                       [ACL_WRITE] = 1 << ACL_DESCRIBE,
                                       [ACL_DELETE] = 1 << ACL_DESCRIBE,
                                       [ACL_ALTER] = 1 << ACL_DESCRIBE,
                                       [ACL_ALTER_CONFIGS] =
                                           1 << ACL_DESCRIBE_CONFIGS,
                                       [ACL_IDEMPOTENT_WRITE] = 0};
    bool fits_name =
        acl->pattern == ACL_PREFIXED
            ? access->name.len >= acl->name.len &&
                  memcmp(access->name.ptr, acl->name.ptr, acl->name.len) == 0
            : str_eq(acl->name, access->name) ||
                  str_eq(acl->name, STR_LIT("*"));

    return acl->resource == access->resource && fits_name &&
           model_applies(principals, acl->principal) &&
           model_applies(hosts, acl->host) &&
           (acl->operation == ACL_ALL || acl->operation == access->operation ||
            (acl->permission == ACL_ALLOW &&
             (implied[acl->operation] >> access->operation & 1) != 0));
}

static bool model_allows(const struct access *access)
{
    bool needs_exact = access->operation == ACL_READ &&
                       access->resource == ACL_TOPIC &&
                       strstr(access->name.ptr, ".dlq") != NULL;
    bool is_allowed = false;

    for (int32_t i = 0; i < auth_count(auth, AUTH_ACLS); i++) {
        const struct acl *acl = auth_acl_at(auth, i);

        if (!model_covers(acl, access)) {
            continue;
        }
        if (acl->permission == ACL_DENY) {
            return false;
        }
        is_allowed =
            is_allowed || !needs_exact ||
            (acl->pattern == ACL_LITERAL && str_eq(acl->name, access->name));
    }
    return is_allowed;
}

/* If any topic can be written, then an ACL's name or that name with a letter
 * that no ACL has. */
static bool model_allows_any(void)
{
    for (int32_t i = 0; i < 2 * auth_count(auth, AUTH_ACLS); i++) {
        struct str name = arena_printf(&arena, "%.*s%s",
                                       STR_ARG(auth_acl_at(auth, i / 2)->name),
                                       i % 2 == 0 ? "" : "z");

        if (model_allows(&(struct access){ACL_WRITE, ACL_TOPIC, name})) {
            return true;
        }
    }
    return false;
}

static void add_random_acl(void)
{
    struct acl acl = {.resource = pick(4) == 0 ? ACL_GROUP : ACL_TOPIC};

    acl.pattern = pick(2) == 0 ? ACL_LITERAL : ACL_PREFIXED;
    acl.name = acl.pattern == ACL_LITERAL && pick(10) == 0 ? STR_LIT("*")
                                                           : pick_name();
    acl.principal = str_of(principals[pick(ARRAY_COUNT(principals))]);
    acl.host = str_of(hosts[pick(ARRAY_COUNT(hosts))]);
    acl.operation = pick(5) == 0 ? ACL_ALL : pick_operation();
    acl.permission = pick(4) == 0 ? ACL_DENY : ACL_ALLOW;
    change((struct auth_change){.kind = AUTH_ADD_ACL, .acl = acl});
}

/* Gives how many of the accesses were allowed. */
static int compare_with_model(uint64_t first_seed)
{
    static const struct str token = {"ops", 3};
    int allowed = 0;

    seed = first_seed;
    shop.roles = &token;
    shop.roles_count = 1;
    change((struct auth_change){
        .kind = AUTH_ADD_ROLE, .name = STR_LIT("shop"), .role = STR_LIT("eu")});
    for (size_t count = pick(first_seed % 10 == 0 ? 600 : 60); count > 0;
         count--) {
        add_random_acl();
    }
    for (int i = 0; i < 100; i++) {
        struct access access = {.operation = pick_operation()};
        struct verdict verdict;

        access.resource = pick(4) == 0 ? ACL_GROUP : ACL_TOPIC;
        access.name = pick_name();
        verdict = authorizer_decide(auth, &shop, &access);
        if (verdict.is_allowed != model_allows(&access) ||
            (verdict.acl != NULL && !model_covers(verdict.acl, &access))) {
            fail_msg("seed %d: %s", (int)first_seed,
                     verdict_text(&verdict, &access, &arena).ptr);
        }
        allowed += verdict.is_allowed;
    }
    if (may_write_any() != model_allows_any()) {
        fail_msg("seed %d: write on any topic", (int)first_seed);
    }
    return allowed;
}

static void random_acls_give_the_decisions_of_the_model(void **state)
{
    enum { SEEDS = 500 };
    int allowed = 0;

    for (uint64_t i = 1; i <= SEEDS; i++) {
        allowed += compare_with_model(i);
        teardown(state);
        setup(state);
    }
    assert_in_range(allowed, SEEDS * 5, SEEDS * 95);
}

static void the_search_for_any_topic_runs_once_for_a_version(void **state)
{
    struct authorizer_memo memo = {0};
    struct principal other = shop;

    (void)state;
    assert_false(authorizer_may_write_any(&memo, auth, &shop));
    add_from(ACL_ALLOW, "User:shop", ACL_WRITE, "a", "10.1.2.3");
    add_from(ACL_ALLOW, "Role:eu", ACL_WRITE, "a", "*");
    assert_false(authorizer_may_write_any(&memo, auth, &shop));
    auth->version++;
    assert_true(authorizer_may_write_any(&memo, auth, &shop));
    other.name = STR_LIT("User:other");
    assert_false(authorizer_may_write_any(&memo, auth, &other));
    other.name = shop.name;
    other.address = principal_parse_address(STR_LIT("10.1.2.4"));
    assert_false(authorizer_may_write_any(&memo, auth, &other));
    other.roles = &STR_LIT("eu");
    other.roles_count = 1;
    assert_true(authorizer_may_write_any(&memo, auth, &other));
    map_fini(&memo.answers);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(an_allowance_implies_describe_and_a_denial_nothing),
        TEST(only_a_wildcard_without_a_denial_allows_all),
        TEST(a_denial_wins_and_is_named),
        TEST(a_host_is_an_address_or_a_network),
        TEST(roles_come_from_the_user_and_from_the_token),
        TEST(only_the_exact_name_allows_reading_dead_letters),
        TEST(a_denial_that_covers_all_allowances_leaves_no_topic),
        TEST(the_search_for_any_topic_runs_once_for_a_version),
        TEST(a_message_cuts_and_escapes_the_name),
        TEST(random_acls_give_the_decisions_of_the_model),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
