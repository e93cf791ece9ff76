/* committed.c - batches of commits, and reading what is committed.
 *
 * A commit:
 *   1. committed_commit_run(), on the control loop: the group's word on who
 *      asks, the places of its offsets; it joins `open`;
 *   2. committed_turn(), at the end of the turn, when no batch is on its way
 * and no more commits are expected: those that fit into one command move to
 *      `proposed` (committed_gather());
 *   3. committed_settle(): an error of the command is everybody's, what it
 *      refused is a partition's; all of `proposed` goes home.
 *
 * Steps of transactions are a second command of the batch, which is proposed
 * behind the commits in the same turn and so shares their sync. Only the
 * offsets of one group must keep their order across the two commands. So a
 * commit stays for the next batch if pending offsets of its group came before
 * it, and pending offsets stay if they came after a commit that does.
 *
 * The deltas of consumer groups are a third command (delta_queue.h).
 *
 * Invariants: (1) one batch is on its way at a time; (2) a commit is in one
 * of the two lists until it is answered. */
#include "coord/committed.h"

#include "base/mem.h"
#include "base/must.h"
#include "base/trace.h"
#include "consumer/consumer_offsets_core.h"
#include "coord/coordinator_private.h"
#include "coord/pending.h"
#include "coord/reset_core.h"
#include "view/view_skips.h"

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
    return container_of(container_of(node, struct coordinator_ask, node),
                        struct committed_commit, ask);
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

/* Each commit of the batch has its part of the answer: errors of the command
 * are everybody's, refusals are by entry. */
static void committed_settle(struct committed *committed, struct list *settled)
{
    const struct controller_change *change = &committed->change;
    enum err err = coordinator_change_err(change->err);
    uint32_t refusal = 0;
    uint32_t entry = 0;

    if (err != ERR_NONE && change->err != ERR_FULL) { /* the quorum says that */
        struct coordinator *coordinator = committed->coordinator;

        trace_gated(&coordinator->failures, env_now_ms(coordinator->env),
                    COORDINATOR_LINES_A_SECOND, "could not commit offsets: %s",
                    change->why.text);
    }
    list_each(node, &committed->proposed)
    {
        struct committed_commit *commit = committed_commit_of(node);

        commit->ask.err = err;
        while (refusal < change->refusals_count &&
               change->refusals[refusal].entry < entry + commit->places_count) {
            const struct state_refusal *r = &change->refusals[refusal++];

            commit->places[r->entry - entry]->err = r->err;
        }
        entry += commit->places_count;
        if (err == ERR_NONE) {
            expiry_note(&committed->coordinator->expiry,
                        commit->command.expire_at_ms);
        }
    }
    list_move(&committed->proposed, settled);
}

