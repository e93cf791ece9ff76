/* plugins.c - the verbs plugin.list, plugin.settle, plugin.stats,
 * plugin.metrics and plugin.errors. */
#include "server/admin/admin.h"

#include "plugin/attach/plugin_manager.h"
#include "server/workers/workers.h"

#include <stdlib.h>

/* An attachment with a plugin. */
struct plugins_use {
    struct str topic; /* null: it is an assignor or a router */
    const struct attachment *attachment;
    int32_t place; /* as for lineup_at(); -1: a partitioner or a shadow */
    const struct pipeline *pipeline; /* of a processor; `topic` is its name */
};

struct plugins_uses {
    struct plugins_use *items; /* NULL: they are only counted */
    size_t count;
};

static void plugins_add(struct plugins_uses *uses, struct plugins_use use)
{
    if (use.attachment == NULL || str_is_null(use.attachment->plugin)) {
        return;
    }
    if (uses->items != NULL) {
        uses->items[uses->count] = use;
    }
    uses->count++;
}

static void plugins_add_partitioners(struct plugins_uses *uses,
                                     const struct topic *topic)
{
    plugins_add(
        uses, (struct plugins_use){topic->name, topic->partitioner, -1, NULL});
    plugins_add(uses,
                (struct plugins_use){topic->name, topic->shadow, -1, NULL});
}

static void plugins_collect(const struct topics *topics,
                            struct plugins_uses *uses)
{
    const struct lineup *lineup;
    const struct topic *kept;
    const struct attachment *a;
    struct topic *topic;
    size_t at = 0;

    uses->count = 0;
    while (topics_next(topics, &at, &topic)) {
        plugins_add_partitioners(uses, topic);
    }
    at = 0;
    while ((kept = topics_next_kept(topics, &at)) != NULL) {
        plugins_add_partitioners(uses, kept);
    }
    at = 0;
    while ((lineup = topics_next_lineup(topics, &at)) != NULL) {
        struct str name = lineup->topic.len == 0 ? STR_NULL : lineup->topic;
        const struct pipeline *pipeline =
            pipelines_find(topics->pipelines, lineup->topic);

        for (int32_t i = 0; (a = lineup_at(lineup, i)) != NULL; i++) {
            plugins_add(uses, (struct plugins_use){name, a, i, pipeline});
        }
    }
}

static int plugins_compare(const void *a, const void *b)
{
    const struct plugins_use *left = a;
    const struct plugins_use *right = b;
    int order = str_cmp(left->attachment->plugin, right->attachment->plugin);

    order = order != 0 ? order : str_cmp(left->topic, right->topic);
    return order != 0 ? order : left->place - right->place;
}

static const struct state *plugins_metadata(const struct admin_call *call)
{
    return controller_state(call->options->controller);
}

static const struct topic *plugins_topic(const struct admin_call *call,
                                         const struct plugins_use *use)
{
    return str_is_null(use->topic)
               ? NULL
               : topics_find(&plugins_metadata(call)->topics, use->topic);
}

/* NULL: it is not loaded yet, or its topic does not exist. */
static struct runner *plugins_find_runner(const struct plugin_set *set,
                                          const struct plugins_use *use)
{
    struct runner *runner = NULL;

    if (set != NULL && use->place < 0) {
        runner = use->attachment->stage == ATTACHMENT_PARTITIONER
                     ? set->partitioner
                     : set->shadow;
    } else if (set != NULL && lineup_at(set->lineup, use->place) != NULL) {
        runner = set->items[use->place];
    }
    return runner != NULL && attachment_is_same(runner_attachment(runner),
                                                use->attachment)
               ? runner
               : NULL;
}

/* NULL: it is not a processor, or it does not run on this broker. */
static const struct worker_status *plugins_worker(const struct admin_call *call,
                                                  const struct plugins_use *use)
{
    return use->pipeline == NULL
               ? NULL
               : workers_find(call->options->workers, use->topic);
}

/* The broker of a processor's worker reports it. Without such a broker, the one
 * that the caller has asked does. */
