/* settings_mirrors.c - the setting `mirrors`:
 *
 *   mirrors = { old = { servers = "kafka1:9092", topics = { "shop.*" } } } */
#include "config/settings/settings_policy.h"

#include "base/fingerprint.h"
#include "base/jsonwrite.h"
#include "security/sasl/credentials.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#define MIRRORS_EXAMPLE "{ servers = \"kafka1:9092\", topics = { \"*\" } }"
#define MIRRORS_NAME_BYTES                                                     \
    "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"

/* The list `topics`, `except` or `groups`, for the worker's input. */
static struct json_member mirrors_take_names(struct settings_work *work,
                                             const struct setting_given *slots,
                                             int field)
{
    static const struct str all = {"*", 1};
    const struct setting *setting = &settings_of_mirror[field];
    struct str *names = NULL;
    size_t count =
        settings_fields_take_texts(work, &slots[field], setting, &names);

    for (size_t i = 0; i < count; i++) {
        const char *name = names[i].ptr;
        const char *end = name + (field == MIRROR_FIELD_GROUPS
                                      ? strcspn(name, "*")
                                      : strspn(name, MIRRORS_NAME_BYTES));

        if (*name == '\0' || end[*end == '*'] != '\0' ||
            strcmp(name, ".*") == 0) {
            settings_fields_refuse(work, &slots[field],
                                   "expected names, or prefixes with a final "
                                   "*, as in %s; got \"%s\"",
                                   setting->example, name);
        }
    }
    return field == MIRROR_FIELD_GROUPS && slots[field].value == NULL
               ? JSON_TEXTS(setting->path, &all, 1)
               : JSON_TEXTS(setting->path, names, count);
}

/* NULL: it is not given, or wrong. */
static const char *mirrors_take_text(struct settings_work *work,
                                     const struct setting_given *slots,
                                     int field)
{
    const char *text = NULL;

    if (settings_store(work, &settings_of_mirror[field], &slots[field],
                       (void *)&text) &&
        field >= MIRROR_FIELD_TOKEN_FILE) {
        text = settings_path_of(work, &slots[field], text);
        /* Not an error, because the file is read for each connection. */
        if (work->input->reads_secrets && access(text, R_OK) != 0) {
            complaint_add(&work->warnings, slots[field].value->place,
                          slots[field].path,
                          "cannot read \"%s\" (%s), so the mirror will wait; "
                          "correct the path or the file's permissions",
                          text, strerror(errno));
        }
    }
    return text;
}

/* NULL: the keys fit together. */
static const char *mirrors_find_misuse(const struct setting_given *slots,
                                       const struct credentials *c)
{
    bool has_password = slots[MIRROR_FIELD_PASSWORD].value != NULL;

    if (slots[MIRROR_FIELD_SERVERS].value == NULL ||
        slots[MIRROR_FIELD_TOPICS].value == NULL) {
        return "needs servers and topics, as in " MIRRORS_EXAMPLE;
    }
    if (c->user != NULL && c->token_file != NULL) {
        return "give user or token_file, not both";
    }
    if (c->user == NULL ? has_password || c->mechanism != NULL
                        : !has_password) {
        return "this login needs both user = \"NAME\" and password = "
               "secret(\"file:PATH\")";
    }
    if (c->mechanism != NULL &&
        mechanism_find(str_of(c->mechanism)) >= MECHANISM_OAUTHBEARER) {
        return "mechanism must be SCRAM-SHA-512, SCRAM-SHA-256 or PLAIN";
    }
    if (c->key_file != NULL && c->cert_file == NULL) {
        return "tls.key needs its certificate: add tls.cert";
    }
    return !c->uses_tls && credentials_need_tls(c)
               ? "PLAIN and token_file need TLS: remove tls = false, or add "
                 "allow_insecure = true to send the secret unencrypted"
               : NULL;
}

static struct credentials mirrors_take_login(struct settings_work *work,
                                             struct setting_given *slots,
                                             const char *servers)
{
    const struct setting_given *tls = &slots[MIRROR_FIELD_TLS];
    struct credentials c;
    struct why why;

    if (tls->value != NULL && tls->value->kind != VALUE_BOOL) {
        (void)settings_fields_take(work, tls, "{ ca = \"ca.crt\" }",
                                   &settings_of_mirror[MIRROR_FIELD_CA],
                                   MIRROR_FIELDS - MIRROR_FIELD_CA,
                                   &slots[MIRROR_FIELD_CA]);
    }
    c = (struct credentials){
        .ca_file = mirrors_take_text(work, slots, MIRROR_FIELD_CA),
        .cert_file = mirrors_take_text(work, slots, MIRROR_FIELD_CERT),
        .key_file = mirrors_take_text(work, slots, MIRROR_FIELD_KEY),
        .user = mirrors_take_text(work, slots, MIRROR_FIELD_USER),
        .mechanism = mirrors_take_text(work, slots, MIRROR_FIELD_MECHANISM),
        .token_file = mirrors_take_text(work, slots, MIRROR_FIELD_TOKEN_FILE)};
    (void)settings_store(work, &settings_of_mirror[MIRROR_FIELD_ALLOW_INSECURE],
                         &slots[MIRROR_FIELD_ALLOW_INSECURE],
                         &c.allow_insecure);
    if (servers != NULL && credentials_choose_tls(&c, servers, &why)) {
        settings_fields_refuse(work, &slots[MIRROR_FIELD_SERVERS], "%s",
                               why.text);
    }
    if (tls->value != NULL) {
        c.uses_tls = !settings_is_off(tls);
    }
    return c;
}

