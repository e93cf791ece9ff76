/* registry_rights.c - the ACL that a change of a subject needs. */
#include "server/registry/registry_private.h"

#include "security/audit/audit.h"

/* The T of "T-key" and "T-value"; null for any other subject. */
static struct str rights_topic(struct str subject)
{
    const char *dash = memrchr(subject.ptr, '-', subject.len);
    size_t at = dash == NULL ? 0 : (size_t)(dash - subject.ptr);
    struct str end = str_sub(subject.ptr + at, subject.len - at);

    return at > 0 && (str_eq(end, STR_LIT("-key")) ||
                      str_eq(end, STR_LIT("-value")))
               ? str_sub(subject.ptr, at)
               : STR_NULL;
}

static struct access rights_access(enum registry_right right,
                                   struct str subject)
{
    static const enum acl_operation on_topic[] = {
        [REGISTRY_WRITE] = ACL_WRITE,
        [REGISTRY_ALTER] = ACL_ALTER_CONFIGS,
        [REGISTRY_DELETE] = ACL_DELETE};
    struct str topic = rights_topic(subject);

    if (str_is_null(topic)) {
        return access_to_cluster(right == REGISTRY_WRITE ? ACL_CREATE
                                                         : ACL_ALTER);
    }
    return (struct access){on_topic[right], ACL_TOPIC, topic};
}

bool registry_rights_allow(const struct registry_caller *caller,
                           enum registry_right right, struct str subject,
                           struct why *why)
{
    struct access access = rights_access(right, subject);
    struct verdict verdict = authorizer_decide(
        controller_state(caller->controller)->auth, caller->principal, &access);
    bool is_enforced = caller->mode == AUTH_MODE_ENFORCE;
    struct arena arena = {0};

    if (verdict.is_allowed || caller->mode == AUTH_MODE_OFF) {
        return true;
    }
    audit_record(
        controller_audit(caller->controller),
        &(struct audit_event){
            .kind = is_enforced ? AUDIT_DENIED : AUDIT_WOULD_DENY,
            .principal = caller->principal->name,
            .address = caller->peer,
            .request = STR_LIT("registry.request"),
            .operation = str_of(acl_operation_name(access.operation)),
            .resource_type = str_of(acl_resource_name(access.resource)),
            .resource = access.name,
            .reason = verdict_text(&verdict, &access, &arena)});
    why_set(why, ERR_INVALID,
            "%s to change subject \"%.*s\"; an administrator can make the "
            "change, or see `tidemark acl why %.*s`",
            access_denied_text(caller->principal, &access, &arena).ptr,
            STR_ARG(subject), STR_ARG(caller->principal->name));
    arena_reset(&arena);
    return !is_enforced;
}
