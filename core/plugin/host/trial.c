/* trial.c - plugins without a broker: their test files.
 *
 * The test file runs in a state of its own. A plugin that it opens has another
 * one, as in the broker, and is asked by plugin_partition(): a record becomes a
 * batch first. All plugins are closed when the file has run.
 *
 * Invariant: what is allocated while Lua runs hangs on struct trial, so that an
 * error of the script loses nothing. */
#include "plugin/host/trial_private.h"

#include "base/mem.h"
#include "base/must.h"
#include "metadata/model/pipeline_core.h"
#include "plugin/host/assignor.h"
#include "plugin/host/plugin_globals.h"
#include "plugin/host/plugin_load.h"
#include "plugin/host/plugin_private.h"
#include "plugin/host/trial_expect.h"
#include "plugin/lua/readonly.h"
#include "plugin/lua/vm.h"
#include "plugin/tm/luajson.h"
#include "plugin/tm/seating_lua.h"
#include "plugin/tm/tm_shared.h"
#include <lauxlib.h>

enum {
    TRIAL_MS = 30000,
    TRIAL_MEMORY_BYTES = 64 << 20,
    TRIAL_PLUGINS_MAX = 200,
    TRIAL_GLOBALS_MAX = 64,
    TRIAL_PARTITIONS = 12, /* where a test does not say */
};

struct trial {
    struct tm_host host; /* of the test file */
    const struct trial_spec *spec;
    void (*report)(void *arg, const struct trial_case *result);
    void *arg;
    size_t cases;
    struct arena arena; /* of one record */
    struct plugin *plugins[TRIAL_PLUGINS_MAX];
    struct trial_processor processors[TRIAL_PLUGINS_MAX];
    size_t count;
};

static struct trial *trial_of(lua_State *lua)
{
    return container_of(tm_host_of(lua), struct trial, host);
}

enum err trial_batch(struct arena *arena, const struct batch_record *records,
                     int32_t count, struct plugin_batch *batch)
{
    const struct batch_options options = BATCH_OPTIONS;
    struct batch_header *header = ARENA_NEW(arena, struct batch_header);
    struct batch_builder builder;
    struct str out;
    enum err err;

    batch_builder_init(&builder, arena, &options, 0);
    for (int32_t i = 0; i < count; i++) {
        batch_builder_add(&builder, &records[i]);
    }
    err = batch_builder_finish(&builder, &out);
    err = err ? err : batch_header_parse(out.ptr, out.len, header);
    batch->header = header;
    return err ? err
               : batch_payload(out.ptr, header, out.len, arena,
                               &batch->payload);
}

/* --- t.plugin(), t.record(), plugin:partition() --- */

static const char trial_plugin_name[] = "plugin";

#define TRIAL_PIPELINE_HINT                                                    \
    "expected { from = { \"a\", \"b\" }, to = { \"c\" } }"

/* The userdata of t.plugin(). */
struct trial_plugin {
    struct plugin *plugin;
    struct trial_processor *processor;
};

/* Reads a list of the table at 2. Its names stay in that table. */
static int32_t trial_read_names(lua_State *lua, const char *field,
                                const struct str **out)
{
    struct str *names;
    int32_t count;

    luaL_argcheck(lua,
                  lua_getfield(lua, 2, field) == LUA_TTABLE &&
                      lua_rawlen(lua, -1) <= PIPELINE_TARGETS_MAX,
                  2, TRIAL_PIPELINE_HINT);
    count = (int32_t)lua_rawlen(lua, -1);
    names = arena_array(&trial_of(lua)->arena, (size_t)count, sizeof(*names));
    for (int32_t i = 0; i < count; i++) {
        luaL_argcheck(lua, lua_rawgeti(lua, -1, i + 1) == LUA_TSTRING, 2,
                      TRIAL_PIPELINE_HINT);
        names[i] = tm_check_str(lua, -1);
        lua_pop(lua, 1);
    }
    *out = names;
    return count;
}

