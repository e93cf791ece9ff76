/* db_load.c - reads the tables back at start.
 *
 * db_tables[] is the list of them, in the order in which they are read: one
 * function for each, called for every row, all in one transaction.
 * What cannot have been written by us (a topic without partitions, an offset
 * of no topic) is damage: the file is refused rather than half believed. */
#include "metadata/db/db_private.h"
#include "metadata/state/state_checkpoints_core.h"

#include "base/array.h"
#include "base/must.h"
#include "metadata/model/mirror_facts_core.h"
#include "metadata/model/topics_private.h"
#include "metadata/model/defaults_core.h"

struct str db_text(sqlite3_stmt *row, int column)
{
    const char *text = (const char *)sqlite3_column_text(row, column);

    return text == NULL
               ? STR_NULL
               : str_sub(text, (size_t)sqlite3_column_bytes(row, column));
}

struct str db_blob(sqlite3_stmt *row, int column)
{
    const void *bytes = sqlite3_column_blob(row, column);

    return bytes == NULL
               ? STR_LIT("")
               : str_sub(bytes, (size_t)sqlite3_column_bytes(row, column));
}

static int32_t db_i32(sqlite3_stmt *row, int column)
{
    return sqlite3_column_int(row, column);
}

enum err db_damaged(struct db_loader *loader, const char *table, struct str key)
{
    return why_set(loader->why, ERR_DAMAGED,
                   "\"%s\" is damaged: table %s has a row \"%.*s\" that "
                   "cannot be",
                   loader->db->path, table, STR_ARG(key));
}

bool db_numbers(struct arena *arena, struct str text, const int32_t **numbers,
                int32_t *count)
{
    int32_t *out = arena_array(arena, text.len / 2 + 1, sizeof(*out));
    size_t start = 1;

    *numbers = out;
    *count = 0;
    if (str_eq(text, STR_LIT("[]"))) {
        return true;
    }
    for (size_t i = 1; i < text.len; i++) {
        bool last = i + 1 == text.len;
        int64_t value;

        if (text.ptr[i] != ',' && !(last && text.ptr[i] == ']')) {
            continue;
        }
        if (!str_to_i64(str_sub(text.ptr + start, i - start), &value) ||
            value < INT32_MIN || value > INT32_MAX) {
            return false;
        }
        out[(*count)++] = (int32_t)value;
        start = i + 1;
    }
    return *count > 0 && start == text.len && text.ptr[0] == '[';
}

/* Calls each for every row of a statement. */
static enum err db_rows_of(struct db_loader *loader, sqlite3_stmt *statement,
                           enum err (*each)(struct db_loader *loader,
                                            sqlite3_stmt *row))
{
    enum err err = ERR_NONE;
    int rc = SQLITE_DONE;

    while (err == ERR_NONE && (rc = sqlite3_step(statement)) == SQLITE_ROW) {
        err = each(loader, statement);
    }
    if (err == ERR_NONE && rc != SQLITE_DONE) {
        err = db_error(loader->db, rc, "could not read", loader->why);
    }
    return err;
}

static enum err db_each(struct db_loader *loader, const char *sql,
                        enum err (*each)(struct db_loader *loader,
                                         sqlite3_stmt *row))
{
    sqlite3_stmt *statement = NULL;
    enum err err = db_prepare(loader->db, sql, false, &statement, loader->why);

    if (err == ERR_NONE) {
        err = db_rows_of(loader, statement, each);
    }
    sqlite3_finalize(statement);
    return err;
}

static enum err db_load_applied(struct db_loader *loader, sqlite3_stmt *row)
{
    loader->state->index = (uint64_t)sqlite3_column_int64(row, 0);
    loader->state->term = db_i32(row, 1);
    return ERR_NONE;
}

static enum err db_load_cluster(struct db_loader *loader, sqlite3_stmt *row)
{
    struct str id = db_text(row, 0);

    if (id.len != CLUSTER_ID_BYTES ||
        !str_copy(id, loader->state->cluster_id,
                  sizeof(loader->state->cluster_id))) {
        return db_damaged(loader, "cluster", id);
    }
    loader->state->cluster_created_at_ms = sqlite3_column_int64(row, 1);
    return ERR_NONE;
}

/* Gathers the listeners of one broker in the loader's arena. */
struct db_listeners {
    struct broker_listener *items;
    int32_t count;
};

static enum err db_load_listeners(struct db_loader *loader, int32_t broker_id,
                                  struct db_listeners *out)
{
    sqlite3_stmt *statement = loader->children;
    int32_t capacity = 0;
    int rc;

    sqlite3_reset(statement);
    sqlite3_bind_int(statement, 1, broker_id);
    while ((rc = sqlite3_step(statement)) == SQLITE_ROW) {
        *ARRAY_PUSH(&loader->arena, out->items, out->count, capacity) =
            (struct broker_listener){
                .name = arena_str(&loader->arena, db_text(statement, 0)),
                .host = arena_str(&loader->arena, db_text(statement, 1)),
                .port = db_i32(statement, 2),
            };
    }
    return rc == SQLITE_DONE
               ? ERR_NONE
               : db_error(loader->db, rc, "could not read", loader->why);
}

