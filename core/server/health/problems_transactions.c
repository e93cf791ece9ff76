/* problems_transactions.c - old transactions that hold consumers back, in the
 * partitions that this broker leads, or by their pending offsets. */
#include "server/health/problems.h"

#include "base/escape.h"
#include "base/shell_word.h"
#include "base/units.h"
#include "storage/log/log_txn.h"
#include "config/settings/settings.h"
#include "wire/lane_id.h"

/* The first partition that a transaction holds, and the number of all. */
struct held {
    const struct topic *topic;
    int32_t partition;
    int64_t stable;
    int64_t high_watermark;
    int32_t count;
};

/* Other transactions of the partition may be as old, but wait behind this one.
 */
static bool problems_is_holder(struct replica *replica,
                               const struct transaction *it)
{
    int64_t holder = log_stable_holder(replica_log(replica));

    return holder < 0 ? txn_state_is_ending(it->head.state)
                      : lane_id_client(holder) == it->head.writer.id;
}

static struct held problems_find_held(const struct problems_options *options,
                                      const struct transaction *it)
{
    const struct topics *topics =
        &controller_state(options->controller)->topics;
    struct held held = {0};

    for (int32_t i = 0; i < it->partitions_count; i++) {
        struct txn_partition p = it->partitions[i];
        const struct topic *topic = topics_find_id(topics, p.topic_id);
        struct replica *replica =
            replicas_find(options->replicas, p.topic_id, p.index);
        struct replica_stats stats;

        if (topic == NULL || replica == NULL || !replica_leads(replica)) {
            continue;
        }
        stats = replica_stats(replica);
        if (stats.last_stable_offset < stats.high_watermark &&
            problems_is_holder(replica, it) && held.count++ == 0) {
            held = (struct held){topic, p.index, stats.last_stable_offset,
                                 stats.high_watermark, 1};
        }
    }
    return held;
}

static struct str problems_held_remedy(struct arena *arena,
                                       const struct transaction *it,
                                       int64_t age_ms)
{
    if (it->head.state != TXN_ONGOING) {
        return STR_LIT("it is decided, and ends when its partitions take "
                       "writes: start their replicas, or free disk space");
    }
    return arena_printf(
        arena,
        "restart its producer, wait for its timeout in %s, or run `tidemark "
        "transaction abort %s`; if such transactions are normal, raise "
        "limits.slow_transaction",
        units_duration_about(arena,
                             MAX(it->head.timeout_ms - age_ms, (int64_t)0)),
        shell_word(arena, it->id, "ID").ptr);
}

static void problems_add_held(struct problems *problems,
                              const struct transaction *it, int64_t age_ms)
{
    struct held held = problems_find_held(problems->options, it);
    struct problem problem = {.kind = PROBLEM_TRANSACTION,
                              .cause = "old",
                              .partition = held.partition,
                              .from = held.stable,
                              .to = held.high_watermark};
    struct arena *arena = problems->arena;

    if (held.count == 0) {
        return;
    }
    problem.topic = arena_str(arena, held.topic->name);
    if (problems->counts[problem.kind] < PROBLEMS_LISTED_MAX) {
        problem.text = arena_printf(
            arena,
            "transaction \"%s\" began %s ago, and holds read_committed "
            "consumers back at offset %lld of %s-%d%s",
            escape_text(arena, it->id).ptr, units_duration_about(arena, age_ms),
            (long long)held.stable, problem.topic.ptr, held.partition,
            held.count == 1
                ? ""
                : arena_printf(arena, ", and in %d more partition%s",
                               held.count - 1, held.count == 2 ? "" : "s")
                      .ptr);
        problem.remedy = problems_held_remedy(arena, it, age_ms);
    }
    problems_add(problems, &problem);
}

/* The first pending offset that keeps consumers from starting, or NULL. */
static const struct txn_offset *
problems_find_pending(const struct transaction *it)
{
    for (int32_t i = 0; i < it->offsets_count; i++) {
        if (!it->offsets[i]->is_superseded) {
            return it->offsets[i];
        }
    }
    return NULL;
}

static void problems_add_pending(struct problems *problems,
                                 const struct transaction *it, int64_t age_ms)
{
    const struct txn_offset *offset = problems_find_pending(it);
    struct problem problem = {.kind = PROBLEM_TRANSACTION, .cause = "old"};
    struct arena *arena = problems->arena;

    if (offset == NULL) {
        return;
    }
    if (problems->counts[problem.kind] < PROBLEMS_LISTED_MAX) {
        problem.text = arena_printf(
            arena,
            "transaction \"%s\" began %s ago, and has pending offsets of "
            "group \"%s\", whose consumers wait for it after a start or a "
            "rebalance",
            escape_text(arena, it->id).ptr, units_duration_about(arena, age_ms),
            escape_text(arena, offset->group_id).ptr);
        problem.remedy = problems_held_remedy(arena, it, age_ms);
    }
    problems_add(problems, &problem);
}

void problems_find_slow_transactions(struct problems *problems)
{
    const struct problems_options *options = problems->options;
    const struct transactions *all =
        &controller_state(options->controller)->transactions;
    int64_t now_ms =
        env_stamp_now(loop_env(controller_loop(options->controller)));
    const struct transaction *it = NULL;

    if (problems->is_disk_full) {
        return; /* their producers wait for space */
    }
    while ((it = transactions_next_active(all, it)) != NULL) {
        int64_t age_ms = now_ms - it->head.started_at_ms;

        if (age_ms < options->settings->limits.slow_transaction_ms) {
            continue;
        }
        problems_add_held(problems, it, age_ms);
        if (controller_term(options->controller) != 0) {
            problems_add_pending(problems, it, age_ms);
        }
    }
}
