/* stall_core.h - finds out why a loop has served nobody for a while. Pure. */
#ifndef RUN_STALL_CORE_H
#define RUN_STALL_CORE_H

#include "base/base.h"

enum stall_cause {
    STALL_BY_SIGNAL,
    STALL_BY_STARVATION,
    STALL_BY_DISK,
    STALL_BY_WORK,
    STALL_BY_OTHER,
};

struct stall {
    int64_t lasted_ms; /* 0: there was no stall */
    int64_t ended_ms;  /* monotonic */
    enum stall_cause cause;
};

/* How a thread has spent its time. The time in disk calls overlaps the rest. */
struct stall_times {
    int64_t running_ms;
    int64_t runnable_ms; /* it waited for a processor */
    int64_t disk_ms;
};

struct stall_words {
    const char *name;   /* "paused" */
    const char *reason; /* follows "because" */
    const char *remedy;
};

/* was_stopped: the process got SIGCONT meanwhile. */
enum stall_cause stall_core_judge(int64_t lasted_ms, struct stall_times spent,
                                  bool was_stopped);
const struct stall_words *stall_core_words(enum stall_cause cause);

#endif
