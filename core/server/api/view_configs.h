/* view_configs.h - the read-only configs that tell clients about views.
 *
 * A view has "tidemark.view": its definition, or "" if the caller may not
 * describe its source or the view's configs. Any other topic has
 * "tidemark.views": the names of its views that the caller may describe. That
 * one costs a walk over all topics, so only a request that names it gets it.
 * Likewise, "tidemark.pipelines" has the group ids of the pipelines that read
 * the topic or its views. */
#ifndef API_VIEW_CONFIGS_H
#define API_VIEW_CONFIGS_H

#include "server/api/configs.h"

/* Lives as long as one turn of a request. Set r, and zero the rest. */
struct view_configs {
    struct api_request *r;
    struct map by_source; /* private from here on; of struct view_names */
    bool has_walked;
};

/* Whether the request needs no describe_configs: it asks only for
 * "tidemark.view", of a topic that the caller may describe. */
bool view_configs_permit(const struct view_configs *configs, struct str topic,
                         const struct configs_ask *ask);
/* For configs_topic.extras; in the request's arena. */
struct topic_override view_configs_find(struct view_configs *configs,
                                        const struct topic *topic,
                                        const struct configs_ask *ask);
void view_configs_fini(struct view_configs *configs);

#endif
