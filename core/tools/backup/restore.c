/* restore.c - see restore.h.
 *
 * 1. Check the whole backup.
 * 2. Build the data folder inside FOLDER/restore.unfinished. FOLDER itself may
 *    be a mount point, so it cannot be renamed.
 * 3. Give the files their owner, and sync them.
 * 4. Move them out, and remove restore.unfinished. */
#include "tools/backup/restore.h"

#include "metadata/model/seal_key.h"
#include "tools/backup/recover.h"
#include "tools/backup/reread.h"
#include "tools/backup/restore_logs.h"
#include "tools/backup/tiered.h"
#include "tools/backup/tree.h"
#include "base/mem.h"
#include "metadata/db/db.h"
#include "metadata/db/db_copy.h"
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define RESTORE_LOCK ".lock" /* the one that a broker takes */

struct restore {
    const struct restore_options *options;
    struct backup_store store;
    struct state state;
    bool has_state;
    int64_t lacking; /* as in struct report_summary */
    struct seal_key key;
    struct arena arena;
    const char *draft; /* FOLDER/restore.unfinished */
    struct stat owner; /* of FOLDER */
    int lock_fd;
    char *download; /* the temporary folder of a store's meta.db */
};

static const char *restore_path(struct restore *r, const char *folder,
                                const char *name)
{
    return arena_printf(&r->arena, "%s/%s", folder, name).ptr;
}

/* --- the check --- */

static enum err restore_check_meta(struct restore *r, struct why *why)
{
    const struct manifest *manifest = &r->store.finished;
    char path[NAMES_PATH_BYTES];
    int64_t bytes;
    uint32_t crc;
    enum err err;

    store_meta_path(&r->store, manifest->meta_place, path);
    err = reread_sum(path, &bytes, &crc, why);
    if (!err && (bytes != manifest->meta_bytes || crc != manifest->meta_crc)) {
        return why_set(why, ERR_DAMAGED, "\"%s\" does not match its checksum",
                       path);
    }
    err = err ? err : db_read_state(path, &r->state, why);
    r->has_state = !err;
    return err;
}

/* Names the topics that have no files, and will be empty. */
static void restore_note_deleted(struct restore *r)
{
    const struct report *report = &r->options->report;
    struct topic *topic;

    for (size_t at = 0; topics_next(&r->state.topics, &at, &topic);) {
        int32_t missing = 0;

        for (int32_t i = 0; i < topic->partitions_count; i++) {
            char *name = mem_printf("%s-%d", topic->name.ptr, i);

            missing += !manifest_find(&r->store.finished, str_of(name));
            mem_free(name);
        }
        if (missing > 0 && !topic->is_lanes) {
            report->note(report->arg, false, topic->name.ptr, REPORT_DELETED);
            r->lacking += missing;
        }
    }
}

static void restore_read_key(struct restore *r)
{
    const struct report *report = &r->options->report;
    int64_t id = r->state.auth->seal_id;
    struct why why;

    if (id != 0 && seal_key_read(disk_real(), r->store.folder, id, &r->key,
                                 &why) != ERR_NONE) {
        why_wrap(&why, ERR_NOT_FOUND,
                 "no password will work until the data folder has a copy of "
                 "this file from a broker");
        report->note(report->arg, false, SEAL_KEY_FILE, why.text);
    }
}

static enum err restore_check(struct restore *r, struct why *why)
{
    const struct manifest *manifest = &r->store.finished;
    const struct report *report = &r->options->report;
    struct reread reread = {.store = &r->store,
                            .report = report,
                            .is_problem = true,
                            .total_bytes = manifest_bytes(manifest)};
    enum err result = restore_check_meta(r, why);

    if (result == ERR_UNSUPPORTED) {
        return result;
    }
    if (result) {
        report->note(report->arg, true, STORE_META, why->text);
    } else {
        restore_note_deleted(r);
        restore_read_key(r);
        tiered_note_backup(&r->state, report);
    }
    for (size_t i = 0; i < manifest->count; i++) {
        const struct manifest_partition *p = manifest->partitions[i];
        enum err err = reread_partition(&reread, p);

        if (err == ERR_CANCELLED) {
            return why_set(why, err, "interrupted");
        }
        result = err ? err : result;
        if (p->is_incomplete) {
            report->note(report->arg, false, p->name,
                         "the last run could not copy its newest records");
        }
    }
    return result ? why_set(why, ERR_DAMAGED,
                            "the backup \"%s\" is damaged; if its cluster "
                            "still runs, `tidemark backup` mends it",
                            r->store.folder)
                  : ERR_NONE;
}

