/* settings_listeners.c - where to listen, and whether that is safe.
 *
 * Without any listener for Kafka's clients: loopback, IPv4 and, where the
 * machine has it, IPv6; with --secure, all IPv4 addresses. A listener beyond
 * loopback needs TLS and a login, unless it has allow_insecure. */
#include "config/settings/settings_private.h"
#include <arpa/inet.h>
#include <netinet/in.h>

enum { LISTENER_PORT_DEFAULT = 9092 };

/* Whether text is an IP address; *loopback: one that only this machine
 * reaches; *any: one that means all of the machine's. */
static bool listener_is_address(const char *text, bool *loopback, bool *any)
{
    struct in_addr v4;
    struct in6_addr v6;

    if (inet_pton(AF_INET, text, &v4) == 1) {
        *loopback = (ntohl(v4.s_addr) >> 24) == 127;
        *any = v4.s_addr == htonl(INADDR_ANY);
        return true;
    }
    if (inet_pton(AF_INET6, text, &v6) == 1) {
        *loopback = IN6_IS_ADDR_LOOPBACK(&v6);
        *any = IN6_IS_ADDR_UNSPECIFIED(&v6);
        return true;
    }
    return false;
}

static const char *listener_path(struct settings_work *work, size_t index,
                                 const char *field)
{
    return arena_printf(work->complaints.arena, "listeners.%zu%s%s", index + 1,
                        field[0] == '\0' ? "" : ".", field)
        .ptr;
}

static void listener_check_safety(struct settings_work *work,
                                  const struct listener_given *given,
                                  const struct settings_listener *out)
{
    const struct setting_given *bind = &given->fields[LISTENER_BIND];

    if (strncmp(bind->path, "KAFKA_", strlen("KAFKA_")) == 0 &&
        !settings_listener_has_login(out)) {
        complaint_add(&work->complaints, bind->value->place, bind->path,
                      "listener %s has no authentication: use the protocol "
                      "SASL_SSL, or pass --set listeners.%d.tls.client_ca=FILE "
                      "or --set allow_insecure=true",
                      out->name, (int)(given - work->listeners) + 1);
    } else if (!settings_listener_has_login(out) &&
               out->console == CONSOLE_OFF && !out->is_registry) {
        complaint_add(
            &work->complaints, bind->value->place, bind->path,
            "listener %s has no authentication: anybody who can connect to it "
            "can read %s. Bind 127.0.0.1:%u, or write allow_insecure = true in "
            "this listener, or secure it with %s",
            given->bind,
            given->is_http ? "the names of all topics and groups"
                           : "and write all topics",
            out->bind_port,
            given->is_http     ? "tls = { client_ca = \"ca.crt\" }"
            : out->tls == NULL ? "tls = \"auto\", sasl = true"
                               : "sasl = true");
    } else if (out->tls == NULL) {
        complaint_add(&work->complaints, bind->value->place, bind->path,
                      "listener %s has no TLS: anybody on the network can read "
                      "and change its traffic. Write tls = \"auto\" in this "
                      "listener, or allow_insecure = true",
                      given->bind);
    }
}

static void listener_check_bind(struct settings_work *work, size_t index,
                                struct settings_listener *out)
{
    struct listener_given *given = &work->listeners[index];
    const struct setting_given *bind = &given->fields[LISTENER_BIND];
    struct str text = str_of(given->bind);
    bool takes_free =
        text.len > 2 &&
        str_eq(str_sub(text.ptr + text.len - 2, 2), STR_LIT(":0"));
    bool any = false;

    text.len -= takes_free ? 2 : 0;
    if (!settings_address(&work->out->arena, text, &out->bind_host,
                          &out->bind_port) ||
        (out->bind_port == 0) != takes_free) {
        out->bind_host = NULL;
    } else if (strcmp(out->bind_host, "localhost") == 0) {
        out->bind_host = "127.0.0.1";
    }
    if (out->bind_host == NULL ||
        !listener_is_address(out->bind_host, &out->loopback, &any)) {
        out->bind_host = NULL;
        complaint_add(&work->complaints, bind->value->place, bind->path,
                      "expected an address and port such as "
                      "\"127.0.0.1:9092\" or \"[::1]:9092\", got \"%s\"",
                      given->bind);
        return;
    }
    if (!out->loopback && !out->allow_insecure) {
        listener_check_safety(work, given, out);
    }
}

