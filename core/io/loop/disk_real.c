/* disk_real.c - the machine's own disk.
 *
 * Each system call is repeated when a signal interrupts it; reads and writes go
 * on after a short one. What fails becomes an error and a text with what to do:
 *
 * ENOSPC, EDQUOT   ERR_FULL       passes: nothing was lost
 * EFBIG            ERR_FULL       the same, for the limit of a file's size
 * EMFILE, ENFILE   ERR_LIMIT      passes: nothing was lost
 * ENOENT           ERR_NOT_FOUND
 * EEXIST           ERR_EXISTS
 * all else         ERR_DISK       of a sync: nobody knows what is on disk */
#include "io/loop/file.h"
#include "base/mem.h"
#include "base/trace.h"
#include "io/loop/disk_meter.h"
#include "io/loop/cached.h"
#include "io/loop/volume.h"
#include "io/loop/read_errors.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/magic.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/statvfs.h>
#include <sys/utsname.h>
#include <unistd.h>

enum { FILE_MODE = 0600, FILE_FOLDER_MODE = 0700, FILE_DIRECT_BYTES = 4096 };

/* What a person can do about it; "" where the text of the error says it. */
static const char *real_remedy(int number, const char *path)
{
    switch (number) {
    case ENOSPC:
    case EDQUOT:
        return volume_lacks_inodes(path) ? "; " VOLUME_INODES_REMEDY
                                         : "; free some space on its volume";
    case EFBIG:
        return "; raise the limit of a file's size (ulimit -f, or LimitFSIZE= "
               "of the service)";
    case EMFILE:
        return "; raise ulimit -n, or lower limits.connections";
    case ENFILE:
        return "; raise fs.file-max with sysctl";
    case EACCES:
    case EPERM:
        return "; it must belong to the user that runs tidemark";
    case EIO:
        return "; look for errors of the disk in the kernel's log (dmesg)";
    default:
        return "";
    }
}

/* errno as an error, and what to do as a text. */
static enum err real_failed(const char *verb, const char *path, struct why *why)
{
    int number = errno;
    char text[128];
    enum err err = ERR_DISK;

    if (file_errno_is_full(number)) {
        err = ERR_FULL;
    } else if (number == EMFILE || number == ENFILE) {
        err = ERR_LIMIT;
    } else if (number == ENOENT) {
        err = ERR_NOT_FOUND;
    } else if (number == EEXIST) {
        err = ERR_EXISTS;
    }
    return why_set(why, err, "could not %s \"%s\": %s%s", verb, path,
                   strerror_r(number, text, sizeof(text)),
                   real_remedy(number, path));
}

/* real_failed() for an open or a read, which the broker outlives. */
static enum err real_failed_to_read(const char *verb, const char *path,
                                    struct why *why)
{
    int number = errno;
    struct why own;
    enum err err = real_failed(verb, path, &own);

    if (err == ERR_DISK) {
        read_errors_note(path, own.text);
    }
    errno = number;
    return why_set(why, err, "%s", own.text);
}

/* Takes count for an error when nothing was written: the caller would try for
 * ever. Gives whether it is one; errno says which. */
static bool real_wrote_nothing(ssize_t count)
{
    if (count == 0) {
        errno = EIO;
    }
    return count <= 0;
}

/* What the modes of file.h are to open(). */
static enum err real_open(struct disk *disk, const char *path,
                          enum file_mode mode, struct file **out,
                          struct why *why)
{
    static const int flags[] = {
        [FILE_READ] = O_RDONLY,
        [FILE_WRITE] = O_RDWR | O_CREAT,
        [FILE_CREATE] = O_RDWR | O_CREAT | O_EXCL,
    };
    int fd = (int)DISK_METER(
        DISK_CALL_PLAIN,
        open(path, flags[mode] | O_CLOEXEC | O_NOCTTY, FILE_MODE));
    struct file *file;

    if (fd < 0) {
        return real_failed_to_read("open", path, why);
    }
    file = MEM_NEW(struct file);
    *file = (struct file){.disk = disk, .fd = fd, .path = mem_dupz(path)};
    *out = file;
    return ERR_NONE;
}

static enum err real_close(struct file *file, struct why *why)
{
    enum err err =
        close(file->fd) == 0 ? ERR_NONE : real_failed("write", file->path, why);

    mem_free(file->path);
    mem_free(file);
    return err;
}

static void real_use_cache(struct file *file)
{
    if (file->is_direct) {
        file->is_direct = false;
        (void)fcntl(file->fd, F_SETFL, 0);
    }
}

