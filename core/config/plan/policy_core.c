/* policy_core.c - one walk over the declared items, then one over each stored
 * list. Both sides take the form of changes, so one key identifies an item. */
#include "config/plan/policy_core.h"

#include "base/map.h"
#include "base/must.h"
#include "base/units.h"

#include <inttypes.h>

enum policy_rank {
    RANK_DENIAL,
    RANK_GRANT,
    RANK_REVOCATION,
    RANK_LIFTED_DENIAL,
    RANK_MODE,
    RANK_ADOPTION,
    RANK_BLOCKED,
    RANK_UNMANAGED,
    RANKS,
};

struct policy_link {
    struct policy_item item;
    struct policy_link *next;
};

struct policy_work {
    const struct auth_wanted *wanted;
    const struct auth *auth;
    enum policy_scope scope;
    bool allow_delete;
    struct arena *arena;
    struct arena scratch;
    struct map declared; /* struct wanted_item, by key */
    struct policy_link *first[RANKS];
    struct policy_link *last[RANKS];
    struct policy_plan plan;
};

struct str policy_rates(const struct auth_quota *quota, struct arena *arena)
{
    struct str produce = STR_LIT("");

    if (quota->produce > 0) {
        produce = arena_printf(arena, "produce %s/s",
                               units_size_text(arena, quota->produce));
    }
    return quota->consume <= 0
               ? produce
               : arena_printf(arena, "%s%sconsume %s/s", produce.ptr,
                              produce.len > 0 ? ", " : "",
                              units_size_text(arena, quota->consume));
}

static struct str policy_user_value(const struct auth_user *user,
                                    struct arena *arena,
                                    const struct auth_origin **origin)
{
    const struct auth_password *passwords = user->passwords;
    const struct auth_password *newest =
        &passwords[passwords[1].id > passwords[0].id];

    *origin = newest->id == 0 ? &user->origin : &newest->origin;
    return arena_printf(arena, "%" PRId64 " %" PRId64, passwords[0].id,
                        passwords[1].id);
}

static const struct auth_origin *
policy_find_right(const struct auth *auth, const struct auth_change *change)
{
    const struct auth_superuser *superuser;
    const struct auth_user *user;
    const struct acl *acl;
    int32_t role;

    switch (change->kind) {
    case AUTH_ADD_SUPERUSER:
    case AUTH_REMOVE_SUPERUSER:
        superuser = auth_find_superuser(auth, change->name);
        return superuser == NULL ? NULL : &superuser->origin;
    case AUTH_ADD_ROLE:
    case AUTH_REMOVE_ROLE:
        user = auth_find_user(auth, change->name);
        role = user == NULL ? -1 : auth_find_role(user, change->role);
        return role < 0 ? NULL : &user->role_origins[role];
    default:
        acl = auth_find_acl(auth, &change->acl);
        return acl == NULL ? NULL : &acl->origin;
    }
}

struct str policy_value(const struct auth *auth,
                        const struct auth_change *change, struct arena *arena,
                        const struct auth_origin **origin)
{
    const struct auth_quota *quota;
    const struct auth_user *user;

    *origin = NULL;
    switch (change->kind) {
    case AUTH_SET_MODE:
        if (auth->mode == AUTH_MODE_UNSET) {
            return STR_NULL;
        }
        *origin = &auth->mode_origin;
        return str_of(auth_mode_name(auth->mode));
    case AUTH_ADD_USER:
    case AUTH_REMOVE_USER:
    case AUTH_SET_PASSWORD:
        user = auth_find_user(auth, change->name);
        return user == NULL ? STR_NULL : policy_user_value(user, arena, origin);
    case AUTH_SET_QUOTA:
        quota =
            auth_find_quota(auth, change->quota.user, change->quota.client_id);
        if (!auth_quota_has_rates(quota)) {
            return STR_NULL;
        }
        *origin = &quota->origin;
        return policy_rates(quota, arena);
    default:
        *origin = policy_find_right(auth, change);
        return *origin == NULL ? STR_NULL : STR_LIT("");
    }
}

bool policy_was_set(const struct auth *auth, const struct auth_change *change)
{
    switch (change->kind) {
    case AUTH_SET_MODE:
        return auth->mode != AUTH_MODE_UNSET;
    case AUTH_ADD_SUPERUSER:
    case AUTH_REMOVE_SUPERUSER:
        return auth->was_set[AUTH_SUPERUSERS];
    case AUTH_ADD_ACL:
    case AUTH_REMOVE_ACL:
        return auth->was_set[AUTH_ACLS];
    case AUTH_SET_QUOTA:
        return auth->was_set[AUTH_QUOTAS];
    default:
        return auth->was_set[AUTH_USERS];
    }
}

