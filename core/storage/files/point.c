/* point.c - one that stores, and notes that pass it by. */
#include "storage/files/point.h"

#include "base/mem.h"
#include "base/must.h"
#include "storage/files/names.h"

static void point_lock(pthread_mutex_t *lock)
{
    must(pthread_mutex_lock(lock) == 0);
}

static void point_unlock(pthread_mutex_t *lock)
{
    must(pthread_mutex_unlock(lock) == 0);
}

void point_fini(struct point *point)
{
    point_lock(&point->storing); /* who closes idle files may be at it */
    point_lock(&point->lock);
    if (point->file != NULL) {
        open_files_remove(&point->open);
        file_close(point->file);
        point->file = NULL;
    }
    point_unlock(&point->lock);
    point_unlock(&point->storing);
    (void)pthread_mutex_destroy(&point->lock);
    (void)pthread_mutex_destroy(&point->storing);
}

/* Under the locks. Gives whether the file is open still. */
static bool point_try_close(struct point *point)
{
    if (point->file != NULL && !point->used) {
        file_close(point->file);
        point->file = NULL;
    }
    point->used = false;
    return point->file != NULL;
}

/* Gives whether the file may be open still. is_listed: in open_files. */
static bool point_close(struct point *point, bool is_listed)
{
    bool is_open = true;

    if (pthread_mutex_trylock(&point->storing) != 0) {
        return true;
    }
    if (pthread_mutex_trylock(&point->lock) == 0) {
        bool was_open = point->file != NULL;

        is_open = point_try_close(point);
        if (is_listed && was_open && !is_open) {
            open_files_remove(&point->open);
        }
        point_unlock(&point->lock);
    }
    point_unlock(&point->storing);
    return is_open;
}

static bool point_give_way(struct open_file *open)
{
    return !point_close(container_of(open, struct point, open), false);
}

void point_init(struct point *point, struct disk *disk, const char *folder,
                const struct small_files_point *stored)
{
    *point = (struct point){.disk = disk,
                            .folder = folder,
                            .cut_offset = INT64_MAX,
                            .synced = stored->number,
                            .number = stored->number,
                            .noted = *stored,
                            .open = {.close = point_give_way}};
    must(pthread_mutex_init(&point->storing, NULL) == 0);
    must(pthread_mutex_init(&point->lock, NULL) == 0);
}

bool point_close_idle(struct point *point)
{
    return point_close(point, true);
}

/* Under lock, once the file may have been opened. */
static void point_was_used(struct point *point, bool was_open)
{
    point->used = true;
    if (!was_open && point->file != NULL) {
        open_files_add(&point->open);
    }
}

/* Under storing. Syncs a staged point whose barrier has not ended: it is about
 * to count as stored, so the next point must not overwrite it. */
static enum err point_sync_staged(struct point *point, struct why *why)
{
    struct small_files_point staged = {.number = point->staged};
    char path[NAMES_PATH_BYTES];
    struct file *file = NULL;
    enum err err;

    if (point->staged <= point->synced) {
        return ERR_NONE;
    }
    names_join(path, point->folder, NAMES_POINT);
    err = file_open(point->disk, path, FILE_WRITE, &file, why);
    err = err ? err
              : small_files_sync_point(point->disk, point->folder, file,
                                       &staged, why);
    file_close(file);
    if (!err) {
        point->synced = point->staged;
    }
    return err;
}

/* Under both locks, with no point staged. Writes *next, or what was noted above
 * it if keep_noted, and leaves the written point in *next. */
static enum err point_write_locked(struct point *point,
                                   struct small_files_point *next,
                                   bool keep_noted, struct why *why)
{
    bool was_open;
    enum err err;

    if (keep_noted && next->offset < point->noted.offset) {
        *next = point->noted;
    }
    next->number = point->synced;
    was_open = point->file != NULL;
    err = small_files_write_point(point->disk, point->folder, &point->file,
                                  next, why);
    if (!err && !keep_noted && next->number == point->number) {
        /* A failed store had this number too. Its note would overrule next. */
        err = small_files_note_point(point->disk, point->folder, &point->file,
                                     next, why);
    }
    point_was_used(point, was_open);
    if (!err) {
        point->number = next->number;
        point->noted = *next;
    }
    point->is_lowered = !err && !keep_noted;
    return err;
}

/* The same under storing alone. */
static enum err point_write_slot(struct point *point,
                                 struct small_files_point *next,
                                 bool keep_noted, struct why *why)
{
    enum err err = point_sync_staged(point, why);

    point_lock(&point->lock);
    err = err ? err : point_write_locked(point, next, keep_noted, why);
    point_unlock(&point->lock);
    return err;
}

