/* feed.c - from a follower's report to the records that it gets next. */
#include "cluster/replica/feed.h"

#include "base/mem.h"
#include "io/loop/cached.h"
#include "storage/log/log_job.h"

enum {
    FEED_BYTES = 1 << 20,        /* in one update; a larger batch comes alone */
    FEED_MOVE_BYTES_MIN = 512,   /* the same under a traffic limit, at least */
    FEED_PRODUCERS_MAX = 500000, /* in an UPDATE_PRODUCERS: at most 72 MiB */
    /* The loads of a feeder. Producers wait for a follower that is in sync, so
     * its loads do not queue behind those of partitions that catch up. */
    FEED_LOADS_MAX = 4,
    FEED_IN_SYNC_LOADS_MAX = 32,
    FEED_LOADED_MS = 5000, /* a follower repeats its report well within this */
};

/* The producer state for a follower. It outlives its feed while it is read. */
struct feed_export {
    struct log_export log;
    struct feed *feed; /* NULL: it was freed */
    bool is_done;
};

/* Cold records for a follower. It outlives its feed while it is read. */
struct feed_load {
    struct log_job job;
    struct feed *feed;             /* NULL: it was freed */
    struct feed_loads *loads;      /* that count it */
    struct log_snapshot *snapshot; /* NULL: the job is done */
    int64_t offset;
    uint32_t max_bytes;
    struct log_range range;
    enum err err;
};

struct feed {
    struct feeder *feeder;
    struct copy *copy; /* NULL: it has ended */
    struct list of_feeder;
    struct list of_copy;
    struct list due;
    struct log_cursor cursor;
    struct throttle throttle;
    struct copy_reply_update last; /* is sent when it has ended */
    struct feed_export *export;    /* for last; NULL: none */
    struct feed_load *load;        /* NULL: none */
};

/* NULL: the core no longer has the feed's session. */
static struct replica_follower *feed_follower(const struct feed *feed)
{
    struct replica_follower *follower =
        feed->copy == NULL ? NULL
                           : replica_core_follower(&feed->copy->replica->core,
                                                   feed->feeder->follower);

    return follower != NULL && follower->has_session &&
                   follower->session == feed->last.session &&
                   follower->broker_epoch == feed->last.broker_epoch
               ? follower
               : NULL;
}

static void feed_queue(struct feed *feed)
{
    if (list_is_empty(&feed->due)) {
        list_push(&feed->feeder->due, &feed->due);
        replication_send_soon(feed->feeder->copies);
    }
}

static void feed_end(struct feed *feed)
{
    struct replica_follower *follower = feed_follower(feed);

    if (follower != NULL) {
        follower->has_session = false;
    }
    feed->copy = NULL;
    list_remove(&feed->of_copy);
    feed_queue(feed);
}

static void feed_export_free(struct feed_export *export)
{
    mem_free(export->log.bytes);
    mem_free(export);
}

static void feed_load_free(struct feed_load *load)
{
    log_range_unpin(&load->range);
    mem_free(load);
}

static void feed_drop_load(struct feed *feed)
{
    if (feed->load == NULL) {
        return;
    }
    feed->load->feed = NULL;
    feed->load->loads->count--;
    if (feed->load->snapshot == NULL) {
        feed_load_free(feed->load);
    }
    feed->load = NULL;
}

static void feed_load_run(struct log_job *job)
{
    struct feed_load *load = container_of(job, struct feed_load, job);

    load->err = log_read_snapshot(load->snapshot, load->offset, load->max_bytes,
                                  &load->range);
}

/* Lets feed_find_gap() count the batch at offset as cached. */
static void feed_note_loaded(const struct feed *feed, int64_t offset)
{
    struct copies *copies = feed->feeder->copies;
    struct copy *copy =
        copy_find(copies, feed->last.topic, feed->last.partition);

    if (copy != NULL) {
        copy->loaded_offset = offset;
        copy->loaded_until_ms = env_now_ms(copies->env) + FEED_LOADED_MS;
    }
}

static void feed_load_done(struct log_job *job)
{
    struct feed_load *load = container_of(job, struct feed_load, job);
    bool is_current = log_snapshot_release(load->snapshot);

    load->snapshot = NULL;
    if (load->feed == NULL) {
        feed_load_free(load);
        return;
    }
    if (load->feed->copy == NULL) {
        feed_note_loaded(load->feed, load->offset);
    }
    feed_queue(load->feed);
    if (load->err && !is_current) { /* retention may have taken the segment */
        feed_drop_load(load->feed);
    }
}

