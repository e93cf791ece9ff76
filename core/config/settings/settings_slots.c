/* settings_slots.c - from a name to the slot of its setting.
 *
 * A value lands in one slot, whatever name it came under: ours, or Kafka's
 * (node.config, or bare with --set). */
#include "base/text.h"
#include "config/settings/settings_take.h"
#include "metadata/model/topic_config_core.h"
#include <ctype.h>

struct str take_trim(struct str text)
{
    while (text.len > 0 && isspace((unsigned char)text.ptr[0])) {
        text = str_sub(text.ptr + 1, text.len - 1);
    }
    while (text.len > 0 && isspace((unsigned char)text.ptr[text.len - 1])) {
        text.len--;
    }
    return text;
}

/* The value without blanks around its text; what is not UTF-8 is refused, since
 * clients are told some of these texts and cannot read others. A secret may be
 * any bytes, and a complaint would show it. */
static const struct value *take_clean(struct settings_work *work,
                                      const struct taken *taken)
{
    struct arena *arena = work->complaints.arena;
    const struct value *value = taken->value;
    struct value *clean;
    struct str text;

    if (value->kind != VALUE_TEXT ||
        strcmp(taken->path, "cluster.secret") == 0 ||
        strcmp(taken->path, "cluster.old_secret") == 0) {
        return value;
    }
    clean = ARENA_NEW(arena, struct value);
    *clean = *value;
    text = value->text;
    if (text_utf8(text) < text.len) {
        complaint_add(&work->complaints, value->place, taken->path,
                      "%s is not UTF-8%s", value_show(arena, value).ptr,
                      taken->source == SETTING_FROM_FILE
                          ? ": save the file with the encoding UTF-8"
                          : ": type it in a terminal that uses UTF-8");
        clean->kind = VALUE_MISSING;
        return clean;
    }
    clean->text = arena_str(arena, take_trim(text));
    return clean;
}

/* Fills a slot; the same setting twice in one file is an error, a --set after a
 * file or another --set replaces. */
void take_give(struct settings_work *work, struct setting_given *slot,
               const struct taken *taken)
{
    if (slot->source == SETTING_FROM_FILE &&
        taken->source == SETTING_FROM_FILE) {
        complaint_add(&work->complaints, taken->value->place, taken->path,
                      "is the same setting as %s: give one of them",
                      slot->path);
        return;
    }
    *slot = (struct setting_given){take_clean(work, taken), taken->path,
                                   taken->source};
}

struct setting_given *take_scalar_slot(struct settings_work *work,
                                       struct str path)
{
    for (size_t i = 0; i < settings_scalar_count; i++) {
        if (str_eq(path, str_of(settings_scalars[i].path))) {
            return &work->scalars[i];
        }
    }
    return NULL;
}

/* The slot of a field of a listener or topic; NULL when it has none. */
struct setting_given *take_field(const struct setting *fields, size_t count,
                                 struct setting_given *slots, struct str key)
{
    for (size_t i = 0; i < count; i++) {
        if (str_eq(key, str_of(fields[i].path))) {
            return &slots[i];
        }
    }
    return NULL;
}

/* A topic config into a list of them. */
void take_config(struct settings_work *work, struct setting_config_given **list,
                 struct str name, const struct taken *taken)
{
    struct arena *arena = work->complaints.arena;
    struct setting_config_given *config = *list;

    while (config != NULL && !str_eq(name, str_of(config->name))) {
        config = config->next;
    }
    if (config == NULL) {
        config = ARENA_NEW(arena, struct setting_config_given);
        config->name = arena_str(arena, name).ptr;
        config->next = *list;
        *list = config;
    }
    take_give(work, &config->given, taken);
}

/* The topic config that a broker config of Kafka's is the default of. */
static const char *take_topic_config_of(struct str kafka)
{
    for (size_t i = 0; i < topic_config_count(); i++) {
        const struct topic_config *config = topic_config_at(i);

        if (config->broker_name != NULL &&
            str_eq(kafka, str_of(config->broker_name))) {
            return config->name;
        }
    }
    return NULL;
}

void take_default_config(struct settings_work *work, struct str name,
                         const struct taken *taken)
{
    /* storage.segment and its kin are slots of their own. */
    for (size_t i = 0; i < settings_scalar_count; i++) {
        if (settings_scalars[i].type == SETTING_CONFIG &&
            str_eq(name, str_of(settings_scalars[i].config))) {
            take_give(work, &work->scalars[i], taken);
            return;
        }
    }
    take_config(work, &work->configs, name, taken);
}

/* log.retention.hours = 24 becomes retention.ms = 86400000. */
static void take_alias(struct settings_work *work,
                       const struct setting_alias *alias,
                       const struct taken *taken)
{
    struct arena *arena = work->complaints.arena;
    struct value *scaled = ARENA_NEW(arena, struct value);
    struct taken renamed = *taken;
    struct str path = str_of(alias->path);
    struct str prefix = STR_LIT("defaults.config.");
    bool number = true;

    *scaled = *taken->value;
    if (alias->factor != 1) {
        if (scaled->kind == VALUE_TEXT) {
            number = str_to_i64(scaled->text, &scaled->integer);
            scaled->kind = VALUE_INT;
        }
        if (!number || scaled->kind != VALUE_INT || scaled->integer < -1) {
            complaint_add(&work->complaints, taken->value->place, taken->path,
                          "expected a whole number, got %s",
                          value_show(arena, taken->value).ptr);
            return;
        }
        if (scaled->integer > 0 &&
            __builtin_mul_overflow(scaled->integer, alias->factor,
                                   &scaled->integer)) {
            scaled->integer = INT64_MAX;
        }
    }
    renamed.value = scaled;
    if (path.len > prefix.len &&
        memcmp(path.ptr, prefix.ptr, prefix.len) == 0) {
        take_default_config(
            work, str_sub(path.ptr + prefix.len, path.len - prefix.len),
            &renamed);
    } else {
        take_give(work, take_scalar_slot(work, path), &renamed);
    }
}

/* A setting under Kafka's name. False: the name means nothing here. */
bool take_kafka(struct settings_work *work, struct str name,
                const struct taken *taken)
{
    const struct setting_alias *alias = settings_alias_find(name);
    const char *config = take_topic_config_of(name);
    const char *hint = settings_kafka_hint(name, taken->source);

    if (alias != NULL) {
        take_alias(work, alias, taken);
        return true;
    }
    for (size_t i = 0; i < settings_scalar_count; i++) {
        if (settings_scalars[i].kafka != NULL &&
            str_eq(name, str_of(settings_scalars[i].kafka))) {
            take_give(work, &work->scalars[i], taken);
            return true;
        }
    }
    if (config != NULL) {
        take_default_config(work, str_of(config), taken);
        return true;
    }
    if (hint != NULL) {
        complaint_add(&work->complaints, taken->value->place, taken->path,
                      "is set in another way: write %s", hint);
        return true;
    }
    return false;
}

struct topic_given *take_topic_slot(struct settings_work *work, struct str name,
                                    struct value_place place)
{
    struct arena *arena = work->complaints.arena;
    struct topic_given *topic = work->topics;

    while (topic != NULL && !str_eq(name, str_of(topic->name))) {
        topic = topic->next;
    }
    if (topic == NULL) {
        topic = ARENA_NEW(arena, struct topic_given);
        topic->name = arena_str(arena, name).ptr;
        topic->place = place;
        topic->next = work->topics;
        work->topics = topic;
        work->topic_count++;
    }
    return topic;
}
