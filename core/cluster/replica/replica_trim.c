/* replica_trim.c - raises the start of a log.
 *
 * The start is stored on a disk thread, then raised. A leader answers when its
 * in-sync followers have done the same, so that a failover brings no deleted
 * record back. Where the start is shared, a trim is only an order for
 * start_offset.c.
 */
#include "cluster/replica/copy.h"

#include "base/mem.h"
#include "cluster/replica/loss_check.h"
#include "metadata/model/losses_core.h"
#include "storage/log/log_change.h"
#include "storage/log/log_space.h"

enum { TRIM_WAIT_MS = 15000, TRIM_RETRY_MS = 1000 };

/* On a disk thread: the start is stored. */
static void replica_trim_store(struct work *work)
{
    struct replica_trim *trim = container_of(work, struct replica_trim, work);

    trim->err = log_store_start(trim->replica->log, trim->offset, &trim->why);
}

static void replica_trim_stored(struct work *work);

/* Starts the next trim. One at a time: a lower start that is stored behind a
 * higher one would bring deleted records back after a crash. */
static void replica_trim_next(struct replica *replica)
{
    while (!list_is_empty(&replica->trims)) {
        struct replica_trim *trim =
            container_of(replica->trims.next, struct replica_trim, node);

        if (atomic_load(&replica->open) && !log_will_cut(replica->log)) {
            log_pin(replica->log);
            trim->work = (struct work){.run = replica_trim_store,
                                       .done = replica_trim_stored,
                                       .key = (uint64_t)(uintptr_t)trim,
                                       .client = trim->client};
            env_work(replica->env, &trim->work);
            return;
        }
        trim->err = replica_is_open(replica)
                        ? why_set(&trim->why, ERR_BUSY, "the log is being cut")
                        : replica_refusal(replica);
        list_remove(&trim->node);
        call_return(&trim->call);
    }
}

void replica_trims_answer(struct replica *replica)
{
    while (!list_is_empty(&replica->trimmed)) {
        struct replica_trim *trim =
            container_of(replica->trimmed.next, struct replica_trim, node);

        trim->start_offset = replica_shared_start(replica);
        if (replica->core.history_start >= 0) {
            trim->start_offset =
                MIN(trim->start_offset, replica->core.history_start);
        }
        trim->err = replica_refusal(replica);
        if (!trim->err &&
            (trim->start_offset < trim->offset ||
             !replica_core_all_start_at(&replica->core, trim->offset))) {
            if (env_now_ms(replica->env) < trim->deadline_ms) {
                return;
            }
            trim->err = ERR_REQUEST_TIMED_OUT;
        }
        list_remove(&trim->node);
        call_return(&trim->call);
    }
}

static void replica_trim_order(struct replica_trim *trim)
{
    struct replica *replica = trim->replica;

    list_push(&replica->trimmed, &trim->node);
    if (replica_leads(replica)) {
        replica->core.ordered_start =
            MAX(replica->core.ordered_start, trim->offset);
        if (trim->client != 0) {
            start_offset_hurry(replica->copy->copies);
        }
    }
    replica_trims_answer(replica);
    replica_advance(replica);
}

/* On the owner loop: the log begins there, unless it closes. */
static void replica_trim_stored(struct work *work)
{
    struct replica_trim *trim = container_of(work, struct replica_trim, work);
    struct replica *replica = trim->replica;

    if (!trim->err && atomic_load(&replica->open)) {
        /* A journal is trimmed all the time, and must not roll for that. */
        if (!topic_name_is_lanes(str_of(replica->topic_name))) {
            log_space_note_trim(replica->log, trim->offset);
        }
        trim->err = log_raise_start(replica->log, trim->offset, &trim->why);
        /* A roll needs space, and an unsynced segment cannot go yet. */
        if (log_space_is_wanted(replica->log) &&
            log_space_after(replica->log, 0).freed_bytes > 0) {
            replica_continue_retention(replica, TRIM_RETRY_MS);
        }
        replica_tell(replica); /* the last stable offset may have risen */
    }
    /* Of a log that closes, the start is on disk and not in memory. */
    trim->start_offset = MAX(log_local_start(replica->log), trim->offset);
    list_remove(&trim->node);
    replica_trim_next(replica);
    log_unpin(replica->log);
    if (!trim->err && trim->deadline_ms > 0 && replica->copy != NULL) {
        replica_trim_order(trim);
    } else {
        call_return(&trim->call);
    }
}

