/* records_folder.c - the names of a partition's segments. */
#include "sql/records_folder.h"

#include "base/mem.h"
#include "log/names.h"
#include <inttypes.h>

/* Each time a file has gone, the folder is listed again: so often that only a
 * broker which deletes faster than anybody reads uses them up. */
enum { FOLDER_TRIES = 100 };

struct records_name {
    int64_t base;
    bool is_swap; /* compacted; not called .log yet */
};

void records_folder_init(struct records_folder *folder,
                         const struct records_options *options,
                         const struct partition_range *log, struct str topic,
                         int64_t partition)
{
    *folder = (struct records_folder){
        .disk = log->remote != NULL ? log->remote : options->disk,
        .path = mem_printf("%s/log/%.*s-%" PRId64, options->data_folder,
                           STR_ARG(topic), partition),
        .aborted = {.source = options->source,
                    .broker_id = log->remote_id,
                    .topic = str_dup(topic),
                    .partition = partition}};
}

void records_folder_fini(struct records_folder *folder)
{
    mem_free(folder->path);
    mem_free(folder->names);
    records_aborted_fini(&folder->aborted);
    *folder = (struct records_folder){0};
}

static void folder_name(void *arg, const char *name, bool is_folder)
{
    struct records_folder *folder = arg;
    struct records_name it = {0};

    if (is_folder || (!names_parse(name, NAMES_LOG, &it.base) &&
                      !names_parse(name, NAMES_LOG NAMES_SWAP, &it.base))) {
        return;
    }
    it.is_swap = names_ends_with(name, NAMES_SWAP);
    if (folder->count == folder->capacity) {
        folder->capacity = MAX(folder->capacity * 2, (size_t)16);
        folder->names = mem_realloc(
            folder->names, folder->capacity * sizeof(folder->names[0]));
    }
    folder->names[folder->count++] = it;
}

enum err records_folder_list(struct records_folder *folder, struct why *why)
{
    folder->count = 0;
    folder->is_listed = true;
    return disk_list(folder->disk, folder->path, folder_name, folder, why);
}

enum err records_folder_load_aborted(struct records_folder *folder,
                                     int64_t offset, int64_t end,
                                     struct why *why)
{
    folder->is_listed = false;
    return records_aborted_load(&folder->aborted, offset, end, why);
}

/* The name of the .log that has the offset, or else the first one. Few folders
 * have many segments, and each is looked at once a segment. */
static const struct records_name *
folder_pick(const struct records_folder *folder, int64_t offset)
{
    const struct records_name *best = NULL;

    for (size_t i = 0; i < folder->count; i++) {
        const struct records_name *it = &folder->names[i];
        bool is_below = it->base <= offset;

        if (best == NULL || (is_below && best->base > offset) ||
            (is_below && it->base > best->base) ||
            (!is_below && it->base < best->base) ||
            (it->base == best->base && it->is_swap)) {
            best = it;
        }
    }
    return best;
}

static enum err folder_find(struct records_folder *folder, int64_t offset,
                            const struct records_name **out, struct why *why)
{
    enum err err =
        folder->is_listed ? ERR_NONE : records_folder_list(folder, why);

    if (err) {
        return err;
    }
    *out = folder_pick(folder, offset);
    return *out != NULL ? ERR_NONE
                        : why_set(why, ERR_NOT_FOUND, "no segment in \"%s\"",
                                  folder->path);
}

enum err records_folder_find(struct records_folder *folder, int64_t offset,
                             int64_t *base, struct why *why)
{
    const struct records_name *it = NULL;
    enum err err = folder_find(folder, offset, &it, why);

    *base = err ? 0 : it->base;
    return err;
}

enum err records_folder_open(struct records_folder *folder, int64_t offset,
                             struct file **out, int64_t *base, struct why *why)
{
    const struct records_name *it = NULL;
    enum err err = ERR_NONE;

    for (int i = 0; i < FOLDER_TRIES; i++) {
        char path[NAMES_PATH_BYTES];

        err = folder_find(folder, offset, &it, why);
        if (err) {
            break;
        }
        names_path(path, folder->path, it->base,
                   it->is_swap ? NAMES_LOG NAMES_SWAP : NAMES_LOG);
        *base = it->base;
        err = file_open(folder->disk, path, FILE_READ, out, why);
        if (err != ERR_NOT_FOUND) {
            break;
        }
        folder->is_listed = false; /* that file has gone */
    }
    return err;
}

int64_t records_folder_next(const struct records_folder *folder, int64_t offset)
{
    int64_t next = INT64_MAX;

    for (size_t i = 0; i < folder->count; i++) {
        if (folder->names[i].base > offset) {
            next = MIN(next, folder->names[i].base);
        }
    }
    return next;
}
