/* log_space.c - see log_space.h. */
#include "storage/log/log_space.h"

#include "io/loop/volume.h"
#include "storage/log/log_private.h"
#include "storage/log/log_tier.h"

/* A deletion takes several turns, and may wait for other replicas. */
enum { LOG_SPACE_HURRY_MS = 60000 };

/* With less room for copies, the largest batch may have to wait. */
enum { LOG_SPACE_SHORT_BYTES = 128 << 20 };

enum { LOG_SPACE_SMALL_BYTES = 1 << 20 };

struct log_space log_space_after(struct log *log, int64_t offset)
{
    const struct view_list *list = view_list(&log->view);
    struct log_space space = {.end = atomic_load(&log->view.end)};

    offset = MAX(offset, atomic_load(&log->view.start));
    for (uint32_t i = 0; list != NULL && i < list->count; i++) {
        int64_t bytes = (int64_t)segment_bytes(list->segments[i]);
        int64_t end =
            i + 1 < list->count ? list->segments[i + 1]->base : space.end;

        space.bytes += bytes;
        if (end <= offset) {
            space.freed_bytes += bytes;
        } else if (list->segments[i]->base < offset) {
            space.held_bytes = bytes;
            space.held_end = end;
        }
    }
    return space;
}

int64_t log_space_of_volume(const struct log *log)
{
    return volume_copy_room(log->env->disk, log->folder);
}

int64_t log_space_for_copies(const struct log *log)
{
    return log->config.reserve_bytes == 0 ? INT64_MAX
                                          : log_space_of_volume(log);
}

/* Small logs make room last. They free little, and on a volume that stays short
 * they would use up the cluster's objects. */
bool log_space_is_short(struct log *log, bool is_mirrored)
{
    int64_t divisor =
        log_space_after(log, 0).bytes < LOG_SPACE_SMALL_BYTES ? 2 : 1;

    if (log->config.reserve_bytes == 0) {
        return false;
    }
    return disk_free_bytes(log->env->disk, log->folder) <
               log_short_bytes(log) / (uint64_t)divisor ||
           (is_mirrored &&
            log_space_of_volume(log) < log->config.reserve_bytes / divisor);
}

void log_space_hurry(struct log *log)
{
    log->hurries_until_ms = env_now_ms(log->env) + LOG_SPACE_HURRY_MS;
}

/* Later records go to a new segment, so that they keep no old ones on disk. */
static void log_space_end_segment(struct log *log)
{
    log->must_roll |= log_active(log)->base < log->end_offset;
}

void log_space_note_trim(struct log *log, int64_t offset)
{
    if (offset <= atomic_load(&log->view.start)) {
        return;
    }
    log->is_trimmed = true;
    if (offset > log->expired_end) { /* otherwise retention has asked for it */
        log_space_hurry(log);
    }
    if (offset > log_active(log)->base) {
        log_space_end_segment(log);
    }
}

static bool log_space_is_lower(int64_t before, int64_t after)
{
    return after >= 0 && (before < 0 || after < before);
}

bool log_space_note_config(struct log *log, const struct log_config *config)
{
    const struct log_config *old = &log->config;
    bool is_lower =
        log_space_is_lower(old->retention_ms, config->retention_ms) ||
        log_space_is_lower(old->retention_bytes, config->retention_bytes);

    if (!config->retain || (old->retain && !is_lower)) {
        return log_tiered_end(log) >= 0;
    }
    log_space_hurry(log);
    if (is_lower) {
        log_space_end_segment(log);
    }
    return true;
}

bool log_space_is_wanted(const struct log *log)
{
    return env_now_ms(log->env) < log->hurries_until_ms;
}

int64_t log_space_delay_ms(const struct log *log)
{
    return log_space_is_wanted(log) ||
                   log_space_for_copies(log) < LOG_SPACE_SHORT_BYTES
               ? 0
               : log->config.file_delete_delay_ms;
}
