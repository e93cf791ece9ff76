/* settings_take_set.c - puts each --set PATH=VALUE into the slot of its
 * setting.
 */
#include "config/settings/settings_take.h"

/* "listeners.2.bind": true when it is one of those, also a wrong one. */
static bool take_set_listener(struct settings_work *work, struct str path,
                              const struct taken *taken)
{
    struct str prefix = STR_LIT("listeners.");
    struct setting_given *slot;
    struct str key;
    const char *dot;
    int64_t number;

    if (path.len <= prefix.len ||
        memcmp(path.ptr, prefix.ptr, prefix.len) != 0) {
        return false;
    }
    path = str_sub(path.ptr + prefix.len, path.len - prefix.len);
    dot = memchr(path.ptr, '.', path.len);
    if (dot == NULL ||
        !str_to_i64(str_sub(path.ptr, (size_t)(dot - path.ptr)), &number) ||
        number < 1 || number > SETTINGS_LISTENERS_MAX ||
        (size_t)number > work->listener_count + 1) {
        complaint_add(
            &work->complaints, taken->value->place, taken->path,
            "expected listeners.N.bind, with N from 1 to %zu",
            MIN(work->listener_count + 1, (size_t)SETTINGS_LISTENERS_MAX));
        return true;
    }
    key = str_sub(dot + 1, path.len - (size_t)(dot - path.ptr) - 1);
    slot = take_field(settings_of_listener, LISTENER_FIELDS,
                      work->listeners[number - 1].fields, key);
    if (slot == NULL) {
        if (!take_is_later(work, taken, taken->path)) {
            take_unknown_field(work, taken, "listeners", key,
                               settings_of_listener, LISTENER_FIELDS, NULL);
        }
        return true;
    }
    if ((size_t)number > work->listener_count) {
        work->listener_count = (size_t)number;
        work->listeners[number - 1].place = taken->value->place;
    }
    take_give(work, slot, taken);
    return true;
}

/* "topics.NAME.partitions" or "topics.NAME.config.X", where NAME may hold
 * dots: the end of the path decides. */
static bool take_set_topic(struct settings_work *work, struct str path,
                           const struct taken *taken)
{
    struct str prefix = STR_LIT("topics.");
    struct str infix = STR_LIT(".config.");
    const char *config;

    if (path.len <= prefix.len ||
        memcmp(path.ptr, prefix.ptr, prefix.len) != 0) {
        return false;
    }
    path = str_sub(path.ptr + prefix.len, path.len - prefix.len);
    for (size_t i = 0; i < TOPIC_FIELDS; i++) {
        struct str key = str_of(settings_of_topic[i].path);

        if (path.len > key.len + 1 && path.ptr[path.len - key.len - 1] == '.' &&
            memcmp(path.ptr + path.len - key.len, key.ptr, key.len) == 0) {
            struct str name = str_sub(path.ptr, path.len - key.len - 1);

            take_give(
                work,
                &take_topic_slot(work, name, taken->value->place)->fields[i],
                taken);
            return true;
        }
    }
    config = memmem(path.ptr, path.len, infix.ptr, infix.len);
    if (config != NULL && config > path.ptr) {
        struct str name = str_sub(path.ptr, (size_t)(config - path.ptr));
        struct str key =
            str_sub(config + infix.len, path.len - name.len - infix.len);

        take_config(work,
                    &take_topic_slot(work, name, taken->value->place)->configs,
                    key, taken);
        return true;
    }
    if (!take_is_later(work, taken, taken->path)) {
        complaint_add(&work->complaints, taken->value->place, taken->path,
                      "expected topics.NAME.partitions, .replication_factor, "
                      ".state, .partitioner, .serializers or .config.KEY");
    }
    return true;
}

/* Complains if the path leads into a table that only a file can give. */
static bool take_set_refuse_table(struct settings_work *work,
                                  const struct taken *taken)
{
    static const char *const tables[][2] = {
        {"groups", "assignor"},          {"views", "from"},
        {"pipelines", "from = ..., to"}, {"schemas", "schema"},
        {"mirrors", "servers"},          {"alerts", "sql"},
    };
    struct str root = str_sub(taken->path, strcspn(taken->path, "."));

    for (size_t i = 0; i < ARRAY_COUNT(tables); i++) {
        if (str_eq(root, str_of(tables[i][0]))) {
            complaint_add(&work->complaints, taken->value->place, taken->path,
                          "cannot be given with --set: write %s = { NAME = { "
                          "%s = ... } } in config.lua",
                          tables[i][0], tables[i][1]);
            return true;
        }
    }
    return false;
}

void settings_take_set(struct settings_work *work, const char *set)
{
    static const struct value_place place = {"--set", 0};
    struct arena *arena = work->complaints.arena;
    struct str defaults = STR_LIT("defaults.config.");
    struct str node = STR_LIT("node.config.");
    const char *equal = strchr(set, '=');
    struct value *value = ARENA_NEW(arena, struct value);
    struct taken taken = {value, NULL, SETTING_FROM_SET};
    struct setting_given *slot;
    struct str path;

    if (equal == NULL || equal == set) {
        complaint_add(&work->complaints, place, NULL,
                      "expected PATH=VALUE, got \"%s\"", set);
        return;
    }
    path = arena_str(arena, take_trim(str_sub(set, (size_t)(equal - set))));
    *value = (struct value){.kind = VALUE_TEXT,
                            .place = place,
                            .text = arena_str(arena, str_of(equal + 1))};
    taken.path = path.ptr;
    if (take_set_refuse_table(work, &taken)) {
        return;
    }
    slot = take_scalar_slot(work, path);
    if (slot != NULL) {
        take_give(work, slot, &taken);
    } else if (strncmp(path.ptr, defaults.ptr, defaults.len) == 0) {
        take_default_config(work, str_of(path.ptr + defaults.len), &taken);
    } else if (take_set_listener(work, path, &taken) ||
               take_set_topic(work, path, &taken)) {
        return;
    } else {
        if (strncmp(path.ptr, node.ptr, node.len) == 0) {
            path = str_of(path.ptr + node.len);
        }
        if (!take_kafka(work, path, &taken) &&
            !take_is_later(work, &taken, path.ptr)) {
            take_set_unknown(work, path, &taken);
        }
    }
}
