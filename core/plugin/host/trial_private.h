/* trial_private.h - what the methods of a test's plugin share. Only for files
 * of plugin/host/. MAY_LJMP, all of them. */
#ifndef PLUGIN_TRIAL_PRIVATE_H
#define PLUGIN_TRIAL_PRIVATE_H

#include "plugin/host/dry_run.h"
#include "plugin/host/trial.h"
#include <lua.h>

/* The plugin at index 1. Raises if it is of another kind. */
struct plugin *trial_check_plugin(lua_State *lua, enum plugin_kind kind);
/* Makes a batch of the record at index 2; ctx is the index of the optional
 * context. Returns the batch's arena, which lives until the next call. */
struct arena *trial_read_record(lua_State *lua, int ctx,
                                struct plugin_batch *batch);

/* plugin:produce(record [, ctx]) and plugin:fetch(record [, ctx]) */
int trial_produce(lua_State *lua);
int trial_fetch(lua_State *lua);

struct trial_processor {
    struct dry_run run;
    struct arena arena;  /* for the names of its topics */
    struct str *sources; /* the `from` of t.plugin */
    int32_t sources_count;
    struct str target; /* null unless `to` has exactly one topic */
    int64_t clock_ms;
    int64_t offset; /* of the next record */
};

/* The processor at index 1, opened. Raises if the plugin is of another kind. */
struct trial_processor *trial_check_processor(lua_State *lua);
/* plugin:process(record), plugin:advance(ms) and plugin:lookup(topic, rows) */
int trial_process(lua_State *lua);
int trial_advance(lua_State *lua);
int trial_lookup(lua_State *lua);

#endif
