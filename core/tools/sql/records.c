/* records.c - the virtual table: partition after partition, each a scan. */
#include "tools/sql/records.h"

#include "base/mem.h"
#include "base/must.h"
#include "tools/sql/type_watch.h"
#include "tools/sql/records_back.h"
#include "tools/sql/records_decoded.h"
#include "tools/sql/records_fetch.h"
#include "tools/sql/records_fields.h"
#include "tools/sql/records_plan.h"
#include "tools/sql/records_scan.h"
#include "tools/sql/records_text.h"
#include <inttypes.h>
#include <stdlib.h>

static const char records_declaration[] =
    "create table records("
    "topic text, partition integer, \"offset\" integer, timestamp integer, "
    "key text, value text, headers text, producer_id integer hidden, "
    "producer_epoch integer hidden, sequence integer hidden, "
    "leader_epoch integer hidden, codec text hidden, "
    "batch_offset integer hidden, batch_bytes integer hidden, "
    "decoded text hidden, decoded_key text hidden, ";

struct records_table {
    sqlite3_vtab table; /* first: SQLite's part */
    struct records_options options;
    struct records_consumer consumer;
};

struct records_cursor {
    sqlite3_vtab_cursor cursor; /* first: SQLite's part */
    const struct records_options *options;
    struct records_query query;
    char *topic;                  /* of the query; NULL: none */
    int64_t partition;            /* that is scanned, or was last */
    struct records_folder folder; /* of the partition */
    struct records_scan scan;
    struct records_back back;   /* instead of scan, if query.is_backward */
    struct records_fetch fetch; /* instead of both, for views and masks */
    bool is_masked; /* the caller may not see the stored bytes of the topic */
    const struct records_row *row; /* of that which is used; NULL: none is */
    int64_t remote_id;             /* as in struct partition_range */
    struct records_decoded decoded;
    struct fields_reader fields;
    bool is_done;
    struct why why; /* of the last error */
};

static struct records_cursor *records_of(sqlite3_vtab_cursor *cursor)
{
    return container_of(cursor, struct records_cursor, cursor);
}

static int records_declare(sqlite3 *db, struct permit *permit)
{
    bool is_ours = permit == NULL || permit->is_ours;
    sqlite3_str *text = sqlite3_str_new(db);
    int result;

    sqlite3_str_appendall(text, records_declaration);
    for (int i = 0; i < RECORDS_FIELDS_MAX; i++) {
        sqlite3_str_appendf(text, "\"$%d\" hidden, ", i);
    }
    sqlite3_str_appendall(
        text, "primary key (topic, partition, \"offset\")) without rowid");
    if (!is_ours) {
        permit->is_ours = true;
    }
    result = sqlite3_str_errcode(text);
    result =
        result ? result : sqlite3_declare_vtab(db, sqlite3_str_value(text));
    sqlite3_free(sqlite3_str_finish(text));
    if (!is_ours) {
        permit->is_ours = false;
    }
    return result;
}

static int records_connect(sqlite3 *db, void *arg, int count,
                           const char *const *words, sqlite3_vtab **out,
                           char **error)
{
    const struct records_options *options = arg;
    struct records_table *table;
    int result = records_declare(db, options->permit);

    (void)count;
    (void)words;
    (void)error;
    if (result != SQLITE_OK) {
        return result;
    }
    /* It reads what the user could read by himself. */
    (void)sqlite3_vtab_config(db, SQLITE_VTAB_INNOCUOUS);
    table = MEM_NEW(struct records_table);
    table->options = *options;
    table->consumer.folder = options->data_folder;
    *out = &table->table;
    return SQLITE_OK;
}

static int records_disconnect(sqlite3_vtab *it)
{
    struct records_table *table = container_of(it, struct records_table, table);

    records_consumer_fini(&table->consumer);
    mem_free(table);
    return SQLITE_OK;
}

static int records_open(sqlite3_vtab *table, sqlite3_vtab_cursor **out)
{
    struct records_cursor *cursor = MEM_NEW(struct records_cursor);

    cursor->options =
        &container_of(table, struct records_table, table)->options;
    *out = &cursor->cursor;
    return SQLITE_OK;
}

/* Closes the partition that is scanned. */
static void records_leave(struct records_cursor *cursor)
{
    if (cursor->row == &cursor->scan.row) {
        records_scan_fini(&cursor->scan);
    } else if (cursor->row == &cursor->back.row) {
        records_back_fini(&cursor->back);
    } else if (cursor->row == &cursor->fetch.row) {
        records_fetch_fini(&cursor->fetch);
    }
    if (cursor->row != NULL) {
        records_folder_fini(&cursor->folder);
        cursor->row = NULL;
    }
}

