/* record_edit.c - see record_edit.h. */
#include "wire/record_edit.h"

enum { RECORD_EDIT_LENGTHS_BYTES = 10 }; /* two varints */

void record_edit_write_header(struct writer *out,
                              const struct record_header *header)
{
    writer_varint(out, (int32_t)header->key.len);
    writer_raw(out, header->key.ptr, header->key.len);
    writer_varint(out,
                  str_is_null(header->value) ? -1 : (int32_t)header->value.len);
    writer_raw(out, header->value.ptr, header->value.len);
}

void record_edit_add_header(struct record *record, const char *name,
                            struct str value, struct arena *arena)
{
    struct str key = str_of(name);
    struct writer out;

    writer_init(&out, arena,
                record->headers.len + key.len + value.len +
                    RECORD_EDIT_LENGTHS_BYTES);
    writer_raw(&out, record->headers.ptr, record->headers.len);
    record_edit_write_header(&out, &(struct record_header){key, value});
    record->headers = writer_output(&out);
    record->headers_count++;
}

struct record record_edit_of(const struct batch_record *record,
                             struct arena *arena)
{
    struct record out = {.key = record->key,
                         .value = record->value,
                         .headers_count = record->headers_count,
                         .headers = record->headers_encoded};
    struct writer list;

    if (record->headers != NULL) {
        writer_init(&list, arena, RECORD_EDIT_LENGTHS_BYTES);
        for (int32_t i = 0; i < record->headers_count; i++) {
            record_edit_write_header(&list, &record->headers[i]);
        }
        out.headers = writer_output(&list);
    }
    return out;
}
