/* plugin_bench_verb.c - plugin bench: what a plugin costs, and what it does
 * with records.
 *
 * The file is read again and again until there is enough to measure; the
 * fastest round counts, since others share the machine. Only the calls of the
 * plugin are measured, in batches as a broker gets them. */
#include "base/units.h"
#include "cli/cli_private.h"
#include "cli/input.h"
#include "cli/print.h"
#include "cli_plugin/kit_assignor.h"
#include "cli_plugin/kit_chain.h"
#include "cli_plugin/plugin_verb.h"
#include "cli_plugin/verdicts.h"
#include "client/client_topic.h"
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

enum { BENCH_ROUNDS_MAX = 200, BENCH_MS = 1000 };

struct bench_job {
    const struct args *args;
    struct decide decide;
    struct verdicts verdicts;
    int round;            /* only the first one is counted */
    enum input_form form; /* of the lines, as the first round found it */
    int64_t *from; /* records of each partition: as clients sent them ... */
    int64_t *to;   /* ... and as the plugin wants them */
    int64_t records;
    int64_t moved;
    int64_t failed;
    double record_ns;       /* of the fastest round */
    struct why first_error; /* of the plugin; "": it never failed */
};

/* decide.take */
static void bench_take(void *arg, const struct decision *decision)
{
    struct bench_job *job = arg;

    if (job->round > 0) {
        return;
    }
    verdicts_add(&job->verdicts, decision);
    job->from[decision->from]++;
    job->to[decision->to] +=
        job->decide.serializers_count > 0 || decision->fate == CHAIN_KEEP;
    if (decision->why != NULL && job->first_error.text[0] == '\0') {
        why_set(&job->first_error, ERR_INVALID, "line %" PRId64 ": %s",
                decision->line, decision->why);
    }
}

/* input.add */
static enum err bench_add(void *arg, const struct sender_record *record,
                          struct why *why)
{
    struct bench_job *job = arg;

    return decide_add(&job->decide, &record->record, record->partition,
                      record->line, why);
}

/* Decides about all records of the file, once. */
static enum err bench_round(struct bench_job *job, int fd, struct why *why)
{
    struct input input = {.add = bench_add, .arg = job, .lines.fd = fd};
    enum err err = ERR_NONE;
    struct str line;

    if (!input_options(&input, job->args, true)) {
        return why_set(why, ERR_INVALID, "nothing was measured");
    }
    input.form = job->round == 0 ? input.form : job->form;
    while (!err && !client_stop) {
        if (lines_take(&input.lines, &line)) {
            err = input_line(&input, line, why);
        } else if (input.lines.over) {
            break;
        } else {
            err = lines_read(&input.lines, why);
        }
    }
    if (err) {
        err = why_wrap(why, err, "%s, line %" PRId64,
                       args_value(job->args, "input"), input.lines.number);
    } else {
        err = decide_flush(&job->decide, why);
    }
    job->form = input.form;
    input_free(&input);
    return err;
}

/* Rounds until a second has passed. */
static enum err bench_rounds(struct bench_job *job, int fd, struct why *why)
{
    struct decide *decide = &job->decide;
    int64_t begin_ms = client_now_ms();
    enum err err = ERR_NONE;

    for (int i = 0; !err && !client_stop && i < BENCH_ROUNDS_MAX &&
                    (i == 0 || client_now_ms() - begin_ms < BENCH_MS);
         i++) {
        job->round = i;
        double record_ns;

        decide->records = 0;
        decide->spent_ns = 0;
        if (lseek(fd, 0, SEEK_SET) != 0 && i > 0) {
            break; /* a pipe */
        }
        err = bench_round(job, fd, why);
        if (!err && decide->records == 0) {
            return why_set(why, ERR_INVALID, "%s has no records",
                           args_value(job->args, "input"));
        }
        record_ns = (double)decide->spent_ns / (double)decide->records;
        if (i == 0) {
            job->records = decide->records;
            job->moved = decide->moved;
            job->failed = decide->failed;
        }
        if (i == 0 || record_ns < job->record_ns) {
            job->record_ns = record_ns;
        }
    }
    return err;
}