static void trial_keep_topics(struct trial_processor *it,
                              const struct plugin_spec *spec)
{
    it->sources_count = spec->pipeline.sources_count;
    it->sources = arena_array(&it->arena, (size_t)it->sources_count,
                              sizeof(*it->sources));
    for (int32_t i = 0; i < it->sources_count; i++) {
        it->sources[i] = arena_str(&it->arena, spec->pipeline.sources[i]);
    }
    if (spec->pipeline.targets_count == 1) {
        it->target = arena_str(&it->arena, spec->pipeline.targets[0]);
    }
}

/* Pushes the plugin with the options of the table at 1. A processor gets the
 * `from` and `to` of the table at 2. */
static int trial_plugin(lua_State *lua)
{
    struct trial *trial = trial_of(lua);
    struct plugin_spec spec = trial->spec->plugin;
    struct plugin_program *program;
    struct trial_plugin *kept;
    struct why why;
    enum err err;

    if (trial->count == TRIAL_PLUGINS_MAX) {
        return luaL_error(lua, "t.plugin was called more than %d times",
                          TRIAL_PLUGINS_MAX);
    }
    lua_settop(lua, 2);
    if (!lua_isnil(lua, 2)) {
        luaL_argcheck(lua, lua_istable(lua, 2), 2, TRIAL_PIPELINE_HINT);
        spec.pipeline.sources_count =
            trial_read_names(lua, "from", &spec.pipeline.sources);
        spec.pipeline.targets_count =
            trial_read_names(lua, "to", &spec.pipeline.targets);
    }
    if (!lua_isnil(lua, 1)) {
        luaL_checktype(lua, 1, LUA_TTABLE);
        tm_out_begin(lua);
        luajson_encode(lua, 1);
        tm_out_push(lua);
        spec.options = tm_check_str(lua, -1);
    }
    if (spec.partitions == 0) {
        spec.partitions = TRIAL_PARTITIONS;
    }
    kept = lua_newuserdatauv(lua, sizeof(*kept), 0);
    luaL_setmetatable(lua, trial_plugin_name);
    err = plugin_program_new(&spec, &program, &why);
    if (!err) {
        err = plugin_open(program, &kept->plugin, &why);
        plugin_program_unref(program);
    }
    if (err) {
        return luaL_error(lua, "%s", why.text);
    }
    kept->processor = &trial->processors[trial->count];
    trial_keep_topics(kept->processor, &spec);
    trial->plugins[trial->count++] = kept->plugin;
    return 1;
}

/* t.record { key, value or json, headers, timestamp, partition, topic } */
static int trial_record(lua_State *lua)
{
    static const char *const known[] = {
        "headers", "json", "key", "value", "partition", "timestamp", "topic"};
    const struct str *names;
    size_t count;

    luaL_checktype(lua, 1, LUA_TTABLE);
    lua_settop(lua, 1);
    arena_reset(&tm_host_of(lua)->scratch);
    names = luajson_names(lua, 1, &count);
    for (size_t i = 0; i < count; i++) {
        const char *near =
            complaint_nearest(names[i], known, ARRAY_COUNT(known));

        if (near == NULL || !str_eq(names[i], str_of(near))) {
            return luaL_error(lua, "a record has no \"%s\"%s%s%s", names[i].ptr,
                              near == NULL ? "" : "; did you mean \"",
                              near == NULL ? "" : near,
                              near == NULL ? "" : "\"?");
        }
    }
    if (lua_getfield(lua, 1, "json") != LUA_TNIL) {
        tm_out_begin(lua);
        luajson_encode(lua, -1);
        tm_out_push(lua);
        lua_setfield(lua, 1, "value");
    }
    lua_settop(lua, 1);
    return 1;
}

/* The text of a field of the table at index; null: it has none. It stays on the
 * stack. */