/* O_DIRECT wants position, size and memory aligned. False: the read was refused
 * or short, and the caller goes on through the page cache. */
static bool real_read_direct(struct file *file, uint64_t position, void *into,
                             size_t bytes, size_t *got)
{
    size_t before = position % FILE_DIRECT_BYTES;
    size_t span = (before + bytes + FILE_DIRECT_BYTES - 1) / FILE_DIRECT_BYTES *
                  FILE_DIRECT_BYTES;
    char *memory = mem_alloc(span + FILE_DIRECT_BYTES);
    char *block =
        memory + FILE_DIRECT_BYTES - (uintptr_t)memory % FILE_DIRECT_BYTES;
    ssize_t count =
        DISK_METER(DISK_CALL_PLAIN,
                   pread(file->fd, block, span, (off_t)(position - before)));
    int number = count < 0 ? errno : 0;

    if (count > (ssize_t)before) {
        *got = MIN((size_t)count - before, bytes);
        memcpy(into, block + before, *got);
    }
    mem_free(memory);
    errno = number;
    return count >= 0 && *got == bytes;
}

/* Goes on after a short read: less than wanted is the end of the file. */
static enum err real_read(struct file *file, uint64_t position, void *into,
                          size_t bytes, size_t *got, struct why *why)
{
    char *at = into;

    *got = 0;
    if (cached_is_required()) {
        if (!cached_attempt_read(file->fd, position, into, bytes)) {
            return why_set(why, ERR_DISK, "\"%s\" is not cached", file->path);
        }
        *got = bytes;
        return ERR_NONE;
    }
    if (file->is_direct &&
        !real_read_direct(file, position, into, bytes, got)) {
        if (errno == EIO) {
            return real_failed_to_read("read", file->path, why);
        }
        real_use_cache(file);
    }
    while (*got < bytes) {
        ssize_t count =
            DISK_METER(DISK_CALL_PLAIN, pread(file->fd, at + *got, bytes - *got,
                                              (off_t)(position + *got)));

        if (count < 0) {
            return real_failed_to_read("read", file->path, why);
        }
        if (count == 0) {
            break;
        }
        *got += (size_t)count;
    }
    return ERR_NONE;
}

/* The rest of one part, in as many calls as it takes. */
static enum err real_write_rest(struct file *file, uint64_t *position,
                                const char *at, size_t bytes, struct why *why)
{
    real_use_cache(file); /* the rest is not aligned */
    while (bytes > 0) {
        ssize_t count = DISK_METER(
            DISK_CALL_PLAIN, pwrite(file->fd, at, bytes, (off_t)*position));

        if (real_wrote_nothing(count)) {
            return real_failed("write", file->path, why);
        }
        at += count;
        bytes -= (size_t)count;
        *position += (uint64_t)count;
    }
    return ERR_NONE;
}

/* The kernel takes IOV_MAX parts a call. A call that wrote less may have
 * stopped within a part: its rest is written alone, and the vector goes on
 * behind it. */
static enum err real_write(struct file *file, uint64_t position,
                           const struct iovec *parts, int count,
                           struct why *why)
{
    int at = 0;

    while (at < count) {
        ssize_t written = DISK_METER(
            file->is_direct ? DISK_CALL_DIRECT_WRITE : DISK_CALL_PLAIN,
            pwritev(file->fd, &parts[at], MIN(count - at, IOV_MAX),
                    (off_t)position));
        size_t rest;

        if (written < 0 && errno == EINVAL && file->is_direct) {
            real_use_cache(file);
            continue;
        }
        if (parts[at].iov_len > 0 ? real_wrote_nothing(written) : written < 0) {
            return real_failed("write", file->path, why);
        }
        position += (uint64_t)written;
        rest = (size_t)written;
        while (at < count && rest >= parts[at].iov_len) {
            rest -= parts[at].iov_len;
            at++;
        }
        if (rest > 0) {
            enum err err = real_write_rest(
                file, &position, (const char *)parts[at].iov_base + rest,
                parts[at].iov_len - rest, why);

            if (err != ERR_NONE) {
                return err;
            }
            at++;
        }
    }
    return ERR_NONE;
}

static enum err real_sync(struct file *file, struct why *why)
{
    if (DISK_METER(DISK_CALL_SYNC, fdatasync(file->fd)) != 0) {
        return real_failed("sync", file->path, why);
    }
    return ERR_NONE;
}

static enum err real_truncate(struct file *file, uint64_t bytes,
                              struct why *why)
{
    if (DISK_METER(DISK_CALL_PLAIN, ftruncate(file->fd, (off_t)bytes)) != 0) {
        return real_failed("truncate", file->path, why);
    }
    return ERR_NONE;
}

