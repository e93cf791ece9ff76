/* vm.h - one lua_State that cannot harm its host.
 *
 * Memory is counted and capped; processor time has a deadline; only source text
 * is loaded, never bytecode; what a script can reach is a list of what is known
 * to be harmless (sandbox.c), not Lua's libraries less a few. A state belongs
 * to one thread.
 *
 * Only files that use Lua may include this header: it shows lua_State. */
#ifndef SCRIPT_VM_H
#define SCRIPT_VM_H

#include "base/err.h"
#include "base/str.h"
#include "plugin/lua/allowance_core.h"
#include <lua.h>

/* A full state may grow by this share of its limit between collections. */
enum { VM_STEP_SHARE = 8 };

struct vm {
    lua_State *lua;
    void *host; /* the owner's, for its C functions; vm_of(lua)->host */
    /* private from here on */
    size_t used_bytes; /* with garbage */
    size_t limit_bytes;
    size_t live_bytes;    /* after the last collection */
    size_t collect_bytes; /* above this, a collection is due */
    size_t tidy_bytes;    /* above this, one runs before the next input */
    size_t input_bytes;   /* of the current input */
    bool is_due;          /* a collection waits for the next safe point */
    bool has_collected;   /* for the current input */
    bool was_full;        /* this call was refused memory */
    /* The block with the elements of the watched list; NULL: Lua has moved it.
     */
    const void *list_block;
    char *list_copy;
    size_t list_bytes;
    int32_t list_count;
    bool awaits_list; /* the next block of at least list_bytes is that one */
    struct allowance_use time;
    int64_t setup_ns; /* left for vm_call_setup() */
    bool is_counting; /* a hook reads the clock, in place of the watchdog */
    int64_t next_reading_ns; /* of that hook, on the monotonic clock */
    volatile bool is_paused; /* the time does not run */
    volatile bool expired; /* the deadline has passed: nothing runs any more */
};

/* Opens a state with the sandbox's globals in it, and nothing else.
 *
 * vm: the caller's memory, must stay where it is until vm_close().
 * Errors: ERR_LIMIT (the sandbox itself does not fit in limit_bytes). */
MUST_USE enum err vm_open(struct vm *vm, size_t limit_bytes, int limit_ms,
                          struct why *why);
/* vm: zero is accepted. */
void vm_close(struct vm *vm);

/* Tells quickly whether a script has written to a long list of numbers. A state
 * watches one list. vm_push_list() pushes it, with the numbers from 0 to
 * count - 1. MAY_LJMP. */
void vm_push_list(lua_State *lua, int32_t count);
/* True: its first `count` elements are unchanged. False: they may differ. */
bool vm_list_is_intact(const struct vm *vm, int32_t count);

/* Runs body(lua) with arg as its light userdata at index 1, protected: this is
 * the only way in. The first call sets the deadline, for all calls.
 * Errors: ERR_LIMIT (memory or time), ERR_INVALID (an error of the script; why
 *         has its message, with Lua's "FILE:LINE: " before it). */
MUST_USE enum err vm_run(struct vm *vm, lua_CFunction body, void *arg,
                         struct why *why);

/* The same for a call that is one of many: it has a deadline of its own, which
 * costs it nothing (watchdog.h). Errors: as vm_run(). */
MUST_USE enum err vm_run_watched(struct vm *vm, lua_CFunction body, void *arg,
                                 struct allowance allowance, struct why *why);

/* Stops Lua's own collector, whose time cannot be told from the script's, and
 * collects. Raises if the rest exceeds the limit. MAY_LJMP. */
void vm_end_loading(struct vm *vm);
/* Collects all garbage. Call it between two runs. */
void vm_collect(struct vm *vm);

/* Like lua_call() with all results, but the time comes from the state's budget
 * for setup while that lasts. There is none during loading. MAY_LJMP. */
void vm_call_setup(lua_State *lua, int arguments);

/* Private: vm_collect() within a run. MAY_LJMP. */
void vm_make_room(struct vm *vm);

/* Adds bytes to the current input, for example because it was decompressed. */
static inline void vm_grow_input(struct vm *vm, size_t bytes)
{
    vm->input_bytes += bytes;
    vm->time.bytes += bytes;
}

/* Makes the current input count as large, without giving it more time. */
static inline void vm_mark_input_large(struct vm *vm)
{
    vm->input_bytes = SIZE_MAX / 2;
}

/* Announces the script's next input, such as a record. The garbage of earlier
 * inputs costs it neither memory nor time. MAY_LJMP. */
static inline void vm_begin_input(struct vm *vm, size_t bytes)
{
    vm->time.inputs++;
    vm->time.earlier_bytes = vm->time.bytes;
    vm->input_bytes = 0;
    vm_grow_input(vm, bytes);
    if (vm->is_due || vm->used_bytes > vm->tidy_bytes) {
        vm->has_collected = false;
        vm_make_room(vm);
    }
    vm->has_collected = false;
    /* Unused slots of Lua's stack keep the values of an input alive, until they
     * are overwritten or a collection runs between two inputs. */
    vm->tidy_bytes = vm->used_bytes + vm->limit_bytes / VM_STEP_SHARE;
}

/* Whether the running call has reached the last quarter of its time. */
static inline bool vm_is_short_of_time(const struct vm *vm)
{
    return vm->time.is_in_reserve;
}

/* Gives the running call its whole allowance again. Returns the time that it
 * has used. Call it between two inputs. */
int64_t vm_renew_time(struct vm *vm);

/* Raises as if the time were over, so pcall() cannot go on. MAY_LJMP. */
void vm_halt(lua_State *lua);

/* Whether the error at the top of the stack is a lack of time or memory. */
bool vm_is_over_limit(const struct vm *vm);
/* After ERR_LIMIT: whether one input of at most `bytes` exceeded the limit by
 * itself. */
bool vm_overran_within(const struct vm *vm, size_t bytes);

/* Pushes the source as a function, or raises its syntax error; bytecode is
 * refused. chunk: Lua's name for it, "=name" or "@file". MAY_LJMP. */
void vm_load_text(lua_State *lua, struct str source, const char *chunk);

/* The vm whose state it is. */
struct vm *vm_of(lua_State *lua);
/* For C functions that can run long: raises once the deadline has passed. It
 * may collect garbage, and raise for a lack of memory. MAY_LJMP. */
void vm_check_deadline(lua_State *lua);

#endif
