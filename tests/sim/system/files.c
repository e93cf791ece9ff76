/* files.c - the calls for files and folders, on simdisks.
 *
 * Syncs take time. Other changes sometimes let other threads run first, so a
 * kill or a power cut can come between any two of them. */
#include "base/array.h"
#include "sim/system/system_private.h"
#include "storage/files/names.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#define VOLUME_BYTES (UINT64_C(10) << 30)

enum { BLOCK_BYTES = 4096, YIELD_ONCE_IN = 8, COLD_ONCE_IN = 16 };

struct open_file {
    struct descriptor descriptor;
    struct file *file; /* NULL: it is a folder */
    struct simdisk *disk;
    char *path;
    struct list duplicates; /* a ring of those that share the file */
};

struct listing {
    struct dirent *entries;
    size_t count;
    size_t next;
};

static void files_close(struct descriptor *descriptor)
{
    struct open_file *open = (struct open_file *)descriptor;

    if (list_is_empty(&open->duplicates)) {
        file_close(open->file);
    }
    list_remove(&open->duplicates);
    mem_free(open->path);
    mem_free(open);
}

static const struct descriptor_ops file_ops = {.close = files_close};

static struct open_file *files_find(int fd)
{
    struct descriptor *descriptor = descriptor_find(fd, &file_ops);

    must(descriptor != NULL);
    return (struct open_file *)descriptor;
}

static struct simdisk *files_reach(const char *path)
{
    return sys.reach(current->machine, path);
}

static void files_begin_change(struct simdisk *disk)
{
    if (random_below(YIELD_ONCE_IN) == 0) {
        thread_sleep_us(0);
    }
    simdisk_wall_ms(disk, true_wall_ms() + current->machine->skew_ms);
}

static int files_result(enum err err)
{
    switch (err) {
    case ERR_NONE:
        return 0;
    case ERR_NOT_FOUND:
        return failure(ENOENT);
    case ERR_EXISTS:
        return failure(EEXIST);
    case ERR_FULL:
        return failure(ENOSPC);
    default:
        return failure(EIO);
    }
}

static void files_begin_removal(struct simdisk *disk, const char *path)
{
    files_begin_change(disk);
    sys.before_removal(current->machine, path);
}

static int files_end_removal(enum err err)
{
    sys.after_removal(current->machine);
    return files_result(err);
}

static int files_stat_on(struct simdisk *disk, const char *path,
                         struct stat *out)
{
    if (disk == NULL) {
        return failure(EIO);
    }
    if (simdisk_stat(disk, path, out)) {
        return 0;
    }
    *out = (struct stat){.st_mode = S_IFSOCK | 0600};
    return socket_is_bound(path) ? 0 : failure(ENOENT);
}

static int files_stat(const char *path, struct stat *out)
{
    return files_stat_on(files_reach(path), path, out);
}
REPLACE(stat, files_stat);
REPLACE(stat64, files_stat);
REPLACE(lstat, files_stat);
REPLACE(lstat64, files_stat);

static int files_fstat(int fd, struct stat *out)
{
    if (descriptor_find(fd, &file_ops) == NULL) {
        *out = (struct stat){.st_mode = S_IFIFO};
    } else if (files_find(fd)->file == NULL) {
        return files_stat_on(files_find(fd)->disk, files_find(fd)->path, out);
    } else {
        simdisk_stat_file(files_find(fd)->file, out);
    }
    return 0;
}
REPLACE(fstat, files_fstat);
REPLACE(fstat64, files_fstat);

static int files_access(const char *path)
{
    return files_stat(path, &(struct stat){0});
}
REPLACE(access, files_access);

/* There are no links, and the working folder is the root. */
static char *files_realpath(const char *path, char *out)
{
    char *full = mem_printf("/%s", path + (path[0] == '/'));

    if (files_access(path) != 0) {
        out = NULL;
    } else if (out == NULL) {
        return full;
    } else {
        memcpy(out, full, strlen(full) + 1);
    }
    mem_free(full);
    return out;
}
REPLACE(realpath, files_realpath);
REPLACE(__realpath_chk, files_realpath);

