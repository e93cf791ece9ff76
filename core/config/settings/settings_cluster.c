/* settings_cluster.c - the peers of a cluster, and where this node listens.
 *
 * These are all the same peers:
 *
 *   { "a:9093", "b:9093" }        { [1] = "a:9093", [2] = "b:9093" }
 *   { "1@a:9093", "2@b:9093" }    "1@a:9093,2@b:9093" */
#include "config/settings/settings_take.h"

#include <stdlib.h>

enum { PEERS_MAX = 64, HOST_BYTES_MAX = 253 };

static const char cluster_host_letters[] =
    "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_:%";

/* The peers that were accepted so far. */
struct cluster_peers {
    struct settings_work *work;
    const struct setting_given *given;
    struct mesh_peer *items;
    size_t count;
};

/* False: the text is not HOST:PORT. */
static bool cluster_split(struct settings_work *work, struct str text,
                          const char **host, uint16_t *port)
{
    return text.len <= HOST_BYTES_MAX + strlen("[]:65535") &&
           settings_address(work->complaints.arena, text, host, port) &&
           *port != 0 && (*host)[strspn(*host, cluster_host_letters)] == '\0';
}

static bool cluster_is_wildcard(const char *host)
{
    return strcmp(host, "0.0.0.0") == 0 || strcmp(host, "::") == 0;
}

/* Why a peer does not fit beside the others; NULL: it does. */
static const char *cluster_conflict(const struct cluster_peers *peers,
                                    int32_t id, struct str address)
{
    struct arena *arena = peers->work->complaints.arena;

    if (peers->count == PEERS_MAX) {
        return arena_printf(arena, "a cluster has at most %d nodes", PEERS_MAX)
            .ptr;
    }
    for (size_t i = 0; i < peers->count; i++) {
        const struct mesh_peer *other = &peers->items[i];

        if (other->id == id) {
            return arena_printf(arena, "node %d is listed twice", id).ptr;
        }
        if (str_eq(str_of(other->address), address)) {
            return arena_printf(arena, "nodes %d and %d have the same address",
                                other->id, id)
                .ptr;
        }
    }
    return NULL;
}

/* Adds "ID@HOST:PORT", or "HOST:PORT" with the key as its id. Gives the mistake
 * in it, or NULL. */
static const char *cluster_add(struct cluster_peers *peers, struct str key,
                               struct str text)
{
    const char *at = memchr(text.ptr, '@', text.len);
    const char *mistake;
    const char *host;
    uint16_t port;
    int64_t id;

    if (at != NULL) {
        key = str_sub(text.ptr, (size_t)(at - text.ptr));
        text = str_sub(at + 1, text.len - key.len - 1);
    }
    if (!str_to_i64(key, &id) || id < 0 || id > INT32_MAX ||
        !cluster_split(peers->work, text, &host, &port)) {
        return "expected ID@HOST:PORT such as \"1@broker1.example:9093\"";
    }
    if (cluster_is_wildcard(host)) {
        return "other nodes cannot connect to this address: write the one by "
               "which they reach that node";
    }
    mistake = cluster_conflict(peers, (int32_t)id, text);
    if (mistake == NULL) {
        peers->items[peers->count++] = (struct mesh_peer){
            (int32_t)id, arena_str(&peers->work->out->arena, text).ptr};
    }
    return mistake;
}

static bool cluster_take_peer(struct cluster_peers *peers, struct str key,
                              const struct value *value)
{
    struct complaints *complaints = &peers->work->complaints;
    const char *mistake = cluster_add(
        peers, key,
        value->kind == VALUE_TEXT ? take_trim(value->text) : STR_LIT(""));

    if (mistake != NULL && value->kind != VALUE_MISSING) {
        complaint_add(complaints, value->place, peers->given->path, "%s: %s",
                      value_show(complaints->arena, value).ptr, mistake);
    }
    return mistake == NULL;
}

/* Peers with commas between them. */
static bool cluster_take_text(struct cluster_peers *peers, struct value value)
{
    struct arena *arena = peers->work->complaints.arena;
    struct str rest = value.text;

    for (;;) {
        const char *comma = memchr(rest.ptr, ',', rest.len);
        size_t bytes = comma == NULL ? rest.len : (size_t)(comma - rest.ptr);
        struct str key = arena_printf(arena, "%zu", peers->count + 1);

        value.text = arena_str(arena, str_sub(rest.ptr, bytes));
        if (!cluster_take_peer(peers, key, &value)) {
            return false;
        }
        if (comma == NULL) {
            return true;
        }
        rest = str_sub(comma + 1, rest.len - bytes - 1);
    }
}

