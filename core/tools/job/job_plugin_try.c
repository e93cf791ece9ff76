/* job_plugin_try.c - the verb plugin.try: runs a plugin that was sent as text
 * on the latest records of a topic. Only reads.
 *
 * Each record is a batch of its own, so it has its own time limit and log. */
#include "tools/job/job_private.h"

#include "tools/cli/cli.h"
#include "tools/plugin/decide_processor.h"
#include "tools/plugin/emits.h"
#include "tools/plugin/kit_sent.h"
#include "tools/client/latest.h"
#include "tools/plugin/shown.h"
#include "tools/plugin/tryout.h"
#include "tools/client/client_topic.h"
#include "tools/cli/cli_schemas.h"

enum { TRY_RECORDS = 50, TRY_WAIT_MS = 100 };

struct try_job {
    struct receiver receiver;
    struct kit kit;
    struct decide decide;
    struct schema_lookup schemas;
    struct tryout tryout;
    const struct batch_record *before; /* the current record */
    int64_t offset;                    /* of that record */
    enum err err;                      /* of decide_add() */
    struct why why;
    bool is_stopped;
};

/* decide.take */
static void try_print(void *arg, const struct decision *decision)
{
    struct try_job *job = arg;
    struct json row = JSON_BEGIN(stdout, JSON_NONE);

    if (job->decide.processor != NULL) {
        emits_write_call(&row, decision, true);
    } else if (job->decide.router != NULL) {
        shown_route(&row, &job->decide, decision, SHOWN_FOR_PAGES_BYTES);
    } else if (job->decide.serializers_count > 0) {
        shown_result(&row, &job->decide, decision, SHOWN_FOR_PAGES_BYTES);
    } else {
        shown_placement(&row, decision, SHOWN_FOR_PAGES_BYTES);
    }
    JSON_ADD(&row, JSON_NUMBER("ns", job->decide.spent_ns));
    if (!decision->is_timer) {
        struct json before = jsonwrite_object(&row, "before");

        JSON_ADD(&before, JSON_NUMBER("partition", decision->from),
                 JSON_NUMBER("offset", job->offset),
                 JSON_NUMBER("timestamp", job->before->timestamp));
        shown_record(&before, job->before, SHOWN_FOR_PAGES_BYTES);
        jsonwrite_end(&before);
    }
    tryout_write_log(&row, &job->tryout);
    jsonwrite_end_row(&row);
}

/* receiver_cb */
static bool try_take(void *arg, const struct receiver_record *in)
{
    struct try_job *job = arg;
    const struct batch_record record = {.timestamp = in->timestamp_ms,
                                        .key = in->record->key,
                                        .value = in->record->value,
                                        .headers_count =
                                            in->record->headers_count,
                                        .headers_encoded = in->record->headers};

    job->tryout.overruns = job->decide.overruns;
    if (!tryout_admit(&job->tryout, in->record)) {
        job->is_stopped = true;
        return false;
    }
    job->before = &record;
    job->offset = in->offset;
    job->decide.spent_ns = 0;
    job->err = decide_add(
        &job->decide, &record, in->partition,
        job->decide.processor != NULL ? in->offset : job->decide.records + 1,
        &job->why);
    job->before = NULL;
    return !job->err;
}

static void try_run_timers(struct try_job *job)
{
    for (int i = 0; decide_processor_has_timer(&job->decide); i++) {
        if (i == TRYOUT_RECORDS_MAX) {
            JSON_ROW(stdout,
                     JSON_TEXT("stopped",
                               arena_printf(&job->kit.arena,
                                            "only the first %d timers were run",
                                            i)));
            return;
        }
        job->tryout.overruns = job->decide.overruns;
        if (!tryout_admit(&job->tryout, &(struct record){0})) {
            return;
        }
        job->decide.spent_ns = 0;
        decide_processor_run_timer(&job->decide);
    }
}

static enum err try_start(struct try_job *job, const struct jsontree *request,
                          struct why *why)
{
    struct decide *decide = &job->decide;
    struct kit *kit = &job->kit;
    enum err err = kit_sent_open(kit, request, decide->partitions, why);
    struct json row;

    if (err) {
        return err;
    }
    if (plugin_program_manifest(kit->program)->kind_id == PLUGIN_ASSIGNOR) {
        return why_set(why, ERR_INVALID,
                       "an assignor reads no records: try it with `tidemark "
                       "plugin replay FILE --group GROUP`");
    }
    kit->attachment.flags = ATTACHMENT_ALLOWS_KEY_CHANGE;
    kit_hand_over(kit, decide);
    decide->context = kit_context(kit->topic);
    decide->context.decoder = schema_lookup_decoder(&job->schemas);
    row = JSON_BEGIN(stdout, JSON_NUMBER("partitions", decide->partitions));
    tryout_write_log(&row, &job->tryout);
    jsonwrite_end_row(&row);
    return ERR_NONE;
}

static enum err try_run(struct try_job *job, const struct jsontree *request,
                        int64_t last, struct why *why)
{
    struct receiver *receiver = &job->receiver;
    struct metadata_response_topic *topic;
    enum err err = client_topic(receiver->client, receiver->topic, false,
                                &job->kit.arena, &topic, why);

    if (err) {
        return err;
    }
    job->decide.partitions = topic->partitions_count;
    err = try_start(job, request, why);
    err = err ? err
              : latest_place(receiver, topic, last, true, &job->kit.arena, why);
    while (!err && !receiver_is_done(receiver)) {
        err = receiver_poll(receiver, TRY_WAIT_MS, why);
    }
    if (!err && !job->err && !job->is_stopped) {
        try_run_timers(job);
    }
    return job->err ? why_set(why, job->err, "%s", job->why.text) : err;
}

/* args: --topic and --last, as `plugin replay` has them. */
static int try_command(const struct args *args, const struct jsontree *request)
{
    struct str topic = str_of(args_value(args, "topic"));
    struct try_job job = {
        .receiver = {.topic = topic, .take = try_take},
        .kit = {.topic = topic, .logs_all = true},
        .decide = {.records_max = 1, .is_strict = true, .take = try_print}};
    struct cli cli = {.args = args};
    int64_t last = cli_number(&cli, "last", 1, TRYOUT_RECORDS_MAX, TRY_RECORDS);

    if (cli_open_client(&cli)) {
        job.receiver.client = cli.client;
        job.receiver.arg = &job;
        job.decide.arg = &job;
        job.schemas = cli_schemas_begin(&cli, topic);
        tryout_begin(&job.tryout);
        cli_check(&cli, try_run(&job, request, last, &cli.why));
        tryout_end(&job.tryout);
        cli_schemas_end(&cli, &job.schemas);
        decide_free(&job.decide);
        kit_free(&job.kit);
    }
    return cli_end(&cli);
}

int job_plugin_try(struct job *job)
{
    return job_command_with(job, "plugin replay", try_command);
}
