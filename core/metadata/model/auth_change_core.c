/* auth_change_core.c - checks a change, tests its condition, then applies it.
 */
#include "metadata/model/auth_change_core.h"

#include "metadata/model/names_core.h"

#include <math.h>

static const struct {
    const char *name;
    int32_t max;
} auth_limits[AUTH_LISTS] = {
    [AUTH_SUPERUSERS] = {"superusers", AUTH_SUPERUSERS_MAX},
    [AUTH_USERS] = {"users", AUTH_USERS_MAX},
    [AUTH_ACLS] = {"ACLs", AUTH_ACLS_MAX},
    [AUTH_QUOTAS] = {"quotas", AUTH_QUOTAS_MAX},
};

/* The context of one change. */
struct auth_step {
    struct auth *draft;
    const struct auth_change *change;
    struct auth_effect effect;
    struct why *why;
};

static enum err auth_check_bytes(const char *what, struct str bytes,
                                 struct why *why)
{
    return bytes.len == 0 || bytes.len > AUTH_KEY_BYTES_MAX
               ? why_set(why, ERR_INVALID_REQUEST, "%s must have 1 to %d bytes",
                         what, AUTH_KEY_BYTES_MAX)
               : ERR_NONE;
}

static enum err auth_check_password(const struct auth_change *change,
                                    struct why *why)
{
    enum err err;

    if (change->password.mechanism != AUTH_SCRAM_SHA_256 &&
        change->password.mechanism != AUTH_SCRAM_SHA_512) {
        return why_set(why, ERR_INVALID_REQUEST, "unknown SCRAM mechanism");
    }
    if (change->kind == AUTH_REMOVE_PASSWORD) {
        return ERR_NONE;
    }
    if (change->password.iterations < 1 || change->password.old_end_ms < 0) {
        return why_set(why, ERR_INVALID_REQUEST,
                       "the iterations or the end of a password are too low");
    }
    err = auth_check_bytes("the salt", change->password.salt, why);
    return err ? err
               : auth_check_bytes("a password's keys", change->secret, why);
}

static enum err auth_check_quota(const struct auth_quota *quota,
                                 struct why *why)
{
    enum err err = ERR_NONE;

    if (str_is_null(quota->user) && str_is_null(quota->client_id)) {
        return why_set(why, ERR_INVALID_REQUEST,
                       "a quota needs a user, a client id or both");
    }
    if (quota->produce < AUTH_RATE_KEEP || quota->consume < AUTH_RATE_KEEP) {
        return why_set(why, ERR_INVALID_REQUEST, "a quota cannot be negative");
    }
    if (!str_is_null(quota->user)) {
        err = acl_check_text("the user's name", quota->user, why);
    }
    if (err == ERR_NONE && !str_is_null(quota->client_id)) {
        err = acl_check_text("the client id", quota->client_id, why);
    }
    return err;
}

enum err auth_change_check(const struct auth_change *change, struct why *why)
{
    enum err err;

    switch (change->kind) {
    case AUTH_SET_MODE:
        return change->mode < AUTH_MODE_OFF || change->mode > AUTH_MODE_ENFORCE
                   ? why_set(why, ERR_INVALID_REQUEST, "unknown mode")
                   : ERR_NONE;
    case AUTH_ADD_SUPERUSER:
    case AUTH_REMOVE_SUPERUSER:
        return acl_check_principal(change->name, why);
    case AUTH_ADD_USER:
    case AUTH_REMOVE_USER:
        return names_check_user(change->name, why);
    case AUTH_SET_PASSWORD:
    case AUTH_REMOVE_PASSWORD:
        err = names_check_user(change->name, why);
        return err ? err : auth_check_password(change, why);
    case AUTH_ADD_ROLE:
    case AUTH_REMOVE_ROLE:
        err = names_check_user(change->name, why);
        return err ? err : names_check_role(change->role, why);
    case AUTH_ADD_ACL:
    case AUTH_REMOVE_ACL:
        return acl_check(&change->acl, why);
    case AUTH_SET_QUOTA:
        return auth_check_quota(&change->quota, why);
    case AUTH_SET_CA:
    case AUTH_REPLACE_CA:
        err =
            auth_check_bytes("the CA's certificate", change->certificate, why);
        return err ? err
                   : auth_check_bytes("the CA's key", change->secret, why);
    case AUTH_FORGET_SEALED:
        return ERR_NONE;
    }
    return why_set(why, ERR_INVALID_REQUEST, "unknown kind of change");
}

