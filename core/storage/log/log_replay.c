/* log_replay.c - the producers' state, from what was stored of it and from the
 * batches that came after.
 *
 * Stored are: producer-state (at a flushed point; a large one at few of them),
 * and at rolls and at a clean stop <offset>.producers (ours) and
 * <offset>.snapshot (Kafka's, less deep).
 *
 * Happy path:
 * 1. List what is there. What is from above the log's end is removed: the log
 *    will pass there again, with other batches.
 * 2. Load the newest that can be read.
 * 3. Note the batches behind it, segment by segment; store at each base what a
 *    roll would have stored there. */
#include "storage/log/log_private.h"

#include "storage/producer/txn_ledger_core.h"
#include "base/array.h"
#include "base/mem.h"
#include "base/trace.h"
#include "storage/log/log_txn.h"
#include "storage/files/names.h"
#include "storage/producer/producer_files_core.h"
#include "storage/files/scan.h"
#include "storage/log/segment_aborts.h"
#include <stdlib.h>

enum { LOG_STATE_BYTES_MAX = 1 << 30 };

/* In the order in which they are tried: Kafka's knows one batch of each
 * producer where we need five, and is for logs that have nothing else. */
enum log_stored_kind {
    STORED_DEEP,    /* <offset>.producers */
    STORED_RUNNING, /* producer-state */
    STORED_KAFKA,   /* <offset>.snapshot */
};

struct log_stored {
    int64_t offset;
    enum log_stored_kind kind;
};

struct log_states {
    struct log *log;
    struct log_stored *list;
    uint32_t count;
    uint32_t capacity;
    char *running; /* the bytes of producer-state, if it is in the list */
    size_t running_bytes;
    bool is_running_torn; /* as after a power cut, because it is not synced */
    bool has_stale;       /* a state from above the end could not be removed */
};

bool log_load_producers(const struct log *log, int64_t base,
                        struct producer_state *state)
{
    char path[NAMES_PATH_BYTES];
    char *bytes = NULL;
    size_t count = 0;
    int64_t offset = -1;
    bool is_loaded;

    names_path(path, log->folder, base, NAMES_DEEP);
    is_loaded = !small_files_load_state(log->env->disk, path, &offset, &bytes,
                                        &count, NULL) &&
                offset == base &&
                !producer_files_decode_deep(state, str_sub(bytes, count));
    mem_free(bytes);
    return is_loaded;
}

bool log_remembers_producers(struct log *log, int64_t offset)
{
    return log->producers == NULL || log->producers->remembers == NULL ||
           log->producers->remembers(log->producers, offset);
}

bool log_lacks_producers(const struct log *log)
{
    return log->has_no_state && log->segment_count > 0 &&
           log->end_offset == log->segments[0]->base;
}

static void log_states_push(struct log_states *states, struct log_stored state)
{
    *ARRAY_PUSH(NULL, states->list, states->count, states->capacity) = state;
}

static void log_states_add(void *arg, const char *name, bool is_folder)
{
    struct log_stored state = {.kind = STORED_DEEP};

    if (is_folder) {
        return;
    }
    if (names_parse(name, NAMES_DEEP, &state.offset)) {
        log_states_push(arg, state);
    } else if (names_parse(name, NAMES_SNAPSHOT, &state.offset)) {
        state.kind = STORED_KAFKA;
        log_states_push(arg, state);
    }
}

static void log_state_path(const struct log *log,
                           const struct log_stored *state,
                           char path[NAMES_PATH_BYTES])
{
    names_path(path, log->folder, state->offset,
               state->kind == STORED_DEEP ? NAMES_DEEP : NAMES_SNAPSHOT);
}

/* What is from above the end must not come back: the log will pass there again,
 * with other batches. */
static void log_state_remove(struct log_states *states, const char *path,
                             int64_t offset)
{
    struct log *log = states->log;
    enum err err = disk_remove(log->env->disk, path, NULL);

    if (err && err != ERR_NOT_FOUND) {
        trace(TRACE_WARN, "could not remove \"%s\"", path);
        states->has_stale |= offset > log->end_offset;
    }
    log->state_removed = log->state_removed || offset > log->end_offset;
}

/* Whether the state belongs to a log of these ends. */
static bool log_state_is_usable(const struct log *log, int64_t offset)
{
    return offset >= log->segments[0]->base && offset <= log->end_offset;
}

