/* redo.c - replays the write-ahead files that a crash has left.
 *
 * 0. Report marks without a file: the file was deleted.
 * 1. Read all files, oldest first, and note each log's last WAL_FORGET.
 * 2. Read them again, and write each later append to its place in its segment.
 *    That is done even if the segment seems to have it: after a failed sync,
 *    only the page cache does.
 * 3. Sync the segments, and store their flushed points. Many logs share one
 *    sync of the volume for each of the two. If that fails, the error may be
 *    another program's: the replay starts over, and syncs each file.
 * 4. Remove the marks, and then the files, oldest first.
 *
 * If the volume fills during step 2, step 3 runs for the appends so far, and
 * the files give up the space of these. So the replay needs little free space.
 *
 * An append is skipped if it lies below the log's flushed point, if retention
 * has deleted its segment, or, in a cluster, if the folder is older than its
 * leader epoch. If a log cannot take an append for any other reason, it has a
 * gap (gap.h): its folder is left alone, and step 4 is left out. */
#include "storage/offline/redo.h"

#include "base/array.h"
#include "base/map.h"
#include "base/mem.h"
#include "base/trace.h"
#include "storage/files/names.h"
#include "storage/files/scan.h"
#include "storage/files/small_files.h"
#include "storage/offline/older_core.h"
#include "storage/wal/wal_files.h"
#include "storage/wal/wal_policy_core.h"
#include "storage/wal/wal_record_core.h"
#include "wire/batch.h"
#include <stdlib.h>

enum {
    REDO_CLAIM_BYTES_MAX = 4096,
    REDO_LISTINGS_MAX = 3,
    REDO_SHARING_LOGS_MIN = 8,
};

struct redo_log {
    char *folder;
    uint64_t forget_number; /* of its last WAL_FORGET; 0: none */
    size_t files_end;       /* behind the last file with a record of it */
    bool shares_syncs;
    bool is_loaded;
    bool is_foreign;
    bool has_other_id; /* in partition.metadata */
    bool has_gap;
    int64_t checked_base; /* of the last segment without a gap; -1: none */
    struct small_files_point stored;
    struct wal_point end; /* of the appends so far */
    int64_t visible;      /* the highest, also of appends below the point */
    bool has_appends;
    bool lacks_segment;  /* of an append above the point */
    bool is_older;       /* than the leader epoch of an append */
    int64_t checked_end; /* the epochs below this one are compared */
    int64_t from;        /* of an append behind missing bytes; or 0 */
    bool is_unsynced;    /* the segment at end.base */
};

struct redo_file {
    struct wal_name name;
    size_t damaged_bytes;
    size_t records_end;
    size_t passed;  /* the current pass is done with the records before it */
    size_t follows; /* so many of the oldest files must be gone before it */
};

struct redo {
    struct disk *disk;
    const char *folder;
    struct redo_file *files;
    size_t file_count;
    uint64_t *marks;
    size_t mark_count;
    struct map logs; /* struct redo_log, by topic id and name */
    uint64_t number; /* of the current record, over all files, from 1 */
    uint64_t written_bytes;
    int64_t appends;     /* records with batches */
    bool has_damage;     /* in a file */
    bool has_loss;       /* of a segment */
    size_t sharing_min;  /* of logs, to sync the volume; 0: never */
    struct file *volume; /* NULL: each file is synced */
    bool has_failed_volume;
    bool has_replicas; /* other brokers supply what missing files had */
    bool skips_gaps;
    struct gaps gaps;
    bool keeps_files;    /* a folder is older, or a gap was skipped */
    bool is_preview;     /* nothing is written */
    struct map replayed; /* the logs with appends, by name */
    struct {
        const struct redo_log *log;
        redo_batches_cb each;
        void *arg;
    } reader; /* within redo_each_append() */
};

typedef enum err (*redo_pass)(struct redo *redo, struct redo_log *log,
                              const struct wal_record *record, struct why *why);

