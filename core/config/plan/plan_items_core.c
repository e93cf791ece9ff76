/* plan_items_core.c - adds items to a plan, and findings to an item. */
#include "config/plan/plan_private.h"

#include "base/array.h"

struct plan_item *plan_add(struct plan_work *work, enum plan_kind kind,
                           enum resource resource, const char *part)
{
    struct plan_item *item;

    item = ARRAY_PUSH(work->arena, work->items, work->count, work->capacity);
    *item = (struct plan_item){.kind = kind,
                               .resource = resource,
                               .name = STR_LIT(""),
                               .part = part,
                               .bytes = -1,
                               .why = STR_LIT("")};
    return item;
}

struct plan_item *plan_add_topic(struct plan_work *work, enum plan_kind kind,
                                 const struct settings_topic *wanted,
                                 const struct topic *topic, const char *part)
{
    struct plan_item *item = plan_add(work, kind, RESOURCE_TOPIC, part);

    if (wanted != NULL) {
        item->topic.wanted = wanted;
        item->name = str_of(wanted->name);
        item->file = wanted->file;
        item->line = wanted->line;
    }
    if (topic != NULL) {
        item->name = topic->name;
        item->topic_id = topic->id;
    }
    return item;
}

void plan_warn(struct arena *arena, struct plan_item *item, struct str text)
{
    *ARRAY_PUSH_LEAN(arena, item->warnings, item->warnings_count) = text;
}

void plan_item_refuse(struct plan_item *item, struct str why)
{
    item->kind = PLAN_ERROR;
    item->configs = NULL;
    item->configs_count = 0;
    item->defaults.reached_count = 0;
    item->topic.to = 0;
    item->why = why;
}
