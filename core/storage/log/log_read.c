/* log_read.c - what readers on any loop may have: a stretch of a file.
 *
 * The list of segments and the visible mark are published apart. A mark in a
 * segment that the list does not have only means that less is visible for this
 * once.
 *
 * Every batch is verified before it is given out, unless this process wrote it
 * (segment_fresh_from()) or verified it (checked.h) a moment ago. A bad batch
 * is reported and never sent; the batches before and behind it are.
 *
 * A miss (cached.h) is never recorded as damage. */
#include "storage/log/log_private.h"

#include "base/mem.h"
#include "base/must.h"
#include "io/loop/cached.h"
#include "storage/log/log_job.h"
#include "storage/log/log_txn.h"
#include "storage/files/scan.h"
#include "storage/log/log_tier.h"

enum { LOG_SKIM_BYTES = 32768 }; /* a shorter range reads nothing ahead */

/* What a reader may see in this turn. */
struct log_sight {
    struct view_end *end;
    struct view_mark mark;
    struct view_list *list; /* NULL: the log is closed */
};

struct log_snapshot {
    struct log *log;
    struct view_list *list;
    struct view_mark end;
};

/* Where a reader begins. */
struct log_place {
    uint32_t at; /* in the list */
    struct segment *segment;
    uint64_t limit; /* readers see its bytes below it ... */
    int64_t high;   /* ... and its offsets */
    struct segment_spot spot;
    struct lazy_handle *handle; /* of the segment; NULL: not open */
    uint64_t fresh_from;        /* once it is open */
    bool is_closed;             /* a later segment is visible */
    bool is_trusted;            /* from the spot to the limit */
};

/* log_limit() without a read. It is too high if the position is unknown. */
static uint64_t log_rough_limit(const struct segment *segment,
                                struct view_mark visible)
{
    return segment->base == visible.base
               ? MIN(visible.position, segment_bytes(segment))
               : segment_bytes(segment);
}

bool log_found_damage(struct log *log, struct segment *segment,
                      struct scan *scan, int64_t offset, int64_t high,
                      const char *what)
{
    struct segment_damage damage = {
        .position = scan->position, .offset = offset, .end_offset = high};
    struct log_damage range = segment_damage_range(segment, &damage);
    struct scan_batch next;
    uint64_t bytes = 0;
    enum err err = scan_resync(scan, offset + 1, high, NULL);

    if (err == ERR_NONE) {
        damage.end_position = scan->position;
        if (scan_next(scan, &next, NULL) == ERR_NONE) {
            range.to = damage.end_offset = next.header.base_offset;
        }
    } else {
        damage.end_position = scan->end;
        if (!file_size(scan->file, &bytes, NULL) && bytes < scan->end) {
            range.cause = LOG_DAMAGE_SHORT;
        }
    }
    scan->position = damage.end_position;
    if (cached_has_missed()) {
        return false;
    }
    what = log_damage_explain(log, scan, &range, what);
    (void)log_damage_found(log, segment, &range, what);
    return segment_add_damage(segment, &damage);
}

/* If the scan stands in known damage, moves behind it. A repair may have
 * cleared its range without replacing these bytes, so it is reported again. */
static bool log_scan_skips(struct log *log, struct segment *segment,
                           struct scan *scan, int64_t *low)
{
    struct segment_damage damage = {0};
    struct log_damage range;

    if (!segment_damage_at(segment, scan->position, &damage) ||
        damage.position > scan->position) {
        return false;
    }
    range = segment_damage_range(segment, &damage);
    (void)log_damage_found(log, segment, &range, NULL);
    scan->position = damage.end_position;
    *low = MAX(*low, damage.end_offset);
    return true;
}

enum err log_scan_next(struct log *log, struct segment *segment,
                       struct scan *scan, int64_t *low, int64_t high,
                       struct scan_batch *out, struct why *why)
{
    for (;;) {
        struct why what = {""};
        enum err err;

        if (log_scan_skips(log, segment, scan, low)) {
            continue;
        }
        err = scan_next_in(scan, *low, high, out, &what);
        if (!err) {
            *low = batch_last_offset(&out->header) + 1;
            return ERR_NONE;
        }
        if (err != ERR_CORRUPT && err != ERR_TORN) {
            return err == ERR_NOT_FOUND ? err
                                        : why_set(why, err, "%s", what.text);
        }
        (void)log_found_damage(log, segment, scan, *low, high, what.text);
    }
}

