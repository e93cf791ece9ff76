/* plan_routers.c - tries new and changed routers on the latest records of the
 * topics that their groups read.
 *
 * No config names the topics of a queue. For a queue that has no offsets yet,
 * the router runs on all topics of a small cluster, and the plan only notes the
 * paths that none of them has. */
#include "config/trial/plan_look_private.h"

#include "base/array.h"
#include "config/plan/plan_private.h"
#include "plugin/host/processor.h"
#include "plugin/host/router.h"

enum { ROUTERS_TOPICS_MAX = 32 };

struct routers_job {
    struct look_feed feed;
    struct look_sample sample;
    struct look_plugin router;
    struct str group;
    int32_t records;
    int32_t refused;
    int32_t failures;
    bool may_quote;
    bool is_over;
};

static void routers_add(struct look_queue *queue, const struct topic *topic,
                        struct str group, struct arena *arena)
{
    for (size_t i = 0; i < queue->count; i++) {
        if (queue->items[i].topic == topic) {
            return;
        }
    }
    if (topic != NULL && !topic->is_lanes &&
        queue->count <= ROUTERS_TOPICS_MAX) {
        *ARRAY_PUSH_LEAN(arena, queue->items, queue->count) =
            (struct look_queue_topic){.topic = topic, .group = group};
    }
}

struct look_queue *plan_routers_find_topics(const struct state *state,
                                            const struct lineup *lineup,
                                            struct arena *arena)
{
    struct look_queue *queues =
        arena_array(arena, (size_t)lineup_count(lineup), sizeof(*queues));
    const struct offsets_group *group;

    for (size_t at = 0; offsets_next(&state->offsets, &at, &group);) {
        struct str id = str_sub(group->group_id, group->group_id_bytes);
        int32_t place = groups_is_share(&state->groups, id)
                            ? lineup_find_group(lineup, ATTACHMENT_ROUTER, id)
                            : -1;

        for (int32_t i = 0; place >= 0 && i < group->count; i++) {
            routers_add(
                &queues[place],
                topics_find_id(&state->topics, group->topics[i].topic_id), id,
                arena);
        }
    }
    return queues;
}

static void routers_guess_topics(const struct state *state,
                                 struct look_queue *queue, struct arena *arena)
{
    struct topic *topic;

    queue->is_guess = true;
    for (size_t at = 0; topics_next(&state->topics, &at, &topic);) {
        routers_add(queue, topic, queue->router->spec.pattern, arena);
    }
    if (queue->count > ROUTERS_TOPICS_MAX) {
        queue->count = 0;
    }
}

struct look_queue *plan_routers_list(const struct state *state,
                                     const struct plan_item *item,
                                     struct arena *arena)
{
    struct lineup after = plan_outline_groups(item->lineup, arena);
    struct look_queue *queues = plan_routers_find_topics(state, &after, arena);

    for (int32_t i = 0; i < after.count; i++) {
        const struct settings_plugin *wanted = item->chain[i].wanted;

        if (item->chain[i].is_same || wanted->spec.stage != ATTACHMENT_ROUTER ||
            str_is_null(wanted->spec.plugin)) {
            queues[i].count = 0;
            continue;
        }
        queues[i].router = wanted;
        if (queues[i].count == 0) {
            routers_guess_topics(state, &queues[i], arena);
        }
    }
    return queues;
}

static bool routers_take(struct look_feed *feed,
                         const struct processor_input *input)
{
    struct routers_job *job = container_of(feed, struct routers_job, feed);
    struct batch_header header = {.base_offset = input->offset,
                                  .base_timestamp = input->timestamp_ms};
    struct router_batch batch = {.header = &header,
                                 .context = &job->sample.context,
                                 .group = job->group,
                                 .partition = input->partition,
                                 .last_try_offset = INT64_MAX};
    struct record record = *input->record;
    struct batch_builder builder;
    struct arena arena = {0};
    struct str bytes;

    record.timestamp_delta = 0;
    chain_begin_batch(&header, record.value.len, &arena, &builder);
    chain_add_record(&builder, &header, &record, 0);
    if (batch_builder_finish(&builder, &bytes) == ERR_NONE &&
        batch_header_parse(bytes.ptr, bytes.len, &header) == ERR_NONE) {
        batch.payload = plan_sample_payload(bytes);
        router_run(job->router.state, &batch, &arena);
        job->records++;
        job->refused += batch.tally.fates[CHAIN_KEEP] == 0;
        job->failures += batch.tally.failures;
        job->is_over = batch.tally.overruns.count > 0;
        plan_errors_note(&job->router, batch.tally.failure);
    }
    arena_reset(&arena);
    return !job->is_over;
}

