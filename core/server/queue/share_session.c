/* share_session.c - the partitions that a member fetches from this broker.
 *
 * A session belongs to a group, a member id and a principal. It keeps its locks
 * when epoch 0 opens it again, and ends with the connection of its last fetch.
 *
 * Source: KIP-932, "Share sessions". */
#include "server/queue/queues_private.h"

#include "base/mem.h"

enum {
    CLIENT_SESSIONS_MAX = 16,
    PARTITION_BYTES = 320, /* with its key and its member of the core */
};

struct client_loop {
    struct share_client *client;
    struct list sessions;
    struct mail close;
};

struct share_client {
    struct queues *queues;
    _Atomic int sessions_count;
    _Atomic unsigned open_loops;
    struct client_loop loops[];
};

/* client: NULL is accepted. */
static void share_session_bind(struct share_session *session,
                               struct share_client *client)
{
    unsigned loop = loop_index(session->group->loop->loop);

    if (session->client != NULL) {
        session->client->sessions_count--;
        list_remove(&session->node);
    }
    session->client = client;
    if (client != NULL) {
        client->sessions_count++;
        list_push(&client->loops[loop].sessions, &session->node);
    }
}

static void share_client_close_loop(struct mail *mail)
{
    struct client_loop *loop = container_of(mail, struct client_loop, close);

    list_each_safe(node, &loop->sessions)
    {
        struct share_session *session =
            container_of(node, struct share_session, node);
        struct share_group *group = session->group;

        /* Closing the session would count its held records as failed
         * deliveries, but a broker's stop is not the member's failure. */
        if (loop->client->queues->is_stopping) {
            share_delivery_end(session);
            share_session_bind(session, NULL);
        } else {
            share_session_close(session);
            share_group_close_if_idle(group);
        }
    }
    if (--loop->client->open_loops == 0) {
        mem_free(loop->client);
    }
}

struct share_client *share_client_open(struct queues *queues)
{
    unsigned count = loops_count(queues->options.loops);
    struct share_client *client =
        mem_zalloc(sizeof(*client) + count * sizeof(client->loops[0]));

    client->queues = queues;
    client->open_loops = count;
    for (unsigned i = 0; i < count; i++) {
        client->loops[i].client = client;
        client->loops[i].close.deliver = share_client_close_loop;
        list_init(&client->loops[i].sessions);
    }
    return client;
}

void share_client_close(struct share_client *client)
{
    unsigned count = client == NULL ? 0 : client->open_loops;

    for (unsigned i = 0; i < count; i++) {
        mail_send(client->queues->loops[i].loop, &client->loops[i].close);
    }
}

void share_session_give_back(struct session_partition *partition)
{
    struct arena arena = {0};

    if (partition->is_reserved) {
        partition->is_reserved = false;
        queue_deliver(partition->member, &(struct routed_list){0},
                      queues_time(partition->session->group->loop), &arena);
        arena_reset(&arena);
        hosted_queue_touch(partition->queue);
    }
}

void share_session_confirm(struct session_partition *partition)
{
    queue_confirm(partition->queue->core, partition->member);
    hosted_queue_touch(partition->queue);
}

/* The partition has no locks. */
static void share_session_remove(struct session_partition *partition)
{
    struct queues_loop *loop = partition->session->group->loop;

    if (partition->member != NULL) {
        queue_leave(partition->member, &(struct queue_exit){0},
                    queues_time(loop));
    }
    map_remove(&partition->session->by_key,
               share_key(&partition->queue->writer.place));
    list_remove(&partition->session_node);
    list_remove(&partition->queue_node);
    hosted_queue_touch(partition->queue);
    loop->queues->session_bytes -= PARTITION_BYTES;
    mem_free(partition);
}

void share_session_prune(struct share_session *session)
{
    list_each_safe(node, &session->partitions)
    {
        struct session_partition *partition = session_partition_of(node);

        if (!partition->is_fetched &&
            (partition->member == NULL || session->held == 0)) {
            share_session_remove(partition);
        }
    }
}

/* The memory that a session is charged for. It includes the group, which may
 * have no other session. Keys count twice, because maps copy them. */
static int64_t share_session_bytes(const struct share_session *session)
{
    return (int64_t)(sizeof(*session) + sizeof(*session->group) +
                     2 * (session->key.len + session->group->id.len) +
                     session->client_id.len);
}

void share_session_release(struct share_session *session)
{
    struct share_group *group = session->group;
    struct queue_exit exit = {.may_excuse = group->image->feature_level >=
                                            STATE_SCHEMA_OF_EXCUSES,
                              .is_crash = !session->is_closing,
                              .unread_answer = session->unread_answer};

    if (!session->asks_brokers_in_turn) {
        exit.elsewhere_ms = queue_store_work_elsewhere_ms(
            group->loop->queues->store, group->id);
    }
    share_delivery_end(session);
    list_each(node, &session->partitions)
    {
        if (session_partition_of(node)->member != NULL) {
            queue_exit_add(&exit, session_partition_of(node)->member);
        }
    }
    list_each(node, &session->partitions)
    {
        struct session_partition *partition = session_partition_of(node);

        if (partition->member != NULL) {
            queue_leave(partition->member, &exit, queues_time(group->loop));
            partition->member = NULL;
            partition->queue->is_staggered &= exit.oldest_records == 0;
            hosted_queue_touch(partition->queue);
        }
    }
}