/* Whether the place's segment has only good batches, in order. */
static bool log_is_sound(struct log *log, const struct log_place *place,
                         uint64_t bytes)
{
    int64_t low = place->segment->base;
    struct scan_batch batch;
    struct scan scan;
    enum err err;

    log_scan_init(log, &scan, place->handle, 0, bytes);
    while ((err = scan_next_in(&scan, low, place->high, &batch, NULL)) ==
           ERR_NONE) {
        low = batch_last_offset(&batch.header) + 1;
    }
    scan_fini(&scan);
    return err == ERR_NOT_FOUND;
}

/* An older version of a compacted segment has only good batches, but another
 * size or an earlier end. None of its batches is trusted then. */
static enum err log_check_end(struct log *log, const struct log_place *place,
                              const struct file_info *info)
{
    struct segment *segment = place->segment;
    int64_t wanted = MIN(atomic_load(&segment->end_offset), place->high);
    int64_t end = wanted;
    bool is_resized = info->bytes != place->limit;
    struct log_damage stale;
    bool differs;

    if (!place->is_closed || info->bytes == 0 ||
        atomic_load(&segment->end_checked_ns) == info->modified_ns ||
        log_damage_in(log, segment->base, place->high, NULL)) {
        return ERR_NONE;
    }
    /* The file `compacted` may be older too, but a closed file never grows. */
    differs = is_resized
                  ? info->bytes > place->limit ||
                        small_files_load_clean(log->env->disk, log->folder) >
                            segment->base
                  : !segment_end_before(segment, place->limit, &end, NULL) &&
                        end < wanted;
    differs = differs && log_is_sound(log, place, info->bytes);
    if (cached_has_missed()) {
        return ERR_DISK;
    }
    if (!differs) {
        atomic_store(&segment->end_checked_ns, info->modified_ns);
        return ERR_NONE;
    }
    stale = segment_stale_range(segment, wanted, is_resized ? info->bytes : 0);
    (void)log_damage_found(log, segment, &stale, NULL);
    return ERR_DAMAGED;
}

/* Opens the segment of the place, and finds out which bytes can be trusted.
 * Errors: as log_take_segment(). */
static enum err log_place_open(struct log *log, struct log_place *place,
                               struct why *why)
{
    struct segment *segment = place->segment;
    struct file_info info;
    int64_t wall_ms;
    enum err err = segment_take(segment, &place->handle, why);

    if (err == ERR_NOT_FOUND) {
        (void)log_damage_found(
            log, segment,
            &(struct log_damage){.from = segment->base,
                                 .to = place->high,
                                 .base = segment->base,
                                 .cause = LOG_DAMAGE_MISSING},
            NULL);
        return ERR_DAMAGED;
    }
    err = err ? err : file_stat(place->handle->file, &info, why);
    if (err) {
        return err;
    }
    wall_ms = env_wall_ms(log->env);
    place->fresh_from = info.bytes < place->limit
                            ? UINT64_MAX
                            : segment_fresh_from(segment, &info, wall_ms);
    cached_note_fresh(place->handle->file->fd, place->fresh_from, place->limit);
    checked_expire(&segment->checked, wall_ms,
                   (uint64_t)info.modified_ns + info.bytes);
    return log_check_end(log, place, &info);
}

static void log_place_close(struct log_place *place)
{
    lazy_handle_unref(place->handle);
    place->handle = NULL;
}

enum err log_take_segment(struct log *log, struct segment *segment,
                          int64_t high, struct lazy_handle **out,
                          struct why *why)
{
    struct log_place place = {.segment = segment, .high = high};
    enum err err = log_place_open(log, &place, why);

    if (err) {
        log_place_close(&place);
    }
    *out = place.handle;
    return err;
}

