/* db_load_alerts.c - reads the tables alert_rules, deleted_alerts and alerts.
 */
#include "metadata/db/db_private.h"

#include "base/array.h"
#include "metadata/model/alerts_core.h"

#include <math.h>

static struct alert_row db_read_alert_row(sqlite3_stmt *row,
                                          struct arena *arena)
{
    struct alert_row out = {.labels = arena_str(arena, db_blob(row, 0)),
                            .value = sqlite3_column_type(row, 1) == SQLITE_NULL
                                         ? (double)NAN
                                         : sqlite3_column_double(row, 1),
                            .since_ms = sqlite3_column_int64(row, 3),
                            .error = arena_str(arena, db_text(row, 4))};

    for (enum alert_state state = 0; state < ALERT_STATES; state++) {
        if (str_eq(db_text(row, 2), str_of(alert_states[state]))) {
            out.state = state;
        }
    }
    return out;
}

enum err db_load_alert(struct db_loader *loader, sqlite3_stmt *row)
{
    sqlite3_stmt *child = loader->children;
    struct alert alert = {.rule = {.name = db_blob(row, 0),
                                   .sql = db_text(row, 1),
                                   .every_ms = sqlite3_column_int64(row, 2),
                                   .after_ms = sqlite3_column_int64(row, 3)},
                          .index = sqlite3_column_int64(row, 4)};
    struct alert_row *rows = NULL;
    int code;

    sqlite3_reset(child);
    sqlite3_bind_value(child, 1, sqlite3_column_value(row, 0));
    while ((code = sqlite3_step(child)) == SQLITE_ROW) {
        *ARRAY_PUSH_LEAN(&loader->arena, rows, alert.rows_count) =
            db_read_alert_row(child, &loader->arena);
    }
    if (code != SQLITE_DONE) {
        return db_error(loader->db, code, "could not read", loader->why);
    }
    alert.rows = rows;
    alerts_put(&loader->state->alerts, &alert);
    return ERR_NONE;
}
