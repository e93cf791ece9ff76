/* committed.c - batches of commits, and reading what is committed.
 *
 * A commit:
 *   1. committed_commit_run(), on the control loop: the group's word on who
 *      asks, the places of its offsets; it joins `open`;
 *   2. committed_turn(), at the end of the turn, when no batch is on its way
 * and no more commits are expected: those that fit into one command move to
 *      `proposed` (committed_propose());
 *   3. committed_done(): an error of the command is everybody's, what it
 *      refused is a partition's; all of `proposed` goes home.
 *
 * Steps of transactions are a second command of the batch, which is proposed
 * behind the commits in the same turn and so shares their sync. Only the
 * offsets of one group must keep their order across the two commands. So a
 * commit stays for the next batch if pending offsets of its group came before
 * it, and pending offsets stay if they came after a commit that does.
 *
 * The deltas of consumer groups are a third command. A delta may give a
 * partition to a member that then fetches its offset. So it follows all commits
 * that were accepted before it was taken from its group.
 *
 * Each of the three commands has its own queue (change_queue.h).
 *
 * Invariants: (1) one batch is on its way at a time; (2) a commit is in one
 * of the two lists until it is answered. */
#include "coordinator/group/committed.h"

#include "base/mem.h"
#include "base/must.h"
#include "base/trace.h"
#include "coordinator/consumer/consumer_command_core.h"
#include "coordinator/consumer/consumer_offsets_core.h"
#include "coordinator/group/coordinator_private.h"
#include "coordinator/group/pending.h"
#include "coordinator/group/reset_core.h"
#include "coordinator/group/view_user.h"
#include "metadata/model/mirror_core.h"
#include "plugin/view/view_skips.h"

/* Of an offset in a command, beside its metadata; of a topic; of a commit; of a
 * reset, beside its texts; of an offset in an answer, in memory. */
enum {
    PARTITION_BYTES = 18,
    TOPIC_BYTES = 20,
    COMMIT_BYTES = 40,
    RESET_BYTES = 16,
    ANSWER_BYTES = 128,
    TELLS_MISSING_VERSION = 9, /* of OffsetCommit: GROUP_ID_NOT_FOUND */
};

static struct committed_commit *committed_commit_of(struct list *node)
{
    return container_of(node, struct committed_commit, item.node);
}

static struct queued_step *committed_step_of(struct list *node)
{
    return container_of(node, struct queued_step, item.node);
}

static struct queued_delta *committed_delta_of(struct list *node)
{
    return container_of(node, struct queued_delta, item.node);
}

static const struct state *
committed_state(const struct coordinator *coordinator)
{
    return controller_state(coordinator->options.controller);
}

/* No client may know of lanes. */
static struct topic *committed_find_topic(const struct state *state,
                                          const struct committed_topic *named)
{
    struct topic *topic = named->by_id
                              ? topics_find_id(&state->topics, named->id)
                              : topics_find(&state->topics, named->name);

    return topic == NULL || topic->is_lanes ? NULL : topic;
}

/* what: the action that failed. The quorum logs a full disk itself. */
static void committed_log_failure(struct coordinator *coordinator,
                                  const struct controller_change *change,
                                  const char *what)
{
    if (change->err != ERR_NONE && change->err != ERR_FULL) {
        trace_gated(&coordinator->failures, env_now_ms(coordinator->env),
                    COORDINATOR_LINES_A_SECOND, "could not %s: %s", what,
                    change->why.text);
    }
}

static bool committed_has_open(const struct committed *committed)
{
    return !list_is_empty(&committed->commits.open) ||
           !list_is_empty(&committed->steps.open) ||
           !list_is_empty(&committed->deltas.open);
}

/* A command of the batch is done. After the last one, the next batch leaves. */
static void committed_landed(struct committed *committed)
{
    if (--committed->in_flight == 0 && committed_has_open(committed)) {
        env_soon(committed->coordinator->env, &committed->soon);
    }
}

static void committed_refuse_place(struct queue_item *item, uint32_t entry,
                                   enum err err)
{
    committed_commit_of(&item->node)->places[entry]->err = err;
}

static void committed_answer_commits(struct list *commits, enum err err)
{
    struct list *node;

    while ((node = list_pop(commits)) != NULL) {
        coordinator_ask_answer(&committed_commit_of(node)->ask, err);
    }
}

