/* seating_lua.h - a seating and its plan as Lua tables, and back. Only for
 * files that use Lua.
 *
 * All functions here MAY_LJMP. They use raw access, so no script runs within
 * them. Indices on the stack must be absolute. */
#ifndef TM_SEATING_LUA_H
#define TM_SEATING_LUA_H

#include "plugin/tm/seating_core.h"
#include <lua.h>

/* seating_push.c */
/* Pushes the arguments group and topics of assign(). */
void seating_push(lua_State *lua, const struct seating *seating);
/* Pushes the plan: member id -> topic -> partitions, for every member. */
void seating_push_plan(lua_State *lua, const struct seating *seating);
/* Pops a key, and pushes the table that the table below has under it. Creates
 * that table if it is missing. */
void seating_push_child(lua_State *lua);

/* seating_read.c */
struct seating_source {
    int group; /* where these tables are on the stack */
    int topics;
    int weights; /* partition's table -> number; 0: none */
    /* false: only the fields that assign_core.h needs, and the texts live as
     * long as the tables. true: all fields, and the texts are copied. */
    bool is_whole;
    struct arena *arena;
};

/* Reads tables like those of seating_push(). A member may be just its id, and a
 * topic just its number of partitions. A member without topics reads all. */
void seating_read(lua_State *lua, const struct seating_source *source,
                  struct seating *out);
/* Reads the plan at index into the seating.
 * Errors: ERR_INVALID (its shape, or see seating_give()). */
MUST_USE enum err seating_read_plan(lua_State *lua, int index,
                                    struct seating *seating, struct why *why);
/* Pushes a field of the value at index, which may be relative. A value that is
 * not a table has no fields. Returns false for nil; raises for another type. */
bool seating_read_field(lua_State *lua, int index, const char *name, int type);

#endif
