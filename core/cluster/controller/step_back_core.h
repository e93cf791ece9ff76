/* step_back_core.h - decides whether this broker steps back from its disk's
 * faults, and when it returns.
 *
 * A broker judges itself, from the last 20 seconds of its disk and from the
 * reports of the other live brokers. It steps back only if a majority of the
 * live brokers does better, or the other broker of two. An idle disk shows no
 * speed, so all brokers *probe* theirs while one of them asks for it.
 *
 * No promise about records depends on a verdict: metadata/model/election_core.h
 * keeps the replicas that a partition needs. Pure. Zero is a valid state. */
#ifndef CLUSTER_STEP_BACK_CORE_H
#define CLUSTER_STEP_BACK_CORE_H

#include "metadata/model/brokers_core.h"

enum { STEP_BACK_SECONDS = 20 };

/* What the disk did in one second. */
struct step_back_second {
    int64_t wait_ms;    /* see disk_meter_wait_ms(); 0: no sync */
    bool was_probed;    /* a probe has ended or hangs */
    bool had_slow_call; /* other than a probe's */
    bool had_error;
    bool is_full;
};

/* What a broker tells the others. Zero: nothing is known. */
struct step_back_report {
    enum broker_fault fault; /* for which it steps back */
    bool is_sound;           /* its disk has room, and gives no errors */
    bool asks_for_probes;
    bool knows_wait; /* it has made enough probes */
    int64_t wait_ms; /* the second longest of the last 20 seconds */
};

struct step_back_core {
    struct step_back_report report;

    struct step_back_second seconds[STEP_BACK_SECONDS]; /* private from here */
    int64_t now_s;
    int64_t faulty_s;    /* when it last had the fault */
    int64_t probation_s; /* from then to its return; 0: no fault yet */
};

/* Call it once a second, and then send core->report.
 * others: a report for each other live broker. */
void step_back_core_tick(struct step_back_core *core,
                         struct step_back_second second,
                         const struct step_back_report *others, int32_t count);

#endif
