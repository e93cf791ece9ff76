/* internal_topics.c - the commands that create and grow them, then the task
 * that proposes those commands. */
#include "plugin/attach/internal_topics.h"

#include "metadata/model/queue_range_core.h"
#include "base/array.h"
#include "base/trace.h"
#include "metadata/model/letters_core.h"
#include "metadata/model/mirror_core.h"

#include <inttypes.h>
#include <stdio.h>

enum {
    /* A start or an apply creates the internal topics of its own topics. */
    SCAN_PATIENCE_MS = 2000,
    SCAN_RETRY_MS = 5000,
    SCAN_QUEUES_MS = 250, /* many changes of groups share one scan */
};

/* Only the lanes know what of their journals is still needed, and a receipt
 * counts when it is on disk. */
static struct command_create_topic_config internal_topics_lanes_configs[] = {
    {.name = {"retention.bytes", 15}, .value = {"-1", 2}},
    {.name = {"retention.ms", 12}, .value = {"-1", 2}},
    {.name = {"segment.bytes", 13}, .value = {"1048576", 7}},
    {.name = {"tidemark.flush", 14}, .value = {"commit", 6}},
};

/* No default of the cluster may refuse, lose or pile up a pipeline's state. */
static const char *const internal_topics_of_state[][2] = {
    {"delete.retention.ms", "3600000"}, {"max.message.bytes", "2097152"},
    {"min.compaction.lag.ms", "0"},     {"segment.bytes", "8388608"},
    {"tidemark.flush", "commit"},
};

/* Dead letters are as durable and as large as the records of their topic. */
static const char *const internal_topics_inherited[] = {
    "max.message.bytes", "min.insync.replicas", "tidemark.flush"};

struct internal_topics internal_topics_of(const struct topic *topic)
{
    const struct lineup *lineup = topic->serializers;

    return (struct internal_topics){
        .topic = topic,
        .has_lanes = topic_awaits_lanes(topic),
        .has_dead_letters = topic_has_dead_letters(topic),
        .retention_ms = lineup == NULL ? 0 : lineup->dead_letter_retention_ms};
}

struct internal_topics
internal_topics_of_pipeline(const struct pipeline *pipeline,
                            const struct state *state)
{
    return (struct internal_topics){
        .topic = topics_resolve(
            &state->topics, topics_find(&state->topics, pipeline->sources[0])),
        .pipeline = pipeline,
        .has_dead_letters = pipeline_has_dead_letters(pipeline)};
}

static struct str internal_topics_owner(const struct internal_topics *wanted)
{
    return wanted->pipeline != NULL ? wanted->pipeline->name
                                    : wanted->topic->name;
}

static int32_t internal_topics_partitions(const struct internal_topics *wanted)
{
    return wanted->pipeline != NULL ? 1 : wanted->topic->partitions_count;
}

/* NAME.dlq or NAME.state; NULL: it does not exist. */
static const struct topic *
internal_topics_find(const struct internal_topics *wanted,
                     const struct state *state, const char *suffix)
{
    char name[TOPIC_NAME_BYTES_MAX + 1];

    snprintf(name, sizeof(name), "%s%s", internal_topics_owner(wanted).ptr,
             suffix);
    return topics_find(&state->topics, str_of(name));
}

static bool internal_topics_lack_state(const struct internal_topics *wanted,
                                       const struct state *state)
{
    return wanted->pipeline != NULL && pipeline_has_state(wanted->pipeline) &&
           internal_topics_find(wanted, state, PIPELINE_STATE_SUFFIX) == NULL;
}

static bool internal_topics_lack_lanes(const struct internal_topics *wanted,
                                       const struct state *state)
{
    return wanted->has_lanes &&
           topics_find_lanes(&state->topics, wanted->topic) == NULL;
}

static bool internal_topics_lack_dlq(const struct internal_topics *wanted,
                                     const struct state *state)
{
    const struct topic *dlq;

    if (!wanted->has_dead_letters) {
        return false;
    }
    dlq = internal_topics_find(wanted, state, ".dlq");
    return dlq == NULL ||
           (dlq->partitions_count < internal_topics_partitions(wanted) &&
            !mirror_is_read_only(dlq->settings.mirror));
}

