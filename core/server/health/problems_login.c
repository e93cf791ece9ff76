/* problems_login.c - ACLs are enforced, but nobody can log in. Clients then see
 * an empty cluster. Or the broker lacks the keys of tokens, or reads no roles
 * from them. */
#include "server/health/problems.h"

#include "config/settings/settings.h"
#include "security/acl/authorizer_core.h"
#include "security/sasl/issuer.h"
#include "base/map.h"

/* A right of User:* on some topics counts only if a config declares the mode.
 * Otherwise both are left from a start with a login. */
static bool login_is_optional(const struct auth *auth)
{
    struct principal anonymous = {.name = STR_LIT(PRINCIPAL_ANONYMOUS)};
    struct access all_topics = {ACL_DESCRIBE, ACL_TOPIC, STR_LIT("*")};

    for (int32_t i = 0; i < auth_count(auth, AUTH_ACLS); i++) {
        const struct acl *acl = auth_acl_at(auth, i);

        if (acl->permission == ACL_ALLOW &&
            str_eq(acl->principal, anonymous.name)) {
            return true;
        }
    }
    return authorizer_decide(auth, &anonymous, &all_topics).is_allowed ||
           (auth->mode_origin.is_declared &&
            authorizer_allows_any(auth, &anonymous, ACL_DESCRIBE, ACL_TOPIC));
}

bool problems_lacks_login(const struct settings *settings,
                          const struct auth *auth)
{
    return authorizer_mode(auth) == AUTH_MODE_ENFORCE &&
           !settings_has_login(settings) && !login_is_optional(auth);
}

static void login_find_missing_keys(struct problems *problems)
{
    const struct problems_options *options = problems->options;
    struct problem problem = {
        .kind = PROBLEM_LOGIN,
        .remedy = STR_LIT(
            "check the key server or file, and jwks and ca in security.oauth; "
            "the broker tries again when a login needs new keys")};
    struct why why;
    bool has_keys;

    if (options->issuer != NULL &&
        issuer_has_failed(options->issuer, &has_keys, &why)) {
        problem.text = arena_printf(
            problems->arena,
            "broker %d %s, because it got no keys from security.oauth.jwks: %s",
            controller_node_id(options->controller),
            has_keys ? "uses the earlier keys for tokens" : "accepts no token",
            why.text);
        problems_add(problems, &problem);
    }
}

/* Finds a denial for a role that no stored user has; null: none. */
static struct str login_find_unused_denial(const struct auth *auth)
{
    const struct str prefix = STR_LIT("Role:");
    struct str found = STR_NULL;
    struct map roles = {0};

    for (int32_t i = 0; i < auth_count(auth, AUTH_USERS); i++) {
        const struct auth_user *user = auth_user_at(auth, i);

        for (int32_t j = 0; j < user->roles_count; j++) {
            (void)map_put(&roles, user->roles[j], &roles);
        }
    }
    for (int32_t i = 0; i < auth_count(auth, AUTH_ACLS); i++) {
        const struct acl *acl = auth_acl_at(auth, i);
        struct str name = acl->principal;

        if (acl->permission == ACL_DENY && name.len > prefix.len &&
            str_eq(str_sub(name.ptr, prefix.len), prefix) &&
            map_find(&roles, str_sub(name.ptr + prefix.len,
                                     name.len - prefix.len)) == NULL) {
            found = name;
        }
    }
    map_fini(&roles);
    return found;
}

static void login_find_unread_roles(struct problems *problems)
{
    const struct problems_options *options = problems->options;
    struct problem problem = {
        .kind = PROBLEM_LOGIN,
        .remedy = STR_LIT("set security.oauth.roles_claim, or remove the ACL")};
    struct str role;

    if (options->issuer == NULL ||
        issuer_rules(options->issuer)->roles_claim[0] != '\0') {
        return;
    }
    role =
        login_find_unused_denial(controller_state(options->controller)->auth);
    if (!str_is_null(role)) {
        problem.text = arena_printf(
            problems->arena,
            "a denial for %.*s applies to nobody, because broker %d reads no "
            "roles from tokens",
            STR_ARG(role), controller_node_id(options->controller));
        problems_add(problems, &problem);
    }
}

void problems_find_missing_login(struct problems *problems)
{
    const struct controller *controller = problems->options->controller;

    login_find_missing_keys(problems);
    login_find_unread_roles(problems);
    if (problems_lacks_login(problems->options->settings,
                             controller_state(controller)->auth)) {
        problems_add(problems, &(struct problem){
                                   .kind = PROBLEM_LOGIN,
                                   .text = arena_printf(
                                       problems->arena, PROBLEM_LOGIN_TEXT,
                                       controller_node_id(controller)),
                                   .remedy = STR_LIT(PROBLEM_LOGIN_REMEDY)});
    }
}