static struct str trial_field(lua_State *lua, int index, const char *name)
{
    return lua_getfield(lua, index, name) == LUA_TNIL ? STR_NULL
                                                      : tm_check_str(lua, -1);
}

/* The headers of the record at 2: a table of names and texts. */
static void trial_headers(lua_State *lua, struct arena *arena,
                          struct batch_record *record)
{
    struct record_header *headers;
    const struct str *names;
    size_t count;
    int table;

    if (lua_getfield(lua, 2, "headers") == LUA_TNIL) {
        return;
    }
    luaL_argcheck(lua, lua_istable(lua, -1), 2, "headers are a table");
    table = lua_gettop(lua);
    names = luajson_names(lua, table, &count);
    luaL_checkstack(lua, (int)MIN(count, (size_t)INT16_MAX) + 8, "headers");
    headers = arena_array(arena, count, sizeof(headers[0]));
    for (size_t i = 0; i < count; i++) {
        headers[i].key = names[i];
        headers[i].value = trial_field(lua, table, names[i].ptr);
    }
    record->headers = headers;
    record->headers_count = (int32_t)count;
}

#define TRIAL_ROLES_HINT "roles are a set, such as { support = true }"

/* The roles of the context at ctx: a set, as hooks get it. */
static void trial_roles(lua_State *lua, int ctx, struct arena *arena,
                        struct plugin_context *context)
{
    struct str *roles;
    size_t count = 0;

    if (lua_getfield(lua, ctx, "roles") == LUA_TNIL) {
        return;
    }
    luaL_argcheck(lua, lua_istable(lua, -1), ctx, TRIAL_ROLES_HINT);
    for (lua_pushnil(lua); lua_next(lua, -2) != 0; lua_pop(lua, 1)) {
        luaL_argcheck(lua, lua_type(lua, -2) == LUA_TSTRING, ctx,
                      TRIAL_ROLES_HINT);
        count++;
    }
    roles = arena_array(arena, count, sizeof(*roles));
    for (lua_pushnil(lua); lua_next(lua, -2) != 0; lua_pop(lua, 1)) {
        if (lua_toboolean(lua, -1)) {
            roles[context->roles_count++] = tm_check_str(lua, -2);
        }
    }
    context->roles = roles;
}

struct plugin *trial_check_plugin(lua_State *lua, enum plugin_kind kind)
{
    const struct trial_plugin *it = luaL_checkudata(lua, 1, trial_plugin_name);
    enum plugin_kind own =
        plugin_program_manifest(it->plugin->program)->kind_id;

    if (own != kind) {
        luaL_error(lua, "this method tests %s, but the plugin is %s",
                   plugin_kind_phrase(kind), plugin_kind_phrase(own));
    }
    return it->plugin;
}

struct trial_processor *trial_check_processor(lua_State *lua)
{
    struct plugin *plugin = trial_check_plugin(lua, PLUGIN_PROCESSOR);
    const struct trial_plugin *it = lua_touserdata(lua, 1);
    const struct plugin_context context = {
        .topic = trial_of(lua)->spec->plugin.topic,
        .decoder = trial_of(lua)->spec->decoder};
    struct why why;

    if (it->processor->run.processor == NULL &&
        dry_run_open(&it->processor->run, plugin->program, &context, &why)) {
        luaL_error(lua, "%s", why.text);
    }
    return it->processor;
}

struct arena *trial_read_record(lua_State *lua, int ctx,
                                struct plugin_batch *batch)
{
    struct arena *arena = &trial_of(lua)->arena;
    struct batch_record record = {0};
    struct plugin_context *context;
    struct str topic;

