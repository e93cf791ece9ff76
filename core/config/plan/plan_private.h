/* plan_private.h - what the parts of plan_*_core.c share. */
#ifndef PLAN_PLAN_PRIVATE_H
#define PLAN_PLAN_PRIVATE_H

#include "base/jsonscan.h"
#include "base/jsonwrite.h"
#include "config/plan/plan.h"
#include "metadata/model/pipeline_check_core.h"

/* Longer values of options are shown by their changed keys or lines. */
enum { PLAN_OPTION_SHOWN = 60 };

/* A plan that is being made. */
struct plan_work {
    const struct plan_input *input;
    struct arena *arena; /* of the plan */
    struct plan_item *items;
    size_t count;
    size_t capacity;
    struct topic_settings defaults; /* of topics that say nothing else */
    int32_t default_partitions;
    const struct plan_config *new_defaults;
    size_t new_defaults_count;
    struct map digests;          /* of plugins, by the address of files */
    int64_t partitions;          /* that the cluster would have */
    struct pipeline_graph graph; /* likewise */
};

/* Adds an item, which is valid until the next one is added. */
struct plan_item *plan_add(struct plan_work *work, enum plan_kind kind,
                           enum resource resource, const char *part);
/* The same for a topic. Either `wanted` or `topic` may be NULL. */
struct plan_item *plan_add_topic(struct plan_work *work, enum plan_kind kind,
                                 const struct settings_topic *wanted,
                                 const struct topic *topic, const char *part);

/* NULL: the plan has no such item. */
static inline struct plan_item *plan_find_item(const struct plan_work *work,
                                               enum plan_kind kind,
                                               struct str name)
{
    for (size_t i = 0; i < work->count; i++) {
        if (work->items[i].kind == kind && str_eq(work->items[i].name, name)) {
            return &work->items[i];
        }
    }
    return NULL;
}

/* Adds a warning to the item. text: in the arena. */
void plan_warn(struct arena *arena, struct plan_item *item, struct str text);

/* plan_defaults_core.c: differences in the cluster's defaults. Call it first.
 */
void plan_compare_defaults(struct plan_work *work);

/* plan_groups_core.c: differences in the assignors and queues. */
void plan_compare_groups(struct plan_work *work);
/* The declared groups, without the settings of their plugins. In the arena. */
struct lineup plan_outline_groups(const struct settings_lineup *wanted,
                                  struct arena *arena);
/* Adds an unmanaged item for each group config. */
void plan_list_group_configs(struct plan_work *work);

/* plan_routers_core.c: refuses a plan after which a queue would wait, because
 * its router's order cannot hold; after the topics and the groups. */
void plan_check_routers(struct plan_work *work);

/* plan_configs_core.c: differences in configs. after: gets what the configs of
 * the topic come to once they are applied; topic: NULL: it does not exist.
 * False: they do not go together; an item says so. */
bool plan_compare_configs(struct plan_work *work,
                          const struct settings_topic *wanted,
                          const struct topic *topic,
                          struct topic_settings *after);

/* plan_plugin_core.c: differences in the partitioner. after: of the topic. */
void plan_compare_plugin(struct plan_work *work,
                         const struct settings_topic *wanted,
                         const struct topic *topic,
                         const struct topic_settings *after);

/* plan_barrier_core.c: applies keep_order to the topic's items, which begin at
 * `first`. */
void plan_mark_barriers(struct plan_work *work, const struct topic *topic,
                        const struct topic_settings *after, size_t first);

/* Completes the source and the digest; gives whether nothing changes. */
bool plan_plugin_is_same(struct plan_work *work, struct plan_plugin *plugin);

/* plan_lineup_core.c: differences in the serializers of a topic, which may not
 * exist. */
void plan_compare_serializers(struct plan_work *work,
                              const struct settings_topic *wanted,
                              const struct topic *topic);
/* Fills the item with the differences from the stored lineup of its name.
 * False: there are none, and all brokers run its plugins. */
bool plan_compare_lineup(struct plan_work *work, struct plan_item *item,
                         const struct settings_lineup *wanted);
/* Gives the item both lineups, and their differences. */
void plan_fill_lineup(struct plan_work *work, struct plan_item *item,
                      const struct settings_lineup *wanted,
                      const struct lineup *now);

