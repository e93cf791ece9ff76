/* plugin.c - a plugin of the user, loaded and called.
 *
 * plugin_load.c gives the hooks, which are kept in the state's registry. Each
 * kind of plugin has its own file that calls them through plugin_private.h.
 *
 * Invariant: between two calls no record is there for the script. */
#include "plugin/host/plugin.h"

#include "base/mem.h"
#include "base/must.h"
#include "plugin/host/plugin_load.h"
#include "plugin/host/plugin_private.h"
#include "plugin/host/traceback.h"
#include "plugin/lua/secret.h"
#include "plugin/tm/asked.h"
#include "plugin/tm/tm_shared.h"
#include "base/libraries.h"

#include <lauxlib.h>
#include <stdatomic.h>

struct plugin_program {
    _Atomic uint32_t refs;
    struct arena arena; /* what spec, manifest and fields point to */
    struct plugin_spec spec;
    struct plugin_manifest manifest;
    const struct names_field *fields; /* where the manifest is written */
    struct tm_shared *shared;
};

/* --- loading --- */

/* What plugin_fill() needs. */
struct plugin_opening {
    struct plugin *plugin;
    struct plugin_load *load;
};

static int plugin_fill(lua_State *lua)
{
    struct plugin_opening *opening = lua_touserdata(lua, 1);
    struct plugin *plugin = opening->plugin;

    plugin_load_run(lua, opening->load);
    spelling_end_load(&plugin->host.spellings);
    plugin->close_ref = luaL_ref(lua, LUA_REGISTRYINDEX);
    for (int hook = PLUGIN_HOOKS - 1; hook >= 0; hook--) {
        plugin->hook_refs[hook] = luaL_ref(lua, LUA_REGISTRYINDEX);
    }
    plugin->record = plugin_record_new(lua);
    plugin->host.schemas.record = &plugin->record->record;
    plugin->record_ref = luaL_ref(lua, LUA_REGISTRYINDEX);
    vm_end_loading(&plugin->vm);
    plugin->loaded_bytes = plugin_memory_bytes(plugin);
    return 0;
}

/* Opens a state of the program. load: gets the manifest, and complaints. */
static enum err plugin_open_with(struct plugin_program *program,
                                 struct plugin_load *load, struct plugin **out,
                                 struct why *why)
{
    const struct plugin_limits *limits = &program->spec.limits;
    struct plugin *plugin = MEM_NEW(struct plugin);
    struct plugin_opening opening = {plugin, load};
    enum err err;

    libraries_load(); /* not within the deadline of a hook */
    plugin->program = plugin_program_ref(program);
    plugin->close_ref = plugin->all_ref = LUA_NOREF;
    plugin->host.shared = program->shared;
    plugin->host.logs_all = program->spec.logs_all;
    plugin->host.has_legacy_fields = program->spec.has_legacy_fields;
    load->host = &plugin->host;
    err = vm_open(&plugin->vm, limits->memory_bytes, limits->load_ms, why);
    plugin->vm.host = &plugin->host;
    plugin->host.is_silent = load->is_silent;
    err = err ? err : vm_run(&plugin->vm, plugin_fill, &opening, why);
    plugin->host.is_silent = false;
    arena_reset(&plugin->host.scratch);
    load->lacked_memory = err != ERR_NONE && !plugin->vm.expired &&
                          (err == ERR_LIMIT || plugin->vm.was_full);
    if (err == ERR_LIMIT) {
        const struct why reason = *why;

        why_set(why, err, "%s to load: %s", reason.text,
                plugin->vm.expired
                    ? "look for an endless loop, give it less data, or do the "
                      "work on first use with tm.setup"
                    : "raise limits.plugin_memory, or give it less data");
    }
    if (err) {
        plugin_close(plugin);
        return err;
    }
    *out = plugin;
    return ERR_NONE;
}

enum err plugin_open(struct plugin_program *program, struct plugin **out,
                     struct why *why)
{
    struct arena arena = {0};
    struct plugin_load load = {.spec = &program->spec,
                               .fields = program->fields,
                               .is_silent = program->spec.logs_load_once,
                               .complaints = {.arena = &arena},
                               .arena = &arena};
    enum err err = plugin_open_with(program, &load, out, why);

