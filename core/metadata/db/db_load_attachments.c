/* db_load_attachments.c - reads partitioners and lineups back. A part of
 * db_load.c. */
#include "metadata/db/db_private.h"

/* Of plugin_attachments. Those from PLACE on came with lineups. */
enum {
    COLUMN_TOPIC,
    COLUMN_STAGE,
    COLUMN_PLUGIN,
    COLUMN_GENERATION,
    COLUMN_MODE,
    COLUMN_ON_ERROR,
    COLUMN_APPLY_TO,
    COLUMN_OPTIONS,
    COLUMN_KEEP,
    COLUMN_ATTACHED_AT,
    COLUMN_LOG_INDEX,
    COLUMN_PLACE = 16,
    COLUMN_PATTERN,
    COLUMN_ON_FETCH_ERROR,
    COLUMN_FLAGS,
    COLUMN_FIRST_EPOCHS,
    COLUMN_QUEUE,
    COLUMN_NARROW,
    COLUMN_KEEP_ORDER,
    COLUMN_ACTIVE_PARTITIONS,
    COLUMN_LEGACY_FIELDS,
    COLUMN_DECLARED_AT,
};

/* The texts are borrowed from the row. False: it is damaged. */
static bool db_read_attachment(const struct db_loader *loader,
                               sqlite3_stmt *row, struct attachment *out)
{
    struct attachment_words words = {.mode = db_text(row, COLUMN_MODE),
                                     .on_error = db_text(row, COLUMN_ON_ERROR),
                                     .apply_to = db_text(row, COLUMN_APPLY_TO)};

    *out = (struct attachment){
        .plugin = db_text(row, COLUMN_PLUGIN),
        .generation = sqlite3_column_int(row, COLUMN_GENERATION),
        .options = db_text(row, COLUMN_OPTIONS),
        .keep = db_text(row, COLUMN_KEEP),
        .attached_at_ms = sqlite3_column_int64(row, COLUMN_ATTACHED_AT),
        .index = (uint64_t)sqlite3_column_int64(row, COLUMN_LOG_INDEX)};
    if (!attachment_stage_find(db_text(row, COLUMN_STAGE), &out->stage)) {
        return false;
    }
    if (!attachment_is_partitioner(out->stage)) {
        out->pattern = db_text(row, COLUMN_PATTERN);
        out->flags = sqlite3_column_int(row, COLUMN_FLAGS);
        words.on_fetch_error = db_text(row, COLUMN_ON_FETCH_ERROR);
    }
    if (out->stage == ATTACHMENT_ROUTER) {
        out->queue = db_text(row, COLUMN_QUEUE);
    }
    if (loader->state->schema_version >= STATE_SCHEMA_OF_NARROW) {
        out->narrow = db_text(row, COLUMN_NARROW);
        out->keep_order = sqlite3_column_int(row, COLUMN_KEEP_ORDER)
                              ? STR_LIT("true")
                              : STR_NULL;
        out->active_partitions = db_text(row, COLUMN_ACTIVE_PARTITIONS);
    }
    if (loader->state->schema_version >= QUEUE_DEFAULTS_LEVEL) {
        out->declared_at_ms = sqlite3_column_int64(row, COLUMN_DECLARED_AT);
    }
    if (str_is_null(out->plugin)) {
        return out->stage != ATTACHMENT_SERIALIZER;
    }
    out->has_legacy_fields = loader->state->schema_version < FIELDS_LEVEL ||
                             sqlite3_column_int(row, COLUMN_LEGACY_FIELDS) != 0;
    return plugin_sources_find(loader->state->plugins, out->plugin,
                               out->generation) != NULL &&
           attachment_read_words(&words, out, NULL) == ERR_NONE;
}

enum err db_load_partitioner(struct db_loader *loader, sqlite3_stmt *row)
{
    struct topics *topics = &loader->state->topics;
    struct str name = db_text(row, COLUMN_TOPIC);
    const struct topic *topic = topics_find(topics, name);
    struct attachment attachment;
    struct topic *before = NULL;
    struct topic *after;

