/* log_folder.c - owner, names and small files, as a start finds them. */
#include "storage/log/log_folder.h"

#include "storage/producer/txn_index.h"
#include "base/array.h"
#include "base/crc32c.h"
#include "base/mem.h"
#include "base/trace.h"
#include "storage/log/compact_swap.h"
#include "storage/files/names.h"
#include <stdlib.h>

/* ---- whose it is ---- */

/* Room for the log's folder: another topic's, which has its name, takes
 * another. */
static enum err log_folder_set_aside(struct log_folder *folder,
                                     struct uuid other, struct why *why)
{
    struct log *log = folder->log;
    char *parent = disk_parent(log->folder);
    const char *slash = strrchr(log->folder, '/');
    char id[UUID_TEXT_BYTES];
    char *to;
    enum err err;

    uuid_text(other, id);
    to = mem_printf("%s/%.*s.%s" NAMES_STRAY, parent, NAMES_STEM_BYTES_MAX,
                    slash == NULL ? log->folder : slash + 1, id);
    err = disk_rename(log->env->disk, log->folder, to, why);
    if (err) {
        err = why_wrap(why, ERR_EXISTS, "another topic's folder is in the way");
    } else {
        trace(TRACE_WARN,
              "\"%s\" was of another topic, %s: it is \"%s\" now; remove it "
              "if nobody misses it",
              log->folder, id, to);
        err = disk_make_folder(log->env->disk, log->folder, why);
    }
    mem_free(to);
    mem_free(parent);
    return err;
}

enum err log_folder_claim(struct log_folder *folder, struct uuid topic_id,
                          struct why *why)
{
    struct disk *disk = folder->log->env->disk;
    const char *path = folder->log->folder;
    struct uuid other;
    bool made = false;
    enum err err = disk_make_folder(disk, path, why);

    if (err || uuid_is_zero(topic_id)) {
        return err;
    }
    err = small_files_claim(disk, path, topic_id, &made, &other, why);
    if (err == ERR_EXISTS) {
        err = log_folder_set_aside(folder, other, why);
        err = err ? err
                  : small_files_claim(disk, path, topic_id, &made, &other, why);
    }
    folder->changed = folder->changed || made;
    return err;
}

/* ---- names ---- */

/* What stays is met again at the next start. */
static void log_folder_remove_path(const struct log_folder *folder,
                                   const char *path)
{
    struct why why;
    enum err err = disk_remove(folder->log->env->disk, path, &why);

    if (err && err != ERR_NOT_FOUND) {
        trace(TRACE_WARN, "a file that is left over stays: %s", why.text);
    }
}

static void log_folder_remove_name(const struct log_folder *folder,
                                   const char *name)
{
    char path[NAMES_PATH_BYTES];

    names_join(path, folder->log->folder, name);
    log_folder_remove_path(folder, path);
}

void log_folder_remove(const struct log_folder *folder, int64_t base,
                       const char *suffix)
{
    char path[NAMES_PATH_BYTES];

    names_path(path, folder->log->folder, base, suffix);
    log_folder_remove_path(folder, path);
}

static void log_folder_push(struct log_folder *folder,
                            struct recover_segment segment)
{
    *ARRAY_PUSH(NULL, folder->found, folder->count, folder->capacity) = segment;
}

static void log_folder_name(void *arg, const char *name, bool is_folder)
{
    struct log_folder *folder = arg;
    int64_t base;

    if (is_folder) {
        return;
    }
    if (names_parse(name, NAMES_LOG, &base)) {
        log_folder_push(folder, (struct recover_segment){.base = base});
    } else if (names_parse(name, NAMES_MARK, &base)) {
        if (folder->mark >= 0 && folder->mark != base) {
            log_folder_remove(folder, MIN(folder->mark, base), NAMES_MARK);
        }
        folder->mark = MAX(folder->mark, base);
    } else if (names_ends_with(name, TXN_INDEX_SUFFIX)) {
        folder->has_aborts = true;
    } else if (strcmp(name, NAMES_SEGMENTS) == 0) {
        folder->has_list = true;
    } else if (strcmp(name, NAMES_DAMAGE) == 0) {
        folder->has_damage = true;
    } else if (strcmp(name, NAMES_GUESSED) == 0) {
        folder->has_guessed_epochs = true;
    } else if (strcmp(name, NAMES_CLEAN) == 0) {
        folder->was_compacted = true;
    } else if (strcmp(name, NAMES_PURGED) == 0) {
        folder->was_purged = true;
    } else if (names_ends_with(name, NAMES_UNCOMMITTED)) {
        folder->log->has_uncommitted = true;
    } else if (names_ends_with(name, NAMES_DELETED) ||
               names_ends_with(name, ".tmp")) {
        log_folder_remove_name(folder, name);
    } else if (names_ends_with(name, NAMES_CLEANED) ||
               names_ends_with(name, NAMES_SWAP)) {
        folder->is_half_compacted = true;
    }
}

