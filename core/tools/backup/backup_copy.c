/* backup_copy.c - brings the partitions of a run up to date.
 *
 * A round reads the current leaders, and copies each partition up to the end
 * that it had at the run's moment. Compacted partitions come first, so that the
 * hold ends early. A partition that fails keeps the bytes that it has got, and
 * waits for the next round. */
#include "tools/backup/backup_private.h"

#include "tools/client/ask.h"
#include "base/mem.h"
#include "tools/client/client_topic.h"
#include "io/loop/volume.h"
#include "base/units.h"
#include <inttypes.h>
#include <poll.h>

enum {
    COPY_PIECE_BYTES_MIN = 16 << 10,
    COPY_PIECE_BYTES_MAX = 2 << 20,
    COPY_CHECKPOINT_MS = 500,
    COPY_CHECKPOINT_SHARE = 10, /* checkpoints take a tenth of the time */
    COPY_COMMIT_WAIT_MS = 5000, /* for records that were written with acks=1 */
    COPY_PAUSE_MS = 20,
    COPY_ROUND_PAUSE_MS = 200,
    COPY_RESTARTS_MAX = 3,
};

static void copy_sleep_until(struct backup *b, int64_t until_ms)
{
    for (int64_t now_ms = client_now_ms(); now_ms < until_ms && !client_stop;
         now_ms = client_now_ms()) {
        poll(NULL, 0, (int)MIN(until_ms - now_ms, (int64_t)1000));
        hold_renew(&b->hold);
    }
}

/* After each write: progress, a checkpoint if it is due, and the rate. */
static enum err copy_count(struct backup *b, size_t bytes, struct why *why)
{
    const struct report *report = &b->options->report;
    int64_t now_ms = client_now_ms();
    enum err err = ERR_NONE;

    b->copied_bytes += (int64_t)bytes;
    report->progress(report->arg, "copying", b->copied_bytes,
                     MAX(b->expected_bytes, b->copied_bytes));
    if (now_ms >= b->checkpoint_ms) {
        err = store_checkpoint(&b->store, &b->run, why);
        b->checkpoint_ms = client_now_ms() + COPY_CHECKPOINT_MS +
                           (client_now_ms() - now_ms) * COPY_CHECKPOINT_SHARE;
    }
    if (b->options->rate > 0) {
        b->rate_us = MAX(b->rate_us, (now_ms - 100) * 1000) +
                     (int64_t)bytes * 1000000 / b->options->rate;
        copy_sleep_until(b, b->rate_us / 1000);
    }
    b->advanced_ms = client_now_ms();
    return err;
}

/* Empties the partition, to copy it from its leader's start. */
static enum err copy_restart(struct backup *b, struct backup_job *job,
                             bool is_cut, struct why *why)
{
    const struct report *report = &b->options->report;
    struct manifest_partition *p = job->files;
    bool keeps_old = is_cut && p->count > 0;
    struct why note;

    if (keeps_old) {
        (void)why_set(&note, ERR_NONE,
                      "the cluster no longer has some records below offset "
                      "%" PRId64 " that the backup has; the partition is "
                      "copied again, and its old files move to \"" STORE_CUT
                      "\"",
                      p->end, b->store.folder, b->run.run);
        report->note(report->arg, false, p->name, note.text);
    }
    job->is_damaged = false;
    return store_restart(&b->store, p, keeps_old, why);
}

/* Follows the moment's start, and the leader's compaction and truncation. */
static enum err copy_follow(struct backup *b, struct backup_job *job,
                            bool is_cut, struct why *why)
{
    const struct backup_leader *leader = &job->origin.leader;
    struct manifest_partition *p = job->files;
    enum backup_verdict verdict = is_cut ? BACKUP_CUT : backup_judge(p, leader);
    enum err err = ERR_NONE;

    if (verdict != BACKUP_APPEND || job->is_damaged) {
        err = copy_restart(b, job, verdict == BACKUP_CUT, why);
    }
    manifest_raise_start(p, job->moment.start);
    if (p->count == 0) {
        p->compacted = leader->compacted;
    }
    return err;
}

/* Reads and checks the batch at one offset. walk->bytes 0: there is none. */
static enum err copy_peek(struct backup *b, const struct backup_job *job,
                          int64_t offset, struct backup_walk *walk,
                          struct why *why)
{
    struct origin_piece piece = {
        .from = offset, .to = offset + 1, .max_bytes = 1};
    enum err err = origin_read(&b->origin, &job->origin, &piece, why);

