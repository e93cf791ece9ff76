/* repartition_core.c - see repartition_core.h. */
#include "server/repartition/repartition_core.h"

enum {
    REPARTITION_POLL_MS = 50,
    REPARTITION_PAUSE_POLL_MS = 2,
    REPARTITION_NOTE_MS = 500, /* between two commands that only store notes */
};

static struct repartition_decision repartition_ask(int64_t delay_ms)
{
    return (struct repartition_decision){.delay_ms = delay_ms};
}

static struct repartition_decision
repartition_enter(enum barrier_phase phase, enum repartition_cause cause)
{
    return (struct repartition_decision){
        .proposes = true, .phase = phase, .cause = cause};
}

static bool repartition_has_news(const struct order_barrier *barrier,
                                 const struct repartition_survey *survey)
{
    bool has_news = barrier->awaited.count != survey->awaited.count ||
                    !str_eq(barrier->problem, survey->problem);

    for (int32_t i = 0; !has_news && i < survey->awaited.count; i++) {
        has_news = !str_eq(barrier->awaited.items[i], survey->awaited.items[i]);
    }
    return has_news;
}

/* Stays in the phase, and now and then stores whom it waits for. */
static struct repartition_decision
repartition_wait(struct repartition *memory,
                 const struct repartition_facts *facts)
{
    if (facts->now_ms - memory->noted_ms < REPARTITION_NOTE_MS ||
        !repartition_has_news(facts->barrier, facts->survey)) {
        return repartition_ask(REPARTITION_POLL_MS);
    }
    memory->noted_ms = facts->now_ms;
    return repartition_enter(facts->barrier->phase, REPARTITION_ON_COURSE);
}

/* Why the change must end before its switch, if it must. */
static enum repartition_cause
repartition_find_end(const struct repartition_survey *survey)
{
    if (survey->has_brokers && !survey->is_applying) {
        return REPARTITION_ABANDONED;
    }
    return survey->stopped.count > 0 ? REPARTITION_READER_STOPPED
                                     : REPARTITION_ON_COURSE;
}

/* Whether the survey covers everything, and no batch waits for a retry. */
static bool repartition_is_complete(const struct repartition_survey *survey)
{
    return survey->has_brokers && survey->has_partitions && survey->is_whole;
}

/* The rest also delays the timeout, because brokers refuse the first surveys
 * after a pause: they have not applied its end yet. */
static struct repartition_decision
repartition_rehearse(struct repartition *memory,
                     const struct repartition_facts *facts)
{
    const struct repartition_survey *survey = facts->survey;
    bool has_rested = facts->barrier->tries == 0 ||
                      facts->now_ms - memory->phase_ms >= REPARTITION_REST_MS;
    bool is_ready =
        repartition_is_complete(survey) && survey->awaited.count == 0;
    struct repartition_decision decision;

    if (is_ready) {
        decision = has_rested
                       ? repartition_enter(BARRIER_PAUSE, REPARTITION_ON_COURSE)
                       : repartition_ask(REPARTITION_POLL_MS);
    } else if (has_rested &&
               facts->now_ms - memory->begun_ms >= facts->barrier->wait_ms) {
        decision = repartition_enter(BARRIER_CANCELLED, REPARTITION_NOT_READY);
    } else {
        decision = repartition_wait(memory, facts);
    }
    decision.notes_first_ends =
        !memory->has_first_ends && survey->has_partitions;
    memory->has_first_ends |= decision.notes_first_ends;
    return decision;
}

/* Why this pause cannot lead to a switch, if it cannot. */
static enum repartition_cause
repartition_judge_pause(const struct repartition *memory,
                        const struct repartition_facts *facts)
{
    if (!memory->has_rehearsed) {
        return REPARTITION_NEW_CONTROLLER;
    }
    if (facts->epochs != facts->barrier->epochs) {
        return REPARTITION_NEW_LEADER;
    }
    if (facts->now_ms - memory->paused_ms < REPARTITION_PAUSE_MS) {
        return REPARTITION_ON_COURSE;
    }
    return facts->barrier->phase == BARRIER_PAUSE ? REPARTITION_NOT_READY
                                                  : REPARTITION_NO_SWITCH;
}

/* The first idle survey shows that no lane will store a record. Only the next
 * one has ends that were all read after that. */