static struct str auth_entity_text(const char *what, struct str name,
                                   struct arena *arena)
{
    return str_is_null(name)
               ? STR_LIT("")
               : arena_printf(arena, " %s \"%.*s\"", what, STR_ARG(name));
}

/* The thing that a change is about: user "shop". */
static struct str auth_subject_text(const struct auth_change *c,
                                    struct arena *arena)
{
    switch (c->kind) {
    case AUTH_SET_MODE:
        return STR_LIT("the mode");
    case AUTH_ADD_SUPERUSER:
    case AUTH_REMOVE_SUPERUSER:
        return arena_printf(arena, "superuser %.*s", STR_ARG(c->name));
    case AUTH_ADD_USER:
    case AUTH_REMOVE_USER:
        return arena_printf(arena, "user \"%.*s\"", STR_ARG(c->name));
    case AUTH_SET_PASSWORD:
    case AUTH_REMOVE_PASSWORD:
        return arena_printf(arena, "the %s password of user \"%.*s\"",
                            auth_mechanism_name(c->password.mechanism),
                            STR_ARG(c->name));
    case AUTH_ADD_ROLE:
    case AUTH_REMOVE_ROLE:
        return arena_printf(arena, "role \"%.*s\" of user \"%.*s\"",
                            STR_ARG(c->role), STR_ARG(c->name));
    case AUTH_ADD_ACL:
    case AUTH_REMOVE_ACL:
        return arena_printf(arena, "ACL: %s", acl_text(&c->acl, arena).ptr);
    case AUTH_SET_QUOTA:
        return arena_printf(
            arena, "the quota of%s%s",
            auth_entity_text("user", c->quota.user, arena).ptr,
            auth_entity_text("client id", c->quota.client_id, arena).ptr);
    case AUTH_SET_CA:
    case AUTH_REPLACE_CA:
        return STR_LIT("the CA");
    case AUTH_FORGET_SEALED:
        break;
    }
    return STR_LIT("all passwords and the CA");
}

static const char *auth_rate_text(const char *what, int64_t rate,
                                  struct arena *arena)
{
    if (rate == AUTH_RATE_KEEP) {
        return "";
    }
    return rate == 0
               ? arena_printf(arena, ", %s: none", what).ptr
               : arena_printf(arena, ", %s: %lld", what, (long long)rate).ptr;
}

static const char *auth_percentage_text(const struct auth_change *change,
                                        struct arena *arena)
{
    struct str number = auth_quota_percentage(&change->quota, arena);

    if (!change->sets_percentage) {
        return "";
    }
    return arena_printf(arena, ", request_percentage: %s",
                        str_is_null(number) ? "none" : number.ptr)
        .ptr;
}

struct str auth_change_text(const struct auth_change *change,
                            struct arena *arena)
{
    const char *subject = auth_subject_text(change, arena).ptr;

    switch (change->kind) {
    case AUTH_SET_MODE:
        return arena_printf(arena, "set the mode to %s",
                            auth_mode_name(change->mode));
    case AUTH_SET_QUOTA:
        return arena_printf(
            arena, "set %s%s%s%s", subject,
            auth_rate_text("produce", change->quota.produce, arena),
            auth_rate_text("consume", change->quota.consume, arena),
            auth_percentage_text(change, arena));
    case AUTH_SET_PASSWORD:
    case AUTH_SET_CA:
    case AUTH_REPLACE_CA:
        return arena_printf(arena, "set %s", subject);
    case AUTH_ADD_SUPERUSER:
    case AUTH_ADD_USER:
    case AUTH_ADD_ROLE:
    case AUTH_ADD_ACL:
        return arena_printf(arena, "add %s", subject);
    default:
        return arena_printf(arena, "remove %s", subject);
    }
}

