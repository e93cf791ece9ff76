/* forward.c - see forward.h.
 *
 * forward_send() -> forward_turn() -> forward_ask() -> intake.c, here or on the
 * controller -> the quorum -> forward_applied(). The controller's answer
 * matters only if the command does not come back that way. */
#include "cluster/controller/forward.h"

#include "base/mem.h"
#include "base/must.h"
#include "cluster/controller/controller_private.h"
#include "cluster/controller/forward_core.h"

struct forward {
    struct controller *controller;
    struct list fresh;    /* tickets of this turn */
    struct list tickets;  /* all others, oldest first */
    struct map by_number; /* those that were sent */
    int64_t last_number;
    struct env_task turn;
    bool is_review_due;
};

struct forward_ticket {
    struct forward *forward;
    struct controller_change *change;
    struct forward_core core;
    int64_t number;
    struct arena arena; /* holds the envelope */
    struct str envelope;
    struct mesh_call call;
    struct list node;
};

/* A command for this node's own quorum. It may outlive its ticket. */
struct forward_local {
    struct intake_item item;
    struct forward *forward;
    int64_t number;
    struct arena arena;
};

static struct str forward_key(const int64_t *number)
{
    return str_sub((const char *)number, sizeof(*number));
}

static struct forward_ticket *forward_find(const struct forward *forward,
                                           int64_t number)
{
    return map_find(&forward->by_number, forward_key(&number));
}

/* Frees the ticket, and gives its change. */
static struct controller_change *forward_end(struct forward_ticket *ticket)
{
    struct controller_change *change = ticket->change;

    map_remove(&ticket->forward->by_number, forward_key(&ticket->number));
    list_remove(&ticket->node);
    mesh_call_end(&ticket->call);
    arena_reset(&ticket->arena);
    mem_free(ticket);
    return change;
}

static void forward_answered(struct forward_ticket *ticket,
                             const struct control_answer *answer)
{
    enum err err = (enum err)answer->err;

    if (err == ERR_NONE) {
        forward_core_settled(&ticket->core, (uint64_t)answer->index);
    } else if (err == ERR_NOT_CONTROLLER || err == ERR_STOPPING) {
        forward_core_bounced(&ticket->core);
    } else if (err == ERR_UNKNOWN_OUTCOME) {
        forward_core_unanswered(&ticket->core);
    } else {
        why_set(&ticket->change->why, err, "%.*s", STR_ARG(answer->why));
        controller_change_fail(forward_end(ticket), err);
    }
}

static void forward_local_done(struct intake_item *item)
{
    struct forward_local *local =
        container_of(item, struct forward_local, item);
    struct forward_ticket *ticket = forward_find(local->forward, local->number);

    if (ticket != NULL) {
        forward_answered(
            ticket, &(struct control_answer){.err = item->err,
                                             .why = str_of(item->why.text),
                                             .index = (int64_t)item->index});
    }
    arena_reset(&local->arena);
    mem_free(local);
}

static void forward_ask_self(struct forward_ticket *ticket)
{
    struct forward_local *local = MEM_NEW(struct forward_local);

    local->forward = ticket->forward;
    local->number = ticket->number;
    local->item = ticket->change->item;
    local->item.bytes = arena_str(&local->arena, ticket->envelope);
    local->item.done = forward_local_done;
    intake_propose(ticket->forward->controller->intake, &local->item,
                   &ticket->change->command);
}

static void forward_called(struct mesh_call *call)
{
    struct forward_ticket *ticket =
        container_of(call, struct forward_ticket, call);
    struct control_answer answer = controller_peers_answer(call);

    forward_answered(ticket, &answer);
}

static void forward_ask(struct forward_ticket *ticket)
{
    struct controller *controller = ticket->forward->controller;

    mesh_call_end(&ticket->call);
    if (controller_term(controller) != 0) {
        must(!ticket->core.is_repeated); /* its own quorum always answers */
        forward_ask_self(ticket);
        return;
    }
    ticket->call = (struct mesh_call){.to = controller_leader_id(controller),
                                      .purpose = MESH_CONTROL,
                                      .kind = CONTROLLER_PROPOSE,
                                      .done = forward_called};
    control_propose_encode(
        mesh_call_begin(&ticket->call), 0,
        &(struct control_propose){.term = ticket->core.term,
                                  .is_exclusive =
                                      ticket->change->item.is_exclusive,
                                  .envelope = ticket->envelope});
    mesh_call(controller->mesh, &ticket->call);
}

