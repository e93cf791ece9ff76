/* evaluate.c - a config file, run once into plain data.
 *
 *  1. vm_open(): a state with the sandbox's globals.
 *  2. evaluate_furnish(): env, secret, inline, include, and an environment
 *     whose globals go into a table of their own (evaluate_globals.c).
 *  3. evaluate_chunk(): the file is read, its lines are noted, it is run;
 *     include() comes back here for other files.
 *  4. evaluate_convert(): the table of globals becomes a tree of values
 *     (evaluate_convert.c).
 *
 * Chunks are named "=#N", N the number of the file: Lua shortens names, and
 * "#N:LINE: " in front of its messages is turned back into a place. All memory
 * that outlives the state is in the arena, so Lua's longjmp loses nothing. */
#include "plugin/lua/evaluate.h"
#include "base/mem.h"
#include "plugin/lua/evaluate_private.h"
#include "plugin/lua/data_file.h"
#include "plugin/lua/explain.h"
#include "plugin/lua/file_kind.h"
#include "plugin/lua/source.h"
#include <lauxlib.h>
#include <stdio.h>
#include <stdlib.h>

static int evaluate_body(lua_State *lua)
{
    struct evaluate *e = evaluate_of(lua);

    evaluate_furnish(lua);
    evaluate_chunk(lua, e->input->path);
    evaluate_assign_result(lua);
    lua_settop(lua, 0);
    return 0;
}

static int evaluate_body_convert(lua_State *lua)
{
    evaluate_convert(lua);
    return 0;
}

/* Takes "#N:LINE: " off the front of a message. */
static struct value_place evaluate_split(const struct evaluate *e,
                                         const char **text)
{
    struct value_place place = {e->input->path, 0};
    long file;
    long line;
    char *end;

    if ((*text)[0] != '#') {
        return place;
    }
    file = strtol(*text + 1, &end, 10);
    if (*end != ':' || file < 0 || file >= e->file_count) {
        return place;
    }
    line = strtol(end + 1, &end, 10);
    if (end[0] != ':' || end[1] != ' ') {
        return place;
    }
    *text = end + 2;
    return (struct value_place){e->files[file].path, (int)line};
}

struct value_place evaluate_place(lua_State *lua, int level)
{
    const struct evaluate *e = evaluate_of(lua);
    struct value_place place = {e->input->path, 0};
    lua_Debug at;

    for (; lua_getstack(lua, level, &at); level++) {
        lua_getinfo(lua, "Sl", &at);
        if (at.currentline > 0) {
            place.file = e->files[strtol(at.short_src + 1, NULL, 10)].path;
            place.line = at.currentline;
            break;
        }
    }
    return place;
}

/* A file's text into the arena; raises where it cannot be read. The first file
 * has no line that could be blamed. */
static struct str evaluate_read(lua_State *lua, const char *path, size_t limit)
{
    struct evaluate *e = evaluate_of(lua);
    struct why why = {{0}};
    struct str source;
    enum err err = source_read(e->input->disk, path, limit,
                               e->complaints->arena, &source, &why);

    if (err == ERR_TOO_LARGE && limit == EVALUATE_TEXT_BYTES_MAX) {
        luaL_error(
            lua,
            "%s: %s: remove spaces or unused fields, for example with jq -c",
            path, why.text);
    }
    if ((err == ERR_NOT_FOUND || err == ERR_TOO_LARGE) && e->file_count > 0) {
        luaL_error(lua, "%s: %s", path, why.text);
    }
    if (err) {
        luaL_error(lua, "%s", why.text);
    }
    return source;
}

static struct data_file evaluate_read_data(lua_State *lua, const char *path)
{
    struct evaluate *e = evaluate_of(lua);
    struct why why = {{0}};
    struct data_file file;

    if (data_file_read(e->input->disk, path, e->complaints->arena, &file,
                       &why)) {
        luaL_error(lua, "%s", why.text);
    }
    return file;
}

static void evaluate_count_data(lua_State *lua, struct str text)
{
    struct evaluate *e = evaluate_of(lua);

    e->data_bytes += text.len;
    if (e->data_bytes > EVALUATE_TEXT_BYTES_MAX) {
        luaL_error(lua, "more than %d MiB of included data files",
                   EVALUATE_TEXT_BYTES_MAX >> 20);
    }
}

bool evaluate_is_lua(lua_State *lua, const char *path)
{
    const struct evaluate_input *input = evaluate_of(lua)->input;
    struct file_kind_input file = {
        .path = str_of(path),
        .text = evaluate_read(lua, path, EVALUATE_FILE_BYTES_MAX),
        .settings = input->names,
        .settings_count = input->name_count};

    file.compiles = luaL_loadbufferx(lua, file.text.ptr, file.text.len, path,
                                     "t") == LUA_OK;
    lua_pop(lua, 1);
    evaluate_count_data(lua, file.text);
    return file_kind_is_lua(&file);
}

