/* verify_files.c - compares the small files of a log with its memory.
 *
 * A disk thread reads them. The log may write them meanwhile, so each must only
 * be as new as the log had stored it before the read. The owner loop rewrites
 * the wrong ones; that blocks, as a truncation does, and is as rare. */
#include "storage/log/verify_private.h"

#include "base/array.h"
#include "base/crc32c.h"
#include "base/mem.h"
#include "base/trace.h"
#include "base/must.h"
#include "storage/log/log_rebuild.h"
#include "storage/files/names.h"
#include "storage/producer/producer_files_core.h"

enum { FILES_BYTES_MAX = 1 << 30, FILES_STATES_MAX = 8 };

struct files {
    struct verify_job *job;
    void (*next)(struct verify_job *job, enum err err);
    struct work work;
    /* The log before the read: */
    int64_t start;
    int64_t first_base;
    int64_t start_base; /* of the segment that has the start */
    int64_t active_base;
    int64_t flushed;
    int64_t stored;      /* its point */
    uint32_t stored_crc; /* of its epochs; 0: unknown, or being written */
    uint32_t list_version;
    bool was_listing; /* a job was writing the list of segments */
    bool had_damage;
    bool had_state; /* it had stored producer-state, and was never cut */
    bool may_lack_state;
    bool has_unwritten_state; /* a power cut explains that it is missing */
    size_t state_bytes;       /* of the state that replaces it */
    /* Read: */
    enum err err; /* the files cannot be judged */
    struct epochs epochs;
    struct small_files_point point;
    int64_t stored_start; /* -1: no file */
    int64_t clean_end;    /* -1: no file, or a bad one */
    int64_t list_end;
    int64_t *bases; /* of all .log files; mem_ */
    size_t bases_count;
    int64_t mark;                     /* the lowest one; -1: none */
    int64_t states[FILES_STATES_MAX]; /* bad ones, from the active base on */
    uint32_t states_count;
    uint32_t epochs_crc;
    bool saw_change; /* files and memory differ during one */
    bool lacks_folder;
    bool has_bad_claim;
    bool has_bad_epochs;
    bool has_other_point; /* the open file has lost its name */
    bool has_bad_start;
    bool has_clean;
    bool has_bad_list;
    bool has_damage; /* a file with ranges */
    bool has_state;  /* any file of our producers' state */
    bool has_bad_state;
};

/* ---- on a disk thread ---- */

/* A file that the disk cannot read counts as wrong. */
static bool files_is_wrong(struct files *f, enum err err)
{
    if (err == ERR_LIMIT) {
        f->err = err;
    }
    return err && err != ERR_NOT_FOUND;
}

static enum err files_load_state(const struct log *log, const char *path)
{
    int64_t offset = 0;
    char *bytes = NULL;
    size_t count = 0;
    enum err err = small_files_load_state(log->env->disk, path, &offset, &bytes,
                                          &count, NULL);

    mem_free(bytes);
    return err;
}

static enum err files_load_snapshot(const struct log *log, const char *path)
{
    struct producer_state state;
    char *bytes = NULL;
    size_t count = 0;
    enum err err = disk_read_all(log->env->disk, path, FILES_BYTES_MAX, &bytes,
                                 &count, NULL);

    if (!err) {
        producer_state_init(&state, INT64_MAX);
        err = producer_files_decode_kafka(&state, str_sub(bytes, count), 0);
        producer_state_fini(&state);
    }
    mem_free(bytes);
    return err;
}

static bool files_state_is_bad(const struct log *log, int64_t offset,
                               bool is_ours, char path[NAMES_PATH_BYTES])
{
    names_path(path, log->folder, offset,
               is_ours ? NAMES_DEEP : NAMES_SNAPSHOT);
    return log->producers != NULL &&
           (is_ours ? files_load_state(log, path)
                    : files_load_snapshot(log, path)) == ERR_CORRUPT;
}

bool verify_state_is_sound(const struct log *log, int64_t offset)
{
    char path[NAMES_PATH_BYTES];

    return !files_state_is_bad(log, offset, true, path) &&
           !files_state_is_bad(log, offset, false, path);
}

