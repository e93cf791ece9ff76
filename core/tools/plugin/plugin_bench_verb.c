/* plugin_bench_verb.c - plugin bench: what a plugin costs, and what it does
 * with records.
 *
 * The file is read again and again until there is enough to measure; the
 * fastest round counts, since others share the machine. Only the calls of the
 * plugin are measured, in batches as a broker gets them. */
#include "base/units.h"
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
#include "tools/plugin/verdicts.h"
#include "tools/client/client_topic.h"
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

enum { BENCH_ROUNDS_MAX = 200, BENCH_MS = 1000 };

struct bench_job {
    struct cli cli;
    struct decide decide;
    struct kit_schemas schemas;
    struct record_encoder encoder;
    struct emits emits;
    struct verdicts verdicts;
    struct input input;   /* of the current round */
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
    emits_count(&job->emits, decision);
    verdicts_add(&job->verdicts, decision);
    job->from[decision->from]++;
    job->to[decision->to] +=
        job->decide.serializers_count > 0 || decision->fate == CHAIN_KEEP;
    if (decision->why == NULL || job->first_error.text[0] != '\0') {
        return;
    }
    if (decision->is_timer) {
        why_set(&job->first_error, ERR_INVALID, "a timer: %s", decision->why);
    } else {
        why_set(&job->first_error, ERR_INVALID, "line %" PRId64 ": %s",
                decision->line, decision->why);
    }
}

/* input.add */
static enum err bench_add(void *arg, const struct sender_record *record,
                          struct why *why)
{
    struct bench_job *job = arg;
    struct batch_record given = record->record;
    enum err err = job->encoder.value.newest == NULL
                       ? ERR_NONE
                       : record_encoder_apply(&job->encoder, &given, why);

    job->decide.record_topic = job->input.topic;
    return err ? err
               : decide_add(&job->decide, &given, record->partition,
                            record->line, why);
}

/* Decides about all records of the file, once. */
static enum err bench_round(struct bench_job *job, int fd, struct why *why)
{
    struct input *input = &job->input;
    enum err err = ERR_NONE;
    struct str line;

    *input = (struct input){.add = bench_add, .arg = job, .lines.fd = fd};
    if (!input_options(input, job->cli.args, true)) {
        return why_set(why, ERR_INVALID, "nothing was measured");
    }
    if (job->round == 0 && args_has(job->cli.args, "encode") &&
        record_encoder_open(&job->encoder, &job->decide.context.decoder,
                            decide_source(&job->decide), input,
                            job->cli.args->arena, why)) {
        return ERR_NOT_FOUND;
    }
    input->encodes_values = job->encoder.value.newest != NULL;
    input->encodes_keys = job->encoder.key.newest != NULL;
    input->form = job->round == 0 ? input->form : job->form;
    while (!err && !client_stop) {
        if (lines_take(&input->lines, &line)) {
            err = input_line(input, line, why);
        } else if (input->lines.over) {
            break;
        } else {
            err = lines_read(&input->lines, why);
        }
    }
    if (err) {
        err = why_wrap(why, err, "%s, line %" PRId64,
                       args_value(job->cli.args, "input"), input->lines.number);
    } else {
        err = decide_flush(&job->decide, why);
        decide_processor_finish(&job->decide);
    }
    job->form = input->form;
    input_free(input);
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
                           args_value(job->cli.args, "input"));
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
    bool has_verdicts =
        job->decide.serializers_count > 0 || job->decide.router != NULL;
    struct json row = JSON_BEGIN(
        stdout, JSON_IF(!has_verdicts, JSON_NUMBER("records", job->records)),
        JSON_FIXED("record_ns", job->record_ns, 0),
        JSON_NUMBER("memory_bytes", memory));
    struct json list;

    if (job->decide.processor != NULL) {
        emits_write_counts(&row, &job->emits);
        JSON_ADD(&row,
                 JSON_WORD("error",
                           job->failed == 0 ? NULL : job->first_error.text));
        jsonwrite_end_row(&row);
        return;
    }
    if (has_verdicts) {
        verdicts_write_json(&row, &job->verdicts, job->first_error.text);
        jsonwrite_end_row(&row);
        return;
    }
    JSON_ADD(
        &row, JSON_NUMBER("moved", job->moved),
        JSON_NUMBER("failed", job->failed),
        JSON_WORD("error", job->failed == 0 ? NULL : job->first_error.text));
    verdicts_write_refused_json(&row, &job->verdicts);
    list = jsonwrite_array(&row, "partitions");
    for (int32_t i = 0; i < job->decide.partitions; i++) {
        JSON_ADD(&list, JSON_OBJECT(NULL, JSON_NUMBER("partition", i),
                                    JSON_NUMBER("before", job->from[i]),
                                    JSON_NUMBER("after", job->to[i])));
    }
    jsonwrite_end(&list);
    jsonwrite_end_row(&row);
}