static int records_close(sqlite3_vtab_cursor *it)
{
    struct records_cursor *cursor = records_of(it);

    records_leave(cursor);
    records_decoded_fini(&cursor->decoded);
    fields_reader_fini(&cursor->fields);
    mem_free(cursor->topic);
    mem_free(cursor);
    return SQLITE_OK;
}

/* SQLite's code, by which mistake_explain() tells a denial and a fault of the
 * cluster from a mistake in the query. */
static int records_code(enum err err)
{
    if (err == ERR_INVALID || err == ERR_UNKNOWN_TOPIC_OR_PARTITION) {
        return SQLITE_ERROR;
    }
    return err == ERR_DENIED ? SQLITE_AUTH : SQLITE_PROTOCOL;
}

/* Ends the query with what cursor->why says. */
static int records_fail(struct records_cursor *cursor, enum err err)
{
    sqlite3_vtab *table = cursor->cursor.pVtab;

    sqlite3_free(table->zErrMsg);
    table->zErrMsg = sqlite3_mprintf("%s", cursor->why.text);
    return records_code(err);
}

/* Begins to scan the partition, as far as the query wants any of it. */
static enum err records_enter(struct records_cursor *cursor,
                              const struct partition_range *log)
{
    struct records_range range = cursor->query.range;

    if (log->high_watermark < 0) {
        return why_set(&cursor->why, ERR_DAMAGED,
                       "the broker could not open %s-%" PRId64
                       ", or it has no leader: see `tidemark cluster status` "
                       "and the log of the broker",
                       cursor->topic, cursor->partition);
    }
    range.first = MAX(range.first, log->log_start);
    range.last = MIN(range.last, log->stable_offset - 1);
    if (range.first > range.last || range.since > range.until) {
        return ERR_NONE;
    }
    if (cursor->is_masked || !str_is_null(log->view_of)) {
        struct records_table *table =
            container_of(cursor->cursor.pVtab, struct records_table, table);

        cursor->fetch =
            (struct records_fetch){.range = range,
                                   .tiered_end = log->tiered_end,
                                   .is_backward = cursor->query.is_backward};
        cursor->row = &cursor->fetch.row;
        return records_fetch_start(&cursor->fetch, &table->consumer,
                                   str_of(cursor->topic),
                                   (int32_t)cursor->partition, &cursor->why);
    }
    cursor->remote_id = log->remote_id;
    records_folder_init(&cursor->folder, cursor->options, log,
                        str_of(cursor->topic), cursor->partition);
    if (cursor->query.is_backward) {
        records_back_init(&cursor->back, &cursor->folder, &range);
        cursor->row = &cursor->back.row;
    } else {
        records_scan_init(&cursor->scan, &cursor->folder, &range);
        cursor->row = &cursor->scan.row;
    }
    return ERR_NONE;
}

/* Goes on to the next partition that the query wants. Errors: ERR_NOT_FOUND
 * (there is none), ERR_DAMAGED, and those of the source. */
static enum err records_advance(struct records_cursor *cursor)
{
    struct partition_range log = {0};
    enum err err = ERR_NONE;

    records_leave(cursor);
    while (!err && cursor->row == NULL) {
        if (cursor->partition >= cursor->query.partition_last) {
            return ERR_NOT_FOUND;
        }
        err = partition_live_range(cursor->options->partitions,
                                   str_of(cursor->topic), ++cursor->partition,
                                   &log, &cursor->why);
        err = err ? err : records_enter(cursor, &log);
    }
    return err;
}

static int records_next(sqlite3_vtab_cursor *it)
{
    struct records_cursor *cursor = records_of(it);
    enum err err = ERR_NOT_FOUND;

    fields_reader_next(&cursor->fields);
    while (!cursor->fields.is_repeating) {
        if (cursor->row == &cursor->scan.row) {
            err = records_scan_next(&cursor->scan, &cursor->why);
        } else if (cursor->row == &cursor->back.row) {
            err = records_back_next(&cursor->back, &cursor->why);
        } else if (cursor->row == &cursor->fetch.row) {
            err = records_fetch_next(&cursor->fetch, &cursor->why);
        } else {
            err = ERR_NOT_FOUND;
        }
        if (err != ERR_NOT_FOUND) {
            break;
        }
        err = records_advance(cursor);
        if (err) {
            break;
        }
    }
    cursor->is_done = err != ERR_NONE && !fields_reader_repeat(&cursor->fields);
    return err == ERR_NONE || err == ERR_NOT_FOUND ? SQLITE_OK
                                                   : records_fail(cursor, err);
}

/* The right comes first, so its error does not tell whether the topic exists.
 * An unknown name is a mistake if it stands in the query; a name from another
 * table may be that of a deleted topic. */
