/* plugin_run_verb.c - plugin run: the decision about each record of the input.
 *
 * Each record is a batch of its own, so that each has its own time limit. Rows
 * are printed as soon as no more input is waiting: whoever types a line sees
 * its partition at once. */
#include "cli/cli_private.h"
#include "cli/input.h"
#include "cli/print.h"
#include "cli_plugin/decide.h"
#include "cli_plugin/kit_assignor.h"
#include "cli_plugin/plugin_verb.h"
#include "client/client_topic.h"
#include "script/value.h"
#include <inttypes.h>
#include <stdio.h>

enum {
    RUN_ROWS_MAX = 1000,
    RUN_TEXT_BYTES = 30,
    RUN_RESULT_BYTES = 200,
    RUN_LINGER_MS = 5
};

struct run_job {
    struct decide decide;
    struct input input;
    struct print_table table;
    struct arena arena; /* of its rows */
    int32_t rows;
    bool json;
};

/* A text as a cell: short, on one line. */
static struct str run_cell(struct arena *arena, struct str text,
                           size_t bytes_max)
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

static void run_json(const struct decision *decision)
{
    printf("{\"line\":%" PRId64 ",", decision->line);
    print_json_bytes(stdout, "key", decision->key);
    printf(",\"from\":%" PRId32 ",\"to\":%" PRId32 ",\"error\":",
           decision->from, decision->to);
    print_json_text(stdout, str_of(decision->why));
    if (decision->fate != CHAIN_KEEP) {
        printf(",\"verdict\":\"%s\",\"reason\":",
               chain_fate_name(decision->fate));
        print_json_text(stdout, str_of(decision->reason));
    }
    fputs("}\n", stdout);
}

/* decide.take */
static void run_take(void *arg, const struct decision *decision)
{
    struct run_job *job = arg;
    struct arena *arena = &job->arena;

    if (job->json) {
        run_json(decision);
        return;
    }
    print_table_add(
        &job->table,
        (struct str[]){arena_printf(arena, "%" PRId64, decision->line),
                       run_cell(arena, decision->key, RUN_TEXT_BYTES),
                       run_cell(arena, decision->value, RUN_TEXT_BYTES),
                       arena_printf(arena, "%" PRId32, decision->from),
                       decision->fate != CHAIN_KEEP
                           ? STR_LIT("-")
                           : arena_printf(arena, "%" PRId32, decision->to),
                       arena_str(arena, str_of(run_note(arena, decision)))});
    job->rows++;
}

/* decide.take, for a serializer */
static void run_take_verdict(void *arg, const struct decision *decision)
{
    struct run_job *job = arg;
    struct arena *arena = &job->arena;
    const char *verdict =
        decision->why != NULL ? "error" : chain_fate_name(decision->fate);
    struct str result = STR_LIT("unchanged");

    if (job->json) {
        printf("{\"line\":%" PRId64 ",\"verdict\":\"%s\",", decision->line,
               verdict);
        print_json_bytes(stdout, "value", decision->result);
        printf(",\"stored_bytes\":%zu,\"reason\":", decision->stored_bytes);
        print_json_text(stdout, str_of(decision->reason));
        fputs("}\n", stdout);
        return;
    }
    if (decision->reason != NULL) {
        result = arena_str(arena, str_of(decision->reason));
    } else if (decision->is_changed) {
        result = run_cell(arena, decision->result, RUN_RESULT_BYTES);
    }
    print_table_add(
        &job->table,
        (struct str[]){arena_printf(arena, "%" PRId64, decision->line),
                       run_cell(arena, decision->key, RUN_TEXT_BYTES),
                       run_cell(arena, decision->value, RUN_TEXT_BYTES),
                       str_of(verdict), result});
    job->rows++;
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
    fflush(stdout);
}

/* input.add */
static enum err run_add(void *arg, const struct sender_record *record,
                        struct why *why)
{
    struct run_job *job = arg;

    return decide_add(&job->decide, &record->record, record->partition,
                      record->line, why);
}

static enum err run_lines(struct run_job *job, struct why *why)
{
    struct lines *lines = &job->input.lines;
    enum err err = ERR_NONE;
    struct str line;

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

int plugin_verb_run(const struct args *args)
{
    struct run_job job = {
        .json = args_has(args, "json"),
        .table = {.titles = {"line", "key", "value", "from", "to", "result"},
                  .columns = 6},
        .decide = {.records_max = 1, .take = run_take},
        .input.add = run_add};
    struct kit kit = {.program = NULL};
    struct why why = {{0}};
    int code = ARGS_MISUSED;
    enum err err;

    job.table.arena = &job.arena;
    job.decide.arg = &job;
    job.input.arg = &job;
    if (!kit_partitions(args, &job.decide.partitions) ||
        !input_options(&job.input, args, true)) {
        return ARGS_MISUSED;
    }
    if (!kit_open(&kit, args, &job.decide, &code)) {
        kit_free(&kit);
        return code;
    }
    if (kit_is_assignor(&kit)) {
        code = kit_assignor_run(&kit, args);
    } else {
        if (job.decide.is_serializer) {
            job.decide.take = run_take_verdict;
            job.table = (struct print_table){
                .arena = &job.arena,
                .titles = {"line", "key", "value", "verdict", "result"},
                .columns = 5};
        }
        cli_catch_signals();
        err = run_lines(&job, &why);
        code = err                      ? cli_failed(&why)
               : job.decide.failed == 0 ? ARGS_DONE
                                        : ARGS_FAILED;
    }
    decide_free(&job.decide);
    input_free(&job.input);
    kit_free(&kit);
    arena_reset(&job.arena);
    return code;
}
