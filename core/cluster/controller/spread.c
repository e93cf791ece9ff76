/* spread.c - a call to each live broker, which replies when it has followed. */
#include "cluster/controller/spread.h"

#include "cluster/controller/controller_private.h"
#include "cluster/rpc/mesh.h"
#include "wire/spread.h"

enum { SPREAD_TIMEOUT_MS = 5000 };

struct spread {
    struct controller_change *change;
    struct spread_question question;
    struct controller_replicas_wait wait;
    uint32_t pending;
};

struct spread_call {
    struct mesh_call call;
    struct spread *spread;
};

/* On the broker that is asked. */
struct spread_answer {
    struct mesh_request *request;
    struct spread_question question;
    struct controller_barrier barrier;
    struct controller_replicas_wait wait;
};

static void spread_count_down(struct spread *spread)
{
    if (--spread->pending == 0) {
        controller_change_finish(spread->change); /* may free spread */
    }
}

static void spread_replied(struct mesh_call *call)
{
    mesh_call_end(call);
    spread_count_down(container_of(call, struct spread_call, call)->spread);
}

static void spread_ask(struct spread *spread, int32_t broker_id)
{
    struct spread_call *ask =
        ARENA_NEW(&spread->change->arena, struct spread_call);

    ask->spread = spread;
    ask->call = (struct mesh_call){.to = broker_id,
                                   .purpose = MESH_SETTLE,
                                   .timeout_ms = SPREAD_TIMEOUT_MS,
                                   .done = spread_replied};
    spread_question_encode(mesh_call_begin(&ask->call), 0, &spread->question);
    spread->pending++;
    mesh_call(controller_mesh(spread->change->controller), &ask->call);
}

/* The local logs have followed. The other brokers have had as long for theirs,
 * so the time-out suits a topic of any size. */
static void spread_ask_others(struct controller_replicas_wait *wait)
{
    struct spread *spread = container_of(wait, struct spread, wait);
    struct controller *controller = spread->change->controller;
    const struct brokers *brokers = controller_state(controller)->brokers;
    int32_t count = controller_is_clustered(controller) && brokers != NULL
                        ? brokers->count
                        : 0;

    spread->pending = 1;
    for (int32_t i = 0; i < count; i++) {
        if (brokers->items[i].state == BROKER_LIVE &&
            brokers->items[i].id != controller_node_id(controller)) {
            spread_ask(spread, brokers->items[i].id);
        }
    }
    spread_count_down(spread);
}

/* No client waits for the controller's own decisions, which name a term. */
static bool spread_is_needed(const struct controller_change *change)
{
    return change->err == ERR_NONE && change->term == 0 &&
           (change->topic != NULL ||
            change->command.type == COMMAND_CHANGE_SECURITY ||
            change->command.type == COMMAND_ELECT_LEADERS ||
            change->command.type == COMMAND_REASSIGN);
}

void spread_change(struct controller_change *change)
{
    struct spread *spread;

    if (!spread_is_needed(change)) {
        controller_change_finish(change);
        return;
    }
    spread = ARENA_NEW(&change->arena, struct spread);
    spread->change = change;
    spread->question.index = (int64_t)change->index;
    spread->question.topic =
        change->topic != NULL ? change->topic->name : STR_LIT("");
    spread->wait.done = spread_ask_others;
    change->controller->replicas->wait(change->controller->replicas,
                                       spread->question.topic, &spread->wait);
}

static void spread_reply(struct controller_replicas_wait *wait)
{
    mesh_reply(container_of(wait, struct spread_answer, wait)->request);
}

static void spread_caught_up(struct controller_barrier *barrier)
{
    struct spread_answer *answer =
        container_of(barrier, struct spread_answer, barrier);

    if (barrier->err != ERR_NONE) {
        mesh_refuse(answer->request, barrier->err);
        return;
    }
    answer->wait.done = spread_reply;
    barrier->controller->replicas->wait(barrier->controller->replicas,
                                        answer->question.topic, &answer->wait);
}

static void spread_request(void *arg, struct mesh_request *request)
{
    struct controller *controller = arg;
    struct spread_answer *answer =
        ARENA_NEW(&request->arena, struct spread_answer);
    struct reader reader;

    reader_init(&reader, request->body.ptr, request->body.len);
    spread_question_decode(&reader, &request->arena, 0, &answer->question);
    if (reader.failed || controller->closing) {
        mesh_refuse(request, reader.failed ? ERR_MALFORMED : ERR_STOPPING);
        return;
    }
    answer->request = request;
    answer->barrier.controller = controller;
    answer->barrier.done = spread_caught_up;
    if ((int64_t)meta_applied(controller->meta) >= answer->question.index) {
        spread_caught_up(&answer->barrier);
    } else {
        controller_catch_up(&answer->barrier);
    }
}

void spread_listen(struct controller *controller)
{
    struct mesh_handler handler = {.request = spread_request,
                                   .arg = controller};

    mesh_handle(controller_mesh(controller), MESH_SETTLE, &handler);
}
