/* plan_strict.c - turns the lines that a strict file lacks into removals.
 *
 * config_history tells whether a file or a client set a value. A value that is
 * older than the history counts as a client's, and stays. */
#include "config/trial/plan_strict.h"
#include "metadata/model/defaults_core.h"
#include "base/array.h"
#include "config/plan/plan_private.h"
#include "metadata/model/label_core.h"

enum { STRICT_KEY_BYTES = 512 };

struct strict {
    struct settings *settings;
    struct map undeclared; /* "TOPIC CONFIG" to the topic's declaration */
};

/* Null: the names are too long for a topic and a known config. */
static struct str strict_key(struct str topic, struct str name,
                             char into[STRICT_KEY_BYTES])
{
    int bytes = snprintf(into, STRICT_KEY_BYTES, "%.*s %.*s", STR_ARG(topic),
                         STR_ARG(name));

    return bytes < STRICT_KEY_BYTES ? str_sub(into, (size_t)bytes) : STR_NULL;
}

/* Notes the topic's configs that the file lacks, and makes room to reset them.
 * Labels always come from a file, but a missing line lifts no protection. */
static void strict_note_configs(struct strict *strict,
                                struct settings_topic *wanted,
                                const struct topic *topic)
{
    struct settings_configs *resets = &wanted->resets;
    struct settings_config *room = arena_array(
        &strict->settings->arena,
        resets->count + (size_t)topic->overrides_count, sizeof(*room));
    char key[STRICT_KEY_BYTES];

    for (size_t i = 0; i < resets->count; i++) {
        room[i] = resets->items[i];
    }
    resets->items = room;
    for (int32_t i = 0; i < topic->overrides_count; i++) {
        struct str name = topic->overrides[i].name;

        if (settings_mentions_config(wanted, name)) {
            continue;
        }
        if (topic_config_find(name) != NULL) {
            (void)map_put(&strict->undeclared,
                          strict_key(topic->name, name, key), wanted);
        } else if (label_is(name) && !str_eq(name, STR_LIT(LABEL_PROTECT))) {
            room[resets->count++].name =
                arena_str(&strict->settings->arena, name).ptr;
        }
    }
}

/* db_each_change()'s. The newest change of a value decides. A topic that was
 * created automatically got its configs from its declaration. */
static bool strict_take_change(void *arg, const struct db_change *change)
{
    struct strict *strict = arg;
    char into[STRICT_KEY_BYTES];
    struct str key = strict_key(change->topic, change->name, into);
    struct settings_topic *wanted = map_find(&strict->undeclared, key);

    if (wanted == NULL) {
        return true;
    }
    if (str_eq(change->source, STR_LIT("config.lua")) ||
        str_eq(change->source, STR_LIT("auto"))) {
        wanted->resets.items[wanted->resets.count++].name =
            topic_config_find(change->name)->name;
    }
    (void)map_remove(&strict->undeclared, key);
    return map_count(&strict->undeclared) > 0;
}

static const struct settings_lineup *
strict_empty_lineup(struct settings *settings, const char *file, int line)
{
    struct settings_lineup *none =
        ARENA_NEW(&settings->arena, struct settings_lineup);

    none->file = file;
    none->line = line;
    return none;
}

static void strict_detach_plugins(struct settings *settings,
                                  struct settings_topic *wanted,
                                  const struct topic *topic)
{
    if (wanted->partitioner == NULL && topic_has_partitioner(topic)) {
        wanted->partitioner = plan_no_partitioner(
            wanted, ATTACHMENT_PARTITIONER, &settings->arena);
    }
    if (wanted->shadow == NULL && topic_has_shadow(topic)) {
        wanted->shadow = plan_no_partitioner(
            wanted, ATTACHMENT_SHADOW_PARTITIONER, &settings->arena);
    }
    if (wanted->serializers == NULL && lineup_count(topic->serializers) > 0) {
        wanted->serializers =
            strict_empty_lineup(settings, wanted->file, wanted->line);
    }
}

/* Resets the defaults that an apply has set, and that the file now lacks. */
static void strict_reset_defaults(struct settings *settings,
                                  const struct cluster_configs *configs)
{
    struct settings_defaults *declared = &settings->defaults.declared;
    size_t capacity = declared->resets.count;
    struct str name;

    for (size_t at = 0; !str_is_null(name = defaults_next(&at));) {
        struct str value = defaults_dynamic(configs, name);
        struct cluster_config applied = {LAYER_APPLIED, value, name, value};

        if (!str_is_null(cluster_configs_find(configs, &applied)) &&
            settings_find_config(&declared->configs, name) == NULL &&
            settings_find_config(&declared->resets, name) == NULL) {
            ARRAY_PUSH(&settings->arena, declared->resets.items,
                       declared->resets.count, capacity)
                ->name = name.ptr;
        }
    }
}

enum err plan_strict_complete(struct settings *settings,
                              const struct plan_look *look, struct why *why)
{
    struct strict strict = {.settings = settings};
    enum err err = ERR_NONE;

    if (!settings->strict) {
        return ERR_NONE;
    }
    for (size_t i = 0; i < settings->topic_count; i++) {
        struct settings_topic *wanted = &settings->topics[i];
        const struct topic *topic =
            topics_find(&look->state.topics, str_of(wanted->name));

        if (topic == NULL) {
            topic = topics_find_kept(&look->state.topics, str_of(wanted->name));
        }
        if (topic != NULL && !wanted->absent) {
            strict_note_configs(&strict, wanted, topic);
            strict_detach_plugins(settings, wanted, topic);
        }
    }
    strict_reset_defaults(settings, look->state.configs);
    if (settings->assignors == NULL &&
        lineup_count(state_assignors(&look->state)) > 0) {
        settings->assignors =
            strict_empty_lineup(settings, settings->config_path, 0);
    }
    if (map_count(&strict.undeclared) > 0) {
        err = db_each_change(look->db, strict_take_change, &strict, why);
    }
    map_fini(&strict.undeclared);
    return err;
}
