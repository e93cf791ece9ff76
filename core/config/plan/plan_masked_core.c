/* plan_masked_core.c - refuses a plugin that would decide by a field which it
 * gets masked. All records would look alike to it. */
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

/* NULL: the plan does not change that plugin. */
static struct plan_item *masked_find_item(const struct plan_work *work,
                                          enum plan_kind kind, struct str name)
{
    for (size_t i = 0; i < work->count; i++) {
        if (work->items[i].kind == kind && str_eq(work->items[i].name, name)) {
            return &work->items[i];
        }
    }
    return NULL;
}

/* A plugin that gets the mask today only gets a warning, so that it can still
 * be paused or updated. stored: NULL if it does not run yet. */
static void masked_check(struct masked_work *m, struct str name,
                         const struct settings_plugin *wanted,
                         const struct attachment *stored)
{
    struct plan_work *work = m->work;
    bool is_pipeline = wanted->spec.stage == ATTACHMENT_PROCESSOR;
    struct dataflow_reads reads = {.name = name,
                                   .plugin = wanted,
                                   .options = wanted->spec.options,
                                   .reader_of = masked_reader,
                                   .arg = (void *)(uintptr_t)work->input};
    struct plan_item *item;
    struct str text;

    if (!m->has_flows) {
        m->has_flows = true;
        m->before = dataflow_of(work->input->state, NULL, 0);
        m->after = dataflow_of(work->input->state, work->items, work->count);
    }
    text = dataflow_find_masked_read(&m->after, &reads, work->arena);
    if (str_is_null(text)) {
        return;
    }
    item =
        masked_find_item(work, is_pipeline ? PLAN_PIPELINE : PLAN_PLUGIN, name);
    reads.options = stored == NULL ? STR_NULL : stored->options;
    /* A broker creates a topic together with its partitioner. */
    if ((!is_pipeline && work->input->is_for_broker) ||
        (stored != NULL && str_eq(stored->plugin, wanted->spec.plugin) &&
         !str_is_null(
             dataflow_find_masked_read(&m->before, &reads, work->arena)))) {
        if (item != NULL) {
            plan_warn(work->arena, item, text);
        }
        return;
    }
    if (item == NULL) { /* the plan adds the mask */
        item = plan_add(work, PLAN_ERROR,
                        is_pipeline ? RESOURCE_PIPELINE : RESOURCE_TOPIC,
                        is_pipeline ? NULL : "partitioner");
        item->name = name;
    }
    item->kind = PLAN_ERROR;
    item->why = text;
}

static bool masked_reads_fields(const struct settings_plugin *plugin)
{
    return plugin != NULL && plugin->with_roles_count > 0 &&
           str_eq(plugin->spec.words.mode, STR_LIT("live"));
}

void plan_refuse_masked_reads(struct plan_work *work)
{
    const struct settings *settings = work->input->settings;
    const struct topics *topics = &work->input->state->topics;
    struct masked_work m = {.work = work};

    for (size_t i = 0; i < settings->pipeline_count; i++) {
        const struct settings_pipeline *wanted = &settings->pipelines[i];
        struct str name = str_of(wanted->name);
        const struct pipeline *now = pipelines_find(topics->pipelines, name);

        if (wanted->processor != NULL && wanted->processor->count > 0 &&
            masked_reads_fields(wanted->processor->items)) {
            masked_check(&m, name, wanted->processor->items,
                         now == NULL ? NULL : &now->processor);
        }
    }
    for (size_t i = 0; i < settings->topic_count; i++) {
        const struct settings_topic *wanted = &settings->topics[i];
        struct str name = str_of(wanted->name);

        if (!wanted->absent && masked_reads_fields(wanted->partitioner)) {
            masked_check(
                &m, name, wanted->partitioner,
                topics_find_partitioner(topics, name, ATTACHMENT_PARTITIONER));
        }
    }
    dataflow_fini(&m.before);
    dataflow_fini(&m.after);
}
