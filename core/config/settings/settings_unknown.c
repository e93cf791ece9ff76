/* settings_unknown.c - complaints about names that mean nothing. */
#include "config/settings/settings_take.h"
#include "metadata/model/topic_config_core.h"

static const char *take_null_if_empty(const char *path)
{
    return path[0] == '\0' ? NULL : path;
}

/* The nearest key of a table of the config, or NULL. */
static const char *take_nearest(const char *parent, struct str key)
{
    const char *names[SETTINGS_SCALARS_MAX + 4];
    size_t bytes = strlen(parent);
    size_t count = 0;

    for (size_t i = 0; i < settings_scalar_count; i++) {
        const char *path = settings_scalars[i].path;

        if (strncmp(path, parent, bytes) == 0 && path[bytes] == '.') {
            names[count++] = path + bytes + 1;
        }
    }
    if (strcmp(parent, "node") == 0 || strcmp(parent, "defaults") == 0) {
        names[count++] = "config";
    }
    if (strcmp(parent, "security") == 0) {
        names[count++] = "oauth";
    }
    return complaint_nearest(key, names, count);
}

/* The setting whose last name is key, wherever it is: who writes partitions at
 * the top meant defaults.partitions. */
static const char *take_elsewhere(struct str key)
{
    for (size_t i = 0; i < settings_scalar_count; i++) {
        const char *dot = strrchr(settings_scalars[i].path, '.');

        if (dot != NULL && str_eq(str_of(dot + 1), key)) {
            return settings_scalars[i].path;
        }
    }
    return NULL;
}

/* Whether key is a queue or a topic config in the wrong table, or another
 * tool's name for a key of a topic; then it complains. */
static bool take_is_misplaced(struct settings_work *work,
                              const struct taken *taken, const char *parent,
                              struct str key)
{
    const char *config = settings_hint_config(key);
    const char *field = settings_hint_field(key);

    if (str_eq(key, STR_LIT("queue")) || str_eq(key, STR_LIT("queues"))) {
        complaint_add(&work->complaints, taken->value->place,
                      take_null_if_empty(parent),
                      "a queue belongs to a group: write groups = { NAME = { "
                      "queue = { ... } } }");
        return true;
    }
    if ((config == NULL && field == NULL) ||
        (strcmp(parent, "defaults") != 0 &&
         strncmp(parent, "topics.", strlen("topics.")) != 0)) {
        return false;
    }
    if (field != NULL && str_eq(key, str_of(field))) {
        complaint_add(
            &work->complaints, taken->value->place, parent,
            "\"%s\" is a key of one topic: write topics.NAME.%s = ...", field,
            field);
    } else if (field != NULL) {
        complaint_add(&work->complaints, taken->value->place, parent,
                      "unknown key \"%.*s\"; did you mean \"%s\"?",
                      STR_ARG(key), field);
    } else if (str_eq(key, str_of(config))) {
        complaint_add(&work->complaints, taken->value->place, parent,
                      "write config = { [\"%s\"] = ... }", config);
    } else {
        complaint_add(&work->complaints, taken->value->place, parent,
                      "unknown key \"%.*s\"; write config = { [\"%s\"] = ... }",
                      STR_ARG(key), config);
    }
    return true;
}

/* Whether the value stands without a name in a table of settings; then it has
 * been said. */
static bool take_is_nameless(struct settings_work *work,
                             const struct taken *taken, const char *parent,
                             struct str key)
{
    int64_t position;

    if (parent[0] == '\0' || !str_to_i64(key, &position)) {
        return false;
    }
    complaint_add(&work->complaints, taken->value->place, parent,
                  "%s has no name: write name = value, and 10000 instead of "
                  "10,000",
                  value_show(work->complaints.arena, taken->value).ptr);
    return true;
}

void take_unknown(struct settings_work *work, const struct taken *taken,
                  const char *parent, struct str key)
{
    const char *nearest =
        parent[0] == '\0'
            ? complaint_nearest(key, settings_roots, settings_root_count)
            : take_nearest(parent, key);
    const char *hint = "";

    if (take_is_nameless(work, taken, parent, key) ||
        take_is_misplaced(work, taken, parent, key)) {
        return;
    }
    if (nearest == NULL) {
        nearest = take_elsewhere(key);
    }
    if (nearest != NULL) {
        complaint_add(
            &work->complaints, taken->value->place, take_null_if_empty(parent),
            "unknown %s \"%.*s\"; did you mean \"%s\"?",
            parent[0] == '\0' ? "setting" : "key", STR_ARG(key), nearest);
        return;
    }
    if (parent[0] == '\0') {
        const char *instead = settings_kafka_hint(key, taken->source);

        hint = instead == NULL
                   ? "; a name of your own needs \"local\" before it"
                   : arena_printf(work->complaints.arena, ": write %s", instead)
                         .ptr;
    }
    complaint_add(&work->complaints, taken->value->place,
                  take_null_if_empty(parent), "unknown %s \"%.*s\"%s",
                  parent[0] == '\0' ? "setting" : "key", STR_ARG(key), hint);
}

/* Whether it is one of those; then it has been said. */
bool take_is_later(struct settings_work *work, const struct taken *taken,
                   const char *path)
{
    if (!settings_is_later(path)) {
        return false;
    }
    complaint_add(&work->complaints, taken->value->place, taken->path,
                  "is not supported yet");
    return true;
}

void take_unknown_field(struct settings_work *work, const struct taken *taken,
                        const char *parent, struct str key,
                        const struct setting *fields, size_t count,
                        const char *more)
{
    const char *names[LISTENER_FIELDS + TOPIC_FIELDS + 1];
    size_t n = 0;
    const char *nearest;

    if (take_is_nameless(work, taken, parent, key) ||
        take_is_misplaced(work, taken, parent, key)) {
        return;
    }
    for (size_t i = 0; i < count; i++) {
        names[n++] = fields[i].path;
    }
    if (more != NULL) {
        names[n++] = more;
    }
    nearest = complaint_nearest(key, names, n);
    complaint_add(&work->complaints, taken->value->place, parent,
                  nearest == NULL ? "unknown key \"%.*s\"%s"
                                  : "unknown key \"%.*s\"; did you mean "
                                    "\"%s\"?",
                  STR_ARG(key), nearest == NULL ? "" : nearest);
}

/* A path that is no setting: what it may have meant. */
void take_set_unknown(struct settings_work *work, struct str path,
                      const struct taken *taken)
{
    const char *names[SETTINGS_SCALARS_MAX];
    const char *nearest;

    for (size_t i = 0; i < settings_scalar_count; i++) {
        names[i] = settings_scalars[i].path;
    }
    nearest = complaint_nearest(path, names, settings_scalar_count);
    if (nearest == NULL) {
        nearest = take_elsewhere(path);
    }
    if (nearest == NULL) {
        nearest = settings_kafka_nearest(path);
    }
    complaint_add(&work->complaints, taken->value->place, NULL,
                  nearest == NULL
                      ? "unknown setting \"%.*s\"; `tidemark config list` "
                        "prints all%s"
                      : "unknown setting \"%.*s\"; did you mean \"%s\"?",
                  STR_ARG(path), nearest == NULL ? "" : nearest);
}