static void committed_answer_steps(struct list *steps)
{
    struct list *node;

    while ((node = list_pop(steps)) != NULL) {
        struct queued_step *step = committed_step_of(node);

        step->err = step->item.err;
        step->done(step);
    }
}

static void committed_answer_delta(struct queued_delta *delta)
{
    arena_reset(&delta->arena);
    delta->err = delta->item.err;
    delta->done(delta);
}

static void committed_done(struct controller_change *change)
{
    struct committed *committed =
        container_of(change, struct committed, commits.change);
    struct coordinator *coordinator = committed->coordinator;
    enum err err = coordinator_change_err(change->err);
    struct list settled;

    committed_log_failure(coordinator, change, "commit offsets");
    change_queue_settle(&committed->commits, committed_refuse_place, &settled);
    if (err == ERR_NONE) {
        list_each(node, &settled)
        {
            expiry_note(&coordinator->expiry,
                        committed_commit_of(node)->command.expire_at_ms);
        }
    }
    gather_answered(&committed->gather, committed->commits.proposed_count,
                    committed->commits.open_count,
                    env_now_ms(coordinator->env));
    committed_landed(committed);
    committed_answer_commits(&settled, err);
    coordinator_change_done(coordinator);
}

static void committed_steps_done(struct controller_change *change)
{
    struct committed *committed =
        container_of(change, struct committed, steps.change);
    struct coordinator *coordinator = committed->coordinator;
    struct list settled;

    committed_log_failure(coordinator, change,
                          "store a change of transactions");
    change_queue_settle(&committed->steps, NULL, &settled);
    committed_answer_steps(&settled);
    committed_landed(committed);
    coordinator_change_done(coordinator);
}

static void committed_deltas_done(struct controller_change *change)
{
    struct committed *committed =
        container_of(change, struct committed, deltas.change);
    struct coordinator *coordinator = committed->coordinator;
    struct list settled;
    struct list *node;

    committed_log_failure(coordinator, change,
                          "store a change of consumer groups");
    change_queue_settle(&committed->deltas, NULL, &settled);
    while ((node = list_pop(&settled)) != NULL) {
        committed_answer_delta(committed_delta_of(node));
    }
    committed_landed(committed);
    coordinator_change_done(coordinator);
}

/* Notes who has reset a group by the next commit of the command. */
static void committed_add_reset(struct committed *committed,
                                const struct committed_commit *commit)
{
    struct command_commit_offsets *command =
        &committed->commits.change.command.commit_offsets;
    struct command_commit_offsets_reset *reset;

    if (command->resets == NULL) {
        command->resets = arena_array(&committed->commits.change.arena,
                                      committed->commits.proposed_count,
                                      sizeof(*command->resets));
    }
    reset = &command->resets[command->resets_count++];
    reset->commit = command->commits_count;
    AUTHOR_COPY(&reset->by, &commit->by);
}

/* The latest arrival of a commit that may leave. The commit after it must
 * follow the pending offsets of a step. */
static uint64_t committed_latest_commit(const struct committed *committed)
{
    uint64_t latest = UINT64_MAX;
    struct map steps = {0}; /* the first one with offsets, by group */

    if (committed->commits.open_count == 0 ||
        committed->steps.open_count == 0) {
        return latest;
    }
    list_each(node, &committed->steps.open)
    {
        struct queued_step *step = committed_step_of(node);

        if (step->command->offsets_count > 0 &&
            map_find(&steps, step->command->group_id) == NULL) {
            (void)map_put(&steps, step->command->group_id, step);
        }
    }
    list_each(node, &committed->commits.open)
    {
        const struct committed_commit *commit = committed_commit_of(node);
        const struct queued_step *step = map_find(&steps, commit->ask.group_id);

        if (step != NULL && step->item.arrival < commit->item.arrival) {
            latest = commit->item.arrival - 1;
            break;
        }
    }
    map_fini(&steps);
    return latest;
}

/* Takes the open deltas from their groups. */
static void committed_take_deltas(struct committed *committed)
{
    const struct state *state = committed_state(committed->coordinator);
    int64_t wall_ms = env_wall_ms(committed->coordinator->env);

    list_each(node, &committed->deltas.open)
    {
        struct queued_delta *queued = committed_delta_of(node);
        struct consumer_group *group = queued->group;
        struct consumer_delta delta;

        if (queued->item.bytes > 0) {
            continue;
        }
        delta = consumer_store_begin(group, &queued->arena);
        queued->item.bytes = consumer_command_from_delta(
            group->id, &delta, &queued->arena, &queued->command);
        queued->command.coordinator_epoch =
            state_find_coordinator(state, group->id)->epoch;
        queued->command.at_ms = wall_ms;
        queued->item.arrival = committed->arrivals; /* of the next commit */
    }
}

