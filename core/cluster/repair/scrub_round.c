/* scrub_round.c - the background scan: rounds over all copies, at a rate.
 *
 * 1. A while after the start, a job loads the position of the last run.
 * 2. A round lists the topics by id, and checks the metadata.
 * 3. For each copy it checks the small files, and then the batches that were
 *    flushed when it came to that copy. After each slice it waits as long as
 *    the rate demands.
 * 4. It stores its position each minute, at its end and at a stop.
 *
 * Exactly one of a timer, a job and a slice is pending at any time. */
#include "cluster/repair/scrub_private.h"

#include "base/array.h"
#include "base/mem.h"
#include "base/trace.h"
#include "cluster/repair/scrub_position.h"
#include <stdlib.h>

enum {
    ROUND_FIRST_MS = 60000, /* after a start */
    ROUND_SAVE_MS = 60000,
    ROUND_BUSY_MS = 200,
    ROUND_BUSY_TRIES = 50,  /* then the copy waits for the next round */
    ROUND_SKIPS_MAX = 1000, /* partitions of other brokers, in one turn */
    ROUND_SLICE_BYTES_MIN = 64 << 10,
};

struct round_topic {
    struct uuid id;
    int32_t partitions;
};

struct scrub_round {
    struct scrub *scrub;
    struct scrub_position position;
    bool is_loaded;
    bool is_unsaved;
    int64_t saved_ms;
    struct round_topic *topics; /* sorted by id; NULL: between rounds */
    size_t count;
    size_t at;
    int64_t end; /* of the copy, for this round; -1: its files come first */
    int32_t tries;
    bool is_pending; /* a job or a slice */
    struct env_timer timer;
    struct work work;
    struct scrub_slice slice;
};

static void round_run(struct scrub_round *round, void (*run)(struct work *work),
                      void (*done)(struct work *work))
{
    round->is_pending = true;
    round->work = (struct work){
        .run = run, .done = done, .key = (uint64_t)(uintptr_t)round};
    env_work(round->scrub->env, &round->work);
}

/* Ends a job or a slice. */
static void round_continue(struct scrub_round *round, int64_t delay_ms)
{
    round->is_pending = false;
    env_timer_set(round->scrub->env, &round->timer,
                  round->scrub->is_closing ? 0 : delay_ms);
}

/* ---- the position ---- */

/* Until the next round. A clock that went back does not make it longer. */
static int64_t round_delay_ms(const struct scrub_round *round)
{
    int64_t rested_ms =
        env_wall_ms(round->scrub->env) - round->position.ended_ms;

    return uuid_is_zero(round->position.topic_id) && round->topics == NULL
               ? round->scrub->options.pause_ms - MAX(rested_ms, 0)
               : 0;
}

static void round_load(struct work *work)
{
    struct scrub_round *round = container_of(work, struct scrub_round, work);

    round->position = scrub_position_load(round->scrub->env->disk,
                                          round->scrub->options.data_folder);
}

static void round_save(struct work *work)
{
    struct scrub_round *round = container_of(work, struct scrub_round, work);
    struct why why;

    if (scrub_position_save(round->scrub->env->disk,
                            round->scrub->options.data_folder, &round->position,
                            &why)) {
        trace(TRACE_DEBUG, "the scan's position is not stored: %s", why.text);
    }
}

static void round_loaded_or_saved(struct work *work)
{
    struct scrub_round *round = container_of(work, struct scrub_round, work);

    round->is_loaded = true;
    round->is_unsaved = false;
    round->saved_ms = env_now_ms(round->scrub->env);
    round->scrub->stats.round_ended_ms = round->position.ended_ms;
    round_continue(round, round_delay_ms(round));
}

/* ---- slices ---- */

static void round_next_partition(struct scrub_round *round)
{
    round->position.partition++;
    round->position.offset = 0;
    round->end = -1;
    round->tries = 0;
}

static void round_sliced(struct scrub_slice *slice)
{
    struct scrub_round *round = container_of(slice, struct scrub_round, slice);
    const struct verify *verify = &slice->verify;
    int64_t cost =
        (int64_t)MAX(verify->read_bytes, (uint64_t)SCRUB_SLICE_COST_MIN);
    int64_t delay_ms = cost * 1000 / round->scrub->options.bytes_per_second;

    if (round->scrub->is_closing || uuid_is_zero(verify->topic_id)) {
        round_continue(round, delay_ms);
        return;
    }
    round->is_unsaved = true;
    if (verify->err == ERR_BUSY && ++round->tries < ROUND_BUSY_TRIES) {
        round->end = verify->checks_files ? -1 : round->end;
        round_continue(round, MAX(delay_ms, ROUND_BUSY_MS));
        return;
    }
    if (verify->err && verify->err != ERR_CLOSED && verify->err != ERR_BUSY) {
        trace(TRACE_WARN, "the scan skips a partition in this round: %s",
              verify->why.text);
    }
    round->tries = 0;
    if (!verify->err && !verify->checks_files) {
        round->position.offset = verify->next;
    }
    if (verify->err || round->position.offset >= round->end) {
        round_next_partition(round);
    }
    round_continue(round, delay_ms);
}

