/* store_folder.c - a store in a folder, which several machines may share.
 *
 * It calls libc directly. The calls of io/loop/file.h are metered and watched,
 * so a hanging store would look like a fault of the broker's own disk. */
#include "io/store/store_private.h"

#include "base/mem.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define FOLDER_TEMPORARY ".tmp" /* the sub-folder for unfinished objects */

enum {
    FOLDER_FILE_MODE = 0600,
    FOLDER_MODE = 0700,
    FOLDER_PIECE_BYTES = 256 << 10,
    FOLDER_ABANDONED_S = 24 * 60 * 60,
    FOLDER_RENAME_TRIES = 8,
};

static const char *folder_remedy(int number)
{
    switch (number) {
    case EROFS:
        return "; mount it for writing, and under systemd add it to "
               "ReadWritePaths of the service";
    case EACCES:
    case EPERM:
        return "; let the broker's user read and write the folder";
    case ENOSPC:
    case EDQUOT:
        return "; free space there, or shorten the retention of tiered topics";
    default:
        return "";
    }
}

/* Reports errno. A missing root explains any error. */
static enum err folder_fail(struct store *store, const char *verb,
                            const char *path, struct store_failure *failure)
{
    int number = errno;
    const char *code = strerrorname_np(number);
    struct stat info;

    if (stat(store->options.folder, &info) == 0
            ? !S_ISDIR(info.st_mode)
            : errno == ENOENT || errno == ENOTDIR) {
        return store_fail(failure, ERR_DISK, "NoSuchFolder",
                          "there is no folder \"%s\"; mount or create it, or "
                          "correct tier.folder",
                          store->options.folder);
    }
    return store_fail(failure, ERR_DISK, code != NULL ? code : "EIO",
                      "could not %s \"%s\": %s%s", verb, path, strerror(number),
                      folder_remedy(number));
}

static bool folder_is_missing(const struct store_failure *failure)
{
    return strcmp(failure->code, "ENOENT") == 0;
}

/* Creates the folders between the root and the file. */
static enum err folder_make_parents(struct store *store, char *path,
                                    struct store_failure *failure)
{
    char *slash = path + strlen(store->options.folder);
    enum err err = ERR_NONE;

    while (!err && (slash = strchr(slash + 1, '/')) != NULL) {
        *slash = '\0';
        if (mkdir(path, FOLDER_MODE) != 0 && errno != EEXIST) {
            err = folder_fail(store, "create", path, failure);
        }
        *slash = '/';
    }
    return err;
}

/* Cuts the last name off the path. False: the path is the root. */
static bool folder_go_up(const struct store *store, char *path)
{
    char *slash = strrchr(path + strlen(store->options.folder), '/');

    if (slash != NULL) {
        *slash = '\0';
    }
    return slash != NULL;
}

static enum err folder_sync(struct store *store, const char *path,
                            struct store_failure *failure)
{
    int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    enum err err = ERR_NONE;

    /* EINVAL: the file system has no sync for folders, as with SMB. */
    if (fd < 0 || (fsync(fd) != 0 && errno != EINVAL)) {
        err = folder_fail(store, "sync", path, failure);
    }
    if (fd >= 0) {
        (void)close(fd);
    }
    return err;
}

/* Removes the temporary files that crashed brokers have left. */
static void folder_sweep(const struct store *store)
{
    char *folder = mem_printf("%s/" FOLDER_TEMPORARY, store->options.folder);
    DIR *listing = opendir(folder);
    const struct dirent *entry;

    while (listing != NULL && (entry = readdir(listing)) != NULL) {
        char *path = mem_printf("%s/%s", folder, entry->d_name);
        struct stat info;

        if (strncmp(entry->d_name, "put-", strlen("put-")) == 0 &&
            lstat(path, &info) == 0 &&
            info.st_mtime < time(NULL) - FOLDER_ABANDONED_S) {
            (void)unlink(path);
        }
        mem_free(path);
    }
    if (listing != NULL) {
        (void)closedir(listing);
    }
    mem_free(folder);
}

static bool folder_shares_volume(const struct store *store, int fd)
{
    struct stat logs;
    struct stat file;

    return store->options.log_folder != NULL &&
           stat(store->options.log_folder, &logs) == 0 &&
           fstat(fd, &file) == 0 && logs.st_dev == file.st_dev;
}

/* Waits until the disk has taken the bytes so far. A later fsync() would not
 * report this call's error again. */
static enum err folder_write_back(struct store *store, int fd, const char *path,
                                  struct store_failure *failure)
{
    unsigned flags = SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER;

    return sync_file_range(fd, 0, 0, flags) == 0 || errno == ENOSYS
               ? ERR_NONE
               : folder_fail(store, "write", path, failure);
}

/* On the volume of the logs, their syncs would wait behind a whole object.
 * So there it goes to the disk piece by piece. */
static enum err folder_fill(struct store *store, int fd, const char *path,
                            struct store_body *body,
                            struct store_failure *failure)
{
    bool is_paced = folder_shares_volume(store, fd);
    uint64_t written_back = 0;
    struct str rest = {0};

    for (uint64_t position = 0; position < body->bytes;) {
        enum err err = store_check_cancel(store, failure);
        ssize_t count;

        if (!err && rest.len == 0) {
            err = store_read_body(body, position, &rest, failure);
        }
        if (!err && is_paced && position - written_back >= FOLDER_PIECE_BYTES) {
            err = folder_write_back(store, fd, path, failure);
            written_back = position;
        }
        if (err) {
            return err;
        }
        count = pwrite(fd, rest.ptr, rest.len, (off_t)position);
        if (count < 0 && errno != EINTR) {
            return folder_fail(store, "write", path, failure);
        }
        count = MAX(count, 0);
        rest = str_sub(rest.ptr + count, rest.len - (size_t)count);
        position += (uint64_t)count;
    }
    return fsync(fd) != 0 ? folder_fail(store, "sync", path, failure)
                          : store_check_cancel(store, failure);
}

