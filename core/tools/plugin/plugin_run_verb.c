/* plugin_run_verb.c - plugin run: the decision about each record of the input.
 *
 * Each record is a batch of its own, so that each has its own time limit. Rows
 * are printed as soon as no more input is waiting: whoever types a line sees
 * its partition at once. */
#include "base/trace.h"
#include "tools/cli/cli_private.h"
#include "tools/cli/input.h"
#include "tools/cli/print.h"
#include "tools/cli/record_encoder.h"
#include "tools/plugin/decide_processor.h"
#include "tools/plugin/emits.h"
#include "tools/plugin/kit_assignor.h"
#include "tools/plugin/kit_chain.h"
#include "tools/plugin/kit_schemas.h"
#include "tools/plugin/plugin_verb.h"
#include "tools/plugin/shown.h"
#include "tools/plugin/verdicts.h"
#include "tools/client/client_topic.h"
#include <inttypes.h>
#include <stdio.h>

enum { RUN_ROWS_MAX = 1000, RUN_LINGER_MS = 5 };

struct run_job {
    struct cli cli;
    struct decide decide;
    struct kit_schemas schemas;
    struct record_encoder encoder;
    struct emits emits;
    struct input input;
    struct print_table table;
    struct arena arena; /* of its rows */
    int32_t rows;
    int64_t *counts; /* of the records that each partition would store */
    bool json;
};

static const char *run_note(struct arena *arena,
                            const struct decision *decision)
{
    if (decision->fate != CHAIN_KEEP) {
        return arena_printf(arena, "%s: %s", chain_fate_name(decision->fate),
                            decision->reason)
            .ptr;
    }
    return decision->why != NULL            ? decision->why
           : decision->to == decision->from ? "stays"
                                            : "moves";
}

static void run_take_placement(struct run_job *job,
                               const struct decision *decision)
{
    struct arena *arena = &job->arena;

    if (job->json) {
        struct json row = JSON_BEGIN(stdout, JSON_NONE);

        shown_placement(&row, decision, RECORD_JSON_WHOLE);
        jsonwrite_end_row(&row);
        return;
    }
    print_table_add(
        &job->table,
        (struct str[]){arena_printf(arena, "%" PRId64, decision->line),
                       shown_decoded_cell(arena, &job->decide.context.decoder,
                                          &decision->given, SCHEMA_KEY,
                                          SHOWN_TEXT_BYTES),
                       shown_decoded_cell(arena, &job->decide.context.decoder,
                                          &decision->given, SCHEMA_VALUE,
                                          SHOWN_TEXT_BYTES),
                       arena_printf(arena, "%" PRId32, decision->from),
                       decision->fate != CHAIN_KEEP
                           ? STR_LIT("-")
                           : arena_printf(arena, "%" PRId32, decision->to),
                       arena_str(arena, str_of(run_note(arena, decision)))});
    job->rows++;
}

/* Adds "label: text" to a list with semicolons. */
static struct str run_join(struct arena *arena, struct str list,
                           const char *label, const char *text)
{
    return arena_printf(arena, "%s%s%s%s", list.ptr, list.len > 0 ? "; " : "",
                        label, text);
}

/* The reason, and each part that has changed. */
static struct str run_result(struct run_job *job,
                             const struct decision *decision)
{
    const struct batch_record *result = &decision->result;
    const char *reason =
        decision->reason != NULL ? decision->reason : decision->why;
    struct arena *arena = &job->arena;
    struct str out = arena_str(arena, str_of(reason == NULL ? "" : reason));

    if (decision->is_changed[DECIDE_VALUE]) {
        out = run_join(arena, out, out.len > 0 ? "value: " : "",
                       shown_decoded_cell(arena, &job->decide.context.decoder,
                                          result, SCHEMA_VALUE,
                                          SHOWN_RESULT_BYTES)
                           .ptr);
    }
    if (decision->is_changed[DECIDE_KEY]) {
        out =
            run_join(arena, out, "key: ",
                     shown_decoded_cell(arena, &job->decide.context.decoder,
                                        result, SCHEMA_KEY, SHOWN_RESULT_BYTES)
                         .ptr);
    }
    if (shown_needs_key_change(&job->decide, decision)) {
        out = arena_printf(arena, "%s (" VERDICTS_KEY_NOTE ")", out.ptr);
    }
    if (decision->is_changed[DECIDE_HEADERS]) {
        out =
            run_join(arena, out, "headers: ", shown_headers(arena, result).ptr);
    }
    if (decision->is_changed[DECIDE_TIMESTAMP]) {
        out = run_join(arena, out, "timestamp: ",
                       arena_printf(arena, "%" PRId64, result->timestamp).ptr);
    }
    return out.len > 0 || decision->is_changed[DECIDE_VALUE]
               ? out
               : STR_LIT("unchanged");
}