/* Reads on a reader thread, and holds the feed back meanwhile. */
static void feed_load(struct feed *feed, struct feed_loads *loads,
                      struct log *log, int64_t offset, uint32_t max_bytes)
{
    list_remove(&feed->due);
    loads->count++;
    feed->load = MEM_NEW(struct feed_load);
    *feed->load = (struct feed_load){
        .job = {.log = log, .run = feed_load_run, .done = feed_load_done},
        .feed = feed,
        .loads = loads,
        .snapshot = log_snapshot_take(log),
        .offset = offset,
        .max_bytes = max_bytes};
    log_job_submit(&feed->load->job);
}

static void feed_free(struct feed *feed)
{
    feed_drop_load(feed);
    if (feed->export != NULL && feed->export->is_done) {
        feed_export_free(feed->export);
    } else if (feed->export != NULL) {
        feed->export->feed = NULL;
    }
    list_remove(&feed->of_feeder);
    list_remove(&feed->due);
    mem_free(feed);
}

void feeds_close(struct feeder *feeder)
{
    list_each_safe(node, &feeder->feeds)
    {
        struct feed *feed = container_of(node, struct feed, of_feeder);

        feed_end(feed);
        feed_free(feed);
    }
}

void feeds_end(struct copy *copy)
{
    list_each_safe(node, &copy->feeds)
    {
        feed_end(container_of(node, struct feed, of_copy));
    }
}

void feeds_offer(struct copy *copy, const struct replica_ends *ends,
                 bool is_tick)
{
    list_each_safe(node, &copy->feeds)
    {
        struct feed *feed = container_of(node, struct feed, of_copy);
        const struct replica_follower *follower = feed_follower(feed);

        if (follower == NULL) {
            feed_end(feed);
        } else if (replica_core_owes(&copy->replica->core, follower, ends,
                                     is_tick)) {
            feed_queue(feed);
        }
    }
}

/* A feed that tells the follower to retry, unless it gets a copy. */
static struct feed *feed_new(struct feeder *feeder,
                             const struct copy_request_report *report)
{
    struct feed *feed = MEM_NEW(struct feed);

    feed->feeder = feeder;
    feed->last = replica_core_retry(report);
    list_push(&feeder->feeds, &feed->of_feeder);
    list_init(&feed->of_copy);
    list_init(&feed->due);
    feed_queue(feed);
    return feed;
}

void feeds_renew(struct copy *copy, int32_t follower)
{
    struct copy_request_report any = {.topic = copy->replica->topic_id,
                                      .partition = copy->replica->partition};

    list_each(node, &copy->copies->feeders)
    {
        struct feeder *feeder = container_of(node, struct feeder, node);

        if (feeder->follower == follower) {
            (void)feed_new(feeder, &any);
        }
    }
}

static void feed_redirect(struct feed *feed)
{
    const struct replica *replica =
        replicas_find(feed->feeder->copies->replication->options.replicas,
                      feed->last.topic, feed->last.partition);

    if (replica != NULL && !loop_is_current(replica_loop(replica))) {
        feed->last.kind = UPDATE_ELSEWHERE;
        feed->last.loop = (int8_t)loop_index(replica_loop(replica));
    }
}

static void feed_exported(struct log_export *log)
{
    struct feed_export *export = container_of(log, struct feed_export, log);
    struct feed *feed = export->feed;
    struct copy *copy;

    if (feed == NULL) {
        feed_export_free(export);
        return;
    }
    export->is_done = true;
    feed_queue(feed);
    if (log->err) {
        feed->last.kind = UPDATE_RETRY;
    }
    copy =
        copy_find(feed->feeder->copies, feed->last.topic, feed->last.partition);
    if (copy != NULL && log->err && log->err != ERR_BUSY) {
        copy_warn(copy, "read the producers for", feed->feeder->follower,
                  log->err);
    }
}

/* Holds the feed's UPDATE_PRODUCERS back until the state is read. */
static void feed_export(struct feed *feed, struct copy *copy)
{
    list_remove(&feed->due);
    feed->export = MEM_NEW(struct feed_export);
    feed->export->feed = feed;
    feed->export->log = (struct log_export){.log = replica_log(copy->replica),
                                            .offset = feed->last.offset,
                                            .producers_max = FEED_PRODUCERS_MAX,
                                            .done = feed_exported};
    log_export_producers(&feed->export->log);
}