/* Whether the bytes [from, to) may be sent as they are. */
static bool log_is_trusted(const struct log_place *place, uint64_t from,
                           uint64_t to)
{
    return from >= place->fresh_from ||
           checked_has(&place->segment->checked, from,
                       MIN(to, place->fresh_from));
}

/* scan_next_in() that reads only the header of a trusted batch. */
static enum err log_check_next(const struct log_place *place, struct scan *scan,
                               int64_t low, struct scan_batch *out,
                               struct why *why)
{
    enum err err;

    scan->headers_only =
        log_is_trusted(place, scan->position, scan->position + 1);
    err = scan_next_in(scan, low, place->high, out, why);
    scan->headers_only = false;
    return cached_has_missed() ? ERR_DISK : err;
}

/* Lets the scan stand at a batch whose offsets agree with the index, on the way
 * to offset, or at the segment's first byte. *low: what may come there. */
static enum err log_verify_from(struct segment *segment, struct scan *scan,
                                int64_t offset, int64_t *low)
{
    struct index_entry entry = {0};
    struct scan_batch batch;
    enum err err = segment_floor(segment, offset, scan->end, &entry);

    *low = segment->base;
    if (!err && entry.value > 0) {
        scan->position = (uint64_t)entry.value;
        scan->headers_only = true;
        err = scan_next(scan, &batch, NULL);
        scan->headers_only = false;
        *low = batch.header.base_offset;
    }
    scan->position = (uint64_t)entry.value;
    return err;
}

/* Verifies all batches that the search has passed on the way to offset: their
 * offsets and lengths may be wrong. Returns whether it found new damage. */
static bool log_verify(struct log *log, const struct log_place *place,
                       int64_t offset)
{
    struct segment *segment = place->segment;
    struct scan scan;
    bool found = false;
    uint64_t from;
    int64_t low = 0;

    log_scan_init(log, &scan, place->handle, 0, place->limit);
    scan.skims = true;
    if (log_verify_from(segment, &scan, offset, &low)) {
        scan.position = scan.end;
    }
    from = scan.position;
    while ((low <= offset || scan.position <= place->spot.position) &&
           scan.position < scan.end) {
        struct scan_batch batch;
        struct why why;
        enum err err;

        if (log_scan_skips(log, segment, &scan, &low)) {
            continue;
        }
        err = log_check_next(place, &scan, low, &batch, &why);
        if (err == ERR_DISK || err == ERR_NOT_FOUND) {
            break;
        }
        if (err) {
            found |= log_found_damage(log, segment, &scan, low, place->high,
                                      why.text);
        } else {
            low = batch_last_offset(&batch.header) + 1;
        }
    }
    if (scan.position > from && !segment_forgets_damage(segment) &&
        !cached_has_missed()) {
        checked_add(&segment->checked, from, scan.position);
    }
    scan_fini(&scan);
    return found;
}

/* Whether all batches that the search has passed are known to be good. */
static bool log_is_verified(const struct log_place *place, int64_t offset,
                            enum err err)
{
    const struct segment_spot *spot = &place->spot;
    struct index_entry entry = {0};
    bool found = false;

    if (err == ERR_DAMAGED) {
        return false;
    }
    if (index_floor(&place->segment->offsets, offset, &entry, &found, NULL) ||
        !found || (uint64_t)entry.value > spot->position) {
        entry.value = 0;
    }
    return log_is_trusted(place, (uint64_t)entry.value,
                          err ? place->limit : spot->position + spot->bytes);
}

/* The place is in this segment of the list. */
static void log_place_in(const struct view_list *list, uint32_t at,
                         struct view_mark visible, struct log_place *place)
{
    log_place_close(place);
    *place = (struct log_place){.at = at, .segment = list->segments[at]};
    place->limit = log_rough_limit(place->segment, visible);
    place->high = log_high(list, at, visible);
    place->is_closed = place->segment->base < visible.base;
}

typedef enum err (*log_search)(struct segment *segment, int64_t offset,
                               uint64_t limit, struct segment_spot *spot,
                               struct why *why);

