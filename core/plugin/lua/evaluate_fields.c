/* evaluate_fields.c - notices a setting whose value is a misspelled field.
 *
 * In `id = stage.idd`, Lua gives nil and drops the key, so the result shows no
 * trace of it. lines.c finds these places. The file then runs with a call
 * around each, which passes the value on and notes whether it was nil. Lines
 * keep their numbers.
 *
 * A place that gave a value at least once, in a loop or a function, reads an
 * optional field and is not reported.
 *
 * MAY_LJMP: all but the report runs under vm_run(). */
#include "plugin/lua/evaluate_private.h"

#include "base/memtext.h"
#include <lauxlib.h>

#define FIELDS_CALL "tidemark_note_field"

/* (number, value) gives value. Upvalues: the file's places, and their count. */
static int fields_note(lua_State *lua)
{
    struct lines_access **places =
        (struct lines_access **)lua_touserdata(lua, lua_upvalueindex(1));
    lua_Integer number = lua_tointeger(lua, 1);

    lua_settop(lua, 2);
    if (number >= 0 && number < lua_tointeger(lua, lua_upvalueindex(2))) {
        places[number]->gave_nil |= lua_isnil(lua, 2);
        places[number]->gave_value |= !lua_isnil(lua, 2);
    }
    return 1;
}

/* A chunk that takes fields_note() and the calls of nil_sites.h, and returns
 * the file as a function. */
static struct str fields_rewrite(struct nil_sites *sites, struct str source,
                                 struct lines_access *const *places,
                                 size_t count)
{
    struct arena *arena = sites->arena;
    struct memtext text;
    FILE *out = memtext_open(&text);
    struct str rewritten;

    fputs("local " FIELDS_CALL ", " NIL_CALL_TABLE ", " NIL_CALL_FIELD
          ", " NIL_CALL_ENTRY ", " NIL_CALL_LAST " = ... return function(...) ",
          out);
    for (size_t i = 0; i < count; i++) {
        struct str access = places[i]->source;

        nil_sites_insert(sites, access.ptr,
                         arena_printf(arena, FIELDS_CALL "(%zu, ", i).ptr);
        nil_sites_insert(sites, access.ptr + access.len, ")");
    }
    nil_sites_rewrite(sites, source, out);
    fputs("\nend", out);
    rewritten = arena_str(arena, memtext_get(&text));
    memtext_free(&text);
    return rewritten;
}

void evaluate_fields_watch(lua_State *lua, struct str source, const char *chunk,
                           size_t count)
{
    struct evaluate *e = evaluate_of(lua);
    struct arena *arena = e->complaints->arena;
    struct lines_access *at = e->lines.accesses;
    struct lines_access **places;
    struct str rewritten;

    if (e->input->take_nil != NULL) {
        nil_sites_scan(&e->sites, source, e->files[e->file_count - 1].path);
    }
    if (count + e->sites.insertions_count == 0 || e->input->doubts == NULL) {
        return;
    }
    places = (struct lines_access **)arena_array(arena, count, sizeof(*places));
    for (size_t i = count; i > 0; i--, at = at->next) {
        places[i - 1] = at;
        (void)map_put(
            &e->accesses,
            str_sub((const void *)&at->source.ptr, sizeof(at->source.ptr)), at);
    }
    rewritten = fields_rewrite(&e->sites, source, places, count);
    if (luaL_loadbufferx(lua, rewritten.ptr, rewritten.len, chunk, "t") !=
        LUA_OK) {
        lua_pop(lua, 1); /* The file is at a limit of Lua: it runs as it is. */
        if (e->input->warnings != NULL) {
            complaint_add(
                e->input->warnings,
                (struct value_place){e->files[e->file_count - 1].path, 0}, NULL,
                "this file is too complex to be checked for nil, so a view may "
                "lose a condition unnoticed: split or simplify it");
        }
        return;
    }
    lua_remove(lua, -2);
    lua_pushlightuserdata(lua, (void *)places);
    lua_pushinteger(lua, (lua_Integer)count);
    lua_pushcclosure(lua, fields_note, 2);
    evaluate_nils_push_calls(lua);
    lua_call(lua, 5, 1);
}

void evaluate_fields_report(const struct evaluate *e)
{
    for (const struct lines_access *at = e->lines.accesses; at; at = at->next) {
        if (at->gave_nil && !at->gave_value && !at->is_reported) {
            complaint_add(e->input->doubts, at->place, at->key,
                          "%.*s is nil, so this value is not set: correct the "
                          "name, or write `%.*s or nil` if it is optional",
                          STR_ARG(at->source), STR_ARG(at->source));
        }
    }
}
