/* db_load_registry.c - reads the tables of the schema registry into
 * state->registry. */
#include "metadata/db/db_private.h"

/* No other thread sees the state yet, so its registry is still a draft. */
static struct registry *db_registry(const struct db_loader *loader)
{
    if (loader->state->registry == NULL) {
        loader->state->registry = registry_draft(NULL);
    }
    return (struct registry *)loader->state->registry;
}

enum err db_load_registry(struct db_loader *loader, sqlite3_stmt *row)
{
    struct registry *draft = db_registry(loader);

    draft->revision = sqlite3_column_int64(row, 0);
    draft->last_id = sqlite3_column_int(row, 1);
    return ERR_NONE;
}

enum err db_load_schema(struct db_loader *loader, sqlite3_stmt *row)
{
    struct registry_schema schema = {.id = sqlite3_column_int(row, 0),
                                     .fingerprint = db_text(row, 2),
                                     .text = db_text(row, 3),
                                     .references = db_text(row, 4)};

    if (!registry_type_of(db_text(row, 1), &schema.type)) {
        return db_damaged(loader, "schema_ids", db_text(row, 0));
    }
    if (sqlite3_column_type(row, 5) != SQLITE_NULL) {
        schema.form = db_blob(row, 5);
    }
    registry_put_schema(db_registry(loader), &schema);
    return ERR_NONE;
}

enum err db_load_schema_version(struct db_loader *loader, sqlite3_stmt *row)
{
    const struct registry_version version = {
        db_text(row, 0), sqlite3_column_int(row, 1), sqlite3_column_int(row, 2),
        sqlite3_column_int(row, 3) != 0};

    registry_put_version(db_registry(loader), &version);
    return ERR_NONE;
}

enum err db_load_schema_conflict(struct db_loader *loader, sqlite3_stmt *row)
{
    registry_put_conflict(
        db_registry(loader),
        &(struct registry_conflict){db_text(row, 1),
                                    .id = sqlite3_column_int(row, 0)});
    return ERR_NONE;
}

enum err db_load_subject(struct db_loader *loader, sqlite3_stmt *row)
{
    const struct registry_subject subject = {db_text(row, 0), db_text(row, 1),
                                             db_text(row, 2), db_text(row, 3)};

    registry_put_subject(db_registry(loader), &subject);
    return ERR_NONE;
}