/* Finds out whether compaction has removed the follower's last committed epoch.
 * False: that batch is cold. The feed loads it, and then asks for a new report,
 * for which the batch counts as cached. */
static bool feed_find_gap(struct feed *feed, struct copy *copy,
                          const struct copy_request_report *report,
                          struct replica_ends *ends)
{
    struct log *log = copy->replica->log;
    int64_t from = MAX(report->committed_epoch_start, ends->start);
    struct log_cursor cursor = {0};
    struct log_range first;
    int64_t to;
    enum err err;

    if (!conflict_core_skips_epoch(report, ends, &to)) {
        return true;
    }
    cached_begin();
    err = log_read_written(log, from, 1, &cursor, &first);
    if (!cached_end()) {
        if (copy->loaded_offset != from ||
            env_now_ms(copy->copies->env) >= copy->loaded_until_ms) {
            feed_load(feed, &feed->feeder->behind, log, from, 1);
            return false;
        }
        err = log_read_written(log, from, 1, &cursor, &first);
    }
    log_range_unpin(&first);
    ends->has_gap = !err && first.end_offset > to;
    return true;
}

static void feed_begin(struct feed *feed, struct copy *copy,
                       const struct copy_request_report *report)
{
    struct replica_ends ends = replica_ends(copy->replica);
    struct copy_reply_update refusal;

    if (report->got_damage) {
        replica_verify(copy->replica, report->end_offset);
    }
    if (!feed_find_gap(feed, copy, report, &ends)) {
        return;
    }
    if (replica_core_accept(&copy->replica->core, feed->feeder->follower,
                            report, &ends, &refusal)) {
        feed->copy = copy;
        list_push(&copy->feeds, &feed->of_copy);
        isr_check_brokers(copy);
    } else {
        feed->last = refusal;
        if (refusal.kind == UPDATE_PRODUCERS) {
            feed_export(feed, copy);
        }
    }
}

void feed_take_report(struct feeder *feeder,
                      const struct copy_request_report *report)
{
    struct copy *copy =
        copy_find(feeder->copies, report->topic, report->partition);

    if (copy == NULL) {
        if (report->kind == REPORT_BEGIN) {
            feed_redirect(feed_new(feeder, report));
        }
        return;
    }
    if (report->asks_for_room) {
        replica_make_room_for_follower(copy->replica);
    }
    if (report->kind == REPORT_BEGIN) {
        feed_begin(feed_new(feeder, report), copy, report);
    } else if (replica_core_hear(&copy->replica->core, feeder->follower,
                                 report)) {
        feeder->progress_until_ms =
            feeder->copies->ticked_ms + copy->replica->core.lag_ms;
    }
    replica_advance(copy->replica);
}

/* The traffic limit in bytes a second; 0: none. A follower that the high
 * watermark waits for has none, or the limit would slow down producers. */
static int64_t feed_rate(struct feed *feed,
                         const struct replica_follower *follower)
{
    struct copies *copies = feed->feeder->copies;

    if (replica_core_waits_for(follower)) {
        return 0;
    }
    throttle_update(&feed->throttle, &copies->throttle_senders,
                    controller_image(copies->controller),
                    copy_topic(feed->copy), feed->last.partition,
                    follower->node);
    return throttle_rate(&feed->throttle);
}

/* Pins the follower's next records. If they are cold, the range stays empty,
 * and the feed is due again when they are loaded. */
static enum err feed_pin(struct feed *feed,
                         const struct replica_follower *follower,
                         uint32_t max_bytes, struct log_range *range)
{
    struct log *log = replica_log(feed->copy->replica);
    struct feed_load *load = feed->load;
    bool is_in_sync = replica_core_waits_for(follower);
    struct feed_loads *loads =
        is_in_sync ? &feed->feeder->in_sync : &feed->feeder->behind;
    enum err err;

    if (load != NULL && load->snapshot != NULL) {
        return ERR_NONE;
    }
    if (load != NULL && load->offset == follower->sent_end) {
        err = load->err;
        *range = load->range;
        load->range.pin = NULL;
        feed_drop_load(feed);
        return err;
    }
    feed_drop_load(feed);
    if (is_in_sync) { /* consumers may have used up the turn's limit */
        cached_begin_unlimited();
    } else {
        cached_begin();
    }
    err = log_read_written(log, follower->sent_end, max_bytes, &feed->cursor,
                           range);
    if (cached_end()) {
        return err;
    }
    if (loads->count < (is_in_sync ? FEED_IN_SYNC_LOADS_MAX : FEED_LOADS_MAX)) {
        feed_load(feed, loads, log, follower->sent_end, max_bytes);
    } else {
        list_push(&loads->waiting, &feed->due);
    }
    return ERR_NONE;
}

