/* topic_create.c - checks and defaults for a new topic, on the control loop.
 *
 * topic_create_prepare() looks, in this order, at the name; the partitions and
 * who holds them (topic_create_assign() where the caller says it, else
 * topic_create_place()); the configs; whether there is such a topic;
 * last, whether so many partitions more may be. What it comes to is a command
 * that says everything: a node that applies it knows no default. */
#include "cluster/controller/topic_create.h"

#include "base/bytes.h"
#include "base/must.h"
#include "cluster/controller/plugin_attach_core.h"
#include "metadata/model/label_core.h"
#include "metadata/model/mirror_core.h"
#include "metadata/model/placement_core.h"
#include "metadata/model/defaults_core.h"

static enum err topic_create_bound(const struct topic_create *create,
                                   int32_t partitions, struct why *why)
{
    return partitions <= create->defaults.partitions_max
               ? ERR_NONE
               : why_set(why, ERR_POLICY_VIOLATION,
                         "%d partitions are more than one topic may have here, "
                         "%d (limits.partitions_per_topic)",
                         partitions, create->defaults.partitions_max);
}

static enum err topic_create_counts(const struct topic_create *create,
                                    int32_t brokers, int32_t *partitions,
                                    int16_t *replicas, struct why *why)
{
    const struct topic_create_spec *spec = create->spec;
    enum err err;

    *partitions =
        spec->partitions == -1 ? create->defaults.partitions : spec->partitions;
    *replicas = spec->replication_factor;
    if (*replicas == -1) {
        *replicas = create->defaults.replication_factor;
    }
    if (*replicas == -1) {
        *replicas = placement_default_replicas(brokers);
    }
    if (*partitions < 1) {
        return why_set(why, ERR_INVALID_PARTITIONS,
                       "the number of partitions is %d; it must be at least 1, "
                       "or -1 for the default",
                       *partitions);
    }
    err = topic_create_bound(create, *partitions, why);
    if (err == ERR_NONE && (*replicas < 1 || *replicas > brokers)) {
        err = why_set(why, ERR_INVALID_REPLICATION_FACTOR,
                      "the replication factor is %d; it must be from 1 to the "
                      "number of brokers, %d, or -1 for the default",
                      *replicas, brokers);
    }
    return err;
}

enum err topic_create_check_brokers(const struct topic_create_assignment *in,
                                    const struct brokers *brokers,
                                    struct why *why)
{
    if (in->brokers_count < 1) {
        return why_set(why, ERR_INVALID_REPLICA_ASSIGNMENT,
                       "partition %d is assigned to no broker", in->partition);
    }
    for (int32_t i = 0; i < in->brokers_count; i++) {
        if (brokers_find(brokers, in->brokers[i]) == NULL) {
            return why_set(why, ERR_INVALID_REPLICA_ASSIGNMENT,
                           "there is no broker %d", in->brokers[i]);
        }
        if (!brokers_is_staying(brokers, in->brokers[i])) {
            return why_set(why, ERR_INVALID_REPLICA_ASSIGNMENT,
                           "broker %d is leaving the cluster", in->brokers[i]);
        }
        for (int32_t j = 0; j < i; j++) {
            if (in->brokers[i] == in->brokers[j]) {
                return why_set(why, ERR_INVALID_REPLICA_ASSIGNMENT,
                               "partition %d names broker %d twice",
                               in->partition, in->brokers[i]);
            }
        }
    }
    return ERR_NONE;
}

/* One partition whose brokers the caller has chosen. */
static enum err
topic_create_assign_one(const struct topic_create_assignment *in,
                        const struct brokers *brokers, int32_t count,
                        struct command_create_topic_partition *partitions,
                        struct why *why)
{
    struct command_create_topic_partition *out;
    enum err err;

