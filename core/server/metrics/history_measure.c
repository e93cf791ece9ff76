/* history_measure.c - see history_measure.h. */
#include "server/metrics/history_measure.h"

#include "base/mem.h"
#include "storage/log/log_job.h"
#include "wire/batch.h"

enum {
    /* Work is counted in visits to a partition. */
    MEASURE_WORK_A_TURN = 2000,
    MEASURE_READ_WORK = 100,
    MEASURE_READ_BYTES_A_WORK = 1024,
    MEASURE_PAUSE_MS = 1,

    /* Of one report. Beyond the reads, the age of unread records is unknown. */
    MEASURE_SECTION_BYTES_MAX = 4 << 20,
    MEASURE_READS_MAX = 10000,
    MEASURE_READ_BYTES_MAX = 128 << 20,
};

/* Finds the time of a group's first unread record. It may outlive the report.
 */
struct measure_read {
    struct log_job job;
    struct history_measure *measure; /* NULL: it has ended */
    struct history_values values;    /* of the partition */
    int64_t offset;
    int64_t at_ms;  /* -1: unknown */
    uint32_t bytes; /* of the batch, whose CRC the log may have checked */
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
 * leader. Returns the work. */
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

/* The time of the record at this offset, estimated from its batch's header. */
static int64_t measure_estimate_ms(const struct batch_header *batch,
                                   int64_t offset)
{
    double share = (double)MAX(offset - batch->base_offset, (int64_t)0) /
                   MAX(batch->last_offset_delta, 1);

    if ((batch->attributes & (BATCH_LOG_APPEND_TIME | BATCH_DELETE_HORIZON)) !=
            0 ||
        batch->base_timestamp < 0 ||
        batch->base_timestamp >= batch->max_timestamp || share >= 1) {
        return batch->max_timestamp;
    }
    return batch->base_timestamp +
           (int64_t)(share *
                     (double)(batch->max_timestamp - batch->base_timestamp));
}

static void measure_read_run(struct log_job *job)
{
    struct measure_read *read = container_of(job, struct measure_read, job);
    uint8_t bytes[BATCH_HEADER_BYTES];
    struct batch_header batch;
    struct log_range range;

    if (log_read(job->log, read->offset, 1, true, &range) || range.bytes == 0) {
        return;
    }
    read->bytes = range.bytes;
    range.bytes = sizeof(bytes); /* the parser reads only the header */
    if (!log_range_read(&range, bytes, NULL) &&
        !batch_header_parse(bytes, read->bytes, &batch)) {
        read->at_ms = measure_estimate_ms(&batch, read->offset);
    }
    log_range_unpin(&range);
}

/* Adds the partition of m->read to m->group. Returns the work. */
static int64_t measure_end_read(struct history_measure *m)
{
    struct measure_read read = *m->read;
    int64_t age_ms = MAX(env_wall_ms(measure_env(m)) - read.at_ms, (int64_t)0);

    mem_free(m->read);
    m->read = NULL;
    m->read_bytes_left -= read.bytes;
    read.values.of[HISTORY_BEHIND_MS] = read.at_ms < 0 ? NAN : (float)age_ms;
    history_values_add(&m->group.values, HISTORY_GROUP, &read.values);
    return MEASURE_READ_WORK + read.bytes / MEASURE_READ_BYTES_A_WORK;
}

static void measure_read_done(struct log_job *job)
{
    struct measure_read *read = container_of(job, struct measure_read, job);
    struct history_measure *m = read->measure;

    if (m == NULL) {
        mem_free(read);
    } else {
        (void)measure_end_read(m);
        env_timer_set(measure_env(m), &m->timer, 0);
    }
}

/* Adds the values to m->group, with the age of the first unread record. Returns
 * the work. */
static int64_t measure_behind(struct history_measure *m,
                              const struct lag_rates *p,
                              struct history_values values)
{
    int64_t offset = MAX(p->next, replica_start_offset(p->replica));
    /* The unread records may have been deleted. */
    bool is_behind =
        p->records > 0 && offset < replica_high_watermark(p->replica);

