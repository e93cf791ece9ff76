/* log_recover.c - from files to a log: recover_core.h's rules, carried out.
 *
 * Happy path:
 * 1. Look at the folder (log_folder.h): its owner, its segments, its small
 *    files.
 * 2. Segment by segment: load its indexes or make them anew, read what the plan
 *    says; cut or report. A missing segment gets an empty file.
 * 3. Mend the end: a log shorter than the point goes on at the point.
 * 4. The producers' state.
 * 5. Write the bytes above the point again, sync them, and store the point.
 *    From here on the whole log counts as flushed. If only the last segment
 *    needs that, log_open_unsynced() leaves it to the flush. */
#include "storage/log/log_folder.h"
#include "storage/log/log_rebuild.h"

#include "base/mem.h"
#include "base/trace.h"
#include "storage/files/names.h"
#include "storage/log/segment_aborts.h"
#include <stdio.h>

struct log_recover {
    struct log_rebuild b;
    struct log_folder folder;
    bool is_unsynced; /* the last segment that was found */
    bool has_grown;   /* this segment's .log, beside the listed indexes */
    bool
        lacks_oldest; /* no segment with a file was read yet, but one follows */
};

/* Only a cut stores a point without a time. A kill may have left that cut
 * unsynced, and also the name of a new log's folder. */
static bool log_recover_follows_cut(const struct small_files_point *point)
{
    return point->offset >= 0 && point->created_ms == 0 &&
           point->seal == SMALL_FILES_OPEN;
}

/* ---- one segment ---- */

/* A whole segment behind the end of the log. */
static enum err log_recover_away(struct log_recover *r,
                                 const struct recover_segment *found,
                                 struct why *why)
{
    char from[NAMES_PATH_BYTES];
    char to[NAMES_PATH_BYTES];
    enum err err = ERR_NONE;

    names_path(from, r->b.log->folder, found->base, NAMES_LOG);
    if (found->bytes == 0) {
        err = disk_remove(r->b.log->env->disk, from, why);
    } else {
        log_cut_path(r->b.log, found->base, to);
        err = disk_rename(r->b.log->env->disk, from, to, why);
    }
    log_folder_remove(&r->folder, found->base, NAMES_INDEX);
    log_folder_remove(&r->folder, found->base, NAMES_TIMES);
    log_folder_remove(&r->folder, found->base, TXN_INDEX_SUFFIX);
    r->b.report->cut_bytes += found->bytes;
    r->b.changed = true;
    return err;
}

/* The batches of the segment at this place end below to, where they should.
 * Fills in the next missing segment, and reports the offsets before it. */
static enum err log_recover_gap(struct log_recover *r, uint32_t at,
                                const struct segment *segment, int64_t to,
                                struct why *why)
{
    struct log_folder *folder = &r->folder;
    struct log_damage damage = {.from = r->b.last_end,
                                .base = segment->base,
                                .position = segment_bytes(segment),
                                .cause = LOG_DAMAGE_SHORT};
    const char *what = NULL;
    int64_t next = to;
    enum err err = ERR_NONE;

    if (folder->found[at].is_missing) {
        damage.cause = r->lacks_oldest ? LOG_DAMAGE_OLDEST : LOG_DAMAGE_MISSING;
    } else if (recover_list_find(&folder->list, damage.from) == NULL &&
               segment->base != folder->point.base) {
        what = "the segment is too short, or the next one is missing";
    }
    if (to > folder->start &&
        recover_lost_end(&folder->list, damage.from, to) > damage.from) {
        next = recover_list_next(&folder->list,
                                 MAX(damage.from, segment->base + 1), to);
        err = next < to ? log_folder_fill(folder, next, why) : ERR_NONE;
    }
    damage.to = recover_lost_end(&folder->list, damage.from, next);
    if (!folder->may_have_gaps || folder->found[at].is_missing ||
        segment->base == folder->point.base) {
        log_rebuild_report(&r->b, &damage, what);
    }
    r->b.expected = MAX(r->b.expected, next);
    r->b.last_end = next;
    return err;
}

