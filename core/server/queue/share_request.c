/* share_request.c - a member's request on the loop of its group.
 *
 * It enters its session, applies its acknowledgements, and waits until they are
 * stored. Only then does a fetch look for records (share_delivery.c). */
#include "server/queue/queues_private.h"

#include "base/array.h"

enum { STORE_TIMEOUT_MS = 5000 };

struct share_item *share_request_add(struct share_request *request,
                                     struct uuid topic_id, int32_t partition)
{
    struct share_item *item = ARENA_NEW(request->arena, struct share_item);

    item->topic_id = topic_id;
    item->partition = partition;
    item->request = request;
    list_init(&item->node);
    *ARRAY_PUSH_LEAN(request->arena, request->items, request->items_count) =
        item;
    return item;
}

static void share_request_returned(struct mail *mail)
{
    struct share_request *request =
        container_of(mail, struct share_request, mail);

    request->done(request);
}

void share_request_answer(struct share_request *request)
{
    if (request->session != NULL) {
        request->session->fetch = NULL;
    }
    env_timer_stop(request->loop->env, &request->timer);
    list_remove(&request->node);
    request->mail.deliver = share_request_returned;
    mail_send(request->home, &request->mail);
}

static void share_request_continue(struct env_task *task)
{
    struct share_request *request =
        container_of(task, struct share_request, task);

    if (request->session == NULL) {
        share_request_answer(request);
    } else {
        share_delivery_begin(request);
    }
}

void share_request_settle(struct share_item *item, enum err err)
{
    struct share_request *request = item->request;

    item->ack_err = err;
    list_remove(&item->node);
    if (--request->unstored == 0) {
        env_timer_stop(request->loop->env, &request->timer);
        env_soon(request->loop->env, &request->task);
    }
}

static void share_request_time_out(struct env_timer *timer)
{
    struct share_request *request =
        container_of(timer, struct share_request, timer);

    for (int32_t i = 0; i < request->items_count; i++) {
        if (!list_is_empty(&request->items[i]->node)) {
            request->items[i]->ack_err = ERR_REQUEST_TIMED_OUT;
            list_remove(&request->items[i]->node);
        }
    }
    share_request_answer(request);
}

enum err share_request_authorize(struct share_request *request,
                                 const struct share_group *group,
                                 struct uuid topic_id)
{
    const struct topic *topic;

    if (!uuid_is_zero(topic_id) && uuid_eq(topic_id, request->allowed_id)) {
        return ERR_NONE;
    }
    topic = image_find_topic_id(group->image, topic_id);
    if (topic == NULL) {
        return ERR_UNKNOWN_TOPIC_ID;
    }
    if (!request->may_read(request, topic->name)) {
        return ERR_TOPIC_AUTHORIZATION_FAILED;
    }
    request->allowed_id = topic_id;
    return ERR_NONE;
}

static bool share_request_renews(const struct share_item *item)
{
    for (int32_t i = 0; i < item->acks_count; i++) {
        const struct queue_ack *ack = &item->acks[i];

        if (ack->types_count > 0 &&
            memchr(ack->types, QUEUE_ACK_RENEW, (size_t)ack->types_count)) {
            return true;
        }
    }
    return false;
}

static enum err share_request_acknowledge(struct share_session *session,
                                          struct share_item *item)
{
    struct share_group *group = session->group;
    struct session_partition *partition =
        map_find(&session->by_key, share_key(item));
    struct queue_place place = {group->id, item->topic_id, item->partition, -1};
    struct queue_source source;
    enum err err =
        share_request_authorize(item->request, group, item->topic_id);

    if (err) {
        return err;
    }
    if (!item->request->is_renewal && share_request_renews(item)) {
        return ERR_INVALID_REQUEST;
    }
    err = partition == NULL ? queue_source_find(&group->loop->queues->options,
                                                &place, &source)
                            : hosted_queue_refresh(partition->queue, &source);
    if (err || partition == NULL || partition->member == NULL) {
        return err ? err : ERR_INVALID_RECORD_STATE;
    }
    hosted_queue_touch(partition->queue);
    if (session->is_closing && !session->releases_only_failures) {
        queue_exit_begin(partition->member);
    }
    return queue_acknowledge(partition->member, item->acks, item->acks_count,
                             queues_time(group->loop));
}

/* Lets the request wait until the item's acknowledgements are stored. */
static void share_request_await(struct share_group *group,
                                struct share_item *item)
{
    struct hosted_queue *queue = map_find(&group->queues, share_key(item));

    if (queue->core == NULL) {
        item->ack_err = ERR_NOT_LEADER_OR_FOLLOWER;
        return;
    }
    item->ticket = queue_ticket(queue->core);
    if (item->ticket > queue_stored_ticket(queue->core)) {
        list_push(&queue->unstored, &item->node);
        item->request->unstored++;
    }
}

static void share_request_use(struct share_request *request,
                              struct share_session *session)
{
    for (int32_t i = 0; i < request->items_count; i++) {
        struct share_item *item = request->items[i];

        if (item->acks_count > 0) {
            item->ack_err = share_request_acknowledge(session, item);
        }
    }
    if (session->is_closing) {
        share_session_release(session);
    }
    for (int32_t i = 0; i < request->items_count; i++) {
        if (request->items[i]->acks_count > 0 && !request->items[i]->ack_err) {
            share_request_await(session->group, request->items[i]);
        }
    }
    if (session->is_closing) {
        share_session_close(session);
    } else if (request->client != NULL) {
        share_session_prune(session);
        session->fetch = request;
        request->session = session;
    } else if (session->fetch != NULL &&
               session->group->settings.per_member > 0) {
        share_delivery_resume(session->fetch); /* it has room again */
    }
}

static void share_request_run(struct mail *mail)
{
    struct share_request *request =
        container_of(mail, struct share_request, mail);
    struct share_group *group =
        share_group_open(request->loop, request->group_id);
    struct share_session *session = share_session_enter(group, request);

    request->lock_ms = group->settings.lock_ms;
    request->unstored = 1; /* no item may complete the request yet */
    if (session != NULL) {
        share_request_use(request, session);
    }
    share_group_close_if_idle(group);
    if (--request->unstored == 0) {
        share_request_continue(&request->task);
    } else {
        request->timer.fire = share_request_time_out;
        env_timer_set(request->loop->env, &request->timer, STORE_TIMEOUT_MS);
    }
}

void share_request_start(struct share_request *request)
{
    request->home = loop_current();
    request->loop = queues_loop_of(request->queues, request->group_id);
    request->task.run = share_request_continue;
    request->mail.deliver = share_request_run;
    list_init(&request->node);
    mail_send(request->loop->loop, &request->mail);
}
