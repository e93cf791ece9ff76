/* gap.c - see gap.h.
 *
 * Each remedy for lost files creates a segment that ends where the append
 * begins. The replay then writes the appends as usual, and recovery reports the
 * bytes before them as damage. So no offset is given twice. */
#include "storage/offline/gap.h"

#include "base/array.h"
#include "base/mem.h"
#include "base/trace.h"
#include "storage/files/names.h"
#include "storage/files/small_files.h"
#include "storage/offline/segment_list.h"
#include <inttypes.h>

enum gap_folder {
    GAP_FOLDER_STAYS,
    GAP_FOLDER_CREATE,
    GAP_FOLDER_REPLACE,
};

struct gap_search {
    struct str name;
    bool is_listed;
};

static uint64_t gap_position(const struct wal_record *append)
{
    return append->point.position - append->batches.len;
}

static char *gap_command(const char *folder, const char *name,
                         const struct wal_record *append, enum gap_folder step)
{
    struct arena arena = {0};
    const char *move =
        arena_printf(&arena, "mv -T ./%s ./%.*s" NAMES_STRAY " && ", name,
                     NAMES_STEM_BYTES_MAX, name)
            .ptr;
    const char *create = arena_printf(&arena, "mkdir ./%s && ", name).ptr;
    char *command = mem_printf("cd \"%s\" && %s%struncate -s '>%" PRIu64
                               "' ./%s/%020" PRId64 NAMES_LOG,
                               folder, step == GAP_FOLDER_REPLACE ? move : "",
                               step == GAP_FOLDER_STAYS ? "" : create,
                               gap_position(append), name, append->point.base);

    arena_reset(&arena);
    return command;
}

static void gaps_add(struct gaps *gaps, const char *folder,
                     const struct wal_record *append, enum gap_kind kind,
                     enum gap_folder step, const char *cause)
{
    char *name = mem_dup(append->name.ptr, append->name.len);
    char *command = gap_command(folder, name, append, step);
    const char *dash = strrchr(name, '-');
    int64_t index;

    if (dash == NULL || !str_to_i64(str_of(dash + 1), &index) ||
        index > INT32_MAX) {
        index = -1;
    }
    *ARRAY_PUSH_LEAN(NULL, gaps->items, gaps->count) = (struct gap){
        .kind = kind,
        .topic_id = append->topic_id,
        .partition = (int32_t)index,
        .name = name,
        .cause = mem_printf("the write-ahead log has acknowledged records for "
                            "\"%s/%s\", but %s",
                            folder, name, cause),
        .remedy = mem_printf(
            "Mount its volume, or make its files available again. If they are "
            "gone for good, run `%s` as the broker's user: the next start "
            "keeps these records, and reports the missing ones",
            command)};
    mem_free(command);
}

void gaps_add_folder(struct gaps *gaps, const char *folder,
                     const struct wal_record *append, const struct why *error)
{
    char *cause = error == NULL
                      ? mem_dupz("that folder belongs to another topic")
                      : mem_printf("that folder is unusable (%s)", error->text);

    gaps_add(gaps, folder, append, error == NULL ? GAP_MISSING : GAP_UNUSABLE,
             GAP_FOLDER_REPLACE, cause);
    mem_free(cause);
}

static void gap_see_name(void *arg, const char *name, bool is_folder)
{
    struct gap_search *search = arg;

    (void)is_folder;
    search->is_listed |= str_eq(search->name, str_of(name));
}

/* A name that is listed, but leads nowhere, is a dangling link. */
static enum err gaps_add_absent(struct gaps *gaps, struct disk *disk,
                                const char *folder,
                                const struct wal_record *append,
                                struct why *why)
{
    struct gap_search search = {.name = append->name};
    enum err err = disk_list(disk, folder, gap_see_name, &search, why);

    if (!err && search.is_listed) {
        gaps_add(gaps, folder, append, GAP_UNUSABLE, GAP_FOLDER_REPLACE,
                 "that is a link whose target is missing");
    } else if (!err) {
        gaps_add(gaps, folder, append, GAP_MISSING, GAP_FOLDER_CREATE,
                 "that folder is missing");
    }
    return err;
}

/* Retention and trims delete only closed segments, and may do that before the
 * write-ahead log forgets their appends. */
static enum err gaps_check_missing(struct gaps *gaps, struct segment_list *list,
                                   const char *folder,
                                   const struct wal_record *append,
                                   struct why *why)
{
    enum err err = segment_list_read(list, why);
    int64_t start = -1;
    struct why cause;

    if (err == ERR_NOT_FOUND) {
        return gaps_add_absent(gaps, list->disk, folder, append, why);
    }
    err = err ? err
              : small_files_load_start(list->disk, list->folder, &start, why);
    if (err && err != ERR_CORRUPT) {
        return err;
    }
    if (MAX(start, segment_list_last(list)) < append->point.offset) {
        (void)why_set(&cause, ERR_NOT_FOUND,
                      "that folder lacks the segment %020" PRId64 NAMES_LOG,
                      append->point.base);
        gaps_add(gaps, folder, append, GAP_MISSING, GAP_FOLDER_STAYS,
                 cause.text);
    }
    return ERR_NONE;
}

enum err gaps_check_segment(struct gaps *gaps, struct disk *disk,
                            const char *folder, const struct wal_record *append,
                            bool may_be_short, struct why *why)
{
    char *own = mem_printf("%s/%.*s", folder, STR_ARG(append->name));
    struct segment_list list = {.disk = disk, .folder = own};
    char path[NAMES_PATH_BYTES];
    struct file *file = NULL;
    uint64_t bytes = 0;
    struct why cause;
    enum err err;

    names_path(path, own, append->point.base, NAMES_LOG);
    err = file_open(disk, path, FILE_READ, &file, why);
    err = err ? err : file_size(file, &bytes, why);
    file_close(file);
    if (err == ERR_NOT_FOUND) {
        err = gaps_check_missing(gaps, &list, folder, append, why);
    } else if (!err && !may_be_short && bytes < gap_position(append)) {
        (void)why_set(&cause, ERR_TORN,
                      "its segment %020" PRId64 NAMES_LOG " ends before them: "
                      "it is an older copy, or was cut short",
                      append->point.base);
        gaps_add(gaps, folder, append, GAP_SHORT, GAP_FOLDER_STAYS, cause.text);
    }
    segment_list_fini(&list);
    mem_free(own);
    return err;
}

void gap_trace(const struct gap *gap)
{
    trace(TRACE_ERROR, "%s. %s", gap->cause, gap->remedy);
}

void gaps_fini(struct gaps *gaps)
{
    for (size_t i = 0; i < gaps->count; i++) {
        mem_free(gaps->items[i].name);
        mem_free(gaps->items[i].cause);
        mem_free(gaps->items[i].remedy);
    }
    mem_free(gaps->items);
    *gaps = (struct gaps){0};
}
