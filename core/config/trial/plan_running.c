/* plan_running.c - the settings that the brokers run with.
 *
 * Apply changes no setting of a broker except the defaults. So the plan
 * computes with the running values, and lists those of the file that are not in
 * force. */
#include "config/trial/plan_look_private.h"

#include "plugin/lua/value.h"
#include "config/settings/settings_running.h"
#include "metadata/model/defaults_core.h"
#include "config/settings/container.h"

#include <stdlib.h>

/* A row of live.settings. */
struct plan_running {
    int64_t broker_id; /* -1: the broker is not in a cluster */
    struct str name;
    struct str value;
    struct str source;
    struct str file;
    int64_t room_bytes;        /* -1: the row has none */
    struct plan_running *next; /* the rows of the asked broker come last */
};

struct running_reader {
    struct plan_look *look;
    struct plan_running **end;
};

static void running_take(void *arg, const struct jsontree *row)
{
    struct running_reader *reader = arg;
    struct arena *arena = &reader->look->arena;
    struct plan_running *copy = ARENA_NEW(arena, struct plan_running);

    *copy = (struct plan_running){
        .broker_id = jsontree_number(row, "broker"),
        .room_bytes = jsontree_number(row, "room_bytes"),
        .name = arena_str(arena, jsontree_member(row, "name")->text),
        .value = arena_str(arena, jsontree_member(row, "value")->text),
        .source = arena_str(arena, jsontree_member(row, "source")->text),
        .file = arena_str(arena, jsontree_member(row, "file")->text)};
    reader->look->broker_id = copy->broker_id;
    *reader->end = copy;
    reader->end = &copy->next;
}

/* A broker's --set overrides its file, so apply must not store the file's
 * value. */
static void running_undeclare(struct settings *settings, struct str row_name)
{
    struct settings_configs *declared = &settings->defaults.declared.configs;
    const struct settings_config *config =
        settings_find_config(declared, settings_running_default(row_name));

    if (config != NULL) {
        declared->items[config - declared->items] =
            declared->items[--declared->count];
    }
}

enum err plan_running_read(struct plan_look *look, struct settings *settings,
                           struct topic_settings *defaults, struct why *why)
{
    struct running_reader reader = {look, &look->running};
    enum err err = look->asker->ask(
        look, STR_LIT("{\"verb\":\"live.settings\",\"broker\":\"all\"}"),
        running_take, &reader, why);

    topic_settings_init(defaults);
    for (const struct plan_running *row = look->running; row; row = row->next) {
        if (row->broker_id == look->broker_id &&
            !str_eq(row->source, STR_LIT("default"))) {
            settings_running_take_default(defaults, row->name, row->value);
            settings_running_inherit(settings, row->name, row->value);
        }
        if (row->broker_id == look->broker_id &&
            str_eq(row->source, STR_LIT("--set"))) {
            running_undeclare(settings, row->name);
        }
    }
    return err;
}

struct str plan_running_value(const struct plan_look *look, const char *name)
{
    for (const struct plan_running *row = look->running; row; row = row->next) {
        if (row->broker_id == look->broker_id &&
            str_eq(row->name, str_of(name))) {
            return row->value;
        }
    }
    return STR_NULL;
}

int64_t plan_running_room_bytes(const struct plan_look *look, int32_t broker_id)
{
    for (const struct plan_running *row = look->running; row; row = row->next) {
        if (row->room_bytes >= 0 &&
            (row->broker_id < 0 || row->broker_id == broker_id)) {
            return row->room_bytes;
        }
    }
    return -1;
}

static bool running_is_same_path(const char *a, const char *b)
{
    char *left = realpath(a, NULL);
    char *right = realpath(b, NULL);
    bool is_same = left != NULL && right != NULL && strcmp(left, right) == 0;

    free(left);
    free(right);
    return is_same;
}

static const char *running_last_name(const char *path)
{
    const char *slash = strrchr(path, '/');

    return slash == NULL ? path : slash + 1;
}

/* Whether the asked broker has the value from the file of the plan. The folder
 * that a relative path starts at is not known. */
static bool running_is_from_file(const struct plan_look *look,
                                 const struct plan_running *row)
{
    const char *own = look->settings->config_path;

    if (own == NULL || look->settings->is_received ||
        row->broker_id != look->broker_id || row->file.len == 0) {
        return false;
    }
    if (row->file.ptr[0] == '/') {
        return running_is_same_path(row->file.ptr, own);
    }
    return strcmp(running_last_name(row->file.ptr), running_last_name(own)) ==
               0 &&
           running_is_same_path(look->settings->node.data_dir, look->folder);
}

/* The broker that the file's node and listeners describe. */
static int64_t running_find_node(const struct plan_look *look)
{
    const struct settings *settings = look->settings;

    return look->broker_id >= 0 &&
                   settings_find_origin(settings, STR_LIT("node.id")) != NULL &&
                   brokers_find(look->state.brokers, settings->node.id) != NULL
               ? settings->node.id
               : look->broker_id;
}

/* The row shows the peers of the start, but SIGHUP and joins change them. */
static bool running_has_peers(const struct plan_look *look)
{
    const struct mesh_config *mesh = &look->settings->cluster.mesh;

    for (size_t i = 0; i < mesh->peer_count; i++) {
        if (brokers_find(look->state.brokers, mesh->peers[i].id) == NULL) {
            return false;
        }
    }
    return true;
}

/* A single broker that got peers by SIGHUP has also taken these settings, but
 * its rows are those of the start. */