static void files_see_name(void *arg, const char *name, bool is_folder)
{
    struct files *f = arg;
    int64_t offset = 0;
    int64_t mark = 0;
    int64_t base = 0;
    bool is_ours = names_parse(name, NAMES_DEEP, &offset);

    f->has_clean = f->has_clean || strcmp(name, NAMES_CLEAN) == 0;
    if (!is_folder && names_parse(name, NAMES_LOG, &base)) {
        *ARRAY_PUSH_LEAN(NULL, f->bases, f->bases_count) = base;
    }
    if (names_parse(name, NAMES_MARK, &mark)) {
        f->mark = f->mark < 0 ? mark : MIN(f->mark, mark);
    }
    f->has_state = f->has_state || is_ours;
    if (!is_folder && (is_ours || names_parse(name, NAMES_SNAPSHOT, &offset)) &&
        offset >= f->active_base && f->states_count < FILES_STATES_MAX &&
        !verify_state_is_sound(f->job->log, offset)) {
        f->states[f->states_count++] = offset;
    }
}

/* Returns the bytes, from mem_; NULL after an error. */
static char *files_read(struct files *f, const char *name, size_t *count,
                        enum err *err)
{
    char path[NAMES_PATH_BYTES];
    char *bytes = NULL;

    names_join(path, f->job->log->folder, name);
    *err = disk_read_all(f->job->log->env->disk, path, FILES_BYTES_MAX, &bytes,
                         count, NULL);
    (void)files_is_wrong(f, *err);
    return bytes;
}

static void files_read_texts(struct files *f)
{
    struct uuid id = {0};
    size_t count = 0;
    enum err err;
    char *bytes = files_read(f, NAMES_METADATA, &count, &err);

    f->has_bad_claim = err ||
                       !small_files_parse_claim(str_sub(bytes, count), &id) ||
                       !uuid_eq(id, f->job->verify->topic_id);
    mem_free(bytes);
    bytes = files_read(f, NAMES_EPOCHS, &count, &err);
    f->epochs_crc = err ? 0 : crc32c(0, bytes, count);
    f->has_bad_epochs =
        err ? err != ERR_NOT_FOUND
            : epochs_decode(&f->epochs, str_sub(bytes, count)) != ERR_NONE;
    mem_free(bytes);
}

static void files_run(struct work *work)
{
    struct files *f = container_of(work, struct files, work);
    struct log *log = f->job->log;
    struct disk *disk = log->env->disk;
    struct damage_list damage = {0};
    struct recover_list list = {0};
    char path[NAMES_PATH_BYTES];
    enum err err =
        disk_list(disk, log->folder, files_see_name, f, &f->job->verify->why);

    f->lacks_folder = err == ERR_NOT_FOUND;
    f->err = f->lacks_folder ? ERR_NONE : err;
    files_read_texts(f);
    (void)files_is_wrong(
        f, small_files_load_point(disk, log->folder, &f->point, NULL));
    f->has_other_point = point_is_replaced(&log->flush.point);
    f->has_bad_start = files_is_wrong(
        f, small_files_load_start(disk, log->folder, &f->stored_start, NULL));
    f->clean_end = small_files_load_clean(disk, log->folder);
    f->has_damage = !files_is_wrong(f, small_files_load_damage(
                                           disk, log->folder, &damage, NULL)) &&
                    damage.count > 0;
    damage_fini(&damage);
    f->has_bad_list = files_is_wrong(
        f, small_files_load_list(disk, log->folder, &list, NULL));
    f->list_end = list.entries == NULL ? 0 : recover_list_end(&list);
    mem_free(list.entries);
    names_join(path, log->folder, NAMES_STATE);
    err = files_load_state(log, path);
    f->has_bad_state =
        files_is_wrong(f, err) || (err && f->had_state && !f->may_lack_state);
    f->has_state = f->has_state || !err;
    f->has_unwritten_state =
        err == ERR_NOT_FOUND && !f->had_state &&
        (log->loaded.seal != SMALL_FILES_SEALED || f->job->cuts > 0);
}

/* ---- on the owner loop ---- */

/* Jobs that share barriers leave out a state that a few batches restore, and a
 * large state then waits for its next turn. */
