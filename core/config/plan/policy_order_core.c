/* policy_order_core.c - see policy_order_core.h. */
#include "config/plan/policy_order_core.h"

#include "config/plan/dataflow_core.h"
#include "config/plan/policy_loss_core.h"
#include "config/plan/policy_views_core.h"
#include "security/acl/authorizer_core.h"

struct order {
    struct policy_loss rights;
    const struct map *changed;
    /* Sets of principals, by their ACLs before and after the plan. */
    struct map readers; /* one allows reading a changed topic */
    struct map denied;  /* one denies that */
    struct map allowed; /* one allows anything */
    struct arena arena;
};

/* Whether the item may let its resource show or pass on more than it does. */
static bool order_may_show_more(const struct plan_item *item,
                                const struct state *state)
{
    if (plan_item_has_definition(item)) {
        /* Otherwise each of its readers may read its source anyway. */
        return authorizer_mode(state->auth) == AUTH_MODE_ENFORCE;
    }
    return item->kind == PLAN_LINEUP && !uuid_is_zero(item->topic_id) &&
           lineup_count(item->lineup_now) > 0;
}

struct map policy_order_find_changed(const struct plan *plan,
                                     const struct state *state)
{
    struct dataflow after = {0};
    struct map changed = {0};

    for (size_t i = 0; i < plan->count; i++) {
        if (!order_may_show_more(&plan->items[i], state)) {
            continue;
        }
        if (after.count == 0) {
            after = dataflow_of(state, plan->items, plan->count);
        }
        dataflow_add_downstream(&after, plan->items[i].name, &changed);
    }
    dataflow_fini(&after);
    return changed;
}

static void order_survey(struct order *order, const struct auth *auth)
{
    for (int32_t i = 0; i < auth_count(auth, AUTH_ACLS); i++) {
        const struct acl *acl = auth_acl_at(auth, i);
        bool allows = acl->permission == ACL_ALLOW;

        if (allows) {
            (void)map_put(&order->allowed, acl->principal, order);
        }
        if (policy_views_covers_read(acl, order->changed)) {
            (void)map_put(allows ? &order->readers : &order->denied,
                          acl->principal, order);
        }
    }
}

/* Whether these rights surely include all that the ACL allows. */
static bool order_includes(const struct auth *auth, const struct acl *acl)
{
    struct str role;
    struct principal principal = policy_views_reader_of(acl, &role);
    struct verdict verdict = authorizer_decide(
        auth, &principal,
        &(struct access){acl->operation, acl->resource, acl->name});
    const struct acl *by = verdict.acl;

    return verdict.is_allowed &&
           (by == NULL ||
            ((str_eq(by->host, acl->host) || str_eq(by->host, STR_LIT("*"))) &&
             (acl->pattern == ACL_LITERAL || by->pattern == ACL_PREFIXED ||
              str_eq(by->name, STR_LIT("*")))));
}

static bool order_role_takes_reader(struct order *order,
                                    const struct auth_change *change)
{
    struct str role =
        arena_printf(&order->arena, "Role:%.*s", STR_ARG(change->role));
    struct principal member = {
        .name = STR_LIT("User:"), .roles = &change->role, .roles_count = 1};
    bool is_superuser = authorizer_is_superuser(order->rights.before, &member);

    if (change->kind == AUTH_REMOVE_ROLE) {
        return is_superuser || map_find(&order->readers, role) != NULL ||
               auth_find_user(order->rights.after, change->name) == NULL;
    }
    return !is_superuser && map_find(&order->denied, role) != NULL &&
           map_find(&order->allowed, role) == NULL &&
           auth_find_user(order->rights.before, change->name) != NULL;
}

/* Whether the item may take a reader from a changed topic. */
static bool order_takes_reader(struct order *order,
                               const struct policy_item *item)
{
    const struct auth_change *change = &item->change;
    const struct acl *acl = &change->acl;

    switch (change->kind) {
    case AUTH_ADD_ACL:
        return acl->permission == ACL_DENY &&
               policy_views_covers_read(acl, order->changed);
    case AUTH_REMOVE_ACL:
        return acl->permission == ACL_ALLOW &&
               policy_views_covers_read(acl, order->changed) &&
               !order_includes(order->rights.after, acl);
    case AUTH_ADD_ROLE:
    case AUTH_REMOVE_ROLE:
        return order_role_takes_reader(order, change);
    case AUTH_SET_PASSWORD:
    case AUTH_REMOVE_USER:
    case AUTH_REMOVE_SUPERUSER:
        return item->action != POLICY_ADD;
    default:
        return false;
    }
}

/* Such an ACL may replace a wider one that goes early. */
static bool order_adds_no_right(const struct order *order,
                                const struct auth_change *change)
{
    return change->kind == AUTH_ADD_ACL &&
           (change->acl.permission == ACL_DENY ||
            order_includes(order->rights.before, &change->acl));
}

static void order_split(struct order *order, struct policy_plan *policy)
{
    size_t count = policy_count_changes(policy);
    struct policy_item *parts[2]; /* both by is_early */
    size_t counts[2] = {0};
    bool takes_any = false;

    parts[false] = arena_array(&order->arena, count, sizeof(*parts[false]));
    parts[true] = arena_array(&order->arena, count, sizeof(*parts[true]));
    for (size_t i = 0; i < count; i++) {
        const struct policy_item *item = &policy->items[i];
        bool takes = order_takes_reader(order, item);
        bool is_early = takes || order_adds_no_right(order, &item->change);

        takes_any |= takes;
        parts[is_early][counts[is_early]++] = *item;
    }
    policy->early_count = takes_any ? counts[true] : 0;
    for (size_t i = 0; takes_any && i < count; i++) {
        policy->items[i] =
            i < counts[true] ? parts[true][i] : parts[false][i - counts[true]];
    }
}

void policy_order(struct policy_plan *policy, const struct auth *before,
                  const struct map *changed)
{
    struct order order = {.changed = changed};

    if (map_count(changed) == 0 || !policy_may_take_rights(policy)) {
        return;
    }
    order.rights = policy_loss_open(before, policy);
    if (authorizer_mode(before) == AUTH_MODE_ENFORCE) {
        order_survey(&order, before);
        order_survey(&order, order.rights.after);
        order_split(&order, policy);
    } else if (authorizer_mode(order.rights.after) == AUTH_MODE_ENFORCE) {
        /* So far everybody may read everything, so no grant adds a reader. */
        policy->early_count = policy_count_changes(policy);
    }
    policy_loss_close(&order.rights);
    map_fini(&order.readers);
    map_fini(&order.denied);
    map_fini(&order.allowed);
    arena_reset(&order.arena);
}

struct policy_plan policy_order_slice(const struct policy_plan *policy,
                                      size_t first, size_t end)
{
    struct policy_plan slice = {.items =
                                    first < end ? &policy->items[first] : NULL,
                                .count = end - first};

    for (size_t i = first; i < end; i++) {
        slice.counts[policy->items[i].action]++;
    }
    return slice;
}
