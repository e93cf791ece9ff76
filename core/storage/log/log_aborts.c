/* log_aborts.c - checks the .txnindex files of a log, and rebuilds them.
 *
 * A start trusts a file that a seal covers (segment_indexes_crc()). It checks
 * the others against the proof in the producers' state, up to that state's
 * offset; the replay adds the entries above. A file that fails is made again
 * from the batches, beginning with the open transactions that a roll has stored
 * for the segment's base.
 *
 * If a reader finds a changed file, a disk thread rebuilds it under another
 * name. The owner adds the batches that came meanwhile, and renames it. */
#include "storage/log/log_private.h"

#include "base/mem.h"
#include "base/trace.h"
#include "storage/log/log_txn.h"
#include "storage/producer/producer_files_core.h"
#include "storage/log/segment_aborts.h"

#define LOG_ABORTS_BESIDE TXN_INDEX_SUFFIX ".tmp"

enum { LOG_ABORTS_SNAPSHOT_BYTES_MAX = 1 << 30 };

/* The address is the key of all rebuilds: they take one disk thread at most. */
static const char log_aborts_key;

/* Reads segments for their aborts, in ascending order. */
struct log_aborts_scan {
    struct log_notes notes;
    struct txn_ledger ledger; /* as of notes.from */
    struct segment *const *segments;
};

struct log_aborts_job {
    struct work work;
    struct log_aborts_scan scan;
    struct view_list *list;
    uint32_t at;
    struct segment *beside; /* has only the new index */
    enum err err;
    struct why why;
};

/* Takes the open transactions from a state that was stored at base. */
static bool log_aborts_load_open(struct log_aborts_scan *scan, int64_t base)
{
    const struct log *log = scan->notes.log;
    struct producer_state state;
    char path[NAMES_PATH_BYTES];
    char *bytes = NULL;
    size_t count = 0;
    bool is_loaded;

    producer_state_init(&state, INT64_MAX);
    names_path(path, log->folder, base, NAMES_SNAPSHOT);
    is_loaded =
        log_load_producers(log, base, &state) ||
        (!disk_read_all(log->env->disk, path, LOG_ABORTS_SNAPSHOT_BYTES_MAX,
                        &bytes, &count, NULL) &&
         !producer_files_decode_kafka(&state, str_sub(bytes, count), 0));
    if (is_loaded) {
        txn_ledger_fini(&scan->ledger);
        scan->ledger = state.ledger;
        scan->notes.damage_end = 0;
        state.ledger = (struct txn_ledger){0};
    }
    mem_free(bytes);
    producer_state_fini(&state);
    return is_loaded;
}

static void log_aborts_scan_init(struct log_aborts_scan *scan, struct log *log,
                                 struct segment *const *segments)
{
    *scan = (struct log_aborts_scan){
        .notes = {.log = log, .ledger = &scan->ledger, .stable_end = INT64_MAX},
        .segments = segments};
}

/* Adds the aborts of the segment at this place, which ends at high, to `into`,
 * as far as they are below end. */
static enum err log_aborts_read(struct log_aborts_scan *scan, uint32_t at,
                                int64_t high, int64_t end, struct segment *into,
                                struct why *why)
{
    struct segment *const *segments = scan->segments;
    struct log_notes *notes = &scan->notes;
    uint32_t first = at;
    enum err err = ERR_NONE;

    while (segments[first]->base >= notes->from) {
        if (log_aborts_load_open(scan, segments[first]->base) || first == 0 ||
            segments[first]->base == notes->from) {
            notes->from = segments[first]->base;
            break;
        }
        first--;
    }
    notes->end = end;
    for (; !err && first <= at; first++) {
        notes->aborts = first == at ? into : NULL;
        err = log_replay_segment(notes, segments[first],
                                 first == at ? high : segments[first + 1]->base,
                                 why);
    }
    notes->from = end;
    return err;
}

enum err log_find_open_txns(struct log *log, const struct view_list *list,
                            uint32_t at, struct open_txns *out, struct why *why)
{
    int64_t base = list->segments[at]->base;
    struct log_aborts_scan scan;
    enum err err;

    log_aborts_scan_init(&scan, log, list->segments);
    err = log_aborts_read(&scan, at, base, base, NULL, why);
    for (uint32_t i = 0; i < scan.ledger.open.count; i++) {
        open_txns_add(out, &scan.ledger.open.items[i]);
    }
    txn_ledger_fini(&scan.ledger);
    return err;
}