/* Opens the place and finds offset in it. Damage on the way is reported and
 * stepped over. */
static enum err log_search_in(log_search search, struct log *log,
                              struct log_place *place, int64_t offset)
{
    enum err err = log_place_open(log, place, NULL);

    for (int pass = 0; pass < 2 && (!err || pass > 0); pass++) {
        err = search(place->segment, offset, place->limit, &place->spot, NULL);
        if (err == ERR_DISK || err == ERR_LIMIT ||
            log_is_verified(place, offset, err) ||
            !log_verify(log, place, offset)) {
            break;
        }
    }
    return err;
}

enum err log_find_batch(struct log *log, uint32_t at, int64_t offset,
                        struct segment_spot *spot)
{
    struct log_place place = {.segment = log->segments[at],
                              .limit = segment_bytes(log->segments[at]),
                              .high = log_segment_end(log, at)};
    enum err err = log_search_in(segment_find, log, &place, offset);

    log_place_close(&place);
    *spot = place.spot;
    return err;
}

/* The position of the first batch that ends above offset, or the segment's size
 * if it has none. Errors: ERR_DAMAGED, ERR_LIMIT, ERR_DISK. */
static enum err log_find_position(struct log *log, struct segment *segment,
                                  int64_t high, int64_t offset, uint64_t *out)
{
    struct log_place place = {.segment = segment,
                              .limit = segment_bytes(segment)};
    enum err err =
        segment_find(segment, offset, place.limit, &place.spot, NULL);

    /* The owner may have appended since the caller looked at the log's end. */
    place.high = MAX(high, atomic_load(&segment->end_offset));
    if (err == ERR_DAMAGED || (!err && place.spot.base_offset > offset)) {
        err = log_search_in(segment_find, log, &place, offset);
        log_place_close(&place);
    }
    *out = err ? place.limit : place.spot.position;
    if (cached_has_missed()) {
        return ERR_DISK;
    }
    return err == ERR_NOT_FOUND ? ERR_NONE : err;
}

enum err log_limit(struct log *log, const struct view_list *list, uint32_t at,
                   struct view_mark visible, uint64_t *out)
{
    struct segment *segment = list->segments[at];

    if (segment->base != visible.base ||
        visible.position != VIEW_POSITION_UNKNOWN) {
        *out = log_rough_limit(segment, visible);
        return ERR_NONE;
    }
    return log_find_position(log, segment,
                             at + 1 < list->count ? list->segments[at + 1]->base
                                                  : log_end_offset(log),
                             visible.offset, out);
}

/* Where offset is, by this search in each segment.
 * Errors: ERR_NOT_FOUND (nothing visible from there on), ERR_DAMAGED (damage
 * lies between offset and the next good batch), ERR_DISK. */
static enum err log_locate_by(log_search search, struct log *log,
                              const struct view_list *list, int64_t offset,
                              struct view_mark visible, struct log_place *place)
{
    enum err err = ERR_NOT_FOUND;

    if (log_damage_in(log, offset, offset + 1, NULL)) {
        return ERR_DAMAGED;
    }
    for (uint32_t at = view_list_floor(list, offset);
         err == ERR_NOT_FOUND && at < list->count &&
         list->segments[at]->base <= visible.base;
         at++) {
        log_place_in(list, at, visible, place);
        err = log_limit(log, list, at, visible, &place->limit);
        if (!err) {
            err = place->limit > 0 ? log_search_in(search, log, place, offset)
                                   : ERR_NOT_FOUND;
        }
        if (segment_damage_of(place->segment, offset)) {
            return ERR_DAMAGED;
        }
    }
    if ((!err || err == ERR_NOT_FOUND) &&
        log_damage_in(log, offset,
                      err ? visible.offset : place->spot.last_offset + 1,
                      NULL)) {
        return ERR_DAMAGED;
    }
    return err;
}

/* Clients stall at batches without records that come alone: what compaction has
 * left of some is stepped over, unless nothing else follows. Errors: as above.
 */
