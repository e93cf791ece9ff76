/* A query whose output nobody reads ends, and so releases its files. */
#include "tools/sql/sql_bounds.h"

#include "lib/fixture.h"

#include <poll.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

enum { TICKS_MAX = 600, TICK_MS = 100 };

#define MEMORY_BYTES ((int64_t)1 << 40)

static void assert_exits_with(pid_t child, int code)
{
    int status = 0;

    assert_int_equal(waitpid(child, &status, 0), child);
    assert_true(WIFEXITED(status));
    assert_int_equal(WEXITSTATUS(status), code);
}

static void a_long_pause_ends_the_process(void **state)
{
    char said[256] = "";
    int ends[2];
    pid_t child;

    assert_int_equal(pipe(ends), 0);
    child = fork();
    if (child == 0) {
        (void)dup2(ends[1], STDERR_FILENO);
        sql_bounds_pause();
        sql_bounds_start(NULL, 1, MEMORY_BYTES);
        for (int i = 0; i < TICKS_MAX; i++) {
            (void)poll(NULL, 0, TICK_MS);
        }
        _exit(0);
    }
    (void)close(ends[1]);
    assert_exits_with(child, 1);
    assert_true(read(ends[0], said, sizeof(said) - 1) > 0);
    assert_non_null(strstr(said, "waited too long for the reader"));
    (void)close(ends[0]);
}

static void no_timer_runs_after_the_query(void **state)
{
    pid_t child = fork();

    if (child == 0) {
        struct itimerval timer = {{1, 1}, {1, 1}};

        sql_bounds_start(NULL, INT32_MAX, MEMORY_BYTES);
        sql_bounds_stop();
        (void)getitimer(ITIMER_REAL, &timer);
        _exit(timer.it_interval.tv_usec != 0);
    }
    assert_exits_with(child, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_long_pause_ends_the_process),
        cmocka_unit_test(no_timer_runs_after_the_query),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
