/* backup_registry.c - a run copies meta.db before the records, so these may use
 * later schemas. This file gives the copy the registry of the run's end. */
#include "tools/backup/backup_private.h"

#include "base/array.h"
#include "base/must.h"
#include "metadata/db/db.h"
#include "metadata/db/db_copy.h"
#include "tools/backup/reread.h"
#include "tools/backup/tree.h"

/* Adds the rows that store or remove all versions and subjects. */
static void backup_list_subjects(const struct registry *from, bool is_removed,
                                 struct arena *arena,
                                 struct command_change_registry *c)
{
    const struct registry_version *v;
    const struct registry_subject *s;

    for (int32_t i = 0; (v = registry_at(from, REGISTRY_VERSIONS, i)); i++) {
        *ARRAY_PUSH_LEAN(arena, c->versions, c->versions_count) =
            (struct command_change_registry_version){.subject = v->subject,
                                                     .number = v->version,
                                                     .schema_id = v->schema_id,
                                                     .is_deleted =
                                                         v->is_deleted,
                                                     .is_removed = is_removed};
    }
    for (int32_t i = 0; (s = registry_at(from, REGISTRY_SUBJECTS, i)); i++) {
        *ARRAY_PUSH_LEAN(arena, c->subjects, c->subjects_count) =
            (struct command_change_registry_subject){.name = s->name,
                                                     .compatibility =
                                                         s->compatibility,
                                                     .mode = s->mode,
                                                     .normalize = s->normalize,
                                                     .is_removed = is_removed};
    }
}

/* The command that turns one registry into a later one. */
static struct command backup_replacement(const struct registry *earlier,
                                         const struct registry *later,
                                         struct arena *arena)
{
    struct command_change_registry c = {.revision = registry_revision(earlier),
                                        .last_id = later->last_id};
    const struct registry_schema *s;

    for (int32_t i = 0; (s = registry_at(later, REGISTRY_SCHEMAS, i)); i++) {
        *ARRAY_PUSH_LEAN(arena, c.schemas, c.schemas_count) =
            (struct command_change_registry_schema){.id = s->id,
                                                    .type = (int8_t)s->type,
                                                    .fingerprint =
                                                        s->fingerprint,
                                                    .text = s->text,
                                                    .references = s->references,
                                                    .form = s->form};
    }
    backup_list_subjects(earlier, true, arena, &c);
    backup_list_subjects(later, false, arena, &c);
    return (struct command){.type = COMMAND_CHANGE_REGISTRY,
                            .change_registry = c};
}

/* path: the file of the state. */
static enum err backup_write_registry(const char *path, struct state *state,
                                      const struct registry *later,
                                      struct why *why)
{
    struct arena arena = {0};
    struct command command = backup_replacement(state->registry, later, &arena);
    struct state_entry entry = {.index = state->index + 1, .term = state->term};
    struct state_result result = {0};
    struct rows rows = {0};
    enum err err =
        command_encode(&command, state->schema_version, &arena, &entry.command);

    must(err == ERR_NONE); /* each text has been in a command before */
    err = state_apply(state, &entry, &rows, &result, why);
    if (!err && result.err) {
        err = result.err;
        *why = result.why;
    }
    state_store_digest(state, &rows);
    err = err ? err : db_write_file(path, &rows, state, why);
    rows_fini(&rows);
    state_result_fini(&result);
    arena_reset(&arena);
    return err;
}

/* A written file is in WAL mode, which read-only volumes do not support. So the
 * change goes to a draft, and the backup gets a copy of that. */
enum err backup_update_registry(struct backup *b, struct why *why)
{
    const struct registry *later = b->origin.state.registry;
    char staged[NAMES_PATH_BYTES];
    char folder[NAMES_PATH_BYTES];
    char draft[NAMES_PATH_BYTES];
    struct state state;
    enum err err;

    if (!b->origin.has_state ||
        registry_revision(later) <= b->registry_revision) {
        return ERR_NONE;
    }
    store_meta_path(&b->store, MANIFEST_STAGED, staged);
    names_join(folder, b->store.folder, "new/draft");
    names_join(draft, folder, STORE_META);
    err = db_read_state(staged, &state, why);
    if (err) {
        return err;
    }
    if (state.schema_version < REGISTRY_LEVEL) {
        err = why_set(why, ERR_UNSUPPORTED,
                      "the feature level rose during the backup: run it again");
    }
    err = err ? err : tree_remove(folder, why); /* of a killed run */
    err = err ? err : disk_make_folder(disk_real(), folder, why);
    err = err ? err : disk_rename(disk_real(), staged, draft, why);
    err = err ? err : backup_write_registry(draft, &state, later, why);
    state_fini(&state);
    err = err ? err : db_copy_file(disk_real(), draft, staged, why);
    return err ? err
               : reread_sum(staged, &b->run.meta_bytes, &b->run.meta_crc, why);
}