/* Reads under a traffic limit that all loops share. Over the limit it reads
 * nothing, and the next tick tries again. */
static enum err feed_read_limited(struct feed *feed,
                                  const struct replica_follower *follower,
                                  int64_t rate, struct log_range *range)
{
    struct copies *copies = feed->feeder->copies;
    struct throttle_clocks *clocks = &copies->replication->throttle_clocks;
    int64_t bytes = MIN(rate / (1000 / COPY_TICK_MS), (int64_t)FEED_BYTES);
    enum err err;

    if (feed->load == NULL && !throttle_allows(&feed->throttle, clocks,
                                               env_now_ms(copies->env) * 1000,
                                               (int64_t)COPY_TICK_MS * 1000)) {
        return ERR_NONE;
    }
    err = feed_pin(feed, follower,
                   (uint32_t)MAX(bytes, (int64_t)FEED_MOVE_BYTES_MIN), range);
    throttle_charge(&feed->throttle, clocks, range->bytes);
    return err;
}

static enum err feed_read(struct feed *feed,
                          const struct replica_follower *follower,
                          struct log_range *range)
{
    struct copy *copy = feed->copy;
    int64_t rate = feed_rate(feed, follower);
    enum err err = rate > 0 ? feed_read_limited(feed, follower, rate, range)
                            : feed_pin(feed, follower, FEED_BYTES, range);

    if (range->bytes > COPY_BATCH_BYTES_MAX) { /* from before it had copies */
        log_range_unpin(range);
        err = ERR_TOO_LARGE;
    }
    /* After retention has overtaken a follower, its next session restarts. */
    if (err && err != ERR_OFFSET_OUT_OF_RANGE) {
        copy_warn(copy, "read for", follower->node, err);
    }
    /* Damage has its own rules: the next leader may lack the same records. */
    if (err == ERR_DAMAGED) {
        replica_verify(copy->replica, follower->sent_end);
        replica_skip_oldest(copy->replica);
    } else if (err && err != ERR_OFFSET_OUT_OF_RANGE) {
        isr_core_fault(&copy->replica->core);
    }
    return err;
}

/* False: it has nothing to send now. */
static bool feed_update(struct feed *feed, struct arena *arena,
                        struct copy_reply_update *out)
{
    struct replica_follower *follower = feed_follower(feed);
    struct log_range range = {.fd = -1};
    struct replica_ends ends;

    if (follower == NULL || feed_read(feed, follower, &range)) {
        *out = feed->last;
        if (out->kind == UPDATE_PRODUCERS) {
            const struct log_export *state = &feed->export->log;
            struct str kept =
                arena_str(arena, str_sub(state->bytes, state->count));

            out->records.ptr = (const uint8_t *)kept.ptr;
            out->records.bytes = (int32_t)kept.len;
        }
        feed_end(feed);
        feed_free(feed);
        return true;
    }
    ends = replica_ends(feed->copy->replica);
    if (range.bytes == 0 && follower->sent_end < ends.end) {
        return false;
    }
    *out = replica_core_send(&feed->copy->replica->core, follower, &ends,
                             range.bytes > 0 ? range.end_offset : ends.end);
    out->topic = feed->last.topic;
    out->partition = feed->last.partition;
    if (range.bytes > 0) {
        out->records = mesh_splice_range(arena, &range);
    }
    if (follower->sent_end < ends.end) {
        feed_queue(feed);
    }
    return true;
}

/* The feeds that get the next turn. */
static struct list *feeds_next(struct feeder *feeder)
{
    if (!list_is_empty(&feeder->in_sync.waiting) &&
        feeder->in_sync.count < FEED_IN_SYNC_LOADS_MAX) {
        return &feeder->in_sync.waiting;
    }
    if (!list_is_empty(&feeder->behind.waiting) &&
        feeder->behind.count < FEED_LOADS_MAX) {
        return &feeder->behind.waiting;
    }
    return &feeder->due;
}

bool feed_next_update(struct feeder *feeder, struct arena *arena,
                      struct copy_reply_update *out)
{
    struct list *node;

    while ((node = list_pop(feeds_next(feeder))) != NULL) {
        if (feed_update(container_of(node, struct feed, due), arena, out)) {
            return true;
        }
    }
    return false;
}
