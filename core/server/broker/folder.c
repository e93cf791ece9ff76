/* folder.c - flock() on data/.lock, and the mark data/.clean.
 *
 * The mark holds the number of the run that it ended, and is good for the next
 * one alone: each run takes a new number, durably, before it changes anything
 * (quorum/stable.h). So a mark that a crash brings back, or that was never
 * removed, says nothing false, and no start waits for its removal. */
#include "server/broker/folder.h"

#include "base/mem.h"
#include "base/trace.h"
#include "server/broker/folder_marks.h"
#include "config/settings/container.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

enum {
    RESERVE_BYTES_MAX = 256 << 20,
    RESERVE_PERCENT = 5, /* of the volume */
    MARK_BYTES_MAX = 64,
    LOCK_BYTES = 16,
};

struct folder {
    uint64_t unsealed_start; /* 0: the mark is of no such stop */
    int64_t unsealed_appends;
    char *path;
    char *clean_path;
    char *log_path;
    int lock_fd;
};

static void folder_user(uid_t id, char *name, size_t size)
{
    const struct passwd *user = getpwuid(id);

    if (user != NULL) {
        snprintf(name, size, "%s", user->pw_name);
    } else {
        snprintf(name, size, "user %u", (unsigned)id);
    }
}

/* Adds the remedy to why, which says that path could not be made or written.
 * Where rights are missing, it names the owner of the folder and the user of
 * this process. */
static enum err folder_refused(const char *path, enum err err, struct why *why)
{
    struct stat info = {0};
    char *where = disk_find_nearest(path, &info);
    int number = access(where, W_OK | X_OK) == 0 ? 0 : errno;
    struct why cause = *why;
    char owner[64];
    char self[64];

    if (!S_ISDIR(info.st_mode) || (number != EACCES && number != EROFS)) {
        mem_free(where);
        return why_set(why, err,
                       "%s; choose another data folder with --set "
                       "node.data_dir=PATH",
                       cause.text);
    }
    if (container_is_image()) {
        mem_free(where);
        return why_set(
            why, ERR_DENIED,
            "cannot write in the data folder \"%s\": %s; mount a writable "
            "volume there, and give it to user %u with chown -R",
            path, strerror(number), (unsigned)geteuid());
    }
    folder_user(info.st_uid, owner, sizeof(owner));
    folder_user(geteuid(), self, sizeof(self));
    err = why_set(why, ERR_DENIED,
                  "cannot write in the data folder \"%s\": %s; \"%s\" belongs "
                  "to %s and this process runs as %s: make it writable, or "
                  "choose another folder with --set node.data_dir=PATH",
                  path, strerror(number), where, owner, self);
    mem_free(where);
    return err;
}

static enum err folder_locked(struct folder *folder, const char *lock_path,
                              struct why *why)
{
    char holder[32] = "";
    ssize_t got = pread(folder->lock_fd, holder, sizeof(holder) - 1, 0);

    holder[MAX(got, 0)] = '\0';
    holder[strcspn(holder, " \n")] = '\0';
    return why_set(
        why, ERR_IN_USE,
        "the data folder \"%s\" is in use by process %s; stop it, or "
        "choose another folder with --set node.data_dir=PATH (the "
        "lock is %s)",
        folder->path, holder[0] != '\0' ? holder : "?", lock_path);
}

/* The name of a folder is on disk when the one above it was synced, and each
 * above may be as new. Where we may not read and write we have made nothing. */
static enum err folder_keep_name(const char *path, struct why *why)
{
    char *above = mem_dupz(path);
    enum err err = ERR_NONE;
    char *slash;

    do {
        const char *at = ".";

        slash = strrchr(above, '/');
        if (slash != NULL) {
            *slash = '\0';
            at = slash == above ? "/" : above;
        }
        if (access(at, R_OK | W_OK) == 0) {
            err = disk_sync_folder(disk_real(), at, why);
        }
    } while (err == ERR_NONE && slash != NULL && slash != above);
    mem_free(above);
    return err;
}

static void folder_count(void *arg, const char *name, bool is_folder)
{
    (void)name;
    (void)is_folder;
    ++*(size_t *)arg;
}