static bool db_has_replication(const struct db_loader *loader)
{
    return loader->state->schema_version >= STATE_SCHEMA_OF_REPLICATION;
}

static bool db_read_broker_state(sqlite3_stmt *row, struct broker *broker)
{
    broker->is_leaving = db_i32(row, 6) != 0;
    broker->disk_id = sqlite3_column_int64(row, 7);
    broker->min_insync = db_i32(row, 8);
    broker->is_async = db_i32(row, 9) != 0;
    if (sqlite3_column_count(row) > 10) {
        broker->fault = broker_fault_find(db_text(row, 10));
    }
    return broker_state_find(db_text(row, 5), &broker->state);
}

static enum err db_load_broker(struct db_loader *loader, sqlite3_stmt *row)
{
    struct db_listeners listeners = {0};
    struct brokers *before = loader->state->brokers;
    struct broker broker = {
        .id = db_i32(row, 0),
        .rack = db_text(row, 1),
        .epoch = sqlite3_column_int64(row, 3),
        .registered_at_ms = sqlite3_column_int64(row, 4),
    };
    enum err err;

    if (!uuid_parse(db_text(row, 2), &broker.incarnation) ||
        (db_has_replication(loader) && !db_read_broker_state(row, &broker))) {
        return db_damaged(loader, "brokers", db_text(row, 0));
    }
    err = db_load_listeners(loader, broker.id, &listeners);
    if (err == ERR_NONE) {
        broker.listeners = listeners.items;
        broker.listeners_count = listeners.count;
        loader->state->brokers = brokers_with(before, &broker);
        brokers_unref(before);
    }
    arena_reset(&loader->arena);
    return err;
}

static enum err db_load_throttle(struct db_loader *loader, sqlite3_stmt *row)
{
    struct brokers *before = loader->state->brokers;
    const struct broker *old = brokers_find(before, db_i32(row, 0));
    enum throttle_rate rate = throttle_config_rate_find(db_text(row, 1));
    struct broker broker;

    if (old == NULL || rate == THROTTLE_RATES) {
        return db_damaged(loader, "broker_configs", db_text(row, 0));
    }
    broker = *old;
    broker.throttles[rate] = sqlite3_column_int64(row, 2);
    loader->state->brokers = brokers_with(before, &broker);
    brokers_unref(before);
    return ERR_NONE;
}

static enum err db_load_cluster_config(struct db_loader *loader,
                                       sqlite3_stmt *row)
{
    struct state *state = loader->state;
    struct cluster_config config = {config_layer_find(db_text(row, 0)),
                                    db_text(row, 1), db_text(row, 2),
                                    db_text(row, 3)};

    if (config.layer == LAYER_COUNT) {
        return db_damaged(loader, "cluster_configs", config.name);
    }
    cluster_configs_put(&state->configs, &config);
    defaults_override(state->configs, &state->topics.defaults);
    return ERR_NONE;
}

static enum err db_load_group_config(struct db_loader *loader,
                                     sqlite3_stmt *row)
{
    group_configs_put(&loader->state->group_configs,
                      (struct group_config){db_text(row, 0), db_text(row, 1),
                                            db_text(row, 2)});
    return ERR_NONE;
}

static enum err db_load_checkpoint(struct db_loader *loader, sqlite3_stmt *row)
{
    state_put_checkpoint(loader->state, db_text(row, 0), db_text(row, 1), NULL);
    return ERR_NONE;
}

/* topics, with their partitions and configs. */

static bool db_read_conflict(struct arena *arena, sqlite3_stmt *row,
                             struct topic_partition *p)
{
    p->conflict_from = sqlite3_column_int64(row, 14);
    p->conflict_to = sqlite3_column_int64(row, 15);
    p->forced_epoch = db_i32(row, 16);
    return db_numbers(arena, db_text(row, 13), &p->conflicting,
                      &p->conflicting_count);
}

static struct topic_awaited db_read_awaited(sqlite3_stmt *row)
{
    struct str kind = db_text(row, 17);

    if (str_is_null(kind)) {
        return (struct topic_awaited){0};
    }
    return (struct topic_awaited){.kind = str_eq(kind, STR_LIT("disk"))
                                              ? TOPIC_AWAITS_DISK
                                              : TOPIC_AWAITS_COPIES,
                                  .broker_id = db_i32(row, 18),
                                  .disk_id = sqlite3_column_int64(row, 19)};
}

static bool db_read_partition(struct db_loader *loader, sqlite3_stmt *row,
                              struct topic_partition *p)
{
    struct arena *arena = &loader->arena;