static bool plugins_reports(const struct admin_call *call,
                            const struct pipeline *pipeline)
{
    const struct controller *controller = call->options->controller;
    int32_t host = workers_host(controller_image(controller), pipeline);

    return host < 0 ? !call->is_relayed
                    : host == controller_node_id(controller);
}

/* Calls each for all uses, sorted by plugin and topic, and gives them. A
 * processor has no runner. */
static struct plugins_uses
plugins_each(struct admin_call *call,
             void (*each)(struct admin_call *call,
                          const struct plugins_use *use, struct runner *runner))
{
    const struct topics *topics = &plugins_metadata(call)->topics;
    struct plugins_uses uses = {0};

    plugins_collect(topics, &uses);
    uses.items = arena_array(&call->arena, uses.count + 1, sizeof(*uses.items));
    plugins_collect(topics, &uses);
    qsort(uses.items, uses.count, sizeof(*uses.items), plugins_compare);
    for (size_t i = 0; i < uses.count; i++) {
        const struct plugins_use *use = &uses.items[i];
        const struct topic *topic = plugins_topic(call, use);
        struct plugin_set *set = plugin_manager_find(
            call->options->plugins,
            topic == NULL ? PLUGIN_SET_OF_GROUPS : topic->id);

        if (use->pipeline == NULL) {
            each(call, use, plugins_find_runner(set, use));
        } else if (plugins_reports(call, use->pipeline)) {
            each(call, use, NULL);
        }
        plugin_set_unref(set);
    }
    return uses;
}

/* Ends a row with the members that tell the kinds of plugin apart. */
static void plugins_end_row(struct admin_call *call, struct json *row,
                            const struct attachment *a)
{
    JSON_ADD(
        row,
        JSON_WORD("stage", a == NULL ? NULL : attachment_stage_name(a->stage)),
        JSON_TEXT("groups", a == NULL ? STR_NULL : a->pattern));
    admin_end_row(call, row);
}

/* Writes "state", the failures, and when a plugin that is left alone is tried
 * again. */
static void plugins_state(struct admin_call *call, struct json *row,
                          const struct plugins_use *use, struct runner *runner)
{
    struct env *env = loop_env(controller_loop(call->options->controller));
    int64_t tries_at_ms = runner == NULL ? 0 : runner_tries_at_ms(runner);
    struct why last = {""};
    bool is_failing = runner != NULL && runner_is_failing(runner, &last);
    const char *state = is_failing ? "failing" : "works";
    int64_t until_ms = -1;

    if (!str_is_null(use->topic) && plugins_topic(call, use) == NULL) {
        state = "no such topic";
    } else if (runner == NULL) {
        state = "loading";
    } else if (runner_program(runner) == NULL) {
        state = "cannot load";
    } else if (tries_at_ms != 0) {
        state = "left alone";
        until_ms = tries_at_ms - env_now_ms(env) + env_wall_ms(env);
    }
    JSON_ADD(
        row,
        JSON_NUMBER("failed",
                    runner == NULL ? 0 : runner_count(runner, RUNNER_FAILED)),
        JSON_NUMBER("withheld",
                    runner == NULL ? 0 : runner_count(runner, RUNNER_WITHHELD)),
        JSON_TEXT_OR_NULL("last_error", str_of(last.text)),
        JSON_WORD("state", state), JSON_NUMBER_OR_NULL("until", until_ms));
}

struct plugins_last_error {
    struct str pipeline;
    struct str message;
};

/* plugin_errors_each()'s each */
static void plugins_keep_error(void *arg,
                               const struct command_note_plugin_errors_error *e)
{
    struct plugins_last_error *last = arg;

    if (str_eq(e->topic, last->pipeline)) {
        last->message = e->message;
    }
}

