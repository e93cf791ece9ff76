/* log_verb.c - log dump, log check: the files of partitions, as they lie there.
 *
 * Asks no broker: reads the folder, also while a broker writes to it
 * (inspect/dump.h). The partitions of the topics __lanes.* are journals of
 * partitioners: their records are read as well, and shown as what they say. */
#include "base/arena.h"
#include "base/jsonwrite.h"
#include "base/mem.h"
#include "base/streams.h"
#include "tools/cli/cli_private.h"
#include "tools/cli/print.h"
#include "tools/cluster/ops_commands.h"
#include "storage/offline/dump.h"
#include "metadata/model/topic_config_core.h"
#include "storage/offline/redo.h"
#include "plugin/route/receipt_core.h"
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

enum { LOG_VERB_PROGRESS_MS = 1000 };

struct log_verb {
    bool json;
    bool dump; /* false: only what is wrong */
    bool records;
    struct dump_counts counts;
    struct arena arena; /* of one event */
    int64_t shown_ms;   /* when progress was last told */
    bool shown;
    struct redo *redo; /* read at the first partition */
    char *parent;      /* of the partitions; the preview borrows it */
    size_t gap_count;  /* among the problems */
    enum err redo_err;
    struct why redo_why;
};

/* Long work on a terminal says how far it is, once a second. */
static void log_verb_progress(struct log_verb *verb, bool last)
{
    int64_t now_ms = client_now_ms();

    if (verb->dump || !isatty(STDERR_FILENO) || (last && !verb->shown) ||
        (!last && now_ms - verb->shown_ms < LOG_VERB_PROGRESS_MS)) {
        return;
    }
    verb->shown_ms = now_ms;
    verb->shown = true;
    streams_clear_line();
    fprintf(stderr, "%s bytes checked%s",
            print_number(&verb->arena, (int64_t)verb->counts.bytes).ptr,
            last ? "\n" : "");
}

static const char *log_verb_flags(const struct dump_event *event)
{
    const struct batch_header *batch = event->batch;

    if (event->marker != NULL) {
        return event->marker->type == CONTROL_COMMIT ? " control COMMIT"
                                                     : " control ABORT";
    }
    if ((batch->attributes & BATCH_CONTROL) != 0) {
        return " control";
    }
    return (batch->attributes & BATCH_TRANSACTIONAL) != 0 ? " transactional"
                                                          : "";
}

/* A line of `log dump`. */
static void log_verb_batch(const struct dump_event *event)
{
    const struct batch_header *batch = event->batch;
    char time[PRINT_TIME_BYTES];

    printf("  offsets %" PRId64 "-%" PRId64 ", %" PRId32 " record%s, %" PRId32
           " bytes at %" PRIu64 ", %s, epoch %" PRId32 ", %s%s",
           batch->base_offset, batch_last_offset(batch), batch->record_count,
           batch->record_count == 1 ? "" : "s", batch->bytes, event->position,
           compress_name(batch->attributes & BATCH_CODEC_MASK),
           batch->leader_epoch, print_time(batch->max_timestamp, time),
           log_verb_flags(event));
    if (batch->producer_id >= 0) {
        printf(", producer %" PRId64 " epoch %d sequence %" PRId32,
               batch->producer_id, batch->producer_epoch, batch->base_sequence);
    }
    fputc('\n', stdout);
}

static void log_verb_record(const struct dump_event *event)
{
    char time[PRINT_TIME_BYTES];

    printf("    %" PRId64 "  %s  ", event->offset,
           print_time(event->timestamp, time));
    if (event->text != NULL) {
        print_field(stdout, str_of(event->text));
        fputc('\n', stdout);
        return;
    }
    print_field(stdout, str_is_null(event->record->key) ? STR_LIT("-")
                                                        : event->record->key);
    fputs("  ", stdout);
    print_field(stdout, str_is_null(event->record->value)
                            ? STR_LIT("-")
                            : event->record->value);
    fputc('\n', stdout);
}