    p->leader = db_i32(row, 2);
    p->leader_epoch = db_i32(row, 3);
    p->partition_epoch = db_i32(row, 4);
    p->min_insync = 1;
    if (!db_numbers(arena, db_text(row, 5), &p->replicas, &p->replicas_count) ||
        !db_numbers(arena, db_text(row, 6), &p->isr, &p->isr_count) ||
        !topics_replicas_fit(p)) {
        return false;
    }
    if (!db_has_replication(loader)) {
        return true;
    }
    if (loader->state->schema_version >= STATE_SCHEMA_OF_FEATURES &&
        (!db_numbers(arena, db_text(row, 12), &p->damaged, &p->damaged_count) ||
         !db_read_conflict(arena, row, p))) {
        return false;
    }
    if (loader->state->schema_version >= STATE_SCHEMA_OF_FEATURES) {
        p->awaited = db_read_awaited(row);
    }
    if (loader->state->schema_version >= STATE_SCHEMA_OF_AGREEMENTS) {
        p->start.is_shared = sqlite3_column_type(row, 20) != SQLITE_NULL;
        p->start.offset = sqlite3_column_int64(row, 20);
    }
    p->min_insync = db_i32(row, 7);
    p->move_bytes_per_second = sqlite3_column_int64(row, 11);
    return db_numbers(arena, db_text(row, 8), &p->elr, &p->elr_count) &&
           db_numbers(arena, db_text(row, 9), &p->adding, &p->adding_count) &&
           db_numbers(arena, db_text(row, 10), &p->removing,
                      &p->removing_count) &&
           MAX(p->adding_count, p->removing_count) < p->replicas_count;
}

static enum err db_load_partitions(struct db_loader *loader, struct str name,
                                   int32_t count,
                                   struct topic_partition *partitions)
{
    sqlite3_stmt *statement = loader->children;
    int32_t at = 0;
    int rc;

    sqlite3_reset(statement);
    sqlite3_bind_text64(statement, 1, name.ptr, name.len, SQLITE_STATIC,
                        SQLITE_UTF8);
    while ((rc = sqlite3_step(statement)) == SQLITE_ROW) {
        if (at == count || db_i32(statement, 1) != at ||
            !db_read_partition(loader, statement, &partitions[at])) {
            return db_damaged(loader, "partitions", name);
        }
        at++;
    }
    if (rc != SQLITE_DONE) {
        return db_error(loader->db, rc, "could not read", loader->why);
    }
    return at == count ? ERR_NONE : db_damaged(loader, "partitions", name);
}

static enum err db_load_configs(struct db_loader *loader,
                                struct topic_parts *parts)
{
    sqlite3_stmt *statement = loader->more_children;
    struct topic_override *items;
    int rc;

    items = arena_array(&loader->arena, TOPIC_OVERRIDES_MAX, sizeof(*items));
    sqlite3_reset(statement);
    sqlite3_bind_text64(statement, 1, parts->name.ptr, parts->name.len,
                        SQLITE_STATIC, SQLITE_UTF8);
    while ((rc = sqlite3_step(statement)) == SQLITE_ROW) {
        if (parts->overrides_count == TOPIC_OVERRIDES_MAX) {
            return db_damaged(loader, "topic_configs", parts->name);
        }
        items[parts->overrides_count] = (struct topic_override){
            .name = arena_str(&loader->arena, db_text(statement, 0)),
            .value = arena_str(&loader->arena, db_text(statement, 1)),
        };
        if (topics_config_is_set(loader->state->schema_version,
                                 &items[parts->overrides_count])) {
            parts->overrides_count++;
        }
    }
    parts->overrides = items;
    return rc == SQLITE_DONE
               ? ERR_NONE
               : db_error(loader->db, rc, "could not read", loader->why);
}

static enum err db_load_incarnation(struct db_loader *loader, sqlite3_stmt *row)
{
    int64_t number = sqlite3_column_int64(row, 1);

    if (number <= 0) {
        return db_damaged(loader, "topic_incarnations", db_text(row, 0));
    }
    topics_put_incarnation(&loader->state->topics, db_text(row, 0), number);
    return ERR_NONE;
}

static enum err db_load_topic(struct db_loader *loader, sqlite3_stmt *row)
{
    struct topic_partition *partitions;
    struct topic_parts parts = {
        .name = db_text(row, 0),
        .partitions_count = db_i32(row, 2),
        .created_at_ms = sqlite3_column_int64(row, 3),
        .source = db_text(row, 4),
        .defaults = &loader->state->topics.defaults,
    };
    enum err err;

