/* db_load_queues.c - reads the tables of queues into state->offsets. */
#include "metadata/db/db_private.h"

#include "metadata/model/stored_queue_core.h"

enum err db_load_awaited_apply(struct db_loader *loader, sqlite3_stmt *row)
{
    loader->state->awaits_apply = sqlite3_column_int(row, 0) != 0;
    return ERR_NONE;
}

enum err db_load_queue_fence(struct db_loader *loader, sqlite3_stmt *row)
{
    loader->state->queue_fence = sqlite3_column_int64(row, 0);
    return ERR_NONE;
}

/* row: a queue with one of its ranges, or with nulls if it has none. */
enum err db_load_queue(struct db_loader *loader, sqlite3_stmt *row)
{
    struct state *state = loader->state;
    const struct topic *topic = topics_find(&state->topics, db_text(row, 1));
    struct offset_place place = {.group_id = db_text(row, 0),
                                 .topic_id = topic != NULL ? topic->id
                                                           : (struct uuid){{0}},
                                 .partition = sqlite3_column_int(row, 2)};
    struct offset *offset = offsets_find_writable(&state->offsets, &place);
    struct queue_range range = {
        .first = sqlite3_column_int64(row, 9),
        .last = sqlite3_column_int64(row, 10),
        .deliveries = (int16_t)sqlite3_column_int(row, 11),
        .failed_at_ms = sqlite3_column_int64(row, 12),
        .skips_backoff = sqlite3_column_int(row, 13) != 0,
        .death = (enum queue_death)sqlite3_column_int(row, 14)};
    struct stored_queue_edit edit;

    if (offset == NULL) {
        return db_damaged(loader, "queue_positions", place.group_id);
    }
    if (sqlite3_column_count(row) > 15) {
        range.excused = (int8_t)sqlite3_column_int(row, 15);
    }
    edit = stored_queue_begin(&state->offsets, &place, offset, NULL);
    edit.queue->next = sqlite3_column_int64(row, 3);
    edit.queue->next_epoch = sqlite3_column_int(row, 4);
    edit.queue->partitions = sqlite3_column_int(row, 6);
    edit.queue->generation = sqlite3_column_int64(row, 7);
    edit.queue->number = sqlite3_column_int64(row, 8);
    if (sqlite3_column_type(row, 9) != SQLITE_NULL) {
        stored_queue_add(&edit, range);
    }
    stored_queue_end(&edit);
    return ERR_NONE;
}