static bool committed_has_open(const struct committed *committed)
{
    return !list_is_empty(&committed->open) ||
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

static void committed_done(struct controller_change *change)
{
    struct committed *committed =
        container_of(change, struct committed, change);
    struct coordinator *coordinator = committed->coordinator;
    struct list settled;
    struct list *node;

    list_init(&settled);
    committed_settle(committed, &settled);
    controller_change_end(change);
    gather_answered(&committed->gather, committed->proposed_count,
                    committed->open_count, env_now_ms(coordinator->env));
    committed_landed(committed);
    while ((node = list_pop(&settled)) != NULL) {
        struct coordinator_ask *ask =
            container_of(node, struct coordinator_ask, node);

        coordinator_ask_answer(ask, ask->err);
    }
    coordinator_change_done(coordinator);
}

static void committed_steps_done(struct controller_change *change)
{
    struct committed *committed =
        container_of(change, struct committed, steps.change);
    struct coordinator *coordinator = committed->coordinator;

    if (change->err != ERR_NONE && change->err != ERR_FULL) {
        trace_gated(&coordinator->failures, env_now_ms(coordinator->env),
                    COORDINATOR_LINES_A_SECOND,
                    "could not store a change of transactions: %s",
                    change->why.text);
    }
    step_queue_settle(&committed->steps);
    committed_landed(committed);
    coordinator_change_done(coordinator);
}

static void committed_deltas_done(struct controller_change *change)
{
    struct committed *committed =
        container_of(change, struct committed, deltas.change);
    struct coordinator *coordinator = committed->coordinator;

    if (change->err != ERR_NONE && change->err != ERR_FULL) {
        trace_gated(&coordinator->failures, env_now_ms(coordinator->env),
                    COORDINATOR_LINES_A_SECOND,
                    "could not store a change of consumer groups: %s",
                    change->why.text);
    }
    delta_queue_settle(&committed->deltas);
    committed_landed(committed);
    coordinator_change_done(coordinator);
}

/* Notes who has reset a group by the next commit of the command. */
static void committed_add_reset(struct committed *committed,
                                const struct committed_commit *commit)
{
    struct command_commit_offsets *command =
        &committed->change.command.commit_offsets;
    struct command_commit_offsets_reset *reset;

    if (command->resets == NULL) {
        command->resets =
            arena_array(&committed->change.arena, committed->proposed_count,
                        sizeof(*command->resets));
    }
    reset = &command->resets[command->resets_count++];
    reset->commit = command->commits_count;
    AUTHOR_COPY(&reset->by, &commit->by);
}

/* Of the open batch, as many as fit into one command. Stops at a commit that
 * must follow the pending offsets of a step. */
static void committed_gather(struct committed *committed)
{
    size_t bytes = 0;
    uint32_t count = 0;
    struct map steps = {0};

    if (committed->open_count > 0) {
        step_queue_index(&committed->steps, &steps);
    }
    list_each_safe(node, &committed->open)
    {
        struct committed_commit *commit = committed_commit_of(node);
        const struct queued_step *step = map_find(&steps, commit->ask.group_id);

        bytes += commit->bytes;
        if ((count > 0 && bytes > COMMITTED_BATCH_BYTES) ||
            (step != NULL && step->arrival < commit->arrival)) {
            break;
        }
        list_remove(node);
        list_push(&committed->proposed, node);
        count++;
    }
    map_fini(&steps);
    committed->open_count -= count;
    committed->proposed_count = count;
}

static void committed_make_command(struct committed *committed)
{
    struct controller_change *change = &committed->change;
    struct command_commit_offsets *command;

    *change = (struct controller_change){.done = committed_done};
    change->command.type = COMMAND_COMMIT_OFFSETS;
    command = &change->command.commit_offsets;
    command->commits = arena_array(&change->arena, committed->proposed_count,
                                   sizeof(*command->commits));
    list_each(node, &committed->proposed)
    {
        const struct committed_commit *commit = committed_commit_of(node);

        if (commit->is_reset) {
            committed_add_reset(committed, commit);
        }
        command->commits[command->commits_count++] = commit->command;
    }
}

static void committed_propose(struct committed *committed)
{
    bool has_commits;
    bool has_steps;
    bool has_deltas;
    uint64_t staying; /* the arrival of the first commit that stays */

    committed_gather(committed);
    staying = list_is_empty(&committed->open)
                  ? UINT64_MAX
                  : committed_commit_of(committed->open.next)->arrival;
    has_commits = committed->proposed_count > 0;
    has_steps =
        step_queue_gather(&committed->steps, COMMITTED_BATCH_BYTES, staying);
    delta_queue_take(
        &committed->deltas, committed_state(committed->coordinator),
        env_wall_ms(committed->coordinator->env), committed->arrivals);
    has_deltas =
        delta_queue_gather(&committed->deltas, COMMITTED_BATCH_BYTES, staying);
    committed->in_flight =
        (uint32_t)has_commits + (uint32_t)has_steps + (uint32_t)has_deltas;
    if (has_commits) {
        committed_make_command(committed);
        coordinator_change(committed->coordinator, &committed->change);
    }
    if (has_steps) {
        committed->steps.change.done = committed_steps_done;
        coordinator_change(committed->coordinator, &committed->steps.change);
    }
    if (has_deltas) {
        committed->deltas.change.done = committed_deltas_done;
        coordinator_change(committed->coordinator, &committed->deltas.change);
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
        gather_waits(&committed->gather, committed->open_count,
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
    delta_queue_drop_closed(&committed->deltas);
    committed_send_batch(committed);
    coordinator_change_done(committed->coordinator);
}

static void committed_fire(struct env_timer *timer)
{
    struct committed *committed =
        container_of(timer, struct committed, patience);

    gather_gave_up(&committed->gather, committed->open_count);
    committed_turn(&committed->soon);
}

void committed_init(struct committed *committed,
                    struct coordinator *coordinator)
{
    committed->coordinator = coordinator;
    committed->soon.run = committed_turn;
    committed->patience.fire = committed_fire;
    list_init(&committed->open);
    list_init(&committed->proposed);
    list_init(&committed->steps.open);
    list_init(&committed->steps.proposed);
    list_init(&committed->deltas.open);
    list_init(&committed->deltas.proposed);
    list_init(&committed->held);
}

void committed_refuse_open(struct committed *committed, enum err err)
{
    struct list *node;

    env_timer_stop(committed->coordinator->env, &committed->patience);
    committed->open_count = 0;
    while ((node = list_pop(&committed->open)) != NULL) {
        coordinator_ask_answer(&committed_commit_of(node)->ask, err);
    }
    step_queue_refuse_open(&committed->steps, err);
}

static bool committed_names(const struct list *commits, struct str group_id)
{
    list_each(node, commits)
    {
        if (str_eq(container_of(node, struct coordinator_ask, node)->group_id,
                   group_id)) {
            return true;
        }
    }
    return false;
}

bool committed_awaits(const struct committed *committed, struct str group_id)
{
    return committed_names(&committed->open, group_id) ||
           committed_names(&committed->proposed, group_id) ||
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
                    "cannot commit",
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
    hosted = map_find(&coordinator->groups, commit->ask.group_id);
    if (hosted == NULL) {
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
    const struct coordinator *coordinator, const struct committed_topic *named,
    const struct topic *topic, const struct committed_partition *partition)
{
    if (named->denied != ERR_NONE) {
        return named->denied;
    }
    if (topic == NULL) {
        return named->by_id ? ERR_UNKNOWN_TOPIC_ID
                            : ERR_UNKNOWN_TOPIC_OR_PARTITION;
    }
    if (partition->index < 0 ||
        partition->index >=
            topics_resolve(&committed_state(coordinator)->topics, topic)
                ->partitions_count) {
        return ERR_UNKNOWN_TOPIC_OR_PARTITION;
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
            committed_check_partition(coordinator, named, topic, partition);
        if (partition->err != ERR_NONE) {
            continue;
        }
        out->partitions[out->partitions_count++] =
            (struct command_commit_offsets_partition){
                .index = partition->index,
                .offset = partition->offset,
                .leader_epoch = partition->leader_epoch,
                .metadata = str_is_null(partition->metadata)
                                ? STR_LIT("")
                                : partition->metadata};
        commit->places[commit->places_count++] = partition;
        commit->bytes += PARTITION_BYTES + partition->metadata.len;
    }
    if (out->partitions_count > 0) {
        out->topic_id = topic->id;
        commit->command.topics_count++;
        commit->bytes += TOPIC_BYTES;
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
        .expire_at_ms = committed_expire_at(now_ms, commit->retention_ms),
        .topics = arena_array(commit->ask.arena, (size_t)commit->topics_count,
                              sizeof(*command->topics))};
    commit->places =
        arena_array(commit->ask.arena, partitions, sizeof(*commit->places));
    commit->places_count = 0;
    commit->bytes = COMMIT_BYTES + commit->ask.group_id.len;
    for (int32_t i = 0; i < commit->topics_count; i++) {
        committed_add_topic(commit, &commit->topics[i]);
    }
}

/* Tells a reset from the commit of a reader. */
static void committed_tell_reset(struct committed_commit *commit)
{
    const struct author *by = &commit->by;

    commit->is_reset = commit->in.generation < 0 &&
                       commit->in.member_id.len == 0 &&
                       reset_is_one(committed_state(commit->ask.coordinator),
                                    by->client_id, &commit->command);
    if (commit->is_reset) {
        commit->bytes += RESET_BYTES + by->principal.len + by->client_id.len +
                         by->address.len;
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
    }
    if (err != ERR_NONE || commit->places_count == 0) {
        coordinator_ask_answer(ask, err);
        return;
    }
    list_push(&committed->open, &ask->node);
    commit->arrival = committed->arrivals++;
    committed->open_count++;
    if (committed->in_flight == 0) {
        env_soon(ask->coordinator->env, &committed->soon);
    }
}

void committed_add_step(struct coordinator *coordinator,
                        struct queued_step *step)
{
    struct committed *committed = &coordinator->committed;

    step->arrival = committed->arrivals++;
    list_push(&committed->steps.open, &step->node);
    if (committed->in_flight == 0) {
        env_soon(coordinator->env, &committed->soon);
    }
}

void committed_add_delta(struct coordinator *coordinator,
                         struct queued_delta *delta)
{
    struct committed *committed = &coordinator->committed;

    list_push(&committed->deltas.open, &delta->node);
    if (committed->in_flight == 0) {
        env_soon(coordinator->env, &committed->soon);
    }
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
        list_init(&commit->ask.node);
        list_push(&commit->ask.coordinator->committed.held, &commit->ask.node);
    }
    return err;
}

void committed_release(struct committed_commit *commit)
{
    list_remove(&commit->ask.node);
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
    out->leader_epoch = there ? offset->leader_epoch : -1;
    out->metadata = there ? arena_str(fetch->ask.arena, offset_metadata(offset))
                          : STR_LIT("");
    return there;
}

/* The topics that were asked for. */
static void committed_fetch_named(struct committed_fetch *fetch,
                                  struct committed_group *group)
{
    const struct state *state = committed_state(fetch->ask.coordinator);

    for (int32_t i = 0; i < group->topics_count; i++) {
        struct committed_topic *named = &group->topics[i];
        const struct topic *topic = named->denied != ERR_NONE
                                        ? NULL
                                        : committed_find_topic(state, named);

        for (int32_t j = 0; j < named->partitions_count; j++) {
            struct committed_partition *out = &named->partitions[j];
            const struct offset *offset =
                topic == NULL ? NULL
                              : offsets_find(&state->offsets, group->group_id,
                                             topic->id, out->index);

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

    fetch->now_ms = env_wall_ms(ask->coordinator->env);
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
