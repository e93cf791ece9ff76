/* state_security_core.c - applies the changes of security, and notes their
 * rows.
 *
 * A command works on a draft of state->auth. Its rows are written only when all
 * of its changes were accepted. A changed item's rows are deleted and inserted.
 */
#include "metadata/model/auth_change_core.h"
#include "metadata/model/seal_key.h"
#include "metadata/state/state_private.h"

static void security_origin_cells(const struct auth_origin *origin,
                                  struct rows *rows)
{
    rows_i64(rows, origin->is_declared);
    rows_i64(rows, origin->at_ms);
    author_cells(&origin->by, rows);
}

/* 0 becomes NULL. */
static void security_number_cell(int64_t number, struct rows *rows)
{
    if (number != 0) {
        rows_i64(rows, number);
    } else {
        rows_null(rows);
    }
}

static void security_name_row(enum row_kind kind, struct str name,
                              struct rows *rows)
{
    rows_add(rows, kind);
    rows_text(rows, name);
}

static void security_superuser_rows(const struct auth_superuser *before,
                                    const struct auth_superuser *after,
                                    struct rows *rows)
{
    if (before != NULL) {
        security_name_row(ROW_SUPERUSER_DELETE, before->principal, rows);
    }
    if (after != NULL) {
        security_name_row(ROW_SUPERUSER_PUT, after->principal, rows);
        security_origin_cells(&after->origin, rows);
    }
}

static void security_password_row(const struct auth_user *user,
                                  enum auth_mechanism mechanism,
                                  struct rows *rows)
{
    const struct auth_password *password = auth_find_password(user, mechanism);

    if (password == NULL) {
        return;
    }
    security_name_row(ROW_PASSWORD_PUT, user->name, rows);
    rows_text(rows, str_of(auth_mechanism_name(mechanism)));
    rows_i64(rows, password->iterations);
    rows_blob(rows, password->salt);
    rows_blob(rows, password->sealed);
    rows_i64(rows, password->id);
    rows_blob(rows, password->old_sealed);
    security_number_cell(password->old_id, rows);
    security_number_cell(password->old_end_ms, rows);
    security_origin_cells(&password->origin, rows);
}

static void security_user_rows(const struct auth_user *before,
                               const struct auth_user *after, struct rows *rows)
{
    if (before != NULL) {
        security_name_row(ROW_USER_DELETE, before->name, rows);
        security_name_row(ROW_ROLES_DELETE, before->name, rows);
        security_name_row(ROW_PASSWORDS_DELETE, before->name, rows);
    }
    if (after == NULL) {
        return;
    }
    for (int32_t i = 0; i < after->roles_count; i++) {
        security_name_row(ROW_ROLE_PUT, after->name, rows);
        rows_text(rows, after->roles[i]);
        security_origin_cells(&after->role_origins[i], rows);
    }
    security_password_row(after, AUTH_SCRAM_SHA_256, rows);
    security_password_row(after, AUTH_SCRAM_SHA_512, rows);
    security_name_row(ROW_USER_PUT, after->name, rows);
    security_origin_cells(&after->origin, rows);
}

static void security_acl_key(enum row_kind kind, const struct acl *acl,
                             struct rows *rows)
{
    security_name_row(kind, str_of(acl_resource_name(acl->resource)), rows);
    rows_text(rows, str_of(acl_pattern_name(acl->pattern)));
    rows_text(rows, acl->name);
    rows_text(rows, acl->principal);
    rows_text(rows, acl->host);
    rows_text(rows, str_of(acl_operation_name(acl->operation)));
    rows_text(rows, str_of(acl_permission_name(acl->permission)));
}

static void security_acl_rows(const struct acl *before, const struct acl *after,
                              struct rows *rows)
{
    if (before != NULL) {
        security_acl_key(ROW_ACL_DELETE, before, rows);
    }
    if (after != NULL) {
        security_acl_key(ROW_ACL_PUT, after, rows);
        security_origin_cells(&after->origin, rows);
    }
}

static void security_quota_rows(const struct auth_quota *before,
                                const struct auth_quota *after,
                                struct rows *rows)
{
    if (before != NULL) {
        security_name_row(ROW_QUOTA_DELETE, before->user, rows);
        rows_text(rows, before->client_id);
    }
    if (after != NULL) {
        security_name_row(ROW_QUOTA_PUT, after->user, rows);
        rows_text(rows, after->client_id);
        security_number_cell(after->produce, rows);
        security_number_cell(after->consume, rows);
        security_origin_cells(&after->origin, rows);
    }
    if (after != NULL && after->request_percentage > 0) {
        rows_add(rows, ROW_QUOTA_PERCENTAGE);
        rows_real(rows, after->request_percentage);
        rows_text(rows, after->user);
        rows_text(rows, after->client_id);
    }
}

static void security_effect_rows(const struct auth_effect *effect,
                                 struct rows *rows)
{
    switch (effect->list) {
    case AUTH_SUPERUSERS:
        security_superuser_rows(effect->before, effect->after, rows);
        break;
    case AUTH_USERS:
        security_user_rows(effect->before, effect->after, rows);
        break;
    case AUTH_ACLS:
        security_acl_rows(effect->before, effect->after, rows);
        break;
    default:
        security_quota_rows(effect->before, effect->after, rows);
    }
}

