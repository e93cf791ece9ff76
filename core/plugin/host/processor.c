/* processor.c - calls the plugin of a pipeline, for a record or a timer.
 *
 * Each attempt runs in a transaction of the store, and starts without emits. */
#include "plugin/host/processor.h"

#include "base/checksum.h"
#include "base/mem.h"
#include "base/must.h"
#include "plugin/host/plugin_private.h"
#include "plugin/host/traits_core.h"
#include "plugin/tm/lookup_table.h"
#include "plugin/tm/tm_call.h"
#include "plugin/tm/tm_verdict.h"
#include <lauxlib.h>

enum { PROCESSOR_ATTEMPTS = 3, PROCESSOR_ROOM_BYTES = 16 << 10 };

struct processor {
    struct plugin *plugin;
    int context_ref; /* ctx in the plugin's registry, or LUA_NOREF */
    struct tm_call call;
    struct arena arena;                  /* of call.sites */
    const struct processor_input *input; /* NULL: the call is for call.due */
    struct batch_header position; /* only its base offset, for record.offset */
    bool is_dead_letter;
    struct why why;
    char room[PROCESSOR_ROOM_BYTES]; /* most calls need no malloc for emits */
};

enum err processor_open(const struct processor_options *options,
                        struct processor **out, struct why *why)
{
    const struct plugin_file *files;
    int32_t count = plugin_program_files(options->program, &files);
    struct plugin *plugin;
    enum err err = plugin_open(options->program, &plugin, why);

    if (err) {
        return err;
    }
    must(options->lookups_count <= TM_CALL_LOOKUPS_MAX);
    *out = MEM_NEW(struct processor);
    (*out)->plugin = plugin;
    (*out)->context_ref = LUA_NOREF;
    (*out)->call.options = *options;
    (*out)->call.retention_ms = plugin->retention_ms;
    (*out)->call.needs_value =
        plugin_program_manifest(options->program)->api >= 2;
    for (int32_t i = 0; i < count; i++) {
        sites_add(&(*out)->call.sites, files[i].name, files[i].text,
                  &(*out)->arena);
        (*out)->call.asks_late |= traits_asks_late(
            &(struct plugin_source_file){.text = files[i].text}, 1);
    }
    return ERR_NONE;
}

void processor_close(struct processor *processor)
{
    if (processor != NULL) {
        plugin_close(processor->plugin);
        arena_reset(&processor->call.arena);
        arena_reset(&processor->arena);
        mem_free(processor);
    }
}

int64_t processor_delay_ms(const struct processor *processor, int32_t target)
{
    return processor->plugin->delays_ms[target];
}

int64_t processor_due_ms(const struct processor *processor, int64_t entry_ms)
{
    return store_add_ms(store_add_ms(entry_ms, processor->call.retention_ms),
                        processor->plugin->grace_ms);
}

/* Pushes on_record and its two arguments. */
static void processor_push_record(lua_State *lua, struct processor *processor)
{
    const struct processor_input *input = processor->input;
    const struct plugin_context *context = processor->call.options.context;
    struct plugin *plugin = processor->plugin;

    vm_begin_input(&plugin->vm, plugin_record_size(input->record));
    if (processor->context_ref == LUA_NOREF) {
        lua_newtable(lua);
        plugin_set_text(lua, "principal", context->principal);
        processor->context_ref = luaL_ref(lua, LUA_REGISTRYINDEX);
    }
    processor->position.base_offset =
        input->offset - input->record->offset_delta;
    *plugin->record = (struct plugin_record){.record = *input->record,
                                             .topic = context->topic,
                                             .timestamp = input->timestamp_ms,
                                             .stored_in = &processor->position,
                                             .partition = input->partition,
                                             .is_there = true};
    plugin->host.random = (uint64_t)input->partition << 48 ^
                          (uint64_t)input->offset ^
                          (uint64_t)input->timestamp_ms << 20;
    plugin_push_hook(plugin, PLUGIN_ON_RECORD);
    lua_rawgeti(lua, LUA_REGISTRYINDEX, plugin->record_ref);
    lua_rawgeti(lua, LUA_REGISTRYINDEX, processor->context_ref);
    plugin_set_text(lua, "topic", context->topic);
}