static int log_folder_compare(const void *a, const void *b)
{
    int64_t left = ((const struct recover_segment *)a)->base;
    int64_t right = ((const struct recover_segment *)b)->base;

    return (left > right) - (left < right);
}

/* An index without its .log is a leftover of a removal. */
static void log_folder_orphan(void *arg, const char *name, bool is_folder)
{
    const struct log_folder *folder = arg;
    struct recover_segment it = {0};

    if (is_folder || (!names_parse(name, NAMES_INDEX, &it.base) &&
                      !names_parse(name, NAMES_TIMES, &it.base) &&
                      !names_parse(name, TXN_INDEX_SUFFIX, &it.base))) {
        return;
    }
    if (folder->count == 0 || bsearch(&it, folder->found, folder->count,
                                      sizeof(it), log_folder_compare) == NULL) {
        log_folder_remove_name(folder, name);
    }
}

enum err log_folder_list(struct log_folder *folder, struct why *why)
{
    struct disk *disk = folder->log->env->disk;
    const char *path = folder->log->folder;
    enum err err = disk_list(disk, path, log_folder_name, folder, why);

    if (!err && folder->is_half_compacted) {
        folder->count = 0;
        err = compact_swap_recover(disk, path, why);
        err = err ? err : disk_list(disk, path, log_folder_name, folder, why);
    }
    if (folder->count > 0) {
        qsort(folder->found, folder->count, sizeof(folder->found[0]),
              log_folder_compare);
    }
    return err;
}

enum err log_folder_sweep(struct log_folder *folder, struct why *why)
{
    return disk_list(folder->log->env->disk, folder->log->folder,
                     log_folder_orphan, folder, why);
}

enum err log_folder_fill(struct log_folder *folder, int64_t base,
                         struct why *why)
{
    struct recover_segment missing = {.base = base, .is_missing = true};
    struct segment *segment = NULL;
    enum err err;

    if (folder->count > 0 &&
        bsearch(&missing, folder->found, folder->count, sizeof(missing),
                log_folder_compare) != NULL) {
        return ERR_NONE;
    }
    err = segment_create(folder->log->env->disk, folder->log->folder, base,
                         &segment, why);
    segment_unref(segment);
    if (!err) {
        log_folder_push(folder, missing);
        qsort(folder->found, folder->count, sizeof(missing),
              log_folder_compare);
    }
    return err;
}

/* ---- small files ---- */

static enum err log_folder_load_epochs(struct log_folder *folder,
                                       struct why *why)
{
    struct log *log = folder->log;
    char path[NAMES_PATH_BYTES];
    char *text = NULL;
    size_t bytes = 0;
    enum err err;

    if (log->no_epochs) { /* an older version kept them */
        log_folder_remove_name(folder, NAMES_EPOCHS);
        return ERR_NONE;
    }
    names_join(path, log->folder, NAMES_EPOCHS);
    err = disk_read_all(log->env->disk, path, EPOCHS_FILE_BYTES_MAX, &text,
                        &bytes, why);
    if (err && err != ERR_NOT_FOUND) {
        return err;
    }
    log->epochs_crc = err ? 0 : crc32c(0, text, bytes);
    /* Without a point, no checksum vouches for the file. */
    folder->doubts_epochs =
        log->loaded.epochs_crc != 0
            ? log->loaded.epochs_crc != log->epochs_crc
            : !err && log->loaded.offset < 0 && folder->has_copies;
    /* The list may be as old as a point that had to be raised. */
    folder->doubts_epochs |= !err && folder->vouched_end < log->loaded.offset;
    if (!err &&
        epochs_decode(folder->doubts_epochs ? &folder->doubted : &log->epochs,
                      str_sub(text, bytes))) {
        trace(TRACE_WARN, "cannot read \"%s\": epochs are taken from batches",
              path);
    }
    mem_free(text);
    return ERR_NONE;
}

/* The mark overrules log-start, which has no checksum. */
static enum err log_folder_load_start(struct log_folder *folder,
                                      struct why *why)
{
    struct log *log = folder->log;
    enum err err = small_files_load_start(log->env->disk, log->folder,
                                          &folder->start, why);

    log->listed.start = folder->mark;
    if (folder->mark >= 0 &&
        (err == ERR_CORRUPT || folder->start > folder->mark)) {
        err = small_files_save_start(log->env->disk, log->folder, folder->mark,
                                     why);
        err = err == ERR_FULL ? ERR_NONE : err;
    } else if (err == ERR_CORRUPT) {
        trace(TRACE_WARN, "%s: the log starts at its first segment", why->text);
        err = ERR_NONE;
    }
    folder->start = folder->mark >= 0 ? folder->mark : folder->start;
    return err;
}

