/* dlq_replay_verb.c - dlq replay: options, the dry run, progress and summary.
 */
#include "base/streams.h"
#include "metadata/model/pipeline_core.h"
#include "tools/cli/cli_private.h"
#include "tools/cli/print.h"
#include "tools/client/ask.h"
#include "tools/client/client_topic.h"
#include "tools/dlq/dlq_letter_core.h"
#include "tools/dlq/dlq_replay.h"
#include "tools/dlq/dlq_verb.h"
#include "tools/plugin/shown.h"
#include <inttypes.h>
#include <unistd.h>

enum {
    DLQ_PREVIEWS = 10, /* of each fate, for people and pages */
    DLQ_BAR_MS = 100,
    DLQ_LINE_MS = 5000,
};

struct dlq_job {
    struct cli cli;
    struct dlq_replay replay;
    const struct jsontree *request; /* of a page; NULL: it is a command */
    bool is_json;
    bool is_dry;
    bool has_bar;
    int64_t total;
    int64_t told_ms;
};

static int64_t dlq_job_finished(const struct dlq_job *job)
{
    int64_t count = 0;

    for (int fate = 0; fate < DLQ_FATES; fate++) {
        count += job->replay.counts[fate];
    }
    return count;
}

static void dlq_job_show_progress(struct dlq_replay *replay)
{
    struct dlq_job *job = container_of(replay, struct dlq_job, replay);
    bool is_searching = replay->search_total > 0;
    int64_t total = is_searching ? replay->search_total : job->total;
    int64_t done =
        is_searching ? replay->search_done : MIN(dlq_job_finished(job), total);
    struct arena arena = {0};

    if (client_now_ms() <
        job->told_ms +
            (job->has_bar || job->request != NULL ? DLQ_BAR_MS : DLQ_LINE_MS)) {
        return;
    }
    job->told_ms = client_now_ms();
    if (job->request != NULL) {
        JSON_ROW(stdout, JSON_NUMBER("progress", done),
                 JSON_NUMBER("total", total),
                 JSON_BOOL("searching", is_searching));
        fflush(stdout);
        return;
    }
    if (job->has_bar) {
        streams_clear_line();
    }
    fprintf(stderr, job->has_bar ? "[%s] %s of %s%s" : "[%s] %s of %s%s\n",
            print_bar(&arena, done, total, 20).ptr,
            print_number(&arena, done).ptr, print_number(&arena, total).ptr,
            is_searching ? " offsets searched for later records" : "");
    arena_reset(&arena);
}

/* dlq_replay.preview */
static bool dlq_job_preview(struct dlq_replay *replay,
                            const struct dlq_item *item)
{
    const struct dlq_job *job = container_of(replay, struct dlq_job, replay);
    const struct dlq_fixed *fixed = &item->fixed;

    if (replay->counts[fixed->fate] > DLQ_PREVIEWS &&
        (!job->is_json || job->request != NULL)) {
        return true;
    }
    if (job->is_json) {
        struct json row = JSON_BEGIN(stdout, JSON_NONE);

        dlq_verb_write_json(&row, item->partition, item->offset, &fixed->record,
                            &replay->fix.schemas,
                            job->request == NULL ? RECORD_JSON_WHOLE
                                                 : SHOWN_FOR_PAGES_BYTES);
        JSON_ADD(&row, JSON_WORD("action", dlq_fate_name(fixed->fate)),
                 JSON_TEXT("reason", fixed->reason));
        jsonwrite_end_row(&row);
    } else {
        printf("partition %" PRId32 ", offset %" PRId64 ": would %s\n",
               item->partition, item->offset, dlq_fate_name(fixed->fate));
        dlq_verb_print(fixed->reason, &fixed->record, &replay->fix.schemas);
    }
    return !ferror(stdout);
}

static void dlq_job_print_json(const struct dlq_job *job)
{
    const struct dlq_replay *replay = &job->replay;

    JSON_ROW(
        stdout, JSON_TEXT("topic", replay->dlq.topic),
        JSON_BOOL("dry_run", job->is_dry), JSON_NUMBER("waiting", job->total),
        JSON_NUMBER("delivered",
                    replay->counts[DLQ_SEND] + replay->counts[DLQ_REOPEN]),
        JSON_IF(replay->counts[DLQ_REOPEN] > 0,
                JSON_NUMBER("reopened", replay->counts[DLQ_REOPEN])),
        JSON_NUMBER("dropped", replay->counts[DLQ_DROP]),
        JSON_NUMBER("failed", replay->counts[DLQ_FAIL]),
        JSON_NUMBER("held", replay->counts[DLQ_HOLD]),
        JSON_NUMBER("discarded", replay->counts[DLQ_DISCARD]),
        JSON_IF(replay->masked > 0, JSON_NUMBER("masked", replay->masked)),
        JSON_IF(replay->exposed > 0, JSON_NUMBER("exposed", replay->exposed)),
        JSON_IF(replay->needs_force, JSON_BOOL("needs_force", true)),
        JSON_WORD("reason", replay->counts[DLQ_FAIL] == 0
                                ? NULL
                                : replay->first_failure.text));
}