/* Sets where the next batch comes, after the segment's sure part, which ends at
 * sure_end whatever was found in it. */
static enum err log_recover_expect(struct log_recover *r, uint32_t at,
                                   const struct segment *segment,
                                   const struct recover_plan *plan,
                                   int64_t sure_end, struct why *why)
{
    bool is_last = at + 1 == r->folder.count;

    if (sure_end == INT64_MAX || r->b.ended ||
        (!plan->holds_point && segment->base >= r->folder.point.base)) {
        return ERR_NONE;
    }
    if (!plan->read) {
        r->b.last_end = segment->end_offset;
    }
    if (r->b.last_end < r->b.batches_end) {
        return log_recover_gap(
            r, at, segment, is_last ? sure_end : r->folder.found[at + 1].base,
            why);
    }
    r->b.expected = plan->read ? r->b.expected : sure_end;
    return ERR_NONE;
}

/* Where the batches of a closed segment end that is not in the list. If that is
 * not where the next one begins, the whole segment is to be read. */
static enum err log_recover_probe(struct log_recover *r,
                                  struct segment *segment,
                                  struct recover_plan *plan, struct why *why)
{
    int64_t end = 0;
    enum err err =
        segment_end_before(segment, segment_bytes(segment), &end, why);

    if ((err && err != ERR_DAMAGED) || (!err && end == r->b.batches_end)) {
        return err;
    }
    plan->index = RECOVER_INDEX_REBUILD;
    plan->read = true;
    return log_rebuild_indexes(&r->b, segment, plan, why);
}

/* Whether a compaction has merged later segments into this one since the list
 * was written. Its size and its indexes may be the same as before. */
static bool log_recover_is_merged(const struct log_recover *r,
                                  struct segment *segment,
                                  const struct recover_listed *entry)
{
    int64_t end = 0;

    return entry->end < r->b.batches_end &&
           !segment_end_before(segment, segment_bytes(segment), &end, NULL) &&
           end == r->b.batches_end;
}

static bool log_recover_has_listed_indexes(struct segment *segment,
                                           const struct recover_listed *entry)
{
    return !index_load(&segment->offsets, NULL) &&
           !index_load(&segment->times, NULL) &&
           segment_indexes_crc(segment) == entry->indexes;
}

/* Whether a listed segment was damaged, or has lost bytes since. A compaction
 * that is newer than the list also shrinks it. */
static bool log_recover_is_damaged(const struct log_recover *r,
                                   const struct recover_listed *entry,
                                   uint64_t bytes)
{
    return entry->bytes == RECOVER_BYTES_DAMAGED ||
           (bytes < entry->bytes && (bytes == 0 || !r->folder.was_compacted));
}

/* Loads the segment's indexes. The plan changes to reading all of it if it had
 * damage, or differs from its entry in the list. */
static enum err log_recover_indexes(struct log_recover *r,
                                    struct segment *segment,
                                    struct recover_plan *plan, struct why *why)
{
    const struct log_folder *folder = &r->folder;
    const struct small_files_point *point = &r->b.log->loaded;
    const struct recover_listed *entry =
        recover_list_find(&folder->list, segment->base);
    uint64_t bytes = segment_bytes(segment);
    enum err err;