/* How long the topic keeps a record; for a pipeline, any of its sources. */
static int64_t internal_topics_kept_ms(const struct internal_topics *wanted,
                                       const struct state *state)
{
    const struct pipeline *pipeline = wanted->pipeline;
    int64_t kept_ms = letters_kept_ms(&wanted->topic->settings);

    for (int32_t i = 0; pipeline != NULL && i < pipeline->sources_count; i++) {
        const struct topic *source = topics_resolve(
            &state->topics, topics_find(&state->topics, pipeline->sources[i]));

        if (source != NULL) {
            kept_ms = MAX(kept_ms, letters_kept_ms(&source->settings));
        }
    }
    return kept_ms;
}

/* The retention.ms that NAME.dlq needs; 0: the default is enough. */
static int64_t internal_topics_needed_ms(const struct internal_topics *wanted,
                                         const struct state *state)
{
    const struct topic_settings *defaults = &state->topics.defaults;
    int64_t ms =
        letters_retention_ms(internal_topics_kept_ms(wanted, state), defaults);

    if (wanted->retention_ms != 0 ||
        state->schema_version < LETTERS_RETENTION_LEVEL) {
        return wanted->retention_ms;
    }
    return ms == defaults->retention_ms ? 0 : ms;
}

/* NAME.dlq, if its letters would expire before their records; or NULL. A
 * client's own topic of that name stays as it is, and so does a retention that
 * was set to be shorter. */
static const struct topic *
internal_topics_find_short(const struct internal_topics *wanted,
                           const struct state *state)
{
    const struct topic *dlq =
        wanted->retention_ms != 0 ||
                internal_topics_needed_ms(wanted, state) == 0
            ? NULL
            : internal_topics_find(wanted, state, ".dlq");

    if (dlq == NULL || mirror_is_read_only(dlq->settings.mirror) ||
        !(wanted->has_dead_letters || str_eq(dlq->source, STR_LIT("plugin"))) ||
        letters_kept_ms(&dlq->settings) >=
            internal_topics_kept_ms(wanted, state)) {
        return NULL;
    }
    return wanted->outgrew_letters || str_is_null(topic_find_override(
                                          dlq, STR_LIT("retention.ms")))
               ? dlq
               : NULL;
}

/* The source of a waiting pipeline is missing while a mirror copies it anew. */
static bool internal_topics_are_complete(const struct internal_topics *wanted,
                                         const struct state *state)
{
    return wanted->topic == NULL ||
           (!internal_topics_lack_lanes(wanted, state) &&
            !internal_topics_lack_state(wanted, state) &&
            !internal_topics_lack_dlq(wanted, state) &&
            internal_topics_find_short(wanted, state) == NULL);
}

/* A new partition is empty, so all its replicas are in sync. */
static struct command_create_topic_partition
internal_topics_place(const struct topic_partition *p)
{
    int32_t *target = (int32_t *)(uintptr_t)p->replicas;
    int32_t count = topic_partition_target_count(p);

    return (struct command_create_topic_partition){
        .leader =
            broker_ids_have(target, count, p->leader) ? p->leader : target[0],
        .replicas = target,
        .replicas_count = count,
        .isr = target,
        .isr_count = count};
}

/* Completes a command that has its name and configs. */
static enum err internal_topics_create(const struct internal_topics *wanted,
                                       struct controller_change *change,
                                       const struct state *state,
                                       struct why *why)
{
    struct command_create_topic *command = &change->command.create_topic;
    int32_t count = internal_topics_partitions(wanted);
    enum err err;

    change->command.type = COMMAND_CREATE_TOPIC;
    command->topic_id = wanted->new_id;
    command->partitions = arena_array(&change->arena, (size_t)count,
                                      sizeof(*command->partitions));
    command->partitions_count = count;
    for (int32_t i = 0; i < count; i++) {
        command->partitions[i] =
            internal_topics_place(&wanted->topic->partitions[i]);
    }
    command->source = STR_LIT("plugin");
    command->at_ms = wanted->at_ms;
    AUTHOR_COPY(&command->by, &wanted->by);
    err = topics_check(&state->topics, command, why);
    return err != ERR_NONE ? err
                           : controller_promise(change, state, count, why);
}

static struct str
internal_topics_retention(const struct internal_topics *wanted,
                          struct arena *arena)
{
    return wanted->retention_ms == 0
               ? STR_NULL
               : arena_printf(arena, "%" PRId64, wanted->retention_ms);
}