    if (load.complaints.count > 0) {
        err = complaint_tell(&load.complaints, ERR_INVALID, why);
    }
    if (!err) { /* the names in load die with the arena */
        (*out)->host.plugin = program->manifest.name.ptr;
        (*out)->host.schemas.has_own |= program->manifest.reads_only_json;
    }
    arena_reset(&arena);
    return err;
}

static int plugin_call_close(lua_State *lua)
{
    const struct plugin *plugin = lua_touserdata(lua, 1);

    lua_rawgeti(lua, LUA_REGISTRYINDEX, plugin->close_ref);
    lua_call(lua, 0, 0);
    return 0;
}

void plugin_close(struct plugin *plugin)
{
    struct why why;

    if (plugin == NULL) {
        return;
    }
    if (plugin->close_ref != LUA_NOREF && plugin->close_ref != LUA_REFNIL &&
        vm_run_watched(
            &plugin->vm, plugin_call_close, plugin,
            (struct allowance){.base_ns =
                                   plugin->program->spec.limits.batch_ns_max},
            &why)) {
        trace(TRACE_WARN, "plugin %s: close failed: %s", plugin->host.plugin,
              why.text);
    }
    vm_close(&plugin->vm);
    tm_host_fini(&plugin->host);
    plugin_program_unref(plugin->program);
    mem_free(plugin);
}

static const struct str *
plugin_copy_names(struct arena *arena, const struct str *names, int32_t count)
{
    struct str *copies = arena_array(arena, (size_t)count, sizeof(*copies));

    for (int32_t i = 0; i < count; i++) {
        copies[i] = arena_str(arena, names[i]);
    }
    return copies;
}

/* A copy of spec, with nothing in it that is the caller's. */
static struct plugin_spec plugin_copy_spec(struct arena *arena,
                                           const struct plugin_spec *spec)
{
    struct plugin_spec copy = *spec;
    struct plugin_file *files =
        arena_array(arena, (size_t)spec->files_count, sizeof(files[0]));

    for (int32_t i = 0; i < spec->files_count; i++) {
        files[i].name = arena_str(arena, spec->files[i].name);
        files[i].text = arena_str(arena, spec->files[i].text);
    }
    copy.files = files;
    copy.options = arena_str(arena, spec->options);
    copy.topic = arena_str(arena, spec->topic);
    copy.pipeline.sources = plugin_copy_names(arena, spec->pipeline.sources,
                                              spec->pipeline.sources_count);
    copy.pipeline.targets = plugin_copy_names(arena, spec->pipeline.targets,
                                              spec->pipeline.targets_count);
    copy.complaints = NULL;
    copy.before = NULL;
    if (spec->limits.memory_bytes == 0) {
        copy.limits = plugin_kind_limits(spec->kind);
    }
    copy.time_factor = MAX(spec->time_factor, 1);
    copy.limits = plugin_limits_scale(copy.limits, copy.time_factor);
    return copy;
}

enum err plugin_program_new(const struct plugin_spec *spec,
                            struct plugin_program **out, struct why *why)
{
    struct plugin_program *program = MEM_NEW(struct plugin_program);
    struct plugin_load load = {.spec = &program->spec,
                               .complaints = {.arena = &program->arena},
                               .arena = &program->arena,
                               .checks_samples = true};
    struct plugin *trial = NULL;
    struct why reason = {0};
    enum err err;

