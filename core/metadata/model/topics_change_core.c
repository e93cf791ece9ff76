/* topics_change_core.c - changes existing topics: configs, number of
 * partitions, plugins. A part of topics_core.c. */
#include "metadata/model/topics_private.h"

#include "base/must.h"

/* Finds a topic that commands may change. Lanes change only with their topic,
 * and a view has no configs or partitions. */
static struct topic *topics_find_own(const struct topics *topics,
                                     struct uuid id, struct why *why)
{
    struct topic *topic = topics_find_id(topics, id);

    if (topic == NULL || topic->is_lanes || topic_is_view(topic)) {
        (void)why_set(why, ERR_UNKNOWN_TOPIC_ID, "no topic has this id");
        return NULL;
    }
    return topic;
}

static const struct command_alter_topic_config *
topics_find_change(const struct command_alter_topic *command, struct str name)
{
    for (int32_t i = 0; i < command->configs_count; i++) {
        if (str_eq(command->configs[i].name, name)) {
            return &command->configs[i];
        }
    }
    return NULL;
}

/* The configs that the topic will have. */
static enum err topics_merge(const struct topic *topic,
                             const struct command_alter_topic *command,
                             struct topic_override *out, int32_t *count,
                             struct why *why)
{
    *count = 0;
    for (int32_t i = 0; i < topic->overrides_count; i++) {
        if (topics_find_change(command, topic->overrides[i].name) == NULL) {
            out[(*count)++] = topic->overrides[i];
        }
    }
    for (int32_t i = 0; i < command->configs_count; i++) {
        const struct command_alter_topic_config *c = &command->configs[i];

        if (topics_find_change(command, c->name) != c) {
            return why_set(why, ERR_INVALID_CONFIG,
                           "the config \"%.*s\" is changed twice",
                           STR_ARG(c->name));
        }
        if (!str_is_null(c->value)) {
            out[(*count)++] =
                (struct topic_override){.name = c->name, .value = c->value};
        }
    }
    return *count <= TOPIC_OVERRIDES_MAX
               ? ERR_NONE
               : why_set(why, ERR_INVALID_CONFIG,
                         "topic \"%s\" would have %d configs, at most %d are "
                         "possible",
                         topic->name.ptr, (int)*count, TOPIC_OVERRIDES_MAX);
}

/* Writes the rows of each config that changes; gives how many do. */
static int32_t topics_alter_rows(struct topics *topics, uint64_t index,
                                 const struct topic *topic,
                                 const struct command_alter_topic *command,
                                 struct rows *rows)
{
    struct topics_history h = {.index = index,
                               .at_ms = command->at_ms,
                               .topic = topic->name,
                               .source = command->source};
    int32_t changed = 0;

    AUTHOR_COPY(&h.by, &command->by);
    for (int32_t i = 0; i < command->configs_count; i++) {
        const struct command_alter_topic_config *c = &command->configs[i];

        h.name = c->name;
        h.old_value = topic_find_override(topic, c->name);
        h.new_value = c->value;
        if (str_eq(h.old_value, h.new_value)) {
            continue;
        }
        changed++;
        rows_add(rows,
                 str_is_null(c->value) ? ROW_CONFIG_DELETE : ROW_CONFIG_PUT);
        rows_text(rows, topic->name);
        rows_text(rows, c->name);
        if (!str_is_null(c->value)) {
            rows_text(rows, c->value);
        }
        topics_note(topics, rows, &h);
    }
    return changed;
}

enum err topics_alter(struct topics *topics, uint64_t index,
                      const struct command_alter_topic *command,
                      struct rows *rows, struct topic **before,
                      struct topic **after, struct why *why)
{
    const struct topic *topic = topics_find_own(topics, command->topic_id, why);
    struct topic_override *overrides;
    struct topic_parts parts;
    struct arena arena = {0};
    enum err err;

