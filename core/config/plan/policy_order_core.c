/* policy_order_core.c - asks the authorizer, for the principal of each change,
 * whether it gains or loses one of the changed topics. */
#include "config/plan/policy_order_core.h"

#include "config/plan/policy_loss_core.h"
#include "config/plan/policy_views_core.h"
#include "security/acl/authorizer_core.h"

/* What the whole plan does to one principal's reading of the changed topics. */
struct order_reader {
    bool reads; /* one of them, before the plan */
    bool gains;
    bool loses;
    bool is_new; /* a user that is not stored yet */
};

struct map policy_order_find_changed(const struct plan *plan,
                                     const struct state *state)
{
    /* Otherwise every reader of a view may read its source anyway. */
    bool views_hide = authorizer_mode(state->auth) == AUTH_MODE_ENFORCE;
    void *present = (void *)(uintptr_t)state; /* any value but NULL */
    struct map changed = {0};
    struct topic *view;

    for (size_t i = 0; i < plan->count; i++) {
        const struct plan_item *item = &plan->items[i];

        if ((item->kind == PLAN_VIEW && views_hide) ||
            (item->kind == PLAN_LINEUP && !uuid_is_zero(item->topic_id) &&
             lineup_count(item->lineup_now) > 0)) {
            (void)map_put(&changed, item->topic, present);
        }
    }
    for (size_t at = 0; topics_next_view(&state->topics, &at, &view);) {
        if (map_find(&changed, view->view_of) != NULL) {
            (void)map_put(&changed, view->name, present);
        }
    }
    return changed;
}

static bool order_is_acl(const struct auth_change *change)
{
    return change->kind == AUTH_ADD_ACL || change->kind == AUTH_REMOVE_ACL;
}

static struct order_reader order_probe(const struct policy_loss *rights,
                                       const struct auth_change *change,
                                       const struct map *changed,
                                       struct arena *arena)
{
    struct access read = {.operation = ACL_READ, .resource = ACL_TOPIC};
    struct order_reader reader = {0};
    struct acl named = change->acl;
    struct principal principal;
    struct str role;
    void *value;

    if (change->kind == AUTH_SET_MODE || change->kind == AUTH_SET_QUOTA) {
        return reader;
    }
    if (change->kind == AUTH_ADD_SUPERUSER ||
        change->kind == AUTH_REMOVE_SUPERUSER) {
        named.principal = change->name;
    } else if (!order_is_acl(change)) {
        named.principal =
            arena_printf(arena, "User:%.*s", STR_ARG(change->name));
        reader.is_new = auth_find_user(rights->before, change->name) == NULL;
    }
    principal = policy_views_reader_of(&named, &role);
    for (size_t at = 0; map_next(changed, &at, &read.name, &value);) {
        bool before =
            authorizer_decide(rights->before, &principal, &read).is_allowed;
        bool after =
            authorizer_decide(rights->after, &principal, &read).is_allowed;

        reader.reads |= before;
        reader.gains |= after && (!before || reader.is_new);
        reader.loses |= before && !after;
    }
    return reader;
}

/* Whether the item may take a reader from a changed topic. */
static bool order_takes_reader(const struct policy_item *item,
                               struct order_reader reader,
                               const struct map *changed)
{
    const struct auth_change *change = &item->change;

    switch (change->kind) {
    case AUTH_SET_MODE:
        return change->mode == AUTH_MODE_ENFORCE;
    case AUTH_ADD_ACL:
        return change->acl.permission == ACL_DENY &&
               policy_views_covers_read(&change->acl, changed);
    case AUTH_SET_PASSWORD:
    case AUTH_REMOVE_USER:
        return reader.reads && item->action != POLICY_ADD;
    default:
        return reader.loses;
    }
}

static bool order_is_late(const struct policy_item *item,
                          struct order_reader reader, const struct map *changed)
{
    const struct auth_change *change = &item->change;

    if (change->kind == AUTH_SET_MODE) {
        return change->mode != AUTH_MODE_ENFORCE;
    }
    if (order_is_acl(change) && change->acl.permission == ACL_DENY) {
        return item->action == POLICY_REMOVE;
    }
    if (item->action == POLICY_ADD) {
        return reader.gains &&
               (!order_is_acl(change) ||
                policy_views_covers_read(&change->acl, changed));
    }
    /* A revocation stays behind the late grant that replaces it. */
    return reader.gains && !order_takes_reader(item, reader, changed);
}

void policy_order(struct policy_plan *policy, const struct auth *before,
                  const struct map *changed)
{
    size_t count = map_count(changed) == 0 ? 0 : policy_count_changes(policy);
    struct policy_loss rights = policy_loss_open(before, policy);
    struct arena arena = {0};
    struct policy_item *parts[2] = {
        arena_array(&arena, count, sizeof(struct policy_item)),
        arena_array(&arena, count, sizeof(struct policy_item))};
    size_t counts[2] = {0}; /* both by is_late */
    bool takes_reader = false;

    for (size_t i = 0; i < count; i++) {
        const struct policy_item *item = &policy->items[i];
        struct order_reader reader =
            order_probe(&rights, &item->change, changed, &arena);
        bool is_late = order_is_late(item, reader, changed);

        takes_reader |= order_takes_reader(item, reader, changed);
        parts[is_late][counts[is_late]++] = *item;
    }
    policy->early_count = takes_reader ? counts[false] : 0;
    for (size_t i = 0; takes_reader && i < count; i++) {
        policy->items[i] = i < counts[false] ? parts[false][i]
                                             : parts[true][i - counts[false]];
    }
    policy_loss_close(&rights);
    arena_reset(&arena);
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