static enum err records_check_topic(struct records_cursor *cursor)
{
    const struct sql_viewer *viewer = cursor->options->viewer;
    struct partition_range log;
    enum err err =
        viewer == NULL
            ? ERR_NONE
            : viewer->require_records(viewer->arg, str_of(cursor->topic),
                                      &cursor->is_masked, &cursor->why);

    if (err || !cursor->query.is_named) {
        return err;
    }
    err = partition_live_range(cursor->options->partitions,
                               str_of(cursor->topic), 0, &log, &cursor->why);
    return err != ERR_NOT_FOUND
               ? err
               : why_set(&cursor->why, ERR_UNKNOWN_TOPIC_OR_PARTITION,
                         "there is no topic \"%s\"; `tidemark topic list` "
                         "shows all",
                         cursor->topic);
}

static int records_filter(sqlite3_vtab_cursor *it, int number, const char *text,
                          int count, sqlite3_value **values)
{
    struct records_cursor *cursor = records_of(it);
    enum err err;

    (void)count;
    fields_reader_fini(&cursor->fields);
    cursor->fields.fields = cursor->options->fields;
    cursor->fields.json = cursor->options->json;
    cursor->fields.marks = &cursor->decoded.schemas.marks;
    records_leave(cursor);
    err = records_plan_read(number, text, values, &cursor->query, &cursor->why);
    if (err) {
        return records_fail(cursor, err);
    }
    if (str_is_null(cursor->query.topic)) {
        cursor->is_done = true; /* no topic equals the value */
        return SQLITE_OK;
    }
    mem_free(cursor->topic);
    cursor->topic = str_dup(cursor->query.topic);
    cursor->partition = cursor->query.partition_first - 1;
    err = records_check_topic(cursor);
    return err ? records_fail(cursor, err) : records_next(it);
}

static int records_eof(sqlite3_vtab_cursor *it)
{
    return records_of(it)->is_done;
}

/* ---- columns ---- */

static void records_number(sqlite3_context *context, int64_t number)
{
    if (number >= 0) {
        sqlite3_result_int64(context, number);
    }
}

/* SQLite copies the bytes: a sort or an aggregate keeps them for longer than a
 * batch is in memory. */
static void records_bytes(struct records_cursor *cursor,
                          sqlite3_context *context, struct str bytes)
{
    if (str_is_null(bytes) ||
        fields_reader_give(&cursor->fields, context, bytes)) {
        return;
    }
    if (records_is_text(bytes)) {
        sqlite3_result_text64(context, bytes.ptr, bytes.len, SQLITE_TRANSIENT,
                              SQLITE_UTF8);
    } else {
        sqlite3_result_blob64(context, bytes.ptr, bytes.len, SQLITE_TRANSIENT);
    }
}

static void records_headers(struct records_cursor *cursor,
                            sqlite3_context *context,
                            const struct record *record)
{
    char *text = NULL;
    size_t bytes = 0;
    FILE *out;

    if (record->headers_count == 0) {
        return;
    }
    out = open_memstream(&text, &bytes);
    must(out != NULL);
    records_write_headers(out, record);
    must(fclose(out) == 0);
    records_bytes(cursor, context, str_sub(text, bytes));
    free(text);
}

/* A column that the header of the batch answers. */
static void records_of_batch(sqlite3_context *context,
                             const struct records_row *row, int column)
{
    const struct batch_header *batch = &row->batch.header;

    switch (column) {
    case RECORDS_PRODUCER_ID:
        records_number(context, batch->producer_id);
        break;
    case RECORDS_PRODUCER_EPOCH:
        records_number(context, batch->producer_epoch);
        break;
    case RECORDS_SEQUENCE:
        if (batch->base_sequence >= 0) {
            records_number(context,
                           batch_sequence_add(
                               batch->base_sequence,
                               (int32_t)(row->offset - batch->base_offset)));
        }
        break;
    case RECORDS_LEADER_EPOCH:
        records_number(context, batch->leader_epoch);
        break;
    case RECORDS_CODEC:
        sqlite3_result_text(context,
                            compress_name(batch->attributes & BATCH_CODEC_MASK),
                            -1, SQLITE_STATIC);
        break;
    case RECORDS_BATCH_OFFSET:
        records_number(context, batch->base_offset);
        break;
    default:
        records_number(context, batch->bytes);
        break;
    }
}