    if (plan->holds_point || (entry != NULL && entry->base != segment->base)) {
        entry = NULL;
    }
    r->b.is_short = plan->holds_point
                        ? bytes < point->position
                        : entry != NULL && bytes < entry->bytes &&
                              entry->bytes != RECOVER_BYTES_DAMAGED;
    plan->indexes = entry != NULL       ? entry->indexes
                    : plan->holds_point ? point->indexes_crc
                                        : 0;
    r->has_grown = entry != NULL && bytes > entry->bytes &&
                   log_recover_has_listed_indexes(segment, entry);
    /* The batches of a damaged segment may no longer give its aborts. */
    segment->has_unchecked_aborts =
        entry == NULL || !log_recover_is_damaged(r, entry, bytes) ||
        !log_recover_has_listed_indexes(segment, entry);
    /* The plan reads a trusted segment if the point's segment is missing. A
     * restart was interrupted then, and the indexes were never synced. */
    if (folder->reads_all ||
        (plan->read && plan->index == RECOVER_INDEX_TRUST) ||
        (entry != NULL && entry->bytes != bytes) ||
        (folder->damage != NULL &&
         damage_find(folder->damage, segment->base, r->b.batches_end, NULL))) {
        plan->index = RECOVER_INDEX_REBUILD;
        plan->read = true;
    }
    err = log_rebuild_indexes(&r->b, segment, plan, why);
    if (!err && !plan->read && entry == NULL && !plan->holds_point) {
        err = log_recover_probe(r, segment, plan, why);
    }
    if (!plan->read && plan->indexes != 0) {
        segment->has_unchecked_aborts = false;
    }
    if (!plan->read) {
        segment->end_offset =
            entry == NULL || err || log_recover_is_merged(r, segment, entry)
                ? r->b.batches_end
                : entry->batches_end;
    }
    return err;
}

/* A sealed segment's indexes, made anew. What a full disk keeps short must not
 * be found by the next start: it would be trusted. */
static enum err log_recover_seal(struct log_recover *r, struct segment *segment,
                                 struct why *why)
{
    enum err err = segment_seal(segment, why);

    if (err == ERR_FULL) {
        err = log_rebuild_full(&r->b, err, why);
        err = err ? err : segment_forget_indexes(segment, why);
    }
    return err;
}

/* Reports a closed, compacted segment that has only good batches but is an
 * older version: it ends too early, or has grown and needs other indexes. A
 * size alone proves nothing, because the list may be older than the last
 * compaction. */
static void log_recover_check_age(struct log_recover *r, int64_t next_base,
                                  const struct segment *segment)
{
    const struct recover_listed *entry =
        recover_list_find(&r->folder.list, segment->base);
    uint64_t bytes = segment_bytes(segment);
    struct segment_damage bad;
    struct log_damage stale;
    bool ends_early;

    if (entry == NULL || entry->base != segment->base || bytes == 0 ||
        segment_damage_at(segment, 0, &bad)) {
        return;
    }
    ends_early = segment->end_offset < MIN(entry->batches_end, next_base);
    if ((ends_early ||
         (r->has_grown && segment_indexes_crc(segment) != entry->indexes)) &&
        small_files_load_clean(segment->disk, segment->folder) >
            segment->base) {
        stale = segment_stale_range(segment, MIN(entry->batches_end, next_base),
                                    ends_early ? 0 : bytes);
        log_rebuild_report(&r->b, &stale, NULL);
    }
}

/* The scan has read the whole segment. Without a marker it has no aborts. */
static void log_recover_rule_out_aborts(const struct log_recover *r,
                                        struct segment *segment)
{
    struct segment_damage bad;

    if (!r->b.has_markers && segment_bytes(segment) > 0 && !r->b.is_short &&
        !segment_damage_at(segment, 0, &bad) &&
        segment_aborts_summary(segment).end == 0) {
        segment->has_unchecked_aborts = false;
    }
}

/* Indexes and batches of one segment, as planned. */
static enum err log_recover_read(struct log_recover *r, uint32_t at,
                                 struct segment *segment, struct why *why)
{
    struct recover_segment *found = &r->folder.found[at];
    const struct small_files_point *point = &r->b.log->loaded;
    int64_t sure_end = INT64_MAX;
    struct recover_plan plan;
    bool is_sealed;
    enum err err;

