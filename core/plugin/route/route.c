/* route.c - records that a topic's plugin sends to their partitions.
 *
 * route_append() goes to the loop that owns the partition, where its lane takes
 * the batch (lane_host.c). A transactional batch passes its gate first. */
#include "plugin/route/route.h"

#include "base/mem.h"
#include "plugin/route/delivery.h"
#include "plugin/route/drain.h"
#include "plugin/route/lane_host.h"

/* About so much memory keeps track of a batch, and of each of its parts. */
enum { ROUTE_BATCH_BYTES = 8 << 10, ROUTE_PART_BYTES = 1 << 10 };

enum { ROUTE_WARN_MS = 60000 };

struct route {
    struct budget weights; /* of the unanswered batches */
    struct route_options options;
    struct delivery_loop *loops[LOOPS_MAX];
    struct drain drain;
    _Atomic int64_t warn_at_ms;
};

struct route *route_open(const struct route_options *options)
{
    struct route *route = MEM_NEW(struct route);

    route->options = *options;
    budget_init(&route->weights, ROUTE_CROWDED_BYTES);
    for (size_t i = 0; i < LOOPS_MAX; i++) {
        route->loops[i] = delivery_loop_new(route);
    }
    route->drain.controller = options->controller;
    delivery_listen(route);
    return route;
}

void route_close(struct route *route)
{
    for (size_t i = 0; route != NULL && i < LOOPS_MAX; i++) {
        mem_free(route->loops[i]);
    }
    mem_free(route);
}

/* Control loop. */
static bool route_has_plugins(const struct route *route)
{
    const struct topics *topics =
        &controller_state(route->options.controller)->topics;
    struct topic *topic;

    for (size_t at = 0; topics_next(topics, &at, &topic);) {
        if (topic_has_plugins(topic)) {
            return true;
        }
    }
    return false;
}

/* A single broker hands nothing over, and answers its requests before it ends.
 */
void route_drain(struct route *route, void (*done)(void *arg), void *arg)
{
    if (mesh_is_configured(route_mesh(route)) && route_has_plugins(route)) {
        drain_start(&route->drain, done, arg);
    } else {
        done(arg);
    }
}

int32_t route_node_id(const struct route *route)
{
    return controller_node_id(route->options.controller);
}

struct mesh *route_mesh(const struct route *route)
{
    return controller_mesh(route->options.controller);
}

const struct image *route_image(const struct route *route)
{
    return controller_image(route->options.controller);
}

struct plugin_manager *route_plugins(const struct route *route)
{
    return route->options.plugins;
}

struct replicas *route_replicas(const struct route *route)
{
    return route->options.replicas;
}

struct budget *route_budget(const struct route *route)
{
    return route->options.budget;
}

struct producer_memory *route_producer_memory(const struct route *route)
{
    return route->options.producer_memory;
}

struct drain *route_drain_state(struct route *route)
{
    return &route->drain;
}

bool route_may_warn(struct route *route, int64_t now_ms)
{
    int64_t at_ms = atomic_load(&route->warn_at_ms);

    return at_ms <= now_ms &&
           atomic_compare_exchange_strong(&route->warn_at_ms, &at_ms,
                                          now_ms + ROUTE_WARN_MS);
}

struct delivery_loop *route_deliveries(const struct route *route)
{
    return route->loops[loop_index(loop_current())];
}

enum route_quiet route_inspect(struct route *route, struct replica *replica,
                               const struct topic *topic, int32_t partition)
{
    return lane_host_inspect(lane_host_get(route, replica, topic, partition));
}

static struct lane_host *route_lane(const struct route_append *append)
{
    return lane_host_get(append->route, append->replica, append->topic,
                         append->partition);
}

static void route_admitted(struct gate_admission *admission)
{
    struct route_append *append =
        container_of(admission, struct route_append, admission);

    if (admission->err == ERR_NONE) {
        lane_host_take(route_lane(append), append);
        return;
    }
    if (admission->err == ERR_NOT_ENOUGH_REPLICAS &&
        replica_leads(append->replica)) {
        lane_host_note_refusal(route_lane(append));
    }
    append->err = admission->err;
    call_return(&append->call);
}

static void route_admit(struct route_append *append)
{
    append->admission = (struct gate_admission){
        .replica = append->replica,
        .request = append->gate_request,
        .producer_id = append->source.header.producer_id,
        .epoch = append->source.header.producer_epoch,
        .timeout_ms = append->timeout_ms,
        .done = route_admitted};
    gate_admit(&append->admission);
}

static void route_run(struct call *call)
{
    struct route_append *append = container_of(call, struct route_append, call);

    if (!replica_leads(append->replica)) {
        append->err = ERR_NOT_LEADER_OR_FOLLOWER;
        call_return(call);
    } else if (append->gate_request != NULL) {
        route_admit(append);
    } else {
        lane_host_take(route_lane(append), append);
    }
}

static void route_returned(struct call *call)
{
    struct route_append *append = container_of(call, struct route_append, call);

    budget_give(&append->route->weights, append->weight);
    append->done(append);
}

bool route_is_crowded(struct route *route)
{
    return budget_is_over(&route->weights);
}

/* The records count twice: unpacked, and in their parts. */
static uint64_t route_weigh(const struct route_append *append)
{
    int32_t parts = topic_has_partitioner(append->topic)
                        ? MIN(append->source.header.record_count,
                              append->topic->partitions_count)
                        : 1;

    return ROUTE_BATCH_BYTES + (uint64_t)parts * ROUTE_PART_BYTES +
           2 * append->source.payload.len;
}

void route_append(struct route_append *append)
{
    append->weight = route_weigh(append);
    budget_charge(&append->route->weights, append->weight);
    append->err = ERR_NONE;
    append->refusal = (struct refusal){0};
    append->moved = false;
    append->is_duplicate = false;
    append->is_identical = false;
    append->admission.serial = 0;
    append->call.run = route_run;
    append->call.done = route_returned;
    list_init(&append->node);
    call_start(&append->call, replica_loop(append->replica));
}
