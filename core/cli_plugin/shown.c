/* shown.c - prints records, and the decisions about them, as JSON. */
#include "cli_plugin/shown.h"

#include "base/text.h"
#include "cli/print.h"
#include "cli_plugin/verdicts.h"
#include <inttypes.h>

enum { SHOWN_HEADER_BYTES = 32 }; /* that each header counts beyond its own */

static void shown_bytes(const char *name, struct str bytes, size_t bytes_max)
{
    struct str begin = str_sub(bytes.ptr, MIN(bytes.len, bytes_max));

    if (begin.len == bytes.len) {
        print_json_bytes(stdout, name, bytes);
        return;
    }
    if (text_is_utf8(bytes)) {
        begin.len = text_utf8(begin);
    }
    print_json_bytes(stdout, name, begin);
    printf(",\"%s_bytes\":%zu", name, bytes.len);
}

static void shown_headers(const struct batch_record *record, size_t bytes_max)
{
    struct record_header header;
    struct reader r;
    size_t bytes = 0;
    int32_t count = 0;

    fputs("\"headers\":[", stdout);
    reader_init(&r, record->headers_encoded.ptr, record->headers_encoded.len);
    for (; count < record->headers_count && bytes < bytes_max; count++) {
        if (record->headers != NULL) {
            header = record->headers[count];
        } else if (!record_header_next(&r, &header)) {
            break;
        }
        fputs(count == 0 ? "{" : ",{", stdout);
        shown_bytes("name", header.key, bytes_max);
        fputc(',', stdout);
        shown_bytes("value", header.value, bytes_max);
        fputc('}', stdout);
        bytes += header.key.len + header.value.len + SHOWN_HEADER_BYTES;
    }
    fputc(']', stdout);
    if (count < record->headers_count) {
        printf(",\"headers_count\":%" PRId32, record->headers_count);
    }
}

void shown_record(const struct batch_record *record, size_t bytes_max)
{
    shown_bytes("key", record->key, bytes_max);
    fputc(',', stdout);
    shown_bytes("value", record->value, bytes_max);
    fputc(',', stdout);
    shown_headers(record, bytes_max);
}

const char *shown_verdict(const struct decide *decide,
                          const struct decision *decision)
{
    return decision->why != NULL && !decide->is_declared
               ? "error"
               : chain_fate_name(decision->fate);
}

bool shown_needs_key_change(const struct decide *decide,
                            const struct decision *decision)
{
    return decision->is_changed[DECIDE_KEY] && !decide->is_declared;
}

void shown_placement(const struct decision *decision, size_t bytes_max)
{
    printf("\"line\":%" PRId64 ",", decision->line);
    shown_bytes("key", decision->key, bytes_max);
    printf(",\"from\":%" PRId32 ",\"to\":%" PRId32 ",\"error\":",
           decision->from, decision->to);
    print_json_text(stdout, str_of(decision->why));
    if (decision->fate != CHAIN_KEEP) {
        printf(",\"verdict\":\"%s\",\"reason\":",
               chain_fate_name(decision->fate));
        print_json_text(stdout, str_of(decision->reason));
    }
}

void shown_result(const struct decide *decide, const struct decision *decision,
                  size_t bytes_max)
{
    const char *comma = "";

    printf("\"line\":%" PRId64 ",\"verdict\":\"%s\",", decision->line,
           shown_verdict(decide, decision));
    if (decision->fate > CHAIN_MARKED) {
        fputs("\"key\":null,\"value\":null,\"headers\":null,\"timestamp\":null",
              stdout);
    } else {
        shown_record(&decision->result, bytes_max);
        printf(",\"timestamp\":%" PRId64, decision->result.timestamp);
    }
    fputs(",\"changed\":[", stdout);
    for (enum decide_part part = 0; part < DECIDE_PARTS; part++) {
        if (decision->is_changed[part]) {
            printf("%s\"%s\"", comma, decide_part_name(part));
            comma = ",";
        }
    }
    printf("],\"from\":%" PRId32 ",\"to\":%" PRId32
           ",\"stored_bytes\":%zu,\"reason\":",
           decision->from, decision->to, decision->stored_bytes);
    print_json_text(stdout, str_of(decision->reason));
    fputs(",\"error\":", stdout);
    print_json_text(stdout, str_of(decision->why));
    if (shown_needs_key_change(decide, decision)) {
        fputs(",\"note\":\"the new key " VERDICTS_KEY_NOTE "\"", stdout);
    }
}
