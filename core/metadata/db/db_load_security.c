/* db_load_security.c - reads the tables of security into state->auth.
 *
 * The digest then shows any row that was changed, added or deleted. */
#include "metadata/db/db_private.h"

/* Nobody else has a reference while the state is loaded. */
static struct auth *db_auth(const struct db_loader *loader)
{
    return (struct auth *)(uintptr_t)loader->state->auth;
}

static struct str db_keep(struct db_loader *loader, sqlite3_stmt *row,
                          int column)
{
    return sqlite3_column_type(row, column) == SQLITE_NULL
               ? STR_NULL
               : arena_str(&loader->arena, db_blob(row, column));
}

/* at: the first of its seven columns. */
static struct auth_origin db_origin_at(struct db_loader *loader,
                                       sqlite3_stmt *row, int at)
{
    return (struct auth_origin){
        .is_declared = sqlite3_column_int(row, at) != 0,
        .at_ms = sqlite3_column_int64(row, at + 1),
        .by = {.principal = db_keep(loader, row, at + 2),
               .client_id = db_keep(loader, row, at + 3),
               .address = db_keep(loader, row, at + 4),
               .file = db_keep(loader, row, at + 5),
               .line = sqlite3_column_int(row, at + 6)}};
}

/* Most tables end with their origin. */
static struct auth_origin db_origin(struct db_loader *loader, sqlite3_stmt *row)
{
    return db_origin_at(loader, row, sqlite3_column_count(row) - 7);
}

/* Without the row of `security`, the digest would not cover the item. */
static enum err db_put_item(struct db_loader *loader, enum auth_list list,
                            const void *item)
{
    if (db_auth(loader)->version == 0) {
        return db_damaged(loader, "security", STR_LIT("1"));
    }
    auth_put(db_auth(loader), list, item);
    arena_reset(&loader->arena);
    return ERR_NONE;
}

enum err db_load_security(struct db_loader *loader, sqlite3_stmt *row)
{
    struct auth *auth = db_auth(loader);
    struct auth_origin origin = db_origin(loader, row);

    auth_set_mode(auth, auth_mode_of(db_text(row, 1)), &origin);
    auth->version = sqlite3_column_int64(row, 2);
    for (int i = 0; i < AUTH_LISTS; i++) {
        auth->was_set[i] = (sqlite3_column_int(row, 3) & 1 << i) != 0;
    }
    auth_set_ca(auth, db_keep(loader, row, 4), db_keep(loader, row, 5));
    auth->seal_id = sqlite3_column_int64(row, 6);
    return auth->version > 0 ? ERR_NONE
                             : db_damaged(loader, "security", STR_LIT("1"));
}

enum err db_load_superuser(struct db_loader *loader, sqlite3_stmt *row)
{
    struct auth_superuser superuser = {db_text(row, 0), db_origin(loader, row)};

    return db_put_item(loader, AUTH_SUPERUSERS, &superuser);
}

static void db_ask_for(sqlite3_stmt *statement, struct str name)
{
    sqlite3_reset(statement);
    sqlite3_bind_text64(statement, 1, name.ptr, name.len, SQLITE_STATIC,
                        SQLITE_UTF8);
}

/* Gives the last result of sqlite3_step(). */
static int db_load_passwords(struct db_loader *loader, struct auth_user *user)
{
    sqlite3_stmt *row = loader->more_children;
    int rc;

    db_ask_for(row, user->name);
    while ((rc = sqlite3_step(row)) == SQLITE_ROW) {
        bool is_second = str_eq(
            db_text(row, 1), str_of(auth_mechanism_name(AUTH_SCRAM_SHA_512)));

        user->passwords[is_second] =
            (struct auth_password){.iterations = sqlite3_column_int(row, 2),
                                   .salt = db_keep(loader, row, 3),
                                   .sealed = db_keep(loader, row, 4),
                                   .id = sqlite3_column_int64(row, 5),
                                   .old_sealed = db_keep(loader, row, 6),
                                   .old_id = sqlite3_column_int64(row, 7),
                                   .old_end_ms = sqlite3_column_int64(row, 8),
                                   .origin = db_origin(loader, row)};
    }
    return rc;
}

enum err db_load_user(struct db_loader *loader, sqlite3_stmt *row)
{
    struct auth_origin origins[AUTH_ROLES_MAX];
    struct str roles[AUTH_ROLES_MAX];
    struct auth_user user = {.name = db_text(row, 0),
                             .roles = roles,
                             .role_origins = origins,
                             .origin = db_origin(loader, row)};
    int rc;

    db_ask_for(loader->children, user.name);
    while ((rc = sqlite3_step(loader->children)) == SQLITE_ROW) {
        if (user.roles_count == AUTH_ROLES_MAX) {
            return db_damaged(loader, "user_roles", user.name);
        }
        roles[user.roles_count] = db_keep(loader, loader->children, 1);
        origins[user.roles_count++] = db_origin(loader, loader->children);
    }
    if (rc == SQLITE_DONE) {
        rc = db_load_passwords(loader, &user);
    }
    return rc == SQLITE_DONE
               ? db_put_item(loader, AUTH_USERS, &user)
               : db_error(loader->db, rc, "could not read", loader->why);
}

enum err db_load_acl(struct db_loader *loader, sqlite3_stmt *row)
{
    struct acl acl = {.resource = acl_resource_of(db_text(row, 0)),
                      .pattern = acl_pattern_of(db_text(row, 1)),
                      .name = db_text(row, 2),
                      .principal = db_text(row, 3),
                      .host = db_text(row, 4),
                      .operation = acl_operation_of(db_text(row, 5)),
                      .permission = acl_permission_of(db_text(row, 6)),
                      .origin = db_origin(loader, row)};

    return acl_check(&acl, NULL) == ERR_NONE
               ? db_put_item(loader, AUTH_ACLS, &acl)
               : db_damaged(loader, "acls", acl.name);
}

enum err db_load_quota(struct db_loader *loader, sqlite3_stmt *row)
{
    struct auth_quota quota = {.user = db_text(row, 0),
                               .client_id = db_text(row, 1),
                               .produce = sqlite3_column_int64(row, 2),
                               .consume = sqlite3_column_int64(row, 3),
                               .origin = db_origin_at(loader, row, 4)};

    if (sqlite3_column_count(row) > 11) {
        quota.request_percentage = sqlite3_column_double(row, 11);
    }
    return db_put_item(loader, AUTH_QUOTAS, &quota);
}