static enum err log_locate(struct log *log, const struct view_list *list,
                           int64_t offset, struct view_mark visible,
                           struct log_place *place)
{
    enum err err =
        log_locate_by(segment_find_records, log, list, offset, visible, place);

    return err == ERR_NOT_FOUND
               ? log_locate_by(segment_find, log, list, offset, visible, place)
               : err;
}

/* The same without a read, for a reader at the tail. The batch's size is not
 * known then, so the place covers all visible bytes, if they fit max_bytes. */
static bool log_locate_near(struct log *log, const struct log_sight *sight,
                            int64_t offset, uint32_t max_bytes,
                            struct log_place *place)
{
    const struct view_list *list = sight->list;
    struct view_mark visible = sight->mark;
    struct segment *segment;
    struct view_mark hint;
    uint64_t bytes;

    if (!view_hint(sight->end, offset, &hint) || hint.base != visible.base ||
        visible.position == VIEW_POSITION_UNKNOWN) {
        return false;
    }
    log_place_in(list, view_list_floor(list, offset), visible, place);
    segment = place->segment;
    bytes = place->limit;
    if (segment->base != hint.base || bytes <= hint.position ||
        bytes - hint.position > max_bytes || log_is_damaged(log)) {
        return false;
    }
    place->spot =
        (struct segment_spot){.position = hint.position,
                              .bytes = (uint32_t)(bytes - hint.position),
                              .base_offset = offset};
    return true;
}

/* Verifies the bytes that are to be given out, and shortens them to end before
 * the first damage. Errors: ERR_DAMAGED (the first batch is bad), ERR_DISK. */
static enum err log_check_range(struct log *log, const struct log_place *place,
                                uint64_t *bytes, bool *was_read)
{
    struct segment *segment = place->segment;
    uint64_t from = place->spot.position;
    uint64_t end = from + *bytes;
    uint64_t good = from;
    int64_t offset = place->spot.base_offset;
    struct log_damage known = {.from = INT64_MAX};
    struct why why;
    struct scan scan;
    enum err err = ERR_NONE;

    if (place->is_trusted ||
        (!log_damage_in(log, offset, place->high, &known) &&
         log_is_trusted(place, from, end))) {
        return ERR_NONE;
    }
    *was_read = true;
    cached_expect(*bytes);
    log_scan_init(log, &scan, place->handle, from, place->limit);
    scan.skims = *bytes < LOG_SKIM_BYTES;
    while (!err && good < end) {
        struct scan_batch batch;

        err = log_check_next(place, &scan, offset, &batch, &why);
        if (!err && batch_last_offset(&batch.header) >= known.from) {
            err = ERR_DAMAGED;
        } else if (!err) {
            offset = batch_last_offset(&batch.header) + 1;
            good = scan.position;
        }
    }
    if (good > from) {
        checked_add(&segment->checked, from, good);
    }
    if (err == ERR_CORRUPT || err == ERR_TORN) {
        (void)log_found_damage(log, segment, &scan, offset, place->high,
                               why.text);
    }
    scan_fini(&scan);
    if (!err || err == ERR_DISK) {
        return err;
    }
    *bytes = good - from;
    return *bytes == 0 ? ERR_DAMAGED : ERR_NONE;
}

/* The offset behind the last whole batch of so many bytes from the place on.
 * Where the end of the segment does not tell it, the headers behind the last
 * index entry do. */
static enum err log_range_end(const struct log_place *place, uint64_t bytes,
                              int64_t *offset)
{
    uint64_t end = place->spot.position + bytes;
    enum err err;

    *offset = place->high;
    err = end < place->limit
              ? segment_end_before(place->segment, end, offset, NULL)
              : ERR_NONE;
    return err == ERR_DAMAGED ? ERR_NONE : err; /* a piece of a batch follows */
}

