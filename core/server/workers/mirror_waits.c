/* mirror_waits.c - see mirror_waits.h. */
#include "server/workers/workers_private.h"

#include "base/array.h"
#include "cluster/controller/controller_schema_ids.h"
#include "metadata/model/mirror_core.h"

/* A commit of offsets makes no image, so it wakes nobody. */
enum { WAITS_LOOK_MS = 500 };

struct waits_topics {
    bool has_copy; /* that is read-only */
    bool has_promoted;
};

static const struct state *waits_state(const struct workers *workers)
{
    return controller_state(workers->task.controller);
}

static struct waits_topics waits_topics_of(const struct workers *workers,
                                           const struct mirror_worker *mirror)
{
    struct waits_topics found = {0};
    struct topic *topic;

    for (size_t at = 0;
         !found.has_copy &&
         topics_next(&waits_state(workers)->topics, &at, &topic);) {
        if (topic->settings.mirror != MIRROR_NONE &&
            str_eq(topic_mirror(topic).name, str_of(mirror->name))) {
            found.has_copy = mirror_is_read_only(topic->settings.mirror);
            found.has_promoted |= !found.has_copy;
        }
    }
    return found;
}

bool mirror_waits_for_schemas(const struct workers *workers)
{
    if (waits_state(workers)->schema_version < STATE_SCHEMA_OF_STANDBYS) {
        return false;
    }
    for (struct mirror_worker *it = workers->mirrors; it; it = it->next) {
        if (it->is_wanted && !it->waiting.last.has_tried_source) {
            struct waits_topics topics = waits_topics_of(workers, it);

            if (!topics.has_copy && !topics.has_promoted) {
                return true;
            }
        }
    }
    return false;
}

void mirror_waits_update(struct workers *workers)
{
    bool awaited = workers->awaited_source;

    workers->awaited_source = mirror_waits_for_schemas(workers);
    controller_await_mirror(workers->task.controller, workers->awaited_source);
    if (awaited && !workers->awaited_source && workers->is_started) {
        workers->options.source_answered(workers->options.arg);
    }
}

/* A mirror that may still adopt the topic, or NULL. After its last promotion,
 * a mirror's source may be gone. */
static const struct mirror_worker *
waits_find_adopter(const struct workers *workers, const struct topic *topic)
{
    for (struct mirror_worker *it = workers->mirrors;
         it != NULL && topic != NULL && topic->settings.mirror == MIRROR_NONE;
         it = it->next) {
        if (it->is_wanted && mirror_chooses(it->setting, topic->name) &&
            !mirror_report_find(&it->waiting, topic->name).is_absent) {
            struct waits_topics topics = waits_topics_of(workers, it);

            if (topics.has_copy || !topics.has_promoted) {
                return it;
            }
        }
    }
    return NULL;
}

static bool waits_for_source(struct workers_entry *entry,
                             const struct pipeline *pipeline)
{
    const struct topics *topics = &waits_state(entry->workers)->topics;
    const struct mirror_worker *mirror = NULL;
    struct arena arena = {0};
    struct str name;

    for (int32_t i = 0;
         mirror == NULL &&
         !str_is_null(name = pipeline_output_at(pipeline, i, &arena));
         i++) {
        mirror = waits_find_adopter(entry->workers, topics_find(topics, name));
    }
    if (mirror != NULL) {
        workers_status_wait(
            entry, arena_printf(
                       &arena,
                       "mirror \"%s\" may copy topic \"%.*s\", so the pipeline "
                       "waits until the source says that it lacks the topic; "
                       "to run it here at once, add the topic to `except`",
                       mirror->name, STR_ARG(name))
                       .ptr);
    }
    arena_reset(&arena);
    return mirror != NULL;
}

bool mirror_waits_hold(struct workers_entry *entry,
                       const struct pipeline *pipeline)
{
    const struct state *state = waits_state(entry->workers);
    const struct topic *copy = state_find_awaited_copy(state, pipeline);
    struct why why;

    entry->awaits_source = false;
    if (copy != NULL) {
        (void)why_set(&why, ERR_BUSY,
                      "it writes to the copy \"%s\", so it starts after "
                      "`tidemark mirror promote %.*s`",
                      copy->name.ptr, STR_ARG(topic_mirror(copy).name));
        workers_status_wait(entry, why.text);
        return true;
    }
    if (entry->may_start || state->schema_version < STATE_SCHEMA_OF_STANDBYS ||
        state_pipeline_has_run(state, pipeline)) {
        return false;
    }
    entry->awaits_source = waits_for_source(entry, pipeline);
    if (!entry->awaits_source &&
        state_check_copied_parts(state, pipeline, &why)) {
        workers_status_type.failed(&entry->process, str_of(why.text));
        controller_task_schedule(&entry->workers->task, WAITS_LOOK_MS);
        return true;
    }
    entry->may_start = !entry->awaits_source;
    return entry->awaits_source;
}

size_t mirror_waits_list(struct workers *workers, struct arena *arena,
                         struct str **out)
{
    const struct pipelines *all = waits_state(workers)->topics.pipelines;
    size_t count = 0;

    *out = NULL;
    list_each(node, &workers->entries)
    {
        struct workers_entry *entry =
            container_of(node, struct workers_entry, node);
        const struct pipeline *pipeline =
            entry->awaits_source ? pipelines_find(all, str_of(entry->name))
                                 : NULL;
        struct str name;

        for (int32_t i = 0;
             pipeline != NULL &&
             !str_is_null(name = pipeline_output_at(pipeline, i, arena));
             i++) {
            *ARRAY_PUSH_LEAN(arena, *out, count) = name;
        }
    }
    return count;
}
