/* cluster_time.c - see cluster_time.h. */
#include "io/loop/cluster_time.h"

#include "base/must.h"
#include "io/loop/clock.h"
#include "io/loop/env.h"

#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

/* The varying delay of heartbeats must not make the time jump about. */
enum { CLUSTER_TIME_JITTER_MS = 500 };

/* The majority's time minus the monotonic time; 0: none. It moves to shared
 * memory when the first child starts. */
static _Atomic int64_t unshared_offset_ms;
static _Atomic int64_t *_Atomic current_offset_ms = &unshared_offset_ms;
static int shared_fd = -1;
static bool is_disputed;

int64_t cluster_time_correct(int64_t wall_ms)
{
    int64_t distance_ms = *current_offset_ms;
    int64_t agreed_ms =
        distance_ms == 0 ? wall_ms : distance_ms + clock_now_us() / 1000;

    return llabs(wall_ms - agreed_ms) < ENV_CLOCKS_DIFFER_MS ? wall_ms
                                                             : agreed_ms;
}

static int64_t cluster_time_machine_ms(void)
{
    struct timespec now;

    (void)clock_gettime(CLOCK_REALTIME, &now);
    return now.tv_sec * INT64_C(1000) + now.tv_nsec / 1000000;
}

int64_t cluster_time_now_ms(void)
{
    return cluster_time_correct(cluster_time_machine_ms());
}

int64_t cluster_time_lag_ms(void)
{
    int64_t own_ms = cluster_time_machine_ms();
    int64_t lag_ms = cluster_time_correct(own_ms) - own_ms;

    return MAX(lag_ms, 0);
}

void cluster_time_set(int64_t wall_ms)
{
    int64_t distance_ms = wall_ms == 0 ? 0 : wall_ms - clock_now_us() / 1000;

    is_disputed = false;
    if (llabs(distance_ms - *current_offset_ms) > CLUSTER_TIME_JITTER_MS) {
        *current_offset_ms = distance_ms;
    }
}

void cluster_time_dispute(void)
{
    is_disputed = true;
}

bool cluster_time_is_unknown(void)
{
    return is_disputed && *current_offset_ms == 0;
}

int cluster_time_share(void)
{
    _Atomic int64_t *shared = MAP_FAILED;
    int fd;

    if (shared_fd >= 0) {
        return shared_fd;
    }
    fd = memfd_create("time", MFD_CLOEXEC);
    if (fd < 0) {
        return -1;
    }
    if (ftruncate(fd, sizeof(*shared)) == 0) {
        shared = mmap(NULL, sizeof(*shared), PROT_READ | PROT_WRITE, MAP_SHARED,
                      fd, 0);
    }
    if (shared == MAP_FAILED) {
        close(fd);
        return -1;
    }
    *shared = unshared_offset_ms;
    current_offset_ms = shared;
    shared_fd = fd;
    return fd;
}

void cluster_time_follow(int fd)
{
    _Atomic int64_t *shared =
        mmap(NULL, sizeof(*shared), PROT_READ, MAP_SHARED, fd, 0);

    must(shared != MAP_FAILED);
    current_offset_ms = shared;
    close(fd);
}
