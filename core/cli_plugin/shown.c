/* shown.c - prints records, and the decisions about them, as JSON. */
#include "cli_plugin/shown.h"

#include "base/must.h"
#include "cli/print.h"
#include "cli_plugin/verdicts.h"
#include "plugin/trial.h"
#include <inttypes.h>

void shown_record(const struct batch_record *record, size_t bytes_max)
{
    struct record encoded = {.key = record->key,
                             .value = record->value,
                             .headers_count = record->headers_count,
                             .headers = record->headers_encoded};
    struct plugin_batch batch = {0};
    struct arena arena = {0};
    struct record_iter iter;

    if (record->headers != NULL) { /* a batch encodes the list of headers */
        must(trial_batch(&arena, record, 1, &batch) == ERR_NONE);
        record_iter_init(&iter, batch.header, batch.payload);
        must(record_iter_next(&iter, &encoded));
    }
    record_json_write_fields(stdout, &encoded, bytes_max);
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

void shown_placement(const struct decision *decision, size_t bytes_max)
{
    printf("\"line\":%" PRId64 ",", decision->line);
    print_json_bytes(
        stdout, "key",
        str_sub(decision->key.ptr, MIN(decision->key.len, bytes_max)));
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
