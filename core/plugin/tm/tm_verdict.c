/* tm_verdict.c - tm.drop, tm.mark, tm.dead_letter and tm.reject.
 *
 * A verdict is a userdata, so no data of a record can pass for one. */
#include "plugin/tm/tm_verdict.h"

#include "plugin/tm/tm.h"
#include <lauxlib.h>

static const char tm_verdict_name[] = "verdict";

static int tm_verdict_push(lua_State *lua, enum chain_fate fate)
{
    enum chain_fate *verdict;

    lua_settop(lua, 1);
    verdict = lua_newuserdatauv(lua, sizeof(*verdict), 1);
    *verdict = fate;
    tm_host_of(lua)->has_made_verdict = true;
    luaL_where(lua, 1);
    lua_pushstring(lua, luaL_optstring(lua, 1, "no reason given"));
    lua_concat(lua, 2);
    lua_setiuservalue(lua, -2, 1);
    if (luaL_newmetatable(lua, tm_verdict_name)) {
        lua_pushboolean(lua, 0);
        lua_setfield(lua, -2, "__metatable");
    }
    lua_setmetatable(lua, -2);
    return 1;
}

bool tm_verdict_read(lua_State *lua, int index, enum chain_fate *fate,
                     struct str *reason)
{
    const enum chain_fate *verdict =
        luaL_testudata(lua, index, tm_verdict_name);

    if (verdict == NULL) {
        return false;
    }
    *fate = *verdict;
    lua_getiuservalue(lua, index, 1);
    *reason = tm_check_str(lua, -1);
    lua_pop(lua, 1);
    return true;
}

static int tm_verdict_drop(lua_State *lua)
{
    return tm_verdict_push(lua, CHAIN_DROP);
}

static int tm_verdict_mark(lua_State *lua)
{
    return tm_verdict_push(lua, CHAIN_MARKED);
}

static int tm_verdict_dead_letter(lua_State *lua)
{
    luaL_argcheck(lua, lua_type(lua, 2) != LUA_TSTRING, 2,
                  "dead letters always go to TOPIC.dlq");
    return tm_verdict_push(lua, CHAIN_DEAD_LETTER);
}

static int tm_verdict_reject(lua_State *lua)
{
    return tm_verdict_push(lua, CHAIN_REJECT);
}

#define SIGNATURE "(reason?: string): tidemark.Verdict"

static const struct tm_function verdict_functions[] = {
    {"reject", tm_verdict_reject, SIGNATURE,
     "Return it to refuse the record; on_error says how."},
    {"dead_letter", tm_verdict_dead_letter, SIGNATURE,
     "Return it to store the record in TOPIC.dlq instead."},
    {"drop", tm_verdict_drop, SIGNATURE,
     "Return it to discard the record; the producer sees success. In on_fetch "
     "of a view, it hides the record."},
    {"mark", tm_verdict_mark, SIGNATURE,
     "Return it to add the reason as the header " CHAIN_MARK "."},
};

const struct tm_module tm_verdict = {
    .name = "",
    .sentence = "The verdicts of serializers and partitioners.",
    .functions = verdict_functions,
    .count = ARRAY_COUNT(verdict_functions),
};
