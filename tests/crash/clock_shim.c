/* A library to preload into the release binary: it shifts the wall clock.
 *
 *   CLOCK_FILE  holds the shift in seconds, as a native int64_t. A test may
 *               overwrite it while the process runs.
 *   CLOCK_HELD  if it is set, the wall clock stays at the time of the start,
 *               plus the shift. */
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static const volatile int64_t *shift;
static struct timespec held; /* zero: the clock runs */

__attribute__((constructor)) static void clock_start(void)
{
    const char *path = getenv("CLOCK_FILE");
    int fd = path == NULL ? -1 : open(path, O_RDONLY | O_CLOEXEC);

    if (fd >= 0) {
        shift = mmap(NULL, sizeof(*shift), PROT_READ, MAP_SHARED, fd, 0);
        close(fd);
    }
    if (getenv("CLOCK_HELD") != NULL) {
        syscall(SYS_clock_gettime, CLOCK_REALTIME, &held);
    }
}

int clock_gettime(clockid_t clock, struct timespec *now)
{
    int result = (int)syscall(SYS_clock_gettime, clock, now);

    if (shift != NULL && clock == CLOCK_REALTIME) {
        *now = held.tv_sec != 0 ? held : *now;
        now->tv_sec += *shift;
    }
    return result;
}

time_t time(time_t *out)
{
    struct timespec now;

    clock_gettime(CLOCK_REALTIME, &now);
    if (out != NULL) {
        *out = now.tv_sec;
    }
    return now.tv_sec;
}
