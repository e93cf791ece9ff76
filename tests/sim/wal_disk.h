/* wal_disk.h - the disk of wal_world.c, and the planted bugs.
 *
 * A bug either makes the disk lie, or replaces a callback of a log. */
#ifndef SIM_WAL_DISK_H
#define SIM_WAL_DISK_H

#include "base/bytes.h"
#include "storage/log/log_private.h"
#include "sim/wal_model.h"
#include "storage/wal/wal_files.h"

enum { RECORD_LENGTH_AT = 12, RECORD_WRITE_AT = 16, RECORD_TOPIC_AT = 24 };

static const struct disk_ops *honest_disk;
static const struct wal_calls *honest_calls;

static struct partition *partition_of(const char *path)
{
    for (int i = 0; i < w.count; i++) {
        struct partition *p = &w.partitions[i];
        size_t length = strlen(p->folder);

        if (strncmp(path, p->folder, length) == 0 && path[length] == '/') {
            return p;
        }
    }
    return NULL;
}

static int loop_of(const struct partition *p)
{
    return p->number / 2 % LOOPS;
}

static struct partition *partition_named(struct str name)
{
    return &w.partitions[name.ptr[name.len - 1] - '0'];
}

static bool is_wal_path(const char *path, struct wal_name *name)
{
    return wal_name_parse(strrchr(path, '/') + 1, name);
}

static enum err lack_descriptors(struct why *why)
{
    return why_set(why, ERR_LIMIT, "too many open files");
}

static enum err disk_open(struct disk *disk, const char *path,
                          enum file_mode mode, struct file **out,
                          struct why *why)
{
    if (w.lacks_descriptors) {
        return lack_descriptors(why);
    }
    if (w.is_replaying && mode == FILE_READ &&
        ((w.bug == BUG_TOPIC && names_ends_with(path, NAMES_METADATA)) ||
         (w.bug == BUG_POINT && names_ends_with(path, NAMES_POINT)))) {
        return why_set(why, ERR_NOT_FOUND, "hidden from the replay");
    }
    if (w.loud && mode != FILE_READ && names_ends_with(path, NAMES_LOG) &&
        !disk_exists(simdisk_disk(w.sim), path)) {
        say("%s is created", path);
    }
    return honest_disk->open(disk, path, mode, out, why);
}

static enum err disk_sync_names(struct disk *disk, const char *path,
                                struct why *why)
{
    return w.lacks_descriptors ? lack_descriptors(why)
                               : honest_disk->sync_folder(disk, path, why);
}

static bool skips_syncs(void)
{
    return w.bug != BUG_NONE && w.bug == w.exposed;
}

static enum err disk_sync(struct file *file, struct why *why)
{
    const struct partition *p = partition_of(file->path);

    if (skips_syncs() && p != NULL && p->activity == CUTTING &&
        names_ends_with(file->path,
                        w.bug == BUG_LOWER ? NAMES_POINT : NAMES_LOG)) {
        return ERR_NONE;
    }
    if (w.bug == BUG_REPLAY && w.is_replaying &&
        names_ends_with(file->path, NAMES_LOG)) {
        return ERR_NONE;
    }
    return honest_disk->sync(file, why);
}

static enum err disk_sync_volume(struct file *folder, struct why *why)
{
    return w.bug == BUG_BARRIER || (w.bug == BUG_VOLUME && w.is_replaying)
               ? ERR_NONE
               : honest_disk->sync_volume(folder, why);
}

static enum err disk_read(struct file *file, uint64_t position, void *into,
                          size_t bytes, size_t *got, struct why *why)
{
    struct partition *p = partition_of(file->path);

    if (p != NULL && p->log != NULL && names_ends_with(file->path, NAMES_LOG) &&
        position == p->log->flush.flushed.position &&
        position + bytes == p->log->flush.written.position) {
        p->read_back_end = position + bytes;
    }
    return honest_disk->read(file, position, into, bytes, got, why);
}

/* Whether the planted bug leaves this record out. */
static bool skips_record(const struct wal_record *record)
{
    static const enum bug bugs[] = {[IDLE] = BUG_ROLL,
                                    [CUTTING] = BUG_CUT,
                                    [CLOSING] = BUG_CLOSE,
                                    [REMOVING] = BUG_REMOVE};
    const struct partition *p = partition_named(record->name);

    return record->kind == WAL_FORGET
               ? w.bug == bugs[p->activity]
               : w.bug == BUG_WAITING &&
                     record->point.position == p->read_back_end;
}

/* The new records in the blocks of a write at this position. */
static struct iovec new_records(const struct iovec *part, uint64_t position,
                                uint64_t salt)
{
    uint8_t *bytes = part->iov_base;
    size_t from = 0;
    size_t to = 0;

    for (size_t at = 0; at + WAL_HEADER_BYTES <= part->iov_len; at++) {
        if (bytes_get_u64(bytes + at) == salt) {
            from = bytes_get_u32(bytes + at + RECORD_WRITE_AT) - position;
            to = at + bytes_get_u32(bytes + at + RECORD_LENGTH_AT);
        }
    }
    return (struct iovec){bytes + from, to - from};
}

/* Gives such records another topic id, and seals the write again. */
static void spoil_records(const struct iovec *part, uint64_t salt,
                          uint32_t position)
{
    uint8_t *bytes = part->iov_base;
    struct wal_reader reader;
    struct wal_record record;

    wal_records_seal(bytes, part->iov_len, salt, 0);
    wal_reader_init(&reader, str_sub(bytes, part->iov_len), salt);
    for (size_t at = 0; wal_reader_next(&reader, &record);
         at += wal_record_head_bytes(&record) + record.batches.len) {
        if (skips_record(&record)) {
            bytes[at + RECORD_TOPIC_AT] ^= 0xff;
        }
    }
    wal_records_seal(bytes, part->iov_len, salt, position);
}

