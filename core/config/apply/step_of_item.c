/* step_of_item.c - a function for each kind of item. */
#include "config/apply/step_of_item.h"

#include "io/loop/file.h"
#include "config/settings/settings_create.h"
#include "plugin/view/topic_view_core.h"

/* The metadata gets the full path; log lines keep the name that was given. */
static struct author step_stored_author(const struct step *step,
                                        struct arena *arena)
{
    return (struct author){.file = disk_full_path(step->by.file.ptr, arena),
                           .line = step->by.line};
}

static void step_of_create(const struct plan_item *item, struct arena *arena,
                           struct step *step)
{
    step->kind = STEP_CREATE;
    step->by = (struct author){.file = str_of(item->file), .line = item->line};
    step->to.create =
        (struct topic_create_spec){.name = step->topic,
                                   .source = "config.lua",
                                   .by = step_stored_author(step, arena)};
    settings_create_fill(item->topic.wanted, arena, &step->to.create);
    settings_create_add_partitioner(item->topic.wanted, arena,
                                    &step->to.create);
}

static void step_of_partitioner(const struct plan_item *item,
                                struct arena *arena, struct step *step)
{
    step->kind = STEP_ATTACH;
    step->to.attach = (struct plugin_attach_spec){
        .topic = step->topic, .wanted = item->topic.partitioner.wanted->spec};
    step->by = step->to.attach.wanted.by;
    step->to.attach.wanted.by = step_stored_author(step, arena);
    step->from.plugin.name = STR_NULL;
    if (item->topic.partitioner.attached != NULL) {
        step->from.plugin.name =
            arena_str(arena, item->topic.partitioner.attached->plugin);
        step->from.plugin.generation =
            item->topic.partitioner.attached->generation;
    }
}

static void step_of_lineup(const struct plan_item *item, struct arena *arena,
                           struct step *step)
{
    const struct settings_lineup *lineup = item->lineup;
    struct attachment_spec *items =
        arena_array(arena, (size_t)lineup->count, sizeof(*items));

    for (int32_t i = 0; i < lineup->count; i++) {
        items[i] = lineup->items[i].spec;
        items[i].by.file = disk_full_path(items[i].by.file.ptr, arena);
    }
    step->kind = STEP_LINEUP;
    step->by =
        (struct author){.file = str_of(lineup->file), .line = lineup->line};
    step->from.lineup = lineup_index(item->lineup_now);
    step->to.lineup = (struct plugin_attach_lineup){
        .topic = step->topic,
        .items = items,
        .count = lineup->count,
        .has_dead_letters = lineup->has_dead_letters,
        .dead_letter_retention_ms = lineup->dead_letter_retention_ms,
        .by = step_stored_author(step, arena)};
}

static void step_of_pipeline(const struct plan_item *item, struct arena *arena,
                             struct step *step)
{
    struct str *committed = arena_array(
        arena, (size_t)item->pipeline.committed_count, sizeof(*committed));

    for (int32_t i = 0; i < item->pipeline.committed_count; i++) {
        committed[i] = arena_str(arena, item->pipeline.committed[i]);
    }
    step->pipeline = item->pipeline.wanted->pipeline;
    step->to.lineup.pipeline = item->definition;
    step->to.lineup.committed = committed;
    step->to.lineup.committed_count = item->pipeline.committed_count;
}

struct step step_of_item(const struct plan_item *item, struct arena *arena)
{
    struct step step = {.resource = item->resource,
                        .declared_partitions = plan_item_owner(item).partitions,
                        .topic = arena_str(arena, item->name),
                        .topic_id = item->topic_id};

    if (item->kind == PLAN_CREATE) {
        step_of_create(item, arena, &step);
    } else if (plan_item_is_partitioner(item)) {
        step_of_partitioner(item, arena, &step);
    } else {
        step_of_lineup(item, arena, &step);
    }
    if (item->kind == PLAN_VIEW) {
        step_add_view(&step, item->view.wanted->view->from, item->definition,
                      arena);
    } else if (item->kind == PLAN_PIPELINE) {
        step_of_pipeline(item, arena, &step);
    }
    return step;
}