static void redo_see_name(void *arg, const char *name, bool is_folder)
{
    struct redo *redo = arg;
    struct redo_file file = {0};
    uint64_t mark;

    if (!is_folder && wal_mark_parse(name, &mark)) {
        *ARRAY_PUSH_LEAN(NULL, redo->marks, redo->mark_count) = mark;
    }
    if (!is_folder && wal_name_parse(name, &file.name)) {
        *ARRAY_PUSH_LEAN(NULL, redo->files, redo->file_count) = file;
    }
}

static size_t redo_count_missing(const struct redo *redo)
{
    size_t missing = 0;

    for (size_t i = 0; i < redo->mark_count; i++) {
        size_t at = 0;

        while (at < redo->file_count &&
               redo->files[at].name.salt != redo->marks[i]) {
            at++;
        }
        missing += at == redo->file_count;
    }
    return missing;
}

static enum err redo_report_missing(const struct redo *redo, struct why *why)
{
    size_t missing = redo_count_missing(redo);
    const char *files = missing == 1 ? "file (*.wal) is" : "files (*.wal) are";

    if (redo->has_replicas) {
        trace(TRACE_ERROR,
              "%zu write-ahead %s missing in \"%s\". After a power cut, this "
              "broker may lack acknowledged records of its last 30 seconds. It "
              "fetches them from the other replicas: start all brokers, and "
              "run `tidemark cluster verify`. Partitions without another "
              "replica have lost them",
              missing, files, redo->folder);
        return ERR_NONE;
    }
    return why_set(why, ERR_DAMAGED,
                   "%zu write-ahead %s missing in \"%s\". After a power cut, "
                   "such files may have the only copy of acknowledged records: "
                   "put them back. To go on without those records, run `rm "
                   "%s/*" WAL_MARK "`",
                   missing, files, redo->folder, redo->folder);
}

/* Lists the folder again if a file seems to be missing, because a listing can
 * miss a file that a running broker renames. */
static enum err redo_list(struct redo *redo, struct why *why)
{
    for (int i = 0; i < REDO_LISTINGS_MAX; i++) {
        enum err err;

        redo->file_count = redo->mark_count = 0;
        err = disk_list(redo->disk, redo->folder, redo_see_name, redo, why);
        if (err || redo_count_missing(redo) == 0) {
            return err;
        }
    }
    return redo_report_missing(redo, why);
}

static int redo_compare_files(const void *a, const void *b)
{
    uint64_t left = ((const struct redo_file *)a)->name.number;
    uint64_t right = ((const struct redo_file *)b)->name.number;

    return (left > right) - (left < right);
}

static struct redo_log *redo_find_or_create(struct redo *redo,
                                            const struct wal_record *record)
{
    char bytes[sizeof(struct uuid) + WAL_NAME_BYTES_MAX];
    struct str key = str_sub(bytes, sizeof(struct uuid) + record->name.len);
    struct redo_log *log;

    memcpy(bytes, &record->topic_id, sizeof(struct uuid));
    memcpy(bytes + sizeof(struct uuid), record->name.ptr, record->name.len);
    log = map_find(&redo->logs, key);
    if (log == NULL) {
        log = MEM_NEW(struct redo_log);
        log->folder = mem_printf("%s/%.*s", redo->folder, (int)record->name.len,
                                 record->name.ptr);
        log->is_foreign = strlen(log->folder) > NAMES_FOLDER_BYTES_MAX;
        log->is_loaded = log->is_foreign;
        log->checked_base = -1;
        map_put(&redo->logs, key, log);
    }
    return log;
}

