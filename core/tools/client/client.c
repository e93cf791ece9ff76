/* client.c - a small blocking Kafka client: the brokers of a cluster.
 *
 * 1. client_open() makes a node of each --server; nothing is connected.
 * 2. client_exchange() connects to the node that is named, or to the first of
 *    --server that answers; in a cluster, other known brokers come next.
 * 3. What metadata and coordinators say of brokers is learned: new nodes are
 *    added, one that has moved is connected to anew.
 *
 * A node is never taken out, so a pointer to one lives as long as the client;
 * one that has moved has an id that nobody asks for. */
#include "base/mem.h"
#include "tools/client/client.h"
#include "wire/find_coordinator.h"
#include <inttypes.h>
#include <poll.h>

enum { CLIENT_SILENCE_MS = 8000, CLIENT_RETRY_MS = 100 };

/* A broker, or a place where one is said to be. */
struct client_node {
    int32_t id; /* CLIENT_ANY: one of --server; INT32_MIN: has moved */
    struct connection connection;
    struct client_node *next;
};

struct client {
    struct client_node *nodes; /* owned; --server's first, in their order */
    const volatile bool *stop; /* borrowed; NULL: never */
    struct client_node *any;   /* CLIENT_ANY begins here */
    struct str id;             /* null: the default */
    const struct credentials *credentials; /* borrowed; NULL: none */
    struct connection_route route;         /* dial NULL: TCP */
    bool has_choice; /* --server or the metadata has named several brokers */
    bool is_impatient;
    bool is_pinned;
};

static void client_add(struct client *client, int32_t id, struct str host,
                       uint16_t port)
{
    struct client_node **last = &client->nodes;
    struct client_node *node = MEM_NEW(struct client_node);

    while (*last != NULL) {
        last = &(*last)->next;
    }
    node->id = id;
    connection_init(&node->connection, host, port);
    node->connection.stop = client->stop;
    node->connection.route = client->route.dial != NULL ? &client->route : NULL;
    node->connection.node = id;
    node->connection.may_probe = id == CLIENT_ANY && client->route.dial == NULL;
    *last = node;
}

/* One HOST:PORT of --server. */
static enum err client_add_server(struct client *client, struct str text,
                                  struct why *why)
{
    struct str host = STR_NULL;
    uint16_t port = 0;
    enum err err = credentials_parse_server(text, &host, &port, why);

    if (!err) {
        client->has_choice = client->nodes != NULL;
        client_add(client, CLIENT_ANY, host, port);
        client->any = client->nodes;
    }
    return err;
}

enum err client_open(const char *servers, struct client **out, struct why *why)
{
    struct client *client = MEM_NEW(struct client);
    enum err err = ERR_NONE;

    while (!err && *servers != '\0') {
        size_t bytes = strcspn(servers, ", ");

        err = client_add_server(client, str_sub(servers, bytes), why);
        servers += bytes + strspn(servers + bytes, ", ");
    }
    if (!err && client->nodes == NULL) {
        err = why_set(why, ERR_INVALID,
                      "expected HOST:PORT, such as 127.0.0.1:9092, got "
                      "nothing");
    }
    if (err) {
        client_close(client);
        client = NULL;
    }
    *out = client;
    return err;
}

struct client *client_open_route(const struct connection_route *route,
                                 struct str name)
{
    struct client *client = MEM_NEW(struct client);

    client->route = *route;
    client_add(client, CLIENT_ANY, name, 0);
    client->any = client->nodes;
    mem_free(client->any->connection.address);
    client->any->connection.address = str_dup(name);
    return client;
}

void client_close(struct client *client)
{
    if (client == NULL) {
        return;
    }
    while (client->nodes != NULL) {
        struct client_node *node = client->nodes;

        client->nodes = node->next;
        connection_fini(&node->connection);
        mem_free(node);
    }
    mem_free(client->route.place);
    mem_free(client);
}

void client_set_impatient(struct client *client)
{
    client->is_impatient = true;
}

