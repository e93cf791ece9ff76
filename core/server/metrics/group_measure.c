/* group_measure.c - see group_measure.h. */
#include "server/metrics/group_measure.h"

#include "base/mem.h"
#include "storage/log/log_estimate.h"
#include "storage/log/log_job.h"
#include "storage/log/log_txn.h"
#include "storage/producer/aborted_set_core.h"
#include "wire/batch.h"
#include "wire/marker.h"

enum {
    /* Work is counted in visits to a partition. */
    MEASURE_WORK_A_TURN = 2000,
    MEASURE_READ_WORK = 100,
    MEASURE_READ_BYTES_A_WORK = 1024,

    /* Of one walk. Beyond them, the age of unread records is unknown. */
    MEASURE_READS_MAX = 10000,
    MEASURE_READ_BYTES_MAX = 128 << 20,
    MEASURE_HIDDEN_MAX = 64, /* batches before one record */
};

/* Finds the time of a group's first unread record. It may outlive the walk. */
struct measure_read {
    struct log_job job;
    struct group_measure *measure; /* NULL: nobody waits for it */
    struct history_values values;  /* of the partition */
    int64_t offset;
    int64_t at_ms;  /* -1: unknown */
    uint32_t bytes; /* that the log has read, to check the batch's CRC */
};

/* ---- the age of unread records ---- */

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

/* False: the batch at the offset cannot be read. */
static bool measure_read_header(struct measure_read *read, int64_t offset,
                                struct batch_header *out)
{
    uint8_t bytes[BATCH_HEADER_BYTES];
    struct log_range range;
    uint32_t batch_bytes;
    bool is_read;

    if (log_read(read->job.log, offset, 1, true, &range) || range.bytes == 0) {
        return false;
    }
    batch_bytes = range.bytes;
    read->bytes += range.was_read ? batch_bytes : 0;
    range.bytes = sizeof(bytes); /* the parser reads only the header */
    is_read = !log_range_read(&range, bytes, NULL) &&
              !batch_header_parse(bytes, batch_bytes, out);
    log_range_unpin(&range);
    return is_read;
}

/* Whether no consumer gets a record of the batch, or that is unknown. */
static bool measure_is_hidden(struct log *log, const struct batch_header *batch)
{
    struct aborted_list aborted = {0};
    bool is_hidden;

    if (!batch_is_transactional_data(batch)) {
        return batch->record_count <= 0 ||
               (batch->attributes & BATCH_CONTROL) != 0;
    }
    is_hidden = log_find_aborted(log, batch->base_offset,
                                 batch->base_offset + 1, &aborted) != ERR_NONE;
    aborted_set_sort(&aborted);
    is_hidden |= aborted_set_find(&aborted, batch->producer_id,
                                  batch->base_offset) != NULL;
    aborted_list_fini(&aborted);
    return is_hidden;
}

/* A reader that has read a whole transaction stands at its marker. */
static void measure_read_run(struct log_job *job)
{
    struct measure_read *read = container_of(job, struct measure_read, job);
    struct batch_header batch;
    int64_t offset = read->offset; /* a try that meets cold bytes is repeated */

    read->at_ms = -1;
    for (int i = 0; i < MEASURE_HIDDEN_MAX; i++) {
        struct log_object object;

        if (log_find_stored_record(job->log, &offset, &object)) {
            read->at_ms = log_estimate_ms(&object, offset);
            return;
        }
        if (!measure_read_header(read, offset, &batch)) {
            return;
        }
        if (!measure_is_hidden(job->log, &batch)) {
            read->at_ms = measure_estimate_ms(&batch, offset);
            return;
        }
        offset = batch_last_offset(&batch) + 1;
    }
}

/* Adds the partition of m->read to m->pair. Returns the work. */
static int64_t measure_end_read(struct group_measure *m)
{
    struct measure_read read = *m->read;
    int64_t now_ms = env_wall_ms(loop_env(controller_loop(m->walk.controller)));

    mem_free(m->read);
    m->read = NULL;
    m->read_bytes_left -= read.bytes;
    read.values.of[HISTORY_BEHIND_MS] =
        read.at_ms < 0 ? NAN : (float)MAX(now_ms - read.at_ms, (int64_t)0);
    history_values_add(&m->pair.line.values, HISTORY_GROUP, &read.values);
    return MEASURE_READ_WORK + read.bytes / MEASURE_READ_BYTES_A_WORK;
}

static void measure_read_done(struct log_job *job)
{
    struct measure_read *read = container_of(job, struct measure_read, job);
    struct group_measure *m = read->measure;

    if (m == NULL) {
        mem_free(read);
    } else {
        (void)measure_end_read(m);
        m->resume(m);
    }
}

