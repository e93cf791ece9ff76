/* follower.c - carries out a leader's update on the follower's log.
 *
 * Records are written at once, and synced by the log's own group commit.
 * Shortening a log or importing its producers takes several syncs. The follower
 * has no session meanwhile, and the loop goes on (storage/log/log_change.h). */
#include "cluster/replica/copy.h"

#include "base/bytes.h"
#include "base/mem.h"
#include "storage/log/log_change.h"
#include "storage/log/log_tier.h"
#include "cluster/replica/replica_room.h"

enum { FOLLOWER_CUTS_PER_TURN = 256 };

static void follower_continue_cut(struct copy *copy)
{
    struct copies *copies = copy->copies;

    list_remove(&copy->due);
    if (list_is_empty(&copies->cutting)) {
        env_timer_set(copies->env, &copies->cut, 1);
    }
    list_push(&copies->cutting, &copy->due);
}

static void follower_queue_cut(struct copy *copy, struct replica_step step)
{
    copy->cut = step;
    copy->has_loaded = false;
    follower_continue_cut(copy);
}

/* Lowers the start of an empty log. Errors: ERR_BUSY (a disk thread is storing
 * the log's start), and those of log_rewind(). */
static enum err follower_rewind(struct replica *replica, int64_t offset)
{
    enum err err;

    if (!list_is_empty(&replica->trims)) {
        return ERR_BUSY;
    }
    err = log_rewind(replica->log, offset);
    if (log_end_offset(replica->log) == offset) {
        replica_watch_disk(replica);
        replica_advance(replica);
    }
    return err;
}

static void follower_fail(struct copy *copy, enum err err)
{
    if (err != ERR_BUSY && err != ERR_CANCELLED) {
        copy_warn(copy, "copy from", copy->replica->core.leader, err);
    }
    if (err == ERR_FULL) {
        replica_want_room(copy->replica);
    }
    fetcher_retry(copy);
}

static void follower_moved(void *arg)
{
    struct copy *copy = arg;
    struct replica *replica = copy->replica;
    char name[COPY_NAME_BYTES];

    trace(TRACE_INFO,
          "partition \"%s\": this replica ended at offset %lld; it follows "
          "broker %d from offset %lld",
          copy_name(copy, name), (long long)copy->old_end, replica->core.leader,
          (long long)log_end_offset(replica->log));
    if (replica->core.session.number != 0) {
        fetcher_retry(copy); /* it has reported the old end */
    }
    replica_watch_disk(replica);
    replica_advance(replica);
}

static void follower_changed(void *arg, enum err err)
{
    struct copy *copy = arg;
    bool was_awaited = copy->awaits_log;

    copy->awaits_log = false;
    if (was_awaited && !err && copy->cut.keeps) {
        copy->has_loaded = true;
        follower_continue_cut(copy);
        return;
    }
    if (was_awaited) {
        copy->is_repairing = false;
        if (err) {
            follower_fail(copy, err);
        } else {
            fetcher_retry(copy);
        }
    }
    replica_advance(copy->replica);
}

static void follower_change(struct copy *copy, enum log_change_kind kind,
                            int64_t offset)
{
    copy->awaits_log = true;
    copy->old_end = log_end_offset(copy->replica->log);
    log_change_start(copy->replica->log,
                     &(struct log_change_order){.kind = kind,
                                                .offset = offset,
                                                .moved = follower_moved,
                                                .done = follower_changed,
                                                .arg = copy});
}

static void follower_import(struct copy *copy)
{
    enum err err = log_import_unsynced(
        copy->replica->log, str_sub(copy->producers, copy->producers_bytes));

    mem_free(copy->producers);
    copy->producers = NULL;
    if (err) {
        follower_fail(copy, err);
        return;
    }
    replica_want_retention(copy->replica); /* some ids may have expired */
    follower_change(copy, LOG_CHANGE_SYNC, 0);
}

