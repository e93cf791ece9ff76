/* extent.c - see extent.h. */
#include "storage/offline/extent.h"

#include "base/mem.h"
#include "storage/files/epochs_core.h"
#include "storage/files/names.h"
#include "storage/files/scan.h"
#include "storage/files/small_files.h"
#include "storage/offline/segment_list.h"

enum { EXTENT_FILE_BYTES_MAX = 16 << 20 };

/* From mem_; NULL: it cannot be read. */
static char *extent_load(struct disk *disk, const char *folder,
                         const char *name)
{
    char path[NAMES_PATH_BYTES];
    char *text = NULL;
    size_t bytes;

    names_join(path, folder, name);
    return disk_read_all(disk, path, EXTENT_FILE_BYTES_MAX, &text, &bytes, NULL)
               ? NULL
               : text;
}

static void extent_read_small(struct disk *disk, const char *folder,
                              struct extent *out)
{
    static const char key[] = "topic_id: ";
    char *metadata = extent_load(disk, folder, NAMES_METADATA);
    char *list = extent_load(disk, folder, NAMES_EPOCHS);
    const char *id = metadata == NULL ? NULL : strstr(metadata, key);
    struct epochs epochs = {0};
    struct damage_list damage = {0};

    out->is_damaged = small_files_load_damage(disk, folder, &damage, NULL) ||
                      damage.count > 0;
    damage_fini(&damage);
    if (id != NULL) {
        id += strlen(key);
        if (!uuid_parse(str_sub(id, strcspn(id, "\n")), &out->topic_id)) {
            out->topic_id = (struct uuid){0};
        }
    }
    if (list != NULL && epochs_decode(&epochs, str_of(list)) == ERR_NONE) {
        out->last_epoch = epochs_last(&epochs);
    }
    epochs_fini(&epochs);
    mem_free(metadata);
    mem_free(list);
}

/* Follows the good batches from the flushed point, or from the beginning of a
 * segment that does not hold the point. */
static enum err extent_scan(struct file *file,
                            const struct small_files_point *point,
                            struct extent *out, struct why *why)
{
    struct scan_batch batch;
    struct scan scan;
    uint64_t from = 0;
    uint64_t bytes;
    enum err err = file_size(file, &bytes, why);

    if (err) {
        return err;
    }
    if (point->offset >= 0 && point->base == out->end &&
        point->position <= bytes) {
        from = point->position;
        out->end = point->offset;
    }
    scan_init(&scan, file, from, bytes);
    while (!(err = scan_next_in(&scan, out->end, INT64_MAX, &batch, why))) {
        out->end = batch_last_offset(&batch.header) + 1;
    }
    scan_fini(&scan);
    out->is_damaged |= out->end < point->offset;
    return err == ERR_DISK ? err : ERR_NONE;
}

enum err extent_read(struct disk *disk, const char *folder, struct extent *out,
                     struct why *why)
{
    struct segment_list segments = {
        .disk = disk, .folder = folder, .skips_swaps = true};
    struct small_files_point point;
    char path[NAMES_PATH_BYTES];
    struct file *file = NULL;
    enum err err = segment_list_read(&segments, why);

    *out = (struct extent){
        .start = segments.count == 0 ? -1 : segments.items[0].base,
        .end = segment_list_last(&segments),
        .last_epoch = -1};
    segment_list_fini(&segments);
    if (err || out->end < 0) {
        return err;
    }
    extent_read_small(disk, folder, out);
    names_path(path, folder, out->end, NAMES_LOG);
    err = small_files_load_point(disk, folder, &point, why);
    err = err ? err : file_open(disk, path, FILE_READ, &file, why);
    err = err ? err : extent_scan(file, &point, out, why);
    file_close(file);
    return err;
}