static void committed_propose_commits(struct committed *committed)
{
    struct change_queue *queue = &committed->commits;
    struct controller_change *change = &queue->change;
    struct command_commit_offsets *command = &change->command.commit_offsets;

    *change = (struct controller_change){.command.type = COMMAND_COMMIT_OFFSETS,
                                         .done = committed_done};
    command->commits = arena_array(&change->arena, queue->proposed_count,
                                   sizeof(*command->commits));
    list_each(node, &queue->proposed)
    {
        const struct committed_commit *commit = committed_commit_of(node);

        if (commit->is_reset) {
            committed_add_reset(committed, commit);
        }
        command->commits[command->commits_count++] = commit->command;
    }
    coordinator_change(committed->coordinator, change);
}

static void committed_propose_steps(struct committed *committed)
{
    struct change_queue *queue = &committed->steps;
    struct controller_change *change = &queue->change;
    struct command_change_transactions *command =
        &change->command.change_transactions;

    *change =
        (struct controller_change){.command.type = COMMAND_CHANGE_TRANSACTIONS,
                                   .done = committed_steps_done};
    command->steps = arena_array(&change->arena, queue->proposed_count,
                                 sizeof(*command->steps));
    list_each(node, &queue->proposed)
    {
        command->steps[command->steps_count++] =
            *committed_step_of(node)->command;
    }
    coordinator_change(committed->coordinator, change);
}

static void committed_propose_deltas(struct committed *committed)
{
    struct change_queue *queue = &committed->deltas;
    struct controller_change *change = &queue->change;
    struct command_change_groups *command = &change->command.change_groups;

    *change = (struct controller_change){.command.type = COMMAND_CHANGE_GROUPS,
                                         .done = committed_deltas_done};
    command->groups = arena_array(&change->arena, queue->proposed_count,
                                  sizeof(*command->groups));
    list_each(node, &queue->proposed)
    {
        command->groups[command->groups_count++] =
            committed_delta_of(node)->command;
    }
    coordinator_change(committed->coordinator, change);
}

static void committed_propose(struct committed *committed)
{
    struct change_queue *commits = &committed->commits;
    bool has_commits;
    bool has_steps;
    bool has_deltas;
    uint64_t staying; /* the arrival of the first commit that stays */

    has_commits = change_queue_gather(commits, COMMITTED_BATCH_BYTES,
                                      committed_latest_commit(committed));
    staying = list_is_empty(&commits->open)
                  ? UINT64_MAX
                  : queue_item_of(commits->open.next)->arrival;
    has_steps =
        change_queue_gather(&committed->steps, COMMITTED_BATCH_BYTES, staying);
    committed_take_deltas(committed);
    has_deltas =
        change_queue_gather(&committed->deltas, COMMITTED_BATCH_BYTES, staying);
    committed->in_flight =
        (uint32_t)has_commits + (uint32_t)has_steps + (uint32_t)has_deltas;
    if (has_commits) {
        committed_propose_commits(committed);
    }
    if (has_steps) {
        committed_propose_steps(committed);
    }
    if (has_deltas) {
        committed_propose_deltas(committed);
    }
}

static void committed_send_batch(struct committed *committed)
{
    struct env *env = committed->coordinator->env;

    if (committed->in_flight > 0 || !committed_has_open(committed)) {
        return;
    }
    /* Steps can arrive while the tenure ends. */
    if (committed->coordinator->term == 0) {
        committed_refuse_open(committed, ERR_NOT_COORDINATOR);
        return;
    }
    if (!committed->coordinator->stopping &&
        list_is_empty(&committed->steps.open) &&
        list_is_empty(&committed->deltas.open) &&
        gather_waits(&committed->gather, committed->commits.open_count,
                     env_now_ms(env))) {
        env_timer_set(env, &committed->patience, GATHER_MS);
        return;
    }
    env_timer_stop(env, &committed->patience);
    committed_propose(committed);
}

