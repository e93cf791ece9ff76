/* file.h - files and folders behind a table of functions, so that a test can
 * break them.
 *
 * A struct disk is the real one (disk_real()) or a simulated one that loses
 * what was not synced. All calls block: writes go to the page cache and may be
 * made on a loop; file_sync(), disk_sync_folder() and reads of cold bytes
 * belong on a disk thread (work.h), start and stop aside. Thread-safe on
 * different files. Errors of the operating system come as ERR_DISK (ERR_FULL
 * for ENOSPC, EDQUOT and EFBIG, ERR_NOT_FOUND for ENOENT, ERR_EXISTS for
 * EEXIST) with the path and strerror() in why. */
#ifndef RUN_FILE_H
#define RUN_FILE_H

#include "base/arena.h"
#include "base/err.h"
#include <errno.h>
#include <sys/uio.h>

struct disk;
struct map;

/* An open file. Made by file_open(), given up by file_close(). */
struct file {
    struct disk *disk;
    int fd;         /* for sendfile(); -1 on a simulated disk */
    char *path;     /* for messages */
    bool is_direct; /* private: see file_bypass_cache() */
};

enum file_mode {
    FILE_READ,   /* must exist */
    FILE_WRITE,  /* read and write, made when absent */
    FILE_CREATE, /* read and write, ERR_EXISTS when it is there */
};

struct file_info {
    uint64_t bytes;
    int64_t modified_ns; /* since 1970 */
    bool is_unlinked;    /* it was deleted, or replaced by a rename */
};

/* One entry of a folder; name borrowed for the call. */
typedef void (*disk_list_cb)(void *arg, const char *name, bool is_folder);

struct disk_ops {
    enum err (*open)(struct disk *disk, const char *path, enum file_mode mode,
                     struct file **out, struct why *why);
    enum err (*close)(struct file *file, struct why *why);
    enum err (*read)(struct file *file, uint64_t position, void *into,
                     size_t bytes, size_t *got, struct why *why);
    enum err (*write)(struct file *file, uint64_t position,
                      const struct iovec *parts, int count, struct why *why);
    enum err (*sync)(struct file *file, struct why *why);
    enum err (*truncate)(struct file *file, uint64_t bytes, struct why *why);
    enum err (*size)(struct file *file, uint64_t *bytes, struct why *why);
    /* NULL: the size is all that this disk knows. */
    enum err (*stat)(struct file *file, struct file_info *out, struct why *why);
    enum err (*rename)(struct disk *disk, const char *from, const char *to,
                       struct why *why);
    enum err (*remove)(struct disk *disk, const char *path, struct why *why);
    /* One folder; ERR_EXISTS when something is there. */
    enum err (*make_folder)(struct disk *disk, const char *path,
                            struct why *why);
    enum err (*remove_folder)(struct disk *disk, const char *path,
                              struct why *why);
    enum err (*sync_folder)(struct disk *disk, const char *path,
                            struct why *why);
    enum err (*list)(struct disk *disk, const char *path, disk_list_cb each,
                     void *arg, struct why *why);
    enum err (*modified_ms)(struct disk *disk, const char *path,
                            int64_t *wall_ms, struct why *why);
    uint64_t (*free_bytes)(struct disk *disk, const char *path);
    uint64_t (*total_bytes)(struct disk *disk, const char *path);
    /* NULL, all three: this disk cannot sync a whole volume. */
    uint64_t (*volume)(struct disk *disk, const char *path);
    enum err (*open_volume)(struct disk *disk, const char *folder,
                            struct file **out, struct why *why);
    enum err (*sync_volume)(struct file *folder, struct why *why);
};

/* Whether there is too little of something just now (ERR_FULL: space,
 * ERR_LIMIT: descriptors): nothing was lost, and it may work later. */
static inline bool file_err_passes(enum err err)
{
    return err == ERR_FULL || err == ERR_LIMIT;
}

/* Whether an errno says that a file cannot grow just now: the volume is full,
 * or the quota, or the limit of a file's size is reached. */
static inline bool file_errno_is_full(int number)
{
    return number == ENOSPC || number == EDQUOT || number == EFBIG;
}

struct disk {
    const struct disk_ops *ops;
};

/* The machine's own disk; one for the process, never freed. */
struct disk *disk_real(void);

/* out: the caller's, with file_close().
 * Errors: ERR_NOT_FOUND, ERR_EXISTS (by mode), ERR_LIMIT (no descriptor is
 * left), ERR_FULL, ERR_DISK (all else, the rights of the user too). */
MUST_USE enum err file_open(struct disk *disk, const char *path,
                            enum file_mode mode, struct file **out,
                            struct why *why);
/* file: NULL is accepted. */
void file_close(struct file *file);
/* Closes a file that was written and not synced: a network file system may
 * report a failed write only now. Gives err, or else the error of the close. */
MUST_USE enum err file_close_written(struct file *file, enum err err,
                                     struct why *why);
/* Reads up to bytes; *got is less only at the end of the file. */
MUST_USE enum err file_read(struct file *file, uint64_t position, void *into,
                            size_t bytes, size_t *got, struct why *why);
/* The same, where fewer bytes are ERR_TORN. */
MUST_USE enum err file_read_whole(struct file *file, uint64_t position,
                                  void *into, size_t bytes, struct why *why);
/* From now on reads and writes go straight to the device. Writes still need a
 * sync. Their position, sizes and memory should be multiples of 4 KiB.
 * If the file system refuses, the page cache is used. */
void file_bypass_cache(struct file *file);
/* Tells the files of a volume apart; 0 where nobody knows. */
uint64_t file_inode(const struct file *file);
/* The same for a path of the machine's disk, which is not opened. */
uint64_t disk_real_inode(const char *path);
/* Writes all parts at position with as few calls as it takes. */
MUST_USE enum err file_write(struct file *file, uint64_t position,
                             const struct iovec *parts, int count,
                             struct why *why);
