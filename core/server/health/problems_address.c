/* problems_address.c - a broker that is down because it has another address
 * than this broker's cluster.peers has for it. */
#include "server/health/problems.h"

#include "cluster/rpc/mesh.h"

void problems_find_moved_brokers(struct problems *problems)
{
    struct controller *controller = problems->options->controller;
    const struct brokers *brokers = controller_state(controller)->brokers;

    for (int32_t i = 0; brokers != NULL && i < brokers->count; i++) {
        int id = brokers->items[i].id;
        const char *own = controller_member_address(controller, id);
        char dialled[MESH_ADDRESS_BYTES];

        if (own == NULL || brokers->items[i].state != BROKER_FENCED ||
            !mesh_address(controller_mesh(controller), id, dialled) ||
            strcmp(own, dialled) == 0) {
            continue;
        }
        problems_add(
            problems,
            &(struct problem){
                .kind = PROBLEM_ADDRESS,
                .other_broker = id,
                .text = arena_printf(
                    problems->arena,
                    "broker %d last started at %s, but broker %d looks for it "
                    "at %s",
                    id, own, (int)controller_node_id(controller), dialled),
                .remedy = arena_printf(
                    problems->arena,
                    "if it has moved, write %d@%s into cluster.peers of the "
                    "other brokers, and reload them; keep its data folder",
                    id, own)});
    }
}