/* A closed coordinator waits for its last delta, and must outlive this call. */
static void committed_turn(struct env_task *task)
{
    struct committed *committed = container_of(task, struct committed, soon);

    committed->coordinator->changes++;
    list_each_safe(node, &committed->deltas.open)
    {
        struct queued_delta *delta = committed_delta_of(node);

        if (delta->group == NULL) {
            change_queue_remove(&committed->deltas, &delta->item);
            committed_answer_delta(delta);
        }
    }
    committed_send_batch(committed);
    coordinator_change_done(committed->coordinator);
}

static void committed_fire(struct env_timer *timer)
{
    struct committed *committed =
        container_of(timer, struct committed, patience);

    gather_gave_up(&committed->gather, committed->commits.open_count);
    committed_turn(&committed->soon);
}

void committed_init(struct committed *committed,
                    struct coordinator *coordinator)
{
    committed->coordinator = coordinator;
    committed->soon.run = committed_turn;
    committed->patience.fire = committed_fire;
    change_queue_init(&committed->commits);
    change_queue_init(&committed->steps);
    change_queue_init(&committed->deltas);
    list_init(&committed->held);
}

void committed_refuse_open(struct committed *committed, enum err err)
{
    struct list refused;

    env_timer_stop(committed->coordinator->env, &committed->patience);
    change_queue_refuse_open(&committed->commits, err, &refused);
    committed_answer_commits(&refused, err);
    change_queue_refuse_open(&committed->steps, err, &refused);
    committed_answer_steps(&refused);
}

static bool committed_names(const struct list *commits, struct str group_id)
{
    list_each(node, commits)
    {
        if (str_eq(committed_commit_of(node)->ask.group_id, group_id)) {
            return true;
        }
    }
    return false;
}

bool committed_awaits(const struct committed *committed, struct str group_id)
{
    return committed_names(&committed->commits.open, group_id) ||
           committed_names(&committed->commits.proposed, group_id) ||
           committed_names(&committed->held, group_id);
}

/* Whether the group, which has no member in memory, may be committed for. */
static enum err committed_check_absent(const struct committed_commit *commit)
{
    struct coordinator *coordinator = commit->ask.coordinator;
    const struct state *state = committed_state(coordinator);
    bool known =
        offsets_find_group(&state->offsets, commit->ask.group_id) != NULL ||
        groups_find(&state->groups, commit->ask.group_id) != NULL;

    if (commit->in.generation >= 0) {
        if (known) {
            return ERR_UNKNOWN_MEMBER_ID;
        }
        return commit->version >= TELLS_MISSING_VERSION
                   ? ERR_GROUP_ID_NOT_FOUND
                   : ERR_ILLEGAL_GENERATION;
    }
    if (!pending_counts_group(state, commit->ask.group_id) &&
        !pending_has_room(state, 1, coordinator->options.groups)) {
        trace_gated(&coordinator->refusals, env_now_ms(coordinator->env),
                    COORDINATOR_LINES_A_SECOND,
                    "limits.groups (%u) is reached: group \"%.*s\" "
                    "cannot commit; " COORDINATOR_GROUPS_REMEDY,
                    coordinator->options.groups, STR_ARG(commit->ask.group_id));
        return ERR_COORDINATOR_NOT_AVAILABLE;
    }
    return ERR_NONE;
}

/* Partitions that cannot be committed anyway get their own errors later. */
static enum err committed_check_consumer(const struct committed_commit *commit,
                                         const struct consumer_group *group,
                                         bool is_transactional)
{
    const struct state *state = committed_state(commit->ask.coordinator);
    struct consumer_commit asked = {.member_id = commit->in.member_id,
                                    .instance_id = commit->in.instance_id,
                                    .epoch = commit->in.generation,
                                    .version = commit->version,
                                    .is_transactional = is_transactional};
    enum err err = consumer_offsets_check_commit(group, &asked);

    for (int32_t i = 0; asked.ahead != NULL && i < commit->topics_count; i++) {
        const struct committed_topic *named = &commit->topics[i];
        const struct topic *topic =
            named->denied ? NULL : committed_find_topic(state, named);

        for (int32_t j = 0;
             !err && topic != NULL && j < named->partitions_count; j++) {
            err = consumer_offsets_check_partition(&asked, topic->id,
                                                   named->partitions[j].index);
        }
    }
    return err;
}

