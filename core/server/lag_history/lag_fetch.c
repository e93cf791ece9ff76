/* lag_fetch.c - see lag_fetch.h. */
#include "server/lag_history/lag_fetch.h"

#include "base/jsonwrite.h"
#include "cluster/controller/controller.h"

enum {
    FETCH_WAIT_MS = 250, /* for the contact with the majority */
    FETCH_RETRY_MS = 30000,
    FETCH_CHILD_MS = 60000,
};

static void fetch_begin(struct env_timer *timer);
static void fetch_start_child(struct lag_fetch *fetch);

static void fetch_set_timer(struct lag_fetch *fetch, int64_t delay_ms)
{
    fetch->timer.fire = fetch_begin;
    env_timer_set(fetch->env, &fetch->timer, delay_ms);
}

/* A file that is full of newer samples is not a failure. */
static void fetch_end(struct lag_fetch *fetch)
{
    bool has_failed = fetch->err && fetch->err != ERR_TOO_LARGE;

    arena_reset(&fetch->arena);
    fetch->is_running = false;
    if (fetch->is_stopped) {
        fetch->ended(fetch->arg);
    } else if (fetch->is_due) {
        fetch_set_timer(fetch, 0);
    } else if (has_failed) {
        fetch->failure = fetch->why;
        fetch->is_due = true;
        fetch_set_timer(fetch, FETCH_RETRY_MS);
    }
}

static void fetch_store(struct work *work)
{
    struct lag_fetch *fetch = container_of(work, struct lag_fetch, work);
    const struct lag_history_options *options = fetch->options;

    /* The journal may need as much again. */
    fetch->err = disk_free_bytes(fetch->env->disk, options->data_folder) <
                         options->reserve_bytes + 2 * fetch->copy.len
                     ? why_set(&fetch->why, ERR_FULL, "the disk is nearly full")
                     : lag_db_write_copy(fetch->db, fetch->copy, fetch->now_ms,
                                         &fetch->why);
}

static void fetch_stored(struct work *work)
{
    struct lag_fetch *fetch = container_of(work, struct lag_fetch, work);

    if (fetch->err || fetch->is_stopped) {
        fetch_end(fetch);
    } else {
        arena_reset(&fetch->arena);
        fetch_start_child(fetch);
    }
}

static void fetch_child_ended(struct child_run *child, struct str output,
                              const char *failure)
{
    struct lag_fetch *fetch = container_of(child, struct lag_fetch, child);

    fetch->err = lag_child_error(child, output, failure, &fetch->why);
    if (fetch->err || output.len == 0 || fetch->is_stopped) {
        fetch_end(fetch);
        return;
    }
    fetch->copy = output;
    fetch->work = (struct work){.run = fetch_store,
                                .done = fetch_stored,
                                .key = fetch->key,
                                .may_be_slow = true};
    env_work(fetch->env, &fetch->work);
}

static void fetch_start_child(struct lag_fetch *fetch)
{
    const struct lag_history_options *options = fetch->options;

    fetch->child = (struct child_run){
        .input =
            JSON_PRINT(&fetch->arena,
                       JSON_BYTES("data_folder", str_of(options->data_folder)),
                       JSON_NUMBER("since", fetch->now_ms - options->keep_ms),
                       JSON_NUMBER("until", fetch->now_ms)),
        .arena = &fetch->arena,
        .timeout_ms = FETCH_CHILD_MS,
        .done = fetch_child_ended};
    lag_child_start(&fetch->child, options);
}

static void fetch_begin(struct env_timer *timer)
{
    struct lag_fetch *fetch = container_of(timer, struct lag_fetch, timer);
    const struct controller *controller = fetch->options->controller;

    if (!controller_may_lead(controller)) {
        fetch_set_timer(fetch, FETCH_WAIT_MS);
        return;
    }
    fetch->is_due = false;
    fetch->is_running = true;
    fetch->failure.text[0] = '\0';
    fetch->now_ms =
        env_expiry_time(fetch->env, env_now_ms(fetch->env) +
                                        controller_agreed_clock_ms(controller));
    fetch_start_child(fetch);
}

void lag_fetch_request(struct lag_fetch *fetch)
{
    struct controller *controller = fetch->options->controller;

    if (!controller_is_clustered(controller)) {
        return;
    }
    fetch->env = loop_env(controller_loop(controller));
    fetch->is_due = true;
    fetch->failure.text[0] = '\0';
    if (!fetch->is_running) {
        fetch_set_timer(fetch, 0);
    }
}

void lag_fetch_review(struct lag_fetch *fetch, bool has_gap)
{
    const struct brokers *brokers =
        controller_state(fetch->options->controller)->brokers;
    uint64_t digest = 0;

    /* Each registration has an epoch of its own. */
    for (int32_t i = 0; brokers != NULL && i < brokers->count; i++) {
        if (brokers->items[i].state == BROKER_LIVE) {
            digest = digest * 31 + (uint64_t)brokers->items[i].epoch;
        }
    }
    if (has_gap || digest != fetch->brokers) {
        fetch->brokers = digest;
        lag_fetch_request(fetch);
    }
}

bool lag_fetch_is_under_way(const struct lag_fetch *fetch)
{
    return fetch->is_running ||
           (fetch->is_due && fetch->failure.text[0] == '\0');
}

void lag_fetch_stop(struct lag_fetch *fetch)
{
    fetch->is_stopped = true;
    if (fetch->env != NULL) {
        env_timer_stop(fetch->env, &fetch->timer);
    }
    (void)child_run_kill(&fetch->child);
}
