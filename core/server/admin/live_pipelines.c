/* live_pipelines.c - the verb live.pipelines.
 *
 * Each broker writes a row for each pipeline: the definition, the lag of the
 * partitions that it leads, and the status of the worker if it runs here. The
 * SQL table merges these rows. */
#include "server/admin/live.h"

#include "coordinator/group/lag.h"
#include "server/workers/workers.h"

static const char *const pipelines_counters[WORKER_COUNTERS] = {
    [WORKER_RECORDS] = "records",
    [WORKER_EMITTED] = "emitted",
    [WORKER_COMMITS] = "commits",
    [WORKER_FAILED] = "failed",
    [WORKER_TIMEOUTS] = "timeouts",
    [WORKER_SKIPPED] = "skipped",
    [WORKER_DEAD_LETTERS] = "dead_letters",
    [WORKER_MISSED] = "missed",
    [WORKER_LATE] = "late",
    [WORKER_RESTARTS] = "restarts",
};

/* Unlike a group, a pipeline has a lag before its first worker has joined. */
static int64_t pipelines_lag_of(const struct admin_options *options,
                                const struct pipeline *pipeline,
                                const struct lag_view_place *place,
                                struct replica *replica)
{
    const struct offset *offset =
        offsets_find(&controller_state(options->controller)->offsets,
                     place->group_id, place->view_id, place->partition);
    int64_t position =
        lag_view_position(options->controller, options->replicas, place);
    int64_t next =
        offset != NULL ? offset->offset : replica_start_offset(replica);

    return offset == NULL && pipeline->starts_at_end
               ? 0
               : lag_records(replica, MAX(next, position));
}

/* The partitions of all sources. */
struct pipelines_lag {
    int64_t records; /* of those that this broker leads */
    int32_t partitions;
    int32_t leaderless;
};

static void pipelines_sum_lag(struct admin_call *call,
                              const struct pipeline *pipeline,
                              const struct topic *source,
                              struct pipelines_lag *sum)
{
    const struct topic *stored =
        image_resolve(controller_image(call->options->controller), source);
    struct lag_view_place place = {
        .group_id = arena_printf(&call->arena, PIPELINE_ID_PREFIX "%.*s",
                                 STR_ARG(pipeline->name)),
        .view_id = source->id};

    for (; place.partition < stored->partitions_count; place.partition++) {
        struct replica *replica =
            replicas_find(call->options->replicas, stored->id, place.partition);

        if (replica != NULL && replica_leads(replica)) {
            sum->records +=
                pipelines_lag_of(call->options, pipeline, &place, replica);
        } else {
            sum->leaderless++;
        }
    }
    sum->partitions += stored->partitions_count;
}

/* False: a source does not exist. */
static bool pipelines_add_lag(struct admin_call *call, struct json *row,
                              const struct pipeline *pipeline)
{
    const struct image *image = controller_image(call->options->controller);
    struct pipelines_lag sum = {0};

    for (int32_t i = 0; i < pipeline->sources_count; i++) {
        const struct topic *source =
            image_find_topic(image, pipeline->sources[i]);

        if (source == NULL) {
            return false;
        }
        pipelines_sum_lag(call, pipeline, source, &sum);
    }
    JSON_ADD(row, JSON_NUMBER("lag", sum.records),
             JSON_NUMBER("partitions", sum.partitions),
             JSON_NUMBER("leaderless", sum.leaderless));
    return true;
}

static void pipelines_add_worker(struct admin_call *call, struct json *row,
                                 const struct pipeline *pipeline,
                                 const struct worker_status *worker)
{
    struct json targets;

    JSON_ADD(
        row, JSON_WORD("state", worker_state_name(worker->state)),
        JSON_NUMBER("state_at", worker->since_ms),
        JSON_NUMBER("broker", controller_node_id(call->options->controller)),
        JSON_NULL_IF(worker->pid == 0, JSON_NUMBER("pid", worker->pid)),
        JSON_TEXT_OR_NULL("error",
                          workers_explain(worker, pipeline, &call->arena)),
        JSON_TEXT_OR_NULL("waits_for", str_of(worker->wait.text)),
        JSON_IF(worker->mismatch > MISMATCH_OFFSETS,
                JSON_WORD("loss", worker->error.text)),
        JSON_NUMBER("state_keys", worker->state_keys),
        JSON_NUMBER("memory_bytes", worker->memory_bytes));
    for (enum worker_counter i = 0; i < WORKER_COUNTERS; i++) {
        JSON_ADD(row, JSON_NUMBER(pipelines_counters[i], worker->counters[i]));
    }
    targets = jsonwrite_object(row, "emitted_to");
    for (int32_t i = 0; i < pipeline->targets_count; i++) {
        JSON_ADD(&targets,
                 JSON_NUMBER(pipeline->targets[i], worker->emitted[i]));
    }
    jsonwrite_end(&targets);
}

/* SQL shows a row only to callers that may describe its "topic". */
static void pipelines_write(struct admin_call *call, const struct pipeline *p)
{
    const struct worker_status *worker =
        workers_find(call->options->workers, p->name);
    struct json row = JSON_BEGIN(
        call->out, JSON_TEXT("name", p->name),
        JSON_TEXT("source", p->sources[0]), JSON_TEXT("topic", p->sources[0]),
        JSON_TEXTS("sources", p->sources, p->sources_count),
        JSON_TEXTS("targets", p->targets, p->targets_count),
        JSON_TEXTS("lookups", p->lookups, p->lookups_count),
        JSON_TEXT("processor", p->processor.plugin),
        JSON_NUMBER("memory_limit_bytes", p->memory_bytes));
    bool has_sources = pipelines_add_lag(call, &row, p);

    if (worker != NULL) {
        pipelines_add_worker(call, &row, p, worker);
    } else {
        JSON_ADD(
            &row, JSON_WORD("state", p->is_paused ? "paused" : "waiting"),
            JSON_IF(!has_sources,
                    JSON_WORD("error",
                              "its source does not exist: let the mirror copy "
                              "it, or create it with `tidemark apply`")));
    }
    admin_end_row(call, &row);
}

void live_pipelines(struct admin_call *call)
{
    const struct pipelines *all =
        controller_image(call->options->controller)->pipelines;

    call->names_broker = false; /* only the worker's row has a "broker" */
    for (int32_t i = 0; i < pipelines_count(all); i++) {
        pipelines_write(call, all->items[i]);
    }
    admin_done(call);
}
