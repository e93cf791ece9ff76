/* disk_watch.c - see disk_watch.h. */
#include "io/loop/disk_watch.h"

#include "base/trace.h"
#include "io/loop/disk_meter.h"
#include "io/loop/loop_private.h"

enum {
    DISK_WATCH_EVERY_MS = 1000,
    DISK_WATCH_QUIET_MS = 3000, /* a shorter break is not the end */
};

static atomic_bool disk_watch_has_begun;
/* These belong to the loop that has set that flag. */
static struct env_timer disk_watch_timer;
static int64_t disk_watch_seen_ms;

static bool disk_watch_is_limit(const struct disk_reading *disk)
{
    return disk_limit_is_slow(&disk->spell, disk->now_ms) ||
           disk_limit_is_saturated(disk->queue);
}

static void disk_watch_check_end(struct env_timer *timer)
{
    struct loop *loop = loop_current();
    struct disk_reading disk = disk_meter_read(loop);

    if (disk_watch_is_limit(&disk) ||
        disk.longest_call_ms >= DISK_WATCH_EVERY_MS) {
        disk_watch_seen_ms = disk.now_ms;
    }
    if (disk.now_ms - disk_watch_seen_ms < DISK_WATCH_QUIET_MS) {
        env_timer_set(loop_env(loop), timer, DISK_WATCH_EVERY_MS);
        return;
    }
    trace(TRACE_INFO, "this broker's disk is no longer the limit: it is "
                      "quicker, or has less to do");
    disk_watch_has_begun = false;
}

void disk_watch_check(struct loop *loop)
{
    struct disk_reading disk = disk_meter_read(loop);
    bool is_slow = disk_limit_is_slow(&disk.spell, disk.now_ms);

    if (!disk_watch_is_limit(&disk) ||
        atomic_exchange(&disk_watch_has_begun, true)) {
        return;
    }
    trace(TRACE_WARN,
          "this broker's disk is %s about %lld ms; `tidemark cluster status` "
          "has the remedy",
          is_slow ? "slow: a sync takes" : "saturated: a new job would wait",
          (long long)(is_slow ? disk.spell.average_ms
                              : disk_limit_wait_ms(disk.queue)));
    disk_watch_seen_ms = disk.now_ms;
    disk_watch_timer.fire = disk_watch_check_end;
    env_timer_set(loop_env(loop), &disk_watch_timer, DISK_WATCH_EVERY_MS);
}