static void dlq_job_print_held(const struct dlq_job *job)
{
    const struct dlq_replay *replay = &job->replay;
    int64_t count = replay->counts[DLQ_HOLD] + replay->counts[DLQ_DISCARD];
    const char *held = job->is_dry ? "Would hold back" : "Held back";
    const char *discarded = job->is_dry ? "Would discard" : "Discarded";

    if (count == 0) {
        return;
    }
    printf("%s %s that could overwrite later records of this compacted topic. "
           "First reason:\n  %s\n",
           replay->superseded == DLQ_HOLD ? held : discarded,
           print_number(job->cli.args->arena, count).ptr,
           replay->first_hold.text);
    if (replay->superseded == DLQ_HOLD) {
        printf("Held letters keep waiting in \"%.*s\". Send them with --force, "
               "or discard them with --drop-held.\n",
               STR_ARG(replay->dlq.name));
    }
}

static void dlq_job_print(const struct dlq_job *job, enum err err)
{
    const struct dlq_replay *replay = &job->replay;
    struct arena *arena = job->cli.args->arena;
    int64_t rest = job->total - dlq_job_finished(job);

    if (job->total == 0) {
        puts("No dead letters are waiting.");
        return;
    }
    if (replay->counts[DLQ_REOPEN] > 0) {
        printf("%s %s of %s in the queues of \"%.*s\".\n",
               job->is_dry ? "Would reopen" : "Reopened",
               print_number(arena, replay->counts[DLQ_REOPEN]).ptr,
               print_number(arena, job->total).ptr, STR_ARG(replay->dlq.topic));
    }
    if (replay->counts[DLQ_SEND] > 0 || replay->counts[DLQ_REOPEN] == 0) {
        printf("%s %s of %s to \"%.*s\".\n",
               job->is_dry ? "Would send" : "Delivered",
               print_number(arena, replay->counts[DLQ_SEND]).ptr,
               print_number(arena, job->total).ptr, STR_ARG(replay->dlq.topic));
    }
    if (replay->counts[DLQ_DROP] > 0) {
        printf("The fix %s %s.\n", job->is_dry ? "would drop" : "dropped",
               print_number(arena, replay->counts[DLQ_DROP]).ptr);
    }
    if (replay->counts[DLQ_FAIL] > 0) {
        printf("%s %s wait for the next replay. First reason:\n  ",
               print_number(arena, replay->counts[DLQ_FAIL]).ptr,
               job->is_dry ? "would fail again and" : "failed again and will");
        print_field(stdout, str_of(replay->first_failure.text));
        fputc('\n', stdout);
    }
    if (replay->masked > 0) {
        printf("Because of --force, %s %s the data that a mask hides.\n",
               print_number(arena, replay->masked).ptr,
               job->is_dry ? "would lose" : "lost");
    }
    if (replay->exposed > 0) {
        printf("Because of --force, %s may show masked data to the topic's "
               "readers.\n",
               print_number(arena, replay->exposed).ptr);
    }
    dlq_job_print_held(job);
    if (job->is_dry) {
        puts("Nothing was changed.");
    } else if (rest > 0) {
        printf("Left %s to %s.\n", print_number(arena, rest).ptr,
               err ? "the next replay" : "another running replay");
    }
}

static void dlq_job_run(struct dlq_job *job)
{
    struct dlq_replay *replay = &job->replay;
    enum err err = ERR_NONE;

    job->total = dlq_topic_count_waiting(&replay->dlq);
    job->has_bar = !job->is_dry && isatty(STDERR_FILENO);
    job->told_ms = client_now_ms();
    if (job->is_dry) {
        replay->preview = dlq_job_preview;
        err = dlq_replay_run(replay, &job->cli.why);
    } else if (job->total > 0) {
        cli_catch_signals();
        fputs(job->has_bar ? "checking for other replays ..." : "", stderr);
        err = dlq_replay_run(replay, &job->cli.why);
        if (job->has_bar) {
            streams_clear_line();
        }
    }
    if (job->is_json) {
        dlq_job_print_json(job);
    } else {
        dlq_job_print(job, err);
    }
    cli_check(&job->cli, err);
    if (job->request == NULL &&
        replay->counts[DLQ_FAIL] + replay->counts[DLQ_HOLD] > 0) {
        cli_take_code(&job->cli, ARGS_FAILED);
    }
}

/* receiver_cb. Only the letters of pipelines have this note. */
static bool dlq_job_note_pipeline(void *arg, const struct receiver_record *in)
{
    *(bool *)arg = !str_is_null(dlq_letter_note(in->record, "offset"));
    return false;
}

struct dlq_pipeline {
    struct str name;
    bool has_several_sources;
};

