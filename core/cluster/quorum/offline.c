/* offline.c - see offline.h. */
#include "cluster/quorum/offline.h"

#include "base/mem.h"
#include "base/must.h"
#include "storage/files/names.h"
#include "storage/files/scan.h"
#include "storage/offline/segment_list.h"
#include "cluster/quorum/quorum_private.h"
#include "cluster/quorum/stable.h"

static enum err offline_load_term(struct disk *disk, const char *folder,
                                  struct stable_term *term, struct why *why)
{
    struct stable_slots slots = {0};
    enum err err = stable_load_term(disk, folder, &slots, term, why);

    stable_close_term(&slots);
    return err;
}

uint64_t offline_read_id(struct disk *disk, const char *folder)
{
    struct stable_term term;

    return offline_load_term(disk, folder, &term, NULL) ? 0 : term.id;
}

/* A cut that a crash interrupted can leave entries of an older term. */
static enum err offline_take_entry(struct offline_reader *reader,
                                   uint64_t index, const struct entry *entry,
                                   struct why *why)
{
    enum err err = ERR_NONE;

    if (index != reader->last + 1 || entry->term < reader->term) {
        return ERR_NONE;
    }
    if (entry->type == ENTRY_COMMAND) {
        err =
            reader->apply(reader->arg, index, entry->term, entry->payload, why);
    }
    if (!err) {
        reader->last = index;
        reader->term = entry->term;
    }
    return err;
}

static enum err offline_take_batch(struct offline_reader *reader,
                                   struct scan *scan,
                                   const struct scan_batch *batch,
                                   struct why *why)
{
    struct arena arena = {0};
    size_t bytes = (size_t)batch->header.bytes;
    void *block = arena_raw(&arena, bytes);
    struct entry_run run = {0};
    enum err err = scan_load(scan, batch, block, why);

    if (!err && entry_batch_parse(str_sub(block, bytes), &arena, &run, &bytes,
                                  NULL) != ERR_NONE) {
        run.count = 0;
    }
    for (uint32_t i = 0; !err && i < run.count; i++) {
        err = offline_take_entry(reader, run.first + i, &run.entries[i], why);
    }
    arena_reset(&arena);
    return err;
}

/* Steps over damage, which may lie among the entries that the machine has.
 * *end: raised to the index behind the last good entry. */
static enum err offline_read_segment(struct file *file,
                                     struct offline_reader *reader,
                                     int64_t *end, struct why *why)
{
    struct scan_batch batch;
    struct scan scan;
    uint64_t bytes = 0;
    enum err err = file_size(file, &bytes, why);

    scan_init(&scan, file, 0, bytes);
    while (!err) {
        err = scan_next(&scan, &batch, why);
        if (!err) {
            *end = MAX(*end, batch_last_offset(&batch.header) + 1);
            err = offline_take_batch(reader, &scan, &batch, why);
        } else if (err == ERR_CORRUPT || err == ERR_TORN) {
            err = scan_resync(&scan, 0, INT64_MAX, why);
        }
    }
    scan_fini(&scan);
    return err == ERR_NOT_FOUND ? ERR_NONE : err;
}

static enum err offline_read_log(struct disk *disk, const char *folder,
                                 struct offline_reader *reader, int64_t *end,
                                 struct why *why)
{
    struct segment_list segments = {
        .disk = disk, .folder = folder, .skips_swaps = true};
    enum err err = segment_list_read(&segments, why);

    for (size_t i = 0; !err && i < segments.count; i++) {
        char path[NAMES_PATH_BYTES];
        struct file *file = NULL;

        names_path(path, folder, segments.items[i].base, NAMES_LOG);
        err = file_open(disk, path, FILE_READ, &file, why);
        err = err ? err : offline_read_segment(file, reader, end, why);
        file_close(file);
    }
    segment_list_fini(&segments);
    return err;
}

enum err offline_read(struct disk *disk, const char *folder,
                      struct offline_reader *reader, struct why *why)
{
    struct arena arena = {0};
    const char *log = arena_printf(&arena, "%s/log", folder).ptr;
    struct stable_checkpoint checkpoint;
    struct stable_term term = {0};
    int64_t end = 0;
    enum err err;

    reader->last = reader->after;
    if (!stable_load_checkpoint(disk, folder, &arena, &checkpoint, NULL)) {
        end = (int64_t)checkpoint.index + 1;
        if (checkpoint.command_index <= reader->after) {
            reader->last = MAX(reader->after, checkpoint.index);
        }
    }
    err = offline_read_log(disk, log, reader, &end, why);
    if (!err && offline_load_term(disk, folder, &term, NULL) == ERR_NONE) {
        end = MAX(end, (int64_t)term.mark_index + 1);
    }
    if (!err && (int64_t)reader->last + 1 < end) {
        err = why_set(why, ERR_DAMAGED,
                      "entry %llu of \"%s\" is missing or damaged",
                      (unsigned long long)reader->last + 1, log);
    }
    arena_reset(&arena);
    return err;
}

/* The folder looks as after a crash in the install of an image, so the next
 * start creates the log (storage_install.c). */
enum err offline_create(struct disk *disk, const char *folder, uint64_t id,
                        uint64_t index, int32_t term, struct why *why)
{
    struct voters voters = {.count = 1,
                            .servers = {{id, QUORUM_NO_ADDRESS, VOTERS_VOTER}}};
    struct stable_checkpoint c = {.index = index,
                                  .term = term,
                                  .command_index = index,
                                  .voters_index = index};
    struct stable_slots slots = {0};
    struct arena arena = {0};
    enum err err = disk_make_folder(disk, folder, why);
    struct str label;

    must(members_encode(&voters, &arena, &c.voters));
    label = stable_encode_checkpoint(&c, &arena);
    if (!err) {
        err = stable_keep_term(disk, folder, &slots,
                               &(struct stable_term){.id = id, .term = term},
                               why);
    }
    if (!err) {
        err = disk_replace(disk, arena_printf(&arena, "%s/install", folder).ptr,
                           label.ptr, label.len, why);
    }
    stable_close_term(&slots);
    arena_reset(&arena);
    return err;
}
