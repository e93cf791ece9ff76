/* history_measure.c - see history_measure.h. */
#include "server/metrics/history_measure.h"

enum {
    MEASURE_PARTITIONS_A_TURN = 2000,
    MEASURE_PAUSE_MS = 1,
    MEASURE_SECTION_BYTES_MAX = 4 << 20, /* of one report */
};

static struct env *measure_env(const struct history_measure *m)
{
    return loop_env(controller_loop(m->controller));
}

/* False: the section of its kind is full, and ends here. */
static bool measure_write(struct history_measure *m,
                          struct history_report_line *line)
{
    line->is_cut =
        writer_total(&m->writer) - m->section_start > MEASURE_SECTION_BYTES_MAX;
    history_report_write_line(&m->writer, line);
    return !line->is_cut;
}

/* ---- topics ---- */

static void measure_list_topic(struct topic *topic, void *arg)
{
    struct history_measure *m = arg;

    if (!topic_is_view(topic)) {
        m->topics[m->topics_left++] = topic;
    }
}

/* Followers count too, because they keep the counters of their time as the
 * leader. Returns the number of partitions. */
static int64_t measure_topic(struct history_measure *m,
                             const struct topic *topic)
{
    struct history_report_line line = {
        .key = {.kind = HISTORY_TOPIC, .topic = topic->name},
        .topic_id = topic->id};
    int64_t *counters = line.counters;

    for (int32_t i = 0; i < topic->partitions_count; i++) {
        const struct replica *replica =
            replicas_find(m->replicas, topic->id, i);

        if (replica != NULL) {
            struct replica_traffic traffic = replica_traffic(replica);

            counters[HISTORY_RECORDS_IN] += (int64_t)traffic.records_in;
            counters[HISTORY_BYTES_IN] += (int64_t)traffic.bytes_in;
            counters[HISTORY_RECORDS_OUT] += (int64_t)traffic.records_out;
            counters[HISTORY_BYTES_OUT] += (int64_t)traffic.bytes_out;
        }
    }
    if ((counters[HISTORY_BYTES_IN] > 0 || counters[HISTORY_BYTES_OUT] > 0) &&
        !measure_write(m, &line)) {
        m->topics_left = 0;
    }
    return topic->partitions_count;
}

/* ---- groups ---- */

/* group_measure.take */
static bool measure_take_pair(struct group_measure *groups,
                              const struct group_pair *pair)
{
    struct history_report_line line = pair->line;

    return measure_write(container_of(groups, struct history_measure, groups),
                         &line);
}

/* group_measure.resume */
static void measure_resume(struct group_measure *groups)
{
    struct history_measure *m =
        container_of(groups, struct history_measure, groups);

    env_timer_set(measure_env(m), &m->timer, 0);
}

/* ---- the turns ---- */

static void measure_turn(struct env_timer *timer)
{
    struct history_measure *m =
        container_of(timer, struct history_measure, timer);
    enum group_measure_state state = GROUP_MEASURE_GOES_ON;

    for (int64_t work = 0;
         m->topics_left > 0 && work < MEASURE_PARTITIONS_A_TURN; work++) {
        work += measure_topic(m, m->topics[--m->topics_left]);
    }
    if (m->topics_left == 0 && !m->has_topics) {
        m->has_topics = true;
        m->section_start = writer_total(&m->writer);
        group_measure_begin(&m->groups, m->controller, m->replicas, &m->arena);
    }
    if (m->has_topics) {
        state = group_measure_turn(&m->groups);
    }
    if (state == GROUP_MEASURE_IS_DONE) {
        m->done(m, writer_output(&m->writer));
    } else if (state == GROUP_MEASURE_GOES_ON) {
        env_timer_set(measure_env(m), timer, MEASURE_PAUSE_MS);
    }
}

void history_measure_start(struct history_measure *m)
{
    m->image = image_ref(controller_image(m->controller));
    m->topics = (const struct topic **)arena_array(
        &m->arena, (size_t)m->image->topics_count, sizeof(struct topic *));
    image_each_topic(m->image, measure_list_topic, m);
    m->groups.take = measure_take_pair;
    m->groups.resume = measure_resume;
    writer_init(&m->writer, &m->arena, 1024);
    history_report_write_head(&m->writer, &m->head);
    m->timer.fire = measure_turn;
    env_timer_set(measure_env(m), &m->timer, 0);
}

void history_measure_end(struct history_measure *m)
{
    env_timer_stop(measure_env(m), &m->timer);
    group_measure_end(&m->groups);
    image_unref(m->image);
    arena_reset(&m->arena);
}
