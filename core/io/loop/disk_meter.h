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

struct disk_reading {
    int64_t now_ms;
    int64_t syncs;
    int64_t sync_us; /* of all of them */
    struct slow_spell spell;
    int64_t longest_call_ms; /* of the calls that have not returned */
    bool is_refusing;        /* an append found no space a moment ago */
    struct disk_queue queue; /* of the disk threads */
};

/* loop: any loop of the process. */
struct disk_reading disk_meter_read(const struct loop *loop);
/* The time that this thread has spent in disk calls. */
int64_t disk_meter_thread_ms(void);

#endif
