/* txn_link.c - opening and stopping, and the wait for an index. */
#include "coordinator/txn/txn_link_private.h"

#include "base/mem.h"

/* A broker that is so far behind the controller has lost contact with it. */
enum { TXN_LINK_INDEX_WAIT_MS = 3000 };

int64_t txn_link_index(const struct txn_link *link)
{
    return (int64_t)controller_state(link->controller)->index;
}

const struct topic_partition *
txn_link_find_partition(const struct txn_link *link,
                        const struct txn_partition *partition)
{
    const struct topic *topic = topics_find_id(
        &controller_state(link->controller)->topics, partition->topic_id);

    return topic == NULL || partition->index < 0 ||
                   partition->index >= topic->partitions_count
               ? NULL
               : &topic->partitions[partition->index];
}

static void txn_link_wait_woken(struct waiter *waiter)
{
    struct txn_link_wait *wait =
        container_of(waiter, struct txn_link_wait, waiter);

    env_timer_stop(wait->link->env, &wait->timer);
    wait->done(wait, wait->link->is_stopped ? ERR_STOPPING : ERR_NONE);
}

static void txn_link_wait_expired(struct env_timer *timer)
{
    struct txn_link_wait *wait =
        container_of(timer, struct txn_link_wait, timer);

    watch_cancel(&wait->waiter);
    wait->done(wait, ERR_REQUEST_TIMED_OUT);
}

void txn_link_await_index(struct txn_link *link, struct txn_link_wait *wait,
                          int64_t index)
{
    wait->link = link;
    wait->waiter = (struct waiter){.wake = txn_link_wait_woken};
    wait->timer = (struct env_timer){.fire = txn_link_wait_expired};
    if (link->is_stopped) {
        wait->done(wait, ERR_STOPPING);
    } else if (index > txn_link_index(link) &&
               watch_wait(&link->applied, &wait->waiter, index)) {
        env_timer_set(link->env, &wait->timer, TXN_LINK_INDEX_WAIT_MS);
    } else {
        wait->done(wait, ERR_NONE);
    }
}

static void txn_link_installed(struct controller_watch *watch)
{
    struct txn_link *link = container_of(watch, struct txn_link, watch);

    watch_advance(&link->applied, txn_link_index(link));
}

static void txn_link_applied(struct controller_watch *watch,
                             const struct state_result *result)
{
    (void)result;
    txn_link_installed(watch);
}

static void txn_link_request(void *arg, struct mesh_request *request)
{
    if (request->kind == TXN_LINK_JOIN) {
        txn_link_serve_join(arg, request);
    } else if (request->kind == TXN_LINK_ENDED) {
        txn_link_serve_ended(arg, request);
    } else {
        mesh_refuse(request, ERR_UNSUPPORTED_VERSION);
    }
}

struct txn_link *txn_link_open(struct controller *controller,
                               struct replica_manager *manager,
                               void (*make_room)(void *arg), void *arg)
{
    struct txn_link *link = MEM_NEW(struct txn_link);

    link->controller = controller;
    link->env = loop_env(controller_loop(controller));
    link->joiner = replica_manager_joiner(manager);
    link->joiner->join = txn_link_take_join;
    link->joiner->arg = link;
    link->make_room = make_room;
    link->make_room_arg = arg;
    link->send.run = txn_link_send_joins;
    list_init(&link->gathered);
    list_init(&link->sent);
    watch_init(&link->applied, 0);
    link->watch.applied = txn_link_applied;
    link->watch.installed = txn_link_installed;
    controller_watch(controller, &link->watch);
    mesh_handle(
        controller_mesh(controller), MESH_TXN,
        &(struct mesh_handler){.request = txn_link_request, .arg = link});
    return link;
}

void txn_link_stop(struct txn_link *link)
{
    link->is_stopped = true;
    link->serve = NULL;
    link->make_room = NULL;
    link->joiner->join = NULL;
    mesh_handle(controller_mesh(link->controller), MESH_TXN, NULL);
    controller_unwatch(&link->watch);
    txn_link_stop_joins(link);
    watch_wake_all(&link->applied);
}

void txn_link_free(struct txn_link *link)
{
    if (link != NULL) {
        map_fini(&link->shared);
        mem_free(link);
    }
}