static enum err redo_read_file(struct redo *redo, struct redo_file *file,
                               redo_pass pass, struct why *why)
{
    char *path = wal_name_path(redo->folder, file->name);
    struct wal_reader reader;
    struct wal_record record;
    char *bytes = NULL;
    size_t count = 0;
    enum err err = disk_read_all(redo->disk, path, WAL_FILE_BYTES_MAX, &bytes,
                                 &count, why);

    mem_free(path);
    if (err) {
        /* A running broker removes files at each checkpoint. */
        return redo->is_preview && err == ERR_NOT_FOUND ? ERR_NONE : err;
    }
    wal_reader_init(&reader, str_sub(bytes, count), file->name.salt);
    while (!err && wal_reader_next(&reader, &record)) {
        struct redo_log *log = redo_find_or_create(redo, &record);
        size_t place = (size_t)(file - redo->files);

        if (log->files_end <= place) {
            file->follows = MAX(file->follows, log->files_end);
            log->files_end = place + 1;
        }
        redo->number++;
        file->passed = reader.record_at;
        err = pass(redo, log, &record, why);
    }
    file->passed = file->records_end = reader.records_end;
    file->damaged_bytes = reader.damaged_bytes;
    redo->has_damage |= reader.damaged_bytes > 0;
    mem_free(bytes);
    return err;
}

static enum err redo_read_files(struct redo *redo, redo_pass pass,
                                struct why *why)
{
    enum err err = ERR_NONE;

    redo->number = 0;
    for (size_t i = 0; i < redo->file_count; i++) {
        redo->files[i].passed = 0;
    }
    for (size_t i = 0; !err && i < redo->file_count; i++) {
        err = redo_read_file(redo, &redo->files[i], pass, why);
    }
    return err;
}

static enum err redo_note_forget(struct redo *redo, struct redo_log *log,
                                 const struct wal_record *record,
                                 struct why *why)
{
    (void)why;
    redo->appends += record->batches.len > 0;
    if (record->kind == WAL_FORGET) {
        log->forget_number = redo->number;
    }
    return ERR_NONE;
}

/* Reads the folder's topic id and flushed point. */
static enum err redo_load_log(struct redo *redo, struct redo_log *log,
                              struct uuid topic_id, struct why *why)
{
    char path[NAMES_PATH_BYTES];
    char *text = NULL;
    size_t count = 0;
    struct uuid id;
    enum err err;

    log->is_loaded = true;
    names_join(path, log->folder, NAMES_METADATA);
    err = disk_read_all(redo->disk, path, REDO_CLAIM_BYTES_MAX, &text, &count,
                        why);
    log->has_other_id =
        !err && small_files_parse_claim(str_sub(text, count), &id) &&
        !uuid_eq(id, topic_id) && !small_files_is_flipped_id(id, topic_id);
    mem_free(text);
    if (err && err != ERR_NOT_FOUND && err != ERR_TOO_LARGE) {
        return err;
    }
    return small_files_load_point(redo->disk, log->folder, &log->stored, why);
}

/* The epoch of the segment's last good batch up to offset; -1: there is none.
 */
static int32_t redo_stored_epoch(const struct redo *redo,
                                 const struct redo_log *log, int64_t base,
                                 int64_t offset)
{
    char path[NAMES_PATH_BYTES];
    struct file *file = NULL;
    struct scan_batch batch;
    struct scan scan;
    uint64_t bytes = 0;
    int32_t epoch = -1;
    enum err err;

    names_path(path, log->folder, base, NAMES_LOG);
    err = file_open(redo->disk, path, FILE_READ, &file, NULL);
    err = err ? err : file_size(file, &bytes, NULL);
    scan_init(&scan, file, 0, bytes);
    while (!err) {
        err = scan_next_in(&scan, base, INT64_MAX, &batch, NULL);
        if (err == ERR_CORRUPT || err == ERR_TORN) {
            err = scan_resync(&scan, base, INT64_MAX, NULL);
        } else if (!err && batch.header.base_offset <= offset) {
            epoch = batch.header.leader_epoch;
            base = batch_last_offset(&batch.header) + 1;
        } else {
            break;
        }
    }
    scan_fini(&scan);
    file_close(file);
    return epoch;
}

/* Whether the folder is from before the epoch of this append. The segment is
 * read only if the list of epochs disagrees. */
