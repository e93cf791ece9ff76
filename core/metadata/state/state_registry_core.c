/* state_registry_core.c - applies a change of the schema registry. */
#include "metadata/model/feature_core.h"
#include "metadata/state/state_private.h"

static void state_schema_rows(struct rows *rows,
                              const struct command_change_registry_schema *row)
{
    struct str type = str_of(registry_type_name((enum registry_type)row->type));
    bool is_removed = str_is_null(row->text);

    rows_add(rows, ROW_SCHEMA_ID_PUT);
    rows_i64(rows, row->id);
    rows_text(rows, type);
    rows_text(rows, row->fingerprint);
    rows_text(rows, row->references);
    rows_blob(rows, row->form);
    rows_add(rows, is_removed ? ROW_SCHEMA_DELETE : ROW_SCHEMA_PUT);
    rows_i64(rows, row->id);
    if (!is_removed) {
        rows_text(rows, type);
        rows_text(rows, row->text);
    }
}

static void state_version_row(struct rows *rows,
                              const struct command_change_registry_version *row)
{
    rows_add(rows, row->is_removed ? ROW_VERSION_DELETE : ROW_VERSION_PUT);
    rows_text(rows, row->subject);
    rows_i64(rows, row->number);
    if (!row->is_removed) {
        rows_i64(rows, row->schema_id);
        rows_i64(rows, row->is_deleted);
    }
}

static void state_subject_row(struct rows *rows,
                              const struct command_change_registry_subject *row)
{
    rows_add(rows, row->is_removed ? ROW_SUBJECT_DELETE : ROW_SUBJECT_PUT);
    rows_text(rows, row->name);
    if (!row->is_removed) {
        rows_text(rows, row->compatibility);
        rows_text(rows, row->mode);
    }
    if (row->normalize.len > 0) {
        rows_add(rows, ROW_SUBJECT_NORMALIZE);
        rows_text(rows, row->name);
        rows_text(rows, row->normalize);
    }
}

enum err state_change_registry(struct state_step *step,
                               const struct command_change_registry *c)
{
    const struct registry *after;
    enum err err = ERR_NONE;

    for (int32_t i = 0; i < c->subjects_count; i++) {
        if (c->subjects[i].normalize.len > 0) {
            err = feature_require(step->state->schema_version,
                                  STATE_SCHEMA_OF_NORMALIZE, &step->result->why,
                                  "normalize needs");
        }
    }
    if (!err && c->conflicts_count > 0) {
        err = feature_require(step->state->schema_version,
                              STATE_SCHEMA_OF_STANDBYS, &step->result->why,
                              "copied schemas need");
    }
    err = err ? err
              : registry_change(step->state->registry, c, &after,
                                &step->result->why);
    if (err) {
        return err;
    }
    registry_unref(step->state->registry);
    step->state->registry = after;
    rows_add(step->rows, ROW_REGISTRY_PUT);
    rows_i64(step->rows, after->revision);
    rows_i64(step->rows, after->last_id);
    for (int32_t i = 0; i < c->schemas_count; i++) {
        state_schema_rows(step->rows, &c->schemas[i]);
    }
    for (int32_t i = 0; i < c->versions_count; i++) {
        state_version_row(step->rows, &c->versions[i]);
    }
    for (int32_t i = 0; i < c->subjects_count; i++) {
        state_subject_row(step->rows, &c->subjects[i]);
    }
    for (int32_t i = 0; i < c->conflicts_count; i++) {
        rows_add(step->rows, ROW_SCHEMA_CONFLICT_PUT);
        rows_i64(step->rows, c->conflicts[i].id);
        rows_text(step->rows, c->conflicts[i].mirror);
    }
    return ERR_NONE;
}

enum err state_skip_schema_ids(struct state_step *step)
{
    const struct registry *registry = step->state->registry;
    int32_t last_id = registry_last_id(registry);
    const struct command_change_registry skip = {
        .revision = registry_revision(registry),
        .last_id = MIN(last_id, INT32_MAX - STATE_SCHEMA_ID_GAP) +
                   STATE_SCHEMA_ID_GAP};

    return state_change_registry(step, &skip);
}
