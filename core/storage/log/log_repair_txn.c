/* log_repair_txn.c - see log_repair_txn.h. */
#include "storage/log/log_repair_txn.h"

#include "storage/producer/aborted_set_core.h"
#include "base/mem.h"
#include "base/must.h"
#include "storage/log/log_repair_run.h"
#include "storage/log/log_txn.h"
#include "storage/log/segment_aborts.h"

static struct str repair_txns_key(const int64_t *producer_id)
{
    return str_sub(producer_id, sizeof(*producer_id));
}

void repair_txns_fini(struct repair_txns *txns)
{
    struct str key;
    void *offset;

    for (size_t at = 0; map_next(&txns->markers, &at, &key, &offset);) {
        mem_free(offset);
    }
    map_fini(&txns->markers);
    open_txns_fini(&txns->doomed);
    open_txns_fini(&txns->unended);
}

enum err repair_txns_begin(struct repair_run *run, struct why *why)
{
    return run->txns.is_used
               ? log_find_open_txns(run->log, run->list, run->first,
                                    &run->writer.ledger.open, why)
               : ERR_NONE;
}

/* ---- the new indexes ---- */

static void repair_txns_note_marker(struct repair_txns *txns,
                                    const struct batch_header *h)
{
    int64_t *offset =
        map_find(&txns->markers, repair_txns_key(&h->producer_id));

    if (offset == NULL) {
        offset = MEM_NEW(int64_t);
        map_put(&txns->markers, repair_txns_key(&h->producer_id), offset);
    }
    *offset = h->base_offset;
}

static void repair_txns_doubt(struct repair_run *run, int64_t offset)
{
    const struct open_txns *open = &run->writer.ledger.open;

    run->txns.is_in_doubt = true;
    run->txns.doubt_from =
        MIN(open->count > 0 ? open->items[0].first_offset : offset,
            run->fresh[0]->base);
}

/* Copies the old entries whose markers lie in the batch. */
static enum err repair_txns_copy(struct repair_run *run, struct segment *fresh,
                                 const struct batch_header *h, struct why *why)
{
    int64_t end = batch_last_offset(h) + 1;
    struct aborted_list old = {0};
    enum err err = ERR_NONE;

    for (uint32_t at = view_list_floor(run->list, h->base_offset);
         !err && at < run->list->count && run->list->segments[at]->base < end;
         at++) {
        err = segment_find_aborted(run->list->segments[at], h->base_offset, end,
                                   &old, why);
    }
    for (size_t i = 0; !err && i < old.count; i++) {
        if (old.items[i].last_offset < end) {
            err = segment_note_abort(fresh, &old.items[i], why);
        }
    }
    aborted_list_fini(&old);
    if (err == ERR_DAMAGED) {
        repair_txns_doubt(run, h->base_offset);
    }
    return err == ERR_DAMAGED ? ERR_NONE : err;
}

enum err repair_txns_note(struct repair_run *run, const struct batch_header *h,
                          bool is_damaged, struct why *why)
{
    struct segment *fresh = run->fresh[run->fresh_count - 1];
    struct open_txns *doomed = &run->txns.doomed;
    bool is_marker = (h->attributes & BATCH_CONTROL) != 0;
    enum err err = ERR_NONE;

    run->writer.skips_aborts |= is_damaged;
    /* No old index has the aborts of doomed transactions. And a replay past the
     * damage finds transactions open that ended in it. */
    if (run->writer.skips_aborts && !run->txns.is_in_doubt &&
        (doomed->count > 0 || run->txns.needs_replay)) {
        repair_txns_doubt(run, h->base_offset);
        if (doomed->count > 0) {
            run->txns.doubt_from =
                MIN(run->txns.doubt_from, doomed->items[0].first_offset);
        }
    }
    if (is_marker) {
        struct aborted_txn ended;

        (void)open_txns_note_marker(doomed, h->producer_id, h->base_offset,
                                    &ended);
        repair_txns_note_marker(&run->txns, h);
    }
    if (run->writer.skips_aborts && !run->txns.is_in_doubt &&
        (is_damaged || is_marker)) {
        err = repair_txns_copy(run, fresh, h, why);
    }
    if (run->txns.is_in_doubt) {
        segment_aborts_doubt(fresh, run->txns.doubt_from);
    }
    return err;
}

/* ---- an accepted loss ---- */

void repair_txns_stand_in(const struct open_txn *txn,
                          struct control_marker marker, struct batch_header *h,
                          uint8_t out[MARKER_BYTES])
{
    marker.timestamp = MARKER_STAND_IN_TIME;
    marker_write(out, txn->producer_id, txn->producer_epoch, &marker);
    batch_set_base_offset(out, h->base_offset);
    batch_set_leader_epoch(out, h->leader_epoch);
    must(batch_header_parse(out, MARKER_BYTES, h) == ERR_NONE);
}