/* "orders-3/0042.log at 8192, offset 17: text" */
static void log_verb_trouble(const struct dump_event *event, const char *what)
{
    printf("%s: %s", what, event->partition);
    if (event->file != NULL) {
        printf("/%s at %" PRIu64, event->file, event->position);
    }
    if (event->offset >= 0) {
        printf(", offset %" PRId64, event->offset);
    }
    fputs(": ", stdout);
    print_field(stdout, str_of(event->text));
    if (event->end_offset > 0) {
        printf("\n  this copy lacks offsets %" PRId64 " to %" PRId64,
               MAX(event->offset, event->start_offset), event->end_offset - 1);
    }
    fputc('\n', stdout);
}

/* One event of the walk, for people. */
static void log_verb_people(const struct log_verb *verb,
                            const struct dump_event *event)
{
    switch (event->kind) {
    case DUMP_PARTITION:
        break;
    case DUMP_SEGMENT:
        if (verb->dump) {
            printf("%s/%s\n", event->partition, event->file);
        }
        break;
    case DUMP_BATCH:
        if (verb->dump) {
            log_verb_batch(event);
        }
        break;
    case DUMP_RECORD:
        log_verb_record(event);
        break;
    case DUMP_TAIL:
        log_verb_trouble(event, "unfinished");
        break;
    case DUMP_PROBLEM:
        log_verb_trouble(event, "problem");
        break;
    }
}

/* A batch as fields of an object. */
static void log_verb_json_batch(struct json *row,
                                const struct batch_header *batch)
{
    JSON_ADD(
        row, JSON_NUMBER("last_offset", batch_last_offset(batch)),
        JSON_NUMBER("records", batch->record_count),
        JSON_NUMBER("bytes", batch->bytes),
        JSON_NUMBER("leader_epoch", batch->leader_epoch),
        JSON_NUMBER("crc", batch->crc),
        JSON_WORD("codec", compress_name(batch->attributes & BATCH_CODEC_MASK)),
        JSON_BOOL("control", (batch->attributes & BATCH_CONTROL) != 0),
        JSON_BOOL("transactional",
                  (batch->attributes & BATCH_TRANSACTIONAL) != 0),
        JSON_BOOL("log_append_time",
                  (batch->attributes & BATCH_LOG_APPEND_TIME) != 0),
        JSON_NUMBER("base_timestamp", batch->base_timestamp),
        JSON_NUMBER("max_timestamp", batch->max_timestamp),
        JSON_NUMBER("producer_id", batch->producer_id),
        JSON_NUMBER("producer_epoch", batch->producer_epoch),
        JSON_NUMBER("base_sequence", batch->base_sequence));
}

/* One event of the walk, as an object. */
static void log_verb_json(const struct log_verb *verb,
                          const struct dump_event *event)
{
    static const char *const kinds[] = {
        [DUMP_PARTITION] = "partition", [DUMP_SEGMENT] = "segment",
        [DUMP_BATCH] = "batch",         [DUMP_RECORD] = "record",
        [DUMP_TAIL] = "unfinished",     [DUMP_PROBLEM] = "problem",
    };
    bool trouble = event->kind == DUMP_TAIL || event->kind == DUMP_PROBLEM;
    struct json row;

    if (!verb->dump && !trouble) {
        return;
    }
    row = JSON_BEGIN(stdout, JSON_WORD("kind", kinds[event->kind]),
                     JSON_WORD("partition", event->partition),
                     JSON_WORD("file", event->file),
                     JSON_NUMBER("position", event->position),
                     JSON_NUMBER("offset", event->offset));
    if (event->kind == DUMP_BATCH) {
        log_verb_json_batch(&row, event->batch);
        if (event->marker != NULL) {
            JSON_ADD(&row,
                     JSON_WORD("marker", event->marker->type == CONTROL_COMMIT
                                             ? "commit"
                                             : "abort"));
        }
    } else if (event->kind == DUMP_RECORD) {
        JSON_ADD(&row, JSON_NUMBER("timestamp", event->timestamp),
                 JSON_BYTES("key", event->record->key),
                 JSON_BYTES("value", event->record->value),
                 JSON_OPTIONAL(JSON_WORD("entry", event->text)));
    } else if (trouble) {
        JSON_ADD(&row,
                 JSON_IF(event->end_offset > 0,
                         JSON_NUMBER("last_offset", event->end_offset - 1)),
                 JSON_WORD("text", event->text));
    }
    jsonwrite_end_row(&row);
}

static void log_verb_show(const struct log_verb *verb,
                          const struct dump_event *event)
{
    if (verb->json) {
        log_verb_json(verb, event);
    } else {
        log_verb_people(verb, event);
    }
}

