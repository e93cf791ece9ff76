/* settings_tier.c - the setting `tier`: the store of tiered storage.
 *
 * A broker must start while its store hangs, so only `config check` looks at
 * the folder. No complaint shows a key or a URL. */
#include "config/settings/settings_fields.h"

#include "io/store/store_secret.h"
#include "io/store/store_url_core.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

static const struct setting_given *tier_given(struct settings_work *work,
                                              const char *key)
{
    return settings_given(
        work, arena_printf(work->complaints.arena, "tier.%s", key).ptr);
}

static bool tier_has(struct settings_work *work, const char *key)
{
    return tier_given(work, key)->source != SETTING_NOT_GIVEN;
}

/* Complains about the key, if it is given. */
static void tier_refuse(struct settings_work *work, const char *key,
                        const char *text)
{
    if (tier_has(work, key)) {
        settings_fields_refuse(work, tier_given(work, key), "%s", text);
    }
}

/* Complains if the key is missing, at the place of the key that needs it. */
static void tier_require(struct settings_work *work, const char *key,
                         const char *needing, const char *remedy)
{
    if (!tier_has(work, key)) {
        complaint_add_missing(
            &work->complaints, tier_given(work, needing)->value->place,
            arena_printf(work->complaints.arena, "tier.%s", key).ptr,
            "is missing: %s", remedy);
    }
}

/* The whole path, without "." and a final slash. Links stay. drops_parents:
 * ".." removes the name before it, which is wrong if that is a link. */
static const char *tier_whole_path(struct settings_work *work,
                                   const struct setting_given *given,
                                   const char *name, bool drops_parents)
{
    struct arena *arena = &work->out->arena;
    const char *path = settings_path_of(work, given, name);
    char *here = path[0] == '/' ? NULL : realpath(".", NULL);
    struct str whole = STR_LIT("");

    path = arena_printf(arena, "%s/%s", here == NULL ? "" : here, path).ptr;
    free(here);
    while (*path != '\0') {
        struct str part = str_sub(path, strcspn(path, "/"));

        if (drops_parents && str_eq(part, STR_LIT(".."))) {
            const char *slash = memrchr(whole.ptr, '/', whole.len);

            whole.len = slash == NULL ? 0 : (size_t)(slash - whole.ptr);
        } else if (part.len > 0 && !str_eq(part, STR_LIT("."))) {
            whole =
                arena_printf(arena, "%.*s/%.*s", STR_ARG(whole), STR_ARG(part));
        }
        path += part.len + (path[part.len] == '/');
    }
    return whole.len == 0 ? "/" : arena_str(arena, whole).ptr;
}

static bool tier_is_inside(const char *inner, const char *outer)
{
    return inner != NULL && outer != NULL &&
           strncmp(inner, outer, strlen(outer)) == 0 &&
           (inner[strlen(outer)] == '\0' || inner[strlen(outer)] == '/');
}

static void tier_check_folder(struct settings_work *work)
{
    const struct setting_given *given = tier_given(work, "folder");
    const char **folder = &work->out->tier.store.folder;
    const char *data =
        tier_whole_path(work, settings_given(work, "node.data_dir"),
                        work->out->node.data_dir, true);
    bool is_inside =
        tier_is_inside(tier_whole_path(work, given, *folder, true), data);
    struct stat info;

    *folder = tier_whole_path(work, given, *folder, false);
    if (work->input->reads_secrets && !work->input->is_for_broker) {
        char *real = realpath(*folder, NULL);
        char *real_data = realpath(data, NULL);

        is_inside |= tier_is_inside(real, real_data);
        if (!is_inside &&
            (stat(*folder, &info) != 0 || !S_ISDIR(info.st_mode))) {
            complaint_add(&work->warnings, given->value->place, given->path,
                          "there is no folder \"%s\", so records stay on the "
                          "brokers' disks: mount or create it",
                          *folder);
        }
        free(real);
        free(real_data);
    }
    if (is_inside) {
        settings_fields_refuse(work, given,
                               "is inside the data folder \"%s\", and would be "
                               "lost with it: choose a folder that all brokers "
                               "share, on another volume",
                               data);
    }
}