/* path, text: in the arena. */
static void evaluate_push_included(lua_State *lua, const char *path,
                                   struct str text)
{
    struct evaluate *e = evaluate_of(lua);
    struct evaluate_included *file =
        ARENA_NEW(e->complaints->arena, struct evaluate_included);
    uint64_t hash = evaluate_hash(text);

    *file = (struct evaluate_included){.path = path, .text = text};
    (void)map_put(&e->included, str_sub(&hash, sizeof(hash)), file);
    lua_pushlstring(lua, text.ptr, text.len);
}

void evaluate_data(lua_State *lua, const char *path)
{
    struct data_file file = evaluate_read_data(lua, path);

    if (file.is_binary) {
        lua_createtable(lua, 0, 1);
    } else {
        data_file_find_repeats(file.text, path,
                               evaluate_of(lua)->input->doubts);
    }
    evaluate_push_included(lua, path, file.text);
    if (file.is_binary) {
        lua_setfield(lua, -2, DATA_FILE_BYTES);
    }
}

void evaluate_json(lua_State *lua, const char *path)
{
    struct str text = evaluate_read(lua, path, EVALUATE_TEXT_BYTES_MAX);

    evaluate_count_data(lua, text);
    evaluate_json_check(lua, text, path);
    data_file_find_repeats(text, path, evaluate_of(lua)->input->doubts);
    evaluate_push_included(lua, path, text);
}

void evaluate_chunk(lua_State *lua, const char *path)
{
    struct evaluate *e = evaluate_of(lua);
    int number = e->file_count;
    struct str source = evaluate_read(lua, path, EVALUATE_CODE_BYTES_MAX);
    struct evaluate_file *file;
    char chunk[16];

    if (number >= EVALUATE_FILES_MAX) {
        luaL_error(lua, "more than %d files", EVALUATE_FILES_MAX);
    }
    file = &e->files[number];
    file->path = arena_str(e->complaints->arena, str_of(path)).ptr;
    file->source = source;
    file->loading = true;
    file->running = true;
    e->file_count++;
    snprintf(chunk, sizeof(chunk), "=#%d", number);
    vm_load_text(lua, source, chunk);
    file->loading = false;
    evaluate_fields_watch(lua, source, chunk,
                          lines_scan(&e->lines, source, file->path));
    evaluate_entries_forget_read(lua);
    lua_call(lua, 0, 1);
    evaluate_entries_forget_read(lua);
    file->running = false;
}

/* Adds Lua's error as a complaint, in words that help. */
static void evaluate_failed(struct evaluate *e, const char *text)
{
    struct arena *arena = e->complaints->arena;
    struct value_place place = evaluate_split(e, &text);
    const struct evaluate_file *file = NULL;

    for (int i = 0; i < e->file_count && place.line > 0; i++) {
        if (e->files[i].path == place.file) {
            file = &e->files[i];
        }
    }
    if (file != NULL && file->loading) {
        text = explain_syntax(arena, file->source, &place.line, text);
    } else if (e->lacks_variable) {
        return; /* the error probably follows from the missing value */
    } else if (file != NULL) {
        text = explain_run(arena, file->source, place.line, text,
                           e->input->dotted);
    }
    complaint_add(e->complaints, place, NULL, "%s", text);
}

enum err evaluate_file(const struct evaluate_input *input,
                       struct complaints *complaints, struct value *root)
{
    struct evaluate *e = MEM_NEW(struct evaluate);
    struct why why = {{0}};
    enum err err;

    e->input = input;
    e->complaints = complaints;
    e->root = root;
    e->sites.arena = complaints->arena;
    *root = (struct value){.kind = VALUE_MAP};
    lines_init(&e->lines, complaints, input);
    err = vm_open(&e->vm, EVALUATE_MEMORY_BYTES, EVALUATE_MS, &why);
    if (!err) {
        e->vm.host = e;
        err = vm_run(&e->vm, evaluate_body, NULL, &why);
    }
    if (!err) {
        err = vm_run(&e->vm, evaluate_body_convert, NULL, &why);
        evaluate_nils_report_rest(e);
        evaluate_fields_report(e);
    }
    if (err) {
        evaluate_failed(e, why.text);
        *root = (struct value){.kind = VALUE_MAP};
        err = ERR_INVALID;
    }
    vm_close(&e->vm);
    lines_fini(&e->lines);
    map_fini(&e->entries);
    map_fini(&e->included);
    map_fini(&e->accesses);
    mem_free(e);
    return err;
}

const char *evaluate_home(struct arena *arena,
                          const char *(*env)(const char *name),
                          const char *path)
{
    const char *home = env == NULL ? NULL : env("HOME");

    if (path[0] != '~') {
        return path;
    }
    if ((path[1] != '/' && path[1] != '\0') || home == NULL || home[0] != '/') {
        return NULL;
    }
    return arena_printf(arena, "%s%s", home, path + 1).ptr;
}
