/* doctor_server.c - the way of a client: a name, an address, a port, a broker,
 * and the addresses that this broker tells. */
#include "tools/cluster/doctor.h"

#include "metadata/model/brokers_core.h"
#include "tools/cluster/doctor_probe.h"
#include "tools/client/exchange.h"
#include "wire/describe_configs.h"
#include "wire/metadata.h"
#include <errno.h>
#include <inttypes.h>

enum { DOCTOR_BROKERS_MAX = 100, DOCTOR_RESOURCE_BROKER = 4 };

/* One place that clients connect to. */
struct server_place {
    struct doctor *doctor;
    const char *check;
    struct str host;
    uint16_t port;
    struct str subject; /* "localhost:9092", or who names it */
    struct str remedy;  /* what to do if nobody is there, ... */
    struct str unknown; /* ... or if there is no such host */
    const struct metadata_response_broker *expected; /* NULL: any broker */
    enum err identity; /* the result of place_ask_identity() */
    struct doctor_reach reach;
};

void doctor_tell(struct doctor *doctor, const char *check,
                 enum doctor_status status, struct str text, struct str remedy)
{
    doctor->tell(doctor->arg,
                 &(struct doctor_finding){check, status, text, remedy});
}

static void place_problem(struct server_place *place, struct str text,
                          struct str remedy)
{
    doctor_tell(place->doctor, place->check, DOCTOR_PROBLEM,
                arena_printf(&place->doctor->arena, "%.*s: %.*s",
                             STR_ARG(place->subject), STR_ARG(text)),
                remedy);
}

/* Says which address works, and which one comes before it. */
static void place_tell_order(struct server_place *place)
{
    const struct doctor_reach *reach = &place->reach;
    struct arena *arena = &place->doctor->arena;
    const char *first = reach->list[0].text;
    const char *works = reach->connection.address;

    place_problem(
        place,
        arena_printf(
            arena, "\"%.*s\" is %s here, but the server listens at %s%s",
            STR_ARG(place->host), first, works,
            reach->is_other ? ""
                            : "; clients that try only the first address fail"),
        arena_printf(arena,
                     "give clients the address %s, or let the server listen at "
                     "%s as well; a listener on [::] takes IPv4 and IPv6",
                     works, first));
}

/* Nothing accepts a connection. */
static void place_tell_closed(struct server_place *place)
{
    const struct doctor_reach *reach = &place->reach;
    struct arena *arena = &place->doctor->arena;
    const char *address = reach->list[0].text;
    struct str text =
        reach->error == ECONNREFUSED
            ? arena_printf(arena, "nothing listens on port %u of %s",
                           place->port, address)
        : reach->error != 0
            ? arena_printf(arena, "could not connect to %s: %s", address,
                           strerror(reach->error))
            : arena_printf(arena,
                           "%s does not answer; a firewall may be in between",
                           address);

    place_problem(place, text, place->remedy);
}

/* Whether there is a connection; if not, says why. */
static bool place_connect(struct server_place *place)
{
    struct doctor_reach *reach = &place->reach;

    doctor_reach(reach, &place->doctor->names, place->host, place->port,
                 place->doctor->stop);
    if (reach->count == 0) {
        place_problem(place,
                      arena_printf(&place->doctor->arena,
                                   "there is no host \"%.*s\" here (%s)",
                                   STR_ARG(place->host), reach->reason),
                      place->unknown);
    } else if (!reach->is_open) {
        place_tell_closed(place);
    } else if (reach->open > 0) {
        place_tell_order(place);
    }
    return reach->is_open;
}

/* What to do about a server that is no Kafka broker. */
static const struct {
    const char *text;
    const char *remedy;
} place_strangers[] = {
    [DOCTOR_HTTP] = {"an HTTP server answers, not a Kafka broker",
                     "use the port of a Kafka listener; 9092 is usual"},
    [DOCTOR_TLS] = {"the server speaks TLS",
                    "set security.protocol=SSL in clients, or use a port "
                    "without TLS; with --profile this command looks further"},
    [DOCTOR_SSH] = {"an SSH server answers, not a Kafka broker",
                    "use the port of a Kafka listener; 9092 is usual"},
    [DOCTOR_STRANGER] = {"something else than a Kafka broker answers",
                         "use the port of a Kafka listener; 9092 is usual"},
    [DOCTOR_SILENT] =
        {"the server accepts connections and says nothing",
         "check that it is a Kafka broker; if it is, its output "
         "says what it waits for, unless it is paused or blocked by its disk. "
         "It may log that this command has tried HTTP and TLS"},
    [DOCTOR_CLOSING] = {"the server closes connections at once",
                        EXCHANGE_TURNED_AWAY},
};

static void place_tell_kind(struct server_place *place, enum doctor_kind kind)
{
    place_problem(place, str_of(place_strangers[kind].text),
                  str_of(place_strangers[kind].remedy));
}