void repair_txns_note_new(struct repair_run *run, const struct batch_header *h,
                          const void *batch)
{
    const struct open_txns *open = &run->writer.ledger.open;
    struct open_txns *doomed = &run->txns.doomed;
    struct control_marker marker;

    if (!batch_stands_for_loss(h) || !marker_parse(batch, h, &marker) ||
        marker.coordinator_epoch != MARKER_STAND_IN_CROWDED) {
        return;
    }
    for (uint32_t i = 0; i < open->count; i++) {
        if (open_txns_find(doomed, open->items[i].producer_id) == NULL) {
            open_txns_add(doomed, &open->items[i]);
        }
    }
}

const void *repair_txns_overrule(struct repair_txns *txns,
                                 struct batch_header *h, const void *batch,
                                 uint8_t room[MARKER_BYTES])
{
    struct control_marker marker;

    if (open_txns_find(&txns->doomed, h->producer_id) == NULL ||
        !marker_parse(batch, h, &marker) || marker.type != CONTROL_COMMIT) {
        return batch;
    }
    txns->hidden.commits++;
    txns->hidden.last_commit = h->base_offset;
    repair_txns_stand_in(
        &(struct open_txn){.producer_id = h->producer_id,
                           .producer_epoch = h->producer_epoch},
        (struct control_marker){.type = CONTROL_ABORT}, h, room);
    return room;
}

static void repair_txns_note_next(struct repair_run *run, int64_t from,
                                  const struct batch_header *h,
                                  struct gap_txn *txns, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        if (txns[i].txn.producer_id == h->producer_id &&
            txns[i].next_offset == 0 &&
            !log_damage_in(run->log, from, h->base_offset + 1, NULL)) {
            txns[i].next_offset = h->base_offset;
            txns[i].is_next_marker = (h->attributes & BATCH_CONTROL) != 0;
        }
    }
}

/* Notes the first batch and the first marker of each producer from the offset
 * `from` on, in the segment at this place. */
static enum err repair_txns_find_markers(struct repair_run *run, uint32_t at,
                                         int64_t from, struct gap_txn *txns,
                                         uint32_t count, struct why *why)
{
    struct log_walk walk = {.log = run->log,
                            .segment = run->list->segments[at],
                            .high = run->list->segments[at + 1]->base};
    const struct batch_header *h = &walk.batch.header;
    uint32_t left = count;
    enum err err = log_walk_open(&walk, from, segment_bytes(walk.segment), why);

    while (!err && left > 0) {
        struct control_marker marker;
        const uint8_t *batch = NULL;

        err = log_walk_next(&walk);
        if (err || h->base_offset < from) {
            err = err == ERR_DAMAGED ? ERR_NONE : err;
            continue;
        }
        repair_txns_note_next(run, from, h, txns, count);
        if ((h->attributes & BATCH_CONTROL) == 0) {
            continue;
        }
        err = log_walk_take(&walk, &batch, why);
        for (uint32_t i = 0; !err && i < count; i++) {
            if (txns[i].txn.producer_id == h->producer_id &&
                txns[i].sequel == GAP_SEQUEL_NONE &&
                marker_parse(batch, h, &marker)) {
                txns[i].sequel = marker.type == CONTROL_COMMIT
                                     ? GAP_SEQUEL_COMMIT
                                     : GAP_SEQUEL_ABORT;
                left--;
            }
        }
    }
    log_walk_close(&walk);
    return err == ERR_NOT_FOUND ? ERR_NONE : err;
}

/* Whether the transaction is still open in this later set. */
static bool repair_txns_has(const struct open_txns *later,
                            const struct open_txn *txn)
{
    const struct open_txn *open = open_txns_find(later, txn->producer_id);

    return open != NULL && open->first_offset <= txn->first_offset;
}

/* Looks at the rest of the gap's last segment, and at the state behind it. */
static enum err repair_txns_find_sequels(struct repair_run *run, int64_t to,
                                         struct gap_txn *txns, uint32_t count,
                                         struct why *why)
{
    uint32_t at = view_list_floor(run->list, to - 1);
    struct open_txns later = {0};
    enum err err = repair_txns_find_markers(run, at, to, txns, count, why);

    err = err ? err
              : log_find_open_txns(run->log, run->list, at + 1, &later, why);
    for (uint32_t i = 0; i < count; i++) {
        txns[i].is_unended = repair_txns_has(&run->txns.unended, &txns[i].txn);
        if (txns[i].sequel == GAP_SEQUEL_NONE &&
            repair_txns_has(&later, &txns[i].txn)) {
            txns[i].sequel = GAP_SEQUEL_OPEN;
        }
    }
    open_txns_fini(&later);
    return err;
}