/* A problem with what a journal holds, and what follows from it: the journal is
 * read from its start on before its partition takes records. */
static void log_verb_journal_problem(struct log_verb *verb,
                                     struct dump_event event, const char *what)
{
    const char *partition = event.partition + TOPIC_LANES_PREFIX_BYTES;

    event.kind = DUMP_PROBLEM;
    event.text =
        event.offset < event.start_offset
            ? arena_printf(&verb->arena,
                           "%s; nobody needs this part of the journal any more",
                           what)
                  .ptr
            : arena_printf(
                  &verb->arena,
                  "%s; until this journal is restored nobody can "
                  "write to %s: clients get NOT_LEADER_OR_FOLLOWER, and "
                  "retry",
                  what, partition)
                  .ptr;
    log_verb_show(verb, &event);
}

/* A record of a journal: one entry. */
static void log_verb_entry(struct log_verb *verb, struct dump_event event)
{
    struct receipt_entry entry;
    struct why why;
    enum err err =
        receipt_decode(event.record->value, &verb->arena, &entry, &why);

    if (!err) {
        struct str text = receipt_explain(&entry, &verb->arena);

        event.text = arena_printf(&verb->arena, "%.*s", STR_ARG(text)).ptr;
    }
    if (verb->records || (verb->dump && !err)) {
        log_verb_show(verb, &event);
    }
    if (err) {
        verb->counts.problems++;
        log_verb_journal_problem(
            verb, event,
            arena_printf(&verb->arena, "the entry cannot be read: %s", why.text)
                .ptr);
    }
}

/* Whether it is about a .log, not about a file that can be made again. */
static bool log_verb_is_of_batches(const struct dump_event *event)
{
    const char *end = event->file == NULL ? NULL : strrchr(event->file, '.');

    return end != NULL && strcmp(end, ".log") == 0;
}

static void log_verb_each(void *arg, const struct dump_event *event)
{
    struct log_verb *verb = arg;
    bool is_journal = topic_name_is_lanes(str_of(event->partition));

    if (is_journal && event->kind == DUMP_RECORD) {
        log_verb_entry(verb, *event);
    } else if (is_journal && event->kind == DUMP_PROBLEM &&
               log_verb_is_of_batches(event)) {
        log_verb_journal_problem(verb, *event, event->text);
    } else {
        log_verb_show(verb, event);
    }
    log_verb_progress(verb, false);
    arena_reset(&verb->arena);
}

/* All partitions of a run are in one folder, beside the write-ahead files. */
static int64_t log_verb_replay_end(void *arg, const char *folder,
                                   int64_t *start)
{
    struct log_verb *verb = arg;
    const char *slash = strrchr(folder, '/');
    struct str name = str_of(slash == NULL ? folder : slash + 1);

    if (verb->redo == NULL) {
        verb->parent =
            slash == NULL
                ? mem_dupz(".")
                : mem_dup(folder, MAX((size_t)(slash - folder), (size_t)1));

        verb->redo_err = redo_preview(disk_real(), verb->parent, &verb->redo,
                                      &verb->redo_why);
    }
    *start = redo_start_of(verb->redo, name);
    return redo_end_of(verb->redo, name);
}

/* Reports the folders that cannot take their appends; the walk has reported
 * short segments. It reads the write-ahead log again first, because a running
 * broker may have removed a partition meanwhile. */
static void log_verb_gaps(struct log_verb *verb, const char *path)
{
    char *inner = mem_printf("%s/log", path);
    const char *folder = disk_exists(disk_real(), inner) ? inner : path;
    struct redo *redo = NULL;

    if ((verb->redo == NULL || redo_gaps(verb->redo)->count > 0) &&
        !redo_preview(disk_real(), folder, &redo, NULL)) {
        for (size_t i = 0; i < redo_gaps(redo)->count; i++) {
            const struct gap *gap = &redo_gaps(redo)->items[i];
            struct dump_event event = {.kind = DUMP_PROBLEM,
                                       .partition = gap->name,
                                       .offset = -1,
                                       .text =
                                           arena_printf(&verb->arena, "%s. %s",
                                                        gap->cause, gap->remedy)
                                               .ptr};

            if (gap->kind != GAP_SHORT) {
                log_verb_show(verb, &event);
                verb->counts.problems++;
                verb->gap_count++;
            }
        }
    }
    redo_free(redo);
    mem_free(inner);
}