static int files_open_on(struct simdisk *disk, const char *path, int flags)
{
    enum file_mode mode = (flags & O_EXCL)                  ? FILE_CREATE
                          : (flags & O_ACCMODE) == O_RDONLY ? FILE_READ
                                                            : FILE_WRITE;
    struct file *file = NULL;
    struct open_file *open;
    struct stat info;
    int fd;

    must((flags & (O_TRUNC | O_APPEND)) == 0);
    if (disk == NULL) {
        return failure(EIO);
    }
    if (flags & O_CREAT) {
        files_begin_change(disk);
    }
    if ((files_stat_on(disk, path, &info) != 0 && (flags & O_CREAT) == 0) ||
        (!S_ISDIR(info.st_mode) &&
         files_result(
             file_open(simdisk_disk(disk), path, mode, &file, NULL)))) {
        return -1;
    }
    open = MEM_NEW(struct open_file);
    open->file = file;
    open->disk = disk;
    list_init(&open->duplicates);
    open->path = mem_dupz(path);
    fd = descriptor_add(&open->descriptor, &file_ops, false);
    open->descriptor.is_read_only = mode == FILE_READ;
    return fd;
}

static int files_open(const char *path, int flags)
{
    return files_open_on(files_reach(path), path, flags);
}
REPLACE(open, files_open);
REPLACE(open64, files_open);
REPLACE(__open_2, files_open);
REPLACE(__open64_2, files_open);

static int files_open_memory(void)
{
    static struct simdisk *memory;
    static int count;
    char path[16];
    int fd;

    memory = memory == NULL ? simdisk_open() : memory;
    snprintf(path, sizeof(path), "/%d", count++);
    fd = files_open_on(memory, path, O_RDWR | O_CREAT | O_EXCL);
    must(!disk_remove(simdisk_disk(memory), path, NULL));
    return fd;
}
REPLACE(memfd_create, files_open_memory);

int files_duplicate(int fd)
{
    struct open_file *old = files_find(fd);
    struct open_file *open = MEM_NEW(struct open_file);

    open->file = old->file;
    open->disk = old->disk;
    open->path = mem_dupz(old->path);
    list_push(&old->duplicates, &open->duplicates);
    return descriptor_add(&open->descriptor, &file_ops, false);
}

static ssize_t files_pread(int fd, void *into, size_t bytes, uint64_t position)
{
    size_t got = 0;

    return files_result(file_read(files_find(fd)->file, position, into, bytes,
                                  &got, NULL))
               ? -1
               : (ssize_t)got;
}
REPLACE(pread, files_pread);
REPLACE(pread64, files_pread);
REPLACE(__pread_chk, files_pread);

/* The broker calls it only with RWF_NOWAIT. Any byte may be cold at any time.
 */
static ssize_t files_preadv2(int fd, const struct iovec *part, int count,
                             uint64_t position)
{
    must(count == 1);
    return random_below(COLD_ONCE_IN) == 0
               ? failure(EAGAIN)
               : files_pread(fd, part->iov_base, part->iov_len, position);
}
REPLACE(preadv2, files_preadv2);
REPLACE(preadv64v2, files_preadv2);

static ssize_t files_sendfile(int to, int from, uint64_t *position,
                              size_t bytes)
{
    char block[BLOCK_BYTES];
    ssize_t count =
        files_pread(from, block, MIN(bytes, sizeof(block)), *position);

    if (count > 0) {
        count = descriptor_write(to, block, (size_t)count);
        *position += (uint64_t)MAX(count, 0);
    }
    return count;
}
REPLACE(sendfile, files_sendfile);

static ssize_t files_pwritev(int fd, const struct iovec *parts, int count,
                             uint64_t position)
{
    ssize_t total = 0;

    for (int i = 0; i < count; i++) {
        total += (ssize_t)parts[i].iov_len;
    }
    files_begin_change(files_find(fd)->disk);
    return files_result(
               file_write(files_find(fd)->file, position, parts, count, NULL))
               ? -1
               : total;
}
REPLACE(pwritev, files_pwritev);

static ssize_t files_pwrite(int fd, void *from, size_t bytes, uint64_t position)
{
    return files_pwritev(fd, &(struct iovec){from, bytes}, 1, position);
}
REPLACE(pwrite, files_pwrite);
REPLACE(pwrite64, files_pwrite);

/* A quick disk stalls now and then, so that a standby takes a loop over. */
enum { STALL_ONE_IN = 1000, STALL_MS = 80 };

/* The data reaches the disk in the middle, so a write during the sync may or
 * may not be covered. */