enum err repair_txns_plan_gap(struct repair_run *run, int64_t from, int64_t to,
                              struct gap_txn **out, uint32_t *count,
                              struct why *why)
{
    const struct open_txns *open = &run->writer.ledger.open;
    struct aborted_list aborted = {0};
    enum err err;

    *out = NULL;
    *count = from < to ? open->count : 0;
    if (*count == 0) {
        return ERR_NONE;
    }
    *out = mem_zalloc(*count * sizeof(**out));
    for (uint32_t i = 0; i < *count; i++) {
        (*out)[i].txn = open->items[i];
    }
    err = repair_txns_find_sequels(run, to, *out, *count, why);
    if (err) {
        return err;
    }
    err = log_search_aborted(run->log, run->list, from - 1, from, &aborted);
    for (uint32_t i = 0; !err && i < *count; i++) {
        int64_t next = (*out)[i].next_offset;

        if (next > 0) { /* it only orders the markers */
            (void)!log_search_aborted(run->log, run->list, next, next + 1,
                                      &aborted);
        }
    }
    aborted_set_sort(&aborted);
    run->txns.is_crowded =
        gap_markers_place(*out, *count, from, to, err ? NULL : &aborted);
    run->txns.hidden.unknown_outcomes += err ? *count : 0;
    aborted_list_fini(&aborted);
    return !err || err == ERR_DAMAGED
               ? ERR_NONE
               : why_set(why, err, "cannot read the aborted transactions: %s",
                         err_text(err));
}

/* ---- the producers' state ---- */

/* Whether the stored open transactions lack a first batch or a marker that the
 * new segments have. */
static bool repair_txns_contradict(const struct repair_run *run,
                                   const struct open_txns *stored)
{
    const struct open_txns *found = &run->writer.ledger.open;

    for (uint32_t i = 0; i < found->count; i++) {
        const struct open_txn *it = &found->items[i];
        const struct open_txn *other = open_txns_find(stored, it->producer_id);

        if (it->first_offset >= run->fresh[0]->base &&
            (other == NULL || other->first_offset > it->first_offset)) {
            return true;
        }
    }
    for (uint32_t i = 0; i < stored->count; i++) {
        const int64_t *marker = map_find(
            &run->txns.markers, repair_txns_key(&stored->items[i].producer_id));

        if (marker != NULL && *marker > stored->items[i].first_offset) {
            return true;
        }
    }
    return false;
}

/* Compaction may have removed the markers of batches that another copy still
 * had. So in a compacted log only a doubt is a reason to compare. */
static bool repair_txns_may_be_wrong(const struct repair_run *run)
{
    for (uint32_t i = run->first; i < run->at; i++) {
        if (segment_aborts_summary(run->list->segments[i]).doubt_from <
            INT64_MAX) {
            return true;
        }
    }
    return run->own.clean_end == 0 && run->source.clean_end == 0;
}

enum err repair_txns_end(struct repair_run *run, struct why *why)
{
    struct open_txns stored = {0};
    enum err err;

    /* Damage that stays may hold the marker, and keeps the index in doubt. */
    if (run->txns.doomed.count > 0 && !run->writer.skips_aborts) {
        run->txns.needs_markers = true;
        return why_set(why, ERR_BUSY,
                       "a transaction whose outcome is lost with these offsets "
                       "is still open: try again when it has ended (see "
                       "`tidemark transaction list`)");
    }
    if (run->writer.skips_aborts || !txn_ledger_is_used(&run->writer.ledger) ||
        !repair_txns_may_be_wrong(run)) {
        return ERR_NONE;
    }
    err = log_find_open_txns(run->log, run->list, run->at, &stored, why);
    run->txns.needs_replay |= !err && repair_txns_contradict(run, &stored);
    open_txns_fini(&stored);
    return err;
}

void repair_txns_install(const struct repair_run *run)
{
    struct log *log = run->log;
    int64_t base = run->fresh[0]->base;
    int64_t end = run->list->segments[run->at]->base;
    bool replays = run->txns.needs_replay && log->state == LOG_OPEN &&
                   !log->broken && log_ledger(log) != NULL;
    struct why why;

    /* Later indexes were made with the same wrong state. Committed readers wait
     * until they are rebuilt. */
    for (uint32_t i = 0; i < log->segment_count; i++) {
        struct segment *segment = log->segments[i];

        if (segment->base >= end && replays) {
            segment_aborts_doubt(segment, log_local_start(log));
        }
        if (segment->base >= end &&
            segment_aborts_summary(segment).doubt_from < INT64_MAX) {
            segment_aborts_report(segment);
        }
    }
    log_txn_count_aborts(log);
    if (replays && log_replay_from(log, base, &why)) {
        log_fail(log, &why);
    }
}
