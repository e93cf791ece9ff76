/* wal_world.c - the logs of two loops share a write-ahead log, under faults.
 *
 *   wal_world FIRST LAST     prints a line for each seed that fails
 *   wal_world SEED SEED      also prints the trace of that seed
 *   BUG=cut wal_world ...    plants a bug, see below
 *
 * The logs, the write-ahead logs and the replay are the real code, with tiny
 * limits. Logs are written, rolled, cut, compacted, closed and removed. The
 * disk lacks space or descriptors, or fails. The process is killed or loses
 * power at any disk call, also in a replay. log_world.c adds idempotent
 * producers and repairs, for one log.
 *
 *   1. an acknowledged record stays where it was, unless it was cut;
 *   2. no record comes back after a cut, or appears in another log;
 *   3. no damage and no missing write-ahead file is reported;
 *   4. a high watermark survives once it is a few seconds old;
 *   5. flushes, closes and checkpoints end, and removals even on a full disk;
 *   6. a clean stop, a replay and a long silence leave no write-ahead file;
 *   7. a start finds the open and the aborted transactions of its batches.
 *
 * Each planted bug breaks a rule of core/storage/wal/README.md. A run that
 * begins with seed 1 fails unless it finds all of them.
 *
 *   answer     appends are acknowledged before the sync
 *   replay     a replay does not sync the segments
 *   discard    a file is discarded before its segments are synced
 *   watermark  a file is discarded before the flushed points are stored
 *   salt       the old records of a reused file stay valid
 *   cut, remove, close, roll    no WAL_FORGET is stored for that event
 *   topic      a replay ignores the topic id
 *   point      a replay ignores the flushed point
 *   barrier    a sync of the volume does nothing
 *   block      a write loses the earlier bytes of its first block
 *   loop       a checkpoint does not wait for the second loop
 *   full       a cut on a full disk removes files that another loop needs
 *   waiting    appends that waited behind a direct sync are not stored
 *   volume     a replay does not sync the volume
 *   recover    the syncs that a recovery has put off do nothing
 *   lower      a cut in steps does not sync the lowered point
 *   settle     a cut in steps does not sync the shorter segment
 *   hurry      a stop in a hurry makes the records of unsynced logs obsolete */
#include "base/arena.h"
#include "base/trace.h"
#include "storage/log/log_change.h"
#include "storage/log/log_hurry.h"
#include "lib/replay.h"
#include "sim/wal_disk.h"
#include <stdlib.h>

enum {
    STEPS = 300,
    SETTLE_MS = 3200,   /* a high watermark is stored by then */
    PATIENCE_MS = 3000, /* of a close */
    FULL_MS = 300,      /* a change finds space after so long */
};

static const char *const bug_names[BUG_COUNT] = {
    [BUG_NONE] = "",           [BUG_ANSWER] = "answer",
    [BUG_REPLAY] = "replay",   [BUG_DISCARD] = "discard",
    [BUG_SALT] = "salt",       [BUG_CUT] = "cut",
    [BUG_REMOVE] = "remove",   [BUG_CLOSE] = "close",
    [BUG_ROLL] = "roll",       [BUG_TOPIC] = "topic",
    [BUG_POINT] = "point",     [BUG_WATERMARK] = "watermark",
    [BUG_BARRIER] = "barrier", [BUG_BLOCK] = "block",
    [BUG_LOOP] = "loop",       [BUG_FULL] = "full",
    [BUG_WAITING] = "waiting", [BUG_VOLUME] = "volume",
    [BUG_RECOVER] = "recover", [BUG_LOWER] = "lower",
    [BUG_SETTLE] = "settle",   [BUG_HURRY] = "hurry"};

static struct partition *any_partition(void)
{
    return &w.partitions[below(w.count)];
}