/* The range that begins at the place. Takes its handle. */
static enum err log_range(struct log *log, struct log_place *place,
                          uint64_t bytes, struct log_range *out)
{
    uint64_t position = place->spot.position;
    struct segment_damage bad = {0};
    struct log_damage known = {.from = INT64_MAX};
    int64_t end_offset = 0;
    bool was_read = false;
    enum err err;

    if (bytes == 0) {
        return ERR_NONE;
    }
    if (segment_damage_at(place->segment, position, &bad)) {
        bytes = MIN(bytes, bad.position - MIN(position, bad.position));
    }
    err = place->handle == NULL ? log_place_open(log, place, NULL) : ERR_NONE;
    if (!err) {
        err = bytes == 0 ? ERR_DAMAGED
                         : log_check_range(log, place, &bytes, &was_read);
    }
    err = err ? err : log_range_end(place, bytes, &end_offset);
    err = cached_has_missed() ? ERR_DISK : err;
    if (err) {
        return err;
    }
    (void)log_damage_in(log, place->spot.base_offset, place->high, &known);
    *out = (struct log_range){.fd = place->handle->file->fd,
                              .position = position,
                              .bytes = (uint32_t)bytes,
                              .end_offset = MIN(end_offset, known.from),
                              .was_read = was_read,
                              .pin = place->handle};
    place->handle = NULL;
    return ERR_NONE;
}

/* Clients know no limits of ours: to them it is the disk, and they retry. */
static enum err log_read_err(enum err err)
{
    return err == ERR_LIMIT ? ERR_DISK : err;
}

/* How many bytes from the place on a reader gets. */
static uint64_t log_fit(const struct log_place *place, uint32_t max_bytes,
                        bool whole_first)
{
    uint64_t bytes = place->limit - place->spot.position;

    if (max_bytes < place->spot.bytes) {
        /* Consumers stop for good at a piece that has no whole batch. */
        return whole_first ? place->spot.bytes : 0;
    }
    if (bytes > max_bytes) {
        bytes = segment_trim(place->segment, place->spot.position, max_bytes);
    }
    return MAX(bytes, (uint64_t)place->spot.bytes); /* the index may be wrong */
}

/* A loop may borrow the list for its turn; other threads need a reference. */
static struct log_sight log_look(struct log *log, struct view_end *end)
{
    struct log_sight sight = {.end = end};

    sight.list = cached_is_required()
                     ? view_list_at(&log->view, end, &sight.mark)
                     : view_take_until(&log->view, end, &sight.mark);
    return sight;
}

static void log_sight_release(const struct log_sight *sight)
{
    if (!cached_is_required()) {
        view_list_unref(sight->list);
    }
}

static enum err log_read_in(struct log *log, const struct log_sight *sight,
                            int64_t offset, uint32_t max_bytes,
                            bool whole_first, struct log_range *out)
{
    const struct view_list *list = sight->list;
    struct view_mark visible = sight->mark;
    struct log_place place = {0};
    enum err err = ERR_NONE;

    *out = (struct log_range){.fd = -1};
    if (offset < log_local_start(log) ||
        (offset > visible.offset && offset > log_end_offset(log))) {
        return ERR_OFFSET_OUT_OF_RANGE;
    }
    if (offset >= visible.offset || list == NULL) {
        return ERR_NONE;
    }
    if (log_locate_near(log, sight, offset, max_bytes, &place) &&
        log_place_open(log, &place, NULL) == ERR_NONE &&
        log_is_trusted(&place, place.spot.position, place.limit)) {
        place.is_trusted = true;
    } else {
        err = log_locate(log, list, offset, visible, &place);
    }
    if (!err) {
        err = log_range(log, &place, log_fit(&place, max_bytes, whole_first),
                        out);
    }
    log_place_close(&place);
    return err == ERR_NOT_FOUND ? ERR_NONE : log_read_err(err);
}

/* Sets read->limit. */
static enum err log_read_local(struct log *log, struct view_end *end,
                               struct log_tier_read *read)
{
    struct log_sight sight = log_look(log, end);
    struct log_range *out = read->range;
    enum err err = log_read_in(log, &sight, read->offset, read->max_bytes,
                               read->whole_first, out);

    if (!err && out->bytes > 0 && read->aborted != NULL) {
        err = log_search_aborted(log, sight.list, read->offset, out->end_offset,
                                 read->aborted);
    }
    log_sight_release(&sight);
    if (err) {
        log_range_unpin(out);
        *out = (struct log_range){.fd = -1};
    }
    read->limit = sight.mark.offset;
    return log_read_err(err);
}

