/* queues.c - the groups of each loop, and their end at a stop. */
#include "server/queue/queues_private.h"

#include "base/crc32c.h"
#include "base/mem.h"

/* The members of a group that its coordinator has removed for their silence. */
struct queues_expiry {
    struct mail mail;
    struct queues_loop *loop;
    struct str group_id;
    struct map members; /* a set of ids */
};

static void queues_expire(struct mail *mail)
{
    struct queues_expiry *expiry =
        container_of(mail, struct queues_expiry, mail);
    struct share_group *group =
        map_find(&expiry->loop->groups, expiry->group_id);
    struct str key;
    void *value;

    for (size_t at = 0;
         group != NULL && map_next(&group->sessions, &at, &key, &value);) {
        struct share_session *session = value;

        if (map_find(&expiry->members, session->member_id) != NULL) {
            share_session_release(session);
        }
    }
    map_fini(&expiry->members);
    mem_free(expiry);
}

static void queues_send_expiry(struct queues *queues,
                               const struct command_change_groups_group *group)
{
    struct str id = group->group_id;
    struct queues_expiry *expiry = mem_zalloc(sizeof(*expiry) + id.len);

    expiry->mail.deliver = queues_expire;
    expiry->loop = queues_loop_of(queues, id);
    expiry->group_id = str_sub(memcpy(expiry + 1, id.ptr, id.len), id.len);
    for (int32_t i = 0; i < group->expired_count; i++) {
        map_put(&expiry->members, group->expired[i], expiry);
    }
    mail_send(expiry->loop->loop, &expiry->mail);
}

/* The jobs that a replay has opened again in the state. */
struct queues_reopening {
    struct mail mail;
    struct queues_loop *loop;
    struct command_reopen_jobs jobs; /* its texts and arrays are behind it */
};

/* A queue that is not loaded yet gets the jobs from its load. */
static void queues_reopen(struct mail *mail)
{
    struct queues_reopening *own =
        container_of(mail, struct queues_reopening, mail);
    const struct command_reopen_jobs *jobs = &own->jobs;
    struct share_group *group = map_find(&own->loop->groups, jobs->group_id);
    struct hosted_queue *queue =
        group == NULL ? NULL : map_find(&group->queues, share_key(jobs));

    if (queue != NULL && queue->core != NULL) {
        for (int32_t i = 0; i < jobs->offsets_count; i++) {
            queue_reopen(queue->core, jobs->offsets[i], queues_time(own->loop));
        }
        hosted_queue_touch(queue);
    }
    mem_free(own);
}

static void queues_send_reopening(struct queues *queues,
                                  const struct command_reopen_jobs *jobs)
{
    struct str id = jobs->group_id;
    size_t bytes = (size_t)jobs->offsets_count * sizeof(*jobs->offsets);
    struct queues_reopening *own = mem_zalloc(sizeof(*own) + bytes + id.len);

    own->mail.deliver = queues_reopen;
    own->loop = queues_loop_of(queues, id);
    own->jobs = *jobs;
    own->jobs.offsets = memcpy(own + 1, jobs->offsets, bytes);
    own->jobs.group_id.ptr = memcpy((char *)(own + 1) + bytes, id.ptr, id.len);
    mail_send(own->loop->loop, &own->mail);
}

static void queues_applied(struct controller_watch *watch,
                           const struct state_result *result)
{
    uint32_t refused = 0;

    if (result->reopened.offsets_count > 0) {
        queues_send_reopening(container_of(watch, struct queues, watch),
                              &result->reopened);
    }
    for (int32_t i = 0; i < result->groups.groups_count; i++) {
        /* A replaced coordinator misses the heartbeats of healthy members. */
        if (refused < result->refusals_count &&
            result->refusals[refused].entry == (uint32_t)i) {
            refused++;
        } else if (result->groups.groups[i].expired_count > 0) {
            queues_send_expiry(container_of(watch, struct queues, watch),
                               &result->groups.groups[i]);
        }
    }
}

static void queues_loop_closed(struct mail *mail)
{
    struct queues *queues =
        container_of(mail, struct queues_loop, close)->queues;

    if (--queues->open_loops == 0) {
        queue_store_free(queues->store);
        queues->closed(queues->closed_arg);
        mem_free(queues);
    }
}

static void queues_follow(struct env_task *task)
{
    struct queues_loop *loop = container_of(task, struct queues_loop, task);
    struct list touched;
    struct list *node;

    /* The mail below leads to freeing this task. So it is sent in a run that
     * follows no queue, because a queue could schedule the task again. */
    if (loop->is_closing && map_count(&loop->groups) == 0) {
        map_fini(&loop->groups);
        roster_fini(&loop->roster);
        loop->close.deliver = queues_loop_closed;
        mail_send(loop->queues->loops[0].loop, &loop->close);
        return;
    }
    list_init(&touched);
    list_move(&loop->touched, &touched);
    while ((node = list_pop(&touched)) != NULL) {
        hosted_queue_follow(container_of(node, struct hosted_queue, node));
    }
    /* NOLINTNEXTLINE(*StackAddressEscape): the local list ends empty */
    if (loop->is_closing && map_count(&loop->groups) == 0) {
        env_soon(loop->env, task);
    }
}