    if (topic == NULL &&
        loader->state->schema_version >= STATE_SCHEMA_OF_KEPT_PARTITIONERS &&
        db_read_attachment(loader, row, &attachment) &&
        !str_is_null(attachment.plugin)) {
        topics_keep(topics, name, &attachment);
        return ERR_NONE;
    }
    if (topic != NULL && !topic->is_lanes &&
        (topics_find_lanes(topics, topic) != NULL ||
         loader->state->schema_version >= STATE_SCHEMA_OF_FIRST_PARTITIONERS) &&
        db_read_attachment(loader, row, &attachment)) {
        before = topics_attach(topics, topic, &attachment, &after);
    }
    if (before == NULL) {
        return db_damaged(loader, "plugin_attachments", name);
    }
    topic_unref(before);
    return ERR_NONE;
}

/* Appends the current row of the children to the lineup's items or codecs. */
static bool db_read_place(struct db_loader *loader, struct lineup *lineup,
                          struct attachment *items, struct lineup_codec *codecs)
{
    sqlite3_stmt *row = loader->children;
    int32_t place = sqlite3_column_int(row, COLUMN_PLACE);
    struct lineup_codec *codec = &codecs[lineup->codecs_count];
    struct attachment a;

    if (!db_read_attachment(loader, row, &a)) {
        return false;
    }
    if (a.stage != ATTACHMENT_CODEC) {
        items[lineup->count++] = attachment_copy(&a, &loader->arena);
        return (a.queue.len > 0 ? ATTACHMENT_ASSIGNOR : a.stage) ==
                   lineup_stage(lineup->topic, lineup->pipeline) &&
               place == lineup->count - 1 &&
               str_is_null(a.pattern) == (lineup->topic.len > 0);
    }
    codec->attachment = attachment_copy(&a, &loader->arena);
    lineup->codecs_count++;
    return place == lineup->codecs_count - 1 &&
           db_numbers(&loader->arena, db_text(row, COLUMN_FIRST_EPOCHS),
                      &codec->first_epochs, &codec->first_epochs_count);
}

enum err db_load_lineup(struct db_loader *loader, sqlite3_stmt *row)
{
    struct topics *topics = &loader->state->topics;
    size_t room = (size_t)sqlite3_column_int(row, 0);
    struct attachment *items =
        arena_array(&loader->arena, room, sizeof(*items));
    struct lineup_codec *codecs =
        arena_array(&loader->arena, room, sizeof(*codecs));
    struct lineup lineup = {
        .topic = db_text(row, 1),
        .index = (uint64_t)sqlite3_column_int64(row, 2),
        .has_dead_letters = sqlite3_column_int(row, 3) != 0,
        .dead_letter_retention_ms = sqlite3_column_int64(row, 4),
        .pipeline = sqlite3_column_count(row) > 5 ? db_text(row, 5) : STR_NULL,
        .items = items,
        .codecs = codecs};
    const struct topic *topic = topics_find(topics, lineup.topic);
    struct pipeline pipeline;
    int rc;

    if (lineup_is_pipeline(&lineup) &&
        !pipeline_read(lineup.topic, lineup.pipeline, &loader->arena,
                       &pipeline)) {
        return db_damaged(loader, "plugin_lineups", lineup.topic);
    }
    sqlite3_reset(loader->children);
    sqlite3_bind_text64(loader->children, 1, lineup.topic.ptr, lineup.topic.len,
                        SQLITE_STATIC, SQLITE_UTF8);
    while ((rc = sqlite3_step(loader->children)) == SQLITE_ROW) {
        if (!db_read_place(loader, &lineup, items, codecs)) {
            return db_damaged(loader, "plugin_attachments", lineup.topic);
        }
    }
    if (rc != SQLITE_DONE) {
        return db_error(loader->db, rc, "could not read", loader->why);
    }
    lineup_unref(topics_put_lineup(topics, lineup.topic, lineup_new(&lineup)));
    if (topic != NULL) {
        topic_unref(topics_link(topics, topic));
    }
    arena_reset(&loader->arena);
    return ERR_NONE;
}
