/* A config that is sent for a plan on another machine. */
#include "config/settings/settings_sent.h"

#include "base/mem.h"
#include "base/must.h"
#include "lib/fixture.h"

#include <stdio.h>

static const char CONFIG[] =
    "topics = { a = { serializers = { inline [[ return { api = 1, "
    "version = '7.0.0', on_fetch = "
    "function(record) return record.value end } ]] "
    "} } }";

static struct str send_config(const char *path, struct settings_sender *sender)
{
    FILE *file = fopen(path, "we");
    struct settings *settings;
    struct str bytes;
    char *report;

    must(file != NULL);
    fputs(CONFIG, file);
    assert_int_equal(fclose(file), 0);
    assert_int_equal(
        settings_load(
            &(struct settings_input){.config_path = path,
                                     .machine_bytes = UINT64_C(8) << 30,
                                     .sender = sender},
            &settings, &report),
        ERR_NONE);
    bytes = settings_sender_finish(sender, settings);
    settings_free(settings);
    mem_free(report);
    return bytes;
}

static void the_receiver_does_not_load_a_plugin_again(void **state)
{
    char folder[FIXTURE_PATH_BYTES];
    char path[FIXTURE_PATH_BYTES + 16];
    struct settings_sender sender = {0};
    struct settings_received received;
    const struct attachment_spec *spec;
    struct settings *settings;
    struct str bytes;
    char *report;

    (void)state;
    fixture_folder(folder);
    snprintf(path, sizeof(path), "%s/config.lua", folder);
    bytes = send_config(path, &sender);
    for (char *at;
         (at = memmem(bytes.ptr, bytes.len, "return {", 8)) != NULL;) {
        *at = '?'; /* so a second load would fail */
    }
    assert_int_equal(
        settings_receive(bytes, NULL, &received, &settings, &report), ERR_NONE);
    spec = &settings->topics[0].serializers->items[0].spec;
    assert_true(str_eq(spec->version, STR_LIT("7.0.0")));
    assert_int_equal(spec->flags, ATTACHMENT_HAS_ON_FETCH);
    settings_free(settings);
    mem_free(report);
    settings_received_fini(&received);
    settings_sender_fini(&sender);
    fixture_remove(folder);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_receiver_does_not_load_a_plugin_again),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
