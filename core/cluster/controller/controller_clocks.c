/* controller_clocks.c - compares this broker's wall clock with those in the
 * heartbeats of the others; clocks_core.h has the rule.
 *
 * A peer's clock is kept as its distance from this machine's monotonic clock.
 * So it still counts while that broker is down. */
#include "cluster/controller/controller_private.h"

#include "base/array.h"
#include "base/trace.h"
#include "base/units.h"
#include "io/loop/cluster_time.h"

#include <stdlib.h>

/* A heartbeat with a longer round trip may have waited in a buffer. */
enum { CLOCKS_ROUND_TRIP_MS_MAX = 5000 };
enum { CLOCKS_JITTER_MS = 500, MINUTE_MS = 60000 };

void controller_clocks_hear(struct controller *controller, int32_t from,
                            const struct control_heartbeat *beat)
{
    struct controller_clocks *clocks = &controller->clocks;
    int64_t now_ms = env_now_ms(controller->env);
    struct controller_peer_clock heard = {from, 0};
    uint32_t at = 0;

    clocks->has_heard = true;
    if (beat->wall_ms <= 0 || beat->wall_ms > INT64_MAX / 2) {
        return; /* an older version sends none */
    }
    heard.offset_ms = beat->wall_ms - now_ms;
    while (at < clocks->count && clocks->peers[at].node != from) {
        at++;
    }
    if (at == clocks->count) {
        *ARRAY_PUSH_LEAN(NULL, clocks->peers, clocks->count) = heard;
        controller_clocks_review(controller);
    } else if (beat->echo_ms >= now_ms - CLOCKS_ROUND_TRIP_MS_MAX) {
        clocks->peers[at] = heard;
    }
}

static struct clocks_verdict clocks_compare(const struct controller *controller,
                                            struct arena *arena)
{
    const struct controller_clocks *clocks = &controller->clocks;
    struct clock_reading *readings =
        arena_array(arena, clocks->count + 1, sizeof(*readings));
    size_t count = 1;

    readings[0] = (struct clock_reading){controller->options.node_id,
                                         loops_machine_wall_ms()};
    for (uint32_t i = 0; i < clocks->count; i++) {
        const struct controller_peer_clock *peer = &clocks->peers[i];

        if (mesh_state(controller->mesh, peer->node, MESH_CONTROL) == MESH_UP ||
            brokers_find(meta_state(controller->meta)->brokers, peer->node)) {
            readings[count++] = (struct clock_reading){
                peer->node, peer->offset_ms + env_now_ms(controller->env)};
        }
    }
    return clocks_judge(readings, count, LOOPS_WALL_TOLERANCE_MS);
}

struct str controller_clock_problem(const struct controller *controller,
                                    struct arena *arena)
{
    const struct clocks_verdict *verdict = &controller->clocks.verdict;
    int64_t size_ms =
        (llabs(verdict->skew_ms) + MINUTE_MS / 2) / MINUTE_MS * MINUTE_MS;
    const char *effect = verdict->has_majority
                             ? "; it uses the time of the majority instead"
                             : "; its retention uses the earlier time";

    if (size_ms == 0) {
        return STR_NULL;
    }
    return arena_printf(
        arena, "the clock of broker %d is %s %s that of broker %d%s",
        controller->options.node_id, units_duration_about(arena, size_ms),
        verdict->skew_ms > 0 ? "ahead of" : "behind", verdict->reference,
        size_ms > LOOPS_WALL_TOLERANCE_MS ? effect : "");
}

void controller_clocks_review(struct controller *controller)
{
    struct controller_clocks *clocks = &controller->clocks;
    bool was_skewed = clocks->verdict.skew_ms != 0;
    struct arena arena = {0};
    struct clocks_verdict verdict = clocks_compare(controller, &arena);

    clocks->verdict = verdict;
    clocks->late_clock_ms =
        verdict.late_median_ms - env_now_ms(controller->env);
    controller->env->clocks->early_ms = verdict.median_ms;
    controller->env->clocks->late_ms = verdict.late_median_ms;
    loops_set_cluster_wall(controller->options.loops,
                           verdict.has_majority ? verdict.median_ms : 0);
    if (verdict.late_median_ms - verdict.median_ms > LOOPS_WALL_TOLERANCE_MS) {
        cluster_time_dispute();
    } else {
        cluster_time_set(verdict.has_majority ? verdict.median_ms : 0);
    }
    if (verdict.skew_ms != 0 && !was_skewed) {
        trace(TRACE_WARN, "%s: " CONTROLLER_CLOCK_REMEDY,
              controller_clock_problem(controller, &arena).ptr);
    } else if (verdict.skew_ms == 0 && was_skewed) {
        trace(TRACE_INFO, "this broker's clock agrees with the majority");
    }
    arena_reset(&arena);
}

/* A delayed heartbeat makes a peer's clock look earlier, but never later. */
int64_t controller_agreed_clock_ms(const struct controller *controller)
{
    const struct controller_clocks *clocks = &controller->clocks;
    int64_t own_ms = env_wall_ms(controller->env) - env_now_ms(controller->env);
    int64_t behind_ms = clocks->late_clock_ms - own_ms;

    return clocks->verdict.has_majority &&
                   (behind_ms > CLOCKS_JITTER_MS ||
                    behind_ms < -CLOCKS_ROUND_TRIP_MS_MAX)
               ? clocks->late_clock_ms
               : own_ms;
}

bool controller_clocks_are_due(const struct controller *controller)
{
    const struct brokers *brokers = meta_state(controller->meta)->brokers;

    if (!controller->is_clustered || controller->clocks.has_heard) {
        return false;
    }
    for (int32_t i = 0; i < brokers->count; i++) {
        if (brokers->items[i].id != controller->options.node_id &&
            mesh_state(controller->mesh, brokers->items[i].id, MESH_CONTROL) ==
                MESH_UP) {
            return true;
        }
    }
    return false;
}
