/* store.c - see store.h.
 *
 * A commit:
 * 1. Sync the run's files, copy `manifest` to the run's folder below earlier/,
 *    and replace `manifest`. From here on the run is the backup, although some
 *    of its files are still below new/.
 * 2. Move these files into place, and their predecessors to earlier/. A staged
 *    folder that is missing has moved.
 * 3. Replace `manifest` by one without staged files.
 * 4. Move the files that it does not list to earlier/. */
#include "tools/backup/store.h"

#include "tools/backup/backup_core.h"
#include "tools/backup/restore.h"
#include "tools/backup/tree.h"
#include "base/array.h"
#include "base/crc32c.h"
#include "base/mem.h"
#include "metadata/db/db.h"
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#define STORE_PROGRESS "progress"
#define STORE_LACKS    "lacks."

enum {
    STORE_FOLDER_BYTES_MAX = 3500,
    STORE_MANIFEST_BYTES_MAX = 1 << 30,
    STORE_SYNCFS_PARTITIONS = 64,
};

/* --- paths --- */

static void store_partition_path(const struct backup_store *store,
                                 const char *name, enum manifest_place place,
                                 char path[NAMES_PATH_BYTES])
{
    (void)snprintf(path, NAMES_PATH_BYTES, "%s/%s/%s", store->folder,
                   place == MANIFEST_IN_PLACE ? "log" : "new", name);
}

/* Follows a file of an earlier state to its present place. */
static void store_follow(const struct backup_store *store,
                         char path[NAMES_PATH_BYTES])
{
    const char *found = earlier_find(&store->earlier, path);

    if (found != path) {
        (void)snprintf(path, NAMES_PATH_BYTES, "%s", found);
    }
}

void store_meta_path(const struct backup_store *store,
                     enum manifest_place place, char path[NAMES_PATH_BYTES])
{
    names_join(path, store->folder,
               place == MANIFEST_IN_PLACE ? STORE_META : "new/" STORE_META);
    store_follow(store, path);
}

void store_segment_path(const struct backup_store *store,
                        const struct manifest_partition *p, int64_t base,
                        char path[NAMES_PATH_BYTES])
{
    char folder[NAMES_PATH_BYTES];

    store_partition_path(store, p->name, p->place, folder);
    names_path(path, folder, base, NAMES_LOG);
    store_follow(store, path);
}

static bool store_has(const struct backup_store *store, const char *name)
{
    char path[NAMES_PATH_BYTES];

    names_join(path, store->folder, name);
    return disk_exists(disk_real(), path);
}

/* --- manifests --- */

static enum err store_load(const char *folder, const char *name,
                           struct manifest *out, struct why *why)
{
    char path[NAMES_PATH_BYTES];
    char *text = NULL;
    size_t bytes = 0;
    enum err err;

    names_join(path, folder, name);
    err = disk_read_all(disk_real(), path, STORE_MANIFEST_BYTES_MAX, &text,
                        &bytes, why);
    err = err ? err : manifest_decode(str_sub(text, bytes), out, why);
    mem_free(text);
    return err;
}

static enum err store_save(const char *folder, const char *name,
                           const struct manifest *manifest, struct why *why)
{
    char path[NAMES_PATH_BYTES];
    size_t bytes;
    char *text = manifest_encode(manifest, &bytes);
    enum err err;

    names_join(path, folder, name);
    err = disk_replace(disk_real(), path, text, bytes, why);
    mem_free(text);
    return err;
}

void store_summarize(const struct manifest *manifest,
                     struct report_summary *out)
{
    out->began_ms = manifest->began_ms;
    out->bytes = manifest_bytes(manifest);
    for (size_t i = 0; i < manifest->count; i++) {
        const struct manifest_partition *p = manifest->partitions[i];

        if (!topic_name_is_lanes(str_of(p->name))) {
            out->partitions++;
            out->incomplete += p->is_incomplete;
        }
    }
}

/* --- the records that a run lacks --- */