    *before = NULL;
    *after = NULL;
    if (topic == NULL) {
        return ERR_UNKNOWN_TOPIC_ID;
    }
    overrides = arena_array(
        &arena, (size_t)topic->overrides_count + (size_t)command->configs_count,
        sizeof(*overrides));
    parts = topic_parts_of(topic, &topics->defaults);
    parts.overrides = overrides;
    err = topics_merge(topic, command, overrides, &parts.overrides_count, why);
    if (err == ERR_NONE &&
        topics_alter_rows(topics, index, topic, command, rows) > 0) {
        *after = topic_new(&parts);
        *before = topics_replace(topics, *after);
    }
    arena_reset(&arena);
    return err;
}

/* Only a running partitioner tells whether it keeps a key in one partition. */
static enum err topics_check_inherited(const struct topic *topic,
                                       struct topic_settings settings,
                                       struct why *why)
{
    topic_override_settings(topic, &settings);
    if (topic_check_protection(topic, &settings, why)) {
        return ERR_POLICY_VIOLATION;
    }
    if (topic_has_partitioner(topic) &&
        (settings.cleanup_policy & ~topic->settings.cleanup_policy &
         TOPIC_CLEANUP_COMPACT) != 0) {
        return why_set(
            why, ERR_INVALID_CONFIG,
            "it has a partitioner, so set its own cleanup.policy first");
    }
    /* A contradiction that a config file has made must not block other changes.
     */
    return topic_settings_check(&topic->settings, NULL)
               ? ERR_NONE
               : topic_settings_check(&settings, why);
}

enum err topics_check_defaults(const struct topics *topics,
                               const struct topic_settings *defaults,
                               struct why *why)
{
    enum err err = topic_settings_check(defaults, why);
    struct topic *topic;

    for (size_t at = 0; !err && topics_next(topics, &at, &topic);) {
        err = topic->is_lanes ? ERR_NONE
                              : topics_check_inherited(topic, *defaults, why);
        if (err) {
            err = why_wrap(why, err, "these defaults do not fit topic \"%s\"",
                           topic->name.ptr);
        }
    }
    return err;
}

/* Whether these partitions can be added. */
static enum err
topics_check_growth(const struct topic *topic,
                    const struct command_add_partitions *command,
                    struct why *why)
{
    if (command->partitions_count < 1) {
        return why_set(why, ERR_INVALID_PARTITIONS,
                       "at least one partition must be added to topic \"%s\"",
                       topic->name.ptr);
    }
    if (command->first != topic->partitions_count) {
        return why_set(why, ERR_INVALID_PARTITIONS,
                       "topic \"%s\" has %d partitions by now, not %d",
                       topic->name.ptr, (int)topic->partitions_count,
                       (int)command->first);
    }
    for (int32_t i = 0; i < command->partitions_count; i++) {
        struct topic_partition partition =
            TOPIC_PARTITION_OF(&command->partitions[i]);

        if (!topics_replicas_fit(&partition)) {
            return why_set(why, ERR_INVALID_REPLICA_ASSIGNMENT,
                           "the replicas of partition %d of topic \"%s\" "
                           "cannot be",
                           (int)(command->first + i), topic->name.ptr);
        }
    }
    return ERR_NONE;
}

/* Replaces the topic by one with the partitions of the command behind its own,
 * and writes their rows. Gives the reference to the replaced one. */
static struct topic *topics_extend(struct topics *topics,
                                   const struct topic *topic,
                                   const struct command_add_partitions *command,
                                   struct rows *rows, struct topic **after)
{
    struct topic_parts parts = topic_parts_of(topic, &topics->defaults);
    struct arena arena = {0};
    struct topic_partition *partitions;

    parts.partitions_count += command->partitions_count;
    partitions = arena_array(&arena, (size_t)parts.partitions_count,
                             sizeof(*partitions));
    memcpy(partitions, topic->partitions,
           (size_t)topic->partitions_count * sizeof(*partitions));
    for (int32_t i = 0; i < command->partitions_count; i++) {
        partitions[topic->partitions_count + i] =
            TOPIC_PARTITION_OF(&command->partitions[i]);
    }
    parts.partitions = partitions;
    *after = topic_new(&parts);
    arena_reset(&arena);
    rows_add(rows, ROW_TOPIC_GROW);
    rows_i64(rows, (*after)->partitions_count);
    rows_text(rows, (*after)->name);
    topics_partition_rows(*after, topic->partitions_count, rows);
    return topics_replace(topics, *after);
}

