/* replication.c - start, stop, and the tick of each loop. */
#include "cluster/replica/replication.h"

#include "base/mem.h"
#include "base/must.h"
#include "cluster/replica/copy.h"
#include "storage/wal/barrier.h"

static void copies_send(struct env_task *task)
{
    struct copies *copies = container_of(task, struct copies, send);

    feeders_send(copies);
    fetchers_send(copies);
    isr_send(copies);
}

void replication_send_soon(struct copies *copies)
{
    env_soon(copies->env, &copies->send);
}

static void copies_keep_ticking(struct copies *copies)
{
    if (!copies->is_ticking) {
        copies->is_ticking = true;
        copies->tick_due_ms = env_now_ms(copies->env) + COPY_TICK_MS;
        env_timer_set(copies->env, &copies->tick, COPY_TICK_MS);
    }
}

static void copies_tick(struct env_timer *timer)
{
    struct copies *copies = container_of(timer, struct copies, tick);
    const struct replication_options *options = &copies->replication->options;
    int64_t late_ms = env_now_ms(copies->env) - copies->tick_due_ms;
    struct work_load load = loops_disk_load(options->loops);
    struct list watched;
    struct list *node;

    load.waiting += barrier_waiting_count();
    copies->is_ticking = false;
    copies->ticked_ms += COPY_TICK_MS;
    if (load_core_tick(&copies->load, load, COPY_TICK_MS, late_ms,
                       options->replica_lag_ms)) {
        copies_keep_ticking(copies);
    }
    list_init(&watched);
    list_move(&copies->watched, &watched);
    while ((node = list_pop(&watched)) != NULL) {
        copy_tick(container_of(node, struct copy, watched));
    }
}

void replication_watch(struct copies *copies, struct copy *copy)
{
    if (list_is_empty(&copy->watched)) {
        list_push(&copies->watched, &copy->watched);
    }
    copies_keep_ticking(copies);
}

static struct copies *replication_here(struct replication *replication)
{
    return &replication->loops[loop_index(loop_current())];
}

static void replication_request(void *arg, struct mesh_request *request)
{
    feeder_take_call(replication_here(arg), request);
}

static void replication_message(void *arg, int32_t from, uint8_t kind,
                                struct str body)
{
    if (kind == COPY_REPORT) {
        feeder_take_message(replication_here(arg), from, body);
    }
}

struct replication *replication_open(struct controller *controller,
                                     const struct replication_options *options)
{
    unsigned count = loops_count(options->loops);
    struct replication *replication = mem_zalloc(
        sizeof(*replication) + count * sizeof(replication->loops[0]));
    struct mesh_handler handler = {.message = replication_message,
                                   .request = replication_request,
                                   .on_any_loop = true,
                                   .arg = replication};

    replication->options = *options;
    for (unsigned i = 0; i < count; i++) {
        struct copies *copies = &replication->loops[i];

        copies->replication = replication;
        copies->controller = controller;
        copies->mesh = controller_mesh(controller);
        copies->env = loop_env(loops_at(options->loops, i));
        copies->send.run = copies_send;
        copies->tick.fire = copies_tick;
        copies->cut.fire = follower_cut_next;
        copies->review.fire = isr_review_run;
        list_init(&copies->short_of_isr);
        list_init(&copies->fetchers);
        list_init(&copies->feeders);
        list_init(&copies->silences);
        list_init(&copies->watched);
        list_init(&copies->asking);
        list_init(&copies->raising);
        list_init(&copies->cutting);
    }
    mesh_handle(controller_mesh(controller), MESH_FETCH, &handler);
    return replication;
}

static void replication_free(struct env_fence *fence)
{
    struct replication *replication =
        container_of(fence, struct replication, fence);
    void (*closed)(void *arg) = replication->closed;
    void *arg = replication->closed_arg;

    mem_free(replication);
    closed(arg);
}

/* On each loop. */
static void copies_stop(struct call *call)
{
    struct copies *copies = container_of(call, struct copies, stop);

    must(map_count(&copies->by_partition) == 0);
    copies->is_stopping = true;
    map_fini(&copies->by_partition);
    feeders_close(copies);
    fetchers_close(copies);
    env_timer_stop(copies->env, &copies->tick);
    env_timer_stop(copies->env, &copies->review);
    env_timer_stop(copies->env, &copies->cut);
    env_timer_stop(copies->env, &copies->change_pause);
    env_timer_stop(copies->env, &copies->raise_pause);
    replication_end_stop_maybe(copies);
}

/* The fence outlasts the mesh's handler and the loops' queued tasks. */
static void copies_stopped(struct call *call)
{
    struct replication *replication =
        container_of(call, struct copies, stop)->replication;

    if (++replication->stopped_count ==
        loops_count(replication->options.loops)) {
        replication->fence.done = replication_free;
        env_fence(replication->loops[0].env, &replication->fence);
    }
}

void replication_close(struct replication *replication, void (*done)(void *arg),
                       void *arg)
{
    struct loops *loops = replication->options.loops;

    replication->closed = done;
    replication->closed_arg = arg;
    mesh_handle(replication->loops[0].mesh, MESH_FETCH, NULL);
    for (unsigned i = 0; i < loops_count(loops); i++) {
        struct call *stop = &replication->loops[i].stop;

        stop->run = copies_stop;
        stop->done = copies_stopped;
        call_start(stop, loops_at(loops, i));
    }
}
