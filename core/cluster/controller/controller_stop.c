/* controller_stop.c - a broker hands over its work before it stops.
 *
 * 1. A command marks it as stopping, which moves its partitions' leadership.
 * 2. If it is the controller, it passes that role to a live broker.
 *
 * A step is left out when nobody could take over, so a whole cluster stops
 * without waiting. A step that fails costs clients only a usual failover. */
#include "cluster/controller/controller_private.h"

#include "base/trace.h"

enum { HAND_OVER_MS = 3000 };

/* The live voter with the longest log; -1: there is none. */
static int32_t controller_stop_successor(const struct controller *controller)
{
    struct controller_quorum quorum = controller_quorum(controller);
    const struct controller_member *best = NULL;

    for (int32_t i = 0; i < quorum.members_count; i++) {
        const struct controller_member *member = &quorum.members[i];

        if (member->is_voter &&
            controller_peers_is_up(controller, member->node_id) &&
            brokers_is_live(controller_state(controller)->brokers,
                            member->node_id) &&
            (best == NULL || member->end > best->end)) {
            best = member;
        }
    }
    return best == NULL ? -1 : best->node_id;
}

static void controller_stop_transferred(struct quorum_proposal *transfer,
                                        enum err err, uint64_t index)
{
    struct controller *controller =
        container_of(transfer, struct controller, stop.transfer);

    (void)index;
    controller->stop.is_busy = false;
    if (err == ERR_NONE) { /* else the next tick tries again */
        controller_peers_review(controller);
    }
}

static void controller_stop_end(struct controller_stop *stop)
{
    void (*done)(void *arg) = stop->done;

    stop->done = NULL;
    done(stop->arg);
}

void controller_stop_next(struct controller *controller)
{
    struct controller_stop *stop = &controller->stop;
    int32_t successor;

    if (stop->done == NULL) {
        return;
    }
    successor = controller_stop_successor(controller);
    if (successor < 0 || !controller_peers_have_majority(controller) ||
        (!stop->is_busy && controller_term(controller) == 0)) {
        controller_stop_end(stop);
    } else if (env_now_ms(controller->env) - stop->begun_ms >= HAND_OVER_MS) {
        trace(TRACE_WARN,
              "no broker took over as controller within %d s: the others will "
              "elect one",
              HAND_OVER_MS / 1000);
        controller_stop_end(stop);
    } else if (!stop->is_busy) {
        stop->is_busy = true;
        stop->transfer =
            (struct quorum_proposal){.done = controller_stop_transferred};
        quorum_transfer(controller->quorum, successor, &stop->transfer);
    }
}

static void controller_stop_marked(struct controller_change *change)
{
    change->controller->stop.is_busy = false;
    controller_change_end(change);
    controller_peers_review(change->controller);
}

void controller_hand_over(struct controller *controller,
                          void (*done)(void *arg), void *arg)
{
    struct controller_stop *stop = &controller->stop;

    if (!controller->is_clustered) {
        done(arg);
        return;
    }
    controller->is_stopping = true;
    *stop = (struct controller_stop){
        .begun_ms = env_now_ms(controller->env), .done = done, .arg = arg};
    controller_peers_review(controller);
    if (controller->broker_epoch < 0 || controller->has_left) {
        return;
    }
    stop->is_busy = true;
    stop->change = (struct controller_change){
        .controller = controller,
        .done = controller_stop_marked,
        .command = {.type = COMMAND_CHANGE_BROKER,
                    .change_broker = {.broker_id = controller->options.node_id,
                                      .epoch = controller->broker_epoch,
                                      .change = BROKER_CHANGE_STOP}}};
    controller_change(&stop->change);
}