/* The row of live.pipelines. */
static void dlq_job_note_sources(void *arg, const struct jsontree *row,
                                 struct str text)
{
    struct dlq_pipeline *pipeline = arg;
    const struct jsontree *first = jsontree_member(row, "sources")->first;

    (void)text;
    pipeline->has_several_sources |=
        str_eq(jsontree_member(row, "name")->text, pipeline->name) &&
        first != NULL && first->next != NULL;
}

/* A second pipeline would lack the state, and see only one source. */
static enum err dlq_job_advise(struct cli *cli, struct dlq_topic *dlq)
{
    struct dlq_pipeline pipeline = {.name = dlq->topic};
    struct str state = arena_printf(&dlq->arena, "%.*s" PIPELINE_STATE_SUFFIX,
                                    STR_ARG(dlq->topic));
    struct metadata_response_topic *topic;
    bool has_state =
        !client_topic_for(dlq->client, state, false, CLIENT_NO_LEADERS,
                          &dlq->arena, &topic, NULL);
    const char *place = has_state ? NULL : cli_place_of_client(cli, &cli->why);

    if (place != NULL) {
        (void)!ask(place, STR_LIT("{\"verb\":\"live.pipelines\"}"),
                   dlq_job_note_sources, &pipeline, NULL);
    }
    if (!has_state && !pipeline.has_several_sources) {
        return why_set(&cli->why, ERR_INVALID,
                       "the dead letters of a pipeline cannot be replayed: to "
                       "process them, declare a pipeline with from = \"%.*s\" "
                       "and the same targets",
                       STR_ARG(dlq->name));
    }
    return why_set(
        &cli->why, ERR_INVALID,
        "the dead letters of a pipeline cannot be replayed: to process them, "
        "rewind it, which writes all its output again. Apply paused = true, "
        "run `tidemark group reset " PIPELINE_ID_PREFIX "%.*s --to first`, "
        "and remove paused",
        STR_ARG(dlq->topic));
}

/* The letters of a pipeline have no topic to go back to. */
static enum err dlq_job_refuse_pipeline(struct cli *cli, struct dlq_topic *dlq)
{
    bool is_pipeline = false;
    struct dlq_visitor visitor = {.take = dlq_job_note_pipeline,
                                  .arg = &is_pipeline};
    struct metadata_response_topic *topic;
    enum err err = ERR_NONE;

    if (client_topic_for(dlq->client, dlq->topic, false, CLIENT_NO_LEADERS,
                         &dlq->arena, &topic,
                         NULL) != ERR_UNKNOWN_TOPIC_OR_PARTITION) {
        return ERR_NONE;
    }
    for (int32_t p = 0; !err && !is_pipeline && p < dlq->partitions; p++) {
        err = dlq_topic_read(dlq, p,
                             (struct dlq_range){dlq->first[p], dlq->end[p]},
                             &visitor, &cli->why);
    }
    return is_pipeline ? dlq_job_advise(cli, dlq) : err;
}

int dlq_verb_replay_sent(const struct args *args,
                         const struct jsontree *request)
{
    struct dlq_job job = {.replay.progress = dlq_job_show_progress,
                          .cli.args = args,
                          .request = request,
                          .is_json = args_has(args, "json"),
                          .is_dry = args_has(args, "dry-run")};
    const char *codec = args_value(args, "compression");
    struct dlq_topic *dlq = &job.replay.dlq;
    struct dlq_fix *fix = &job.replay.fix;
    struct cli *cli = &job.cli;

    if (args_has(args, "force") && args_has(args, "drop-held")) {
        cli_misuse(cli, "--force sends the letters that --drop-held "
                        "discards: give only one of them");
    }
    job.replay.is_forced = args_has(args, "force");
    job.replay.superseded = args_has(args, "force")       ? DLQ_SEND
                            : args_has(args, "drop-held") ? DLQ_DISCARD
                                                          : DLQ_HOLD;
    if (codec != NULL && !compress_find(str_of(codec), &job.replay.codec)) {
        cli_misuse(cli,
                   "--compression: expected none, gzip, snappy, lz4 "
                   "or zstd, got \"%s\"",
                   codec);
    }
    if (dlq_topic_connect(cli, dlq) &&
        cli_check(cli,
                  dlq_topic_open(dlq, str_of(args->operands[0]), &cli->why)) &&
        cli_check(cli, dlq_job_refuse_pipeline(cli, dlq)) &&
        (request != NULL
             ? dlq_fix_open_sent(fix, cli, request, dlq->topic, dlq->partitions)
             : dlq_fix_open(fix, cli, dlq->topic, dlq->partitions))) {
        fix->schemas = cli_schemas_begin(cli, dlq->topic);
        dlq_job_run(&job);
        cli_schemas_end(cli, &fix->schemas);
    }
    dlq_fix_close(fix);
    dlq_topic_close(dlq);
    return cli_end(cli);
}

int dlq_verb_replay(const struct args *args)
{
    return dlq_verb_replay_sent(args, NULL);
}
