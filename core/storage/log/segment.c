/* segment.c - appending to, indexing and searching one .log file. */
#include "storage/log/segment.h"

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/mem.h"
#include "base/must.h"
#include "storage/files/names.h"
#include "storage/files/scan.h"
#include "storage/log/segment_aborts.h"

enum {
    SEGMENT_WINDOW_BYTES = 8192,
    SEGMENT_DAMAGES_MAX = 16,
    SEGMENT_FRESH_MS = 250,
    SEGMENT_JOIN_BYTES = 65536,
    SEGMENT_JOIN_PART_BYTES = 512,
};

/* Entries never change once count says that they are there. */
struct segment_damages {
    pthread_mutex_t lock; /* guards adding */
    _Atomic uint32_t count;
    struct segment_damage list[SEGMENT_DAMAGES_MAX];
};

struct segment *segment_new(struct disk *disk, const char *folder, int64_t base)
{
    struct segment *segment = MEM_NEW(struct segment);

    segment->disk = disk;
    segment->folder = folder;
    segment->base = base;
    segment->end_offset = base;
    segment->first_timestamp = -1;
    segment->aborts_suffix = TXN_INDEX_SUFFIX;
    checked_init(&segment->checked);
    atomic_init(&segment->refs, 1);
    atomic_init(&segment->max_timestamp, -1);
    atomic_init(&segment->max_timestamp_offset, -1);
    lazy_file_init(&segment->log, disk, folder, base, NAMES_LOG);
    index_init(&segment->offsets, INDEX_OFFSETS, disk, folder, base);
    index_init(&segment->times, INDEX_TIMES, disk, folder, base);
    return segment;
}

void segment_ref(struct segment *segment)
{
    (void)atomic_fetch_add_explicit(&segment->refs, 1, memory_order_relaxed);
}

void segment_unref(struct segment *segment)
{
    if (segment == NULL || atomic_fetch_sub_explicit(
                               &segment->refs, 1, memory_order_acq_rel) > 1) {
        return;
    }
    for (size_t i = 0; i < ARRAY_COUNT(segment->held); i++) {
        lazy_handle_unref(segment->held[i]);
    }
    lazy_file_fini(&segment->log);
    index_fini(&segment->offsets);
    index_fini(&segment->times);
    segment_aborts_free(segment);
    if (atomic_load(&segment->damages) != NULL) {
        (void)pthread_mutex_destroy(&atomic_load(&segment->damages)->lock);
        mem_free(atomic_load(&segment->damages));
    }
    checked_fini(&segment->checked);
    mem_free(segment);
}

/* Opens the .log, which must be there (FILE_READ) or is made (FILE_WRITE), and
 * takes its size. The handle stays with the segment. */
static enum err segment_measure(struct segment *segment, enum file_mode mode,
                                struct why *why)
{
    struct lazy_handle *handle = NULL;
    uint64_t bytes = 0;
    enum err err = lazy_file_take(&segment->log, mode, &handle, why);

    if (!err) {
        err = file_size(handle->file, &bytes, why);
    }
    lazy_handle_unref(handle);
    atomic_store_explicit(&segment->bytes, bytes, memory_order_release);
    return err;
}

/* Takes the segment, and makes its file. */
static enum err segment_begin(struct segment *segment, struct segment **out,
                              struct why *why)
{
    enum err err;

    segment_activate(segment);
    err = segment_measure(segment, FILE_WRITE, why);
    if (!err && segment_bytes(segment) > 0) {
        err = why_set(why, ERR_EXISTS,
                      "cannot begin segment %lld: its file has bytes",
                      (long long)segment->base);
    }
    if (err) {
        segment_unref(segment);
        return err;
    }
    *out = segment;
    return ERR_NONE;
}

enum err segment_create(struct disk *disk, const char *folder, int64_t base,
                        struct segment **out, struct why *why)
{
    return segment_begin(segment_new(disk, folder, base), out, why);
}

enum err segment_create_beside(struct disk *disk, const char *folder,
                               int64_t base, struct segment **out,
                               struct why *why)
{
    struct segment *segment = segment_new(disk, folder, base);