/* producer-state, if it is of this log. */
static void log_states_add_running(struct log_states *states)
{
    struct log *log = states->log;
    struct log_stored state = {.kind = STORED_RUNNING};
    char path[NAMES_PATH_BYTES];
    enum err err;

    names_join(path, log->folder, NAMES_STATE);
    err =
        small_files_load_state(log->env->disk, path, &state.offset,
                               &states->running, &states->running_bytes, NULL);
    if (err) {
        states->is_running_torn = err == ERR_CORRUPT;
        if (err != ERR_CORRUPT && err != ERR_NOT_FOUND && log->damage.is_open) {
            log_state_remove(states, path, INT64_MAX); /* it may be cut off */
        }
        return;
    }
    if (log_state_is_usable(log, state.offset)) {
        log_states_push(states, state);
    } else {
        log_state_remove(states, path, state.offset);
    }
}

/* The bytes of a state with an offset in its name, from mem_. */
static enum err log_state_read(struct log *log, const struct log_stored *state,
                               const char *path, char **bytes, size_t *count)
{
    int64_t offset = state->offset;
    enum err err;

    if (state->kind == STORED_KAFKA) {
        return disk_read_all(log->env->disk, path, LOG_STATE_BYTES_MAX, bytes,
                             count, NULL);
    }
    err = small_files_load_state(log->env->disk, path, &offset, bytes, count,
                                 NULL);
    return !err && offset != state->offset ? ERR_CORRUPT : err;
}

static enum err log_state_load(struct log_states *states,
                               const struct log_stored *state)
{
    struct log *log = states->log;
    char path[NAMES_PATH_BYTES];
    char *bytes = NULL;
    size_t count = 0;
    struct str it;
    enum err err = ERR_NONE;

    if (state->kind == STORED_RUNNING) {
        it = str_sub(states->running, states->running_bytes);
    } else {
        log_state_path(log, state, path);
        err = log_state_read(log, state, path, &bytes, &count);
        it = str_sub(bytes, count);
    }
    if (!err) {
        bool is_kafka = state->kind == STORED_KAFKA;

        err = log->producers->load(log->producers, is_kafka ? it : STR_NULL,
                                   is_kafka ? STR_NULL : it,
                                   env_stamp_now(log->env));
    }
    mem_free(bytes);
    return err;
}

/* Ours first, then the newest first. */
static int log_stored_compare(const void *a, const void *b)
{
    const struct log_stored *left = a;
    const struct log_stored *right = b;
    bool left_is_kafka = left->kind == STORED_KAFKA;
    bool right_is_kafka = right->kind == STORED_KAFKA;

    if (left_is_kafka != right_is_kafka) {
        return left_is_kafka ? 1 : -1;
    }
    return (left->offset < right->offset) - (left->offset > right->offset);
}

/* Kafka's snapshot lacks the ended transactions that still hold the last stable
 * offset. So above the high watermark it cannot replace an unreadable state of
 * ours, and the batches are replayed. The list is sorted. */
static bool log_state_is_incomplete(const struct log_states *states,
                                    const struct log_stored *state,
                                    int64_t high_watermark)
{
    return state->kind == STORED_KAFKA &&
           states->list[0].kind != STORED_KAFKA &&
           state->offset > MAX(high_watermark, states->log->segments[0]->base);
}

/* Loads the best stored state, and returns its offset. */
static int64_t log_states_load(struct log_states *states,
                               int64_t high_watermark)
{
    struct log *log = states->log;

    log_states_add_running(states);
    if (states->count > 0) {
        qsort(states->list, states->count, sizeof(states->list[0]),
              log_stored_compare);
    }
    for (uint32_t i = 0; i < states->count; i++) {
        if (!log_state_is_incomplete(states, &states->list[i],
                                     high_watermark) &&
            log_state_load(states, &states->list[i]) == ERR_NONE) {
            return states->list[i].offset;
        }
    }
    log->producers->reset(log->producers);
    log->has_no_state = log->segments[0]->base > 0;
    return log->segments[0]->base;
}

/* Removes what the log has left behind or not reached, and what no segment
 * begins at, but for the newest of each kind. */
static void log_states_tidy(struct log_states *states)
{
    struct log *log = states->log;
    uint32_t kept = 0;
    int64_t newest[] = {[STORED_DEEP] = -1, [STORED_KAFKA] = -1};

    for (uint32_t i = 0; i < states->count; i++) {
        struct log_stored *state = &states->list[i];

        if (state->offset <= log->end_offset) {
            newest[state->kind] = MAX(newest[state->kind], state->offset);
        }
    }
    for (uint32_t i = 0; i < states->count; i++) {
        struct log_stored *state = &states->list[i];
        bool keep = log_state_is_usable(log, state->offset) &&
                    state->offset == newest[state->kind];

        for (uint32_t s = 0; !keep && s < log->segment_count; s++) {
            keep = log->segments[s]->base == state->offset &&
                   state->offset <= log->end_offset;
        }
        if (keep) {
            states->list[kept++] = *state;
        } else {
            char path[NAMES_PATH_BYTES];

            log_state_path(log, state, path);
            log_state_remove(states, path, state->offset);
        }
    }
    states->count = kept;
}