static void check_replayed_write(const char *path, uint64_t position)
{
    const struct partition *p = partition_of(path);
    struct small_files_point point;
    int64_t base;

    if (p != NULL && names_parse(strrchr(path, '/') + 1, NAMES_LOG, &base) &&
        !small_files_load_point(simdisk_disk(w.sim), p->folder, &point, NULL) &&
        (base < point.base ||
         (base == point.base && position < point.position))) {
        wrong("the replay writes below the flushed point, in %s", path);
    }
}

static enum err disk_write(struct file *file, uint64_t position,
                           const struct iovec *parts, int count,
                           struct why *why)
{
    struct wal_name name;

    if (w.is_replaying) {
        check_replayed_write(file->path, position);
    } else if (w.bug != BUG_NONE && is_wal_path(file->path, &name)) {
        struct iovec records = new_records(parts, position, name.salt);
        size_t kept =
            (size_t)((char *)records.iov_base - (char *)parts->iov_base);

        spoil_records(&records, name.salt, (uint32_t)(position + kept));
        if (w.bug == BUG_BLOCK) {
            memset(parts->iov_base, 0, kept);
        }
    }
    return honest_disk->write(file, position, parts, count, why);
}

/* Makes the old records of a reused file valid under its new name. */
static void keep_salt(const char *path, uint64_t old_salt, uint64_t salt)
{
    struct disk *disk = simdisk_disk(w.sim);
    struct iovec part = {0};
    struct wal_reader reader;
    struct wal_record record;
    struct file *file = NULL;
    char *bytes = NULL;
    size_t count = 0;

    must(!disk_read_all(disk, path, SIZE_MAX / 2, &bytes, &count, NULL));
    wal_reader_init(&reader, str_sub(bytes, count), old_salt);
    while (wal_reader_next(&reader, &record) &&
           record.name.ptr == bytes + part.iov_len + WAL_HEADER_BYTES) {
        part.iov_len += wal_record_head_bytes(&record) + record.batches.len;
    }
    part.iov_base = bytes;
    wal_records_seal(part.iov_base, part.iov_len, salt, 0);
    must(!file_open(disk, path, FILE_WRITE, &file, NULL));
    must(!file_write(file, 0, &part, 1, NULL) && !file_sync(file, NULL));
    file_close(file);
    mem_free(bytes);
}

static enum err disk_move(struct disk *disk, const char *from, const char *to,
                          struct why *why)
{
    enum err err = honest_disk->rename(disk, from, to, why);
    struct wal_name before;
    struct wal_name after;

    if (names_ends_with(to, ".wal.cut") && !w.skips_gaps) {
        wrong("the replay reports false damage in %s", from);
    }
    if (!err && w.bug == BUG_SALT && is_wal_path(from, &before) &&
        is_wal_path(to, &after)) {
        keep_salt(to, before.salt, after.salt);
    }
    return err;
}

static void disk_init(void)
{
    static struct disk_ops ops;

    w.sim = simdisk_open();
    fault_init(&w.fault, simdisk_disk(w.sim));
    honest_disk = w.fault.disk.ops;
    ops = *honest_disk;
    ops.open = disk_open;
    ops.read = disk_read;
    ops.write = disk_write;
    ops.sync = disk_sync;
    ops.sync_volume = disk_sync_volume;
    ops.rename = disk_move;
    ops.sync_folder = disk_sync_names;
    w.fault.disk.ops = &ops;
    must(!disk_make_folder(&w.fault.disk, ROOT, NULL));
    must(!disk_sync_folder(&w.fault.disk, "/", NULL));
}

static void answer_early(struct wal_member *member)
{
    honest_calls->syncing(member);
    honest_calls->synced(member);
}

static void checkpoint_without_point(struct wal_member *member)
{
    if (honest_calls->sync_now(member, NULL) == ERR_NONE) {
        wal_checkpointed(member);
    }
}

static void checkpoint_on_first_loop(struct wal_member *member)
{
    if (loop_of(partition_named(member->name)) == 0) {
        honest_calls->checkpoint(member);
    } else {
        wal_checkpointed(member);
    }
}

static enum err sync_on_cutting_loop(struct wal_member *member, struct why *why)
{
    for (int i = 0; i < w.count; i++) {
        if (w.partitions[i].activity == CUTTING &&
            w.wals[loop_of(&w.partitions[i])] != member->wal) {
            return ERR_NONE;
        }
    }
    return honest_calls->sync_now(member, why);
}

static void note_release(struct wal_member *member)
{
    struct partition *p = partition_named(member->name);

    if (p->left != NULL && !p->left->is_left) {
        p->left = NULL;
    }
    honest_calls->released(member);
}

static void plant_in_log(struct log *log)
{
    static struct wal_calls calls;

    honest_calls = log->flush.wal.member.calls;
    calls = *honest_calls;
    calls.released = note_release;
    if (w.bug == BUG_ANSWER) {
        calls.syncing = answer_early;
    } else if (w.bug == BUG_DISCARD) {
        calls.checkpoint = wal_checkpointed;
    } else if (w.bug == BUG_WATERMARK) {
        calls.checkpoint = checkpoint_without_point;
    } else if (w.bug == BUG_LOOP) {
        calls.checkpoint = checkpoint_on_first_loop;
    } else if (w.bug == BUG_FULL) {
        calls.sync_now = sync_on_cutting_loop;
    }
    log->flush.wal.member.calls = &calls;
}

#endif