/* plan_pipeline_core.c: differences in the pipelines; after the views. */
void plan_compare_pipelines(struct plan_work *work);
/* Whether a pipeline sets this config of the topic, unless the file does. */
bool plan_is_set_by_pipeline(const struct plan_work *work, struct str topic,
                             struct str config);

/* plan_masked_core.c: finds plugins that would decide by a masked field;
 * after the pipelines. */
void plan_check_masked_reads(struct plan_work *work);
/* plan_exempt_core.c: refuses pipelines that would write masked data to a
 * target without a mask, and sets `reveals` of views and pipelines. */
void plan_check_exposure(struct plan_work *work);

/* plan_pipeline_state_core.c: why the declared pipeline could not use the
 * stored state, with the remedy; null: it can, or the state is empty. */
struct str plan_check_state(const struct plan_work *work,
                            const struct settings_pipeline *wanted);

/* plan_companions_core.c: deletes the state and the dead letters of absent
 * pipelines and topics; after the items of those. */
void plan_delete_companions(struct plan_work *work);
/* Blocks these deletions while that of their owner is blocked. */
void plan_guard_companions(struct plan_work *work);

/* plan_view_core.c: differences in the views; after those of the topics. */
void plan_compare_views(struct plan_work *work);

/* plan_order_core.c: puts the items into the order of an apply. */
void plan_sort(struct plan_item *items, size_t count);
void plan_sort_names(struct str *names, size_t count);

/* plan_protects_core.c: sets `protects` and `reading_roles` of the items. */
void plan_list_protected(struct plan_work *work);

/* plan_masks_core.c: sets `reveals` if a mask would hide less, and warns of
 * other serializers that might. */
void plan_warn_of_masks(const struct plan_work *work, struct plan_item *item);

/* plan_text.c: " (drift: set by User:alice at ...)"; empty where it says
 * nothing new. In the arena. */
struct str plan_origin_text(const struct plan_item *item,
                            const struct plan_origin *origin,
                            struct arena *arena);

/* Whether the item gives a new resource its first plugins. */
static inline bool plan_adds_to_new_topic(const struct plan_item *item)
{
    return plan_item_is_new(item) && lineup_count(item->lineup_now) == 0 &&
           item->topic.partitioner.attached == NULL;
}

/* plan_plugin_core.c: stands for `partitioner = false`, also of the shadow. */
const struct settings_plugin *
plan_no_partitioner(const struct settings_topic *wanted,
                    enum attachment_stage stage, struct arena *arena);

/* plan_plugin_text.c: of an item with plugins. In the arena. */
struct str plan_plugin_text(const struct plan_item *item, struct arena *arena);

/* plan_pipeline_text.c: of a PLAN_PIPELINE. In the arena. */
struct str plan_pipeline_item_text(const struct plan_item *item,
                                   struct arena *arena);

/* plan_details.c: the changed keys and lines of the item's plugins, as indented
 * lines in the arena, or as further members of a JSON object. */
struct str plan_details_text(const struct plan_item *item, struct arena *arena);
void plan_details_write(const struct plan_item *item, struct json *object);
/* The same two for any list of changes. prefix: of each path. */
void plan_diff_print(const struct diff *diff, const char *prefix,
                     struct arena *arena, struct writer *w);
void plan_diff_write(const struct diff *diff, struct json *object);
/* Whether the option must not be shown. The pair has both plugins. */
bool plan_option_is_secret(const struct plan_plugin *pair, struct str name);

/* plan_options_core.c: a member of a JSON object. False: it has none of this
 * name. */
bool plan_option_find(struct str options, struct str name,
                      struct jsonscan_value *out);
/* The text of a member of a JSON object; empty: there is none. */
struct str plan_member(struct str object, struct str name);
/* Walks the texts of a JSON array. Any other value counts as an empty array. */
struct jsonscan plan_texts(struct str list);
bool plan_next_text(struct jsonscan *texts, struct str *out);
/* The first text of a JSON array that `others` lacks, with its quotes; null:
 * there is none. */
struct str plan_find_missing(struct str list, struct str others);

/* plan_plugin_core.c: whether the plugin would get the same value for the
 * option. */
bool plan_option_is_same(const struct settings_plugin *wanted, struct str name,
                         const struct jsonscan_value *from,
                         const struct jsonscan_value *to);
/* Whether the two plugins of the pair have the same name, settings and options.
 * Their code may differ. */
bool plan_plugin_matches(const struct plan_plugin *pair);

#endif