static bool cluster_take_peers(struct cluster_peers *peers)
{
    const struct value *value = peers->given->value;
    bool is_good = true;

    if (value->kind == VALUE_TEXT) {
        return cluster_take_text(peers, *value);
    }
    if (!value_is_table(value)) {
        return cluster_take_peer(peers, STR_LIT(""), value);
    }
    for (size_t i = 0; i < value->table.count && i <= PEERS_MAX; i++) {
        is_good &= cluster_take_peer(peers, value->table.keys[i],
                                     &value->table.items[i]);
    }
    return is_good;
}

/* Checks the address at which this node listens for its peers. */
static void cluster_check_port(struct settings_work *work,
                               const struct setting_given *given,
                               const char *address)
{
    const struct settings *out = work->out;
    const char *host;
    uint16_t port;

    if (!cluster_split(work, str_of(address), &host, &port)) {
        complaint_add(&work->complaints, given->value->place, given->path,
                      "expected an address and port such as \"0.0.0.0:9093\", "
                      "got %s",
                      value_show(work->complaints.arena, given->value).ptr);
        return;
    }
    for (size_t i = 0; i < out->listener_count; i++) {
        if (out->listeners[i].bind_port == port) {
            complaint_add(&work->complaints, given->value->place, given->path,
                          "port %u is a listener's: the brokers need a port of "
                          "their own to talk to each other",
                          port);
            return;
        }
    }
}

static void cluster_check_self(const struct cluster_peers *peers)
{
    struct settings_work *work = peers->work;
    const char *bind = work->out->cluster.mesh.bind;
    int32_t id = work->out->node.id;
    size_t i = 0;

    while (i < peers->count && peers->items[i].id != id) {
        i++;
    }
    if (i == peers->count) {
        complaint_add(&work->complaints, peers->given->value->place,
                      peers->given->path,
                      "this node (node.id = %d) is not listed: add "
                      "\"%d@HOST:PORT\", or correct node.id",
                      id, id);
    } else if (bind[0] != '\0') {
        cluster_check_port(work, settings_given(work, "cluster.bind"), bind);
    } else {
        cluster_check_port(work, peers->given, peers->items[i].address);
    }
}

static int cluster_compare_peers(const void *a, const void *b)
{
    return ((const struct mesh_peer *)a)->id -
           ((const struct mesh_peer *)b)->id;
}

void settings_check_cluster(struct settings_work *work)
{
    const struct setting_given *secret = settings_given(work, "cluster.secret");
    const struct setting_given *old =
        settings_given(work, "cluster.old_secret");
    struct cluster_peers peers = {
        .work = work, .given = settings_given(work, "cluster.peers")};
    struct mesh_config *mesh = &work->out->cluster.mesh;

    if (peers.given->source == SETTING_NOT_GIVEN) {
        if (secret->source != SETTING_NOT_GIVEN) {
            complaint_add_missing(
                &work->complaints, secret->value->place, "cluster.peers",
                "is missing: write peers = { \"1@HOST:9093\", \"2@HOST:9093\", "
                "\"3@HOST:9093\" }");
        }
        return;
    }
    peers.items =
        arena_array(&work->out->arena, PEERS_MAX, sizeof(*peers.items));
    if (cluster_take_peers(&peers)) {
        cluster_check_self(&peers);
    }
    qsort(peers.items, peers.count, sizeof(*peers.items),
          cluster_compare_peers);
    mesh->peers = peers.items;
    mesh->peer_count = peers.count;
    if (!work->input->reads_secrets) {
        return;
    }
    if (secret->source == SETTING_NOT_GIVEN) {
        complaint_add_missing(
            &work->complaints, peers.given->value->place, "cluster.secret",
            "is missing: write secret = secret(\"file:cluster.secret\"), and "
            "give every node the same file (openssl rand -hex 32)");
    } else {
        mesh->secret = settings_secret_read(work, secret);
    }
    if (old->source != SETTING_NOT_GIVEN) {
        mesh->old_secret = settings_secret_read(work, old);
    }
}

void settings_check_copies(struct settings_work *work,
                           const struct setting_given *given, int16_t copies)
{
    size_t peers = work->out->cluster.mesh.peer_count;
    int brokers = MAX((int)peers, 1);
    bool knows_brokers =
        peers > 0 ? work->input->reads_secrets : work->input->is_for_broker;

    if (knows_brokers && copies > brokers) {
        complaint_add(&work->complaints, given->value->place, given->path,
                      "%d needs %d brokers, the cluster has %d", copies, copies,
                      brokers);
    }
}
