/* repartition_shell.h - the callers of repartition_core.h: the controller with
 * its surveys, and the applies. Its planted bugs mark the duties of the real
 * callers. */
#ifndef SIM_REPARTITION_SHELL_H
#define SIM_REPARTITION_SHELL_H

#include "repartition_clients.h"

#include "metadata/model/partitioning_core.h"

/* broker: 0 stands for any. */
static bool is_applying(int broker)
{
    for (size_t i = 0; i < ARRAY_COUNT(w.applies); i++) {
        const struct apply *apply = &w.applies[i];

        if (apply->step >= APPLY_BEGINNING &&
            (broker == 0 || apply->broker == broker) &&
            repartition_is_applying(&apply->applier)) {
            return true;
        }
    }
    return false;
}

/* The drain gets more losses, because only its last survey matters. */
static int64_t send_message(void)
{
    bool drains = head()->topic->barrier->phase == BARRIER_DRAIN;

    return fault(FAULT_SURVEY, drains ? 15 : 150)
               ? INT64_MAX
               : delay(10, FAULT_SURVEY, 20, 400);
}

static void begin_survey(const struct order_barrier *barrier)
{
    struct survey *survey = &w.controller.survey;

    *survey = (struct survey){
        .index = barrier->index,
        .ends_ms = w.steps + REPARTITION_SURVEY_MS,
        .sum = {.index = barrier->index, .is_whole = true, .is_idle = true}};
    for (int b = 1; b <= BROKERS; b++) {
        survey->answers[b].is_awaited = !is_fenced(b);
        survey->answers[b].asked_ms = send_message();
    }
}

/* A replaced leader does not know the receipts of its successor. */
static void read_lane(struct answer *answer, int broker, int lane)
{
    int32_t epoch = led_epoch(broker, lane);

    answer->has_lane[lane] = epoch >= 0;
    for (int i = 0; epoch >= 0 && i < PRODUCERS; i++) {
        const struct producer *producer = &w.producers[i];

        if (!producer->has_batch || producer->lane != lane) {
            continue;
        }
        if (producer->worker == broker) {
            answer->is_busy = true;
        } else if (producer->has_receipt && producer->receipt_epoch <= epoch) {
            answer->lacks_parts |= lacks_parts(producer);
        }
    }
}

/* The high watermark of a new leader may be too low at first. */
static void read_end(struct answer *answer, int broker, int partition)
{
    const struct node *node = &w.nodes[broker];

    answer->ends[partition] = node->watermarks[partition];
    answer->has_end[partition] =
        led_epoch(broker, partition) >= 0 &&
        (node->is_settled[partition] || world_has_bug("unsettled"));
}

static bool is_silent(const struct answer *answer)
{
    return answer->is_awaited || answer->is_refused;
}

static void add_answer(struct survey *survey, struct answer *answer)
{
    answer->is_awaited = false;
    survey->sum.is_applying |= answer->is_applying && !answer->is_refused;
    survey->sum.is_idle &= !answer->is_busy;
    survey->sum.is_whole &= !answer->lacks_parts;
    for (int p = 0; p < PARTITIONS_MAX; p++) {
        if (answer->has_lane[p] && answer->has_end[p]) {
            survey->has_partition[p] = true;
            survey->ends[p] = answer->ends[p];
        }
    }
}

static void step_answer(struct survey *survey, int broker)
{
    struct answer *answer = &survey->answers[broker];
    const struct order_barrier *barrier = view(broker)->barrier;
    bool is_reading = false;

    if (take_due(&answer->asked_ms)) {
        answer->is_refused =
            (barrier == NULL || barrier->index != survey->index) &&
            !world_has_bug("answer-early");
        answer->is_applying = is_applying(broker);
        for (int p = 0;
             !answer->is_refused && p < view(broker)->partitions_count; p++) {
            answer->lane_ms[p] = delay(30, FAULT_SURVEY, 30, 200);
            answer->end_ms[p] = delay(30, FAULT_SURVEY, 30, 200);
        }
    }
    for (int p = 0; p < PARTITIONS_MAX; p++) {
        if (take_due(&answer->lane_ms[p])) {
            read_lane(answer, broker, p);
        }
        if (take_due(&answer->end_ms[p])) {
            read_end(answer, broker, p);
        }
        is_reading |= answer->lane_ms[p] != 0 || answer->end_ms[p] != 0;
    }
    if (answer->asked_ms == 0 && !is_reading && answer->arrives_ms == 0) {
        answer->arrives_ms = send_message();
    }
    if (take_due(&answer->arrives_ms)) {
        add_answer(survey, answer);
    }
}

/* Only a partition's leader can tell whether a reader has lag there. */
static bool is_found_behind(const struct survey *survey, int reader,
                            struct barrier_ends ends)
{
    int64_t known[PARTITIONS_MAX];