/* Refuses a folder, such as /var, in which other programs write below "log": a
 * start renames and removes folders there that belong to no topic. A copy of a
 * data folder may come without its lock. */
static enum err folder_check_owner(const char *path, struct why *why)
{
    char *log = mem_printf("%s/log", path);
    char *quorum = mem_printf("%s/quorum", path);
    char *meta = mem_printf("%s/meta.db", path);
    char *kafka = mem_printf("%s/meta.properties", path);
    struct disk *disk = disk_real();
    size_t count = 0;
    enum err err = ERR_NONE;

    if (disk_exists(disk, kafka) && !disk_exists(disk, meta)) {
        err = why_set(why, ERR_EXISTS,
                      "\"%s\" has the data of Apache Kafka, whose topics "
                      "Tidemark would not serve; use an empty folder or volume",
                      path);
    } else if (disk_exists(disk, log) && !disk_exists(disk, quorum) &&
               !disk_exists(disk, meta)) {
        err = disk_list(disk, log, folder_count, &count, why);
    }
    if (err == ERR_NONE && count > 0) {
        err = why_set(why, ERR_EXISTS,
                      "\"%s\" is not a data folder of tidemark, and \"%s\" "
                      "has files of other programs; choose an empty data "
                      "folder with --set node.data_dir=PATH",
                      path, log);
    }
    mem_free(log);
    mem_free(quorum);
    mem_free(kafka);
    mem_free(meta);
    return err;
}

/* The lock's file is the first in the folder: where it is, an earlier start
 * has come past here. */
static enum err folder_make(const char *path, struct why *why)
{
    char *lock_path = mem_printf("%s/.lock", path);
    enum err err = disk_make_folder(disk_real(), path, why);

    if (err != ERR_NONE) {
        err = folder_refused(path, err, why);
    } else if (!disk_exists(disk_real(), lock_path)) {
        err = folder_check_owner(path, why);
        err = err != ERR_NONE ? err : folder_keep_name(path, why);
    }
    mem_free(lock_path);
    return err;
}

static enum err folder_lock(struct folder *folder, struct why *why)
{
    char *lock_path = mem_printf("%s/.lock", folder->path);
    enum err err = ERR_NONE;
    char pid[LOCK_BYTES + 1];

