/* produce_verb.c - produce: values or lines to records.
 *
 * 1. lines_take() gives a line of the input as soon as there is a whole one.
 * 2. input_line() makes a record of it; sender_add() batches it. With --csv,
 *    csv_input_take() does both steps. --encode then changes its format.
 * 3. While more input is waiting, batches grow. As soon as there is none, all
 *    records are sent, so each line of a person who types, or of a slow pipe,
 *    arrives at once.
 * 4. At the end of the input (or Ctrl-C) the rest is sent and counted.
 *
 * Failure modes:
 * - A line that cannot become a record, or whose timestamp has expired: all
 *   lines before it are written, and the message tells how to continue.
 * - A row of CSV that fails the check before sending: nothing is written.
 * - A record that is too large, or with --csv or --encode one that the topic
 *   refuses: all others that were read are written.
 * - The broker fails: the message tells which lines are surely written. */
#include "base/registry.h"
#include "base/streams.h"
#include "base/units.h"
#include "tools/cli/cli_private.h"
#include "tools/cli/print.h"
#include "tools/client/client_topic.h"
#include "tools/client/configs.h"
#include "base/mem.h"
#include "io/loop/file.h"
#include "tools/topic/produce_job.h"
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

enum { PRODUCE_LINGER_MS = 5, PRODUCE_FILE_BYTES_MAX = 100 << 20 };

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

static enum err produce_encode(struct produce_job *job,
                               struct batch_record *record, struct why *why)
{
    if (!job->has_matched_keys && !str_is_null(record->key) &&
        !registry_has_prefix(record->key)) {
        job->has_matched_keys = true;
        produce_match_keys(job);
    }
    return record_encoder_apply(&job->encoder, record, why);
}

static enum err produce_ask_retention(struct produce_job *job, struct why *why)
{
    const struct args *args = job->cli.args;
    struct describe_configs_response_result configs;
    enum err err = sender_flush(job->sender, why);

    err = err ? err
              : configs_ask(job->cli.client, str_of(args->operands[0]),
                            args->arena, &configs, why);
    job->has_retention = true;
    if (err ||
        !str_to_i64(configs_value(&configs, STR_LIT("retention.ms")),
                    &job->retention_ms) ||
        str_eq(configs_value(&configs, STR_LIT("cleanup.policy")),
               STR_LIT("compact")) ||
        str_eq(configs_value(&configs, STR_LIT("message.timestamp.type")),
               STR_LIT("LogAppendTime"))) {
        job->retention_ms = -1;
    }
    return err;
}

/* A copy keeps its timestamps, so retention could delete it within minutes. */
static enum err produce_check_age(struct produce_job *job, int64_t timestamp,
                                  struct why *why)
{
    struct arena *arena = job->cli.args->arena;
    const char *topic = job->cli.args->operands[0];
    char time[PRINT_TIME_BYTES];
    enum err err;

    if (timestamp < 0 || timestamp >= job->begun_ms) {
        return ERR_NONE;
    }
    err = job->has_retention ? ERR_NONE : produce_ask_retention(job, why);
    if (err || job->retention_ms < 0 ||
        input_now_ms() - timestamp <= job->retention_ms) {
        return err;
    }
    job->has_expired = true;
    return why_set(why, ERR_INVALID,
                   "the record is from %s, so the retention of %s would delete "
                   "it at once: raise that with `tidemark topic alter %s "
                   "--config retention.ms=DURATION`, or leave out the timestamps",
                   print_time(timestamp, time),
                   units_duration_readable(arena, job->retention_ms), topic);
}

/* Hands a record to the sender. */
static enum err produce_add(void *arg, const struct sender_record *record,
                            struct why *why)
{
    struct produce_job *job = arg;
    struct sender_record out = *record;
    struct str value = record->record.value;
    enum err err = job->input.encodes_values
                       ? produce_encode(job, &out.record, why)
                       : ERR_NONE;

    if (err && input_is_envelope(value)) {
        return why_set(
            why, err, "this is a record of `consume --json`, so add --records");
    }
    if (err || job->sender == NULL) {
        return err;
    }
    err = produce_check_age(job, record->record.timestamp, why);
    if (err) {
        return err;
    }
    if (job->added == 0 && !job->input.encodes_values) {
        job->sends_plain_json = value.len > 0 && value.ptr[0] == '{';
    }
    if (job->added++ == 0 && job->input.form == INPUT_VALUES &&
        job->csv.input == NULL && input_is_envelope(value)) {
        fputs("note: this looks like the output of `consume --json`; to copy "
              "its records, add --json\n",
              stderr);
    }
    return sender_add(job->sender, &out, why);
}