static bool redo_is_older(const struct redo *redo, const struct redo_log *log,
                          const struct wal_point *point,
                          const struct batch_header *first)
{
    char path[NAMES_PATH_BYTES];
    struct epochs list = {0};
    char *text = NULL;
    size_t count = 0;
    bool is_older = false;

    names_join(path, log->folder, NAMES_EPOCHS);
    if (disk_read_all(redo->disk, path, EPOCHS_FILE_BYTES_MAX, &text, &count,
                      NULL) ||
        epochs_decode(&list, str_sub(text, count)) ||
        !older_list_has(&list, first->base_offset, first->leader_epoch)) {
        is_older = older_judge((struct older_facts){
            .appended = first->leader_epoch,
            .stored =
                redo_stored_epoch(redo, log, point->base, first->base_offset),
            .listed = epochs_last(&list),
            .has_same_checksum = point->epochs_crc == log->stored.epochs_crc});
    }
    epochs_fini(&list);
    mem_free(text);
    return is_older;
}

/* Whether the segment ends before this append begins. Offsets do not show that:
 * those of a copied log may have gaps. */
static bool redo_leaves_hole(const struct redo *redo,
                             const struct redo_log *log,
                             const struct wal_record *record)
{
    char path[NAMES_PATH_BYTES];
    struct file *file = NULL;
    uint64_t bytes = 0;
    enum err err;

    names_path(path, log->folder, record->point.base, NAMES_LOG);
    err = file_open(redo->disk, path, FILE_READ, &file, NULL);
    err = err ? err : file_size(file, &bytes, NULL);
    file_close(file);
    return err || bytes + record->batches.len < record->point.position;
}

/* An older folder may end with uncommitted batches. Behind a newer epoch, no
 * leader would cut them. Without other replicas, the appends matter more. */
static void redo_note_older(struct redo *redo, struct redo_log *log,
                            struct str name)
{
    log->is_older = redo->keeps_files = true;
    log->is_foreign = redo->has_replicas;
    map_put(&redo->replayed, name, log);
    if (!redo->is_preview) {
        trace(TRACE_WARN,
              "\"%s\" is older than the write-ahead log, so %s: keep the files "
              "*.wal.cut, which have the last ones",
              log->folder,
              redo->has_replicas
                  ? "nothing is replayed into it. Its newer records come from "
                    "the other replicas. If it has none, they are missing"
                  : "records are missing");
    }
}

/* Whether to replay the record. */
static bool redo_check_history(struct redo *redo, struct redo_log *log,
                               const struct wal_record *record)
{
    struct batch_header first;

    if (record->batches.len == 0) { /* a watermark alone names no epoch */
        return !redo->has_replicas || log->has_appends ||
               record->point.epochs_crc == log->stored.epochs_crc;
    }
    if (batch_header_parse(record->batches.ptr, record->batches.len, &first)) {
        return true;
    }
    if (redo->is_preview && log->end.offset == 0 &&
        record->point.offset > log->stored.offset &&
        redo_leaves_hole(redo, log, record)) {
        log->from = first.base_offset;
    }
    if (!log->is_older && first.leader_epoch >= log->checked_end) {
        log->checked_end = (int64_t)first.leader_epoch + 1;
        if (redo_is_older(redo, log, &record->point, &first)) {
            redo_note_older(redo, log, record->name);
        }
    }
    return !log->is_foreign;
}

/* *out stays NULL if the segment is gone: retention has deleted it, or recovery
 * will report it. */
static enum err redo_open_segment(struct redo *redo, const struct redo_log *log,
                                  int64_t base, struct file **out,
                                  struct why *why)
{
    char path[NAMES_PATH_BYTES];
    int64_t modified_ms;
    enum err err;

    names_path(path, log->folder, base, NAMES_LOG);
    /* disk_exists() would take a disk error for a missing file. */
    err = disk_modified_ms(redo->disk, path, &modified_ms, why);
    if (err) {
        return err == ERR_NOT_FOUND ? ERR_NONE : err;
    }
    return file_open(redo->disk, path, FILE_WRITE, out, why);
}

