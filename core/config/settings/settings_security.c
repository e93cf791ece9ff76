/* settings_security.c - the parts of `security` that a broker keeps. */
#include "config/settings/settings_fields.h"

#include <strings.h>
#include <unistd.h>

bool settings_is_metadata(const struct setting *setting)
{
    return setting->offset == offsetof(struct settings, security.mode_word);
}

bool settings_has_login(const struct settings *settings)
{
    for (size_t i = 0; i < settings->listener_count; i++) {
        if (!settings->listeners[i].is_http &&
            settings_listener_has_login(&settings->listeners[i])) {
            return true;
        }
    }
    return false;
}

static bool security_starts(const char *text, const char *start)
{
    return strncasecmp(text, start, strlen(start)) == 0;
}

bool settings_is_final(const char *path, size_t depth)
{
    return strcmp(path, "unmanaged") == 0 ||
           strcmp(path, "security.acls") == 0 ||
           strcmp(path, "security.quotas") == 0 ||
           strcmp(path, "security.superusers") == 0 ||
           (depth == 2 && security_starts(path, "views.")) ||
           (depth == 2 && security_starts(path, "pipelines.")) ||
           (depth == 2 && security_starts(path, "schemas.")) ||
           (depth == 2 && security_starts(path, "mirrors.")) ||
           (depth == 2 && security_starts(path, "alerts.")) ||
           (depth == 3 && security_starts(path, "security.users."));
}

/* Without TLS, anybody on the way could send keys of their own. */
static bool security_is_safe_url(const char *url)
{
    static const char *const local[] = {"http://127.0.0.1", "http://localhost",
                                        "http://[::1]"};

    for (size_t i = 0; i < ARRAY_COUNT(local); i++) {
        if (security_starts(url, local[i])) {
            const char *rest = url + strlen(local[i]);

            rest += *rest == ':' ? 1 + strspn(rest + 1, "0123456789") : 0;
            return *rest == '/' || *rest == '\0';
        }
    }
    return security_starts(url, "https://");
}

/* Makes *path one that the process can open. */
static void security_resolve(struct settings_work *work, const char *setting,
                             const char **path)
{
    const char *name = *path;

    name += security_starts(name, "file://") ? strlen("file://")
            : security_starts(name, "file:") ? strlen("file:")
                                             : 0;
    if (name[0] != '\0') {
        name = settings_path_of(work, settings_given(work, setting), name);
        *path = arena_str(&work->out->arena, str_of(name)).ptr;
    }
}

static void security_check_jwks(struct settings_work *work)
{
    const struct setting_given *given =
        settings_given(work, "security.oauth.jwks");
    struct settings_oauth *oauth = &work->out->security.oauth;

    oauth->jwks_is_url = strstr(oauth->jwks, "://") != NULL &&
                         !security_starts(oauth->jwks, "file:");
    if (!oauth->jwks_is_url) {
        security_resolve(work, "security.oauth.jwks", &oauth->jwks);
        if (work->input->is_for_broker && oauth->jwks[0] != '\0' &&
            access(oauth->jwks, R_OK) != 0) {
            complaint_add(&work->warnings, given->value->place, given->path,
                          "cannot read the file \"%s\", so no token is "
                          "accepted; a URL begins with https://",
                          oauth->jwks);
        }
    } else if (!security_is_safe_url(oauth->jwks)) {
        complaint_add(&work->complaints, given->value->place, given->path,
                      "expected a URL that begins with https://, or a file; "
                      "http:// works only for 127.0.0.1, [::1] and localhost");
    }
}

/* Checks one audience like any setting that is a text, and adds it. */
static void security_add_audience(struct settings_work *work,
                                  struct setting_given given,
                                  const struct value *value,
                                  struct str *audiences)
{
    static const struct setting one = {
        .type = SETTING_TEXT, .min = 1, .max = 2000, .example = "tidemark"};
    struct settings_oauth *oauth = &work->out->security.oauth;
    const char *text = "";

    given.value = value;
    if (!settings_store(work, &one, &given, &text)) {
        return;
    }
    oauth->audience = arena_printf(&work->out->arena, "%s%s%s", oauth->audience,
                                   oauth->audience_count == 0 ? "" : ",", text)
                          .ptr;
    audiences[oauth->audience_count++] = str_of(text);
    if (strcmp(text, "account") == 0) {
        complaint_add(
            &work->warnings, value->place, given.path,
            "Keycloak gives the audience \"account\" to the tokens of all "
            "applications, so each of them can log in as its users: add an "
            "audience mapper for the broker, and write its audience here");
    }
}

static void security_take_audiences(struct settings_work *work)
{
    const struct setting_given *given =
        settings_given(work, "security.oauth.audience");
    const struct value *value = given->value;
    struct settings_oauth *oauth = &work->out->security.oauth;
    bool is_set = given->source == SETTING_FROM_SET;
    struct str *parts = NULL;
    struct str *audiences;
    size_t count;

    oauth->audience = "";
    if (given->source == SETTING_NOT_GIVEN) {
        return;
    }
    if (settings_is_off(given)) {
        oauth->audience = "false";
        oauth->allows_any_audience = true;
        if (strcmp(oauth->audience_claim, "aud") != 0) {
            complaint_add(&work->complaints, value->place, given->path,
                          "false would not check audience_claim: list the "
                          "allowed values, or remove that setting");
        }
        return;
    }
    if (value_is_table(value) && value->table.count == 0) {
        complaint_add(&work->complaints, value->place, given->path,
                      "expected text, or a list with at least one audience");
        return;
    }
    count = is_set ? settings_fields_take_texts(work, given, NULL, &parts)
            : value->kind == VALUE_LIST ? value->table.count
                                        : 0;
    audiences = arena_array(&work->out->arena, count + 1, sizeof(*audiences));
    oauth->audiences = audiences;
    for (size_t i = 0; i < count; i++) {
        struct value item = is_set ? *value : value->table.items[i];

        if (is_set) {
            item.text = parts[i];
        }
        security_add_audience(work, *given, &item, audiences);
    }
    if (count == 0) {
        security_add_audience(work, *given, value, audiences);
    } else if (is_set) { /* the commas may also be part of one audience */
        audiences[oauth->audience_count++] =
            arena_str(&work->out->arena, value->text);
    }
}

static void security_check_oauth(struct settings_work *work)
{
    const struct setting_given *any = NULL;

    for (size_t i = 0; i < settings_scalar_count; i++) {
        if (security_starts(settings_scalars[i].path, "security.oauth.") &&
            work->scalars[i].source != SETTING_NOT_GIVEN) {
            any = &work->scalars[i];
        }
    }
    for (size_t i = 0; any != NULL && i < settings_scalar_count; i++) {
        const struct setting *setting = &settings_scalars[i];

        if (setting->offset >= offsetof(struct settings, security.oauth) &&
            setting->offset <= offsetof(struct settings, security.oauth.jwks) &&
            work->scalars[i].source == SETTING_NOT_GIVEN) {
            complaint_add_missing(
                &work->complaints, any->value->place, setting->path,
                setting->type == SETTING_TEXTS
                    ? "is missing: write %s = %s"
                    : "is missing: write %s = \"%s\"",
                strrchr(setting->path, '.') + 1, setting->example);
        }
    }
    security_take_audiences(work);
    security_check_jwks(work);
    security_resolve(work, "security.oauth.ca", &work->out->security.oauth.ca);
}

void settings_check_security(struct settings_work *work)
{
    security_check_oauth(work);
    settings_check_policy(work);
}