/* The name has the run's time, so an unfinished run's file never counts. */
static void store_lacks_path(const struct backup_store *store,
                             const struct manifest *run,
                             char path[NAMES_PATH_BYTES])
{
    (void)snprintf(path, NAMES_PATH_BYTES, "%s/" STORE_LACKS "%" PRId64,
                   store->folder, run->began_ms);
    store_follow(store, path);
}

enum err store_save_lacks(const struct backup_store *store,
                          const struct manifest *run, struct str lines,
                          struct why *why)
{
    char path[NAMES_PATH_BYTES];

    store_lacks_path(store, run, path);
    return lines.len == 0
               ? ERR_NONE
               : disk_replace(disk_real(), path, lines.ptr, lines.len, why);
}

enum err store_report_lacks(const struct backup_store *store,
                            const struct report *report, int64_t *count,
                            struct why *why)
{
    char path[NAMES_PATH_BYTES];
    char name[300];
    char text[1024];
    FILE *file;

    store_lacks_path(store, &store->finished, path);
    file = fopen(path, "re");
    if (file == NULL) {
        return errno == ENOENT
                   ? ERR_NONE
                   : why_set(why, ERR_DISK, "could not read \"%s\": %s", path,
                             strerror(errno));
    }
    while (fscanf(file, "%299s %1023[^\n]", name, text) == 2) {
        report->note(report->arg, false, name, text);
        *count += strcmp(name, STORE_EXPIRED) != 0;
    }
    (void)fclose(file);
    return ERR_NONE;
}

/* Moves the files of other runs to the folder `kept`. */
static enum err store_sweep_lacks(const struct backup_store *store,
                                  const struct manifest *run, const char *kept,
                                  struct why *why)
{
    char path[NAMES_PATH_BYTES];
    struct arena arena = {0};
    struct tree_entry *entry;
    enum err err = tree_list(store->folder, &arena, &entry, why);

    store_lacks_path(store, run, path);
    for (; !err && entry != NULL; entry = entry->next) {
        if (strncmp(entry->name, STORE_LACKS, strlen(STORE_LACKS)) == 0 &&
            strcmp(entry->name, path + strlen(store->folder) + 1) != 0) {
            err = earlier_keep(entry->path, kept, why);
            err = err ? err : disk_sync_folder(disk_real(), kept, why);
        }
    }
    arena_reset(&arena);
    return err;
}

/* --- syncs --- */

static enum err store_sync_file(const char *path, struct why *why)
{
    struct file *file = NULL;
    enum err err = file_open(disk_real(), path, FILE_WRITE, &file, why);

    err = err ? err : file_sync(file, why);
    file_close(file);
    return err;
}

static enum err store_sync_partition(const struct backup_store *store,
                                     struct manifest_partition *p,
                                     struct why *why)
{
    char path[NAMES_PATH_BYTES];
    enum err err = ERR_NONE;

    for (size_t i = p->count - p->unsynced; !err && i < p->count; i++) {
        store_segment_path(store, p, p->segments[i].base, path);
        err = store_sync_file(path, why);
    }
    store_partition_path(store, p->name, p->place, path);
    p->unsynced = 0;
    return err ? err : disk_sync_folder(disk_real(), path, why);
}

/* new/ comes last, so a moved file has its new name before it loses the old. */
static enum err store_sync_folders(const struct backup_store *store,
                                   struct why *why)
{
    char path[NAMES_PATH_BYTES];
    enum err err;

    names_join(path, store->folder, "log");
    err = disk_sync_folder(disk_real(), path, why);
    err = err ? err : disk_sync_folder(disk_real(), store->folder, why);
    names_join(path, store->folder, "new");
    return err ? err : disk_sync_folder(disk_real(), path, why);
}

static enum err store_sync(const struct backup_store *store,
                           struct manifest *run, struct why *why)
{
    size_t count = 0;
    enum err err = ERR_NONE;

