/* The table `cluster`: its forms, its mistakes, and its secret. */
#include "config/settings/settings.h"

#include "base/mem.h"
#include "base/must.h"
#include "lib/fixture.h"

#define SECRET              "0123456789abcdef"
#define WITH_PEERS(peers)   "peers = " peers ", secret = secret('env:GOOD')"
#define WITH_SECRET(secret) "peers = { 'a:1' }, secret = " secret

static char folder[FIXTURE_PATH_BYTES];
static char report[1000];

static const char *environment(const char *name)
{
    return strcmp(name, "GOOD") == 0 ? SECRET : NULL;
}

/* NULL: refused, with the reasons in report. set: may be NULL. */
static struct settings *load(const char *table, const char *set,
                             bool reads_secrets)
{
    char *path = mem_printf("%s/config.lua", folder);
    struct settings_input input = {.config_path = path,
                                   .sets = &set,
                                   .set_count = set != NULL,
                                   .env = environment,
                                   .reads_secrets = reads_secrets};
    struct settings *settings;
    FILE *file = fopen(path, "w");
    char *text;
    enum err err;

    must(file != NULL);
    fprintf(file, "cluster = { %s }\n", table);
    fclose(file);
    err = settings_load(&input, &settings, &text);
    str_copy(str_of(text), report, sizeof(report));
    mem_free(text);
    mem_free(path);
    return err ? NULL : settings;
}

static struct settings *accepted(const char *table, const char *set)
{
    struct settings *settings = load(table, set, true);

    assert_string_equal(report, "");
    return settings;
}

static void refused(const char *table, const char *set, const char *words)
{
    assert_null(load(table, set, true));
    if (strstr(report, words) == NULL || strstr(report, "987654321") != NULL) {
        fail_msg("%s: %s", table, report);
    }
}

static void all_forms_give_the_same_peers_and_secret(void **state)
{
    static const char *const forms[][2] = {
        {WITH_PEERS("{ 'a:1', '[::1]:2' }"), NULL},
        {WITH_PEERS("{ '2@[::1]:2', '1@a:1' }"), "cluster.secret=env:GOOD"},
        {WITH_PEERS("{ [2] = '[::1]:2', [1] = 'a:1' }"), NULL},
        {WITH_SECRET("env('GOOD')"), "cluster.peers=a:1, [::1]:2"},
        {WITH_SECRET("secret('file:key')"),
         "controller.quorum.voters=1@a:1,2@[::1]:2"},
    };
    char *path = mem_printf("%s/key", folder);
    FILE *file = fopen(path, "w");

    must(file != NULL);
    fputs(SECRET "\r\n", file);
    fclose(file);
    mem_free(path);
    for (size_t i = 0; i < ARRAY_COUNT(forms); i++) {
        struct settings *settings = accepted(forms[i][0], forms[i][1]);
        const struct mesh_config *mesh = &settings->cluster.mesh;

        assert_int_equal(mesh->peer_count, 2);
        assert_true(mesh->peers[0].id == 1 && mesh->peers[1].id == 2);
        assert_string_equal(mesh->peers[1].address, "[::1]:2");
        assert_true(str_eq(mesh->secret, STR_LIT(SECRET)));
        settings_free(settings);
    }
    settings_free(
        accepted(WITH_PEERS("{ [0] = 'a:1', [7] = 'b:1' }"), "node.id=7"));
}

static void mistakes_in_peers_are_named(void **state)
{
    refused(WITH_PEERS("{ 'a' }"), NULL,
            "config.lua:1: cluster.peers: \"a\": expected ID@HOST:PORT");
    refused(WITH_PEERS("{ 'tcp://a:1' }"), NULL, "expected ID@HOST:PORT");
    refused(WITH_PEERS("3"), NULL, "expected ID@HOST:PORT");
    refused(WITH_PEERS("{ '1@a:1', '1@b:1' }"), NULL, "node 1 is listed twice");
    refused(WITH_PEERS("{ 'a:1', 'a:1' }"), NULL, "have the same address");
    refused(WITH_PEERS("{ '0.0.0.0:1' }"), NULL, "cannot connect to this");
    refused(WITH_PEERS("{ '2@a:1' }"), NULL, "(node.id = 1) is not listed");
    refused(WITH_PEERS("{ 'a:9092' }"), NULL, "port 9092 is a listener's");
    refused(WITH_PEERS("{ 'a:1' }"), "cluster.bind=9093", "address and port");
    refused("secret = env('GOOD')", NULL, "cluster.peers: is missing");
    refused("peer = {}", NULL, "did you mean");
}