/* A greeting or a request has failed. */
static void place_tell_failure(struct server_place *place, enum err err,
                               const struct why *why, const char *remedy)
{
    struct connection *connection = &place->reach.connection;

    connection_close(connection);
    if (err == ERR_CLOSED && connection_dial(connection, NULL) == ERR_NONE &&
        doctor_probe(connection, place->doctor->answer_ms) == DOCTOR_CLOSING) {
        place_tell_kind(place, DOCTOR_CLOSING);
    } else {
        place_problem(place,
                      arena_str(&place->doctor->arena, str_of(why->text)),
                      str_of(remedy));
    }
}

/* Whether a Kafka broker is there; if not, says what it is. */
static bool place_is_kafka(struct server_place *place)
{
    enum doctor_kind kind =
        doctor_probe(&place->reach.connection, place->doctor->answer_ms);

    if (kind != DOCTOR_KAFKA) {
        place_tell_kind(place, kind);
    }
    return kind == DOCTOR_KAFKA;
}

/* Asks for the brokers. response: in the arena. */
static bool place_ask(struct server_place *place,
                      struct metadata_response *response)
{
    struct connection *connection = &place->reach.connection;
    struct exchange x = {.arena = &place->doctor->arena};
    struct metadata_request request;
    struct why why = {""};
    enum err err = exchange_connect(connection, &why);

    err = err ? err : exchange_begin(&x, connection, API_METADATA, 12, &why);
    if (!err) {
        metadata_request_init(&request);
        err = EXCHANGE_ASK(metadata, &x, &request, response, &why);
    }
    if (err) {
        place_tell_failure(place, err, &why,
                           "the output of the broker says more; it may want "
                           "a login, which --profile gives this command");
    }
    return err == ERR_NONE;
}

/* Metadata does not say which broker answers, but a broker describes only its
 * own settings. ERR_INVALID_REQUEST: another broker than the expected one is
 * there. After other errors, that is unknown. */
static enum err place_ask_identity(struct server_place *place)
{
    struct exchange x = {.arena = &place->doctor->arena};
    struct str key = STR_LIT("broker.id");
    struct describe_configs_request_resource resource = {
        .resource_type = DOCTOR_RESOURCE_BROKER,
        .resource_name =
            arena_printf(x.arena, "%" PRId32, place->expected->node_id),
        .configuration_keys = &key,
        .configuration_keys_count = 1};
    struct describe_configs_request request = {.resources = &resource,
                                               .resources_count = 1};
    struct describe_configs_response response;
    struct why why;
    enum err err = exchange_begin(&x, &place->reach.connection,
                                  API_DESCRIBE_CONFIGS, 4, &why);

    err = err ? err
              : EXCHANGE_ASK(describe_configs, &x, &request, &response, &why);
    return err || response.results_count != 1
               ? ERR_UNSUPPORTED
               : (enum err)response.results[0].error_code;
}

/* Prepares the connection for TLS and a login. The certificate must match the
 * host's name, so the connection cannot use the address that was found. */
static void place_secure(struct server_place *place,
                         const struct credentials *credentials)
{
    struct connection *connection = &place->reach.connection;

    connection_fini(connection);
    connection_init(connection, place->host, place->port);
    connection->stop = place->doctor->stop;
    connection->credentials = credentials;
}

/* Looks at the place; true: a Kafka broker answers there. */
static bool place_look(struct server_place *place,
                       struct metadata_response *response)
{
    const struct credentials *credentials = place->doctor->credentials;
    bool is_secure = credentials_use_sasl(credentials) ||
                     (credentials != NULL && credentials->uses_tls);
    bool is_good = place_connect(place);

    if (is_good && is_secure) {
        place_secure(place, credentials);
    }
    is_good = is_good && (is_secure || place_is_kafka(place)) &&
              place_ask(place, response);
    if (is_good && place->expected != NULL) {
        place->identity = place_ask_identity(place);
    }
    doctor_reach_end(&place->reach);
    return is_good;
}

static bool server_is_shared(const struct metadata_response *told,
                             const struct metadata_response_broker *broker)
{
    int count = 0;

    for (int32_t i = 0; i < told->brokers_count; i++) {
        count += told->brokers[i].port == broker->port &&
                 str_eq(told->brokers[i].host, broker->host);
    }
    return count > 1;
}

/* A broker of the right cluster answers. */
static void place_tell_identity(struct server_place *place,
                                const struct metadata_response *told)
{
    struct doctor *doctor = place->doctor;

    if (place->identity == ERR_INVALID_REQUEST) {
        place_problem(place,
                      STR_LIT("another broker of the cluster answers there"),
                      place->unknown);
    } else if (place->identity != ERR_NONE &&
               server_is_shared(told, place->expected)) {
        place_problem(place, STR_LIT("another broker has the same address"),
                      place->unknown);
    } else if (place->reach.open == 0) {
        doctor_tell(doctor, place->check, DOCTOR_OK,
                    arena_printf(&doctor->arena, "%.*s: %s",
                                 STR_ARG(place->subject),
                                 place->identity == ERR_NONE
                                     ? "that works"
                                     : "a broker of the cluster answers, but "
                                       "does not tell this user its id"),
                    STR_NULL);
    }
}