    for (size_t i = 0; i < run->count; i++) {
        count += run->partitions[i]->unsynced > 0;
    }
    if (count > STORE_SYNCFS_PARTITIONS) {
        (void)syncfs(store->lock_fd); /* makes the syncs below cheap */
    }
    for (size_t i = 0; !err && i < run->count; i++) {
        if (run->partitions[i]->unsynced > 0) {
            err = store_sync_partition(store, run->partitions[i], why);
        }
    }
    return err ? err : store_sync_folders(store, why);
}

enum err store_checkpoint(const struct backup_store *store,
                          struct manifest *run, struct why *why)
{
    enum err err = store_sync(store, run, why);

    return err ? err : store_save(store->folder, STORE_PROGRESS, run, why);
}

/* --- writing --- */

enum err store_restart(const struct backup_store *store,
                       struct manifest_partition *p, bool keeps_old,
                       struct why *why)
{
    char path[NAMES_PATH_BYTES];
    enum err err;

    manifest_clear(p);
    store_partition_path(store, p->name, MANIFEST_IN_PLACE, path);
    if (!disk_exists(disk_real(), path)) {
        p->place = MANIFEST_IN_PLACE;
        return ERR_NONE;
    }
    p->place = keeps_old || p->place == MANIFEST_STAGED_CUT
                   ? MANIFEST_STAGED_CUT
                   : MANIFEST_STAGED;
    store_partition_path(store, p->name, p->place, path);
    err = tree_remove(path, why);
    return err ? err : disk_make_folder(disk_real(), path, why);
}

enum err store_append(const struct backup_store *store,
                      struct manifest_partition *p, struct str batches,
                      int64_t end, struct why *why)
{
    bool is_new = backup_needs_segment(p, end);
    struct manifest_segment segment =
        is_new ? (struct manifest_segment){.base = p->end}
               : p->segments[p->count - 1];
    struct iovec part = {(void *)(uintptr_t)batches.ptr, batches.len};
    char path[NAMES_PATH_BYTES];
    struct file *file = NULL;
    enum err err = ERR_NONE;

    if (is_new) {
        store_partition_path(store, p->name, p->place, path);
        err = disk_make_folder(disk_real(), path, why);
    }
    store_segment_path(store, p, segment.base, path);
    err = err ? err : file_open(disk_real(), path, FILE_WRITE, &file, why);
    err = err ? err : file_write(file, (uint64_t)segment.bytes, &part, 1, why);
    err = file_close_written(file, err, why);
    if (err) {
        return err;
    }
    if (is_new) {
        manifest_add_segment(p, segment.base);
    }
    segment.end = p->end = end;
    segment.bytes += (int64_t)batches.len;
    segment.crc = crc32c(segment.crc, batches.ptr, batches.len);
    p->segments[p->count - 1] = segment;
    p->unsynced = MAX(p->unsynced + is_new, (size_t)1);
    return ERR_NONE;
}

/* --- the commit --- */

/* Finds the staged files that an interrupted commit has moved already. Returns
 * whether the manifest had any staged files. */
static bool store_find_moved(const struct backup_store *store,
                             struct manifest *manifest)
{
    bool had_staged = manifest->meta_place != MANIFEST_IN_PLACE;
    char path[NAMES_PATH_BYTES];

    if (!store_has(store, "new/" STORE_META)) {
        manifest->meta_place = MANIFEST_IN_PLACE;
    }
    for (size_t i = 0; i < manifest->count; i++) {
        struct manifest_partition *p = manifest->partitions[i];

        if (p->place != MANIFEST_IN_PLACE) {
            had_staged = true;
            store_partition_path(store, p->name, p->place, path);
            p->place =
                disk_exists(disk_real(), path) ? p->place : MANIFEST_IN_PLACE;
        }
    }
    return had_staged;
}

/* Moves a file that the partition does not list to the folder `kept`, or
 * removes an unlisted tail. p: may be NULL. */