/* --- the data folder --- */

static enum err restore_check_empty(const struct restore *r, struct why *why)
{
    const char *folder = r->options->data_folder;
    bool is_empty = false;
    enum err err = tree_is_empty(folder, RESTORE_LOCK, &is_empty, why);

    return err || is_empty || disk_exists(disk_real(), r->draft)
               ? err
               : why_set(why, ERR_EXISTS,
                         "\"%s\" is not empty: restore into a new or empty "
                         "folder",
                         folder);
}

/* Removes what a restore has written, but keeps the folder marked. */
static enum err restore_clear(struct restore *r, struct why *why)
{
    struct tree_entry *entry;
    enum err err = tree_list(r->options->data_folder, &r->arena, &entry, why);

    for (; !err && entry != NULL; entry = entry->next) {
        if (strcmp(entry->name, "log") == 0 ||
            strcmp(entry->name, "quorum") == 0 ||
            strcmp(entry->name, SEAL_KEY_FILE) == 0 ||
            strcmp(entry->name, STORE_META) == 0) {
            err = tree_remove_entry(entry, why);
        }
    }
    err = err ? err : tree_list(r->draft, &r->arena, &entry, why);
    for (; !err && entry != NULL; entry = entry->next) {
        err = tree_remove_entry(entry, why);
    }
    return err;
}

static enum err restore_claim(struct restore *r, struct why *why)
{
    const char *folder = r->options->data_folder;
    const char *lock = restore_path(r, folder, RESTORE_LOCK);
    enum err err = disk_make_folder(disk_real(), folder, why);

    err = err ? err : tree_lock(lock, true, &r->lock_fd, why);
    if (err == ERR_IN_USE) {
        return why_set(why, err, "a broker or another restore is using \"%s\"",
                       folder);
    }
    if (!err && (stat(folder, &r->owner) != 0 ||
                 (geteuid() == 0 &&
                  fchown(r->lock_fd, r->owner.st_uid, r->owner.st_gid) != 0))) {
        return why_set(why, ERR_DISK, "could not set the owner of \"%s\": %s",
                       lock, strerror(errno));
    }
    err = err ? err : restore_check_empty(r, why);
    err = err ? err : disk_make_folder(disk_real(), r->draft, why);
    return err ? err : disk_sync_folder(disk_real(), folder, why);
}

/* Gives everything below the folder its owner, and syncs it. */
static enum err restore_settle(const struct restore *r, const char *folder,
                               struct why *why)
{
    struct arena arena = {0};
    struct tree_entry *entry;
    enum err err = tree_list(folder, &arena, &entry, why);

    for (; !err && entry != NULL; entry = entry->next) {
        bool is_owned = geteuid() != 0 || r->owner.st_uid == 0;
        int fd;

        err = entry->is_folder ? restore_settle(r, entry->path, why) : err;
        fd = open(entry->path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
        if (!err &&
            (fd < 0 ||
             (!is_owned && fchown(fd, r->owner.st_uid, r->owner.st_gid) != 0) ||
             fdatasync(fd) != 0)) {
            err = why_set(why, ERR_DISK, "could not finish \"%s\": %s",
                          entry->path, strerror(errno));
        }
        if (fd >= 0) {
            close(fd);
        }
    }
    arena_reset(&arena);
    return err;
}

static enum err restore_build(struct restore *r, struct why *why)
{
    const char *log = restore_path(r, r->draft, "log");
    char meta[NAMES_PATH_BYTES];
    struct recover_ages ages = {
        .began_ms = r->options->tier == NULL ? r->store.finished.began_ms : -1,
        .count = topics_count(&r->state.topics)};
    enum err err = restore_clear(r, why);

