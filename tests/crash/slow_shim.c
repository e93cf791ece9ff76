/*
 * A library to preload that makes a quick disk behave like a rented volume.
 * slow.py drives it.
 *
 *   SLOW_PROGRAM  the name of the process that it is for (tidemark)
 *   SLOW_CONTROL  a file with a struct control; it may change at any time
 *   SLOW_MEMINFO  a file that open() takes in place of /proc/meminfo
 *   SLOW_LOG      a file that gets a line for each sync and each cold read:
 *                 BEGIN END (microseconds) CALL THREAD BYTES PATH
 *   SLOW_FORGETS  if set, memory is short: a slow read leaves nothing cached,
 *                 and mincore() finds nothing
 *   SLOW_FILTER   if set, a seccomp filter kills the process at mincore() if
 *                 the value is "kill", and otherwise allows all calls
 *
 * Each sync takes sync_us longer, and any number of them overlap. A read that
 * misses the page cache waits for its bytes at read_rate, which all threads
 * share. While reads are slow, nothing is read ahead and RWF_NOWAIT is refused,
 * because both would load bytes without the delay.
 */
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/sendfile.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

enum { MILLION = 1000000, BLOCK_BYTES = 512 };

struct control {
    _Atomic int64_t sync_us;
    _Atomic int64_t read_rate; /* bytes a second; 0: no delay */
    _Atomic int64_t syncs;     /* the shim counts from here on */
    _Atomic int64_t cold_bytes;
};

/* A read that has begun. */
struct reading {
    int fd;
    int64_t rate;
    int64_t began_us;
    int64_t device_bytes;
};

static struct control unused;
static struct control *control = &unused;
static int log_fd = -1;
static bool forgets;
static _Atomic int64_t busy_until_us; /* when all reads so far have ended */

/* Declares `next`, the function that the shim replaces. */
#define FIND_NEXT(name)                                                        \
    static void *_Atomic found;                                                \
    if (found == NULL) {                                                       \
        found = dlsym(RTLD_NEXT, #name);                                       \
    }                                                                          \
    __typeof__(name) *next = __extension__(__typeof__(name) *) found

/* Whether this process runs the program that the shim is for. */
static bool is_for_us(void)
{
    const char *program = getenv("SLOW_PROGRAM");
    char exe[PATH_MAX] = "";

    syscall(SYS_readlinkat, AT_FDCWD, "/proc/self/exe", exe, sizeof exe - 1);
    const char *name = strrchr(exe, '/');
    return name != NULL &&
           strcmp(name + 1, program == NULL ? "tidemark" : program) == 0;
}

/* As systemd does for SystemCallFilter. */
static void filter_mincore(uint32_t action)
{
    struct sock_filter steps[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, 0), /* the number of the call */
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_mincore, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, action),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
    };
    struct sock_fprog program = {sizeof steps / sizeof *steps, steps};

    if (prctl(PR_SET_NO_NEW_PRIVS, 1L, 0L, 0L, 0L) != 0 ||
        prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program) != 0) {
        perror("seccomp");
        _exit(1);
    }
}

__attribute__((constructor)) static void slow_start(void)
{
    const char *path = getenv("SLOW_CONTROL");
    const char *log = getenv("SLOW_LOG");
    const char *filter = getenv("SLOW_FILTER");

    if (path == NULL || !is_for_us()) {
        return;
    }
    int fd = (int)syscall(SYS_openat, AT_FDCWD, path, O_RDWR);
    control =
        mmap(NULL, sizeof *control, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    if (control == MAP_FAILED) {
        perror(path);
        _exit(1);
    }
    syscall(SYS_close, fd);
    forgets = getenv("SLOW_FORGETS") != NULL;
    if (filter != NULL) {
        filter_mincore(strcmp(filter, "kill") == 0 ? SECCOMP_RET_KILL_PROCESS
                                                   : SECCOMP_RET_ALLOW);
    }
    if (log != NULL) {
        log_fd = (int)syscall(SYS_openat, AT_FDCWD, log,
                              O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644);
    }
}

static int64_t now_us(void)
{
    struct timespec at;

    clock_gettime(CLOCK_MONOTONIC, &at);
    return at.tv_sec * MILLION + at.tv_nsec / 1000;
}

static void sleep_until(int64_t us)
{
    struct timespec until = {us / MILLION, us % MILLION * 1000};

    while (now_us() < us) {
        clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &until, NULL);
    }
}