/* ---- at a start, and after a truncation ---- */

/* Whether the segment has the entries that the stored state says it has. */
static bool log_aborts_agree(const struct log *log, uint32_t at)
{
    const struct segment *segment = log->segments[at];
    struct segment_aborts_summary found = segment_aborts_summary(segment);
    struct aborts_proof proof = log_ledger(log)->proof;

    return proof.end <= segment->base
               ? found.end == 0
               : found.end == proof.end && found.crc == proof.crc;
}

enum err log_aborts_check(struct log *log, int64_t offset, uint64_t *read_bytes,
                          struct why *why)
{
    struct txn_ledger *ledger = log_ledger(log);
    struct log_aborts_scan scan;
    enum err err = ERR_NONE;

    log_aborts_scan_init(&scan, log, log->segments);
    scan.notes.cannot_wait = true;
    for (uint32_t i = 0; !err && ledger != NULL && i < log->segment_count;
         i++) {
        struct segment *segment = log->segments[i];
        int64_t high = log_segment_end(log, i);
        int64_t end = segment_aborts_summary(segment).end;
        /* The replay adds all entries of a later segment. A power cut may have
         * left zeros there, which read as an abort at offset 0. */
        int64_t kept_end = segment->base < offset ? offset : 0;

        if (end <= offset) { /* Kafka's snapshot does not tell */
            ledger->markers_end = MAX(ledger->markers_end, end);
        }
        if (!segment->has_unchecked_aborts) {
            continue;
        }
        if (end > kept_end) {
            err = segment_aborts_load(segment, kept_end, why);
        }
        if (err || segment->base >= offset || log_aborts_agree(log, i)) {
            continue;
        }
        if (segment_aborts_file(segment) != NULL) {
            err = segment_aborts_load(segment, 0, why);
        }
        err = err ? err
                  : log_aborts_read(&scan, i, high, MIN(high, offset), segment,
                                    why);
        ledger->markers_end = MAX(ledger->markers_end, scan.ledger.markers_end);
    }
    *read_bytes += scan.notes.read_bytes;
    txn_ledger_fini(&scan.ledger);
    return err;
}

enum err log_aborts_settle(struct log *log, struct why *why)
{
    enum err err = ERR_NONE;

    for (uint32_t i = 0; !err && i < log->segment_count; i++) {
        struct segment *segment = log->segments[i];

        if (segment->has_unchecked_aborts) {
            segment->has_unchecked_aborts = false;
            err = segment_aborts_write(segment, why);
            /* Memory has the entries, and the next start checks the file. */
            err = file_err_passes(err) ? ERR_NONE : err;
            if (!err && i + 1 < log->segment_count) {
                err = segment_aborts_sync(segment, why);
            }
        }
    }
    log_txn_count_aborts(log);
    return err;
}

void log_aborts_prove(struct log *log, int64_t offset)
{
    struct txn_ledger *ledger = log_ledger(log);

    if (ledger == NULL || ledger->markers_end == 0) {
        return;
    }
    ledger->proof = (struct aborts_proof){0};
    for (uint32_t i = log->segment_count; i > 0 && ledger->proof.end == 0;
         i--) {
        struct segment_aborts_summary it =
            segment_aborts_summary(log->segments[i - 1]);

        if (log->segments[i - 1]->base < offset) {
            ledger->proof = it.doubt_from < INT64_MAX
                                ? ABORTS_NO_PROOF
                                : (struct aborts_proof){it.end, it.crc};
        }
    }
}

/* ---- while the log serves ---- */

static void log_aborts_start(struct log *log);

/* On a disk thread. */
static void log_aborts_run(struct work *work)
{
    struct log_aborts_job *job =
        container_of(work, struct log_aborts_job, work);
    int64_t end = job->scan.notes.end;

    job->err =
        log_aborts_read(&job->scan, job->at, end, end, job->beside, &job->why);
    job->err =
        job->err ? job->err : segment_aborts_write(job->beside, &job->why);
    job->err =
        job->err ? job->err : segment_aborts_sync(job->beside, &job->why);
}

