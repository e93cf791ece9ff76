/* folder.c - see folder.h. */
#include "tools/cli/folder.h"

#include "base/mem.h"
#include "base/memtext.h"
#include "tools/client/ask.h"
#include "tools/cli/cli_private.h"
#include "tools/client/client_topic.h"
#include "tools/client/verbs.h"
#include "metadata/db/db.h"
#include "io/loop/file.h"
#include "config/settings/machine.h"
#include "config/settings/settings.h"
#include "wire/describe_log_dirs.h"
#include "config/settings/container.h"
#include <unistd.h>

struct folder_match {
    struct str cluster_id;
    bool is_same;
};

static void folder_compare(void *arg, const struct jsontree *row,
                           struct str text)
{
    struct folder_match *match = arg;
    struct str id = jsontree_member(row, "cluster_id")->text;

    (void)text;
    match->is_same |= id.len > 0 && str_eq(id, match->cluster_id);
}

/* Asks a broker where it keeps its data, and for the id of its cluster. */
static char *folder_ask(struct client *client, struct arena *arena,
                        struct str *cluster_id, struct why *why)
{
    static const struct client_topics none = {.count = 0};
    struct describe_log_dirs_request request = {.topics_count = 0};
    struct describe_log_dirs_response response;
    struct metadata_response metadata;
    struct exchange x = {.arena = arena};

    if (client_metadata(client, &none, arena, &metadata, why) ||
        client_exchange(client, CLIENT_ANY, &x, API_DESCRIBE_LOG_DIRS, 4,
                        why) ||
        EXCHANGE_ASK(describe_log_dirs, &x, &request, &response, why)) {
        return NULL;
    }
    if (response.results_count < 1) {
        (void)why_set(
            why, ERR_NOT_FOUND, "%s",
            response.error_code == ERR_CLUSTER_AUTHORIZATION_FAILED
                ? CLI_NO_LOGIN
                : "the broker does not name its data folder: use --data");
        return NULL;
    }
    *cluster_id = metadata.cluster_id;
    return disk_parent(arena_str(arena, response.results[0].log_dir).ptr);
}

/* The same path on this machine may belong to another cluster. */
static enum err folder_check(const char *folder, struct folder_match *match,
                             struct why *why)
{
    enum err err = ask(folder, STR_LIT("{\"verb\":\"cluster.quorum\"}"),
                       folder_compare, match, why);

    if (match->is_same || err == ERR_DENIED) {
        return err;
    }
    return why_set(why, ERR_NOT_FOUND,
                   "--server does not name a Tidemark broker on this machine: "
                   "run this command on the machine of a broker, or use a "
                   "login: `tidemark profile add --help`");
}

char *folder_of_server(const char *servers, struct why *why)
{
    struct folder_match match = {0};
    struct arena arena = {0};
    struct client *client;
    char *folder = NULL;

    if (client_open(servers, &client, why)) {
        return NULL;
    }
    for (const char *at = servers; at != NULL; at = strchr(at + 1, ',')) {
        folder = folder_ask(client, &arena, &match.cluster_id, why);
        if (folder == NULL || folder_check(folder, &match, why) == ERR_NONE) {
            break;
        }
        mem_free(folder);
        folder = NULL;
        client_try_another(client);
    }
    client_close(client);
    arena_reset(&arena);
    return folder;
}

/* Writes the first listener of each live broker, as --server takes them. */
static void folder_write_servers(const struct brokers *brokers, FILE *out)
{
    for (int32_t i = 0; brokers != NULL && i < brokers->count; i++) {
        const struct broker *broker = &brokers->items[i];

        if (broker->state == BROKER_LIVE && broker->listeners_count > 0) {
            fprintf(out, "[%.*s]:%d,", STR_ARG(broker->listeners[0].host),
                    (int)broker->listeners[0].port);
        }
    }
}

/* For a broker whose version lacks the verb "connect". */
static enum err folder_connect_listeners(const char *folder,
                                         struct client **out, struct why *why)
{
    char *path = mem_printf("%s/meta.db", folder);
    struct memtext servers;
    struct state state;
    enum err err = ask_sync(folder, why);

    err = err ? err : db_read_state(path, &state, why);
    mem_free(path);
    if (err) {
        return err;
    }
    folder_write_servers(state.brokers, memtext_open(&servers));
    state_fini(&state);
    err = client_open(memtext_get(&servers).ptr, out, why);
    memtext_free(&servers);
    return err;
}