/* As plugins_state(), and "problem" and "source". */
static void plugins_processor_state(struct admin_call *call, struct json *row,
                                    const struct plugins_use *use)
{
    static const char *const states[] = {[WORKER_STARTING] = "loading",
                                         [WORKER_RUNNING] = "works",
                                         [WORKER_FAILING] = "failing",
                                         [WORKER_PAUSED] = "paused",
                                         [WORKER_WAITING] = "waiting"};
    const struct worker_status *worker = plugins_worker(call, use);
    const char *idle = use->pipeline->is_paused ? "paused" : "waiting";
    struct plugins_last_error last = {.pipeline = use->topic};

    plugin_errors_each(call->options->plugin_errors, plugins_keep_error, &last);
    JSON_ADD(
        row,
        JSON_NUMBER("failed",
                    worker == NULL ? 0 : worker->counters[WORKER_FAILED]),
        JSON_TEXT("last_error", last.message),
        JSON_TEXT("source", use->pipeline->sources[0]),
        JSON_WORD("state", worker == NULL ? idle : states[worker->state]),
        JSON_NULL("until"),
        JSON_TEXT_OR_NULL(
            "problem", str_of(worker == NULL || worker->state == WORKER_WAITING
                                  ? ""
                                  : worker->error.text)));
}

/* A topic can have the same serializer twice. */
static struct json_member plugins_place(const struct plugins_use *use)
{
    return JSON_NUMBER("place", MAX(use->place, 0));
}

static struct json plugins_begin_source(struct admin_call *call,
                                        const struct plugin_source *source)
{
    return JSON_BEGIN(call->out, JSON_TEXT("plugin", source->name),
                      JSON_TEXT("version", source->version),
                      JSON_NUMBER("generation", source->generation));
}

static void plugins_list_one(struct admin_call *call,
                             const struct plugins_use *use,
                             struct runner *runner)
{
    const struct attachment *a = use->attachment;
    struct json row = plugins_begin_source(
        call, plugin_sources_find(plugins_metadata(call)->plugins, a->plugin,
                                  a->generation));

    JSON_ADD(&row, JSON_TEXT("topic", use->topic),
             JSON_TEXT("mode", attachment_words_of(a).mode),
             plugins_place(use));
    if (use->pipeline != NULL) {
        plugins_processor_state(call, &row, use);
    } else {
        plugins_state(call, &row, use, runner);
        JSON_ADD(&row,
                 JSON_WORD("problem",
                           runner == NULL ? NULL : runner_problem(runner)));
    }
    plugins_end_row(call, &row, a);
}

static int plugins_find_name(const void *name, const void *use)
{
    return str_cmp(*(const struct str *)name,
                   ((const struct plugins_use *)use)->attachment->plugin);
}

static void plugins_list(struct admin_call *call)
{
    const struct plugin_sources *all = plugins_metadata(call)->plugins;
    struct plugins_uses uses = plugins_each(call, plugins_list_one);

    for (int32_t i = 0; all != NULL && i < all->count; i++) {
        const struct plugin_source *source = all->items[i];
        bool is_newest = i + 1 == all->count ||
                         !str_eq(all->items[i + 1]->name, source->name);

        if (is_newest &&
            bsearch(&source->name, uses.items, uses.count, sizeof(*uses.items),
                    plugins_find_name) == NULL) {
            struct json row = plugins_begin_source(call, source);

            JSON_ADD(&row, JSON_NULL("topic"), JSON_NULL("mode"),
                     JSON_WORD("state", "not used"), JSON_NULL("until"),
                     JSON_NULL("problem"));
            plugins_end_row(call, &row, NULL);
        }
    }
    admin_done(call);
}

struct plugins_settle {
    struct admin_call *call;
    struct controller_barrier barrier;
};

static void plugins_list_failed(struct admin_call *call,
                                const struct plugins_use *use,
                                struct runner *runner)
{
    if (runner != NULL && runner_program(runner) == NULL) {
        plugins_list_one(call, use, runner);
    }
}

static void plugins_settled(void *call)
{
    (void)plugins_each(call, plugins_list_failed);
    admin_done(call);
}

static void plugins_loaded(void *arg)
{
    struct admin_call *call = arg;

    workers_settle(call->options->workers, plugins_settled, call);
}

