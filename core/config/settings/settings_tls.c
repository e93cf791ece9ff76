/* settings_tls.c - the keys `tls` and `sasl` of a listener. */
#include "config/settings/settings_fields.h"

#include "io/net/tls_ca.h"
#include "io/net/tls_server.h"

#include <ctype.h>

/* Java refuses a handshake message of more than 32 KiB. */
enum { TLS_NAMES_MAX = 100 };

static bool tls_is_given(const struct listener_given *given, size_t field)
{
    return given->fields[field].source != SETTING_NOT_GIVEN;
}

static bool tls_starts(const char *text, const char *start)
{
    return strncmp(text, start, strlen(start)) == 0;
}

/* The path that a text or a secret("file:PATH") names; NULL: none. No complaint
 * shows the value, which could be a pasted key. */
static const char *tls_take_path(struct settings_work *work,
                                 const struct listener_given *listener,
                                 size_t field)
{
    const struct setting_given *given = &listener->fields[field];
    const struct value *value = given->value;
    const char *name;

    if (!tls_is_given(listener, field) || value->kind == VALUE_MISSING) {
        return NULL;
    }
    name = value->kind == VALUE_TEXT || value->kind == VALUE_SECRET
               ? value->text.ptr
               : "";
    name += tls_starts(name, "file:") ? strlen("file:") : 0;
    if (name[0] == '\0' || tls_starts(name, "env:") ||
        strstr(name, "-----") != NULL || strchr(name, '\n') != NULL) {
        complaint_add(&work->complaints, value->place, given->path,
                      "expected the path of a PEM file, such as %s%s%s",
                      field == LISTENER_TLS_KEY ? "" : "\"",
                      settings_of_listener[field].example,
                      field == LISTENER_TLS_KEY ? "" : "\"");
        return NULL;
    }
    return arena_str(&work->out->arena,
                     str_of(settings_path_of(work, given, name)))
        .ptr;
}

static void tls_take_key(struct settings_work *work,
                         const struct listener_given *listener,
                         struct tls_config *out)
{
    const struct setting_given *given = &listener->fields[LISTENER_TLS_KEY];
    const struct value *value = given->value;
    struct arena *arena = &work->out->arena;
    const char *text;

    if (!tls_is_given(listener, LISTENER_TLS_KEY) ||
        (value->kind != VALUE_TEXT && value->kind != VALUE_SECRET) ||
        !tls_starts(value->text.ptr, "env:")) {
        out->key = tls_take_path(work, listener, LISTENER_TLS_KEY);
        return;
    }
    out->key = arena_str(arena, value->text).ptr;
    if (!work->input->reads_secrets) {
        return;
    }
    text = work->env(out->key + strlen("env:"));
    if (text == NULL) {
        complaint_add(&work->complaints, value->place, given->path,
                      "the environment variable %s is not set: set it to the "
                      "PEM text of the key",
                      out->key + strlen("env:"));
    }
    out->key_text = arena_str(arena, str_of(text)).ptr;
}

static void tls_take_names(struct settings_work *work,
                           const struct listener_given *listener,
                           struct settings_listener *out)
{
    const struct setting_given *given = &listener->fields[LISTENER_TLS_NAMES];
    struct str *names = NULL;
    size_t count = settings_fields_take_texts(
        work, given, &settings_of_listener[LISTENER_TLS_NAMES], &names);

    if (count > 0 && tls_is_given(listener, LISTENER_TLS_CERT)) {
        settings_fields_refuse(work, given,
                               "works only for an automatic certificate: "
                               "remove it, or remove tls.cert and tls.key");
    } else if (count > TLS_NAMES_MAX) {
        settings_fields_refuse(work, given, "expected at most %d names",
                               TLS_NAMES_MAX);
    }
    for (size_t i = 0; i < count; i++) {
        if (!tls_ca_can_name(names[i], work->complaints.arena)) {
            settings_fields_refuse(work, given,
                                   "expected a host name or an IP address, "
                                   "without a port, brackets or *, got \"%s\"",
                                   names[i].ptr);
        }
    }
    out->tls_names = names;
    out->tls_name_count = count;
}

