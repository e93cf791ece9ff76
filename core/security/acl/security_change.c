/* security_change.c - one controller_change; or two, if the first has to create
 * the sealing key. Of brokers that race to create it, one wins, and all seal
 * with the winner's key. */
#include "security/acl/security_change.h"

#include "security/audit/change_audit.h"
#include "metadata/model/author_core.h"
#include "security/acl/seal.h"

static bool security_change_has_secret(const struct auth_change *change)
{
    return change->kind == AUTH_SET_PASSWORD || change->kind == AUTH_SET_CA ||
           change->kind == AUTH_REPLACE_CA;
}

static struct command_change_security_change
security_change_encode(const struct auth_change *c)
{
    struct command_change_security_change out = {
        .kind = (int8_t)c->kind,
        .condition = (int8_t)c->condition,
        .mode = (int8_t)c->mode,
        .name = c->name,
        .role = c->role,
        .acl = {.resource = (int8_t)c->acl.resource,
                .pattern = (int8_t)c->acl.pattern,
                .name = c->acl.name,
                .principal = c->acl.principal,
                .host = c->acl.host,
                .operation = (int8_t)c->acl.operation,
                .permission = (int8_t)c->acl.permission},
        .quota = {.user = c->quota.user,
                  .client_id = c->quota.client_id,
                  .produce = c->quota.produce,
                  .consume = c->quota.consume,
                  .request_percentage = c->quota.request_percentage},
        .sets_percentage = c->sets_percentage,
        .password = {.mechanism = (int8_t)c->password.mechanism,
                     .iterations = c->password.iterations,
                     .salt = c->password.salt,
                     .old_end_ms = c->password.old_end_ms},
        .certificate = c->certificate,
        .sealed = security_change_has_secret(c) ? c->secret : STR_NULL,
        .is_declared = c->origin.is_declared};

    AUTHOR_COPY(&out.by, &c->origin.by);
    return out;
}

/* Tries the batch on a draft, so that a refused one never reaches the log. */
static enum err security_change_try(const struct security_change *change,
                                    const struct auth *auth, struct why *why)
{
    struct auth *draft = auth_draft(auth, auth->version + 1);
    enum err err = ERR_NONE;

    for (int32_t i = 0; i < change->changes_count && err == ERR_NONE; i++) {
        const struct auth_change *item = &change->changes[i];

        err = item->kind == AUTH_FORGET_SEALED &&
                      controller_image(change->controller)->seal.id ==
                          auth->seal_id
                  ? why_set(why, ERR_INVALID_REQUEST,
                            "this broker has not lost " SEAL_KEY_FILE
                            ", so nothing was dropped")
                  : auth_apply(draft, item, NULL, why);
    }
    auth_unref(draft);
    return err;
}

static bool security_change_needs_key(const struct security_change *change)
{
    for (int32_t i = 0; i < change->changes_count; i++) {
        if (security_change_has_secret(&change->changes[i])) {
            return true;
        }
    }
    return false;
}

static void security_change_make_key(struct controller_change *inner,
                                     struct env *env)
{
    void *bytes = arena_raw(&inner->arena, SEAL_KEY_BYTES);
    struct str key = str_sub(bytes, SEAL_KEY_BYTES);

    env_random(env, bytes, SEAL_KEY_BYTES);
    inner->command = (struct command){
        .type = COMMAND_CREATE_SEAL_KEY,
        .create_seal_key = {.seal_id = seal_key_of(key).id, .key = key}};
}

static enum err security_change_make_command(struct security_change *change,
                                             struct env *env, struct why *why)
{
    const struct seal_key *key = &controller_image(change->controller)->seal;
    struct controller_change *inner = &change->change;
    struct command_change_security_change *items = arena_array(
        &inner->arena, (size_t)change->changes_count, sizeof(*items));
    enum err err = ERR_NONE;

    for (int32_t i = 0; i < change->changes_count && err == ERR_NONE; i++) {
        struct auth_change item = change->changes[i];

        if (security_change_has_secret(&item)) {
            err = seal_change(key, &item, &inner->arena, why);
        }
        items[i] = security_change_encode(&item);
    }
    inner->command = (struct command){
        .type = COMMAND_CHANGE_SECURITY,
        .change_security = {.changes = items,
                            .changes_count = change->changes_count,
                            .seal_id = key->id,
                            .at_ms = env_wall_ms(env)}};
    return err;
}

