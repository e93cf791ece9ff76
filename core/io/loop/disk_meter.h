/* disk_meter.h - measures the calls of this process to the machine's disk.
 *
 * It has no timer, and only a sync takes a lock. Any thread. */
#ifndef RUN_DISK_METER_H
#define RUN_DISK_METER_H

#include "io/loop/disk_limit_core.h"

struct loop;

enum disk_call {
    DISK_CALL_PLAIN,
    /* It waits for the device, so it counts as a part of the next sync. */
    DISK_CALL_DIRECT_WRITE,
    DISK_CALL_SYNC,
};

/* Measures a system call, and repeats it after a signal. Keeps errno. */
#define DISK_METER(KIND, CALL)                                                 \
    (disk_meter_begin(KIND), disk_meter_end(TEMP_FAILURE_RETRY(CALL)))
void disk_meter_begin(enum disk_call kind);
long disk_meter_end(long result);

/* An append was refused for lack of space, or there is space again. */
void disk_meter_set_refusing(bool is_refusing);

/* While it is set, the calls of this thread do not count as slow_calls. */
void disk_meter_set_probing(bool is_probing);

struct disk_reading {
    int64_t now_ms;
    int64_t syncs;
    int64_t sync_us;         /* of all of them */
    uint64_t weighted_syncs; /* the sum of their us times their ms; it wraps */
    uint64_t slow_calls;     /* of any kind, from DISK_LIMIT_SLOW_MS on */
    struct slow_spell spell;
    int64_t longest_call_ms; /* of the calls that have not returned */
    bool is_refusing;        /* an append found no space a moment ago */
    struct disk_queue queue; /* of the disk threads */
};

/* loop: any loop of the process. */
struct disk_reading disk_meter_read(const struct loop *loop);
/* The length of the sync that a write met between two readings, on average. A
 * long sync counts more, because more writes meet it. 0: none has ended. */
int64_t disk_meter_wait_ms(const struct disk_reading *before,
                           const struct disk_reading *after);
/* The time that this thread has spent in disk calls. */
int64_t disk_meter_thread_ms(void);

#endif