static void internal_topics_add_config(struct command_create_topic *command,
                                       struct arena *arena, const char *name,
                                       struct str value)
{
    if (!str_is_null(value)) {
        *ARRAY_PUSH_LEAN(arena, command->configs, command->configs_count) =
            (struct command_create_topic_config){.name = str_of(name),
                                                 .value = value};
    }
}

struct command_create_topic
internal_topics_describe(const struct internal_topics *wanted, bool is_state,
                         struct arena *arena)
{
    const struct topic *topic = wanted->topic;
    struct command_create_topic command = {
        .name = arena_printf(arena, "%s%s", internal_topics_owner(wanted).ptr,
                             is_state ? PIPELINE_STATE_SUFFIX : ".dlq"),
        .replication_factor = topic->replication_factor};

    /* Nobody has chosen the new topic's replicas, so they follow the source. */
    if (wanted->pipeline != NULL &&
        topic->replication_factor == TOPIC_FACTOR_BY_HAND) {
        command.replication_factor =
            (int16_t)topic_partition_target_count(&topic->partitions[0]);
    }
    /* A default of "compact" would lose letters with equal keys. */
    internal_topics_add_config(&command, arena, "cleanup.policy",
                               str_of(is_state ? "compact" : "delete"));
    if (is_state) {
        for (size_t i = 0; i < ARRAY_COUNT(internal_topics_of_state); i++) {
            internal_topics_add_config(&command, arena,
                                       internal_topics_of_state[i][0],
                                       str_of(internal_topics_of_state[i][1]));
        }
        return command;
    }
    internal_topics_add_config(&command, arena, "retention.ms",
                               internal_topics_retention(wanted, arena));
    for (size_t i = 0; i < ARRAY_COUNT(internal_topics_inherited); i++) {
        const char *name = internal_topics_inherited[i];

        internal_topics_add_config(&command, arena, name,
                                   topic_find_override(topic, str_of(name)));
    }
    if (wanted->pipeline != NULL) {
        internal_topics_add_config(&command, arena, TOPIC_COMMITTED_ONLY,
                                   STR_LIT("true"));
    }
    return command;
}

static enum err internal_topics_grow(const struct internal_topics *wanted,
                                     const struct topic *dlq,
                                     struct controller_change *change,
                                     const struct state *state, struct why *why)
{
    struct command_add_partitions *command = &change->command.add_partitions;
    int32_t count = wanted->topic->partitions_count - dlq->partitions_count;

    change->command.type = COMMAND_ADD_PARTITIONS;
    *command = (struct command_add_partitions){
        .topic_id = dlq->id,
        .first = dlq->partitions_count,
        .partitions = arena_array(&change->arena, (size_t)count,
                                  sizeof(*command->partitions)),
        .partitions_count = count,
        .at_ms = wanted->at_ms,
        .source = STR_LIT("plugin")};
    AUTHOR_COPY(&command->by, &wanted->by);
    for (int32_t i = 0; i < count; i++) {
        struct command_create_topic_partition p = internal_topics_place(
            &wanted->topic->partitions[command->first + i]);

        command->partitions[i] = (struct command_add_partitions_partition){
            .leader = p.leader,
            .replicas = p.replicas,
            .replicas_count = p.replicas_count,
            .isr = p.isr,
            .isr_count = p.isr_count};
    }
    return controller_promise(change, state, count, why);
}

static void internal_topics_alter(const struct internal_topics *wanted,
                                  const struct topic *topic, const char *name,
                                  struct str value,
                                  struct controller_change *change)
{
    struct command_alter_topic *command = &change->command.alter_topic;
    struct command_alter_topic_config *config =
        ARENA_NEW(&change->arena, struct command_alter_topic_config);

    config->name = str_of(name);
    config->value = value;
    change->check_only =
        str_eq(config->value, topic_find_override(topic, config->name));
    change->command.type = COMMAND_ALTER_TOPIC;
    *command = (struct command_alter_topic){.topic_id = topic->id,
                                            .configs = config,
                                            .configs_count = 1,
                                            .at_ms = wanted->at_ms,
                                            .source = STR_LIT("plugin")};
    AUTHOR_COPY(&command->by, &wanted->by);
}