/* Pushes on_due and its two arguments, and deletes the entry. */
static void processor_push_due(lua_State *lua, struct processor *processor)
{
    const struct store_entry *due = &processor->call.due;
    struct plugin *plugin = processor->plugin;

    vm_begin_input(&plugin->vm, due->key.len);
    plugin->host.random = checksum_xxh64(due->key, (uint64_t)due->due_ms);
    plugin_push_hook(plugin, PLUGIN_ON_DUE);
    lua_pushlstring(lua, due->key.ptr, due->key.len);
    tm_call_push_value(lua, due);
    store_set(processor->call.options.state,
              &(struct store_entry){.key = due->key});
}

/* Reads the hook's two results, which are at the top. */
static void processor_read_answer(lua_State *lua, struct processor *processor)
{
    struct plugin *plugin = processor->plugin;
    enum chain_fate fate = CHAIN_KEEP;
    struct str reason;

    if (lua_isnil(lua, -2)) {
        if (!lua_isnil(lua, -1)) {
            plugin_refuse(plugin, plugin->hook, luaL_tolstring(lua, -1, NULL));
        }
        if (plugin->host.has_made_verdict) {
            plugin_warn(plugin,
                        "made a verdict but did not return it, so it has no "
                        "effect; write `return tm.dead_letter(...)`");
        }
    } else if (tm_verdict_read(lua, -2, &fate, &reason) &&
               fate == CHAIN_DEAD_LETTER) {
        processor->is_dead_letter = true;
        why_set(&processor->why, ERR_INVALID, "%.*s", STR_ARG(reason));
    } else {
        const char *got = lua_touserdata(lua, -2) == plugin->record
                              ? "record"
                              : luaL_typename(lua, -2);

        plugin_refuse(plugin, plugin->hook,
                      lua_pushfstring(
                          lua,
                          "%s returned a %s: write records with tm.emit { ... "
                          "}, and return nothing or tm.dead_letter(\"why\")",
                          plugin_hook_name(plugin->hook),
                          fate == CHAIN_KEEP ? got : "serializer's verdict"));
    }
}

static int processor_call_hook(lua_State *lua)
{
    struct processor *processor = lua_touserdata(lua, 1);

    lua_pushcfunction(lua, plugin_explain);
    if (processor->input != NULL) {
        processor_push_record(lua, processor);
    } else {
        processor_push_due(lua, processor);
    }
    if (lua_pcall(lua, 2, 2, 2) != LUA_OK) {
        return lua_error(lua);
    }
    processor_read_answer(lua, processor);
    return 0;
}

/* A state that is too large already may keep its size, so that timers can still
 * shrink it. */
static size_t processor_state_bytes_max(const struct processor_options *options)
{
    size_t bytes = options->memory_bytes;

    for (int32_t i = 0; i < options->lookups_count; i++) {
        bytes -= MIN(bytes, lookup_table_bytes(options->lookups[i].rows));
    }
    return MAX(bytes, store_bytes(options->state));
}

static void processor_reset_call(struct processor *processor)
{
    struct tm_call *call = &processor->call;

    arena_reset(&call->arena);
    arena_lend(&call->arena, processor->room, sizeof(processor->room));
    call->notes = (struct processor_notes){0};
    memset(call->found, 0, sizeof(call->found));
    call->emits = NULL;
    call->emits_count = 0;
    call->emitted_bytes = 0;
    call->was_growing = false;
    call->is_over_limit = false;
    call->state_bytes_max = processor_state_bytes_max(&call->options);
    processor->is_dead_letter = false;
    processor->plugin->host.has_made_verdict = false;
}

static enum err processor_check_emits(const struct tm_call *call,
                                      struct why *why)
{
    const struct processor_options *options = &call->options;
    enum err err = ERR_NONE;

    for (int32_t i = 0;
         !err && options->check_emit != NULL && i < call->emits_count; i++) {
        err = options->check_emit(options->arg, &call->emits[i], why);
    }
    return err;
}