static void bench_print_failure(const struct bench_job *job,
                                struct arena *arena)
{
    if (job->failed > 0) {
        printf("%s failed, the first one at ",
               print_number(arena, job->failed).ptr);
        print_field(stdout, str_of(job->first_error.text));
        fputc('\n', stdout);
    }
}

static void bench_print(struct bench_job *job, struct arena *arena,
                        size_t memory)
{
    struct print_table table = {
        .arena = arena,
        .titles = {"partition", "before", "after", "share of all"},
        .columns = 4};

    printf("%s records: %.0f ns each, with %s KiB of memory\n",
           print_number(arena, job->records).ptr, job->record_ns,
           print_number(arena, (int64_t)(memory + 1023) / 1024).ptr);
    if (job->decide.processor != NULL) {
        emits_end(&job->emits, &job->decide, stdout);
        bench_print_failure(job, arena);
        return;
    }
    if (job->decide.serializers_count > 0 || job->decide.router != NULL) {
        verdicts_print(&job->verdicts, job->first_error.text, arena);
        return;
    }
    printf("%s (%.1f %%) would go to another partition than clients choose\n",
           print_number(arena, job->moved).ptr,
           100.0 * (double)job->moved / (double)job->records);
    verdicts_print_refused(&job->verdicts, arena);
    bench_print_failure(job, arena);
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
    struct arena *arena = job->cli.args->arena;
    const char *path = args_value(job->cli.args, "input");
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    size_t partitions = (size_t)job->decide.partitions;
    enum err err;

    if (fd < 0) {
        return why_set(why, ERR_DISK, "could not read %s: %s", path,
                       strerror(errno));
    }
    job->from = arena_array(arena, partitions, sizeof(*job->from));
    job->to = arena_array(arena, partitions, sizeof(*job->to));
    job->verdicts.is_of_router = job->decide.router != NULL;
    err = bench_rounds(job, fd, why);
    close(fd);
    if (!err && !client_stop) {
        size_t memory = job->decide.state_bytes;

        for (int32_t i = 0; i < chain->count; i++) {
            memory += plugin_memory_bytes(chain->kits[i].plugin);
        }
        if (args_has(job->cli.args, "json")) {
            bench_print_json(job, memory);
        } else {
            bench_print(job, arena, memory);
        }
    }
    return err;
}

/* With the plugins started. */
static void bench_chain(struct bench_job *job, struct kit_chain *chain)
{
    struct cli *cli = &job->cli;
    bool has_input = args_has(cli->args, "input");

    if (kit_is_assignor(chain->kits) && has_input) {
        cli_misuse(cli, "an assignor reads no records: use --group FILE");
    } else if (kit_is_assignor(chain->kits)) {
        kit_assignor_bench(cli, chain->kits);
    } else if (!has_input) {
        cli_misuse(
            cli, "--input FILE is missing: a file with a record in each line");
    } else {
        cli_catch_signals();
        cli_check(cli, bench_run(job, chain, &cli->why));
        cli_take_code(cli, job->failed > 0 ? ARGS_FAILED : ARGS_DONE);
    }
}

int plugin_verb_bench(const struct args *args)
{
    struct bench_job job = {
        .cli.args = args,
        .decide = {.records_max = DECIDE_RECORDS_MAX, .take = bench_take}};
    struct kit_chain chain = {.topic = str_of(args_value(args, "topic")),
                              .encodes = args_has(args, "encode")};
    struct input input = {.arg = NULL};

    job.decide.arg = &job;
    if (!input_options(&input, args, true)) {
        return ARGS_MISUSED;
    }
    if (cli_take_code(&job.cli, kit_chain_open(&chain, args, &job.decide))) {
        job.decide.context.decoder = kit_schemas_open(
            &job.schemas, args, chain.settings, job.decide.context.topic);
        bench_chain(&job, &chain);
    }
    record_encoder_fini(&job.encoder);
    kit_schemas_close(&job.schemas, &job.cli);
    decide_free(&job.decide);
    kit_chain_free(&chain);
    return cli_end(&job.cli);
}