/* The pass over one segment. */
struct log_pass {
    struct log_notes *notes;
    int64_t offset;     /* behind the last batch that was noted */
    int64_t doubt_from; /* see struct segment_aborts_summary */
};

/* The next good batch begins at this offset. Damage before it may have begun a
 * transaction, or ended any open one. */
static void log_replay_step(struct log_pass *pass, int64_t offset)
{
    struct log_notes *notes = pass->notes;
    const struct txn_ledger *ledger = notes->ledger;
    struct log_damage damage;

    if (pass->offset < offset &&
        log_damage_in(notes->log, pass->offset, offset, &damage)) {
        notes->damage_end = offset;
        pass->doubt_from = MIN(pass->doubt_from, damage.from);
    }
    if (ledger != NULL && ledger->open.count > 0 &&
        ledger->open.items[0].first_offset < notes->damage_end) {
        pass->doubt_from =
            MIN(pass->doubt_from, ledger->open.items[0].first_offset);
    }
}

static enum err log_replay_txn(struct log_pass *pass, struct scan *scan,
                               const struct scan_batch *batch, struct why *why)
{
    struct log_notes *notes = pass->notes;
    const struct batch_header *h = &batch->header;
    const uint8_t *bytes = NULL;
    struct aborted_txn aborted;
    enum err err = ERR_NONE;

    log_replay_step(pass, h->base_offset);
    pass->offset = batch_last_offset(h) + 1;
    if ((h->attributes & BATCH_CONTROL) != 0) {
        err = scan_take(scan, batch, (size_t)h->bytes, &bytes, why);
    }
    if (err || notes->ledger == NULL) {
        return err;
    }
    if (log_txn_note(notes->ledger, h, bytes, batch->position, &aborted) &&
        notes->aborts != NULL) {
        err = segment_note_abort(notes->aborts, &aborted, why);
    }
    txn_ledger_release(notes->ledger, notes->stable_end);
    return file_err_passes(err) ? ERR_NONE : err; /* memory has the entry */
}

static enum err log_replay_batches(struct log_pass *pass,
                                   struct segment *segment, int64_t high,
                                   struct why *why)
{
    struct log_notes *notes = pass->notes;
    struct log *log = notes->log;
    int64_t low = segment->base;
    struct lazy_handle *handle = NULL;
    struct segment_spot spot;
    struct scan scan;
    enum err err =
        segment_find(segment, notes->from, segment_bytes(segment), &spot, why);

    if (err == ERR_DAMAGED || (err == ERR_DISK && notes->cannot_wait)) {
        spot.position = 0; /* the scan steps over the damage */
    } else if (err) {
        return err == ERR_NOT_FOUND ? ERR_NONE : err;
    } else if (spot.position > 0) {
        low = MAX(low, MIN(notes->from, spot.base_offset));
    }
    err = log_take_segment(log, segment, high, &handle, why);
    if (err) {
        return err == ERR_DAMAGED ? ERR_NONE : err;
    }
    log_scan_init(log, &scan, handle, spot.position, segment_bytes(segment));
    scan.forgives_below = notes->cannot_wait ? scan.end : 0;
    while (!err && low < notes->end) {
        struct scan_batch batch;

        err = log_scan_next(log, segment, &scan, &low, high, &batch, why);
        if (err || batch_last_offset(&batch.header) >= notes->end) {
            break;
        }
        if (batch.header.base_offset < notes->from) {
            continue;
        }
        err = log_replay_txn(pass, &scan, &batch, why);
        if (notes->producers != NULL) {
            /* Its producer counts as seen now. The times of the batch and of
             * the file may both come from wrong clocks. */
            notes->producers->note(notes->producers, &batch.header,
                                   notes->wall_ms);
        }
    }
    notes->read_bytes += scan.read_bytes;
    scan_fini(&scan);
    lazy_handle_unref(handle);
    return err == ERR_NOT_FOUND ? ERR_NONE : err;
}

enum err log_replay_segment(struct log_notes *notes, struct segment *segment,
                            int64_t high, struct why *why)
{
    struct log_pass pass = {notes, MAX(segment->base, notes->from), INT64_MAX};
    /* A repair asks for the state at the base of an unreadable segment. */
    enum err err = pass.offset < notes->end
                       ? log_replay_batches(&pass, segment, high, why)
                       : ERR_NONE;

    log_replay_step(&pass, MIN(high, notes->end));
    if (pass.doubt_from < INT64_MAX && notes->aborts != NULL &&
        txn_ledger_is_used(notes->ledger)) {
        segment_aborts_doubt(notes->aborts, pass.doubt_from);
    }
    return err;
}