    recover_plan(r->folder.found, r->folder.count, at, &r->folder.point,
                 r->folder.clean, &plan);
    if (plan.holds_point) {
        sure_end = point->offset;
    } else if (at + 1 < r->folder.count) {
        sure_end = r->folder.found[at + 1].base;
    }
    r->b.batches_end =
        plan.holds_point ? small_files_batches_end(point) : sure_end;
    err = log_recover_indexes(r, segment, &plan, why);
    segment_load_times(segment);
    if (!err && plan.read) {
        r->b.has_markers = index_count(&segment->offsets) > 0; /* unknown */
        err = log_rebuild_scan(&r->b, segment, found, &plan, why);
        log_recover_rule_out_aborts(r, segment);
    }
    if (err) {
        return err;
    }
    if (plan.holds_point && point->position > 0) {
        segment->first_timestamp = point->first_timestamp;
        segment->created_ms = log_recover_follows_cut(point)
                                  ? segment->created_ms
                                  : point->created_ms;
    }
    err = log_recover_expect(r, at, segment, &plan, sure_end, why);
    if (err) {
        return err;
    }
    r->b.last_read = plan.read;
    is_sealed = plan.read && at + 1 < r->folder.count && !r->b.ended;
    if (is_sealed) {
        err = log_recover_seal(r, segment, why);
        log_recover_check_age(r, sure_end, segment);
    } else if (plan.read) {
        /* So that the next start need not make them again. */
        err = log_rebuild_full(&r->b, segment_spill(segment, why), why);
    }
    if (!err && segment_bytes(segment) > plan.sure) {
        err = segment_rewrite(segment, plan.sure, why);
    }
    /* The next start trusts the indexes of the segments below the point. A stop
     * may have left those of the point's segment unsynced. */
    is_sealed |= plan.holds_point && at + 1 < r->folder.count;
    if (!err &&
        (is_sealed || r->b.ended || segment_bytes(segment) > plan.sure)) {
        r->b.changed = true;
        r->is_unsynced = r->b.defers_sync;
        err = r->is_unsynced
                  ? ERR_NONE
                  : segment_sync(segment, plan.read || is_sealed, why);
    }
    return err;
}

static enum err log_recover_segment(struct log_recover *r, uint32_t at,
                                    struct why *why)
{
    struct recover_segment *found = &r->folder.found[at];
    struct segment *segment = NULL;
    enum err err;

    /* Below the mark, retention may have left some segments and not others. */
    if (at > 0 && !r->b.ended && found->base > r->folder.mark &&
        !recover_follows(r->folder.found, at, &r->folder.point,
                         r->b.last_end)) {
        log_rebuild_end(&r->b);
    }
    err = segment_open(r->b.log->env->disk, r->b.log->folder, found->base,
                       &segment, why);
    if (err) {
        return err;
    }
    found->bytes = segment_bytes(segment);
    r->b.defers_sync = r->b.log->defers_syncs && at + 1 == r->folder.count;
    r->lacks_oldest = r->lacks_oldest && found->is_missing;
    if (r->b.ended) {
        segment_unref(segment);
        return log_recover_away(r, found, why);
    }
    segment->created_ms = env_wall_ms(r->b.log->env);
    log_push_segment(r->b.log, segment);
    if (r->folder.has_aborts) {
        err = segment_aborts_load(segment, INT64_MAX, why);
    }
    err = err ? err : log_recover_read(r, at, segment, why);
    segment_rest(segment);
    return err;
}

/* ---- the end ---- */

/* A segment that begins at offset, when the log has none or must go on
 * elsewhere than its last one does. */
static enum err log_recover_begin(struct log_recover *r, int64_t offset,
                                  struct why *why)
{
    struct segment *segment = NULL;
    enum err err;

    err = segment_create(r->b.log->env->disk, r->b.log->folder, offset,
                         &segment, why);
    if (err) {
        return err;
    }
    segment->created_ms = env_wall_ms(r->b.log->env);
    log_push_segment(r->b.log, segment);
    r->b.expected = offset;
    r->b.last_end = offset;
    r->b.changed = true;
    return ERR_NONE;
}

/* The last segment ends, another one begins at offset. */
static enum err log_recover_roll(struct log_recover *r, int64_t offset,
                                 struct why *why)
{
    struct segment *old = log_active(r->b.log);
    enum err err = log_rebuild_full(&r->b, segment_seal(old, why), why);

