/* machine.c - clocks, random numbers and limits, and the calls that must not
 * reach the real machine. */
#include "sim/system/system_private.h"

#include <sys/resource.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

static int machine_clock(clockid_t clock, struct timespec *out)
{
    int64_t us = sys.clock.now_us;

    if (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE) {
        us += (sys.clock.wall_start_ms + current->machine->skew_ms) * 1000;
    }
    *out = (struct timespec){us / 1000000, us % 1000000 * 1000};
    return 0;
}
REPLACE(clock_gettime, machine_clock);

static time_t machine_time(time_t *out)
{
    time_t seconds = (true_wall_ms() + current->machine->skew_ms) / 1000;

    if (out != NULL) {
        *out = seconds;
    }
    return seconds;
}
REPLACE(time, machine_time);

static int machine_time_of_day(struct timeval *out)
{
    *out = (struct timeval){.tv_sec = machine_time(NULL)};
    return 0;
}
REPLACE(gettimeofday, machine_time_of_day);

static int machine_usleep(useconds_t us)
{
    thread_sleep_us(us);
    return 0;
}
REPLACE(usleep, machine_usleep);

static int machine_nanosleep(const struct timespec *time)
{
    thread_sleep_us(time->tv_sec * 1000000 + time->tv_nsec / 1000);
    return 0;
}
REPLACE(nanosleep, machine_nanosleep);

static ssize_t machine_getrandom(uint8_t *into, size_t bytes)
{
    for (size_t i = 0; i < bytes; i++) {
        into[i] = (uint8_t)random_below(256);
    }
    return (ssize_t)bytes;
}
REPLACE(getrandom, machine_getrandom);

static int machine_rand_bytes(uint8_t *into, int bytes)
{
    return machine_getrandom(into, (size_t)bytes) == bytes;
}
REPLACE(RAND_bytes, machine_rand_bytes);

static int machine_limit(int resource, struct rlimit *out)
{
    out->rlim_cur = out->rlim_max =
        resource == RLIMIT_NOFILE ? FD_END - FD_FIRST : RLIM_INFINITY;
    return 0;
}
REPLACE(getrlimit, machine_limit);
REPLACE(getrlimit64, machine_limit);

static long machine_sysconf(int name)
{
    return name == _SC_PHYS_PAGES ? 1 << 20 : sysconf(name);
}
REPLACE(sysconf, machine_sysconf);

static void *machine_has_none(void)
{
    errno = ENOENT;
    return NULL;
}
REPLACE(fopen, machine_has_none); /* a broker reads only /proc and /sys so */
REPLACE(fopen64, machine_has_none);
REPLACE(getpwuid, machine_has_none);
REPLACE(mkdtemp, machine_has_none);

static long machine_ignores(void)
{
    return 0;
}
REPLACE(alarm, machine_ignores);
REPLACE(chmod, machine_ignores);
REPLACE(chown, machine_ignores);
REPLACE(fchmod, machine_ignores);
REPLACE(fchown, machine_ignores);
REPLACE(flock, machine_ignores);
REPLACE(geteuid, machine_ignores);
REPLACE(getpid, machine_ignores);
REPLACE(getuid, machine_ignores);
REPLACE(isatty, machine_ignores);
REPLACE(malloc_trim, machine_ignores);
REPLACE(nice, machine_ignores);
REPLACE(pthread_atfork, machine_ignores);
REPLACE(pthread_detach, machine_ignores);
REPLACE(pthread_kill, machine_ignores);
REPLACE(pthread_mutex_destroy, machine_ignores);
REPLACE(pthread_setname_np, machine_ignores);
REPLACE(pthread_sigmask, machine_ignores);
REPLACE(setpriority, machine_ignores);
REPLACE(setrlimit, machine_ignores);
REPLACE(setsockopt, machine_ignores);
REPLACE(signal, machine_ignores);
REPLACE(sigprocmask, machine_ignores);
REPLACE(streams_open, machine_ignores);

static long machine_lacks(void)
{
    return failure(ENOSYS);
}
REPLACE(chdir, machine_lacks);
REPLACE(execv, machine_lacks);
REPLACE(fallocate, machine_lacks);
REPLACE(fork, machine_lacks);
REPLACE(getifaddrs, machine_lacks);
REPLACE(kill, machine_lacks);
REPLACE(link, machine_lacks);
REPLACE(posix_spawn, machine_lacks);
REPLACE(posix_spawnp, machine_lacks);
REPLACE(readlink, machine_lacks);
REPLACE(sched_getaffinity, machine_lacks);
REPLACE(statfs, machine_lacks);
REPLACE(symlink, machine_lacks);
REPLACE(truncate, machine_lacks);
REPLACE(utimensat, machine_lacks);
