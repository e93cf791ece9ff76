/* tm_call.h - one call of a processor, as tm.emit, tm.lookup and tm.state see
 * it. Only for files that use Lua. */
#ifndef TM_TM_CALL_H
#define TM_TM_CALL_H

#include "base/why.h"
#include "plugin/tm/sites.h"
#include "plugin/tm/tm.h"
#include "plugin/tm/tm_pipeline.h"

enum { TM_CALL_LOOKUPS_MAX = 8 };

struct tm_call {
    struct processor_options options;
    bool needs_value;     /* the script has api = 2 */
    bool asks_late;       /* its source has tm.state.is_late */
    int64_t retention_ms; /* of env.retention */
    struct sites sites;
    struct processor_notes notes;
    struct batch_record defaults; /* for the parts that an emit leaves out */
    struct store_entry due; /* for which on_due runs; else its key is null */
    size_t state_bytes_max; /* at the end of the call */
    struct arena arena;     /* for the emits */
    struct processor_emit *emits;
    int32_t emits_count;
    size_t emitted_bytes;
    /* The last value from each lookup, which decodes by that topic's config. */
    struct str found[TM_CALL_LOOKUPS_MAX];
    bool was_growing;   /* the emits or the state, when its time ran short */
    bool is_over_limit; /* the script was halted */
    struct why excess;  /* the limit that it has exceeded last */
};

/* The size of the call's record; 0 in on_due. Limits grow with it, so that a
 * script can pass on a large record. */
static inline size_t tm_call_record_bytes(const struct tm_call *call)
{
    return call->defaults.key.len + call->defaults.value.len +
           call->defaults.headers_encoded.len;
}

/* The running call. Raises if there is none. name: of the function that needs
 * it. MAY_LJMP. */
struct tm_call *tm_call_of(lua_State *lua, const char *name);
/* Gives the script the time for one more record of this size. */
void tm_call_add_time(lua_State *lua, size_t bytes);
/* Ends the script because of call->excess, also within pcall(). MAY_LJMP. */
void tm_call_halt(lua_State *lua, struct tm_call *call);

/* Raises "FIELD: expected EXPECTED, got" and the value at index. MAY_LJMP. */
void tm_call_refuse(lua_State *lua, int index, const char *field,
                    const char *expected);
/* Each reads the value at index, or raises an error about the field. MAY_LJMP.
 * A key is a string or an integer; nil and tm.NULL give null. */
struct str tm_call_read_key(lua_State *lua, int index, const char *field);
int64_t tm_call_read_time(lua_State *lua, int index, const char *field);
/* The string at index, or else its JSON in the output of tm. MAY_LJMP. */
struct str tm_call_read_value(lua_State *lua, int index);
/* Pushes the value of an entry of a store. MAY_LJMP. */
void tm_call_push_value(lua_State *lua, const struct store_entry *entry);

#endif