    segment->log.suffix = NAMES_LOG NAMES_CLEANED;
    segment->offsets.file.suffix = NAMES_INDEX NAMES_CLEANED;
    segment->times.file.suffix = NAMES_TIMES NAMES_CLEANED;
    segment->aborts_suffix = TXN_INDEX_SUFFIX NAMES_CLEANED;
    return segment_begin(segment, out, why);
}

void segment_settle(struct segment *segment)
{
    segment_rest(segment);
    segment->log.writable = false;
    segment->log.suffix = NAMES_LOG;
    segment->offsets.file.writable = false;
    segment->offsets.file.suffix = NAMES_INDEX;
    segment->times.file.writable = false;
    segment->times.file.suffix = NAMES_TIMES;
    segment->aborts_suffix = TXN_INDEX_SUFFIX;
    if (segment_aborts_file(segment) != NULL) {
        segment_aborts_file(segment)->suffix = TXN_INDEX_SUFFIX;
    }
}

enum err segment_hold(struct segment *segment, struct why *why)
{
    struct lazy_file *files[] = {&segment->log, &segment->offsets.file,
                                 &segment->times.file,
                                 segment_aborts_file(segment)};

    for (size_t i = 0; i < ARRAY_COUNT(files) && files[i] != NULL; i++) {
        enum err err =
            segment->held[i] != NULL
                ? ERR_NONE
                : lazy_file_take(files[i], FILE_READ, &segment->held[i], why);

        if (err == ERR_NOT_FOUND && i == 0) {
            /* Its readers must not open the file that takes its name. */
            err = lazy_file_take(files[i], FILE_WRITE, &segment->held[i], why);
        }
        /* An index without entries need not have a file. */
        if (err && (i == 0 || err != ERR_NOT_FOUND)) {
            return err;
        }
    }
    return ERR_NONE;
}

enum err segment_open(struct disk *disk, const char *folder, int64_t base,
                      struct segment **out, struct why *why)
{
    struct segment *segment = segment_new(disk, folder, base);
    enum err err = segment_measure(segment, FILE_READ, why);

    if (err) {
        segment_unref(segment);
        return err;
    }
    *out = segment;
    return ERR_NONE;
}

enum err segment_take(struct segment *segment, struct lazy_handle **out,
                      struct why *why)
{
    return lazy_file_take(&segment->log, FILE_READ, out, why);
}

/* The kernel copies many small parts more slowly than we can join them. */
static enum err segment_write_joined(struct file *file, uint64_t position,
                                     const struct iovec *parts, int count,
                                     struct why *why)
{
    uint8_t buffer[SEGMENT_JOIN_BYTES];
    struct iovec joined = {buffer, 0};

    for (int i = 0; i < count; i++) {
        if (parts[i].iov_len > SEGMENT_JOIN_PART_BYTES ||
            parts[i].iov_len > sizeof(buffer) - joined.iov_len) {
            return file_write(file, position, parts, count, why);
        }
        memcpy(buffer + joined.iov_len, parts[i].iov_base, parts[i].iov_len);
        joined.iov_len += parts[i].iov_len;
    }
    return file_write(file, position, &joined, 1, why);
}

enum err segment_write(struct segment *segment, const struct iovec *parts,
                       int count, struct why *why)
{
    uint64_t position = segment_bytes(segment);
    struct lazy_handle *handle = NULL;
    enum err err = lazy_file_take(&segment->log, FILE_WRITE, &handle, why);

    if (!err) {
        err = count > 1 ? segment_write_joined(handle->file, position, parts,
                                               count, why)
                        : file_write(handle->file, position, parts, count, why);
        lazy_file_wrote(&segment->log);
    }
    lazy_handle_unref(handle);
    return err;
}

enum err segment_rewrite(struct segment *segment, uint64_t position,
                         struct why *why)
{
    struct lazy_handle *handle = NULL;
    enum err err = lazy_file_take(&segment->log, FILE_WRITE, &handle, why);

    if (!err) {
        err = file_rewrite(handle->file, position, why);
        lazy_file_wrote(&segment->log);
    }
    lazy_handle_unref(handle);
    return err;
}