void client_set_pinned(struct client *client)
{
    client->is_pinned = true;
}

void client_set_id(struct client *client, struct str id)
{
    client->id = id;
}

void client_set_credentials(struct client *client,
                            const struct credentials *credentials)
{
    client->credentials = credentials;
}

void client_set_stop(struct client *client, const volatile bool *stop)
{
    client->stop = stop;
    for (struct client_node *n = client->nodes; n != NULL; n = n->next) {
        n->connection.stop = stop;
    }
}

int64_t client_now_ms(void)
{
    return connection_now_ms();
}

void client_sleep(const struct client *client, int ms)
{
    if (client->stop == NULL || !*client->stop) {
        poll(NULL, 0, ms); /* a signal ends it early, as it should */
    }
}

enum err client_error(int16_t code)
{
    /* A number that nobody has given has the name of "unknown". */
    if (code < 0 || code >= 1000 ||
        strcmp(err_name((enum err)code), "UNKNOWN_SERVER_ERROR") == 0) {
        return ERR_UNKNOWN_SERVER_ERROR;
    }
    return (enum err)code;
}

const char *client_remedy(enum err err)
{
    return err == ERR_TOPIC_AUTHORIZATION_FAILED ||
                   err == ERR_GROUP_AUTHORIZATION_FAILED ||
                   err == ERR_CLUSTER_AUTHORIZATION_FAILED
               ? "; an administrator can see the missing right with `tidemark "
                 "acl why`"
               : "";
}

void client_try_another(struct client *client)
{
    if (!client->has_choice || client->is_pinned) {
        return;
    }
    do {
        client->any =
            client->any->next != NULL ? client->any->next : client->nodes;
    } while (client->any->id == INT32_MIN);
}

bool client_is_failover(const struct client *client, enum err err)
{
    return client->has_choice &&
           (err == ERR_CLOSED || err == ERR_TIMEOUT || err_is_retriable(err));
}

bool client_retry(struct client *client, enum err err, int64_t deadline_ms)
{
    if (!client_is_failover(client, err) || client_now_ms() > deadline_ms) {
        return false;
    }
    client_try_another(client);
    client_sleep(client, CLIENT_RETRY_MS);
    return client->stop == NULL || !*client->stop;
}

static enum err client_dial(const struct client *client,
                            struct client_node *node, struct connection **out,
                            struct why *why)
{
    *out = &node->connection;
    node->connection.credentials = client->credentials;
    node->connection.silence_ms =
        client->has_choice || client->is_impatient ? CLIENT_SILENCE_MS : 0;
    return exchange_connect(&node->connection, why);
}

static enum err client_connect_any(struct client *client,
                                   struct connection **out, struct why *why)
{
    const struct client_node *first = client->any;
    enum err err;

    do {
        err = client_dial(client, client->any, out, why);
        /* A wrong password is wrong for all brokers. */
        if (err == ERR_NONE || err == ERR_CANCELLED ||
            err == ERR_SASL_AUTHENTICATION_FAILED) {
            break;
        }
        client_try_another(client);
    } while (client->any != first);
    return err;
}

enum err client_connect(struct client *client, int32_t id,
                        struct connection **out, struct why *why)
{
    if (id == CLIENT_ANY) {
        return client_connect_any(client, out, why);
    }
    for (struct client_node *n = client->nodes; n != NULL; n = n->next) {
        if (n->id == id) {
            return client_dial(client, n, out, why);
        }
    }
    (void)why_set(why, ERR_CLOSED,
                  "broker %" PRId32 " is unknown: no broker that was asked has "
                  "named it; try again",
                  id);
    return ERR_CLOSED;
}

void client_init_connection(const struct client *client, int32_t node,
                            struct connection *out)
{
    connection_init(out, STR_LIT(""), 0);
    mem_free(out->address);
    out->address = mem_printf("broker %" PRId32, node);
    out->route = &client->route;
    out->node = node;
    out->client_id = client->id;
    out->silence_ms = CLIENT_SILENCE_MS;
}

