/* hosted_queue.c - the shell of one queue: its stores, letters and timer. */
#include "server/queue/queues_private.h"

#include "base/mem.h"

enum {
    LETTERS_AT_ONCE = 500,
    LETTERS_PAUSE_MS = 500,
    LETTERS_LOADING_MS = 50,
    LETTERS_FIRST_WARNING = 4, /* failures; a new target takes a moment */
    LETTERS_NEXT_WARNING = 120,
    LETTERS_PATIENCE = 20, /* failures; see hosted_queue_settings() */
    FENCED_PAUSE_MS = 20,
};

struct hosted_letters {
    struct queue_letters attempt;
    struct hosted_queue *queue;
};

void hosted_queue_touch(struct hosted_queue *queue)
{
    struct queues_loop *loop = queue->group->loop;

    if (list_is_empty(&queue->node)) {
        list_push(&loop->touched, &queue->node);
        env_soon(loop->env, &loop->task);
    }
}

void hosted_queue_pause(struct hosted_queue *queue, int64_t ms)
{
    queue->paused_until_ms = env_now_ms(queue->group->loop->env) + ms;
    queue->loading_offset = -1;
    hosted_queue_touch(queue);
}

bool hosted_queue_is_paused(const struct hosted_queue *queue)
{
    return env_now_ms(queue->group->loop->env) < queue->paused_until_ms;
}

static void hosted_queue_fire(struct env_timer *timer)
{
    hosted_queue_touch(container_of(timer, struct hosted_queue, timer));
}

static void hosted_queue_wake(struct replica_waiter *waiter)
{
    hosted_queue_touch(container_of(waiter, struct hosted_queue, waiter));
}

static bool hosted_queue_take(struct queue_writer *writer, int32_t max_ranges,
                              struct arena *arena, struct queue_change *out)
{
    struct hosted_queue *queue =
        container_of(writer, struct hosted_queue, writer);

    if (queue->core == NULL) {
        queue->is_busy = false;
        hosted_queue_touch(queue);
        return false;
    }
    *out = queue_take_change(queue->core, max_ranges, arena);
    return true;
}

static void hosted_queue_stored(struct queue_writer *writer, enum err err)
{
    struct hosted_queue *queue =
        container_of(writer, struct hosted_queue, writer);

    queue->is_busy = false;
    if (err || queue->core == NULL) {
        hosted_queue_unload(queue, ERR_NOT_LEADER_OR_FOLLOWER);
        hosted_queue_pause(queue, FENCED_PAUSE_MS);
        return;
    }
    queue_stored(queue->core, queues_time(queue->group->loop));
    list_each_safe(node, &queue->unstored)
    {
        struct share_item *item = container_of(node, struct share_item, node);

        if (item->ticket <= queue_stored_ticket(queue->core)) {
            share_request_settle(item, ERR_NONE);
        }
    }
    hosted_queue_touch(queue);
}

struct hosted_queue *hosted_queue_open(struct share_group *group,
                                       const struct share_item *item)
{
    struct hosted_queue *queue = map_find(&group->queues, share_key(item));

    if (queue != NULL) {
        return queue;
    }
    queue = MEM_NEW(struct hosted_queue);
    queue->group = group;
    queue->number = roster_add(&group->loop->roster, queue);
    queue->writer = (struct queue_writer){
        .store = group->loop->queues->store,
        .place = {group->id, item->topic_id, item->partition, -1},
        .take = hosted_queue_take,
        .stored = hosted_queue_stored};
    queue->loading_offset = -1;
    queue->timer.fire = hosted_queue_fire;
    queue->waiter.wake = hosted_queue_wake;
    list_init(&queue->waiter.node);
    list_init(&queue->partitions);
    list_init(&queue->unstored);
    list_init(&queue->node);
    map_put(&group->queues, share_key(item), queue);
    group->loop->queues->session_bytes += (int64_t)sizeof(*queue);
    return queue;
}

/* The reads that are under way will have no effect. */
static void hosted_queue_forget_reads(struct hosted_queue *queue)
{
    queue->scanner = NULL;
    queue->waits_for = NULL;
    queue->store_since_ms = 0;
    list_each(node, &queue->partitions)
    {
        share_session_give_back(
            container_of(node, struct session_partition, queue_node));
    }
}

