/* catch_up.c - see catch_up.h.
 *
 * The controller names its last index and not its applied one, because a
 * follower with a faster disk may apply and answer a change first. */
#include "cluster/controller/catch_up.h"

#include "base/mem.h"
#include "base/must.h"
#include "cluster/controller/controller_private.h"

struct catch_up {
    struct controller *controller;
    struct list waiting; /* barriers for the next round, oldest first */
    struct list round;
    int32_t term;   /* in which the round began */
    uint64_t index; /* that ends the round; 0: not known yet */
    struct mesh_call call;
    struct quorum_proposal read;
    bool is_reading; /* the quorum holds `read` */
    struct env_task turn;
};

/* A confirmed read of another node, in the arena of its request. */
struct catch_up_guest {
    struct quorum_proposal read;
    struct mesh_request *request;
};

static struct controller_barrier *catch_up_barrier(struct list *node)
{
    return container_of(node, struct controller_barrier, node);
}

static void catch_up_answer(struct controller_barrier *barrier, enum err err)
{
    list_remove(&barrier->node);
    barrier->err = err;
    call_return(&barrier->call);
}

static void catch_up_soon(struct catch_up *catch_up)
{
    if (!list_is_empty(&catch_up->waiting)) {
        env_soon(catch_up->controller->env, &catch_up->turn);
    }
}

/* Ends the round. Its remaining barriers join the next one. */
static void catch_up_end_round(struct catch_up *catch_up)
{
    mesh_call_end(&catch_up->call);
    catch_up->index = 0;
    list_move(&catch_up->waiting, &catch_up->round);
    list_move(&catch_up->round, &catch_up->waiting);
}

void catch_up_applied(struct catch_up *catch_up)
{
    if (catch_up->index == 0 ||
        quorum_applied(catch_up->controller->quorum) < catch_up->index) {
        return;
    }
    while (!list_is_empty(&catch_up->round)) {
        catch_up_answer(catch_up_barrier(catch_up->round.next), ERR_NONE);
    }
    catch_up_end_round(catch_up);
    catch_up_soon(catch_up);
}

static void catch_up_learn(struct catch_up *catch_up, enum err err,
                           uint64_t index)
{
    if (err != ERR_NONE) {
        catch_up_end_round(catch_up);
        return;
    }
    catch_up->index = index;
    catch_up_applied(catch_up);
}

static void catch_up_called(struct mesh_call *call)
{
    struct control_answer answer = controller_peers_answer(call);

    catch_up_learn(container_of(call, struct catch_up, call),
                   (enum err)answer.err, (uint64_t)answer.index);
}

static void catch_up_read(struct quorum_proposal *read, enum err err,
                          uint64_t index)
{
    struct catch_up *catch_up = container_of(read, struct catch_up, read);

    catch_up->is_reading = false;
    catch_up_learn(catch_up, err, index);
}

/* Begins a round, if none is under way and there is a controller. */
static void catch_up_turn(struct env_task *task)
{
    struct catch_up *catch_up = container_of(task, struct catch_up, turn);
    struct controller *controller = catch_up->controller;
    struct control_read asked = {0};

    if (list_is_empty(&catch_up->waiting) || !list_is_empty(&catch_up->round) ||
        catch_up->is_reading || controller_leader_id(controller) < 0) {
        return;
    }
    list_move(&catch_up->waiting, &catch_up->round);
    list_each(node, &catch_up->round)
    {
        asked.is_confirmed |= catch_up_barrier(node)->is_confirmed;
    }
    catch_up->term = quorum_term(controller->quorum);
    if (controller_term(controller) == 0) {
        catch_up->call =
            (struct mesh_call){.to = controller_leader_id(controller),
                               .purpose = MESH_CONTROL,
                               .kind = CONTROLLER_READ,
                               .done = catch_up_called};
        control_read_encode(mesh_call_begin(&catch_up->call), 0, &asked);
        mesh_call(controller->mesh, &catch_up->call);
    } else if (asked.is_confirmed) {
        catch_up->is_reading = true;
        catch_up->read = (struct quorum_proposal){.done = catch_up_read};
        quorum_read(controller->quorum, &catch_up->read);
    } else {
        catch_up_learn(catch_up, ERR_NONE, quorum_last(controller->quorum));
    }
}

