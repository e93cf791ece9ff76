/* metrics_plugins.c - what plugins did, and what they count themselves. */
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
                                         int32_t place, const char *more)
{
    const struct attachment *a = runner_attachment(runner);
    struct str subject = runner_subject(runner);
    struct str stage = str_of(attachment_stage_name(a->stage));

    if (a->stage == ATTACHMENT_PARTITIONER) {
        return METRICS_LABELS(m, more, {"plugin", a->plugin},
                              {"topic", subject});
    }
    if (a->stage == ATTACHMENT_ASSIGNOR) {
        return METRICS_LABELS(m, more, {"plugin", a->plugin},
                              {"groups", subject}, {"stage", stage});
    }
    return METRICS_LABELS(m, more, {"plugin", a->plugin}, {"topic", subject},
                          {"stage", stage},
                          {"place", arena_printf(&m->arena, "%d", (int)place)});
}

static void metrics_gather_own(struct metrics *m, const struct runner *runner,
                               int32_t place,
                               const struct plugin_metric *metric)
{
    enum metrics_set set =
        strcmp(metric->kind, "counter") == 0 ? METRICS_COUNTERS
        : strcmp(metric->kind, "gauge") == 0 ? METRICS_GAUGES
                                             : METRICS_SUMMARIES;
    const char *own = METRICS_LABELS(m, metrics_own_labels(m, metric->labels),
                                     {"metric", metric->name});
    struct str more =
        arena_printf(&m->arena, ",%.*s", (int)strlen(own) - 2, own + 1);
    double *values =
        metrics_add(m, set, metrics_runner_labels(m, runner, place, more.ptr));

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
    double *values = metrics_add(m, METRICS_PLUGINS,
                                 metrics_runner_labels(m, runner, place, NULL));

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
            metrics_gather_own(m, runner, place, &metrics[i]);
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
