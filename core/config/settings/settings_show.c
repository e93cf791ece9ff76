/* settings_show.c - the values of settings as text, as a broker reports them.
 */
#include "config/settings/settings_private.h"

#include "base/must.h"
#include "metadata/model/placement_core.h"

#include <inttypes.h>

/* Reads a number as settings_put() stored it. All limits fit into signed types.
 */
static int64_t show_number(const struct setting *setting, const void *field)
{
    switch (setting->bytes) {
    case 1:
        return *(const uint8_t *)field;
    case 2:
        return *(const int16_t *)field;
    case 4:
        return *(const int32_t *)field;
    case 8:
        return *(const int64_t *)field;
    default:
        must_not_reach();
    }
}

/* Clients compute with the number of replicas: -1, by which the broker chooses
 * it, is shown as what it chooses. */
static int64_t show_replicas(const struct settings *settings, int64_t number)
{
    int32_t brokers = MAX((int32_t)settings->cluster.mesh.peer_count, 1);

    return number == -1 ? placement_default_replicas(brokers) : number;
}

static const char *show_folders(struct arena *arena,
                                const struct settings_folders *folders)
{
    const char *text = "";

    /* The built-in plugins come last, and have no path. */
    for (size_t i = 0; i < folders->count && folders->items[i].path; i++) {
        text = arena_printf(arena, "%s%s%s", text, i == 0 ? "" : ",",
                            folders->items[i].path)
                   .ptr;
    }
    return text;
}

/* "1@b1:9093,2@b2:9093" */
static const char *show_peers(struct arena *arena,
                              const struct mesh_config *mesh)
{
    const char *text = "";

    for (size_t i = 0; i < mesh->peer_count; i++) {
        text = arena_printf(arena, "%s%s%d@%s", text, i == 0 ? "" : ",",
                            mesh->peers[i].id, mesh->peers[i].address)
                   .ptr;
    }
    return text;
}

const char *settings_show_value(const struct settings *settings,
                                const struct setting *setting,
                                struct arena *arena)
{
    const void *field = (const char *)settings + setting->offset;
    int64_t number;

    if (setting->type == SETTING_FOLDERS) {
        return show_folders(arena, &settings->plugins);
    }
    if (setting->type == SETTING_PEERS) {
        return show_peers(arena, &settings->cluster.mesh);
    }
    if (setting->type == SETTING_SECRET && setting->bytes > 0) {
        return *(const char *const *)field != NULL ? "[hidden]" : "";
    }
    if (setting->type == SETTING_SECRET) {
        const struct mesh_config *mesh = &settings->cluster.mesh;
        bool is_set = strcmp(setting->path, "cluster.secret") == 0
                          ? mesh->peer_count > 0
                          : mesh->old_secret.len > 0;

        return is_set ? "[hidden]" : "";
    }
    if (setting->type == SETTING_TEXT || setting->type == SETTING_TEXTS ||
        setting->offset == offsetof(struct settings, mirrors_summary)) {
        const char *text = *(const char *const *)field;

        return text != NULL ? text : "";
    }
    number = show_number(setting, field);
    if (setting->type == SETTING_WORD) {
        return setting->words[number];
    }
    if (setting->type == SETTING_FLAG) {
        return number != 0 ? "true" : "false";
    }
    if (strcmp(setting->path, "defaults.replication_factor") == 0) {
        number = show_replicas(settings, number);
    }
    return arena_printf(arena, "%" PRId64, number).ptr;
}

/* "PLAINTEXT://127.0.0.1:9092,PLAINTEXT://[::1]:9092" */
const char *settings_show_listeners(const struct settings *settings,
                                    bool is_advertised, struct arena *arena)
{
    const char *text = "";

    for (size_t i = 0; i < settings->listener_count; i++) {
        const struct settings_listener *l = &settings->listeners[i];
        bool advertises = is_advertised && l->advertise_host != NULL;
        const char *host = advertises ? l->advertise_host : l->bind_host;
        bool is_v6 = strchr(host, ':') != NULL;

        if (l->is_http) {
            continue; /* no client of Kafka can use it */
        }
        text = arena_printf(arena, "%s%s%s://%s%s%s:%u", text,
                            text[0] == '\0' ? "" : ",", l->name,
                            is_v6 ? "[" : "", host, is_v6 ? "]" : "",
                            advertises ? l->advertise_port : l->bind_port)
                   .ptr;
    }
    return text;
}
