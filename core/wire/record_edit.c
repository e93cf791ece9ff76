/* record_edit.c - see record_edit.h. */
#include "wire/record_edit.h"

enum { RECORD_EDIT_LENGTHS_BYTES = 10 }; /* two varints */

void record_edit_add_header(struct record *record, const char *name,
                            struct str value, struct arena *arena)
{
    struct str key = str_of(name);
    struct writer out;

    writer_init(&out, arena,
                record->headers.len + key.len + value.len +
                    RECORD_EDIT_LENGTHS_BYTES);
    writer_raw(&out, record->headers.ptr, record->headers.len);
    writer_varint(&out, (int32_t)key.len);
    writer_raw(&out, key.ptr, key.len);
    writer_varint(&out, (int32_t)value.len);
    writer_raw(&out, value.ptr, value.len);
    record->headers = writer_output(&out);
    record->headers_count++;
}