/* Goes on locally if the store has no record for the reader. */
static enum err log_read_tiers(struct log *log, struct view_end *end,
                               struct log_tier_read *read)
{
    enum err err = log_read_local(log, end, read);

    while (err && log_reads_store(log, read->offset)) {
        err = log_read_store(log, read);
        if (err != ERR_NOT_FOUND) {
            return err;
        }
        err = read->offset > log_end_offset(log)
                  ? ERR_NONE
                  : log_read_local(log, end, read);
    }
    return err;
}

enum err log_read(struct log *log, int64_t offset, uint32_t max_bytes,
                  bool whole_first, struct log_range *out)
{
    return log_read_tiers(log, &log->view.visible,
                          &(struct log_tier_read){.offset = offset,
                                                  .time_ms = -1,
                                                  .max_bytes = max_bytes,
                                                  .whole_first = whole_first,
                                                  .range = out});
}

enum err log_read_stable(struct log *log, int64_t offset, uint32_t max_bytes,
                         bool whole_first, struct log_range *out,
                         struct aborted_list *aborted)
{
    return log_read_tiers(log, &log->view.stable,
                          &(struct log_tier_read){.offset = offset,
                                                  .time_ms = -1,
                                                  .max_bytes = max_bytes,
                                                  .whole_first = whole_first,
                                                  .range = out,
                                                  .aborted = aborted});
}

/* A follower that has read to the end of the active segment goes on there, if
 * all that came since fits into max_bytes. */
static bool log_locate_cursor(struct log *log, const struct view_list *list,
                              const struct log_cursor *cursor,
                              struct view_mark end, uint32_t max_bytes,
                              struct log_place *place)
{
    if (cursor->position == 0 || cursor->base != end.base ||
        end.position - cursor->position > max_bytes || log_is_damaged(log)) {
        return false;
    }
    log_place_in(list, list->count - 1, end, place);
    place->spot = (struct segment_spot){.position = cursor->position,
                                        .base_offset = cursor->offset};
    return true;
}

static enum err log_read_written_in(const struct log_snapshot *snapshot,
                                    int64_t offset, uint32_t max_bytes,
                                    struct log_cursor *cursor,
                                    struct log_range *out)
{
    struct log *log = snapshot->log;
    struct view_mark end = snapshot->end;
    const struct view_list *list = snapshot->list;
    struct log_place place = {0};
    enum err err = ERR_NONE;

    *out = (struct log_range){.fd = -1};
    if (offset < log_local_start(log) || offset > end.offset) {
        return ERR_OFFSET_OUT_OF_RANGE;
    }
    if (offset == end.offset) {
        return ERR_NONE;
    }
    if (cursor->offset != offset ||
        !log_locate_cursor(log, list, cursor, end, max_bytes, &place)) {
        err = log_locate_by(segment_find, log, list, offset, end, &place);
    }
    if (!err) {
        err = log_range(log, &place, log_fit(&place, max_bytes, true), out);
    }
    if (!err && out->end_offset == end.offset) {
        *cursor = (struct log_cursor){end.offset, end.base, end.position};
    }
    log_place_close(&place);
    return err == ERR_NOT_FOUND ? ERR_NONE : log_read_err(err);
}

enum err log_read_written(struct log *log, int64_t offset, uint32_t max_bytes,
                          struct log_cursor *cursor, struct log_range *out)
{
    struct log_snapshot now = {log, view_list(&log->view), log_end_mark(log)};

    return log_read_written_in(&now, offset, max_bytes, cursor, out);
}

struct log_snapshot *log_snapshot_take(struct log *log)
{
    struct log_snapshot *snapshot = MEM_NEW(struct log_snapshot);

    *snapshot =
        (struct log_snapshot){log, view_take(&log->view), log_end_mark(log)};
    return snapshot;
}

