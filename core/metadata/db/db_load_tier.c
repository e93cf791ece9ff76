/* db_load_tier.c - reads tier_store, tier_partitions and tier_objects. */
#include "metadata/db/db_private.h"

#include "base/array.h"
#include "metadata/model/topics_private.h"

enum {
    OBJECT_COLUMN_TOPIC,
    OBJECT_COLUMN_PARTITION,
    OBJECT_COLUMN_FIRST_OFFSET,
    OBJECT_COLUMN_END_OFFSET,
    OBJECT_COLUMN_RECORDS_END,
    OBJECT_COLUMN_BYTES,
    OBJECT_COLUMN_OLDEST_AT,
    OBJECT_COLUMN_NEWEST_AT,
    OBJECT_COLUMN_LEADER_EPOCH,
    OBJECT_COLUMN_STATE,
    OBJECT_COLUMN_NAME,
    OBJECT_COLUMN_TRAILER_BYTES,
    OBJECT_COLUMN_TRAILER_CRC,
    OBJECT_COLUMN_DELETING_SINCE,
    OBJECT_COLUMN_WAS_STORED,
    OBJECT_COLUMN_TOPIC_ID,
    OBJECT_COLUMN_LOG_INDEX,
    OBJECT_COLUMN_RANDOM,
};

enum err db_load_tier_store(struct db_loader *loader, sqlite3_stmt *row)
{
    struct tier_store *store = &loader->state->tier;
    const int32_t *readers;
    int32_t count;

    if (!uuid_parse(db_text(row, 0), &store->id) ||
        !db_numbers(&loader->arena, db_text(row, 1), &readers, &count)) {
        return db_damaged(loader, "tier_store", db_text(row, 0));
    }
    for (int32_t i = 0; i < count; i++) {
        *ARRAY_PUSH_LEAN(NULL, store->readers, store->readers_count) =
            readers[i];
    }
    return ERR_NONE;
}

static int64_t db_time_or(sqlite3_stmt *row, int column, int64_t otherwise)
{
    return sqlite3_column_type(row, column) == SQLITE_NULL
               ? otherwise
               : sqlite3_column_int64(row, column);
}

/* Gives one reference. NULL: the row is damaged. */
static struct tier_object *db_read_object(struct db_loader *loader,
                                          sqlite3_stmt *row)
{
    struct str topic = db_text(row, OBJECT_COLUMN_TOPIC);
    struct tier_object object = {
        .partition = sqlite3_column_int(row, OBJECT_COLUMN_PARTITION),
        .leader_epoch = sqlite3_column_int(row, OBJECT_COLUMN_LEADER_EPOCH),
        .first_offset = sqlite3_column_int64(row, OBJECT_COLUMN_FIRST_OFFSET),
        .end_offset = sqlite3_column_int64(row, OBJECT_COLUMN_END_OFFSET),
        .records_end = sqlite3_column_int64(row, OBJECT_COLUMN_RECORDS_END),
        .bytes = sqlite3_column_int64(row, OBJECT_COLUMN_BYTES),
        .oldest_at_ms = db_time_or(row, OBJECT_COLUMN_OLDEST_AT, -1),
        .newest_at_ms = sqlite3_column_int64(row, OBJECT_COLUMN_NEWEST_AT),
        .index = sqlite3_column_int64(row, OBJECT_COLUMN_LOG_INDEX),
        .random = sqlite3_column_int64(row, OBJECT_COLUMN_RANDOM),
        .deleting_since_ms =
            db_time_or(row, OBJECT_COLUMN_DELETING_SINCE, TIER_UNDATED),
        .trailer_bytes =
            (uint32_t)sqlite3_column_int64(row, OBJECT_COLUMN_TRAILER_BYTES),
        .trailer_crc =
            (uint32_t)sqlite3_column_int64(row, OBJECT_COLUMN_TRAILER_CRC),
        .was_stored = sqlite3_column_int(row, OBJECT_COLUMN_WAS_STORED) != 0};

    if (topic_name_check(topic, NULL) ||
        !uuid_parse(db_text(row, OBJECT_COLUMN_TOPIC_ID), &object.topic_id) ||
        !tier_state_find(db_text(row, OBJECT_COLUMN_STATE), &object.state)) {
        return NULL;
    }
    loader->state->tier.objects_count++;
    return tier_object_new(&object, topic);
}

