/* security_lists.c - the verbs that read users, ACLs and quotas.
 *
 * Each catches up with the controller, and then reads one struct auth, so a
 * long answer shows one moment. No row contains a key. */
#include "server/admin/security_verbs.h"

#include "server/admin/admin.h"
#include "metadata/model/auth_json.h"
#include "security/acl/authorizer_core.h"

/* In the arena of the call. */
struct security_list {
    struct admin_call *call;
    struct controller_barrier barrier;
    bool (*row)(struct admin_call *call);
    const struct auth *auth; /* a reference */
    int32_t place;           /* of the next item */
};

static void list_end(struct admin_call *call)
{
    const struct security_list *list = call->own;

    auth_unref(list->auth);
    admin_done(call);
}

static void list_caught_up(struct controller_barrier *barrier)
{
    struct security_list *list =
        container_of(barrier, struct security_list, barrier);

    list->auth = auth_ref(controller_state(barrier->controller)->auth);
    ADMIN_ROW(list->call,
              JSON_WORD("mode", auth_mode_name(authorizer_mode(list->auth))),
              JSON_BOOL("stale", barrier->err != ERR_NONE));
    admin_rows(list->call, list->row, list_end);
}

static void list_start(struct admin_call *call,
                       bool (*row)(struct admin_call *call))
{
    struct security_list *list = ARENA_NEW(&call->arena, struct security_list);

    call->own = list;
    list->call = call;
    list->row = row;
    list->barrier.controller = call->options->controller;
    list->barrier.done = list_caught_up;
    controller_catch_up(&list->barrier);
}

static bool list_end_row(struct admin_call *call, struct json *row,
                         const struct auth_origin *origin)
{
    auth_json_write_origin(row, origin);
    admin_end_row(call, row);
    return true;
}

static void list_write_passwords(struct admin_call *call, struct json *row,
                                 const struct auth_user *user, bool has_salts)
{
    int64_t now_ms =
        env_wall_ms(loop_env(controller_loop(call->options->controller)));
    struct json list = jsonwrite_array(row, "passwords");

    for (int i = 1; i <= AUTH_MECHANISMS; i++) {
        const struct auth_password *password =
            auth_find_password(user, (enum auth_mechanism)i);
        struct json entry;

        if (password == NULL) {
            continue;
        }
        entry = jsonwrite_object(&list, NULL);
        JSON_ADD(
            &entry,
            JSON_WORD("mechanism", auth_mechanism_name((enum auth_mechanism)i)),
            JSON_NUMBER("iterations", password->iterations),
            JSON_NULL_IF(password->old_id == 0 ||
                             password->old_end_ms <= now_ms,
                         JSON_NUMBER("old_valid_until", password->old_end_ms)),
            JSON_IF(has_salts, JSON_BASE64("salt", password->salt)));
        auth_json_write_origin(&entry, &password->origin);
        jsonwrite_end(&entry);
    }
    jsonwrite_end(&list);
}

/* user: NULL for a superuser that has neither password nor roles. */
static bool list_write_user(struct admin_call *call, struct str name,
                            const struct auth_user *user,
                            const struct auth_superuser *superuser)
{
    struct json row = JSON_BEGIN(
        call->out, JSON_TEXT("user", name),
        JSON_BOOL("superuser", superuser != NULL),
        user == NULL ? JSON_ARRAY("roles", JSON_NONE)
                     : JSON_TEXTS("roles", user->roles, user->roles_count));

    list_write_passwords(call, &row, user, admin_member(call, "name") != NULL);
    return list_end_row(call, &row,
                        user != NULL ? &user->origin : &superuser->origin);
}

static const struct auth_superuser *list_find_superuser(const struct auth *auth,
                                                        struct str name)
{
    char principal[ACL_TEXT_BYTES_MAX + 8];

    snprintf(principal, sizeof(principal), "User:%.*s", STR_ARG(name));
    return auth_find_superuser(auth, str_of(principal));
}

static bool list_named_user_row(struct admin_call *call)
{
    struct security_list *list = call->own;
    struct str name = admin_text(call, "name");
    const struct auth_user *user = auth_find_user(list->auth, name);
    const struct auth_superuser *superuser =
        list_find_superuser(list->auth, name);

    return list->place++ == 0 && (user != NULL || superuser != NULL) &&
           list_write_user(call, name, user, superuser);
}

/* The users, then the other superusers. A role keeps its "Role:". */
static bool list_user_row(struct admin_call *call)
{
    struct security_list *list = call->own;
    const struct auth_user *user = auth_user_at(list->auth, list->place);
    int32_t users_count = auth_count(list->auth, AUTH_USERS);
    const struct auth_superuser *superuser;

    if (user != NULL) {
        list->place++;
        return list_write_user(call, user->name, user,
                               list_find_superuser(list->auth, user->name));
    }
    while ((superuser = auth_superuser_at(
                list->auth, list->place++ - users_count)) != NULL) {
        struct str name = superuser->principal;
        bool is_user = name.len > 5 && memcmp(name.ptr, "User:", 5) == 0;

        name = is_user ? str_sub(name.ptr + 5, name.len - 5) : name;
        if (!is_user || auth_find_user(list->auth, name) == NULL) {
            return list_write_user(call, name, NULL, superuser);
        }
    }
    return false;
}