void segment_make_room(struct segment *segment, uint64_t bytes)
{
    uint64_t end = segment_bytes(segment);
    struct iovec zeros = {NULL, bytes};
    struct lazy_handle *handle = NULL;

    if (bytes == 0 || end <= segment->room_end ||
        lazy_file_take(&segment->log, FILE_WRITE, &handle, NULL)) {
        return;
    }
    zeros.iov_base = mem_zalloc(bytes);
    /* Those that do not fit leave their space to the batches. */
    segment->room_end = file_write(handle->file, end, &zeros, 1, NULL) &&
                                !file_truncate(handle->file, end, NULL)
                            ? end
                            : end + bytes;
    lazy_file_wrote(&segment->log);
    lazy_handle_unref(handle);
    mem_free(zeros.iov_base);
}

/* Kafka's rule: a time entry only where the time grew. */
static enum err segment_note_time(struct segment *segment, struct why *why)
{
    struct index_entry entry = {
        .key = atomic_load(&segment->max_timestamp),
        .value = atomic_load(&segment->max_timestamp_offset)};

    if (entry.key < 0 || (index_count(&segment->times) > 0 &&
                          (entry.key <= segment->times.last.key ||
                           entry.value <= segment->times.last.value))) {
        return ERR_NONE;
    }
    return index_append(&segment->times, entry, why);
}

/* Counts the batch at the end in everything but the offset index. */
static void segment_count_batch(struct segment *segment,
                                const struct batch_header *batch)
{
    atomic_store_explicit(&segment->end_offset, batch_last_offset(batch) + 1,
                          memory_order_relaxed);
    if (segment_bytes(segment) == 0) {
        segment->first_timestamp = batch->max_timestamp;
    }
    if (batch->max_timestamp >
        atomic_load_explicit(&segment->max_timestamp, memory_order_relaxed)) {
        atomic_store(&segment->max_timestamp_offset, batch_last_offset(batch));
        atomic_store(&segment->max_timestamp, batch->max_timestamp);
    }
}

static void segment_grow(struct segment *segment,
                         const struct batch_header *batch)
{
    segment->unindexed_bytes += (uint32_t)batch->bytes;
    atomic_store_explicit(&segment->bytes,
                          segment_bytes(segment) + (uint32_t)batch->bytes,
                          memory_order_release);
}

enum err segment_note(struct segment *segment, const struct batch_header *batch,
                      int64_t interval_bytes, struct why *why)
{
    enum err err = ERR_NONE;

    segment_count_batch(segment, batch);
    if (segment->unindexed_bytes > (uint64_t)interval_bytes) {
        struct index_entry entry = {batch_last_offset(batch),
                                    (int64_t)segment_bytes(segment)};

        err = index_append(&segment->offsets, entry, why);
        if (!err) {
            err = segment_note_time(segment, why);
        }
        segment->unindexed_bytes = 0;
    }
    segment_grow(segment, batch);
    return err;
}

void segment_skip(struct segment *segment, const struct batch_header *batch)
{
    segment_count_batch(segment, batch);
    segment->unindexed_bytes = 0;
    segment_grow(segment, batch);
}

enum err segment_seal(struct segment *segment, struct why *why)
{
    enum err err = segment_note_time(segment, why);

    atomic_store(&segment->written_ms, 0);
    if (!err && segment->room_end > 0) {
        err = segment_take_back(segment, why);
    }
    if (!err) {
        err = index_spill(&segment->offsets, why);
    }
    if (!err) {
        err = index_spill(&segment->times, why);
    }
    return err ? err : segment_aborts_write(segment, why);
}

enum err segment_forget_indexes(struct segment *segment, struct why *why)
{
    enum err err = index_forget(&segment->offsets, why);

    return err ? err : index_forget(&segment->times, why);
}

enum err segment_spill(struct segment *segment, struct why *why)
{
    enum err err = ERR_NONE;