/* Lanes come last, because they make a new topic writable. */
enum err internal_topics_prepare(const struct internal_topics *wanted,
                                 struct controller_change *change,
                                 const struct state *state, struct why *why)
{
    struct command_create_topic *create = &change->command.create_topic;
    bool lacks_state = internal_topics_lack_state(wanted, state);
    const struct topic *dlq = wanted->has_dead_letters
                                  ? internal_topics_find(wanted, state, ".dlq")
                                  : NULL;
    const struct topic *short_dlq = internal_topics_find_short(wanted, state);
    struct internal_topics settled = *wanted;

    settled.retention_ms = internal_topics_needed_ms(wanted, state);
    if (lacks_state || (wanted->has_dead_letters && dlq == NULL)) {
        *create =
            internal_topics_describe(&settled, lacks_state, &change->arena);
        return internal_topics_create(wanted, change, state, why);
    }
    if (dlq != NULL && internal_topics_lack_dlq(wanted, state)) {
        return internal_topics_grow(wanted, dlq, change, state, why);
    }
    if (internal_topics_lack_lanes(wanted, state)) {
        *create = (struct command_create_topic){
            .name = topic_name_of_lanes(
                wanted->topic->name,
                arena_alloc(&change->arena, TOPIC_NAME_BYTES_MAX)),
            .configs = internal_topics_lanes_configs,
            .configs_count = ARRAY_COUNT(internal_topics_lanes_configs)};
        return internal_topics_create(wanted, change, state, why);
    }
    change->check_only = true;
    if (short_dlq != NULL || (dlq != NULL && wanted->alters_retention)) {
        internal_topics_alter(
            wanted, dlq != NULL ? dlq : short_dlq, "retention.ms",
            internal_topics_retention(&settled, &change->arena), change);
    }
    for (int32_t i = 0; i < wanted->committed_count && change->check_only;
         i++) {
        const struct topic *target =
            topics_find(&state->topics, wanted->committed[i]);

        if (target != NULL) {
            internal_topics_alter(wanted, target, TOPIC_COMMITTED_ONLY,
                                  STR_LIT("true"), change);
        }
    }
    return ERR_NONE;
}

/* The task scans all topics. After a failed change the scan goes on at once,
 * so that one topic does not hold up the others; a later scan retries. */
struct topic_scan {
    struct controller_task task;
    int64_t next_ms;     /* of the next scan; INT64_MAX: none is due */
    size_t at;           /* in the topics; 0: no scan is under way */
    struct topic *topic; /* of the change; NULL: it is for the pipeline */
    char pipeline[TOPIC_NAME_BYTES_MAX + 1];
    int32_t pipeline_at; /* they follow the topics */
    struct map queued;   /* state_find_queue_letters(), when the scan began */
    struct map outgrown; /* names of owners; see outgrew_letters */
    int64_t offsets_count;
    struct trace_gate gate;
};

static void topic_scan_within(struct topic_scan *scan, int64_t delay_ms)
{
    scan->next_ms = MIN(scan->next_ms, env_now_ms(scan->task.env) + delay_ms);
    controller_task_schedule(&scan->task, delay_ms);
}

static struct internal_topics topic_scan_wants(const struct topic_scan *scan,
                                               const struct topic *topic)
{
    struct internal_topics wanted = internal_topics_of(topic);

    wanted.has_dead_letters |=
        map_find(&scan->queued, topic->name) != NULL &&
        topic->name.len + strlen(".dlq") <= TOPIC_NAME_BYTES_MAX;
    wanted.outgrew_letters = map_find(&scan->outgrown, topic->name) != NULL;
    return wanted;
}

static struct internal_topics
topic_scan_wants_of_pipeline(const struct topic_scan *scan,
                             const struct pipeline *pipeline,
                             const struct state *state)
{
    struct internal_topics wanted =
        internal_topics_of_pipeline(pipeline, state);

    wanted.outgrew_letters = map_find(&scan->outgrown, pipeline->name) != NULL;
    return wanted;
}

/* topic: may be NULL. */
static bool topic_scan_is_needed(const struct topic_scan *scan,
                                 const struct state *state,
                                 const struct topic *topic)
{
    struct internal_topics wanted;

    if (topic == NULL) {
        return false;
    }
    wanted = topic_scan_wants(scan, topic);
    return !internal_topics_are_complete(&wanted, state);
}

