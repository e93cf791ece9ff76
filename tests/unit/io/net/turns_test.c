/* turns_test.c - one socket's large or cold output does not hold up others. */
#include "unit/io/net/net_world.h"

#include "io/loop/read_work.h"
#include "io/net/refill.h"

#include <sys/resource.h>
#include <sys/sendfile.h>

enum { RANGES = 12, RANGE_BYTES = 2 << 20, RUNS_MAX = 64, BUSY_JOBS = 20 };

/* The bytes that one socket has sent in a row. */
static struct {
    int fd;
    size_t bytes;
} runs[RUNS_MAX];
static int runs_count;
static struct refill *refill;
static _Atomic int refilled;

/* A client that takes any number of bytes at once. */
ssize_t sendfile(int to, int from, off_t *position, size_t bytes)
{
    if (runs_count == 0 || runs[runs_count - 1].fd != to) {
        must(runs_count < RUNS_MAX);
        runs[runs_count++].fd = to;
    }
    runs[runs_count - 1].bytes += bytes;
    *position += (off_t)bytes;
    return (ssize_t)bytes;
}

static void answer_with_ranges(struct net_world *w)
{
    static struct part parts[RANGES + 1];

    for (int i = 0; i < RANGES; i++) {
        parts[i] = (struct part){.bytes = RANGE_BYTES, .fd = w->file};
    }
    parts[RANGES] = (struct part){.ptr = (const uint8_t *)".", .bytes = 1};
    while (w->held_count > 0) {
        conn_respond(w->held[--w->held_count], parts, RANGES + 1);
    }
}

static void a_turn_sends_its_limit_and_then_small_shares(void **state)
{
    struct net_world w = world_init();
    int fds[2];

    world_open(&w, 1, 16 << 20);
    for (int i = 0; i < 2; i++) {
        fds[i] = client_open(&w);
        client_ask(fds[i], 'h', 0);
    }
    assert_true(world_reaches(&w.started, 2));
    world_do(&w, answer_with_ranges);
    for (int i = 0; i < 2; i++) {
        assert_false(client_ended(fds[i]));
        close(fds[i]);
    }
    world_close(&w);
    assert_int_equal(runs[0].bytes, 8 << 20);
    /* The second socket may be the first of the next turn. */
    assert_int_equal(runs[1].bytes % (8 << 20), 64 << 10);
}

static void wait_for_the_refill(struct work *work)
{
    must(world_reaches(&refilled, 1));
}

static void forget_job(struct work *work)
{
}

static void end_refill(void *arg)
{
    refill_drop(&refill);
    atomic_store(&refilled, 1);
}

static void refill_behind_busy_readers(struct net_world *w)
{
    static struct work jobs[BUSY_JOBS];

    for (int i = 0; i < BUSY_JOBS; i++) {
        jobs[i] = (struct work){.run = wait_for_the_refill, .done = forget_job};
        read_work_submit(&jobs[i]);
    }
    refill = refill_start((struct part){.bytes = 1, .fd = w->file}, NULL,
                          end_refill, NULL);
}

static void the_refill_of_a_link_waits_for_no_other_read(void **state)
{
    struct net_world w = world_init();

    world_open(&w, 1, 16 << 20);
    world_do(&w, refill_behind_busy_readers);
    assert_true(world_reaches(&refilled, 1));
    world_close(&w);
}

static void check_refill(void *arg)
{
    struct str bytes = refill_bytes(refill);
    bool is_right = bytes.len == 1 && (uint8_t)*bytes.ptr == world_file_byte(7);

    refill_drop(&refill);
    atomic_store(&refilled, is_right ? 2 : 3);
}

static void refill_without_descriptors(struct net_world *w)
{
    struct rlimit usual;

    must(getrlimit(RLIMIT_NOFILE, &usual) == 0);
    must(setrlimit(RLIMIT_NOFILE, &(struct rlimit){0, usual.rlim_max}) == 0);
    refill =
        refill_start((struct part){.position = 7, .bytes = 1, .fd = w->file},
                     NULL, check_refill, NULL);
    must(setrlimit(RLIMIT_NOFILE, &usual) == 0);
}

static void a_refill_needs_no_free_descriptor(void **state)
{
    struct net_world w = world_init();

    world_open(&w, 1, 16 << 20);
    world_do(&w, refill_without_descriptors);
    assert_true(world_reaches(&refilled, 2));
    assert_int_equal(refilled, 2);
    world_close(&w);
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_turn_sends_its_limit_and_then_small_shares),
        cmocka_unit_test(the_refill_of_a_link_waits_for_no_other_read),
        cmocka_unit_test(a_refill_needs_no_free_descriptor),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