void hosted_queue_unload(struct hosted_queue *queue, enum err err)
{
    hosted_queue_touch(queue);
    if (queue->core == NULL) {
        return;
    }
    hosted_queue_forget_reads(queue);
    hosted_report(queue, true);
    queue->counted = (struct queue_stats){0};
    queue_close(queue->core);
    queue->core = NULL;
    list_each(node, &queue->partitions)
    {
        container_of(node, struct session_partition, queue_node)->member = NULL;
    }
    list_each_safe(node, &queue->unstored)
    {
        share_request_settle(container_of(node, struct share_item, node), err);
    }
    if (queue->letters != NULL) {
        queue_letters_cancel(&queue->letters->attempt);
    }
}

/* An upgrade alone must not stop a queue that cannot write to TOPIC.dlq. Until
 * the first apply, such a queue drops dead records as it did before. */
static struct queue_settings
hosted_queue_settings(const struct hosted_queue *queue)
{
    struct queue_settings settings = queue->group->settings;

    if (settings.awaits_apply && !settings.asks_for_letters &&
        queue->letters_failures >= LETTERS_PATIENCE) {
        settings.has_dead_letters = false;
    }
    return settings;
}

static void hosted_queue_configure(struct hosted_queue *queue,
                                   const struct queue_source *source)
{
    struct share_group *group = queue->group;
    uint64_t plugins = queue_source_plugins(source, &group->settings);
    struct queue_settings settings = hosted_queue_settings(queue);

    /* Reads that are under way still use the old masks and router. */
    if (plugins != queue->plugins) {
        hosted_queue_forget_reads(queue);
    }
    queue_configure(queue->core, &settings, plugins != queue->plugins,
                    queues_time(group->loop));
    queue->plugins = plugins;
    queue->image_index = group->image->index;
    hosted_queue_touch(queue);
}

enum err hosted_queue_refresh(struct hosted_queue *queue,
                              struct queue_source *out)
{
    struct share_group *group = queue->group;
    struct queue_place place = queue->writer.place;
    uint32_t resets = queue_store_resets(queue->writer.store);
    enum err err;

    share_group_refresh(group);
    place.leader_epoch = -1;
    err = queue_source_find(&group->loop->queues->options, &place, out);
    if (queue->core == NULL) {
        return err;
    }
    if (err || replica_leader_epoch(out->replica) !=
                   queue->writer.place.leader_epoch) {
        hosted_queue_unload(queue, err ? err : ERR_NOT_LEADER_OR_FOLLOWER);
        return err;
    }
    if (queue->image_index != group->image->index) {
        hosted_queue_configure(queue, out);
    }
    /* Some queue was reset or deleted. If it was this queue, its next change is
     * refused, and it is loaded again. */
    if (queue->resets != resets) {
        queue->resets = resets;
        queue_confirm(queue->core, NULL);
    }
    queue_trim(queue->core, replica_start_offset(out->replica));
    if (queue_has_changes(queue->core) && !queue->is_busy) {
        hosted_queue_touch(queue);
    }
    queue->end = queue_source_end(out, &group->settings);
    queue->limit =
        barrier_limit(out->topic->barrier, queue->writer.place.partition);
    return ERR_NONE;
}

static void hosted_queue_note_letters(struct hosted_queue *queue,
                                      const struct queue_letters *attempt)
{
    mem_free(queue->letters_problem);
    queue->letters_problem = NULL;
    if (attempt->err) {
        queue->letters_problem = mem_dupz(attempt->why.text);
        queue->letters_at_ms =
            env_now_ms(queue->group->loop->env) + LETTERS_PAUSE_MS;
    }
    queue->letters_failures = attempt->err ? queue->letters_failures + 1 : 0;
    if (queue->core != NULL && queue->letters_failures % LETTERS_NEXT_WARNING ==
                                   LETTERS_FIRST_WARNING) {
        hosted_queue_warn(queue, "cannot write dead letters, will retry: %s",
                          attempt->why.text);
        /* If the group was deleted, this change is refused. That unloads the
         * queue and ends the retries. */
        queue_confirm(queue->core, NULL);
    }
}