    if (loader->state->schema_version >= STATE_SCHEMA_OF_FEATURES &&
        !str_is_null(db_text(row, 11))) {
        return ERR_NONE; /* views are loaded after their sources */
    }
    if (parts.partitions_count <= 0 || parts.partitions_count > 1000000 ||
        !uuid_parse(db_text(row, 1), &parts.id)) {
        return db_damaged(loader, "topics", parts.name);
    }
    partitions = arena_array(&loader->arena, (size_t)parts.partitions_count,
                             sizeof(*partitions));
    parts.partitions = partitions;
    parts.incarnation =
        topics_find_incarnation(&loader->state->topics, parts.name);
    if (db_has_replication(loader)) {
        parts.replication_factor = (int16_t)db_i32(row, 10);
    }
    err = db_load_partitions(loader, parts.name, parts.partitions_count,
                             partitions);
    if (err == ERR_NONE) {
        err = db_load_configs(loader, &parts);
    }
    if (err == ERR_NONE) {
        err = topics_load(&loader->state->topics, topic_new(&parts));
        if (err != ERR_NONE) {
            err = db_damaged(loader, "topics", parts.name);
        }
    }
    arena_reset(&loader->arena);
    return err;
}

static enum err db_load_view(struct db_loader *loader, sqlite3_stmt *row)
{
    struct topics *topics = &loader->state->topics;
    struct topic_parts parts = {.name = db_text(row, 0),
                                .created_at_ms = sqlite3_column_int64(row, 2),
                                .source = db_text(row, 3),
                                .view_of = db_text(row, 4),
                                .view_definition = db_text(row, 5),
                                .has_legacy_fields =
                                    sqlite3_column_int(row, 6) != 0,
                                .defaults = &topics->defaults};

    if (!uuid_parse(db_text(row, 1), &parts.id) ||
        parts.view_definition.len == 0 ||
        topics_check_view(topics, parts.name, parts.view_of, NULL) !=
            ERR_NONE ||
        topics_load(topics, topic_new(&parts)) != ERR_NONE) {
        return db_damaged(loader, "topics", parts.name);
    }
    return ERR_NONE;
}

static enum err db_load_producer_ids(struct db_loader *loader,
                                     sqlite3_stmt *row)
{
    loader->state->producer_id_next = sqlite3_column_int64(row, 0);
    return ERR_NONE;
}

static enum err db_load_hold(struct db_loader *loader, sqlite3_stmt *row)
{
    struct backup_holds *holds = &loader->state->holds;
    int32_t slot = backup_holds_find(holds, 0);

    if (slot < 0) {
        return db_damaged(loader, "backup_holds", db_text(row, 0));
    }
    holds->slots[slot] =
        (struct backup_hold){.id = sqlite3_column_int64(row, 0),
                             .renewed_index = sqlite3_column_int64(row, 1),
                             .lease_ms = db_i32(row, 2)};
    return ERR_NONE;
}

static enum err db_load_mirror_facts(struct db_loader *loader,
                                     sqlite3_stmt *row)
{
    const struct topic *topic =
        topics_find(&loader->state->topics, db_text(row, 0));

    if (topic == NULL) {
        return db_damaged(loader, "mirror_partitions", db_text(row, 0));
    }
    mirror_facts_put(&loader->state->mirror_facts,
                     &(struct command_note_copies_partition){
                         .topic_id = topic->id,
                         .index = db_i32(row, 1),
                         .cluster_id = db_text(row, 2),
                         .epoch = db_i32(row, 3),
                         .epoch_offset = sqlite3_column_int64(row, 4),
                         .complete_at_ms = sqlite3_column_int64(row, 5),
                         .gap_end = sqlite3_column_int64(row, 6),
                         .promoted_end = sqlite3_column_int64(row, 7),
                         .is_masked = db_i32(row, 8) != 0,
                         .is_overtaken = db_i32(row, 9) != 0,
                         .cut_epoch = db_i32(row, 10)});
    return ERR_NONE;
}

static enum err db_load_coordinator(struct db_loader *loader, sqlite3_stmt *row)
{
    int32_t slot = db_i32(row, 0);

    if (slot < 0 || slot >= COORDINATOR_SLOTS) {
        return db_damaged(loader, "coordinators", db_text(row, 0));
    }
    loader->state->coordinators[slot] = (struct state_coordinator){
        .broker_id = db_i32(row, 1), .epoch = db_i32(row, 2)};
    return ERR_NONE;
}

/* Adds a row of group_members to the group that is being loaded. */
static enum err db_load_member(struct db_loader *loader, sqlite3_stmt *row)
{
    struct stored_member member = {.member_id = db_text(row, 1),
                                   .instance_id = db_text(row, 2),
                                   .client_id = db_text(row, 3),
                                   .client_host = db_text(row, 4),
                                   .session_timeout_ms = db_i32(row, 5),
                                   .rebalance_timeout_ms = db_i32(row, 6),
                                   .subscription = db_blob(row, 7),
                                   .assignment = db_blob(row, 8)};

    if (loader->group->type != GROUP_TYPE_CLASSIC) {
        member.epoch = db_i32(row, 10);
        member.record = db_blob(row, 11);
    }
    stored_group_add(loader->group, &member);
    return ERR_NONE;
}

static enum err db_load_group(struct db_loader *loader, sqlite3_stmt *row)
{
    struct stored_group head = {.group_id = db_text(row, 0),
                                .generation = db_i32(row, 1),
                                .protocol_type = db_text(row, 2),
                                .protocol = db_text(row, 3),
                                .leader = db_text(row, 4),
                                .saved_at_ms = sqlite3_column_int64(row, 5)};
    enum err err;