static void bench_print_json(const struct bench_job *job, size_t memory)
{
    if (job->decide.serializers_count > 0) {
        printf("{\"record_ns\":%.0f,\"memory_bytes\":%zu", job->record_ns,
               memory);
        verdicts_print_json(&job->verdicts, job->first_error.text);
        return;
    }
    printf("{\"records\":%" PRId64 ",\"record_ns\":%.0f,\"memory_bytes\":%zu"
           ",\"moved\":%" PRId64 ",\"failed\":%" PRId64 ",\"error\":",
           job->records, job->record_ns, memory, job->moved, job->failed);
    print_json_text(stdout, job->failed == 0 ? STR_NULL
                                             : str_of(job->first_error.text));
    verdicts_print_refused_json(&job->verdicts);
    fputs(",\"partitions\":[", stdout);
    for (int32_t i = 0; i < job->decide.partitions; i++) {
        printf("%s{\"partition\":%" PRId32 ",\"before\":%" PRId64
               ",\"after\":%" PRId64 "}",
               i == 0 ? "" : ",", i, job->from[i], job->to[i]);
    }
    fputs("]}\n", stdout);
}

static void bench_print(const struct bench_job *job, struct arena *arena,
                        size_t memory)
{
    struct print_table table = {
        .arena = arena,
        .titles = {"partition", "before", "after", "share of all"},
        .columns = 4};

    printf("%s records: %.0f ns each, with %s KiB of memory\n",
           print_number(arena, job->records).ptr, job->record_ns,
           print_number(arena, (int64_t)(memory + 1023) / 1024).ptr);
    if (job->decide.serializers_count > 0) {
        verdicts_print(&job->verdicts, job->first_error.text, arena);
        return;
    }
    printf("%s (%.1f %%) would go to another partition than clients choose\n",
           print_number(arena, job->moved).ptr,
           100.0 * (double)job->moved / (double)job->records);
    verdicts_print_refused(&job->verdicts, arena);
    if (job->failed > 0) {
        printf("%s failed, the first one at ",
               print_number(arena, job->failed).ptr);
        print_field(stdout, str_of(job->first_error.text));
        fputc('\n', stdout);
    }
    fputc('\n', stdout);
    for (int32_t i = 0; i < job->decide.partitions; i++) {
        print_table_add(&table,
                        (struct str[]){arena_printf(arena, "%" PRId32, i),
                                       print_number(arena, job->from[i]),
                                       print_number(arena, job->to[i]),
                                       arena_printf(arena, "%.1f %%",
                                                    100.0 * (double)job->to[i] /
                                                        (double)job->records)});
    }
    print_table_out(&table, stdout);
}

/* Measures and prints. */
static enum err bench_run(struct bench_job *job, const struct kit_chain *chain,
                          struct why *why)
{
    struct arena *arena = job->args->arena;
    const char *path = args_value(job->args, "input");
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    size_t partitions = (size_t)job->decide.partitions;
    enum err err;

    if (fd < 0) {
        return why_set(why, ERR_DISK, "could not read %s: %s", path,
                       strerror(errno));
    }
    job->from = arena_array(arena, partitions, sizeof(*job->from));
    job->to = arena_array(arena, partitions, sizeof(*job->to));
    err = bench_rounds(job, fd, why);
    close(fd);
    if (!err && !client_stop) {
        size_t memory = 0;

        for (int32_t i = 0; i < chain->count; i++) {
            memory += plugin_memory_bytes(chain->kits[i].plugin);
        }
        if (args_has(job->args, "json")) {
            bench_print_json(job, memory);
        } else {
            bench_print(job, arena, memory);
        }
    }
    return err;
}

/* With the plugins started. Returns the exit code. */
static int bench_chain(struct bench_job *job, struct kit_chain *chain)
{
    const struct args *args = job->args;
    struct why why = {{0}};

    if (kit_is_assignor(chain->kits)) {
        return args_has(args, "input")
                   ? args_misused(
                         args->command,
                         "an assignor reads no records: use --group FILE")
                   : kit_assignor_bench(chain->kits, args);
    }
    if (!args_has(args, "input")) {
        return args_misused(args->command, "--input FILE is missing: a file "
                                           "with a record in each line");
    }
    cli_catch_signals();
    if (bench_run(job, chain, &why)) {
        return cli_failed(&why);
    }
    return job->failed > 0 ? ARGS_FAILED : ARGS_DONE;
}

int plugin_verb_bench(const struct args *args)
{
    struct bench_job job = {
        .args = args,
        .decide = {.records_max = DECIDE_RECORDS_MAX, .take = bench_take}};
    struct kit_chain chain = {.topic = str_of(args_value(args, "topic"))};
    struct input input = {.arg = NULL};
    int code;

    job.decide.arg = &job;
    if (!input_options(&input, args, true)) {
        return ARGS_MISUSED;
    }
    code = kit_chain_open(&chain, args, &job.decide);
    if (code == ARGS_DONE) {
        code = bench_chain(&job, &chain);
    }
    decide_free(&job.decide);
    kit_chain_free(&chain);
    return code;
}