static struct str run_route(struct arena *arena, const struct decoder *decoder,
                            const struct router_result *route)
{
    struct str out = STR_LIT("");
    char time[PRINT_TIME_BYTES];

    if (route->key_hash != 0) {
        out = run_join(
            arena, out, "key: ",
            shown_decoded_cell(arena, decoder,
                               &(struct batch_record){.key = route->key},
                               SCHEMA_KEY, SHOWN_RESULT_BYTES)
                .ptr);
    }
    if (route->at_ms > 0) {
        out = run_join(arena, out, "at: ", print_time(route->at_ms, time));
    }
    if (!str_is_null(route->text)) {
        out = run_join(arena, out, "to: ", route->text.ptr);
    }
    return out.len > 0 ? out : STR_LIT("any member, at once");
}

static void run_take_verdict(struct run_job *job,
                             const struct decision *decision)
{
    struct arena *arena = &job->arena;
    struct str cells[PRINT_COLUMNS_MAX];
    size_t count = 0;

    if (job->json) {
        struct json row = JSON_BEGIN(stdout, JSON_NONE);

        (job->decide.router != NULL ? shown_route : shown_result)(
            &row, &job->decide, decision, RECORD_JSON_WHOLE);
        jsonwrite_end_row(&row);
        return;
    }
    cells[count++] = arena_printf(arena, "%" PRId64, decision->line);
    cells[count++] =
        shown_decoded_cell(arena, &job->decide.context.decoder,
                           &decision->given, SCHEMA_KEY, SHOWN_TEXT_BYTES);
    cells[count++] =
        shown_decoded_cell(arena, &job->decide.context.decoder,
                           &decision->given, SCHEMA_VALUE, SHOWN_TEXT_BYTES);
    if (job->decide.partitioner.plugin != NULL) {
        cells[count++] = arena_printf(arena, "%" PRId32, decision->from);
        cells[count++] = decision->fate > CHAIN_MARKED
                             ? STR_LIT("-")
                             : arena_printf(arena, "%" PRId32, decision->to);
    }
    cells[count++] = str_of(shown_verdict(&job->decide, decision));
    cells[count] =
        decision->route != NULL
            ? run_route(arena, &job->decide.context.decoder, decision->route)
            : run_result(job, decision);
    print_table_add(&job->table, cells);
    job->rows++;
}

/* decide.take */
static void run_take(void *arg, const struct decision *decision)
{
    struct run_job *job = arg;

    if (decision->fate <= CHAIN_MARKED) {
        job->counts[decision->to]++;
    }
    if (job->decide.serializers_count == 0 && job->decide.router == NULL) {
        run_take_placement(job, decision);
    } else {
        run_take_verdict(job, decision);
    }
}

/* To stderr, because scripts read one row for each record from stdout. */
static void run_print_counts(const struct run_job *job)
{
    fputs("records per partition:", stderr);
    for (int32_t i = 0; i < job->decide.partitions; i++) {
        fprintf(stderr, " %" PRId32 "=%" PRId64, i, job->counts[i]);
    }
    fputc('\n', stderr);
}

/* Prints the rows that there are. */
static void run_print(struct run_job *job)
{
    if (job->rows > 0) {
        print_table_out(&job->table, stdout);
        print_table_continue(&job->table);
        arena_reset(&job->arena);
        job->rows = 0;
    }
    emits_flush(&job->emits);
    fflush(stdout);
}

/* input.add */
static enum err run_add(void *arg, const struct sender_record *record,
                        struct why *why)
{
    struct run_job *job = arg;
    struct batch_record given = record->record;
    enum err err = job->encoder.value.newest == NULL
                       ? ERR_NONE
                       : record_encoder_apply(&job->encoder, &given, why);