/* Makes the draft the state's, and takes over its reference. */
static void security_commit(struct state_step *step, const struct auth *auth)
{
    struct rows *rows = step->rows;
    int64_t was_set = 0;

    for (int i = 0; i < AUTH_LISTS; i++) {
        was_set |= (int64_t)auth->was_set[i] << i;
    }
    security_name_row(ROW_SECURITY_PUT,
                      auth->mode == AUTH_MODE_UNSET
                          ? STR_NULL
                          : str_of(auth_mode_name(auth->mode)),
                      rows);
    rows_i64(rows, auth->version);
    rows_i64(rows, was_set);
    rows_text(rows, auth->ca_certificate);
    rows_blob(rows, auth->ca_sealed_key);
    rows_i64(rows, auth->seal_id);
    security_origin_cells(&auth->mode_origin, rows);
    auth_unref(step->state->auth);
    step->state->auth = auth;
    step->result->auth_changed = true;
}

static struct auth_change
security_read_change(const struct command_change_security_change *c,
                     int64_t at_ms)
{
    struct auth_change change = {
        .kind = (enum auth_change_kind)c->kind,
        .condition = (enum auth_condition)c->condition,
        .origin = {.at_ms = at_ms, .is_declared = c->is_declared},
        .mode = (enum auth_mode)c->mode,
        .name = c->name,
        .role = c->role,
        .acl = {.resource = (enum acl_resource)c->acl.resource,
                .pattern = (enum acl_pattern)c->acl.pattern,
                .name = c->acl.name,
                .principal = c->acl.principal,
                .host = c->acl.host,
                .operation = (enum acl_operation)c->acl.operation,
                .permission = (enum acl_permission)c->acl.permission},
        .quota = {.user = c->quota.user,
                  .client_id = c->quota.client_id,
                  .produce = c->quota.produce,
                  .consume = c->quota.consume,
                  .request_percentage = c->quota.request_percentage},
        .sets_percentage = c->sets_percentage,
        .password = {.mechanism = (enum auth_mechanism)c->password.mechanism,
                     .iterations = c->password.iterations,
                     .salt = c->password.salt,
                     .old_end_ms = c->password.old_end_ms},
        .certificate = c->certificate,
        .secret = c->sealed};

    AUTHOR_COPY(&change.origin.by, &c->by);
    change.origin.by.line = MAX(c->by.line, 0);
    return change;
}

/* Notes the rows of accepted changes, and which changes had no effect. */
static void security_note_effects(struct state_step *step,
                                  const struct command_change_security *c,
                                  const struct auth *draft,
                                  const struct auth_effect *effects)
{
    struct state_result *result = step->result;
    struct state_refusal *idle =
        arena_array(&result->arena, (size_t)c->changes_count, sizeof(*idle));
    bool has_forgotten = false;

    result->refusals = idle;
    for (int32_t i = 0; i < c->changes_count; i++) {
        if (!effects[i].has_changed) {
            idle[result->refusals_count++] =
                (struct state_refusal){(uint32_t)i, ERR_EXISTS};
        }
        security_effect_rows(&effects[i], step->rows);
        has_forgotten |=
            effects[i].has_changed && c->changes[i].kind == AUTH_FORGET_SEALED;
    }
    for (int32_t i = 0; has_forgotten && i < auth_count(draft, AUTH_USERS);
         i++) {
        security_user_rows(auth_user_at(draft, i), auth_user_at(draft, i),
                           step->rows);
    }
}

enum err state_change_security(struct state_step *step,
                               const struct command_change_security *c)
{
    struct state_result *result = step->result;
    struct auth *draft = auth_draft(step->state->auth, (int64_t)result->index);
    struct auth_effect *effects = arena_array(
        &step->state->arena, (size_t)c->changes_count, sizeof(*effects));
    enum err err = ERR_NONE;

    for (int32_t i = 0; i < c->changes_count && err == ERR_NONE; i++) {
        struct auth_change change =
            security_read_change(&c->changes[i], c->at_ms);

        err = change.secret.len > 0 &&
                      (c->seal_id != draft->seal_id || c->seal_id == 0)
                  ? why_set(&result->why, ERR_BUSY,
                            "the cluster's sealing key has changed meanwhile: "
                            "try again")
                  : auth_apply(draft, &change, &effects[i], &result->why);
    }
    if (err == ERR_NONE) {
        security_note_effects(step, c, draft, effects);
    }
    if (err == ERR_NONE &&
        result->refusals_count < (uint32_t)c->changes_count) {
        security_commit(step, draft);
    } else {
        auth_unref(draft);
    }
    for (int32_t i = 0; i < c->changes_count; i++) {
        sorted_list_item_unref(effects[i].before);
        sorted_list_item_unref(effects[i].after);
    }
    return err;
}

enum err state_create_seal_key(struct state_step *step,
                               const struct command_create_seal_key *c)
{
    struct state_result *result = step->result;
    struct auth *draft;

    if (step->state->auth->seal_id != 0) {
        return why_set(&result->why, ERR_EXISTS,
                       "the cluster has a sealing key");
    }
    if (c->seal_id == 0 || c->key.len != SEAL_KEY_BYTES) {
        return why_set(&result->why, ERR_INVALID_REQUEST,
                       "a sealing key has an id and %d bytes", SEAL_KEY_BYTES);
    }
    draft = auth_draft(step->state->auth, (int64_t)result->index);
    draft->seal_id = c->seal_id;
    result->seal_key = arena_str(&result->arena, c->key);
    security_commit(step, draft);
    return ERR_NONE;
}
