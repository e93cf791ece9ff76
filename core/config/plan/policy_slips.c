/* policy_slips.c - see policy_slips.h. */
#include "config/plan/policy_slips.h"

#include "base/args.h"

static bool slips_covers(const struct acl *acl, const struct topic *topic)
{
    return acl_matches(acl, &(struct acl){.resource = ACL_TOPIC,
                                          .pattern = ACL_PATTERN_MATCH,
                                          .name = topic->name,
                                          .operation = ACL_OPERATION_ANY,
                                          .permission = ACL_PERMISSION_ANY});
}

/* The number of views that the ACL covers. last: gets the name of one. */
static int slips_count_views(const struct topics *topics, const struct acl *acl,
                             struct str *last)
{
    struct topic *view;
    int count = 0;

    for (size_t at = 0; topics_next_view(topics, &at, &view);) {
        if (slips_covers(acl, view)) {
            *last = view->name;
            count++;
        }
    }
    return count;
}

static bool slips_covers_any(const struct topics *topics, const struct acl *acl)
{
    struct topic *topic;
    struct str view;

    for (size_t at = 0; topics_next(topics, &at, &topic);) {
        if (slips_covers(acl, topic)) {
            return true;
        }
    }
    return slips_count_views(topics, acl, &view) > 0;
}

/* A stored user or role whose name is nearly the principal's; null if it is
 * stored itself. Other names may come from certificates and tokens. */
static struct str slips_guess(const struct auth *auth, struct str principal)
{
    size_t type = MIN(strlen("User:"), principal.len);
    struct args_guess guess = {
        .typed = str_sub(principal.ptr + type, principal.len - type)};
    bool is_role = str_eq(str_sub(principal.ptr, type), STR_LIT("Role:"));

    for (int32_t i = 0; i < auth_count(auth, AUTH_USERS); i++) {
        const struct auth_user *user = auth_user_at(auth, i);

        for (int32_t j = 0; j < (is_role ? user->roles_count : 1); j++) {
            struct str name = is_role ? user->roles[j] : user->name;

            if (str_eq(name, guess.typed) ||
                str_eq(guess.typed, STR_LIT("*"))) {
                return STR_NULL;
            }
            args_guess(&guess, name, name);
        }
    }
    return guess.nearest;
}

static struct str slips_check_denial(const struct state *state,
                                     const struct acl *acl, struct arena *arena)
{
    struct str meant = slips_guess(state->auth, acl->principal);
    struct str source = topic_name_without_dlq(acl->name);

    if (!str_is_null(meant)) {
        return arena_printf(arena,
                            "the denial names %.*s, which matches no stored "
                            "user; did you mean \"%.*s\"?",
                            STR_ARG(acl->principal), STR_ARG(meant));
    }
    /* A topic may get its dead letters later. */
    if (!str_is_null(source) && topics_find(&state->topics, source) != NULL) {
        return STR_NULL;
    }
    return acl->resource != ACL_TOPIC || slips_covers_any(&state->topics, acl)
               ? STR_NULL
               : arena_printf(
                     arena,
                     "the denial names \"%.*s\", which matches no topic now",
                     STR_ARG(acl_name_text(acl, arena)));
}

/* SQL shows the stored bytes to a reader that may alter the cluster. */
static struct str slips_check_alter(const struct topics *topics,
                                    const struct acl *acl, struct arena *arena)
{
    struct topic *topic;

    for (size_t at = 0; topics_next(topics, &at, &topic);) {
        if (topic->serializers != NULL &&
            (topic->serializers->flags & ATTACHMENT_HAS_ON_FETCH) != 0) {
            return arena_printf(
                arena,
                "with alter on the cluster, %.*s can read past masks, such as "
                "that of %s: give this right only to administrators",
                STR_ARG(acl->principal), topic->name.ptr);
        }
    }
    return STR_NULL;
}

struct str policy_slips_check(const struct state *state, const struct acl *acl,
                              struct arena *arena)
{
    struct str name = STR_NULL;
    int views;

    if (acl->permission == ACL_DENY) {
        return slips_check_denial(state, acl, arena);
    }
    if (acl->resource == ACL_CLUSTER &&
        (acl->operation == ACL_ALTER || acl->operation == ACL_ALL)) {
        return slips_check_alter(&state->topics, acl, arena);
    }
    if (acl->resource != ACL_TOPIC ||
        (acl->operation != ACL_READ && acl->operation != ACL_ALL)) {
        return STR_NULL;
    }
    views = slips_count_views(&state->topics, acl, &name);
    return views < 2
               ? STR_NULL
               : arena_printf(arena, "\"%.*s\" covers %d views, such as %.*s",
                              STR_ARG(acl_name_text(acl, arena)), views,
                              STR_ARG(name));
}
