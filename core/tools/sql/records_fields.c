/* records_fields.c - see records_fields.h. */
#include "tools/sql/records_fields.h"

#include "plugin/format/json_marks.h"
#include "tools/sql/records_text.h"

/* Records beyond these limits weigh 1 each. */
enum {
    FIELDS_KEY_BYTES_MAX = 1024,
    FIELDS_BYTES_MAX = 32 << 20,
    FIELDS_ENTRY_BYTES = 128, /* of a set of fields, besides its text */
};

void fields_reader_fini(struct fields_reader *reader)
{
    map_fini(&reader->repeats);
    arena_reset(&reader->arena);
    *reader = (struct fields_reader){0};
}

void fields_reader_next(struct fields_reader *reader)
{
    memset(reader->is_json, 0, sizeof(reader->is_json));
    reader->is_weighed = false;
}

bool fields_reader_repeat(struct fields_reader *reader)
{
    void *count;

    reader->is_repeating = reader->is_weighed = true;
    while (map_next(&reader->repeats, &reader->repeat_at, &reader->repeat,
                    &count)) {
        reader->weight = *(int64_t *)count;
        if (reader->weight > 0) {
            return true;
        }
    }
    fields_reader_fini(reader); /* a query may have many passes */
    return false;
}

static bool fields_is_of(const struct records_field *field,
                         enum records_column column)
{
    return field->column == column && !field->is_weight;
}

/* Sets the result to the chosen field of a row after the last record. */
static void fields_give_repeat(const struct fields_reader *reader,
                               sqlite3_context *context)
{
    const char *text = reader->repeat.ptr;

    for (const struct records_field *at = reader->fields->items;
         at < reader->field; at++) {
        text += fields_is_of(at, reader->field->column) ? strlen(text) + 1 : 0;
    }
    if (*text != '\0') {
        sqlite3_result_text(context, text, -1, SQLITE_TRANSIENT);
    }
}

/* Equal fields make SQLite read equal columns, unless a query names a weight
 * itself. */
static int fields_refuse(sqlite3_context *context)
{
    sqlite3_result_error(context,
                         "the columns \"$0\", \"$1\" and so on of records are "
                         "internal; do not name them",
                         -1);
    return -1;
}

int fields_reader_choose(struct fields_reader *reader, sqlite3_context *context,
                         int column)
{
    const struct records_field *field;

    reader->field = NULL;
    if (column < RECORDS_FIELD) {
        /* All rows of a pass have the same topic. */
        reader->columns_read |= column != RECORDS_TOPIC;
        return reader->is_repeating && column != RECORDS_TOPIC
                   ? fields_refuse(context)
                   : column;
    }
    if (reader->fields == NULL ||
        column - RECORDS_FIELD >= (int)reader->fields->count) {
        return -1;
    }
    field = reader->field = &reader->fields->items[column - RECORDS_FIELD];
    reader->columns_read |= 1U << field->column;
    if (field->is_weight) {
        bool is_known = reader->is_weighed;

        reader->weight = is_known ? reader->weight : 1;
        reader->is_weighed = true;
        sqlite3_result_int64(context, reader->weight);
        if (is_known || reader->columns_read != 1U << field->column) {
            return -1;
        }
    } else if (reader->is_repeating) {
        if (field->column != reader->repeat_column) {
            return fields_refuse(context);
        }
        fields_give_repeat(reader, context);
        return -1;
    }
    return (int)field->column;
}

/* The number of blanks that tell the type of a field: see field_types.h.
 * found: its JSON, or null. */
static size_t fields_count_blanks(const struct fields_reader *reader,
                                  const struct records_field *field,
                                  struct str found)
{
    const struct json_mark *mark =
        field->uses == 0 || found.len == 0
            ? NULL
            : json_marks_at(reader->marks, found.ptr);

    return mark != NULL &&
                   field_type_needs_id(json_mark_type(mark), field->uses)
               ? mark->logical_id
               : 0;
}

/* Sets the result to a field that may be converted. False: it is not set. */
static bool fields_give_typed(struct fields_reader *reader,
                              sqlite3_context *context, struct str json)
{
    const struct records_field *field = reader->field;
    struct str found;
    size_t blanks;
    char *text;

    if (field->uses == 0 || reader->marks->count == 0 ||
        !json_field_find(json, field->path, &reader->is_json[field->column],
                         &found)) {
        return false;
    }
    blanks = fields_count_blanks(reader, field, found);
    if (blanks > 0) {
        text = sqlite3_mprintf("%*s%.*s", (int)blanks, "", STR_ARG(found));
        if (text == NULL) {
            sqlite3_result_error_nomem(context);
        } else {
            sqlite3_result_text(context, text, -1, sqlite3_free);
        }
    } else if (!str_is_null(found)) {
        json_field_result(context, found);
    }
    return true;
}

/* Joins all fields of the text. Returns the bytes; 0: they are too long, or
 * only json_field_give() can read them. */
static size_t fields_join(struct fields_reader *reader, struct str json,
                          char key[FIELDS_KEY_BYTES_MAX])
{
    enum records_column column = reader->field->column;
    size_t bytes = 0;

    for (size_t i = 0; i < reader->fields->count; i++) {
        const struct records_field *field = &reader->fields->items[i];
        struct str found;
        size_t blanks;

        if (!fields_is_of(field, column)) {
            continue;
        }
        if (!json_field_find(json, field->path, &reader->is_json[column],
                             &found)) {
            return 0;
        }
        blanks = fields_count_blanks(reader, field, found);
        if (blanks + found.len >= FIELDS_KEY_BYTES_MAX - bytes) {
            return 0;
        }
        memset(key + bytes, ' ', blanks);
        bytes += blanks;
        memcpy(key + bytes, found.len == 0 ? "" : found.ptr, found.len);
        bytes += found.len;
        key[bytes++] = '\0';
    }
    return bytes;
}

/* Returns the weight of the record with this text. */
static int64_t fields_weigh(struct fields_reader *reader, struct str json)
{
    char key[FIELDS_KEY_BYTES_MAX];
    size_t bytes = fields_join(reader, json, key);
    int64_t *count = map_find(&reader->repeats, str_sub(key, bytes));

    if (count != NULL) {
        ++*count;
        return 0;
    }
    if (bytes > 0 && reader->bytes < FIELDS_BYTES_MAX) {
        (void)map_put(&reader->repeats, str_sub(key, bytes),
                      ARENA_NEW(&reader->arena, int64_t));
        reader->bytes += bytes + FIELDS_ENTRY_BYTES;
        reader->repeat_column = reader->field->column;
    }
    return 1;
}

bool fields_reader_give(struct fields_reader *reader, sqlite3_context *context,
                        struct str bytes)
{
    const struct records_field *field = reader->field;
    bool is_text;

    if (field == NULL) {
        return false;
    }
    if (fields_give_typed(reader, context, bytes)) {
        return true;
    }
    is_text = reader->is_json[field->column] || records_is_text(bytes);
    if (!field->is_weight) {
        json_field_give(reader->json, context, bytes, is_text, field->path,
                        &reader->is_json[field->column]);
    } else if (is_text) {
        reader->weight = fields_weigh(reader, bytes);
        sqlite3_result_int64(context, reader->weight);
    }
    return true;
}