/* An address that a broker tells its clients. */
static void server_check_broker(struct doctor *doctor,
                                const struct metadata_response *told,
                                const struct metadata_response_broker *broker)
{
    struct arena *arena = &doctor->arena;
    struct str cluster = told->cluster_id;
    struct server_place place = {
        .doctor = doctor,
        .check = "advertised",
        .expected = told->brokers_count > 1 ? broker : NULL,
        .host = broker->host,
        .port = (uint16_t)broker->port,
        .subject = arena_printf(
            arena,
            "broker %" PRId32 " tells clients to connect "
            "to %s",
            broker->node_id,
            broker_address_text(arena, broker->host, broker->port).ptr),
        .remedy = STR_LIT("set listeners.N.advertise in the config of that "
                          "broker (Apache Kafka: advertised.listeners) to an "
                          "address that works for clients, and restart it")};
    struct metadata_response response;

    place.unknown = place.remedy;
    if (str_eq(broker->host, STR_LIT("localhost"))) {
        place.remedy = arena_printf(arena,
                                    "%s. If a container publishes this port, "
                                    "run this command on its host instead",
                                    place.remedy.ptr);
    }
    /* Only a controller takes brokers that are down off the list. */
    if (told->controller_id < 0 && told->brokers_count > 1) {
        place.remedy = STR_LIT("start that broker, or repair the network to "
                               "it: the cluster has no controller, and needs a "
                               "majority of its brokers");
    } else if (told->brokers_count > 1) {
        place.remedy = arena_printf(
            arena, "%s. If that broker is down, start it", place.remedy.ptr);
    }
    if (!place_look(&place, &response)) {
        return;
    }
    if (!str_is_null(cluster) && !str_eq(cluster, response.cluster_id)) {
        place_problem(&place, STR_LIT("a broker of another cluster is there"),
                      place.unknown);
    } else {
        place_tell_identity(&place, told);
    }
}

void doctor_check_server(struct doctor *doctor, struct str host, uint16_t port,
                         struct str *cluster)
{
    struct arena *arena = &doctor->arena;
    struct server_place place = {
        .doctor = doctor,
        .check = "server",
        .host = host,
        .port = port,
        .subject = broker_address_text(arena, host, port),
        .remedy = STR_LIT("start a broker with `tidemark serve`, or name the "
                          "address of one with --server"),
        .unknown = STR_LIT("check the spelling, or use an IP address")};
    struct metadata_response response;

    *cluster = STR_NULL;
    if (!place_look(&place, &response)) {
        return;
    }
    *cluster = response.cluster_id;
    if (place.reach.open == 0) {
        doctor_tell(doctor, place.check, DOCTOR_OK,
                    arena_printf(arena, "%.*s: a Kafka broker answers",
                                 STR_ARG(place.subject)),
                    STR_NULL);
    }
    for (int32_t i = 0; i < MIN(response.brokers_count, DOCTOR_BROKERS_MAX);
         i++) {
        server_check_broker(doctor, &response, &response.brokers[i]);
    }
}

/* Without a client certificate, only the handshake can be tried. */
static enum err listener_greet(struct connection *connection,
                               const struct doctor_listener *listener,
                               struct why *why)
{
    enum err err;

    if (!listener->needs_certificate) {
        return exchange_connect(connection, why);
    }
    err = connection_dial(connection, why);
    return err ? err : connection_start_tls(connection, why);
}

static void listener_look(struct server_place *place,
                          const struct doctor_listener *listener)
{
    struct arena *arena = &place->doctor->arena;
    struct why why = {""};
    enum err err = listener_greet(&place->reach.connection, listener, &why);

    if (err) {
        place_tell_failure(place, err, &why,
                           "check `advertise` and `tls` of this listener; "
                           "the output of the broker may say more");
    } else if (place->reach.open == 0) {
        doctor_tell(place->doctor, place->check, DOCTOR_OK,
                    arena_printf(
                        arena, "%.*s: %s", STR_ARG(place->subject),
                        listener->needs_certificate
                            ? "its certificate is valid for this address"
                        : listener->trusted != NULL
                            ? "a Kafka broker answers, with a valid certificate"
                            : "a Kafka broker answers"),
                    STR_NULL);
    }
}

void doctor_check_listener(struct doctor *doctor,
                           const struct doctor_listener *listener)
{
    const struct credentials credentials = {
        .uses_tls = listener->trusted != NULL, .ca_file = listener->trusted};
    struct server_place place = {
        .doctor = doctor,
        .check = "server",
        .host = listener->host,
        .port = listener->port,
        .subject = arena_printf(
            &doctor->arena, "listener %.*s at %s", STR_ARG(listener->name),
            broker_address_text(&doctor->arena, listener->host, listener->port)
                .ptr),
        .remedy = STR_LIT("set `advertise` of this listener to an address that "
                          "works for clients, and restart the broker")};

    place.unknown = place.remedy;
    if (place_connect(&place)) {
        place_secure(&place, &credentials);
        place.reach.connection.may_probe =
            false; /* its advice needs a profile */
        listener_look(&place, listener);
    }
    doctor_reach_end(&place.reach);
}