static enum err committed_check(const struct committed_commit *commit,
                                bool is_transactional)
{
    struct coordinator *coordinator = commit->ask.coordinator;
    enum err err = coordinator_admit(coordinator, commit->ask.group_id);
    struct group_effects none = {0};
    struct hosted *hosted;

    if (err != ERR_NONE) {
        return err;
    }
    if (commit->is_share) {
        err = committed_check_absent(commit);
        return err ? err
                   : coordinator_prepare_share(coordinator,
                                               commit->ask.group_id);
    }
    if (coordinator_type(coordinator, commit->ask.group_id) ==
        GROUP_TYPE_SHARE) {
        return str_is_null(commit->mirror) ? ERR_GROUP_ID_NOT_FOUND
                                           : ERR_POLICY_VIOLATION;
    }
    hosted = map_find(&coordinator->groups, commit->ask.group_id);
    if (hosted == NULL || !str_is_null(commit->mirror)) {
        return committed_check_absent(commit);
    }
    if (hosted->consumer != NULL) {
        return committed_check_consumer(commit, hosted->consumer,
                                        is_transactional);
    }
    if (is_transactional) {
        return group_check_txn_commit(hosted->group, &commit->in);
    }
    err = group_check_commit(hosted->group, &commit->in, hosted_now_ms(hosted));
    hosted_perform(hosted, &none);
    return err;
}

static enum err committed_check_partition(
    const struct committed_commit *commit, const struct committed_topic *named,
    const struct topic *topic, const struct committed_partition *partition)
{
    const struct coordinator *coordinator = commit->ask.coordinator;

    if (named->denied != ERR_NONE) {
        return named->denied;
    }
    if (topic == NULL) {
        return named->by_id ? ERR_UNKNOWN_TOPIC_ID
                            : ERR_UNKNOWN_TOPIC_OR_PARTITION;
    }
    topic = topics_resolve(&committed_state(coordinator)->topics, topic);
    if (partition->index < 0 || partition->index >= topic->partitions_count) {
        return ERR_UNKNOWN_TOPIC_OR_PARTITION;
    }
    if (!str_is_null(commit->mirror) &&
        !str_eq(topic_mirror(topic).name, commit->mirror)) {
        return ERR_POLICY_VIOLATION;
    }
    /* No setting may refuse the checkpoint of a pipeline, or metadata that a
     * mirror's source has accepted. */
    if ((!str_is_null(pipeline_of_group(commit->ask.group_id)) ||
         !str_is_null(commit->mirror)) &&
        partition->metadata.len <= INT16_MAX) {
        return ERR_NONE;
    }
    return partition->metadata.len > coordinator->options.offset_metadata_bytes
               ? ERR_OFFSET_METADATA_TOO_LARGE
               : ERR_NONE;
}

/* What of a topic can be committed goes into the command. */
static void committed_add_topic(struct committed_commit *commit,
                                struct committed_topic *named)
{
    const struct coordinator *coordinator = commit->ask.coordinator;
    const struct topic *topic =
        committed_find_topic(committed_state(coordinator), named);
    struct command_commit_offsets_topic *out =
        &commit->command.topics[commit->command.topics_count];

    out->partitions =
        arena_array(commit->ask.arena, (size_t)named->partitions_count,
                    sizeof(*out->partitions));
    for (int32_t i = 0; i < named->partitions_count; i++) {
        struct committed_partition *partition = &named->partitions[i];

        partition->err =
            committed_check_partition(commit, named, topic, partition);
        if (partition->err != ERR_NONE) {
            continue;
        }
        out->partitions[out->partitions_count++] =
            (struct command_commit_offsets_partition){
                .index = partition->index,
                .offset = partition->offset,
                .leader_epoch = str_is_null(commit->mirror)
                                    ? MAX(partition->leader_epoch, -1)
                                    : MIRROR_OFFSET_EPOCH,
                .metadata = str_is_null(partition->metadata)
                                ? STR_LIT("")
                                : partition->metadata,
                .finished = partition->finished,
                .finished_count = partition->finished_count};
        commit->places[commit->places_count++] = partition;
        commit->item.bytes +=
            PARTITION_BYTES + partition->metadata.len +
            sizeof(int64_t) * (size_t)partition->finished_count;
    }
    if (out->partitions_count > 0) {
        out->topic_id = topic->id;
        commit->command.topics_count++;
        commit->item.bytes += TOPIC_BYTES;
    }
}

