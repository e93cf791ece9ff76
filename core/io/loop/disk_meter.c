/* disk_meter.c - see disk_meter.h. */
#include "io/loop/disk_meter.h"

#include "base/must.h"
#include "io/loop/loop_private.h"

enum {
    METER_THREADS_MAX = 512,  /* more than a broker has */
    METER_REFUSING_MS = 5000, /* clients retry sooner */
    METER_CACHE_LINE_BYTES = 64,
};

/* Shows a thread's call to other threads. */
struct meter_slot {
    _Alignas(METER_CACHE_LINE_BYTES) _Atomic int64_t began_ms; /* 0: no call */
};

static struct meter_slot meter_slots[METER_THREADS_MAX];
static atomic_uint meter_threads;
static _Atomic int64_t meter_refusing_until_ms;
static _Atomic uint64_t meter_slow_calls;
static pthread_mutex_t meter_lock = PTHREAD_MUTEX_INITIALIZER;
static struct disk_reading meter_syncs; /* under the lock */

static _Thread_local struct {
    struct meter_slot *slot;
    enum disk_call kind;
    int64_t began_ms;
    int64_t began_us; /* not for a plain call */
    int64_t sync_us;  /* of the next sync, so far */
    int64_t total_ms;
    bool is_probing;
} meter_own;

void disk_meter_begin(enum disk_call kind)
{
    if (meter_own.slot == NULL) {
        meter_own.slot = &meter_slots[meter_threads++ % METER_THREADS_MAX];
    }
    meter_own.kind = kind;
    meter_own.began_ms = loop_coarse_ms();
    meter_own.began_us = kind == DISK_CALL_PLAIN ? 0 : clock_now_us();
    atomic_store_explicit(&meter_own.slot->began_ms, meter_own.began_ms,
                          memory_order_relaxed);
}

long disk_meter_end(long result)
{
    int64_t now_ms = loop_coarse_ms();

    atomic_store_explicit(&meter_own.slot->began_ms, 0, memory_order_relaxed);
    meter_own.total_ms += now_ms - meter_own.began_ms;
    if (now_ms - meter_own.began_ms >= DISK_LIMIT_SLOW_MS &&
        !meter_own.is_probing) {
        meter_slow_calls++;
    }
    if (meter_own.kind != DISK_CALL_PLAIN) {
        meter_own.sync_us += clock_now_us() - meter_own.began_us;
    }
    if (meter_own.kind == DISK_CALL_SYNC && result == 0) {
        must(pthread_mutex_lock(&meter_lock) == 0);
        meter_syncs.syncs++;
        meter_syncs.sync_us += meter_own.sync_us;
        meter_syncs.weighted_syncs +=
            (uint64_t)meter_own.sync_us * (uint64_t)(meter_own.sync_us / 1000);
        disk_limit_note_sync(&meter_syncs.spell, meter_own.sync_us / 1000,
                             now_ms);
        must(pthread_mutex_unlock(&meter_lock) == 0);
        meter_own.sync_us = 0;
    }
    return result;
}

void disk_meter_set_refusing(bool is_refusing)
{
    meter_refusing_until_ms =
        is_refusing ? loop_coarse_ms() + METER_REFUSING_MS : 0;
}

void disk_meter_set_probing(bool is_probing)
{
    meter_own.is_probing = is_probing;
}

struct disk_reading disk_meter_read(const struct loop *loop)
{
    unsigned threads = meter_threads;
    struct disk_reading reading;

    must(pthread_mutex_lock(&meter_lock) == 0);
    reading = meter_syncs;
    must(pthread_mutex_unlock(&meter_lock) == 0);
    reading.now_ms = loop_coarse_ms();
    reading.slow_calls = meter_slow_calls;
    reading.is_refusing = reading.now_ms < meter_refusing_until_ms;
    reading.queue = work_pool_queue(loop->loops->pool);
    for (unsigned i = 0; i < MIN(threads, (unsigned)METER_THREADS_MAX); i++) {
        int64_t began_ms = meter_slots[i].began_ms;

        if (began_ms != 0) {
            reading.longest_call_ms =
                MAX(reading.longest_call_ms, reading.now_ms - began_ms);
        }
    }
    return reading;
}

int64_t disk_meter_wait_ms(const struct disk_reading *before,
                           const struct disk_reading *after)
{
    return (int64_t)((after->weighted_syncs - before->weighted_syncs) /
                     (uint64_t)MAX(after->sync_us - before->sync_us, 1));
}

int64_t disk_meter_thread_ms(void)
{
    return meter_own.total_ms;
}
