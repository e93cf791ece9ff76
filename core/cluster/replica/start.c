/* start.c - proposes new start offsets, and deletes the records below them.
 *
 * A loop has one command in flight, for all partitions that it leads. The
 * answer does not matter: a leader proposes again until the metadata has its
 * offset. */
#include "cluster/replica/copy.h"

#include "base/mem.h"

/* Applying a command copies its topics on every node. So proposals are gathered
 * for this time, unless a client waits for one. */
enum { START_GATHER_MS = 1000 };

static void start_raised(struct replica_trim *trim)
{
    struct replica *replica = trim->replica;
    char name[COPY_NAME_BYTES];

    replica->copy->trim = NULL;
    replica->copy->has_failed_trim = trim->err != ERR_NONE;
    if (replica_is_open(replica)) {
        if (trim->err) {
            trace_gated(&replica->copy->copies->warnings,
                        env_now_ms(replica->env), 2,
                        "partition \"%s\": cannot delete old records, will "
                        "retry: %s",
                        copy_name(replica->copy, name), trim->why.text);
        }
        replica_continue_retention(replica, trim->err ? START_GATHER_MS : 0);
        replica_advance(replica);
    }
    mem_free(trim);
}

static void start_raise(struct copy *copy, int64_t from, int64_t to)
{
    const struct replica_core *core = &copy->replica->core;
    char name[COPY_NAME_BYTES];

    /* Below feature level 9, nothing else tells of a leader's wrong start. */
    if (!core->start.is_shared && core->role == REPLICA_FOLLOWER &&
        copy_topic(copy) != NULL) {
        trace(TRACE_INFO,
              "partition \"%s\": deleting offsets %lld to %lld, because broker "
              "%d has deleted them",
              copy_name(copy, name), (long long)from, (long long)to - 1,
              core->leader);
    }
    copy->trim = MEM_NEW(struct replica_trim);
    *copy->trim = (struct replica_trim){
        .replica = copy->replica, .offset = to, .done = start_raised};
    replica_trim_copy(copy->trim);
}

void start_review(struct copy *copy, const struct replica_ends *ends)
{
    const struct replica_core *core = &copy->replica->core;
    int64_t offset = start_core_wanted(core, ends);

    if (offset > ends->start && copy->trim == NULL && !copy->has_failed_trim) {
        start_raise(copy, ends->start, offset);
    }
    if (list_is_empty(&copy->raising) &&
        start_core_propose(core, ends, &offset)) {
        list_push(&copy->copies->raising, &copy->raising);
        replication_send_soon(copy->copies);
    }
}

void start_hurry(struct copies *copies)
{
    copies->raise_at_ms = 0;
    replication_send_soon(copies);
}

static void start_resume(struct env_timer *timer)
{
    replication_send_soon(container_of(timer, struct copies, raise_pause));
}

static void start_proposed(struct controller_change *change)
{
    struct copies *copies = container_of(change, struct copies, raise);

    if (!change->err && change->refusals_count == 0 &&
        change->command.raise_start.partitions_count == COPY_ITEMS_MAX) {
        copies->raise_at_ms = 0;
    }
    controller_change_end(change);
    copies->is_raising = false;
    if (copies->is_stopping) {
        replication_end_stop_maybe(copies);
    } else {
        replication_send_soon(copies);
    }
}

/* A partition stays in the list until it has nothing left to propose. */
static void start_gather(struct copies *copies,
                         struct command_raise_start *command)
{
    struct list proposed;
    struct list *node;

    list_init(&proposed);
    while (command->partitions_count < COPY_ITEMS_MAX &&
           (node = list_pop(&copies->raising)) != NULL) {
        const struct replica *replica =
            container_of(node, struct copy, raising)->replica;
        struct replica_ends ends = replica_ends(replica);
        int64_t offset;

        if (start_core_propose(&replica->core, &ends, &offset)) {
            command->partitions[command->partitions_count++] =
                (struct command_raise_start_partition){
                    .topic_id = replica->topic_id,
                    .index = replica->partition,
                    .leader_epoch = replica->core.leader_epoch,
                    .offset = offset};
            list_push(&proposed, node);
        }
    }
    list_move(&proposed, &copies->raising);
}

void start_send(struct copies *copies)
{
    struct controller_change *change = &copies->raise;
    struct command_raise_start *command = &change->command.raise_start;
    int64_t now_ms;

    if (copies->is_raising || list_is_empty(&copies->raising)) {
        return;
    }
    now_ms = env_now_ms(copies->env);
    if (now_ms < copies->raise_at_ms) {
        copies->raise_pause.fire = start_resume;
        env_timer_set(copies->env, &copies->raise_pause,
                      copies->raise_at_ms - now_ms);
        return;
    }
    *change = (struct controller_change){.controller = copies->controller,
                                         .done = start_proposed,
                                         .command.type = COMMAND_RAISE_START};
    *command = (struct command_raise_start){
        .partitions = arena_array(&change->arena, COPY_ITEMS_MAX,
                                  sizeof(*command->partitions))};
    start_gather(copies, command);
    if (command->partitions_count == 0) {
        arena_reset(&change->arena);
        return;
    }
    copies->is_raising = true;
    copies->raise_at_ms = now_ms + START_GATHER_MS;
    controller_change(change);
}