static enum err topic_scan_prepare(struct controller_change *change,
                                   const struct state *state, struct why *why)
{
    struct topic_scan *scan =
        container_of(change, struct topic_scan, task.change);
    const struct pipeline *pipeline =
        pipelines_find(state->topics.pipelines, str_of(scan->pipeline));
    struct internal_topics wanted = {0};

    if (scan->topic != NULL) {
        wanted = topic_scan_wants(scan, scan->topic);
    } else if (pipeline != NULL) {
        wanted = topic_scan_wants_of_pipeline(scan, pipeline, state);
    }
    if (wanted.topic == NULL) {
        change->check_only = true;
        return ERR_NONE;
    }
    wanted.new_id = env_uuid(scan->task.env);
    wanted.at_ms = env_wall_ms(scan->task.env);
    return internal_topics_prepare(&wanted, change, state, why);
}

static void topic_scan_changed(struct controller_task *task)
{
    struct topic_scan *scan = container_of(task, struct topic_scan, task);
    enum err err = task->change.err;
    bool was_overtaken =
        err == ERR_TOPIC_ALREADY_EXISTS || err == ERR_INVALID_PARTITIONS;
    bool failed = err != ERR_NONE && !was_overtaken;

    if (failed && !task->is_closed) {
        trace_gated(
            &scan->gate, env_now_ms(task->env), 1,
            scan->topic == NULL ? "pipeline \"%s\" waits for its state or its "
                                  "dead-letter topic, will retry: %s"
                                : "topic \"%s\" waits for its lanes or its "
                                  "dead-letter topic, will retry: %s",
            scan->topic == NULL ? scan->pipeline : scan->topic->name.ptr,
            task->change.why.text);
    }
    topic_scan_within(scan, failed ? SCAN_RETRY_MS : 0);
    topic_unref(scan->topic);
    scan->topic = NULL;
}

/* Begins a scan, or goes on with it. */
static bool topic_scan_run(struct controller_task *task)
{
    struct topic_scan *scan = container_of(task, struct topic_scan, task);
    const struct state *state = controller_state(task->controller);
    struct topic *topic;

    if (scan->at == 0) {
        scan->next_ms = INT64_MAX;
        map_fini(&scan->queued);
        scan->queued = state_find_queue_letters(state);
    }
    while (task->change.term != 0 &&
           topics_next(&state->topics, &scan->at, &topic)) {
        if (topic_scan_is_needed(scan, state, topic)) {
            scan->topic = topic_ref(topic);
            task->change.prepare = topic_scan_prepare;
            return true;
        }
    }
    while (task->change.term != 0 &&
           scan->pipeline_at < pipelines_count(state->topics.pipelines)) {
        struct internal_topics wanted = topic_scan_wants_of_pipeline(
            scan, state->topics.pipelines->items[scan->pipeline_at++], state);

        if (!internal_topics_are_complete(&wanted, state)) {
            (void)str_copy(wanted.pipeline->name, scan->pipeline,
                           sizeof(scan->pipeline));
            task->change.prepare = topic_scan_prepare;
            return true;
        }
    }
    scan->at = 0;
    scan->pipeline_at = 0;
    if (scan->next_ms != INT64_MAX) {
        controller_task_schedule(
            task, MAX(scan->next_ms - env_now_ms(task->env), (int64_t)0));
    }
    return false;
}

/* Notes the owner if its letters were kept for before_ms, but are too short for
 * after_ms. Each broker does so, because it may become the controller. */
static void topic_scan_note_outgrown(struct topic_scan *scan, struct str owner,
                                     int64_t before_ms, int64_t after_ms)
{
    const struct state *state = controller_state(scan->task.controller);
    char room[TOPIC_NAME_BYTES_MAX];
    const struct topic *dlq =
        topics_find(&state->topics, topic_name_of_dead_letters(owner, room));

    if (dlq != NULL && letters_kept_ms(&dlq->settings) >= before_ms &&
        letters_kept_ms(&dlq->settings) < after_ms) {
        (void)map_put(&scan->outgrown, owner, scan);
        topic_scan_within(scan, 0);
    }
}