    *walk = (struct backup_walk){.last_epoch = -1};
    err = err ? err
              : backup_walk(walk, str_sub(piece.bytes, piece.count), INT64_MAX,
                            why);
    mem_free(piece.bytes);
    return err;
}

/* Checks the offsets that the backup has already. Damage there counts, unless
 * another replica has the records.
 *
 * The leader must also have the backup's last batch, unless compaction has
 * changed it. Epochs do not show a rollback to a snapshot, nor the empty batch
 * that stands for an accepted loss. */
static enum err copy_compare(struct backup *b, const struct backup_job *job,
                             bool *is_cut, struct why *why)
{
    const struct backup_leader *leader = &job->origin.leader;
    const struct manifest_partition *p = job->files;
    bool may_differ = job->is_compacted || leader->compacted >= 0;
    struct backup_walk walk;
    enum err err = ERR_NONE;

    if (leader->damaged >= job->stored_end && leader->damaged < p->end) {
        err = copy_peek(b, job, leader->damaged, &walk, why);
    }
    if (!err && p->count > 0 && p->end < leader->written) {
        err = copy_peek(b, job, p->end - 1, &walk, why);
        *is_cut = !err && walk.bytes > 0 &&
                  (walk.end != p->end ||
                   (!may_differ && walk.last_crc != p->last_crc));
    }
    return err;
}

static enum err copy_check_room(const struct backup *b, size_t bytes,
                                struct why *why)
{
    const char *folder = b->options->folder;
    struct arena arena = {0};
    enum err err;

    if (!b->shares_volume ||
        (int64_t)bytes <= volume_copy_room(disk_real(), folder)) {
        return ERR_NONE;
    }
    err = why_set(
        why, ERR_FULL,
        "\"%s\" is on the broker's volume, whose last %s are for producers: "
        "move it to another volume, or free space",
        folder, units_size_about(&arena, volume_headroom(disk_real(), folder)));
    arena_reset(&arena);
    return err;
}

/* Checks and stores a piece. Errors: ERR_CORRUPT, ERR_TORN, the disk's. */
static enum err copy_store(struct backup *b, struct manifest_partition *p,
                           const struct origin_piece *piece, struct why *why)
{
    struct str batches = str_sub(piece->bytes, piece->count);
    /* The first batch may begin below the start. */
    struct backup_walk walk = {.end = p->count > 0 ? p->end : 0,
                               .last_epoch = p->count > 0 ? p->last_epoch : -1};
    enum err err;

    if (piece->is_deleted) {
        manifest_raise_start(p, piece->to);
    }
    if (batches.len == 0) {
        return ERR_NONE;
    }
    err = backup_walk(&walk, batches, INT64_MAX, why);
    if (err) {
        return why_wrap(why, err, "bad bytes came for offset %" PRId64,
                        MAX(walk.end, piece->from));
    }
    err = copy_check_room(b, batches.len, why);
    err = err ? err : store_append(&b->store, p, batches, walk.end, why);
    if (!err) {
        p->last_epoch = walk.last_epoch;
        p->last_crc = walk.last_crc;
    }
    return err ? err : copy_count(b, batches.len, why);
}

/* Checks that compaction has left the moment's state in the piece's source.
 * Errors: ERR_BUSY (the next round copies the partition again). */
static enum err copy_check_compaction(struct backup_job *job,
                                      const struct origin_piece *piece,
                                      struct why *why)
{
    if (piece->is_deleted || piece->to == piece->from) {
        return ERR_NONE;
    }
    job->is_overtaken |= piece->reach > job->reach_max;
    if (backup_join_piece(job->files, piece->from, piece->compacted,
                          piece->purged)) {
        return ERR_NONE;
    }
    job->is_overtaken |= ++job->restarts > COPY_RESTARTS_MAX;
    if (job->is_overtaken) {
        return ERR_NONE;
    }
    job->is_damaged = true;
    return why_set(why, ERR_BUSY, "its tombstones expired during the run");
}

/* Older brokers do not tell with each piece how far they have compacted. */
static enum err copy_ask_compaction(struct backup *b, struct backup_job *job,
                                    struct why *why)
{
    struct origin_partition *origin = &job->origin;
    enum err err = origin_look(&b->origin, &origin, 1, why);