    luaL_checktype(lua, 2, LUA_TTABLE);
    arena_reset(arena);
    arena_reset(&tm_host_of(lua)->scratch);
    context = ARENA_NEW(arena, struct plugin_context);
    context->topic = trial_of(lua)->spec->plugin.topic;
    context->decoder = trial_of(lua)->spec->decoder;
    batch->context = context;
    topic = trial_field(lua, 2, "topic");
    context->topic = str_is_null(topic) ? context->topic : topic;
    if (lua_istable(lua, ctx)) {
        topic = trial_field(lua, ctx, "topic");
        context->topic = str_is_null(topic) ? context->topic : topic;
        context->client_id = trial_field(lua, ctx, "client_id");
        context->principal = trial_field(lua, ctx, "principal");
        trial_roles(lua, ctx, arena, context);
        context->host = trial_field(lua, ctx, "host");
        context->listener = trial_field(lua, ctx, "listener");
    }
    record.key = trial_field(lua, 2, "key");
    record.value = trial_field(lua, 2, "value");
    lua_getfield(lua, 2, "timestamp");
    record.timestamp = luaL_optinteger(lua, -1, 0);
    lua_getfield(lua, 2, "partition");
    batch->lane = (int32_t)luaL_optinteger(lua, -1, 0);
    trial_headers(lua, arena, &record);
    if (trial_batch(arena, &record, 1, batch)) {
        luaL_error(lua, "the record is too large");
    }
    return arena;
}

/* plugin:partition(record [, partitions [, context]]): the partition, nil if
 * the record stays, or a verdict and its reason. Raises the plugin's error. */
static int trial_partition(lua_State *lua)
{
    struct plugin *plugin = trial_check_plugin(lua, PLUGIN_PARTITIONER);
    int32_t home = PLUGIN_KEEP;
    struct plugin_batch batch = {.homes = &home, .is_strict = true};

    batch.partitions = (int32_t)luaL_optinteger(lua, 3, TRIAL_PARTITIONS);
    luaL_argcheck(lua, batch.partitions > 0 && batch.partitions <= 10000, 3,
                  "a topic has 1 to 10000 partitions");
    batch.store.arena = trial_read_record(lua, 4, &batch);
    plugin_partition(plugin, &batch);
    if (home == PLUGIN_FAILED) {
        return luaL_error(lua, "%s", batch.why.text);
    }
    if (home == PLUGIN_REJECTED || home == PLUGIN_DEAD_LETTER) {
        lua_pushstring(lua, home == PLUGIN_REJECTED ? "reject" : "dead_letter");
        lua_pushstring(lua, batch.reasons[0].ptr);
        return 2;
    }
    if (home == PLUGIN_KEEP) {
        lua_pushnil(lua);
    } else {
        lua_pushinteger(lua, home);
    }
    return 1;
}

/* plugin:assign(group, topics): the checked plan. It is not repaired, so a test
 * sees forgotten partitions. */
static int trial_assign(lua_State *lua)
{
    struct plugin *plugin = trial_check_plugin(lua, PLUGIN_ASSIGNOR);
    const struct seating_source source = {.group = 2,
                                          .topics = 3,
                                          .is_whole = true,
                                          .arena = &trial_of(lua)->arena};
    struct seating seating;
    struct assignor_call call = {.seating = &seating,
                                 .allows_unassigned = true};
    struct why why;

    lua_settop(lua, 3);
    arena_reset(source.arena);
    seating_read(lua, &source, &seating);
    if (assignor_run(plugin, &call, &why)) {
        return luaL_error(lua, "%s", why.text);
    }
    seating_push_plan(lua, &seating);
    return 1;
}

struct router_batch trial_router_batch(const struct plugin_batch *batch,
                                       struct str group)
{
    return (struct router_batch){.header = batch->header,
                                 .payload = batch->payload,
                                 .context = batch->context,
                                 .group = str_is_null(group) ? STR_LIT("test")
                                                             : group,
                                 .partition = batch->lane,
                                 .last_try_offset = INT64_MAX,
                                 .keeps_keys = true};
}

/* plugin:route(record [, ctx]): a table of key, at and to, or a verdict and its
 * reason. Raises the plugin's error. */