/* Source: KIP-211: versions 2 to 4 may say for how long. */
static int64_t committed_expire_at(int64_t now_ms, int64_t retention_ms)
{
    if (retention_ms < 0 || retention_ms > INT64_MAX - now_ms) {
        return -1;
    }
    return now_ms + retention_ms;
}

static void committed_fill(struct committed_commit *commit)
{
    const struct coordinator *coordinator = commit->ask.coordinator;
    struct command_commit_offsets_commit *command = &commit->command;
    int64_t now_ms = env_wall_ms(coordinator->env);
    size_t partitions = 0;

    for (int32_t i = 0; i < commit->topics_count; i++) {
        partitions += (size_t)commit->topics[i].partitions_count;
    }
    *command = (struct command_commit_offsets_commit){
        .group_id = commit->ask.group_id,
        .coordinator_epoch =
            state_find_coordinator(committed_state(coordinator),
                                   commit->ask.group_id)
                ->epoch,
        .at_ms = now_ms,
        .reader = (int64_t)view_skips_reader(commit->by.principal),
        .expire_at_ms = committed_expire_at(
            env_stamp_time(coordinator->env, now_ms), commit->retention_ms),
        .topics = arena_array(commit->ask.arena, (size_t)commit->topics_count,
                              sizeof(*command->topics))};
    commit->places =
        arena_array(commit->ask.arena, partitions, sizeof(*commit->places));
    commit->places_count = 0;
    commit->item.bytes = COMMIT_BYTES + commit->ask.group_id.len;
    for (int32_t i = 0; i < commit->topics_count; i++) {
        committed_add_topic(commit, &commit->topics[i]);
    }
}

/* Tells a reset from the commit of a reader. */
static void committed_tell_reset(struct committed_commit *commit)
{
    const struct author *by = &commit->by;

    commit->is_reset = commit->in.generation < 0 &&
                       str_is_null(commit->mirror) &&
                       commit->in.member_id.len == 0 &&
                       (commit->is_share ||
                        reset_is_one(committed_state(commit->ask.coordinator),
                                     by->client_id, &commit->command));
    if (commit->is_reset) {
        commit->item.bytes += RESET_BYTES + by->principal.len +
                              by->client_id.len + by->address.len;
    }
}

/* Takes the views of another user out of a reader's commit. */
static void committed_check_user(struct committed_commit *commit)
{
    struct coordinator *coordinator = commit->ask.coordinator;
    bool has_refused = false;

    if (commit->is_reset || !str_is_null(commit->mirror)) {
        return;
    }
    for (int32_t i = 0; i < commit->topics_count; i++) {
        struct committed_topic *named = &commit->topics[i];

        if (named->denied == ERR_NONE) {
            named->denied = view_user_check(coordinator->options.controller, &coordinator->second_users, commit->ask.group_id,
                committed_find_topic(committed_state(coordinator), named),
                commit->by.principal);
            has_refused |= named->denied != ERR_NONE;
        }
    }
    if (has_refused) {
        committed_fill(commit);
    }
}

static void committed_enqueue(struct committed *committed,
                              struct change_queue *queue,
                              struct queue_item *item)
{
    change_queue_add(queue, item);
    if (committed->in_flight == 0) {
        env_soon(committed->coordinator->env, &committed->soon);
    }
}

static void committed_commit_run(struct coordinator_ask *ask)
{
    struct committed_commit *commit =
        container_of(ask, struct committed_commit, ask);
    struct committed *committed = &ask->coordinator->committed;
    enum err err = committed_check(commit, false);

    if (err == ERR_NONE) {
        committed_fill(commit);
        committed_tell_reset(commit);
        committed_check_user(commit);
    }
    if (err != ERR_NONE || commit->places_count == 0) {
        coordinator_ask_answer(ask, err);
        return;
    }
    commit->item.entries = commit->places_count;
    commit->item.arrival = committed->arrivals++;
    committed_enqueue(committed, &committed->commits, &commit->item);
}

void committed_add_step(struct coordinator *coordinator,
                        struct queued_step *step)
{
    struct committed *committed = &coordinator->committed;

    step->item = (struct queue_item){.bytes = step->bytes, .entries = 1};
    /* A step without offsets keeps arrival 0, and so waits for no commit. */
    if (step->command->offsets_count > 0) {
        step->item.arrival = committed->arrivals++;
    }
    committed_enqueue(committed, &committed->steps, &step->item);
}

void committed_add_delta(struct coordinator *coordinator,
                         struct queued_delta *delta)
{
    struct committed *committed = &coordinator->committed;

