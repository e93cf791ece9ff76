/* plan_held.c - counts the expired records that retention holds for a queue or
 * a pipeline, and that a change would release. */
#include "config/trial/plan_look_private.h"

#include "config/plan/plan_release_core.h"

struct held_job {
    const struct plan_look *look;
    struct plan_releases releases;
    struct config_changes changes;
    struct arena *arena;
};

static void held_count(const struct held_job *job,
                       const struct look_topic *used,
                       const struct plan_release *release)
{
    const struct state *state = &job->look->state;
    struct topic_settings after =
        config_changes_apply(&job->changes, used->topic->name);
    bool may_be_more = false;
    int64_t records = 0;

    for (int32_t i = 0;
         plan_release_expires(&after) && i < used->topic->partitions_count;
         i++) {
        int64_t end =
            plan_loss_find_unexpired(job->look, used, i, after.retention_ms);

        if (end < 0) {
            may_be_more |=
                plan_release_count(state, release, i, 0, INT64_MAX) > 0;
        } else {
            records += plan_release_count(state, release, i,
                                          used->partitions[i].start, end);
        }
    }
    plan_release_guard(release, records, may_be_more, job->arena);
}

static void held_take_topic(void *arg, const struct look_topic *used)
{
    const struct held_job *job = arg;

    for (size_t i = 0; i < job->releases.count; i++) {
        if (job->releases.items[i].reader.source == used->topic) {
            held_count(job, used, &job->releases.items[i]);
        }
    }
}

void plan_held_guard(struct plan_look *look, struct plan_item *items,
                     size_t count, struct arena *arena)
{
    struct held_job job = {.look = look, .arena = arena};
    struct map topics = {0};

    if (look->asker == NULL) {
        return;
    }
    job.releases = plan_releases_list(&look->state, items, count, arena);
    job.changes = config_changes_of(&look->state.topics, items, count);
    for (size_t i = 0; i < job.releases.count; i++) {
        struct str name = job.releases.items[i].reader.source->name;

        (void)map_put(&topics, name, topics_find(&look->state.topics, name));
    }
    plan_usage_each(look, &topics, held_take_topic, &job);
    config_changes_fini(&job.changes);
    map_fini(&topics);
}