bool log_snapshot_release(struct log_snapshot *snapshot)
{
    bool is_current = snapshot->list == view_list(&snapshot->log->view);

    view_list_unref(snapshot->list);
    mem_free(snapshot);
    return is_current;
}

enum err log_read_snapshot(const struct log_snapshot *snapshot, int64_t offset,
                           uint32_t max_bytes, struct log_range *out)
{
    return log_read_written_in(snapshot, offset, max_bytes,
                               &(struct log_cursor){0}, out);
}

/* Estimates the place of offset as if all records had the same size. */
static void log_locate_roughly(const struct log_sight *sight, int64_t offset,
                               struct log_place *place)
{
    int64_t base;

    log_place_in(sight->list, view_list_floor(sight->list, offset), sight->mark,
                 place);
    base = place->segment->base;
    if (offset > base && offset < place->high) {
        place->spot.position = place->limit * (uint64_t)(offset - base) /
                               (uint64_t)(place->high - base);
    }
}

static uint64_t log_bytes_before(struct log *log, struct view_end *end,
                                 int64_t offset, uint64_t limit)
{
    struct log_sight sight = {.end = end};
    const struct view_list *list = sight.list =
        view_list_at(&log->view, end, &sight.mark);
    struct view_mark visible = sight.mark;
    struct log_place place = {0};
    uint64_t bytes;
    enum err err = ERR_NONE;

    if (offset < log_local_start(log) || offset >= visible.offset ||
        list == NULL) {
        return 0;
    }
    if (!log_locate_near(log, &sight, offset, UINT32_MAX, &place)) {
        cached_begin();
        err = log_locate(log, list, offset, visible, &place);
        if (!cached_end()) {
            log_locate_roughly(&sight, offset, &place);
            err = ERR_NONE;
        }
    }
    log_place_close(&place);
    if (err) {
        return 0;
    }
    bytes = place.limit - place.spot.position;
    for (uint32_t i = place.at + 1; i < list->count && bytes < limit &&
                                    list->segments[i]->base <= visible.base;
         i++) {
        bytes += log_rough_limit(list->segments[i], visible);
    }
    return MIN(bytes, limit);
}

uint64_t log_readable_bytes(struct log *log, int64_t offset, uint64_t limit)
{
    return log_bytes_before(log, &log->view.visible, offset, limit);
}

uint64_t log_stable_bytes(struct log *log, int64_t offset, uint64_t limit)
{
    return log_bytes_before(log, &log->view.stable, offset, limit);
}

enum err log_range_read(const struct log_range *range, void *into,
                        struct why *why)
{
    struct lazy_handle *handle = range->pin;

    must(handle != NULL || range->bytes == 0);
    return range->bytes == 0 ? ERR_NONE
                             : file_read_whole(handle->file, range->position,
                                               into, range->bytes, why);
}

void log_range_unpin(struct log_range *range)
{
    lazy_handle_unref(range->pin);
    range->pin = NULL;
}

struct view_mark log_mark(struct log *log, int64_t offset)
{
    uint32_t at = log->segment_count - 1;
    struct view_mark mark = {.offset = offset};

    while (at > 0 && log->segments[at]->base > offset) {
        at--;
    }
    mark.base = log->segments[at]->base;
    if (offset != mark.base) {
        cached_begin_unlimited();
        if (log_find_position(log, log->segments[at], log_segment_end(log, at),
                              offset, &mark.position)) {
            mark.position = VIEW_POSITION_UNKNOWN;
        }
        (void)cached_end();
    }
    return mark;
}

void log_show(struct log *log, int64_t offset)
{
    struct view_mark mark = log_end_mark(log);
    bool is_again = offset <= log_visible_end(log);

    must(offset <= log->end_offset);
    if (offset != mark.offset) {
        mark = offset == log->flush.flushed.offset ? log->flush.flushed
                                                   : log_mark(log, offset);
    }
    view_set_visible(&log->view, mark);
    log_show_stable(log, is_again);
}

void log_set_visible_end(struct log *log, int64_t offset)
{
    if (offset > log_visible_end(log)) {
        log_show(log, offset);
        flush_shown(&log->flush, offset);
    }
}
