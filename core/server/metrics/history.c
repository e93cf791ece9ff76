/* history.c - when samples are taken, and how brokers ask each other.
 *
 * A round asks all live brokers for their reports and stores the sum. Rounds
 * begin at whole steps of the wall clock.
 *
 * A single broker sets no timer after an idle sample, unless traffic or a
 * command has come since the round before. The next of those starts the timer
 * again, and the steps in between repeat the idle sample. In a cluster the
 * timer always runs, because only a round can see the traffic of the others. */
#include "server/metrics/history.h"

#include "base/mem.h"
#include "coordinator/group/group_use_core.h"
#include "server/metrics/history_measure.h"
#include "server/metrics/history_store_core.h"
#include "cluster/rpc/mesh.h"
#include "server/metrics/activity.h"

enum {
    HISTORY_BYTES_MAX = 4 << 20,
    HISTORY_ASK_TIMEOUT_MS = HISTORY_STEP_MS / 2,
    HISTORY_EARLY_MS = 500, /* a round this close to a step counts for it */
};

/* The question to one broker in a round. */
struct history_question {
    struct history *history;
    struct history_answer *answer;
    struct mesh_call call;
};

struct history_round {
    int64_t step;
    struct history_measure own;
    struct history_answer *answers;     /* the first one is this broker's */
    struct history_question *questions; /* parallel; the first is unused */
    size_t count;                       /* 0: no round is under way */
    size_t open_count;
    struct arena arena;
};

/* A report for another broker; in the arena of the request. */
struct history_served {
    struct history_measure measure;
    struct mesh_request *request;
    struct list node;
};

struct history {
    struct controller *controller;
    struct replicas *replicas;
    struct activity *activity;
    struct env *env;
    int64_t run;
    int64_t opened_ms;
    struct list served;

    struct history_store *store; /* NULL: not started */
    struct history_sampler sampler;
    struct history_round round;
    struct env_timer timer;
    struct activity_waiter waiter;
    bool has_news; /* traffic or a command, since the last round has ended */
    bool is_asleep;
};

static void history_measure_here(struct history *history,
                                 struct history_measure *measure,
                                 void (*done)(struct history_measure *measure,
                                              struct str report))
{
    *measure = (struct history_measure){
        .controller = history->controller,
        .replicas = history->replicas,
        .head = {history->run, env_now_ms(history->env) - history->opened_ms},
        .done = done};
    history_measure_start(measure);
}

/* ---- questions of other brokers ---- */

static void history_end_served(struct history_served *served)
{
    list_remove(&served->node);
    history_measure_end(&served->measure);
}

static void history_reply(struct history_measure *measure, struct str report)
{
    struct history_served *served =
        container_of(measure, struct history_served, measure);

    writer_raw(mesh_reply_begin(served->request), report.ptr, report.len);
    history_end_served(served);
    mesh_reply(served->request);
}

static void history_serve(void *arg, struct mesh_request *request)
{
    struct history *history = arg;
    struct history_served *served =
        ARENA_NEW(&request->arena, struct history_served);

    served->request = request;
    list_init(&served->node);
    list_push(&history->served, &served->node);
    history_measure_here(history, &served->measure, history_reply);
}

/* ---- the timer ---- */

static int64_t history_step_now(const struct history *history)
{
    return env_wall_ms(history->env) / HISTORY_STEP_MS;
}

static void history_set_timer(struct history *history, int64_t last_step)
{
    int64_t delay_ms =
        (last_step + 1) * HISTORY_STEP_MS - env_wall_ms(history->env);

    env_timer_set(history->env, &history->timer,
                  MIN(delay_ms, (int64_t)HISTORY_STEP_MS + HISTORY_EARLY_MS));
}

static void history_hear_news(struct activity_waiter *waiter)
{
    struct history *history = container_of(waiter, struct history, waiter);

    history->has_news = true;
    if (history->is_asleep) {
        int64_t step = history_step_now(history);

        history->is_asleep = false;
        history->sampler.has_skipped = true;
        history_store_repeat(history->store, step);
        history_set_timer(history, step);
    }
}

/* It sleeps only after it has awaited activity for a whole step. So traffic
 * that the wait has missed shows in the counters of the sample. */
static void history_plan_next(struct history *history, int64_t step,
                              bool is_idle)
{
    history->is_asleep = is_idle && !history->has_news &&
                         !controller_is_clustered(history->controller);
    history->has_news = false;
    activity_await(history->activity, &history->waiter);
    if (!history->is_asleep) {
        history_set_timer(history, step);
    }
}

/* ---- a round ---- */

static void history_end_round(struct history_round *round)
{
    if (round->count == 0) {
        return;
    }
    history_measure_end(&round->own);
    for (size_t i = 1; i < round->count; i++) {
        mesh_call_end(&round->questions[i].call);
    }
    arena_reset(&round->arena);
    round->count = 0;
}

