/* view_configs.c - see view_configs.h. */
#include "server/api/view_configs.h"

#include "metadata/model/pipeline_core.h"
#include "server/api/authorize.h"
#include "base/memtext.h"

#include <stdlib.h>

#define VIEW_CONFIG_NAME STR_LIT("tidemark.view")

/* A config's value must fit into a string of the protocol. */
enum { VIEW_CONFIG_BYTES_MAX = 32000 };

/* The views of one topic, the last one found first. */
struct view_names {
    struct str name;
    size_t count; /* of this one and those behind it */
    const struct view_names *next;
};

static void view_configs_note(struct topic *topic, void *arg)
{
    struct view_configs *configs = arg;
    struct view_names *names;

    if (topic_is_view(topic) &&
        authorize_permits(configs->r, ACL_DESCRIBE, ACL_TOPIC, topic->name)) {
        names = ARENA_NEW(configs->r->arena, struct view_names);
        names->name = topic->name;
        names->next = map_put(&configs->by_source, topic->view_of, names);
        names->count = names->next == NULL ? 1 : names->next->count + 1;
    }
}

static int view_configs_compare(const void *a, const void *b)
{
    return str_cmp(*(const struct str *)a, *(const struct str *)b);
}

/* "a,b,c" */
static struct str view_configs_join(const struct view_names *names,
                                    struct arena *arena)
{
    struct str *sorted = arena_array(arena, names->count, sizeof(*sorted));
    struct memtext text;
    FILE *out = memtext_open(&text);
    struct str joined;
    size_t count = 0;

    for (; names != NULL; names = names->next) {
        sorted[count++] = names->name;
    }
    qsort(sorted, count, sizeof(*sorted), view_configs_compare);
    for (size_t i = 0; i < count; i++) {
        fprintf(out, "%s%s", i == 0 ? "" : ",", sorted[i].ptr);
    }
    joined = arena_str(arena, memtext_get(&text));
    memtext_free(&text);
    return joined;
}

static struct str view_configs_list(struct view_configs *configs,
                                    const struct topic *topic)
{
    struct api_request *r = configs->r;
    const struct view_names *names;

    if (!configs->has_walked) {
        configs->has_walked = true;
        image_each_topic(controller_image(r->api->options.controller),
                         view_configs_note, configs);
    }
    names = map_find(&configs->by_source, topic->name);
    return names == NULL ? STR_LIT("") : view_configs_join(names, r->arena);
}

/* Whether the pipeline reads the topic through a source that the client may
 * describe. */
static bool view_configs_shows_source(struct api_request *r,
                                      const struct pipeline *pipeline,
                                      const struct topic *topic)
{
    const struct image *image = controller_image(r->api->options.controller);

    for (int32_t i = 0; i < pipeline->sources_count; i++) {
        const struct topic *from =
            image_find_topic(image, pipeline->sources[i]);

        if (from != NULL &&
            str_eq(topic_is_view(from) ? from->view_of : from->name,
                   topic->name) &&
            authorize_permits(r, ACL_DESCRIBE, ACL_TOPIC, from->name)) {
            return true;
        }
    }
    return false;
}

static struct str view_configs_pipelines(struct api_request *r,
                                         const struct topic *topic)
{
    const struct image *image = controller_image(r->api->options.controller);
    struct view_names names[PIPELINES_MAX];
    const struct view_names *last = NULL;
    size_t count = 0;

    for (int32_t i = 0;
         i < MIN(pipelines_count(image->pipelines), PIPELINES_MAX); i++) {
        const struct pipeline *pipeline = image->pipelines->items[i];
        struct str group;

        if (!view_configs_shows_source(r, pipeline, topic)) {
            continue;
        }
        group = arena_printf(r->arena, PIPELINE_ID_PREFIX "%.*s",
                             STR_ARG(pipeline->name));
        if (authorize_permits(r, ACL_DESCRIBE, ACL_GROUP, group)) {
            names[count] = (struct view_names){group, count + 1, last};
            last = &names[count++];
        }
    }
    return last == NULL ? STR_LIT("") : view_configs_join(last, r->arena);
}

static struct str view_configs_bound(struct str value)
{
    return value.len <= VIEW_CONFIG_BYTES_MAX
               ? value
               : STR_LIT("(too long to show: see the SQL table topics)");
}

bool view_configs_permit(const struct view_configs *configs, struct str topic,
                         const struct configs_ask *ask)
{
    return ask->names_count == 1 && str_eq(ask->names[0], VIEW_CONFIG_NAME) &&
           authorize_permits(configs->r, ACL_DESCRIBE, ACL_TOPIC, topic);
}

struct topic_override view_configs_find(struct view_configs *configs,
                                        const struct topic *topic,
                                        const struct configs_ask *ask)
{
    const struct str views = STR_LIT("tidemark.views");
    const struct str pipelines = STR_LIT("tidemark.pipelines");

    if (topic_is_view(topic)) {
        return (struct topic_override){
            VIEW_CONFIG_NAME,
            authorize_permits(configs->r, ACL_DESCRIBE, ACL_TOPIC,
                              topic->view_of) &&
                    authorize_lists(configs->r, ACL_TOPIC, topic->name)
                ? view_configs_bound(topic->view_definition)
                : STR_LIT("")};
    }
    for (int32_t i = 0; i < ask->names_count; i++) {
        if (str_eq(ask->names[i], views)) {
            return (struct topic_override){
                views, view_configs_bound(view_configs_list(configs, topic))};
        }
        if (ask->names_count == 1 && str_eq(ask->names[i], pipelines)) {
            return (struct topic_override){
                pipelines,
                view_configs_bound(view_configs_pipelines(configs->r, topic))};
        }
    }
    return (struct topic_override){0};
}

void view_configs_fini(struct view_configs *configs)
{
    map_fini(&configs->by_source);
}