static void catch_up_fail_late(const struct controller *controller,
                               struct list *barriers)
{
    struct list late;

    list_init(&late);
    list_each_safe(node, barriers)
    {
        if (controller->closing ||
            controller_peers_is_late(controller,
                                     catch_up_barrier(node)->begun_ms)) {
            list_remove(node);
            list_push(&late, node);
        }
    }
    /* NOLINTNEXTLINE(*StackAddressEscape): the local list ends empty */
    while (!list_is_empty(&late)) {
        catch_up_answer(catch_up_barrier(late.next), controller->closing
                                                         ? ERR_STOPPING
                                                         : ERR_NOT_CONTROLLER);
    }
}

void catch_up_review(struct catch_up *catch_up)
{
    const struct controller *controller = catch_up->controller;

    catch_up_fail_late(controller, &catch_up->round);
    catch_up_fail_late(controller, &catch_up->waiting);
    /* The log of a new controller may end below the round's index. */
    if (list_is_empty(&catch_up->round) ||
        catch_up->term != quorum_term(controller->quorum)) {
        catch_up_end_round(catch_up);
    }
    catch_up_soon(catch_up);
}

static void catch_up_run(struct call *call)
{
    struct controller_barrier *barrier =
        container_of(call, struct controller_barrier, call);
    struct controller *controller = barrier->controller;

    barrier->begun_ms = env_now_ms(controller->env);
    list_push(&controller->catch_up->waiting, &barrier->node);
    if (controller->closing) {
        catch_up_answer(barrier, ERR_STOPPING);
    } else {
        catch_up_soon(controller->catch_up);
    }
}

static void catch_up_returned(struct call *call)
{
    struct controller_barrier *barrier =
        container_of(call, struct controller_barrier, call);

    barrier->done(barrier);
}

void controller_catch_up(struct controller_barrier *barrier)
{
    if (!barrier->controller->is_clustered) {
        barrier->err = ERR_NONE; /* the only voter has every change */
        barrier->done(barrier);
        return;
    }
    barrier->call.run = catch_up_run;
    barrier->call.done = catch_up_returned;
    call_start(&barrier->call, controller_loop(barrier->controller));
}

static void catch_up_confirmed(struct quorum_proposal *read, enum err err,
                               uint64_t index)
{
    controller_peers_reply(
        container_of(read, struct catch_up_guest, read)->request,
        err == ERR_NONE ? ERR_NONE : ERR_UNKNOWN_OUTCOME, "", index);
}

void catch_up_confirm(struct controller *controller,
                      struct mesh_request *request)
{
    struct catch_up_guest *guest =
        ARENA_NEW(&request->arena, struct catch_up_guest);

    guest->request = request;
    guest->read.done = catch_up_confirmed;
    quorum_read(controller->quorum, &guest->read);
}

void catch_up_serve(struct controller *controller, struct mesh_request *request)
{
    struct control_read asked;
    struct reader reader;

    reader_init(&reader, request->body.ptr, request->body.len);
    control_read_decode(&reader, &request->arena, 0, &asked);
    if (reader_finish(&reader) != ERR_NONE) {
        controller_peers_reply(request, ERR_MALFORMED, "", 0);
    } else if (controller_term(controller) == 0) {
        controller_peers_reply(request, ERR_NOT_CONTROLLER, "", 0);
    } else if (asked.is_confirmed) {
        catch_up_confirm(controller, request);
    } else {
        controller_peers_reply(request, ERR_NONE, "",
                               quorum_last(controller->quorum));
    }
}

struct catch_up *catch_up_new(struct controller *controller)
{
    struct catch_up *catch_up = MEM_NEW(struct catch_up);

    catch_up->controller = controller;
    catch_up->turn.run = catch_up_turn;
    list_init(&catch_up->waiting);
    list_init(&catch_up->round);
    return catch_up;
}

void catch_up_free(struct catch_up *catch_up)
{
    must(list_is_empty(&catch_up->waiting) && list_is_empty(&catch_up->round));
    mem_free(catch_up);
}