    if (index_is_ahead(&segment->offsets)) {
        err = index_spill(&segment->offsets, why);
    }
    if (!err && index_is_ahead(&segment->times)) {
        err = index_spill(&segment->times, why);
    }
    return err ? err : segment_aborts_write(segment, why);
}

/* A stop seals what was flushed long ago: nothing is to be done where a sync
 * has ended since the last write. One that never wrote cannot know: another
 * process may have, before it was killed. */
static enum err segment_sync_log(struct segment *segment, struct why *why)
{
    uint32_t writes = atomic_load(&segment->log.writes);
    struct lazy_handle *handle = NULL;
    enum err err;

    if (writes > 0 && writes == atomic_load(&segment->log.synced)) {
        return ERR_NONE;
    }
    /* A closed file has no unsynced write, and a dropped segment has no name
     * by which to open it. */
    if (atomic_load(&segment->is_retired) &&
        !lazy_file_is_open(&segment->log)) {
        return ERR_NONE;
    }
    err = segment_take(segment, &handle, why);
    if (err == ERR_NOT_FOUND && atomic_load(&segment->is_retired)) {
        return ERR_NONE; /* it was dropped or closed just now */
    }
    if (!err) {
        err = file_sync(handle->file, why);
    }
    lazy_handle_unref(handle);
    if (!err) {
        lazy_file_synced(&segment->log, writes);
    }
    return err;
}

enum err segment_sync_indexes(struct segment *segment, struct why *why)
{
    enum err err = index_sync(&segment->offsets, why);

    err = err ? err : index_sync(&segment->times, why);
    return err ? err : segment_aborts_sync(segment, why);
}

enum err segment_sync(struct segment *segment, bool indexes, struct why *why)
{
    enum err err = segment_sync_log(segment, why);

    return err || !indexes ? err : segment_sync_indexes(segment, why);
}

static enum err segment_cut(struct segment *segment, uint64_t bytes,
                            struct why *why)
{
    struct lazy_handle *handle = NULL;
    enum err err = lazy_file_take(&segment->log, FILE_WRITE, &handle, why);

    if (!err) {
        err = file_truncate(handle->file, bytes, why);
        lazy_file_wrote(&segment->log);
    }
    lazy_handle_unref(handle);
    if (!err) {
        atomic_store_explicit(&segment->bytes, bytes, memory_order_release);
        segment->room_end = 0;
    }
    return err;
}

enum err segment_truncate(struct segment *segment, uint64_t bytes,
                          struct why *why)
{
    must(!segment->log.writable);
    lazy_file_reset(&segment->log);
    return segment_cut(segment, bytes, why);
}

enum err segment_take_back(struct segment *segment, struct why *why)
{
    must(segment->log.writable);
    return segment_cut(segment, segment_bytes(segment), why);
}

void segment_activate(struct segment *segment)
{
    segment_rest(segment);
    segment->log.writable = true;
    segment->offsets.file.writable = true;
    segment->times.file.writable = true;
}

void segment_retire(struct segment *segment)
{
    atomic_store(&segment->is_retired, true);
    lazy_file_retire(&segment->log);
    lazy_file_retire(&segment->offsets.file);
    lazy_file_retire(&segment->times.file);
}

void segment_rest(struct segment *segment)
{
    lazy_file_reset(&segment->log);
    lazy_file_reset(&segment->offsets.file);
    lazy_file_reset(&segment->times.file);
    if (segment_aborts_file(segment) != NULL) {
        lazy_file_reset(segment_aborts_file(segment));
    }
}

bool segment_close_idle(struct segment *segment)
{
    struct lazy_file *aborts = segment_aborts_file(segment);
    bool is_open = lazy_file_close_idle(&segment->log);

    is_open = (aborts != NULL && lazy_file_close_idle(aborts)) || is_open;
    is_open = lazy_file_close_idle(&segment->offsets.file) || is_open;
    return lazy_file_close_idle(&segment->times.file) || is_open;
}

void segment_load_times(struct segment *segment)
{
    bool any = index_count(&segment->times) > 0;

    atomic_store(&segment->max_timestamp, any ? segment->times.last.key : -1);
    atomic_store(&segment->max_timestamp_offset,
                 any ? segment->times.last.value : -1);
}