static bool log_states_has(const struct log_states *states, int64_t offset)
{
    for (uint32_t i = 0; i < states->count; i++) {
        if (states->list[i].offset == offset &&
            states->list[i].kind == STORED_DEEP) {
            return true;
        }
    }
    return false;
}

/* A full disk is no error: what is not stored is read again. Takes the file,
 * which may be NULL. */
static enum err log_replay_save(struct log *log, struct point_file *file,
                                struct why *why)
{
    enum err err =
        file == NULL ? ERR_NONE : point_file_save(log->env->disk, file, why);

    point_files_free(file);
    return err == ERR_FULL ? ERR_NONE : err;
}

/* Stores what a roll stores, where a crash kept it from doing so: the state is
 * as of the segment's base just now. Synced as there: a file of ours that has
 * its name is whole. */
static enum err log_replay_save_roll(struct log_states *states, int64_t base,
                                     struct why *why)
{
    struct log *log = states->log;
    enum err err;

    if (log_states_has(states, base)) {
        return ERR_NONE;
    }
    err = log_replay_save(log, log_state_file(log, NULL, base, true), why);
    return err ? err
               : log_replay_save(log, log_state_file(log, NULL, base, false),
                                 why);
}

enum err log_replay(struct log *log, uint64_t *read_bytes, struct why *why)
{
    struct log_states states = {.log = log};
    struct log_notes notes = {
        .log = log,
        .producers = log->producers,
        .ledger = log_ledger(log),
        .stable_end = log->damage.is_open
                          ? log_visible_end(log)
                          : MIN(log->loaded.visible, log->end_offset),
        .end = INT64_MAX,
        .cannot_wait = true,
        .wall_ms = env_stamp_now(log->env)};
    enum err err;

    if (log->producers == NULL) {
        return log_aborts_settle(log, why);
    }
    log->state_removed = false;
    log->has_no_state = false;
    err = disk_list(log->env->disk, log->folder, log_states_add, &states, why);
    if (!err) {
        log_states_tidy(&states);
        notes.from = log_states_load(&states, notes.stable_end);
        err = log_aborts_check(log, notes.from, &notes.read_bytes, why);
        for (uint32_t i = 0; !err && i < log->segment_count; i++) {
            if (i > 0 && log->segments[i]->base >= notes.from) {
                err =
                    log_replay_save_roll(&states, log->segments[i]->base, why);
            }
            if (!err && log_segment_end(log, i) > notes.from) {
                notes.aborts = notes.ledger != NULL &&
                                       log->segments[i]->has_unchecked_aborts
                                   ? log->segments[i]
                                   : NULL;
                err = log_replay_segment(&notes, log->segments[i],
                                         log_segment_end(log, i), why);
            }
        }
    }
    if (!err && states.has_stale) {
        err = why_set(
            why, ERR_DISK,
            "could not remove an outdated state of the producers in \"%s\"",
            log->folder);
    }
    err = err ? err : log_aborts_settle(log, why);
    log->replayed_damage = log->replayed_damage || log_is_damaged(log);
    log->doubts_state = log->replayed_damage;
    *read_bytes += notes.read_bytes;
    if (!err &&
        (states.is_running_torn ||
         (notes.read_bytes > 0 &&
          !(log->loaded.seal == SMALL_FILES_SEALED && log_is_tiny(log))))) {
        /* So that the next start need not read these batches again. */
        err = log_replay_save(
            log, log_state_file(log, NAMES_STATE, log->end_offset, true), why);
    }
    mem_free(states.list);
    mem_free(states.running);
    return err;
}

enum err log_replay_from(struct log *log, int64_t base, struct why *why)
{
    struct log_states states = {.log = log};
    char path[NAMES_PATH_BYTES];
    uint64_t read_bytes = 0;
    enum err err;

    log_append_write_queued(log);
    log->flush.files = point_files_cut(log->flush.files, base);
    point_lock_files(&log->flush.point);
    err = disk_list(log->env->disk, log->folder, log_states_add, &states, why);
    for (uint32_t i = 0; i < states.count; i++) {
        if (states.list[i].offset > base) {
            log_state_path(log, &states.list[i], path);
            log_state_remove(&states, path, states.list[i].offset);
        }
    }
    mem_free(states.list);
    names_join(path, log->folder, NAMES_STATE);
    log_state_remove(&states, path, log->end_offset);
    err = err ? err : log_replay(log, &read_bytes, why);
    point_unlock_files(&log->flush.point);
    log_show_stable(log, true);
    return err ? err : disk_sync_folder(log->env->disk, log->folder, why);
}
