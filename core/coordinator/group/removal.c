/* removal.c - see removal.h.
 *
 * The group is asked on the control loop, where the command is proposed in the
 * same turn: nobody can join in between. */
#include "coordinator/group/removal.h"

#include "base/array.h"
#include "base/mem.h"
#include "coordinator/consumer/consumer_offsets_core.h"
#include "coordinator/group/coordinator_private.h"
#include "wire/consumer_protocol.h"
#include "wire/reader.h"
#include <stdio.h>

/* One group of a request on its way out. */
struct removal_step {
    struct removal_groups *removal;
    struct removal_group *group;
    struct controller_change change;
};

static const struct state *removal_state(const struct coordinator *coordinator)
{
    return controller_state(coordinator->options.controller);
}

bool removal_knows(const struct coordinator *coordinator, struct str group_id)
{
    const struct state *state = removal_state(coordinator);

    return map_find(&coordinator->groups, group_id) != NULL ||
           groups_find(&state->groups, group_id) != NULL ||
           offsets_find_group(&state->offsets, group_id) != NULL ||
           transactions_has_group(&state->transactions, group_id);
}

bool removal_is_empty(const struct coordinator *coordinator,
                      struct str group_id)
{
    const struct hosted *hosted = map_find(&coordinator->groups, group_id);

    return hosted == NULL ||
           (hosted->consumer != NULL ? hosted->consumer->members_count == 0
                                     : hosted->group->state == GROUP_EMPTY);
}

static void removal_step_home(struct removal_groups *removal)
{
    if (--removal->open == 0) {
        coordinator_ask_answer(&removal->ask, ERR_NONE);
    }
}

void removal_forget(struct coordinator *coordinator, struct str group_id)
{
    struct hosted *hosted = map_find(&coordinator->groups, group_id);
    struct group_effects none = {0};

    if (hosted != NULL && hosted->unsaved) {
        hosted->unsaved = false;
        hosted_perform(hosted, &none);
    }
}

void removal_tell(struct coordinator *coordinator, struct str group_id,
                  bool deleted, const struct author *by)
{
    char more[64] = "";
    uint32_t held;

    if (!trace_gate_pass(&coordinator->removals, env_now_ms(coordinator->env),
                         COORDINATOR_LINES_A_SECOND, &held)) {
        return;
    }
    if (held > 0) {
        snprintf(more, sizeof(more), "; %u others were not printed", held);
    }
    trace(TRACE_INFO, "%s \"%.*s\" %s by client \"%.*s\" at %.*s%s",
          deleted ? "group" : "offsets of group", STR_ARG(group_id),
          deleted ? "and its offsets were deleted" : "were changed",
          STR_ARG(by->client_id), STR_ARG(by->address), more);
}

static void removal_step_done(struct controller_change *change)
{
    struct removal_step *step =
        container_of(change, struct removal_step, change);
    struct removal_groups *removal = step->removal;
    struct coordinator *coordinator = removal->ask.coordinator;

    step->group->err = change->err == ERR_GROUP_ID_NOT_FOUND
                           ? ERR_GROUP_ID_NOT_FOUND
                           : coordinator_change_err(change->err);
    if (step->group->err == ERR_NONE) {
        removal_forget(coordinator, step->group->group_id);
        removal_tell(coordinator, step->group->group_id, true, &removal->by);
    }
    controller_change_end(change);
    mem_free(step);
    removal_step_home(removal);
    coordinator_change_done(coordinator);
}

static enum err removal_check_group(const struct coordinator *coordinator,
                                    struct str group_id)
{
    enum err err = coordinator_admit(coordinator, group_id);

    if (err != ERR_NONE) {
        return err;
    }
    if (!removal_is_empty(coordinator, group_id)) {
        return ERR_NON_EMPTY_GROUP;
    }
    return removal_knows(coordinator, group_id) ? ERR_NONE
                                                : ERR_GROUP_ID_NOT_FOUND;
}

static void removal_group_start(struct removal_groups *removal,
                                struct removal_group *group)
{
    struct coordinator *coordinator = removal->ask.coordinator;
    struct removal_step *step = MEM_NEW(struct removal_step);
    struct command *command = &step->change.command;

    step->removal = removal;
    step->group = group;
    step->change.done = removal_step_done;
    command->type = COMMAND_DELETE_GROUP;
    command->delete_group = (struct command_delete_group){
        .group_id = group->group_id,
        .coordinator_epoch =
            state_find_coordinator(removal_state(coordinator), group->group_id)
                ->epoch,
        .at_ms = env_wall_ms(coordinator->env)};
    AUTHOR_COPY(&command->delete_group.by, &removal->by);
    removal->open++;
    coordinator_change(coordinator, &step->change);
}