static enum err store_sweep_file(const struct manifest_partition *p,
                                 const struct tree_entry *file,
                                 const char *kept, struct why *why)
{
    struct stat info;
    int64_t base = -1;
    size_t i = 0;

    if (!names_parse(file->name, NAMES_LOG, &base)) {
        return tree_remove_entry(file, why);
    }
    while (p != NULL && i < p->count && p->segments[i].base != base) {
        i++;
    }
    if (p == NULL || i == p->count) {
        return earlier_keep(file->path, kept, why);
    }
    if (stat(file->path, &info) == 0 && info.st_size > p->segments[i].bytes &&
        truncate(file->path, p->segments[i].bytes) != 0) {
        return why_set(why, ERR_DISK, "could not shorten \"%s\": %s",
                       file->path, strerror(errno));
    }
    return ERR_NONE;
}

/* Leaves only the files of p in a partition's folder, and moves the others to a
 * folder of that name below `parent`. p: may be NULL. */
static enum err store_sweep_partition(const struct manifest_partition *p,
                                      const char *folder, const char *parent,
                                      struct why *why)
{
    struct arena arena = {0};
    const char *kept =
        arena_printf(&arena, "%s%s", parent, strrchr(folder, '/')).ptr;
    struct tree_entry *file;
    enum err err = tree_list(folder, &arena, &file, why);

    for (; !err && file != NULL; file = file->next) {
        err = store_sweep_file(p, file, kept, why);
    }
    if (!err && disk_exists(disk_real(), kept)) {
        err = disk_sync_folder(disk_real(), kept, why);
    }
    arena_reset(&arena);
    return err || (p != NULL && p->count > 0) ? err : tree_remove(folder, why);
}

static enum err store_move_partition(const struct backup_store *store,
                                     int64_t run, struct manifest_partition *p,
                                     const char *kept, struct why *why)
{
    char *parent = p->place == MANIFEST_STAGED_CUT
                       ? mem_printf(STORE_CUT, store->folder, run)
                       : mem_printf("%s/log", kept);
    char from[NAMES_PATH_BYTES];
    char to[NAMES_PATH_BYTES];
    enum err err;

    store_partition_path(store, p->name, p->place, from);
    store_partition_path(store, p->name, MANIFEST_IN_PLACE, to);
    err = store_sweep_partition(NULL, to, parent, why);
    p->place = MANIFEST_IN_PLACE;
    mem_free(parent);
    return err ? err : disk_rename(disk_real(), from, to, why);
}

static enum err store_move_meta(const struct backup_store *store,
                                struct manifest *manifest, const char *kept,
                                struct why *why)
{
    char from[NAMES_PATH_BYTES];
    char to[NAMES_PATH_BYTES];
    enum err err = ERR_NONE;

    store_meta_path(store, manifest->meta_place, from);
    store_meta_path(store, MANIFEST_IN_PLACE, to);
    manifest->meta_place = MANIFEST_IN_PLACE;
    if (disk_exists(disk_real(), to)) {
        err = earlier_keep(to, kept, why);
        err = err ? err : disk_sync_folder(disk_real(), kept, why);
    }
    return err ? err : disk_rename(disk_real(), from, to, why);
}

/* Steps 2 and 3. */
static enum err store_move(const struct backup_store *store,
                           struct manifest *manifest, struct why *why)
{
    enum err err = ERR_NONE;
    char *kept;

    if (!store_find_moved(store, manifest)) {
        return ERR_NONE;
    }
    kept = earlier_path(&store->earlier, manifest);
    for (size_t i = 0; !err && i < manifest->count; i++) {
        if (manifest->partitions[i]->place != MANIFEST_IN_PLACE) {
            err = store_move_partition(store, manifest->run,
                                       manifest->partitions[i], kept, why);
        }
    }
    if (!err && manifest->meta_place != MANIFEST_IN_PLACE) {
        err = store_move_meta(store, manifest, kept, why);
    }
    mem_free(kept);
    err = err ? err : store_sync_folders(store, why);
    return err ? err : store_save(store->folder, STORE_MANIFEST, manifest, why);
}