    delta->item.entries = 1;
    committed_enqueue(committed, &committed->deltas, &delta->item);
}

void committed_commit(struct committed_commit *commit)
{
    coordinator_ask_start(&commit->ask, committed_commit_run);
}

enum err committed_hold(struct committed_commit *commit)
{
    enum err err = committed_check(commit, true);

    if (err == ERR_NONE) {
        commit->retention_ms = -1;
        committed_fill(commit);
        committed_check_user(commit);
        list_init(&commit->item.node);
        list_push(&commit->ask.coordinator->committed.held, &commit->item.node);
    }
    return err;
}

void committed_release(struct committed_commit *commit)
{
    list_remove(&commit->item.node);
}

/* False: there is nothing, or nothing any more; or no room in the answer, which
 * then is the error. */
static bool committed_read(struct committed_fetch *fetch,
                           const struct offset *offset,
                           struct committed_partition *out)
{
    bool there = offset != NULL && !offset_is_expired(offset, fetch->now_ms);

    out->err = ERR_NONE;
    if (there) {
        fetch->bytes += ANSWER_BYTES + offset->metadata_bytes;
        there = fetch->bytes <= COMMITTED_FETCH_BYTES;
        out->err = there ? ERR_NONE : ERR_UNKNOWN_SERVER_ERROR;
    }
    out->offset = there ? offset->offset : -1;
    out->leader_epoch = there && (fetch->is_mirror || offset->leader_epoch >= 0)
                            ? offset->leader_epoch
                            : -1;
    out->metadata = there ? arena_str(fetch->ask.arena, offset_metadata(offset))
                          : STR_LIT("");
    return there;
}

/* The topics that were asked for. */
static void committed_fetch_named(struct committed_fetch *fetch,
                                  struct committed_group *group)
{
    const struct state *state = committed_state(fetch->ask.coordinator);
    const struct pipeline *pipeline = pipelines_find(
        state->topics.pipelines, pipeline_of_group(group->group_id));

    for (int32_t i = 0; i < group->topics_count; i++) {
        struct committed_topic *named = &group->topics[i];
        const struct topic *topic = named->denied != ERR_NONE
                                        ? NULL
                                        : committed_find_topic(state, named);

        if (topic != NULL && !str_is_null(group->reader)) {
            named->denied = view_user_check(fetch->ask.coordinator->options.controller, &fetch->ask.coordinator->second_users, group->group_id, topic, group->reader);
            topic = named->denied != ERR_NONE ? NULL : topic;
        }
        for (int32_t j = 0; j < named->partitions_count; j++) {
            struct committed_partition *out = &named->partitions[j];
            const struct offset *offset =
                topic == NULL ? NULL
                              : offsets_find(&state->offsets, group->group_id,
                                             topic->id, out->index);

            if (offset != NULL && offset->leader_epoch == MIRROR_OFFSET_EPOCH &&
                pipeline != NULL && !state_has_copied_output(state, pipeline)) {
                offset = NULL;
            }
            if (!committed_read(fetch, offset, out) && topic == NULL &&
                named->by_id) {
                out->err = ERR_UNKNOWN_TOPIC_ID;
            }
            if (named->denied != ERR_NONE) {
                out->err = named->denied;
            }
        }
    }
}

static enum err committed_fetch_topic(struct committed_fetch *fetch,
                                      const struct offsets_topic *from,
                                      const struct topic *topic,
                                      struct committed_topic *out)
{
    struct arena *arena = fetch->ask.arena;

    *out = (struct committed_topic){
        .by_id = true,
        .name = arena_str(arena, topic->name),
        .id = topic->id,
        .partitions =
            arena_array(arena, (size_t)from->count, sizeof(*out->partitions))};
    for (int32_t i = 0; i < from->count; i++) {
        struct committed_partition *p = &out->partitions[out->partitions_count];

        p->index = from->items[i].partition;
        if (committed_read(fetch, &from->items[i], p)) {
            out->partitions_count++;
        } else if (p->err != ERR_NONE) {
            return p->err;
        }
    }
    return ERR_NONE;
}

/* Everything that the group has committed; or nothing and an error, as a part
 * would be taken for all. */
static void committed_fetch_all(struct committed_fetch *fetch,
                                struct committed_group *group)
{
    const struct state *state = committed_state(fetch->ask.coordinator);
    const struct offsets_group *all =
        offsets_find_group(&state->offsets, group->group_id);
    struct committed_topic *out;