static void log_call(const char *call, int fd, int64_t began_us, int64_t bytes)
{
    if (log_fd < 0) {
        return;
    }
    char link[32];
    char path[PATH_MAX] = "?";
    char thread[17] = "main";
    char line[PATH_MAX + 128];
    int kept = errno;

    (void)snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    syscall(SYS_readlinkat, AT_FDCWD, link, path, sizeof path - 1);
    if (gettid() != getpid()) {
        prctl(PR_GET_NAME, thread);
    }
    int length = snprintf(line, sizeof line, "%lld %lld %s %s %lld %s\n",
                          (long long)began_us, (long long)now_us(), call,
                          thread, (long long)bytes, path);
    syscall(SYS_write, log_fd, line, (size_t)length);
    errno = kept;
}

int open(const char *path, int flags, ...)
{
    FIND_NEXT(open);
    const char *other =
        strcmp(path, "/proc/meminfo") == 0 ? getenv("SLOW_MEMINFO") : NULL;
    va_list rest;

    va_start(rest, flags);
    int mode = (flags & (O_CREAT | O_TMPFILE)) != 0 ? va_arg(rest, int) : 0;
    va_end(rest);
    return next(other == NULL ? path : other, flags, mode);
}

/* ---- syncs ---- */

static int sync_slowly(int (*next)(int), const char *call, int fd)
{
    int64_t began_us = now_us();
    int result = next(fd);

    sleep_until(now_us() + control->sync_us);
    control->syncs++;
    log_call(call, fd, began_us, 0);
    return result;
}

int fsync(int fd)
{
    FIND_NEXT(fsync);
    return sync_slowly(next, "fsync", fd);
}

int fdatasync(int fd)
{
    FIND_NEXT(fdatasync);
    return sync_slowly(next, "fdatasync", fd);
}

int syncfs(int fd)
{
    FIND_NEXT(syncfs);
    return sync_slowly(next, "syncfs", fd);
}

/* ---- reads ---- */

/* The bytes that this thread has read from devices. */
static int64_t device_bytes(void)
{
    struct rusage usage;

    getrusage(RUSAGE_THREAD, &usage);
    return usage.ru_inblock * BLOCK_BYTES;
}

static struct reading read_begin(int fd)
{
    struct reading reading = {.fd = fd, .rate = control->read_rate};

    if (reading.rate > 0) {
        (void)posix_fadvise(fd, 0, 0, POSIX_FADV_RANDOM);
        reading.began_us = now_us();
        reading.device_bytes = device_bytes();
    }
    return reading;
}

static ssize_t read_end(const struct reading *reading, ssize_t result)
{
    int64_t bytes =
        reading->rate > 0 ? device_bytes() - reading->device_bytes : 0;
    int64_t old = busy_until_us;
    int64_t until;

    if (bytes == 0) {
        return result;
    }
    do {
        until = (old > reading->began_us ? old : reading->began_us) +
                bytes * MILLION / reading->rate;
    } while (!atomic_compare_exchange_weak(&busy_until_us, &old, until));
    sleep_until(until);
    if (forgets) {
        (void)posix_fadvise(reading->fd, 0, 0, POSIX_FADV_DONTNEED);
    }
    control->cold_bytes += bytes;
    log_call("read", reading->fd, reading->began_us, bytes);
    return result;
}

ssize_t pread(int fd, void *into, size_t bytes, off_t position)
{
    FIND_NEXT(pread);
    struct reading reading = read_begin(fd);
    return read_end(&reading, next(fd, into, bytes, position));
}

ssize_t pread64(int fd, void *into, size_t bytes, off64_t position)
{
    return pread(fd, into, bytes, position);
}

ssize_t preadv2(int fd, const struct iovec *parts, int count, off_t position,
                int flags)
{
    FIND_NEXT(preadv2);
    if (control->read_rate > 0 && (flags & RWF_NOWAIT) != 0) {
        errno = EOPNOTSUPP;
        return -1;
    }
    struct reading reading = read_begin(fd);
    return read_end(&reading, next(fd, parts, count, position, flags));
}

int mincore(void *start, size_t bytes, unsigned char *pages)
{
    FIND_NEXT(mincore);
    int result = next(start, bytes, pages);

    if (forgets) {
        pages[0] = 0;
    }
    return result;
}

ssize_t sendfile(int to, int from, off_t *position, size_t bytes)
{
    FIND_NEXT(sendfile);
    struct reading reading = read_begin(from);
    return read_end(&reading, next(to, from, position, bytes));
}

ssize_t sendfile64(int to, int from, off64_t *position, size_t bytes)
{
    return sendfile(to, from, position, bytes);
}
