/* The table `security`: what it declares, and what is said about mistakes. */
#include "metadata/model/wanted_core.h"
#include "base/mem.h"
#include "io/loop/file.h"
#include "config/settings/settings.h"

#include "lib/fixture.h"
#include <unistd.h>

static char folder[FIXTURE_PATH_BYTES];

static int setup(void **state)
{
    fixture_folder(folder);
    return chdir(folder);
}

static int teardown(void **state)
{
    assert_int_equal(chdir("/"), 0);
    fixture_remove(folder);
    return 0;
}

static const char *one_variable(const char *name)
{
    return strcmp(name, "PW") == 0 ? "hunter2\n" : NULL;
}

/* expected: a part of the only complaint; NULL: there is none. */
static struct settings *load(const char *config, const char *expected)
{
    struct settings_input input = {.config_path = "config.lua",
                                   .machine_bytes = UINT64_C(8) << 30,
                                   .reads_secrets = true,
                                   .env = one_variable};
    struct settings *settings;
    char *report;
    enum err err;

    assert_int_equal(
        disk_replace(disk_real(), "config.lua", config, strlen(config), NULL),
        ERR_NONE);
    err = settings_load(&input, &settings, &report);
    if (expected == NULL ? err != ERR_NONE
                         : strstr(report, expected) == NULL ||
                               strchr(report, '\n')[1] != 0 ||
                               strstr(report, "hunter2") != NULL) {
        fail_msg("%s gave: %s", config, report);
    }
    mem_free(report);
    return settings;
}

static void mistakes_name_their_key_and_remedy(void **state)
{
    static const char *const rows[][2] = {
        {"user = {}", "security: unknown key \"user\"; did you mean \"users\""},
        {"mode = 'on'", "security.mode: expected \"off\" or \"audit\" or"},
        {"superusers = { 'boss' }", "write \"User:boss\" or \"Role:boss\""},
        {"superusers = 'User:*'", "cannot be a superuser"},
        {"users = { 'a' }", "security.users: expected users by name"},
        {"users = { a = 'hunter2' }", "users.a: expected a table such as"},
        {"users = { a = { 'hunter2' } }", "users.a: expected a table such as"},
        {"users = { a = { password = 'hunter2' } }",
         "config.lua:1: security.users.a.password: a password does not belong"},
        {"users = { a = { password = env 'PW' } }", "secret(\"env:NAME\")"},
        {"users = { a = { pasword = 'hunter2' } }", "mean \"password\"?"},
        {"users = { a = { password = secret 'env:NO' } }", "NO is not set"},
        {"users = { a = { password = secret 'file:no' } }", "cannot read"},
        {"users = { ['User:a'] = {} }", "write \"a\", without \"User:\""},
        {"users = { a = { roles = 'Role:r' } }", "without \"Role:\""},
        {"acls = { principal = 'User:a' }", "expected a list of tables"},
        {"acls = { { topic = 't', allow = 'read' } }",
         "acls.1: needs principal"},
        {"acls = { { principal = 'User:a', topic = 't' } }", "allow or deny"},
        {"quotas = { { user = 'a' } }", "quotas.1: needs user or client_id, "},
        {"quotas = { { user = 'a', produce = 'fast' } }", "expected a size"},
        {"quotas = { { user = 'a', produce = 1 }, { user = 'a', consume = 1 } "
         "}",
         "quotas.2: an earlier quota"},
        {"oauth = { issuer = 'i', jwks = 'k' }", "oauth.audience: is missing"},
        {"oauth = { issuer = 'i', audience = 'a', "
         "jwks = 'http://localhost.example/k' }",
         "begins with https://"},
    };

    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        char *config = mem_printf("security = { %s }", rows[i][0]);

        assert_null(load(config, rows[i][1]));
        mem_free(config);
    }
}

