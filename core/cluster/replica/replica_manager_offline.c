/* replica_manager_offline.c - finds leaders for partitions that nobody serves.
 *
 * A leader that cannot open its log resigns, if another replica is in sync.
 *
 * An *orphan* is a partition that no replica may lead. If all its copies are
 * empty, any of them can lead without harm. That is the case when the brokers
 * crash before they open a new topic. To find out, a list of the orphans goes
 * from each live broker to the one with the next higher id, and each counts its
 * empty copies. The last broker elects. If the last eligible replica was rolled
 * back, or lost only records that the others have too, the list finds the
 * newest of all copies in the same way. Other orphans wait for a replaced disk
 * or for an operator.
 *
 * A timer repeats both for as long as there is such a partition. */
#include "cluster/replica/replica_manager_private.h"

#include "base/trace.h"
#include "cluster/rpc/mesh.h"
#include "wire/control.h"

enum {
    RESCUE_FIRST_MS = 100,
    RESCUE_AGAIN_MS = 1000,
    RESCUE_PARTITIONS_MAX = 1000, /* in one command */
};

/* Of copies that end alike, the one with the highest trust leads. */
enum rescue_trust {
    RESCUE_LOST_DATA,
    RESCUE_DAMAGED,
    RESCUE_WHOLE,
    RESCUE_REPORTS_LOSS, /* empty, and knows that it had records */
};

/* A recovery leaves a move away from all former replicas behind. The records
 * are then on a lost disk, so empty copies prove nothing. */
static bool rescue_may_follow_recovery(const struct topic_partition *p)
{
    return p->awaited.kind == TOPIC_AWAITS_NOTHING &&
           p->adding_count + p->removing_count >= p->replicas_count;
}

static bool rescue_is_orphan(const struct local_topic *local, int32_t index)
{
    const struct topic_partition *p = &local->topic->partitions[index];

    return p->leader < 0 && p->elr_count == 0 && !local->topic->is_lanes &&
           !rescue_may_follow_recovery(p) &&
           p->awaited.kind != TOPIC_AWAITS_DISK;
}

static bool rescue_must_resign(const struct local_topic *local, int32_t index)
{
    const struct topic_partition *p = &local->topic->partitions[index];

    return (local->states[index] == LOCAL_PARTITION_FAILED ||
            local->states[index] == LOCAL_PARTITION_RETRY) &&
           p->leader == local->manager->node_id && p->isr_count > 1;
}

static void rescue_changed(struct controller_change *change)
{
    controller_change_end(change);
    change->done = NULL;
}

/* Takes over the arena. Drops the command if the last one is still open. */
static void rescue_propose(struct replica_manager *manager,
                           const struct command *command, struct arena *arena)
{
    if (manager->rescue_change.done != NULL) {
        return;
    }
    manager->rescue_change =
        (struct controller_change){.controller = manager->controller,
                                   .command = *command,
                                   .arena = *arena,
                                   .done = rescue_changed};
    *arena = (struct arena){0};
    controller_change(&manager->rescue_change);
}

static struct command_alter_isr_partition
rescue_resignation(const struct topic *topic, int32_t index,
                   struct arena *arena)
{
    const struct topic_partition *p = &topic->partitions[index];
    struct command_alter_isr_partition ask = {
        .topic_id = topic->id,
        .index = index,
        .leader_epoch = p->leader_epoch,
        .partition_epoch = p->partition_epoch,
        .isr = arena_array(arena, (size_t)p->isr_count, sizeof(*ask.isr))};

    for (int32_t i = 0; i < p->isr_count; i++) {
        if (p->isr[i] != p->leader) {
            ask.isr[ask.isr_count].broker_id = p->isr[i];
            ask.isr[ask.isr_count++].broker_epoch = -1;
        }
    }
    return ask;
}

/* Gives whether there was a partition to resign from. */
static bool rescue_resign(struct replica_manager *manager)
{
    struct command command = {.type = COMMAND_ALTER_ISR};
    struct command_alter_isr *c = &command.alter_isr;
    struct arena arena = {0};
    struct str name;
    void *found;

    *c = (struct command_alter_isr){
        .broker_id = manager->node_id,
        .broker_epoch = controller_broker_epoch(manager->controller),
        .partitions =
            arena_array(&arena, RESCUE_PARTITIONS_MAX, sizeof(*c->partitions))};
    for (size_t at = 0; map_next(&manager->topics, &at, &name, &found);) {
        const struct local_topic *local = found;

        for (int32_t i = 0; i < local->topic->partitions_count; i++) {
            if (c->partitions_count < RESCUE_PARTITIONS_MAX &&
                rescue_must_resign(local, i)) {
                c->partitions[c->partitions_count++] =
                    rescue_resignation(local->topic, i, &arena);
            }
        }
    }
    if (c->partitions_count > 0) {
        rescue_propose(manager, &command, &arena);
    }
    arena_reset(&arena);
    return c->partitions_count > 0;
}