static enum err real_size(struct file *file, uint64_t *bytes, struct why *why)
{
    struct stat info;

    if (fstat(file->fd, &info) != 0) {
        return real_failed("read the size of", file->path, why);
    }
    if (S_ISFIFO(info.st_mode)) { /* its size is 0, so it would seem empty */
        return why_set(why, ERR_DISK,
                       "\"%s\" is a pipe: save its content in a file, and name "
                       "that file",
                       file->path);
    }
    *bytes = (uint64_t)info.st_size;
    return ERR_NONE;
}

static enum err real_stat(struct file *file, struct file_info *out,
                          struct why *why)
{
    struct stat info;

    if (fstat(file->fd, &info) != 0) {
        return real_failed("read the size of", file->path, why);
    }
    out->bytes = (uint64_t)info.st_size;
    out->modified_ns = (int64_t)((uint64_t)info.st_mtim.tv_sec * 1000000000 +
                                 (uint64_t)info.st_mtim.tv_nsec);
    out->is_unlinked = info.st_nlink == 0;
    return ERR_NONE;
}

static enum err real_rename(struct disk *disk, const char *from, const char *to,
                            struct why *why)
{
    (void)disk;
    if (DISK_METER(DISK_CALL_PLAIN, rename(from, to)) != 0) {
        enum err err = real_failed("rename", from, why);

        return why_wrap(why, err, "could not make \"%s\"", to);
    }
    return ERR_NONE;
}

static enum err real_remove(struct disk *disk, const char *path,
                            struct why *why)
{
    (void)disk;
    return DISK_METER(DISK_CALL_PLAIN, unlink(path)) == 0
               ? ERR_NONE
               : real_failed("remove", path, why);
}

static enum err real_make_folder(struct disk *disk, const char *path,
                                 struct why *why)
{
    (void)disk;
    return DISK_METER(DISK_CALL_PLAIN, mkdir(path, FILE_FOLDER_MODE)) == 0
               ? ERR_NONE
               : real_failed("make the folder", path, why);
}

static enum err real_remove_folder(struct disk *disk, const char *path,
                                   struct why *why)
{
    (void)disk;
    return DISK_METER(DISK_CALL_PLAIN, rmdir(path)) == 0
               ? ERR_NONE
               : real_failed("remove the folder", path, why);
}

