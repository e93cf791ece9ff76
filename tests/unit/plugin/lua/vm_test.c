/* vm_test.c - only a script's own data and work count against its limits. */
#include "lib/fixture.h"
#include "plugin/lua/vm.h"
#include "plugin/lua/watchdog.h"
#include <lauxlib.h>
#include <signal.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define MS       INT64_C(1000000)
#define AMPLE_NS (60000 * MS)

enum { LIMIT_BYTES = 1 << 20 };

static struct {
    struct vm vm;
    struct why why;
    int inputs;       /* of a call */
    int64_t delay_ns; /* of sleep(), stall() and collections */
    int collections;
} f;

static _Thread_local int64_t cpu_clock_readings;

/* Replaces libc's function, to count the readings. */
/* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name) */
int clock_gettime(clockid_t clock, struct timespec *now)
{
    cpu_clock_readings += clock == CLOCK_THREAD_CPUTIME_ID;
    return (int)syscall(SYS_clock_gettime, clock, now);
}

static void burn(int64_t ns)
{
    int64_t until_ns = watchdog_cpu_ns() + ns;

    while (watchdog_cpu_ns() < until_ns) {
    }
}

/* sleep(): the thread does not run. */
static int script_sleep(lua_State *lua)
{
    struct timespec rest = {.tv_nsec = f.delay_ns};

    (void)lua;
    while (nanosleep(&rest, &rest) != 0) {
    }
    return 0;
}

/* stall(): the thread is charged for time in which it takes no signal, as when
 * the host of a virtual machine takes the processor away. */
static int script_stall(lua_State *lua)
{
    sigset_t all;
    sigset_t before;

    (void)lua;
    sigfillset(&all);
    assert_int_equal(pthread_sigmask(SIG_SETMASK, &all, &before), 0);
    burn(f.delay_ns);
    assert_int_equal(pthread_sigmask(SIG_SETMASK, &before, NULL), 0);
    return 0;
}

static int finalize_slowly(lua_State *lua)
{
    (void)lua;
    f.collections++;
    burn(f.delay_ns);
    return 0;
}

/* litter(): makes garbage that is slow to collect. */
static int script_litter(lua_State *lua)
{
    lua_newuserdatauv(lua, LIMIT_BYTES / 2, 0);
    lua_newuserdatauv(lua, 1, 0);
    lua_newtable(lua);
    lua_pushcfunction(lua, finalize_slowly);
    lua_setfield(lua, -2, "__gc");
    lua_setmetatable(lua, -2);
    return 0;
}

static int load_body(lua_State *lua)
{
    lua_register(lua, "sleep", script_sleep);
    lua_register(lua, "stall", script_stall);
    lua_register(lua, "litter", script_litter);
    vm_load_text(lua, str_of(lua_touserdata(lua, 1)), "=test");
    lua_call(lua, 0, 1);
    lua_setglobal(lua, "hook");
    vm_end_loading(vm_of(lua));
    return 0;
}

/* source: returns the function that call() calls. */
static enum err load(const char *source)
{
    f.delay_ns = 0;
    vm_close(&f.vm);
    f.collections = 0;
    assert_int_equal(vm_open(&f.vm, LIMIT_BYTES, 60000, NULL), ERR_NONE);
    return vm_run(&f.vm, load_body, (void *)(uintptr_t)source, &f.why);
}

static int call_body(lua_State *lua)
{
    for (int i = 1; i <= f.inputs; i++) {
        vm_begin_input(vm_of(lua), 0);
        lua_getglobal(lua, "hook");
        lua_pushinteger(lua, i);
        lua_call(lua, 1, 0);
    }
    return 0;
}

static enum err call(int inputs, int64_t limit_ns)
{
    f.inputs = inputs;
    return vm_run_watched(&f.vm, call_body, NULL,
                          (struct allowance){.base_ns = limit_ns}, &f.why);
}

static int teardown(void **state)
{
    (void)state;
    f.delay_ns = 0;
    vm_close(&f.vm);
    return 0;
}

static void garbage_of_one_call_does_not_count(void **state)
{
    static const char *const makers[] = {
        "s:upper()",
        "s:lower()",
        "s:reverse()",
        "s:rep(2)",
        "('%s%q'):format(s, s)",
        "s:gsub('x', 'yy')",
        "s:gsub('.+', string.upper)",
        "table.concat({ s, s })",
        "{ s .. i }",
    };
    char source[400];

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(makers); i++) {
        snprintf(
            source, sizeof(source),
            "local held = {}\n"
            "for i = 1, 800 do held[i] = ('h'):rep(1000) end\n"
            "return function() for i = 1, 400 do\n"
            "  local s = held[i]:sub(1, 1) .. ('x'):rep(i * 7919 %% 9000)\n"
            "  local _ = %s\n"
            "end end",
            makers[i]);
        assert_int_equal(load(source), ERR_NONE);
        if (call(1, AMPLE_NS)) {
            fail_msg("%s: %s", makers[i], f.why.text);
        }
    }
}

static void garbage_of_one_c_function_does_not_count(void **state)
{
    (void)state;
    assert_int_equal(
        load("local s = ('x'):rep(100000)\n"
             "return function() s:gsub(('('):rep(30) .. ('.'):rep(100) ..\n"
             "  (')'):rep(30), string.upper) end"),
        ERR_NONE);
    assert_int_equal(call(3, AMPLE_NS), ERR_NONE);
}

/* Each buffer leaves an object with a finalizer, which Lua's emergency
 * collection does not free. */
