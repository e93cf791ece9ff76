/* problems_growth.c - new brokers that the cluster waits for. Only the
 * controller reports them. */
#include "server/health/problems.h"

#include "cluster/controller/membership.h"

void problems_find_missing_brokers(struct problems *problems)
{
    struct controller *controller = problems->options->controller;
    struct membership_growth growth =
        membership_growth(controller_membership(controller));

    for (uint32_t i = 0; i < growth.missing_count; i++) {
        const struct membership_peer *peer = &growth.missing[i];

        problems_add(
            problems,
            &(struct problem){
                .kind = PROBLEM_GROWTH,
                .text = arena_printf(
                    problems->arena, "the cluster waits for broker %d at %s%s",
                    (int)peer->node_id, peer->address,
                    growth.needs_pair
                        ? ": new brokers get votes and replicas only when two "
                          "of them are ready, so that the loss of one stops "
                          "nothing"
                        : ", which has not finished joining and is silent; "
                          "topics may have fewer replicas until then"),
                .remedy = arena_printf(
                    problems->arena,
                    "start it, with an empty folder if its disk is lost; if it "
                    "runs, its log says why it cannot join. To go on without "
                    "it, remove it from cluster.peers, and reload broker %d",
                    (int)controller_node_id(controller))});
    }
}