    err = err ? err : segment_sync(old, true, why);
    return err ? err : log_recover_begin(r, offset, why);
}

/* The log ends in offsets that have no batch, as only older versions left them.
 * They go in front of a segment, where any log may have some: it begins where
 * the last batch ends, so that the next start sees that the two follow each
 * other. */
static enum err log_recover_hole(struct log_recover *r, struct why *why)
{
    int64_t end = r->b.expected;
    enum err err = log_recover_roll(r, r->b.last_end, why);

    r->b.expected = end;
    return err;
}

/* The log ends before its start: a restart elsewhere was interrupted. */
static enum err log_recover_empty(struct log_recover *r, struct why *why)
{
    struct log *log = r->b.log;

    while (log->segment_count > 0) {
        struct segment *segment = log->segments[--log->segment_count];
        char path[NAMES_PATH_BYTES];
        enum err err;

        names_path(path, log->folder, segment->base, NAMES_LOG);
        log_folder_remove(&r->folder, segment->base, NAMES_INDEX);
        log_folder_remove(&r->folder, segment->base, NAMES_TIMES);
        log_folder_remove(&r->folder, segment->base, TXN_INDEX_SUFFIX);
        segment_unref(segment);
        err = disk_remove(r->b.log->env->disk, path, why);
        if (err) {
            return err;
        }
    }
    return log_recover_begin(r, r->folder.start, why);
}

static enum err log_recover_end(struct log_recover *r,
                                const struct log_options *options,
                                struct why *why)
{
    struct log *log = r->b.log;
    enum err err = ERR_NONE;

    if (log->segment_count == 0) {
        err = log_recover_begin(r, MAX(r->folder.start, options->start_offset),
                                why);
    } else if (r->b.expected < r->folder.start) {
        err = log_recover_empty(r, why);
    } else if (r->b.is_short && log_active(log)->base < r->b.expected) {
        /* The short file stays as it is, so that it can be put back. */
        err = log_recover_roll(r, r->b.expected, why);
    } else if (r->b.last_end < r->b.expected &&
               segment_bytes(log_active(log)) > 0) {
        err = log_recover_hole(r, why);
    }
    log_set_end(log, r->b.expected);
    log->next_offset = r->b.expected;
    if (!err) {
        segment_activate(log_active(log));
    }
    return err;
}

/* Takes a start above the agreed one back. A segment above it proves that the
 * log had the records before it, even if the flushed point is lost too. */
static enum err log_recover_agreed_start(struct log_recover *r, int64_t agreed,
                                         struct why *why)
{
    struct log_folder *folder = &r->folder;
    struct log *log = r->b.log;
    int64_t first = folder->count > 0 ? folder->found[0].base : 0;
    enum err err = ERR_NONE;

    if (folder->start > agreed) {
        err = log_save_start(log, agreed, why);
        err = err ? err : log_mark_start(log, -1, why);
        folder->start = agreed;
        folder->mark = -1;
    } else if (folder->mark < 0) {
        folder->start = MAX(folder->start, MIN(first, agreed));
    }
    if (first > agreed && folder->point.base < first) {
        log_folder_raise_point(folder, first);
    }
    return err;
}

/* Fills in the oldest segment and the newest one, if they are missing. The
 * mark tells missing oldest segments from those that retention has deleted. If
 * it is gone too, the log goes by the agreed start, or by the list. */
static enum err log_recover_fill(struct log_recover *r,
                                 const struct log_options *options,
                                 struct why *why)
{
    struct log_folder *folder = &r->folder;
    int64_t start = MAX(folder->start, options->start_offset);
    int64_t first = folder->count > 0 ? folder->found[0].base : INT64_MAX;
    const struct recover_listed *entry;
    enum err err = ERR_NONE;

