/* seeds.h - main() of the worlds that have planted bugs.
 *
 * It runs the seeds from FIRST to LAST, with the bug that $BUG names. A run
 * that begins with seed 1 also looks for each planted bug. */
#ifndef SIM_SEEDS_H
#define SIM_SEEDS_H

#include "base/must.h"
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

enum { SEEDS_WRONG = 3 }; /* the exit status after a failed check */

struct seeds_world {
    const char *name;
    const char *const *bug_names; /* the first stands for no bug */
    int bug_count;
    uint64_t bug_seeds; /* each bug must show within so many seeds */
    /* A failed check prints a line and exits with SEEDS_WRONG. */
    void (*run)(uint64_t seed, bool is_loud, int bug);
};

enum seeds_output { SEEDS_NOTHING, SEEDS_FAILURES, SEEDS_TRACE };

/* Runs a seed in its own process, so that a crash counts as one failure.
 * Returns its exit status. */
static int seeds_run(const struct seeds_world *world, uint64_t seed, int bug,
                     enum seeds_output output)
{
    int status = 0;
    pid_t child;

    (void)fflush(stdout);
    child = fork();
    if (child == 0) {
        if (output == SEEDS_NOTHING &&
            (freopen("/dev/null", "w", stdout) == NULL ||
             freopen("/dev/null", "w", stderr) == NULL)) {
            _exit(2);
        }
        world->run(seed, output == SEEDS_TRACE, bug);
        exit(0);
    }
    must(child > 0 && waitpid(child, &status, 0) == child);
    if (!WIFEXITED(status) && output != SEEDS_NOTHING) {
        printf("seed %llu: died of signal %d\n", (unsigned long long)seed,
               WTERMSIG(status));
    }
    return WIFEXITED(status) ? WEXITSTATUS(status) : 1;
}

static bool seeds_find(const struct seeds_world *world, int bug)
{
    for (uint64_t seed = 1; seed <= world->bug_seeds; seed++) {
        if (seeds_run(world, seed, bug, SEEDS_NOTHING) == SEEDS_WRONG) {
            return true;
        }
    }
    printf("the planted bug \"%s\" is not found\n", world->bug_names[bug]);
    return false;
}

static int seeds_main(const struct seeds_world *world, int argc, char **argv)
{
    uint64_t first = argc > 1 ? strtoull(argv[1], NULL, 10) : 1;
    uint64_t last = argc > 2 ? strtoull(argv[2], NULL, 10) : first;
    enum seeds_output output = first == last ? SEEDS_TRACE : SEEDS_FAILURES;
    const char *planted = getenv("BUG");
    int counts[2] = {0}; /* failed, passed */
    int bug = 0;

    for (int i = 1; planted != NULL && i < world->bug_count; i++) {
        bug = strcmp(planted, world->bug_names[i]) == 0 ? i : bug;
    }
    for (uint64_t seed = first; seed <= last; seed++) {
        counts[seeds_run(world, seed, bug, output) == 0]++;
    }
    for (int i = 1; first == 1 && last > 1 && bug == 0 && i < world->bug_count;
         i++) {
        counts[seeds_find(world, i)]++;
    }
    printf("%s: %d passed, %d failed\n", world->name, counts[1], counts[0]);
    return counts[0] != 0;
}

#endif