/* Without a mark, an older version may have changed the segments since the list
 * was written. */
static enum err log_folder_load_lists(struct log_folder *folder,
                                      struct why *why)
{
    struct log *log = folder->log;
    enum err err = ERR_NONE;

    if (folder->has_list) {
        err = small_files_load_list(log->env->disk, log->folder, &folder->list,
                                    why);
        log->listed.end = MAX(recover_list_end(&folder->list), 1);
        log->listed.clean_end = folder->mark >= 0 ? folder->list.clean_end : -1;
    }
    folder->may_have_gaps = (log->config.compact || folder->was_compacted) &&
                            folder->list.entries == NULL && !folder->has_copies;
    err = err == ERR_CORRUPT ? ERR_NONE : err;
    if (!err && folder->has_damage) {
        folder->damage = MEM_NEW(struct damage_list);
        err = small_files_load_damage(log->env->disk, log->folder,
                                      folder->damage, why);
        folder->reads_all = err == ERR_CORRUPT;
    }
    return err == ERR_CORRUPT ? ERR_NONE : err;
}

/* INT64_MAX: no segment begins at or above the end of the list. */
static int64_t log_folder_base_behind_list(const struct log_folder *folder)
{
    int64_t end = recover_list_end(&folder->list);

    for (uint32_t i = 0; i < folder->count; i++) {
        if (folder->found[i].base >= end) {
            return folder->found[i].base;
        }
    }
    return INT64_MAX;
}

enum err log_folder_load(struct log_folder *folder, struct why *why)
{
    struct log *log = folder->log;
    struct small_files_point *point = &log->loaded;
    enum err err = log_folder_load_start(folder, why);

    err = err ? err : log_folder_load_lists(folder, why);
    if (!err) {
        err = small_files_load_point(log->env->disk, log->folder, point, why);
    }
    if (!err && (folder->was_compacted || folder->was_purged)) {
        int64_t end = 0;

        err = small_files_load_purged(log->env->disk, log->folder, &end, why);
        atomic_store(&log->purged_end, end);
    }
    folder->vouched_end = MAX(point->offset, 0);
    if (folder->mark >= 0) {
        small_files_raise_point(point, &folder->list,
                                log_folder_base_behind_list(folder));
    }
    folder->clean = point->seal == SMALL_FILES_SEALED ||
                    (point->seal == SMALL_FILES_SEAL_OLD && folder->clean);
    folder->point = (struct recover_point){.offset = point->offset,
                                           .base = point->base,
                                           .position = point->position};
    return err ? err : log_folder_load_epochs(folder, why);
}

void log_folder_raise_point(struct log_folder *folder, int64_t base)
{
    small_files_move_point(&folder->log->loaded, base);
    folder->point = (struct recover_point){.offset = base, .base = base};
    folder->clean = false;
}

void log_folder_fini(struct log_folder *folder)
{
    mem_free(folder->found);
    mem_free(folder->list.entries);
    if (folder->damage != NULL) {
        damage_fini(folder->damage);
    }
    mem_free(folder->damage);
    epochs_fini(&folder->doubted);
    folder->found = NULL;
}

/* ---- a folder that was deleted while its log was open ---- */

bool log_has_lost_folder(const struct log *log)
{
    int64_t wall_ms;

    return disk_modified_ms(log->env->disk, log->folder, &wall_ms, NULL) ==
           ERR_NOT_FOUND;
}

struct log_outline log_outline(const struct log *log)
{
    struct log_outline outline = {.start_offset = atomic_load(&log->view.start),
                                  .end_offset = log->end_offset,
                                  .visible_end =
                                      view_visible_offset(&log->view)};

    outline.epochs = epochs_encode(&log->epochs, &outline.epochs_bytes);
    return outline;
}

enum err log_write_outline(struct disk *disk, const char *folder,
                           const struct log_outline *outline, struct why *why)
{
    struct small_files_point point = {.offset = outline->end_offset,
                                      .base = outline->end_offset,
                                      .first_timestamp = -1,
                                      .seal = SMALL_FILES_OPEN,
                                      .visible = outline->visible_end};
    char path[NAMES_PATH_BYTES];
    struct file *file = NULL;
    enum err err = disk_make_folder(disk, folder, why);

    names_join(path, folder, NAMES_EPOCHS);
    if (!err) {
        err = disk_replace(disk, path, outline->epochs, outline->epochs_bytes,
                           why);
    }
    if (!err) {
        err = small_files_save_start(disk, folder, outline->start_offset, why);
    }
    if (!err) {
        err = small_files_save_point(disk, folder, &file, &point, why);
    }
    if (file != NULL) {
        file_close(file);
    }
    return err ? err : disk_sync_parent(disk, folder, why);
}