static void plugins_caught_up(struct controller_barrier *barrier)
{
    struct admin_call *call =
        container_of(barrier, struct plugins_settle, barrier)->call;

    if (barrier->err != ERR_NONE) {
        admin_fail(call, ADMIN_NO_CONTROLLER);
        return;
    }
    plugin_manager_retry(call->options->plugins);
    plugin_manager_settle(call->options->plugins, plugins_loaded, call);
}

static void plugins_settle(struct admin_call *call)
{
    struct plugins_settle *settle =
        ARENA_NEW(&call->arena, struct plugins_settle);

    settle->call = call;
    settle->barrier.controller = call->options->controller;
    settle->barrier.done = plugins_caught_up;
    controller_catch_up(&settle->barrier);
}

/* Writes "advice" and "remedy", which are null unless batches split badly or
 * lose their order, and facts about the clients' choice of partitions.
 * "if_spread" holds if another broker has one of its producers in another lane.
 */
static void plugins_advise(struct admin_call *call, struct json *row,
                           struct runner *runner)
{
    struct advice advice =
        runner == NULL
            ? (struct advice){0}
            : runner_advise(runner, env_now_ms(loop_env(loop_current())),
                            &call->arena);
    bool uses_choice = runner != NULL &&
                       runner_attachment(runner)->mode == ATTACHMENT_LIVE &&
                       runner_uses_client_choice(runner);

    JSON_ADD(row, JSON_TEXT("advice", advice.problem),
             JSON_TEXT("remedy", advice.remedy),
             JSON_IF(advice.is_spread, JSON_BOOL("spread", true)),
             JSON_IF(uses_choice, JSON_BOOL("uses_client_choice", true)));
    if (!str_is_null(advice.suspects) &&
        controller_state(call->options->controller)->brokers->count > 1) {
        JSON_ADD(row,
                 JSON_OBJECT("if_spread", JSON_RAW("lanes", advice.suspects),
                             JSON_TEXT("advice", advice.suspect_problem),
                             JSON_TEXT("remedy", advice.suspect_remedy)));
    }
}

/* A commit counts as a batch. */
static uint64_t plugins_worker_count(const struct worker_status *worker,
                                     enum runner_counter counter)
{
    const int64_t counts[RUNNER_COUNTERS] = {
        [RUNNER_BATCHES] = worker->counters[WORKER_COMMITS],
        [RUNNER_RECORDS] = worker->counters[WORKER_RECORDS],
        [RUNNER_FAILED] = worker->counters[WORKER_FAILED],
        [RUNNER_TIMEOUTS] = worker->counters[WORKER_TIMEOUTS],
        [RUNNER_SKIPPED] = worker->counters[WORKER_SKIPPED],
        [RUNNER_DEAD_LETTERS] = worker->counters[WORKER_DEAD_LETTERS]};

    return (uint64_t)counts[counter];
}

static void plugins_stats_one(struct admin_call *call,
                              const struct plugins_use *use,
                              struct runner *runner)
{
    static const char *const names[RUNNER_COUNTERS] = {
        "batches",       "records",    "moved",        "failed",
        "timeouts",      "left_alone", "changed",      "marked",
        "dropped",       "rejected",   "dead_letters", "split_batches",
        "split_records", "parts",      "disagreed",    "skipped",
        "zero_index",    "withheld"};
    const struct worker_status *worker = plugins_worker(call, use);
    const struct attachment *a = use->attachment;
    struct json row =
        JSON_BEGIN(call->out, JSON_TEXT("topic", use->topic),
                   JSON_TEXT("plugin", a->plugin),
                   JSON_NUMBER("generation", a->generation),
                   JSON_TEXT("mode", attachment_words_of(a).mode));

    for (enum runner_counter i = 0; i < RUNNER_COUNTERS; i++) {
        JSON_ADD(&row,
                 JSON_NUMBER(names[i],
                             worker != NULL   ? plugins_worker_count(worker, i)
                             : runner != NULL ? runner_count(runner, i)
                                              : 0));
    }
    JSON_ADD(&row, plugins_place(use),
             JSON_IF(worker != NULL,
                     JSON_NUMBER("emitted", worker->counters[WORKER_EMITTED])));
    plugins_advise(call, &row, runner);
    plugins_end_row(call, &row, a);
}