static void hosted_queue_letters_done(struct queue_letters *attempt)
{
    struct hosted_queue *queue =
        container_of(attempt, struct hosted_letters, attempt)->queue;
    struct queue_source source;

    if (queue->core != NULL) {
        /* The attempt also ends behind deleted records, which got no letter. */
        if (!queue_source_find(attempt->options, attempt->place, &source)) {
            queue_trim(queue->core, replica_start_offset(source.replica));
        }
        queue_finish_dead(queue->core, attempt->dead.ranges, attempt->end);
    }
    if (attempt->err == ERR_LOADING) {
        queue->letters_at_ms =
            env_now_ms(queue->group->loop->env) + LETTERS_LOADING_MS;
    } else {
        hosted_queue_note_letters(queue, attempt);
    }
    arena_reset(&attempt->arena);
    mem_free(queue->letters);
    queue->letters = NULL;
    if (queue->letters_failures >= LETTERS_PATIENCE) {
        queue->image_index = 0; /* the refresh takes the settings anew */
        (void)!hosted_queue_refresh(queue, &source);
    }
    hosted_queue_touch(queue);
}

static void hosted_queue_write_letters(struct hosted_queue *queue)
{
    struct queues *queues = queue->group->loop->queues;
    struct queue_letters *attempt;

    queue->letters = MEM_NEW(struct hosted_letters);
    queue->letters->queue = queue;
    attempt = &queue->letters->attempt;
    attempt->options = &queues->options;
    attempt->place = &queue->writer.place;
    attempt->settings = &queue->group->settings;
    attempt->arena.budget = queues->budget;
    attempt->dead = queue_dead(queue->core, LETTERS_AT_ONCE, &attempt->arena);
    attempt->done = hosted_queue_letters_done;
    queue_letters_start(attempt);
}

static void hosted_queue_set_timer(struct hosted_queue *queue,
                                   struct queue_time time)
{
    struct env *env = queue->group->loop->env;
    int64_t pauses[] = {queue->paused_until_ms - time.now_ms,
                        queue->letters_at_ms - time.now_ms,
                        hosted_report_wait_ms(queue, time.now_ms)};
    int64_t ms = queue->core == NULL ? -1 : queue_wait_ms(queue->core, time);

    for (size_t i = 0; i < ARRAY_COUNT(pauses); i++) {
        if (pauses[i] > 0 && (ms < 0 || pauses[i] < ms)) {
            ms = pauses[i];
        }
    }
    if (ms < 0) {
        env_timer_stop(env, &queue->timer);
    } else {
        env_timer_set(env, &queue->timer, ms);
    }
}

static void hosted_queue_free(struct hosted_queue *queue)
{
    struct share_group *group = queue->group;

    hosted_queue_unload(queue, ERR_NOT_LEADER_OR_FOLLOWER);
    list_remove(&queue->node);
    replica_wait_cancel(&queue->waiter);
    env_timer_stop(group->loop->env, &queue->timer);
    roster_remove(&group->loop->roster, queue->number);
    map_remove(&group->queues, share_key(&queue->writer.place));
    group->loop->queues->session_bytes -= (int64_t)sizeof(*queue);
    mem_free(queue->letters_problem);
    mem_free(queue);
    share_group_close_if_idle(group);
}

void hosted_queue_follow(struct hosted_queue *queue)
{
    struct queue_time time = queues_time(queue->group->loop);

    if (queue->core != NULL) {
        queue_tick(queue->core, time);
    }
    share_delivery_serve(queue);
    if (queue->core != NULL) {
        if (queue->letters == NULL && time.now_ms >= queue->letters_at_ms &&
            queue_has_dead(queue->core)) {
            hosted_queue_write_letters(queue);
        }
        if (!queue->is_busy && queue_has_changes(queue->core)) {
            queue->is_busy = true;
            queue_store_write(&queue->writer);
        }
        hosted_report(queue, false);
    }
    if (list_is_empty(&queue->partitions) && !queue->is_busy &&
        queue->reads == 0 && queue->letters == NULL &&
        (queue->core == NULL || !queue_has_dead(queue->core))) {
        hosted_queue_free(queue);
    } else {
        hosted_queue_set_timer(queue, time);
    }
}
