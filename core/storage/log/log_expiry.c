/* log_expiry.c - see log_expiry.h. */
#include "storage/log/log_expiry.h"

#include "storage/log/log_private.h"
#include "storage/log/log_tier.h"

enum { EXPIRY_BATCHES_MAX = 100000 }; /* in the search for a marker */

struct expiry_sum {
    int64_t offset;
    int64_t bytes;
};

static void log_expiry_add(void *arg, const struct log_object *object)
{
    struct expiry_sum *sum = arg;

    if (object->first_offset > sum->offset) {
        sum->bytes += object->bytes;
    }
}

int64_t log_expiry_later_bytes(struct log *log, int64_t offset)
{
    const struct view_list *list = view_list(&log->view);
    struct expiry_sum sum = {.offset = offset};
    int64_t tiered_end = log_history_start(log) < 0 ? -1 : log_tiered_end(log);
    uint32_t own = list == NULL ? 0 : view_list_floor(list, offset);

    log_each_object(log, 0, tiered_end, log_expiry_add, &sum);
    for (uint32_t i = 0; list != NULL && i < list->count; i++) {
        bool is_stored =
            i + 1 < list->count && list->segments[i + 1]->base <= tiered_end;

        if (!is_stored && (i > own || offset < tiered_end)) {
            sum.bytes +=
                (int64_t)log_untiered_bytes(log, list->segments[i], tiered_end);
        }
    }
    return sum.bytes;
}

/* The time of the segment's first marker from this offset on; -1: none. */
static int64_t log_expiry_find_marker(struct log *log, struct segment *segment,
                                      int64_t offset, int32_t *batches_left)
{
    uint64_t bytes = segment_bytes(segment);
    struct lazy_handle *handle = NULL;
    struct index_entry entry = {0};
    struct scan_batch batch;
    struct scan scan;
    int64_t ms = -1;

    if ((offset > segment->base &&
         segment_floor(segment, offset, bytes, &entry)) ||
        segment_take(segment, &handle, NULL)) {
        return -1;
    }
    log_scan_init(log, &scan, handle, (uint64_t)entry.value, bytes);
    scan.headers_only = true;
    scan.skims = true;
    while (ms < 0 && *batches_left > 0 && !scan_next(&scan, &batch, NULL)) {
        (*batches_left)--;
        if (batch.header.base_offset >= offset &&
            (batch.header.attributes & BATCH_CONTROL) != 0) {
            ms = batch.header.max_timestamp;
        }
    }
    scan_fini(&scan);
    lazy_handle_unref(handle);
    return ms;
}

/* A restore or a copy gives files a new time. The next marker still shows that
 * their records were kept for the whole retention. */
static bool log_expiry_was_kept(struct log *log, const struct view_list *list,
                                const struct log_old_search *search)
{
    int32_t batches_left = EXPIRY_BATCHES_MAX;
    int64_t last = search->end - 1;
    int64_t ms = -1;

    for (uint32_t i = view_list_floor(list, last);
         ms < 0 && batches_left > 0 && i < list->count; i++) {
        ms =
            log_expiry_find_marker(log, list->segments[i], last, &batches_left);
    }
    return ms >= 0 && search->wall_ms - ms >= search->retention_ms;
}

void log_expiry_find_old(struct log *log, struct log_old_search *search)
{
    struct view_list *list = view_take(&log->view);

    for (uint32_t i = 0; list != NULL && i < list->count &&
                         list->segments[i]->base < search->until;
         i++) {
        struct segment *segment = list->segments[i];
        int64_t newest_ms = atomic_load(&segment->max_timestamp);
        char path[NAMES_PATH_BYTES];
        int64_t written_ms;

        names_path(path, log->folder, segment->base, NAMES_LOG);
        if (newest_ms >= 0 &&
            !disk_modified_ms(log->env->disk, path, &written_ms, NULL) &&
            written_ms - newest_ms > search->retention_ms &&
            search->wall_ms - written_ms < search->retention_ms) {
            search->first = search->end > 0 ? search->first : segment->base;
            search->end = i + 1 < list->count
                              ? MIN(list->segments[i + 1]->base, search->until)
                              : search->until;
        }
    }
    if (list != NULL && search->end > 0 &&
        log_expiry_was_kept(log, list, search)) {
        search->first = search->end = 0;
    }
    view_list_unref(list);
}

int64_t log_expiry_excess_end(const struct log *log)
{
    return log->expiry.excess_end;
}

void log_expiry_limit(struct log *log, int64_t offset, bool is_held)
{
    log->expiry.is_held = is_held;
    log->expiry.is_limited = true;
    log->expiry.limit = offset;
    log->expiry.wanted = 0;
}

int64_t log_expiry_wanted(const struct log *log)
{
    return log->expiry.wanted;
}
