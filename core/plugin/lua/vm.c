/* vm.c - one lua_State that cannot harm its host.
 *
 * Memory: every byte comes through vm_allocate(). The limit applies to live
 * data, which only a collection can measure. The allocator cannot collect, and
 * Lua does not collect when a luaL_Buffer is refused. So the allocator grants
 * up to twice the limit, and asks for a collection at the next safe point: an
 * instruction, vm_check_deadline() or vm_begin_input(). If more than the limit
 * is left then, the script gets Lua's error for a lack of memory.
 *
 * Time: a count hook looks at the thread's processor time every so many
 * instructions, or the watchdog does (allowance_core.h has the rule). Once the
 * deadline has passed the hook stays armed at every instruction: a pcall() in
 * the script cannot swallow the error and go on. C functions are not
 * interrupted by hooks; those that could run long are absent or ask
 * vm_check_deadline() themselves (sandbox.c, pattern.c). */
#include "plugin/lua/vm.h"
#include "base/mem.h"
#include "base/must.h"
#include "plugin/lua/sandbox.h"
#include "plugin/lua/watchdog.h"
#include <lauxlib.h>
#include <stdatomic.h>

#define VM_LATE "took more than"
#define VM_FULL "not enough memory" /* Lua's words */

enum {
    VM_HOOK_INSTRUCTIONS = 1000,
    VM_GROWTH = 4, /* between collections; measured: garbage is short-lived */
    VM_LIST_MIN = 32,
    VM_MERGE_BYTES = 512 << 10,
    VM_SETUP_NS = 1000000000,    /* the full budget for setup */
    VM_SETUP_REFILL_NS = 500000, /* each watched call adds this to it */
};

/* How a script is called, apart from what it may say. */
struct vm_body {
    lua_CFunction run;
    void *arg;
};

static void vm_hook(lua_State *lua, lua_Debug *unused);

/* Sets the hook that the state needs now. A signal handler may call it, as
 * lua.c does for Ctrl-C. If it loses a race, the next signal repairs that. */
static void vm_arm(struct vm *vm)
{
    if (vm->expired || vm->is_due) {
        lua_sethook(vm->lua, vm_hook, LUA_MASKCOUNT, 1);
    } else if (vm->is_counting) {
        lua_sethook(vm->lua, vm_hook, LUA_MASKCOUNT, VM_HOOK_INSTRUCTIONS);
    } else {
        lua_sethook(vm->lua, NULL, 0, 0);
    }
}

/* Asks for a collection. Returns whether the state may grow to `bytes`. */
static bool vm_may_grow(struct vm *vm, size_t bytes)
{
    if (bytes / 2 > vm->limit_bytes) {
        vm->was_full = true;
        return false;
    }
    if (!vm->is_due && vm->lua != NULL) {
        vm->is_due = true;
        vm_arm(vm);
    }
    return true;
}

static void *vm_allocate(void *ud, void *ptr, size_t old_bytes, size_t bytes)
{
    struct vm *vm = ud;
    size_t held = ptr == NULL ? 0 : old_bytes;
    size_t total;

    if (ptr == vm->list_block) {
        vm->list_block = NULL;
    }
    if (bytes == 0) {
        vm->used_bytes -= held;
        mem_free(ptr);
        return NULL;
    }
    if (__builtin_add_overflow(vm->used_bytes - held, bytes, &total)) {
        total = SIZE_MAX;
    }
    if (total > vm->collect_bytes && bytes > held && !vm_may_grow(vm, total)) {
        return NULL;
    }
    vm->used_bytes = total;
    if (vm->awaits_list && ptr == NULL && bytes >= vm->list_bytes) {
        vm->awaits_list = false;
        vm->list_bytes = bytes;
        vm->list_block = ptr = mem_zalloc(bytes);
        return ptr;
    }
    return ptr == NULL ? mem_alloc(bytes) : mem_realloc(ptr, bytes);
}

/* Lua keeps the elements in one block. With VM_LIST_MIN of them, that is larger
 * than the table itself. */
void vm_push_list(lua_State *lua, int32_t count)
{
    struct vm *vm = vm_of(lua);

    mem_free(vm->list_copy);
    vm->list_copy = NULL;
    vm->list_block = NULL;
    vm->list_bytes = (size_t)count * sizeof(lua_Integer);
    vm->list_count = count;
    vm->awaits_list = count >= VM_LIST_MIN;
    lua_createtable(lua, count, 0);
    vm->awaits_list = false;
    for (int32_t i = 0; i < count; i++) {
        lua_pushinteger(lua, i);
        lua_rawseti(lua, -2, i + 1);
    }
    if (vm->list_block != NULL) {
        vm->list_copy = mem_dup(vm->list_block, vm->list_bytes);
    }
}