/* A folder's own fsync: names that were made or removed in it. */
static enum err real_sync_folder(struct disk *disk, const char *path,
                                 struct why *why)
{
    int fd = (int)DISK_METER(DISK_CALL_PLAIN,
                             open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    enum err err = ERR_NONE;

    (void)disk;
    if (fd < 0) {
        return real_failed("open the folder", path, why);
    }
    if (DISK_METER(DISK_CALL_SYNC, fsync(fd)) != 0) {
        err = real_failed("sync the folder", path, why);
    }
    close(fd);
    return err;
}

/* Some file systems do not tell the kind in the entry itself. */
static bool real_is_folder(DIR *folder, const struct dirent *entry)
{
    struct stat info;

    if (entry->d_type != DT_UNKNOWN) {
        return entry->d_type == DT_DIR;
    }
    return fstatat(dirfd(folder), entry->d_name, &info, AT_SYMLINK_NOFOLLOW) ==
               0 &&
           S_ISDIR(info.st_mode);
}

/* errno alone tells the end of a folder from a failure. */
static enum err real_list(struct disk *disk, const char *path,
                          disk_list_cb each, void *arg, struct why *why)
{
    DIR *folder = opendir(path);
    enum err err = ERR_NONE;

    (void)disk;
    if (folder == NULL) {
        return real_failed("open the folder", path, why);
    }
    for (;;) {
        struct dirent *entry;

        errno = 0;
        entry = readdir(folder);
        if (entry == NULL) {
            break;
        }
        if (strcmp(entry->d_name, ".") != 0 &&
            strcmp(entry->d_name, "..") != 0) {
            each(arg, entry->d_name, real_is_folder(folder, entry));
        }
    }
    if (errno != 0) {
        err = real_failed("read the folder", path, why);
    }
    closedir(folder);
    return err;
}

static enum err real_modified_ms(struct disk *disk, const char *path,
                                 int64_t *wall_ms, struct why *why)
{
    struct stat info;

    (void)disk;
    if (stat(path, &info) != 0) {
        return real_failed("read the times of", path, why);
    }
    *wall_ms =
        (int64_t)info.st_mtim.tv_sec * 1000 + info.st_mtim.tv_nsec / 1000000;
    return ERR_NONE;
}

/* Some file systems (FUSE, of a network) know no sizes, and tell zeros: such a
 * volume is not full. It is full when a write says so. */
static uint64_t real_free_bytes(struct disk *disk, const char *path)
{
    static atomic_flag told = ATOMIC_FLAG_INIT;
    struct statvfs info;

    (void)disk;
    if (DISK_METER(DISK_CALL_PLAIN, statvfs(path, &info)) != 0) {
        return UINT64_MAX;
    }
    if (info.f_blocks == 0) {
        if (!atomic_flag_test_and_set(&told)) {
            trace(TRACE_WARN,
                  "the volume of \"%s\" does not tell how large it is: no "
                  "space is kept free on it",
                  path);
        }
        return UINT64_MAX;
    }
    return (uint64_t)info.f_bavail * info.f_frsize;
}

static uint64_t real_total_bytes(struct disk *disk, const char *path)
{
    struct statvfs info;

    (void)disk;
    if (DISK_METER(DISK_CALL_PLAIN, statvfs(path, &info)) != 0 ||
        info.f_blocks == 0) {
        return UINT64_MAX;
    }
    return (uint64_t)info.f_blocks * info.f_frsize;
}

static uint64_t real_volume(struct disk *disk, const char *path)
{
    struct stat info;

    (void)disk;
    return stat(path, &info) == 0 ? info.st_dev : 0;
}

/* Before Linux 5.17, syncfs() drops some errors. */
static bool real_syncfs_reports_errors(void)
{
    struct utsname system;
    char *rest = NULL;
    long major;

    if (uname(&system) != 0) {
        return false;
    }
    major = strtol(system.release, &rest, 10);
    return major > 5 ||
           (major == 5 && *rest == '.' && strtol(rest + 1, NULL, 10) >= 17);
}

/* On FUSE and on network file systems, syncfs() may not reach the server. */
static bool real_syncfs_is_complete(const char *path)
{
    struct statfs info;
    uint32_t type = statfs(path, &info) == 0 ? (uint32_t)info.f_type : 0;

    return type == EXT4_SUPER_MAGIC || type == XFS_SUPER_MAGIC ||
           type == BTRFS_SUPER_MAGIC || type == TMPFS_MAGIC;
}

static enum err real_open_volume(struct disk *disk, const char *folder,
                                 struct file **out, struct why *why)
{
    if (!real_syncfs_reports_errors() || !real_syncfs_is_complete(folder)) {
        return why_set(why, ERR_DISK,
                       "the volume of \"%s\" cannot be synced as a whole",
                       folder);
    }
    return real_open(disk, folder, FILE_READ, out, why);
}

/* On ext4 without a journal, syncfs() writes metadata after it has flushed the
 * device's cache. fsync() flushes the cache again. syncfs() is not measured,
 * because it also waits for the data of other programs. */
static enum err real_sync_volume(struct file *folder, struct why *why)
{
    if (syncfs(folder->fd) != 0 ||
        DISK_METER(DISK_CALL_SYNC, fsync(folder->fd)) != 0) {
        return real_failed("sync the volume of", folder->path, why);
    }
    return ERR_NONE;
}

static const struct disk_ops real_ops = {
    .open = real_open,
    .close = real_close,
    .read = real_read,
    .write = real_write,
    .sync = real_sync,
    .truncate = real_truncate,
    .size = real_size,
    .stat = real_stat,
    .rename = real_rename,
    .remove = real_remove,
    .make_folder = real_make_folder,
    .remove_folder = real_remove_folder,
    .sync_folder = real_sync_folder,
    .list = real_list,
    .modified_ms = real_modified_ms,
    .free_bytes = real_free_bytes,
    .total_bytes = real_total_bytes,
    .volume = real_volume,
    .open_volume = real_open_volume,
    .sync_volume = real_sync_volume,
};

struct disk *disk_real(void)
{
    static struct disk disk = {&real_ops};

    return &disk;
}

void file_bypass_cache(struct file *file)
{
    file->is_direct =
        file->disk == disk_real() && fcntl(file->fd, F_SETFL, O_DIRECT) == 0;
}

uint64_t file_inode(const struct file *file)
{
    struct stat info;

    return file->fd >= 0 && fstat(file->fd, &info) == 0 ? info.st_ino : 0;
}

uint64_t disk_real_inode(const char *path)
{
    struct stat info;

    return stat(path, &info) == 0 ? info.st_ino : 0;
}
