/* emits.c - prints and counts the calls of a processor. */
#include "tools/plugin/emits.h"

#include "tools/plugin/shown.h"
#include <inttypes.h>

enum { EMITS_ROWS_MAX = 1000, EMITS_FOR_PAGES_MAX = 10 };

void emits_count(struct emits *emits, const struct decision *decision)
{
    emits->records += !decision->is_timer;
    emits->timers += decision->is_timer;
    emits->emitted += decision->emits_count;
    emits->dead_letters += decision->fate == CHAIN_DEAD_LETTER;
    emits->failed += decision->why != NULL;
}

void emits_write_counts(struct json *row, const struct emits *emits)
{
    JSON_ADD(row, JSON_NUMBER("timers", emits->timers),
             JSON_NUMBER("emits", emits->emitted),
             JSON_NUMBER("dead_letters", emits->dead_letters),
             JSON_NUMBER("failed", emits->failed));
}

void emits_write_call(struct json *row, const struct decision *decision,
                      bool is_for_page)
{
    size_t bytes_max = is_for_page ? SHOWN_FOR_PAGES_BYTES : RECORD_JSON_WHOLE;
    int32_t count = MIN(decision->emits_count,
                        is_for_page ? EMITS_FOR_PAGES_MAX : INT32_MAX);
    struct json list;

    JSON_ADD(
        row, JSON_IF(decision->is_timer, JSON_NUMBER("due", decision->due_ms)),
        JSON_IF(!decision->is_timer, JSON_NUMBER("partition", decision->from),
                JSON_NUMBER("offset", decision->line)),
        JSON_BYTES("key", str_sub(decision->given.key.ptr,
                                  MIN(decision->given.key.len, bytes_max))),
        JSON_WORD("error", decision->why),
        JSON_IF(decision->fate != CHAIN_KEEP,
                JSON_WORD("verdict", chain_fate_name(decision->fate)),
                JSON_WORD("reason", decision->reason)),
        JSON_IF(is_for_page,
                JSON_NUMBER("emits_count", decision->emits_count)));
    list = jsonwrite_array(row, "emits");
    for (int32_t i = 0; i < count; i++) {
        const struct processor_emit *emit = &decision->emits[i];
        struct json item = jsonwrite_object(&list, NULL);

        JSON_ADD(&item, JSON_TEXT("topic", emit->topic),
                 JSON_IF(emit->partition >= 0,
                         JSON_NUMBER("partition", emit->partition)),
                 JSON_NUMBER("timestamp", emit->record.timestamp));
        shown_record(&item, &emit->record, bytes_max);
        shown_decoded(&item, decision->decoder, &emit->record, bytes_max);
        jsonwrite_end(&item);
    }
    jsonwrite_end(&list);
}

void emits_flush(struct emits *emits)
{
    if (emits->rows > 0) {
        print_table_out(&emits->table, stdout);
        print_table_continue(&emits->table);
        arena_reset(&emits->arena);
        emits->rows = 0;
    }
    fflush(stdout);
}

/* The value, with the headers and the partition if the emit has them. */
static struct str emits_describe(struct arena *arena,
                                 const struct decoder *decoder,
                                 const struct processor_emit *emit)
{
    struct str out = shown_decoded_cell(arena, decoder, &emit->record,
                                        SCHEMA_VALUE, SHOWN_RESULT_BYTES);

    if (emit->record.headers_count > 0) {
        out = arena_printf(arena, "%s; headers: %s", out.ptr,
                           shown_headers(arena, &emit->record).ptr);
    }
    if (emit->partition >= 0) {
        out =
            arena_printf(arena, "%s; partition: %d", out.ptr, emit->partition);
    }
    return out;
}

/* emit: NULL for a call without emits. */
static void emits_add_row(struct emits *emits, const struct decision *decision,
                          const struct processor_emit *emit)
{
    struct arena *arena = &emits->arena;
    struct str cells[] = {STR_LIT("timer"), STR_LIT("-"), STR_LIT("-"),
                          STR_LIT("(no emit)")};

    if (!decision->is_timer) {
        cells[0] = emits->is_of_topic
                       ? arena_printf(arena, "%d:%" PRId64, decision->from,
                                      decision->line)
                       : arena_printf(arena, "%" PRId64, decision->line);
    }
    cells[2] =
        shown_decoded_cell(arena, decision->decoder,
                           emit != NULL ? &emit->record : &decision->given,
                           SCHEMA_KEY, SHOWN_TEXT_BYTES);
    if (emit != NULL) {
        cells[1] = shown_cell(arena, emit->topic, SHOWN_RESULT_BYTES);
        cells[3] = emits_describe(arena, decision->decoder, emit);
    } else if (decision->why != NULL) {
        cells[3] = arena_printf(arena, "error: %s", decision->why);
    } else if (decision->reason != NULL) {
        cells[3] = arena_printf(arena, "dead_letter: %s", decision->reason);
    }
    if (emits->table.columns == 0) {
        emits->table = (struct print_table){
            .arena = arena,
            .titles = {emits->is_of_topic ? "partition:offset" : "line",
                       "topic", "key", "result"},
            .columns = ARRAY_COUNT(cells)};
    }
    print_table_add(&emits->table, cells);
    if (++emits->rows == EMITS_ROWS_MAX) {
        emits_flush(emits);
    }
}

void emits_take(void *arg, const struct decision *decision)
{
    struct emits *emits = arg;

    emits_count(emits, decision);
    if (emits->is_json) {
        struct json row = JSON_BEGIN(stdout, JSON_NONE);

        emits_write_call(&row, decision, false);
        jsonwrite_end_row(&row);
        return;
    }
    /* Thousands of such rows would hide the emits of a replay. */
    if (decision->emits_count == 0 &&
        (!emits->is_of_topic || decision->why != NULL ||
         decision->reason != NULL)) {
        emits_add_row(emits, decision, NULL);
    }
    for (int32_t i = 0; i < decision->emits_count; i++) {
        emits_add_row(emits, decision, &decision->emits[i]);
    }
}

void emits_end(struct emits *emits, const struct decide *decide, FILE *out)
{
    emits_flush(emits);
    if (!emits->is_json) {
        fprintf(out,
                "records: %" PRId64 ", timers: %" PRId64 ", emits: %" PRId64
                ", dead letters: %" PRId64 ", failed: %" PRId64 "\n",
                emits->records, emits->timers, emits->emitted,
                emits->dead_letters, emits->failed);
    }
    if (decide->has_timers_left) {
        fprintf(stderr,
                "warning: stopped after %" PRId64
                " timers, because on_due keeps setting new ones\n",
                emits->timers);
    }
}