static void mirrors_take_one(struct settings_work *work,
                             const struct setting_given *entry,
                             struct settings_mirror *out)
{
    struct setting_given slots[MIRROR_FIELDS] = {0};
    struct wanted_item secret = {.change.name = out->name};
    struct credentials c;
    const char *servers;
    const char *misuse;

    if (!settings_fields_take(work, entry, MIRRORS_EXAMPLE, settings_of_mirror,
                              MIRROR_FIELD_CA, slots)) {
        return;
    }
    servers = mirrors_take_text(work, slots, MIRROR_FIELD_SERVERS);
    c = mirrors_take_login(work, slots, servers);
    misuse = mirrors_find_misuse(slots, &c);
    if (misuse != NULL) {
        settings_fields_refuse(work, entry, "%s", misuse);
    } else if (c.user != NULL) {
        settings_users_take_password(work, &slots[MIRROR_FIELD_PASSWORD],
                                     &secret);
    }
    out->input = JSON_PRINT(
        &work->out->arena, JSON_TEXT("name", out->name),
        JSON_WORD("servers", servers),
        mirrors_take_names(work, slots, MIRROR_FIELD_TOPICS),
        mirrors_take_names(work, slots, MIRROR_FIELD_EXCEPT),
        mirrors_take_names(work, slots, MIRROR_FIELD_GROUPS),
        JSON_BOOL("uses_tls", c.uses_tls),
        JSON_BOOL("allow_insecure", c.allow_insecure),
        JSON_OBJECT("variables",
                    JSON_WORD("SSL_CERT_FILE", getenv("SSL_CERT_FILE")),
                    JSON_WORD("SSL_CERT_DIR", getenv("SSL_CERT_DIR"))),
        JSON_BYTES("ca_file", str_of(c.ca_file)),
        JSON_BYTES("cert_file", str_of(c.cert_file)),
        JSON_BYTES("key_file", str_of(c.key_file)),
        JSON_BYTES("user", str_of(c.user)),
        JSON_BYTES("password", secret.password),
        JSON_BYTES("mechanism", str_of(c.mechanism)),
        JSON_BYTES("token_file", str_of(c.token_file)));
}

/* Hashes paths and secret() as they are written, so the result is the same on
 * every machine, and says nothing about the password. */
static uint64_t mirrors_hash(uint64_t hash, const struct value *value)
{
    for (size_t i = 0; value_is_table(value) && i < value->table.count; i++) {
        fingerprint_text(&hash, value->table.keys[i]);
        hash = mirrors_hash(hash, &value->table.items[i]);
    }
    if (value->kind == VALUE_TEXT || value->kind == VALUE_SECRET) {
        fingerprint_text(&hash, value->text);
    }
    return hash + (value->kind == VALUE_BOOL && !value->flag);
}

void settings_check_mirrors(struct settings_work *work)
{
    const struct setting_given *all = settings_given(work, "mirrors");
    struct settings *out = work->out;

    out->mirrors_summary = "";
    if (all->value == NULL || !take_is_map(work, all->value, all->path,
                                           "{ old = " MIRRORS_EXAMPLE " }")) {
        return;
    }
    if (all->value->table.count > SETTINGS_MIRRORS_MAX) {
        settings_fields_refuse(work, all,
                               "the limit is %d mirrors: remove some",
                               SETTINGS_MIRRORS_MAX);
        return;
    }
    for (size_t i = 0; i < all->value->table.count; i++) {
        struct setting_given entry = settings_fields_entry(work, all, i);
        struct str name = arena_str(&out->arena, all->value->table.keys[i]);

        if (name.len == 0 || name.len > 64 ||
            strspn(name.ptr, MIRRORS_NAME_BYTES) != name.len) {
            settings_fields_refuse(work, &entry,
                                   "rename it: a name has 1 to 64 letters, "
                                   "digits, '.', '_' and '-'");
        }
        out->mirrors[out->mirror_count++].name = name;
        mirrors_take_one(work, &entry, &out->mirrors[i]);
        out->mirrors_summary =
            arena_printf(&out->arena, "%s%s%s (checksum %08x)",
                         out->mirrors_summary, i == 0 ? "" : ", ", name.ptr,
                         (unsigned)mirrors_hash(0, entry.value))
                .ptr;
    }
}