static void used_buffers_do_not_pile_up(void **state)
{
    (void)state;
    assert_int_equal(load("local held, s = ('h'):rep(1000), ('x'):rep(1100)\n"
                          "for _ = 1, 9 do held = held .. held end\n"
                          "return function() return held, s:upper() end"),
                     ERR_NONE);
    assert_int_equal(call(30000, AMPLE_NS), ERR_NONE);
}

static void values_of_the_last_input_do_not_count(void **state)
{
    (void)state;
    assert_int_equal(
        load(
            "local s = ('x'):rep(100000)\n"
            "return function(i)\n"
            "  if i % 2 == 0 then local a = s .. s .. s a = a .. a return end\n"
            "  local a, b, c, d, e, f, g, h = 1, 2, 3, 4, 5, 6, 7, 8\n"
            "  local late = s .. s .. s .. s .. s\n"
            "end"),
        ERR_NONE);
    assert_int_equal(call(20, AMPLE_NS), ERR_NONE);
}

static void live_data_beyond_the_limit_is_refused(void **state)
{
    static const char *const bodies[] = {
        "local t = {} for i = 1, 1300 do t[i] = ('x'):rep(1000) end",
        "local s = ('x'):rep(1100000) return #s",
        "local s = 'x' while true do s = s .. s end",
        "('x'):rep(1000):gsub('x', ('y'):rep(5000))",
    };
    char source[400];

    (void)state;
    for (size_t i = 0; i < ARRAY_COUNT(bodies); i++) {
        snprintf(source, sizeof(source),
                 "return function(i) if i == 2 then %s end end", bodies[i]);
        assert_int_equal(load(source), ERR_NONE);
        assert_int_equal(call(2, AMPLE_NS), ERR_LIMIT);
        assert_string_equal(f.why.text, "needs more than 1 MiB of memory");
        assert_int_equal(call(1, AMPLE_NS), ERR_NONE);
        assert_int_equal(load(bodies[i]), ERR_LIMIT);
    }
}

static void a_script_that_catches_the_error_cannot_grow_on(void **state)
{
    (void)state;
    assert_int_equal(load("local t, s = {}, ('x'):rep(10000)\n"
                          "local function grow() t[#t + 1] = s .. #t end\n"
                          "return function() pcall(grow) end"),
                     ERR_NONE);
    for (int i = 0; i < 500; i++) {
        (void)!call(1, AMPLE_NS);
    }
    assert_in_range(f.vm.used_bytes, LIMIT_BYTES / 2, 2 * LIMIT_BYTES);
}

static void a_text_cannot_pass_for_a_lack_of_memory(void **state)
{
    (void)state;
    assert_int_equal(
        load("return function() error('not enough memory', 0) end"), ERR_NONE);
    assert_int_equal(call(1, AMPLE_NS), ERR_INVALID);
}

static void waiting_and_stalls_do_not_use_up_the_time(void **state)
{
    (void)state;
    assert_int_equal(load("return function() sleep() stall() sleep()\n"
                          "  for _ = 1, 5000 do end end"),
                     ERR_NONE);
    f.delay_ns = 150 * MS;
    assert_int_equal(call(1, 100 * MS), ERR_NONE);
}

static void collections_of_earlier_garbage_take_no_time(void **state)
{
    (void)state;
    assert_int_equal(load("return function() litter() end"), ERR_NONE);
    f.delay_ns = 60 * MS;
    assert_int_equal(call(5, 50 * MS), ERR_NONE);
    assert_in_range(f.collections, 4, 5);
}

static void an_endless_loop_pays_for_its_collections(void **state)
{
    (void)state;
    assert_int_equal(load("return function() while true do litter() end end"),
                     ERR_NONE);
    f.delay_ns = 20 * MS;
    assert_int_equal(call(1, 10 * MS), ERR_LIMIT);
    assert_string_equal(f.why.text, "test:1: took more than 10 ms");
    assert_true(vm_overran_within(&f.vm, 0));
}

static int check_often(lua_State *lua)
{
    for (int i = 0; i < 100000; i++) {
        vm_check_deadline(lua);
    }
    return 0;
}

/* Codecs check the deadline at each value, and a reading is a system call. */
static void loading_reads_the_cpu_clock_once_a_tick(void **state)
{
    int64_t begun_ns = watchdog_now_ns();
    int64_t ticks;

    (void)state;
    assert_int_equal(load("return print"), ERR_NONE);
    cpu_clock_readings = 0;
    assert_int_equal(vm_run(&f.vm, check_often, NULL, &f.why), ERR_NONE);
    ticks = (watchdog_now_ns() - begun_ns) / ALLOWANCE_TICK_NS;
    assert_in_range(cpu_clock_readings, 0, ticks + 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(garbage_of_one_call_does_not_count),
        cmocka_unit_test(garbage_of_one_c_function_does_not_count),
        cmocka_unit_test(used_buffers_do_not_pile_up),
        cmocka_unit_test(values_of_the_last_input_do_not_count),
        cmocka_unit_test(live_data_beyond_the_limit_is_refused),
        cmocka_unit_test(a_script_that_catches_the_error_cannot_grow_on),
        cmocka_unit_test(a_text_cannot_pass_for_a_lack_of_memory),
        cmocka_unit_test(waiting_and_stalls_do_not_use_up_the_time),
        cmocka_unit_test(collections_of_earlier_garbage_take_no_time),
        cmocka_unit_test(an_endless_loop_pays_for_its_collections),
        cmocka_unit_test(loading_reads_the_cpu_clock_once_a_tick),
    };

    return cmocka_run_group_tests(tests, NULL, teardown);
}