static void listener_check_advertise(struct settings_work *work, size_t index,
                                     struct settings_listener *out)
{
    struct listener_given *given = &work->listeners[index];
    const struct setting_given *field = &given->fields[LISTENER_ADVERTISE];
    const char *address = given->advertise;
    bool loopback;
    bool any = false;

    if (given->advertise[0] == '\0') {
        return;
    }
    if (out->is_http && strncmp(address, "https://", strlen("https://")) == 0) {
        out->advertises_https = true;
        address += strlen("https://");
    }
    if (!settings_address(&work->out->arena, str_of(address),
                          &out->advertise_host, &out->advertise_port) ||
        strpbrk(out->advertise_host, " \t\r\n/\\,;@") != NULL) {
        complaint_add(&work->complaints, field->value->place, field->path,
                      "expected a name and port such as "
                      "\"broker1.example:9092\", got \"%s\"",
                      given->advertise);
        return;
    }
    if (out->advertise_port == 0) {
        out->advertise_port = out->advertises_https ? 443 : out->bind_port;
    }
    if (listener_is_address(out->advertise_host, &loopback, &any) && any) {
        complaint_add(&work->complaints, field->value->place, field->path,
                      "clients cannot connect to %s: write the address by "
                      "which they reach this machine",
                      out->advertise_host);
    }
}

static void listener_check_name(struct settings_work *work, size_t index)
{
    struct listener_given *given = &work->listeners[index];
    const struct setting_given *field = &given->fields[LISTENER_NAME];

    if (field->source == SETTING_NOT_GIVEN) {
        return;
    }
    for (size_t i = 0; i < index; i++) {
        if (work->listeners[i].name != NULL &&
            strcmp(work->listeners[i].name, given->name) == 0) {
            complaint_add(&work->complaints, field->value->place, field->path,
                          "listeners %zu and %zu are both called \"%s\"", i + 1,
                          index + 1, given->name);
        }
    }
}

static void listener_check_console(struct settings_work *work,
                                   const struct listener_given *given,
                                   struct settings_listener *out)
{
    const struct setting_given *field = &given->fields[LISTENER_CONSOLE];

    out->console = (enum settings_console)given->console;
    if (out->console != CONSOLE_OFF && !out->is_http) {
        complaint_add(
            &work->complaints, field->value->place, field->path,
            "the console needs a listener of its own, with http = true");
    }
}

static void listener_check_registry(struct settings_work *work,
                                    const struct listener_given *given,
                                    struct settings_listener *out)
{
    const struct setting_given *field = &given->fields[LISTENER_REGISTRY];

    out->is_registry = given->is_registry;
    if (out->is_registry && (!out->is_http || out->console != CONSOLE_OFF)) {
        complaint_add(&work->complaints, field->value->place, field->path,
                      "the schema registry needs a listener of its own, with "
                      "http = true and without console");
    }
}

static void listener_check(struct settings_work *work, size_t index,
                           struct settings_listener *out)
{
    struct listener_given *given = &work->listeners[index];
    bool good = true;

    for (size_t i = 0; i <= LISTENER_CONSOLE; i++) {
        if (i != LISTENER_BIND) {
            good = settings_store(work, &settings_of_listener[i],
                                  &given->fields[i], given) &&
                   good;
        }
    }
    if (given->fields[LISTENER_BIND].source == SETTING_NOT_GIVEN) {
        complaint_add_missing(
            &work->complaints, given->place, listener_path(work, index, "bind"),
            "is missing: write bind = \"127.0.0.1:%d\"", LISTENER_PORT_DEFAULT);
        return;
    }
    if (!settings_store(work, &settings_of_listener[LISTENER_BIND],
                        &given->fields[LISTENER_BIND], given) ||
        !good) {
        return;
    }
    out->is_http = given->is_http;
    listener_check_console(work, given, out);
    listener_check_registry(work, given, out);
    out->allow_insecure = given->allow_insecure || work->out->allow_insecure;
    settings_check_tls(work, given, out);
    if (given->fields[LISTENER_NAME].source != SETTING_NOT_GIVEN) {
        out->name = given->name;
    } else {
        out->name = out->is_http && out->tls != NULL
                        ? "HTTPS"
                        : settings_listener_protocol(out);
    }
    listener_check_name(work, index);
    listener_check_bind(work, index, out);
    listener_check_advertise(work, index, out);
}