    if (loader->state->schema_version >= STATE_SCHEMA_OF_FEATURES &&
        !str_eq(db_text(row, 6), STR_LIT("classic"))) {
        head.type = str_eq(db_text(row, 6), STR_LIT("share"))
                        ? GROUP_TYPE_SHARE
                        : GROUP_TYPE_CONSUMER;
        head.topics_digest = sqlite3_column_int64(row, 7);
        head.assignor_digest = sqlite3_column_int64(row, 8);
    }
    loader->group = stored_group_new(&head);
    sqlite3_reset(loader->children);
    sqlite3_bind_text64(loader->children, 1, head.group_id.ptr,
                        head.group_id.len, SQLITE_STATIC, SQLITE_UTF8);
    err = db_rows_of(loader, loader->children, db_load_member);
    groups_put(&loader->state->groups, loader->group, NULL);
    return err;
}

static enum err db_load_offset(struct db_loader *loader, sqlite3_stmt *row)
{
    const struct topic *topic =
        topics_find(&loader->state->topics, db_text(row, 1));
    struct offset_place place = {.group_id = db_text(row, 0),
                                 .partition = db_i32(row, 2)};
    struct offset value = {
        .offset = sqlite3_column_int64(row, 3),
        .leader_epoch = db_i32(row, 4),
        .committed_at_ms = sqlite3_column_int64(row, 6),
        .expire_at_ms = sqlite3_column_type(row, 7) == SQLITE_NULL
                            ? -1
                            : sqlite3_column_int64(row, 7),
    };

    if (topic == NULL) {
        return db_damaged(loader, "offsets", place.group_id);
    }
    place.topic_id = topic->id;
    offsets_put(&loader->state->offsets, &place, &value, db_text(row, 5), NULL);
    return ERR_NONE;
}

static enum err db_load_progress(struct db_loader *loader, sqlite3_stmt *row)
{
    const struct topic *topic =
        topics_find(&loader->state->topics, db_text(row, 1));
    struct offset_place place = {.group_id = db_text(row, 0),
                                 .partition = db_i32(row, 2)};
    struct offset *offset;
    struct offset value;

    place.topic_id = topic != NULL ? topic->id : (struct uuid){{0}};
    offset = offsets_find_writable(&loader->state->offsets, &place);
    if (offset == NULL) {
        return db_damaged(loader, "offset_progress", place.group_id);
    }
    value = *offset;
    value.progress = (struct offset_progress){
        .unchanged_since_ms = sqlite3_column_int64(row, 3),
        .patience_ms = db_i32(row, 4),
        .generation = db_i32(row, 5),
        .is_reset = db_i32(row, 6) != 0,
        .cut_from = sqlite3_column_int64(row, 7),
        .cut_epoch = db_i32(row, 8),
        .must_rejoin = db_i32(row, 9) != 0};
    (void)offsets_put(&loader->state->offsets, &place, &value,
                      offset_metadata(offset), NULL);
    return ERR_NONE;
}

static enum err db_load_view_reader(struct db_loader *loader, sqlite3_stmt *row)
{
    const struct topic *topic =
        topics_find(&loader->state->topics, db_text(row, 1));

    return topic != NULL &&
                   offsets_load_reader(&loader->state->offsets, db_text(row, 0),
                                       topic->id,
                                       (uint64_t)sqlite3_column_int64(row, 2))
               ? ERR_NONE
               : db_damaged(loader, "view_readers", db_text(row, 0));
}

static enum err db_load_history(struct db_loader *loader, sqlite3_stmt *row)
{
    loader->state->topics.history_next = sqlite3_column_int64(row, 0);
    return ERR_NONE;
}

static enum err db_load_correction(struct db_loader *loader, sqlite3_stmt *row)
{
    struct correction_row out = {
        .number = sqlite3_column_int64(row, 0),
        .change = sqlite3_column_int64(row, 1),
        .at_ms = sqlite3_column_int64(row, 3),
        .group_id = db_text(row, 4),
        .offset = {.partition = db_i32(row, 6),
                   .before = sqlite3_column_type(row, 7) == SQLITE_NULL
                                 ? -1
                                 : sqlite3_column_int64(row, 7)}};

    if (!correction_kind_find(db_text(row, 2), &out.kind) ||
        !uuid_parse(db_text(row, 5), &out.offset.topic_id)) {
        return db_damaged(loader, "offsets_history", db_text(row, 0));
    }
    corrections_load(&loader->state->corrections, &out);
    return ERR_NONE;
}

/* plugins and plugin_attachments. */

