/* pipeline_core.c - see pipeline_core.h. */
#include "metadata/model/pipeline_core.h"

/* Every script may return tm.dead_letter(), whatever its on_error is. */
bool pipeline_has_dead_letters(const struct pipeline *pipeline)
{
    return !str_is_null(pipeline->processor.plugin);
}

const struct pipeline *pipelines_find(const struct pipelines *list,
                                      struct str name)
{
    for (int32_t i = 0; list != NULL && i < list->count; i++) {
        if (str_eq(list->items[i]->name, name)) {
            return list->items[i];
        }
    }
    return NULL;
}