    job->is_overtaken |= origin->leader.compacted > job->moment.stable;
    return err;
}

static enum err copy_batches(struct backup *b, struct backup_job *job,
                             struct why *why)
{
    const struct backup_leader *leader = &job->origin.leader;
    int64_t rate = b->options->rate;
    int64_t max_bytes = rate == 0
                            ? COPY_PIECE_BYTES_MAX
                            : MAX(MIN(rate / 8, (int64_t)COPY_PIECE_BYTES_MAX),
                                  (int64_t)COPY_PIECE_BYTES_MIN);
    int64_t next = job->files->end;
    int64_t end = MIN(leader->written, job->moment.written);
    enum err err = ERR_NONE;

    while (!err && next < end) {
        struct origin_piece piece = {
            .from = next, .to = end, .max_bytes = max_bytes};

        hold_renew(&b->hold);
        err = client_stop ? ERR_CANCELLED : hold_check(&b->hold, NULL, why);
        err = err ? err : origin_read(&b->origin, &job->origin, &piece, why);
        err = err ? err : copy_check_compaction(job, &piece, why);
        err = err ? err : copy_store(b, job->files, &piece, why);
        mem_free(piece.bytes);
        if (err || piece.to > next) {
            next = MAX(piece.to, job->files->end);
        } else if (next < leader->committed) {
            err = why_set(why, ERR_BUSY, "its high watermark went back");
        } else if (client_now_ms() - b->looked_ms >= COPY_COMMIT_WAIT_MS) {
            break;
        } else {
            copy_sleep_until(b, client_now_ms() + COPY_PAUSE_MS);
        }
    }
    return err;
}

static enum err copy_partition(struct backup *b, struct backup_job *job,
                               struct why *why)
{
    bool is_cut = false;
    enum err err = copy_compare(b, job, &is_cut, why);

    if (!err && is_cut) {
        err = copy_follow(b, job, true, why);
    }
    err = err ? err : copy_batches(b, job, why);
    if (!err && b->is_upgrading && job->is_compacted) {
        err = copy_ask_compaction(b, job, why);
    }
    if (!err) {
        job->state = BACKUP_DONE;
        b->advanced_ms = client_now_ms();
    }
    if (err == ERR_BUSY || err == ERR_DAMAGED || err == ERR_CORRUPT ||
        err == ERR_TORN) {
        origin_set_problem(&job->origin, why->text);
        return ERR_NONE;
    }
    return err;
}

/* --- rounds --- */

/* Finds the job's leader in the current metadata. */
static void copy_locate(const struct backup *b, struct backup_job *job)
{
    struct origin_partition *origin = &job->origin;
    const struct topic *topic =
        topics_find_id(&b->origin.state.topics, origin->topic_id);

    origin->is_known = false;
    origin->broker = -1;
    origin->last_epoch = job->files->last_epoch;
    if (job->state != BACKUP_PENDING) {
        return;
    }
    if (topic == NULL) {
        job->state = BACKUP_DELETED;
        return;
    }
    origin->broker = topic->partitions[origin->index].leader;
    if (origin->broker < 0) {
        origin_set_problem(origin, "the partition is offline: see `tidemark "
                                   "cluster status`");
    }
}

static enum err copy_look_at(struct backup *b, int32_t broker, struct why *why)
{
    struct origin_partition *page[ASK_PARTITIONS_MAX];
    size_t count = 0;
    enum err err = ERR_NONE;

    for (size_t i = 0; !err && i < b->run.count; i++) {
        if (b->jobs[i].origin.broker == broker) {
            page[count++] = &b->jobs[i].origin;
        }
        if (count == ARRAY_COUNT(page) ||
            (count > 0 && i + 1 == b->run.count)) {
            err = origin_look(&b->origin, page, count, why);
            count = 0;
        }
    }
    return err;
}

/* Without a hold, any compaction may apply a transaction that committed after
 * the copy of the metadata, and that a restore aborts. */
static int64_t copy_reach_max(const struct backup *b,
                              const struct backup_job *job)
{
    bool is_first_look = b->looked_ms == 0;

    if (b->hold.id != 0 || b->is_upgrading || !job->is_compacted) {
        return job->moment.stable;
    }
    return is_first_look
               ? MAX(MIN(job->moment.compacted, job->moment.stable), 0)
               : 0;
}