    if (in->partition < 0 || in->partition >= count ||
        partitions[in->partition].replicas_count > 0) {
        return why_set(why, ERR_INVALID_REPLICA_ASSIGNMENT,
                       "partitions must be numbered from 0 without gaps; %d is "
                       "out of line",
                       in->partition);
    }
    err = topic_create_check_brokers(in, brokers, why);
    if (err != ERR_NONE) {
        return err;
    }
    out = &partitions[in->partition];
    out->replicas = (int32_t *)(uintptr_t)in->brokers;
    out->replicas_count = in->brokers_count;
    return ERR_NONE;
}

/* The brokers that the caller chose. */
static enum err topic_create_assign(struct topic_create *create,
                                    const struct brokers *brokers,
                                    struct command_create_topic *command,
                                    struct why *why)
{
    const struct topic_create_spec *spec = create->spec;
    int32_t count = spec->assignments_count;
    enum err err;

    if (spec->partitions != -1 || spec->replication_factor != -1) {
        return why_set(why, ERR_INVALID_REQUEST,
                       "a topic has either an assignment or a number of "
                       "partitions and replicas, not both");
    }
    err = topic_create_bound(create, count, why);
    if (err != ERR_NONE) {
        return err;
    }
    command->replication_factor = TOPIC_FACTOR_BY_HAND;
    command->partitions_count = count;
    command->partitions = arena_array(&create->change.arena, (size_t)count,
                                      sizeof(*command->partitions));
    for (int32_t i = 0; i < count && err == ERR_NONE; i++) {
        err = topic_create_assign_one(&spec->assignments[i], brokers, count,
                                      command->partitions, why);
    }
    return err;
}

/* Brokers that we choose: Kafka's striped, rack-aware order. */
static enum err topic_create_place(struct topic_create *create,
                                   const struct brokers *brokers,
                                   struct command_create_topic *command,
                                   struct why *why)
{
    struct arena *arena = &create->change.arena;
    int32_t count;
    int16_t replicas;
    int32_t *placed;
    enum err err = topic_create_counts(create, brokers_count_staying(brokers),
                                       &count, &replicas, why);

    if (err != ERR_NONE) {
        return err;
    }
    placed = arena_array(arena, (size_t)count,
                         (size_t)MAX(replicas, 1) * sizeof(*placed));
    err = placement_choose(brokers, count, replicas,
                           bytes_get_u64(create->topic_id.bytes), placed, why);
    if (err != ERR_NONE) {
        return err;
    }
    if (create->spec->replication_factor != -1 ||
        create->defaults.replication_factor != -1) {
        command->replication_factor = replicas;
    }
    command->partitions_count = count;
    command->partitions =
        arena_array(arena, (size_t)count, sizeof(*command->partitions));
    for (int32_t i = 0; i < count; i++) {
        command->partitions[i].replicas = &placed[i * replicas];
        command->partitions[i].replicas_count = replicas;
    }
    return ERR_NONE;
}

/* The command's config of that name, set anew or added. */
static void topic_create_put_config(struct command_create_topic *command,
                                    struct str name, struct str value)
{
    int32_t at = 0;

    while (at < command->configs_count &&
           !str_eq(command->configs[at].name, name)) {
        at++;
    }
    command->configs_count += at == command->configs_count ? 1 : 0;
    command->configs[at] =
        (struct command_create_topic_config){.name = name, .value = value};
}

/* Whether the config is one that only this kind of creator may set. An
 * automatic creation takes its configs from the topic's declaration. */
static bool topic_create_is_own(const struct topic_create_spec *spec,
                                struct str name)
{
    if (label_is(name)) {
        return strcmp(spec->source, "config.lua") == 0 ||
               strcmp(spec->source, "auto") == 0;
    }
    return str_eq(name, STR_LIT(TOPIC_MIRROR)) &&
           mirror_of_source(str_of(spec->source)).len > 0;
}

/* Checks each config by itself, and takes over those that were given: a default
 * is never stored, so that it can follow the cluster. */
