/* problems_producers.c - names the topics whose new producers wait, because
 * limits.producer_memory is nearly used up. */
#include "server/health/problems.h"

#include "base/units.h"
#include "cluster/replica/replica_manager.h"
#include "storage/producer/producer_memory.h"

enum { PRODUCERS_WAIT_SHOWN_MS = 5 * 60 * 1000 }; /* after the last refusal */

static bool problems_has_waiting(const struct problems_options *options,
                                 const struct topic *topic)
{
    int64_t now_ms = env_now_ms(loop_env(loop_current()));

    for (int32_t i = 0; i < topic->partitions_count; i++) {
        const struct replica *replica =
            replicas_find(options->replicas, topic->id, i);
        int64_t at_ms = replica == NULL ? 0 : replica_producer_wait_ms(replica);

        if (at_ms != 0 && now_ms - at_ms < PRODUCERS_WAIT_SHOWN_MS) {
            return true;
        }
    }
    return false;
}

/* The topic with the most producer entries on this broker, or NULL. */
static const struct topic *
problems_find_largest(const struct problems_options *options)
{
    const struct topics *topics =
        &controller_state(options->controller)->topics;
    const struct topic *largest = NULL;
    uint64_t most = 0;
    struct topic *topic;

    for (size_t at = 0; topics_next(topics, &at, &topic);) {
        uint64_t entries = 0;

        for (int32_t i = 0; i < topic->partitions_count; i++) {
            const struct replica *replica =
                replicas_find(options->replicas, topic->id, i);

            entries += replica == NULL ? 0 : replica_producers_charged(replica);
        }
        if (entries > most) {
            most = entries;
            largest = topic;
        }
    }
    return largest;
}

static void problems_add_waiting(struct problems *problems,
                                 struct producer_memory *memory,
                                 const struct topic *topic,
                                 const struct topic *largest)
{
    struct arena *arena = problems->arena;

    problems_add(
        problems,
        &(struct problem){
            .kind = PROBLEM_PRODUCERS,
            .text = arena_printf(
                arena,
                "new producers of %s wait: broker %d needs %s of its "
                "limits.producer_memory (%s) to recognise the retries of the "
                "producers of the last %d minutes, mainly those of %s",
                topic->name.ptr,
                controller_node_id(problems->options->controller),
                units_size_about(arena, (int64_t)producer_memory_used(memory)),
                units_size_about(arena, (int64_t)memory->budget.limit_bytes),
                PRODUCER_RECENT_MS / 60000, largest->name.ptr),
            .remedy = arena_printf(
                arena,
                "raise limits.producer_memory and restart the broker, or "
                "make the applications of %s %s",
                largest->name.ptr,
                topic_has_partitioner(largest) &&
                        str_is_null(largest->partitioner->narrow)
                    ? "send to one partition, with the partitioner's setting "
                      "`narrow`"
                    : "reuse their producers")});
}

void problems_find_waiting_producers(struct problems *problems)
{
    const struct problems_options *options = problems->options;
    const struct topics *topics =
        &controller_state(options->controller)->topics;
    struct producer_memory *memory =
        options->replica_manager == NULL
            ? NULL
            : replica_manager_producer_memory(options->replica_manager);
    const struct topic *largest;
    struct topic *topic;

    if (producer_memory_pressure(memory) < PRODUCER_PRESSURE_CLIENTS) {
        return;
    }
    largest = problems_find_largest(options);
    for (size_t at = 0; topics_next(topics, &at, &topic);) {
        if (topic_has_lanes(topic) && problems_has_waiting(options, topic)) {
            problems_add_waiting(problems, memory, topic,
                                 largest == NULL ? topic : largest);
        }
    }
}
