/* settings_configs.c - configs of topics: what all get, and what one gets.
 *
 * A value is written as a person likes it (7d, 64MiB, a list), is turned into
 * Kafka's text and held against meta/topic_config_core.h, which alone knows
 * what a topic can be told. */
#include "config/settings/settings_private.h"

#include "base/must.h"
#include "base/units.h"
#include "metadata/model/label_core.h"
#include "metadata/model/topic_config_core.h"

#include <inttypes.h>
#include <stdlib.h>

/* A list such as { "delete" } as Kafka writes it: "delete". */
static const char *settings_joined(struct settings_work *work,
                                   const struct value *list)
{
    struct arena *arena = work->complaints.arena;
    struct str joined = STR_LIT("");

    for (size_t i = 0; i < list->table.count; i++) {
        const struct value *item = &list->table.items[i];

        if (item->kind != VALUE_TEXT) {
            return NULL;
        }
        joined = arena_printf(arena, "%.*s%s%.*s", STR_ARG(joined),
                              i == 0 ? "" : ",", STR_ARG(item->text));
    }
    return joined.ptr;
}

/* A topic config's value as Kafka writes it; NULL when it can be none. */
static const char *settings_config_text(struct settings_work *work,
                                        const char *name,
                                        const struct value *value)
{
    struct arena *arena = work->complaints.arena;
    int64_t number;

    switch (value->kind) {
    case VALUE_BOOL:
        return value->flag ? "true" : "false";
    case VALUE_INT:
        return arena_printf(arena, "%" PRId64, value->integer).ptr;
    case VALUE_NUMBER:
        return arena_printf(arena, "%.17g", value->number).ptr;
    case VALUE_LIST:
        return settings_joined(work, value);
    case VALUE_TEXT:
        if (memchr(value->text.ptr, '\0', value->text.len) != NULL) {
            return NULL;
        }
        if (units_named(str_of(name), value->text, &number)) {
            return arena_printf(arena, "%" PRId64, number).ptr;
        }
        return value->text.ptr;
    default:
        return NULL;
    }
}

/* A name that is no topic config's; perhaps Kafka's broker has it. */
static void settings_config_unknown(struct settings_work *work,
                                    const struct setting_config_given *config)
{
    const char *field = settings_hint_field(str_of(config->name));
    const char *names[128];
    size_t count = 0;
    const char *nearest = NULL;

    for (size_t i = 0; i < topic_config_count(); i++) {
        const struct topic_config *known = topic_config_at(i);

        if (known->fixed || count == ARRAY_COUNT(names)) {
            continue;
        }
        names[count++] = known->name;
        if (known->broker_name != NULL &&
            strcmp(known->broker_name, config->name) == 0) {
            nearest = known->name;
        }
    }
    if (nearest == NULL && field != NULL) {
        complaint_add(&work->complaints, config->given.value->place,
                      config->given.path,
                      "unknown key \"%s\"; write %s = ... beside config, not "
                      "inside it",
                      config->name, field);
        return;
    }
    if (nearest == NULL) {
        nearest = settings_hint_config(str_of(config->name));
    }
    if (nearest == NULL) {
        nearest = complaint_nearest(str_of(config->name), names, count);
    }
    complaint_add(&work->complaints, config->given.value->place,
                  config->given.path,
                  nearest == NULL ? "unknown key \"%s\"%s"
                                  : "unknown key \"%s\"; did you mean "
                                    "\"%s\"?",
                  config->name, nearest == NULL ? "" : nearest);
}

static bool settings_is_reset(const struct value *value)
{
    return value->kind == VALUE_TEXT && str_eq(value->text, STR_LIT("default"));
}

/* Names the word for the default if the value looks like an attempt at it. */
static const char *settings_reset_hint(const struct value *value)
{
    static const char *const tries[] = {"",      "none",    "nil",    "null",
                                        "unset", "Default", "DEFAULT"};
    bool is_attempt = (value->kind == VALUE_BOOL && !value->flag) ||
                      (value->kind == VALUE_MAP && value->table.count == 0);

    for (size_t i = 0; value->kind == VALUE_TEXT && i < ARRAY_COUNT(tries);
         i++) {
        is_attempt |= str_eq(value->text, str_of(tries[i]));
    }
    return is_attempt ? "; for the default, write \"default\"" : "";
}

/* Clients may set retention.bytes=-5, as in Kafka. In a file, it is a mistake.
 */
static enum err settings_check_config(const char *name, const char *text,
                                      struct why *why)
{
    int64_t number;

    if (strcmp(name, "retention.bytes") == 0 &&
        str_to_i64(str_of(text), &number) && number < -1) {
        return why_set(why, ERR_INVALID_CONFIG, "%s=%s: must be at least -1",
                       name, text);
    }
    return topic_config_set(NULL, str_of(name), str_of(text), why);
}

/* False: the config has no value, because it is wrong or "default". */
static bool settings_store_config(struct settings_work *work,
                                  const struct setting_config_given *config,
                                  struct settings_config *out)
{
    struct arena *arena = &work->out->arena;
    const struct setting_given *given = &config->given;
    struct why why = {{0}};
    const char *text;