static void failed(void *arg, const struct why *why)
{
    if (w.fault.failed == 0 && !w.is_full && !w.lacks_descriptors) {
        wrong("failed without a fault: %s", why->text);
    }
    say("failed: %s", why->text);
    w.has_failed = true;
    w.fault.for_good = true;
    w.fault.kinds = FAULT_ALL;
    fault_arm(&w.fault, 1);
    w.fault.failed = 1;
}

/* ---- time ---- */

static void acknowledge(void)
{
    for (int i = 0; i < w.count && !is_dead(); i++) {
        struct partition *p = &w.partitions[i];

        if (p->log != NULL && p->activity != REMOVING &&
            p->activity != CUTTING &&
            !(p->is_half_cut && log_flushed_end(p->log) <= p->opened_end)) {
            p->acked_end = MAX(p->acked_end, log_flushed_end(p->log));
            p->is_half_cut = false;
        }
    }
}

static void ignore_event(struct simevent *event)
{
}

/* Lets time pass, until the process ends or the partition's log is closed. */
static void run_until_closed(const struct partition *p, int64_t ms)
{
    struct simevent end = {.fire = ignore_event};

    simclock_put(&w.clock, &end, w.clock.now_us + ms * 1000);
    while (!is_dead() && simclock_is_waiting(&end) &&
           (p == NULL || p->log != NULL)) {
        must(simclock_step(&w.clock));
        acknowledge();
    }
    simclock_remove(&w.clock, &end);
}

static void run_for(int64_t ms)
{
    run_until_closed(NULL, ms);
}

/* Calls an action of an open log as an event of the loop. */
static void act(void (*action)(void *arg), struct partition *p)
{
    if (!is_dead() && p->log != NULL && p->activity == IDLE) {
        simenv_run(w.simenv, action, p);
        acknowledge();
    }
}

/* ---- actions of a log ---- */

static void sending_free(struct sending *sending)
{
    list_remove(&sending->node);
    mem_free(sending->append.batch);
    mem_free(sending);
}

static void appended(struct log_append *append, enum err err)
{
    if (err && err != ERR_CANCELLED && w.fault.failed == 0 && !w.is_full &&
        !w.lacks_descriptors) {
        wrong("an append failed: %s", err_name(err));
    }
    sending_free(container_of(append, struct sending, append));
}

static void append_one(struct partition *p)
{
    static const char value[1500];
    int32_t id = ++w.last_id;
    struct batch_record record = {
        .timestamp = id,
        .key = str_sub(&"abcdefgh"[id % KEYS], 1),
        .value = str_sub(value, (size_t)below(chance(5) ? 1500 : 200))};
    struct sending *sending = MEM_NEW(struct sending);
    struct batch_options options = BATCH_OPTIONS;
    struct batch_builder builder;
    struct txn_event txn = txn_of(p, id);
    struct control_marker marker = {
        .type = txn.kind == TXN_ABORT ? CONTROL_ABORT : CONTROL_COMMIT,
        .timestamp = id};
    struct arena arena = {0};
    struct str batch;

    if (txn.producer_id >= 0) {
        options.attributes = BATCH_TRANSACTIONAL;
        options.producer_id = txn.producer_id;
        options.producer_epoch = 0;
        options.base_sequence = id;
    }
    batch_builder_init(&builder, &arena, &options, 256);
    batch_builder_add(&builder, &record);
    must(batch_builder_finish(&builder, &batch) == ERR_NONE);
    if (txn.producer_id >= 0 && txn.kind != TXN_DATA) {
        batch = batch_control(&arena, &options, &marker);
    }
    sending->append =
        (struct log_append){.batch = (uint8_t *)mem_dup(batch.ptr, batch.len),
                            .bytes = (uint32_t)batch.len,
                            .leader_epoch = p->epoch,
                            .done = appended};
    arena_reset(&arena);
    list_push(&w.sendings, &sending->node);
    must(id < IDS_MAX && log_next_offset(p->log) < OFFSETS_MAX);
    p->ids[log_next_offset(p->log)] = id;
    w.owners[id] = p;
    p->has_appended = true;
    say("%s: record %d at %lld", p->folder, id,
        (long long)log_next_offset(p->log));
    log_append(p->log, &sending->append);
}