enum err db_load_deleting(struct db_loader *loader, sqlite3_stmt *row)
{
    struct tier_object *object = db_read_object(loader, row);

    if (object == NULL) {
        return db_damaged(loader, "tier_objects",
                          db_text(row, OBJECT_COLUMN_NAME));
    }
    tier_store_add_deleting(&loader->state->tier, object);
    return ERR_NONE;
}

static void db_read_spans(struct arena *arena, struct str text,
                          struct tier_partition *tier)
{
    struct barrier_ends numbers = db_read_ends(arena, text);
    int32_t count = numbers.count / 3;
    struct tier_span *spans = arena_array(arena, (size_t)count, sizeof(*spans));

    for (int32_t i = 0; i < count; i++) {
        const int64_t *three = &numbers.items[3 * (size_t)i];

        spans[i] =
            (struct tier_span){three[0], (int16_t)three[1], three[2] != 0};
    }
    tier_partition_set_spans(tier, spans, count);
}

static int db_step_topic(sqlite3_stmt *statement, const struct topic *topic)
{
    sqlite3_reset(statement);
    sqlite3_bind_text(statement, 1, topic->name.ptr, (int)topic->name.len,
                      SQLITE_TRANSIENT);
    return sqlite3_step(statement);
}

/* tiers: one for each partition of the topic. False: a row is damaged. */
static bool db_read_tiers(struct db_loader *loader, const struct topic *topic,
                          struct tier_partition **tiers)
{
    sqlite3_stmt *row = loader->children;
    int code;

    for (code = db_step_topic(row, topic); code == SQLITE_ROW;
         code = sqlite3_step(row)) {
        int32_t index = sqlite3_column_int(row, 0);

        if (index < 0 || index >= topic->partitions_count ||
            tiers[index] != NULL) {
            return false;
        }
        tiers[index] = tier_partition_new(sqlite3_column_int64(row, 1));
        tiers[index]->tiered_end = sqlite3_column_int64(row, 2);
        db_read_spans(&loader->arena, db_text(row, 3), tiers[index]);
    }
    return code == SQLITE_DONE;
}

static bool db_read_objects(struct db_loader *loader, const struct topic *topic,
                            struct tier_partition *const *tiers)
{
    sqlite3_stmt *row = loader->more_children;
    int code;

    for (code = db_step_topic(row, topic); code == SQLITE_ROW;
         code = sqlite3_step(row)) {
        struct tier_object *object = db_read_object(loader, row);
        struct tier_partition *tier =
            object != NULL && object->partition >= 0 &&
                    object->partition < topic->partitions_count
                ? tiers[object->partition]
                : NULL;

        if (tier != NULL && object->state != TIER_UPLOADING) {
            tier_partition_insert(tier, tier->objects.count, object);
        } else if (tier != NULL && tier->upload == NULL) {
            tier->upload = object;
        } else {
            sorted_list_item_unref(object);
            return false;
        }
    }
    return code == SQLITE_DONE;
}

enum err db_load_tiered_topic(struct db_loader *loader, sqlite3_stmt *row)
{
    struct topics *topics = &loader->state->topics;
    const struct topic *topic = topics_find(topics, db_text(row, 0));
    size_t count = topic == NULL ? 0 : (size_t)topic->partitions_count;
    struct topic_partition *partitions =
        arena_array(&loader->arena, count, sizeof(*partitions));
    struct tier_partition **tiers =
        arena_array(&loader->arena, count, sizeof(struct tier_partition *));
    bool is_read = count > 0 && db_read_tiers(loader, topic, tiers) &&
                   db_read_objects(loader, topic, tiers);

    if (is_read) {
        struct topic_parts parts = topic_parts_of(topic, &topics->defaults);

        for (size_t i = 0; i < count; i++) {
            partitions[i] = topic->partitions[i];
            partitions[i].tier = tiers[i];
        }
        parts.partitions = partitions;
        topic_unref(topics_replace(topics, topic_new(&parts)));
    }
    for (size_t i = 0; i < count; i++) {
        tier_partition_unref(tiers[i]);
    }
    arena_reset(&loader->arena);
    return is_read ? ERR_NONE
                   : db_damaged(loader, "tier_partitions", db_text(row, 0));
}
