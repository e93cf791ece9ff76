/* relay.c - passes a request of admin.sock to the brokers that must answer it.
 *
 * Brokers are asked one after the other, and this broker last. Their rows are
 * passed on unread: the command line merges them, outside the control loop. */
#include "server/admin/admin_private.h"

#include "metadata/model/feature_core.h"
#include "wire/verb_error.h"

enum { RELAY_TIMEOUT_MS = 8000 }; /* less than ASK_TIMEOUT_MS */

/* In the arena of the call. */
struct relay {
    struct admin_call *call;
    struct controller *controller;
    struct str line;
    enum admin_scope scope;
    int32_t to; /* the broker that was asked last; -1: none yet */
    struct controller_barrier barrier;
    struct mesh_call asked;
    struct str unsent; /* of its reply */
    bool is_last;      /* the reply ends the answer */
};

static void relay_next(struct relay *relay);

static void relay_pass(struct admin_call *call)
{
    struct relay *relay = call->own;
    size_t bytes = MIN(relay->unsent.len, (size_t)ADMIN_PART_BYTES);

    if (bytes > 0 && !call->is_gone) {
        fwrite(relay->unsent.ptr, 1, bytes, call->out);
        relay->unsent =
            str_sub(relay->unsent.ptr + bytes, relay->unsent.len - bytes);
        admin_continue(call, relay_pass);
        return;
    }
    mesh_call_end(&relay->asked);
    if (relay->is_last || call->is_gone) {
        admin_end(call);
    } else {
        relay_next(relay);
    }
}

static void relay_failed(struct relay *relay, enum err err)
{
    if (err == ERR_TOO_LARGE) {
        admin_fail(relay->call, "the answer of broker %d exceeds 64 MiB",
                   relay->to);
    } else if (relay->scope == ADMIN_REACHABLE ||
               relay->scope == ADMIN_CAPABLE) {
        relay_next(relay);
    } else {
        admin_fail(relay->call,
                   "broker %d did not answer (%s): see `tidemark cluster "
                   "status`",
                   relay->to, err_text(err));
    }
}

/* Parses only a reply that begins with an error, because rows can be long. */
static bool relay_lacks_verb(struct str reply, struct arena *arena)
{
    const struct str start = STR_LIT("{\"error\":");
    struct jsontree *line;

    return str_eq(str_sub(reply.ptr, MIN(reply.len, start.len)), start) &&
           jsontree_parse(reply, arena, &line, NULL) == ERR_NONE &&
           verb_error_read(line, NULL) == ERR_UNKNOWN_VERB;
}

static void relay_answered(struct mesh_call *asked)
{
    struct relay *relay = container_of(asked, struct relay, asked);
    const struct str done = STR_LIT(ADMIN_DONE_LINE);
    struct str reply = asked->reply;
    enum err err = asked->err;

    if (err != ERR_NONE) {
        mesh_call_end(asked);
        relay_failed(relay, err);
        return;
    }
    if (relay_lacks_verb(reply, &relay->call->arena)) {
        mesh_call_end(asked);
        if (relay->scope == ADMIN_CAPABLE) {
            relay_next(relay);
            return;
        }
        admin_refuse(
            relay->call, ERR_UNKNOWN_VERB,
            arena_printf(
                &relay->call->arena,
                VERB_ERROR_UNKNOWN
                " on broker %d, which runs an older version: upgrade it",
                relay->to)
                .ptr);
        return;
    }
    relay->is_last =
        relay->scope < ADMIN_ALL || reply.len < done.len ||
        !str_eq(str_sub(reply.ptr + reply.len - done.len, done.len), done);
    relay->unsent =
        str_sub(reply.ptr, reply.len - (relay->is_last ? 0 : done.len));
    relay_pass(relay->call);
}

static bool relay_can_name_caller(const struct admin_call *call)
{
    return controller_state(call->options->controller)->schema_version >=
           STATE_SCHEMA_OF_FEATURES;
}