static void do_append(void *arg)
{
    for (int64_t n = below(3); n >= 0; n--) {
        append_one(arg);
    }
}

static void do_show(void *arg)
{
    struct partition *p = arg;

    p->committed_end = MAX(p->committed_end, log_flushed_end(p->log));
    log_set_visible_end(p->log, log_flushed_end(p->log));
}

static void do_epoch(void *arg)
{
    struct partition *p = arg;

    say("%s: epoch %d", p->folder, ++p->epoch);
    must(log_begin_epoch(p->log, p->epoch, NULL) == ERR_NONE);
}

static void do_clean_up(void *arg)
{
    struct partition *p = arg;
    int64_t wall_ms = env_wall_ms(simenv_env(w.simenv));

    (void)log_retain(p->log, wall_ms);
    (void)log_close_idle(p->log);
    log_compact(p->log, wall_ms);
}

static int64_t choose_cut(const struct partition *p)
{
    int64_t end = log_end_offset(p->log);
    int64_t lowest =
        MAX(log_local_start(p->log), p->config.compact ? p->committed_end : 0);
    int64_t to = end - below(chance(80) ? 6 : 40);

    return MAX(to, MIN(lowest, end));
}

static void do_truncate(void *arg)
{
    struct partition *p = arg;
    int64_t end = log_end_offset(p->log);
    int64_t to = choose_cut(p);
    enum err err;

    say("%s: truncate %lld to %lld", p->folder, (long long)end, (long long)to);
    p->acked_end = MIN(p->acked_end, to);
    p->stored_end = MIN(p->stored_end, to);
    p->activity = CUTTING;
    err = log_truncate(p->log, to, NULL);
    p->activity = IDLE;
    if (err || is_dead()) {
        p->is_half_cut = true;
        p->opened_end = end;
    } else if (to < end) { /* else a refused batch may outlive a power cut */
        model_cut(p, log_end_offset(p->log));
    }
}

/* As a follower does, whose leader's log begins or ends anywhere. */
static void do_restart(void *arg)
{
    struct partition *p = arg;
    int64_t start = log_local_start(p->log);
    int64_t to = start - 8 + below(log_end_offset(p->log) - start + 16);
    enum err err;

    to = MAX(to, 0);
    say("%s: restart at %lld", p->folder, (long long)to);
    p->acked_end = p->stored_end = 0;
    p->is_half_cut = true;
    p->activity = CUTTING;
    err = log_restart_at(p->log, to, NULL);
    p->activity = IDLE;
    if (!err && !is_dead()) {
        model_cut(p, 0);
        p->committed_end = to;
        p->is_half_cut = false;
    }
}

static void closed(void *arg)
{
    struct partition *p = arg;

    if (p->activity == REMOVING && !is_dead() && w.fault.failed == 0 &&
        !w.lacks_descriptors) {
        model_cut(p, 0);
        p->is_half_cut = false;
    }
    say("%s: closed", p->folder);
    p->log = NULL;
    p->activity = IDLE;
}

static void do_close(void *arg)
{
    struct partition *p = arg;

    say("%s: close", p->folder);
    p->activity = CLOSING;
    log_close(p->log, closed, p);
}

static void do_remove(void *arg)
{
    struct partition *p = arg;

    say("%s: remove", p->folder);
    p->acked_end = p->stored_end = 0;
    p->is_half_cut = true;
    p->activity = REMOVING;
    log_remove(p->log, closed, p);
}

/* ---- changes in steps ---- */

static void moved(void *arg)
{
    w.exposed = BUG_SETTLE;
    w.has_moved = true;
}

static void changed(void *arg, enum err err)
{
    w.change_err = err;
}

static void do_change(void *arg)
{
    const struct log_change_order *order = arg;

    log_change_start(((struct partition *)order->arg)->log, order);
}

