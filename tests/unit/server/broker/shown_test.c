/* The settings of a broker as clients see them. */
#include "lib/fixture.h"

#include "base/mem.h"
#include "base/must.h"
#include "server/broker/shown.h"

struct world {
    struct settings *settings;
    struct settings *initial;
    struct arena arena;
    struct api_setting *shown;
    size_t count;
};

static void load(const char *const *sets, size_t count, struct settings **out)
{
    struct settings_input input = {
        .sets = sets, .set_count = count, .machine_bytes = 8ull << 30};
    char *report;

    assert_int_equal(settings_load(&input, out, &report), ERR_NONE);
    mem_free(report);
}

static void world_open(struct world *w, const char *const *sets, size_t count)
{
    *w = (struct world){.count = 0};
    load(sets, count, &w->settings);
    load(NULL, 0, &w->initial);
    w->count = shown_settings(w->settings, w->initial, &w->arena, &w->shown);
}

static void world_close(struct world *w)
{
    settings_free(w->settings);
    settings_free(w->initial);
    arena_reset(&w->arena);
}

static const struct api_setting *find(const struct world *w, const char *name)
{
    for (size_t i = 0; i < w->count; i++) {
        if (strcmp(w->shown[i].name, name) == 0) {
            return &w->shown[i];
        }
    }
    fail_msg("no setting %s", name);
    return NULL;
}

/* configs_find_setting() halves the list. */
static void each_has_a_name_of_its_own_and_they_are_sorted(void **unused)
{
    struct world w;

    world_open(&w, NULL, 0);
    assert_true(w.count > 50);
    for (size_t i = 0; i < w.count; i++) {
        const struct api_setting *s = &w.shown[i];

        assert_true(i == 0 || strcmp(w.shown[i - 1].name, s->name) < 0);
        assert_non_null(s->value);
        assert_string_equal(s->value, s->initial);
        assert_null(s->given);
        assert_true(strlen(s->about) > 10);
    }
    world_close(&w);
}

static void values_are_in_kafkas_units_and_say_who_gave_them(void **unused)
{
    static const char *const sets[] = {
        "limits.frame=20MiB",     "limits.idle=1h",     "auto_create=false",
        "log.retention.hours=24", "limits.memory=1GiB", "node.rack=eu",
    };
    static const struct {
        const char *name;
        const char *value;
        const char *given;
        enum topic_config_type type;
    } expected[] = {
        {"socket.request.max.bytes", "20971520", "--set limits.frame",
         TOPIC_CONFIG_INT},
        {"connections.max.idle.ms", "3600000", "--set limits.idle",
         TOPIC_CONFIG_LONG},
        {"auto.create.topics.enable", "false", "--set auto_create",
         TOPIC_CONFIG_STRING},
        {"log.retention.ms", "86400000", "--set log.retention.hours",
         TOPIC_CONFIG_LONG},
        {"tidemark.limits.memory", "1073741824", "--set limits.memory",
         TOPIC_CONFIG_LONG},
        {"broker.rack", "eu", "--set node.rack", TOPIC_CONFIG_STRING},
        {"tidemark.flush", "commit", NULL, TOPIC_CONFIG_STRING},
        {"default.replication.factor", "1", NULL, TOPIC_CONFIG_INT},
        {"tidemark.allow_insecure", "false", NULL, TOPIC_CONFIG_BOOLEAN},
        {"listeners", "PLAINTEXT://127.0.0.1:9092,PLAINTEXT://[::1]:9092", NULL,
         TOPIC_CONFIG_LIST},
    };
    struct world w;

    world_open(&w, sets, ARRAY_COUNT(sets));
    for (size_t i = 0; i < ARRAY_COUNT(expected); i++) {
        const struct api_setting *s = find(&w, expected[i].name);

        assert_string_equal(s->value, expected[i].value);
        assert_int_equal(s->type, expected[i].type);
        if (expected[i].given == NULL) {
            assert_null(s->given);
        } else {
            assert_string_equal(s->given, expected[i].given);
        }
    }
    world_close(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_has_a_name_of_its_own_and_they_are_sorted),
        cmocka_unit_test(values_are_in_kafkas_units_and_say_who_gave_them),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