/* Complains if the field is given without the one that it needs. */
static void tls_require(struct settings_work *work,
                        const struct listener_given *listener, size_t field,
                        size_t needed)
{
    const struct setting_given *given = &listener->fields[field];

    if (tls_is_given(listener, field) && !tls_is_given(listener, needed)) {
        complaint_add_missing(&work->complaints, given->value->place,
                              given->path, "needs %s too",
                              settings_of_listener[needed].path);
    }
}

/* Loads the files as a broker would. */
static void tls_try(struct settings_work *work,
                    const struct setting_given *given,
                    const struct tls_config *config)
{
    struct tls_server *server = NULL;
    struct why why;

    if (tls_server_new(config, "", &server, &why)) {
        complaint_add(
            &work->complaints, given->value->place,
            arena_printf(work->complaints.arena, "%.*s",
                         (int)(strrchr(given->path, '.') - given->path),
                         given->path)
                .ptr,
            "%s", why.text);
    }
    tls_server_free(server);
}

/* The first key inside `tls`; NULL: none. --set listeners.N.tls replaces those
 * of the file. */
static const struct setting_given *tls_first_key(struct listener_given *given)
{
    const struct setting_given *first = NULL;

    for (size_t i = LISTENER_TLS_CERT; i <= LISTENER_TLS_NAMES; i++) {
        if (given->fields[i].source < given->fields[LISTENER_TLS].source) {
            given->fields[i].source = SETTING_NOT_GIVEN;
        }
        if (first == NULL && tls_is_given(given, i)) {
            first = &given->fields[i];
        }
    }
    return first;
}

static void tls_check_tls(struct settings_work *work,
                          struct listener_given *given,
                          struct settings_listener *out)
{
    const struct setting_given *first = tls_first_key(given);
    size_t complaints = work->complaints.count;
    struct tls_config *config;

    settings_store(work, &settings_of_listener[LISTENER_TLS],
                   &given->fields[LISTENER_TLS], given);
    settings_store(work, &settings_of_listener[LISTENER_TLS_PRINCIPAL],
                   &given->fields[LISTENER_TLS_PRINCIPAL], given);
    if (first == NULL && !given->is_auto &&
        work->complaints.count == complaints &&
        (!work->input->is_secure || out->is_http ||
         tls_is_given(given, LISTENER_TLS))) {
        return;
    }
    config = ARENA_NEW(&work->out->arena, struct tls_config);
    config->cert = tls_take_path(work, given, LISTENER_TLS_CERT);
    config->client_ca = tls_take_path(work, given, LISTENER_TLS_CLIENT_CA);
    config->principal = (enum tls_principal)given->principal;
    tls_take_key(work, given, config);
    tls_take_names(work, given, out);
    tls_require(work, given, LISTENER_TLS_CERT, LISTENER_TLS_KEY);
    tls_require(work, given, LISTENER_TLS_KEY, LISTENER_TLS_CERT);
    tls_require(work, given, LISTENER_TLS_PRINCIPAL, LISTENER_TLS_CLIENT_CA);
    if (first != NULL && work->input->reads_secrets &&
        work->complaints.count == complaints &&
        (config->cert == NULL) == (config->key == NULL)) {
        tls_try(work, first, config);
    }
    out->tls = config;
}

uint32_t settings_default_mechanisms(const struct settings *settings,
                                     bool has_tls)
{
    bool has_oauth = settings->security.oauth.issuer[0] != '\0';

    return MECHANISM_BIT(MECHANISM_SCRAM_SHA_256) |
           MECHANISM_BIT(MECHANISM_SCRAM_SHA_512) |
           (has_tls ? MECHANISM_BIT(MECHANISM_PLAIN) : 0) |
           (has_tls && has_oauth ? MECHANISM_BIT(MECHANISM_OAUTHBEARER) : 0);
}