static int records_of_consumers(struct records_cursor *cursor,
                                sqlite3_context *context,
                                const struct record *record, bool is_key)
{
    struct records_decoded_place place = {.source = cursor->options->source,
                                          .broker_id = cursor->remote_id,
                                          .topic = cursor->topic,
                                          .partition = cursor->partition,
                                          .offset = cursor->row->offset,
                                          .record = record,
                                          .is_key = is_key,
                                          .is_fetched = cursor->row ==
                                                        &cursor->fetch.row};
    struct str value = STR_NULL;

    place.wants_times =
        cursor->options->watch != NULL && cursor->options->watch->wants_times;
    if (records_decoded_find(&cursor->decoded, &place, &value, &cursor->why)) {
        sqlite3_result_error(context, cursor->why.text, -1);
        return SQLITE_ERROR;
    }
    if (cursor->options->watch != NULL) {
        type_watch_see(cursor->options->watch, is_key, value,
                       &cursor->decoded.schemas.marks);
    }
    records_bytes(cursor, context, value);
    return SQLITE_OK;
}

static void records_note_read(const struct records_cursor *cursor,
                              const char *column)
{
    struct records_place *place = cursor->options->read;

    if (place != NULL) {
        place->column = column;
        (void)str_copy(str_of(cursor->topic), place->topic,
                       sizeof(place->topic));
        place->partition = cursor->partition;
        place->offset = cursor->row->offset;
    }
}

/* A column for which the record is read. */
static int records_of_record(struct records_cursor *cursor,
                             sqlite3_context *context, int column)
{
    const struct record *record = cursor->row == &cursor->fetch.row
                                      ? &cursor->fetch.record
                                      : &cursor->back.record;

    if (cursor->row == &cursor->scan.row &&
        records_scan_read(&cursor->scan, &record, &cursor->why)) {
        sqlite3_result_error(context, cursor->why.text, -1);
        sqlite3_result_error_code(context, records_code(ERR_DAMAGED));
        return SQLITE_ERROR;
    }
    switch (column) {
    case RECORDS_TIMESTAMP:
        sqlite3_result_int64(
            context, record_timestamp(&cursor->row->batch.header, record));
        break;
    case RECORDS_KEY:
        records_note_read(cursor, "key");
        records_bytes(cursor, context, record->key);
        break;
    case RECORDS_VALUE:
        records_note_read(cursor, "value");
        records_bytes(cursor, context, record->value);
        break;
    case RECORDS_DECODED:
        records_note_read(cursor, "decoded");
        return records_of_consumers(cursor, context, record, false);
    case RECORDS_DECODED_KEY:
        records_note_read(cursor, "decoded_key");
        return records_of_consumers(cursor, context, record, true);
    default:
        records_headers(cursor, context, record);
        break;
    }
    return SQLITE_OK;
}

static int records_column(sqlite3_vtab_cursor *it, sqlite3_context *context,
                          int column)
{
    struct records_cursor *cursor = records_of(it);

    column = fields_reader_choose(&cursor->fields, context, column);
    switch (column) {
    case -1:
        break;
    case RECORDS_TOPIC:
        sqlite3_result_text(context, cursor->topic, -1, SQLITE_TRANSIENT);
        break;
    case RECORDS_PARTITION:
        sqlite3_result_int64(context, cursor->partition);
        break;
    case RECORDS_OFFSET:
        sqlite3_result_int64(context, cursor->row->offset);
        break;
    case RECORDS_TIMESTAMP:
    case RECORDS_KEY:
    case RECORDS_VALUE:
    case RECORDS_HEADERS:
    case RECORDS_DECODED:
    case RECORDS_DECODED_KEY:
        return records_of_record(cursor, context, column);
    default:
        records_of_batch(context, cursor->row, column);
        break;
    }
    return SQLITE_OK;
}

/* Never called: the table has no row ids. */
static int records_row_id(sqlite3_vtab_cursor *it, sqlite3_int64 *out)
{
    *out = records_of(it)->row->offset;
    return SQLITE_OK;
}

static const sqlite3_module records_module = {
    .xCreate = records_connect,
    .xConnect = records_connect,
    .xBestIndex = records_plan_choose,
    .xDisconnect = records_disconnect,
    .xDestroy = records_disconnect,
    .xOpen = records_open,
    .xClose = records_close,
    .xFilter = records_filter,
    .xNext = records_next,
    .xEof = records_eof,
    .xColumn = records_column,
    .xRowid = records_row_id,
};

enum err records_register(struct sqlite3 *db,
                          const struct records_options *options,
                          struct why *why)
{
    struct records_options *copy = MEM_NEW(struct records_options);
    int result;

    *copy = *options;
    result = sqlite3_create_module_v2(db, "records", &records_module, copy,
                                      mem_free);
    if (result == SQLITE_OK) {
        result =
            sqlite3_exec(db, "create virtual table temp.records using records",
                         NULL, NULL, NULL);
    }
    return result == SQLITE_OK ? ERR_NONE
                               : why_set(why, ERR_INVALID,
                                         "could not make the table records: %s",
                                         sqlite3_errmsg(db));
}