/* Step 4. */
static enum err store_sweep(const struct backup_store *store,
                            const struct manifest *manifest, const char *kept,
                            struct why *why)
{
    char path[NAMES_PATH_BYTES];
    struct arena arena = {0};
    const char *parent = arena_printf(&arena, "%s/log", kept).ptr;
    struct tree_entry *entry;
    enum err err;

    names_join(path, store->folder, "log");
    err = tree_list(path, &arena, &entry, why);
    for (; !err && entry != NULL; entry = entry->next) {
        const struct manifest_partition *p =
            manifest_find(manifest, str_of(entry->name));

        err = p == NULL && !entry->is_folder
                  ? tree_remove_entry(entry, why)
                  : store_sweep_partition(p, entry->path, parent, why);
    }
    arena_reset(&arena);
    names_join(path, store->folder, "new");
    err = err ? err : tree_remove(path, why);
    names_join(path, store->folder, STORE_PROGRESS);
    err = err ? err : disk_remove(disk_real(), path, why);
    return err == ERR_NOT_FOUND ? ERR_NONE : err;
}

enum err store_commit(const struct backup_store *store, struct manifest *run,
                      struct why *why)
{
    char *kept = earlier_path(&store->earlier, run);
    char path[NAMES_PATH_BYTES];
    enum err err;

    store_meta_path(store, run->meta_place, path);
    err = store_sync_file(path, why);
    err = err ? err : store_sync(store, run, why);
    if (!err && store->finished.run > 0) {
        err = tree_make(kept, why);
        err =
            err ? err : store_save(kept, STORE_MANIFEST, &store->finished, why);
    }
    err = err ? err : store_save(store->folder, STORE_MANIFEST, run, why);
    err = err ? err : store_move(store, run, why);
    err = err ? err : store_sweep_lacks(store, run, kept, why);
    err = err ? err : store_sweep(store, run, kept, why);
    mem_free(kept);
    return err;
}

/* --- opening --- */

static enum err store_begin(struct backup_store *store, const char *folder,
                            struct why *why)
{
    size_t bytes = strlen(folder);

    *store = (struct backup_store){
        .folder = folder, .earlier.backup = folder, .lock_fd = -1};
    return bytes == 0 || bytes > STORE_FOLDER_BYTES_MAX
               ? why_set(why, ERR_INVALID,
                         "the path of the backup is empty or too long")
               : ERR_NONE;
}

static enum err store_lock(struct backup_store *store, bool is_exclusive,
                           struct why *why)
{
    char path[NAMES_PATH_BYTES];
    enum err err;

    names_join(path, store->folder, RESTORE_BACKUP_LOCK);
    err = tree_lock(path, is_exclusive, &store->lock_fd, why);
    return err == ERR_IN_USE
               ? why_set(why, err,
                         "another backup or restore is using \"%s\": wait "
                         "until it has finished",
                         store->folder)
               : err;
}

/* After ERR_DAMAGED, the earlier states can still be read. */
static enum err store_open_newest(struct backup_store *store,
                                  const char *folder, struct why *why)
{
    enum err err = store_begin(store, folder, why);

    err = err ? err : store_lock(store, false, why);
    err =
        err && err != ERR_NOT_FOUND ? err : earlier_list(&store->earlier, why);
    if (err) {
        return err;
    }
    err = store_load(store->folder, STORE_MANIFEST, &store->finished, why);
    if (err == ERR_NOT_FOUND && store->lock_fd < 0) {
        return why_set(why, err, "\"%s\" is not a backup of Tidemark", folder);
    }
    if (err == ERR_NOT_FOUND) {
        return why_set(why, err,
                       "\"%s/" STORE_MANIFEST "\" is missing, so this is not a "
                       "finished backup: run `tidemark backup` again",
                       folder);
    }
    if (err == ERR_DAMAGED) {
        return why_set(why, err,
                       "\"%s/" STORE_MANIFEST "\" is damaged: run `tidemark "
                       "backup` again to mend the backup",
                       folder);
    }
    if (!err) {
        (void)store_find_moved(store, &store->finished);
    }
    return err;
}