    must(spec->files_count > 0);
    program->refs = 1;
    program->spec = plugin_copy_spec(&program->arena, spec);
    program->shared = spec->before == NULL
                          ? tm_shared_new()
                          : tm_shared_ref(spec->before->shared);
    err = secret_resolve(&program->arena, &program->spec.options, &reason);
    err = err ? err : plugin_load_check(&load, &reason);
    program->fields = load.fields;
    err = err ? err : plugin_open_with(program, &load, &trial, &reason);
    program->manifest = load.manifest;
    plugin_close(trial);
    if (err) {
        if (load.complaints.count == 0) {
            plugin_load_complain(&load, &reason);
        }
        err = complaint_tell(&load.complaints, err, &reason);
        if (spec->complaints != NULL) {
            complaint_add_all(spec->complaints, &load.complaints);
        }
        plugin_program_unref(program);
        return why_set(why, load.lacked_memory ? ERR_TOO_LARGE : err, "%s",
                       reason.text);
    }
    if (spec->limits.memory_bytes == 0) {
        program->spec.limits =
            plugin_limits_scale(plugin_kind_limits(load.manifest.kind_id),
                                program->spec.time_factor);
    }
    *out = program;
    return ERR_NONE;
}

const struct plugin_manifest *
plugin_program_manifest(const struct plugin_program *program)
{
    return &program->manifest;
}

int32_t plugin_program_files(const struct plugin_program *program,
                             const struct plugin_file **out)
{
    *out = program->spec.files;
    return program->spec.files_count;
}

void plugin_program_watch(struct plugin_program *program, struct asked *asked)
{
    program->shared->asked = asked;
}

struct plugin_program *plugin_program_ref(struct plugin_program *program)
{
    atomic_fetch_add(&program->refs, 1);
    return program;
}

void plugin_program_unref(struct plugin_program *program)
{
    if (program != NULL && atomic_fetch_sub(&program->refs, 1) == 1) {
        tm_shared_unref(program->shared);
        arena_reset(&program->arena);
        mem_free(program);
    }
}

size_t plugin_program_metrics(const struct plugin_program *program,
                              struct arena *arena,
                              const struct plugin_metric **out)
{
    static const char *const kinds[] = {[TM_COUNTER] = "counter",
                                        [TM_GAUGE] = "gauge",
                                        [TM_SUMMARY] = "summary"};
    struct tm_shared *shared = program->shared;
    struct plugin_metric *metrics;
    size_t count = 0;

    must(pthread_mutex_lock(&shared->lock) == 0);
    metrics = arena_array(arena, map_count(&shared->series_by_text),
                          sizeof(metrics[0]));
    for (struct list *node = shared->series.next; node != &shared->series;
         node = node->next) {
        const struct tm_series *series =
            container_of(node, struct tm_series, node);

        metrics[count] =
            (struct plugin_metric){.name = arena_str(arena, series->name),
                                   .labels = arena_str(arena, series->labels),
                                   .kind = kinds[series->kind],
                                   .value = series->value,
                                   .count = series->count};
        count++;
    }
    must(pthread_mutex_unlock(&shared->lock) == 0);
    *out = metrics;
    return count;
}

/* --- calling --- */

void plugin_set_text(lua_State *lua, const char *name, struct str text)
{
    if (!str_is_null(text)) {
        lua_pushlstring(lua, text.ptr, text.len);
        lua_setfield(lua, -2, name);
    }
}

void plugin_push_context(lua_State *lua, const struct plugin_context *context,
                         const struct batch_header *header)
{
    lua_createtable(lua, 0, 9);
    plugin_set_text(lua, "topic", context->topic);
    plugin_set_text(lua, "client_id", context->client_id);
    plugin_set_text(lua, "principal", context->principal);
    lua_createtable(lua, 0, context->roles_count);
    for (int32_t i = 0; i < context->roles_count; i++) {
        lua_pushlstring(lua, context->roles[i].ptr, context->roles[i].len);
        lua_pushboolean(lua, true);
        lua_rawset(lua, -3);
    }
    lua_setfield(lua, -2, "roles");
    plugin_set_text(lua, "host", context->host);
    plugin_set_text(lua, "listener", context->listener);
    lua_pushboolean(lua, context->is_idempotent);
    lua_setfield(lua, -2, "idempotent");
    lua_pushboolean(lua, (header->attributes & BATCH_TRANSACTIONAL) != 0);
    lua_setfield(lua, -2, "transactional");
    lua_newtable(lua);
    lua_setfield(lua, -2, "batch");
}

