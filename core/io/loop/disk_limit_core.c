/* disk_limit_core.c - see disk_limit_core.h. */
#include "io/loop/disk_limit_core.h"

enum { DISK_LIMIT_AVERAGED_SYNCS = 8 };

static bool disk_limit_has_ended(const struct slow_spell *spell, int64_t at_ms)
{
    return spell->lead == 0 || at_ms - spell->last_ms >= DISK_LIMIT_LASTING_MS;
}

void disk_limit_note_sync(struct slow_spell *spell, int64_t took_ms,
                          int64_t now_ms)
{
    if (took_ms < DISK_LIMIT_SLOW_MS) {
        spell->lead = MAX(spell->lead - 1, 0);
        return;
    }
    if (disk_limit_has_ended(spell, now_ms - took_ms)) {
        *spell = (struct slow_spell){.first_ms = now_ms};
    }
    spell->last_ms = now_ms;
    spell->count++;
    spell->average_ms += (took_ms - spell->average_ms) /
                         MIN(spell->count, (int64_t)DISK_LIMIT_AVERAGED_SYNCS);
    spell->lead = MIN(spell->lead + 1, DISK_LIMIT_LEAD_MAX);
}

bool disk_limit_is_slow(const struct slow_spell *spell, int64_t now_ms)
{
    return !disk_limit_has_ended(spell, now_ms) &&
           spell->lead >= DISK_LIMIT_SYNCS_MIN &&
           spell->last_ms - spell->first_ms >= DISK_LIMIT_LASTING_MS;
}

int64_t disk_limit_wait_ms(struct disk_queue queue)
{
    return queue.waiting * queue.lasted_ms / MAX(queue.taken, (int64_t)1);
}

bool disk_limit_is_saturated(struct disk_queue queue)
{
    /* A queue that does not move is behind a pause or a hanging call. */
    return queue.lasted_ms >= DISK_LIMIT_LASTING_MS &&
           MIN(queue.waiting, queue.taken) >= DISK_LIMIT_JOBS_MIN &&
           disk_limit_wait_ms(queue) >= DISK_LIMIT_SLOW_MS;
}