bool vm_list_is_intact(const struct vm *vm, int32_t count)
{
    return count == vm->list_count && vm->list_block != NULL &&
           vm->list_copy != NULL &&
           memcmp(vm->list_block, vm->list_copy, vm->list_bytes) == 0;
}

void vm_collect(struct vm *vm)
{
    size_t step_bytes = vm->limit_bytes / VM_STEP_SHARE;
    size_t before_bytes = vm->used_bytes;

    lua_gc(vm->lua, LUA_GCCOLLECT);
    if (before_bytes > vm->used_bytes + VM_MERGE_BYTES) {
        /* glibc merges small free blocks at the next large request. That takes
         * milliseconds, which belong to the collection. */
        mem_free(mem_alloc(4096));
    }
    vm->tidy_bytes = MIN(vm->tidy_bytes, vm->live_bytes + step_bytes);
    vm->live_bytes = vm->used_bytes;
    vm->collect_bytes = MIN(vm->live_bytes * VM_GROWTH,
                            MAX(vm->limit_bytes, vm->live_bytes + step_bytes));
    if (vm->live_bytes > vm->limit_bytes) {
        vm->collect_bytes = vm->limit_bytes;
        vm->tidy_bytes = 0;
    }
    vm->is_due = false;
    vm_arm(vm);
}

/* The first collection for an input clears away the garbage of earlier inputs,
 * so its time does not count. Later ones count, or an endless loop that makes
 * garbage would run many times as long. */
void vm_make_room(struct vm *vm)
{
    if (vm->has_collected) {
        vm_collect(vm);
    } else {
        int64_t begun_ns;

        vm->has_collected = true;
        vm->is_paused = true;
        begun_ns = watchdog_cpu_ns();
        vm_collect(vm);
        vm->time.begun_ns += watchdog_cpu_ns() - begun_ns;
        vm->is_paused = false;
    }
    if (vm->live_bytes > vm->limit_bytes) {
        vm->was_full = true;
        lua_pushliteral(vm->lua, VM_FULL);
        lua_error(vm->lua);
    }
}

void vm_end_loading(struct vm *vm)
{
    lua_gc(vm->lua, LUA_GCSTOP);
    /* A stopped collector is still called at each allocation after its pause.
     */
    lua_gc(vm->lua, LUA_GCINC, 1000, 0, 0);
    vm_make_room(vm);
    vm->tidy_bytes = vm->limit_bytes;
    vm->setup_ns = VM_SETUP_NS;
}

/* Moves the deadline of the running call. */
static void vm_add_time(struct vm *vm, int64_t added_ns)
{
    vm->is_paused = true; /* a reading may change begun_ns too */
    vm->time.begun_ns += added_ns;
    vm->is_paused = false;
}

int64_t vm_renew_time(struct vm *vm)
{
    int64_t now_ns = watchdog_cpu_ns();
    int64_t used_ns;

    vm->is_paused = true;
    atomic_signal_fence(memory_order_seq_cst);
    used_ns = now_ns - vm->time.begun_ns;
    vm->time = (struct allowance_use){.allowance = vm->time.allowance,
                                      .begun_ns = now_ns};
    vm->expired = false;
    atomic_signal_fence(memory_order_seq_cst);
    vm->is_paused = false;
    vm_arm(vm);
    return used_ns;
}

void vm_call_setup(lua_State *lua, int arguments)
{
    struct vm *vm = vm_of(lua);
    int64_t granted_ns = vm->setup_ns;
    int64_t begun_ns;
    int status;

    if (granted_ns == 0) {
        lua_call(lua, arguments, LUA_MULTRET);
        return;
    }
    vm->setup_ns = 0; /* nested calls get nothing more */
    vm_add_time(vm, granted_ns);
    begun_ns = watchdog_cpu_ns();
    status = lua_pcall(lua, arguments, LUA_MULTRET, 0);
    vm->setup_ns = MAX(granted_ns - (watchdog_cpu_ns() - begun_ns), 0);
    vm_add_time(vm, -vm->setup_ns);
    if (status != LUA_OK) {
        lua_error(lua);
    }
}

