/* repartition_lead.c - the controller carries out repartition_decide() for each
 * change: one survey or one command at a time. */
#include "server/repartition/repartition_private.h"

#include "base/mem.h"

enum { LEAD_RETRY_MS = 100 }; /* after a command has failed */

struct lead {
    struct repartitions *all;
    struct uuid topic_id;
    struct repartition memory;
    struct barrier_ends first_ends; /* from mem_ */
    struct str obstacle; /* of the last survey, for a pause that times out */
    struct arena texts;  /* has the obstacle */
    struct env_timer timer;
    bool must_ask;   /* when the timer fires; otherwise it decides anew */
    bool is_busy;    /* with the inquiry or the change */
    bool is_dropped; /* free it when it is not busy any more */
    struct repartition_inquiry inquiry;
    struct controller_change change;
};

static void lead_decide(struct lead *lead,
                        const struct repartition_survey *survey);

static struct str lead_key(const struct uuid *topic_id)
{
    return str_sub(topic_id->bytes, sizeof(topic_id->bytes));
}

static void lead_free(struct lead *lead)
{
    env_timer_stop(lead->all->env, &lead->timer);
    arena_reset(&lead->inquiry.arena);
    arena_reset(&lead->texts);
    mem_free((void *)(uintptr_t)lead->first_ends.items);
    mem_free(lead);
}

static void lead_set_timer(struct lead *lead, int64_t delay_ms, bool must_ask)
{
    lead->must_ask = must_ask;
    env_timer_set(lead->all->env, &lead->timer, delay_ms);
}

static void lead_changed(struct controller_change *change)
{
    struct lead *lead = container_of(change, struct lead, change);
    struct repartitions *all = lead->all;
    int64_t delay_ms = change->err == ERR_NONE ? 0 : LEAD_RETRY_MS;

    controller_change_end(change);
    lead->is_busy = false;
    if (lead->is_dropped) {
        lead_free(lead);
    } else {
        lead_set_timer(lead, delay_ms, false);
    }
    repartitions_release(all);
}

/* For the barrier's `problem`. */
static struct str lead_explain(const struct lead *lead,
                               enum repartition_cause cause)
{
    switch (cause) {
    case REPARTITION_ABANDONED:
        return STR_LIT("its apply has ended");
    case REPARTITION_READER_STOPPED:
        return STR_LIT(REPARTITION_STOPPED);
    case REPARTITION_GIVEN_UP:
        return STR_LIT(REPARTITION_TURNED_OFF);
    case REPARTITION_NEW_LEADER:
        return STR_LIT("a partition got another leader during the pause");
    case REPARTITION_NEW_CONTROLLER:
        return STR_LIT("the controller changed during the pause");
    case REPARTITION_NO_SWITCH:
        return STR_LIT("the apply did not switch during the pause");
    case REPARTITION_ON_COURSE:
    case REPARTITION_NOT_READY:
        break;
    }
    return lead->obstacle;
}

static void lead_propose(struct lead *lead, const struct order_barrier *barrier,
                         struct repartition_decision decision,
                         const struct repartition_survey *survey)
{
    struct repartitions *all = lead->all;
    struct command_change_barrier *c = &lead->change.command.change_barrier;
    struct barrier_groups awaited = {0};

    if (survey != NULL && decision.cause == REPARTITION_READER_STOPPED) {
        awaited = survey->stopped;
    } else if (survey != NULL && decision.cause != REPARTITION_ABANDONED) {
        awaited = survey->awaited;
    }
    lead->change =
        (struct controller_change){.controller = all->options.controller,
                                   .term = all->term,
                                   .command.type = COMMAND_CHANGE_BARRIER,
                                   .done = lead_changed};
    *c = (struct command_change_barrier){
        .topic_id = lead->topic_id,
        .change = barrier->change,
        .phase = (int8_t)decision.phase,
        .awaited = (struct str *)(uintptr_t)awaited.items,
        .awaited_count = awaited.count,
        .problem = decision.cause == REPARTITION_ON_COURSE &&
                           decision.phase != barrier->phase
                       ? STR_NULL
                       : lead_explain(lead, decision.cause),
        .at_ms = env_wall_ms(all->env)};
    if (survey != NULL && decision.phase == BARRIER_SWITCH) {
        c->first_ends = (int64_t *)(uintptr_t)lead->first_ends.items;
        c->first_ends_count = lead->first_ends.count;
        c->ends = (int64_t *)(uintptr_t)survey->ends.items;
        c->ends_count = survey->ends.count;
    }
    lead->is_busy = true;
    all->pending++;
    controller_change(&lead->change);
}