/* Compaction and repair rename the files of closed segments. */
static bool log_aborts_may_rename(const struct log *log)
{
    return log->state == LOG_OPEN && !log->broken &&
           !log_compact_is_busy(log) && !log_repair_holds_segments(log);
}

/* Errors: ERR_BUSY (the segment is gone, or may go), and those of files. */
static enum err log_aborts_install(struct log *log, struct log_aborts_job *job)
{
    struct segment *segment = job->list->segments[job->at];
    char from[NAMES_PATH_BYTES];
    char to[NAMES_PATH_BYTES];
    uint32_t at = 0;
    enum err err;

    while (at < log->segment_count && log->segments[at] != segment) {
        at++;
    }
    if (at == log->segment_count || !log_aborts_may_rename(log)) {
        return ERR_BUSY;
    }
    job->scan.notes.end = log_segment_end(log, at);
    err = log_replay_segment(&job->scan.notes, segment, job->scan.notes.end,
                             &job->why);
    err = err ? err : segment_aborts_write(job->beside, &job->why);
    if (err) {
        return err;
    }
    names_path(from, log->folder, segment->base, LOG_ABORTS_BESIDE);
    names_path(to, log->folder, segment->base, TXN_INDEX_SUFFIX);
    err = segment_aborts_summary(job->beside).end > 0
              ? disk_rename(log->env->disk, from, to, &job->why)
              : disk_remove(log->env->disk, to, &job->why);
    if (err && err != ERR_NOT_FOUND) {
        return err;
    }
    segment_aborts_copy(segment, job->beside);
    log_txn_count_aborts(log);
    trace(TRACE_WARN, "\"%s\" was missing or damaged, and has been rebuilt",
          to);
    log->listed.is_stale = true;
    log_segments_update(log);
    return ERR_NONE;
}

void log_aborts_free(struct log *log)
{
    struct log_aborts_job *job = log->txn.job;

    if (job != NULL) {
        txn_ledger_fini(&job->scan.ledger);
        view_list_unref(job->list);
        segment_unref(job->beside);
        mem_free(job);
        log->txn.job = NULL;
    }
}

static void log_aborts_done(struct work *work)
{
    struct log_aborts_job *job =
        container_of(work, struct log_aborts_job, work);
    struct log *log = job->scan.notes.log;
    enum err err = job->err ? job->err : log_aborts_install(log, job);

    if (err && err != ERR_BUSY && !log->txn.has_failed) {
        trace(TRACE_WARN, "cannot rebuild an index of aborts yet: %s",
              job->why.text);
    }
    log->txn.has_failed = err != ERR_NONE;
    log_aborts_free(log);
    if (!err) {
        log_aborts_start(log);
        return;
    }
    atomic_store(&log->txn.is_rebuilding, false);
    log_unpin(log);
}

/* Rebuilds the first damaged index. If it cannot, the next reader asks again.
 */
static void log_aborts_start(struct log *log)
{
    struct log_aborts_job *job;
    uint32_t at = 0;

    while (at < log->segment_count &&
           !segment_aborts_summary(log->segments[at]).is_damaged) {
        at++;
    }
    if (at == log->segment_count || !log_aborts_may_rename(log)) {
        atomic_store(&log->txn.is_rebuilding, false);
        log_unpin(log);
        return;
    }
    job = MEM_NEW(struct log_aborts_job);
    job->list = view_take(&log->view);
    job->at = at;
    job->beside =
        segment_new(log->env->disk, log->folder, log->segments[at]->base);
    job->beside->aborts_suffix = LOG_ABORTS_BESIDE;
    log_aborts_scan_init(&job->scan, log, job->list->segments);
    job->scan.notes.end = log_segment_end(log, at);
    job->work = (struct work){.run = log_aborts_run,
                              .done = log_aborts_done,
                              .key = (uint64_t)(uintptr_t)&log_aborts_key};
    log->txn.job = job;
    env_work(log->env, &job->work);
}

static void log_aborts_deliver(struct mail *mail)
{
    log_aborts_start(container_of(mail, struct log, txn.mail));
}

void log_rebuild_aborts(struct log *log)
{
    if (!atomic_exchange(&log->txn.is_rebuilding, true)) {
        log_pin(log);
        log->txn.mail.deliver = log_aborts_deliver;
        env_post(log->env, &log->txn.mail);
    }
}
