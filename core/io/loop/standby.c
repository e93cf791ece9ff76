/* standby.c - see standby.h. The lock orders the two threads' use of the loop.
 */
#include "io/loop/standby.h"

#include "base/mem.h"
#include "base/must.h"
#include "io/loop/loop_private.h"
#include <time.h>

enum { STANDBY_LOOK_NS = 20000000, STANDBY_NS_PER_S = 1000000000 };

struct standby {
    struct loop *loop;
    pthread_t thread;
    pthread_mutex_t lock; /* guards all below */
    pthread_cond_t change;
    uint64_t offers;
    bool is_offered;
    bool has_loop;
    bool is_resting; /* until the next offer */
    bool is_closing;
};

static void standby_lock(struct standby *standby)
{
    must(pthread_mutex_lock(&standby->lock) == 0);
}

static void standby_unlock(struct standby *standby)
{
    must(pthread_mutex_unlock(&standby->lock) == 0);
}

static void standby_wait(struct standby *standby)
{
    must(pthread_cond_wait(&standby->change, &standby->lock) == 0);
}

static void standby_sleep(struct standby *standby)
{
    uint64_t ns = uv_hrtime() + STANDBY_LOOK_NS;
    struct timespec until = {.tv_sec = (time_t)(ns / STANDBY_NS_PER_S),
                             .tv_nsec = (long)(ns % STANDBY_NS_PER_S)};

    (void)pthread_cond_timedwait(&standby->change, &standby->lock, &until);
}

static void standby_run_loop(struct standby *standby)
{
    standby->has_loop = true;
    while (standby->is_offered) {
        standby_unlock(standby);
        loop_run_turn(standby->loop);
        standby_lock(standby);
    }
    standby->has_loop = false;
    pthread_cond_signal(&standby->change);
}

static void *standby_thread(void *arg)
{
    struct standby *standby = arg;

    pthread_setname_np(pthread_self(), "standby");
    standby_lock(standby);
    while (!standby->is_closing) {
        uint64_t seen = standby->offers;

        standby_sleep(standby);
        if (standby->offers != seen || standby->is_closing) {
            continue;
        }
        if (standby->is_offered) {
            standby_run_loop(standby);
        } else {
            standby->is_resting = true;
            standby_wait(standby);
        }
    }
    standby_unlock(standby);
    return NULL;
}

void standby_offer_loop(struct standby *standby)
{
    standby_lock(standby);
    standby->offers++;
    standby->is_offered = true;
    if (standby->is_resting) {
        standby->is_resting = false;
        pthread_cond_signal(&standby->change);
    }
    standby_unlock(standby);
}

void standby_take_loop(struct standby *standby)
{
    standby_lock(standby);
    standby->is_offered = false;
    while (standby->has_loop) {
        uv_async_send(&standby->loop->wake);
        standby_wait(standby);
    }
    standby_unlock(standby);
}

static void standby_free(struct standby *standby)
{
    must(pthread_cond_destroy(&standby->change) == 0);
    must(pthread_mutex_destroy(&standby->lock) == 0);
    mem_free(standby);
}

struct standby *standby_open(struct loop *loop)
{
    struct standby *standby = MEM_NEW(struct standby);

    standby->loop = loop;
    must(pthread_mutex_init(&standby->lock, NULL) == 0);
    must(uv_cond_init(&standby->change) == 0); /* on the monotonic clock */
    if (loop_thread_start(&standby->thread, 0, standby_thread, standby) != 0) {
        standby_free(standby);
        return NULL;
    }
    return standby;
}

void standby_close(struct standby *standby)
{
    if (standby == NULL) {
        return;
    }
    standby_lock(standby);
    standby->is_closing = true;
    pthread_cond_signal(&standby->change);
    standby_unlock(standby);
    must(pthread_join(standby->thread, NULL) == 0);
    standby_free(standby);
}