void share_session_close(struct share_session *session)
{
    share_session_release(session);
    share_session_bind(session, NULL);
    list_each_safe(node, &session->partitions)
    {
        share_session_remove(session_partition_of(node));
    }
    map_remove(&session->group->sessions, session->key);
    map_fini(&session->by_key);
    session->group->loop->queues->session_bytes -= share_session_bytes(session);
    mem_free(session);
}

static struct share_session *
share_session_open(struct share_group *group,
                   const struct share_request *request, struct str key)
{
    struct str client_id = request->reader.client_id;
    struct share_session *session =
        mem_zalloc(sizeof(*session) + key.len + client_id.len);
    char *texts = memcpy(session + 1, key.ptr, key.len);

    if (client_id.len > 0) {
        memcpy(texts + key.len, client_id.ptr, client_id.len);
    }
    session->group = group;
    session->key = str_sub(texts, key.len);
    session->member_id = str_sub(texts, request->member_id.len);
    session->principal = str_sub(texts + request->member_id.len + 1,
                                 key.len - request->member_id.len - 1);
    session->client_id = str_sub(texts + key.len, client_id.len);
    list_init(&session->partitions);
    map_put(&group->sessions, key, session);
    group->loop->queues->session_bytes += share_session_bytes(session);
    return session;
}

static bool share_session_has_room(const struct queues *queues)
{
    return queues->session_bytes < QUEUES_SESSION_BYTES_MAX;
}

/* Adds or forgets the item's partition. False: there is no room for it. */
static bool share_session_update(struct share_session *session,
                                 struct share_item *item)
{
    struct queues *queues = session->group->loop->queues;
    struct session_partition *partition =
        map_find(&session->by_key, share_key(item));

    if (partition == NULL && !item->is_forgotten) {
        if (!share_session_has_room(queues)) {
            return false;
        }
        queues->session_bytes += PARTITION_BYTES;
        partition = MEM_NEW(struct session_partition);
        partition->session = session;
        partition->queue = hosted_queue_open(session->group, item);
        map_put(&session->by_key, share_key(item), partition);
        list_push(&session->partitions, &partition->session_node);
        list_push(&partition->queue->partitions, &partition->queue_node);
    }
    if (partition != NULL) {
        if (!partition->is_fetched && partition->member != NULL) {
            share_session_confirm(partition);
        }
        partition->is_fetched = !item->is_forgotten;
        partition->item = item;
    }
    return true;
}

/* session: NULL opens one. Returns NULL at a limit. */
static struct share_session *share_session_fetch(struct share_group *group,
                                                 struct share_session *session,
                                                 struct share_request *request,
                                                 struct str key)
{
    if ((session == NULL && !share_session_has_room(request->queues)) ||
        ((session == NULL || session->client != request->client) &&
         request->client->sessions_count >= CLIENT_SESSIONS_MAX)) {
        return NULL;
    }
    session = session ? session : share_session_open(group, request, key);
    share_delivery_end(session);
    share_session_bind(session, request->client);
    session->asks_brokers_in_turn = request->asks_brokers_in_turn;
    session->releases_only_failures = request->releases_only_failures;
    /* Clients fetch again only when their program has polled the last answer.
     */
    session->unread_answer = 0;
    list_each(node, &session->partitions)
    {
        struct session_partition *partition = session_partition_of(node);

        partition->is_fetched &= request->epoch != SHARE_EPOCH_OPEN;
        partition->item = NULL;
    }
    for (int32_t i = 0; i < request->items_count; i++) {
        if (!share_session_update(session, request->items[i])) {
            share_session_close(session);
            return NULL;
        }
    }
    return session;
}

struct share_session *share_session_enter(struct share_group *group,
                                          struct share_request *request)
{
    /* The key includes the principal, so that a user cannot enter another
     * user's session by sending its member id. */
    struct str key =
        arena_printf(request->arena, "%.*s%c%.*s", STR_ARG(request->member_id),
                     0, STR_ARG(request->reader.principal));
    struct share_session *session = map_find(&group->sessions, key);
    int32_t epoch = request->epoch;

    if (epoch != SHARE_EPOCH_OPEN && session == NULL) {
        request->err = ERR_SHARE_SESSION_NOT_FOUND;
        return NULL;
    }
    if (epoch == SHARE_EPOCH_CLOSE) {
        session->is_closing = true;
        return session;
    }
    if (epoch == SHARE_EPOCH_OPEN ? request->client == NULL
                                  : epoch != session->epoch) {
        request->err = ERR_INVALID_SHARE_SESSION_EPOCH;
        return NULL;
    }
    if (request->client != NULL) {
        session = share_session_fetch(group, session, request, key);
    }
    if (session == NULL) {
        request->err = ERR_SHARE_SESSION_LIMIT_REACHED;
        request->message =
            STR_LIT("a connection may have 16 share sessions, and all "
                    "sessions of a broker may use 128 MiB; use fewer "
                    "members or partitions");
        trace_gated(&group->loop->gate, env_now_ms(group->loop->env), 1,
                    "group \"%s\": %s", group->id.ptr, request->message.ptr);
        return NULL;
    }
    session->epoch = epoch == INT32_MAX ? 1 : epoch + 1;
    return session;
}