static void do_interrupt(void *arg)
{
    bool finishes = chance(50);

    say("%s", finishes ? "finish" : "cancel");
    (finishes ? log_change_finish : log_change_cancel)(arg);
}

/* Runs a change to its end, while the other logs are written. */
static void change(struct partition *p, enum log_change_kind kind,
                   int64_t offset)
{
    bool is_cut = kind != LOG_CHANGE_SYNC;
    int64_t interruption = is_cut && chance(30) ? below(30) : -1;

    say("%s: change %d at %lld", p->folder, kind, (long long)offset);
    p->activity = CUTTING;
    w.exposed = is_cut ? BUG_LOWER : BUG_RECOVER;
    w.has_moved = false;
    simenv_run(w.simenv, do_change,
               &(struct log_change_order){kind, offset, moved, changed, p});
    for (int i = 0; !is_dead() && log_is_changing(p->log); i++) {
        if (i == PATIENCE_MS) {
            wrong("%s: the change does not end", p->folder);
        } else if (i == FULL_MS) {
            simdisk_limit(w.sim, UINT64_MAX);
        } else if (i == interruption || (w.has_moved && chance(30))) {
            simenv_run(w.simenv, do_interrupt, p->log);
        } else if (is_cut && chance(5)) {
            simenv_run(w.simenv, do_clean_up, p);
            act(do_append, any_partition());
        }
        run_for(below(3));
    }
    p->activity = IDLE;
    w.exposed = BUG_NONE;
}

static void check_stored_start(const struct partition *p)
{
    int64_t start = -1;

    if (!small_files_load_start(simdisk_disk(w.sim), p->folder, &start, NULL) &&
        start > log_end_offset(p->log)) {
        wrong("%s: a cancelled restart has stored its start", p->folder);
    }
}

static void cut_in_steps(struct partition *p, bool restarts)
{
    int64_t end = log_end_offset(p->log);
    int64_t to = restarts ? end + below(9) : choose_cut(p);
    int64_t kept = restarts ? 0 : to;

    p->acked_end = MIN(p->acked_end, kept);
    p->stored_end = MIN(p->stored_end, kept);
    change(p, restarts ? LOG_CHANGE_RESTART : LOG_CHANGE_TRUNCATE, to);
    if (is_dead() || (w.change_err && w.change_err != ERR_CANCELLED &&
                      w.change_err != ERR_FULL)) {
        p->is_half_cut = true;
        p->opened_end = end;
    } else if (w.has_moved && restarts) {
        model_cut(p, 0);
        p->committed_end = to;
        p->is_half_cut = false;
    } else if (w.has_moved && to < end) {
        model_cut(p, log_end_offset(p->log));
    } else {
        check_stored_start(p);
    }
}

/* ---- starts and stops ---- */

static void open_log(struct partition *p, bool is_clean)
{
    struct log_options options = {.folder = p->folder,
                                  .topic = STR_LIT("t"),
                                  .partition = p->number,
                                  .topic_id = p->topic_id,
                                  .config = p->config,
                                  .producers = p->producers,
                                  .wal = w.wals[loop_of(p)],
                                  .clean = is_clean,
                                  .failed = failed};
    uint64_t fault_at = w.fault.at;
    struct log_recovery report = {0};
    struct why why = {""};

    if ((chance(70) ? log_open_unsynced : log_open)(
            simenv_env(w.simenv), &options, &p->log, &report, &why)) {
        failed(NULL, &why);
    } else if (!is_dead() && log_needs_sync(p->log)) {
        change(p, LOG_CHANGE_SYNC, 0);
    }
    if (is_dead()) {
        return;
    }
    say("%s: opened [%lld, %lld)", p->folder, (long long)report.start_offset,
        (long long)report.end_offset);
    plant_in_log(p->log);
    fault_heal(&w.fault);
    check_recovery(p, &report);
    p->committed_end = MAX(p->committed_end, report.start_offset);
    if (p->is_half_cut) {
        p->committed_end = report.end_offset;
    }
    log_set_visible_end(p->log, report.visible_end);
    check_txns(p);
    w.fault.at = fault_at == 0 ? 0 : w.fault.calls + 1 + (uint64_t)below(40);
}