    if (!is_behind || m->reads_left-- <= 0 || m->read_bytes_left <= 0) {
        values.of[HISTORY_BEHIND_MS] = is_behind ? NAN : 0;
        history_values_add(&m->group.values, HISTORY_GROUP, &values);
        return 0;
    }
    m->read = MEM_NEW(struct measure_read);
    *m->read = (struct measure_read){.job = {.log = replica_log(p->replica),
                                             .run = measure_read_run,
                                             .done = measure_read_done},
                                     .measure = m,
                                     .values = values,
                                     .offset = offset,
                                     .at_ms = -1};
    if (log_job_try(&m->read->job)) {
        return measure_end_read(m);
    }
    log_job_submit(&m->read->job);
    return 0;
}

/* Adds a partition to m->group. Returns the work. */
static int64_t measure_partition(struct history_measure *m,
                                 const struct lag_rates *p)
{
    struct history_values values = {{0}};

    m->group.partitions++;
    /* A new leader may not know the last high watermark yet. */
    if (p->replica == NULL || !replica_is_settled(p->replica)) {
        return 0;
    }
    values.of[HISTORY_LAG] = (float)p->records;
    values.of[HISTORY_PRODUCED] = p->produced < 0 ? NAN : (float)p->produced;
    /* A group may take minutes to commit twice in each of its partitions. */
    values.of[HISTORY_CONSUMED] = (float)MAX(p->consumed, 0.0);
    m->group.led++;
    return measure_behind(m, p, values);
}

/* Returns as measure_write(). */
static bool measure_end_group(struct history_measure *m)
{
    return m->group.partitions == 0 || measure_write(m, &m->group);
}

/* Visits the next partition of a group. False: the report is complete. */
static bool measure_next_partition(struct history_measure *m, int64_t *work)
{
    const struct history_key *key = &m->group.key;
    struct lag_rates p;

    if (!lag_walk_next_rates(&m->walk, &p)) {
        (void)measure_end_group(m);
        return false;
    }
    if (str_is_null(p.topic)) {
        return true;
    }
    if (!str_eq(p.topic, key->topic) || !str_eq(p.group_id, key->group_id)) {
        if (!measure_end_group(m)) {
            return false;
        }
        m->group = (struct history_report_line){
            .key = {HISTORY_GROUP, arena_str(&m->arena, p.topic), p.group_id}};
    }
    *work += measure_partition(m, &p);
    return true;
}

/* ---- the turns ---- */

static void measure_turn(struct env_timer *timer)
{
    struct history_measure *m =
        container_of(timer, struct history_measure, timer);

    for (int64_t work = 0; work < MEASURE_WORK_A_TURN; work++) {
        if (m->topics_left > 0) {
            work += measure_topic(m, m->topics[--m->topics_left]);
        } else if (!m->has_topics) {
            m->has_topics = true;
            m->section_start = writer_total(&m->writer);
            lag_walk_begin(&m->walk, STR_NULL, &m->arena);
        } else if (!measure_next_partition(m, &work)) {
            m->done(m, writer_output(&m->writer));
            return;
        } else if (m->read != NULL) {
            return;
        }
    }
    env_timer_set(measure_env(m), timer, MEASURE_PAUSE_MS);
}

void history_measure_start(struct history_measure *m)
{
    m->image = image_ref(controller_image(m->controller));
    m->topics = (const struct topic **)arena_array(
        &m->arena, (size_t)m->image->topics_count, sizeof(struct topic *));
    image_each_topic(m->image, measure_list_topic, m);
    m->walk.controller = m->controller;
    m->walk.replicas = m->replicas;
    m->reads_left = MEASURE_READS_MAX;
    m->read_bytes_left = MEASURE_READ_BYTES_MAX;
    writer_init(&m->writer, &m->arena, 1024);
    history_report_write_head(&m->writer, &m->head);
    m->timer.fire = measure_turn;
    env_timer_set(measure_env(m), &m->timer, 0);
}

void history_measure_end(struct history_measure *m)
{
    if (m->read != NULL) {
        m->read->measure = NULL;
    }
    env_timer_stop(measure_env(m), &m->timer);
    lag_walk_end(&m->walk);
    image_unref(m->image);
    arena_reset(&m->arena);
}