bool relay_check_level(struct admin_call *call)
{
    struct why why;
    enum err err = feature_require(
        controller_state(call->options->controller)->schema_version,
        STATE_SCHEMA_OF_FEATURES, &why,
        "reaching another broker for this caller needs");

    if (err) {
        admin_refuse(call, err, why.text);
    }
    return !err;
}

static void relay_send(struct relay *relay, struct mesh *mesh)
{
    bool names_caller = !relay->call->principal->is_admin_socket ||
                        (caller_is_console_link(relay->call) &&
                         relay_can_name_caller(relay->call));
    struct writer *w;

    if (names_caller && !relay_check_level(relay->call)) {
        return;
    }
    relay->asked = (struct mesh_call){
        .to = relay->to,
        .purpose = MESH_ASK,
        .kind = names_caller ? ADMIN_MESH_CALLER_LINE : ADMIN_MESH_LINE,
        .timeout_ms = RELAY_TIMEOUT_MS,
        .done = relay_answered};
    w = mesh_call_begin(&relay->asked);
    if (names_caller) {
        caller_encode(w, relay->call);
    }
    writer_raw(w, relay->line.ptr, relay->line.len);
    mesh_call(mesh, &relay->asked);
}

static void relay_ask(struct relay *relay, int32_t to)
{
    struct mesh *mesh = controller_mesh(relay->controller);

    relay->to = to;
    if (to == controller_node_id(relay->controller)) {
        relay->call->verb->run(relay->call);
    } else if (mesh_state(mesh, to, MESH_CONTROL) == MESH_SILENT) {
        relay_failed(relay, ERR_REQUEST_TIMED_OUT);
    } else {
        relay_send(relay, mesh);
    }
}

static void relay_next(struct relay *relay)
{
    const struct brokers *brokers =
        controller_state(relay->controller)->brokers;
    int32_t self = controller_node_id(relay->controller);

    for (int32_t i = 0; i < brokers->count; i++) {
        const struct broker *broker = &brokers->items[i];

        if (broker->id > relay->to && broker->id != self &&
            broker->state == BROKER_LIVE) {
            relay_ask(relay, broker->id);
            return;
        }
    }
    relay_ask(relay, self);
}

/* The barrier has waited for the end of an election. */
static void relay_caught_up(struct controller_barrier *barrier)
{
    struct relay *relay = container_of(barrier, struct relay, barrier);
    int32_t leader = controller_quorum(relay->controller).leader_id;

    if (barrier->err != ERR_NONE || leader < 0) {
        admin_fail(relay->call, ADMIN_NO_CONTROLLER);
    } else {
        relay_ask(relay, leader);
    }
}

static void relay_to_named(struct relay *relay, const struct jsontree *broker)
{
    if (str_eq(broker->text, STR_LIT("all"))) {
        relay->scope = ADMIN_REACHABLE;
        relay_next(relay);
    } else if (broker->kind == JSONTREE_WHOLE && broker->whole >= 0 &&
               broker->whole <= INT32_MAX) {
        relay->scope = ADMIN_HERE;
        relay_ask(relay, (int32_t)broker->whole);
    } else {
        admin_fail(relay->call, "\"broker\" must be a node id or \"all\"");
    }
}

void relay_start(struct admin_call *call, struct str line)
{
    struct relay *relay = ARENA_NEW(&call->arena, struct relay);
    const struct jsontree *broker = admin_member(call, "broker");
    struct controller *controller = call->options->controller;

    *relay = (struct relay){
        .call = call,
        .controller = controller,
        .line = line,
        .scope = call->verb->scope,
        .to = -1,
        .barrier = {.controller = controller, .done = relay_caught_up}};
    call->own = relay;
    call->names_broker = controller_is_clustered(controller);
    if (broker != NULL && relay->scope != ADMIN_UNRELAYED) {
        relay_to_named(relay, broker);
    } else if (relay->scope == ADMIN_UNRELAYED || relay->scope == ADMIN_HERE ||
               !call->names_broker) {
        call->verb->run(call);
    } else if (relay->scope == ADMIN_CONTROLLER) {
        controller_catch_up(&relay->barrier);
    } else {
        relay_next(relay);
    }
}
