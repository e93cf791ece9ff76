/* lineage_core.c - see lineage_core.h. */
#include "metadata/model/lineage_core.h"

#include "base/array.h"

static void lineage_add(struct lineage *list, enum lineage_role role,
                        struct str topic, struct arena *arena)
{
    *ARRAY_PUSH_LEAN(arena, list->links, list->count) =
        (struct lineage_link){role, topic};
}

static void lineage_add_dead_letters(struct lineage *list, struct str owner,
                                     struct arena *arena)
{
    lineage_add(list, LINEAGE_DEAD_LETTERS,
                arena_printf(arena, "%.*s.dlq", STR_ARG(owner)), arena);
}

static void lineage_add_pipeline(struct lineage *list,
                                 const struct pipeline *pipeline,
                                 struct arena *arena)
{
    for (int32_t i = 0; i < pipeline->sources_count; i++) {
        lineage_add(list, LINEAGE_SOURCE, pipeline->sources[i], arena);
    }
    for (int32_t i = 0; i < pipeline->lookups_count; i++) {
        lineage_add(list, LINEAGE_LOOKUP, pipeline->lookups[i], arena);
    }
    for (int32_t i = 0; i < pipeline->targets_count; i++) {
        lineage_add(list, LINEAGE_TARGET, pipeline->targets[i], arena);
    }
    if (pipeline_has_dead_letters(pipeline)) {
        lineage_add_dead_letters(list, pipeline->name, arena);
    }
    if (pipeline_has_state(pipeline)) {
        lineage_add(list, LINEAGE_STATE,
                    arena_printf(arena, "%.*s" PIPELINE_STATE_SUFFIX,
                                 STR_ARG(pipeline->name)),
                    arena);
    }
}

struct lineage lineage_of(struct lineage_node node, struct arena *arena)
{
    struct lineage list = {0};

    switch (node.resource) {
    case RESOURCE_TOPIC:
        if (node.has_dead_letters) {
            lineage_add_dead_letters(&list, node.name, arena);
        }
        break;
    case RESOURCE_VIEW:
        lineage_add(&list, LINEAGE_SOURCE, node.source, arena);
        break;
    case RESOURCE_PIPELINE:
        if (node.pipeline != NULL) {
            lineage_add_pipeline(&list, node.pipeline, arena);
        }
        break;
    case RESOURCE_GROUPS:
    case RESOURCE_DEFAULTS:
        break;
    }
    return list;
}