    folder->lock_fd = open(lock_path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (folder->lock_fd < 0) {
        err = folder_refused(folder->path,
                             why_set(why, ERR_DISK, "could not open \"%s\": %s",
                                     lock_path, strerror(errno)),
                             why);
    } else if (flock(folder->lock_fd, LOCK_EX | LOCK_NB) != 0) {
        err = errno == EWOULDBLOCK
                  ? folder_locked(folder, lock_path, why)
                  : why_set(why, ERR_DISK, "cannot lock \"%s\": %s", lock_path,
                            strerror(errno));
    } else {
        /* For people alone; on a full volume there may be no place for it. */
        snprintf(pid, sizeof(pid), "%-*ld\n", LOCK_BYTES - 1, (long)getpid());
        if (pwrite(folder->lock_fd, pid, LOCK_BYTES, 0) != LOCK_BYTES &&
            !file_errno_is_full(errno)) {
            err = why_set(why, ERR_DISK, "cannot write \"%s\": %s", lock_path,
                          strerror(errno));
        }
    }
    mem_free(lock_path);
    return err;
}

/* The run that the mark names; 0: there is none that can be read. Older
 * versions left an empty one. An unsealed stop leaves "0 RUN APPENDS". */
static uint64_t folder_read_mark(struct folder *folder)
{
    char *text = NULL;
    size_t bytes = 0;
    uint64_t start = 0;

    if (disk_read_all(disk_real(), folder->clean_path, MARK_BYTES_MAX, &text,
                      &bytes, NULL) == ERR_NONE) {
        char *rest = NULL;

        start = strtoull(text, &rest, 10);
        folder->unsealed_start = strtoull(rest, &rest, 10);
        folder->unsealed_appends = strtoll(rest, NULL, 10);
    }
    mem_free(text);
    return start;
}

/* Relative where the system cannot say: it is shown to people, not opened. */
static char *folder_find_log(const char *path)
{
    char absolute[PATH_MAX];

    return mem_printf("%s/log",
                      realpath(path, absolute) == NULL ? path : absolute);
}

static bool folder_has(const char *path, const char *name)
{
    char *file = mem_printf("%s/%s", path, name);
    bool is_there = disk_exists(disk_real(), file);

    mem_free(file);
    return is_there;
}

static enum err folder_check_recovery(const char *path, struct why *why)
{
    return folder_has(path, RECOVER_UNFINISHED)
               ? why_set(why, ERR_INVALID,
                         "a recovery was interrupted; complete it with "
                         "`tidemark cluster recover --data %s`",
                         path)
               : ERR_NONE;
}

static enum err folder_check_restore(const char *path, struct why *why)
{
    return folder_has(path, RESTORE_UNFINISHED)
               ? why_set(why, ERR_INVALID,
                         "a restore was interrupted; repeat it with "
                         "`tidemark restore BACKUP --data %s`",
                         path)
               : ERR_NONE;
}

static enum err folder_check_backup(const char *path, struct why *why)
{
    return folder_has(path, RESTORE_BACKUP_LOCK)
               ? why_set(why, ERR_INVALID,
                         "\"%s\" is a backup, not a data folder; make a "
                         "data folder of it with `tidemark restore`",
                         path)
               : ERR_NONE;
}

enum err folder_open(const char *path, struct folder **out,
                     uint64_t *clean_start, struct why *why)
{
    struct folder *folder = MEM_NEW(struct folder);
    enum err err;

    folder->path = mem_dupz(path);
    folder->clean_path = mem_printf("%s/.clean", path);
    folder->lock_fd = -1;
    err = folder_check_backup(path, why);
    if (err == ERR_NONE) {
        err = folder_make(path, why);
    }
    if (err == ERR_NONE) {
        err = folder_lock(folder, why);
    }
    if (err == ERR_NONE) {
        err = folder_check_recovery(path, why);
    }
    if (err == ERR_NONE) {
        err = folder_check_restore(path, why);
    }
    if (err != ERR_NONE) {
        folder_close(folder);
        return err;
    }
    folder->log_path = folder_find_log(path);
    *clean_start = folder_read_mark(folder);
    *out = folder;
    return ERR_NONE;
}

void folder_take_mark(struct folder *folder)
{
    (void)unlink(folder->clean_path);
}

enum err folder_mark_clean(struct folder *folder, uint64_t start,
                           struct why *why)
{
    char text[MARK_BYTES_MAX];
    int bytes =
        snprintf(text, sizeof(text), "%llu\n", (unsigned long long)start);

    return disk_replace(disk_real(), folder->clean_path, text, (size_t)bytes,
                        why);
}

enum err folder_mark_unsealed(struct folder *folder, uint64_t start,
                              int64_t appends, struct why *why)
{
    char text[MARK_BYTES_MAX];
    int bytes = snprintf(text, sizeof(text), "0 %llu %lld\n",
                         (unsigned long long)start, (long long)appends);

    return disk_replace(disk_real(), folder->clean_path, text, (size_t)bytes,
                        why);
}

uint64_t folder_unsealed_start(const struct folder *folder, int64_t appends)
{
    if (folder->unsealed_start != 0 &&
        (appends < 0 || appends != folder->unsealed_appends)) {
        trace(TRACE_INFO,
              "the last stop counts as a crash: the replay of the write-ahead "
              "log differs from what that stop has left");
        return 0;
    }
    return folder->unsealed_start;
}

uint64_t folder_reserve_bytes(const struct folder *folder)
{
    struct statvfs volume;

    if (statvfs(folder->path, &volume) != 0) {
        return 0;
    }
    return MIN((uint64_t)volume.f_blocks * volume.f_frsize / 100 *
                   RESERVE_PERCENT,
               (uint64_t)RESERVE_BYTES_MAX);
}

const char *folder_log_path(const struct folder *folder)
{
    return folder->log_path;
}

void folder_close(struct folder *folder)
{
    if (folder->lock_fd >= 0) {
        close(folder->lock_fd);
    }
    mem_free(folder->path);
    mem_free(folder->clean_path);
    mem_free(folder->log_path);
    mem_free(folder);
}