static int trial_route(lua_State *lua)
{
    struct plugin *plugin = trial_check_plugin(lua, PLUGIN_ROUTER);
    struct queue_range history = {0};
    struct plugin_batch given = {0};
    struct str group = STR_NULL;
    struct router_batch batch;
    struct arena *arena;

    if (lua_istable(lua, 3)) {
        group = trial_field(lua, 3, "group");
        lua_getfield(lua, 3, "deliveries");
        history.deliveries = (int16_t)luaL_optinteger(lua, -1, 0);
        lua_getfield(lua, 3, "failed_at");
        history.failed_at_ms = luaL_optinteger(lua, -1, 0);
    }
    arena = trial_read_record(lua, 3, &given);
    batch = trial_router_batch(&given, group);
    batch.history = (struct queue_ranges){&history, 1};
    router_run(plugin, &batch, arena);
    luaL_checkstack(lua, 4, "route");
    if (batch.results->fate != CHAIN_KEEP) {
        lua_pushstring(lua, chain_fate_name(batch.results->fate));
        lua_pushstring(lua, batch.results->text.ptr);
        return batch.results->is_failure ? lua_error(lua) : 2;
    }
    lua_newtable(lua);
    plugin_set_text(lua, "key", batch.results->key);
    plugin_set_text(lua, "to", batch.results->text);
    if (batch.results->at_ms > 0) {
        lua_pushinteger(lua, batch.results->at_ms);
        lua_setfield(lua, -2, "at");
    }
    return 1;
}

/* --- t.test(), t.fails() --- */

/* Reports the case of the name at 1. why: null: it passed. */
static void trial_report(lua_State *lua, struct str why)
{
    struct trial *trial = trial_of(lua);
    const struct trial_case result = {tm_check_str(lua, 1), why};

    trial->cases++;
    trial->report(trial->arg, &result);
}

/* Calls the function at 2; gives what it raised, null: nothing. */
static struct str trial_call(lua_State *lua)
{
    luaL_checkstring(lua, 1);
    luaL_checktype(lua, 2, LUA_TFUNCTION);
    spelling_end_call(&tm_host_of(lua)->spellings);
    lua_pushvalue(lua, 2);
    if (lua_pcall(lua, 0, 0, 0) == LUA_OK) {
        return STR_NULL;
    }
    return lua_type(lua, -1) == LUA_TSTRING
               ? tm_check_str(lua, -1)
               : STR_LIT("an error that is not text");
}

static int trial_test(lua_State *lua)
{
    trial_report(lua, trial_call(lua));
    return 0;
}

/* t.fails(name, function [, text]): passes where the function raises an error
 * that has the text in it. */
static int trial_fails(lua_State *lua)
{
    const char *wanted = luaL_optstring(lua, 3, "");
    struct str why = trial_call(lua);

    if (str_is_null(why)) {
        trial_report(lua, STR_LIT("nothing failed"));
    } else if (strstr(why.ptr, wanted) == NULL) {
        lua_pushfstring(lua, "failed with \"%s\", without \"%s\"", why.ptr,
                        wanted);
        trial_report(lua, tm_check_str(lua, -1));
    } else {
        trial_report(lua, STR_NULL);
    }
    return 0;
}

/* --- the file --- */

/* Raises where the test file has a name that is not there. */
static void trial_check_names(lua_State *lua, struct trial *trial)
{
    const struct plugin_file *file = &trial->spec->test;
    struct complaints complaints = {.arena = &trial->arena};
    const char *globals[TRIAL_GLOBALS_MAX] = {"t"};
    struct why why;

    for (size_t i = 0; plugin_globals_names[i] != NULL; i++) {
        must(i + 2 < ARRAY_COUNT(globals));
        globals[i + 1] = plugin_globals_names[i];
    }
    names_check(&complaints, file->text, file->name.ptr, globals, NULL);
    if (complaints.count > 0) {
        complaint_tell(&complaints, ERR_INVALID, &why);
        lua_pushstring(lua, why.text);
        lua_error(lua);
    }
}