void segment_rewind(struct segment *segment, uint64_t position)
{
    atomic_store_explicit(&segment->bytes, position, memory_order_release);
}

void segment_note_fresh(struct segment *segment, uint64_t position,
                        int64_t wall_ms)
{
    int64_t age_ms = wall_ms - segment->next_fresh_ms;

    if (age_ms < 0 || age_ms >= SEGMENT_FRESH_MS) {
        bool is_busy = age_ms >= 0 && age_ms < 2 * SEGMENT_FRESH_MS;

        atomic_store(&segment->fresh_from,
                     is_busy ? segment->next_fresh_from : position);
        segment->next_fresh_from = position;
        segment->next_fresh_ms = wall_ms;
    }
    atomic_store_explicit(&segment->written_ms, wall_ms, memory_order_release);
}

uint64_t segment_fresh_from(const struct segment *segment,
                            const struct file_info *info, int64_t wall_ms)
{
    int64_t written_ms = atomic_load(&segment->written_ms);

    return written_ms > 0 && wall_ms >= written_ms &&
                   wall_ms - written_ms < SEGMENT_FRESH_MS &&
                   info->modified_ns / 1000000 <= written_ms
               ? atomic_load(&segment->fresh_from)
               : UINT64_MAX;
}

uint32_t segment_indexes_crc(const struct segment *segment)
{
    const struct index *indexes[] = {&segment->offsets, &segment->times};
    struct segment_aborts_summary aborts = segment_aborts_summary(segment);
    /* No file matches an index that is in doubt, so each start looks again. */
    uint32_t crc = aborts.doubt_from < INT64_MAX ? ~aborts.crc : aborts.crc;

    for (size_t i = 0; i < ARRAY_COUNT(indexes); i++) {
        uint8_t bytes[20] = {0};

        if (index_count(indexes[i]) > 0) {
            bytes_put_u32(bytes, index_count(indexes[i]));
            bytes_put_i64(bytes + 4, indexes[i]->last.key);
            bytes_put_i64(bytes + 12, indexes[i]->last.value);
        }
        crc = crc32c(crc, bytes, sizeof(bytes));
    }
    return MAX(crc, 1U);
}

static struct segment_damages *segment_damages(struct segment *segment)
{
    struct segment_damages *damages =
        atomic_load_explicit(&segment->damages, memory_order_acquire);
    struct segment_damages *fresh;

    if (damages != NULL) {
        return damages;
    }
    fresh = MEM_NEW(struct segment_damages);
    must(pthread_mutex_init(&fresh->lock, NULL) == 0);
    if (atomic_compare_exchange_strong(&segment->damages, &damages, fresh)) {
        return fresh;
    }
    (void)pthread_mutex_destroy(&fresh->lock);
    mem_free(fresh);
    return damages;
}

bool segment_add_damage(struct segment *segment,
                        const struct segment_damage *damage)
{
    struct segment_damages *damages = segment_damages(segment);
    bool is_new = true;
    uint32_t count;

    must(pthread_mutex_lock(&damages->lock) == 0);
    count = atomic_load_explicit(&damages->count, memory_order_relaxed);
    for (uint32_t i = 0; i < count; i++) {
        is_new = is_new && damages->list[i].position != damage->position;
    }
    /* One too many is met again, at each read (segment_forgets_damage()). */
    if (is_new && count < SEGMENT_DAMAGES_MAX) {
        damages->list[count] = *damage;
        atomic_store_explicit(&damages->count, count + 1, memory_order_release);
    }
    must(pthread_mutex_unlock(&damages->lock) == 0);
    return is_new;
}

static uint32_t segment_damage_count(const struct segment_damages *damages)
{
    return damages == NULL
               ? 0
               : atomic_load_explicit(&damages->count, memory_order_acquire);
}

bool segment_forgets_damage(const struct segment *segment)
{
    return segment_damage_count(atomic_load_explicit(
               &segment->damages, memory_order_acquire)) == SEGMENT_DAMAGES_MAX;
}