/* Replaces `finished` by the state before it. *at: the folder of `finished`,
 * or the number of folders. before: gets the replaced manifest.
 * Errors: ERR_NOT_FOUND (there is no older state), those of store_load(). */
static enum err store_step_back(struct backup_store *store, size_t *at,
                                struct manifest *before, struct why *why)
{
    manifest_fini(before);
    *before = store->finished;
    store->finished = (struct manifest){0};
    while (*at > 0) {
        const char *folder = store->earlier.folders[--*at].path;
        enum err err =
            store_load(folder, STORE_MANIFEST, &store->finished, why);

        if (err && err != ERR_NOT_FOUND && err != ERR_DAMAGED) {
            return why_wrap(why, err, "\"%s\"", folder);
        }
        if (!err && store->finished.run != before->run) {
            return ERR_NONE;
        }
        manifest_fini(&store->finished);
    }
    return why_set(why, ERR_NOT_FOUND,
                   "the backup \"%s\" has no state of that time or before: "
                   "--list shows its states",
                   store->folder);
}

enum err store_open_reader(struct backup_store *store, const char *folder,
                           int64_t as_of_ms, struct why *why)
{
    enum err err = store_open_newest(store, folder, why);
    size_t at = store->earlier.count;
    struct manifest later = {0};

    if (err == ERR_DAMAGED && at > 0 && as_of_ms != INT64_MAX) {
        err = store_step_back(store, &at, &later, why);
    }
    while (!err && store->finished.began_ms > as_of_ms) {
        err = store_step_back(store, &at, &later, why);
    }
    manifest_fini(&later);
    return err ? err : earlier_choose(&store->earlier, at, why);
}

/* later: the next state; run 0: there is none. */
static struct report_state store_describe(const struct manifest *manifest,
                                          const struct manifest *later,
                                          struct arena *arena)
{
    struct report_state state = {0};
    int64_t most = 0;

    store_summarize(manifest, &state.summary);
    for (size_t i = 0; later->run > 0 && i < manifest->count; i++) {
        const struct manifest_partition *p = manifest->partitions[i];
        int64_t dropped = topic_name_is_lanes(str_of(p->name))
                              ? 0
                              : manifest_count_dropped(p, later);

        state.dropped += MIN(dropped, INT64_MAX - state.dropped);
        if (dropped > most) {
            most = dropped;
            state.most_in = arena_str(arena, str_of(p->name)).ptr;
        }
    }
    return state;
}

enum err store_list_states(const char *folder, struct arena *arena,
                           struct report_state **states, size_t *count,
                           struct why *why)
{
    struct backup_store store;
    enum err newest = store_open_newest(&store, folder, why);
    size_t at = store.earlier.count;
    struct manifest later = {0};
    struct why cause;
    enum err err = newest == ERR_DAMAGED
                       ? store_step_back(&store, &at, &later, &cause)
                       : newest;

    while (!err) {
        *ARRAY_PUSH_LEAN(arena, *states, *count) =
            store_describe(&store.finished, &later, arena);
        err = store_step_back(&store, &at, &later, &cause);
    }
    manifest_fini(&later);
    store_release(&store);
    if (newest || err == ERR_NOT_FOUND) {
        return newest;
    }
    *why = cause;
    return err;
}

/* Creates the folder, or checks that it is empty or a backup. */
static enum err store_claim(struct backup_store *store, struct why *why)
{
    struct manifest manifest = {0};
    bool is_empty = false;
    enum err err =
        tree_is_empty(store->folder, RESTORE_BACKUP_LOCK, &is_empty, why);
    bool is_backup =
        store_has(store, RESTORE_BACKUP_LOCK) ||
        store_load(store->folder, STORE_MANIFEST, &manifest, NULL) == ERR_NONE;

    manifest_fini(&manifest);
    if (err || is_backup) {
        return err;
    }
    if (!is_empty) {
        return why_set(why, ERR_EXISTS,
                       "\"%s\" is not empty and is not a backup: name a new or "
                       "empty folder",
                       store->folder);
    }
    err = disk_make_folder(disk_real(), store->folder, why);
    (void)chmod(store->folder, 0700); /* it may belong to another user */
    if (!err && disk_sync_parent(disk_real(), store->folder, NULL)) {
        sync(); /* the parent may be unreadable */
    }
    return err;
}