    for (int p = 0; p < PARTITIONS_MAX; p++) {
        known[p] = survey->has_partition[p] ? barrier_end(ends, p) : 0;
    }
    return is_behind(reader, (struct barrier_ends){known, PARTITIONS_MAX});
}

static void judge_readers(struct survey *survey, const struct topic *topic)
{
    struct repartition_survey *sum = &survey->sum;
    bool drains = topic->barrier->phase == BARRIER_DRAIN;
    struct barrier_ends goal = sum->ends;

    if (drains) {
        goal = topic->barrier->ends;
    } else if (w.controller.memory.has_first_ends &&
               w.controller.memory.change == topic->barrier->change) {
        goal.items = w.controller.first_ends;
    }
    sum->awaited.items = survey->awaited;
    sum->stopped.items = survey->stopped;
    for (int r = 0; r < READERS; r++) {
        struct str name = str_of(reader_names[r]);

        if (barrier_ignores(topic->barrier, name)) {
            continue;
        }
        if (!barrier_pauses(topic->barrier) &&
            is_found_behind(survey, r, goal)) {
            survey->awaited[sum->awaited.count++] = name;
        }
        if (topic->barrier->phase < BARRIER_SWITCH &&
            w.readers[r].returns_ms > w.steps &&
            is_found_behind(survey, r, sum->ends)) {
            survey->stopped[sum->stopped.count++] = name;
        }
    }
}

/* Gives whether the survey has ended. */
static bool step_survey(struct survey *survey)
{
    const struct topic *asked = w.log[survey->index].topic;
    struct repartition_survey *sum = &survey->sum;
    bool is_open = false;

    sum->has_brokers = sum->has_partitions = true;
    for (int b = 1; b <= BROKERS; b++) {
        if (survey->answers[b].is_awaited && is_reachable(b)) {
            step_answer(survey, b);
        }
        is_open |= survey->answers[b].is_awaited;
        sum->has_brokers &= !is_silent(&survey->answers[b]);
    }
    if (is_open && w.steps < survey->ends_ms) {
        return false;
    }
    survey->ends_ms = 0;
    for (int p = 0; p < asked->partitions_count; p++) {
        sum->has_partitions &= survey->has_partition[p];
    }
    sum->ends = (struct barrier_ends){survey->ends, asked->partitions_count};
    if (!sum->has_partitions) {
        sum->problem = STR_LIT("a leader does not answer");
    }
    if (!sum->has_brokers) {
        w.excused_ms = w.steps;
    }
    judge_readers(survey, asked);
    return true;
}

static void propose_phase(const struct order_barrier *barrier,
                          const struct repartition_decision *decision,
                          bool has_survey)
{
    struct controller *c = &w.controller;
    struct command command = {
        .type = COMMAND_CHANGE_BARRIER,
        .change_barrier = {.topic_id = topic_id('T'),
                           .change = barrier->change,
                           .phase = (int8_t)decision->phase,
                           .at_ms = w.steps}};
    struct command_change_barrier *body = &command.change_barrier;

    if (has_survey) {
        body->first_ends = c->first_ends;
        body->ends = c->survey.ends;
        body->first_ends_count = body->ends_count = c->survey.sum.ends.count;
        body->awaited = c->survey.awaited;
        body->awaited_count = c->survey.sum.awaited.count;
        body->problem = c->survey.sum.problem;
    }
    say("the controller proposes %s, cause %d",
        barrier_phase_name(decision->phase), (int)decision->cause);
    for (int b = 1; decision->cause == REPARTITION_ABANDONED && b <= BROKERS;
         b++) {
        if (is_applying(b) && is_silent(&c->survey.answers[b])) {
            wrong("a change is abandoned because its broker is slow");
        }
    }
    if (decision->cause == REPARTITION_NOT_READY &&
        barrier->phase == BARRIER_REHEARSE && barrier->tries > 0 &&
        w.steps - w.resumed_ms < REPARTITION_REST_MS) {
        wrong("a change times out before it could pause again");
    }
    c->proposal = propose(encode(command), w.term,
                          delay(20, FAULT_COMMAND, 6, COMMIT_MS_MAX));
}

static void decide(const struct repartition_survey *survey)
{
    struct controller *c = &w.controller;
    const struct topic *topic = head()->topic;
    struct repartition_facts facts = {topic->barrier, topic_sum_epochs(topic),
                                      w.steps, survey, false};
    struct repartition_decision decision;

    c->asks_ms = 0;
    c->proposal = NULL;
    if (barrier_is_over(topic->barrier)) {
        return;
    }
    c->seen_index = topic->barrier->index;
    decision = repartition_decide(&c->memory, &facts);
    if (decision.notes_first_ends) {
        memcpy(c->first_ends, c->survey.ends, sizeof(c->first_ends));
    }
    if (decision.proposes) {
        propose_phase(topic->barrier, &decision, survey != NULL);
    } else {
        c->asks_ms = w.steps + decision.delay_ms;
    }
}

