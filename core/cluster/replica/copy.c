/* copy.c - passes a replica's events on to feeders, fetcher and ISR. */
#include "cluster/replica/copy.h"

#include "base/mem.h"

#include <stdio.h>

struct copy_key {
    struct uuid topic_id;
    int32_t partition;
};

struct copy *copy_find(struct copies *copies, struct uuid topic_id,
                       int32_t partition)
{
    struct copy_key key = {topic_id, partition};

    return map_find(&copies->by_partition, str_sub(&key, sizeof(key)));
}

static struct copy *copy_new(struct replica *replica)
{
    struct copy_key key = {replica->topic_id, replica->partition};
    struct copy *copy = MEM_NEW(struct copy);

    copy->replica = replica;
    copy->copies = &replica->replication->loops[loop_index(replica->loop)];
    list_init(&copy->feeds);
    list_init(&copy->watched);
    list_init(&copy->asking);
    list_init(&copy->raising);
    list_init(&copy->short_of_isr);
    list_init(&copy->member);
    list_init(&copy->due);
    (void)map_put(&copy->copies->by_partition, str_sub(&key, sizeof(key)),
                  copy);
    return copy;
}

static void copy_disconnect(struct copy *copy)
{
    feeds_end(copy);
    fetcher_leave(copy);
    list_remove(&copy->watched);
    list_remove(&copy->asking);
    list_remove(&copy->raising);
    list_remove(&copy->short_of_isr);
}

void copy_close(struct copy *copy)
{
    struct copy_key key = {copy->replica->topic_id, copy->replica->partition};

    copy_disconnect(copy);
    (void)map_remove(&copy->copies->by_partition, str_sub(&key, sizeof(key)));
}

void copy_assign(struct replica *replica,
                 const struct topic_partition *partition, bool is_new)
{
    if (replica->copy == NULL) {
        if (replica->replication == NULL || partition == NULL ||
            (partition->replicas_count < 2 && !partition->start.is_shared)) {
            return;
        }
        replica->copy = copy_new(replica);
        replica->core.lag_ms = replica->replication->options.replica_lag_ms;
    }
    if (is_new) {
        copy_disconnect(replica->copy);
    }
    if (replica->core.role == REPLICA_LEADER) {
        isr_check_brokers(replica->copy);
        isr_review_watch(replica->copy);
    } else if (is_new && replica->core.role == REPLICA_FOLLOWER) {
        fetcher_join(replica->copy);
        follower_refetch(replica->copy, partition);
    }
}

void copy_changed(struct copy *copy, const struct replica_ends *ends)
{
    const struct replica_core *core = &copy->replica->core;

    if (core->role == REPLICA_LEADER) {
        feeds_offer(copy, ends, false);
        replication_watch(copy->copies, copy);
        if (list_is_empty(&copy->asking) && isr_core_wants_change(core, ends)) {
            list_push(&copy->copies->asking, &copy->asking);
            replication_send_soon(copy->copies);
        }
    } else if (core->session.number != 0) {
        fetcher_queue(copy);
    }
    replica_follow_start(copy->replica, ends);
    start_offset_review(copy, ends);
}

static void copy_note_load(struct copy *copy)
{
    const struct load_core *load = &copy->copies->load;
    struct replica_core *core = &copy->replica->core;

    core->has_backlog = load->has_backlog;
    for (int32_t i = 0; i < core->followers_count; i++) {
        struct replica_follower *follower = &core->followers[i];

        follower->is_overloaded =
            load->grace_ms > 0 &&
            feeders_see_progress(copy->copies, follower->node);
        follower->is_silent = follower->is_in_sync &&
                              follower->goal.offset > 0 &&
                              feeders_note_wait(copy->copies, follower->node);
    }
}

void copy_tick(struct copy *copy)
{
    struct replica *replica = copy->replica;
    struct replica_ends ends = replica_ends(replica);
    bool is_busy;

    copy_note_load(copy);
    is_busy = isr_core_tick(&replica->core, COPY_TICK_MS);
    feeds_offer(copy, &ends, true);
    if (is_busy || !list_is_empty(&replica->trimmed)) {
        isr_check_brokers(copy);
        replica_advance(replica); /* asks for the next tick */
    }
}

const struct topic *copy_topic(const struct copy *copy)
{
    return image_find_topic_id(controller_image(copy->copies->controller),
                               copy->replica->topic_id);
}

bool copy_repairs_in_place(const struct copy *copy)
{
    return controller_image(copy->copies->controller)->feature_level >=
           STATE_SCHEMA_OF_FEATURES;
}

const char *copy_name(const struct copy *copy, char text[COPY_NAME_BYTES])
{
    (void)snprintf(text, COPY_NAME_BYTES, "%s-%d", copy->replica->topic_name,
                   copy->replica->partition);
    return text;
}

static const char *copy_reason(enum err err)
{
    if (err == ERR_FULL) {
        return "the disk is full on this broker; see \"tidemark cluster "
               "status\"";
    }
    if (err == ERR_LIMIT) {
        return "too many open files; raise ulimit -n";
    }
    if (err == ERR_DAMAGED || err == ERR_CORRUPT) {
        return "the leader's copy is damaged; see \"tidemark cluster status\"";
    }
    if (err == ERR_TOO_LARGE) {
        return "a batch is over 120 MiB; \"tidemark topic trim\" deletes it";
    }
    return "disk error";
}

void copy_warn(struct copy *copy, const char *action, int32_t node,
               enum err err)
{
    char name[COPY_NAME_BYTES];

    if (err != copy->told_err) {
        copy->told_err = err;
        trace_gated(&copy->copies->warnings, env_now_ms(copy->copies->env), 5,
                    "partition \"%s\": cannot %s broker %d, will retry: %s",
                    copy_name(copy, name), action, node, copy_reason(err));
    }
}
