/* auth_json.c - see auth_json.h. */
#include "metadata/model/auth_json.h"

#include "base/base64.h"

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

void auth_json_write_acl(struct json *object, const struct acl *acl)
{
    JSON_ADD(object, JSON_TEXT("principal", acl->principal),
             JSON_WORD("permission", acl_permission_name(acl->permission)),
             JSON_WORD("operation", acl_operation_name(acl->operation)),
             JSON_WORD("resource_type", acl_resource_name(acl->resource)),
             JSON_WORD("pattern", acl_pattern_name(acl->pattern)),
             JSON_TEXT("resource", acl->name), JSON_TEXT("host", acl->host));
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

void auth_json_write_origin(struct json *object,
                            const struct auth_origin *origin)
{
    struct str file =
        str_is_null(origin->by.file) ? STR_LIT("config.lua") : origin->by.file;

    JSON_ADD(object, JSON_TEXT("by", origin->by.principal),
             JSON_NUMBER("at", origin->at_ms),
             JSON_NULL_IF(!origin->is_declared, JSON_TEXT("file", file)),
             JSON_NULL_IF(!origin->is_declared,
                          JSON_NUMBER("line", origin->by.line)));
}

void auth_json_write_change(struct json *list, const struct auth_change *change)
{
    enum auth_change_kind kind = change->kind;
    struct json object = jsonwrite_object(list, NULL);

    JSON_ADD(&object, JSON_WORD("kind", json_kinds[kind]),
             JSON_WORD("condition", json_conditions[change->condition]));
    if (kind == AUTH_ADD_ACL || kind == AUTH_REMOVE_ACL) {
        auth_json_write_acl(&object, &change->acl);
    } else if (kind == AUTH_SET_QUOTA) {
        JSON_ADD(&object, JSON_TEXT("user", change->quota.user),
                 JSON_TEXT("client_id", change->quota.client_id),
                 JSON_NUMBER("produce", change->quota.produce),
                 JSON_NUMBER("consume", change->quota.consume),
                 JSON_IF(change->sets_percentage,
                         JSON_BOOL("removes_percentage", true)));
    } else {
        JSON_ADD(&object, JSON_TEXT("name", change->name));
    }
    if (kind == AUTH_ADD_ROLE || kind == AUTH_REMOVE_ROLE) {
        JSON_ADD(&object, JSON_TEXT("role", change->role));
    } else if (kind == AUTH_SET_PASSWORD) {
        JSON_ADD(&object, JSON_NUMBER("mechanism", change->password.mechanism),
                 JSON_NUMBER("iterations", change->password.iterations),
                 JSON_NUMBER("old_end_ms", change->password.old_end_ms),
                 JSON_BASE64("salt", change->password.salt),
                 JSON_BASE64("keys", change->secret));
    }
    jsonwrite_end(&object);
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
                  .consume = jsontree_number(object, "consume")},
        .sets_percentage =
            jsontree_member(object, "removes_percentage")->whole != 0};
    if (!json_read_password(object, arena, out)) {
        return why_set(why, ERR_INVALID, "\"salt\" or \"keys\" is not base64");
    }
    return auth_change_check(out, why);
}