static bool running_was_adopted(const struct plan_running *row,
                                const struct plan_running *rows)
{
    if (row->broker_id < 0 ||
        (!str_eq(row->name, STR_LIT("cluster.bind")) &&
         !str_eq(row->name, STR_LIT("cluster.always_tls")))) {
        return false;
    }
    while (rows != NULL && (rows->broker_id != row->broker_id ||
                            !str_eq(rows->name, STR_LIT("cluster.peers")))) {
        rows = rows->next;
    }
    return rows != NULL && rows->value.len == 0;
}

/* Whether another broker has another default for topics. The plan computes with
 * only one of them. */
static bool running_is_disputed(const struct plan_look *look,
                                const struct plan_running *row,
                                const struct settings_difference *difference)
{
    if (defaults_are_agreed(look->state.configs)) {
        return false;
    }
    for (const struct plan_running *at = look->running;
         at != NULL && difference->is_of_topics; at = at->next) {
        if (str_eq(at->name, row->name) && !str_eq(at->value, row->value)) {
            return true;
        }
    }
    return false;
}

static bool running_counts(const struct plan_look *look,
                           const struct plan_running *row,
                           const struct settings_difference *difference)
{
    if (running_was_adopted(row, look->running) ||
        (str_eq(row->name, STR_LIT("cluster.peers")) &&
         running_has_peers(look))) {
        return false;
    }
    if (look->state.schema_version >= STATE_SCHEMA_OF_AGREEMENTS &&
        settings_find_config(&look->settings->defaults.declared.configs,
                             settings_running_default(row->name)) != NULL) {
        return false; /* apply stores it */
    }
    if (difference->is_of_node && row->broker_id != running_find_node(look)) {
        return false;
    }
    return difference->origin != NULL || running_is_from_file(look, row) ||
           running_is_disputed(look, row, difference);
}

static const char *running_remedy(const struct plan_look *look,
                                  const struct plan_running *row,
                                  const struct settings_difference *difference)
{
    if (str_eq(row->name, STR_LIT("mirrors"))) {
        return "each broker reads it from its own config: change it there, "
               "and send SIGHUP (`systemctl reload tidemark`)";
    }
    if (difference->origin == NULL &&
        running_is_disputed(look, row, difference)) {
        return "the brokers have different defaults, so their replicas may "
               "behave differently from this plan: start all with the same "
               "value";
    }
    if (str_eq(row->source, STR_LIT("--set"))) {
        return container_is_image()
                   ? "a variable or --set overrides the config: restart "
                     "without it"
                   : "--set overrides the config: restart without it";
    }
    if (difference->origin == NULL) {
        return "the line was removed after the start: restart the broker";
    }
    return difference->is_of_topics
               ? "a broker reads it from its own config when it starts: set it "
                 "there and restart, or set it on each topic"
               : "a broker reads it from its own config when it starts: set it "
                 "there and restart";
}

static void running_add_broker(struct plan_setting *setting, int32_t id,
                               struct arena *arena)
{
    int32_t *ids = arena_array(arena, setting->brokers_count + 1, sizeof(*ids));
    size_t place = 0;

    for (size_t i = 0; i < setting->brokers_count; i++) {
        bool is_lower = setting->brokers[i] < id;

        ids[is_lower ? i : i + 1] = setting->brokers[i];
        place += is_lower;
    }
    ids[place] = id;
    setting->brokers = ids;
    setting->brokers_count++;
}

/* Brokers with the same value for the same reason share an entry. */
static void running_note(struct plan *plan, const struct plan_running *row,
                         const struct settings_difference *difference,
                         const char *why)
{
    struct plan_setting **at = &plan->settings;
    struct arena *arena = &plan->arena;

    while (*at != NULL && (!str_eq((*at)->name, row->name) ||
                           strcmp((*at)->running, difference->running) != 0 ||
                           strcmp((*at)->why, why) != 0)) {
        at = &(*at)->next;
    }
    if (*at == NULL) {
        *at = ARENA_NEW(arena, struct plan_setting);
        **at = (struct plan_setting){
            .name = arena_str(arena, row->name),
            .wanted = arena_str(arena, str_of(difference->wanted)).ptr,
            .running = arena_str(arena, str_of(difference->running)).ptr,
            .why = why,
            .origin = difference->origin};
        plan->settings_count++;
    }
    if (row->broker_id >= 0) {
        running_add_broker(*at, (int32_t)row->broker_id, arena);
    }
}

bool plan_look_lacks_mirrors(const struct plan_look *look)
{
    struct settings_difference difference;
    struct arena scratch = {0};
    bool lacks = false;

    for (const struct plan_running *row = look->running; row; row = row->next) {
        lacks = lacks ||
                (str_eq(row->name, STR_LIT("mirrors")) &&
                 settings_running_differs(look->settings, row->name, row->value,
                                          &scratch, &difference) &&
                 running_counts(look, row, &difference));
    }
    arena_reset(&scratch);
    return lacks && look->settings->mirror_count > 0 &&
           look->state.schema_version >= STATE_SCHEMA_OF_STANDBYS;
}

void plan_look_at_settings(const struct plan_look *look, struct plan *plan)
{
    const char *listeners = NULL;
    struct arena scratch = {0};

    for (const struct plan_running *row = look->running; row; row = row->next) {
        struct settings_difference difference;

        if (!settings_running_differs(look->settings, row->name, row->value,
                                      &scratch, &difference) ||
            !running_counts(look, row, &difference)) {
            continue;
        }
        /* Without advertise, that row only repeats the listeners. */
        if (listeners == NULL || strcmp(listeners, difference.wanted) != 0) {
            running_note(plan, row, &difference,
                         running_remedy(look, row, &difference));
        }
        if (str_eq(row->name, STR_LIT("listeners"))) {
            listeners = difference.wanted;
        }
    }
    arena_reset(&scratch);
}