static void see_name(void *arg, const char *name, bool is_folder)
{
    if (names_ends_with(name, ".wal") || strstr(name, WAL_MARK) != NULL) {
        wrong("%s leaves %s", (const char *)arg, name);
    }
}

static void check_no_file(const char *after)
{
    must(!disk_list(simdisk_disk(w.sim), ROOT, see_name, (void *)after, NULL));
}

static void start(bool is_clean)
{
    struct redo_options options = {.sharing_min =
                                       w.seed % 4 == 0 ? SIZE_MAX : w.seed % 4};
    struct why why;
    enum err err;

    w.had_shortage = false;
    w.is_replaying = true;
    err = replay_with(&w.fault.disk, ROOT, options, &why);
    if (err == ERR_DAMAGED && strstr(why.text, "another topic") != NULL) {
        /* replace_folder() has deleted that topic. */
        w.skips_gaps = options.skips_gaps = true;
        err = replay_with(&w.fault.disk, ROOT, options, &why);
    }
    w.is_replaying = w.skips_gaps = false;
    if (err == ERR_DAMAGED) {
        wrong("a false alarm: %s", why.text);
    }
    if (err) {
        failed(NULL, &why);
        return;
    }
    check_no_file("a replay");
    for (int i = 0; i < LOOPS; i++) {
        w.wals[i] = wal_open(&(struct wal_options){.env = simenv_env(w.simenv),
                                                   .folder = ROOT,
                                                   .sibling = w.wals[0],
                                                   .limits = w.limits,
                                                   .failed = failed});
    }
    for (int i = 0; i < w.count && !is_dead(); i++) {
        open_log(&w.partitions[i], is_clean);
    }
}

/* The process ends at one of the next disk calls, or a call of these kinds
 * fails once. */
static void arm_fault(int64_t calls, unsigned kinds)
{
    if (w.fault.at == 0 && w.fault.failed == 0) {
        w.fault.for_good = chance(75);
        w.fault.tears = chance(50);
        w.fault.kinds = w.fault.for_good ? FAULT_ALL : kinds;
        fault_arm(&w.fault, 1 + (uint64_t)below(calls));
    }
}

static void new_topic_id(struct partition *p)
{
    p->topic_id = env_uuid(simenv_env(w.simenv));
}

static void end_process(void)
{
    simenv_crash(w.simenv);
    for (int i = 0; i < w.count; i++) {
        struct partition *p = &w.partitions[i];

        if (p->log != NULL || p->left != NULL) {
            log_abandon(p->log != NULL ? p->log : p->left);
        }
        p->log = p->left = NULL;
        p->activity = IDLE;
    }
    for (int i = 0; i < LOOPS; i++) {
        if (w.wals[i] != NULL) {
            wal_abandon(w.wals[i]);
        }
        w.wals[i] = NULL;
    }
    list_each_safe(node, &w.sendings)
    {
        sending_free(container_of(node, struct sending, node));
    }
    fault_arm(&w.fault, 0);
    w.has_failed = false;
    log_hurry(false);
}

/* While the process is down, another topic's log takes the folder's name. */
static void replace_folder(struct partition *p)
{
    char aside[NAMES_PATH_BYTES];
    enum err err;

    (void)snprintf(aside, sizeof(aside), ROOT "/aside-%llx",
                   (unsigned long long)simclock_random(&w.clock));
    err = disk_rename(&w.fault.disk, p->folder, aside, NULL);
    must(err == ERR_NONE || err == ERR_NOT_FOUND);
    must(!disk_sync_folder(&w.fault.disk, ROOT, NULL));
    say("%s: replaced", p->folder);
    model_cut(p, 0);
    new_topic_id(p);
    open_log(p, false);
    act(do_append, p);
    act(do_close, p);
    run_until_closed(p, PATIENCE_MS);
}