    ages.topics = arena_array(&r->arena, ages.count, sizeof(*ages.topics));
    store_meta_path(&r->store, r->store.finished.meta_place, meta);
    err = err ? err : disk_make_folder(disk_real(), log, why);
    err = err ? err
              : restore_logs(&r->store, &r->state, log, &r->options->report,
                             ages.topics, why);
    err = err ? err
              : db_copy_file(disk_real(), meta,
                             restore_path(r, r->draft, STORE_META), why);
    if (!err && r->key.id != 0) {
        err = seal_key_write(disk_real(), r->draft, &r->key, why);
    }
    if (!err && syncfs(r->lock_fd) != 0) {
        err = why_set(why, ERR_DISK, "could not sync \"%s\": %s", r->draft,
                      strerror(errno));
    }
    err = err ? err
              : recover_restored(r->draft, r->options->node_id, ages,
                                 &r->options->report, why);
    err = err ? err : restore_settle(r, r->draft, why);
    (void)syncfs(r->lock_fd); /* the owners, and the folders above */
    return err;
}

static enum err restore_move_out(struct restore *r, struct why *why)
{
    const char *folder = r->options->data_folder;
    struct tree_entry *entry;
    enum err err = tree_list(r->draft, &r->arena, &entry, why);

    for (; !err && entry != NULL; entry = entry->next) {
        err = disk_rename(disk_real(), entry->path,
                          restore_path(r, folder, entry->name), why);
    }
    err = err ? err : disk_sync_folder(disk_real(), folder, why);
    err = err ? err : disk_remove_folder(disk_real(), r->draft, why);
    return err ? err : disk_sync_folder(disk_real(), folder, why);
}

static enum err restore_write(struct restore *r, struct why *why)
{
    enum err err = restore_claim(r, why);
    struct why cause;

    if (err) {
        return err;
    }
    err = restore_build(r, why);
    if (err) {
        (void)restore_clear(r, NULL);
    }
    err = err ? err : restore_move_out(r, why);
    if (!err) {
        return ERR_NONE;
    }
    cause = *why;
    return why_set(why, err, "%s; the restore is not finished: run it again",
                   cause.text);
}

static enum err restore_open_backup(struct restore *r,
                                    struct report_summary *summary,
                                    struct why *why)
{
    const struct restore_options *options = r->options;
    enum err err =
        store_open_reader(&r->store, options->folder, options->as_of_ms, why);

    if (!err && options->data_folder != NULL) {
        err = restore_check_empty(r, why);
    }
    err = err ? err : restore_check(r, why);
    err =
        err ? err
            : store_report_lacks(&r->store, &options->report, &r->lacking, why);
    store_summarize(&r->store.finished, summary);
    summary->lacking = r->lacking;
    return err;
}

static enum err restore_open_tier(struct restore *r,
                                  struct report_summary *summary,
                                  struct why *why)
{
    const struct restore_options *options = r->options;
    const char *base = getenv("TMPDIR");
    enum err err =
        options->data_folder == NULL ? ERR_NONE : restore_check_empty(r, why);

    if (err) {
        return err;
    }
    base = base != NULL && base[0] != '\0' ? base : "/tmp";
    r->download = mem_printf("%s/tidemark-XXXXXX", base);
    if (mkdtemp(r->download) == NULL) {
        return why_set(why, ERR_DISK,
                       "could not make a folder in \"%s\" for a copy of the "
                       "metadata: %s; name another with TMPDIR",
                       base, strerror(errno));
    }
    r->store.folder = r->download;
    r->store.finished.began_ms = (int64_t)time(NULL) * 1000;
    err = tiered_fetch_meta(options->tier,
                            restore_path(r, r->download, STORE_META), &r->state,
                            why);
    r->has_state = !err;
    if (!err) {
        tiered_note_restore(&r->state, &options->report, summary);
    }
    return err;
}

enum err restore_run(const struct restore_options *options,
                     struct report_summary *summary, struct why *why)
{
    struct restore r = {.options = options, .store.lock_fd = -1, .lock_fd = -1};
    enum err err;

    if (options->data_folder != NULL) {
        r.draft = restore_path(&r, options->data_folder, RESTORE_UNFINISHED);
    }
    err = options->tier != NULL ? restore_open_tier(&r, summary, why)
                                : restore_open_backup(&r, summary, why);
    if (!err && options->data_folder != NULL) {
        err = restore_write(&r, why);
    }
    if (r.download != NULL && r.store.folder != NULL) {
        (void)!tree_remove(r.download, NULL);
    }
    if (r.has_state) {
        summary->has_store = !uuid_is_zero(r.state.tier.id);
        state_fini(&r.state);
    }
    if (r.lock_fd >= 0) {
        close(r.lock_fd);
    }
    store_release(&r.store);
    mem_free(r.download);
    arena_reset(&r.arena);
    return err;
}