/* Whether the thing that the change is about is stored. */
static bool auth_has_subject(const struct auth *auth,
                             const struct auth_change *c)
{
    switch (c->kind) {
    case AUTH_SET_MODE:
        return auth->mode != AUTH_MODE_UNSET;
    case AUTH_ADD_SUPERUSER:
    case AUTH_REMOVE_SUPERUSER:
        return auth_find_superuser(auth, c->name) != NULL;
    case AUTH_ADD_USER:
    case AUTH_REMOVE_USER:
        return auth_find_user(auth, c->name) != NULL;
    case AUTH_SET_PASSWORD:
    case AUTH_REMOVE_PASSWORD:
        return auth_find_password(auth_find_user(auth, c->name),
                                  c->password.mechanism) != NULL;
    case AUTH_ADD_ROLE:
    case AUTH_REMOVE_ROLE:
        return auth_find_role(auth_find_user(auth, c->name), c->role) >= 0;
    case AUTH_ADD_ACL:
    case AUTH_REMOVE_ACL:
        return auth_find_acl(auth, &c->acl) != NULL;
    case AUTH_SET_QUOTA:
        return auth_quota_has_rates(auth_find(auth, AUTH_QUOTAS, &c->quota));
    case AUTH_SET_CA:
    case AUTH_REPLACE_CA:
        return !str_is_null(auth->ca_certificate);
    case AUTH_FORGET_SEALED:
        break;
    }
    return auth->seal_id != 0;
}

static enum err auth_test_condition(const struct auth_step *step)
{
    struct auth_change asked = *step->change;
    bool must_exist = asked.condition == AUTH_MUST_EXIST;
    struct arena arena = {0};
    enum err err;

    if (must_exist &&
        (asked.kind == AUTH_SET_PASSWORD || asked.kind == AUTH_ADD_ROLE)) {
        asked.kind = AUTH_ADD_USER;
    }
    if ((!must_exist && asked.condition != AUTH_MUST_BE_NEW) ||
        auth_has_subject(step->draft, &asked) == must_exist) {
        return ERR_NONE;
    }
    err = why_set(step->why,
                  must_exist ? ERR_RESOURCE_NOT_FOUND : ERR_DUPLICATE_RESOURCE,
                  "%s %s", auth_subject_text(&asked, &arena).ptr,
                  must_exist ? "does not exist" : "exists already");
    arena_reset(&arena);
    return err;
}

/* Whether an item that exists should take the origin of a change. */
static bool auth_origin_is_news(const struct auth_origin *stored,
                                const struct auth_origin *origin)
{
    return origin->is_declared &&
           (!stored->is_declared || stored->by.line != origin->by.line ||
            !str_eq(stored->by.file, origin->by.file));
}

static enum err auth_step_put(struct auth_step *step, enum auth_list list,
                              const void *item)
{
    const void *before = auth_find(step->draft, list, item);

    if (before == NULL &&
        auth_count(step->draft, list) >= auth_limits[list].max) {
        return why_set(step->why, ERR_POLICY_VIOLATION,
                       "a cluster can have at most %d %s: remove some first",
                       auth_limits[list].max, auth_limits[list].name);
    }
    step->effect = (struct auth_effect){.has_changed = true,
                                        .list = list,
                                        .before = sorted_list_item_ref(before)};
    step->effect.after =
        sorted_list_item_ref(auth_put(step->draft, list, item));
    return ERR_NONE;
}

static enum err auth_step_remove(struct auth_step *step, enum auth_list list,
                                 const void *item)
{
    const void *before = auth_find(step->draft, list, item);

    step->effect = (struct auth_effect){.has_changed = before != NULL,
                                        .list = list,
                                        .before = sorted_list_item_ref(before)};
    auth_remove(step->draft, list, item);
    return ERR_NONE;
}

static enum err auth_apply_mode(struct auth_step *step)
{
    const struct auth_change *change = step->change;
    struct auth *draft = step->draft;

    step->effect.has_changed =
        change->mode == draft->mode
            ? auth_origin_is_news(&draft->mode_origin, &change->origin)
            : change->mode > draft->mode || change->origin.is_declared;
    if (step->effect.has_changed) {
        auth_set_mode(draft, change->mode, &change->origin);
    }
    return ERR_NONE;
}

static enum err auth_add_superuser(struct auth_step *step)
{
    struct auth_superuser added = {step->change->name, step->change->origin};
    const struct auth_superuser *stored =
        auth_find(step->draft, AUTH_SUPERUSERS, &added);

    return stored != NULL &&
                   !auth_origin_is_news(&stored->origin, &added.origin)
               ? ERR_NONE
               : auth_step_put(step, AUTH_SUPERUSERS, &added);
}