static enum policy_rank policy_rank(const struct policy_item *item)
{
    bool is_denial = item->change.acl.permission == ACL_DENY;

    if (item->action >= POLICY_ADOPT) {
        return item->action == POLICY_ADOPT     ? RANK_ADOPTION
               : item->action == POLICY_BLOCKED ? RANK_BLOCKED
                                                : RANK_UNMANAGED;
    }
    if (item->change.kind == AUTH_SET_MODE) {
        return RANK_MODE;
    }
    if (item->action == POLICY_REMOVE) {
        return is_denial ? RANK_LIFTED_DENIAL : RANK_REVOCATION;
    }
    return is_denial ? RANK_DENIAL : RANK_GRANT;
}

static void policy_add(struct policy_work *work, const struct policy_item *item)
{
    struct policy_link *link = ARENA_NEW(&work->scratch, struct policy_link);
    enum policy_rank rank = policy_rank(item);

    link->item = *item;
    *(work->last[rank] == NULL ? &work->first[rank] : &work->last[rank]->next) =
        link;
    work->last[rank] = link;
    work->plan.counts[item->action]++;
    work->plan.count++;
}

/* Several copies of a file must not take an item from each other. */
static bool policy_has_moved(const struct auth_origin *stored,
                             const struct auth_origin *wanted)
{
    return !stored->is_declared || (str_eq(stored->by.file, wanted->by.file) &&
                                    stored->by.line != wanted->by.line);
}

/* For a declared item that is stored. POLICY_ACTIONS: nothing is to do. */
static enum policy_action policy_judge(struct policy_work *work,
                                       const struct wanted_item *wanted,
                                       const struct policy_item *item)
{
    const struct auth_change *change = &wanted->change;

    switch (change->kind) {
    case AUTH_SET_MODE:
        if (change->mode < work->auth->mode && work->wanted->is_incomplete) {
            work->plan.withheld += change->origin.is_declared;
            return POLICY_ACTIONS;
        }
        return change->mode > work->auth->mode ||
                       (change->mode < work->auth->mode &&
                        change->origin.is_declared)
                   ? POLICY_CHANGE
                   : POLICY_ACTIONS;
    case AUTH_ADD_USER:
        return POLICY_ACTIONS;
    case AUTH_REMOVE_USER:
        return work->allow_delete ? POLICY_REMOVE : POLICY_BLOCKED;
    case AUTH_SET_PASSWORD:
        return wanted->is_stored ? POLICY_ACTIONS : POLICY_CHANGE;
    default:
        break;
    }
    if (change->kind == AUTH_SET_QUOTA &&
        !str_eq(item->seen, policy_rates(&change->quota, &work->scratch))) {
        return POLICY_CHANGE;
    }
    return policy_has_moved(item->stored, &change->origin) ? POLICY_ADOPT
                                                           : POLICY_ACTIONS;
}

static void policy_compare_wanted(struct policy_work *work,
                                  const struct wanted_item *wanted)
{
    struct policy_item item = {.change = wanted->change,
                               .reference = wanted->reference,
                               .password = wanted->password};

    item.seen =
        policy_value(work->auth, &item.change, work->arena, &item.stored);
    if (item.stored != NULL) {
        item.action = policy_judge(work, wanted, &item);
    } else if (item.change.kind == AUTH_REMOVE_USER) {
        item.action = POLICY_ACTIONS;
    }
    if (item.action != POLICY_ACTIONS) {
        policy_add(work, &item);
    }
}

static const struct wanted_item *policy_find_wanted(struct policy_work *work,
                                                    struct auth_change change)
{
    return map_find(&work->declared, wanted_key(&change, &work->scratch));
}

static bool policy_has_left(const struct policy_work *work,
                            const struct auth_origin *stored)
{
    if (!stored->is_declared || str_is_null(stored->by.file)) {
        return stored->is_declared && work->scope == POLICY_OF_ANY_CONFIG;
    }
    return work->scope != POLICY_OF_THIS_FILE ||
           str_eq(stored->by.file, work->wanted->file);
}

static bool policy_is_declarable(const struct auth_change *change)
{
    if (change->kind == AUTH_ADD_SUPERUSER) {
        return wanted_check_superuser(change->name, NULL) == ERR_NONE;
    }
    return change->kind != AUTH_ADD_ACL ||
           wanted_check_acl(&change->acl, NULL) == ERR_NONE;
}

/* Whether the item is a right of an absent user. Denials stay, as they do after
 * `user delete`. */
