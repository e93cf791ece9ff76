/* After SIGHUP a broker names each setting that needs a restart. */
#include "base/mem.h"
#include "lib/fixture.h"
#include "config/settings/settings_private.h"

#include <stdio.h>
#include <stdlib.h>

static struct settings *load(const char *const *sets, size_t count)
{
    struct settings_input input = {
        .sets = sets, .set_count = count, .machine_bytes = UINT64_C(8) << 30};
    struct settings *settings;
    char *report;

    assert_int_equal(settings_load(&input, &settings, &report), ERR_NONE);
    mem_free(report);
    return settings;
}

static void note(void *arg, const char *path)
{
    char *text = arg;
    size_t used = strlen(text);

    snprintf(text + used, 200 - used, "%s ", path);
}

/* Each is changed to the example of its line in the table. */
static void every_setting_is_named_when_it_changes(void **state)
{
    struct settings *before = load(NULL, 0);

    (void)state;
    for (size_t i = 0; i < settings_scalar_count; i++) {
        const struct setting *setting = &settings_scalars[i];
        char set[200];
        const char *const sets[] = {set};
        char expected[200];
        char told[200] = "";
        struct settings *after;

        if (setting->type == SETTING_FOLDERS ||
            setting->type == SETTING_TABLE) {
            continue; /* a running broker obeys it */
        }
        if (strcmp(setting->path, "strict") == 0 ||
            strcmp(setting->path, "cluster.id") == 0) {
            continue; /* they are about the file */
        }
        if (settings_is_metadata(setting) ||
            strncmp(setting->path, "security.oauth.", 15) == 0) {
            continue; /* settings_security_test.c */
        }
        if (strncmp(setting->path, "tier.", 5) == 0) {
            continue; /* they need each other: see below */
        }
        if (setting->type == SETTING_PEERS || setting->type == SETTING_SECRET) {
            continue; /* they need each other: settings_cluster_test.c */
        }
        snprintf(set, sizeof(set), "%s=%s", setting->path, setting->example);
        snprintf(expected, sizeof(expected), "%s ", setting->path);
        after = load(sets, 1);
        settings_compare(before, after, note, told);
        assert_string_equal(told, expected);
        settings_free(after);
    }
    settings_free(before);
}

static void a_change_of_the_store_needs_a_restart(void **state)
{
    const char *const sets[] = {
        "tier.url=https://s3.example/b", "tier.region=r",
        "tier.access_key=env:A",         "tier.secret_key=env:B",
        "tier.secret_key=env:C",         "tier.cache=1GiB"};
    const char *const folder[] = {"tier.folder=/mnt//tier/./"};
    struct settings *before = load(sets, 4);
    struct settings *again = load(sets, 4);
    struct settings *after = load(sets, 6);
    struct settings *other = load(folder, 1);
    char told[200] = "";

    (void)state;
    settings_compare(before, again, note, told);
    settings_compare(before, after, note, told);
    assert_string_equal(told, "tier.secret_key tier.cache ");
    told[0] = '\0';
    settings_compare(before, other, note, told);
    assert_string_equal(told, "tier.folder tier.url tier.region "
                              "tier.access_key tier.secret_key ");
    assert_string_equal(other->tier.store.folder, "/mnt/tier");
    settings_free(before);
    settings_free(again);
    settings_free(after);
    settings_free(other);
}

/* A test with the config of production must not take its store. */
static void a_temporary_broker_has_no_store(void **state)
{
    char folder[FIXTURE_PATH_BYTES];
    struct settings_input input = {.machine_bytes = UINT64_C(8) << 30};
    struct settings *settings;
    char *report;
    char *path;
    FILE *file;

    (void)state;
    fixture_folder(folder);
    input.config_path = path = mem_printf("%s/config.lua", folder);
    file = fopen(path, "w");
    if (file == NULL) {
        abort();
    }
    fputs("tier = { folder = 'tier' }", file);
    fclose(file);
    for (int i = 0; i < 2; i++) {
        input.is_temporary = i == 1;
        assert_int_equal(settings_load(&input, &settings, &report), ERR_NONE);
        assert_int_equal(settings->tier.is_set, !input.is_temporary);
        settings_free(settings);
        mem_free(report);
    }
    mem_free(path);
    fixture_remove(folder);
}

/* The same address for another purpose is another listener. */
static void listeners_are_compared(void **state)
{
    const char *const sets[] = {"listeners.1.bind=127.0.0.1:9092",
                                "listeners.2.bind=127.0.0.1:9644",
                                "listeners.2.http=true"};
    struct settings *before = load(sets, 2);
    struct settings *after = load(sets, 3);
    char told[200] = "";

    (void)state;
    settings_compare(before, before, note, told);
    assert_string_equal(told, "");
    settings_compare(before, after, note, told);
    assert_string_equal(told, "listeners ");
    settings_free(before);
    settings_free(after);
}

static void the_names_of_a_certificate_are_compared(void **state)
{
    const char *const sets[] = {"listeners.1.bind=127.0.0.1:9092",
                                "listeners.1.tls.names=a,b",
                                "listeners.1.tls.names=a,c"};
    struct settings *before = load(sets, 2);
    struct settings *after = load(sets, 3);
    char told[200] = "";

    (void)state;
    settings_compare(before, before, note, told);
    settings_compare(before, after, note, told);
    assert_string_equal(told, "listeners ");
    settings_free(before);
    settings_free(after);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_setting_is_named_when_it_changes),
        cmocka_unit_test(a_change_of_the_store_needs_a_restart),
        cmocka_unit_test(a_temporary_broker_has_no_store),
        cmocka_unit_test(listeners_are_compared),
        cmocka_unit_test(the_names_of_a_certificate_are_compared),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