static enum err security_change_prepare(struct controller_change *inner,
                                        const struct state *state,
                                        struct why *why)
{
    struct security_change *change =
        container_of(inner, struct security_change, change);
    struct env *env = loop_env(controller_loop(change->controller));
    enum err err = ERR_NONE;

    if (!change->is_prepared && change->prepare != NULL) {
        err = change->prepare(change, state->auth, why);
    }
    change->is_prepared = true;
    err = err ? err : security_change_try(change, state->auth, why);
    if (err != ERR_NONE || change->changes_count == 0) {
        inner->check_only = true;
        return err;
    }
    if (state->auth->seal_id == 0 && !change->has_made_key &&
        security_change_needs_key(change)) {
        security_change_make_key(inner, env);
        return ERR_NONE;
    }
    return security_change_make_command(change, env, why);
}

static void security_change_audit_one(struct audit *audit,
                                      const struct auth_change *c)
{
    bool is_acl = c->kind == AUTH_ADD_ACL || c->kind == AUTH_REMOVE_ACL;
    bool is_user = c->kind >= AUTH_ADD_USER && c->kind <= AUTH_REMOVE_ROLE;
    struct arena arena = {0};

    change_audit_record(audit, &c->origin.by, AUDIT_SECURITY_REQUEST, ACL_ALTER,
                        is_acl    ? c->acl.resource
                        : is_user ? ACL_USER
                                  : ACL_CLUSTER,
                        is_acl    ? acl_name_text(&c->acl, &arena)
                        : is_user ? c->name
                                  : STR_LIT(ACL_CLUSTER_NAME),
                        auth_change_text(c, &arena));
    arena_reset(&arena);
}

/* Records the changes that had an effect. A cluster without security gets no
 * audit log for the default of its mode. */
static void security_change_audit(const struct security_change *change)
{
    const struct controller_change *inner = &change->change;
    uint32_t idle = 0;

    for (int32_t i = 0; i < change->changes_count; i++) {
        const struct auth_change *c = &change->changes[i];

        if (idle < inner->refusals_count &&
            inner->refusals[idle].entry == (uint32_t)i) {
            idle++;
        } else if (c->kind != AUTH_SET_MODE || c->mode != AUTH_MODE_OFF ||
                   c->origin.is_declared) {
            security_change_audit_one(controller_audit(change->controller), c);
        }
    }
}

static void security_change_propose(struct security_change *change);

static void security_change_done(struct controller_change *inner)
{
    struct security_change *change =
        container_of(inner, struct security_change, change);

    if (inner->command.type == COMMAND_CREATE_SEAL_KEY && !inner->check_only &&
        (inner->err == ERR_NONE || inner->err == ERR_EXISTS)) {
        change->has_made_key = true;
        controller_change_end(inner);
        security_change_propose(change);
        return;
    }
    change->err = inner->err;
    change->why = inner->why;
    if (inner->err == ERR_TOO_LARGE) {
        why_set(&change->why, inner->err,
                "%d changes do not fit into %d MiB: make them in several parts",
                change->changes_count, CONTROLLER_COMMAND_BYTES >> 20);
    }
    if (inner->err == ERR_NONE && !inner->check_only) {
        change->changed_count =
            change->changes_count - (int32_t)inner->refusals_count;
        security_change_audit(change);
    }
    controller_change_end(inner);
    change->done(change);
}

static void security_change_propose(struct security_change *change)
{
    change->change =
        (struct controller_change){.controller = change->controller,
                                   .prepare = security_change_prepare,
                                   .check_only = change->check_only,
                                   .done = security_change_done};
    controller_change(&change->change);
}

void security_change_start(struct security_change *change)
{
    change->is_prepared = false;
    change->has_made_key = false;
    change->changed_count = 0;
    security_change_propose(change);
}

void security_change_end(struct security_change *change)
{
    arena_reset(&change->arena);
}
