/* policy_verbs.c - the verbs with which `plan` and `apply` compare and change
 * the declared security. config/plan/policy_ask.h is their other end. */
#include "server/admin/admin.h"

#include "config/apply/policy_change.h"
#include "config/plan/policy_json.h"
#include "config/plan/policy_password.h"
#include "security/acl/authorizer_core.h"

enum {
    VERBS_USERS_MAX = 1000,
    VERBS_STEPS_MAX = 10000,
};

/* The first entry of an array of the request. False: the call has failed. */
static bool verbs_list(struct admin_call *call, const char *name, size_t max,
                       const struct jsontree **first)
{
    const struct jsontree *list = admin_member(call, name);

    if (list == NULL || list->kind != JSONTREE_ARRAY ||
        members_count(list) > max) {
        admin_fail(call, "%s: expected an array of at most %zu entries", name,
                   max);
        return false;
    }
    *first = list->first;
    return true;
}

static void verbs_salts(struct admin_call *call)
{
    const struct auth *auth = controller_state(call->options->controller)->auth;
    const struct jsontree *at;

    if (!verbs_list(call, "users", VERBS_USERS_MAX, &at)) {
        return;
    }
    for (; at != NULL; at = at->next) {
        for (unsigned i = 1; at->kind == JSONTREE_TEXT && i <= AUTH_MECHANISMS;
             i++) {
            struct scram_keys salt;

            if (policy_password_salt(auth, at->text, (enum scram_mechanism)i,
                                     &salt)) {
                struct json row =
                    JSON_BEGIN(call->out, JSON_TEXT("user", at->text));

                policy_json_write_keys(&salt, false, &row);
                (void)admin_end_row(call, &row);
            }
        }
    }
    admin_done(call);
}

static void verbs_compare(struct admin_call *call)
{
    const struct image *image = controller_image(call->options->controller);
    const struct jsontree *at;
    struct why why = {""};

    if (!verbs_list(call, "keys", (size_t)AUTH_MECHANISMS * VERBS_USERS_MAX,
                    &at)) {
        return;
    }
    for (; at != NULL; at = at->next) {
        const struct jsontree *user = jsontree_member(at, "user");
        struct scram_keys keys;
        bool is_same;

        if (user->kind != JSONTREE_TEXT ||
            !policy_json_read_keys(at, true, &keys)) {
            admin_fail(call, "keys: expected objects with user, mechanism, "
                             "iterations, salt, stored_key and server_key");
            return;
        }
        if (policy_password_compare(image->auth, &image->seal, user->text,
                                    &keys, &is_same, &why) != ERR_NONE) {
            admin_fail(call, "cannot compare passwords: %s", why.text);
            return;
        }
        (void)ADMIN_ROW(call, JSON_TEXT("user", user->text),
                        JSON_BOOL("same", is_same));
    }
    admin_done(call);
}

struct verbs_apply {
    struct admin_call *call;
    struct policy_change change;
};

static void verbs_applied(struct policy_change *change)
{
    struct admin_call *call =
        container_of(change, struct verbs_apply, change)->call;

    if (change->err == ERR_NONE) {
        admin_done(call);
    } else {
        admin_fail(call, "%s", change->why.text);
    }
}

static void verbs_apply(struct admin_call *call)
{
    struct verbs_apply *apply = ARENA_NEW(&call->arena, struct verbs_apply);
    const struct jsontree *first;
    struct policy_plan plan;
    struct why why = {""};

    if (!verbs_list(call, "steps", VERBS_STEPS_MAX, &first)) {
        return;
    }
    if (policy_json_read_steps(admin_member(call, "steps"), &call->arena, &plan,
                               &why) != ERR_NONE) {
        admin_fail(call, "%s", why.text);
        return;
    }
    for (size_t i = 0; i < plan.count; i++) {
        if (plan.items[i].change.kind == AUTH_SET_PASSWORD &&
            plan.items[i].keys == NULL) {
            admin_fail(call, "steps[%zu]: the password lacks its keys", i);
            return;
        }
    }
    apply->call = call;
    apply->change =
        (struct policy_change){.controller = call->options->controller,
                               .items = plan.items,
                               .count = plan.count,
                               .by = admin_author(call),
                               .done = verbs_applied};
    policy_change_start(&apply->change);
}

static bool verbs_sees_no(const struct admin_call *call,
                          enum acl_resource resource)
{
    const struct auth *auth = controller_state(call->options->controller)->auth;

    return authorizer_mode(auth) == AUTH_MODE_ENFORCE &&
           !authorizer_allows_any(auth, call->principal, ACL_DESCRIBE,
                                  resource);
}

static void verbs_caller(struct admin_call *call)
{
    const struct principal *caller = call->principal;

    if (!caller->is_admin_socket) {
        (void)ADMIN_ROW(
            call, JSON_TEXT("principal", caller->name),
            JSON_TEXT("address", call->peer),
            JSON_TEXTS("roles", caller->roles, caller->roles_count),
            JSON_OBJECT(
                "sees_no", JSON_BOOL("topic", verbs_sees_no(call, ACL_TOPIC)),
                JSON_BOOL(
                    "group",
                    verbs_sees_no(call, ACL_GROUP) &&
                        !admin_allows(call, access_to_cluster(ACL_DESCRIBE)))));
    }
    admin_done(call);
}

const struct admin_verb admin_policy_verbs[] = {
    {"security.salts",
     "Gives the salt and the iterations of each password of users, an array.",
     verbs_salts, ADMIN_HERE, ADMIN_ALTER_CLUSTER},
    {"security.compare",
     "Tells for each of keys, an array, whether it is the user's password.",
     verbs_compare, ADMIN_HERE, ADMIN_ALTER_CLUSTER},
    {"security.apply",
     "Does the steps of a plan that change security: steps, an array.",
     verbs_apply, ADMIN_HERE, ADMIN_ALTER_CLUSTER},
    {"security.caller",
     "Gives the caller's principal, address and roles; no row on admin.sock.",
     verbs_caller, ADMIN_HERE, ADMIN_LOGIN | ADMIN_CONSOLE_READS},
    {0},
};