static void round_submit(struct scrub_round *round, struct uuid topic_id,
                         bool checks_files)
{
    int64_t bytes = round->scrub->options.bytes_per_second / 8;

    round->is_pending = true;
    round->slice = (struct scrub_slice){
        .verify = {.checks_files = checks_files,
                   .topic_id = topic_id,
                   .from = round->position.offset,
                   .to = round->end,
                   .max_bytes = (uint32_t)MIN(MAX(bytes, ROUND_SLICE_BYTES_MIN),
                                              SCRUB_SLICE_BYTES)},
        .partition = round->position.partition,
        .done = round_sliced};
    scrub_submit(round->scrub, &round->slice);
}

/* ---- a round ---- */

static int round_compare(const void *a, const void *b)
{
    return uuid_cmp(((const struct round_topic *)a)->id,
                    ((const struct round_topic *)b)->id);
}

/* On a disk thread: there may be a hundred thousand topics. */
static void round_sort(struct work *work)
{
    struct scrub_round *round = container_of(work, struct scrub_round, work);

    qsort(round->topics, round->count, sizeof(*round->topics), round_compare);
    round->at = 0;
    while (round->at < round->count && uuid_cmp(round->topics[round->at].id,
                                                round->position.topic_id) < 0) {
        round->at++;
    }
}

static void round_sorted(struct work *work)
{
    round_submit(container_of(work, struct scrub_round, work), (struct uuid){0},
                 true);
}

static void round_begin(struct scrub_round *round)
{
    const struct topics *topics =
        &controller_state(round->scrub->options.controller)->topics;
    struct topic *topic;

    round->topics = mem_alloc(0); /* NULL would mean "not listed yet" */
    round->count = 0;
    round->end = -1;
    for (size_t at = 0; topics_next(topics, &at, &topic);) {
        *ARRAY_PUSH_LEAN(NULL, round->topics, round->count) =
            (struct round_topic){topic->id, topic->partitions_count};
    }
    round_run(round, round_sort, round_sorted);
}

static void round_end(struct scrub_round *round)
{
    mem_free(round->topics);
    round->topics = NULL;
    round->position =
        (struct scrub_position){.ended_ms = env_wall_ms(round->scrub->env)};
    round_run(round, round_save, round_loaded_or_saved);
}

/* Verifies a slice of the next copy that this broker has. */
static void round_step(struct scrub_round *round)
{
    struct scrub_position *position = &round->position;

    for (int i = 0; i < ROUND_SKIPS_MAX && round->at < round->count; i++) {
        const struct round_topic *topic = &round->topics[round->at];
        struct replica *replica;

        if (!uuid_eq(position->topic_id, topic->id)) {
            *position = (struct scrub_position){.ended_ms = position->ended_ms,
                                                .topic_id = topic->id};
        }
        replica = replicas_find(round->scrub->options.replicas, topic->id,
                                position->partition);
        if (replica != NULL) {
            bool is_new = round->end < 0;

            if (is_new) {
                round->end = log_flushed_end(replica_log(replica));
            }
            round_submit(round, topic->id, is_new);
            return;
        }
        round->at += position->partition >= topic->partitions - 1;
        round_next_partition(round);
    }
    if (round->at == round->count) {
        round_end(round);
    } else {
        round_continue(round, 0);
    }
}

static void round_free(struct scrub_round *round)
{
    struct scrub *scrub = round->scrub;

    mem_free(round->topics);
    mem_free(round);
    scrub->round = NULL;
    scrub_close_step(scrub);
}

static void round_fire(struct env_timer *timer)
{
    struct scrub_round *round = container_of(timer, struct scrub_round, timer);
    struct scrub *scrub = round->scrub;

    if (round->is_unsaved &&
        (scrub->is_closing ||
         env_now_ms(scrub->env) - round->saved_ms >= ROUND_SAVE_MS)) {
        round_run(round, round_save, round_loaded_or_saved);
    } else if (scrub->is_closing) {
        round_free(round);
    } else if (!round->is_loaded) {
        round_run(round, round_load, round_loaded_or_saved);
    } else if (round->topics == NULL) {
        round_begin(round);
    } else {
        round_step(round);
    }
}

struct scrub_round *scrub_round_open(struct scrub *scrub)
{
    struct scrub_round *round = MEM_NEW(struct scrub_round);

    round->scrub = scrub;
    round->timer.fire = round_fire;
    env_timer_set(scrub->env, &round->timer,
                  MIN(scrub->options.pause_ms, ROUND_FIRST_MS));
    return round;
}

void scrub_round_close(struct scrub_round *round)
{
    if (!round->is_pending) {
        env_timer_set(round->scrub->env, &round->timer, 0);
    }
}
