/* registry_settle.c - sends the question of cluster/controller/spread.c, to
 * which a broker replies when it has applied an index. */
#include "plugin/registry/registry_settle.h"

#include "base/mem.h"
#include "cluster/rpc/mesh.h"
#include "wire/spread.h"

enum { SETTLE_CALL_MS = 1000 };

struct settle_call {
    struct mesh_call call;
    struct registry_settle *settle;
};

static void settle_count_down(struct registry_settle *settle)
{
    if (--settle->pending > 0) {
        return;
    }
    if (settle->silent < 0) {
        settle->revision = settle->asked;
    }
    settle->done(settle);
}

static void settle_replied(struct mesh_call *call)
{
    struct settle_call *ask = container_of(call, struct settle_call, call);
    struct registry_settle *settle = ask->settle;

    if (call->err != ERR_NONE) {
        settle->silent = call->to;
    }
    mesh_call_end(call);
    mem_free(ask);
    settle_count_down(settle);
}

static void settle_ask(struct registry_settle *settle, int32_t broker_id,
                       const struct spread_question *question)
{
    struct settle_call *ask = MEM_NEW(struct settle_call);

    ask->settle = settle;
    ask->call = (struct mesh_call){.to = broker_id,
                                   .purpose = MESH_SETTLE,
                                   .timeout_ms = SETTLE_CALL_MS,
                                   .done = settle_replied};
    spread_question_encode(mesh_call_begin(&ask->call), 0, question);
    settle->pending++;
    mesh_call(controller_mesh(settle->controller), &ask->call);
}

void registry_settle_start(struct registry_settle *settle)
{
    const struct state *state = controller_state(settle->controller);
    const struct spread_question question = {.index = (int64_t)state->index,
                                             .topic = STR_LIT("")};
    bool has_peers =
        controller_is_clustered(settle->controller) && state->brokers != NULL;

    if (settle->pending > 0) {
        return;
    }
    settle->pending = 1;
    settle->silent = -1;
    settle->asked = registry_revision(state->registry);
    for (int32_t i = 0; has_peers && i < state->brokers->count; i++) {
        const struct broker *broker = &state->brokers->items[i];

        if (broker->state != BROKER_FENCED &&
            broker->id != controller_node_id(settle->controller)) {
            settle_ask(settle, broker->id, &question);
        }
    }
    settle_count_down(settle);
}