static enum err redo_sync_segment(struct redo *redo, struct redo_log *log,
                                  struct why *why)
{
    struct file *file = NULL;
    enum err err = log->is_unsynced
                       ? redo_open_segment(redo, log, log->end.base, &file, why)
                       : ERR_NONE;

    if (file != NULL) {
        err = file_sync(file, why);
        file_close(file);
    }
    log->is_unsynced = false;
    return err;
}

static enum err redo_write(struct redo *redo, struct redo_log *log,
                           const struct wal_record *record, struct why *why)
{
    struct iovec part = {(void *)record->batches.ptr, record->batches.len};
    struct file *file = NULL;
    enum err err = redo_open_segment(redo, log, record->point.base, &file, why);

    if (file != NULL) {
        err = file_write(file, record->point.position - part.iov_len, &part, 1,
                         why);
        err = file_close_written(file, err, why);
        log->is_unsynced |= !err;
        redo->written_bytes += err ? 0 : part.iov_len;
    } else {
        log->lacks_segment = redo->has_loss = true;
    }
    return err;
}

/* Looks at a segment before its first append. */
static enum err redo_find_gap(struct redo *redo, struct redo_log *log,
                              const struct wal_record *record, struct why *why)
{
    size_t known = redo->gaps.count;
    enum err err = ERR_NONE;

    if (record->batches.len == 0 || log->is_foreign ||
        log->checked_base == record->point.base) {
        return ERR_NONE;
    }
    if (log->has_other_id) {
        gaps_add_folder(&redo->gaps, redo->folder, record, NULL);
    } else if (record->point.offset > log->stored.offset) {
        log->checked_base = record->point.base;
        err = gaps_check_segment(
            &redo->gaps, redo->disk, redo->folder, record,
            redo->has_damage || redo_count_missing(redo) > 0, why);
    }
    /* For a preview, and if gaps are skipped, the replay goes as far as it can.
     */
    log->has_gap =
        redo->gaps.count > known && !redo->is_preview && !redo->skips_gaps;
    log->is_foreign = log->has_other_id;
    return err;
}

static enum err redo_place(struct redo *redo, struct redo_log *log,
                           const struct wal_record *record, struct why *why)
{
    const struct wal_point *point = &record->point;
    enum err err = log->is_loaded
                       ? ERR_NONE
                       : redo_load_log(redo, log, record->topic_id, why);

    err = err ? err : redo_find_gap(redo, log, record, why);
    if (err || log->has_gap || log->is_foreign || log->has_other_id ||
        !redo_check_history(redo, log, record)) {
        return err;
    }
    if (point->offset > log->stored.offset) {
        if (point->base != log->end.base) {
            err = redo_sync_segment(redo, log, why);
        }
        if (!err && !redo->is_preview && record->batches.len > 0) {
            err = redo_write(redo, log, record, why);
        }
        if (err) { /* a point may follow, and must not include this append */
            return err;
        }
        if (point->offset > log->end.offset) {
            log->end = *point;
        }
        map_put(&redo->replayed, record->name, log);
    }
    log->visible = MAX(log->visible, point->visible);
    log->has_appends = true;
    return ERR_NONE;
}

/* A disk error in one folder does not stop the replay of the other logs. */
static enum err redo_append(struct redo *redo, struct redo_log *log,
                            const struct wal_record *record, struct why *why)
{
    struct why error = {""};
    enum err err;

    if (redo->number <= log->forget_number || log->has_gap) {
        return ERR_NONE;
    }
    err = redo_place(redo, log, record, &error);
    if (err == ERR_DISK) {
        gaps_add_folder(&redo->gaps, redo->folder, record, &error);
        log->has_gap = true;
    } else if (err) {
        return why_set(why, err, "%s", error.text);
    }
    if (log->has_gap) { /* a point would hide the appends from the next replay
                         */
        log->has_appends = log->is_unsynced = false;
    }
    return ERR_NONE;
}

/* From now on, recovery takes a bad batch below the last append for damage. A
 * point that has not moved is stored too: after a kill it may be unsynced. */