bool segment_damage_at(const struct segment *segment, uint64_t position,
                       struct segment_damage *out)
{
    const struct segment_damages *damages =
        atomic_load_explicit(&segment->damages, memory_order_acquire);
    uint32_t count = segment_damage_count(damages);
    bool found = false;

    for (uint32_t i = 0; i < count; i++) {
        if (damages->list[i].end_position > position &&
            (!found || damages->list[i].position < out->position)) {
            *out = damages->list[i];
            found = true;
        }
    }
    return found;
}

bool segment_damage_of(const struct segment *segment, int64_t offset)
{
    struct segment_damage damage = {0};

    for (uint64_t position = 0; segment_damage_at(segment, position, &damage);
         position = damage.end_position) {
        if (offset >= damage.offset && offset < damage.end_offset) {
            return true;
        }
    }
    return false;
}

/* Bytes of a .log that a search walks through, header by header. */
struct segment_window {
    struct lazy_handle *handle;
    uint64_t limit; /* nothing behind it counts */
    uint64_t at;
    size_t bytes;
    uint8_t block[SEGMENT_WINDOW_BYTES];
};

/* The block is not cleared: it is large. */
static void segment_window_init(struct segment_window *window, uint64_t limit)
{
    window->handle = NULL;
    window->limit = limit;
    window->at = 0;
    window->bytes = 0;
}

/* Reads the header at spot->position. Errors: ERR_DAMAGED, ERR_DISK. */
static enum err segment_header(struct segment_window *window,
                               struct segment_spot *spot, struct why *why)
{
    struct batch_header h;
    uint64_t left = window->limit - spot->position;
    uint8_t *at;

    if (left < BATCH_HEADER_BYTES) {
        return ERR_DAMAGED;
    }
    if (spot->position < window->at ||
        spot->position + BATCH_HEADER_BYTES > window->at + window->bytes) {
        enum err err = file_read(
            window->handle->file, spot->position, window->block,
            MIN(left, (uint64_t)SEGMENT_WINDOW_BYTES), &window->bytes, why);

        if (err == ERR_DISK) { /* the bad sector may lie behind the header */
            err = file_read(window->handle->file, spot->position, window->block,
                            BATCH_HEADER_BYTES, &window->bytes, why);
        }
        if (err) {
            return err;
        }
        window->at = spot->position;
        if (window->bytes < BATCH_HEADER_BYTES) {
            return ERR_DAMAGED;
        }
    }
    at = window->block + (spot->position - window->at);
    if (batch_bytes(at) > left || batch_header_parse(at, left, &h) ||
        !scan_has_offsets(&h)) {
        return ERR_DAMAGED;
    }
    spot->bytes = (uint32_t)h.bytes;
    spot->base_offset = h.base_offset;
    spot->last_offset = batch_last_offset(&h);
    spot->leader_epoch = h.leader_epoch;
    spot->is_empty = h.record_count == 0;
    return ERR_NONE;
}

/* Opens the window, and moves back from the entry until one agrees with its
 * batch. err: of the search for that entry; a short or missing index only makes
 * the way longer. */
static enum err segment_seek(struct segment *segment,
                             struct segment_window *window, enum err err,
                             bool found, struct index_entry *entry,
                             struct why *why)
{
    enum err taken = err == ERR_DISK || err == ERR_LIMIT
                         ? err
                         : segment_take(segment, &window->handle, why);

    if (taken) {
        *entry = (struct index_entry){segment->base, 0};
        return taken;
    }
    for (int64_t step = 1; !err && found; step *= 2) {
        struct segment_spot spot = {.position = (uint64_t)entry->value};

        if (spot.position < window->limit &&
            segment_header(window, &spot, NULL) == ERR_NONE &&
            spot.last_offset == entry->key) {
            return ERR_NONE;
        }
        err = index_floor(&segment->offsets, entry->key - step, entry, &found,
                          NULL);
    }
    *entry = (struct index_entry){segment->base, 0};
    return ERR_NONE;
}

enum err segment_floor(struct segment *segment, int64_t offset, uint64_t limit,
                       struct index_entry *out)
{
    struct segment_window window;
    bool found = false;
    enum err err = index_floor(&segment->offsets, offset, out, &found, NULL);

