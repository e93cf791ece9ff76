/* problems_folder.c - reports replaced disks that partitions wait for, the
 * copies of partitions that no replica may lead, and brokers whose metadata
 * contradicts this broker's. */
#include "server/health/problems.h"

#include "cluster/controller/membership.h"
#include "storage/log/log.h"
#include "cluster/replica/replicas.h"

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

/* An operator needs the ends of all copies to choose a leader. */
static void problems_add_candidate(struct problems *problems,
                                   const struct topic *topic, int32_t index)
{
    struct replica *replica =
        replicas_find(problems->options->replicas, topic->id, index);
    struct problem problem = {
        .kind = PROBLEM_FOLDER,
        .topic = topic->name,
        .partition = index,
        .remedy = STR_LIT("start all its brokers, and elect the copy with the "
                          "highest leader epoch, then the highest offset")};
    struct str copy;
    int64_t last;

    if (replica == NULL) {
        return;
    }
    last = log_end_offset(replica_log(replica)) - 1;
    copy = arena_printf(problems->arena,
                        "%s-%d is offline, and its copy on broker %d",
                        topic->name.ptr, index,
                        controller_node_id(problems->options->controller));
    problem.text =
        last < 0 ? arena_printf(problems->arena, "%s is empty", copy.ptr)
                 : arena_printf(problems->arena,
                                "%s ends with offset %lld, of leader epoch %d",
                                copy.ptr, (long long)last,
                                log_epoch_of(replica_log(replica), last));
    if (last < 0) {
        problem.remedy = STR_LIT(
            "elect this copy only if no other broker has records of it, not "
            "even in an old data folder; all its records are then lost");
    }
    problems_add(problems, &problem);
}

void problems_find_awaited_disks(struct problems *problems)
{
    const struct controller *controller = problems->options->controller;
    const struct state *state = controller_state(controller);
    struct topic *topic;

    for (size_t at = 0; topics_next(&state->topics, &at, &topic);) {
        for (int32_t i = 0; i < topic->partitions_count; i++) {
            const struct topic_partition *p = &topic->partitions[i];
            const struct topic_awaited *awaited = &p->awaited;

            if (awaited->kind == TOPIC_AWAITS_DISK &&
                awaited->broker_id == controller_node_id(controller)) {
                problems_add_awaited(problems, topic, i);
            } else if (awaited->kind == TOPIC_AWAITS_NOTHING && p->leader < 0 &&
                       p->elr_count == 0 && !topic->is_lanes) {
                problems_add_candidate(problems, topic, i);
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
                "the page Problems",
                node)});
}