/* Stores it, or what was noted above it if keep_noted. Under storing, which
 * keeps the file open. */
static enum err point_write(struct point *point,
                            const struct small_files_point *it, bool keep_noted,
                            struct why *why)
{
    struct small_files_point next = *it;
    enum err err = point_write_slot(point, &next, keep_noted, why);

    if (!err) {
        err = small_files_sync_point(point->disk, point->folder, point->file,
                                     &next, why);
    }
    if (!err) {
        point->synced = next.number;
    }
    return err;
}

enum err point_stage(struct point *point, uint32_t cuts,
                     const struct small_files_point *it, struct why *why)
{
    struct small_files_point next = *it;
    enum err err = ERR_NONE;

    point_lock(&point->storing);
    if (cuts == point_cuts(point)) {
        err = point_write_slot(point, &next, true, why);
        point->staged = err ? point->staged : next.number;
    }
    point_unlock(&point->storing);
    return err;
}

enum err point_stage_lower(struct point *point, uint32_t cuts,
                           const struct small_files_point *it, int64_t end,
                           struct why *why)
{
    struct small_files_point next = *it;
    enum err err;

    point_lock(&point->storing);
    err = point_sync_staged(point, why);
    point_lock(&point->lock);
    if (!err && cuts == point_cuts(point) && point->noted.offset <= end) {
        next.visible = MIN(point->noted.visible, next.offset);
        err = point_write_locked(point, &next, false, why);
        point->staged = err ? point->staged : next.number;
    }
    point_unlock(&point->lock);
    point_unlock(&point->storing);
    return err;
}

enum err point_sync(struct point *point, struct why *why)
{
    enum err err;

    point_lock(&point->storing);
    err = point_sync_staged(point, why);
    point_unlock(&point->storing);
    return err;
}

void point_commit(struct point *point)
{
    point_lock(&point->storing);
    point->synced = MAX(point->synced, point->staged);
    point_unlock(&point->storing);
}

enum err point_store(struct point *point, uint32_t cuts,
                     const struct small_files_point *it, struct why *why)
{
    enum err err = ERR_NONE;

    point_lock(&point->storing);
    if (cuts == point_cuts(point)) {
        err = point_write(point, it, true, why);
    }
    point_unlock(&point->storing);
    return err;
}

enum err point_note(struct point *point, uint32_t cuts,
                    const struct small_files_point *it, struct why *why)
{
    struct small_files_point next = *it;
    enum err err = ERR_NONE;
    bool was_open;

    point_lock(&point->lock);
    if (cuts == point_cuts(point) && it->offset > point->noted.offset) {
        point->is_lowered = false;
        next.number = point->number;
        was_open = point->file != NULL;
        err = small_files_note_point(point->disk, point->folder, &point->file,
                                     &next, why);
        point_was_used(point, was_open);
        if (!err) {
            point->noted = next;
        }
    }
    point_unlock(&point->lock);
    return file_err_passes(err) ? ERR_NONE : err;
}

void point_lock_files(struct point *point)
{
    point_lock(&point->storing);
}

void point_unlock_files(struct point *point)
{
    point_unlock(&point->storing);
}

bool point_is_replaced(struct point *point)
{
    char path[NAMES_PATH_BYTES];
    struct file *named = NULL;
    bool is_replaced;
    enum err err;

    names_join(path, point->folder, NAMES_POINT);
    point_lock(&point->lock);
    err = point->file == NULL
              ? ERR_CLOSED
              : file_open(point->disk, path, FILE_READ, &named, NULL);
    is_replaced = err ? err == ERR_NOT_FOUND
                      : file_inode(named) != file_inode(point->file);
    point_unlock(&point->lock);
    file_close(named);
    return is_replaced;
}

enum err point_rewrite(struct point *point, struct why *why)
{
    char path[NAMES_PATH_BYTES];
    struct small_files_point noted;
    enum err err;

    names_join(path, point->folder, NAMES_POINT);
    point_lock(&point->storing);
    point_lock(&point->lock);
    if (point->file != NULL) {
        open_files_remove(&point->open);
        file_close(point->file);
        point->file = NULL;
    }
    err = disk_remove(point->disk, path, why);
    noted = point->noted;
    point_unlock(&point->lock);
    err = err == ERR_NOT_FOUND ? ERR_NONE : err;
    if (!err && noted.offset >= 0) {
        err = point_write(point, &noted, true, why);
    }
    point_unlock(&point->storing);
    return err ? err : disk_sync_folder(point->disk, point->folder, why);
}

static enum err point_file_write(struct disk *disk,
                                 const struct point_file *file,
                                 enum small_files_how how, struct why *why)
{
    struct str bytes = str_sub(file->bytes, file->count);

