/* replica_retain.c - the timers for retention, compaction, idle files and the
 * memory of producers.
 *
 * Leaders and followers each run it on their own log. An idle log has none. */
#include "cluster/replica/replica_private.h"

#include "cluster/controller/controller.h"
#include "storage/log/log_txn.h"
#include "storage/log/log_expiry.h"
#include "storage/log/log_space.h"
#include "storage/log/log_tier.h"

/* From one round to the next while more segments are due. A round renames files
 * for some milliseconds, and a request needs several turns of the loop: with a
 * shorter pause it would wait for a round in each of them. */
enum { RETAIN_PAUSE_MS = 25 };

/* The log wants another round so soon if an obstacle has stopped a deletion. */
enum { RETAIN_RETRY_MS = 1000 };

/* From an append to the next round, if a tiered log can make room. */
enum { RETAIN_ROOM_MS = 250 };

/* Runs retention within delay_ms. */
static void replica_retain_in(struct replica *replica, int64_t delay_ms)
{
    int64_t at_ms = env_now_ms(replica->env) + delay_ms;

    if (at_ms < replica->retention_at_ms) {
        replica->retention_at_ms = at_ms;
        env_timer_set(replica->env, &replica->retention, delay_ms);
    }
}

/* Whether somebody has asked for the log since the last call. Those who ask
 * from now on send was_read again: it must have arrived before. */
static bool replica_take_read(struct replica *replica)
{
    bool was_read = replica->read_is_known;

    if (was_read) {
        replica->read_is_known = false;
        atomic_store(&replica->read, false);
    }
    return was_read;
}

/* Whether the log keeps expired records, as it does for a reader's sake. */
static bool replica_keeps_expired(const struct replica *replica)
{
    return log_expired_end(replica->log) > log_start_offset(replica->log);
}

/* Only the leader raises the local start, or lets producers wait. So a follower
 * asks it for room. */
static int64_t replica_retain_tiers(struct replica *replica, int64_t wall_ms)
{
    struct log *log = replica->log;
    bool is_short =
        (log_tiered_end(log) >= 0 || replica_keeps_expired(replica)) &&
        log_space_is_short(log, mirror_is_read_only(replica->mirror));

    replica->asks_for_room = is_short && !replica_leads(replica);
    return log_retain_tiers(
        log, wall_ms, is_short || log_local_start(log) < replica->asked_start);
}

static int64_t replica_delete_expired(struct replica *replica, int64_t wall_ms)
{
    int64_t due;
    int64_t tiers_due;

    log_expiry_limit(replica->log, replica_losses_allow(replica, 0),
                     replica_held_end(replica) > 0);
    due = log_retain(replica->log, wall_ms);
    tiers_due = replica_retain_tiers(replica, wall_ms);
    replica_losses_review_hold(replica);
    (void)replica_losses_allow(replica, log_expiry_wanted(replica->log));
    return MIN(due, tiers_due);
}

/* Deletes old segments, compacts the log and closes idle files. Runs again
 * while a file is open, and once more after somebody asked for the log, since
 * readers open files. */
void replica_retain(struct replica *replica)
{
    int64_t wall_ms =
        env_expiry_time(replica->env, wall_look(replica->wall, replica->env));
    int64_t due = replica_delete_expired(replica, wall_ms);
    bool has_uncommitted = log_expire_uncommitted(replica->log, wall_ms);

    replica->retention_at_ms = INT64_MAX;
    log_compact(replica->log, wall_ms);
    replica_check_folder_maybe(replica);
    if (log_close_idle(replica->log) || replica_take_read(replica) ||
        has_uncommitted) {
        due = MIN(due, replica->retention_check_ms);
    }
    if (due == 0) {
        replica_retain_in(replica, RETAIN_PAUSE_MS);
    } else if (due <= RETAIN_RETRY_MS && log_space_is_wanted(replica->log)) {
        replica_retain_in(replica, MIN((int64_t)RETAIN_RETRY_MS,
                                       replica->retention_check_ms));
    } else if (due != INT64_MAX) {
        replica_retain_in(replica, MAX(due, replica->retention_check_ms));
    }
}

void replica_continue_retention(struct replica *replica, int64_t pause_ms)
{
    replica_retain_in(replica, pause_ms + RETAIN_PAUSE_MS);
}

/* An idle log must free its memory too, because other topics may need it. */
static void replica_want_shed(struct replica *replica)
{
    atomic_store_explicit(&replica->producers_charged,
                          replica->producers.charged_count,
                          memory_order_relaxed);
    if (!replica->is_shed_set && producer_state_is_large(&replica->producers) &&
        atomic_load(&replica->open)) {
        replica->is_shed_set = true;
        env_timer_set(replica->env, &replica->shed, PRODUCER_SHED_MS);
    }
}

static void replica_shed(struct env_timer *timer)
{
    struct replica *replica = container_of(timer, struct replica, shed);

    producer_state_shed(
        &replica->producers,
        env_expiry_time(replica->env, wall_look(replica->wall, replica->env)));
    replica->is_shed_set = false;
    replica_want_shed(replica);
}

void replica_want_room(struct replica *replica)
{
    if (replica_is_open(replica) &&
        (replica->tiered != NULL || replica_keeps_expired(replica))) {
        replica_retain_in(replica, RETAIN_ROOM_MS);
    }
}

void replica_make_room_for_follower(struct replica *replica)
{
    if (log_tiered_end(replica->log) < 0) {
        /* The follower asks again in each round of its retention. */
        replica->follower_short_until_ms =
            env_now_ms(replica->env) +
            2 * MAX(replica->retention_check_ms, (int64_t)RETAIN_RETRY_MS);
        return;
    }
    replica->asked_start =
        MIN(log_local_start(replica->log) + 1, log_end_offset(replica->log));
    replica_want_room(replica);
}

void replica_want_retention(struct replica *replica)
{
    replica_want_shed(replica);
    replica_retain_in(replica, replica->retention_check_ms);
    if (replica->env->was_short) {
        replica_want_room(replica);
    }
}

int64_t replica_compaction_limit(void *arg)
{
    struct replica *replica = arg;
    int64_t stable_end = log_stable_end(replica->log);
    const struct image *image = controller_image(replica->controller);
    int64_t limit =
        backup_holds_limit(&replica->backup_bound, image->oldest_hold,
                           (int64_t)image->index, stable_end);

    if (limit < stable_end && atomic_load(&replica->open)) {
        replica_want_retention(replica); /* to notice the end of the hold */
    }
    return limit;
}

/* Somebody reads, on any loop, and opens files. */
static void replica_deliver_read(struct mail *mail)
{
    struct replica *replica = container_of(mail, struct replica, was_read);

    replica->read_is_known = true;
    if (atomic_load(&replica->open)) {
        replica_want_retention(replica);
    }
}

void replica_retain_init(struct replica *replica)
{
    replica->retention_at_ms = INT64_MAX;
    replica->shed.fire = replica_shed;
    replica->was_read.deliver = replica_deliver_read;
}

struct log *replica_log(struct replica *replica)
{
    if (!atomic_load_explicit(&replica->read, memory_order_relaxed) &&
        !atomic_exchange(&replica->read, true)) {
        mail_send(replica->loop, &replica->was_read);
    }
    return replica->log;
}