/* A deletion may remove the empty folders before the rename. */
static enum err folder_rename(struct store *store, const char *from, char *to,
                              struct store_failure *failure)
{
    enum err err;
    int tries = 0;

    do {
        err = folder_make_parents(store, to, failure);
        if (!err && rename(from, to) != 0) {
            err = folder_fail(store, "create", to, failure);
        }
    } while (err && folder_is_missing(failure) &&
             ++tries < FOLDER_RENAME_TRIES);
    return err;
}

static enum err folder_put_through(struct store *store, char *temporary,
                                   char *path, struct store_body *body,
                                   struct store_failure *failure)
{
    enum err err = folder_make_parents(store, temporary, failure);
    int fd;

    if (err) {
        return err;
    }
    fd = open(temporary, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC,
              FOLDER_FILE_MODE);
    if (fd < 0) {
        return folder_fail(store, "create", temporary, failure);
    }
    err = folder_fill(store, fd, temporary, body, failure);
    if (close(fd) != 0 && !err) {
        err = folder_fail(store, "write", temporary, failure);
    }
    err = err ? err : folder_rename(store, temporary, path, failure);
    if (err) {
        (void)unlink(temporary);
    }
    return err;
}

enum err store_folder_put(struct store *store, const char *name,
                          struct store_body *body,
                          struct store_failure *failure)
{
    char *path = mem_printf("%s/%s", store->options.folder, name);
    uint64_t random = 0;
    char *temporary;
    enum err err;

    /* If this fails, O_EXCL still keeps two writers apart. */
    (void)!getrandom(&random, sizeof(random), 0);
    temporary = mem_printf("%s/" FOLDER_TEMPORARY "/put-%016" PRIx64,
                           store->options.folder, random);
    folder_sweep(store);
    err = folder_put_through(store, temporary, path, body, failure);
    /* Another writer may have created a folder, and not synced it yet. */
    while (!err && folder_go_up(store, path)) {
        err = folder_sync(store, path, failure);
    }
    mem_free(temporary);
    mem_free(path);
    return err;
}

static enum err folder_open(struct store *store, const char *path, int *fd,
                            struct store_failure *failure)
{
    *fd = open(path, O_RDONLY | O_CLOEXEC);
    if (*fd >= 0) {
        return ERR_NONE;
    }
    (void)folder_fail(store, "open", path, failure);
    return folder_is_missing(failure) ? ERR_NOT_FOUND : ERR_DISK;
}

/* Gives fewer bytes only at the end of the file. -1: see errno. */
static ssize_t folder_read(int fd, struct store_range range, char *into)
{
    size_t got = 0;

    while (got < range.bytes) {
        ssize_t count = pread(fd, into + got, range.bytes - got,
                              (off_t)(range.position + got));

        if (count == 0) {
            break;
        }
        if (count < 0 && errno != EINTR) {
            return -1;
        }
        got += (size_t)MAX(count, 0);
    }
    return (ssize_t)got;
}

enum err store_folder_get_range(struct store *store, const char *name,
                                struct store_range range, void *into,
                                struct store_failure *failure)
{
    char *path = mem_printf("%s/%s", store->options.folder, name);
    int fd;
    enum err err = folder_open(store, path, &fd, failure);

    if (!err) {
        ssize_t got = folder_read(fd, range, into);

        if (got < 0) {
            err = folder_fail(store, "read", path, failure);
        } else if ((size_t)got < range.bytes) {
            err = store_fail(failure, ERR_TORN, "InvalidRange",
                             "\"%s\" is shorter than %" PRIu64 " bytes", path,
                             range.position + range.bytes);
        }
        (void)close(fd);
    }
    mem_free(path);
    return err;
}

enum err store_folder_get(struct store *store, const char *name,
                          struct store_sink *sink,
                          struct store_failure *failure)
{
    char *path = mem_printf("%s/%s", store->options.folder, name);
    struct store_range range = {0, FOLDER_PIECE_BYTES};
    char *piece = mem_alloc(range.bytes);
    ssize_t got;
    int fd;
    enum err err = folder_open(store, path, &fd, failure);

    while (!err && (got = folder_read(fd, range, piece)) != 0) {
        err = got < 0 ? folder_fail(store, "read", path, failure)
                      : store_write_sink(sink, str_sub(piece, (size_t)got),
                                         failure);
        err = err ? err : store_check_cancel(store, failure);
        range.position += (uint64_t)got;
    }
    if (fd >= 0) {
        (void)close(fd);
    }
    mem_free(piece);
    mem_free(path);
    return err;
}

enum err store_folder_delete(struct store *store, const char *name,
                             struct store_failure *failure)
{
    char *path = mem_printf("%s/%s", store->options.folder, name);
    enum err err = ERR_NONE;

    if (unlink(path) != 0) {
        (void)folder_fail(store, "delete", path, failure);
        err = folder_is_missing(failure) ? ERR_NONE : ERR_DISK;
    }
    /* Removes the empty folders above it, and syncs the first that stays. */
    while (!err && folder_go_up(store, path)) {
        if (strcmp(path, store->options.folder) == 0 ||
            (rmdir(path) != 0 && errno != ENOENT)) {
            err = folder_sync(store, path, failure);
            if (!err || !folder_is_missing(failure)) {
                break;
            }
            err = ERR_NONE; /* another deletion has just removed it */
        }
    }
    mem_free(path);
    return err;
}
