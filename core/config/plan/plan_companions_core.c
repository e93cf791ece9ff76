/* plan_companions_core.c - the topics that go with their owner: NAME.state and
 * NAME.dlq of a pipeline, and TOPIC.dlq of a topic. Otherwise a later resource
 * with that name would inherit them. */
#include "config/plan/plan_private.h"

#include "metadata/model/label_core.h"
#include "metadata/model/mirror_core.h"
#include "plugin/view/topic_view_core.h"

/* NULL: the plan neither deletes the resource nor refuses to. */
static const struct plan_item *
companions_find_owner(const struct plan_work *work, struct str name)
{
    const struct plan_item *item = plan_find_item(work, PLAN_DELETE, name);

    return item != NULL ? item : plan_find_item(work, PLAN_ERROR, name);
}

/* Whether no topic and no pipeline has the name after the plan. */
static bool companions_lose_owner(const struct plan_work *work, struct str name)
{
    const struct topics *topics = &work->input->state->topics;
    const struct settings_topic *topic =
        settings_find_topic(work->input->settings, name);
    const struct settings_pipeline *pipeline =
        settings_find_pipeline(work->input->settings, name);
    const struct plan_item *item = companions_find_owner(work, name);

    if ((topic != NULL && !topic->absent) ||
        (pipeline != NULL && !pipeline->absent)) {
        return false;
    }
    return item != NULL ? item->kind == PLAN_DELETE
                        : topics_find(topics, name) == NULL &&
                              pipelines_find(topics->pipelines, name) == NULL;
}

/* Whether a view of the topic exists after the plan. */
static bool companions_have_view(const struct plan_work *work, struct str name)
{
    const struct settings *settings = work->input->settings;
    struct topic *view;

    for (size_t i = 0; i < settings->view_count; i++) {
        if (!settings->views[i].absent &&
            str_eq(settings->views[i].view->from, name)) {
            return true;
        }
    }
    for (size_t at = 0;
         topics_next_view(&work->input->state->topics, &at, &view);) {
        if (str_eq(view->view_of, name) &&
            settings_find_view(settings, view->name) == NULL) {
            return true;
        }
    }
    return false;
}

/* A topic stays if it is declared, protected or in use. file and line: of the
 * owner's declaration. */
static void companions_delete(struct plan_work *work, const char *owner,
                              const char *suffix, const char *file, int line)
{
    const struct topic *topic =
        topics_find(&work->input->state->topics,
                    arena_printf(work->arena, "%s%s", owner, suffix));
    struct plan_item *item;

    if (topic == NULL || topic_is_view(topic) || topic_is_protected(topic) ||
        mirror_is_read_only(topic->settings.mirror) ||
        settings_find_topic(work->input->settings, topic->name) != NULL ||
        settings_ignores_topic(work->input->settings, topic->name) ||
        pipeline_check_deletion(&work->graph, topic->name, NULL) ||
        companions_have_view(work, topic->name) ||
        !companions_lose_owner(work, str_of(owner))) {
        return;
    }
    item = plan_add_topic(work, PLAN_DELETE, NULL, topic, NULL);
    item->why = arena_printf(work->arena, "it goes with %s", owner);
    item->file = file;
    item->line = line;
}

void plan_delete_companions(struct plan_work *work)
{
    const struct settings *settings = work->input->settings;

    for (size_t i = 0; i < settings->topic_count; i++) {
        const struct settings_topic *wanted = &settings->topics[i];

        if (wanted->absent) {
            companions_delete(work, wanted->name, ".dlq", wanted->file,
                              wanted->line);
        }
    }
    for (size_t i = 0; i < settings->pipeline_count; i++) {
        const struct settings_pipeline *wanted = &settings->pipelines[i];

        if (wanted->absent) {
            companions_delete(work, wanted->name, ".dlq", wanted->file,
                              wanted->line);
            companions_delete(work, wanted->name, PIPELINE_STATE_SUFFIX,
                              wanted->file, wanted->line);
        }
    }
}

void plan_guard_companions(struct plan_work *work)
{
    for (size_t i = 0; i < work->count; i++) {
        struct plan_item *item = &work->items[i];
        const struct plan_item *owner;

        if (item->kind != PLAN_DELETE || item->resource != RESOURCE_TOPIC ||
            item->topic.wanted != NULL) {
            continue;
        }
        /* The worker has read the state, so that needs no --force. */
        if (pipeline_names_state(item->name)) {
            item->needs = work->input->allow_delete ? NULL : "--allow-delete";
        }
        owner = companions_find_owner(work, pipeline_owner_name(item->name));
        if (item->needs == NULL && owner != NULL) {
            item->needs = owner->needs;
        }
    }
}
