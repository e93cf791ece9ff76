/* rights.c - the one place where verbs are allowed or denied.
 *
 * The ACLs decide in every mode. So with the mode "off" or "audit", a login
 * alone gives no power over the cluster. */
#include "server/admin/admin_private.h"

#include "security/audit/audit.h"
#include "base/trace.h"

enum { DENIED_LINES_A_SECOND = 5 };

static const struct auth *rights_auth(const struct admin_call *call)
{
    return controller_state(call->options->controller)->auth;
}

/* The remedy for a denial. access: NULL for a superuser's. */
static struct str rights_remedy(struct admin_call *call,
                                const struct access *access)
{
    if (access == NULL) {
        return STR_LIT("use a superuser's profile, or run the command on a "
                       "broker's machine");
    }
    return arena_printf(
        &call->arena,
        "`tidemark acl why %.*s` tells an administrator the remedy",
        STR_ARG(call->principal->name));
}

/* reason: for a denial without an access. */
static void rights_audit(struct admin_call *call, const struct access *access,
                         const char *reason)
{
    struct audit_event event = {.kind = AUDIT_DENIED,
                                .principal = call->principal->name,
                                .address = call->peer,
                                .request = str_of(call->verb->name),
                                .reason = str_of(reason)};

    if (access != NULL) {
        struct verdict verdict =
            authorizer_decide(rights_auth(call), call->principal, access);

        event.operation = str_of(acl_operation_name(access->operation));
        event.resource_type = str_of(acl_resource_name(access->resource));
        event.resource = access->name;
        event.reason = verdict_text(&verdict, access, &call->arena);
    }
    audit_record(controller_audit(call->options->controller), &event);
}

/* Every denial ends here. */
static void rights_answer(struct admin_call *call, struct str text,
                          struct str remedy)
{
    struct env *env = loop_env(controller_loop(call->options->controller));

    trace_gated(&call->admin->denials, env_now_ms(env), DENIED_LINES_A_SECOND,
                "%s from %.*s: %.*s", call->verb->name, STR_ARG(call->peer),
                STR_ARG(text));
    text = arena_printf(&call->arena, "%.*s; %.*s", STR_ARG(text),
                        STR_ARG(remedy));
    admin_refuse(call, ERR_DENIED, text.ptr);
}

/* access: NULL if only superusers may ask. */
static void rights_deny(struct admin_call *call, const struct access *access)
{
    struct str text =
        access != NULL
            ? access_denied_text(call->principal, access, &call->arena)
            : arena_printf(&call->arena,
                           "access denied: %.*s is not a superuser",
                           STR_ARG(call->principal->name));

    rights_audit(call, access, "only a superuser may do this");
    rights_answer(call, text, rights_remedy(call, access));
}

void admin_deny(struct admin_call *call, const char *reason, struct str remedy)
{
    rights_audit(call, NULL, reason);
    rights_answer(call,
                  arena_printf(&call->arena, "access denied for %.*s: %s",
                               STR_ARG(call->principal->name), reason),
                  remedy);
}

bool admin_allows(const struct admin_call *call, struct access access)
{
    return authorizer_decide(rights_auth(call), call->principal, &access)
        .is_allowed;
}

bool admin_require(struct admin_call *call, struct access access)
{
    if (admin_allows(call, access)) {
        return true;
    }
    rights_deny(call, &access);
    return false;
}

bool admin_require_cluster_configs(struct admin_call *call)
{
    return admin_allows(call, access_to_cluster(ACL_ALTER)) ||
           admin_require(call, access_to_cluster(ACL_DESCRIBE_CONFIGS));
}

bool admin_require_topic(struct admin_call *call, enum acl_operation operation)
{
    struct str topic = admin_text(call, "topic");

    if (topic.len == 0) {
        admin_fail(call, "the request needs a text as \"topic\"");
        return false;
    }
    return admin_require(call, (struct access){operation, ACL_TOPIC, topic});
}

static enum admin_right rights_without_flags(enum admin_right right)
{
    return (enum admin_right)(right & (ADMIN_OR_JOB - 1));
}

bool rights_check_verb(struct admin_call *call)
{
    enum admin_right right = call->verb->right;

    if (((right & ADMIN_OR_JOB) != 0 && call->is_job) ||
        ((right & ADMIN_OR_ANY_JOB) != 0 &&
         guests_is_job(admin_socket(call)))) {
        return true;
    }
    switch (rights_without_flags(right)) {
    case ADMIN_LOGIN:
    case ADMIN_PER_ITEM:
        return true;
    case ADMIN_DESCRIBE_CLUSTER:
        return admin_require(call, access_to_cluster(ACL_DESCRIBE));
    case ADMIN_ALTER_CLUSTER:
        return admin_require(call, access_to_cluster(ACL_ALTER));
    default:
        break;
    }
    if (authorizer_is_superuser(rights_auth(call), call->principal)) {
        return true;
    }
    rights_deny(call, NULL);
    return false;
}

const char *rights_name(enum admin_right right)
{
    static const char *const names[] = {[ADMIN_LOGIN] = "login",
                                        [ADMIN_PER_ITEM] = "per_item",
                                        [ADMIN_DESCRIBE_CLUSTER] = "describe",
                                        [ADMIN_ALTER_CLUSTER] = "alter",
                                        [ADMIN_SUPERUSER] = "superuser"};

    return names[rights_without_flags(right)];
}
