/* topic_grow.c - checks and placement for the new partitions of a topic, on the
 * control loop.
 *
 * If the client names no brokers, the new partitions get the ones that they
 * would have got if the topic had been created with all partitions. So leaders
 * stay evenly spread. */
#include "cluster/controller/topic_grow.h"

#include "base/bytes.h"
#include "cluster/controller/plugin_attach_core.h"
#include "metadata/model/partitioning_core.h"
#include "metadata/model/placement_core.h"

static enum err topic_grow_check(const struct topic_grow *grow,
                                 const struct topic *topic, struct why *why)
{
    const struct topic_grow_spec *spec = grow->spec;
    int32_t more = spec->partitions - topic->partitions_count;
    struct partitioning after = partitioning_of(topic);

    if (spec->partitions <= topic->partitions_count) {
        return why_set(
            why, ERR_INVALID_PARTITIONS,
            "there are %d partitions already; partitions can only "
            "be added, so %d is too few%s",
            (int)topic->partitions_count, (int)spec->partitions,
            more == 0 ? ""
                      : ": to use fewer, set active_partitions in config.lua");
    }
    if (spec->partitions > grow->partitions_max) {
        return why_set(why, ERR_POLICY_VIOLATION,
                       "%d partitions are more than one topic may have here, "
                       "%d (limits.partitions_per_topic)",
                       (int)spec->partitions, (int)grow->partitions_max);
    }
    if (spec->assignments_count != -1 && spec->assignments_count != more) {
        return why_set(why, ERR_INVALID_REPLICA_ASSIGNMENT,
                       "%d partitions would be added, but %d are assigned to "
                       "brokers",
                       (int)more, (int)spec->assignments_count);
    }
    after.partitions = spec->partitions;
    /* The state checks a change that is really proposed. */
    return grow->change.check_only ? partitioning_check(topic, &after, why)
                                   : ERR_NONE;
}

/* Uses the brokers that the client named. */
static enum err topic_grow_assign(const struct topic_grow_spec *spec,
                                  const struct topic *topic,
                                  const struct brokers *brokers,
                                  struct command_add_partitions *command,
                                  struct why *why)
{
    int32_t replicas = topic_partition_target_count(&topic->partitions[0]);

    for (int32_t i = 0; i < command->partitions_count; i++) {
        struct topic_create_assignment *in = &spec->assignments[i];
        enum err err;

        in->partition = command->first + i;
        err = topic_create_check_brokers(in, brokers, why);
        if (err != ERR_NONE) {
            return err;
        }
        if (in->brokers_count != replicas) {
            return why_set(why, ERR_INVALID_REPLICA_ASSIGNMENT,
                           "partition %d is assigned to %d brokers, but the "
                           "existing partitions have %d replicas",
                           (int)in->partition, (int)in->brokers_count,
                           (int)replicas);
        }
        command->partitions[i].replicas = (int32_t *)(uintptr_t)in->brokers;
        command->partitions[i].replicas_count = in->brokers_count;
    }
    return ERR_NONE;
}

static enum err topic_grow_place(const struct topic *topic,
                                 const struct brokers *brokers,
                                 struct command_add_partitions *command,
                                 struct arena *arena, struct why *why)
{
    int32_t all = command->first + command->partitions_count;
    int32_t replicas = MIN(topic_partition_target_count(&topic->partitions[0]),
                           brokers_count_staying(brokers));
    int32_t *placed = arena_array(arena, (size_t)all,
                                  (size_t)MAX(replicas, 1) * sizeof(*placed));
    enum err err =
        placement_choose(brokers, all, (int16_t)replicas,
                         bytes_get_u64(topic->id.bytes), placed, why);

    for (int32_t i = 0; err == ERR_NONE && i < command->partitions_count; i++) {
        command->partitions[i].replicas =
            &placed[(command->first + i) * replicas];
        command->partitions[i].replicas_count = replicas;
    }
    return err;
}

static enum err topic_grow_add_partitioner(struct topic_grow *grow,
                                           const struct state *state)
{
    const struct attachment_spec *spec = grow->spec->partitioner;
    struct command_add_partitions *command =
        &grow->change.command.add_partitions;
    struct command attach = plugin_attach_command(
        spec, plugin_attach_generation(spec, state->plugins), command->topic_id,
        grow->at_ms);

    return command_encode(&attach, state->schema_version, &grow->change.arena,
                          &command->partitioner);
}

/* On the control loop. */
static enum err topic_grow_prepare(struct controller_change *change,
                                   const struct state *state, struct why *why)
{
    struct topic_grow *grow = container_of(change, struct topic_grow, change);
    const struct topic_grow_spec *spec = grow->spec;
    struct command_add_partitions *command = &change->command.add_partitions;
    const struct topic *topic = topics_find(&state->topics, spec->topic);
    int32_t logs;
    enum err err;

    if (topic == NULL || topic->is_lanes) {
        return why_set(why, ERR_UNKNOWN_TOPIC_OR_PARTITION,
                       "there is no topic \"%.*s\"", STR_ARG(spec->topic));
    }
    if (topic_is_view(topic)) {
        return topic_check_writable(topic, why);
    }
    err = topic_grow_check(grow, topic, why);
    if (err != ERR_NONE) {
        return err;
    }
    change->command.type = COMMAND_ADD_PARTITIONS;
    command->topic_id = topic->id;
    command->first = topic->partitions_count;
    command->partitions_count = spec->partitions - command->first;
    command->partitions =
        arena_array(&change->arena, (size_t)command->partitions_count,
                    sizeof(*command->partitions));
    command->source = str_of(spec->source);
    command->switch_of = grow->switch_of;
    command->at_ms = grow->at_ms;
    AUTHOR_COPY(&command->by, &spec->by);
    err = spec->assignments_count == -1
              ? topic_grow_place(topic, state->brokers, command, &change->arena,
                                 why)
              : topic_grow_assign(spec, topic, state->brokers, command, why);
    for (int32_t i = 0; err == ERR_NONE && i < command->partitions_count; i++) {
        struct command_add_partitions_partition *p = &command->partitions[i];

        p->leader = p->replicas[0];
        p->isr = p->replicas;
        p->isr_count = p->replicas_count;
    }
    if (err == ERR_NONE && spec->partitioner != NULL) {
        err = topic_grow_add_partitioner(grow, state);
    }
    logs = topics_find_lanes(&state->topics, topic) == NULL
               ? command->partitions_count
               : 2 * command->partitions_count;
    if (topic_has_dead_letters(topic)) {
        logs += command->partitions_count;
    }
    return err != ERR_NONE ? err : controller_promise(change, state, logs, why);
}

void topic_grow_start(struct topic_grow *grow, struct env *env)
{
    grow->at_ms = env_wall_ms(env);
    grow->change.prepare = topic_grow_prepare;
    controller_change(&grow->change);
}