static bool files_may_lack_state(const struct log *log)
{
    const struct flush *flush = &log->flush;

    if (flush->state.offset != flush->stored.offset) {
        return flush->stored.base == flush->state.base &&
               flush->stored.position - flush->state.position <
                   POINT_REPLAY_BYTES + log_state_interval(log);
    }
    return log->state_bytes == 0 && log->loaded.seal == SMALL_FILES_SEALED &&
           log_is_tiny(log);
}

/* The next sync writes the file. Returns its size. */
static size_t files_store_state(struct log *log)
{
    struct point_file *file =
        log_state_file(log, NAMES_STATE, log->end_offset, true);
    size_t bytes = file == NULL ? 0 : file->count;

    flush_file(&log->flush, file);
    log_flush(log);
    return bytes;
}

void verify_replace_state(struct verify_job *job, int64_t offset)
{
    for (int is_ours = 0; is_ours < 2; is_ours++) {
        char path[NAMES_PATH_BYTES];
        bool is_bad = files_state_is_bad(job->log, offset, is_ours, path);
        bool is_damage =
            is_bad && (is_ours ||
                       !verify_is_unwritten(job->log, path, VERIFY_TORN_BYTES));

        if (!is_bad || disk_remove(job->log->env->disk, path, NULL)) {
            continue;
        }
        if (is_damage) {
            verify_note_rebuilt(job, strrchr(path, '/') + 1,
                                "it was damaged; " NAMES_STATE " replaces it");
        }
        (void)files_store_state(job->log);
    }
}

static bool files_claim_is_wrong(const struct files *f)
{
    return f->has_bad_claim && !uuid_is_zero(f->job->verify->topic_id);
}

static enum err files_rewrite_claim(struct files *f, struct why *why)
{
    const struct log *log = f->job->log;
    struct disk *disk = log->env->disk;
    char path[NAMES_PATH_BYTES];
    struct uuid other;
    bool made = false;
    enum err err;

    names_join(path, log->folder, NAMES_METADATA);
    (void)!disk_remove(disk, path, NULL);
    err = small_files_claim(disk, log->folder, f->job->verify->topic_id, &made,
                            &other, why);
    err = err ? err : small_files_sync_claim(disk, log->folder, why);
    return err ? err : disk_sync_folder(disk, log->folder, why);
}

/* Whether the lists differ where an epoch of the first one begins. */
static bool files_epochs_differ(const struct epochs *a, const struct epochs *b,
                                int64_t from, int64_t to)
{
    for (uint32_t i = 0; i < a->count; i++) {
        int64_t offset = MAX(a->entries[i].start_offset, from);

        if (offset < to && epochs_of(a, offset) != epochs_of(b, offset)) {
            return true;
        }
    }
    return false;
}

static bool files_epochs_are_wrong(const struct files *f)
{
    const struct log *log = f->job->log;
    int64_t start = log_local_start(log);

    return !log->no_epochs &&
           (f->has_bad_epochs ||
            (f->stored_crc != 0 && f->stored_crc == log->epochs_crc &&
             f->stored_crc != f->epochs_crc) ||
            files_epochs_differ(&log->epochs, &f->epochs, start, f->flushed) ||
            files_epochs_differ(&f->epochs, &log->epochs, start, f->flushed));
}

/* Through the next sync, which may be writing the file already. */
static enum err files_rewrite_epochs(struct files *f, struct why *why)
{
    (void)why;
    f->job->log->epochs_changed = true;
    log_flush(f->job->log);
    return ERR_NONE;
}

static bool files_point_is_wrong(const struct files *f)
{
    return f->has_other_point || f->point.offset < f->stored ||
           f->point.offset > f->job->log->end_offset;
}

static enum err files_rewrite_point(struct files *f, struct why *why)
{
    return point_rewrite(&f->job->log->flush.point, why);
}

static bool files_start_is_wrong(const struct files *f)
{
    const struct log *log = f->job->log;

    return f->has_bad_start || MAX(f->stored_start, f->start_base) < f->start ||
           f->stored_start > MAX(log_local_start(log),
                                 atomic_load(&log->listed.asked_start));
}

static enum err files_rewrite_start(struct files *f, struct why *why)
{
    return log_save_start(f->job->log, log_local_start(f->job->log), why);
}

static bool files_clean_is_wrong(const struct files *f)
{
    return f->has_clean && !log_compact_is_busy(f->job->log) &&
           f->job->log->repair == NULL &&
           (f->clean_end < 0 || f->clean_end > f->job->log->end_offset);
}

