/* auth_json.c - see auth_json.h. */
#include "auth/auth_json.h"

#include "base/base64.h"
#include "base/jsonwrite.h"

#include <inttypes.h>

static const char *const json_kinds[] = {
    [AUTH_ADD_SUPERUSER] = "add_superuser",
    [AUTH_REMOVE_SUPERUSER] = "remove_superuser",
    [AUTH_ADD_USER] = "add_user",
    [AUTH_REMOVE_USER] = "remove_user",
    [AUTH_SET_PASSWORD] = "set_password",
    [AUTH_ADD_ROLE] = "add_role",
    [AUTH_REMOVE_ROLE] = "remove_role",
    [AUTH_ADD_ACL] = "add_acl",
    [AUTH_REMOVE_ACL] = "remove_acl",
    [AUTH_SET_QUOTA] = "set_quota",
    [AUTH_FORGET_SEALED] = "forget_sealed",
};

static const char *const json_conditions[] = {
    [AUTH_ALWAYS] = "always",
    [AUTH_IF_ABSENT] = "if_absent",
    [AUTH_MUST_BE_NEW] = "must_be_new",
    [AUTH_MUST_EXIST] = "must_exist",
};

static void json_write_text(FILE *out, const char *name, struct str text)
{
    fprintf(out, ",\"%s\":", name);
    jsonwrite_text(out, text);
}

static struct str json_text(const struct jsontree *object, const char *name)
{
    const struct jsontree *member = jsontree_member(object, name);

    return member->kind == JSONTREE_TEXT ? member->text : STR_NULL;
}

/* Gives 0, which no change accepts, for a number that is missing or too large.
 */
static int32_t json_int32(const struct jsontree *object, const char *name)
{
    int64_t number = jsontree_number(object, name);

    return number < 0 || number > INT32_MAX ? 0 : (int32_t)number;
}

/* -1: the word is not in the list. */
static int json_find(const char *const *words, size_t count, struct str word)
{
    for (size_t i = 0; i < count; i++) {
        if (words[i] != NULL && str_eq(word, str_of(words[i]))) {
            return (int)i;
        }
    }
    return -1;
}

void auth_json_write_acl(FILE *out, const struct acl *acl)
{
    fputs("\"principal\":", out);
    jsonwrite_text(out, acl->principal);
    fprintf(out,
            ",\"permission\":\"%s\",\"operation\":\"%s\",\"resource_type\":"
            "\"%s\",\"pattern\":\"%s\"",
            acl_permission_name(acl->permission),
            acl_operation_name(acl->operation),
            acl_resource_name(acl->resource), acl_pattern_name(acl->pattern));
    json_write_text(out, "resource", acl->name);
    json_write_text(out, "host", acl->host);
}

struct acl auth_json_read_acl(const struct jsontree *object)
{
    return (struct acl){
        .resource = acl_resource_of(json_text(object, "resource_type")),
        .pattern = acl_pattern_of(json_text(object, "pattern")),
        .name = json_text(object, "resource"),
        .principal = json_text(object, "principal"),
        .host = json_text(object, "host"),
        .operation = acl_operation_of(json_text(object, "operation")),
        .permission = acl_permission_of(json_text(object, "permission"))};
}

void auth_json_write_origin(FILE *out, const struct auth_origin *origin)
{
    json_write_text(out, "by", origin->by.principal);
    fprintf(out, ",\"at\":%" PRId64, origin->at_ms);
    if (origin->is_declared) {
        json_write_text(out, "file",
                        str_is_null(origin->by.file) ? STR_LIT("config.lua")
                                                     : origin->by.file);
        fprintf(out, ",\"line\":%" PRId32, origin->by.line);
    } else {
        fputs(",\"file\":null,\"line\":null", out);
    }
}

static void json_write_password(FILE *out, const struct auth_change *change)
{
    fprintf(out,
            ",\"mechanism\":%d,\"iterations\":%" PRId32
            ",\"old_end_ms\":%" PRId64 ",\"salt\":\"",
            (int)change->password.mechanism, change->password.iterations,
            change->password.old_end_ms);
    base64_write(out, change->password.salt);
    fputs("\",\"keys\":\"", out);
    base64_write(out, change->secret);
    fputc('"', out);
}

void auth_json_write_change(FILE *out, const struct auth_change *change)
{
    enum auth_change_kind kind = change->kind;

    fprintf(out, "{\"kind\":\"%s\",\"condition\":\"%s\"", json_kinds[kind],
            json_conditions[change->condition]);
    if (kind == AUTH_ADD_ACL || kind == AUTH_REMOVE_ACL) {
        fputc(',', out);
        auth_json_write_acl(out, &change->acl);
    } else if (kind == AUTH_SET_QUOTA) {
        json_write_text(out, "user", change->quota.user);
        json_write_text(out, "client_id", change->quota.client_id);
        fprintf(out, ",\"produce\":%" PRId64 ",\"consume\":%" PRId64,
                change->quota.produce, change->quota.consume);
    } else {
        json_write_text(out, "name", change->name);
    }
    if (kind == AUTH_ADD_ROLE || kind == AUTH_REMOVE_ROLE) {
        json_write_text(out, "role", change->role);
    } else if (kind == AUTH_SET_PASSWORD) {
        json_write_password(out, change);
    }
    fputc('}', out);
}

static bool json_read_password(const struct jsontree *object,
                               struct arena *arena, struct auth_change *out)
{
    struct str salt = json_text(object, "salt");
    struct str keys = json_text(object, "keys");

    out->password.mechanism =
        (enum auth_mechanism)json_int32(object, "mechanism");
    out->password.iterations = json_int32(object, "iterations");
    out->password.old_end_ms = MAX(jsontree_number(object, "old_end_ms"), 0);
    return (salt.len == 0 || base64_read(salt, arena, &out->password.salt)) &&
           (keys.len == 0 || base64_read(keys, arena, &out->secret));
}

enum err auth_json_read_change(const struct jsontree *object,
                               struct arena *arena, struct auth_change *out,
                               struct why *why)
{
    int kind = json_find(json_kinds, ARRAY_COUNT(json_kinds),
                         json_text(object, "kind"));
    int condition = json_find(json_conditions, ARRAY_COUNT(json_conditions),
                              json_text(object, "condition"));

    if (kind < 0 || condition < 0) {
        return why_set(why, ERR_INVALID,
                       "this broker does not know the change: is it of another "
                       "version than the command?");
    }
    *out = (struct auth_change){
        .kind = (enum auth_change_kind)kind,
        .condition = (enum auth_condition)condition,
        .name = json_text(object, "name"),
        .role = json_text(object, "role"),
        .acl = auth_json_read_acl(object),
        .quota = {.user = json_text(object, "user"),
                  .client_id = json_text(object, "client_id"),
                  .produce = jsontree_number(object, "produce"),
                  .consume = jsontree_number(object, "consume")}};
    if (!json_read_password(object, arena, out)) {
        return why_set(why, ERR_INVALID, "\"salt\" or \"keys\" is not base64");
    }
    return auth_change_check(out, why);
}