    job->decide.record_topic = job->input.topic;
    return err ? err
               : decide_add(&job->decide, &given, record->partition,
                            record->line, why);
}

static enum err run_lines(struct run_job *job, struct why *why)
{
    struct lines *lines = &job->input.lines;
    enum err err = ERR_NONE;
    struct str line;

    if (args_has(job->cli.args, "encode") &&
        record_encoder_open(&job->encoder, &job->decide.context.decoder,
                            decide_source(&job->decide), &job->input,
                            job->cli.args->arena, why)) {
        return ERR_NOT_FOUND;
    }
    while (!err && !client_stop) {
        if (lines_take(lines, &line)) {
            err = input_line(&job->input, line, why);
        } else if (lines->over) {
            break;
        } else {
            if (lines_wait(RUN_LINGER_MS)) {
                run_print(job);
            }
            err = lines_read(lines, why);
        }
        if (job->rows >= RUN_ROWS_MAX) {
            run_print(job);
        }
    }
    run_print(job);
    return err ? why_wrap(why, err, "standard input, line %" PRId64,
                          lines->number)
               : ERR_NONE;
}

/* Runs the lines through the started plugins. */
static void run_records(struct run_job *job)
{
    if (job->decide.serializers_count == 0 && job->decide.router == NULL) {
        job->table = (struct print_table){
            .titles = {"line", "key", "value", "from", "to", "result"},
            .columns = 6};
    } else if (job->decide.partitioner.plugin == NULL) {
        job->table = (struct print_table){
            .titles = {"line", "key", "value", "verdict", "result"},
            .columns = 5};
    } else {
        job->table =
            (struct print_table){.titles = {"line", "key", "value", "from",
                                            "to", "verdict", "result"},
                                 .columns = 7};
    }
    job->table.arena = &job->arena;
    job->decide.take = run_take;
    job->counts =
        arena_array(job->cli.args->arena, (size_t)job->decide.partitions,
                    sizeof(job->counts[0]));
    cli_catch_signals();
    cli_check(&job->cli, run_lines(job, &job->cli.why));
    if (job->decide.partitioner.plugin != NULL && job->decide.records > 1 &&
        !job->json) {
        run_print_counts(job);
    }
    cli_take_code(&job->cli, job->decide.failed == 0 ? ARGS_DONE : ARGS_FAILED);
}

static void run_processor(struct run_job *job)
{
    job->emits.is_json = job->json;
    job->decide.take = emits_take;
    job->decide.arg = &job->emits;
    cli_catch_signals();
    if (cli_check(&job->cli, run_lines(job, &job->cli.why))) {
        decide_processor_finish(&job->decide);
        emits_end(&job->emits, &job->decide, stderr);
    }
    cli_take_code(&job->cli, job->decide.failed == 0 ? ARGS_DONE : ARGS_FAILED);
}

int plugin_verb_run(const struct args *args)
{
    struct run_job job = {.cli.args = args,
                          .json = args_has(args, "json"),
                          .decide.records_max = 1,
                          .decide.is_strict = true,
                          .input.add = run_add};
    struct kit_chain chain = {.topic = str_of(args_value(args, "topic")),
                              .encodes = args_has(args, "encode"),
                              .logs_all = true,
                              .wants_checks = true};

    job.decide.arg = &job;
    job.input.arg = &job;
    if (!input_options(&job.input, args, true)) {
        return ARGS_MISUSED;
    }
    trace_level_set(TRACE_DEBUG);
    if (cli_take_code(&job.cli, kit_chain_open(&chain, args, &job.decide))) {
        job.decide.context.decoder = kit_schemas_open(
            &job.schemas, args, chain.settings, job.decide.context.topic);
        if (kit_is_assignor(chain.kits)) {
            kit_assignor_run(&job.cli, chain.kits);
        } else if (job.decide.processor != NULL) {
            run_processor(&job);
        } else {
            run_records(&job);
        }
    }
    record_encoder_fini(&job.encoder);
    kit_schemas_close(&job.schemas, &job.cli);
    decide_free(&job.decide);
    input_free(&job.input);
    kit_chain_free(&chain);
    arena_reset(&job.arena);
    return cli_end(&job.cli);
}