/* Returns the key's reference. NULL: it is not given, or wrong. */
static const char *tier_take_key(struct settings_work *work, const char *key)
{
    const struct setting_given *given = tier_given(work, key);
    const struct value *value = given->value;
    struct arena *arena = &work->out->arena;
    struct str reference;
    const char *secret;
    struct why why;

    if (given->source == SETTING_NOT_GIVEN || value->kind == VALUE_MISSING) {
        return NULL;
    }
    if (value->kind != VALUE_SECRET && value->kind != VALUE_TEXT) {
        settings_fields_refuse(work, given,
                               "expected secret(\"env:NAME\") or "
                               "secret(\"file:PATH\"), got %s",
                               value_kind_name(value->kind));
        return NULL;
    }
    reference = arena_str(arena, value->text);
    if (strncmp(reference.ptr, "file:", strlen("file:")) == 0) {
        reference = arena_printf(
            arena, "file:%s",
            tier_whole_path(work, given, reference.ptr + strlen("file:"),
                            false));
    } else if (strncmp(reference.ptr, "env:", strlen("env:")) != 0) {
        complaint_add(&work->warnings, value->place, given->path,
                      "the key is written as plain text: replace it with %s",
                      given->source == SETTING_FROM_SET
                          ? "env:NAME or file:PATH"
                          : "secret(\"env:NAME\") or secret(\"file:PATH\")");
    }
    if (work->input->reads_secrets &&
        store_secret_read(reference.ptr, work->env, work->complaints.arena,
                          &secret, &why)) {
        settings_fields_refuse(work, given, "%s", why.text);
    }
    return reference.ptr;
}

/* False: it is not given, or wrong. */
static bool tier_parse_url(struct settings_work *work, const char *key,
                           const char *text, struct store_url *out)
{
    const char *mistake =
        text == NULL ? NULL
                     : store_url_parse(text, work->complaints.arena, out);

    if (mistake != NULL) {
        tier_refuse(work, key, mistake);
    }
    return text != NULL && mistake == NULL;
}

static void tier_check_keys(struct settings_work *work)
{
    struct store_options *store = &work->out->tier.store;

    tier_refuse(work, "role_url",
                "has no effect without a role: remove it, or write role = "
                "\"web-identity\", \"container\" or \"instance\"");
    tier_require(work, "access_key", "url",
                 "write access_key = secret(\"env:NAME\"), or give a role");
    tier_require(work, "secret_key", "url",
                 "write secret_key = secret(\"file:PATH\"), or give a role");
    store->access_key = tier_take_key(work, "access_key");
    store->secret_key = tier_take_key(work, "secret_key");
}

static void tier_check_role(struct settings_work *work)
{
    static const char *const variables[] = {STORE_ROLE_VARIABLE,
                                            STORE_TOKEN_VARIABLE};
    const struct store_options *store = &work->out->tier.store;
    bool is_web = store->role == STORE_ROLE_WEB_IDENTITY;
    struct store_url url;

    tier_refuse(work, "access_key",
                "a role replaces the keys: remove it or role");
    tier_refuse(work, "secret_key",
                "a role replaces the keys: remove it or role");
    tier_require(work, "role_url", "role",
                 "write the address of the service that gives the role's "
                 "keys; there is no default");
    if (tier_parse_url(work, "role_url", store->role_url, &url) && is_web &&
        !url.uses_tls && !url.is_loopback) {
        tier_refuse(work, "role_url",
                    "the token of web-identity must not travel unencrypted: "
                    "use https://");
    }
    for (size_t i = 0; i < ARRAY_COUNT(variables); i++) {
        if (is_web && work->input->reads_secrets &&
            work->env(variables[i]) == NULL) {
            settings_fields_refuse(work, tier_given(work, "role"),
                                   "web-identity needs the environment "
                                   "variable %s: set it for the broker",
                                   variables[i]);
        }
    }
}

static void tier_check_ca(struct settings_work *work)
{
    const struct setting_given *given = tier_given(work, "ca");
    const char **ca = &work->out->tier.store.ca;

    *ca = tier_whole_path(work, given, *ca, false);
    if (work->input->reads_secrets && access(*ca, R_OK) != 0) {
        settings_fields_refuse(work, given,
                               "could not read \"%s\": %s; correct the path or "
                               "the file's permissions",
                               *ca, strerror(errno));
    }
}

static void tier_check_url(struct settings_work *work)
{
    const struct store_options *store = &work->out->tier.store;
    struct store_url url;
    struct why why;

    if (strncmp(store->url, "s3://", strlen("s3://")) == 0) {
        tier_refuse(work, "url",
                    "s3:// does not name a server: write "
                    "\"https://ENDPOINT/BUCKET/PREFIX\"");
    } else if (!tier_parse_url(work, "url", store->url, &url)) {
        return;
    } else if (!url.uses_tls && !url.is_loopback && !store->allow_insecure) {
        tier_refuse(work, "url",
                    "http:// sends the records unencrypted to another machine: "
                    "use https://, or add allow_insecure = true to tier");
    } else if (url.is_address && url.path[0] == '\0') {
        tier_refuse(work, "url",
                    "names no bucket: add /BUCKET or /BUCKET/PREFIX");
    } else if (work->input->reads_secrets && store_load_library(&why)) {
        tier_refuse(work, "url", why.text);
    }
}