enum err folder_connect(const char *folder, struct client **out,
                        struct why *why)
{
    int fd = -1;
    enum err err = ask_dial(folder, CLIENT_ANY, &fd, why);

    if (err == ERR_UNSUPPORTED) {
        err = folder_connect_listeners(folder, out, why);
    } else if (!err) {
        char *name = mem_printf("%s/" ADMIN_SOCKET, folder);

        close(fd);
        *out = client_open_route(
            &(struct connection_route){ask_dial, mem_dupz(folder)},
            str_of(name));
        mem_free(name);
    }
    if (!err) {
        client_set_stop(*out, &client_stop);
    }
    return err;
}

static bool folder_is_running(const char *folder)
{
    return ask(folder, STR_LIT("{\"verb\":\"cluster.quorum\"}"), NULL, NULL,
               NULL) == ERR_NONE;
}

bool folder_needs_socket(const char *folder)
{
    if (container_is_image()) {
        return folder_is_running(folder);
    }
    return ask(folder, STR_LIT("{\"verb\":\"connect\",\"if_secured\":true}"),
               NULL, NULL, NULL) == ERR_NONE;
}

/* NULL: the config has errors. */
static struct settings *folder_load_quietly(const char *config)
{
    struct settings_input input = {
        .config_path = config != NULL ? config : settings_default_path(),
        .machine_bytes = machine_memory_bytes(""),
        .only_finds_broker = true};
    struct settings *settings;
    char *report;

    (void)!settings_load(&input, &settings, &report);
    mem_free(report);
    return settings;
}

static char *folder_of_config_if(const char *config,
                                 bool (*fits)(const char *folder))
{
    struct settings *settings = folder_load_quietly(config);
    char *folder = settings != NULL && fits(settings->node.data_dir)
                       ? mem_dupz(settings->node.data_dir)
                       : NULL;

    settings_free(settings);
    return folder;
}

static bool folder_is_default_listener(const struct settings_listener *listener)
{
    const char *host = listener->bind_host;

    return host == NULL ||
           (listener->bind_port == 9092 &&
            (strcmp(host, "127.0.0.1") == 0 || strcmp(host, "0.0.0.0") == 0 ||
             strcmp(host, "::") == 0));
}

void folder_warn_of_other_broker(const char *config)
{
    struct settings *settings = folder_load_quietly(config);
    bool is_other = settings != NULL && settings->config_path != NULL;

    for (size_t i = 0; is_other && i < settings->listener_count; i++) {
        is_other = !folder_is_default_listener(&settings->listeners[i]);
    }
    if (is_other) {
        fprintf(stderr,
                "warning: this command uses " CLI_DEFAULT_SERVER
                ", but the broker of %s listens elsewhere: for that broker, "
                "pass --data %s or --server\n",
                settings->config_path, settings->node.data_dir);
    }
    settings_free(settings);
}

char *folder_of_socket_only(const char *config)
{
    return folder_of_config_if(config, folder_needs_socket);
}

char *folder_of_running(const char *config)
{
    return folder_of_config_if(config, folder_is_running);
}

char *folder_of_profile(const struct profile *profile)
{
    verbs_set_credentials(&profile->credentials);
    return mem_printf(ASK_REMOTE "%s", profile->servers);
}

char *folder_find(const struct args *args)
{
    const struct profile *profile;
    struct why why = {{0}};
    char *folder;

    if (profile_choose_unless_config(args, &profile) != ARGS_DONE) {
        return NULL;
    }
    if (profile != NULL) {
        return folder_of_profile(profile);
    }
    if (args_has(args, "data") || !args_has(args, "server")) {
        return folder_of_config(args);
    }
    folder = folder_of_server(args_value(args, "server"), &why);
    if (folder == NULL) {
        (void)cli_failed(&why);
    }
    return folder;
}

char *folder_of_config(const struct args *args)
{
    struct settings_input input = {.config_path = args_value(args, "config"),
                                   .only_finds_broker = true};
    const char *data = args_value(args, "data");
    struct settings *settings;
    char *folder;

    if (data != NULL) {
        return mem_dupz(data);
    }
    if (settings_open(&input,
                      "no broker was asked: pass --data FOLDER to skip the "
                      "config",
                      &settings)) {
        return NULL;
    }
    folder = mem_dupz(settings->node.data_dir);
    settings_free(settings);
    return folder;
}
