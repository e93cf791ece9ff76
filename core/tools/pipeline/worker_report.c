/* worker_report.c - prints the rows that server/workers/workers_status.c reads.
 */
#include "tools/pipeline/worker_private.h"

#include "base/jsonwrite.h"
#include "base/mem.h"
#include "base/memtext.h"
#include "io/loop/child.h"

#include <inttypes.h>

enum { WORKER_REPORT_MS = 1000, WORKER_REPORT_KEY_BYTES = 1024 };

static void worker_report_send(struct memtext *text)
{
    child_write(memtext_get(text));
    memtext_free(text);
}

size_t worker_tables_bytes(const struct worker *worker)
{
    size_t bytes = store_bytes(worker->state.store);

    for (int32_t i = 0; i < worker->lookups_count; i++) {
        bytes += lookup_table_bytes(worker->lookups[i].rows);
    }
    return bytes;
}

void worker_report_counters(struct worker *worker)
{
    struct worker_report *report = &worker->report;
    struct memtext text;
    struct json row = JSON_BEGIN(memtext_open(&text), JSON_NONE);
    struct json list = jsonwrite_array(&row, "emitted");

    for (int32_t i = 0; i < worker->targets_count; i++) {
        JSON_ADD(&list, JSON_NUMBER(NULL, worker->outputs[i].emitted));
        report->counters[WORKER_EMITTED] += worker->outputs[i].emitted;
        worker->outputs[i].emitted = 0;
    }
    jsonwrite_end(&list);
    list = jsonwrite_array(&row, "counters");
    for (int i = 0; i < WORKER_COUNTERS; i++) {
        JSON_ADD(&list, JSON_NUMBER(NULL, report->counters[i]));
        report->counters[i] = 0;
    }
    jsonwrite_end(&list);
    report->memory_bytes = worker_tables_bytes(worker);
    JSON_ADD(&row, JSON_NUMBER("state_keys", store_count(worker->state.store)),
             JSON_NUMBER("memory_bytes", report->memory_bytes));
    jsonwrite_end_row(&row);
    worker_report_send(&text);
}

void worker_report_event(const char *name)
{
    struct memtext text;

    JSON_ROW(memtext_open(&text), JSON_BOOL(name, true));
    worker_report_send(&text);
}

void worker_report_log(void *arg, enum trace_level level, struct str text)
{
    struct memtext row;

    (void)arg;
    JSON_ROW(memtext_open(&row), JSON_TEXT("log", text),
             JSON_NUMBER("level", (int)level));
    worker_report_send(&row);
}

void worker_report_lookups(struct worker *worker)
{
    struct str topic = STR_LIT("");
    struct memtext row;

    for (int32_t i = 0; i < worker->lookups_count; i++) {
        if (worker->lookups[i].rows->half_deleted > 0) {
            topic = worker->lookups[i].receiver.topic;
        }
    }
    if (!str_eq(topic, worker->report.half_deleted)) {
        worker->report.half_deleted = topic;
        JSON_ROW(memtext_open(&row), JSON_TEXT("half_deleted", topic));
        worker_report_send(&row);
    }
}

void worker_report_wait(const struct worker_wait *wait)
{
    struct memtext row;

    JSON_ROW(memtext_open(&row), JSON_WORD("wait", wait->text.text),
             JSON_NUMBER("cause", (int)wait->cause),
             JSON_BOOL("is_problem", wait->is_problem));
    worker_report_send(&row);
}

void worker_report_error(struct worker *worker, struct worker_place place,
                         struct str key, struct str reason)
{
    struct memtext text;
    struct json members;

    if (worker->program == NULL || worker->report.errors++ > 0) {
        return;
    }
    key.len = MIN(key.len, (size_t)WORKER_REPORT_KEY_BYTES);
    members = jsonwrite_bare(memtext_open(&text));
    JSON_ADD(&members, JSON_TEXT("script_error", reason),
             JSON_NUMBER("partition", place.partition),
             JSON_NUMBER("offset", place.offset), JSON_BYTES("key", key));
    worker->report.error_row = str_dup(memtext_get(&text));
    memtext_free(&text);
}

/* A value travels as text, because jsontree keeps only whole numbers. */
static void worker_report_metrics(const struct worker *worker, FILE *out)
{
    struct arena arena = {0};
    const struct plugin_metric *all;
    size_t count = plugin_program_metrics(worker->program, &arena, &all);
    struct json row = JSON_BEGIN(out, JSON_NONE);
    struct json list = jsonwrite_array(&row, "metrics");

    for (size_t i = 0; i < count; i++) {
        JSON_ADD(&list,
                 JSON_OBJECT(NULL, JSON_BYTES("name", all[i].name),
                             JSON_BYTES("labels", all[i].labels),
                             JSON_WORD("kind", all[i].kind),
                             JSON_TEXT("value", arena_printf(&arena, "%.17g",
                                                             all[i].value)),
                             JSON_NUMBER("count", all[i].count)));
    }
    jsonwrite_end(&list);
    jsonwrite_end_row(&row);
    arena_reset(&arena);
}

void worker_report_script(struct worker *worker)
{
    struct worker_report *report = &worker->report;
    struct memtext text;

    if (!report->has_called_script || client_now_ms() < report->next_ms) {
        return;
    }
    worker_report_metrics(worker, memtext_open(&text));
    if (report->errors > 0) {
        JSON_ROW(text.out, JSON_SPLICE(str_of(report->error_row)),
                 JSON_NUMBER("count", report->errors));
        mem_free(report->error_row);
    }
    worker_report_send(&text);
    report->errors = 0;
    report->has_called_script = false;
    report->next_ms = client_now_ms() + WORKER_REPORT_MS;
}

void worker_report_end(struct worker *worker, enum err err)
{
    struct worker_place at = worker->failed_at;
    struct why *texts[] = {&worker->why, &worker->unquoted};
    struct memtext text;

    worker->report.next_ms = 0;
    worker_report_script(worker);
    if (!err) {
        return;
    }
    for (size_t i = 0; i < ARRAY_COUNT(texts); i++) {
        if (at.offset >= 0 && texts[i]->text[0] != '\0') {
            (void)why_wrap(texts[i], err,
                           "at offset %" PRId64 " of \"%.*s-%" PRId32 "\"",
                           at.offset, STR_ARG(worker->source_names[at.source]),
                           at.partition);
        }
    }
    JSON_ROW(memtext_open(&text), JSON_WORD("failure", worker->why.text),
             JSON_WORD("unquoted", worker->unquoted.text),
             JSON_TEXT("rejected_by", worker->rejected_by),
             JSON_NUMBER("mismatch", (int)worker->mismatch),
             JSON_NUMBER("count", 1), JSON_NUMBER("source", at.source),
             JSON_NUMBER("partition", at.partition),
             JSON_NUMBER("offset", at.offset));
    worker_report_send(&text);
}