/* The live broker with the lowest id above `after`; -1: none. */
static int32_t rescue_next_broker(const struct replica_manager *manager,
                                  int32_t after)
{
    const struct brokers *brokers =
        controller_state(manager->controller)->brokers;
    int32_t next = -1;

    for (int32_t i = 0; i < brokers->count; i++) {
        const struct broker *broker = &brokers->items[i];

        if (broker->state == BROKER_LIVE && broker->id > after &&
            (next < 0 || broker->id < next)) {
            next = broker->id;
        }
    }
    return next;
}

/* NULL: this node does not have the log open. */
static struct log *rescue_find_log(const struct replica_manager *manager,
                                   const struct topic *topic, int32_t index)
{
    const struct local_topic *local = map_find(&manager->topics, topic->name);

    return local != NULL && local->topic == topic &&
                   index < topic->partitions_count &&
                   replica_manager_is_assigned(manager, topic, index) &&
                   local->replicas[index] != NULL
               ? replica_log(local->replicas[index])
               : NULL;
}

/* Whether this node has the log open, and it has never had a record. */
static bool rescue_is_empty(const struct replica_manager *manager,
                            const struct topic *topic, int32_t index)
{
    struct log *log = rescue_find_log(manager, topic, index);

    return log != NULL && log_end_offset(log) == 0;
}

/* Whether a's best copy is better than b's. */
static bool rescue_is_better(const struct control_orphans_partition *a,
                             const struct control_orphans_partition *b)
{
    if (a->best_epoch != b->best_epoch) {
        return a->best_epoch > b->best_epoch;
    }
    if (a->best_end != b->best_end) {
        return a->best_end > b->best_end;
    }
    if (a->best_journal_epoch != b->best_journal_epoch) {
        return a->best_journal_epoch > b->best_journal_epoch;
    }
    if (a->best_journal_end != b->best_journal_end) {
        return a->best_journal_end > b->best_journal_end;
    }
    return a->best_trust > b->best_trust;
}

/* Compares the copy on this node with the best one so far.
 * lanes: the topic of its journal; NULL: it has none. */
static void rescue_compare(const struct replica_manager *manager,
                           const struct topic *topic, const struct topic *lanes,
                           struct control_orphans_partition *orphan)
{
    struct log *log = rescue_find_log(manager, topic, orphan->index);
    struct log *journal =
        lanes != NULL ? rescue_find_log(manager, lanes, orphan->index) : NULL;
    struct control_orphans_partition own = *orphan;

    if (log == NULL || (lanes != NULL && journal == NULL)) {
        return;
    }
    own.best_broker = manager->node_id;
    own.best_end = log_end_offset(log);
    own.best_epoch = log_epoch_of(log, own.best_end - 1);
    own.best_trust = RESCUE_WHOLE;
    if (journal != NULL) {
        own.best_journal_end = log_end_offset(journal);
        own.best_journal_epoch =
            log_epoch_of(journal, own.best_journal_end - 1);
    }
    if (own.best_end == 0 &&
        replica_manager_was_emptied(manager, topic->id, own.index)) {
        own.best_trust = RESCUE_REPORTS_LOSS;
    } else if (topic->partitions[own.index].awaited.broker_id ==
               manager->node_id) {
        own.best_trust = RESCUE_LOST_DATA;
    } else if (log_is_damaged(log) ||
               (journal != NULL && log_is_damaged(journal))) {
        own.best_trust = RESCUE_DAMAGED;
    }
    if (orphan->seen_copies == 0 || rescue_is_better(&own, orphan)) {
        *orphan = own;
    }
    orphan->seen_copies++;
}

/* Counts the copy on this node. Gives the broker to elect, or -1. */
static int32_t rescue_count(const struct replica_manager *manager,
                            struct control_orphans_partition *orphan)
{
    const struct topics *topics =
        &controller_state(manager->controller)->topics;
    const struct topic *topic = topics_find_id(topics, orphan->topic_id);
    const struct topic_partition *p;
    const struct topic *lanes;

    if (topic == NULL || orphan->index < 0 ||
        orphan->index >= topic->partitions_count) {
        return -1;
    }
    p = &topic->partitions[orphan->index];
    if (p->partition_epoch != orphan->partition_epoch) {
        return -1;
    }
    lanes = topics_find_lanes(topics, topic);
    if (p->awaited.kind == TOPIC_AWAITS_COPIES) {
        rescue_compare(manager, topic, lanes, orphan);
        if (orphan->seen_copies != p->replicas_count) {
            return -1;
        }
        if (p->awaited.disk_id < 0) {
            return orphan->best_broker;
        }
        trace(TRACE_WARN,
              "%s-%d had its last eligible replica in an old data folder: "
              "broker %d leads with the newest copy. Any records from offset "
              "%lld on are missing",
              topic->name.ptr, orphan->index, orphan->best_broker,
              (long long)orphan->best_end);
        return orphan->best_broker;
    }
    if (orphan->empty_copies < p->replicas_count &&
        rescue_is_empty(manager, topic, orphan->index) &&
        (lanes == NULL || rescue_is_empty(manager, lanes, orphan->index))) {
        orphan->empty_copies++;
        if (replica_manager_was_emptied(manager, topic->id, orphan->index)) {
            rescue_compare(manager, topic, lanes, orphan);
        }
    }
    if (orphan->empty_copies < p->replicas_count) {
        return -1;
    }
    return orphan->seen_copies > 0 ? orphan->best_broker : p->replicas[0];
}

