/* problems.c - gathers the problems of this broker. */
#include "server/health/problems.h"

static void (*const problems_sources[])(struct problems *problems) = {
    problems_find_conflicts,
    problems_find_damaged_metadata,
    problems_find_disk,
    problems_find_stall,
    problems_find_damage,
    problems_find_store,
    problems_find_refused_connections,
    problems_find_plugins,
    problems_find_pipelines,
    problems_find_mirrors,
    problems_find_queues,
    problems_find_held_wal,
    problems_find_forks,
    problems_find_old_secret,
    problems_find_awaited_disks,
    problems_find_diverged_peer,
    problems_find_certificates,
    problems_find_lost_seal_key,
    problems_find_slow_transactions,
    problems_find_many_transactional_ids,
    problems_find_waiting_producers,
    problems_find_lost_order,
    problems_find_many_groups,
    problems_find_omitted_metrics,
    problems_find_unconfirmed_leaders,
    problems_find_short_history,
    problems_find_wrong_clock,
    problems_find_other_defaults,
    problems_find_refused_config,
    problems_find_moved_brokers,
    problems_find_missing_brokers,
    problems_find_listeners,
    problems_find_missing_login,
    problems_find_lost_work,
    problems_find_expiring_work,
    problems_find_alerts,
};

static const struct {
    const char *name;
    bool is_fatal; /* `cluster status` exits with 1 */
} problem_kinds[PROBLEM_KINDS] = {
    [PROBLEM_LOST] = {"lost", true},
    [PROBLEM_CONFLICT] = {"conflict", true},
    [PROBLEM_METADATA] = {"metadata", true},
    [PROBLEM_UNCONFIRMED] = {"unconfirmed", true},
    [PROBLEM_ADVERTISE] = {"advertise", true},
    [PROBLEM_DAMAGED] = {"damaged", false},
    [PROBLEM_DISK] = {"disk", false},
    [PROBLEM_STALL] = {"stall", false},
    [PROBLEM_STORE] = {"store", false},
    [PROBLEM_CONNECTIONS] = {"connections", false},
    [PROBLEM_PLUGIN] = {"plugin", false},
    [PROBLEM_PIPELINE] = {"pipeline", false},
    [PROBLEM_MIRROR] = {"mirror", false},
    [PROBLEM_QUEUE] = {"queue", false},
    [PROBLEM_LOST_WORK] = {"lost_work", false},
    [PROBLEM_RETENTION] = {"retention", false},
    [PROBLEM_FOLDER] = {"folder", false},
    [PROBLEM_WAL] = {"wal", false},
    [PROBLEM_SECRET] = {"secret", false},
    [PROBLEM_CERTIFICATE] = {"certificate", false},
    [PROBLEM_SEAL_KEY] = {"seal_key", false},
    [PROBLEM_TRANSACTION] = {"transaction", false},
    [PROBLEM_PRODUCERS] = {"producers", false},
    [PROBLEM_ORDER] = {"order", false},
    [PROBLEM_GROUPS] = {"groups", false},
    [PROBLEM_HISTORY] = {"history", false},
    [PROBLEM_METRICS] = {"metrics", false},
    [PROBLEM_CLOCK] = {"clock", false},
    [PROBLEM_DEFAULTS] = {"defaults", false},
    [PROBLEM_CONFIG] = {"config", false},
    [PROBLEM_ADDRESS] = {"address", false},
    [PROBLEM_GROWTH] = {"growth", false},
    [PROBLEM_LOGIN] = {"login", false},
    [PROBLEM_LISTENER] = {"listener", false},
    [PROBLEM_ALERT] = {"alert", false},
};

const char *problem_kind_name(enum problem_kind kind)
{
    return problem_kinds[kind].name;
}

bool problem_is_fatal(const struct problem *problem)
{
    return problem->is_fatal || problem_kinds[problem->kind].is_fatal;
}

void problems_gather(struct problems *problems,
                     const struct problems_options *options,
                     struct arena *arena)
{
    *problems = (struct problems){
        .options = options, .arena = arena, .end = &problems->first};
    for (size_t i = 0; i < ARRAY_COUNT(problems_sources); i++) {
        problems_sources[i](problems);
    }
}