static void lead_surveyed(struct repartition_inquiry *inquiry)
{
    struct lead *lead = container_of(inquiry, struct lead, inquiry);
    struct repartitions *all = lead->all;

    lead->is_busy = false;
    if (lead->is_dropped) {
        lead_free(lead);
    } else {
        arena_reset(&lead->texts);
        lead->obstacle = arena_str(&lead->texts, inquiry->result.problem);
        lead_decide(lead, &inquiry->result);
    }
    repartitions_release(all);
}

static void lead_ask(struct lead *lead, const struct topic *topic)
{
    struct barrier_ends first = lead->memory.has_first_ends
                                    ? lead->first_ends
                                    : (struct barrier_ends){0};

    arena_reset(&lead->inquiry.arena);
    lead->inquiry = (struct repartition_inquiry){
        .all = lead->all,
        .question = {.topic_id = topic->id,
                     .index = topic->barrier->index,
                     .first_ends = (int64_t *)(uintptr_t)first.items,
                     .first_ends_count = first.count},
        .done = lead_surveyed};
    lead->is_busy = true;
    lead->all->pending++;
    repartition_survey(&lead->inquiry, topic);
}

static void lead_decide(struct lead *lead,
                        const struct repartition_survey *survey)
{
    struct repartitions *all = lead->all;
    const struct topic *topic = repartitions_find_topic(all, lead->topic_id);
    struct repartition_decision decision;

    if (topic == NULL || barrier_is_over(topic->barrier)) {
        (void)map_remove(&all->changes, lead_key(&lead->topic_id));
        lead_free(lead);
        return;
    }
    decision = repartition_decide(
        &lead->memory,
        &(struct repartition_facts){.barrier = topic->barrier,
                                    .epochs = topic_sum_epochs(topic),
                                    .now_ms = env_now_ms(all->env),
                                    .survey = survey,
                                    .is_given_up = !topic_keeps_order(topic)});
    if (survey != NULL && decision.notes_first_ends) {
        const void *ends = mem_dup(
            survey->ends.items, (size_t)survey->ends.count * sizeof(int64_t));

        mem_free((void *)(uintptr_t)lead->first_ends.items);
        lead->first_ends = (struct barrier_ends){ends, survey->ends.count};
    }
    if (decision.proposes) {
        lead_propose(lead, topic->barrier, decision, survey);
    } else {
        lead_set_timer(lead, decision.delay_ms, true);
    }
}

static void lead_wake(struct env_timer *timer)
{
    struct lead *lead = container_of(timer, struct lead, timer);
    const struct topic *topic =
        repartitions_find_topic(lead->all, lead->topic_id);

    if (lead->must_ask && topic != NULL &&
        topic->barrier->index == lead->memory.index) {
        lead_ask(lead, topic);
    } else {
        lead_decide(lead, NULL);
    }
}

void repartition_lead(struct repartitions *all, const struct topic *topic)
{
    struct lead *lead;

    if (barrier_is_over(topic->barrier)) {
        return;
    }
    lead = map_find(&all->changes, lead_key(&topic->id));
    if (lead == NULL) {
        lead = MEM_NEW(struct lead);
        lead->all = all;
        lead->topic_id = topic->id;
        lead->timer.fire = lead_wake;
        (void)map_put(&all->changes, lead_key(&topic->id), lead);
    }
    if (!lead->is_busy && topic->barrier->index != lead->memory.index) {
        lead_set_timer(lead, 0, false);
    }
}

void repartition_lead_nothing(struct repartitions *all)
{
    struct str key;
    void *found;

    for (size_t at = 0; map_next(&all->changes, &at, &key, &found);) {
        struct lead *lead = found;

        lead->is_dropped = true;
        if (!lead->is_busy) {
            lead_free(lead);
        }
    }
    map_fini(&all->changes);
}