    if (folder->mark < 0 && folder->count > 0 && !options->has_agreed_start) {
        bool has_list = (folder->has_copies || options->trusts_list) &&
                        folder->list.count > 0;

        start = MAX(start, has_list ? MIN(folder->list.entries[0].base, first)
                                    : first);
    }
    entry = recover_list_find(&folder->list, start);
    if (folder->point.offset <= start) {
        return ERR_NONE;
    }
    if (MIN(first, folder->point.base) > start) {
        r->lacks_oldest = first <= folder->point.base;
        err = log_folder_fill(folder, entry != NULL ? entry->base : start, why);
    }
    return err ? err : log_folder_fill(folder, folder->point.base, why);
}

/* Adds the stored damage that no good batch has disproved, and reports and
 * stores the result. */
static void log_recover_damage(struct log_recover *r)
{
    struct log *log = r->b.log;
    struct log_recovery *report = r->b.report;
    struct log_damage first;
    struct why why;

    for (uint32_t i = 0; r->b.stored != NULL && i < r->b.stored->count; i++) {
        struct log_damage range = r->b.stored->ranges[i];

        range.to = MIN(range.to, log->end_offset);
        log_damage_report(log, &range, NULL);
    }
    log_damage_trim(log);
    report->damaged_count = log->damage.list.count;
    if (log_damage_in(log, 0, INT64_MAX, &first)) {
        report->damaged_offset = first.from;
        report->damaged_position = first.position;
        (void)snprintf(report->damaged_file, sizeof(report->damaged_file),
                       "%020lld.log", (long long)first.base);
    }
    if ((report->damaged_count > 0 || r->folder.has_damage) &&
        log_damage_store(log, &why)) {
        trace(TRACE_WARN, "cannot store the list of damage yet: %s", why.text);
    }
}

static bool log_recover_same_list(const struct recover_list *a,
                                  const struct recover_list *b)
{
    bool is_same = a->count == b->count;

    for (uint32_t i = 0; is_same && i < a->count; i++) {
        is_same = a->entries[i].base == b->entries[i].base &&
                  a->entries[i].end == b->entries[i].end &&
                  a->entries[i].bytes == b->entries[i].bytes &&
                  a->entries[i].indexes == b->entries[i].indexes;
    }
    return is_same;
}

/* Records the segments and the start, unless the folder has them already. A
 * full disk is no error: the next start looks at the segments again. */
static enum err log_recover_list(struct log_recover *r,
                                 const struct log_options *options,
                                 struct why *why)
{
    struct log *log = r->b.log;
    struct recover_list list = log_segments_list(log, log->loaded.base);
    int64_t start = log_local_start(log);
    enum err err = ERR_NONE;

    log->listed.point_base = log->loaded.base;
    if (!log_recover_same_list(&list, &r->folder.list) ||
        (r->folder.has_list && r->folder.list.entries == NULL)) {
        err = log_segments_store(log, log->loaded.base, false, why);
    }
    mem_free(list.entries);
    if (!err && (log->segment_count > 1 || start > options->start_offset)) {
        err = log_mark_start(log, start, why);
    }
    return err == ERR_FULL ? ERR_NONE : err;
}

/* Resets a compacted offset above the log's end. New records would count as
 * compacted: their tombstones would go, and the deleted values would stay. */
static enum err log_recover_clean_end(const struct log_recover *r,
                                      struct why *why)
{
    struct log *log = r->b.log;
    enum err err = ERR_NONE;

    if (r->folder.was_compacted &&
        small_files_load_clean(log->env->disk, log->folder) > log->end_offset) {
        log->listed.clean_end = -1;
        err = small_files_save_clean(log->env->disk, log->folder, 0, why);
    }
    return err == ERR_FULL ? log_compact_void(log, why) : err;
}

/* Takes the list of epochs for lost if damage may hide that it is an older one.
 * The point vouches only for the offsets below it. */
static void log_recover_check_epochs(struct log_recover *r)
{
    struct log_folder *folder = &r->folder;
    struct log *log = r->b.log;

    if (log_damage_in(log, folder->vouched_end, INT64_MAX, NULL)) {
        folder->doubts_epochs = true;
        log->loaded.epochs_crc = 0;
    }
    if (log_is_damaged(log) &&
        !epochs_extend(&folder->doubted, log->loaded.epochs_crc,
                       folder->vouched_end)) {
        epochs_fini(&folder->doubted);
    }
}