/* Only WAL_FORGET protects the compacted segments of such a log. */
static void lose_point(struct partition *p)
{
    char path[NAMES_PATH_BYTES];

    names_join(path, p->folder, NAMES_POINT);
    if (!disk_remove(&w.fault.disk, path, NULL)) {
        say("%s: lost its flushed point", p->folder);
        p->stored_end = 0;
    }
}

static void crash(void)
{
    bool loses_power = chance(65);

    say("%s", loses_power ? "power cut" : "killed");
    end_process();
    for (int i = 0; i < w.count && w.had_shortage && !loses_power; i++) {
        struct partition *p = &w.partitions[i];

        /* A log cuts a refused write off without a sync. */
        p->is_half_cut = true;
        p->opened_end = OFFSETS_MAX;
    }
    if (loses_power) {
        simdisk_crash(w.sim, simclock_random(&w.clock));
    }
    if (chance(8)) {
        replace_folder(any_partition());
    } else if (chance(30)) {
        lose_point(any_partition());
    }
    if (chance(30)) {
        arm_fault(150, FAULT_ALL);
    }
    start(false);
}

static void wait_closed(const struct partition *p)
{
    run_until_closed(p, PATIENCE_MS);
    if (p->log != NULL && !is_dead()) {
        wrong("%s does not close", p->folder);
    }
}

static void wal_closed(void *arg)
{
    *(struct wal **)arg = NULL;
}

static void do_close_wal(void *arg)
{
    wal_close(*(struct wal **)arg, wal_closed, arg);
}

static void stop(void)
{
    for (int i = 0; i < w.count; i++) {
        act(do_close, &w.partitions[i]);
    }
    for (int i = 0; i < w.count; i++) {
        wait_closed(&w.partitions[i]);
    }
    for (int i = 0; i < LOOPS && !is_dead(); i++) {
        simenv_run(w.simenv, do_close_wal, &w.wals[i]);
    }
    run_for(500);
    if (is_dead()) {
        return;
    }
    if (w.wals[0] != NULL || w.wals[1] != NULL || !simenv_is_idle(w.simenv)) {
        wrong("a write-ahead log does not close");
    }
    check_no_file("a clean stop");
}

/* ---- events ---- */

static void traffic(int64_t ms)
{
    for (int64_t n = below(4); n >= 0; n--) {
        act(do_append, any_partition());
    }
    run_for(below(ms));
}

static void stop_and_start(void)
{
    stop();
    if (!is_dead()) {
        say("stopped");
        if (chance(50)) {
            simdisk_crash(w.sim, simclock_random(&w.clock));
        }
        start(true);
    }
}

static void do_forget(void *arg)
{
    wal_forget(&((struct log *)arg)->flush.wal.member);
}

/* The stop runs out of time, so the write-ahead files stay. */
static void hurry_and_start(void)
{
    int64_t ends[PARTITIONS_MAX] = {0};

    for (int i = 0; i < w.count && !is_dead(); i++) {
        struct partition *p = &w.partitions[i];

        if (chance(25)) { /* the remaining logs begin to close in the hurry */
            log_hurry(true);
        }
        act(do_close, p);
        ends[i] = p->is_half_cut ? 0 : log_end_offset(p->log);
        p->left = wal_holds(&p->log->flush.wal.member) ? p->log : NULL;
    }
    run_for(below(chance(50) ? 1 : 20));
    say("hurry");
    log_hurry(true);
    for (int i = 0; i < w.count; i++) {
        struct partition *p = &w.partitions[i];

        wait_closed(p);
        if (!is_dead()) { /* a clean stop keeps all that was written */
            p->acked_end = MAX(p->acked_end, ends[i]);
        }
        if (w.bug == BUG_HURRY && p->left != NULL && !is_dead()) {
            simenv_run(w.simenv, do_forget, p->left);
        }
    }
    run_for(below(2 * w.limits.idle_ms));
    if (!is_dead()) {
        end_process();
        if (w.had_shortage || chance(70)) {
            simdisk_crash(w.sim, simclock_random(&w.clock));
        }
        start(true);
    }
}

