/* problems_login.c - ACLs are enforced, but nobody can log in. Clients then see
 * an empty cluster. */
#include "server/health/problems.h"

#include "config/settings/settings.h"
#include "security/acl/authorizer_core.h"

static bool login_is_optional(const struct auth *auth)
{
    struct principal anonymous = {.name = STR_LIT(PRINCIPAL_ANONYMOUS)};

    for (int32_t i = 0; i < auth_count(auth, AUTH_ACLS); i++) {
        const struct acl *acl = auth_acl_at(auth, i);

        if (acl->permission == ACL_ALLOW &&
            str_eq(acl->principal, anonymous.name)) {
            return true;
        }
    }
    return authorizer_is_superuser(auth, &anonymous) ||
           authorizer_allows_any(auth, &anonymous, ACL_DESCRIBE, ACL_TOPIC);
}

bool problems_lacks_login(const struct settings *settings,
                          const struct auth *auth)
{
    return authorizer_mode(auth) == AUTH_MODE_ENFORCE &&
           !settings_has_login(settings) && !login_is_optional(auth);
}

void problems_find_missing_login(struct problems *problems)
{
    const struct controller *controller = problems->options->controller;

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