static struct str topics_count_text(int32_t count, struct arena *arena)
{
    return arena_printf(arena, "%d", (int)count);
}

enum err topics_grow(struct topics *topics, uint64_t index,
                     const struct command_add_partitions *command,
                     struct rows *rows, struct topics_growth *growth,
                     struct why *why)
{
    const struct topic *topic = topics_find_own(topics, command->topic_id, why);
    const struct topic *lanes;
    struct topics_history h = {.index = index,
                               .at_ms = command->at_ms,
                               .name = STR_LIT("partitions"),
                               .source = command->source};
    struct arena arena = {0};
    enum err err;

    if (topic == NULL) {
        return ERR_UNKNOWN_TOPIC_ID;
    }
    err = topics_check_growth(topic, command, why);
    if (err != ERR_NONE) {
        return err;
    }
    lanes = topics_find_lanes(topics, topic);
    if (lanes != NULL) {
        growth->lanes_before =
            topics_extend(topics, lanes, command, rows, &growth->lanes_after);
    }
    growth->before =
        topics_extend(topics, topic, command, rows, &growth->after);
    AUTHOR_COPY(&h.by, &command->by);
    h.topic = growth->after->name;
    h.old_value = topics_count_text(command->first, &arena);
    h.new_value = topics_count_text(growth->after->partitions_count, &arena);
    topics_note(topics, rows, &h);
    arena_reset(&arena);
    return ERR_NONE;
}

struct topic *topics_attach(struct topics *topics, const struct topic *topic,
                            struct attachment *partitioner,
                            struct topic **after)
{
    const struct topic *lanes = topics_find_lanes(topics, topic);
    struct topic_parts parts = topic_parts_of(topic, &topics->defaults);

    if (lanes != NULL) {
        parts.lanes_id = lanes->id;
    }
    if (partitioner->stage == ATTACHMENT_PARTITIONER) {
        parts.partitioner = partitioner;
    } else {
        parts.shadow = partitioner;
    }
    *after = topic_new(&parts);
    return topics_replace(topics, *after);
}

struct topic *topics_set_barrier(struct topics *topics,
                                 const struct topic *topic,
                                 const struct order_barrier *barrier,
                                 struct topic **after)
{
    struct topic_parts parts = topic_parts_of(topic, &topics->defaults);

    parts.barrier = barrier_new(barrier);
    *after = topic_new(&parts);
    barrier_unref(parts.barrier);
    return topics_replace(topics, *after);
}

struct lineup *topics_find_lineup(const struct topics *topics, struct str name)
{
    return map_find(&topics->lineups, name);
}

struct lineup *topics_next_lineup(const struct topics *topics, size_t *at)
{
    struct str key;
    void *lineup;

    return map_next(&topics->lineups, at, &key, &lineup) ? lineup : NULL;
}

struct lineup *topics_put_lineup(struct topics *topics, struct str name,
                                 struct lineup *lineup)
{
    struct lineup *before = lineup == NULL
                                ? map_remove(&topics->lineups, name)
                                : map_put(&topics->lineups, name, lineup);

    topics->digest += lineup == NULL ? 0 : lineup->fingerprint;
    topics->digest -= before == NULL ? 0 : before->fingerprint;
    if (lineup_is_pipeline(before) || lineup_is_pipeline(lineup)) {
        const struct pipelines *old = topics->pipelines;

        topics->pipelines = pipelines_with(old, name, lineup);
        pipelines_unref(old);
    }
    return before;
}

struct topic *topics_link(struct topics *topics, const struct topic *topic)
{
    const struct topic *lanes = topics_find_lanes(topics, topic);
    struct topic_parts parts = topic_parts_of(topic, &topics->defaults);

    parts.serializers = topics_find_lineup(topics, topic->name);
    if (lanes != NULL) {
        parts.lanes_id = lanes->id;
    }
    return topics_replace(topics, topic_new(&parts));
}