static enum err redo_store_point(struct redo *redo, struct redo_log *log,
                                 struct why *why)
{
    struct small_files_point point = {.offset = log->end.offset,
                                      .base = log->end.base,
                                      .position = log->end.position,
                                      .first_timestamp =
                                          log->end.first_timestamp,
                                      .created_ms = log->end.created_ms,
                                      .seal = SMALL_FILES_OPEN,
                                      .number = log->stored.number,
                                      .epochs_crc = log->end.epochs_crc};
    struct file *file = NULL;
    enum err err;

    if (point.offset <= log->stored.offset) {
        point = log->stored;
    }
    /* An older folder may end with records that were never committed. */
    point.visible = log->lacks_segment ? log->stored.visible
                                       : MAX(log->visible, log->stored.visible);
    err = log->shares_syncs ? small_files_write_point(redo->disk, log->folder,
                                                      &file, &point, why)
                            : small_files_save_point(redo->disk, log->folder,
                                                     &file, &point, why);
    file_close(file);
    log->stored.number = point.number;
    return err == ERR_NOT_FOUND || err == ERR_FULL ? ERR_NONE : err;
}

static bool redo_is_on_volume(const struct redo *redo,
                              const struct redo_log *log)
{
    uint64_t volume = disk_volume(redo->disk, redo->folder);
    char path[NAMES_PATH_BYTES];

    names_path(path, log->folder, log->end.base, NAMES_LOG);
    return disk_volume(redo->disk, log->folder) == volume &&
           (!log->is_unsynced || disk_volume(redo->disk, path) == volume);
}

static enum err redo_sync_volume(struct redo *redo, struct why *why)
{
    enum err err =
        redo->volume == NULL ? ERR_NONE : file_sync_volume(redo->volume, why);

    redo->has_failed_volume = err != ERR_NONE;
    return err;
}

static enum err redo_sync_segments(struct redo *redo, struct why *why)
{
    enum err err = ERR_NONE;
    struct str key;
    void *value;

    for (size_t at = 0; !err && map_next(&redo->logs, &at, &key, &value);) {
        struct redo_log *log = value;

        log->shares_syncs = log->has_appends && redo->volume != NULL &&
                            redo_is_on_volume(redo, log);
        err = log->shares_syncs ? ERR_NONE : redo_sync_segment(redo, log, why);
    }
    return err ? err : redo_sync_volume(redo, why);
}

static enum err redo_sync_logs(struct redo *redo, struct why *why)
{
    enum err err = redo_sync_segments(redo, why);
    struct str key;
    void *value;

    for (size_t at = 0; !err && map_next(&redo->logs, &at, &key, &value);) {
        struct redo_log *log = value;

        if (log->has_appends) {
            err = redo_store_point(redo, log, why);
        }
    }
    return err ? err : redo_sync_volume(redo, why);
}

/* Frees the space of the appends that are written, oldest file first. */
static enum err redo_make_room(struct redo *redo, struct why *why)
{
    enum err err = redo_sync_logs(redo, why);

    for (size_t i = 0; !err && i < redo->file_count; i++) {
        const struct redo_file *file = &redo->files[i];

        err = wal_name_shrink(redo->disk, redo->folder, file->name,
                              file->passed, file->records_end, why);
    }
    return err;
}

static enum err redo_append_making_room(struct redo *redo, struct redo_log *log,
                                        const struct wal_record *record,
                                        struct why *why)
{
    enum err err = redo_append(redo, log, record, why);

    /* Files that are to be kept have appends that no segment has. */
    if (err != ERR_FULL || redo->is_preview || redo->gaps.count > 0 ||
        redo->keeps_files) {
        return err;
    }
    err = redo_make_room(redo, why);
    return err ? err : redo_append(redo, log, record, why);
}