static void produce_refused(void *arg, int64_t line, struct str reason)
{
    struct produce_job *job = arg;

    job->refused++;
    fprintf(stderr, "tidemark: %s %" PRId64 " was not written: ",
            job->source == NULL ? "value" : "line", MAX(line, 1));
    print_field(stderr, reason);
    fputc('\n', stderr);
}

/* The message for a line that cannot become a record. */
static enum err produce_bad_line(const struct produce_job *job, int64_t number,
                                 const char *cause, struct why *why)
{
    if (job->added == 0) {
        return why_set(
            why, ERR_INVALID,
            "%s, line %" PRId64 ": %.380s; nothing was written%s", job->source,
            number, cause,
            job->csv.input == NULL && !job->has_expired ? ": correct the line and try again" : "");
    }
    return why_set(
        why, ERR_INVALID,
        "%s, line %" PRId64
        ": %.380s; the %slines before it are written: %scontinue with --from-line %" PRId64,
        job->source, number, cause, job->refused > 0 ? "other " : "",
        job->has_expired ? "" : "correct this one and ", number);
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

/* Takes a line, or a row of CSV. False: none is whole yet. */
static bool produce_take(struct produce_job *job, enum err *err,
                         struct why *why)
{
    struct str line;
    bool has_taken;

    if (job->csv.input != NULL) {
        *err = csv_input_take(&job->csv, &has_taken, why);
        return has_taken;
    }
    has_taken = lines_take(&job->input.lines, &line);
    if (has_taken && job->input.lines.number >= job->from_line) {
        *err = input_line(&job->input, line, why);
    }
    return has_taken;
}

/* All lines of the input. Sends what it has before it waits for more. */
static enum err produce_lines(struct produce_job *job, struct why *why)
{
    struct lines *lines = &job->input.lines;
    enum err err = ERR_NONE;

    while (!err && !client_stop && job->refused == 0) {
        if (produce_take(job, &err, why)) {
            produce_progress(job, false);
        } else if (lines->over) {
            break;
        } else {
            if (lines_wait(PRODUCE_LINGER_MS)) {
                err = sender_flush(job->sender, why);
            }
            if (!err && sender_totals(job->sender).records > 0) {
                produce_warn_of_format(job, false);
            }
            if (!err && job->refused == 0) {
                err = job->csv.input != NULL ? csv_input_read(&job->csv, why)
                                             : lines_read(lines, why);
            }
        }
        if (!err && sender_totals(job->sender).records == job->added) {
            job->written_line = lines->number;
        }
    }
    if (!err) {
        err = sender_flush(job->sender, why);
    }
    if (!err && job->refused > 0 && sender_totals(job->sender).records == 0) {
        return why_set(
            why, ERR_INVALID_RECORD, "nothing was written%s",
            job->csv.input != NULL && job->csv.record.key_count == 0
                ? "; if the topic needs keys, add --key-column COLUMN"
                : "");
    }
    if (!err && job->refused > 0) {
        return why_set(why, ERR_INVALID_RECORD,
                       "the other lines up to %" PRId64
                       " are written: send the missing lines by themselves, "
                       "and any later ones with --from-line %" PRId64,
                       lines->number, lines->number + 1);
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
    struct str value = str_sub(job->file, job->file_bytes);
    enum err err;

    if (job->input.encodes_values) {
        char *out = arena_raw(job->cli.args->arena,
                              TEXT_ROOM(value.len) + TEXT_ROOM(0));
        struct text text = {.keeps_cr = true};
        size_t count = text_decode(&text, value.ptr, value.len, out);

        value = str_sub(out, count + text_decode_end(&text, out + count));
    }
    err = input_operand(&job->input, value, why);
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

/* Reads the options that say how a line becomes a record. */
static void produce_input_options(struct produce_job *job)
{
    struct cli *cli = &job->cli;
    const struct args *args = cli->args;

    if (cli_is_ok(cli) &&
        !input_options(&job->input, args, args_has(args, "json"))) {
        cli_take_code(cli, ARGS_MISUSED);
    }
    if (args_has(args, "from-line") && args->operand_count > 1 &&
        !args_has(args, "csv")) {
        cli_misuse(cli, "--from-line is for standard input, not for values of "
                        "the command line");
    }
    job->from_line = cli_number(cli, "from-line", 1, INT64_MAX, 1);
    if (args->operand_count == 1 && !args_has(args, "file")) {
        job->source = "standard input";
    }
    if (args_has(args, "message") && !args_has(args, "encode")) {
        cli_misuse(cli, "--message needs --encode");
    }
    if ((args_has(args, "key-column") || args_has(args, "text")) &&
        !args_has(args, "csv")) {
        cli_misuse(cli, "--key-column and --text need --csv");
    }
}

/* A file of CSV takes the place of standard input. */
static void produce_csv_options(struct produce_job *job)
{
    struct csv_record *record = &job->csv.record;
    struct cli *cli = &job->cli;
    const struct args *args = cli->args;
    size_t count;
    const char *const *paths = args_values(args, "file", &count);
    const char *path = args->operand_count > 1 ? args->operands[1] : "-";

    job->csv.input = &job->input;
    job->csv.from_line = job->from_line;
    record->key_titles = args_values(args, "key-column", &record->key_count);
    record->text_titles = args_values(args, "text", &record->text_count);
    if (args_has(args, "keys") || args_has(args, "key") ||
        args_has(args, "records")) {
        cli_misuse(cli, "with --csv, use --key-column COLUMN instead of --key, "
                        "--keys or --records");
    }
    if (count + args->operand_count > 2) {
        cli_misuse(cli, "--csv reads one file: run the command for each");
    }
    path = count > 0 ? paths[0] : path;
    job->source = strcmp(path, "-") == 0 ? "standard input" : path;
    if (job->source == path && cli_is_ok(cli) &&
        freopen(path, "r", stdin) == NULL) {
        cli_fail(cli, "could not open \"%s\": %s", path, strerror(errno));
    }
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
    if (acks != NULL && strcmp(acks, "all") != 0 && strcmp(acks, "-1") != 0) {
        if (strcmp(acks, "0") != 0 && strcmp(acks, "1") != 0) {
            cli_misuse(cli, "--acks: expected 0, 1 or all, got \"%s\"", acks);
        }
        options->acks = acks[0] == '0' ? 0 : 1;
    }
    options->partition =
        (int32_t)cli_number(cli, "partition", 0, INT32_MAX, -1);
}

/* The steps of --encode and --csv before the topic may be created. */
static enum err produce_prepare(struct produce_job *job, struct why *why)
{
    enum err err = produce_find_schemas(job, why);
    struct why cause;

    if (err || job->csv.input == NULL) {
        return err;
    }
    err = csv_input_check(&job->csv, why);
    cause = *why;
    return err ? produce_bad_line(job, MAX(job->input.lines.number, 1),
                                  cause.text, why)
               : ERR_NONE;
}

int produce_verb(const struct args *args)
{
    struct produce_job job = {.cli.args = args, .input.add = produce_add};
    struct cli *cli = &job.cli;
    struct sender_options options;
    enum err err = ERR_NONE;

    job.input.arg = &job;
    job.begun_ms = input_now_ms();
    produce_options(cli, &options);
    produce_input_options(&job);
    if (args_has(args, "csv")) {
        produce_csv_options(&job);
    } else {
        produce_read_file(&job);
    }
    if (!cli_open_client(cli)) {
        mem_free(job.file);
        return cli_end(cli);
    }
    if (args_has(args, "csv") || args_has(args, "encode")) {
        options.refused = produce_refused;
        options.arg = &job;
        err = produce_prepare(&job, &cli->why);
    }
    cli_catch_signals();
    err = err ? err : produce_open(&job, &options, &cli->why);
    if (!err) {
        err = job.source != NULL       ? produce_lines(&job, &cli->why)
              : args_has(args, "file") ? produce_file(&job, &cli->why)
                                       : produce_values(&job, &cli->why);
        produce_progress(&job, true);
        produce_warn_of_format(&job, err == ERR_INVALID_RECORD);
        produce_report(&job);
        sender_close(job.sender);
    }
    csv_input_end(&job.csv);
    record_encoder_fini(&job.encoder);
    mem_free(job.file);
    input_free(&job.input);
    cli_check(cli, err);
    cli_take_code(cli, job.refused > 0 ? ARGS_FAILED : ARGS_DONE);
    return cli_end(cli);
}
