/* client_settings.c - see client_settings.h. */
#include "tools/security/client_settings.h"

#include "base/jsonwrite.h"
#include "base/mechanism.h"
#include "base/text.h"
#include "tools/cli/profile.h"
#include "tools/cli/help.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <inttypes.h>
#include <net/if.h>

enum client_kind {
    CLIENT_JAVA,
    CLIENT_LIBRDKAFKA,
    CLIENT_PYTHON,
    CLIENT_KINDS
};
enum { SETTINGS_MAX = 6 };

struct client_setting {
    const char *key;
    const char *value; /* NULL: left out */
};

struct setting_list {
    struct client_setting items[SETTINGS_MAX];
};

static const struct {
    const char *name;
    const char *title;
} settings_clients[CLIENT_KINDS] = {
    {"java", "Java (client.properties)"},
    {"librdkafka", "librdkafka (kcat -F FILE, confluent-kafka)"},
    {"kafka-python", "kafka-python (KafkaProducer, KafkaConsumer)"},
};

/* The best mechanism of the listener for a password; NULL: it has none. */
static const char *settings_mechanism(const struct jsontree *listener)
{
    static const enum mechanism order[] = {
        MECHANISM_SCRAM_SHA_512, MECHANISM_SCRAM_SHA_256, MECHANISM_PLAIN};

    for (size_t i = 0; i < ARRAY_COUNT(order); i++) {
        for (const struct jsontree *at =
                 jsontree_member(listener, "mechanisms")->first;
             at != NULL; at = at->next) {
            if (mechanism_find(at->text) == order[i]) {
                return mechanism_name(order[i]);
            }
        }
    }
    return NULL;
}

/* Prefers a listener with TLS, then one that needs no client certificate. */
static int settings_rank(const struct jsontree *listener)
{
    bool has_tls = str_eq(jsontree_member(listener, "protocol")->text,
                          STR_LIT("SASL_SSL"));

    if (settings_mechanism(listener) == NULL) {
        return 0;
    }
    return (has_tls ? 3 : 1) +
           (jsontree_member(listener, "needs_certificate")->whole ? 0 : 1);
}

/* An address of this machine that others can reach. Its host name often does
 * not resolve for them. */
static struct str settings_own_address(struct arena *arena)
{
    char text[INET_ADDRSTRLEN] = "";
    struct ifaddrs *all = NULL;

    (void)!getifaddrs(&all);
    for (const struct ifaddrs *at = all; at != NULL && text[0] == '\0';
         at = at->ifa_next) {
        struct sockaddr_in address;

        if (at->ifa_addr != NULL && at->ifa_addr->sa_family == AF_INET &&
            (at->ifa_flags & (IFF_UP | IFF_LOOPBACK)) == IFF_UP) {
            memcpy(&address, at->ifa_addr, sizeof(address));
            inet_ntop(AF_INET, &address.sin_addr, text, sizeof(text));
        }
    }
    if (all != NULL) {
        freeifaddrs(all);
    }
    return arena_str(arena, str_of(text[0] == '\0' ? "localhost" : text));
}

/* profile: NULL on the broker's machine. */
static const char *settings_server(const struct jsontree *listener,
                                   const struct profile *profile,
                                   struct arena *arena)
{
    struct str host = jsontree_member(listener, "host")->text;
    bool is_any =
        str_eq(host, STR_LIT("0.0.0.0")) || str_eq(host, STR_LIT("::"));
    uint16_t port;

    if (is_any &&
        (profile == NULL ||
         credentials_parse_server(
             str_sub(profile->servers, strcspn(profile->servers, ", ")), &host,
             &port, NULL))) {
        host = settings_own_address(arena);
    }
    return arena_printf(arena,
                        host.len > 0 && memchr(host.ptr, ':', host.len) != NULL
                            ? "[%.*s]:%" PRId64
                            : "%.*s:%" PRId64,
                        STR_ARG(host), jsontree_number(listener, "port"))
        .ptr;
}

void client_settings_ask(struct security_client *job,
                         struct client_settings *out)
{
    struct arena *arena = job->cli.args->arena;
    const struct jsontree *best = NULL;
    const struct profile *profile;

    for (const struct security_row *row = security_client_list(
             job, "security.listeners", "with", STR_LIT("consoles"));
         row != NULL; row = row->next) {
        out->has_console |= jsontree_member(row->tree, "console")->text.len > 0;
        if (settings_rank(row->tree) >
            (best == NULL ? 0 : settings_rank(best))) {
            best = row->tree;
        }
    }
    if (best == NULL) {
        return;
    }
    profile = job->profile;
    out->server = settings_server(best, profile, arena);
    out->servers = out->server;
    for (const struct jsontree *at = jsontree_member(best, "others")->first;
         at != NULL; at = at->next) {
        out->servers = arena_printf(arena, "%s,%s", out->servers,
                                    settings_server(at, profile, arena))
                           .ptr;
    }
    out->protocol =
        arena_str(arena, jsontree_member(best, "protocol")->text).ptr;
    out->mechanism = settings_mechanism(best);
    out->ca = arena_str(arena, jsontree_member(best, "ca")->text).ptr;
    out->needs_certificate =
        jsontree_member(best, "needs_certificate")->whole != 0;
    /* The broker's path means nothing on another machine. */
    if (profile != NULL && profile->credentials.ca_file != NULL &&
        strcmp(out->protocol, "SASL_SSL") == 0) {
        out->ca = profile->credentials.ca_file;
    }
}

/* The text in the quotes of a JAAS option. */
static const char *settings_jaas(const char *text, struct arena *arena)
{
    char *out = arena_alloc(arena, 2 * strlen(text) + 1);

    for (char *at = out; *text != '\0'; text++) {
        if (*text == '"' || *text == '\\') {
            *at++ = '\\';
        }
        *at++ = *text;
    }
    return out;
}