/* The user of the change as it is stored, or a new one. */
static struct auth_user auth_step_user(const struct auth_step *step)
{
    const struct auth_change *change = step->change;
    const struct auth_user *stored = auth_find_user(step->draft, change->name);

    return stored != NULL ? *stored
                          : (struct auth_user){.name = change->name,
                                               .origin = change->origin};
}

static enum err auth_add_user(struct auth_step *step)
{
    struct auth_user user = auth_step_user(step);

    if (auth_has_subject(step->draft, step->change) &&
        !auth_origin_is_news(&user.origin, &step->change->origin)) {
        return ERR_NONE;
    }
    user.origin = step->change->origin;
    return auth_step_put(step, AUTH_USERS, &user);
}

static enum err auth_set_password(struct auth_step *step)
{
    const struct auth_change *change = step->change;
    struct auth_user user = auth_step_user(step);
    struct auth_password *password =
        &user.passwords[change->password.mechanism - 1];
    struct auth_password old = *password;

    *password =
        (struct auth_password){.id = step->draft->version,
                               .iterations = change->password.iterations,
                               .salt = change->password.salt,
                               .sealed = change->secret,
                               .origin = change->origin};
    if (change->password.old_end_ms != 0 && old.id != 0) {
        if (old.iterations != password->iterations ||
            !str_eq(old.salt, password->salt)) {
            return why_set(step->why, ERR_BUSY,
                           "the password of user \"%.*s\" was changed "
                           "meanwhile: try again",
                           STR_ARG(user.name));
        }
        password->old_id = old.id;
        password->old_sealed = old.sealed;
        password->old_end_ms = change->password.old_end_ms;
    }
    return auth_step_put(step, AUTH_USERS, &user);
}

static enum err auth_remove_password(struct auth_step *step)
{
    struct auth_user user = auth_step_user(step);
    bool is_needed = user.roles_count > 0;

    if (!auth_has_subject(step->draft, step->change)) {
        return ERR_NONE;
    }
    user.passwords[step->change->password.mechanism - 1] =
        (struct auth_password){0};
    for (size_t i = 0; i < AUTH_MECHANISMS; i++) {
        is_needed |= user.passwords[i].id != 0;
    }
    return is_needed ? auth_step_put(step, AUTH_USERS, &user)
                     : auth_step_remove(step, AUTH_USERS, &user);
}

/* Adds or removes a role. */
static enum err auth_change_role(struct auth_step *step)
{
    const struct auth_change *change = step->change;
    struct auth_user user = auth_step_user(step);
    int32_t found = auth_find_role(&user, change->role);
    bool adds = change->kind == AUTH_ADD_ROLE;
    struct auth_origin origins[AUTH_ROLES_MAX];
    struct str roles[AUTH_ROLES_MAX];
    int32_t count = 0;

    if (!adds && found < 0) {
        return ERR_NONE;
    }
    if (adds && found >= 0 && found < user.roles_count &&
        !auth_origin_is_news(&user.role_origins[found], &change->origin)) {
        return ERR_NONE;
    }
    if (found < 0 && user.roles_count >= AUTH_ROLES_MAX) {
        return why_set(step->why, ERR_POLICY_VIOLATION,
                       "user \"%.*s\" can have at most %d roles",
                       STR_ARG(user.name), AUTH_ROLES_MAX);
    }
    for (int32_t i = 0; i <= user.roles_count; i++) {
        if (adds && (i == user.roles_count ||
                     str_cmp(user.roles[i], change->role) >= 0)) {
            roles[count] = change->role;
            origins[count++] = change->origin;
            adds = false;
        }
        if (i < user.roles_count && i != found) {
            roles[count] = user.roles[i];
            origins[count++] = user.role_origins[i];
        }
    }
    user.roles = roles;
    user.role_origins = origins;
    user.roles_count = count;
    return auth_step_put(step, AUTH_USERS, &user);
}

static enum err auth_add_acl(struct auth_step *step)
{
    struct acl added = step->change->acl;
    const struct acl *stored = auth_find_acl(step->draft, &added);

    added.origin = step->change->origin;
    return stored != NULL &&
                   !auth_origin_is_news(&stored->origin, &added.origin)
               ? ERR_NONE
               : auth_step_put(step, AUTH_ACLS, &added);
}

static enum err auth_set_quota(struct auth_step *step)
{
    struct auth_quota quota = step->change->quota;
    const struct auth_quota *stored =
        auth_find(step->draft, AUTH_QUOTAS, &quota);
    struct auth_quota old = stored != NULL ? *stored : (struct auth_quota){0};