static enum err db_load_plugin(struct db_loader *loader, sqlite3_stmt *row)
{
    sqlite3_stmt *statement = loader->children;
    struct plugin_source source = {
        .name = db_text(row, 0),
        .generation = db_i32(row, 1),
        .kind = db_text(row, 2),
        .version = db_text(row, 3),
        .sha256 = db_text(row, 4),
        .put_at_ms = sqlite3_column_int64(row, 5),
    };
    int32_t count = db_i32(row, 6);
    struct plugin_source_file *files =
        arena_array(&loader->arena, (size_t)count, sizeof(*files));
    struct plugin_sources *before = loader->state->plugins;
    int rc;

    sqlite3_reset(statement);
    sqlite3_bind_text64(statement, 1, source.name.ptr, source.name.len,
                        SQLITE_STATIC, SQLITE_UTF8);
    sqlite3_bind_int(statement, 2, source.generation);
    while ((rc = sqlite3_step(statement)) == SQLITE_ROW &&
           source.files_count < count) {
        files[source.files_count++] = (struct plugin_source_file){
            .name = arena_str(&loader->arena, db_text(statement, 0)),
            .text = arena_str(&loader->arena, db_text(statement, 1))};
    }
    source.files = files;
    if (rc != SQLITE_DONE) {
        return db_error(loader->db, rc, "could not read", loader->why);
    }
    if (source.files_count == 0 || source.generation < 1) {
        return db_damaged(loader, "plugins", source.name);
    }
    loader->state->plugins =
        plugin_sources_with(before, plugin_source_new(&source));
    plugin_sources_unref(before);
    arena_reset(&loader->arena);
    return ERR_NONE;
}

/* Below level 8 a single node stores no digest, so the row may be older. */
static enum err db_check_digest(struct db_loader *loader, sqlite3_stmt *row)
{
    const struct state *state = loader->state;

    if ((uint64_t)sqlite3_column_int64(row, 0) == state->index
            ? sqlite3_column_int64(row, 1) != state_digest(state)
            : state->schema_version >= STATE_SCHEMA_OF_FEATURES) {
        return why_set(loader->why, ERR_DAMAGED,
                       "\"%s\" was edited or damaged: its tables do not match "
                       "their checksum",
                       loader->db->path);
    }
    return ERR_NONE;
}

/* How a table of schema/meta/ is read back. schema/rows.sql writes it. */
struct db_table {
    const char *read;
    /* Read for each row of it, by its first column; NULL: nothing. */
    const char *children;
    const char *more_children;
    enum err (*each)(struct db_loader *loader, sqlite3_stmt *row);
    int32_t since;   /* the schema that it came with; 0: the first */
    bool is_of_auth; /* state->auth needs no other tables */
};

/* "select *" reads the columns that the schema at hand has.
 * Read in this order: topics come before offsets, which ask for them. */