static enum err topic_create_configs(struct topic_create *create,
                                     const struct state *state,
                                     struct command_create_topic *command,
                                     struct why *why)
{
    const struct topic_create_spec *spec = create->spec;
    const struct topic_config_change how = {
        .is_by_client = strcmp(spec->source, "client") == 0,
        .has_older_brokers = state->schema_version < STATE_SCHEMA_OF_FEATURES,
        .is_below_level_9 = state->schema_version < STATE_SCHEMA_OF_AGREEMENTS,
        .arena = &create->change.arena};

    command->configs =
        arena_array(&create->change.arena, (size_t)spec->configs_count,
                    sizeof(*command->configs));
    if (spec->configs_count > TOPIC_OVERRIDES_MAX) {
        return why_set(why, ERR_INVALID_CONFIG, "%d configs are too many",
                       spec->configs_count);
    }
    for (int32_t i = 0; i < spec->configs_count; i++) {
        const struct topic_override *config = &spec->configs[i];
        struct str value = config->value;
        enum err err =
            topic_create_is_own(spec, config->name)
                ? ERR_NONE
                : topic_config_admit(&how, config->name, &value, why);

        if (err != ERR_NONE) {
            return err;
        }
        /* Below their level, a broker creates its topics without labels. */
        if (label_require(state->schema_version, config->name, NULL) ==
            ERR_NONE) {
            topic_create_put_config(command, config->name, value);
        }
    }
    return ERR_NONE;
}

/* What the defaults and the configs come to, and whether they go together. */
static enum err topic_create_settle(struct topic_create *create,
                                    const struct state *state,
                                    const struct command_create_topic *command,
                                    struct why *why)
{
    struct topic_tiering tiering = {
        .level = state->schema_version,
        .has_store = controller_has_store(create->change.controller)};

    create->settings = state->topics.defaults;
    for (int32_t i = 0; i < command->configs_count; i++) {
        must(topic_create_is_own(create->spec, command->configs[i].name) ||
             topic_config_set(&create->settings, command->configs[i].name,
                              command->configs[i].value, NULL) == ERR_NONE);
    }
    topic_settings_settle(&create->settings,
                          command->partitions[0].replicas_count);
    return topic_settings_check(&create->settings, why)
               ? ERR_INVALID_CONFIG
               : topic_settings_check_tiering(&create->settings, tiering, why);
}

static int64_t topic_create_default(const struct state *state, const char *name,
                                    int64_t own, struct arena *arena)
{
    int64_t value;

    return str_to_i64(defaults_in_force(state->configs, str_of(name), arena),
                      &value)
               ? value
               : own;
}

/* Adds the partitioner to the command, and its source unless that is stored. */
static enum err topic_create_partitioner(struct topic_create *create,
                                         const struct state *state,
                                         struct command_create_topic *command,
                                         struct why *why)
{
    const struct attachment_spec *spec = &create->spec->partitioner;
    struct arena *arena = &create->change.arena;
    int32_t level = state->schema_version;
    bool detaches = str_is_null(spec->plugin);
    int32_t generation = plugin_attach_generation(spec, state->plugins);
    struct command part = plugin_attach_command(
        spec, generation, create->topic_id, create->at_ms);
    enum err err = detaches
                       ? ERR_NONE
                       : plugin_attach_allows(command->name, &create->settings,
                                              spec->is_by_key, why);

    err =
        err ? err : command_encode(&part, level, arena, &command->partitioner);
    if (err || detaches || generation > 0) {
        return err;
    }
    part = plugin_attach_source_command(spec, state->plugins, create->at_ms,
                                        arena);
    return command_encode(&part, level, arena, &command->plugin);
}

/* How many topics of its size the new topic needs: itself, and the lanes and
 * dead letters of its partitioner. */
