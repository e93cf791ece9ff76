/* log_expiry.c - see log_expiry.h. */
#include "storage/log/log_expiry.h"

#include "storage/log/log_private.h"

struct log_expiry log_expiry_of(struct log *log, int64_t offset,
                                int64_t wall_ms)
{
    const struct view_list *list = view_list(&log->view);
    struct log_expiry expiry = {.newest_ms = list == NULL ? wall_ms : 0};
    uint32_t own = list == NULL ? 0 : view_list_floor(list, offset);

    for (uint32_t i = 0; list != NULL && i < list->count; i++) {
        struct segment *segment = list->segments[i];

        if (i > own) {
            expiry.later_bytes += (int64_t)segment_bytes(segment);
        } else {
            /* Only one segment without timestamps costs a system call. */
            int64_t ms = i == own ? log_segment_time(log, segment, wall_ms)
                                  : atomic_load(&segment->max_timestamp);

            expiry.newest_ms = MAX(expiry.newest_ms, ms);
        }
    }
    return expiry;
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
    view_list_unref(list);
}

void log_expiry_limit(struct log *log, int64_t offset)
{
    log->expiry.is_limited = true;
    log->expiry.limit = offset;
    log->expiry.wanted = 0;
}

int64_t log_expiry_wanted(const struct log *log)
{
    return log->expiry.wanted;
}
