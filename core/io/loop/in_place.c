/* in_place.c - a loop runs a small sync itself, between two turns.
 *
 * On a quick disk, handing the job to a thread costs as much CPU time as the
 * sync.
 *
 * 1. in_place_hold() keeps the job, if the disk has been quick.
 * 2. The loop goes on without sleeping, so more appends may join the job.
 * 3. After a turn that had nothing to do, the loop runs the job. If no such
 *    turn comes in time, or disk threads are busy, a thread gets the job.
 *
 * If the sync hangs, the standby runs the loop meanwhile. */
#include "io/loop/loop_private.h"

#include "io/loop/standby.h"

enum { IN_PLACE_HOLD_US = 300 };

/* Gives the held job to a disk thread. */
static void in_place_hand_over(struct loop *loop)
{
    struct work *work = loop->in_place.held;

    loop->in_place.held = NULL;
    work_submit(loop->loops->pool, work);
}

bool in_place_hold(struct loop *loop, struct work *work)
{
    struct in_place *place = &loop->in_place;

    if (place->held != NULL && place->held->key == work->key) {
        in_place_hand_over(loop);
        return false;
    }
    if (!work->is_small_sync || place->held != NULL || place->is_running) {
        return false;
    }
    place->held_us = clock_now_us();
    if (!sync_pace_allows(&place->pace, place->held_us)) {
        return false;
    }
    if (place->standby == NULL) {
        place->standby = standby_open(loop);
    }
    place->held = place->standby == NULL ? NULL : work;
    return place->held != NULL;
}

void in_place_prepare(struct loop *loop)
{
    if (loop->in_place.held != NULL) {
        loop->in_place.has_worked = false;
        loop->in_place.has_stopped = true;
        uv_stop(&loop->uv);
    }
}

static void in_place_run(struct loop *loop, struct work_lane *lane)
{
    struct in_place *place = &loop->in_place;
    struct work *work = place->held;

    place->held = NULL;
    place->is_running = true;
    work_begin(work);
    standby_offer_loop(place->standby);
    work_run_timed(work);
    standby_take_loop(place->standby);
    place->is_running = false;
    work_pool_release(loop->loops->pool, lane);
    uv_update_time(&loop->uv);
    work_finish(work, true);
    env_soon_run(loop); /* a loop that stops has no further turn */
}

bool in_place_step(struct loop *loop)
{
    struct in_place *place = &loop->in_place;
    bool has_stopped = place->has_stopped;
    struct work_lane *lane = NULL;

    place->has_stopped = false;
    if (place->held == NULL) {
        return has_stopped;
    }
    if (!place->has_worked && loop->undelivered == NULL) {
        lane = work_pool_claim(loop->loops->pool, place->held);
    } else if (clock_now_us() - place->held_us < IN_PLACE_HOLD_US) {
        return true;
    }
    if (lane == NULL) {
        in_place_hand_over(loop);
    } else {
        in_place_run(loop, lane);
    }
    return true;
}
