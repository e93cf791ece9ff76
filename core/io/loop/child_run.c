/* child_run.c - starts, feeds, times out and reaps a short child. */
#include "io/loop/child_run.h"

#include "io/loop/loop.h"

static void child_run_started(void *arg)
{
    child_read(((struct child_run *)arg)->child);
}

static void child_run_connected(void *arg, int socket)
{
    const struct child_run *run = arg;

    run->serve(run->serve_arg, socket);
}

static void child_run_output(void *arg, struct str bytes)
{
    struct child_run *run = arg;
    size_t total = run->output_bytes + bytes.len;

    if (total > run->room_bytes) {
        run->room_bytes = 2 * total;
        run->output = memcpy(arena_raw(run->arena, run->room_bytes),
                             run->output, run->output_bytes);
    }
    memcpy(run->output + run->output_bytes, bytes.ptr, bytes.len);
    run->output_bytes = total;
    child_read(run->child);
}

static void child_run_ended(void *arg, const char *failure)
{
    struct child_run *run = arg;

    run->child = NULL;
    env_timer_stop(loop_env(run->loop), &run->timer);
    run->done(run, str_sub(run->output, run->output_bytes), failure);
}

static void child_run_expire(struct env_timer *timer)
{
    struct child_run *run = container_of(timer, struct child_run, timer);

    run->is_late = true;
    child_kill(run->child);
}

void child_run_start(struct child_run *run)
{
    run->argv[0] = "tidemark";
    run->argv[1] = run->argument;
    run->argv[2] = NULL;
    run->room_bytes = 4096;
    run->output = arena_raw(run->arena, run->room_bytes);
    run->timer.fire = child_run_expire;
    env_timer_set(loop_env(run->loop), &run->timer, run->timeout_ms);
    run->child =
        child_start(&(struct child_options){.loop = run->loop,
                                            .argv = run->argv,
                                            .input = run->input,
                                            .started = child_run_started,
                                            .connected = child_run_connected,
                                            .output = child_run_output,
                                            .ended = child_run_ended,
                                            .arg = run});
}

bool child_run_kill(struct child_run *run)
{
    if (run->child == NULL) {
        return false;
    }
    child_kill(run->child);
    return true;
}
