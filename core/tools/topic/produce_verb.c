/* produce_verb.c - produce: values or lines to records.
 *
 * 1. lines_take() gives a line of the input as soon as there is a whole one.
 * 2. input_line() makes a record of it; sender_add() batches it.
 * 3. While more input is waiting, batches grow. As soon as there is none, all
 *    records are sent, so each line of a person who types, or of a slow pipe,
 *    arrives at once.
 * 4. At the end of the input (or Ctrl-C) the rest is sent and counted.
 *
 * Failure modes:
 * - A line that cannot become a record: all lines before it are written, and
 *   the message tells how to continue behind them.
 * - A record that is too large: all others that were read are written.
 * - The broker fails: the message tells which lines are surely written. */
#include "base/jsonwrite.h"
#include "base/streams.h"
#include "tools/cli/cli_private.h"
#include "tools/cli/input.h"
#include "tools/cli/print.h"
#include "tools/client/client_topic.h"
#include "base/mem.h"
#include "io/loop/file.h"
#include "tools/client/configs.h"
#include "base/units.h"
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

enum { PRODUCE_LINGER_MS = 5, PRODUCE_FILE_BYTES_MAX = 100 << 20 };

struct produce_job {
    struct cli cli;
    struct sender *sender;
    struct input input;
    int64_t from_line;    /* earlier lines are left out */
    int64_t added;        /* records */
    int64_t written_line; /* this line and all before it are acknowledged */
    int64_t shown_ms;
    int64_t begun_ms;  /* since 1970 */
    int64_t oldest_ms; /* that, or an earlier timestamp of a record */
    char *file; /* the bytes of --file, from mem_; NULL: it is not given */
    size_t file_bytes;
};

/* Shows progress once a second, where standard error is a terminal. */
static void produce_progress(struct produce_job *job, bool last)
{
    struct sender_totals totals = sender_totals(job->sender);
    struct arena arena = {0};
    int64_t now_ms = client_now_ms();

    if (!isatty(STDERR_FILENO) || isatty(STDIN_FILENO) ||
        (!last && now_ms - job->shown_ms < 1000) ||
        (last && job->shown_ms == 0)) {
        return;
    }
    job->shown_ms = now_ms;
    streams_clear_line();
    fprintf(stderr, "%s records, %s bytes%s",
            print_number(&arena, totals.records).ptr,
            print_number(&arena, totals.bytes).ptr, last ? "\n" : "");
    arena_reset(&arena);
}

/* Hands a record to the sender. */
static enum err produce_add(void *arg, const struct sender_record *record,
                            struct why *why)
{
    struct produce_job *job = arg;

    if (job->added++ == 0 && job->input.form == INPUT_VALUES &&
        input_is_envelope(record->record.value)) {
        fputs("note: this looks like the output of `consume --json`; to copy "
              "its records, add --json\n",
              stderr);
    }
    if (record->record.timestamp >= 0) {
        job->oldest_ms = MIN(job->oldest_ms, record->record.timestamp);
    }
    return sender_add(job->sender, record, why);
}

/* The message for a line that cannot become a record. */
static enum err produce_bad_line(const struct produce_job *job, int64_t number,
                                 const char *cause, struct why *why)
{
    if (number == job->from_line) {
        return why_set(why, ERR_INVALID,
                       "standard input, line %" PRId64
                       ": %s; nothing was written: correct the line and try "
                       "again",
                       number, cause);
    }
    return why_set(why, ERR_INVALID,
                   "standard input, line %" PRId64
                   ": %s; the lines before it are written: correct this one "
                   "and continue with --from-line %" PRId64,
                   number, cause, number);
}

/* The message for records that are too large. cause: of the first one. */
static enum err produce_too_large(const struct produce_job *job,
                                  const char *cause, struct why *why)
{
    struct sender_refusal refusal = sender_refused(job->sender);
    char more[40] = "";

    if (refusal.count > 1) {
        snprintf(more, sizeof(more), " and %" PRId64 " later ones",
                 refusal.count - 1);
    }
    if (refusal.line == refusal.last_line) {
        return why_set(why, ERR_MESSAGE_TOO_LARGE,
                       "standard input, line %" PRId64
                       ": %s; the lines before it are written: continue with "
                       "--from-line %" PRId64 ", or %" PRId64
                       " without this line",
                       refusal.line, cause, refusal.line, refusal.line + 1);
    }
    return why_set(
        why, ERR_MESSAGE_TOO_LARGE,
        "standard input, line %" PRId64 "%s: %s; the other lines up to %" PRId64
        " are written: send the missing lines by themselves and continue "
        "with --from-line %" PRId64,
        refusal.line, more, cause, refusal.last_line, refusal.last_line + 1);
}

/* Adds to the message which lines are written and how to continue. After an
 * error of the input it first sends the lines before. */
static enum err produce_explain(struct produce_job *job, enum err err,
                                struct why *why)
{
    struct why cause = *why;