static void follower_mark_outdated(struct copy *copy)
{
    enum err err =
        log_miss_tombstones_unsynced(copy->replica->log, copy->cut.offset);

    if (err) {
        follower_fail(copy, err);
    } else {
        follower_change(copy, LOG_CHANGE_SYNC, 0);
    }
}

static void follower_shorten(struct copy *copy)
{
    copy->cut.keeps = false;
    if (!list_is_empty(&copy->replica->trims)) { /* one is storing the start */
        copy->is_repairing = false;
        fetcher_retry(copy);
        return;
    }
    follower_change(copy,
                    copy->cut.kind == STEP_RESTART ? LOG_CHANGE_RESTART
                                                   : LOG_CHANGE_TRUNCATE,
                    copy->cut.offset);
}

static void follower_save(struct copy *copy)
{
    enum err err = follower_keep_step(copy);

    if (!err && copy->cut.keeps) {
        follower_continue_cut(copy);
    } else if (!err || copy->cut.is_uncommitted) {
        follower_shorten(copy); /* a full disk must not block it */
    } else {
        follower_fail(copy, err);
    }
}

/* False: the step was enough for one turn. */
static bool follower_cut_step(struct copy *copy)
{
    if (log_is_changing(copy->replica->log)) {
        follower_continue_cut(copy);
    } else if (copy->cut.kind == STEP_IMPORT) {
        follower_import(copy);
    } else if (copy->cut.kind == STEP_OUTDATED) {
        follower_mark_outdated(copy);
    } else if (!copy->cut.keeps) {
        follower_shorten(copy);
        return true;
    } else if (!copy->has_loaded) {
        follower_change(copy, LOG_CHANGE_LOAD, copy->cut.keep_from);
        return true;
    } else {
        follower_save(copy);
    }
    return false;
}

void follower_cut_next(struct env_timer *timer)
{
    struct copies *copies = container_of(timer, struct copies, cut);

    for (int i = 0; i < FOLLOWER_CUTS_PER_TURN; i++) {
        struct list *node = list_pop(&copies->cutting);

        if (node == NULL) {
            return;
        }
        if (!follower_cut_step(container_of(node, struct copy, due))) {
            break;
        }
    }
    env_timer_set(copies->env, timer, 1);
}

/* Only before the first session of a leader epoch: later, the leader may be
 * about to add it to the ISR for the records that it has reported. A copy that
 * cannot be spared now stays damaged, and resigns if it becomes the leader. */
void follower_refetch(struct copy *copy,
                      const struct topic_partition *partition)
{
    struct replica *replica = copy->replica;
    struct replica_core *core = &replica->core;
    struct replica_ends ends = replica_ends(replica);
    struct log_damage damage;

    if (copy_repairs_in_place(copy) ||
        !log_damage_in(replica->log, ends.start, INT64_MAX, &damage) ||
        broker_ids_have(partition->isr, partition->isr_count, core->node) ||
        broker_ids_have(partition->elr, partition->elr_count, core->node) ||
        (!replica_core_has_enough(core) && log_bytes(replica->log) > 0)) {
        return;
    }
    copy->is_repairing = true;
    if (damage.from > ends.start) {
        /* At the batch before it: the search must not reach the damage. */
        follower_queue_cut(copy,
                           (struct replica_step){.kind = STEP_TRUNCATE,
                                                 .offset = damage.from - 1});
    } else {
        follower_queue_cut(copy, (struct replica_step){.kind = STEP_RESTART,
                                                       .offset = ends.start});
    }
}

/* A batch's offset and length lie outside its CRC. If one of them went bad on
 * the leader's disk, the batches do not fit the update, and writing them would
 * leave a gap. Only a batch behind the update may come in part. */
