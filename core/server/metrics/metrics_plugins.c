/* metrics_plugins.c - the counters of plugins and pipelines, and tm.metric. */
#include "server/metrics/metrics_private.h"

#include "plugin/attach/plugin_manager.h"
#include "base/jsontree.h"
#include "base/must.h"

/* Labels of a plugin get this in front, so that none is one of ours, or one
 * that Prometheus has a use for. */
#define LABEL_PREFIX "label_"

/* The text in quotes at the begin, which has an end. */
static struct str metrics_quoted(struct str text)
{
    size_t at = 1;

    while (text.ptr[at] != '"') {
        at += text.ptr[at] == '\\' ? 2 : 1;
        must(at < text.len);
    }
    return str_sub(text.ptr, at + 1);
}

/* Adds ,label_region="eu" to all. quoted: as JSON has it. */
static const char *metrics_add_label(struct metrics *m, const char *all,
                                     struct str name, struct str quoted)
{
    struct jsontree *value;
    enum err err = jsontree_parse(quoted, &m->arena, &value, NULL);
    const char *label = METRICS_LABELS(
        m, NULL,
        {arena_printf(&m->arena, LABEL_PREFIX "%.*s", STR_ARG(name)).ptr,
         err == ERR_NONE ? value->text : quoted});

    /* Without the braces around it. */
    return arena_printf(&m->arena, "%s,%.*s", all, (int)strlen(label) - 2,
                        label + 1)
        .ptr;
}

/* From {region="eu",shop="1"} to ,label_region="eu",label_shop="1". */
static const char *metrics_own_labels(struct metrics *m, struct str labels)
{
    const char *all = "";
    size_t at = 1;

    while (at < labels.len) {
        const char *name = labels.ptr + at;
        const char *equals = memchr(name, '=', labels.len - at);
        struct str quoted;

        must(equals != NULL);
        quoted = metrics_quoted(str_sub(
            equals + 1, (size_t)(labels.ptr + labels.len - equals) - 1));
        all = metrics_add_label(m, all, str_sub(name, (size_t)(equals - name)),
                                quoted);
        at = (size_t)(quoted.ptr - labels.ptr) + quoted.len + 1;
    }
    return all;
}

/* A topic can have the same serializer twice, so its place is a label. */
static const char *metrics_runner_labels(struct metrics *m,
                                         const struct runner *runner,
                                         int32_t place)
{
    const struct attachment *a = runner_attachment(runner);
    struct str subject = runner_subject(runner);
    struct str stage = str_of(attachment_stage_name(a->stage));

    if (a->stage == ATTACHMENT_PARTITIONER) {
        return METRICS_LABELS(m, NULL, {"plugin", a->plugin},
                              {"topic", subject});
    }
    if (a->stage == ATTACHMENT_ASSIGNOR || a->stage == ATTACHMENT_ROUTER) {
        return METRICS_LABELS(m, NULL, {"plugin", a->plugin},
                              {"groups", subject}, {"stage", stage});
    }
    return METRICS_LABELS(m, NULL, {"plugin", a->plugin}, {"topic", subject},
                          {"stage", stage},
                          {"place", arena_printf(&m->arena, "%d", (int)place)});
}

/* labels: of the plugin; those of the metric follow them. */
static void metrics_gather_own(struct metrics *m, const char *labels,
                               const struct plugin_metric *metric)
{
    enum metrics_set set =
        strcmp(metric->kind, "counter") == 0 ? METRICS_COUNTERS
        : strcmp(metric->kind, "gauge") == 0 ? METRICS_GAUGES
                                             : METRICS_SUMMARIES;
    const char *own = METRICS_LABELS(m, metrics_own_labels(m, metric->labels),
                                     {"metric", metric->name});
    struct str all = arena_printf(&m->arena, "%.*s,%s", (int)strlen(labels) - 1,
                                  labels, own + 1);
    double *values = metrics_add(m, set, all.ptr);

    if (values != NULL) {
        values[0] = metric->value;
        if (set == METRICS_SUMMARIES) {
            values[1] = (double)metric->count;
        }
    }
}

static void metrics_gather_runner(struct metrics *m,
                                  const struct runner *runner, int32_t place)
{
    const struct plugin_program *program = runner_program(runner);
    const char *labels = metrics_runner_labels(m, runner, place);
    double *values = metrics_add(m, METRICS_PLUGINS, labels);

    must(metrics_tables[METRICS_PLUGINS].count == RUNNER_COUNTERS + 1);
    if (values == NULL) {
        return;
    }
    for (enum runner_counter i = 0; i < RUNNER_COUNTERS; i++) {
        values[i] = (double)runner_count(runner, i);
    }
    values[RUNNER_COUNTERS] = program != NULL;
    if (program != NULL) {
        const struct plugin_metric *metrics;
        size_t count = plugin_program_metrics(program, &m->arena, &metrics);

        for (size_t i = 0; i < count; i++) {
            metrics_gather_own(m, labels, &metrics[i]);
        }
    }
}

void metrics_gather_plugins(struct metrics *m, const struct topic *topic)
{
    struct plugin_set *set = plugin_manager_find(
        m->options->plugins, topic == NULL ? PLUGIN_SET_OF_GROUPS : topic->id);
    const struct runner *runner;
    int32_t place = 0;
    int32_t at = 0;

    while ((runner = plugin_set_next(set, &at)) != NULL) {
        metrics_gather_runner(m, runner, place);
        place += !attachment_is_partitioner(runner_attachment(runner)->stage);
    }
    plugin_set_unref(set);
}

static void metrics_gather_worker(struct metrics *m,
                                  const struct pipeline *pipeline,
                                  const struct worker_status *worker)
{
    double *values =
        metrics_add(m, METRICS_PIPELINES,
                    METRICS_LABELS(m, NULL, {"pipeline", pipeline->name}));

    must(values != NULL); /* a set has room for PIPELINES_MAX rows */
    for (enum worker_counter i = 0; i < WORKER_COUNTERS; i++) {
        values[i] = (double)worker->counters[i];
    }
    values[PIPELINE_RUNNING] = worker->state == WORKER_RUNNING;
    values[PIPELINE_FAILING] = worker->state == WORKER_FAILING;
    values[PIPELINE_STATE_KEYS] = (double)worker->state_keys;
    values[PIPELINE_MEMORY] = (double)worker->memory_bytes;
    values[PIPELINE_MEMORY_LIMIT] = (double)pipeline->memory_bytes;
    for (size_t i = 0; i < worker->metrics_count; i++) {
        metrics_gather_own(
            m,
            METRICS_LABELS(m, NULL, {"plugin", pipeline->processor.plugin},
                           {"pipeline", pipeline->name}),
            &worker->metrics[i]);
    }
}

bool metrics_gather_pipelines(struct metrics *m)
{
    const struct pipelines *all = m->image->pipelines;
    const struct pipeline *pipeline;
    const struct worker_status *worker;

    if (m->pipeline == pipelines_count(all)) {
        return false;
    }
    pipeline = all->items[m->pipeline++];
    worker = workers_find(m->options->workers, pipeline->name);
    if (worker != NULL) {
        metrics_gather_worker(m, pipeline, worker);
    }
    return true;
}