    if (given->value->kind == VALUE_MISSING) {
        return false;
    }
    if (topic_config_find(str_of(config->name)) == NULL) {
        settings_config_unknown(work, config);
        return false;
    }
    if (settings_is_reset(given->value)) {
        return false;
    }
    text = settings_config_text(work, config->name, given->value);
    if (text == NULL) {
        complaint_add(&work->complaints, given->value->place, given->path,
                      "%s: expected text or a number, got %s%s", config->name,
                      value_show(work->complaints.arena, given->value).ptr,
                      settings_reset_hint(given->value));
        return false;
    }
    if (settings_check_config(config->name, text, &why)) {
        complaint_add(&work->complaints, given->value->place, given->path,
                      "%s%s%s", why.text,
                      units_named_hint(str_of(config->name)),
                      settings_reset_hint(given->value));
        return false;
    }
    (void)settings_check_months(
        work, given, topic_config_deletes_records(str_of(config->name)));
    out->name = arena_str(arena, str_of(config->name)).ptr;
    out->value = arena_str(arena, str_of(text)).ptr;
    return true;
}

static int settings_compare_configs(const void *a, const void *b)
{
    return strcmp(((const struct settings_config *)a)->name,
                  ((const struct settings_config *)b)->name);
}

/* Whether the values of one table go together. given: one of them. */
static void settings_check_together(struct settings_work *work,
                                    const struct setting_given *given,
                                    const struct settings_configs *configs)
{
    struct topic_settings settings;
    struct why why = {{0}};

    topic_settings_init(&settings);
    settings.retention_ms = -1; /* the cluster may have any default */
    for (size_t i = 0; i < configs->count; i++) {
        if (topic_config_set(&settings, str_of(configs->items[i].name),
                             str_of(configs->items[i].value), &why)) {
            return;
        }
    }
    if (topic_settings_check(&settings, &why)) {
        complaint_add(&work->complaints, given->value->place, given->path, "%s",
                      why.text);
    }
}

void settings_store_configs(struct settings_work *work,
                            struct setting_config_given *given,
                            struct settings_configs *out)
{
    size_t count = 0;

    for (struct setting_config_given *c = given; c != NULL; c = c->next) {
        count++;
    }
    out->items = arena_array(&work->out->arena, count, sizeof(*out->items));
    out->count = 0;
    for (struct setting_config_given *c = given; c != NULL; c = c->next) {
        if (settings_store_config(work, c, &out->items[out->count])) {
            out->count++;
        }
    }
    if (out->count > 0) {
        settings_check_together(work, &given->given, out);
        settings_replace_months(given, out);
        qsort(out->items, out->count, sizeof(*out->items),
              settings_compare_configs);
    }
}

void settings_store_resets(struct settings_work *work,
                           const struct setting_config_given *given,
                           struct settings_configs *out)
{
    struct arena *arena = &work->out->arena;
    const struct setting_config_given *c;
    size_t count = 0;

    for (c = given; c != NULL; c = c->next) {
        count += settings_is_reset(c->given.value);
    }
    out->items = arena_array(arena, count, sizeof(*out->items));
    for (c = given; c != NULL; c = c->next) {
        if (settings_is_reset(c->given.value)) {
            out->items[out->count++].name =
                arena_str(arena, str_of(c->name)).ptr;
        }
    }
}

/* The configs were checked when they were read. */
static void settings_set_configs(struct topic_settings *out,
                                 const struct settings_configs *configs)
{
    for (size_t i = 0; i < configs->count; i++) {
        must(label_is(str_of(configs->items[i].name)) ||
             topic_config_set(out, str_of(configs->items[i].name),
                              str_of(configs->items[i].value),
                              NULL) == ERR_NONE);
    }
}

struct topic_settings settings_topic_defaults(const struct settings *settings)
{
    struct topic_settings defaults;

    topic_settings_init(&defaults);
    settings_set_configs(&defaults, &settings->defaults.configs);
    return defaults;
}

struct topic_settings settings_topic_values(const struct settings *settings,
                                            const struct settings_topic *topic)
{
    struct topic_settings out = settings_topic_defaults(settings);

    settings_set_configs(&out, &topic->configs);
    return out;
}

/* storage.segment and its kin join the topic configs that they stand for. */
void settings_check_configs(struct settings_work *work)
{
    struct arena *arena = work->complaints.arena;

    for (size_t i = 0; i < settings_scalar_count; i++) {
        struct setting_config_given *config;

        if (settings_scalars[i].type != SETTING_CONFIG ||
            work->scalars[i].source == SETTING_NOT_GIVEN) {
            continue;
        }
        config = ARENA_NEW(arena, struct setting_config_given);
        config->name = settings_scalars[i].config;
        config->given = work->scalars[i];
        config->next = work->configs;
        work->configs = config;
    }
    settings_store_configs(work, work->configs, &work->out->defaults.configs);
    for (struct setting_config_given *c = work->configs; c; c = c->next) {
        const struct topic_config *known = topic_config_find(str_of(c->name));
        const char *text = settings_config_text(work, c->name, c->given.value);

        if (known && known->is_replica_list && text && text[0] != '\0') {
            complaint_add(
                &work->complaints, c->given.value->place, c->given.path,
                "%s cannot be a default: set it for a topic", c->name);
        }
    }
}