static enum err files_rewrite_clean(struct files *f, struct why *why)
{
    const struct log *log = f->job->log;

    return small_files_save_clean(log->env->disk, log->folder,
                                  MAX(log->listed.clean_end, 0), why);
}

static bool files_has_mark(const struct log *log, int64_t offset)
{
    char path[NAMES_PATH_BYTES];

    names_path(path, log->folder, offset, NAMES_MARK);
    return disk_exists(log->env->disk, path);
}

/* Looks again under the lock: a disk thread may have been renaming it. */
static bool files_mark_is_wrong(const struct files *f)
{
    struct log *log = f->job->log;
    int64_t start;
    bool is_wrong;

    must(pthread_mutex_lock(&log->listed.start_lock) == 0);
    start = log->listed.start;
    is_wrong = start >= 0 && f->mark != start &&
               (!files_has_mark(log, start) ||
                (f->mark >= 0 && files_has_mark(log, f->mark)));
    must(pthread_mutex_unlock(&log->listed.start_lock) == 0);
    return is_wrong;
}

static enum err files_rewrite_mark(struct files *f, struct why *why)
{
    struct log *log = f->job->log;
    enum err err;

    must(pthread_mutex_lock(&log->listed.start_lock) == 0);
    err = small_files_move_mark(log->env->disk, log->folder, f->mark,
                                log->listed.start, why);
    must(pthread_mutex_unlock(&log->listed.start_lock) == 0);
    return err;
}

static bool files_list_is_wrong(const struct files *f)
{
    struct log *log = f->job->log;
    struct recover_list list;
    int64_t end;

    if (f->was_listing || log->listed.is_stale ||
        f->list_version != atomic_load(&log->listed.version)) {
        return false;
    }
    list = log_segments_list(log, log->listed.point_base);
    end = recover_list_end(&list);
    mem_free(list.entries);
    return f->has_bad_list || f->list_end < end;
}

static enum err files_rewrite_list(struct files *f, struct why *why)
{
    struct log *log = f->job->log;

    log->listed.end = MAX(log->listed.end, 1); /* also if it is empty */
    return log_segments_store(log, log->listed.point_base, true, why);
}

static bool files_damage_is_wrong(const struct files *f)
{
    return f->had_damage && !f->has_damage && log_is_damaged(f->job->log);
}

static enum err files_rewrite_damage(struct files *f, struct why *why)
{
    return log_damage_store(f->job->log, why);
}

static bool files_state_is_wrong(const struct files *f)
{
    const struct log *log = f->job->log;

    return log->producers != NULL && !log_lacks_producers(log) &&
           (f->has_bad_state ||
            (!f->has_state && !f->may_lack_state && f->stored > f->first_base));
}

static enum err files_rewrite_state(struct files *f, struct why *why)
{
    (void)why;
    f->state_bytes = files_store_state(f->job->log);
    return ERR_NONE;
}

static const struct {
    const char *name;
    bool (*is_wrong)(const struct files *f);
    enum err (*rewrite)(struct files *f, struct why *why);
} files_table[] = {
    {NAMES_METADATA, files_claim_is_wrong, files_rewrite_claim},
    {NAMES_POINT, files_point_is_wrong, files_rewrite_point},
    {NAMES_START, files_start_is_wrong, files_rewrite_start},
    {NAMES_CLEAN, files_clean_is_wrong, files_rewrite_clean},
    {"*" NAMES_MARK, files_mark_is_wrong, files_rewrite_mark},
    {NAMES_SEGMENTS, files_list_is_wrong, files_rewrite_list},
    {NAMES_DAMAGE, files_damage_is_wrong, files_rewrite_damage},
    {NAMES_EPOCHS, files_epochs_are_wrong, files_rewrite_epochs},
    {NAMES_STATE, files_state_is_wrong, files_rewrite_state},
};