const struct tm_function trial_functions[] = {
    {"plugin", trial_plugin,
     "(options?: table, pipeline?: { from?: string[], to?: string[] }): "
     "tidemark.Trial",
     "The plugin of this test file, with these options."},
    {"record", trial_record,
     "(fields: { key?: string, value?: string, json?: any, headers?: "
     "table<string, string>, timestamp?: integer, topic?: string, "
     "partition?: integer }): "
     "table",
     "A record; json becomes its value."},
    {"test", trial_test, "(name: string, body: fun())",
     "A test: it fails where body raises an error."},
    {"fails", trial_fails, "(name: string, body: fun(), text?: string)",
     "A test of an error: it passes where body raises one with this text."},
    {"ok", trial_expect_ok, "(value: any, message?: string): any",
     "Expects a value that is neither nil nor false."},
    {"eq", trial_expect_eq, "(got: any, wanted: any, message?: string)",
     "Expects equal values; of tables, equal contents."},
    {"one_of", trial_expect_one_of,
     "(got: any, wanted: any[], message?: string)",
     "Expects one of the values of a list."},
    {NULL, NULL, NULL, NULL},
};

static const luaL_Reg trial_methods[] = {
    {"partition", trial_partition},
    {"assign", trial_assign},
    {"produce", trial_produce},
    {"fetch", trial_fetch},
    {"process", trial_process},
    {"advance", trial_advance},
    {"lookup", trial_lookup},
    {"route", trial_route},
    {NULL, NULL},
};

static int trial_run_file(lua_State *lua)
{
    struct trial *trial = lua_touserdata(lua, 1);
    const struct plugin_file *file = &trial->spec->test;

    plugin_load_globals(lua, &trial->spec->plugin);
    lua_newtable(lua);
    for (const struct tm_function *f = trial_functions; f->name != NULL; f++) {
        lua_pushcfunction(lua, f->call);
        lua_setfield(lua, -2, f->name);
    }
    readonly_wrap(lua, "t");
    lua_setglobal(lua, "t");
    luaL_newmetatable(lua, trial_plugin_name);
    lua_newtable(lua);
    luaL_setfuncs(lua, trial_methods, 0);
    lua_setfield(lua, -2, "__index");
    lua_pushboolean(lua, 0);
    lua_setfield(lua, -2, "__metatable");
    lua_pushfstring(lua, "@%s", file->name.ptr);
    vm_load_text(lua, file->text, lua_tostring(lua, -1));
    trial_check_names(lua, trial);
    lua_call(lua, 0, 0);
    return 0;
}

enum err trial_run(const struct trial_spec *spec,
                   void (*report)(void *arg, const struct trial_case *result),
                   void *arg, struct why *why)
{
    struct trial *trial = MEM_NEW(struct trial);
    struct vm vm;
    enum err err = vm_open(&vm, TRIAL_MEMORY_BYTES, TRIAL_MS, why);

    trial->spec = spec;
    trial->report = report;
    trial->arg = arg;
    trial->host.plugin = spec->test.name.ptr;
    trial->host.needs = TM_NEEDS_TIME | TM_NEEDS_RANDOM | TM_NEEDS_KV;
    trial->host.schemas.decoder = spec->decoder;
    trial->host.shared = tm_shared_new();
    if (!err) {
        vm.host = &trial->host;
        err = vm_run(&vm, trial_run_file, trial, why);
        vm_close(&vm);
    }
    if (!err && trial->cases == 0) {
        err = why_set(why, ERR_INVALID, "%s has no t.test()",
                      spec->test.name.ptr);
    }
    while (trial->count > 0) {
        plugin_close(trial->plugins[--trial->count]);
        dry_run_close(&trial->processors[trial->count].run);
        arena_reset(&trial->processors[trial->count].arena);
    }
    tm_shared_unref(trial->host.shared);
    tm_host_fini(&trial->host);
    arena_reset(&trial->arena);
    mem_free(trial);
    return err;
}