/* Puts the command into an envelope with a new number. The state may have moved
 * since the change was prepared, so its expectation is checked again. */
static enum err forward_wrap(struct forward_ticket *ticket)
{
    struct forward *forward = ticket->forward;
    struct controller_change *change = ticket->change;
    const struct state *state = controller_state(forward->controller);
    struct command command = {
        .type = COMMAND_ENVELOPE,
        .envelope = {.broker_id = controller_node_id(forward->controller),
                     .origin = forward->controller->incarnation,
                     .ticket = ++forward->last_number,
                     .index = (int64_t)state->index,
                     .digest = state_digest(state),
                     .command = change->item.bytes}};
    enum err err = controller_change_expect(change);

    if (err != ERR_NONE) {
        return err;
    }
    map_remove(&forward->by_number, forward_key(&ticket->number));
    ticket->number = command.envelope.ticket;
    map_put(&forward->by_number, forward_key(&ticket->number), ticket);
    arena_reset(&ticket->arena);
    return command_encode(&command, state->schema_version, &ticket->arena,
                          &ticket->envelope);
}

static void forward_step(struct forward_ticket *ticket,
                         const struct forward_view *view)
{
    bool is_late = controller_peers_is_late(ticket->forward->controller,
                                            ticket->change->begun_ms);
    enum err err = ERR_NONE;

    switch (forward_core_next(&ticket->core, view, is_late)) {
    case FORWARD_WAIT:
        return;
    case FORWARD_SEND:
        err = forward_wrap(ticket);
        break;
    case FORWARD_REPEAT:
        break;
    case FORWARD_FAIL:
        err = ERR_NOT_CONTROLLER;
        break;
    case FORWARD_UNKNOWN:
        err = ERR_UNKNOWN_OUTCOME;
        break;
    }
    if (err == ERR_NONE) {
        forward_ask(ticket);
    } else {
        controller_change_fail(forward_end(ticket), err);
    }
}

static void forward_turn(struct env_task *task)
{
    struct forward *forward = container_of(task, struct forward, turn);
    const struct quorum *quorum = forward->controller->quorum;
    bool has_leader = controller_leader_id(forward->controller) >= 0;
    struct forward_view view = {.term = has_leader ? quorum_term(quorum) : 0,
                                .leads = quorum_is_leader(quorum),
                                .applied = quorum_applied(quorum),
                                .applied_term = quorum_applied_term(quorum)};
    struct list due;
    struct list *node;

    list_init(&due);
    if (forward->is_review_due) {
        forward->is_review_due = false;
        list_move(&forward->tickets, &due);
    }
    list_move(&forward->fresh, &due);
    /* NOLINTNEXTLINE(*StackAddressEscape): the local list ends empty */
    while ((node = list_pop(&due)) != NULL) {
        list_push(&forward->tickets, node);
        forward_step(container_of(node, struct forward_ticket, node), &view);
    }
}

void forward_send(struct forward *forward, struct controller_change *change)
{
    struct forward_ticket *ticket = MEM_NEW(struct forward_ticket);

    ticket->forward = forward;
    ticket->change = change;
    ticket->core.only_term = change->term;
    list_push(&forward->fresh, &ticket->node);
    env_soon(forward->controller->env, &forward->turn);
}

void forward_applied(struct forward *forward, const struct state_result *result)
{
    struct forward_ticket *ticket =
        uuid_eq(result->origin, forward->controller->incarnation)
            ? forward_find(forward, result->ticket)
            : NULL;

    if (ticket != NULL) {
        controller_change_applied(forward_end(ticket), result);
    }
}

void forward_installed(struct forward *forward)
{
    list_each_safe(node, &forward->tickets)
    {
        struct forward_ticket *ticket =
            container_of(node, struct forward_ticket, node);

        if (ticket->core.term != 0) {
            controller_change_fail(forward_end(ticket), ERR_UNKNOWN_OUTCOME);
        }
    }
}

void forward_review(struct forward *forward)
{
    if (!list_is_empty(&forward->tickets)) {
        forward->is_review_due = true;
        env_soon(forward->controller->env, &forward->turn);
    }
}

struct forward *forward_new(struct controller *controller)
{
    struct forward *forward = MEM_NEW(struct forward);

    forward->controller = controller;
    forward->turn.run = forward_turn;
    list_init(&forward->fresh);
    list_init(&forward->tickets);
    return forward;
}

void forward_free(struct forward *forward)
{
    must(list_is_empty(&forward->fresh) && list_is_empty(&forward->tickets));
    map_fini(&forward->by_number);
    mem_free(forward);
}
