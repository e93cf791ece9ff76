/* db_load_losses.c - reads the tables `losses` and `loss_checks`. */
#include "metadata/db/db_private.h"

#include "metadata/model/losses_core.h"

/* Reads the six columns with which both statements begin. */
static enum err db_load_range(struct db_loader *loader, sqlite3_stmt *row,
                              struct loss loss, struct sorted_list *list)
{
    loss.place.group_id = db_blob(row, 0);
    loss.place.partition = sqlite3_column_int(row, 2);
    loss.place.topic_name = db_blob(row, 3);
    loss.first = sqlite3_column_int64(row, 4);
    loss.end = sqlite3_column_int64(row, 5);
    if (!uuid_parse(db_text(row, 1), &loss.place.topic_id)) {
        return db_damaged(loader, "losses", loss.place.group_id);
    }
    losses_load(list, &loss);
    return ERR_NONE;
}

enum err db_load_loss(struct db_loader *loader, sqlite3_stmt *row)
{
    struct loss loss = {.at_ms = sqlite3_column_int64(row, 7),
                        .accepted_at_ms = sqlite3_column_int64(row, 8)};

    for (int i = 0; i < LOSS_CAUSES; i++) {
        if (str_eq(db_text(row, 6), str_of(loss_causes[i]))) {
            loss.cause = (enum loss_cause)i;
        }
    }
    return db_load_range(loader, row, loss, &loader->state->losses);
}

enum err db_load_loss_check(struct db_loader *loader, sqlite3_stmt *row)
{
    return db_load_range(loader, row, (struct loss){0},
                         &loader->state->loss_checks);
}
