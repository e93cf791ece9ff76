/* step_back_core.c - see step_back_core.h. A fault ends only after a
 * probation, which grows with each relapse, so a disk does not flap. */
#include "cluster/controller/step_back_core.h"

#include "io/loop/disk_limit_core.h"

enum {
    STEP_BACK_FACTOR = 4, /* a slow disk takes so much longer than the others */
    /* Counts of seconds among the last STEP_BACK_SECONDS: */
    STEP_BACK_SLOW_S = 10,
    STEP_BACK_STILL_SLOW_S = 2,
    STEP_BACK_SUSPECT_S = 5, /* with a slow call, before it asks for probes */
    STEP_BACK_PROBED_S = 5,
    STEP_BACK_ERRORS_S = 3, /* one bad sector is left to its repair */
    /* A fault that returns within STEP_BACK_RELAPSE_S doubles the probation. */
    STEP_BACK_PROBATION_S = 5,
    STEP_BACK_RELAPSE_PROBATION_S = 30,
    STEP_BACK_PROBATION_MAX_S = 120,
    STEP_BACK_RELAPSE_S = 600,
};

struct step_back_summary {
    int64_t waits_ms[STEP_BACK_SECONDS]; /* the longest first */
    int32_t probed_s;
    int32_t suspect_s;
    int32_t errors_s;
    int32_t full_s; /* of the last two seconds */
};

static struct step_back_summary
step_back_core_sum(const struct step_back_core *core)
{
    struct step_back_summary sum = {0};

    for (int32_t age = 0; age < STEP_BACK_SECONDS; age++) {
        const struct step_back_second *second =
            &core->seconds[(core->now_s + STEP_BACK_SECONDS - age) %
                           STEP_BACK_SECONDS];
        int32_t at = age;

        for (; at > 0 && sum.waits_ms[at - 1] < second->wait_ms; at--) {
            sum.waits_ms[at] = sum.waits_ms[at - 1];
        }
        sum.waits_ms[at] = second->wait_ms;
        sum.probed_s += second->was_probed;
        sum.suspect_s += second->had_slow_call;
        sum.errors_s += second->had_error;
        sum.full_s += second->is_full && age < 2;
    }
    return sum;
}

/* Whether the fault of the last report goes on, or another one begins. A broker
 * whose speed is unknown neither begins nor ends a fault. */
static bool step_back_core_has(const struct step_back_core *core,
                               const struct step_back_summary *sum,
                               enum broker_fault fault,
                               const struct step_back_report *others,
                               int32_t count)
{
    bool goes_on = core->report.fault == fault && count > 0;
    int64_t wait_ms =
        sum->waits_ms[(goes_on ? STEP_BACK_STILL_SLOW_S : STEP_BACK_SLOW_S) -
                      1];
    int32_t needed = MAX(MIN((count + 1) / 2 + 1, count), 1);
    int32_t sound = 0;
    int32_t quicker = 0;

    for (int32_t i = 0; i < count; i++) {
        sound += others[i].is_sound;
        quicker += others[i].knows_wait
                       ? others[i].wait_ms <= wait_ms / STEP_BACK_FACTOR
                       : goes_on;
    }
    if (fault == BROKER_FAULT_SLOW) {
        return wait_ms >= DISK_LIMIT_SLOW_MS && quicker >= needed;
    }
    if (fault == BROKER_FAULT_FULL) {
        return goes_on ? sum->full_s > 0 : sum->full_s == 2 && sound >= needed;
    }
    return goes_on ? sum->errors_s > 0
                   : sum->errors_s >= STEP_BACK_ERRORS_S && sound >= needed;
}

static int64_t step_back_core_probation_s(const struct step_back_core *core)
{
    if (core->probation_s == 0 ||
        core->now_s - core->faulty_s > STEP_BACK_RELAPSE_S) {
        return STEP_BACK_PROBATION_S;
    }
    return MIN(
        MAX(2 * core->probation_s, (int64_t)STEP_BACK_RELAPSE_PROBATION_S),
        (int64_t)STEP_BACK_PROBATION_MAX_S);
}

static enum broker_fault
step_back_core_judge(struct step_back_core *core,
                     const struct step_back_summary *sum,
                     const struct step_back_report *others, int32_t count)
{
    static const enum broker_fault worst_first[] = {
        BROKER_FAULT_FULL, BROKER_FAULT_FAILING, BROKER_FAULT_SLOW};

    for (size_t i = 0; i < ARRAY_COUNT(worst_first); i++) {
        if (step_back_core_has(core, sum, worst_first[i], others, count)) {
            if (core->report.fault == BROKER_FAULT_NONE) {
                core->probation_s = step_back_core_probation_s(core);
            }
            core->faulty_s = core->now_s;
            return worst_first[i];
        }
    }
    return core->now_s - core->faulty_s < core->probation_s ? core->report.fault
                                                            : BROKER_FAULT_NONE;
}

void step_back_core_tick(struct step_back_core *core,
                         struct step_back_second second,
                         const struct step_back_report *others, int32_t count)
{
    struct step_back_summary sum;
    enum broker_fault fault;

    core->seconds[++core->now_s % STEP_BACK_SECONDS] = second;
    sum = step_back_core_sum(core);
    fault = step_back_core_judge(core, &sum, others, count);
    core->report = (struct step_back_report){
        .fault = fault,
        .is_sound = sum.full_s == 0 && sum.errors_s < STEP_BACK_ERRORS_S,
        .asks_for_probes = fault == BROKER_FAULT_SLOW ||
                           fault == BROKER_FAULT_FAILING ||
                           sum.suspect_s >= STEP_BACK_SUSPECT_S,
        .knows_wait = sum.probed_s >= STEP_BACK_PROBED_S,
        .wait_ms = sum.waits_ms[STEP_BACK_STILL_SLOW_S - 1]};
}
