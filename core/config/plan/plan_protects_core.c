/* plan_protects_core.c - lists the topics that get no new readers while an item
 * is not applied. A saved plan keeps the lists, because `apply` has no metadata
 * when a step fails. */
#include "config/plan/plan_private.h"

#include "base/array.h"
#include "config/plan/dataflow_core.h"
#include "config/plan/policy_views_core.h"

/* Whether the item may make an existing resource show or pass on less. */
static bool protects_may_hide_more(const struct plan_item *item)
{
    if (!plan_item_has_lineup(item) || plan_item_is_new(item)) {
        return false;
    }
    for (size_t i = 0;
         item->resource == RESOURCE_TOPIC && i < item->plugins_count; i++) {
        const struct settings_plugin *wanted = item->plugins[i].wanted;

        if (wanted != NULL &&
            ((wanted->spec.flags & ATTACHMENT_HAS_ON_FETCH) != 0 ||
             settings_traits(wanted).hides)) {
            return true;
        }
    }
    return plan_item_has_definition(item);
}

static void protects_list_roles(const struct plan_work *work,
                                struct plan_item *item, const struct map *names)
{
    const struct auth *auth = work->input->state->auth;
    size_t skip = strlen("Role:");

    for (int32_t i = 0; i < auth_count(auth, AUTH_ACLS); i++) {
        const struct acl *acl = auth_acl_at(auth, i);
        struct str who = acl->principal;

        if (who.len > skip && memcmp(who.ptr, "Role:", skip) == 0 &&
            acl->permission == ACL_ALLOW &&
            policy_views_covers_read(acl, names)) {
            *ARRAY_PUSH_LEAN(work->arena, item->reading_roles,
                             item->reading_roles_count) =
                str_sub(who.ptr + skip, who.len - skip);
        }
    }
}

void plan_list_protected(struct plan_work *work)
{
    struct dataflow after = {0};

    for (size_t i = 0; i < work->count; i++) {
        struct plan_item *item = &work->items[i];
        struct map names = {0};
        struct str name;
        void *value;

        if (!protects_may_hide_more(item)) {
            continue;
        }
        if (after.count == 0) {
            after = dataflow_of(work->input->state, work->items, work->count);
        }
        dataflow_add_downstream(&after, item->name, &names);
        for (size_t at = 0; map_next(&names, &at, &name, &value);) {
            *ARRAY_PUSH_LEAN(work->arena, item->protects,
                             item->protects_count) =
                arena_str(work->arena, name);
        }
        plan_sort_names(item->protects, item->protects_count);
        protects_list_roles(work, item, &names);
        map_fini(&names);
    }
    dataflow_fini(&after);
}