/* Requests that a live broker answers soon. Others wait for their deadline. */
static bool client_is_quick(enum api_key key)
{
    return key == API_METADATA || key == API_FIND_COORDINATOR ||
           key == API_PRODUCE || key == API_FETCH || key == API_LIST_OFFSETS ||
           key == API_OFFSET_COMMIT;
}

enum err client_exchange(struct client *client, int32_t node,
                         struct exchange *x, enum api_key key,
                         int16_t version_max, struct why *why)
{
    struct connection *connection = NULL;
    enum err err = client_connect(client, node, &connection, why);

    if (!err) {
        connection->client_id = client->id;
    }
    if (!err && !client_is_quick(key) && !client->is_impatient) {
        connection->silence_ms = 0;
    }
    return err ? err : exchange_begin(x, connection, key, version_max, why);
}

/* Learns where a broker is; one that has moved is connected to anew. */
static void client_learn(struct client *client, int32_t id, struct str host,
                         int32_t port)
{
    if (id < 0 || host.len == 0 || port < 1 || port > UINT16_MAX) {
        return;
    }
    for (struct client_node *n = client->nodes; n != NULL; n = n->next) {
        if (n->id != id) {
            continue;
        }
        if (n->connection.port == port &&
            str_eq(host, str_of(n->connection.host))) {
            return;
        }
        connection_close(&n->connection);
        n->id = INT32_MIN;
        client->any = client->any == n ? client->nodes : client->any;
    }
    client_add(client, id, host, (uint16_t)port);
}

enum err client_metadata(struct client *client,
                         const struct client_topics *topics,
                         struct arena *arena,
                         struct metadata_response *response, struct why *why)
{
    size_t count = (size_t)MAX(topics->count, 0);
    struct metadata_request request;
    struct exchange x = {.arena = arena};
    enum err err =
        client_exchange(client, CLIENT_ANY, &x, API_METADATA, 12, why);

    if (err) {
        return err;
    }
    metadata_request_init(&request);
    request.allow_auto_topic_creation = topics->create;
    request.include_topic_authorized_operations = topics->with_rights;
    request.topics_count = topics->count;
    request.topics = arena_array(arena, count, sizeof(*request.topics));
    for (size_t i = 0; i < count; i++) {
        metadata_request_topic_init(&request.topics[i]);
        request.topics[i].name = topics->names[i];
    }
    err = EXCHANGE_ASK(metadata, &x, &request, response, why);
    if (err) {
        client_try_another(client);
    } else if (response->brokers_count > 1) {
        client->has_choice = true;
    }
    for (int32_t i = 0; !err && i < response->brokers_count; i++) {
        const struct metadata_response_broker *broker = &response->brokers[i];

        client_learn(client, broker->node_id, broker->host, broker->port);
    }
    return err;
}

enum err client_coordinator(struct client *client, struct str group,
                            int32_t *node, struct why *why)
{
    struct find_coordinator_response response;
    struct find_coordinator_request request;
    struct arena arena = {0};
    struct exchange x = {.arena = &arena};
    enum err err =
        client_exchange(client, CLIENT_ANY, &x, API_FIND_COORDINATOR, 3, why);

    if (!err) {
        find_coordinator_request_init(&request);
        request.key = group;
        err = EXCHANGE_ASK(find_coordinator, &x, &request, &response, why);
    }
    if (!err && response.error_code != 0) {
        err = client_error(response.error_code);
        err = why_set(
            why, err, "group \"%.*s\"%s: %s%s", STR_ARG(group),
            err == ERR_GROUP_AUTHORIZATION_FAILED ? "" : " has no coordinator",
            err_text(err), client_remedy(err));
    }
    if (!err) {
        client_learn(client, response.node_id, response.host, response.port);
        *node = response.node_id;
    } else {
        client_try_another(client);
    }
    arena_reset(&arena);
    return err;
}