static void removal_groups_run(struct coordinator_ask *ask)
{
    struct removal_groups *removal =
        container_of(ask, struct removal_groups, ask);

    removal->open = 1;
    for (int32_t i = 0; i < removal->groups_count; i++) {
        struct removal_group *group = &removal->groups[i];

        if (group->err == ERR_NONE) {
            group->err = removal_check_group(ask->coordinator, group->group_id);
        }
        if (group->err == ERR_NONE) {
            removal_group_start(removal, group);
        }
    }
    removal_step_home(removal);
}

void removal_groups(struct removal_groups *removal)
{
    coordinator_ask_start(&removal->ask, removal_groups_run);
}

/* Offsets. */

/* The topics that the members of a group read. */
struct removal_reads {
    bool all; /* a member does not tell: it may read any topic */
    struct map topics;
    const struct consumer_group *consumer; /* NULL: the group is classic */
};

/* Any value does: the map is used as a set. */
static void removal_note_reads(struct removal_reads *reads, struct str topic)
{
    (void)map_put(&reads->topics, topic, reads);
}

/* The fields that tell are those of version 0, with which each later version
 * begins. */
static void removal_add_member(struct removal_reads *reads, struct str metadata)
{
    struct consumer_protocol_subscription subscription;
    struct arena scratch = {0};
    struct reader r;

    reader_init(&r, metadata.ptr, metadata.len);
    (void)reader_i16(&r); /* the version */
    consumer_protocol_subscription_init(&subscription);
    consumer_protocol_subscription_decode(&r, &scratch, 0, &subscription);
    reads->all = reads->all || r.failed;
    for (int32_t i = 0; !r.failed && i < subscription.topics_count; i++) {
        removal_note_reads(reads, subscription.topics[i]);
    }
    arena_reset(&scratch);
}

static enum err removal_find_reads(const struct coordinator *coordinator,
                                   struct str group_id,
                                   struct removal_reads *reads)
{
    const struct hosted *hosted = map_find(&coordinator->groups, group_id);

    if (removal_is_empty(coordinator, group_id)) {
        return ERR_NONE;
    }
    if (hosted->consumer != NULL) {
        reads->consumer = hosted->consumer;
        return hosted->consumer->is_share ? ERR_NON_EMPTY_GROUP : ERR_NONE;
    }
    if (!str_eq(hosted->group->protocol_type, STR_LIT("consumer"))) {
        return ERR_NON_EMPTY_GROUP;
    }
    list_each(node, &hosted->group->members)
    {
        removal_add_member(
            reads,
            group_member_metadata(
                hosted->group, container_of(node, struct group_member, node)));
    }
    return ERR_NONE;
}

static enum err removal_check_partition(const struct removal_reads *reads,
                                        const struct topics *topics,
                                        const struct topic *topic,
                                        int32_t partition)
{
    if (topic == NULL || topic->is_lanes || partition < 0 ||
        partition >= topics_resolve(topics, topic)->partitions_count) {
        return ERR_UNKNOWN_TOPIC_OR_PARTITION;
    }
    return reads->all || map_find(&reads->topics, topic->name) != NULL ||
                   (reads->consumer != NULL &&
                    consumer_offsets_are_in_use(reads->consumer, topic->id))
               ? ERR_GROUP_SUBSCRIBED_TO_TOPIC
               : ERR_NONE;
}

bool removal_is_read(const struct coordinator *coordinator, struct str group_id,
                     const struct topic *topic)
{
    struct removal_reads reads = {0};
    bool is_read =
        removal_find_reads(coordinator, group_id, &reads) != ERR_NONE ||
        removal_check_partition(&reads, &removal_state(coordinator)->topics,
                                topic, 0) == ERR_GROUP_SUBSCRIBED_TO_TOPIC;

    map_fini(&reads.topics);
    return is_read;
}

/* The offsets of the topic that can go join the command. */
static void removal_add_topic(struct removal_offsets *removal,
                              const struct removal_reads *reads,
                              const struct committed_topic *named,
                              struct command_delete_offsets_group *group)
{
    const struct topics *topics =
        &removal_state(removal->ask.coordinator)->topics;
    const struct topic *topic = topics_find(topics, named->name);
    struct command_delete_offsets_topic *out =
        &group->topics[group->topics_count];