static int32_t topic_create_count_topics(struct topic_create *create,
                                         const struct state *state, bool is_set)
{
    const struct topic_create_spec *spec = create->spec;
    const struct topic *kept = topics_find_kept(&state->topics, spec->name);
    struct attachment_spec partitioner = {0};
    char room[TOPIC_NAME_BYTES_MAX];

    if (is_set) {
        partitioner = spec->partitioner;
    } else if (kept != NULL && kept->partitioner != NULL) {
        partitioner = attachment_spec_of(kept->partitioner);
    }
    if (str_is_null(partitioner.plugin)) {
        return kept != NULL && kept->shadow != NULL ? 2 : 1;
    }
    return str_eq(partitioner.words.on_error, STR_LIT("dead_letter")) &&
                   topics_find(&state->topics, topic_name_of_dead_letters(
                                                   spec->name, room)) == NULL
               ? 3
               : 2;
}

/* The last checks. A topic with a partitioner takes no records without its
 * lanes and dead letters, so they count against the limit too. */
static enum err topic_create_admit(struct topic_create *create,
                                   const struct state *state,
                                   struct command_create_topic *command,
                                   struct why *why)
{
    const struct topic_create_spec *spec = create->spec;
    bool is_set = spec->sets_partitioner &&
                  state->schema_version >= STATE_SCHEMA_OF_FIRST_PARTITIONERS &&
                  (!str_is_null(spec->partitioner.plugin) ||
                   topics_find_partitioner(&state->topics, spec->name,
                                           ATTACHMENT_PARTITIONER) != NULL);
    int32_t partitions = command->partitions_count *
                         topic_create_count_topics(create, state, is_set);
    enum err err = topics_check(&state->topics, command, why);

    if (!err && is_set) {
        err = topic_create_partitioner(create, state, command, why);
    }
    if (err) {
        return err;
    }
    err = controller_promise(&create->change, state, partitions, why);
    return err == ERR_POLICY_VIOLATION && partitions > command->partitions_count
               ? why_wrap(why, err,
                          "the internal topics of its partitioner count too")
               : err;
}

/* On the control loop. */
static enum err topic_create_prepare(struct controller_change *change,
                                     const struct state *state, struct why *why)
{
    struct topic_create *create =
        container_of(change, struct topic_create, change);
    const struct topic_create_spec *spec = create->spec;
    struct command_create_topic *command = &change->command.create_topic;
    enum err err = topic_name_check(spec->name, why);

    change->command.type = COMMAND_CREATE_TOPIC;
    create->defaults.partitions = (int32_t)topic_create_default(
        state, DEFAULT_PARTITIONS, create->defaults.partitions, &change->arena);
    create->defaults.replication_factor = (int16_t)topic_create_default(
        state, DEFAULT_REPLICAS, create->defaults.replication_factor,
        &change->arena);
    if (err == ERR_NONE && topic_name_is_reserved(spec->name)) {
        err = why_set(why, ERR_INVALID_TOPIC_EXCEPTION,
                      "the name \"%.*s\" is reserved", STR_ARG(spec->name));
    }
    if (err == ERR_NONE) {
        err = spec->assignments_count > 0
                  ? topic_create_assign(create, state->brokers, command, why)
                  : topic_create_place(create, state->brokers, command, why);
    }
    if (err == ERR_NONE) {
        err = topic_create_configs(create, state, command, why);
    }
    if (err != ERR_NONE) {
        return err;
    }
    for (int32_t i = 0; i < command->partitions_count; i++) {
        struct command_create_topic_partition *p = &command->partitions[i];

        p->leader = p->replicas[0];
        p->isr = p->replicas;
        p->isr_count = p->replicas_count;
    }
    command->name = spec->name;
    command->topic_id = create->topic_id;
    command->source = str_of(spec->source);
    command->at_ms = create->at_ms;
    AUTHOR_COPY(&command->by, &spec->by);
    err = topic_create_settle(create, state, command, why);
    return err ? err : topic_create_admit(create, state, command, why);
}

void topic_create_start(struct topic_create *create, struct env *env)
{
    create->topic_id = env_uuid(env);
    create->at_ms = env_wall_ms(env);
    create->change.prepare = topic_create_prepare;
    controller_change(&create->change);
}
