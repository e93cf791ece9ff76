/* stall_core.c - see stall_core.h. */
#include "io/loop/stall_core.h"

enum stall_cause stall_core_judge(int64_t lasted_ms, struct stall_times spent,
                                  bool was_stopped)
{
    int64_t asleep_ms = lasted_ms - spent.running_ms - spent.runnable_ms;

    if (was_stopped) {
        return STALL_BY_SIGNAL;
    }
    if (asleep_ms >= MAX(spent.running_ms, spent.runnable_ms)) {
        return 2 * spent.disk_ms >= asleep_ms ? STALL_BY_DISK : STALL_BY_OTHER;
    }
    return spent.runnable_ms > spent.running_ms ? STALL_BY_STARVATION
                                                : STALL_BY_WORK;
}

const struct stall_words *stall_core_words(enum stall_cause cause)
{
    static const struct stall_words words[] = {
        [STALL_BY_SIGNAL] = {"paused", "its process was paused by a signal",
                             "find out what sent SIGSTOP or Ctrl-Z"},
        [STALL_BY_STARVATION] = {"starved", "it waited for a processor",
                                 "give the broker its own cores, or raise its "
                                 "CPU limit"},
        [STALL_BY_DISK] = {"blocked", "it was blocked in calls to its disk",
                           "check whether a snapshot froze the file system, or "
                           "whether the volume is at its limit"},
        [STALL_BY_WORK] = {"busy", "it had too much work at once",
                           "spread the load over more loops (limits.loops) or "
                           "more brokers"},
        [STALL_BY_OTHER] = {"suspended", "the system did not run it",
                            "check whether its container or machine was paused "
                            "or swaps, and whether its log output blocks"},
    };

    return &words[cause];
}
