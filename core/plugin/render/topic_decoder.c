/* topic_decoder.c - see topic_decoder.h. */
#include "plugin/render/topic_decoder.h"

#include "metadata/model/mirror_core.h"
#include "metadata/model/registry_core.h"
#include "metadata/model/topics_core.h"
#include "metadata/state/image.h"

enum { CATALOG_HOPS_MAX = 16 };

static const struct topic *catalog_find(struct topic_catalog catalog,
                                        struct str name)
{
    return name.len == 0           ? NULL
           : catalog.image != NULL ? image_find_topic(catalog.image, name)
                                   : topics_find(catalog.topics, name);
}

static const struct topic *catalog_resolve(struct topic_catalog catalog,
                                           struct str name)
{
    const struct topic *topic = catalog_find(catalog, name);

    return topic != NULL && topic_is_view(topic)
               ? catalog_find(catalog, topic->view_of)
               : topic;
}

static const struct pipelines *catalog_pipelines(struct topic_catalog catalog)
{
    return catalog.image != NULL ? catalog.image->pipelines
                                 : catalog.topics->pipelines;
}

/* A source that must not be decoded, or NULL. */
static const struct topic *
catalog_find_undecoded(struct topic_catalog catalog,
                       const struct pipeline *pipeline)
{
    for (int32_t i = 0; i < pipeline->sources_count; i++) {
        const struct topic *source =
            catalog_resolve(catalog, pipeline->sources[i]);

        if (source != NULL && !source->settings.decode) {
            return source;
        }
    }
    return NULL;
}

/* The topic whose dead letters this topic holds, or NULL. Of a pipeline's
 * sources, one that must not be decoded comes first. */
static const struct topic *catalog_find_origin(struct topic_catalog catalog,
                                               const struct topic *topic)
{
    struct str name = topic_name_without_dlq(topic->name);
    const struct pipeline *owner =
        str_is_null(name)
            ? NULL
            : pipelines_find_owner(catalog_pipelines(catalog), topic->name);
    const struct topic *undecoded =
        owner == NULL ? NULL : catalog_find_undecoded(catalog, owner);

    return undecoded != NULL
               ? undecoded
               : catalog_resolve(catalog,
                                 owner != NULL ? owner->sources[0] : name);
}

/* Whether the topic gets other topics' records, with ids of this registry. The
 * target of a removed pipeline still has tidemark.committed.only; a mirror
 * copies that config from another cluster. */
static bool catalog_takes_copies(struct topic_catalog catalog,
                                 const struct topic *topic)
{
    const struct pipelines *all = catalog_pipelines(catalog);
    bool takes = (topic->settings.committed_only &&
                  topic->settings.mirror == MIRROR_NONE) ||
                 topic->settings.takes_dead_letters ||
                 pipelines_find_owner(all, topic->name) != NULL;

    for (int32_t i = 0; i < pipelines_count(all); i++) {
        if (pipeline_writes(all->items[i], topic->name)) {
            if (catalog_find_undecoded(catalog, all->items[i]) != NULL) {
                return false;
            }
            takes = true;
        }
    }
    return takes;
}

/* The key of a mirror that has copied the topic's records, or those that a
 * pipeline has passed on to it. 0: there is none. */
static uint64_t catalog_find_mirror(struct topic_catalog catalog,
                                    const struct topic *topic, int32_t hops)
{
    const struct pipelines *all = catalog_pipelines(catalog);
    uint64_t key = 0;

    if (topic == NULL || hops > pipelines_count(all) + CATALOG_HOPS_MAX) {
        return 0;
    }
    if (topic->settings.mirror != MIRROR_NONE) {
        key = registry_mirror_key(topic_mirror(topic).name);
    }
    if (mirror_is_read_only(topic->settings.mirror)) {
        return key;
    }
    for (int32_t i = 0; i < pipelines_count(all); i++) {
        const struct pipeline *pipeline = all->items[i];
        int32_t count = pipeline_writes(pipeline, topic->name)
                            ? pipeline->sources_count
                            : 0;

        for (int32_t j = 0; j < count; j++) {
            uint64_t found = catalog_find_mirror(
                catalog, catalog_resolve(catalog, pipeline->sources[j]),
                hops + 1);

            if (found != 0 && key != 0 && found != key) {
                return REGISTRY_ANY_MIRROR;
            }
            key = found != 0 ? found : key;
        }
    }
    return key != 0 ? key
                    : catalog_find_mirror(catalog,
                                          catalog_find_origin(catalog, topic),
                                          hops + 1);
}

struct decoder topic_decoder_of(struct topic_catalog catalog, struct str name,
                                const struct registry *registry)
{
    const struct topic *at = catalog_resolve(catalog, name);
    struct decoder decoder = {.registry = registry,
                              .topic = at == NULL ? STR_NULL : at->name};

    if (registry_count(registry, REGISTRY_CONFLICTS) > 0) {
        decoder.mirror_key = catalog_find_mirror(catalog, at, 0);
    }
    for (int i = 0; at != NULL && i < CATALOG_HOPS_MAX; i++) {
        decoder.is_off |= !at->settings.decode;
        if (catalog_takes_copies(catalog, at)) {
            decoder.topic = STR_NULL;
        }
        at = catalog_find_origin(catalog, at);
    }
    return decoder;
}
