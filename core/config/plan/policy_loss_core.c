/* policy_loss_core.c - asks the authorizer before and after the plan.
 *
 * A right can be lost only where an ACL allowed it, or where a new one denies
 * it. So the resources of these ACLs are the ones to ask about. */
#include "config/plan/policy_loss_core.h"

#include "security/acl/authorizer_core.h"

enum { LOSS_NAMED_MAX = 3 }; /* further rights are only counted */

struct loss_search {
    const struct policy_loss *loss;
    const struct principal *client;
    struct arena *arena;
    const struct str *roles; /* before the plan */
    int32_t roles_count;
    bool has_acl; /* that allows it something after the plan */
    struct access named[LOSS_NAMED_MAX];
    size_t named_count;
    bool has_more;
};

bool policy_may_take_rights(const struct policy_plan *plan)
{
    for (size_t i = 0; i < policy_count_changes(plan); i++) {
        const struct policy_item *item = &plan->items[i];

        if (item->action != POLICY_ADD || item->change.kind == AUTH_SET_MODE ||
            item->change.kind == AUTH_ADD_ROLE ||
            item->change.acl.permission == ACL_DENY) {
            return true;
        }
    }
    return false;
}

struct policy_loss policy_loss_open(const struct auth *before,
                                    const struct policy_plan *plan)
{
    struct auth *after = auth_draft(before, before->version + 1);

    for (size_t i = 0; i < policy_count_changes(plan); i++) {
        /* A full list fails in `apply` too. */
        if (plan->items[i].change.kind != AUTH_SET_PASSWORD) {
            (void)!auth_apply(after, &plan->items[i].change, NULL, NULL);
        }
    }
    return (struct policy_loss){before, after, plan};
}

void policy_loss_close(struct policy_loss *loss)
{
    auth_unref(loss->after);
}

static bool loss_is_named(struct str principal, struct str type,
                          struct str name)
{
    return principal.len == type.len + name.len &&
           memcmp(principal.ptr, type.ptr, type.len) == 0 &&
           memcmp(principal.ptr + type.len, name.ptr, name.len) == 0;
}

static bool loss_concerns(const struct loss_search *search,
                          const struct acl *acl)
{
    for (int32_t i = 0; i < search->roles_count; i++) {
        if (loss_is_named(acl->principal, STR_LIT("Role:"), search->roles[i])) {
            return true;
        }
    }
    return str_eq(acl->principal, search->client->name) ||
           str_eq(acl->principal, STR_LIT("User:*"));
}

static void loss_note(struct loss_search *search, const struct access *access)
{
    for (size_t i = 0; i < search->named_count; i++) {
        if (search->named[i].operation == access->operation &&
            search->named[i].resource == access->resource &&
            str_eq(search->named[i].name, access->name)) {
            return;
        }
    }
    if (search->named_count == LOSS_NAMED_MAX) {
        search->has_more = true;
    } else {
        search->named[search->named_count++] = *access;
    }
}

/* Notes the first operation of the ACL that is lost on its resource. */
static void loss_probe(struct loss_search *search, const struct acl *acl)
{
    bool is_all = acl->operation == ACL_ALL;
    enum acl_operation last = is_all ? ACL_IDEMPOTENT_WRITE : acl->operation;
    struct access access = {is_all ? ACL_READ : acl->operation, acl->resource,
                            acl->name};

    for (; access.operation <= last; access.operation++) {
        if (authorizer_decide(search->loss->before, search->client, &access)
                .is_allowed &&
            !authorizer_decide(search->loss->after, search->client, &access)
                 .is_allowed) {
            access.name = acl_name_text(acl, search->arena);
            loss_note(search, &access);
            return;
        }
    }
}

/* Probes the ACLs of the client that have this permission. */
static void loss_scan(struct loss_search *search, const struct auth *auth,
                      enum acl_permission permission)
{
    search->roles_count =
        authorizer_roles(auth, search->client, search->arena, &search->roles);
    for (int32_t i = 0; i < auth_count(auth, AUTH_ACLS) && !search->has_more;
         i++) {
        const struct acl *acl = auth_acl_at(auth, i);

        if (loss_concerns(search, acl)) {
            search->has_acl |=
                auth == search->loss->after && acl->permission == ACL_ALLOW;
            if (acl->permission == permission) {
                loss_probe(search, acl);
            }
        }
    }
}

/* The change that ends the client's password; NULL: there is none. */
static const struct policy_item *loss_find_login(const struct policy_plan *plan,
                                                 const struct principal *client)
{
    for (size_t i = 0; i < policy_count_changes(plan); i++) {
        const struct policy_item *item = &plan->items[i];

        if ((item->change.kind == AUTH_REMOVE_USER ||
             item->change.kind == AUTH_SET_PASSWORD) &&
            loss_is_named(client->name, STR_LIT("User:"), item->change.name)) {
            return item;
        }
    }
    return NULL;
}

static bool loss_may_do_all(const struct auth *auth,
                            const struct principal *client)
{
    return authorizer_mode(auth) != AUTH_MODE_ENFORCE ||
           authorizer_is_superuser(auth, client);
}

struct str policy_loss_of_client(const struct policy_loss *loss,
                                 const struct principal *client,
                                 bool uses_password, struct arena *arena)
{
    const struct policy_item *login = loss_find_login(loss->plan, client);
    struct loss_search search = {
        .loss = loss, .client = client, .arena = arena};
    struct str text = STR_LIT("would lose");

    if (uses_password && login != NULL) {
        return login->action == POLICY_REMOVE
                   ? STR_LIT("would be disconnected: its user is deleted")
                   : STR_LIT("would be disconnected: its password changes");
    }
    if (loss_may_do_all(loss->after, client)) {
        return STR_NULL;
    }
    if (loss_may_do_all(loss->before, client)) {
        loss_scan(&search, loss->after, ACL_PERMISSION_UNKNOWN);
        return search.has_acl
                   ? STR_LIT("would keep only the rights of its ACLs")
                   : STR_LIT("would lose all rights: no ACL names it");
    }
    loss_scan(&search, loss->before, ACL_ALLOW);
    loss_scan(&search, loss->after, ACL_DENY);
    for (size_t i = 0; i < search.named_count; i++) {
        text = arena_printf(
            arena, "%s%s %s%s", text.ptr, i == 0 ? "" : ",",
            access_text(&search.named[i], arena).ptr,
            search.has_more && i + 1 == search.named_count ? ", and more" : "");
    }
    return search.named_count == 0 ? STR_NULL : text;
}

bool policy_loss_locks_out(const struct policy_loss *loss,
                           const struct principal *caller)
{
    const struct policy_item *login = loss_find_login(loss->plan, caller);
    struct access access = access_to_cluster(ACL_ALTER);

    return !caller->is_admin_socket &&
           ((login != NULL && login->action == POLICY_REMOVE) ||
            !authorizer_decide(loss->after, caller, &access).is_allowed);
}

bool policy_loss_ends_session(const struct policy_loss *loss,
                              const struct principal *caller)
{
    return policy_loss_locks_out(loss, caller) ||
           loss_find_login(loss->plan, caller) != NULL;
}
