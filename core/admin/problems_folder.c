/* problems_folder.c - reports replaced disks that partitions wait for, and
 * brokers whose metadata contradicts this broker's. */
#include "admin/problems.h"

#include "cluster/membership.h"

static void problems_add_awaited(struct problems *problems,
                                 const struct topic *topic, int32_t index)
{
    struct arena *arena = problems->arena;
    int32_t broker = topic->partitions[index].awaited.broker_id;

    problems_add(
        problems,
        &(struct problem){
            .kind = PROBLEM_FOLDER,
            .topic = topic->name,
            .partition = index,
            .text = arena_printf(arena,
                                 "broker %d runs with another data folder, and "
                                 "%s-%d waits for the former one",
                                 broker, topic->name.ptr, index),
            .remedy = arena_printf(
                arena,
                "start broker %d with its former data folder (is the volume "
                "mounted?); if that is lost, accept the loss with `tidemark "
                "cluster elect`",
                broker)});
}

void problems_find_awaited_disks(struct problems *problems)
{
    const struct controller *controller = problems->options->controller;
    const struct state *state = controller_state(controller);
    struct topic *topic;

    for (size_t at = 0; topics_next(&state->topics, &at, &topic);) {
        for (int32_t i = 0; i < topic->partitions_count; i++) {
            const struct topic_awaited *awaited = &topic->partitions[i].awaited;

            if (awaited->kind == TOPIC_AWAITS_DISK &&
                awaited->broker_id == controller_node_id(controller)) {
                problems_add_awaited(problems, topic, i);
            }
        }
    }
}

void problems_find_diverged_peer(struct problems *problems)
{
    int32_t node = membership_diverged_peer(
        controller_membership(problems->options->controller));

    if (node < 0) {
        return;
    }
    problems_add(
        problems,
        &(struct problem){
            .kind = PROBLEM_CONFLICT,
            .text = arena_printf(
                problems->arena,
                "broker %d has changes that the other brokers lack, because "
                "they went on from an old data folder; it stays out, and "
                "keeps its records",
                node),
            .remedy = arena_printf(
                problems->arena,
                "to go on with its data, stop all brokers and run `tidemark "
                "cluster recover` on broker %d; see \"A restored snapshot\" in "
                "the page Operating",
                node)});
}