    return file->is_kafka
               ? small_files_save_bytes(disk, file->path, bytes, how, why)
               : small_files_save_state(disk, file->path, file->offset, bytes,
                                        how, why);
}

enum err point_file_save(struct disk *disk, const struct point_file *file,
                         struct why *why)
{
    return point_file_write(
        disk, file, file->is_synced ? SMALL_FILES_SYNCED : SMALL_FILES_UNSYNCED,
        why);
}

/* are_staged: point_stage_files() has succeeded. A staged file is written again
 * after a truncation, or if another save of its path has taken it away. */
static enum err point_save_all(struct point *point, uint32_t cuts,
                               const struct point_file *files, bool are_staged,
                               struct why *why)
{
    enum err err = ERR_NONE;

    if (files == NULL) {
        return ERR_NONE;
    }
    point_lock(&point->storing);
    for (; !err && files != NULL; files = files->next) {
        bool was_cut = cuts != point_cuts(point);

        if (files->is_outdated ||
            (was_cut && files->offset > point->cut_offset) ||
            (are_staged && files->is_optional)) {
            continue;
        }
        err = are_staged && files->is_synced && !was_cut
                  ? small_files_commit(point->disk, files->path, why)
                  : ERR_NOT_FOUND;
        if (err == ERR_NOT_FOUND) {
            err = point_file_save(point->disk, files, why);
        }
        err = err == ERR_FULL && !files->is_needed ? ERR_NONE : err;
    }
    point_unlock(&point->storing);
    return err;
}

enum err point_save(struct point *point, uint32_t cuts,
                    const struct point_file *files, struct why *why)
{
    return point_save_all(point, cuts, files, false, why);
}

enum err point_stage_files(struct point *point, uint32_t cuts,
                           const struct point_file *files, struct why *why)
{
    enum err err = ERR_NONE;

    point_lock(&point->storing);
    for (; !err && files != NULL; files = files->next) {
        if (files->is_synced && !files->is_optional && !files->is_outdated &&
            cuts == point_cuts(point)) {
            err = point_file_write(point->disk, files, SMALL_FILES_STAGED, why);
        }
    }
    point_unlock(&point->storing);
    return err;
}

enum err point_commit_files(struct point *point, uint32_t cuts,
                            const struct point_file *files, struct why *why)
{
    return point_save_all(point, cuts, files, true, why);
}

enum err point_lower(struct point *point, const struct small_files_point *it,
                     int64_t flushed_end, bool in_flight, bool *lowered,
                     struct why *why)
{
    struct small_files_point next;
    bool is_stored;
    enum err err = ERR_NONE;

    point_lock(&point->storing);
    point->cut_offset =
        in_flight ? MIN(point->cut_offset, it->offset) : it->offset;
    point_lock(&point->lock);
    atomic_store_explicit(&point->cuts, point_cuts(point) + 1,
                          memory_order_relaxed);
    *lowered = it->offset <= MAX(flushed_end, point->noted.offset);
    is_stored = point->is_lowered && point->synced == point->number &&
                point->noted.offset == it->offset &&
                point->noted.base == it->base &&
                point->noted.position == it->position;
    next = *lowered ? *it : point->noted;
    next.visible = MIN(point->noted.visible, next.offset);
    point_unlock(&point->lock);
    /* The indexes will be cut in any case: they are not sealed any more. */
    if (!is_stored && (*lowered || next.seal == SMALL_FILES_SEALED)) {
        next.seal = SMALL_FILES_OPEN;
        err = point_write(point, &next, false, why);
    }
    point_unlock(&point->storing);
    return err;
}

struct point_file *point_offset_file(const char *folder, const char *name,
                                     int64_t offset)
{
    struct point_file *file = MEM_NEW(struct point_file);

    *file = (struct point_file){.path = mem_printf("%s/%s", folder, name),
                                .bytes = small_files_offset_text(name, offset),
                                .is_kafka = true,
                                .is_synced = true,
                                .is_needed = true};
    file->count = strlen(file->bytes);
    return file;
}

struct point_file *point_files_cut(struct point_file *files, int64_t offset)
{
    struct point_file **at = &files;

    while (*at != NULL) {
        struct point_file *file = *at;

        if (file->offset <= offset) {
            at = &file->next;
            continue;
        }
        *at = file->next;
        file->next = NULL;
        point_files_free(file);
    }
    return files;
}

void point_files_free(struct point_file *files)
{
    while (files != NULL) {
        struct point_file *next = files->next;

        mem_free(files->path);
        mem_free(files->bytes);
        mem_free(files);
        files = next;
    }
}
