/* sql_bounds.c - the time, memory and priority of a process that runs queries.
 *
 * A signal looks at the clock some times a second. When the time is over it
 * interrupts the engine, which fails the query within milliseconds. A function
 * that works for long on one large value does not notice that: then the signal
 * ends the process. It also ends a query whose output nobody reads, because
 * that query keeps a segment open and keeps SQLite from shortening its WAL. */
#include "tools/sql/sql_bounds.h"

#include "base/must.h"
#include "base/units.h"
#include "config/settings/machine.h"
#include "base/libraries.h"

#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

enum {
    BOUNDS_NICE = 10,
    BOUNDS_MEMORY_MIB = 256,
    BOUNDS_TICK_MS = 50,
    BOUNDS_GRACE_MS = 400,
    BOUNDS_PAUSE_TIMEOUTS = 60, /* the longest pause, in timeouts */
    /* Beside what SQLite takes: rows that wait to be printed, answers. */
    BOUNDS_OTHER_BYTES = 256 << 20,
};

/* Read by the signal's handler. */
static struct {
    struct sql *volatile sql;
    volatile int64_t timeout_ms;
    volatile int64_t begun_ms;
    volatile int64_t paused_ms; /* 0: not paused */
    volatile bool is_over;
    char text[128]; /* what to say at the end */
} bounds;

static int64_t bounds_now_ms(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

/* Ends the process. Skips the text if stderr is a full pipe. */
static void bounds_exit(const char *text)
{
    struct pollfd error = {.fd = STDERR_FILENO, .events = POLLOUT};

    if (poll(&error, 1, 0) == 1) {
        (void)!write(STDERR_FILENO, text, strlen(text));
    }
    _exit(1);
}

/* SIGALRM. Calls only what a signal may. */
static void bounds_tick(int number)
{
    int64_t now_ms = bounds_now_ms();
    int64_t over_ms = now_ms - bounds.begun_ms - bounds.timeout_ms;

    (void)number;
    if (bounds.paused_ms != 0 &&
        (now_ms - bounds.paused_ms) / BOUNDS_PAUSE_TIMEOUTS >
            bounds.timeout_ms) {
        bounds_exit("tidemark: the query waited too long for the reader of its "
                    "output; write the output to a file, or raise --timeout\n");
    }
    if (bounds.paused_ms != 0 || over_ms < 0) {
        return;
    }
    bounds.is_over = true;
    sql_interrupt(bounds.sql);
    if (over_ms > BOUNDS_GRACE_MS) {
        bounds_exit(bounds.text);
    }
}

void sql_bounds_lower_priority(struct sql *sql)
{
    if (!sql_is_remote(sql)) {
        (void)setpriority(PRIO_PROCESS, 0, BOUNDS_NICE);
    }
}

int64_t sql_bounds_default_memory(void)
{
    static int64_t bytes;

    if (bytes == 0) {
        uint64_t half_mib = machine_memory_bytes("") >> 21;

        bytes = (int64_t)MIN(half_mib, (uint64_t)BOUNDS_MEMORY_MIB) << 20;
    }
    return bytes;
}

void sql_bounds_limit_memory(int64_t bytes)
{
    long pages = 0; /* of data and stack: the sixth number */
    FILE *file = fopen("/proc/self/statm", "re");
    struct rlimit limit;

    libraries_load(); /* the limit may leave no room for them */
    (void)sql_bounds_default_memory(); /* before our own limit lowers it */
    if (file == NULL) {
        return;
    }
    if (fscanf(file, "%*s %*s %*s %*s %*s %ld", &pages) == 1 &&
        getrlimit(RLIMIT_DATA, &limit) == 0) {
        rlim_t most =
            (rlim_t)pages * (rlim_t)sysconf(_SC_PAGESIZE) + (rlim_t)bytes;

        limit.rlim_cur = MIN(limit.rlim_max, most);
        (void)setrlimit(RLIMIT_DATA, &limit);
    }
    fclose(file);
}

void sql_bounds_start(struct sql *sql, int64_t timeout_ms, int64_t memory_bytes)
{
    struct sigaction action = {.sa_handler = bounds_tick,
                               .sa_flags = SA_RESTART};
    struct itimerval timer = {{0, BOUNDS_TICK_MS * 1000},
                              {0, BOUNDS_TICK_MS * 1000}};
    struct arena arena = {0};

    if (sql != NULL && sql_is_remote(sql)) {
        return;
    }
    sql_bounds_limit_memory(MIN(memory_bytes, INT64_MAX / 2) +
                            BOUNDS_OTHER_BYTES);
    if (timeout_ms == 0) {
        return;
    }
    snprintf(bounds.text, sizeof(bounds.text),
             "tidemark: the query took longer than %s; --timeout allows more\n",
             units_duration_text(&arena, timeout_ms));
    arena_reset(&arena);
    bounds.sql = sql;
    bounds.timeout_ms = timeout_ms;
    bounds.begun_ms = bounds_now_ms();
    must(sigaction(SIGALRM, &action, NULL) == 0);
    must(setitimer(ITIMER_REAL, &timer, NULL) == 0);
}

void sql_bounds_pause(void)
{
    bounds.paused_ms = bounds_now_ms();
}

void sql_bounds_resume(void)
{
    bounds.begun_ms += bounds_now_ms() - bounds.paused_ms;
    bounds.paused_ms = 0;
}

void sql_bounds_stop(void)
{
    must(setitimer(ITIMER_REAL, &(struct itimerval){0}, NULL) == 0);
}

const char *sql_bounds_over(void)
{
    return bounds.is_over ? bounds.text : NULL;
}