/* Once tiering is switched off, the disks may have records that an earlier run
 * has left to the store. */
static void copy_take_moment(const struct backup *b, struct backup_job *job)
{
    job->has_moment = true;
    job->moment = job->origin.leader;
    job->moment.start = MAX(job->moment.start, job->stored_end);
    job->reach_max = copy_reach_max(b, job);
    job->is_damaged |= !uuid_is_zero(b->state.tier.id) &&
                       job->files->start > job->moment.start;
}

static enum err copy_look(struct backup *b, struct why *why)
{
    const struct brokers *brokers = b->origin.state.brokers;
    enum err err = ERR_NONE;

    for (size_t i = 0; i < b->run.count; i++) {
        copy_locate(b, &b->jobs[i]);
    }
    for (int32_t i = 0; !err && i < brokers->count; i++) {
        err = copy_look_at(b, brokers->items[i].id, why);
    }
    for (size_t i = 0; i < b->run.count; i++) {
        struct backup_job *job = &b->jobs[i];

        if (job->origin.is_known && !job->has_moment) {
            copy_take_moment(b, job);
        }
    }
    b->looked_ms = client_now_ms();
    return err;
}

enum err backup_look(struct backup *b, struct why *why)
{
    enum err err = origin_refresh(&b->origin, why);

    for (size_t i = 0; err && i < b->run.count; i++) {
        origin_set_problem(&b->jobs[i].origin, why->text);
    }
    if (err) {
        return ERR_NONE;
    }
    if (strcmp(b->origin.state.cluster_id, b->run.cluster_id) != 0 ||
        b->origin.state.index < (uint64_t)b->run.meta_index) {
        return why_set(why, ERR_EXISTS,
                       "the broker has restarted with another data folder");
    }
    err = hold_check(&b->hold, &b->origin.state, why);
    return err ? err : copy_look(b, why);
}

static bool copy_is_done(const struct backup *b, bool only_compacted)
{
    for (size_t i = 0; i < b->run.count; i++) {
        if (b->jobs[i].state == BACKUP_PENDING &&
            (b->jobs[i].is_compacted || !only_compacted)) {
            return false;
        }
    }
    return true;
}

static enum err copy_partitions(struct backup *b, bool are_compacted,
                                struct why *why)
{
    enum err err = ERR_NONE;

    for (size_t i = 0; !err && i < b->run.count; i++) {
        struct backup_job *job = &b->jobs[i];

        if (job->origin.is_known && job->is_compacted == are_compacted) {
            hold_renew(&b->hold);
            err = copy_partition(b, job, why);
        }
    }
    return err;
}

static enum err copy_round(struct backup *b, struct why *why)
{
    enum err err = backup_look(b, why);

    if (!b->origin.has_state) {
        return err;
    }
    b->expected_bytes = b->copied_bytes;
    for (size_t i = 0; !err && i < b->run.count; i++) {
        struct backup_job *job = &b->jobs[i];

        if (job->origin.is_known) {
            err = copy_follow(b, job, false, why);
            b->expected_bytes += MAX(job->origin.leader.bytes -
                                         manifest_partition_bytes(job->files),
                                     (int64_t)0);
        }
    }
    err = err ? err : copy_partitions(b, true, why);
    if (!err && copy_is_done(b, true)) {
        err = hold_finish(&b->hold, why);
    }
    return err ? err : copy_partitions(b, false, why);
}

enum err backup_copy(struct backup *b, struct why *why)
{
    b->advanced_ms = client_now_ms();
    b->checkpoint_ms = b->advanced_ms + COPY_CHECKPOINT_MS;
    for (;;) {
        int64_t began_ms = client_now_ms();
        bool was_done = copy_is_done(b, false);
        enum err err = copy_round(b, why);

        if (err || (was_done && b->origin.has_state)) {
            return err;
        }
        if (!was_done && copy_is_done(b, false)) {
            continue; /* the last round only reads the metadata */
        }
        if (client_stop) {
            return ERR_CANCELLED;
        }
        if (began_ms - b->advanced_ms >= b->options->timeout_ms) {
            return ERR_TIMEOUT;
        }
        copy_sleep_until(b, client_now_ms() + COPY_ROUND_PAUSE_MS);
    }
}