static void redo_tell_replayed(const struct redo *redo)
{
    size_t count = 0;
    struct str key;
    void *value;

    for (size_t at = 0; map_next(&redo->logs, &at, &key, &value);) {
        const struct redo_log *log = value;

        count += log->has_appends && log->end.offset > log->stored.offset;
    }
    if (redo->written_bytes > 0) {
        trace(TRACE_INFO,
              "replayed %llu bytes of the write-ahead log into %zu "
              "partition%s",
              (unsigned long long)redo->written_bytes, count,
              count == 1 ? "" : "s");
    }
}

/* A file that was not replayed in full is kept under another name. After a
 * kill, the next start syncs the folder only if it finds a file. So the last
 * file is emptied before it goes. */
static enum err redo_remove_file(struct redo *redo,
                                 const struct redo_file *file, bool is_last,
                                 struct why *why)
{
    char *path = wal_name_path(redo->folder, file->name);
    char *kept = mem_printf("%s.cut", path);
    enum err err;

    if (file->damaged_bytes > 0 || redo->keeps_files) {
        err = disk_rename(redo->disk, path, kept, why);
    } else {
        err = is_last ? wal_path_remove(redo->disk, path, why)
                      : disk_remove(redo->disk, path, why);
    }
    if (!err && file->damaged_bytes > 0) {
        trace(TRACE_WARN,
              "the write-ahead log had %zu damaged bytes; the rest was "
              "replayed, and the file is kept as \"%s\". After a power cut, "
              "this copy may lack the records in those bytes: run `tidemark "
              "cluster verify`",
              file->damaged_bytes, kept);
    }
    mem_free(kept);
    mem_free(path);
    return err;
}

/* A sync separates two files that have records of the same log, and precedes
 * the last file. */
static enum err redo_remove_files(struct redo *redo, struct why *why)
{
    enum err err = ERR_NONE;
    size_t gone = 0;

    for (size_t i = 0; !err && i < redo->file_count; i++) {
        bool is_last = i + 1 == redo->file_count;

        if ((is_last ? i : redo->files[i].follows) > gone) {
            err = disk_sync_folder(redo->disk, redo->folder, why);
            gone = i;
        }
        err = err ? err : redo_remove_file(redo, &redo->files[i], is_last, why);
    }
    return err ? err : disk_sync_folder(redo->disk, redo->folder, why);
}

static void redo_fini(struct redo *redo)
{
    struct str key;
    void *value;

    for (size_t at = 0; map_next(&redo->logs, &at, &key, &value);) {
        mem_free(((struct redo_log *)value)->folder);
        mem_free(value);
    }
    file_close(redo->volume);
    map_fini(&redo->logs);
    map_fini(&redo->replayed);
    mem_free(redo->files);
    mem_free(redo->marks);
    gaps_fini(&redo->gaps);
}

/* Steps 0 to 2. */
static enum err redo_read(struct redo *redo, struct why *why)
{
    enum err err = redo_list(redo, why);

    if (redo->file_count == 0) {
        return err == ERR_NOT_FOUND ? ERR_NONE : err;
    }
    qsort(redo->files, redo->file_count, sizeof(redo->files[0]),
          redo_compare_files);
    err = err ? err : redo_read_files(redo, redo_note_forget, why);
    /* Before the first write, so that its syncs report all errors. */
    if (redo->sharing_min > 0 && map_count(&redo->logs) >= redo->sharing_min &&
        disk_volume(redo->disk, redo->folder) != 0) {
        (void)!disk_open_volume(redo->disk, redo->folder, &redo->volume, NULL);
    }
    return err ? err : redo_read_files(redo, redo_append_making_room, why);
}

enum err redo_preview(struct disk *disk, const char *folder, struct redo **out,
                      struct why *why)
{
    *out = MEM_NEW(struct redo);
    **out = (struct redo){.disk = disk, .folder = folder, .is_preview = true};
    return redo_read(*out, why);
}

int64_t redo_end_of(const struct redo *redo, struct str name)
{
    const struct redo_log *log = map_find(&redo->replayed, name);

    return log == NULL ? -1 : log->end.offset;
}