void plugin_push_hook(struct plugin *plugin, enum plugin_hook hook)
{
    plugin->hook = hook;
    lua_rawgeti(plugin->vm.lua, LUA_REGISTRYINDEX, plugin->hook_refs[hook]);
}

/* Where a hook is defined. linedefined is not above 0 for a function of the
 * host, such as print. */
static lua_Debug plugin_find_hook(struct plugin *plugin, enum plugin_hook hook)
{
    lua_State *lua = plugin->vm.lua;
    lua_Debug at = {0};

    plugin_push_hook(plugin, hook);
    if (lua_isfunction(lua, -1)) {
        lua_getinfo(lua, ">S", &at);
    } else {
        lua_pop(lua, 1);
    }
    return at;
}

void plugin_refuse(struct plugin *plugin, enum plugin_hook hook,
                   const char *text)
{
    lua_State *lua = plugin->vm.lua;
    lua_Debug at = plugin_find_hook(plugin, hook);

    if (at.linedefined > 0) {
        luaL_error(lua, "%s:%d: %s", at.short_src, at.linedefined, text);
    }
    luaL_error(lua, "%s", text);
}

void plugin_warn(struct plugin *plugin, const char *text)
{
    lua_Debug at = plugin_find_hook(plugin, plugin->hook);

    tm_log_pitfall(plugin->vm.lua, "%s:%d: %s %s", at.short_src, at.linedefined,
                   plugin_hook_name(plugin->hook), text);
}

void plugin_check_verdict(struct plugin *plugin, bool is_returned)
{
    if (plugin->host.has_made_verdict && !is_returned) {
        plugin_warn(plugin, "made a verdict but did not return it, so it has "
                            "no effect; write `return tm.reject(...)`");
    }
}

int plugin_explain(lua_State *lua)
{
    struct plugin *plugin = container_of(vm_of(lua), struct plugin, vm);
    lua_Debug hook = plugin_find_hook(plugin, plugin->hook);

    traceback_extend(lua, plugin->program->spec.files[0].name.ptr, &hook);
    asked_note_fault(lua);
    return 1;
}

const struct plugin_limits *plugin_limits(const struct plugin *plugin)
{
    return &plugin->program->spec.limits;
}

struct allowance plugin_allowance(const struct plugin *plugin, int32_t records,
                                  size_t bytes)
{
    const struct plugin_limits *limits = &plugin->program->spec.limits;

    return (struct allowance){
        .base_ns = MIN(limits->batch_ns + limits->record_ns * records +
                           limits->byte_ns * (int64_t)bytes,
                       limits->batch_ns_max),
        .byte_ns = limits->input_byte_ns,
        .max_ns = limits->batch_ns_max,
        .own_ns = limits->batch_ns + limits->record_ns,
        .own_byte_ns = limits->byte_ns + limits->input_byte_ns};
}

enum err plugin_call(struct plugin *plugin, lua_CFunction body, void *arg,
                     struct allowance allowance, struct why *why)
{
    enum err err = vm_run_watched(&plugin->vm, body, arg, allowance, why);

    plugin->ran_out_of_memory |= plugin->vm.was_full;
    plugin->record->is_there = false;
    plugin->record->record.headers =
        STR_NULL; /* tm_schemas.record reads them */
    tm_host_trim(&plugin->host);
    return err;
}

bool plugin_ran_away(const struct plugin *plugin)
{
    return vm_overran_within(&plugin->vm, PLUGIN_SMALL_INPUT_BYTES);
}

bool plugin_is_clogged(struct plugin *plugin)
{
    size_t limit_bytes = plugin->vm.limit_bytes;

    if (!plugin->ran_out_of_memory) {
        return false;
    }
    plugin->ran_out_of_memory = false;
    vm_collect(&plugin->vm);
    return plugin_memory_bytes(plugin) >
           (plugin->loaded_bytes + limit_bytes) / 2;
}

size_t plugin_memory_bytes(const struct plugin *plugin)
{
    return plugin->vm.used_bytes;
}