static struct str log_verb_count(struct log_verb *verb, uint64_t count,
                                 const char *what)
{
    return arena_printf(&verb->arena, "%s %s%s",
                        print_number(&verb->arena, (int64_t)count).ptr, what,
                        count == 1                      ? ""
                        : what[strlen(what) - 1] == 'h' ? "es"
                                                        : "s");
}

/* On stderr, so that the summary stays the last line of the output. */
static void log_verb_remedy(const struct log_verb *verb)
{
    if (verb->json || verb->counts.problems == verb->gap_count) {
        return;
    }
    fflush(stdout);
    fputs(
        verb->counts.losses + verb->gap_count > 0
            ? "Keep the files. A running broker fetches lost offsets from the "
              "other copies:\n`tidemark cluster verify` starts that now, and "
              "`tidemark cluster status` shows it.\nWithout another copy, stop "
              "the broker and put the files back from a backup.\n"
            : "No offset is lost. `tidemark cluster verify` rebuilds indexes "
              "and "
              "state files.\n",
        stderr);
}

/* The last line: what was read, and how much of it is wrong. */
static void log_verb_summary(struct log_verb *verb)
{
    const struct dump_counts *c = &verb->counts;

    if (verb->json) {
        JSON_ROW(stdout, JSON_WORD("kind", "summary"),
                 JSON_NUMBER("partitions", c->partitions),
                 JSON_NUMBER("segments", c->segments),
                 JSON_NUMBER("batches", c->batches),
                 JSON_NUMBER("records", c->records),
                 JSON_NUMBER("bytes", c->bytes),
                 JSON_NUMBER("unfinished", c->tails),
                 JSON_NUMBER("problems", c->problems));
        return;
    }
    printf("%s, %s, %s, %s, %s: %s\n",
           log_verb_count(verb, c->partitions, "partition").ptr,
           log_verb_count(verb, c->segments, "segment").ptr,
           log_verb_count(verb, c->batches, "batch").ptr,
           log_verb_count(verb, c->records, "record").ptr,
           log_verb_count(verb, c->bytes, "byte").ptr,
           c->problems == 0 ? "all is well"
                            : log_verb_count(verb, c->problems, "problem").ptr);
}

/* Exit code 1 where anything is wrong: scripts need no more. */
static int log_verb_run(const struct args *args, bool dump, bool records)
{
    struct log_verb verb = {
        .json = args_has(args, "json"), .dump = dump, .records = records};
    struct dump_options options = {.records = records,
                                   .wants_records = topic_name_is_lanes,
                                   .replay_end = log_verb_replay_end,
                                   .each = log_verb_each,
                                   .arg = &verb};
    struct cli cli = {.args = args};
    enum err err = dump_folder(disk_real(), args->operands[0], &options,
                               &verb.counts, &cli.why);

    log_verb_progress(&verb, true);
    log_verb_gaps(&verb, args->operands[0]);
    redo_free(verb.redo);
    mem_free(verb.parent);
    if (!err && verb.redo_err == ERR_DAMAGED) {
        err = ERR_DAMAGED;
        cli.why = verb.redo_why;
    } else if (verb.redo_err) {
        fprintf(stderr, "The write-ahead log was not checked: %s\n",
                verb.redo_why.text);
    }
    if (!err) {
        log_verb_summary(&verb);
        log_verb_remedy(&verb);
    }
    arena_reset(&verb.arena);
    cli_check(&cli, err);
    cli_take_code(&cli, verb.counts.problems == 0 ? ARGS_DONE : ARGS_FAILED);
    return cli_end(&cli);
}

static bool log_verb_refuses(const struct args *args)
{
    return cli_refuses_profile(args, "run it on the broker's machine, or use "
                                     "`tidemark cluster verify`");
}

int log_verb_dump(const struct args *args)
{
    return log_verb_refuses(args)
               ? ARGS_MISUSED
               : log_verb_run(args, true, args_has(args, "records"));
}

int log_verb_check(const struct args *args)
{
    return log_verb_refuses(args) ? ARGS_MISUSED
                                  : log_verb_run(args, false, false);
}