    quota.origin = step->change->origin;
    quota.produce =
        quota.produce == AUTH_RATE_KEEP ? old.produce : quota.produce;
    quota.consume =
        quota.consume == AUTH_RATE_KEEP ? old.consume : quota.consume;
    if (!step->change->sets_percentage) {
        quota.request_percentage = old.request_percentage;
    }
    if (!auth_quota_has_rates(&quota)) {
        if (quota.request_percentage <= 0) {
            return auth_step_remove(step, AUTH_QUOTAS, &quota);
        }
        quota.origin.is_declared = false;
        quota.origin.by.file = STR_NULL;
        quota.origin.by.line = 0;
    }
    if (quota.produce == old.produce && quota.consume == old.consume &&
        !auth_origin_is_news(&old.origin, &quota.origin)) {
        if (!islessgreater(quota.request_percentage, old.request_percentage)) {
            return ERR_NONE;
        }
        if (old.origin.is_declared) { /* the file still owns the rates */
            quota.origin = old.origin;
        }
    }
    return auth_step_put(step, AUTH_QUOTAS, &quota);
}

static enum err auth_apply_ca(struct auth_step *step)
{
    step->effect.has_changed =
        step->change->kind == AUTH_SET_CA
            ? str_is_null(step->draft->ca_certificate)
            : !str_eq(step->draft->ca_certificate, step->change->certificate);
    if (step->effect.has_changed) {
        auth_set_ca(step->draft, step->change->certificate,
                    step->change->secret);
    }
    return ERR_NONE;
}

static enum err auth_forget_sealed(struct auth_step *step)
{
    struct auth *draft = step->draft;

    for (int32_t i = 0; i < auth_count(draft, AUTH_USERS); i++) {
        struct auth_user user = *auth_user_at(draft, i);

        memset(user.passwords, 0, sizeof(user.passwords));
        auth_put(draft, AUTH_USERS, &user);
    }
    auth_set_ca(draft, STR_NULL, STR_NULL);
    step->effect.has_changed = draft->seal_id != 0;
    draft->seal_id = 0;
    return ERR_NONE;
}

static enum err auth_dispatch(struct auth_step *step)
{
    const struct auth_change *change = step->change;

    switch (change->kind) {
    case AUTH_SET_MODE:
        return auth_apply_mode(step);
    case AUTH_ADD_SUPERUSER:
        return auth_add_superuser(step);
    case AUTH_REMOVE_SUPERUSER:
        return auth_step_remove(
            step, AUTH_SUPERUSERS,
            &(struct auth_superuser){.principal = change->name});
    case AUTH_ADD_USER:
        return auth_add_user(step);
    case AUTH_REMOVE_USER:
        return auth_step_remove(step, AUTH_USERS,
                                &(struct auth_user){.name = change->name});
    case AUTH_SET_PASSWORD:
        return auth_set_password(step);
    case AUTH_REMOVE_PASSWORD:
        return auth_remove_password(step);
    case AUTH_ADD_ROLE:
    case AUTH_REMOVE_ROLE:
        return auth_change_role(step);
    case AUTH_ADD_ACL:
        return auth_add_acl(step);
    case AUTH_REMOVE_ACL:
        return auth_step_remove(step, AUTH_ACLS, &change->acl);
    case AUTH_SET_QUOTA:
        return auth_set_quota(step);
    case AUTH_SET_CA:
    case AUTH_REPLACE_CA:
        return auth_apply_ca(step);
    case AUTH_FORGET_SEALED:
        break;
    }
    return auth_forget_sealed(step);
}

enum err auth_apply(struct auth *draft, const struct auth_change *change,
                    struct auth_effect *out, struct why *why)
{
    struct auth_step step = {.draft = draft, .change = change, .why = why};
    enum err err = auth_change_check(change, why);

    err = err ? err : auth_test_condition(&step);
    if (err == ERR_NONE && (change->condition != AUTH_IF_ABSENT ||
                            !auth_has_subject(draft, change))) {
        err = auth_dispatch(&step);
    }
    if (out != NULL) {
        *out = step.effect;
    } else {
        sorted_list_item_unref(step.effect.before);
        sorted_list_item_unref(step.effect.after);
    }
    return err;
}
