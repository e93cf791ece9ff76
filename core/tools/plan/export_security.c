/* export_security.c - writes the mode, superusers, users, ACLs and quotas.
 * Passwords cannot be read back, so a user has only its roles. */
#include "tools/plan/export.h"

#include "metadata/model/auth_json.h"
#include "metadata/model/wanted_core.h"
#include "base/escape.h"
#include "base/jsonwrite.h"
#include "base/units.h"
#include "tools/plan/literal.h"

static bool security_has_password(const struct auth_user *user)
{
    return auth_find_password(user, AUTH_SCRAM_SHA_256) != NULL ||
           auth_find_password(user, AUTH_SCRAM_SHA_512) != NULL;
}

static void security_write_superusers(const struct auth *auth, FILE *out,
                                      struct arena *arena)
{
    for (int32_t i = 0; i < auth_count(auth, AUTH_SUPERUSERS); i++) {
        struct str principal = auth_superuser_at(auth, i)->principal;

        if (wanted_check_superuser(principal, NULL) != ERR_NONE) {
            fprintf(out, "    -- left out: %s\n",
                    escape_text(arena, principal).ptr);
        } else {
            fputs("    ", out);
            literal_text(out, principal);
            fputs(",\n", out);
        }
    }
}

static void security_write_users(const struct auth *auth, FILE *out,
                                 struct arena *arena)
{
    (void)arena;
    fputs("    -- Users keep their passwords. For another cluster, add\n"
          "    -- password = secret(\"file:NAME.pw\").\n",
          out);
    for (int32_t i = 0; i < auth_count(auth, AUTH_USERS); i++) {
        const struct auth_user *user = auth_user_at(auth, i);

        fputs("    ", out);
        literal_key(out, user->name);
        fputc('{', out);
        for (int32_t j = 0; j < user->roles_count; j++) {
            fputs(j == 0 ? " roles = { " : ", ", out);
            literal_text(out, user->roles[j]);
        }
        fprintf(out, "%s},%s\n", user->roles_count > 0 ? " } " : "",
                security_has_password(user) ? " -- has a password" : "");
    }
}

/* Whether one entry of the file can declare both. */
static bool security_shares_entry(const struct acl *a, const struct acl *b)
{
    return b != NULL && a->resource == b->resource &&
           a->pattern == b->pattern && str_eq(a->name, b->name) &&
           str_eq(a->principal, b->principal) && str_eq(a->host, b->host) &&
           wanted_check_acl(b, NULL) == ERR_NONE;
}

/* Of the ACLs from place `first` up to `end`. */
static void security_write_operations(const struct auth *auth, int32_t first,
                                      int32_t end,
                                      enum acl_permission permission, FILE *out)
{
    bool is_open = false;

    for (int32_t i = first; i < end; i++) {
        const struct acl *acl = auth_acl_at(auth, i);

        if (acl->permission != permission) {
            continue;
        }
        if (is_open) {
            fputs(", ", out);
        } else {
            fprintf(out, ", %s = { ", acl_permission_name(permission));
        }
        fprintf(out, "\"%s\"", acl_operation_name(acl->operation));
        is_open = true;
    }
    fputs(is_open ? " }" : "", out);
}

static void security_write_entry(const struct auth *auth, int32_t first,
                                 int32_t end, FILE *out, struct arena *arena)
{
    const struct acl *acl = auth_acl_at(auth, first);

    fputs("    { principal = ", out);
    literal_text(out, acl->principal);
    fprintf(out, ", %s = ", acl_resource_name(acl->resource));
    if (acl->resource == ACL_CLUSTER) {
        fputs("true", out);
    } else {
        literal_text(out, acl_name_text(acl, arena));
    }
    security_write_operations(auth, first, end, ACL_ALLOW, out);
    security_write_operations(auth, first, end, ACL_DENY, out);
    if (!str_eq(acl->host, STR_LIT("*"))) {
        fputs(", host = ", out);
        literal_text(out, acl->host);
    }
    fputs(" },\n", out);
}

static void security_write_acls(const struct auth *auth, FILE *out,
                                struct arena *arena)
{
    int32_t end;

    for (int32_t i = 0; i < auth_count(auth, AUTH_ACLS); i = end) {
        const struct acl *acl = auth_acl_at(auth, i);
        struct why why = {""};

        end = i + 1;
        if (wanted_check_acl(acl, &why) != ERR_NONE) {
            fprintf(out, "    -- left out: %s: %s\n",
                    escape_text(arena, acl_text(acl, arena)).ptr,
                    escape_text(arena, str_of(why.text)).ptr);
            continue;
        }
        while (security_shares_entry(acl, auth_acl_at(auth, end))) {
            end++;
        }
        security_write_entry(auth, i, end, out, arena);
    }
}

static void security_write_percentage(const struct auth_quota *quota, FILE *out,
                                      struct arena *arena)
{
    fprintf(out, "    -- left out: request_percentage = %s of",
            auth_quota_percentage(quota, arena).ptr);
    if (!str_is_null(quota->user)) {
        fprintf(out, " user \"%s\"", escape_text(arena, quota->user).ptr);
    }
    if (!str_is_null(quota->client_id)) {
        fprintf(out, " client id \"%s\"",
                escape_text(arena, quota->client_id).ptr);
    }
    fputs(", which Tidemark does not enforce\n", out);
}