int64_t redo_start_of(const struct redo *redo, struct str name)
{
    const struct redo_log *log = map_find(&redo->replayed, name);

    if (log != NULL && log->is_older) {
        return INT64_MAX;
    }
    return log == NULL || redo->has_damage || redo->has_loss ||
                   redo_count_missing(redo) > 0
               ? -1
               : log->from;
}

const struct gaps *redo_gaps(const struct redo *redo)
{
    return &redo->gaps;
}

static enum err redo_tell_reader(struct redo *redo, struct redo_log *log,
                                 const struct wal_record *record,
                                 struct why *why)
{
    (void)why;
    if (log == redo->reader.log && redo->number > log->forget_number &&
        record->point.offset > log->stored.offset) {
        redo->reader.each(redo->reader.arg, record->batches);
    }
    return ERR_NONE;
}

enum err redo_each_append(struct redo *redo, struct str name,
                          redo_batches_cb each, void *arg, struct why *why)
{
    redo->reader.log = map_find(&redo->replayed, name);
    redo->reader.each = each;
    redo->reader.arg = arg;
    return redo->reader.log == NULL
               ? ERR_NONE
               : redo_read_files(redo, redo_tell_reader, why);
}

void redo_free(struct redo *redo)
{
    if (redo != NULL) {
        redo_fini(redo);
        mem_free(redo);
    }
}

static enum err redo_try(struct redo *redo, struct why *why)
{
    enum err err = redo_read(redo, why);

    if (redo->file_count + redo->mark_count == 0 || err == ERR_DAMAGED) {
        return err;
    }
    err = err ? err : redo_sync_logs(redo, why);
    if (!err) {
        redo_tell_replayed(redo);
    }
    if (!err && redo->gaps.count > 0) {
        if (!redo->skips_gaps) {
            return ERR_NONE;
        }
        redo->keeps_files = true;
        gaps_fini(&redo->gaps);
    }
    for (size_t i = 0; !err && i < redo->mark_count; i++) {
        err = wal_mark_remove(redo->disk, redo->folder, redo->marks[i], why);
    }
    /* Also without marks: a kill may have left their removal unsynced. */
    err = err ? err : disk_sync_folder(redo->disk, redo->folder, why);
    err = err ? err : redo_remove_files(redo, why);
    return err ? why_wrap(why, err,
                          "could not replay the write-ahead log, which has "
                          "acknowledged records; keep its files, remove the "
                          "cause and start again")
               : ERR_NONE;
}

static int64_t redo_whole_appends(const struct redo *redo)
{
    return redo->has_damage || redo->has_loss || redo->keeps_files ||
                   redo->gaps.count > 0 || redo_count_missing(redo) > 0
               ? -1
               : redo->appends;
}

enum err redo_logs(struct disk *disk, const char *folder,
                   struct redo_options options, int64_t *appends,
                   struct gaps *gaps, struct why *why)
{
    struct redo fresh = {.disk = disk,
                         .folder = folder,
                         .sharing_min = options.sharing_min > 0
                                            ? options.sharing_min
                                            : REDO_SHARING_LOGS_MIN,
                         .has_replicas = options.has_replicas,
                         .skips_gaps = options.skips_gaps};
    struct redo redo = fresh;
    enum err err = redo_try(&redo, why);

    if (redo.has_failed_volume) {
        trace(TRACE_WARN,
              "a sync of the whole volume has failed: replaying "
              "the write-ahead log again, with a sync of each file");
        redo_fini(&redo);
        redo = fresh;
        redo.sharing_min = 0;
        err = redo_try(&redo, why);
    }
    *appends = redo_whole_appends(&redo);
    *gaps = redo.gaps;
    redo.gaps = (struct gaps){0};
    redo_fini(&redo);
    return err;
}

int64_t redo_count_appends(struct disk *disk, const char *folder)
{
    struct redo redo = {.disk = disk, .folder = folder};
    int64_t appends = -1;

    if (!redo_list(&redo, NULL) &&
        !redo_read_files(&redo, redo_note_forget, NULL)) {
        appends = redo_whole_appends(&redo);
    }
    redo_fini(&redo);
    return appends;
}