/* Whether a port of `host` is also that port of `other`. */
static bool listener_covers(const char *host, const char *other)
{
    return strcmp(host, other) == 0 ||
           strcmp(host, strchr(other, ':') != NULL ? "::" : "0.0.0.0") == 0;
}

static void listener_check_twice(struct settings_work *work)
{
    struct settings *out = work->out;

    for (size_t i = 0; i < work->listener_count; i++) {
        for (size_t j = 0; j < i; j++) {
            struct settings_listener *a = &out->listeners[i];
            struct settings_listener *b = &out->listeners[j];

            if (a->bind_host == NULL || b->bind_host == NULL ||
                a->bind_port != b->bind_port || a->bind_port == 0 ||
                !(listener_covers(a->bind_host, b->bind_host) ||
                  listener_covers(b->bind_host, a->bind_host))) {
                continue;
            }
            complaint_add(&work->complaints,
                          work->listeners[i].fields[LISTENER_BIND].value->place,
                          work->listeners[i].fields[LISTENER_BIND].path,
                          "listener %zu has the same address, %s", j + 1,
                          work->listeners[j].bind);
        }
    }
}

static const char *const listener_hosts[] = {"127.0.0.1", "::1"};

static void listener_add_defaults(struct settings *out)
{
    for (size_t i = 0; i < ARRAY_COUNT(listener_hosts); i++) {
        out->listeners[out->listener_count++] = (struct settings_listener){
            .name = settings_of_listener[LISTENER_NAME].initial,
            .bind_host = listener_hosts[i],
            .bind_port = LISTENER_PORT_DEFAULT,
            .loopback = true,
            .optional = i > 0,
        };
    }
}

static void listener_add_secure_default(struct settings *out)
{
    static const struct tls_config automatic = {0};
    struct settings_listener *listener = &out->listeners[out->listener_count++];

    *listener = (struct settings_listener){
        .bind_host = "0.0.0.0",
        .bind_port = LISTENER_PORT_DEFAULT,
        .tls = &automatic,
        .mechanisms = settings_default_mechanisms(out, true)};
    listener->name = settings_listener_protocol(listener);
}

/* A registry of --set takes its place. */
static void listener_add_free_registry(struct settings *out)
{
    for (size_t i = 0; i < out->listener_count; i++) {
        if (out->listeners[i].is_registry) {
            return;
        }
    }
    if (out->listener_count < SETTINGS_LISTENERS_MAX) {
        out->listeners[out->listener_count++] =
            (struct settings_listener){.name = "REGISTRY",
                                       .bind_host = listener_hosts[0],
                                       .loopback = true,
                                       .is_http = true,
                                       .is_registry = true};
    }
}

void settings_check_listeners(struct settings_work *work)
{
    struct settings *out = work->out;
    bool has_kafka = false;

    out->listener_count = work->listener_count;
    out->listeners = arena_array(
        &out->arena, out->listener_count + ARRAY_COUNT(listener_hosts) + 1,
        sizeof(*out->listeners));
    for (size_t i = 0; i < out->listener_count; i++) {
        listener_check(work, i, &out->listeners[i]);
        has_kafka = has_kafka || !out->listeners[i].is_http;
    }
    listener_check_twice(work);
    if (!has_kafka && work->input->is_secure) {
        listener_add_secure_default(out);
    } else if (!has_kafka) {
        listener_add_defaults(out);
    }
    if (work->keeps_registry) {
        listener_add_free_registry(out);
    }
}

bool settings_listener_is_private(const struct settings *settings,
                                  const struct settings_listener *listener)
{
    bool has_public = false;

    for (size_t i = 0; i < settings->listener_count; i++) {
        const struct settings_listener *other = &settings->listeners[i];

        has_public |= !other->is_http && !other->loopback &&
                      strcmp(other->name, listener->name) != 0;
    }
    return has_public && listener->loopback && listener->advertise_host == NULL;
}