static bool follower_batches_fit(struct str rest, int64_t next_offset)
{
    struct batch_header batch;
    int64_t offset = 0;
    enum err err;

    while (!(err = batch_header_parse(rest.ptr, rest.len, &batch))) {
        if (batch.base_offset < offset || batch.base_offset >= next_offset ||
            batch.last_offset_delta >= next_offset - batch.base_offset) {
            return false;
        }
        offset = batch_last_offset(&batch) + 1;
        rest = str_sub(rest.ptr + batch.bytes, rest.len - (size_t)batch.bytes);
    }
    return err == ERR_TORN && (rest.len < sizeof(int64_t) ||
                               bytes_get_i64(rest.ptr) >= next_offset);
}

/* A tiered log frees only committed records below all open transactions. If the
 * commit or the transaction's end needs this follower, a full disk would never
 * get room again. */
static bool follower_is_urgent(const struct replica *replica)
{
    return log_tiered_end(replica->log) >= 0 &&
           !replica_core_has_enough(&replica->core);
}

static enum err follower_append(struct replica *replica,
                                const struct copy_reply_update *update)
{
    struct str batches =
        str_sub(update->records.ptr, (size_t)update->records.bytes);
    int64_t end = log_end_offset(replica->log);
    struct batch_header first;
    enum err err = ERR_NONE;

    if (!follower_batches_fit(batches, update->next_offset)) {
        return ERR_CORRUPT;
    }
    /* DeleteRecords can leave the start of a log inside a batch. */
    if (end == log_local_start(replica->log) &&
        !batch_parse(batches.ptr, batches.len, &first) &&
        first.base_offset >= 0 && first.base_offset < end) {
        err = follower_rewind(replica, first.base_offset);
    }
    replica_want_retention(replica);
    if (err) {
        return err;
    }
    return follower_is_urgent(replica)
               ? log_copy_urgently(replica->log, batches, update->epoch)
               : log_copy(replica->log, batches, update->epoch);
}

static void follower_wait_for_room(struct copy *copy)
{
    char name[COPY_NAME_BYTES];

    trace_gated(&copy->copies->warnings, env_now_ms(copy->copies->env), 2,
                "partition \"%s\": its move waits, because producers need the "
                "rest of this disk; see \"tidemark cluster status\"",
                copy_name(copy, name));
    fetcher_retry(copy);
}

bool follower_take(struct copy *copy, const struct copy_reply_update *update)
{
    struct replica *replica = copy->replica;
    struct replica_ends ends = replica_ends(replica);
    struct replica_step step = {.kind = STEP_RETRY};

    /* A new session waits for a change that could not be called off. */
    if (replica->core.session.number == 0 || !log_is_changing(replica->log)) {
        step = follower_core_take(&replica->core, update, &ends);
    }
    if (step.kind == STEP_RETRY) {
        fetcher_retry(copy);
    } else if (step.kind == STEP_TRUNCATE || step.kind == STEP_RESTART ||
               step.kind == STEP_OUTDATED) {
        follower_queue_cut(copy, step);
    } else if (step.kind == STEP_IMPORT) {
        mem_free(copy->producers);
        copy->producers_bytes = (size_t)MAX(update->records.bytes, 0);
        copy->producers = mem_dup(update->records.ptr, copy->producers_bytes);
        follower_queue_cut(copy, step);
    }
    if (step.kind != STEP_APPEND) {
        return false;
    }
    if (update->records.bytes > 0) {
        enum err err;

        if (!replica_room_admits(replica, update->records.bytes)) {
            replica_advance(replica); /* a higher start may free space */
            follower_wait_for_room(copy);
            return false;
        }
        log_sync_for(replica->log, fetcher_sync_client(copy->fetcher));
        err = follower_append(replica, update);
        if (err) {
            copy->got_damage = err == ERR_CORRUPT;
            if (err == ERR_FULL) {
                replica_advance(replica); /* a higher start may free space */
            }
            follower_fail(copy, err);
            return false;
        }
        copy->told_err = ERR_NONE;
    }
    replica_advance(replica);
    return true;
}
