/* csv_table.c - fuzzes the input of `produce --csv`. Each row that is accepted
 * must become valid JSON, with and without a schema. */
#include "base/jsonscan.h"
#include "tools/topic/csv_record.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes);

static const char schema[] =
    "{\"properties\":{\"a\":{\"type\":\"number\"},\"b\":{\"type\":\"boolean\"},"
    "\"c\":{\"$ref\":\"#/$defs/1\"}},\"required\":[\"a\"],"
    "\"$defs\":{\"1\":{\"anyOf\":[{\"$ref\":\"#/$defs/1\"}],"
    "\"properties\":{\"a\":{\"type\":[\"array\",\"null\"]}}}}}";

static void check_row(struct csv_record *record, struct arena *arena)
{
    struct jsonscan_value read;
    struct str value;
    struct str key;
    struct why why;

    if (csv_record_write(record, arena, &key, &value, &why) == ERR_NONE) {
        struct jsonscan scan = {.at = value.ptr, .end = value.ptr + value.len};

        /* A cell of JSON can make the value too deep for the scanner. */
        must((jsonscan_read(&scan, &read) && jsonscan_ends(&scan)) ||
             scan.depth >= JSONSCAN_DEPTH_MAX);
        must(text_is_utf8(value) && (key.len > 0) == (record->key_count > 0));
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    static const char *const keys[] = {"a", "b"};
    struct arena arena = {0};
    struct csv_reader reader = {
        .rest = str_sub(data, bytes), .line = 1, .arena = &arena};
    struct csv_record record = {.key_titles = keys, .key_count = bytes % 3};
    struct csv_table table = {.width = 0};
    enum err err = ERR_NONE;
    struct jsontree *form;
    struct why why;

    if (bytes % 2 == 0) {
        must(jsontree_parse(str_of(schema), &arena, &form, &why) == ERR_NONE);
        record.value.field = csv_field_of_json(form);
    }
    while (!err && reader.rest.len > 0) {
        enum csv_row row;

        err = csv_table_read(&table, &reader, bytes % 5 == 0, &row, &why);
        if (!err && row == CSV_ROW_HEADER) {
            err = csv_record_lay_out(&record, &table, &why);
        } else if (!err && row == CSV_ROW_DATA) {
            for (size_t i = 0; i < table.width; i++) {
                csv_column_survey(&table.columns[i]);
            }
            check_row(&record, &arena);
        }
    }
    csv_record_fini(&record);
    csv_table_fini(&table);
    arena_reset(&arena);
    return 0;
}