/* The id of the backup's cluster, from the first file that can tell it. */
static void store_find_cluster(const struct backup_store *store,
                               char id[MANIFEST_CLUSTER_ID_BYTES])
{
    char path[NAMES_PATH_BYTES];
    struct state state;

    (void)str_copy(str_of(store->finished.run > 0 ? store->finished.cluster_id
                                                  : store->progress.cluster_id),
                   id, MANIFEST_CLUSTER_ID_BYTES);
    store_meta_path(store, MANIFEST_IN_PLACE, path);
    if (id[0] == '\0' && db_read_state(path, &state, NULL) == ERR_NONE) {
        (void)str_copy(str_of(state.cluster_id), id, MANIFEST_CLUSTER_ID_BYTES);
        state_fini(&state);
    }
}

static enum err store_check_cluster(const struct backup_store *store,
                                    const char *cluster_id, struct why *why)
{
    char id[MANIFEST_CLUSTER_ID_BYTES];

    store_find_cluster(store, id);
    if (id[0] == '\0' && store_has(store, STORE_META)) {
        return why_set(why, ERR_EXISTS,
                       "cannot tell which cluster the backup \"%s\" is of, as "
                       "its manifest and its meta.db are both damaged: name a "
                       "new folder",
                       store->folder);
    }
    if (id[0] != '\0' && strcmp(id, cluster_id) != 0) {
        return why_set(why, ERR_EXISTS,
                       "\"%s\" is a backup of another cluster (%s, not %s), "
                       "and was not changed. If this broker has lost its data, "
                       "use `tidemark restore`; otherwise name a new folder",
                       store->folder, id, cluster_id);
    }
    return ERR_NONE;
}

static enum err store_load_both(struct backup_store *store, struct why *why)
{
    enum err err =
        store_load(store->folder, STORE_MANIFEST, &store->finished, why);

    if (err && err != ERR_DAMAGED && err != ERR_NOT_FOUND) {
        return err;
    }
    if (err && store_has(store, STORE_META)) {
        store->damage = *why;
    }
    if (store_load(store->folder, STORE_PROGRESS, &store->progress, NULL) ==
            ERR_NONE &&
        store->progress.run <= store->finished.run) {
        manifest_fini(&store->progress); /* that run has finished */
    }
    return ERR_NONE;
}

enum err store_open_writer(struct backup_store *store, const char *folder,
                           const char *cluster_id, struct why *why)
{
    char path[NAMES_PATH_BYTES];
    enum err err = store_begin(store, folder, why);

    err = err ? err : store_claim(store, why);
    err = err ? err : store_lock(store, true, why);
    err = err ? err : store_load_both(store, why);
    err = err ? err : earlier_list(&store->earlier, why);
    err = err ? err : store_check_cluster(store, cluster_id, why);
    if (err) {
        return err;
    }
    err = disk_sync_folder(disk_real(), folder, why); /* the lock comes first */
    names_join(path, folder, "log");
    err = err ? err : disk_make_folder(disk_real(), path, why);
    names_join(path, folder, "new");
    err = err ? err : disk_make_folder(disk_real(), path, why);
    return err ? err : store_move(store, &store->finished, why);
}

/* Numbers order the earlier states, so they rise even if `manifest` is lost. */
int64_t store_next_run(const struct backup_store *store)
{
    const struct earlier *earlier = &store->earlier;
    int64_t last =
        earlier->count == 0 ? 0 : earlier->folders[earlier->count - 1].run;

    return MAX(MAX(store->finished.run, last) + 1, store->progress.run);
}

void store_release(struct backup_store *store)
{
    earlier_fini(&store->earlier);
    manifest_fini(&store->finished);
    manifest_fini(&store->progress);
    if (store->lock_fd >= 0) {
        close(store->lock_fd);
    }
}