/* Closes or removes a log while the others go on, and opens it again. */
static void reopen(struct partition *p, bool removes)
{
    act(removes ? do_remove : do_close, p);
    traffic(10);
    wait_closed(p);
    if (is_dead()) {
        return;
    }
    if (removes && chance(40)) {
        model_cut(p, 0);
        new_topic_id(p);
    }
    open_log(p, false);
    if (chance(50)) {
        act(do_truncate, p);
    }
    act(do_append, p);
}

/* Space or descriptors are lacking for a while. */
static void shortage(void)
{
    struct partition *victim = any_partition();

    w.is_full = chance(60);
    w.lacks_descriptors = !w.is_full;
    w.had_shortage = true;
    say("%s", w.is_full ? "the disk is full" : "no descriptor is left");
    if (w.is_full) {
        simdisk_limit(w.sim, simdisk_used_bytes(w.sim) + (uint64_t)below(2000));
    }
    for (int i = 0; i < w.count; i++) {
        w.partitions[i].stored_end = 0;
    }
    for (int64_t n = below(8); n >= 0; n--) {
        act(chance(85) ? do_epoch : do_truncate, any_partition());
        traffic(chance(10) ? 1500 : 20);
        traffic(20);
    }
    if (w.is_full && chance(40)) {
        act(do_remove, victim);
        wait_closed(victim);
    }
    say("the shortage is over");
    w.is_full = w.lacks_descriptors = false;
    simdisk_limit(w.sim, UINT64_MAX);
    if (victim->log == NULL && !is_dead()) {
        open_log(victim, false);
    }
}

/* The cut finds no room for its record, so it removes the write-ahead files. */
static void cut_on_full_disk(struct partition *p)
{
    w.is_full = w.had_shortage = true;
    for (int i = 0; i < w.count; i++) {
        w.partitions[i].stored_end = 0;
    }
    simdisk_limit(w.sim, simdisk_used_bytes(w.sim));
    if (w.seed % 4 == 1) {
        cut_in_steps(p, chance(50));
    } else {
        act(do_truncate, p);
    }
    simdisk_limit(w.sim, UINT64_MAX);
    w.is_full = false;
}

/* All appends get flushed, and the high watermarks get stored. */
static void settle(void)
{
    run_for(500);
    for (int i = 0; i < w.count && !is_dead(); i++) {
        struct partition *p = &w.partitions[i];

        if (log_flushed_end(p->log) < log_end_offset(p->log)) {
            wrong("%s is not flushed", p->folder);
        }
        act(do_show, p);
    }
    run_for(SETTLE_MS);
    for (int i = 0; i < w.count && !is_dead() && !w.had_shortage; i++) {
        struct partition *p = &w.partitions[i];

        if (p->has_appended) {
            p->stored_end = log_visible_end(p->log);
        }
    }
}

static void fall_silent(void)
{
    run_for(SETTLE_MS + 3 * w.limits.idle_ms);
    if (!is_dead()) {
        check_no_file("a long silence");
    }
}

static void step(void)
{
    struct partition *p = any_partition();
    int64_t what = below(100);

    if (what < 14) {
        act(do_show, p);
        act(do_clean_up, p);
    } else if (what < 20) {
        act(do_truncate, p);
    } else if (what < 21) {
        arm_fault(60, FAULT_ALL);
        act(do_restart, p);
    } else if (what < 23) {
        act(do_epoch, p);
    } else if (what < 27) {
        reopen(p, chance(50));
    } else if (what < 29) {
        shortage();
    } else if (what < 33) {
        settle();
    } else if (what < 34) {
        (chance(50) ? fall_silent : stop_and_start)();
    } else if (what < 38) {
        arm_fault(chance(50) ? 12 : 100, chance(50) ? FAULT_SYNC : FAULT_ALL);
    } else if (what < 41) {
        crash();
    } else if (what < 42) {
        cut_on_full_disk(p);
        crash();
    } else if (what < 47) {
        if (chance(40)) {
            arm_fault(150, FAULT_ALL);
        }
        cut_in_steps(p, chance(25));
        if (chance(30)) {
            crash();
        }
    } else if (what < 48) {
        hurry_and_start();
    }
    if (chance(80)) {
        traffic(chance(50) ? 4 : 25);
    }
    while (is_dead()) {
        crash();
    }
}