/* fdatasync(). A failure is final: the caller ends the process. */
MUST_USE enum err file_sync(struct file *file, struct why *why);
/* Writes the bytes from position on again, so that the next sync covers them.
 * After a failed sync, Linux keeps such pages readable but never writes them,
 * even for a later process. */
MUST_USE enum err file_rewrite(struct file *file, uint64_t position,
                               struct why *why);
/* Makes it shorter, or longer with zeroes. Not synced. */
MUST_USE enum err file_truncate(struct file *file, uint64_t bytes,
                                struct why *why);
/* What is there now, synced or not. */
MUST_USE enum err file_size(struct file *file, uint64_t *bytes,
                            struct why *why);
MUST_USE enum err file_stat(struct file *file, struct file_info *out,
                            struct why *why);
/* Replaces to, atomically. The folder still wants disk_sync_folder(). */
MUST_USE enum err disk_rename(struct disk *disk, const char *from,
                              const char *to, struct why *why);
/* Renames a damaged file to PATH.damaged, so that a new one can take its place.
 * Always an error: ERR_DAMAGED, which says so, or that of disk_rename(). */
MUST_USE enum err disk_set_aside(struct disk *disk, const char *path,
                                 struct why *why);
/* Of a file. One that is open lives until it is closed. */
MUST_USE enum err disk_remove(struct disk *disk, const char *path,
                              struct why *why);
/* Makes the folder and its parents; ERR_NONE when it is there. Their names want
 * disk_sync_folder() of the parent. Folders are 0700, files 0600. */
MUST_USE enum err disk_make_folder(struct disk *disk, const char *path,
                                   struct why *why);
/* Removes an empty folder. */
MUST_USE enum err disk_remove_folder(struct disk *disk, const char *path,
                                     struct why *why);
/* Names that were made, renamed or removed in it are safe from here on. */
MUST_USE enum err disk_sync_folder(struct disk *disk, const char *path,
                                   struct why *why);
/* The folder that holds path; from mem_*(). */
char *disk_parent(const char *path);
struct stat;
/* The path if it exists on the real disk, or else the nearest folder above it;
 * from mem_*(). */
char *disk_find_nearest(const char *path, struct stat *info);
/* The path from the root, in the arena. Links among its folders are resolved.
 * It stays as it is if its folder does not exist. path: NULL gives null. */
struct str disk_full_path(const char *path, struct arena *arena);
/* For a job, whose paths are those of another machine: disk_full_path() looks
 * them up in this borrowed map of C strings, and not on the disk. NULL ends it.
 */
void disk_use_full_paths(const struct map *paths);
/* The name of path is safe from here on. */
MUST_USE enum err disk_sync_parent(struct disk *disk, const char *path,
                                   struct why *why);

/* Tells volumes apart, and follows links; 0 where nobody knows. */
uint64_t disk_volume(struct disk *disk, const char *path);
/* Opens a folder whose disk_volume() is known, only for file_sync_volume() and
 * file_close(). ERR_DISK also if the kernel or the file system may skip such a
 * sync, or hide its errors. */
MUST_USE enum err disk_open_volume(struct disk *disk, const char *folder,
                                   struct file **out, struct why *why);
/* Syncs all files and names of the volume, also those of other programs. Fails
 * if any write to it was lost since the last call, or since the open. */
MUST_USE enum err file_sync_volume(struct file *folder, struct why *why);

/* Lets many new names in one folder share a sync. Any thread; zero is valid. */
struct disk_names {
    _Atomic uint64_t added;
    _Atomic uint64_t synced;
};

/* Call it once the name exists. Gives its number. names: NULL is accepted. */
uint64_t disk_names_add(struct disk_names *names);
/* Calls disk_sync_parent(), unless a sync that began after disk_names_add() has
 * succeeded. With NULL names it always syncs. */
MUST_USE enum err disk_names_sync(struct disk *disk, struct disk_names *names,
                                  uint64_t number, const char *path,
                                  struct why *why);

/* Calls each for every entry but "." and ".."; in no order. */
MUST_USE enum err disk_list(struct disk *disk, const char *path,
                            disk_list_cb each, void *arg, struct why *why);
/* When the file was last written, in milliseconds since 1970. */
MUST_USE enum err disk_modified_ms(struct disk *disk, const char *path,
                                   int64_t *wall_ms, struct why *why);
/* What a user may still write; UINT64_MAX where nobody knows. */
uint64_t disk_free_bytes(struct disk *disk, const char *path);
/* The size of the volume; UINT64_MAX where nobody knows. */
uint64_t disk_total_bytes(struct disk *disk, const char *path);
/* Of a file or a folder. A path that cannot be looked at is not there. */
bool disk_exists(struct disk *disk, const char *path);

/* Overwrites a file in place, or creates it, and syncs it but not its name. A
 * crash may tear it. */
MUST_USE enum err disk_write_synced(struct disk *disk, const char *path,
                                    const void *bytes, size_t count,
                                    struct why *why);
/* Small files that are replaced whole: written beside (path + ".tmp"), synced,
 * renamed over, the folder synced. A crash leaves the old or the new. */
MUST_USE enum err disk_replace(struct disk *disk, const char *path,
                               const void *bytes, size_t count,
                               struct why *why);
/* The whole of a small file, from mem_, with a NUL behind it (not counted).
 * Errors: ERR_NOT_FOUND, ERR_TOO_LARGE (over limit), ERR_DISK. */
MUST_USE enum err disk_read_all(struct disk *disk, const char *path,
                                size_t limit, char **bytes, size_t *count,
                                struct why *why);

#endif