static void security_write_quotas(const struct auth *auth, FILE *out,
                                  struct arena *arena)
{
    static const char *const keys[] = {"user", "client_id", "produce",
                                       "consume"};

    for (int32_t i = 0; i < auth_count(auth, AUTH_QUOTAS); i++) {
        const struct auth_quota *q = auth_quota_at(auth, i);
        const struct str values[] = {
            q->user, q->client_id,
            str_of(q->produce > 0 ? units_size_text(arena, q->produce) : NULL),
            str_of(q->consume > 0 ? units_size_text(arena, q->consume) : NULL)};
        const char *before = "    { ";

        if (q->request_percentage > 0) {
            security_write_percentage(q, out, arena);
        }
        if (!auth_quota_has_rates(q)) {
            continue;
        }
        for (size_t j = 0; j < ARRAY_COUNT(keys); j++) {
            if (!str_is_null(values[j])) {
                fprintf(out, "%s%s = ", before, keys[j]);
                literal_text(out, values[j]);
                before = ", ";
            }
        }
        fputs(" },\n", out);
    }
}

size_t export_count_left_out(const struct export *export)
{
    const struct auth *auth = export->auth;
    size_t count = export->left_out_count;

    for (int32_t i = 0; auth != NULL && i < auth_count(auth, AUTH_ACLS); i++) {
        count += wanted_check_acl(auth_acl_at(auth, i), NULL) != ERR_NONE;
    }
    for (int32_t i = 0; auth != NULL && i < auth_count(auth, AUTH_QUOTAS);
         i++) {
        count += auth_quota_at(auth, i)->request_percentage > 0;
    }
    return count;
}

static bool security_is_empty(const struct auth *auth)
{
    for (int i = 0; auth != NULL && i < AUTH_LISTS; i++) {
        if (auth_count(auth, (enum auth_list)i) > 0) {
            return false;
        }
    }
    return auth == NULL || auth->mode == AUTH_MODE_UNSET;
}

void export_write_security_lua(const struct export *export, FILE *out)
{
    static const struct {
        const char *key;
        void (*write)(const struct auth *auth, FILE *out, struct arena *arena);
    } lists[AUTH_LISTS] = {
        [AUTH_SUPERUSERS] = {"superusers", security_write_superusers},
        [AUTH_USERS] = {"users", security_write_users},
        [AUTH_ACLS] = {"acls", security_write_acls},
        [AUTH_QUOTAS] = {"quotas", security_write_quotas}};
    const struct auth *auth = export->auth;
    struct arena arena = {0};

    for (const struct export_note *at = export->left_out; at; at = at->next) {
        fprintf(out, "%s-- left out: %s\n", at == export->left_out ? "\n" : "",
                escape_text(&arena, at->text).ptr);
    }
    if (!security_is_empty(auth)) {
        fputs("\nsecurity = {\n", out);
        if (auth->mode != AUTH_MODE_UNSET) {
            fprintf(out, "  mode = \"%s\",\n", auth_mode_name(auth->mode));
        } else if (export->state == NULL) {
            fputs("  -- Add the mode, the superusers and the users.\n", out);
        }
        for (int i = 0; i < AUTH_LISTS; i++) {
            if (auth_count(auth, (enum auth_list)i) > 0) {
                fprintf(out, "  %s = {\n", lists[i].key);
                lists[i].write(auth, out, &arena);
                fputs("  },\n", out);
            }
        }
        fputs("}\n", out);
    }
    arena_reset(&arena);
}

void export_write_security_json(const struct export *export, FILE *out)
{
    const struct auth *auth = export->auth;

    if (security_is_empty(auth)) {
        return;
    }
    if (auth->mode != AUTH_MODE_UNSET) {
        JSON_ROW(out, JSON_WORD("security", "mode"),
                 JSON_WORD("mode", auth_mode_name(auth->mode)));
    }
    for (int32_t i = 0; i < auth_count(auth, AUTH_SUPERUSERS); i++) {
        JSON_ROW(out, JSON_WORD("security", "superuser"),
                 JSON_TEXT("principal", auth_superuser_at(auth, i)->principal));
    }
    for (int32_t i = 0; i < auth_count(auth, AUTH_USERS); i++) {
        const struct auth_user *user = auth_user_at(auth, i);

        JSON_ROW(out, JSON_WORD("security", "user"),
                 JSON_TEXT("user", user->name),
                 JSON_BOOL("has_password", security_has_password(user)),
                 JSON_TEXTS("roles", user->roles, user->roles_count));
    }
    for (int32_t i = 0; i < auth_count(auth, AUTH_ACLS); i++) {
        struct json row = JSON_BEGIN(out, JSON_WORD("security", "acl"));

        auth_json_write_acl(&row, auth_acl_at(auth, i));
        jsonwrite_end_row(&row);
    }
    for (int32_t i = 0; i < auth_count(auth, AUTH_QUOTAS); i++) {
        const struct auth_quota *quota = auth_quota_at(auth, i);

        if (!auth_quota_has_rates(quota)) {
            continue;
        }
        JSON_ROW(out, JSON_WORD("security", "quota"),
                 JSON_TEXT("user", quota->user),
                 JSON_TEXT("client_id", quota->client_id),
                 JSON_NUMBER("produce", quota->produce),
                 JSON_NUMBER("consume", quota->consume));
    }
}
