/*
 * A library to preload that makes a quick disk behave like a rented volume, or
 * like a worn disk with bad sectors. slow.py drives it.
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
 *
 * Bad bytes belong to an inode, are never cached, and heal when they are
 * written. As in Linux, a read stops short before them, and a read that begins
 * in them fails with EIO; with RWF_NOWAIT, it fails with EAGAIN. With O_DIRECT,
 * the whole read fails.
 */
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <pthread.h>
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
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

enum { MILLION = 1000000, BLOCK_BYTES = 512 };
enum { FLAWS_MAX = 4096, FLAW_PIECES = 8, PAGE_BYTES = 4096 };

struct range {
    int64_t from;
    int64_t to;
};

/* A bad range of a file. Writes into its middle split it into pieces. */
struct flaw {
    uint64_t inode;
    struct range pieces[FLAW_PIECES];
};

struct control {
    _Atomic int64_t sync_us;
    _Atomic int64_t read_rate; /* bytes a second; 0: no delay */
    _Atomic int64_t syncs;     /* the shim counts from here on */
    _Atomic int64_t cold_bytes;
    _Atomic int64_t failed_reads;
    _Atomic int64_t flaw_count; /* slow.py raises it after it adds a flaw */
    struct flaw flaws[FLAWS_MAX];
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
static pthread_mutex_t flaws_lock = PTHREAD_MUTEX_INITIALIZER;

/* The file that this thread has mapped last, for mincore(). */
static _Thread_local struct {
    void *start;
    int fd;
    off_t position;
} mapped;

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

/* ---- bad sectors ---- */

/* How many of these bytes come before the first bad one. */
static size_t good_bytes(int fd, off_t position, size_t bytes)
{
    struct stat info;

    if (control->flaw_count == 0 || fstat(fd, &info) != 0) {
        return bytes;
    }
    pthread_mutex_lock(&flaws_lock);
    for (int64_t i = 0; i < control->flaw_count; i++) {
        const struct flaw *flaw = &control->flaws[i];

        for (int k = 0; flaw->inode == info.st_ino && k < FLAW_PIECES; k++) {
            struct range bad = flaw->pieces[k];
            int64_t first = bad.from > position ? bad.from : position;

            if (first < bad.to && first < info.st_size &&
                (size_t)(first - position) < bytes) {
                bytes = (size_t)(first - position);
            }
        }
    }
    pthread_mutex_unlock(&flaws_lock);
    return bytes;
}

/* Shortens a read to its good bytes. False: it fails, and errno is set. */
static bool may_read(int fd, off_t position, size_t *bytes)
{
    size_t good = good_bytes(fd, position, *bytes);

    if (good < *bytes && (good == 0 || (fcntl(fd, F_GETFL) & O_DIRECT) != 0)) {
        control->failed_reads++;
        errno = EIO;
        return false;
    }
    *bytes = good;
    return true;
}

/* If all pieces are in use, the new one heals too. */
static void flaw_add(struct flaw *flaw, struct range piece)
{
    for (int k = 0; k < FLAW_PIECES; k++) {
        if (flaw->pieces[k].from >= flaw->pieces[k].to) {
            flaw->pieces[k] = piece;
            return;
        }
    }
}

static void flaw_heal(struct flaw *flaw, struct range written)
{
    for (int k = 0; k < FLAW_PIECES; k++) {
        struct range bad = flaw->pieces[k];

        if (bad.from < written.to && written.from < bad.to) {
            flaw->pieces[k].to = written.from;
            flaw_add(flaw, (struct range){written.to, bad.to});
        }
    }
}

/* Takes and returns the result of a write. */
static ssize_t heal(int fd, off_t position, ssize_t written)
{
    struct stat info;

    if (written <= 0 || control->flaw_count == 0 || fstat(fd, &info) != 0) {
        return written;
    }
    pthread_mutex_lock(&flaws_lock);
    for (int64_t i = 0; i < control->flaw_count; i++) {
        if (control->flaws[i].inode == info.st_ino) {
            flaw_heal(&control->flaws[i],
                      (struct range){position, position + written});
        }
    }
    pthread_mutex_unlock(&flaws_lock);
    return written;
}

ssize_t pwrite(int fd, const void *data, size_t bytes, off_t position)
{
    FIND_NEXT(pwrite);
    return heal(fd, position, next(fd, data, bytes, position));
}

ssize_t pwritev(int fd, const struct iovec *parts, int count, off_t position)
{
    FIND_NEXT(pwritev);
    return heal(fd, position, next(fd, parts, count, position));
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
    if (!may_read(fd, position, &bytes)) {
        return -1;
    }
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
    struct iovec first = count > 0 ? parts[0] : (struct iovec){0};

    if (control->flaw_count > 0 && count > 0) { /* a read may be short */
        if ((flags & RWF_NOWAIT) != 0 && first.iov_len > 0 &&
            good_bytes(fd, position, 1) == 0) {
            errno = EAGAIN;
            return -1;
        }
        if (!may_read(fd, position, &first.iov_len)) {
            return -1;
        }
        parts = &first;
        count = 1;
    }
    struct reading reading = read_begin(fd);
    return read_end(&reading, next(fd, parts, count, position, flags));
}

void *mmap(void *start, size_t bytes, int access, int flags, int fd,
           off_t position)
{
    FIND_NEXT(mmap);
    mapped.start = next(start, bytes, access, flags, fd, position);
    mapped.fd = fd;
    mapped.position = position;
    return mapped.start;
}

int mincore(void *start, size_t bytes, unsigned char *pages)
{
    FIND_NEXT(mincore);
    int result = next(start, bytes, pages);

    if (forgets) {
        pages[0] = 0;
    }
    for (size_t at = 0; result == 0 && start == mapped.start && at < bytes;
         at += PAGE_BYTES) {
        if (good_bytes(mapped.fd, mapped.position + (off_t)at, PAGE_BYTES) <
            PAGE_BYTES) {
            pages[at / PAGE_BYTES] = 0;
        }
    }
    return result;
}

ssize_t sendfile(int to, int from, off_t *position, size_t bytes)
{
    FIND_NEXT(sendfile);
    if (position != NULL && !may_read(from, *position, &bytes)) {
        return -1;
    }
    struct reading reading = read_begin(from);
    return read_end(&reading, next(to, from, position, bytes));
}

ssize_t sendfile64(int to, int from, off64_t *position, size_t bytes)
{
    return sendfile(to, from, position, bytes);
}
