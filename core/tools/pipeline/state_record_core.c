/* state_record_core.c - see state_record_core.h. */
#include "tools/pipeline/state_record_core.h"

void state_record_write(const struct store_entry *entry, int64_t now_ms,
                        struct state_record *out)
{
    struct batch_record *record = &out->record;

    *record = (struct batch_record){.timestamp = now_ms,
                                    .key = entry->key,
                                    .value = entry->value,
                                    .headers = out->headers};
    if (str_is_null(entry->value)) {
        return;
    }
    if (entry->is_json) {
        out->headers[record->headers_count++] =
            (struct record_header){STR_LIT("type"), STR_LIT("json")};
    }
    if (entry->due_ms != STORE_NEVER) {
        out->headers[record->headers_count++] = (struct record_header){
            STR_LIT("due"),
            decimal_print_whole(entry->due_ms < 0, (uint64_t)entry->due_ms,
                                out->due)};
    }
}

struct store_entry state_record_read(const struct record *record)
{
    struct store_entry entry = {
        .key = record->key, .value = record->value, .due_ms = STORE_NEVER};
    struct record_header header;
    struct reader in;
    int64_t due_ms;

    reader_init(&in, record->headers.ptr, record->headers.len);
    for (int32_t i = 0;
         i < record->headers_count && record_header_next(&in, &header); i++) {
        if (str_eq(header.key, STR_LIT("type"))) {
            entry.is_json = str_eq(header.value, STR_LIT("json"));
        } else if (str_eq(header.key, STR_LIT("due")) && header.value.len > 0 &&
                   str_to_i64(header.value, &due_ms)) {
            entry.due_ms = due_ms;
        }
    }
    return entry;
}