static void replica_trim_queue(struct call *call)
{
    struct replica_trim *trim = container_of(call, struct replica_trim, call);
    struct replica *replica = trim->replica;
    bool is_first = list_is_empty(&replica->trims);

    list_init(&trim->node);
    list_push(&replica->trims, &trim->node);
    if (is_first) {
        replica_trim_next(replica);
    }
}

static void replica_trim_begin(struct replica_trim *trim)
{
    if (trim->replica->core.start.is_shared) {
        replica_trim_order(trim);
    } else {
        replica_trim_queue(&trim->call);
    }
}

static void replica_trim_checked(struct loss_check *check)
{
    struct replica_trim *trim = check->arg;

    trim->err = replica_refusal(trim->replica);
    if (!trim->err && !replica_losses_finish(trim->replica, check)) {
        trim->err = ERR_NOT_LEADER_OR_FOLLOWER;
    }
    mem_free(check);
    if (trim->err) {
        call_return(&trim->call);
    } else {
        replica_trim_begin(trim);
    }
}

static void replica_trim_check(struct replica_trim *trim)
{
    static const int8_t causes[] = {[TRIM_CONFIRMED] = LOSS_TRIM,
                                    [TRIM_BY_CLIENT] = LOSS_CLIENT,
                                    [TRIM_BY_MIRROR] = LOSS_RETENTION};
    struct loss_check *check =
        replica_losses_prepare(trim->replica, trim->offset);

    if (check == NULL) {
        replica_trim_begin(trim);
        return;
    }
    check->deletion.cause = causes[trim->origin];
    check->done = replica_trim_checked;
    check->arg = trim;
    loss_check_start(check);
}

static void replica_trim_run(struct call *call)
{
    struct replica_trim *trim = container_of(call, struct replica_trim, call);

    trim->deadline_ms = env_now_ms(trim->replica->env) + TRIM_WAIT_MS;
    trim->err = replica_refusal(trim->replica);
    if (!trim->err && trim->offset > replica_high_watermark(trim->replica)) {
        trim->err = why_set(&trim->why, ERR_OFFSET_OUT_OF_RANGE,
                            "offset %lld is not committed yet",
                            (long long)trim->offset);
    }
    if (trim->err) {
        call_return(call);
    } else {
        replica_trim_check(trim);
    }
}

static void replica_trim_returned(struct call *call)
{
    struct replica_trim *trim = container_of(call, struct replica_trim, call);

    trim->done(trim);
}

void replica_trim(struct replica_trim *trim)
{
    trim->call.run = replica_trim_run;
    trim->call.done = replica_trim_returned;
    call_start(&trim->call, trim->replica->loop);
}

void replica_trim_copy(struct replica_trim *trim)
{
    trim->deadline_ms = 0; /* it waits for nobody */
    trim->call.run = replica_trim_queue;
    trim->call.done = replica_trim_returned;
    call_start(&trim->call, trim->replica->loop);
}

static void replica_trim_followed(struct replica_trim *trim)
{
    struct replica *replica = trim->replica;
    char name[COPY_NAME_BYTES];

    replica->copy->trim = NULL;
    replica->copy->has_failed_trim = trim->err != ERR_NONE;
    if (replica_is_open(replica)) {
        if (trim->err) {
            trace_gated(&replica->copy->copies->warnings,
                        env_now_ms(replica->env), 2,
                        "partition \"%s\": cannot delete old records, will "
                        "retry: %s",
                        copy_name(replica->copy, name), trim->why.text);
        }
        replica_continue_retention(replica, trim->err ? TRIM_RETRY_MS : 0);
        replica_advance(replica);
    }
    mem_free(trim);
}

void replica_follow_start(struct replica *replica,
                          const struct replica_ends *ends)
{
    const struct replica_core *core = &replica->core;
    struct copy *copy = replica->copy;
    int64_t to = start_offset_core_wanted(core, ends);
    char name[COPY_NAME_BYTES];

    if (to <= ends->start || copy->trim != NULL || copy->has_failed_trim ||
        log_change_holds_start(replica->log)) {
        return;
    }
    /* Below feature level 9, nothing else tells of a leader's wrong start. */
    if (!core->start.is_shared && core->role == REPLICA_FOLLOWER &&
        copy_topic(copy) != NULL) {
        trace(TRACE_INFO,
              "partition \"%s\": deleting offsets %lld to %lld, because broker "
              "%d has deleted them",
              copy_name(copy, name), (long long)ends->start, (long long)to - 1,
              core->leader);
    }
    copy->trim = MEM_NEW(struct replica_trim);
    *copy->trim = (struct replica_trim){
        .replica = replica, .offset = to, .done = replica_trim_followed};
    replica_trim_copy(copy->trim);
}
