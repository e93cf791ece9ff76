/* tm_random.c - tm.random: chance that a retry repeats.
 *
 * The seed comes from the batch (plugin.c), so a batch that its producer sends
 * again gets the same numbers. */
#include "plugin/tm/tm.h"

#include <lauxlib.h>

/* SplitMix64. Source: Steele, Lea, Flood, "Fast splittable pseudorandom number
 * generators", 2014. */
static uint64_t tm_random_next(lua_State *lua)
{
    uint64_t z = tm_host_of(lua)->random += UINT64_C(0x9e3779b97f4a7c15);

    z = (z ^ z >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
    z = (z ^ z >> 27) * UINT64_C(0x94d049bb133111eb);
    return z ^ z >> 31;
}

static int tm_random_number(lua_State *lua)
{
    lua_pushnumber(lua, (double)(tm_random_next(lua) >> 11) * 0x1p-53);
    return 1;
}

/* The remainder favours small numbers by less than one in 2^32 for ranges that
 * anybody uses. */
static int tm_random_integer(lua_State *lua)
{
    lua_Integer low = luaL_checkinteger(lua, 1);
    lua_Integer high = luaL_checkinteger(lua, 2);
    uint64_t range = (uint64_t)high - (uint64_t)low + 1;
    uint64_t number = tm_random_next(lua);

    luaL_argcheck(lua, low <= high, 2, "the interval is empty");
    number = (uint64_t)low + (range == 0 ? number : number % range);
    lua_pushinteger(lua, (lua_Integer)number);
    return 1;
}

static const struct tm_function random_functions[] = {
    {"number", tm_random_number, "(): number", "A number from 0 up to 1."},
    {"integer", tm_random_integer, "(low: integer, high: integer): integer",
     "A whole number from low to high, both included."},
};

const struct tm_module tm_random = {
    .name = "random",
    .sentence = "Random numbers; a retried batch gets the same numbers.",
    .need = TM_NEEDS_RANDOM,
    .functions = random_functions,
    .count = ARRAY_COUNT(random_functions),
};
