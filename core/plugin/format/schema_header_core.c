/* schema_header_core.c - see schema_header_core.h. */
#include "plugin/format/schema_header_core.h"

#include "wire/record_edit.h"

const char *schema_header_name(enum schema_part part)
{
    return part == SCHEMA_KEY ? "__key_schema_id" : "__value_schema_id";
}

struct schema_header schema_header_find(const struct record *record,
                                        enum schema_part part)
{
    struct schema_header found = {0};
    struct record_header header;
    struct reader in;
    struct str name = str_of(schema_header_name(part));
    int count = 0;

    reader_init(&in, record->headers.ptr, record->headers.len);
    while (reader_left(&in) > 0 && record_header_next(&in, &header)) {
        if (str_eq(header.key, name)) {
            found.is_contested |=
                count++ > 0 && !str_eq(header.value, found.value);
            found.value = header.value;
        }
    }
    return found;
}

void schema_header_remove(struct record *record, enum schema_part part,
                          struct arena *arena)
{
    struct str name = str_of(schema_header_name(part));
    struct record_header header;
    struct writer out;
    struct reader in;

    writer_init(&out, arena, record->headers.len);
    reader_init(&in, record->headers.ptr, record->headers.len);
    while (reader_left(&in) > 0 && record_header_next(&in, &header)) {
        if (str_eq(header.key, name)) {
            record->headers_count--;
        } else {
            record_edit_write_header(&out, &header);
        }
    }
    record->headers = writer_output(&out);
}