static int files_sync(int fd)
{
    struct machine *machine = current->machine;
    struct open_file *open;
    enum err err = ERR_DISK;

    thread_sleep_us(random_below(machine->sync_us / 2));
    if (random_below(STALL_ONE_IN) == 0) {
        sleep_ms(STALL_MS);
    }
    open = files_find(fd);
    if (open->file == NULL) {
        err = disk_sync_folder(simdisk_disk(open->disk), open->path, NULL);
        err = err == ERR_NOT_FOUND ? ERR_NONE : err; /* removed meanwhile */
    } else if (machine->failing_sync != NULL &&
               names_ends_with(open->path, machine->failing_sync)) {
        machine->failing_sync = NULL;
        simdisk_fail_sync(open->file);
    } else {
        err = file_sync(open->file, NULL);
    }
    thread_sleep_us(random_below(machine->sync_us / 2));
    return files_result(err);
}
REPLACE(fsync, files_sync);
REPLACE(fdatasync, files_sync);

/* It makes nothing durable. */
static int files_write_back(void)
{
    return 0;
}
REPLACE(sync_file_range, files_write_back);

static int files_truncate(int fd, uint64_t bytes)
{
    files_begin_removal(files_find(fd)->disk, files_find(fd)->path);
    return files_end_removal(file_truncate(files_find(fd)->file, bytes, NULL));
}
REPLACE(ftruncate, files_truncate);
REPLACE(ftruncate64, files_truncate);

static int files_unlink(const char *path)
{
    struct simdisk *disk = files_reach(path);

    if (disk == NULL) {
        return failure(EIO);
    }
    files_begin_removal(disk, path);
    return files_end_removal(disk_remove(simdisk_disk(disk), path, NULL));
}
REPLACE(unlink, files_unlink);

static int files_rename(const char *from, const char *to)
{
    struct simdisk *disk = files_reach(to);

    if (disk == NULL) {
        return failure(EIO);
    }
    files_begin_removal(disk, from);
    sys.before_removal(current->machine, to);
    return files_end_removal(disk_rename(simdisk_disk(disk), from, to, NULL));
}
REPLACE(rename, files_rename);

static int files_mkdir(const char *path)
{
    struct simdisk *disk = files_reach(path);

    if (disk == NULL) {
        return failure(EIO);
    }
    files_begin_change(disk);
    return files_result(
        simdisk_disk(disk)->ops->make_folder(simdisk_disk(disk), path, NULL));
}
REPLACE(mkdir, files_mkdir);

static int files_rmdir(const char *path)
{
    struct simdisk *disk = files_reach(path);

    if (disk == NULL) {
        return failure(EIO);
    }
    files_begin_change(disk);
    return files_result(disk_remove_folder(simdisk_disk(disk), path, NULL));
}
REPLACE(rmdir, files_rmdir);

static int files_statvfs(const char *path, struct statvfs *out)
{
    uint64_t free_bytes =
        disk_free_bytes(simdisk_disk(current->machine->disk), path);

    *out = (struct statvfs){.f_frsize = BLOCK_BYTES,
                            .f_blocks = VOLUME_BYTES / BLOCK_BYTES,
                            .f_bavail =
                                MIN(free_bytes, VOLUME_BYTES) / BLOCK_BYTES};
    return 0;
}
REPLACE(statvfs, files_statvfs);

static void listing_add(void *arg, const char *name, bool is_folder)
{
    struct listing *listing = arg;
    struct dirent *entry =
        ARRAY_PUSH_LEAN(NULL, listing->entries, listing->count);

    entry->d_type = is_folder ? DT_DIR : DT_REG;
    str_copy(str_of(name), entry->d_name, sizeof(entry->d_name));
}

static struct listing *listing_open(const char *path)
{
    struct simdisk *disk = files_reach(path);
    struct listing listing = {0};

    return files_result(disk == NULL ? ERR_DISK
                                     : disk_list(simdisk_disk(disk), path,
                                                 listing_add, &listing, NULL))
               ? NULL
               : (void *)mem_dup(&listing, sizeof(listing));
}
REPLACE(opendir, listing_open);

static struct dirent *listing_next(struct listing *listing)
{
    return listing->next < listing->count ? &listing->entries[listing->next++]
                                          : NULL;
}
REPLACE(readdir, listing_next);

static int listing_close(struct listing *listing)
{
    mem_free(listing->entries);
    mem_free(listing);
    return 0;
}
REPLACE(closedir, listing_close);
