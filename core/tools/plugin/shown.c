/* shown.c - see shown.h. */
#include "tools/plugin/shown.h"

#include "metadata/model/registry_core.h"
#include "tools/plugin/verdicts.h"
#include "plugin/lua/value.h"
#include "wire/record_edit.h"

struct str shown_cell(struct arena *arena, struct str text, size_t bytes_max)
{
    size_t bytes = MIN(text.len, bytes_max);

    if (str_is_null(text)) {
        return STR_LIT("-");
    }
    while (bytes < text.len && bytes > 0 &&
           ((uint8_t)text.ptr[bytes] & 0xc0) == 0x80) {
        bytes--; /* not within a character */
    }
    return arena_printf(arena, "%s%s",
                        value_escape(arena, str_sub(text.ptr, bytes)).ptr,
                        bytes < text.len ? "..." : "");
}

struct str shown_decoded_cell(struct arena *arena,
                              const struct decoder *decoder,
                              const struct batch_record *record,
                              enum schema_part part, size_t bytes_max)
{
    struct arena scratch = {0};
    const struct record whole = record_edit_of(record, &scratch);
    struct decoder_found found =
        decoder_identify(decoder, &whole, part, &scratch);
    struct str json = STR_NULL;
    struct why why;
    struct str cell =
        found.schema == NULL ||
                decoder_json(found.schema, found.bytes, &scratch, &json, &why)
            ? shown_cell(arena, schema_part_of(&whole, part), bytes_max)
            : arena_printf(arena, "%s %s",
                           registry_type_name(found.schema->type),
                           shown_cell(arena, json, bytes_max).ptr);

    arena_reset(&scratch);
    return cell;
}

struct str shown_headers(struct arena *arena, const struct batch_record *record)
{
    struct str out = STR_LIT("none");
    struct record_header header;
    struct reader r;

    reader_init(&r, record->headers_encoded.ptr, record->headers_encoded.len);
    for (int32_t i = 0;
         i < record->headers_count && record_header_next(&r, &header); i++) {
        if (out.len > SHOWN_RESULT_BYTES) {
            return arena_printf(arena, "%s, ...", out.ptr);
        }
        out = arena_printf(
            arena, "%s%s%s=%s", i == 0 ? "" : out.ptr, i == 0 ? "" : ", ",
            shown_cell(arena, header.key, SHOWN_RESULT_BYTES).ptr,
            shown_cell(arena, header.value, SHOWN_RESULT_BYTES).ptr);
    }
    return out;
}

void shown_record(struct json *row, const struct batch_record *record,
                  size_t bytes_max)
{
    struct arena arena = {0};
    const struct record encoded = record_edit_of(record, &arena);

    record_json_write_fields(row, &encoded, bytes_max);
    arena_reset(&arena);
}

void shown_decoded(struct json *row, const struct decoder *decoder,
                   const struct batch_record *record, size_t bytes_max)
{
    struct arena arena = {0};
    struct record stored = record_edit_of(record, &arena);
    struct record decoded = {
        .key = decoder_read(decoder, &stored, SCHEMA_KEY, &arena),
        .value = decoder_read(decoder, &stored, SCHEMA_VALUE, &arena)};

    record_json_write_decoded(row, &stored, &decoded, bytes_max);
    arena_reset(&arena);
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

void shown_placement(struct json *row, const struct decision *decision,
                     size_t bytes_max)
{
    JSON_ADD(
        row, JSON_NUMBER("line", decision->line),
        JSON_BYTES("key", str_sub(decision->given.key.ptr,
                                  MIN(decision->given.key.len, bytes_max))),
        JSON_NUMBER("from", decision->from), JSON_NUMBER("to", decision->to),
        JSON_WORD("error", decision->why),
        JSON_IF(decision->fate != CHAIN_KEEP,
                JSON_WORD("verdict", chain_fate_name(decision->fate)),
                JSON_WORD("reason", decision->reason)));
}

void shown_route(struct json *row, const struct decide *decide,
                 const struct decision *decision, size_t bytes_max)
{
    const struct router_result *route = decision->route;

    JSON_ADD(row, JSON_NUMBER("line", decision->line),
             JSON_WORD("verdict", shown_verdict(decide, decision)),
             JSON_WORD("reason", decision->reason),
             JSON_WORD("error", decision->why));
    if (route != NULL) {
        struct str key =
            str_sub(route->key.ptr, MIN(route->key.len, bytes_max));

        JSON_ADD(row,
                 JSON_OBJECT("route", JSON_BYTES("key", key),
                             route->at_ms > 0 ? JSON_NUMBER("at", route->at_ms)
                                              : JSON_NULL("at"),
                             JSON_TEXT("to", route->text)));
    }
}

void shown_result(struct json *row, const struct decide *decide,
                  const struct decision *decision, size_t bytes_max)
{
    struct json changed;

    JSON_ADD(row, JSON_NUMBER("line", decision->line),
             JSON_WORD("verdict", shown_verdict(decide, decision)));
    if (decision->fate > CHAIN_MARKED) {
        JSON_ADD(row, JSON_NULL("key"), JSON_NULL("value"),
                 JSON_NULL("headers"), JSON_NULL("timestamp"));
    } else {
        shown_record(row, &decision->result, bytes_max);
        shown_decoded(row, &decide->context.decoder, &decision->result,
                      bytes_max);
        JSON_ADD(row, JSON_NUMBER("timestamp", decision->result.timestamp));
    }
    changed = jsonwrite_array(row, "changed");
    for (enum decide_part part = 0; part < DECIDE_PARTS; part++) {
        if (decision->is_changed[part]) {
            JSON_ADD(&changed, JSON_WORD(NULL, decide_part_name(part)));
        }
    }
    jsonwrite_end(&changed);
    JSON_ADD(row, JSON_NUMBER("from", decision->from),
             JSON_NUMBER("to", decision->to),
             JSON_NUMBER("stored_bytes", decision->stored_bytes),
             JSON_WORD("reason", decision->reason),
             JSON_WORD("error", decision->why),
             JSON_IF(shown_needs_key_change(decide, decision),
                     JSON_WORD("note", "the new key " VERDICTS_KEY_NOTE)));
}
