/* drain.c - before a broker stops, the lanes of the cluster finish their open
 * batches. Both sides poll, because batches end on any loop. */
#include "plugin/route/drain.h"

#include "base/mem.h"
#include "cluster/controller/controller.h"

enum {
    DRAIN_MS = 2000,
    DRAIN_HOLD_MS = 4000, /* if the hand-over does not come */
    DRAIN_POLL_MS = 2,
    DRAIN_FEATURE_LEVEL = 11, /* older brokers do not know the call */
};

/* It counts first, so either the batch sees a new hold or the hold sees it. */
bool drain_enter(struct drain *drain)
{
    atomic_fetch_add(&drain->open_count, 1);
    if (atomic_load(&drain->holds) == 0) {
        return true;
    }
    drain_leave(drain);
    return false;
}

void drain_leave(struct drain *drain)
{
    atomic_fetch_sub(&drain->open_count, 1);
}

bool drain_is_stopping(const struct drain *drain)
{
    return atomic_load(&drain->is_stopping);
}

/* --- the broker that stops --- */

/* Lives until the peer replies or the mesh stops. */
struct drain_call {
    struct mesh_call call;
    struct drain *drain; /* NULL: the peer is not busy any more */
};

static void drain_peer_finished(struct mesh_call *call, struct str body)
{
    struct drain_call *asked = container_of(call, struct drain_call, call);

    (void)body;
    if (asked->drain != NULL) {
        asked->drain->busy_count--;
        asked->drain = NULL;
    }
}

static void drain_peer_replied(struct mesh_call *call)
{
    drain_peer_finished(call, STR_NULL);
    mesh_call_end(call);
    mem_free(container_of(call, struct drain_call, call));
}

static void drain_call_peer(struct drain *drain, int32_t peer)
{
    struct drain_call *asked = MEM_NEW(struct drain_call);

    asked->drain = drain;
    asked->call = (struct mesh_call){.to = peer,
                                     .purpose = MESH_PARTS,
                                     .kind = DRAIN_KIND,
                                     .early = drain_peer_finished,
                                     .done = drain_peer_replied};
    drain->busy_count++;
    mesh_call(controller_mesh(drain->controller), &asked->call);
}

static void drain_check(struct env_timer *timer)
{
    struct drain *drain = container_of(timer, struct drain, timer);
    struct env *env = loop_env(loop_current());

    if ((drain->busy_count > 0 || atomic_load(&drain->open_count) > 0) &&
        env_now_ms(env) < drain->deadline_ms) {
        env_timer_set(env, timer, DRAIN_POLL_MS);
    } else {
        drain->done(drain->arg);
    }
}

void drain_start(struct drain *drain, void (*done)(void *arg), void *arg)
{
    const struct image *image = controller_image(drain->controller);
    struct env *env = loop_env(loop_current());

    atomic_store(&drain->is_stopping, true);
    atomic_fetch_add(&drain->holds, 1);
    for (int32_t i = 0; i < image->brokers->count; i++) {
        const struct broker *peer = &image->brokers->items[i];

        if (image->feature_level >= DRAIN_FEATURE_LEVEL &&
            peer->state == BROKER_LIVE &&
            peer->id != controller_node_id(drain->controller)) {
            drain_call_peer(drain, peer->id);
        }
    }
    drain->done = done;
    drain->arg = arg;
    drain->deadline_ms = env_now_ms(env) + DRAIN_MS;
    drain->timer.fire = drain_check;
    env_timer_set(env, &drain->timer, 0);
}

/* --- the other brokers --- */

/* Lives in the arena of its request. */
struct drain_hold {
    struct drain *drain;
    struct mesh_request *request;
    struct env_timer timer;
    int64_t deadline_ms;
    bool has_finished; /* the early reply was sent */
};

static void drain_release(struct mesh_request *request)
{
    struct drain_hold *hold = request->context;

    env_timer_stop(loop_env(loop_current()), &hold->timer);
    atomic_fetch_sub(&hold->drain->holds, 1);
    mesh_reply(request);
}

static void drain_check_hold(struct env_timer *timer)
{
    struct drain_hold *hold = container_of(timer, struct drain_hold, timer);
    const struct image *image = controller_image(hold->drain->controller);
    struct env *env = loop_env(loop_current());

    if (!brokers_is_live(image->brokers, hold->request->from) ||
        env_now_ms(env) >= hold->deadline_ms) {
        drain_release(hold->request);
        return;
    }
    if (!hold->has_finished && atomic_load(&hold->drain->open_count) == 0) {
        hold->has_finished = true;
        mesh_reply_early(hold->request, STR_LIT(""));
    }
    env_timer_set(env, timer, DRAIN_POLL_MS);
}

void drain_receive(struct drain *drain, struct mesh_request *request)
{
    struct drain_hold *hold = ARENA_NEW(&request->arena, struct drain_hold);
    struct env *env = loop_env(loop_current());

    hold->drain = drain;
    hold->request = request;
    hold->deadline_ms = env_now_ms(env) + DRAIN_HOLD_MS;
    hold->timer.fire = drain_check_hold;
    request->context = hold;
    request->gone = drain_release;
    atomic_fetch_add(&drain->holds, 1);
    env_timer_set(env, &hold->timer, 0);
}