static void copies_are_limited_by_the_peers(void **state)
{
    const char *two = WITH_PEERS("{ 'a:1', 'b:1' }");

    settings_free(accepted(two, "topics.t.replication_factor=2"));
    refused(two, "defaults.replication_factor=3", "the cluster has 2");
}

static void mistakes_in_the_secret_are_named_without_it(void **state)
{
    refused("peers = { 'a:1' }", NULL, "cluster.secret: is missing");
    refused(WITH_SECRET("secret('env:NONE')"), NULL, "NONE is not set");
    refused(WITH_SECRET("secret('file:none')"), NULL, "needs the same file");
    refused(WITH_SECRET("'987654321\\xff'"), NULL, "must have 16 to 4096");
    refused(WITH_SECRET("987654321"), NULL, "expected secret(");
    refused(WITH_SECRET("secret('987654321')"), NULL, "secret() takes");
}

static void other_commands_need_no_access_to_the_secret(void **state)
{
    struct settings *settings =
        load(WITH_SECRET("secret('env:NONE')"), NULL, false);

    assert_string_equal(report, "");
    assert_true(str_is_null(settings->cluster.mesh.secret));
    settings_free(settings);
    settings =
        load("peers = { 'a:1' }", "defaults.replication_factor=3", false);
    assert_string_equal(report, "");
    settings_free(settings);
}

static void note(void *arg, const char *path)
{
    str_copy(str_of(path), report, sizeof(report));
}

/* The setting whose change needs a restart; "": none. */
static const char *needs_restart(const char *from, const char *to)
{
    struct settings *before = accepted(from, NULL);
    struct settings *after = accepted(to, NULL);

    settings_compare(before, after, note, NULL);
    settings_free(before);
    settings_free(after);
    return report;
}

static void new_peers_need_no_restart_but_a_new_secret_does(void **state)
{
    const char *one = WITH_PEERS("{ 'a:1' }");
    const char *bound = WITH_PEERS("{ 'a:1' }") ", bind = '0.0.0.0:2'";

    assert_string_equal(needs_restart("", bound), "");
    assert_string_equal(needs_restart(one, WITH_PEERS("'a:1,b:1'")), "");
    assert_string_equal(needs_restart(one, bound), "cluster.bind");
    assert_string_equal(needs_restart(one, ""), "cluster.peers");
    assert_string_equal(needs_restart(one, WITH_SECRET("'x" SECRET "'")),
                        "cluster.secret");
}

static void a_new_secret_beside_the_old_one_needs_no_restart(void **state)
{
    const char *both = WITH_SECRET("'x" SECRET "', old_secret = '" SECRET "'");

    assert_string_equal(needs_restart(WITH_PEERS("{ 'a:1' }"), both), "");
    refused(WITH_SECRET("'" SECRET "', old_secret = 'short'"), NULL,
            "cluster.old_secret: the secret must have 16");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(all_forms_give_the_same_peers_and_secret),
        cmocka_unit_test(mistakes_in_peers_are_named),
        cmocka_unit_test(copies_are_limited_by_the_peers),
        cmocka_unit_test(mistakes_in_the_secret_are_named_without_it),
        cmocka_unit_test(other_commands_need_no_access_to_the_secret),
        cmocka_unit_test(new_peers_need_no_restart_but_a_new_secret_does),
        cmocka_unit_test(a_new_secret_beside_the_old_one_needs_no_restart),
    };
    int failed;

    fixture_folder(folder);
    failed = cmocka_run_group_tests(tests, NULL, NULL);
    fixture_remove(folder);
    return failed;
}