/* Calls the hook once. Unless it is done, processor->why has the reason. */
static enum processor_outcome processor_attempt(struct processor *processor)
{
    struct plugin *plugin = processor->plugin;
    struct tm_call *call = &processor->call;
    struct state_store *state = call->options.state;
    enum err err;

    processor_reset_call(processor);
    store_begin(state);
    plugin->host.call = call;
    plugin->host.schemas.decoder = call->options.context->decoder;
    err = plugin_call(plugin, processor_call_hook, processor,
                      plugin_allowance(plugin, 1, 0), &processor->why);
    plugin->host.call = NULL;
    if (!err && !processor->is_dead_letter) {
        call->is_over_limit |= store_bytes(state) > call->state_bytes_max;
        err = processor_check_emits(call, &processor->why);
        if (!err && !call->is_over_limit) {
            store_keep(state);
            return PROCESSOR_DONE;
        }
    }
    store_rollback(state);
    if (call->is_over_limit) {
        processor->why = call->excess;
        return PROCESSOR_OVER_LIMIT;
    }
    return err ? PROCESSOR_FAILED : PROCESSOR_DEAD_LETTER;
}

/* Replaces a Lua state that earlier calls have filled. Returns whether it did.
 */
static bool processor_unclog(struct processor *processor)
{
    struct plugin *fresh;
    struct why why;

    if (!plugin_is_clogged(processor->plugin) ||
        plugin_open(processor->plugin->program, &fresh, &why)) {
        return false;
    }
    plugin_close(processor->plugin);
    processor->plugin = fresh;
    processor->context_ref = LUA_NOREF;
    return true;
}

static struct processor_result processor_run(struct processor *processor)
{
    struct tm_call *call = &processor->call;
    struct processor_result result = {0};
    bool is_late = false;

    for (int i = 0; i < PROCESSOR_ATTEMPTS; i++) {
        bool was_clogged;

        result.outcome = processor_attempt(processor);
        is_late =
            result.outcome == PROCESSOR_FAILED && processor->plugin->vm.expired;
        result.timeouts += is_late;
        was_clogged = processor_unclog(processor);
        if (result.outcome != PROCESSOR_FAILED || !(is_late || was_clogged)) {
            break;
        }
    }
    result.notes = call->notes;
    if (result.outcome == PROCESSOR_DONE) {
        result.emits = call->emits;
        result.emits_count = call->emits_count;
        return result;
    }
    result.reason = str_of(processor->why.text);
    /* A slow endless loop must stop the pipeline as a fast one does. */
    if (is_late && call->was_growing) {
        result.outcome = PROCESSOR_OVER_LIMIT;
        result.reason = arena_printf(
            &call->arena,
            "%s, and was still adding emits or state; look for an endless loop",
            processor->why.text);
    }
    result.reason = message_keep(&(struct message_store){.arena = &call->arena},
                                 result.reason);
    return result;
}

struct processor_result processor_on_record(struct processor *processor,
                                            const struct processor_input *input)
{
    processor->input = input;
    processor->call.due.key = STR_NULL;
    processor->call.defaults =
        (struct batch_record){.timestamp = input->timestamp_ms,
                              .key = input->record->key,
                              .value = input->record->value,
                              .headers_count = input->record->headers_count,
                              .headers_encoded = input->record->headers};
    return processor_run(processor);
}

struct processor_result processor_on_due(struct processor *processor,
                                         int64_t now_ms)
{
    struct state_store *state = processor->call.options.state;

    must(store_first_due(state, &processor->call.due));
    store_advance(state, store_add_ms(processor->call.due.due_ms,
                                      processor->call.retention_ms));
    if (processor->plugin->hook_refs[PLUGIN_ON_DUE] == LUA_REFNIL) {
        store_set(state, &(struct store_entry){.key = processor->call.due.key});
        return (struct processor_result){.outcome = PROCESSOR_DONE};
    }
    processor->input = NULL;
    processor->call.defaults = (struct batch_record){.timestamp = now_ms};
    return processor_run(processor);
}