static void step_controller(void)
{
    struct controller *c = &w.controller;
    const struct order_barrier *barrier = head()->topic->barrier;

    if (c->survey.ends_ms != 0) {
        if (step_survey(&c->survey)) {
            decide(&c->survey.sum);
        }
    } else if (c->proposal != NULL) {
        if (c->proposal->index != 0) {
            decide(NULL);
        }
    } else if (barrier != NULL && barrier->index != c->seen_index) {
        decide(NULL);
    } else if (barrier != NULL && take_due(&c->asks_ms)) {
        begin_survey(barrier);
    }
}

static void send_command(struct apply *apply, enum apply_step step,
                         struct str bytes)
{
    apply->step = step;
    apply->proposal =
        propose(bytes, 0,
                fault(FAULT_COMMAND, 60)
                    ? INT64_MAX
                    : delay(chance(50) ? 20 : 200, FAULT_COMMAND, 12, 7000));
    apply->gives_up_ms = w.steps + PROPOSAL_MS;
}

static void send_change(struct apply *apply, enum apply_step step)
{
    struct str rule = encode_rule(apply->rule, apply->applier.change);

    send_command(apply, step,
                 apply->partitions > apply->first
                     ? encode_growth(apply->first, apply->partitions, rule,
                                     apply->applier.change)
                     : rule);
}

static void send_beginning(struct apply *apply)
{
    struct str ignored = STR_LIT("aud*");

    send_command(apply, APPLY_BEGINNING,
                 encode((struct command){
                     .type = COMMAND_CHANGE_BARRIER,
                     .change_barrier = {.topic_id = topic_id('T'),
                                        .wait_ms = WAIT_MS,
                                        .ignored = &ignored,
                                        .ignored_count = apply->ignores_audit,
                                        .at_ms = w.steps}}));
}

/* It plans a new rule, growth, or both. The state refuses the first try. */
static void start_apply(struct apply *apply)
{
    int broker = 1 + (int)below(BROKERS);
    const struct topic *topic = view(broker);
    bool grows = topic->partitions_count < PARTITIONS_MAX && chance(50);

    *apply =
        (struct apply){.broker = broker,
                       .rule = grows && chance(50) ? rule_of(topic) : ++w.rules,
                       .first = topic->partitions_count,
                       .partitions = topic->partitions_count + grows,
                       .ignores_audit = chance(30)};
    say("an apply on broker %d wants rule %d and %d partitions", broker,
        apply->rule, apply->partitions);
    send_change(apply, APPLY_TRYING);
}

static void end_apply(struct apply *apply, enum repartition_move move)
{
    const struct order_barrier *barrier = view(apply->broker)->barrier;

    apply->has_succeeded = move == REPARTITION_SUCCEEDED;
    say("the apply on broker %d %s", apply->broker,
        apply->has_succeeded ? "succeeds" : "fails");
    if (apply->has_succeeded) {
        check_success(apply);
    } else if (apply->step == APPLY_FOLLOWING && move == REPARTITION_FAILED &&
               !apply->applier.has_failed &&
               barrier->phase == BARRIER_CANCELLED) {
        check_cancellation(apply);
    }
    apply->step = APPLY_OVER;
}

static void take_result(struct apply *apply, enum err err)
{
    if (apply->step == APPLY_SWITCHING) {
        apply->applier.has_changed = err == ERR_NONE;
        apply->applier.has_failed = err != ERR_NONE && err != ERR_KEEPS_ORDER;
        apply->step = APPLY_FOLLOWING;
    } else if (apply->step == APPLY_TRYING && err == ERR_KEEPS_ORDER) {
        send_beginning(apply);
    } else if (apply->step == APPLY_BEGINNING && err == ERR_NONE) {
        apply->applier.change = apply->proposal->index;
        apply->step = APPLY_FOLLOWING;
    } else {
        end_apply(apply, err ? REPARTITION_FAILED : REPARTITION_SUCCEEDED);
    }
}

static void step_apply(struct apply *apply)
{
    const struct node *node = &w.nodes[apply->broker];
    enum repartition_move move;
    int64_t index;

    if (apply->step == APPLY_OVER || node->is_down) {
        apply->step = APPLY_OVER;
        return;
    }
    index = apply->proposal->index;
    if (apply->step == APPLY_FOLLOWING) {
        move =
            repartition_follow(&apply->applier, view(apply->broker)->barrier);
        if (move == REPARTITION_SWITCH) {
            send_change(apply, APPLY_SWITCHING);
        } else if (move != REPARTITION_WAIT) {
            end_apply(apply, move);
        }
    } else if (index != 0 && node->applied >= index) {
        take_result(apply, w.log[index].err);
    } else if (w.steps >= apply->gives_up_ms) {
        take_result(apply, ERR_REQUEST_TIMED_OUT);
    }
}

#endif