static uint32_t tls_refuse_sasl(struct settings_work *work,
                                const struct setting_given *given,
                                const struct value *value)
{
    complaint_add(&work->complaints, value->place, given->path,
                  "expected true, false, or a list of \"SCRAM-SHA-256\", "
                  "\"SCRAM-SHA-512\", \"PLAIN\" and \"OAUTHBEARER\", got %s",
                  value_show(work->complaints.arena, value).ptr);
    return MECHANISM_BIT(MECHANISM_SCRAM_SHA_512); /* no further complaint */
}

/* A text of names with commas between them, in any case. */
static uint32_t tls_take_mechanisms(struct settings_work *work,
                                    const struct setting_given *given,
                                    const struct value *value)
{
    uint32_t mechanisms = 0;
    char *rest;

    if (value->kind != VALUE_TEXT) {
        return tls_refuse_sasl(work, given, value);
    }
    rest =
        (char *)(uintptr_t)arena_str(work->complaints.arena, value->text).ptr;
    for (char *at = rest; *at != '\0'; at++) {
        *at = (char)toupper((unsigned char)*at);
    }
    while (rest != NULL) {
        enum mechanism found =
            mechanism_find(take_trim(str_of(strsep(&rest, ","))));

        if (found == MECHANISM_COUNT) {
            return tls_refuse_sasl(work, given, value);
        }
        mechanisms |= MECHANISM_BIT(found);
    }
    return mechanisms;
}

static bool tls_says(const struct value *value, bool flag)
{
    return value->kind == VALUE_BOOL
               ? value->flag == flag
               : value->kind == VALUE_TEXT &&
                     strcasecmp(value->text.ptr, flag ? "true" : "false") == 0;
}

static uint32_t tls_take_sasl(struct settings_work *work,
                              const struct setting_given *given, bool has_tls)
{
    const struct value *value = given->value;
    uint32_t mechanisms = 0;

    if (tls_says(value, false)) {
        return 0;
    }
    if (tls_says(value, true) || value->kind == VALUE_MISSING) {
        return settings_default_mechanisms(work->out, has_tls);
    }
    if (value->kind != VALUE_LIST) {
        return tls_take_mechanisms(work, given, value);
    }
    for (size_t i = 0; i < value->table.count; i++) {
        mechanisms |= tls_take_mechanisms(work, given, &value->table.items[i]);
    }
    return mechanisms;
}

/* --secure leaves client certificates as the only login of their listener. */
static void tls_check_sasl(struct settings_work *work,
                           const struct listener_given *listener,
                           struct settings_listener *out)
{
    const struct setting_given *given = &listener->fields[LISTENER_SASL];

    if (!tls_is_given(listener, LISTENER_SASL)) {
        if (work->input->is_secure && !out->is_http &&
            !settings_listener_has_login(out)) {
            out->mechanisms =
                settings_default_mechanisms(work->out, out->tls != NULL);
        }
        return;
    }
    out->mechanisms = tls_take_sasl(work, given, out->tls != NULL);
    if (out->is_registry && out->mechanisms != 0) {
        complaint_add(&work->complaints, given->value->place, given->path,
                      "remove it: the schema registry accepts passwords and "
                      "tokens without SASL");
    } else if (out->is_http && out->mechanisms != 0) {
        complaint_add(&work->complaints, given->value->place, given->path,
                      "HTTP has no SASL: for a login, write tls = { client_ca "
                      "= \"ca.crt\" }");
    } else if ((out->mechanisms & MECHANISM_BIT(MECHANISM_OAUTHBEARER)) != 0 &&
               work->out->security.oauth.issuer[0] == '\0' &&
               !work->input->only_finds_broker) {
        complaint_add(&work->complaints, given->value->place, given->path,
                      "OAUTHBEARER needs security = { oauth = { issuer = ..., "
                      "audience = ..., jwks = ... } }");
    }
}

void settings_check_tls(struct settings_work *work,
                        struct listener_given *given,
                        struct settings_listener *out)
{
    tls_check_tls(work, given, out);
    tls_check_sasl(work, given, out);
}