static bool policy_is_of_absent_user(struct policy_work *work,
                                     const struct auth_change *change)
{
    const struct str prefix = STR_LIT("User:");
    bool is_allowance =
        change->kind == AUTH_ADD_ACL && change->acl.permission == ACL_ALLOW;
    struct str name = is_allowance ? change->acl.principal : change->name;
    const struct wanted_item *user;

    if ((!is_allowance && change->kind != AUTH_ADD_SUPERUSER) ||
        name.len <= prefix.len ||
        memcmp(name.ptr, prefix.ptr, prefix.len) != 0) {
        return false;
    }
    user = policy_find_wanted(
        work, (struct auth_change){.kind = AUTH_ADD_USER,
                                   .name = str_sub(name.ptr + prefix.len,
                                                   name.len - prefix.len)});
    return user != NULL && user->change.kind == AUTH_REMOVE_USER;
}

/* change: adds the stored item. removal: the kind that removes it; 0: it stays
 * also if it has left the file. */
static void policy_compare_stored(struct policy_work *work,
                                  struct auth_change change,
                                  enum auth_change_kind removal)
{
    struct policy_item item = {.action = POLICY_UNMANAGED, .change = change};
    bool has_left;

    if (policy_find_wanted(work, change) != NULL) {
        return;
    }
    item.seen = policy_value(work->auth, &change, work->arena, &item.stored);
    must(item.stored != NULL);
    has_left = removal != 0 && policy_has_left(work, item.stored);
    if (has_left && work->wanted->is_incomplete) {
        work->plan.withheld++;
        return;
    }
    if (has_left || policy_is_of_absent_user(work, &change)) {
        item.action =
            has_left || work->allow_delete ? POLICY_REMOVE : POLICY_BLOCKED;
        item.change.kind = removal;
        item.change.quota.produce = 0;
        item.change.quota.consume = 0;
        item.change.origin = (struct auth_origin){.by.file = work->wanted->file,
                                                  .is_declared = true};
    } else {
        work->plan.declarable += policy_is_declarable(&change);
    }
    policy_add(work, &item);
}

static void policy_compare_user(struct policy_work *work,
                                const struct auth_user *user)
{
    struct auth_change change = {.kind = AUTH_ADD_USER, .name = user->name};
    const struct wanted_item *wanted = policy_find_wanted(work, change);

    if (wanted != NULL && wanted->change.kind == AUTH_REMOVE_USER &&
        work->allow_delete) {
        return;
    }
    policy_compare_stored(work, change, 0);
    change.kind = AUTH_ADD_ROLE;
    for (int32_t i = 0; i < user->roles_count; i++) {
        change.role = user->roles[i];
        policy_compare_stored(work, change, AUTH_REMOVE_ROLE);
    }
}

static void policy_compare_lists(struct policy_work *work)
{
    const struct auth *auth = work->auth;

    for (int32_t i = 0; i < auth_count(auth, AUTH_USERS); i++) {
        policy_compare_user(work, auth_user_at(auth, i));
    }
    for (int32_t i = 0; i < auth_count(auth, AUTH_ACLS); i++) {
        policy_compare_stored(
            work,
            (struct auth_change){.kind = AUTH_ADD_ACL,
                                 .acl = *auth_acl_at(auth, i)},
            AUTH_REMOVE_ACL);
    }
    for (int32_t i = 0; i < auth_count(auth, AUTH_QUOTAS); i++) {
        if (!auth_quota_has_rates(auth_quota_at(auth, i))) {
            continue;
        }
        policy_compare_stored(
            work,
            (struct auth_change){.kind = AUTH_SET_QUOTA,
                                 .quota = *auth_quota_at(auth, i)},
            AUTH_SET_QUOTA);
    }
    for (int32_t i = 0; i < auth_count(auth, AUTH_SUPERUSERS); i++) {
        policy_compare_stored(
            work,
            (struct auth_change){.kind = AUTH_ADD_SUPERUSER,
                                 .name = auth_superuser_at(auth, i)->principal},
            AUTH_REMOVE_SUPERUSER);
    }
}

struct policy_plan policy_compare(const struct auth_wanted *wanted,
                                  const struct auth *auth,
                                  enum policy_scope scope, bool allow_delete,
                                  struct arena *arena)
{
    struct policy_work work = {.wanted = wanted,
                               .auth = auth,
                               .scope = scope,
                               .allow_delete = allow_delete,
                               .arena = arena};
    size_t count = 0;

    for (size_t i = 0; i < wanted->count; i++) {
        struct wanted_item *item = &wanted->items[i];

        (void)map_put(&work.declared, wanted_key(&item->change, &work.scratch),
                      item);
        policy_compare_wanted(&work, item);
    }
    policy_compare_lists(&work);
    work.plan.items =
        arena_array(arena, work.plan.count, sizeof(work.plan.items[0]));
    for (size_t rank = 0; rank < RANKS; rank++) {
        for (struct policy_link *at = work.first[rank]; at; at = at->next) {
            work.plan.items[count++] = at->item;
        }
    }
    map_fini(&work.declared);
    arena_reset(&work.scratch);
    return work.plan;
}