    group->topics_count = 0;
    if (all == NULL) {
        return;
    }
    group->topics = arena_array(fetch->ask.arena, (size_t)all->count,
                                sizeof(*group->topics));
    for (int32_t i = 0; i < all->count && group->err == ERR_NONE; i++) {
        const struct topic *topic =
            topics_find_id(&state->topics, all->topics[i].topic_id);

        if (topic == NULL) {
            continue;
        }
        out = &group->topics[group->topics_count];
        group->err = committed_fetch_topic(fetch, &all->topics[i], topic, out);
        group->topics_count += out->partitions_count > 0 ? 1 : 0;
    }
    if (group->err != ERR_NONE) {
        group->topics_count = 0;
    }
}

/* Replaces the offsets that a transaction may still change with an error. */
static void committed_hide_pending(struct committed_fetch *fetch)
{
    struct coordinator *coordinator = fetch->ask.coordinator;
    const struct state *state = committed_state(coordinator);
    struct pending pending;

    pending_init(&pending, state);
    list_each(node, &coordinator->committed.held)
    {
        pending_add(&pending, &committed_commit_of(node)->command);
    }
    for (int32_t i = 0; i < fetch->groups_count; i++) {
        struct committed_group *group = &fetch->groups[i];

        for (int32_t j = 0; group->err == ERR_NONE && j < group->topics_count;
             j++) {
            struct committed_topic *named = &group->topics[j];
            const struct topic *topic = committed_find_topic(state, named);

            for (int32_t k = 0; topic != NULL && k < named->partitions_count;
                 k++) {
                struct committed_partition *out = &named->partitions[k];
                struct txn_partition partition = {topic->id, out->index};

                if (out->err == ERR_NONE &&
                    pending_has(&pending, group->group_id, partition)) {
                    (void)committed_read(fetch, NULL, out);
                    out->err = ERR_UNSTABLE_OFFSET_COMMIT;
                }
            }
        }
    }
    pending_fini(&pending);
}

static enum err committed_check_fetch(const struct coordinator *coordinator,
                                      const struct committed_group *group)
{
    const struct hosted *hosted =
        map_find(&coordinator->groups, group->group_id);
    enum err err = coordinator_admit(coordinator, group->group_id);

    if (err || hosted == NULL || hosted->consumer == NULL ||
        group->member_id.len == 0) {
        return err;
    }
    return consumer_offsets_check_fetch(hosted->consumer, group->member_id,
                                        group->member_epoch);
}

static void committed_fetch_answer(struct controller_barrier *barrier)
{
    struct committed_fetch *fetch =
        container_of(barrier, struct committed_fetch, barrier);
    struct coordinator_ask *ask = &fetch->ask;

    fetch->now_ms = env_expiry_now(ask->coordinator->env);
    fetch->bytes = 0;
    for (int32_t i = 0; i < fetch->groups_count; i++) {
        struct committed_group *group = &fetch->groups[i];

        if (group->err != ERR_NONE) {
            continue;
        }
        group->err = barrier->err != ERR_NONE
                         ? coordinator_change_err(barrier->err)
                         : committed_check_fetch(ask->coordinator, group);
        if (group->err != ERR_NONE) {
            group->topics_count = group->all ? 0 : group->topics_count;
        } else if (group->all) {
            committed_fetch_all(fetch, group);
        } else {
            committed_fetch_named(fetch, group);
        }
    }
    if (fetch->require_stable) {
        committed_hide_pending(fetch);
    }
    coordinator_ask_answer(ask, ERR_NONE);
}

/* A majority must confirm that this node still is the controller. Otherwise a
 * successor may have taken newer commits, and consumers would go back. */
static void committed_fetch_run(struct coordinator_ask *ask)
{
    struct committed_fetch *fetch =
        container_of(ask, struct committed_fetch, ask);

    fetch->barrier = (struct controller_barrier){
        .controller = ask->coordinator->options.controller,
        .is_confirmed = true,
        .done = committed_fetch_answer};
    if (coordinator_is_active(ask->coordinator)) {
        controller_catch_up(&fetch->barrier);
    } else {
        committed_fetch_answer(&fetch->barrier);
    }
}

void committed_fetch(struct committed_fetch *fetch)
{
    coordinator_ask_start(&fetch->ask, committed_fetch_run);
}