struct vm *vm_of(lua_State *lua)
{
    return *(struct vm **)lua_getextraspace(lua);
}

/* Lua's hook. While the time is over, it raises at every instruction. */
static void vm_hook(lua_State *lua, lua_Debug *unused)
{
    (void)unused;
    vm_check_deadline(lua);
}

/* Pushes "CHUNK:LINE: " of the innermost Lua function from level on, or "". */
static void vm_push_where(lua_State *lua, int level)
{
    lua_Debug at;

    for (; lua_getstack(lua, level, &at); level++) {
        lua_getinfo(lua, "Sl", &at);
        if (at.currentline > 0) {
            lua_pushfstring(lua, "%s:%d: ", at.short_src, at.currentline);
            return;
        }
    }
    lua_pushliteral(lua, "");
}

static int vm_limit_ms(const struct vm *vm)
{
    return (int)(allowance_limit_ns(&vm->time) / 1000000);
}

/* Ends the script if its time is over. The watchdog calls it from a signal
 * handler. */
static void vm_read_clock(void *arg)
{
    struct vm *vm = arg;

    if (vm->expired ||
        (!vm->is_paused && allowance_read(&vm->time, watchdog_cpu_ns()))) {
        vm->expired = true;
        vm_arm(vm);
    }
}

/* Reads the CPU clock once a tick, as the watchdog does. Codecs check the
 * deadline at each value, and a reading costs more than most values. */
static void vm_poll_clock(struct vm *vm)
{
    int64_t now_ns = watchdog_now_ns();

    if (now_ns >= vm->next_reading_ns) {
        vm->next_reading_ns = now_ns + ALLOWANCE_TICK_NS;
        vm_read_clock(vm);
    }
}

void vm_check_deadline(lua_State *lua)
{
    struct vm *vm = vm_of(lua);

    if (vm->is_counting && !vm->expired) {
        vm_poll_clock(vm);
    }
    if (vm->expired) {
        vm_push_where(lua, 0);
        lua_pushfstring(lua, VM_LATE " %d ms", vm_limit_ms(vm));
        lua_concat(lua, 2);
        lua_error(lua);
    }
    if (vm->is_due) {
        vm_make_room(vm);
    }
}

void vm_halt(lua_State *lua)
{
    vm_of(lua)->expired = true;
    vm_arm(vm_of(lua));
    vm_check_deadline(lua);
}

/* Lua's message handler: an error that is not text gets a text and a place. */
static int vm_explain(lua_State *lua)
{
    if (lua_type(lua, 1) != LUA_TSTRING) {
        vm_push_where(lua, 1);
        lua_pushliteral(lua, "an error that is not text");
        lua_concat(lua, 2);
    }
    return 1;
}

static int vm_enter(lua_State *lua)
{
    struct vm_body body = *(struct vm_body *)lua_touserdata(lua, 1);

    lua_settop(lua, 0);
    lua_pushlightuserdata(lua, body.arg);
    return body.run(lua);
}

/* Makes the globals; protected, because the cap may be too small for them. */
static int vm_furnish(lua_State *lua)
{
    sandbox_open(lua);
    vm_check_deadline(lua);
    return 0;
}

enum err vm_open(struct vm *vm, size_t limit_bytes, int limit_ms,
                 struct why *why)
{
    enum err err;

    *vm = (struct vm){.limit_bytes = limit_bytes,
                      .collect_bytes = limit_bytes,
                      .time.allowance.base_ns = limit_ms * INT64_C(1000000)};
    vm->lua = lua_newstate(vm_allocate, vm);
    if (vm->lua == NULL) {
        return why_set(why, ERR_LIMIT, "no memory for a Lua state");
    }
    *(struct vm **)lua_getextraspace(vm->lua) = vm;
    err = vm_run(vm, vm_furnish, NULL, why);
    vm->is_counting = false; /* the next run starts the clock */
    if (err) {
        vm_close(vm);
    }
    return err;
}

void vm_close(struct vm *vm)
{
    mem_free(vm->list_copy);
    vm->list_copy = NULL;
    if (vm->lua != NULL) {
        vm->collect_bytes = SIZE_MAX; /* a closing state takes no hook */
        lua_close(vm->lua);
    }
    *vm = (struct vm){0};
}

