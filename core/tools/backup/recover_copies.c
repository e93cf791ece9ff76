/* recover_copies.c - lists the folders of partitions, and where each one ends.
 */
#include "tools/backup/recover_private.h"

#include "base/mem.h"
#include "cluster/controller/disk_record_core.h"
#include "cluster/controller/replay_core.h"
#include "storage/offline/extent.h"
#include "storage/files/small_files.h"
#include "storage/offline/redo.h"

#include <stdlib.h>

enum { LISTING_RECORD_BYTES_MAX = 4096 };

struct listing {
    struct recovery *recovery;
    const char *folder;
    struct redo *redo; /* recover_commit() replays the write-ahead log */
    struct recover_copy *copies;
    size_t count;
    size_t capacity;
    bool is_older; /* all of log/ */
    enum err err;
    struct why *why;
};

/* Whether the name is TOPIC-PARTITION. */
static bool listing_parse(const char *name, struct recover_copy *copy)
{
    const char *dash = strrchr(name, '-');
    int64_t partition;

    if (dash == NULL || !str_to_i64(str_of(dash + 1), &partition) ||
        partition < 0 || partition > INT32_MAX) {
        return false;
    }
    copy->topic = str_sub(name, (size_t)(dash - name));
    copy->partition = (int32_t)partition;
    return topic_name_check(copy->topic, NULL) == ERR_NONE;
}

/* The broker accepts a folder whose topic id has a flipped bit. */
static struct uuid listing_mend_id(const struct listing *listing,
                                   struct str name, struct uuid id)
{
    const struct topic *topic =
        topics_find(&listing->recovery->state.topics, name);

    return topic != NULL && small_files_is_flipped_id(id, topic->id) ? topic->id
                                                                     : id;
}

static void listing_count(void *arg, const char *name, bool is_folder)
{
    (void)name;
    ((struct listing *)arg)->capacity += is_folder;
}

static void listing_add(void *arg, const char *name, bool is_folder)
{
    struct listing *listing = arg;
    struct recover_copy copy = {0};
    struct extent extent;
    char *path;

    if (listing->err || !is_folder || listing->count == listing->capacity ||
        !listing_parse(name, &copy)) {
        return;
    }
    path = mem_printf("%s/%s", listing->folder, name);
    listing->err = extent_read(disk_real(), path, &extent, listing->why);
    if (!listing->err && extent.end >= 0) {
        copy.topic = arena_str(&listing->recovery->arena, copy.topic);
        copy.topic_id = listing_mend_id(listing, copy.topic, extent.topic_id);
        copy.end = MAX(extent.end, redo_end_of(listing->redo, str_of(name)));
        copy.last_epoch = extent.last_epoch;
        if (small_files_load_start(disk_real(), path, &copy.start, NULL)) {
            copy.start = -1;
        }
        copy.start = MAX(copy.start, extent.start);
        copy.is_damaged = extent.is_damaged;
        copy.is_older = listing->is_older ||
                        extent.end < redo_start_of(listing->redo, str_of(name));
        listing->err = recover_find_ahead(
            listing->recovery, path,
            copy.end > extent.end ? listing->redo : NULL, &copy, listing->why);
        listing->copies[listing->count++] = copy;
    }
    mem_free(path);
}

/* Whether log/ is from before the broker's last run in a cluster. */
static bool listing_misses_run(struct recovery *recovery)
{
    const struct broker *self =
        recovery->peers_count == 0 || recovery->state.brokers == NULL
            ? NULL
            : brokers_find(recovery->state.brokers, recovery->node_id);
    struct disk_record record;
    char *bytes = NULL;
    size_t count = 0;
    bool misses =
        self != NULL &&
        !disk_read_all(disk_real(), recover_path(recovery, "log/.disk"),
                       LISTING_RECORD_BYTES_MAX, &bytes, &count, NULL) &&
        disk_record_decode(str_sub(bytes, count), &record) &&
        record.epoch < self->epoch &&
        !disk_record_has_run(&record, self->incarnation);

    mem_free(bytes);
    return misses;
}

/* No other replica survives a recovery. A short segment takes its appends, and
 * the report names its folder as older. */
static enum err listing_check_gaps(const struct listing *listing)
{
    const struct recovery *recovery = listing->recovery;
    const struct gaps *gaps = redo_gaps(listing->redo);
    enum err err = ERR_NONE;

    for (size_t i = 0; i < gaps->count; i++) {
        const struct gap *gap = &gaps->items[i];

        if (gap->kind != GAP_SHORT &&
            (recovery->source == RECOVER_FROM_FOLDERS ||
             replay_judge(&recovery->state, recovery->node_id, gap) !=
                 REPLAY_OBSOLETE)) {
            gap_trace(gap);
            err = why_set(listing->why, ERR_DAMAGED,
                          "nothing was changed: the write-ahead log has "
                          "acknowledged records for the unavailable folders "
                          "above. Follow the remedy for each folder, and run "
                          "this command again");
        }
    }
    return err;
}

enum err recover_list_copies(struct recovery *recovery,
                             struct recover_input *input, struct why *why)
{
    struct listing listing = {.recovery = recovery,
                              .folder = recover_path(recovery, "log"),
                              .is_older = listing_misses_run(recovery),
                              .why = why};
    struct disk *disk = disk_real();
    enum err err =
        disk_list(disk, listing.folder, listing_count, &listing, why);

    if (err) {
        return err == ERR_NOT_FOUND ? ERR_NONE : err;
    }
    listing.copies = arena_array(&recovery->arena, listing.capacity,
                                 sizeof(*listing.copies));
    err = redo_preview(disk, listing.folder, &listing.redo, why);
    err = err ? err : listing_check_gaps(&listing);
    err =
        err ? err : disk_list(disk, listing.folder, listing_add, &listing, why);
    redo_free(listing.redo);
    qsort(listing.copies, listing.count, sizeof(*listing.copies),
          recover_core_compare);
    input->copies = listing.copies;
    input->copies_count = listing.count;
    return err ? err : listing.err;
}
