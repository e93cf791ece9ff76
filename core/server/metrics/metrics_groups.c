/* metrics_groups.c - the lag of each group in each topic.
 *
 * The page pauses while a timestamp is read from the disk. It must also report
 * a disk that hangs, so it gives up such reads after some time. */
#include "server/metrics/metrics_private.h"

#include "coordinator/group/group_use_core.h"
#include "server/health/problems.h"

#include <math.h>

enum { METRICS_READS_MS = 3000 }; /* Prometheus waits for 10 s by default */

static struct env *metrics_env(const struct metrics *m)
{
    return loop_env(controller_loop(m->options->controller));
}

/* The largest of all brokers' values is the group's. Zero would hide a
 * partition that nobody can report. */
static double metrics_lag_seconds(const struct group_pair *pair)
{
    double ms = (double)pair->line.values.of[HISTORY_BEHIND_MS];

    return pair->line.led == 0 || pair->has_unsettled ||
                   (pair->has_leaderless && ms == 0)
               ? (double)NAN
               : ms / 1000;
}

/* group_measure.take */
static bool metrics_take_pair(struct group_measure *groups,
                              const struct group_pair *pair)
{
    struct metrics *m = container_of(groups, struct metrics, groups);
    const struct history_key *key = &pair->line.key;
    double *values =
        metrics_add(m, METRICS_GROUPS,
                    METRICS_LABELS(m, NULL, {"group", key->group_id},
                                   {"topic", key->topic}));

    if (values == NULL) { /* the rest is only counted */
        int64_t all =
            group_use_count_pairs(controller_state(m->options->controller)).all;

        m->broker[BROKER_LEFT_OUT] +=
            (double)MAX(all - PROBLEMS_METRICS_ROWS_MAX - 1, (int64_t)0);
        return false;
    }
    values[0] = (double)pair->records;
    values[1] = (double)pair->most_records;
    values[2] = (double)pair->lost;
    values[3] = metrics_lag_seconds(pair);
    return true;
}

/* group_measure.resume */
static void metrics_resume(struct group_measure *groups)
{
    http_conn_resume(container_of(groups, struct metrics, groups)->conn);
}

static void metrics_stop_reads(struct env_timer *timer)
{
    group_measure_stop_reads(
        &container_of(timer, struct metrics, reads)->groups);
}

bool metrics_gather_groups(struct metrics *m)
{
    enum group_measure_state state;

    if (m->groups.take == NULL) {
        m->groups.take = metrics_take_pair;
        m->groups.resume = metrics_resume;
        m->reads.fire = metrics_stop_reads;
        group_measure_begin(&m->groups, m->options->controller,
                            m->options->replicas, &m->arena);
        env_timer_set(metrics_env(m), &m->reads, METRICS_READS_MS);
        return true;
    }
    state = group_measure_turn(&m->groups);
    m->body.is_paused = state == GROUP_MEASURE_WAITS;
    return state != GROUP_MEASURE_IS_DONE;
}

void metrics_end_groups(struct metrics *m)
{
    env_timer_stop(metrics_env(m), &m->reads);
    group_measure_end(&m->groups);
}
