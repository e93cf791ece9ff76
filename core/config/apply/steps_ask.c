/* steps_ask.c - a call over MESH_ASK, whose reply is lines of JSON. */
#include "config/apply/steps_ask.h"

#include "wire/verb_error.h"

enum {
    ASK_RETRY_MS = 100,
    ASK_CALL_MS = 60000, /* a link to a hung broker closes much sooner */
};

static struct env *steps_ask_env(const struct steps_ask *ask)
{
    return loop_env(controller_loop(ask->controller));
}

static void steps_ask_take(struct steps_ask *ask, const struct jsontree *line)
{
    struct str error = jsontree_member(line, "error")->text;

    if (jsontree_member(line, "done")->whole != 0) {
        ask->outcome = STEPS_ASK_DONE;
    } else if (error.len > 0) {
        ask->outcome = verb_error_read(line, &ask->why) == ERR_UNKNOWN_VERB
                           ? STEPS_ASK_TOO_OLD
                           : STEPS_ASK_REFUSED;
    } else if (ask->row != NULL) {
        ask->row(ask, line);
    }
}

static void steps_ask_read(struct steps_ask *ask, struct str reply)
{
    struct arena arena = {0};
    const char *end;

    ask->outcome = STEPS_ASK_REFUSED;
    (void)why_set(&ask->why, ERR_MALFORMED, "its answer is incomplete");
    while (reply.len > 0 &&
           (end = memchr(reply.ptr, '\n', reply.len)) != NULL) {
        size_t bytes = (size_t)(end - reply.ptr);
        struct jsontree *line;

        if (jsontree_parse(str_sub(reply.ptr, bytes), &arena, &line,
                           &ask->why) != ERR_NONE) {
            break;
        }
        steps_ask_take(ask, line);
        arena_reset(&arena);
        reply = str_sub(end + 1, reply.len - bytes - 1);
    }
    arena_reset(&arena);
}

/* Sets the outcome after a failed call. False: the call is to be repeated. */
static bool steps_ask_gives_up(struct steps_ask *ask, enum err err)
{
    const struct brokers *brokers = controller_state(ask->controller)->brokers;
    const struct broker *self =
        brokers_find(brokers, controller_node_id(ask->controller));

    ask->outcome =
        brokers_is_live(brokers, ask->to) ? STEPS_ASK_SILENT : STEPS_ASK_DOWN;
    (void)why_set(&ask->why, err,
                  "broker %d did not answer (%s): see `tidemark cluster "
                  "status`",
                  ask->to, err_text(err));
    return ask->outcome == STEPS_ASK_DOWN || self == NULL ||
           self->state == BROKER_STOPPING ||
           env_now_ms(steps_ask_env(ask)) - ask->begun_ms >=
               STEPS_ASK_PATIENCE_MS;
}

static void steps_ask_answered(struct mesh_call *call)
{
    struct steps_ask *ask = container_of(call, struct steps_ask, call);
    enum err err = call->err;

    if (err == ERR_NONE) {
        steps_ask_read(ask, call->reply);
    }
    mesh_call_end(call);
    if (err == ERR_NONE || steps_ask_gives_up(ask, err)) {
        ask->done(ask);
    } else {
        env_timer_set(steps_ask_env(ask), &ask->retry, ASK_RETRY_MS);
    }
}

static void steps_ask_send(struct env_timer *timer)
{
    struct steps_ask *ask = container_of(timer, struct steps_ask, retry);

    ask->call = (struct mesh_call){.to = ask->to,
                                   .purpose = MESH_ASK,
                                   .timeout_ms = ASK_CALL_MS,
                                   .done = steps_ask_answered};
    writer_raw(mesh_call_begin(&ask->call), ask->request.ptr, ask->request.len);
    mesh_call(controller_mesh(ask->controller), &ask->call);
}

void steps_ask_start(struct steps_ask *ask)
{
    ask->begun_ms = env_now_ms(steps_ask_env(ask));
    ask->retry.fire = steps_ask_send;
    steps_ask_send(&ask->retry);
}
