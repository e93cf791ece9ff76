/* queue_world.c - one queue with its real rules and its real stored ranges.
 *
 * Members fail, close, crash and send wrong offsets. Commands and their answers
 * are lost, and a replaced leader goes on for a while. Settings and routers
 * change, retention deletes open records, and the wall clock jumps.
 *
 * queue_model.h has the invariants. The fence is a model here. */
#include "sim/queue_shell.h"

static const char *const bug_names[BUG_COUNT] = {
    "none",       "early-answer", "early-stored", "no-fence",
    "no-reroute", "no-at",        "no-key",       "no-letter",
    "no-timer",   "short-read",   "no-excuse"};

static void run(uint64_t seed, bool is_loud, int bug)
{
    begin(seed, is_loud, bug);
    while (w.steps < 5000) {
        step(below(1200));
    }
    end();
}

int main(int argc, char **argv)
{
    const struct seeds_world world = {.name = "queue_world",
                                      .bug_names = bug_names,
                                      .bug_count = BUG_COUNT,
                                      .bug_seeds = 100,
                                      .run = run};

    return seeds_main(&world, argc, argv);
}