static void acls_that_could_not_match_are_refused(void **state)
{
    static const char *const rows[][2] = {
        {"principal = 'user:a'", "write \"User:a\""},
        {"principal = 'User: a'", "write \"User:a\""},
        {"principal = 'User:a*'", "would match nobody"},
        {"topic = 'a*b'", "its beginning and one *"},
        {"topic = 'a,b'", "would match no topic"},
        {"topic = {}", "acls.1.topic: is empty"},
        {"topic = nil", "needs exactly one of topic"},
        {"group = 'g'", "needs exactly one of topic"},
        {"topic = nil; a.cluster = false", "write cluster = true"},
        {"topic = nil; a.group = 'g'", "a group has only the operations"},
        {"allow = 'wirte'", "did you mean \"write\"?"},
        {"allow = 'consume'", "did you mean \"read\"?"},
        {"host = 'db.example'", "would match no client"},
        {"hosts = '10.0.0.7'", "did you mean \"host\"?"},
    };

    for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
        char *config = mem_printf(
            "local a = { principal = 'User:a', topic = 't', allow = 'write' }\n"
            "a.%s\nsecurity = { acls = { a } }",
            rows[i][0]);

        assert_null(load(config, rows[i][1]));
        mem_free(config);
    }
}

static void an_entry_gives_an_acl_for_each_combination(void **state)
{
    struct settings *settings = load(
        "security = { users = { shop = { password = secret 'env:PW' } },\n"
        "acls = { { principal = 'User:shoop', topic = { 'a*', 'b', 'b' },\n"
        "allow = { 'Read', 'DescribeConfigs' } } } }",
        NULL);
    const struct auth_wanted *wanted = settings->security.wanted;
    const struct auth_change *second = &wanted->items[2].change;

    assert_int_equal(wanted->count, 5);
    assert_string_equal(wanted->items[0].password.ptr, "hunter2");
    assert_int_equal(second->acl.pattern, ACL_PREFIXED);
    assert_int_equal(second->acl.operation, ACL_DESCRIBE_CONFIGS);
    assert_int_equal(second->origin.by.line, 2);
    assert_non_null(strstr(settings->warnings, "did you mean \"User:shop\"?"));
    settings_free(settings);
}

static enum auth_mode mode_of(const char *config)
{
    struct settings *settings = load(config, NULL);
    const struct auth_wanted *wanted = settings->security.wanted;
    enum auth_mode mode =
        wanted->count == 0 ? AUTH_MODE_UNSET : wanted->items[0].change.mode;

    settings_free(settings);
    return mode;
}

#define LOGIN "listeners = { { bind = '127.0.0.1:1', sasl = true }, "
#define OPEN  "{ bind = '0.0.0.0:2', allow_insecure = true"

static void
a_login_makes_the_mode_enforce_unless_a_listener_is_open(void **state)
{
    assert_int_equal(mode_of("listeners = { " OPEN " } }"), AUTH_MODE_UNSET);
    assert_int_equal(mode_of(LOGIN "{ bind = '127.0.0.1:2' } }"),
                     AUTH_MODE_ENFORCE);
    assert_int_equal(mode_of(LOGIN OPEN ", http = true } }"),
                     AUTH_MODE_ENFORCE);
    assert_int_equal(mode_of(LOGIN OPEN " } } security = { mode = 'audit' }"),
                     AUTH_MODE_AUDIT);
    assert_null(load(LOGIN OPEN " } }", "security.mode: must be written"));
    assert_null(load(LOGIN "{ bind = '0.0.0.0:2' } } allow_insecure = true",
                     "security.mode: must be written"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(mistakes_name_their_key_and_remedy),
        cmocka_unit_test(acls_that_could_not_match_are_refused),
        cmocka_unit_test(an_entry_gives_an_acl_for_each_combination),
        cmocka_unit_test(
            a_login_makes_the_mode_enforce_unless_a_listener_is_open),
    };

    return cmocka_run_group_tests(tests, setup, teardown);
}
