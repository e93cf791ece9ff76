/* controller_peers.c - the parts of the controller that only a node with peers
 * needs: its links to them, and the one timer behind all retries. */
#include "cluster/controller/controller_private.h"

#include "cluster/controller/liveness_core.h"

/* How long a change or a barrier waits for the controller. */
enum {
    WAIT_MS = 20000,
    WAIT_CUT_OFF_MS = 2000,  /* when this node reaches no majority */
    WAIT_STOPPING_MS = 2000, /* from the start of a stop */
    WAIT_LAST_MS = 300,      /* after that */
};

bool controller_peers_is_up(const struct controller *controller, int32_t node)
{
    return node != controller->options.node_id &&
           mesh_state(controller->mesh, node, MESH_CONTROL) == MESH_UP;
}

bool controller_peers_have_majority(const struct controller *controller)
{
    struct quorum_member members[QUORUM_MEMBERS_MAX];
    uint32_t count = quorum_members(controller->quorum, members);
    int32_t lead = 0;

    for (uint32_t i = 0; i < count; i++) {
        if (members[i].votes) {
            bool is_there = members[i].id == quorum_self(controller->quorum) ||
                            controller_peers_is_up(
                                controller, quorum_node_id(members[i].id));

            lead += is_there ? 1 : -1;
        }
    }
    return lead > 0;
}

bool controller_peers_is_late(const struct controller *controller,
                              int64_t begun_ms)
{
    int64_t now_ms = env_now_ms(controller->env);
    int64_t waited_ms = now_ms - begun_ms;

    if (controller->is_stopping) {
        /* Never in the same turn: a caller that retries would spin. */
        return controller->opened && controller_peers_have_majority(controller)
                   ? waited_ms >= WAIT_LAST_MS &&
                         now_ms - controller->stop.begun_ms >= WAIT_STOPPING_MS
                   : waited_ms > 0;
    }
    return waited_ms >= (liveness_is_cut_off(controller->liveness)
                             ? WAIT_CUT_OFF_MS
                             : WAIT_MS);
}

void controller_peers_reply(struct mesh_request *request, enum err err,
                            const char *why, uint64_t index)
{
    control_answer_encode(mesh_reply_begin(request), 0,
                          &(struct control_answer){.err = err,
                                                   .why = str_of(why),
                                                   .index = (int64_t)index});
    mesh_reply(request);
}

struct control_answer controller_peers_answer(struct mesh_call *call)
{
    struct control_answer answer;
    struct reader reader;

    if (call->err == ERR_NONE) {
        reader_init(&reader, call->reply.ptr, call->reply.len);
        control_answer_decode(&reader, &call->arena, 0, &answer);
        if (reader_finish(&reader) == ERR_NONE) {
            return answer;
        }
    }
    return (struct control_answer){.err = call->was_sent ? ERR_UNKNOWN_OUTCOME
                                                         : ERR_NOT_CONTROLLER};
}

static void controller_peers_request(void *arg, struct mesh_request *request)
{
    struct controller *controller = arg;

    if (request->kind == CONTROLLER_PROPOSE) {
        intake_serve(controller->intake, request);
    } else if (request->kind == CONTROLLER_READ) {
        catch_up_serve(controller, request);
    } else if (request->kind == CONTROLLER_SEAL_KEY) {
        seal_fetch_serve(&controller->seal_fetch, request);
    } else {
        mesh_refuse(request, ERR_UNSUPPORTED);
    }
}

static void controller_peers_message(void *arg, int32_t from, uint8_t kind,
                                     struct str body)
{
    struct controller *controller = arg;

    if (kind == CONTROLLER_HEARTBEAT) {
        liveness_hear(controller->liveness, from, body);
        controller_boot_next(controller);
    } else if (kind == CONTROLLER_ORPHANS) {
        controller->replicas->hear_orphans(controller->replicas, body);
    }
}

static void controller_peers_changed(void *arg, int32_t node,
                                     enum mesh_state state)
{
    struct controller *controller = arg;

    liveness_link(controller->liveness, node, state);
    controller_peers_review(controller);
}

/* Two old members could otherwise serve a second history beside the recovered
 * one. A broker that still serves with a majority is left running. */
static void controller_peers_check_successor(struct controller *controller)
{
    const struct controller_options *options = &controller->options;
    int32_t node = mesh_successor(controller->mesh);
    struct why why;

    if (node < 0 ||
        (controller->opened && controller_peers_have_majority(controller))) {
        return;
    }
    why_set(&why, ERR_INVALID,
            "broker %d was recovered without this broker (`tidemark cluster "
            "recover`). Keep this data folder: it may hold records that broker "
            "%d lacks. To join, move meta.db* and quorum/ out of \"%s\" and "
            "start again. If the recovery was a mistake, stop broker %d "
            "instead",
            node, node, options->data_folder, node);
    options->failed(options->arg, &why);
}

static void controller_peers_tick(struct env_timer *timer)
{
    struct controller *controller =
        container_of(timer, struct controller, tick);

    env_timer_set(controller->env, timer, LIVENESS_TICK_MS);
    controller_peers_check_successor(controller);
    liveness_tick(controller->liveness);
    forward_review(controller->forward);
    catch_up_review(controller->catch_up);
    seal_fetch_review(&controller->seal_fetch);
    controller_boot_next(controller);
    controller_news_waiting(controller);
    controller_stop_next(controller);
}

void controller_peers_review(struct controller *controller)
{
    if (controller->tick.fire != NULL) {
        env_timer_set(controller->env, &controller->tick, 0);
    }
}

void controller_peers_start(struct controller *controller)
{
    controller->liveness = liveness_new(controller);
    controller->seal_fetch =
        (struct seal_fetch){.env = controller->env,
                            .meta = controller->meta,
                            .mesh = controller->mesh,
                            .node_id = controller->options.node_id,
                            .kind = CONTROLLER_SEAL_KEY};
    controller->is_clustered = true;
    controller->tick.fire = controller_peers_tick;
    liveness_review(controller->liveness);
    mesh_handle(controller->mesh, MESH_CONTROL,
                &(struct mesh_handler){.message = controller_peers_message,
                                       .request = controller_peers_request,
                                       .changed = controller_peers_changed,
                                       .arg = controller});
    controller_peers_review(controller);
}

void controller_peers_stop(struct controller *controller)
{
    mesh_handle(controller->mesh, MESH_CONTROL, NULL);
    mesh_call_end(&controller->seal_fetch.call);
    env_timer_stop(controller->env, &controller->tick);
    controller->tick.fire = NULL;
}

const char *controller_member_address(const struct controller *controller,
                                      int32_t node_id)
{
    struct quorum_member members[QUORUM_MEMBERS_MAX];
    uint32_t count = quorum_members(controller->quorum, members);

    for (uint32_t i = 0; i < count; i++) {
        if (quorum_node_id(members[i].id) == node_id) {
            return members[i].address;
        }
    }
    return NULL;
}