/* Adds the values to m->pair, with the age of the first unread record. Returns
 * the work. */
static int64_t measure_behind(struct group_measure *m,
                              const struct lag_rates *p,
                              struct history_values values)
{
    int64_t offset = MAX(p->next, replica_start_offset(p->replica));
    /* The unread records may have been deleted. */
    bool is_behind =
        p->records > 0 && offset < replica_high_watermark(p->replica);

    if (!is_behind || m->reads_left-- <= 0 || m->read_bytes_left <= 0) {
        values.of[HISTORY_BEHIND_MS] = is_behind ? NAN : 0;
        history_values_add(&m->pair.line.values, HISTORY_GROUP, &values);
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

void group_measure_stop_reads(struct group_measure *m)
{
    m->reads_left = 0;
    if (m->read != NULL) {
        struct history_values values = m->read->values;

        m->read->measure = NULL;
        m->read = NULL;
        values.of[HISTORY_BEHIND_MS] = NAN;
        history_values_add(&m->pair.line.values, HISTORY_GROUP, &values);
        m->resume(m);
    }
}

/* ---- the walk ---- */

static bool measure_is_leaderless(const struct group_measure *m,
                                  const struct lag_rates *p)
{
    const struct topics *topics = &controller_state(m->walk.controller)->topics;

    return topics_resolve(topics, topics_find(topics, p->topic))
               ->partitions[p->partition]
               .leader < 0;
}

/* Adds a partition to m->pair. Returns the work. */
static int64_t measure_partition(struct group_measure *m,
                                 const struct lag_rates *p)
{
    struct history_values values = {{0}};
    struct group_pair *pair = &m->pair;

    pair->line.partitions++;
    if (p->replica == NULL) {
        pair->has_leaderless |= measure_is_leaderless(m, p);
        return 0;
    }
    pair->records += p->records;
    pair->most_records = MAX(pair->most_records, p->records);
    pair->lost += p->lost;
    if (!replica_is_settled(p->replica)) {
        pair->has_unsettled = true;
        return 0;
    }
    values.of[HISTORY_LAG] = (float)p->records;
    values.of[HISTORY_PRODUCED] = p->produced < 0 ? NAN : (float)p->produced;
    /* A group may take minutes to commit twice in each of its partitions. */
    values.of[HISTORY_CONSUMED] = (float)MAX(p->consumed, 0.0);
    pair->line.led++;
    return measure_behind(m, p, values);
}

/* Returns as take(). */
static bool measure_end_pair(struct group_measure *m)
{
    return m->pair.line.partitions == 0 || m->take(m, &m->pair);
}

/* Visits the next partition, or finds the next group. False: it is done. */
static bool measure_step(struct group_measure *m, int64_t *work)
{
    const struct history_key *key = &m->pair.line.key;
    struct lag_rates p;

    if (!lag_walk_next_rates(&m->walk, &p)) {
        int64_t order_work = lag_order_step(&m->order);

        *work += order_work;
        if (order_work == 0) {
            (void)measure_end_pair(m);
        }
        return order_work > 0;
    }
    *work += 1;
    if (str_is_null(p.topic)) {
        return true;
    }
    if (!str_eq(p.topic, key->topic) || !str_eq(p.group_id, key->group_id)) {
        if (!measure_end_pair(m)) {
            return false;
        }
        m->pair = (struct group_pair){.line.key = {HISTORY_GROUP,
                                                   arena_str(m->arena, p.topic),
                                                   p.group_id}};
    }
    *work += measure_partition(m, &p);
    return true;
}

enum group_measure_state group_measure_turn(struct group_measure *m)
{
    for (int64_t work = 0; work < MEASURE_WORK_A_TURN;) {
        if (!measure_step(m, &work)) {
            return GROUP_MEASURE_IS_DONE;
        }
        if (m->read != NULL) {
            return GROUP_MEASURE_WAITS;
        }
    }
    return GROUP_MEASURE_GOES_ON;
}

void group_measure_begin(struct group_measure *m,
                         const struct controller *controller,
                         const struct replicas *replicas, struct arena *arena)
{
    m->arena = arena;
    m->walk.controller = controller;
    m->walk.replicas = replicas;
    m->reads_left = MEASURE_READS_MAX;
    m->read_bytes_left = MEASURE_READ_BYTES_MAX;
    lag_walk_begin(&m->walk, STR_NULL, arena);
    lag_order_begin(&m->order, &m->walk, arena);
}

void group_measure_end(struct group_measure *m)
{
    if (m->read != NULL) {
        m->read->measure = NULL;
    }
    lag_order_end(&m->order);
    lag_walk_end(&m->walk);
}