static void tier_check_bucket(struct settings_work *work)
{
    const struct store_options *store = &work->out->tier.store;

    if (store->url != NULL) {
        tier_check_url(work);
    }
    tier_require(work, "region", "url",
                 "write the bucket's region, or region = \"us-east-1\" for a "
                 "store without regions");
    if (store->region != NULL &&
        !store_url_is_name(str_of(store->region), "-_.")) {
        tier_refuse(work, "region", "expected a name such as \"eu-west-1\"");
    }
    if (store->ca != NULL) {
        tier_check_ca(work);
    }
    if (store->role != STORE_ROLE_NONE) {
        tier_check_role(work);
    } else if (!tier_has(work, "role") ||
               settings_is_off(tier_given(work, "role"))) {
        tier_check_keys(work);
    }
}

/* Complains about the first key of a table that names no store. */
static void tier_refuse_rest(struct settings_work *work)
{
    for (size_t i = 0; i < settings_scalar_count; i++) {
        if (strncmp(settings_scalars[i].path, "tier.", strlen("tier.")) == 0 &&
            work->scalars[i].source != SETTING_NOT_GIVEN) {
            complaint_add_missing(&work->complaints,
                                  work->scalars[i].value->place, "tier",
                                  "names no store: add folder = \"/mnt/tier\", "
                                  "or url = \"https://s3.example/bucket\"");
            return;
        }
    }
}

static void tier_check_times(struct settings_work *work)
{
    const struct settings_tier *tier = &work->out->tier;
    const struct setting_given *given = tier_given(work, "keep_deleted");

    if (tier->is_set && tier_has(work, "keep_deleted") &&
        tier->metadata_every_ms > tier->keep_deleted_ms) {
        complaint_add(&work->warnings, given->value->place, given->path,
                      "is shorter than tier.metadata_every, so `tidemark "
                      "restore --from-tier` may list deleted records: raise "
                      "it, or lower metadata_every");
    }
}

void settings_check_tier(struct settings_work *work)
{
    static const char *const of_bucket[] = {
        "region",   "access_key", "secret_key",    "role",
        "role_url", "ca",         "allow_insecure"};
    struct settings_tier *tier = &work->out->tier;
    struct store_options *store = &tier->store;
    const char **texts[] = {&store->folder, &store->url, &store->region,
                            &store->ca, &store->role_url};

    for (size_t i = 0; i < ARRAY_COUNT(texts); i++) {
        *texts[i] = (*texts[i])[0] == '\0' ? NULL : *texts[i];
    }
    if (tier_has(work, "url") && tier_has(work, "folder")) {
        tier_refuse(work, "folder",
                    "there is only one store: remove folder or url");
    } else if (tier_has(work, "url")) {
        tier_check_bucket(work);
    } else if (!tier_has(work, "folder")) {
        tier_refuse_rest(work);
    } else if (store->folder != NULL) {
        tier_check_folder(work);
        for (size_t i = 0; i < ARRAY_COUNT(of_bucket); i++) {
            tier_refuse(work, of_bucket[i],
                        "has no effect with a folder: remove it");
        }
    }
    tier->is_set = store->folder != NULL || store->url != NULL;
    tier_check_times(work);
}

void settings_add_temporary_store(struct settings_work *work)
{
    struct settings *out = work->out;
    struct topic_settings topic = {0};

    if (!out->is_temporary || out->tier.is_set) {
        return;
    }
    for (size_t i = 0; i < out->topic_count && !topic.is_tiered; i++) {
        struct str name = STR_LIT("remote.storage.enable");
        const struct settings_config *config =
            settings_find_config(&out->topics[i].configs, name);

        if (config != NULL) {
            (void)!topic_config_set(&topic, name, str_of(config->value), NULL);
        }
    }
    if (topic.is_tiered) {
        out->tier.is_set = true;
        out->tier.store.folder =
            arena_printf(&out->arena, "%s/store",
                         tier_whole_path(work,
                                         settings_given(work, "node.data_dir"),
                                         out->node.data_dir, false))
                .ptr;
    }
}
