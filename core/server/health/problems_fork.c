/* problems_fork.c - replicas whose committed records differ from the
 * leader's. The metadata lists them, so every broker reports the same. */
#include "server/health/problems.h"

static struct str conflict_text(struct arena *arena, const struct topic *topic,
                                int32_t index)
{
    const struct topic_partition *p = &topic->partitions[index];
    struct str brokers = arena_printf(arena, "%d", p->conflicting[0]);

    for (int32_t i = 1; i < p->conflicting_count; i++) {
        brokers = arena_printf(arena, "%s,%d", brokers.ptr, p->conflicting[i]);
    }
    return arena_printf(
        arena,
        "%s-%d has two histories: at offsets %lld to %lld, %s %s %s other "
        "committed records than %s. Both are kept",
        topic->name.ptr, index, (long long)p->conflict_from,
        (long long)p->conflict_to - 1,
        p->conflicting_count > 1 ? "brokers" : "broker", brokers.ptr,
        p->conflicting_count > 1 ? "have" : "has",
        p->leader < 0
            ? "the last leader"
            : arena_printf(arena, "the leader, broker %d", p->leader).ptr);
}

static void conflict_add(struct problems *problems, const struct topics *topics,
                         const struct topic *topic, int32_t index)
{
    const struct topic_partition *p = &topic->partitions[index];
    const struct topic *owner = topics_find_owner(topics, topic);

    problems_add(
        problems,
        &(struct problem){
            .kind = PROBLEM_CONFLICT,
            .topic = topic->name,
            .partition = index,
            .from = p->conflict_from,
            .to = p->conflict_to,
            .text = conflict_text(problems->arena, topic, index),
            .remedy = arena_printf(
                problems->arena,
                "compare them with `tidemark log dump`, then name the broker "
                "whose history continues: `tidemark cluster elect %s "
                "--partition %d --broker ID`. The other history moves to *.cut "
                "files",
                owner->name.ptr, index)});
}

void problems_find_forks(struct problems *problems)
{
    const struct topics *topics =
        &controller_state(problems->options->controller)->topics;
    struct topic *topic;

    for (size_t at = 0; topics_next(topics, &at, &topic);) {
        for (int32_t i = 0; i < topic->partitions_count; i++) {
            if (topic->partitions[i].conflicting_count > 0) {
                conflict_add(problems, topics, topic, i);
            }
        }
    }
}
