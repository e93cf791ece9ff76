/* problems_order.c - names the readers for which keep_order waits too long, or
 * has stopped waiting. */
#include "server/health/problems.h"

enum { ORDER_SHOWN_MS = 60 * 60 * 1000 };

void problems_find_lost_order(struct problems *problems)
{
    const struct topics *topics =
        &controller_state(problems->options->controller)->topics;
    int64_t wall_ms = env_wall_ms(loop_env(loop_current()));
    struct arena *arena = problems->arena;
    struct topic *topic;

    for (size_t at = 0; topics_next(topics, &at, &topic);) {
        const struct order_barrier *barrier = topic->barrier;

        if (barrier != NULL && barrier->phase == BARRIER_DRAIN &&
            wall_ms - barrier->since_ms >=
                MIN(barrier->wait_ms, BARRIER_WAIT_MS)) {
            problems_add(
                problems,
                &(struct problem){
                    .kind = PROBLEM_ORDER,
                    .text = arena_printf(
                        arena, "the change of %s is still at %s",
                        topic->name.ptr, barrier_describe(barrier, arena).ptr),
                    .remedy =
                        STR_LIT("start or repair these readers; to give up "
                                "their order, apply keep_order = false")});
        } else if (barrier != NULL && barrier->phase == BARRIER_EXPIRED &&
                   wall_ms - barrier->since_ms < ORDER_SHOWN_MS) {
            problems_add(
                problems,
                &(struct problem){
                    .kind = PROBLEM_ORDER,
                    .text = arena_printf(arena, "the last change of %s was %s",
                                         topic->name.ptr,
                                         barrier_describe(barrier, arena).ptr),
                    .remedy = STR_LIT(
                        "check the results of these readers; before the next "
                        "change, repair them or raise --wait")});
        }
    }
}