static const struct db_table db_tables[] = {
    /* applied: written by db.c with each transaction. */
    {.read = "select log_index, term from applied", .each = db_load_applied},

    /* cluster */
    {.read = "select cluster_id, created_at from cluster",
     .each = db_load_cluster},

    /* brokers */
    {.read = "select * from brokers",
     .children = "select name, host, port from broker_listeners "
                 "where broker_id = ? order by place",
     .each = db_load_broker},

    /* broker_configs: after brokers. */
    {.read = "select broker_id, name, value from broker_configs",
     .each = db_load_throttle,
     .since = STATE_SCHEMA_OF_FEATURES},

    /* cluster_configs: before topics. */
    {.read = "select layer, resource, name, value from cluster_configs",
     .each = db_load_cluster_config,
     .since = STATE_SCHEMA_OF_AGREEMENTS},

    /* group_configs */
    {.read = "select group_id, name, value from group_configs",
     .each = db_load_group_config,
     .since = STATE_SCHEMA_OF_QUEUES},

    /* topic_incarnations: before topics. */
    {.read = "select name, incarnation from topic_incarnations",
     .each = db_load_incarnation,
     .since = STATE_SCHEMA_OF_FEATURES},

    /* topics */
    {.read = "select * from topics",
     .children = "select * from partitions where topic = ? order by partition",
     .more_children = "select name, value from topic_configs where topic = ?",
     .each = db_load_topic},

    /* the views among the topics; below level 11, the inner query finds
     * the outer legacy_fields */
    {.read = "select name, topic_id, created_at, source, view_of, "
             "view_definition, (select legacy_fields from topics where name = "
             "t.name) from topics t, (select 1 as legacy_fields) "
             "where view_of is not null",
     .each = db_load_view,
     .since = STATE_SCHEMA_OF_FEATURES},

    /* producer_ids */
    {.read = "select coalesce(max(first_id + id_count), 0) from producer_ids",
     .each = db_load_producer_ids},

    /* backup_holds */
    {.read = "select id, renewed_index, lease_ms from backup_holds",
     .each = db_load_hold,
     .since = STATE_SCHEMA_OF_HOLDS},

    /* mirror_partitions: after topics. */
    {.read = "select * from mirror_partitions",
     .each = db_load_mirror_facts,
     .since = STATE_SCHEMA_OF_STANDBYS},

    /* coordinators */
    {.read = "select slot, broker_id, epoch from coordinators",
     .each = db_load_coordinator},

    /* groups */
    {.read = "select * from groups",
     .children =
         "select * from group_members where group_id = ? order by place",
     .each = db_load_group},

    /* offsets */
    {.read = "select group_id, topic, partition, \"offset\", leader_epoch, "
             "metadata, committed_at, expire_at from offsets",
     .each = db_load_offset},

    /* view_readers: after offsets. */
    {.read = "select * from view_readers",
     .each = db_load_view_reader,
     .since = OFFSETS_READER_LEVEL},

    /* offset_progress: after offsets. */
    {.read = "select * from offset_progress",
     .each = db_load_progress,
     .since = STATE_SCHEMA_OF_PROGRESS},

    /* queue_positions and queue_ranges: after offsets. */
    {.read = "select * from queue_positions "
             "left join queue_ranges using (group_id, topic, partition)",
     .each = db_load_queue,
     .since = STATE_SCHEMA_OF_QUEUES},

    /* losses */
    {.read = "select reader, topic_id, partition, topic, first_offset, "
             "end_offset, cause, at, ifnull(accepted_at, -1) from losses",
     .each = db_load_loss,
     .since = STATE_SCHEMA_OF_LOSSES},

    /* loss_checks */
    {.read = "select * from loss_checks",
     .each = db_load_loss_check,
     .since = STATE_SCHEMA_OF_LOSSES},

    /* awaited_apply */
    {.read = "select count(*) from awaited_apply",
     .each = db_load_awaited_apply,
     .since = QUEUE_DEFAULTS_LEVEL},

    /* queue_fence */
    {.read = "select log_index from queue_fence",
     .each = db_load_queue_fence,
     .since = STATE_SCHEMA_OF_QUEUES},

    /* config_history: of it only the next number is wanted back. */
    {.read = "select coalesce(max(change), 0) + 1 from config_history",
     .each = db_load_history},

    /* offsets_history */
    {.read = "select number, change, kind, at, group_id, topic_id, partition, "
             "old_offset from offsets_history order by number",
     .each = db_load_correction,
     .since = STATE_SCHEMA_OF_CORRECTIONS},

    /* plugins */
    {.read = "select name, generation, kind, version, sha256, put_at, "
             "(select count(*) from plugin_files f where f.plugin = p.name "
             "and f.generation = p.generation) from plugins p",
     .children = "select name, text from plugin_files "
                 "where plugin = ? and generation = ? order by place",
     .each = db_load_plugin,
     .since = STATE_SCHEMA_OF_PLUGINS},

    /* plugin_attachments: after topics and plugins. */
    {.read = "select * from plugin_attachments where stage in "
             "('partitioner', 'shadow_partitioner')",
     .each = db_load_partitioner,
     .since = STATE_SCHEMA_OF_PLUGINS},

    /* barriers: after topics. */
    {.read = "select * from barriers",
     .children = "select group_id, is_ignored from barrier_readers "
                 "where topic = ? order by place",
     .each = db_load_barrier,
     .since = STATE_SCHEMA_OF_BARRIERS},

    /* tier_store */
    {.read = "select store_id, readers from tier_store",
     .each = db_load_tier_store,
     .since = TIER_LEVEL},

    /* tier_partitions, with their tier_objects: after topics. */
    {.read = "select distinct topic from tier_partitions",
     .children = "select partition, log_start, tiered_end, spans "
                 "from tier_partitions where topic = ?",
     .more_children = "select * from tier_objects where topic = ? and state != "
                      "'deleting' order by partition, first_offset",
     .each = db_load_tiered_topic,
     .since = TIER_LEVEL},

    /* the other tier_objects */
    {.read = "select * from tier_objects where state = 'deleting'",
     .each = db_load_deleting,
     .since = TIER_LEVEL},

    /* alert_rules, deleted_alerts, alerts */
    {.read = "select * from alert_rules union all "
             "select name, null, 0, 0, log_index from deleted_alerts",
     .children = "select labels, value, state, since, error from alerts "
                 "where name = ? order by state = 'failed', labels",
     .each = db_load_alert,
     .since = STATE_SCHEMA_OF_ALERTS},

    /* pipeline_checkpoints */
    {.read = "select pipeline, checkpoint from pipeline_checkpoints",
     .each = db_load_checkpoint,
     .since = STATE_SCHEMA_OF_CHECKPOINTS},

    /* plugin_lineups */
    {.read = "select (select count(*) from plugin_attachments a where a.topic "
             "= l.topic), * from plugin_lineups l",
     .children = "select * from plugin_attachments where topic = ? and stage "
                 "not in ('partitioner', 'shadow_partitioner') order by place",
     .each = db_load_lineup,
     .since = STATE_SCHEMA_OF_LINEUPS},

    /* security */
    {.read = "select * from security",
     .each = db_load_security,
     .is_of_auth = true,
     .since = STATE_SCHEMA_OF_FEATURES},

    /* superusers */
    {.read = "select * from superusers",
     .each = db_load_superuser,
     .is_of_auth = true,
     .since = STATE_SCHEMA_OF_FEATURES},

    /* users */
    {.read = "select * from users",
     .children = "select * from user_roles where name = ? order by role",
     .more_children = "select * from user_passwords where name = ?",
     .each = db_load_user,
     .is_of_auth = true,
     .since = STATE_SCHEMA_OF_FEATURES},

    /* acls */
    {.read = "select * from acls",
     .each = db_load_acl,
     .is_of_auth = true,
     .since = STATE_SCHEMA_OF_FEATURES},

    /* quotas */
    {.read = "select * from quotas",
     .each = db_load_quota,
     .is_of_auth = true,
     .since = STATE_SCHEMA_OF_FEATURES},

    /* transactions: idle ids are forgotten in the order of their loading. */
    {.read = "select * from transactions order by updated_at",
     .each = db_load_transaction,
     .since = STATE_SCHEMA_OF_FEATURES},

    /* transaction_partitions */
    {.read = "select transactional_id, topic_id, partition "
             "from transaction_partitions",
     .each = db_load_txn_partition,
     .since = STATE_SCHEMA_OF_FEATURES},

    /* transaction_offsets */
    {.read = "select transactional_id, topic_id, partition, group_id, "
             "\"offset\", leader_epoch, metadata, stored_at, number, "
             "superseded from transaction_offsets",
     .each = db_load_txn_offset,
     .since = STATE_SCHEMA_OF_FEATURES},

    /* schema_registry */
    {.read = "select revision, last_id from schema_registry",
     .each = db_load_registry,
     .since = REGISTRY_LEVEL},

    /* schema_ids and schemas */
    {.read = "select id, type, fingerprint, text, refs, form from schema_ids "
             "left join schemas using (id, type)",
     .each = db_load_schema,
     .since = REGISTRY_LEVEL},

    /* schema_versions */
    {.read = "select * from schema_versions",
     .each = db_load_schema_version,
     .since = REGISTRY_LEVEL},

    /* schema_conflicts */
    {.read = "select id, mirror from schema_conflicts",
     .each = db_load_schema_conflict,
     .since = STATE_SCHEMA_OF_STANDBYS},

    /* subjects */
    {.read = "select * from subjects",
     .each = db_load_subject,
     .since = REGISTRY_LEVEL},

    /* digest: last, as it covers the tables above. */
    {.read = "select log_index, digest from digest",
     .each = db_check_digest,
     .since = STATE_SCHEMA_OF_REPLICATION},
};