static void plugins_stats(struct admin_call *call)
{
    (void)plugins_each(call, plugins_stats_one);
    admin_done(call);
}

/* The value is a text: numbers of JSON lose what does not fit its reader. */
static void plugins_metrics_one(struct admin_call *call,
                                const struct plugins_use *use,
                                struct runner *runner)
{
    const struct worker_status *worker = plugins_worker(call, use);
    const struct plugin_metric *metrics = NULL;
    size_t count = runner == NULL || runner_program(runner) == NULL
                       ? 0
                       : plugin_program_metrics(runner_program(runner),
                                                &call->arena, &metrics);

    if (worker != NULL) {
        metrics = worker->metrics;
        count = worker->metrics_count;
    }
    for (size_t i = 0; i < count; i++) {
        const struct plugin_metric *metric = &metrics[i];
        struct json row =
            JSON_BEGIN(call->out, JSON_TEXT("topic", use->topic),
                       JSON_TEXT("plugin", use->attachment->plugin),
                       JSON_TEXT("metric", metric->name),
                       JSON_TEXT("labels", metric->labels),
                       JSON_WORD("kind", metric->kind),
                       JSON_TEXT("value", arena_printf(&call->arena, "%.15g",
                                                       metric->value)),
                       JSON_NUMBER("count", metric->count));

        plugins_end_row(call, &row, use->attachment);
    }
}

static void plugins_metrics(struct admin_call *call)
{
    (void)plugins_each(call, plugins_metrics_one);
    admin_done(call);
}

/* plugin_errors_each()'s each */
static void plugins_error(void *arg,
                          const struct command_note_plugin_errors_error *e)
{
    struct admin_call *call = arg;

    ADMIN_ROW(call, JSON_NUMBER("at", e->at_ms), JSON_TEXT("topic", e->topic),
              JSON_NUMBER("partition", e->partition),
              JSON_NUMBER("record", e->record), JSON_BYTES("key", e->key),
              JSON_NULL_IF(e->offset < 0, JSON_NUMBER("offset", e->offset)),
              JSON_TEXT("plugin", e->plugin),
              JSON_NUMBER("generation", e->generation),
              JSON_TEXT("client_id", e->client_id),
              JSON_TEXT("principal", e->principal), JSON_TEXT("file", e->file),
              JSON_NUMBER("line", e->line), JSON_TEXT("message", e->message),
              JSON_NUMBER("count", e->count));
}

static void plugins_errors(struct admin_call *call)
{
    plugin_errors_each(call->options->plugin_errors, plugins_error, call);
    admin_done(call);
}

const struct admin_verb admin_plugin_verbs[] = {
    {"plugin.list",
     "Lists plugins, the topics that have them, and their state.", plugins_list,
     ADMIN_ALL, ADMIN_ALTER_CLUSTER | ADMIN_OR_JOB | ADMIN_CONSOLE_READS},
    {"plugin.settle",
     "Retries failed loads, waits for all loads, and lists the plugins that "
     "cannot be loaded.",
     plugins_settle, ADMIN_HERE, ADMIN_ALTER_CLUSTER},
    {"plugin.stats", "Counts records for each attached plugin.", plugins_stats,
     ADMIN_ALL, ADMIN_ALTER_CLUSTER | ADMIN_OR_JOB | ADMIN_CONSOLE_READS},
    {"plugin.metrics", "Lists what plugins count with tm.metric.",
     plugins_metrics, ADMIN_ALL,
     ADMIN_ALTER_CLUSTER | ADMIN_OR_JOB | ADMIN_CONSOLE_READS},
    {"plugin.errors", "Lists the last errors of plugins, the oldest first.",
     plugins_errors, ADMIN_ALL,
     ADMIN_ALTER_CLUSTER | ADMIN_OR_JOB | ADMIN_CONSOLE_READS},
    {0},
};