    out->partitions =
        arena_array(&removal->change.arena, (size_t)named->partitions_count,
                    sizeof(*out->partitions));
    for (int32_t i = 0; i < named->partitions_count; i++) {
        struct committed_partition *partition = &named->partitions[i];

        partition->err = named->denied != ERR_NONE
                             ? named->denied
                             : removal_check_partition(reads, topics, topic,
                                                       partition->index);
        if (partition->err == ERR_NONE) {
            out->partitions[out->partitions_count++] =
                (struct command_delete_offsets_partition){
                    .index = partition->index, .only_if_at_ms = -1};
        }
    }
    if (out->partitions_count > 0) {
        out->topic_id = topic->id;
        group->topics_count++;
    }
}

/* Names the partitions that have a queue; a repeated topic gets none. */
static void removal_list_queues(const struct removal_offsets *removal)
{
    const struct offsets_group *all =
        offsets_find_group(&removal_state(removal->ask.coordinator)->offsets,
                           removal->ask.group_id);
    struct map left = {0};

    for (int32_t t = 0; all != NULL && t < all->count; t++) {
        (void)map_put(&left,
                      str_sub(&all->topics[t].topic_id, sizeof(struct uuid)),
                      &all->topics[t]);
    }
    for (int32_t t = 0; t < removal->topics_count; t++) {
        struct committed_topic *named = &removal->topics[t];
        const struct offsets_topic *from =
            map_remove(&left, str_sub(&named->id, sizeof(named->id)));

        if (from == NULL && !named->denied) {
            named->denied = ERR_UNKNOWN_TOPIC_OR_PARTITION;
        }
        for (int32_t i = 0; from != NULL && i < from->count; i++) {
            *ARRAY_PUSH_LEAN(removal->ask.arena, named->partitions,
                             named->partitions_count) =
                (struct committed_partition){.index = from->items[i].partition};
        }
    }
    map_fini(&left);
}

static void removal_offsets_done(struct controller_change *change)
{
    struct removal_offsets *removal =
        container_of(change, struct removal_offsets, change);
    struct coordinator *coordinator = removal->ask.coordinator;
    enum err err = coordinator_change_err(change->err);

    controller_change_end(change);
    coordinator_ask_answer(&removal->ask, err);
    coordinator_change_done(coordinator);
}

static void removal_offsets_propose(struct removal_offsets *removal,
                                    const struct removal_reads *reads)
{
    struct coordinator *coordinator = removal->ask.coordinator;
    struct controller_change *change = &removal->change;
    struct command_delete_offsets *command = &change->command.delete_offsets;
    struct command_delete_offsets_group *group;

    *change =
        (struct controller_change){.done = removal_offsets_done,
                                   .command = {.type = COMMAND_DELETE_OFFSETS}};
    group = ARENA_NEW(&change->arena, struct command_delete_offsets_group);
    command->groups = group;
    command->groups_count = 1;
    command->at_ms = env_wall_ms(coordinator->env);
    AUTHOR_COPY(&command->by, &removal->by);
    *group = (struct command_delete_offsets_group){
        .group_id = removal->ask.group_id,
        .coordinator_epoch = state_find_coordinator(removal_state(coordinator),
                                                    removal->ask.group_id)
                                 ->epoch,
        .topics = arena_array(&change->arena, (size_t)removal->topics_count,
                              sizeof(*group->topics))};
    for (int32_t i = 0; i < removal->topics_count; i++) {
        removal_add_topic(removal, reads, &removal->topics[i], group);
    }
    if (group->topics_count == 0) {
        arena_reset(&change->arena);
        coordinator_ask_answer(&removal->ask, ERR_NONE);
        return;
    }
    coordinator_change(coordinator, change);
}

static void removal_offsets_run(struct coordinator_ask *ask)
{
    struct removal_offsets *removal =
        container_of(ask, struct removal_offsets, ask);
    struct removal_reads reads = {0};
    enum err err = coordinator_admit(ask->coordinator, ask->group_id);
    bool is_share =
        coordinator_type(ask->coordinator, ask->group_id) == GROUP_TYPE_SHARE;

    if (err == ERR_NONE && (is_share != removal->is_share ||
                            !removal_knows(ask->coordinator, ask->group_id))) {
        err = ERR_GROUP_ID_NOT_FOUND;
    }
    if (err == ERR_NONE) {
        err = removal_find_reads(ask->coordinator, ask->group_id, &reads);
    }
    if (err == ERR_NONE && is_share) {
        removal_list_queues(removal);
    }
    if (err == ERR_NONE) {
        removal_offsets_propose(removal, &reads);
    } else {
        coordinator_ask_answer(ask, err);
    }
    map_fini(&reads.topics);
}

void removal_offsets(struct removal_offsets *removal)
{
    coordinator_ask_start(&removal->ask, removal_offsets_run);
}