static void routers_read(struct routers_job *job,
                         const struct principal *caller,
                         const struct settings_plugin *router,
                         const struct look_queue_topic *read)
{
    const struct plan_look *look = job->feed.look;

    if (!plan_look_may_read(look, caller, read->used->topic->name)) {
        (void)why_set(&job->feed.why, ERR_DENIED,
                      "you may not read its topics");
        return;
    }
    job->sample = plan_sample_begin(look, read->used);
    job->sample.context.topic = STR_NULL; /* a router serves all topics */
    if (job->router.state != NULL ||
        plan_sample_open(&job->sample, router, 0, &job->router)) {
        job->sample.context.topic = read->topic->name;
        job->group = read->group;
        job->may_quote &=
            plan_errors_may_quote(look, caller, read->used->topic);
        plan_matches_feed(&job->feed, read->used, read->topic->name);
    } else {
        job->feed.why = job->sample.why;
        job->is_over = true;
    }
    plan_sample_end(&job->sample);
}

/* Appends a remark to the item's line. */
static void routers_note(struct plan_item *item, struct str text,
                         struct arena *arena)
{
    item->why = item->why.len == 0
                    ? text
                    : arena_printf(arena, "%s; %s", item->why.ptr, text.ptr);
}

static void routers_report(const struct routers_job *job,
                           const struct look_queue *queue,
                           struct plan_item *item, struct arena *arena)
{
    const struct attachment_spec *spec = &queue->router->spec;
    struct plan_item found = {0};

    if (queue->is_guess) {
        routers_note(item,
                     arena_printf(arena, "the topics of %s are not known yet",
                                  spec->pattern.ptr),
                     arena);
    } else if (job->records > 0) {
        *ARRAY_PUSH_LEAN(arena, item->queues.trials,
                         item->queues.trials_count) =
            (struct plan_routed){.plugin = spec->plugin,
                                 .group = spec->pattern,
                                 .records = job->records,
                                 .refused = job->refused};
    } else if (job->feed.why.text[0] != '\0') {
        routers_note(item,
                     arena_printf(arena, "the router of %s was not tried: %s",
                                  spec->pattern.ptr, job->feed.why.text),
                     arena);
    }
    if (!queue->is_guess && job->failures > 0) {
        plan_warn(arena, &found,
                  arena_printf(arena,
                               "%s would fail for %d of the last %d records",
                               spec->plugin.ptr, job->failures, job->records));
        plan_errors_warn(&job->router, job->may_quote, &found, arena);
    }
    plan_paths_warn_of_plugin(&job->router, job->records, &found, arena);
    for (size_t i = 0; i < found.warnings_count; i++) {
        const char *text = found.warnings[i].ptr;

        if (queue->is_guess) {
            routers_note(item,
                         arena_printf(arena, "tried on all topics, %s", text),
                         arena);
        } else {
            plan_warn(arena, item,
                      arena_printf(arena, "%s: %s", spec->pattern.ptr, text));
        }
    }
}

static struct routers_job routers_job_of(const struct plan_look *look,
                                         size_t samples)
{
    return (struct routers_job){
        .feed = {.look = look,
                 .client_id = STR_LIT("tidemark"),
                 .user.name = STR_LIT(PRINCIPAL_ANONYMOUS),
                 .shares = samples,
                 .take = routers_take},
        .may_quote = true};
}

void plan_routers_try(const struct plan_look *look,
                      const struct principal *caller,
                      const struct look_queue *queue, size_t samples,
                      struct plan_item *item, struct arena *arena)
{
    struct routers_job job = routers_job_of(look, samples);

    for (size_t i = 0; i < queue->count && !job.is_over; i++) {
        if (queue->items[i].used != NULL) {
            routers_read(&job, caller, queue->router, &queue->items[i]);
        }
    }
    routers_report(&job, queue, item, arena);
    plan_sample_close(&job.router);
}
