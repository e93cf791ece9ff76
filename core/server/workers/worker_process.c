/* worker_process.c - see worker_process.h. */
#include "server/workers/workers_private.h"

#include "base/mem.h"
#include "io/loop/child.h"

enum {
    PROCESS_BACKOFF_MS_MIN = 100,
    PROCESS_GRACE_MS = 1500, /* for the last commit, before SIGKILL */
    PROCESS_SILENCE_MS = 30000,
};

static int64_t process_now_ms(const struct worker_process *process)
{
    return env_now_ms(process->workers->task.env);
}

static void process_started(void *arg)
{
    struct worker_process *process = arg;

    process->pid = child_pid(process->child);
    child_read(process->child);
}

/* A worker needs no ACL: it reaches only the topics that a config names. */
static void process_connected(void *arg, int socket)
{
    const struct worker_process *process = arg;
    const struct workers_options *options = &process->workers->options;
    char *user =
        mem_printf("User:%s%s", process->type->user_prefix, process->argv[2]);

    options->serve(options->arg, socket,
                   &(struct principal){.name = str_of(user),
                                       .has_logged_in = true,
                                       .is_admin_socket = true});
    mem_free(user);
}

static void process_output(void *arg, struct str bytes)
{
    struct worker_process *process = arg;

    /* Output proves progress, but must not delay the SIGKILL of a worker that
     * was told to stop. */
    if (!process->is_told_to_stop) {
        process->due_ms = process_now_ms(process) + PROCESS_SILENCE_MS;
    }
    while (bytes.len > 0) {
        const char *end = memchr(bytes.ptr, '\n', bytes.len);
        size_t count = end == NULL ? bytes.len : (size_t)(end - bytes.ptr) + 1;

        process->row = mem_realloc(process->row, process->row_bytes + count);
        memcpy(process->row + process->row_bytes, bytes.ptr, count);
        process->row_bytes += count;
        bytes = str_sub(bytes.ptr + count, bytes.len - count);
        if (end != NULL) {
            process->type->row(process,
                               str_sub(process->row, process->row_bytes - 1));
            process->row_bytes = 0;
        }
    }
    child_read(process->child);
}

static void process_ended(void *arg, const char *failure)
{
    struct worker_process *process = arg;
    struct worker_process next = {.type = process->type,
                                  .workers = process->workers,
                                  .backoff_ms = process->backoff_ms,
                                  .restarts = process->restarts};

    if (!process->is_told_to_stop) {
        next.backoff_ms = MIN(MAX(2 * next.backoff_ms, PROCESS_BACKOFF_MS_MIN),
                              WORKER_BACKOFF_MS_MAX);
        next.due_ms = process_now_ms(process) + next.backoff_ms;
        next.restarts++;
        if (failure != NULL && !process->has_reported_failure) {
            process->type->failed(
                process,
                arena_printf(&process->arena,
                             "its worker has ended (%s); if this repeats, "
                             "check whether the machine has enough memory",
                             failure));
        }
    }
    arena_reset(&process->arena);
    mem_free(process->row);
    *process = next;
    controller_task_schedule(&process->workers->task, 0);
}

void worker_process_start(struct worker_process *process, const char *name,
                          struct str input)
{
    process->argv[0] = "tidemark";
    process->argv[1] = process->type->argument;
    process->argv[2] = name;
    process->child = child_start(&(struct child_options){
        .loop = controller_loop(process->workers->task.controller),
        .argv = process->argv,
        /* Lua frees thousands of blocks at once, and malloc would cache only 7
         * of each size. This makes a join a tenth faster. */
        .variable = "GLIBC_TUNABLES=glibc.malloc.tcache_count=2000",
        .input = input,
        .started = process_started,
        .connected = process_connected,
        .output = process_output,
        .ended = process_ended,
        .arg = process});
    process->due_ms = process_now_ms(process) + PROCESS_SILENCE_MS;
    controller_task_schedule(&process->workers->task, PROCESS_SILENCE_MS);
}

bool worker_process_is_due(struct worker_process *process)
{
    int64_t left_ms = process->due_ms - process_now_ms(process);

    if (left_ms > 0) {
        controller_task_schedule(&process->workers->task, left_ms);
    }
    return left_ms <= 0;
}

bool worker_process_watch(struct worker_process *process, bool is_outdated)
{
    if (process->child == NULL) {
        return false;
    }
    if (is_outdated && !process->is_told_to_stop) {
        process->is_told_to_stop = true;
        process->due_ms = process_now_ms(process) + PROCESS_GRACE_MS;
        child_terminate(process->child);
    }
    if (worker_process_is_due(process)) {
        if (!process->is_told_to_stop) {
            process->has_reported_failure = true;
            process->type->failed(
                process, STR_LIT("its worker has made no progress for 30 s; "
                                 "`tidemark cluster status` shows whether its "
                                 "topics can be read and written"));
        }
        child_kill(process->child);
    }
    return true;
}
