/* settings_graph_core.c - lays a config over the stored topics and pipelines,
 * for the rules of pipeline_check_core.h. */
#include "config/settings/settings.h"

#include "metadata/model/pipeline_check_core.h"
#include "plugin/view/topic_view_core.h"

static void graph_amend_topic(const struct pipeline_graph *graph,
                              const struct settings_topic *wanted,
                              struct pipeline_topic *topic)
{
    const struct settings *settings = graph->arg;

    if (!topic->exists) {
        topic->partitions = settings->defaults.partitions;
    }
    for (size_t i = 0; i < wanted->resets.count; i++) {
        pipeline_topic_set(topic, str_of(wanted->resets.items[i].name),
                           STR_NULL);
    }
    for (size_t i = 0; i < wanted->configs.count; i++) {
        pipeline_topic_set(topic, str_of(wanted->configs.items[i].name),
                           str_of(wanted->configs.items[i].value));
    }
    if (wanted->partitions > 0) {
        topic->partitions = wanted->partitions;
    }
    if (wanted->serializers != NULL || wanted->partitioner != NULL) {
        topic->has_dead_letters = settings_has_dead_letters(wanted);
        topic->has_plugins =
            (wanted->serializers != NULL && wanted->serializers->count > 0) ||
            (wanted->partitioner != NULL &&
             !str_is_null(wanted->partitioner->spec.plugin));
    }
    topic->exists = true;
}

static void graph_amend(const struct pipeline_graph *graph, struct str name,
                        struct pipeline_topic *topic)
{
    const struct settings_view *view = settings_find_view(graph->arg, name);
    const struct settings_topic *wanted = settings_find_topic(graph->arg, name);

    topic->is_missing &= !settings_provides_topic(graph->arg, name);
    if (view != NULL ? view->absent : wanted != NULL && wanted->absent) {
        *topic = (struct pipeline_topic){.is_missing = true};
    } else if (view != NULL) {
        *topic = (struct pipeline_topic){.exists = true,
                                         .view_of = view->view->from};
    } else if (wanted != NULL) {
        graph_amend_topic(graph, wanted, topic);
    }
}

struct pipeline_graph settings_graph(const struct settings *settings,
                                     const struct topics *stored,
                                     struct arena *arena)
{
    const struct pipelines *list = stored == NULL ? NULL : stored->pipelines;
    const struct pipeline **all = (const struct pipeline **)arena_array(
        arena, settings->pipeline_count + (size_t)pipelines_count(list),
        sizeof(*all));
    struct pipeline_graph graph = {.topics = stored,
                                   .pipelines = all,
                                   .amend = graph_amend,
                                   .arg = settings};

    for (size_t i = 0; i < settings->pipeline_count; i++) {
        if (!settings->pipelines[i].absent) {
            all[graph.count++] = settings->pipelines[i].pipeline;
        }
    }
    for (int32_t i = 0; i < pipelines_count(list); i++) {
        if (settings_find_pipeline(settings, list->items[i]->name) == NULL) {
            all[graph.count++] = list->items[i];
        }
    }
    return graph;
}
