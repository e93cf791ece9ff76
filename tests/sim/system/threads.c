/* threads.c - threads as coroutines, with their locks and conditions.
 *
 * A thread that may run is an event of the clock. It wakes after a random
 * delay, so the seed decides the order of threads. */
#include "sim/system/system_private.h"

#include <link.h>
#include <pthread.h>
#include <string.h>
#include <ucontext.h>

enum {
    STACK_BYTES = 1 << 20,
    WAKE_US_MAX = 100,
    PAUSE_LOOK_US = 50000,
    LOCALS_BYTES_MAX = 8192
};

/* Lies in the memory of its process. */
struct thread {
    struct list node;
    struct process *process;
    const void *channel; /* that it waits for */
    struct simevent event;
    void *(*run)(void *arg);
    void *arg;
    bool has_ended;
    ucontext_t context;
    char locals[LOCALS_BYTES_MAX];
};

/* Takes the place of a pthread_mutex_t. SQLite locks recursively. */
struct mutex {
    struct thread *owner;
    int depth;
    int waiters;
};

static ucontext_t scheduler;
static struct thread *running;
/* The _Thread_local variables of the executable, which are all zero at first.
 */
static void *locals;
static size_t locals_bytes;

static int threads_find_locals(struct dl_phdr_info *info, size_t size,
                               void *arg)
{
    for (int i = 0; i < info->dlpi_phnum; i++) {
        if (info->dlpi_phdr[i].p_type == PT_TLS) {
            must(info->dlpi_phdr[i].p_filesz == 0);
            locals = info->dlpi_tls_data;
            locals_bytes = info->dlpi_phdr[i].p_memsz;
        }
    }
    return 1; /* the executable comes first */
}

void threads_open(void)
{
    dl_iterate_phdr(threads_find_locals, NULL);
    must(locals != NULL && locals_bytes <= LOCALS_BYTES_MAX);
}

static void thread_run_after(struct thread *thread, int64_t time_us)
{
    simclock_put(&sys.clock, &thread->event,
                 time_us + 1 + random_below(WAKE_US_MAX));
}

static void thread_resume(struct simevent *event)
{
    struct thread *thread = container_of(event, struct thread, event);
    int64_t paused_until_ms = thread->process->machine->paused_until_ms;

    if (paused_until_ms > now_ms()) {
        thread_run_after(thread, sys.clock.now_us + PAUSE_LOOK_US);
        return;
    }
    running = thread;
    process_enter(thread->process);
    memcpy(locals, thread->locals, locals_bytes);
    swapcontext(&scheduler, &thread->context);
    memcpy(running->locals, locals, locals_bytes);
    current = NULL;
}

static void thread_main(void)
{
    running->run(running->arg);
    running->has_ended = true;
    list_remove(&running->node);
    threads_wake(current, running);
}

static void thread_init_context(ucontext_t *context, void *stack)
{
    getcontext(context);
    context->uc_stack = (stack_t){.ss_sp = stack, .ss_size = STACK_BYTES};
    context->uc_link = &scheduler;
    makecontext(context, thread_main, 0);
}

struct thread *thread_start(struct process *process, void *(*run)(void *arg),
                            void *arg)
{
    struct thread *thread = memory_take(&process->memory, sizeof(*thread));

    *thread = (struct thread){.process = process,
                              .event.fire = thread_resume,
                              .run = run,
                              .arg = arg};
    thread_init_context(&thread->context,
                        memory_take(&process->memory, STACK_BYTES));
    list_push(&process->threads, &thread->node);
    thread_run_after(thread, sys.clock.now_us);
    return thread;
}

bool thread_wait(const void *channel, int64_t deadline_us)
{
    running->channel = channel;
    if (deadline_us != NEVER) {
        thread_run_after(running, deadline_us);
    }
    swapcontext(&running->context, &scheduler);
    running->channel = NULL;
    return sys.clock.now_us < deadline_us;
}

void thread_sleep_us(int64_t us)
{
    thread_wait(NULL, sys.clock.now_us + us);
}

void sleep_ms(int64_t ms)
{
    thread_sleep_us(ms * 1000);
}

static bool threads_wake_one(struct process *process, const void *channel)
{
    list_each(node, &process->threads)
    {
        struct thread *thread = container_of(node, struct thread, node);

        if (thread->channel == channel) {
            thread->channel = NULL;
            thread_run_after(thread, sys.clock.now_us);
            return true;
        }
    }
    return false;
}

void threads_wake(struct process *process, const void *channel)
{
    while (threads_wake_one(process, channel)) {
    }
}

void threads_end(struct process *process)
{
    list_each(node, &process->threads)
    {
        simclock_remove(&sys.clock,
                        &container_of(node, struct thread, node)->event);
    }
    if (process == current) {
        setcontext(&scheduler);
    }
}

static int thread_create(struct thread **thread, const void *attributes,
                         void *(*run)(void *arg), void *arg)
{
    *thread = thread_start(current, run, arg);
    return 0;
}
REPLACE(pthread_create, thread_create);

static int thread_join(const struct thread *thread, void **result)
{
    while (!thread->has_ended) {
        thread_wait(thread, NEVER);
    }
    return 0;
}
REPLACE(pthread_join, thread_join);

static int mutex_trylock(struct mutex *mutex)
{
    if (mutex->depth > 0 && mutex->owner != running) {
        return EBUSY;
    }
    mutex->owner = running;
    mutex->depth++;
    return 0;
}
REPLACE(pthread_mutex_trylock, mutex_trylock);

static int mutex_lock(struct mutex *mutex)
{
    while (mutex_trylock(mutex) != 0) {
        mutex->waiters++;
        thread_wait(mutex, NEVER);
        mutex->waiters--;
    }
    return 0;
}
REPLACE(pthread_mutex_lock, mutex_lock);

static int mutex_unlock(struct mutex *mutex)
{
    must(mutex->depth > 0 && mutex->owner == running);
    if (--mutex->depth == 0 && mutex->waiters > 0) {
        threads_wake(current, mutex);
    }
    return 0;
}
REPLACE(pthread_mutex_unlock, mutex_unlock);

/* until: on the monotonic clock; NULL: no limit. */
static int condition_wait_until(const void *condition, struct mutex *mutex,
                                const struct timespec *until)
{
    bool is_woken;

    mutex_unlock(mutex);
    is_woken =
        thread_wait(condition, until == NULL ? NEVER
                                             : until->tv_sec * 1000000 +
                                                   until->tv_nsec / 1000);
    mutex_lock(mutex);
    return is_woken ? 0 : ETIMEDOUT;
}
REPLACE(pthread_cond_timedwait, condition_wait_until);

static int condition_wait(const void *condition, struct mutex *mutex)
{
    return condition_wait_until(condition, mutex, NULL);
}
REPLACE(pthread_cond_wait, condition_wait);

static int condition_signal(const void *condition)
{
    threads_wake_one(current, condition);
    return 0;
}
REPLACE(pthread_cond_signal, condition_signal);

static int condition_broadcast(const void *condition)
{
    threads_wake(current, condition);
    return 0;
}
REPLACE(pthread_cond_broadcast, condition_broadcast);