static struct setting_list settings_for(enum client_kind kind,
                                        const struct client_settings *s,
                                        struct arena *arena)
{
    bool is_plain = strcmp(s->mechanism, "PLAIN") == 0;

    if (kind == CLIENT_JAVA) {
        struct str jaas = arena_printf(
            arena,
            "org.apache.kafka.common.security.%s required username=\"%s\" "
            "password=\"%s\";",
            is_plain ? "plain.PlainLoginModule" : "scram.ScramLoginModule",
            settings_jaas(s->user, arena), settings_jaas(s->password, arena));

        return (struct setting_list){
            {{"bootstrap.servers", s->servers},
             {"security.protocol", s->protocol},
             {"sasl.mechanism", s->mechanism},
             {"sasl.jaas.config", jaas.ptr},
             {"ssl.truststore.type", s->ca == NULL ? NULL : "PEM"},
             {"ssl.truststore.location", s->ca}}};
    }
    if (kind == CLIENT_LIBRDKAFKA) {
        return (struct setting_list){{{"bootstrap.servers", s->servers},
                                      {"security.protocol", s->protocol},
                                      {"sasl.mechanism", s->mechanism},
                                      {"sasl.username", s->user},
                                      {"sasl.password", s->password},
                                      {"ssl.ca.location", s->ca}}};
    }
    return (struct setting_list){{{"bootstrap_servers", s->servers},
                                  {"security_protocol", s->protocol},
                                  {"sasl_mechanism", s->mechanism},
                                  {"sasl_plain_username", s->user},
                                  {"sasl_plain_password", s->password},
                                  {"ssl_cafile", s->ca}}};
}

/* Java reads properties as ISO 8859-1, with escapes for UTF-16 units. */
static void settings_print_property(struct str text)
{
    while (text.len > 0) {
        size_t bytes = MAX(text_character(text), (size_t)1);
        uint32_t code =
            (uint8_t)text.ptr[0] & (bytes == 1 ? 0xffu : 0x7fu >> bytes);

        for (size_t i = 1; i < bytes; i++) {
            code = code << 6 | ((uint8_t)text.ptr[i] & 0x3fu);
        }
        if (code > 0xffff) {
            printf("\\u%04x\\u%04x", 0xd7c0 + (code >> 10),
                   0xdc00 + (code & 0x3ff));
        } else if (code < ' ' || code > '~') {
            printf("\\u%04x", code);
        } else {
            printf(code == '\\' ? "\\%c" : "%c", (char)code);
        }
        text = str_sub(text.ptr + bytes, text.len - bytes);
    }
}

static void settings_print_line(enum client_kind kind,
                                struct client_setting setting)
{
    printf("%s=", setting.key);
    if (kind == CLIENT_JAVA) {
        settings_print_property(str_of(setting.value));
    } else if (kind == CLIENT_LIBRDKAFKA) {
        fputs(setting.value, stdout);
    } else {
        struct json value = jsonwrite_bare(stdout);

        JSON_ADD(&value, JSON_WORD(NULL, setting.value));
        putchar(',');
    }
    putchar('\n');
}

static void settings_print_profile(const struct client_settings *settings)
{
    printf("\n# tidemark (it asks for the password)\ntidemark profile add ");
    /* The profile's name must not look like an option. */
    help_print_word(
        str_of(settings->user[0] == '-' ? "default" : settings->user));
    printf(" --server ");
    help_print_word(str_of(settings->servers));
    printf(" --user ");
    help_print_word(str_of(settings->user));
    if (settings->ca != NULL) {
        printf(" --ca ");
        help_print_word(str_of(settings->ca));
    } else {
        printf(strcmp(settings->protocol, "SASL_SSL") == 0 ? " --tls"
                                                           : " --no-tls");
    }
    putchar('\n');
}

void client_settings_print(const struct client_settings *settings,
                           struct arena *arena)
{
    for (enum client_kind kind = 0; kind < CLIENT_KINDS; kind++) {
        struct setting_list list = settings_for(kind, settings, arena);

        printf("\n# %s\n", settings_clients[kind].title);
        for (size_t i = 0; i < SETTINGS_MAX; i++) {
            if (list.items[i].value != NULL) {
                settings_print_line(kind, list.items[i]);
            }
        }
    }
    settings_print_profile(settings);
    if (settings->ca != NULL) {
        printf("\nCopy %s to clients on other machines. It is not secret.\n",
               settings->ca);
    } else if (strcmp(settings->protocol, "SASL_SSL") == 0) {
        puts("\nIf the clients' systems do not trust the CA of the broker's "
             "certificate, give them that CA too.");
    }
    if (settings->needs_certificate) {
        puts("This listener also needs a client certificate.");
    }
}

void client_settings_write_json(struct json *row,
                                const struct client_settings *settings,
                                struct arena *arena)
{
    struct json clients;

    JSON_ADD(row, JSON_WORD("server", settings->server),
             JSON_WORD("ca", settings->ca));
    if (settings->server == NULL) {
        JSON_ADD(row, JSON_NULL("settings"));
        return;
    }
    clients = jsonwrite_object(row, "settings");
    for (enum client_kind kind = 0; kind < CLIENT_KINDS; kind++) {
        struct setting_list list = settings_for(kind, settings, arena);
        struct json client =
            jsonwrite_object(&clients, settings_clients[kind].name);

        for (size_t i = 0; i < SETTINGS_MAX; i++) {
            JSON_ADD(&client, JSON_OPTIONAL(JSON_WORD(list.items[i].key,
                                                      list.items[i].value)));
        }
        jsonwrite_end(&client);
    }
    jsonwrite_end(&clients);
}
