/* isr.c - asks the controller for other in-sync replicas, and reviews the
 * followers that stay outside.
 *
 * A loop has one command in flight, for all its partitions that want a change.
 * The answer does not matter: a leader learns of success from the partition's
 * next state, and asks again if none comes. */
#include "cluster/replica/copy.h"

#include "metadata/model/election_core.h"

/* Applying a command copies its topics on every node. So when thousands of
 * followers return one by one, their changes are gathered for this time. */
enum { ISR_GATHER_MS = 200 };

/* NULL: the image lacks it. */
static const struct topic_partition *
isr_find_partition(const struct image *image, struct str name, int32_t index)
{
    const struct topic *topic =
        str_is_null(name) ? NULL : image_find_topic(image, name);

    return topic != NULL && index < topic->partitions_count
               ? &topic->partitions[index]
               : NULL;
}

/* A journal goes by its lane. The image may lag behind the replica, but the
 * next tick asks again. */
static bool isr_spares(const struct image *image, const struct replica *replica,
                       int32_t node)
{
    struct str name = topic_name_of_owner(str_of(replica->topic_name));
    const struct topic_partition *lane;
    char room[TOPIC_NAME_BYTES_MAX];

    if (!brokers_has_stepped_back(image->brokers, node)) {
        return false; /* saves the lookups */
    }
    lane = isr_find_partition(image, name, replica->partition);
    return lane != NULL &&
           election_spares(image->brokers, lane,
                           isr_find_partition(image,
                                              topic_name_of_lanes(name, room),
                                              replica->partition),
                           node);
}

void isr_check_brokers(struct copy *copy)
{
    const struct image *image = controller_image(copy->copies->controller);
    struct replica_core *core = &copy->replica->core;

    isr_core_check_brokers(core, image->brokers);
    for (int32_t i = 0; i < core->followers_count; i++) {
        struct replica_follower *follower = &core->followers[i];

        follower->is_spared =
            brokers_has_stepped_back(image->brokers, follower->node) &&
            isr_spares(image, copy->replica, follower->node);
    }
}

static void isr_warn_if_left_out(struct copy *copy, int32_t node,
                                 const struct command_alter_isr_partition *ask)
{
    char name[COPY_NAME_BYTES];

    for (int32_t i = 0; i < ask->isr_count; i++) {
        if (ask->isr[i].broker_id == node) {
            return;
        }
    }
    trace_gated(&copy->copies->warnings, env_now_ms(copy->copies->env), 2,
                "partition \"%s\": taking broker %d out of the in-sync "
                "replicas: %s",
                copy_name(copy, name), node,
                node == copy->replica->core.node
                    ? "its disk is slow, full or damaged"
                    : "it has fallen behind; see its log and `tidemark cluster "
                      "status`");
}

static void isr_warn_of_conflict(struct copy *copy,
                                 const struct command_alter_isr_partition *ask)
{
    char name[COPY_NAME_BYTES];

    if (ask->conflict == CONFLICT_SHORTER) {
        trace_gated(&copy->copies->warnings, env_now_ms(copy->copies->env), 2,
                    "partition \"%s\": after a crash, broker %d has offsets "
                    "%lld to %lld and this leader has not; it hands over",
                    copy_name(copy, name), ask->follower_id,
                    (long long)ask->from, (long long)ask->to - 1);
        return;
    }
    trace_gated(&copy->copies->warnings, env_now_ms(copy->copies->env), 2,
                "partition \"%s\": this leader lacks offsets %lld to %lld, "
                "which broker %d has committed; %s",
                copy_name(copy, name), (long long)ask->from,
                (long long)ask->to - 1, ask->follower_id,
                ask->conflict == CONFLICT_STALE
                    ? "it gives up the leadership, and fetches them"
                    : "both keep their records: see `tidemark cluster status`");
}

/* False: the leader wants no change any more. */
static bool isr_describe(struct copy *copy, struct arena *arena,
                         struct command_alter_isr_partition *ask)
{
    struct replica_core *core = &copy->replica->core;
    struct replica_ends ends = replica_ends(copy->replica);

    if (!isr_core_propose(core, &ends, arena, ask)) {
        return false;
    }
    ask->topic_id = copy->replica->topic_id;
    ask->index = copy->replica->partition;
    replication_watch(copy->copies, copy);
    if (ask->conflict != CONFLICT_NONE) {
        isr_warn_of_conflict(copy, ask);
        return true;
    }
    isr_warn_if_left_out(copy, core->node, ask);
    for (int32_t i = 0; i < core->followers_count; i++) {
        if (core->followers[i].is_in_sync) {
            isr_warn_if_left_out(copy, core->followers[i].node, ask);
        }
    }
    return true;
}

static void isr_resume(struct env_timer *timer)
{
    struct copies *copies = container_of(timer, struct copies, change_pause);

    copies->is_gathering = false;
    replication_send_soon(copies);
}

