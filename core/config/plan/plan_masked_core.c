/* plan_masked_core.c - finds plugins that would decide by a field which they
 * get masked. All records would look alike to them. */
#include "config/plan/plan_private.h"

#include "base/array.h"
#include "config/plan/dataflow_reads_core.h"
#include "metadata/model/wanted_core.h"

struct masked_work {
    struct plan_work *work;
    bool has_flows; /* they are made when a plugin needs them */
    struct dataflow before;
    struct dataflow after;
};

/* The stored roles of a pipeline's user, and those that the file declares. */
static struct hiding_reader masked_reader(void *arg, struct str pipeline,
                                          struct arena *arena)
{
    const struct plan_input *input = arg;
    const struct auth_wanted *wanted = input->settings->security.wanted;
    struct hiding_reader reader =
        dataflow_pipeline_reader(input->state->auth, pipeline, arena);
    struct str *roles = NULL;
    size_t count = 0;

    for (int32_t i = 0; i < reader.roles_count; i++) {
        *ARRAY_PUSH_LEAN(arena, roles, count) = reader.roles[i];
    }
    for (size_t i = 0; i < wanted->count; i++) {
        const struct auth_change *change = &wanted->items[i].change;

        if (change->kind == AUTH_ADD_ROLE &&
            str_eq(change->name, str_of(reader.name.ptr + strlen("User:")))) {
            *ARRAY_PUSH_LEAN(arena, roles, count) = change->role;
        }
    }
    return (struct hiding_reader){reader.name, roles, (int32_t)count};
}

/* Null: the plugin gets its fields unmasked. */
static struct str masked_find(struct masked_work *m, bool is_after,
                              struct str name,
                              const struct settings_plugin *plugin,
                              struct str options)
{
    const struct plan_input *input = m->work->input;
    struct dataflow_reads reads = {name, plugin, options, masked_reader,
                                   (void *)(uintptr_t)input};

    if (!m->has_flows) {
        m->has_flows = true;
        m->before = dataflow_of(input->state, NULL, 0);
        m->after = dataflow_of(input->state, m->work->items, m->work->count);
    }
    return dataflow_find_masked_read(is_after ? &m->after : &m->before, &reads,
                                     m->work->arena);
}

/* Its results would be wrong, so it is refused. A processor that gets the mask
 * today only gets a warning, so that it can still be paused or updated. */
static void masked_check_processor(struct masked_work *m, struct str name,
                                   const struct settings_plugin *wanted)
{
    struct plan_work *work = m->work;
    struct str text = masked_find(m, true, name, wanted, wanted->spec.options);
    const struct pipeline *now =
        pipelines_find(work->input->state->topics.pipelines, name);
    struct plan_item *item;

    if (str_is_null(text)) {
        return;
    }
    item = plan_find_item(work, PLAN_PIPELINE, name);
    if (now != NULL && str_eq(now->processor.plugin, wanted->spec.plugin) &&
        !str_is_null(
            masked_find(m, false, name, wanted, now->processor.options))) {
        if (item != NULL) {
            plan_warn(work->arena, item, text);
        }
        return;
    }
    if (item == NULL) { /* the plan adds the mask */
        item = plan_add(work, PLAN_ERROR, RESOURCE_PIPELINE, NULL);
        item->name = name;
    }
    item->kind = PLAN_ERROR;
    item->why = text;
}

/* All records would go to one partition, so it is refused. If only the mask is
 * new, that is refused. As with a processor, a partitioner that gets the mask
 * today only gets a warning. */
static void masked_check_partitioner(struct masked_work *m, struct str name,
                                     const struct settings_plugin *wanted)
{
    struct plan_work *work = m->work;
    struct str text = masked_find(m, true, name, wanted, wanted->spec.options);
    const struct topic *topic = topics_find(&work->input->state->topics, name);
    struct plan_item *item;

    if (str_is_null(text)) {
        return;
    }
    item = plan_find_item(work, PLAN_PLUGIN, name);
    if (item == NULL) { /* a new topic must not be created without its mask */
        item = plan_find_item(work, topic == NULL ? PLAN_CREATE : PLAN_LINEUP,
                              name);
    }
    if (item == NULL) {
        return;
    }
    if (topic != NULL && topic_has_partitioner(topic) &&
        str_eq(topic->partitioner->plugin, wanted->spec.plugin) &&
        !str_is_null(
            masked_find(m, false, name, wanted, topic->partitioner->options))) {
        plan_warn(work->arena, item, text);
        return;
    }
    *item = (struct plan_item){.kind = PLAN_ERROR,
                               .resource = RESOURCE_TOPIC,
                               .name = name,
                               .topic_id = item->topic_id,
                               .part = item->part,
                               .file = item->file,
                               .line = item->line,
                               .bytes = -1,
                               .why = text};
}

static bool masked_reads_fields(const struct settings_plugin *plugin)
{
    return plugin != NULL && plugin->with_roles_count > 0 &&
           str_eq(plugin->spec.words.mode, STR_LIT("live"));
}

void plan_check_masked_reads(struct plan_work *work)
{
    const struct settings *settings = work->input->settings;
    struct masked_work m = {.work = work};

    for (size_t i = 0; i < settings->pipeline_count; i++) {
        const struct settings_pipeline *wanted = &settings->pipelines[i];

        if (wanted->processor != NULL && wanted->processor->count > 0 &&
            masked_reads_fields(wanted->processor->items)) {
            masked_check_processor(&m, str_of(wanted->name),
                                   wanted->processor->items);
        }
    }
    for (size_t i = 0; i < settings->topic_count; i++) {
        const struct settings_topic *wanted = &settings->topics[i];

        if (!wanted->absent && masked_reads_fields(wanted->partitioner)) {
            masked_check_partitioner(&m, str_of(wanted->name),
                                     wanted->partitioner);
        }
    }
    dataflow_fini(&m.before);
    dataflow_fini(&m.after);
    plan_check_exposure(work);
}
