/* cached.c - asks the kernel which bytes of a file are in the page cache.
 *
 * RWF_NOWAIT adds nothing to the cost of a read. Where it is refused, mincore()
 * answers, for three more calls. cachestat() would not do: it also counts pages
 * that the disk has yet to deliver. Without any answer, bytes count as cold. */
#include "io/loop/cached.h"

#include "base/must.h"

#include <errno.h>
#include <pthread.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/uio.h>
#include <sys/wait.h>
#include <unistd.h>

enum {
    CACHED_CALL_BYTES = 4096, /* a smaller read costs as much */
    CACHED_SAMPLE_BYTES = 64 << 10,
    CACHED_MAP_PAGES = 512,
    CACHED_FRESH_FILES = 64,
};

struct cached_fresh {
    uint64_t turn;
    uint64_t from;
    uint64_t to;
    int fd;
};

/* Nothing in it outlasts a turn, so a loop may change its thread. */
static _Thread_local struct {
    uint64_t turn; /* 0: the thread runs no loop */
    uint64_t spent_bytes;
    bool is_required;
    bool is_limited;
    bool has_missed;
    struct cached_fresh fresh[CACHED_FRESH_FILES];
} cached;

static pthread_once_t cached_probed = PTHREAD_ONCE_INIT;
static bool cached_has_mincore;

void cached_next_turn(void)
{
    cached.turn++;
    cached.spent_bytes = 0;
}

void cached_note_fresh(int fd, uint64_t from, uint64_t to)
{
    cached.fresh[(unsigned)fd % CACHED_FRESH_FILES] =
        (struct cached_fresh){cached.turn, from, to, fd};
}

static bool cached_is_fresh(int fd, uint64_t position, size_t bytes)
{
    const struct cached_fresh *fresh =
        &cached.fresh[(unsigned)fd % CACHED_FRESH_FILES];

    return fresh->turn == cached.turn && fresh->fd == fd &&
           position >= fresh->from && position + bytes <= fresh->to;
}

/* A filter of system calls may kill the caller of mincore(), as systemd's
 * @system-service does. So under any filter, a child process tries it first. */
static void cached_probe(void)
{
    int status = -1;
    pid_t child;

    if (prctl(PR_GET_SECCOMP) <= 0) {
        cached_has_mincore = true;
        return;
    }
    child = fork();
    if (child == 0) {
        unsigned char page;

        (void)prctl(PR_SET_DUMPABLE, 0L);
        _exit(mincore(NULL, 0, &page) != 0);
    }
    while (child > 0 && waitpid(child, &status, 0) < 0 && errno == EINTR) {
    }
    cached_has_mincore = status == 0;
}

static bool cached_is_resident(int fd, uint64_t position, size_t bytes)
{
    size_t page = (size_t)sysconf(_SC_PAGESIZE);
    uint64_t end = position + bytes;
    bool is_resident;

    must(pthread_once(&cached_probed, cached_probe) == 0);
    is_resident = cached_has_mincore;
    for (uint64_t at = position - position % page; is_resident && at < end;
         at += CACHED_MAP_PAGES * page) {
        size_t span = (size_t)MIN(end - at, CACHED_MAP_PAGES * page);
        void *map = mmap(NULL, span, PROT_READ, MAP_SHARED, fd, (off_t)at);
        unsigned char pages[CACHED_MAP_PAGES];

        if (map == MAP_FAILED) {
            return false;
        }
        is_resident = mincore(map, span, pages) == 0;
        for (size_t i = 0; is_resident && i * page < span; i++) {
            is_resident = (pages[i] & 1) != 0;
        }
        (void)munmap(map, span);
    }
    return is_resident;
}

/* Gives the number of bytes read; -1: RWF_NOWAIT is refused. */
static ssize_t cached_read_nowait(int fd, uint64_t position, struct iovec into)
{
    ssize_t got = preadv2(fd, &into, 1, (off_t)position, RWF_NOWAIT);

    return got < 0 && errno == EAGAIN ? 0 : got;
}

bool cached_read(int fd, uint64_t position, void *into, size_t bytes)
{
    bool is_fresh = cached_is_fresh(fd, position, bytes);
    struct iovec part = {into, bytes};
    ssize_t got = is_fresh ? -1 : cached_read_nowait(fd, position, part);

    if (got < 0 && (is_fresh || cached_is_resident(fd, position, bytes))) {
        got = pread(fd, into, bytes, (off_t)position);
    }
    return got == (ssize_t)bytes;
}

/* Samples will do, because the kernel loads and evicts long runs of pages. */
bool cached_has(int fd, uint64_t position, size_t bytes)
{
    uint64_t last = position + bytes - 1;
    uint8_t byte = 0;
    ssize_t got = 1;

    if (bytes == 0 || cached_is_fresh(fd, position, bytes)) {
        return true;
    }
    for (uint64_t at = position; got == 1 && at < last + CACHED_SAMPLE_BYTES;
         at += CACHED_SAMPLE_BYTES) {
        got = cached_read_nowait(fd, MIN(at, last), (struct iovec){&byte, 1});
    }
    return got < 0 ? cached_is_resident(fd, position, bytes) : got == 1;
}

/* ---- attempts ---- */

void cached_begin_unlimited(void)
{
    must(!cached.is_required);
    cached.is_required = true;
}

void cached_begin(void)
{
    cached_begin_unlimited();
    cached.is_limited = cached.turn > 0;
}

bool cached_end(void)
{
    bool has_missed = cached.has_missed;

    cached.is_required = cached.is_limited = cached.has_missed = false;
    return !has_missed;
}

bool cached_is_required(void)
{
    return cached.is_required;
}

bool cached_has_missed(void)
{
    return cached.has_missed;
}

void cached_expect(uint64_t bytes)
{
    if (cached.is_limited && cached.spent_bytes + bytes > CACHED_TURN_BYTES) {
        cached.has_missed = true;
    }
}

bool cached_attempt_read(int fd, uint64_t position, void *into, size_t bytes)
{
    cached_expect(bytes);
    if (!cached.has_missed) {
        cached.spent_bytes += MAX(bytes, (size_t)CACHED_CALL_BYTES);
        cached.has_missed = !cached_read(fd, position, into, bytes);
    }
    return !cached.has_missed;
}