/* Counts this node's copies. Then passes the list on, or elects. */
static void rescue_relay(struct replica_manager *manager,
                         struct control_orphans *orphans)
{
    int32_t next = rescue_next_broker(manager, manager->node_id);
    struct command command = {.type = COMMAND_ELECT_LEADERS};
    struct command_elect_leaders *c = &command.elect_leaders;
    struct arena arena = {0};
    struct writer writer;

    *c = (struct command_elect_leaders){
        .at_ms = env_wall_ms(manager->env),
        .partitions =
            arena_array(&arena, RESCUE_PARTITIONS_MAX, sizeof(*c->partitions))};
    for (int32_t i = 0; i < orphans->partitions_count; i++) {
        struct control_orphans_partition *orphan = &orphans->partitions[i];
        int32_t leader = rescue_count(manager, orphan);

        if (leader >= 0 && c->partitions_count < RESCUE_PARTITIONS_MAX) {
            c->partitions[c->partitions_count++] =
                (struct command_elect_leaders_partition){
                    .topic_id = orphan->topic_id,
                    .index = orphan->index,
                    .broker_id = leader,
                    .is_unclean = true,
                    .has_end = true,
                    .end = orphan->seen_copies > 0 ? orphan->best_end : 0,
                    .last_epoch = orphan->best_epoch};
        }
    }
    if (next >= 0) {
        writer_init(&writer, &arena, 256);
        control_orphans_encode(&writer, 0, orphans);
        mesh_send(controller_mesh(manager->controller), next, MESH_CONTROL,
                  CONTROLLER_ORPHANS, writer_output(&writer));
    } else if (c->partitions_count > 0) {
        trace(TRACE_WARN,
              "electing leaders for offline partitions whose replicas are all "
              "empty, or were all compared (%d)",
              (int)c->partitions_count);
        rescue_propose(manager, &command, &arena);
    }
    arena_reset(&arena);
}

void replica_manager_hear_orphans(struct controller_replicas *calls,
                                  struct str body)
{
    struct replica_manager *manager = replica_manager_of(calls);
    struct control_orphans orphans;
    struct arena arena = {0};
    struct reader reader;

    reader_init(&reader, body.ptr, body.len);
    control_orphans_decode(&reader, &arena, 0, &orphans);
    if (reader_finish(&reader) == ERR_NONE && manager->is_started &&
        !manager->is_closing) {
        rescue_relay(manager, &orphans);
    }
    arena_reset(&arena);
}

/* Gives the number of orphans. into: NULL only counts them. */
static int32_t rescue_list_orphans(const struct replica_manager *manager,
                                   struct control_orphans_partition *into)
{
    int32_t count = 0;
    struct str name;
    void *found;

    for (size_t at = 0; map_next(&manager->topics, &at, &name, &found);) {
        const struct local_topic *local = found;
        const struct topic *topic = local->topic;

        for (int32_t i = 0; i < topic->partitions_count; i++) {
            if (!rescue_is_orphan(local, i)) {
                continue;
            }
            if (into != NULL) {
                into[count] = (struct control_orphans_partition){
                    .topic_id = topic->id,
                    .index = i,
                    .partition_epoch = topic->partitions[i].partition_epoch};
            }
            count++;
        }
    }
    return count;
}

static void rescue_tick(struct env_timer *timer)
{
    struct replica_manager *manager =
        container_of(timer, struct replica_manager, rescue);
    int32_t count = rescue_list_orphans(manager, NULL);

    if (count > 0 && rescue_next_broker(manager, -1) == manager->node_id) {
        struct arena arena = {0};
        struct control_orphans orphans = {
            .partitions = arena_array(&arena, (size_t)count,
                                      sizeof(*orphans.partitions))};

        orphans.partitions_count =
            rescue_list_orphans(manager, orphans.partitions);
        rescue_relay(manager, &orphans);
        arena_reset(&arena);
    }
    manager->is_rescue_set = rescue_resign(manager) || count > 0;
    if (manager->is_rescue_set && !manager->is_closing) {
        env_timer_set(manager->env, timer, RESCUE_AGAIN_MS);
    }
}

void replica_manager_check_offline(struct local_topic *local)
{
    struct replica_manager *manager = local->manager;

    for (int32_t i = 0;
         !manager->is_rescue_set && i < local->topic->partitions_count; i++) {
        if (rescue_is_orphan(local, i) || rescue_must_resign(local, i)) {
            manager->is_rescue_set = true;
            manager->rescue.fire = rescue_tick;
            env_timer_set(manager->env, &manager->rescue, RESCUE_FIRST_MS);
        }
    }
}