    if (err == ERR_INVALID || err == ERR_DISK) {
        struct why flushed = {{0}};
        enum err other = sender_flush(job->sender, &flushed);

        if (!other && err == ERR_INVALID) {
            return produce_bad_line(job, job->input.lines.number, cause.text,
                                    why);
        }
        if (other) {
            err = other;
            cause = flushed;
        } else {
            job->written_line = job->input.lines.number;
        }
    }
    if (err == ERR_MESSAGE_TOO_LARGE) {
        return produce_too_large(job, cause.text, why);
    }
    if (job->written_line > 0) {
        return why_set(why, err,
                       "%s; the lines up to %" PRId64
                       " are written, later ones perhaps: continue with "
                       "--from-line %" PRId64,
                       cause.text, job->written_line, job->written_line + 1);
    }
    return why_set(why, err, "%s", cause.text);
}

/* All lines of the input. Sends what it has before it waits for more. */
static enum err produce_lines(struct produce_job *job, struct why *why)
{
    struct lines *lines = &job->input.lines;
    enum err err = ERR_NONE;
    struct str line;

    while (!err && !client_stop) {
        if (lines_take(lines, &line)) {
            if (lines->number >= job->from_line) {
                err = input_line(&job->input, line, why);
            }
            produce_progress(job, false);
        } else if (lines->over) {
            break;
        } else {
            if (lines_wait(PRODUCE_LINGER_MS)) {
                err = sender_flush(job->sender, why);
            }
            if (!err) {
                err = lines_read(lines, why);
            }
        }
        if (!err && sender_totals(job->sender).records == job->added) {
            job->written_line = lines->number;
        }
    }
    if (!err) {
        err = sender_flush(job->sender, why);
    }
    return err ? produce_explain(job, err, why) : ERR_NONE;
}

/* The values of the command line. */
static enum err produce_values(struct produce_job *job, struct why *why)
{
    const struct args *args = job->cli.args;
    enum err err = ERR_NONE;

    for (size_t i = 1; !err && i < args->operand_count; i++) {
        struct str value = str_of(args->operands[i]);

        job->input.lines.number = (int64_t)i;
        err = input_operand(&job->input, value, why);
        if (err == ERR_INVALID) {
            struct why flushed = {{0}};
            enum err other = sender_flush(job->sender, &flushed);

            if (other) {
                *why = flushed;
                return other;
            }
            return why_wrap(why, err, "value %zu", i);
        }
    }
    return err ? err : sender_flush(job->sender, why);
}

/* --file: its bytes are one value. */
static enum err produce_file(struct produce_job *job, struct why *why)
{
    enum err err =
        input_operand(&job->input, str_sub(job->file, job->file_bytes), why);

    return err ? err : sender_flush(job->sender, why);
}

/* A typo in the name creates a topic, so that gets a note. */
static enum err produce_open(struct produce_job *job,
                             const struct sender_options *options,
                             struct why *why)
{
    struct client_topics wanted = {.names = &options->topic, .count = 1};
    struct client *client = job->cli.client;
    struct metadata_response before;
    enum err err =
        client_metadata(client, &wanted, job->cli.args->arena, &before, why);
    enum err state = !err && before.topics_count == 1
                         ? client_error(before.topics[0].error_code)
                         : ERR_NONE;

    if (state == ERR_TOPIC_AUTHORIZATION_FAILED) {
        return client_topic_error(state, options->topic, STR_NULL, why);
    }
    if (!err || client_is_failover(client, err)) {
        err = sender_open(client, options, &job->sender, why);
    }
    if (!err && state == ERR_UNKNOWN_TOPIC_OR_PARTITION) {
        fprintf(stderr, "note: created topic \"%s\"\n", options->topic.ptr);
    }
    return err;
}

/* A copy keeps its timestamps, so retention may delete it within minutes. */
static void produce_warn_of_age(const struct produce_job *job, struct str topic)
{
    struct describe_configs_response_result configs;
    struct arena *arena = job->cli.args->arena;
    int64_t retention_ms;
    struct why why;

    if (job->oldest_ms < job->begun_ms &&
        configs_ask(job->cli.client, topic, arena, &configs, &why) ==
            ERR_NONE &&
        str_to_i64(configs_value(&configs, STR_LIT("retention.ms")),
                   &retention_ms) &&
        retention_ms >= 0 && job->begun_ms - job->oldest_ms > retention_ms &&
        !str_eq(configs_value(&configs, STR_LIT("cleanup.policy")),
                STR_LIT("compact")) &&
        !str_eq(configs_value(&configs, STR_LIT("message.timestamp.type")),
                STR_LIT("LogAppendTime"))) {
        fprintf(stderr,
                "warning: some records are older than the retention of \"%s\" "
                "(%s), so the broker may delete them at once: raise its "
                "retention.ms, and check that they are still there\n",
                topic.ptr, units_duration_readable(arena, retention_ms));
    }
}