static void isr_changed(struct controller_change *change)
{
    struct copies *copies = container_of(change, struct copies, change);
    bool was_full =
        change->command.alter_isr.partitions_count == COPY_ITEMS_MAX;

    controller_change_end(change);
    copies->is_changing = false;
    if (copies->is_stopping) {
        replication_end_stop_maybe(copies);
        return;
    }
    copies->is_gathering = true;
    copies->change_pause.fire = isr_resume;
    env_timer_set(copies->env, &copies->change_pause,
                  was_full ? 0 : ISR_GATHER_MS);
}

void isr_send(struct copies *copies)
{
    struct controller_change *change = &copies->change;
    struct command_alter_isr *alter = &change->command.alter_isr;
    struct list *node;

    if (copies->is_changing || copies->is_gathering ||
        list_is_empty(&copies->asking)) {
        return;
    }
    *change = (struct controller_change){.controller = copies->controller,
                                         .done = isr_changed,
                                         .command.type = COMMAND_ALTER_ISR};
    *alter = (struct command_alter_isr){
        .broker_id = controller_node_id(copies->controller),
        .broker_epoch = controller_broker_epoch(copies->controller),
        .partitions = arena_array(&change->arena, COPY_ITEMS_MAX,
                                  sizeof(*alter->partitions))};
    while (alter->partitions_count < COPY_ITEMS_MAX &&
           (node = list_pop(&copies->asking)) != NULL) {
        if (isr_describe(container_of(node, struct copy, asking),
                         &change->arena,
                         &alter->partitions[alter->partitions_count])) {
            alter->partitions_count++;
        }
    }
    if (alter->partitions_count == 0) {
        arena_reset(&change->arena);
        return;
    }
    copies->is_changing = true;
    controller_change(change);
}

/* ---- Followers that stay outside the ISR ----
 *
 * An idle partition has no traffic that would reveal a broken session. So its
 * leader logs why a live follower does not join, and renews the session. The
 * timer runs only while an ISR is incomplete. */

enum { REVIEW_LAGS = 2 }; /* between two reviews, in multiples of lag_ms */

static const char *const review_reasons[] = {
    [STALL_NO_SESSION] = "it does not fetch the partition; see its log",
    [STALL_OTHER_EPOCH] = "it fetches under a registration that is not the "
                          "current one; check that its node.id is unique",
    [STALL_NO_PROGRESS] = "it reports no progress; check its disk",
    [STALL_NOT_ADMITTED] = "it has caught up, but the controller has not "
                           "admitted it",
};

static void review_schedule(struct copies *copies)
{
    env_timer_set(copies->env, &copies->review,
                  REVIEW_LAGS * copies->replication->options.replica_lag_ms);
}

void isr_review_watch(struct copy *copy)
{
    const struct replica_core *core = &copy->replica->core;
    struct copies *copies = copy->copies;

    if (core->isr_count > core->followers_count) {
        list_remove(&copy->short_of_isr);
    } else if (list_is_empty(&copy->short_of_isr)) {
        if (list_is_empty(&copies->short_of_isr)) {
            review_schedule(copies);
        }
        list_push(&copies->short_of_isr, &copy->short_of_isr);
    }
}

/* The pause between two lines about one follower doubles. */
static void review_log(struct copy *copy,
                       const struct replica_follower *follower,
                       enum isr_stall stall)
{
    uint32_t reviews = follower->stalled_reviews;
    char name[COPY_NAME_BYTES];

    if ((reviews & (reviews - 1)) == 0) {
        trace_gated(&copy->copies->warnings, env_now_ms(copy->copies->env), 2,
                    "partition \"%s\": broker %d stays outside the in-sync "
                    "replicas and gets a new session: %s",
                    copy_name(copy, name), follower->node,
                    review_reasons[stall]);
    }
}

static void review_copy(struct copy *copy, const struct brokers *brokers)
{
    struct replica_core *core = &copy->replica->core;
    struct replica_ends ends = replica_ends(copy->replica);
    bool has_stall = false;
    char name[COPY_NAME_BYTES];

    if (core->is_unconfirmed) {
        trace_gated(&copy->copies->warnings, env_now_ms(copy->copies->env), 2,
                    "partition \"%s\" takes no writes until it has compared "
                    "its log with a replica that was in sync before the crash: "
                    "see `tidemark cluster status`",
                    copy_name(copy, name));
        return;
    }
    for (int32_t i = 0; i < core->followers_count; i++) {
        struct replica_follower *follower = &core->followers[i];
        enum isr_stall stall = isr_core_review(
            follower, &ends, brokers_is_live(brokers, follower->node));

        if (stall != STALL_NONE) {
            review_log(copy, follower, stall);
            feeds_renew(copy, follower->node);
            has_stall = true;
        }
    }
    if (has_stall) {
        replica_advance(copy->replica);
    }
}

void isr_review_run(struct env_timer *timer)
{
    struct copies *copies = container_of(timer, struct copies, review);
    const struct image *image = controller_image(copies->controller);

    list_each(node, &copies->short_of_isr)
    {
        review_copy(container_of(node, struct copy, short_of_isr),
                    image->brokers);
    }
    if (!list_is_empty(&copies->short_of_isr)) {
        review_schedule(copies);
    }
}
