/* problems_unconfirmed.c - leaders that take no write after a crash, until
 * another replica confirms that their log is complete. */
#include "server/health/problems.h"

static void unconfirmed_add(struct problems *problems,
                            const struct topic *topic, int32_t index,
                            int32_t awaited)
{
    int32_t self = controller_node_id(problems->options->controller);

    problems_add(
        problems,
        &(struct problem){
            .kind = PROBLEM_UNCONFIRMED,
            .other_broker = awaited,
            .topic = topic->name,
            .partition = index,
            .text = arena_printf(
                problems->arena,
                "%s-%d takes no writes and cannot move: broker %d leads it "
                "after a crash, and waits to compare its log with that of "
                "broker %d",
                topic->name.ptr, index, self, awaited),
            .remedy = arena_printf(
                problems->arena,
                "start broker %d, with an empty folder if its disk is lost. To "
                "go on without it: `tidemark cluster elect %s --partition %d "
                "--broker %d`",
                awaited, topic->name.ptr, index, self)});
}

/* The broker that this leader waits for; -1: none. topic: may be NULL. */
static int32_t unconfirmed_awaited(const struct problems *problems,
                                   const struct topic *topic, int32_t index)
{
    const struct replica *replica;

    if (topic == NULL || index >= topic->partitions_count ||
        topic->partitions[index].elr_count == 0) {
        return -1;
    }
    replica = replicas_find(problems->options->replicas, topic->id, index);
    return replica != NULL && replica_leads(replica) &&
                   replica_is_unconfirmed(replica)
               ? topic->partitions[index].elr[0]
               : -1;
}

void problems_find_unconfirmed_leaders(struct problems *problems)
{
    const struct topics *topics =
        &controller_state(problems->options->controller)->topics;
    struct topic *topic;

    for (size_t at = 0; topics_next(topics, &at, &topic);) {
        const struct topic *lanes = topics_find_lanes(topics, topic);

        for (int32_t i = 0; !topic->is_lanes && i < topic->partitions_count;
             i++) {
            int32_t awaited = unconfirmed_awaited(problems, topic, i);

            if (awaited < 0) {
                awaited = unconfirmed_awaited(problems, lanes, i);
            }
            if (awaited >= 0) {
                unconfirmed_add(problems, topic, i, awaited);
            }
        }
    }
}