static void produce_note_blanks(const struct input *input)
{
    if (input->blank_records > 0) {
        fprintf(stderr,
                "note: %" PRId64
                " blank line%s; `grep '[^[:space:]]'` removes them\n",
                input->blank_records,
                input->blank_records == 1 ? " became a record"
                                          : "s became records");
    }
}

/* Prints how many records were written, and with --json where they are. */
static void produce_summary(const struct produce_job *job)
{
    struct sender_totals totals = sender_totals(job->sender);
    struct sender_partition_totals part;
    struct json row;
    struct json list;

    if (!args_has(job->cli.args, "json")) {
        printf("%" PRId64 " record%s to topic \"%s\"\n", totals.records,
               totals.records == 1 ? "" : "s", job->cli.args->operands[0]);
        return;
    }
    row = JSON_BEGIN(stdout, JSON_WORD("topic", job->cli.args->operands[0]),
                     JSON_NUMBER("records", totals.records));
    list = jsonwrite_array(&row, "partitions");
    for (int32_t i = 0; sender_partition_totals(job->sender, i, &part); i++) {
        /* The broker answers less than -1 if records have moved. */
        struct json_member first =
            JSON_NULL_IF(part.first_offset < -1,
                         JSON_NUMBER("first_offset", part.first_offset));

        if (part.records > 0) {
            JSON_ADD(&list,
                     JSON_OBJECT(NULL, JSON_NUMBER("partition", part.partition),
                                 first, JSON_NUMBER("records", part.records)));
        }
    }
    jsonwrite_end(&list);
    jsonwrite_end_row(&row);
}

/* Reads the options that say how a line becomes a record. */
static void produce_input_options(struct produce_job *job)
{
    struct cli *cli = &job->cli;
    const struct args *args = cli->args;

    if (cli_is_ok(cli) &&
        !input_options(&job->input, args, args_has(args, "json"))) {
        cli_take_code(cli, ARGS_MISUSED);
    }
    if (args_has(args, "from-line") && args->operand_count > 1) {
        cli_misuse(cli, "--from-line is for standard input, not for values of "
                        "the command line");
    }
    job->from_line = cli_number(cli, "from-line", 1, INT64_MAX, 1);
}

static void produce_read_file(struct produce_job *job)
{
    struct cli *cli = &job->cli;
    const struct args *args = cli->args;
    size_t count;
    const char *const *paths = args_values(args, "file", &count);

    if (count > 0 &&
        (count > 1 || args->operand_count > 1 || args_has(args, "keys") ||
         args_has(args, "records") || args_has(args, "from-line"))) {
        cli_misuse(cli, "--file sends one whole file as one value: leave out "
                        "other values, --keys, --records and --from-line; for "
                        "a record from each line, use < FILE");
    }
    if (count > 0 && cli_is_ok(cli)) {
        cli_check(cli,
                  disk_read_all(disk_real(), paths[0], PRODUCE_FILE_BYTES_MAX,
                                &job->file, &job->file_bytes, &cli->why));
    }
}

static void produce_options(struct cli *cli, struct sender_options *options)
{
    const char *codec = args_value(cli->args, "compression");
    const char *acks = args_value(cli->args, "acks");

    *options = (struct sender_options){.topic = str_of(cli->args->operands[0]),
                                       .codec = CODEC_NONE,
                                       .acks = -1};
    if (codec != NULL && !compress_find(str_of(codec), &options->codec)) {
        cli_misuse(cli,
                   "--compression: expected none, gzip, snappy, lz4 or "
                   "zstd, got \"%s\"",
                   codec);
    }
    if (acks != NULL && strcmp(acks, "all") != 0) {
        if (strcmp(acks, "0") != 0 && strcmp(acks, "1") != 0) {
            cli_misuse(cli, "--acks: expected 0, 1 or all, got \"%s\"", acks);
        }
        options->acks = acks[0] == '0' ? 0 : 1;
    }
    options->partition =
        (int32_t)cli_number(cli, "partition", 0, INT32_MAX, -1);
}

int produce_verb(const struct args *args)
{
    struct produce_job job = {.cli.args = args, .input.add = produce_add};
    struct cli *cli = &job.cli;
    struct sender_options options;
    enum err err;

    job.input.arg = &job;
    job.begun_ms = job.oldest_ms = input_now_ms();
    produce_options(cli, &options);
    produce_input_options(&job);
    produce_read_file(&job);
    if (!cli_open_client(cli)) {
        mem_free(job.file);
        return cli_end(cli);
    }
    cli_catch_signals();
    err = produce_open(&job, &options, &cli->why);
    if (!err) {
        err = args_has(args, "file")     ? produce_file(&job, &cli->why)
              : args->operand_count == 1 ? produce_lines(&job, &cli->why)
                                         : produce_values(&job, &cli->why);
        produce_progress(&job, true);
        produce_note_blanks(&job.input);
        if (!err) {
            produce_warn_of_age(&job, options.topic);
        }
        produce_summary(&job);
        sender_close(job.sender);
    }
    mem_free(job.file);
    input_free(&job.input);
    cli_check(cli, err);
    return cli_end(cli);
}