    segment_window_init(&window, limit);
    err = segment_seek(segment, &window, err, found, out, NULL);
    lazy_handle_unref(window.handle);
    return err;
}

static enum err segment_search(struct segment *segment, int64_t offset,
                               uint64_t limit, bool steps_over_empty,
                               struct segment_spot *spot, struct why *why)
{
    struct segment_window window;
    struct segment_damage damage = {0};
    struct index_entry entry = {0};
    bool found = false;
    enum err err = index_floor(&segment->offsets, offset, &entry, &found, why);

    segment_window_init(&window, limit);
    err = segment_seek(segment, &window, err, found, &entry, why);
    *spot = (struct segment_spot){.position = (uint64_t)entry.value};
    err = err == ERR_NOT_FOUND && limit > 0 ? ERR_DAMAGED : err;
    while (!err) {
        if (segment_damage_at(segment, spot->position, &damage) &&
            damage.position <= spot->position) {
            spot->position = damage.end_position;
        }
        if (spot->position >= limit) {
            err = ERR_NOT_FOUND;
            break;
        }
        err = segment_header(&window, spot, why);
        if (err || (spot->last_offset >= offset &&
                    !(steps_over_empty && spot->is_empty))) {
            break;
        }
        spot->position += spot->bytes;
    }
    lazy_handle_unref(window.handle);
    return err;
}

enum err segment_find(struct segment *segment, int64_t offset, uint64_t limit,
                      struct segment_spot *spot, struct why *why)
{
    return segment_search(segment, offset, limit, false, spot, why);
}

enum err segment_find_records(struct segment *segment, int64_t offset,
                              uint64_t limit, struct segment_spot *spot,
                              struct why *why)
{
    return segment_search(segment, offset, limit, true, spot, why);
}

enum err segment_end_before(struct segment *segment, uint64_t position,
                            int64_t *end_offset, struct why *why)
{
    struct segment_window window;
    struct segment_spot spot = {.last_offset = segment->base - 1};
    struct index_entry entry = {0};
    bool found = false;
    enum err err = index_floor_value(&segment->offsets, (int64_t)position - 1,
                                     &entry, &found, why);

    segment_window_init(&window, position);
    *end_offset = segment->base;
    err = position == 0
              ? ERR_NONE
              : segment_seek(segment, &window, err, found, &entry, why);
    spot.position = position == 0 ? 0 : (uint64_t)entry.value;
    while (!err && spot.position < position) {
        struct segment_damage damage = {0};

        if (segment_damage_at(segment, spot.position, &damage) &&
            damage.position <= spot.position) {
            spot.position = damage.end_position;
            continue;
        }
        err = segment_header(&window, &spot, why);
        spot.position += spot.bytes;
        *end_offset = spot.last_offset + 1;
    }
    lazy_handle_unref(window.handle);
    return err;
}

/* Whether the batch at the position ends at end or before. */
static bool segment_ends_by(struct segment *segment, uint64_t position,
                            uint64_t end)
{
    uint8_t prefix[BATCH_PREFIX_BYTES];
    struct lazy_handle *handle = NULL;
    enum err err = segment_take(segment, &handle, NULL);

    if (!err) {
        err = file_read_whole(handle->file, position, prefix, sizeof(prefix),
                              NULL);
    }
    lazy_handle_unref(handle);
    return err || batch_bytes(prefix) <= end - position;
}

uint64_t segment_trim(struct segment *segment, uint64_t position,
                      uint64_t bytes)
{
    uint64_t end = position + bytes;
    struct index_entry entry;
    bool found = false;
    enum err err = index_floor_value(&segment->offsets, (int64_t)(end - 1),
                                     &entry, &found, NULL);

    if (err || !found || (uint64_t)entry.value <= position ||
        (end - (uint64_t)entry.value >= BATCH_PREFIX_BYTES &&
         segment_ends_by(segment, (uint64_t)entry.value, end))) {
        return bytes;
    }
    return (uint64_t)entry.value - position;
}