static struct repartition_decision
repartition_pause(struct repartition *memory,
                  const struct repartition_survey *survey)
{
    bool is_idle = repartition_is_complete(survey) && survey->is_idle;

    memory->idle_surveys = is_idle ? memory->idle_surveys + 1 : 0;
    return memory->idle_surveys >= 2
               ? repartition_enter(BARRIER_SWITCH, REPARTITION_ON_COURSE)
               : repartition_ask(is_idle ? 0 : REPARTITION_PAUSE_POLL_MS);
}

static struct repartition_decision
repartition_drain(struct repartition *memory,
                  const struct repartition_facts *facts)
{
    const struct repartition_survey *survey = facts->survey;
    int64_t limit_ms = 2 * (int64_t)facts->barrier->wait_ms +
                       (survey->has_partitions ? 0 : REPARTITION_GRACE_MS);

    if (survey->has_partitions && survey->awaited.count == 0) {
        return repartition_enter(BARRIER_DONE, REPARTITION_ON_COURSE);
    }
    if (facts->is_given_up) {
        return repartition_enter(BARRIER_EXPIRED, REPARTITION_GIVEN_UP);
    }
    return facts->now_ms - memory->phase_ms >= limit_ms
               ? repartition_enter(BARRIER_EXPIRED, REPARTITION_NOT_READY)
               : repartition_wait(memory, facts);
}

static void repartition_remember(struct repartition *memory,
                                 const struct repartition_facts *facts)
{
    const struct order_barrier *barrier = facts->barrier;

    if (memory->change != barrier->change) {
        *memory = (struct repartition){.change = barrier->change,
                                       .begun_ms = facts->now_ms};
    }
    if (memory->index == barrier->index) {
        return;
    }
    memory->index = barrier->index;
    memory->phase_ms = memory->noted_ms = facts->now_ms;
    memory->idle_surveys = 0;
    memory->has_rehearsed |= barrier->phase == BARRIER_REHEARSE;
    if (barrier->phase == BARRIER_PAUSE) {
        memory->paused_ms = facts->now_ms;
    }
}

struct repartition_decision
repartition_decide(struct repartition *memory,
                   const struct repartition_facts *facts)
{
    const struct order_barrier *barrier = facts->barrier;
    enum repartition_cause cause;

    repartition_remember(memory, facts);
    cause = barrier_pauses(barrier) ? repartition_judge_pause(memory, facts)
                                    : REPARTITION_ON_COURSE;
    if (cause != REPARTITION_ON_COURSE) {
        return repartition_enter(barrier->tries < REPARTITION_TRIES
                                     ? BARRIER_REHEARSE
                                     : BARRIER_CANCELLED,
                                 cause);
    }
    if (facts->survey == NULL || facts->survey->index != barrier->index) {
        return repartition_ask(0);
    }
    if (barrier->phase == BARRIER_DRAIN) {
        return repartition_drain(memory, facts);
    }
    cause = repartition_find_end(facts->survey);
    if (cause != REPARTITION_ON_COURSE) {
        return repartition_enter(BARRIER_CANCELLED, cause);
    }
    if (barrier->phase == BARRIER_REHEARSE) {
        return repartition_rehearse(memory, facts);
    }
    return barrier->phase == BARRIER_PAUSE
               ? repartition_pause(memory, facts->survey)
               : repartition_ask(REPARTITION_POLL_MS);
}

enum repartition_move repartition_follow(struct repartition_applier *applier,
                                         const struct order_barrier *barrier)
{
    if (barrier == NULL || barrier->change != applier->change) {
        return applier->has_failed ? REPARTITION_FAILED : REPARTITION_OVERTAKEN;
    }
    if (barrier->phase == BARRIER_SWITCH && repartition_is_applying(applier) &&
        applier->tried_index != barrier->index) {
        applier->tried_index = barrier->index;
        return REPARTITION_SWITCH;
    }
    if (!barrier_is_over(barrier)) {
        return REPARTITION_WAIT;
    }
    if (applier->has_changed) { /* CANCELLED: it needed no barrier any more */
        return barrier->phase == BARRIER_EXPIRED ? REPARTITION_FAILED
                                                 : REPARTITION_SUCCEEDED;
    }
    return applier->has_failed || barrier->phase == BARRIER_CANCELLED
               ? REPARTITION_FAILED
               : REPARTITION_OVERTAKEN;
}