bool vm_is_over_limit(const struct vm *vm)
{
    /* An error that went through a pcall() has only its text left. The text
     * alone proves nothing, because it may come from a record. */
    return vm->expired ||
           (vm->was_full && lua_type(vm->lua, -1) == LUA_TSTRING &&
            strcmp(lua_tostring(vm->lua, -1), VM_FULL) == 0);
}

bool vm_overran_within(const struct vm *vm, size_t bytes)
{
    return vm->input_bytes <= bytes &&
           (!vm->expired || allowance_is_stuck(&vm->time));
}

/* Rewords Lua's error of a call that failed. */
static enum err vm_failed(struct vm *vm, struct why *why)
{
    const char *text = "an error that is not text";

    if (lua_type(vm->lua, -1) == LUA_TSTRING) {
        text = lua_tostring(vm->lua, -1);
    }
    if (vm->expired) {
        /* Where it was is in Lua's message, unless another error came by. */
        return strstr(text, VM_LATE) != NULL
                   ? why_set(why, ERR_LIMIT, "%s", text)
                   : why_set(why, ERR_LIMIT, VM_LATE " %d ms", vm_limit_ms(vm));
    }
    if (vm_is_over_limit(vm)) {
        return why_set(why, ERR_LIMIT, "needs more than %zu MiB of memory",
                       vm->limit_bytes >> 20);
    }
    return why_set(why, ERR_INVALID, "%s", text);
}

/* Calls the body, protected. */
static enum err vm_call(struct vm *vm, lua_CFunction body, void *arg,
                        struct why *why)
{
    struct vm_body call = {body, arg};
    enum err err = ERR_NONE;

    must(lua_gettop(vm->lua) == 0);
    /* Light functions and light userdata: pushing them allocates nothing, so
     * nothing can be raised outside the protected call. */
    lua_pushcfunction(vm->lua, vm_explain);
    lua_pushcfunction(vm->lua, vm_enter);
    lua_pushlightuserdata(vm->lua, &call);
    /* A late script cannot end well, because the hook raises at every
     * instruction. If it ended all the same, it was just in time. */
    if (lua_pcall(vm->lua, 1, 0, 1) != LUA_OK) {
        err = vm_failed(vm, why);
    }
    lua_settop(vm->lua, 0);
    return err;
}

/* Returns the monotonic time. */
static int64_t vm_start_clock(struct vm *vm, struct allowance allowance,
                              bool is_counting)
{
    int64_t now_ns = watchdog_now_ns();

    vm->time = (struct allowance_use){
        .allowance = allowance, .begun_ns = watchdog_guess_cpu_ns(now_ns)};
    vm->is_counting = is_counting;
    vm->expired = false;
    vm->was_full = false;
    vm->has_collected = false;
    vm->input_bytes = 0;
    vm_arm(vm);
    return now_ns;
}

enum err vm_run(struct vm *vm, lua_CFunction body, void *arg, struct why *why)
{
    enum err err;

    if (!vm->is_counting) {
        vm_start_clock(vm, vm->time.allowance, true);
    }
    err = vm_call(vm, body, arg, why);
    return !err && vm->expired
               ? why_set(why, ERR_LIMIT, VM_LATE " %d ms", vm_limit_ms(vm))
               : err;
}

enum err vm_run_watched(struct vm *vm, lua_CFunction body, void *arg,
                        struct allowance allowance, struct why *why)
{
    vm->setup_ns = MIN(vm->setup_ns + VM_SETUP_REFILL_NS, VM_SETUP_NS);
#ifdef __SANITIZE_THREAD__
    /* This sanitizer keeps signals back until a thread calls the system: a hook
     * that counts takes the watchdog's place. */
    vm_start_clock(vm, allowance, true);
    return vm_call(vm, body, arg, why);
#else
    int64_t now_ns = vm_start_clock(vm, allowance, false);
    enum err err;

    watchdog_begin(now_ns, allowance_quiet_ns(&vm->time), vm_read_clock, vm);
    err = vm_call(vm, body, arg, why);
    watchdog_end();
    return err;
#endif
}

void vm_load_text(lua_State *lua, struct str source, const char *chunk)
{
    if (source.len > 0 && source.ptr[0] == LUA_SIGNATURE[0]) {
        luaL_error(lua, "is compiled Lua; only source text is accepted");
    }
    if (luaL_loadbufferx(lua, source.ptr, source.len, chunk, "t") != LUA_OK) {
        lua_error(lua);
    }
}