/* Follows a command that has changed a topic. */
static void topic_scan_follow_retention(struct topic_scan *scan,
                                        const struct topic *before,
                                        const struct topic *after)
{
    const struct topics *topics =
        &controller_state(scan->task.controller)->topics;
    struct str owner = topic_name_without_dlq(after->name);
    int64_t before_ms = letters_kept_ms(&before->settings);
    int64_t after_ms = letters_kept_ms(&after->settings);

    if (before_ms == after_ms) {
        return;
    }
    if (!str_is_null(owner)) {
        (void)map_remove(&scan->outgrown, owner);
        topic_scan_within(scan, 0);
    }
    topic_scan_note_outgrown(scan, after->name, before_ms, after_ms);
    for (int32_t i = 0; i < pipelines_count(topics->pipelines); i++) {
        const struct pipeline *pipeline = topics->pipelines->items[i];

        for (int32_t s = 0; s < pipeline->sources_count; s++) {
            if (topics_resolve(topics,
                               topics_find(topics, pipeline->sources[s])) ==
                after) {
                topic_scan_note_outgrown(scan, pipeline->name, before_ms,
                                         after_ms);
            }
        }
    }
}

/* Whether the queue has stored a dead job, and lacks its TOPIC.dlq. */
static bool topic_scan_is_awaited(const struct state *state,
                                  const struct command_change_queues_queue *c)
{
    struct internal_topics wanted = {0};

    for (int32_t i = 0; i < c->ranges_count; i++) {
        wanted.has_dead_letters |=
            c->ranges[i].death != QUEUE_ALIVE && !c->ranges[i].is_finished;
    }
    if (wanted.has_dead_letters) {
        wanted.topic = topics_resolve(
            &state->topics, topics_find_id(&state->topics, c->topic_id));
    }
    return !internal_topics_are_complete(&wanted, state);
}

static void topic_scan_on_applied(struct controller_watch *watch,
                                  const struct state_result *result)
{
    struct topic_scan *scan =
        container_of(watch, struct topic_scan, task.watch);
    const struct state *state = controller_state(scan->task.controller);
    const struct topic *topic = result->topic_after;

    /* Only the first change of a queue adds an offset. */
    if (((scan->offsets_count != offsets_count(&state->offsets) ||
          result->type == COMMAND_CHANGE_GROUPS) &&
         lineup_has_queues(state_assignors(state))) ||
        result->type == COMMAND_SET_LINEUP || result->type == COMMAND_MIGRATE ||
        result->type == COMMAND_ALTER_DEFAULTS) {
        scan->offsets_count = offsets_count(&state->offsets);
        topic_scan_within(scan, SCAN_QUEUES_MS);
    }
    for (int32_t i = 0; i < result->queues.queues_count; i++) {
        if (topic_scan_is_awaited(state, &result->queues.queues[i])) {
            topic_scan_within(scan, SCAN_QUEUES_MS);
        }
    }
    if (topic != NULL && result->topic_before != NULL &&
        !topic_is_view(topic)) {
        topic_scan_follow_retention(scan, result->topic_before, topic);
    }
    if (result->pipelines_changed ||
        (topic == NULL && result->topic_before != NULL &&
         pipelines_find_owner(state->topics.pipelines,
                              result->topic_before->name) != NULL)) {
        topic_scan_within(scan, 0);
    }
    if (topic == NULL && result->topic_before != NULL) {
        struct str owner = topic_name_without_dlq(result->topic_before->name);

        topic = str_is_null(owner) ? NULL : topics_find(&state->topics, owner);
    }
    if (topic_scan_is_needed(scan, state, topic)) {
        bool is_declared = result->type == COMMAND_CREATE_TOPIC &&
                           str_eq(topic->source, STR_LIT("config.lua"));

        topic_scan_within(scan, is_declared ? SCAN_PATIENCE_MS : 0);
    }
}

static void topic_scan_on_role(struct controller_watch *watch)
{
    struct topic_scan *scan =
        container_of(watch, struct topic_scan, task.watch);
    const struct state *state = controller_state(scan->task.controller);

    if (state->plugins != NULL || lineup_has_queues(state_assignors(state))) {
        topic_scan_within(scan, SCAN_PATIENCE_MS);
    }
}

struct controller_task *internal_topics_open(struct controller *controller)
{
    static const struct controller_task_type type = {
        .bytes = sizeof(struct topic_scan),
        .watch = {.role = topic_scan_on_role, .applied = topic_scan_on_applied},
        .run = topic_scan_run,
        .changed = topic_scan_changed};
    struct controller_task *task = controller_task_open(controller, &type);

    container_of(task, struct topic_scan, task)->next_ms = INT64_MAX;
    return task;
}

void internal_topics_close(struct controller_task *task)
{
    struct topic_scan *scan = container_of(task, struct topic_scan, task);

    map_fini(&scan->queued);
    map_fini(&scan->outgrown);
    controller_task_close(task);
}