static void partition_init(struct partition *p, int number)
{
    (void)snprintf(p->folder, sizeof(p->folder), ROOT "/t-%d", number);
    p->number = number;
    p->producers = number % 2 == 1 ? log_producers_open(INT64_MAX) : NULL;
    new_topic_id(p);
    p->config = (struct log_config){
        .segment_bytes = 1700 + below(chance(50) ? 3000 : 30000),
        .segment_ms = INT64_MAX / 4,
        .segment_index_bytes = 1 << 20,
        .index_interval_bytes = below(2000),
        .retention_ms = -1,
        .retention_bytes = chance(50) ? below(8000) : -1,
        .file_delete_delay_ms = below(500),
        .flush_messages = INT64_MAX,
        .flush_ms = INT64_MAX,
        .flush_commit = true,
        .retain = number > 0,
        .compact = number == 0,
        .compaction_lag_ms_max = INT64_MAX,
        .compact_keys_max = (int64_t)2 * KEYS};
}

static void world_init(void)
{
    simclock_init(&w.clock, w.seed);
    w.clock.wall_start_ms = 1000;
    list_init(&w.sendings);
    disk_init();
    w.simenv = simenv_open(&w.clock, &w.fault.disk);
    w.limits.overlaps_min = chance(80) ? 0 : 1 + (uint32_t)below(3);
    w.limits.log_bytes_max = 400 + (uint32_t)below(2000);
    w.limits.queue_bytes_max = 1000 + (uint32_t)below(8000);
    w.limits.checkpoint_bytes =
        500 + (uint32_t)below(chance(50) ? 5000 : 60000);
    w.limits.grow_bytes = 1 + (uint32_t)below(3000);
    w.limits.block_bytes = 1U << below(13);
    w.limits.tiny_min = (uint32_t)below(20);
    w.limits.idle_ms = 5 + below(chance(30) ? 100 : 8000);
    w.limits.age_ms = 5 + below(chance(30) ? 300 : 30000);
    w.limits.barrier_jobs_min = w.seed % 3 == 0 ? 1 + w.seed % 2 : 0;
    w.limits.barrier_slow_ms = w.seed % 9 == 0 ? 1 : 1000;
    w.count = 2 + (int)below(PARTITIONS_MAX - 1);
    for (int i = 0; i < w.count; i++) {
        partition_init(&w.partitions[i], i);
    }
    open_files_limit(chance(20) ? 2 + (uint32_t)below(8) : 0);
}

static void run(uint64_t seed, bool loud, int bug)
{
    w.seed = seed;
    w.loud = loud;
    w.bug = (enum bug)bug;
    trace_level_set(loud ? TRACE_DEBUG : (enum trace_level) - 1);
    world_init();
    start(false);
    for (int i = 0; i < STEPS; i++) {
        step();
    }
    end_process();
    start(false);
    stop();
    open_files_limit(2);
    if (!open_files_reserve()) {
        wrong("a log has not returned its reserved descriptor");
    }
    for (int i = 0; i < w.count; i++) {
        log_producers_close(w.partitions[i].producers);
    }
    simenv_close(w.simenv);
    simdisk_close(w.sim);
    simclock_fini(&w.clock);
}

int main(int argc, char **argv)
{
    static const struct seeds_world world = {.name = "wal_world",
                                             .bug_names = bug_names,
                                             .bug_count = BUG_COUNT,
                                             .bug_seeds = 400,
                                             .run = run};

    return seeds_main(&world, argc, argv);
}