/* Rebuilds a lost or doubted list of epochs. */
static enum err log_recover_epochs(struct log_recover *r, struct why *why)
{
    struct log *log = r->b.log;
    bool has_copies = r->folder.has_copies && !log->no_epochs;
    int64_t end = 0;
    enum err err = ERR_NONE;

    if (r->folder.has_guessed_epochs) {
        int64_t stored = small_files_load_guessed(log->env->disk, log->folder);

        log->guessed_end = stored > 0 ? stored : log->end_offset;
    }
    if (has_copies) {
        log_recover_check_epochs(r);
    }
    if (r->folder.doubts_epochs || (has_copies && r->b.learns_epochs &&
                                    log->end_offset > log_local_start(log))) {
        err = log_rebuild_epochs(&r->b, &r->folder.doubted, &end);
    }
    if (err) {
        return why_set(why, err,
                       "could not read the leader epochs from the segments in "
                       "\"%s\": %s",
                       log->folder, err_text(err));
    }
    if (has_copies && end > log->guessed_end) {
        log->guessed_end = end;
        err = small_files_save_guessed(log->env->disk, log->folder, end, why);
    }
    return log_rebuild_full(&r->b, err, why);
}

/* Whether the log looks like a running one with unflushed appends. */
static bool log_recover_can_defer(struct log *log)
{
    const struct small_files_point *point = &log->loaded;
    struct view_mark end = log_end_mark(log);

    if (!log->defers_syncs || log_is_damaged(log)) {
        return false;
    }
    return point->offset < 0
               ? log->segment_count == 1
               : point->base == end.base && point->position <= end.position &&
                     point->offset <= end.offset && point->hole == 0;
}

/* Syncs everything that must be on disk before the new point. */
static enum err log_recover_sync(const struct log_recover *r,
                                 const char *sibling, struct why *why)
{
    struct log *log = r->b.log;
    struct disk *disk = log->env->disk;
    enum err err = ERR_NONE;

    if (log->cut_path != NULL) {
        err = small_files_sync(disk, log->folder,
                               strrchr(log->cut_path, '/') + 1, why);
    }
    if (!err && r->is_unsynced) {
        err = segment_sync(log_active(log), true, why);
    }
    if (err) {
        return err == ERR_FULL ? ERR_DISK : err; /* the bytes may be lost */
    }
    /* Without a point, this takes the place of the log's first sync. */
    if (log->loaded.offset < 0) {
        err = small_files_sync_sibling(disk, sibling, why);
    }
    err = err ? err : disk_sync_parent(disk, log->folder, why);
    err = err ? err : small_files_sync_claim(disk, log->folder, why);
    err = err ? err : disk_sync_folder(disk, log->folder, why);
    return err || !r->b.epochs_changed ? err : log_save_epochs(log, why);
}

/* Stores what recovery has changed. */
static enum err log_recover_store(struct log_recover *r, const char *sibling,
                                  struct why *why)
{
    struct log *log = r->b.log;
    struct small_files_point *point = &log->loaded;
    struct view_mark end = log_end_mark(log);
    bool is_clean = r->folder.clean && !r->b.last_read;
    struct file *file = NULL;
    enum err err;