/* The next start would take a .log that is not the log's for a segment. */
static void files_set_strays_aside(const struct files *f)
{
    struct log *log = f->job->log;
    const struct view_list *list = view_list(&log->view);

    if (log_compact_is_busy(log) || log->repair != NULL) {
        return;
    }
    for (size_t i = 0; i < f->bases_count; i++) {
        int64_t base = f->bases[i];
        char from[NAMES_PATH_BYTES];
        char to[NAMES_PATH_BYTES];

        if (list->segments[view_list_floor(list, base)]->base == base) {
            continue;
        }
        names_path(from, log->folder, base, NAMES_LOG);
        log_cut_path(log, base, to);
        if (disk_rename(log->env->disk, from, to, NULL) == ERR_NONE) {
            flush_renamed(&log->flush);
            log_flush(log);
            verify_note_rebuilt(f->job, strrchr(to, '/') + 1,
                                "it was a .log that is not of this log");
        }
    }
}

/* The sync drops a state for which the disk has no space. */
static void files_note_state(struct files *f)
{
    const struct log *log = f->job->log;

    if (f->has_unwritten_state) {
        return;
    }
    if (disk_free_bytes(log->env->disk, log->folder) > f->state_bytes) {
        verify_note_rebuilt(f->job, NAMES_STATE, "it was missing or wrong");
    } else {
        trace(TRACE_WARN,
              "\"%s/" NAMES_STATE "\" is missing or wrong, and the disk has no "
              "space for it: no record is lost, and the next verification "
              "tries again",
              log->folder);
    }
}

static enum err files_mend(struct files *f, struct why *why)
{
    struct verify_job *job = f->job;
    struct log *log = job->log;
    enum err err = ERR_NONE;

    if (f->lacks_folder) {
        err = disk_make_folder(log->env->disk, log->folder, why);
        err = err ? err : disk_sync_parent(log->env->disk, log->folder, why);
    }
    for (size_t i = 0; !err && i < ARRAY_COUNT(files_table); i++) {
        if (!files_table[i].is_wrong(f)) {
            continue;
        }
        err = files_table[i].rewrite(f, why);
        if (files_table[i].rewrite == files_rewrite_state) {
            files_note_state(f);
        } else if (!err) {
            verify_note_rebuilt(job, files_table[i].name,
                                "it was missing or wrong");
        }
    }
    files_set_strays_aside(f);
    for (uint32_t i = 0; !err && i < f->states_count; i++) {
        verify_replace_state(job, f->states[i]);
    }
    return err;
}

static void files_done(struct work *work)
{
    struct files *f = container_of(work, struct files, work);
    struct verify_job *job = f->job;
    struct why *why = &job->verify->why;
    enum err err = f->err;

    if (job->log->state != LOG_OPEN || job->log->broken) {
        err = why_set(why, ERR_CLOSED, "the log is closed");
    } else if (job->cuts != point_cuts(&job->log->flush.point) ||
               job->log->change != NULL || f->saw_change || err == ERR_LIMIT) {
        err = ERR_BUSY;
    } else if (!err) {
        err = files_mend(f, why);
    }
    job->verify->is_compacted = job->log->config.compact || f->has_clean;
    f->next(job, err);
    epochs_fini(&f->epochs);
    mem_free(f->bases);
    mem_free(f);
}

void verify_files(struct verify_job *job,
                  void (*next)(struct verify_job *job, enum err err))
{
    struct files *f = MEM_NEW(struct files);
    struct log *log = job->log;

    f->job = job;
    f->next = next;
    f->mark = -1;
    f->saw_change = log->change != NULL;
    f->start = log_local_start(log);
    f->first_base = log->segments[0]->base;
    /* A power cut can bring back segments that retention has deleted. */
    for (uint32_t i = 0;
         i < log->segment_count && log->segments[i]->base <= f->start; i++) {
        f->start_base = log->segments[i]->base;
    }
    f->active_base = log_active(log)->base;
    f->flushed = log->flush.flushed.offset;
    f->stored = log->flush.stored.offset;
    f->had_damage = log_is_damaged(log) && !log->damage.is_unsaved;
    if (flush_is_idle(&log->flush) && flush_is_clean(&log->flush)) {
        f->stored_crc = log->epochs_crc;
        f->had_state = log->state_bytes > 0 && job->cuts == 0;
    }
    f->may_lack_state = files_may_lack_state(log);
    f->list_version = atomic_load(&log->listed.version);
    f->was_listing = log->listed.job != NULL;
    f->work = (struct work){.run = files_run,
                            .done = files_done,
                            .key = job->work.key,
                            .client = job->work.client};
    env_work(log->env, &f->work);
}
