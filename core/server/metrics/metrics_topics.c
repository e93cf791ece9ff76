/* metrics_topics.c - topics, views and mirrors.
 *
 * Partitions are added up and have no series of their own: a store of metrics
 * would have to keep a hundred thousand of them. `tidemark topic describe` and
 * `tidemark group describe` tell of each. */
#include "server/metrics/metrics_private.h"

#include "base/must.h"
#include "plugin/view/view_read.h"
#include "server/workers/mirror_status.h"

#include <math.h>

/* Each costs some misses of the processor's cache. */
enum { METRICS_PARTITIONS_A_TURN = 2000 };

static void metrics_add_partition(struct metrics *m,
                                  const struct topic_partition *p,
                                  const struct replica *replica)
{
    int32_t self = controller_node_id(m->options->controller);
    bool is_here = broker_ids_have(p->replicas, p->replicas_count, self);
    struct replica_traffic traffic;

    m->broker[BROKER_PARTITIONS]++;
    m->broker[BROKER_UNDER_REPLICATED] +=
        p->leader >= 0 && p->isr_count < p->replicas_count - p->adding_count;
    m->broker[BROKER_UNDER_MIN_ISR] += p->isr_count < p->min_insync;
    m->broker[BROKER_OFFLINE] += p->leader < 0;
    m->broker[BROKER_MOVING] += topic_partition_is_moving(p);
    m->broker[BROKER_REPLICAS] += is_here;
    if (replica == NULL) {
        m->broker[BROKER_PARTITIONS_CLOSED] += is_here;
        return;
    }
    m->broker[BROKER_LEADERS] += replica_leads(replica);
    if (replica_leads(replica)) {
        int64_t stable = replica_last_stable_offset(replica);

        m->sums[TOPIC_UNSTABLE_RECORDS] +=
            (double)MAX(replica_high_watermark(replica) - stable, (int64_t)0);
    }
    traffic = replica_traffic(replica);
    m->sums[TOPIC_LOG_BYTES] += (double)replica_bytes(replica);
    m->sums[TOPIC_RECEIVED_RECORDS] += (double)traffic.records_in;
    m->sums[TOPIC_RECEIVED_BYTES] += (double)traffic.bytes_in;
    m->sums[TOPIC_SENT_RECORDS] += (double)traffic.records_out;
    m->sums[TOPIC_SENT_BYTES] += (double)traffic.bytes_out;
}

/* All partitions of the topic were added up. Gives whether that is enough for
 * this turn: a plugin may count thousands of things. */
static bool metrics_end_topic(struct metrics *m, const struct topic *topic)
{
    double *values = metrics_add(
        m, METRICS_TOPICS, METRICS_LABELS(m, NULL, {"topic", topic->name}));

    m->broker[BROKER_LOG_BYTES] += m->sums[TOPIC_LOG_BYTES];
    m->sums[TOPIC_PARTITIONS] = topic->partitions_count;
    if (values != NULL) {
        memcpy(values, m->sums, sizeof(m->sums));
    }
    if (values == NULL || !topic_has_plugins(topic)) {
        return false;
    }
    metrics_gather_plugins(m, topic);
    return true;
}

/* Returns as metrics_end_topic(). */
static bool metrics_add_view(struct metrics *m, const struct topic *view)
{
    const struct view_counts *counts = view_read_counts(view);
    double *values = metrics_add(m, METRICS_VIEWS,
                                 METRICS_LABELS(m, NULL, {"view", view->name}));

    if (values != NULL && counts != NULL) {
        values[0] = (double)atomic_load(&counts->scanned);
        values[1] = (double)atomic_load(&counts->shown);
    }
    if (values == NULL || !topic_has_plugins(view)) {
        return false;
    }
    metrics_gather_plugins(m, view);
    return true;
}

bool metrics_gather_topics(struct metrics *m)
{
    const struct replicas *replicas = m->options->replicas;

    bool is_enough = false;

    for (int i = 0; i < METRICS_PARTITIONS_A_TURN && !is_enough; i++) {
        const struct topic *topic;

        if (m->topic == m->topics.count) {
            metrics_gather_plugins(m, NULL);
            return false;
        }
        topic = m->topics.items[m->topic];
        if (topic_is_view(topic)) {
            is_enough = metrics_add_view(m, topic);
        } else if (!replicas_has(replicas, topic->id)) {
            m->partition = topic->partitions_count; /* it was deleted */
        } else if (m->partition < topic->partitions_count) {
            metrics_add_partition(
                m, &topic->partitions[m->partition],
                replicas_find(replicas, topic->id, m->partition));
            m->partition++;
            continue;
        } else {
            is_enough = metrics_end_topic(m, topic);
        }
        m->broker[BROKER_TOPICS] += !topic_is_view(topic);
        m->topic++;
        m->partition = 0;
        memset(m->sums, 0, sizeof(m->sums));
    }
    return true;
}

bool metrics_gather_mirrors(struct metrics *m)
{
    if (m->mirrors == NULL) {
        m->mirrors = mirror_status_walk(m->options->workers, &m->arena);
    }
    for (int i = 0; i < MIRROR_TOPICS_A_TURN; i++) {
        const struct mirror_status *at = mirror_status_next(m->mirrors);
        double *values;

        if (at == NULL) {
            return false;
        }
        values = metrics_add(m, METRICS_MIRRORS,
                             METRICS_LABELS(m, NULL, {"mirror", at->mirror},
                                            {"topic", at->topic}));
        if (values != NULL) {
            values[0] =
                at->state == MIRROR_IS_COPYING ? (double)at->lag : (double)NAN;
            values[1] = at->state == MIRROR_IS_WAITING && at->problem != NULL;
            values[2] = at->state == MIRROR_IS_STOPPED;
            values[3] = at->state == MIRROR_IS_PROMOTED;
        }
    }
    return true;
}