    if (log_recover_follows_cut(point)) {
        r->b.changed = r->is_unsynced = true;
    }
    /* After a crash, an epoch without a batch may be of one that was cut: who
     * leads begins its own again. */
    if (epochs_last_start(&log->epochs) > log->end_offset) {
        r->b.changed = true;
    }
    if (log_cut_epochs(log, 0, log->end_offset + is_clean)) {
        r->b.epochs_changed = true;
    }
    log->epochs_changed = log->epochs_changed || r->b.epochs_changed;
    if (end.offset == end.base && end.position == 0 && point->offset < 0 &&
        log->segment_count == 1 && !r->b.epochs_changed && !r->is_unsynced) {
        return ERR_NONE; /* new and empty: the first sync will do */
    }
    if (!r->b.changed && point->offset == end.offset &&
        point->base == end.base && point->position == end.position) {
        /* On disk as it is. What the list of epochs has too much, an epoch at
         * the end or some below the start, each start finds again, until a
         * flush saves the list. */
        return ERR_NONE;
    }
    if (log_recover_can_defer(log)) {
        log->needs_sync = true;
        return ERR_NONE;
    }
    err = log_recover_sync(r, sibling, why);
    if (err == ERR_FULL) {
        /* Nor the point, which must not be ahead: batches are read again. */
        return log_rebuild_full(&r->b, err, why);
    }
    point->offset = end.offset;
    point->base = end.base;
    point->position = end.position;
    point->hole = 0;
    point->epochs_crc = log_vouched_epochs(log);
    point->indexes_crc = 0;
    point->seal = SMALL_FILES_OPEN;
    point->first_timestamp = log_active(log)->first_timestamp;
    point->created_ms = log_active(log)->created_ms;
    err = err ? err
              : small_files_save_point(r->b.log->env->disk, log->folder, &file,
                                       point, why);
    file_close(file);
    return log_rebuild_full(&r->b, err, why);
}

enum err log_recover(struct log *log, const struct log_options *options,
                     struct log_recovery *report, struct why *why)
{
    struct log_recover r = {.b = {.log = log, .report = report},
                            .folder = {.log = log,
                                       .mark = -1,
                                       .clean = options->clean,
                                       .has_copies = options->has_copies}};
    struct why own = {""};
    enum err err;

    why = why == NULL ? &own : why;
    err = log_folder_claim(&r.folder, options->topic_id, why);
    err = err ? err : log_folder_list(&r.folder, why);
    err = err ? err : log_folder_load(&r.folder, why);
    if (!err && options->has_agreed_start) {
        err = log_recover_agreed_start(&r, options->agreed_start, why);
    }
    err = err ? err : log_recover_fill(&r, options, why);
    r.b.changed = r.folder.changed;
    r.b.stored = r.folder.damage;
    r.b.defers_epochs = r.folder.doubts_epochs;
    r.b.learns_epochs = log->epochs.count == 0;
    r.b.is_compacted = log->config.compact || r.folder.was_compacted;
    atomic_store(&log->view.start, MAX(r.folder.start, 0));
    for (uint32_t i = 0; !err && i < r.folder.count; i++) {
        err = log_recover_segment(&r, i, why);
    }
    err = err ? err : log_folder_sweep(&r.folder, why);
    if (!err) {
        log_rebuild_last_epoch(&r.b);
        err = log_recover_end(&r, options, why);
    }
    if (!err) {
        int64_t first = log->segments[0]->base;

        atomic_store(&log->view.start, MAX(r.folder.start, first));
        err = log_recover_epochs(&r, why);
    }
    if (!err) {
        if (log_cut_epochs(log, log_local_start(log), INT64_MAX)) {
            r.b.epochs_changed = true;
        }
        err = log_replay(log, &report->scanned_bytes, why);
        r.b.changed = r.b.changed || log->state_removed;
    }
    if (!err) {
        log_recover_damage(&r);
        err = log_recover_store(&r, options->sibling, why);
    }
    if (!err && (r.folder.has_guessed_epochs ||
                 (options->has_copies &&
                  epochs_first_start(&log->epochs) > log_local_start(log)))) {
        log_rebuild_complete_epochs(log);
    }
    err = err ? err : log_recover_clean_end(&r, why);
    err = err ? err : log_recover_list(&r, options, why);
    /* An old point does not say that its segment had to be read: the next start
     * would take the indexes for sealed, because the stop was clean. */
    log->unchanged = !r.b.last_read || log->loaded.offset < 0 ||
                     log->loaded.seal != SMALL_FILES_SEAL_OLD;
    log_folder_fini(&r.folder);
    report->start_offset = err ? -1 : log_local_start(log);
    report->end_offset = log->end_offset;
    return err;
}