static enum err db_load_table(struct db_loader *loader,
                              const struct db_table *table)
{
    enum err err = ERR_NONE;

    if (table->children != NULL) {
        err = db_prepare(loader->db, table->children, false, &loader->children,
                         loader->why);
    }
    if (err == ERR_NONE && table->more_children != NULL) {
        err = db_prepare(loader->db, table->more_children, false,
                         &loader->more_children, loader->why);
    }
    if (err == ERR_NONE) {
        err = db_each(loader, table->read, table->each);
    }
    sqlite3_finalize(loader->children);
    sqlite3_finalize(loader->more_children);
    loader->children = NULL;
    loader->more_children = NULL;
    arena_reset(&loader->arena);
    return err;
}

static enum err db_load_version(struct db_loader *loader, sqlite3_stmt *row)
{
    loader->state->schema_version = db_i32(row, 0);
    return ERR_NONE;
}

static enum err db_load_tables(struct db *db, bool only_auth,
                               struct state *state, struct why *why)
{
    struct db_loader loader = {.db = db, .state = state, .why = why};
    enum err err = db_exec(db, "begin", why);

    if (err != ERR_NONE) {
        return err;
    }
    must(state->index == 0 && db->queue.index == 0);
    err = db_each(&loader, "pragma user_version", db_load_version);
    for (size_t i = 0; i < ARRAY_COUNT(db_tables) && err == ERR_NONE &&
                       state->schema_version > 0;
         i++) {
        if ((db_tables[i].is_of_auth || !only_auth) &&
            state->schema_version >= db_tables[i].since) {
            err = db_load_table(&loader, &db_tables[i]);
        }
    }
    sqlite3_exec(db->sql, "commit", NULL, NULL, NULL);
    db->committed = state->index;
    return err;
}

enum err db_load(struct db *db, struct state *state, struct why *why)
{
    return db_load_tables(db, false, state, why);
}

enum err db_read_auth(const char *path, const struct auth **out,
                      struct why *why)
{
    struct topic_settings defaults;
    struct state state;
    struct db *db = NULL;
    enum err err = db_open_reader(path, &db, why);

    if (err) {
        return err;
    }
    topic_settings_init(&defaults);
    state_init(&state, &defaults);
    err = db_load_tables(db, true, &state, why);
    *out = err ? NULL : auth_ref(state.auth);
    db_abandon(db);
    state_fini(&state);
    return err;
}