struct queues *queues_open(const struct queue_options *options,
                           struct budget *budget)
{
    unsigned count = loops_count(options->loops);
    struct queues *queues =
        mem_zalloc(sizeof(*queues) + count * sizeof(queues->loops[0]));

    queues->options = *options;
    queues->budget = budget;
    queues->store = queue_store_open(options->controller, options->loops);
    queues->open_loops = count;
    for (unsigned i = 0; i < count; i++) {
        struct queues_loop *loop = &queues->loops[i];

        loop->queues = queues;
        loop->loop = loops_at(options->loops, i);
        loop->env = loop_env(loop->loop);
        loop->task.run = queues_follow;
        list_init(&loop->touched);
    }
    queues->watch.applied = queues_applied;
    controller_watch(options->controller, &queues->watch);
    return queues;
}

void queues_stop(struct queues *queues)
{
    queues->is_stopping = true;
    controller_unwatch(&queues->watch);
    queue_store_stop(queues->store);
}

/* Unloads the queues before it closes the sessions. Otherwise their held
 * records would count as failed deliveries. */
static void queues_close_group(struct share_group *group)
{
    struct str key;
    void *value;

    for (size_t at = 0; map_next(&group->queues, &at, &key, &value);) {
        hosted_queue_unload(value, ERR_NOT_LEADER_OR_FOLLOWER);
    }
    for (size_t at = 0; map_next(&group->sessions, &at, &key, &value);) {
        share_session_close(value);
    }
    share_group_close_if_idle(group);
}

static void queues_close_loop(struct mail *mail)
{
    struct queues_loop *loop = container_of(mail, struct queues_loop, close);
    struct str id;
    void *group;

    loop->is_closing = true;
    for (size_t at = 0; map_next(&loop->groups, &at, &id, &group);) {
        queues_close_group(group);
    }
    env_soon(loop->env, &loop->task);
}

void queues_close(struct queues *queues, void (*done)(void *arg), void *arg)
{
    controller_unwatch(&queues->watch);
    queues->closed = done;
    queues->closed_arg = arg;
    for (unsigned i = 0; i < queues->open_loops; i++) {
        queues->loops[i].close.deliver = queues_close_loop;
        mail_send(queues->loops[i].loop, &queues->loops[i].close);
    }
}

struct queues_loop *queues_loop_of(struct queues *queues, struct str group_id)
{
    return &queues->loops[crc32c(0, group_id.ptr, group_id.len) %
                          loops_count(queues->options.loops)];
}

int64_t queues_reserve_bytes(const struct queues *queues)
{
    return (int64_t)(queues->budget->limit_bytes / 4);
}

void share_group_add_bytes(struct share_group *group, int64_t bytes)
{
    struct queues *queues = group->loop->queues;
    bool had_any = group->record_bytes > 0;

    group->record_bytes += bytes;
    queues->record_bytes += bytes;
    if (had_any != (group->record_bytes > 0)) {
        queues->record_groups += had_any ? -1 : 1;
    }
}

bool share_group_is_full(const struct share_group *group)
{
    const struct queues *queues = group->loop->queues;
    int64_t reserve = queues_reserve_bytes(queues);
    struct queue_pool pool = {QUEUES_RECORD_BYTES_MIN + reserve,
                              queues->record_bytes, queues->record_groups,
                              reserve};

    return queue_exceeds_share(pool, group->record_bytes);
}

struct share_group *share_group_open(struct queues_loop *loop, struct str id)
{
    struct share_group *group = map_find(&loop->groups, id);

    if (group == NULL) {
        group = mem_zalloc(sizeof(*group) + id.len + 1);
        group->loop = loop;
        group->id = str_sub(memcpy(group + 1, id.ptr, id.len), id.len);
        list_init(&group->line);
        map_put(&loop->groups, id, group);
    }
    share_group_refresh(group);
    return group;
}

void share_group_refresh(struct share_group *group)
{
    const struct image *image =
        controller_image(group->loop->queues->options.controller);

    if (image != group->image) {
        image_unref(group->image);
        group->image = image_ref(image);
        group->settings = image_queue_settings(image, group->id);
    }
}

void share_group_close_if_idle(struct share_group *group)
{
    if (map_count(&group->sessions) > 0 || map_count(&group->queues) > 0) {
        return;
    }
    map_remove(&group->loop->groups, group->id);
    map_fini(&group->sessions);
    map_fini(&group->queues);
    image_unref(group->image);
    mem_free(group);
}
