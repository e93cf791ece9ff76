/* settings_labels.c - `owner`, `description` and `protect` of a topic. They
 * join its configs, or its resets if they are false. */
#include "config/settings/settings_fields.h"

#include "metadata/model/label_core.h"

/* Empty: the topic shall have none. NULL: the value is wrong. Unlike other
 * settings, these texts may begin with a quote. */
static const char *labels_text(struct settings_work *work,
                               const struct setting *setting,
                               const struct setting_given *given)
{
    const struct value *value = given->value;

    if (value->kind == VALUE_BOOL && !value->flag) {
        return "";
    }
    if (value->kind != VALUE_TEXT ||
        strlen(value->text.ptr) < value->text.len) {
        settings_fields_refuse(
            work, given, "expected text such as \"%s\", or false, got %s",
            setting->example, value_show(work->complaints.arena, value).ptr);
        return NULL;
    }
    if (value->text.len > (size_t)setting->max) {
        settings_fields_refuse(work, given,
                               "has %zu bytes: shorten it to at most %d",
                               value->text.len, (int)setting->max);
        return NULL;
    }
    return arena_str(&work->out->arena, value->text).ptr;
}

/* The same for `protect`. */
static const char *labels_flag(struct settings_work *work,
                               const struct setting *setting,
                               const struct setting_given *given)
{
    struct topic_given parsed = {0};

    if (!settings_store(work, setting, given, &parsed)) {
        return NULL;
    }
    return parsed.protect ? "true" : "";
}

static void labels_append(struct arena *arena, struct settings_configs *list,
                          struct settings_config config)
{
    struct settings_config *items =
        arena_array(arena, list->count + 1, sizeof(*items));

    for (size_t i = 0; i < list->count; i++) {
        items[i] = list->items[i];
    }
    items[list->count++] = config;
    list->items = items;
}

void settings_check_labels(struct settings_work *work,
                           const struct topic_given *topic,
                           struct settings_topic *out)
{
    for (int i = 0; i < LABEL_COUNT; i++) {
        const struct setting *setting = &settings_of_topic[TOPIC_OWNER + i];
        const struct setting_given *given = &topic->fields[TOPIC_OWNER + i];
        const char *value;

        if (given->value == NULL || given->value->kind == VALUE_MISSING) {
            continue;
        }
        value = setting->type == SETTING_FLAG
                    ? labels_flag(work, setting, given)
                    : labels_text(work, setting, given);
        if (value != NULL) {
            labels_append(&work->out->arena,
                          value[0] == '\0' ? &out->resets : &out->configs,
                          (struct settings_config){label_names[i], value});
        }
    }
}
