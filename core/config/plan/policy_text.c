/* policy_text.c - see policy_text.h. */
#include "config/plan/policy_text.h"

#include "plugin/lua/value.h"

const char *policy_part(enum auth_change_kind kind)
{
    switch (kind) {
    case AUTH_SET_MODE:
        return "mode";
    case AUTH_ADD_SUPERUSER:
    case AUTH_REMOVE_SUPERUSER:
        return "superuser";
    case AUTH_ADD_ROLE:
    case AUTH_REMOVE_ROLE:
        return "role";
    case AUTH_ADD_ACL:
    case AUTH_REMOVE_ACL:
        return "acl";
    case AUTH_SET_QUOTA:
        return "quota";
    default:
        return "user";
    }
}

char policy_mark(const struct policy_item *item)
{
    return "+~-~-?"[item->action];
}

static bool text_is(const struct policy_item *item, const char *part)
{
    return strcmp(policy_part(item->change.kind), part) == 0;
}

static struct str text_of_entity(const char *key, struct str name,
                                 struct arena *arena)
{
    return str_is_null(name)
               ? STR_LIT("")
               : arena_printf(arena, " %s \"%.*s\"", key, STR_ARG(name));
}

struct str policy_subject(const struct policy_item *item, struct arena *arena)
{
    const struct auth_change *change = &item->change;
    struct str text = str_of(policy_part(change->kind));

    if (text_is(item, "mode")) {
        text = STR_LIT("security mode");
    } else if (text_is(item, "user") || text_is(item, "role")) {
        text = arena_printf(arena, "user %.*s", STR_ARG(change->name));
    } else if (text_is(item, "quota")) {
        text = arena_printf(
            arena, "quota%s%s",
            text_of_entity("user", change->quota.user, arena).ptr,
            text_of_entity("client_id", change->quota.client_id, arena).ptr);
    }
    return value_escape(arena, text);
}

static struct str text_of_user(const struct policy_item *item,
                               struct arena *arena)
{
    if (item->change.kind == AUTH_SET_PASSWORD) {
        return arena_printf(
            arena, "%s password%s%.*s",
            item->action == POLICY_ADD ? "with the" : "gets the",
            item->reference.len > 0 ? " from " : "", STR_ARG(item->reference));
    }
    return item->action == POLICY_ADD ? STR_LIT("without a password")
           : item->change.kind == AUTH_REMOVE_USER
               ? STR_LIT("with its password and roles")
               : STR_LIT("");
}

static struct str text_of_value(const struct policy_item *item,
                                struct arena *arena)
{
    const struct auth_change *change = &item->change;
    struct str seen = item->seen;

    if (text_is(item, "mode")) {
        seen = str_is_null(seen) ? STR_LIT("off") : seen;
        return arena_printf(arena, "%.*s -> %s%s", STR_ARG(seen),
                            auth_mode_name(change->mode),
                            change->origin.is_declared
                                ? ""
                                : " by default, as a listener has a login");
    }
    if (text_is(item, "quota")) {
        struct str rates = policy_rates(&change->quota, arena);

        return item->action == POLICY_CHANGE
                   ? arena_printf(arena, "%.*s -> %s", STR_ARG(seen), rates.ptr)
               : item->action == POLICY_ADD ? rates
                                            : seen;
    }
    if (text_is(item, "role")) {
        return arena_printf(arena, "role %.*s", STR_ARG(change->role));
    }
    return text_is(item, "user")  ? text_of_user(item, arena)
           : text_is(item, "acl") ? acl_text(&change->acl, arena)
                                  : change->name;
}

/* Says where the stored item came from, if that explains the line. */
static struct str text_of_origin(const struct policy_item *item,
                                 struct arena *arena)
{
    const struct auth_origin *stored = item->stored;

    if (stored == NULL || item->change.kind == AUTH_REMOVE_USER) {
        return STR_LIT("");
    }
    if (item->action == POLICY_BLOCKED ||
        (item->action == POLICY_REMOVE && !stored->is_declared)) {
        return STR_LIT(" (its user is absent)");
    }
    if (item->action == POLICY_REMOVE && !str_is_null(stored->by.file)) {
        return arena_printf(arena, " (was in %.*s:%d)",
                            STR_ARG(stored->by.file), (int)stored->by.line);
    }
    if (item->action == POLICY_CHANGE && !stored->is_declared &&
        !str_is_null(stored->by.principal)) {
        return arena_printf(arena, " (drift: set by %.*s)",
                            STR_ARG(stored->by.principal));
    }
    return STR_LIT("");
}

struct str policy_text(const struct policy_item *item, struct arena *arena)
{
    struct str value = text_of_value(item, arena);
    struct str end = text_of_origin(item, arena);

    if (item->action == POLICY_UNMANAGED) {
        end = arena_printf(arena, "%snot in the file, unmanaged",
                           value.len > 0 ? ": " : "");
    }
    return value_escape(arena,
                        arena_printf(arena, "%.*s%s", STR_ARG(value), end.ptr));
}

struct str policy_withheld_text(const struct policy_plan *plan,
                                struct arena *arena)
{
    return arena_printf(
        arena,
        "a folder of `include` is missing, so the config may be incomplete, "
        "and the cluster keeps %zu item%s of security that the config lacks: "
        "restore the folder, or remove the `include`",
        plan->withheld, plan->withheld == 1 ? "" : "s");
}