void security_list_users(struct admin_call *call)
{
    list_start(call, admin_text(call, "name").len > 0 ? list_named_user_row
                                                      : list_user_row);
}

static bool list_acl_row(struct admin_call *call)
{
    struct security_list *list = call->own;
    struct str principal = admin_text(call, "principal");
    const struct acl *acl;

    while ((acl = auth_acl_at(list->auth, list->place++)) != NULL) {
        if (str_is_null(principal) || str_eq(principal, acl->principal)) {
            struct json row = JSON_BEGIN(call->out, JSON_NONE);

            auth_json_write_acl(&row, acl);
            return list_end_row(call, &row, &acl->origin);
        }
    }
    return false;
}

void security_list_acls(struct admin_call *call)
{
    list_start(call, list_acl_row);
}

static bool list_quota_row(struct admin_call *call)
{
    struct security_list *list = call->own;
    const struct auth_quota *quota = auth_quota_at(list->auth, list->place++);
    struct arena arena = {0};
    struct json row;

    if (quota == NULL) {
        return false;
    }
    row = JSON_BEGIN(call->out, JSON_TEXT("user", quota->user),
                     JSON_TEXT("client_id", quota->client_id),
                     JSON_NULL_IF(quota->produce <= 0,
                                  JSON_NUMBER("produce", quota->produce)),
                     JSON_NULL_IF(quota->consume <= 0,
                                  JSON_NUMBER("consume", quota->consume)),
                     JSON_IF(quota->request_percentage > 0,
                             JSON_RAW("request_percentage",
                                      auth_quota_percentage(quota, &arena))));
    arena_reset(&arena);
    return list_end_row(call, &row, &quota->origin);
}

void security_list_quotas(struct admin_call *call)
{
    if (admin_require_cluster_configs(call)) {
        list_start(call, list_quota_row);
    }
}

static struct principal list_read_principal(struct admin_call *call,
                                            const struct acl *asked)
{
    const struct jsontree *list = jsontree_member(call->request, "roles");
    struct str *roles =
        arena_array(&call->arena, AUTH_ROLES_MAX, sizeof(*roles));
    struct principal principal = {
        .name = asked->principal,
        .roles = roles,
        .address = principal_parse_address(
            str_is_null(asked->host) ? STR_LIT("") : asked->host),
        .has_logged_in = true};

    for (const struct jsontree *at = list->first;
         at != NULL && principal.roles_count < AUTH_ROLES_MAX; at = at->next) {
        if (at->kind == JSONTREE_TEXT) {
            roles[principal.roles_count++] = at->text;
        }
    }
    return principal;
}

/* As for requests, create or delete on the cluster covers every topic. Then
 * `access` is changed to the one that decides. */
static struct verdict list_decide(const struct auth *auth,
                                  const struct principal *principal,
                                  struct access *access)
{
    struct verdict verdict = authorizer_decide(auth, principal, access);
    struct access instead = access_to_cluster(access->operation);

    if (!verdict.is_allowed && access->resource == ACL_TOPIC &&
        (access->operation == ACL_CREATE || access->operation == ACL_DELETE) &&
        authorizer_decide(auth, principal, &instead).is_allowed) {
        *access = instead;
        return authorizer_decide(auth, principal, access);
    }
    return verdict;
}

static bool list_verdict_row(struct admin_call *call)
{
    struct security_list *list = call->own;
    struct acl asked = auth_json_read_acl(call->request);
    struct access access = {asked.operation, asked.resource, asked.name};
    struct principal principal;
    struct verdict verdict;
    struct json row;

    if (list->place++ > 0) {
        return false;
    }
    principal = list_read_principal(call, &asked);
    verdict = list_decide(list->auth, &principal, &access);
    row = JSON_BEGIN(
        call->out, JSON_BOOL("allowed", verdict.is_allowed),
        JSON_TEXT("reason", verdict_text(&verdict, &access, &call->arena)),
        JSON_WORD("mode", auth_mode_name(authorizer_mode(list->auth))));
    if (verdict.acl == NULL) {
        JSON_ADD(&row, JSON_NULL("acl"));
    } else {
        struct json acl = jsonwrite_object(&row, "acl");

        auth_json_write_acl(&acl, verdict.acl);
        auth_json_write_origin(&acl, &verdict.acl->origin);
        jsonwrite_end(&acl);
    }
    admin_end_row(call, &row);
    return true;
}

void security_check_acl(struct admin_call *call)
{
    struct acl asked = auth_json_read_acl(call->request);

    if (asked.principal.len == 0 || asked.name.len == 0 ||
        asked.operation <= ACL_OPERATION_ANY ||
        asked.resource <= ACL_RESOURCE_ANY) {
        admin_fail(call, "expected \"principal\", \"operation\", "
                         "\"resource_type\" and \"resource\"");
        return;
    }
    list_start(call, list_verdict_row);
}