/* A group is in use if it has members, or if its offsets move. */
static void history_note_use(const struct history *history,
                             const struct history_sample *sample)
{
    const struct state *state = controller_state(history->controller);
    int64_t now_ms = env_wall_ms(history->env);

    for (size_t i = 0; i < sample->count; i++) {
        struct history_item *item = &sample->items[i];
        struct group_use use;

        if (item->key.kind != HISTORY_GROUP ||
            item->values.of[HISTORY_CONSUMED] > 0) {
            continue;
        }
        use = group_use_of(state, item->key.group_id);
        if (!use.has_members) {
            item->unused_seconds =
                (float)MAX(now_ms - use.at_ms, (int64_t)1) / 1000;
        }
    }
}

static void history_count_answer(struct history *history)
{
    struct history_round *round = &history->round;
    struct history_sample sample;

    if (--round->open_count > 0) {
        return;
    }
    sample = history_sampler_add(&history->sampler, round->answers,
                                 round->count, &round->arena);
    history_note_use(history, &sample);
    history_store_add(history->store, round->step, &sample);
    history_end_round(round);
    history_plan_next(history, round->step, sample.is_idle);
}

static void history_measured(struct history_measure *measure, struct str report)
{
    struct history *history = container_of(measure, struct history, round.own);

    history->round.answers[0].report = report;
    history_count_answer(history);
}

static void history_answered(struct mesh_call *call)
{
    struct history_question *question =
        container_of(call, struct history_question, call);

    if (call->err == ERR_NONE) {
        question->answer->report = call->reply;
    }
    history_count_answer(question->history);
}

/* Below feature level 8, the broker may not know the question. It then counts
 * as a broker that does not answer. */
static void history_ask(struct history *history, int32_t broker)
{
    struct history_round *round = &history->round;
    struct history_question *question = &round->questions[round->count];

    question->history = history;
    question->answer = &round->answers[round->count++];
    question->answer->broker = broker;
    if (controller_state(history->controller)->schema_version >=
        STATE_SCHEMA_OF_FEATURES) {
        question->call =
            (struct mesh_call){.to = broker,
                               .purpose = MESH_HISTORY,
                               .timeout_ms = HISTORY_ASK_TIMEOUT_MS,
                               .done = history_answered};
        round->open_count++;
        mesh_call(controller_mesh(history->controller), &question->call);
    }
}

static void history_begin_round(struct env_timer *timer)
{
    struct history *history = container_of(timer, struct history, timer);
    struct history_round *round = &history->round;
    const struct brokers *brokers =
        controller_state(history->controller)->brokers;
    int32_t self = controller_node_id(history->controller);
    size_t room = (size_t)brokers->count + 1;

    round->step =
        (env_wall_ms(history->env) + HISTORY_EARLY_MS) / HISTORY_STEP_MS;
    round->answers = arena_array(&round->arena, room, sizeof(*round->answers));
    round->questions =
        arena_array(&round->arena, room, sizeof(*round->questions));
    round->answers[0].broker = self;
    round->count = round->open_count = 1;
    history_measure_here(history, &round->own, history_measured);
    for (int32_t i = 0; i < brokers->count; i++) {
        if (brokers->items[i].id != self &&
            brokers->items[i].state == BROKER_LIVE) {
            history_ask(history, brokers->items[i].id);
        }
    }
}

/* ---- life ---- */

struct history *history_open(struct controller *controller,
                             struct replicas *replicas,
                             struct activity *activity)
{
    struct history *history = MEM_NEW(struct history);

    history->controller = controller;
    history->replicas = replicas;
    history->activity = activity;
    history->env = loop_env(controller_loop(controller));
    history->opened_ms = env_now_ms(history->env);
    env_random(history->env, &history->run, sizeof(history->run));
    list_init(&history->served);
    list_init(&history->waiter.node);
    mesh_handle(
        controller_mesh(controller), MESH_HISTORY,
        &(struct mesh_handler){.request = history_serve, .arg = history});
    return history;
}

void history_start(struct history *history)
{
    if (history->store != NULL) {
        return;
    }
    history->store = history_store_open(HISTORY_BYTES_MAX);
    history->has_news = true; /* it has not awaited activity yet */
    history->waiter.notify = history_hear_news;
    history->timer.fire = history_begin_round;
    env_timer_set(history->env, &history->timer, 0);
}

const struct history_store *history_read(struct history *history)
{
    if (history->is_asleep) {
        history_store_repeat(history->store, history_step_now(history));
    }
    return history->store;
}

void history_close(struct history *history)
{
    mesh_handle(controller_mesh(history->controller), MESH_HISTORY, NULL);
    while (!list_is_empty(&history->served)) {
        struct history_served *served =
            container_of(history->served.next, struct history_served, node);

        history_end_served(served);
        mesh_refuse(served->request, ERR_STOPPING);
    }
    if (history->store != NULL) {
        list_remove(&history->waiter.node);
        env_timer_stop(history->env, &history->timer);
    }
    history_end_round(&history->round);
    history_sampler_fini(&history->sampler);
    history_store_close(history->store);
    mem_free(history);
}
