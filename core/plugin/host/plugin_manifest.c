/* plugin_manifest.c - what a plugin says about itself.
 *
 * manifest_keys is the list of all keys: for checks, for suggestions, and for
 * editors (types.c). Each key with rules of its own has a function here. */
#include "plugin/host/plugin_manifest.h"

#include "base/must.h"
#include "base/version.h"
#include "plugin/host/traits_core.h"
#include "plugin/tm/luajson.h"
#include "plugin/tm/tm_modules.h"
#include <ctype.h>
#include <lauxlib.h>
#include <stdio.h>
#include <stdlib.h>

const struct manifest_key manifest_keys[] = {
    {"api", "number", "1|2", "The version of this interface.", PLUGIN_ANY_KIND},
    {"kind", "string",
     "\"partitioner\"|\"serializer\"|\"assignor\"|\"processor\"|\"router\"|nil",
     "Without it, the plugin's functions decide.", PLUGIN_ANY_KIND},
    {"name", "string", "string?",
     "Small letters, digits and \"-\"; else the file's name.", PLUGIN_ANY_KIND},
    {"version", "string", "string?", "Three numbers: \"1.0.0\".",
     PLUGIN_ANY_KIND},
    {"doc", "string", "string?", "A sentence for people who look for a plugin.",
     PLUGIN_ANY_KIND},
    {"needs", NULL, "(\"time\"|\"random\"|\"kv\"|\"state\")[]?",
     "The parts of tm that must be asked for.", PLUGIN_ANY_KIND},
    {"deterministic", NULL, "\"key\"|\"record\"|false|nil",
     "\"key\": equal keys go to one partition; \"record\": equal records do.",
     PLUGIN_ANY_KIND},
    {"options", "table", "table<string, tidemark.Option>?",
     "What users may set.", PLUGIN_ANY_KIND},
    {"path_options", NULL, "string[]?",
     "The options that have paths of fields which it reads.", PLUGIN_ANY_KIND},
    {"key_options", NULL, "string[]?",
     "The options with paths of fields that become keys of its output.",
     PLUGIN_ANY_KIND},
    {"state_options", NULL, "string[]?",
     "The options whose change makes its state useless.", PLUGIN_PROCESSOR},
    {"init", "function", "fun(options: table, env: tidemark.Env)?",
     "Called once in each thread, before any record.", PLUGIN_ANY_KIND},
    {"close", "function", "fun()?",
     "Called when the plugin is replaced or stopped.", PLUGIN_ANY_KIND},
    {"requires", "string", "string?",
     "The oldest Tidemark that it runs on: \">= 0.1\".", PLUGIN_ANY_KIND},
    {"partition", "function", "tidemark.Partition",
     "Called for each record: gives a partition, or nil to keep it.",
     PLUGIN_PARTITIONER},
    {"on_produce", "function", "tidemark.OnRecord?",
     "Called for each record before it is stored.", PLUGIN_SERIALIZER},
    {"on_fetch", "function", "tidemark.OnRecord?",
     "Called for each record that a consumer reads.", PLUGIN_SERIALIZER},
    {"encode", "function", "tidemark.Convert?",
     "Turns a value into the bytes to store.", PLUGIN_SERIALIZER},
    {"decode", "function", "tidemark.Convert?",
     "Turns stored bytes back into the value.", PLUGIN_SERIALIZER},
    {"samples", "table", "string[]?",
     "Values that decode(encode(x)) must give back; checked at load.",
     PLUGIN_SERIALIZER},
    {"null_values", "boolean", "boolean?",
     "Whether hooks may read the nil value of a tombstone.", PLUGIN_SERIALIZER},
    {"views_only", "boolean", "boolean?",
     "Whether a config may attach it only to views.", PLUGIN_SERIALIZER},
    {"hides", NULL, "string[]|true|nil",
     "The options that list the fields which it masks or removes, or true.",
     PLUGIN_SERIALIZER},
    {"json_only", "boolean", "boolean?",
     "Whether record:json() leaves Avro and Protobuf undecoded.",
     PLUGIN_SERIALIZER},
    {"assign", "function", "tidemark.Assign",
     "Called at a rebalance: gives the partitions of each member.",
     PLUGIN_ASSIGNOR},
    {"on_record", "function", "tidemark.Process",
     "Called for each record of a pipeline's source.", PLUGIN_PROCESSOR},
    {"on_due", "function", "fun(key: string, value: any)?",
     "Called when an entry of the state is due and was deleted.",
     PLUGIN_PROCESSOR},
    {"nests_sources", "boolean", "boolean?",
     "Whether its first target gets each value under its source's name.",
     PLUGIN_PROCESSOR},
    {"route", "function", "tidemark.Route",
     "Called for each record of a queue, and after each failed delivery.",
     PLUGIN_ROUTER},
    {NULL, NULL, NULL, NULL, PLUGIN_ANY_KIND},
};

enum {
    MANIFEST_NAME_BYTES_MAX = 100,
    MANIFEST_LEVEL_OF_API_2 = 10,
};

struct manifest {
    lua_State *lua;
    struct options *options;
    struct plugin_manifest *out;
    unsigned *needs;
};

static void manifest_complain(struct manifest *m, const char *key,
                              const char *format, const char *text)
{
    const struct value_place place = {
        m->options->file, names_line(m->options->fields, str_of(key))};

    complaint_add(m->options->complaints, place, key, "%s%s", format, text);
}

static void manifest_expect(struct manifest *m, const char *key,
                            const char *expected, struct str got)
{
    manifest_complain(m, key, "expected ",
                      arena_printf(m->options->arena, "%s, got \"%.*s\"",
                                   expected, STR_ARG(got))
                          .ptr);
}

static void manifest_need_level(struct manifest *m, int32_t level,
                                const char *reason)
{
    if (level > m->out->level) {
        m->out->level = level;
        m->out->level_reason = reason;
    }
}

/* --- the rules of single keys; the value is at the top --- */

static void manifest_api(struct manifest *m)
{
    lua_Number api = lua_tonumber(m->lua, -1);

    if (api != 1 && api != 2) {
        manifest_complain(m, "api",
                          "this Tidemark knows only api = 1 and api = 2", "");
        return;
    }
    m->out->api = (int)api;
    if (api == 2) {
        manifest_need_level(m, MANIFEST_LEVEL_OF_API_2, "api = 2");
    }
}

static void manifest_kind(struct manifest *m)
{
    const char *kind = lua_tostring(m->lua, -1);

    if (strcmp(kind, m->out->kind.ptr) == 0) {
        return;
    }
    if (strcmp(kind, "view") == 0) {
        manifest_complain(m, "kind", "is not supported yet: ", kind);
        return;
    }
    manifest_expect(m, "kind",
                    "\"partitioner\", \"serializer\", \"assignor\", "
                    "\"processor\" or \"router\"",
                    str_of(kind));
}

static void manifest_name(struct manifest *m)
{
    struct str name = tm_check_str(m->lua, -1);

    for (size_t i = 0; i < name.len; i++) {
        if (strchr("abcdefghijklmnopqrstuvwxyz0123456789-", name.ptr[i]) ==
            NULL) {
            manifest_expect(m, "name", "small letters, digits and \"-\"", name);
            return;
        }
    }
    if (name.len == 0 || name.len > MANIFEST_NAME_BYTES_MAX) {
        manifest_complain(m, "name", "expected 1 to 100 characters, such as ",
                          "\"by-country\"");
        return;
    }
    m->out->name = arena_str(m->options->arena, name);
}

/* Reads "1.2.3", or less of it; gives how many numbers, 0 where it is not one.
 */
static int manifest_numbers(const char *text, int numbers[3])
{
    int count = 0;

    memset(numbers, 0, 3 * sizeof(numbers[0]));
    while (count < 3 && isdigit((unsigned char)*text)) {
        char *end;
        unsigned long number = strtoul(text, &end, 10);

        numbers[count++] = (int)MIN(number, (unsigned long)INT32_MAX);
        if (*end != '.') {
            return *end == '\0' || (*end == '-' && count == 3) ? count : 0;
        }
        text = end + 1;
    }
    return 0;
}

static void manifest_version(struct manifest *m)
{
    const char *version = lua_tostring(m->lua, -1);
    int numbers[3];

    if (manifest_numbers(version, numbers) != 3) {
        manifest_expect(m, "version", "three numbers such as \"1.0.0\"",
                        str_of(version));
        return;
    }
    m->out->version = arena_str(m->options->arena, str_of(version));
}

static void manifest_doc(struct manifest *m)
{
    m->out->doc = arena_str(m->options->arena, tm_check_str(m->lua, -1));
}

static void manifest_need(struct manifest *m, struct str need)
{
    struct arena *arena = m->options->arena;

    for (size_t i = 0; tm_modules[i] != NULL; i++) {
        const struct tm_module *module = tm_modules[i];

        if (module->need != TM_NEEDS_NOTHING &&
            str_eq(need, str_of(module->name))) {
            *m->needs |= module->need;
            m->out->needs =
                arena_printf(arena, "%s%s%s", m->out->needs.ptr,
                             m->out->needs.len > 0 ? ", " : "", module->name);
            return;
        }
    }
    manifest_complain(
        m, "needs",
        m->out->kind_id == PLUGIN_PROCESSOR
            ? "a processor can need \"state\", \"time\" and \"random\", not "
            : "a plugin can need \"time\", \"random\" and \"kv\", not ",
        arena_str(arena, need).ptr);
}

static void manifest_needs(struct manifest *m)
{
    bool is_list = lua_istable(m->lua, -1);

    if (is_list) {
        lua_pushnil(m->lua);
    }
    while (is_list && lua_next(m->lua, -2) != 0) {
        is_list =
            lua_isinteger(m->lua, -2) && lua_type(m->lua, -1) == LUA_TSTRING;
        if (is_list) {
            manifest_need(m, tm_check_str(m->lua, -1));
        }
        lua_pop(m->lua, is_list ? 1 : 2);
    }
    if (!is_list) {
        manifest_complain(m, "needs", "expected a list such as { \"time\" }",
                          "");
    }
}

static void manifest_deterministic(struct manifest *m)
{
    struct str text = STR_NULL;

    if (lua_type(m->lua, -1) == LUA_TSTRING) {
        text = tm_check_str(m->lua, -1);
    }
    if (str_eq(text, STR_LIT("key"))) {
        m->out->steadiness = PLUGIN_BY_KEY;
    } else if (str_eq(text, STR_LIT("record"))) {
        m->out->steadiness = PLUGIN_BY_RECORD;
    } else if (!lua_isboolean(m->lua, -1) || lua_toboolean(m->lua, -1)) {
        manifest_complain(m, "deterministic",
                          "expected \"key\", \"record\" or false", "");
    }
}

static void manifest_requires(struct manifest *m)
{
    const char *text = lua_tostring(m->lua, -1);
    int wanted[3];
    int own[3];

    must(manifest_numbers(TIDEMARK_VERSION, own) == 3);
    if (strncmp(text, ">= ", 3) != 0 ||
        manifest_numbers(text + 3, wanted) == 0) {
        manifest_expect(m, "requires", "a version such as \">= 0.1\"",
                        str_of(text));
        return;
    }
    for (int i = 0; i < 3; i++) {
        if (own[i] != wanted[i]) {
            if (own[i] < wanted[i]) {
                manifest_complain(m, "requires",
                                  "this is Tidemark " TIDEMARK_VERSION
                                  ", the plugin needs ",
                                  text);
            }
            return;
        }
    }
}

static void manifest_null_values(struct manifest *m)
{
    m->out->takes_null_values = lua_toboolean(m->lua, -1);
}

static void manifest_views_only(struct manifest *m)
{
    m->out->is_for_views = lua_toboolean(m->lua, -1);
}

static void manifest_nests_sources(struct manifest *m)
{
    m->out->nests_sources = lua_toboolean(m->lua, -1);
}

/* manifest_read_roles() reads these lists, also if they are inherited. */
static void manifest_own_roles(struct manifest *m)
{
    manifest_need_level(m, FIELDS_LEVEL,
                        "path_options, key_options or state_options");
}

static const struct {
    const char *key;
    void (*read)(struct manifest *m);
} manifest_rules[] = {
    {"api", manifest_api},
    {"kind", manifest_kind},
    {"name", manifest_name},
    {"version", manifest_version},
    {"doc", manifest_doc},
    {"needs", manifest_needs},
    {"deterministic", manifest_deterministic},
    {"requires", manifest_requires},
    {"null_values", manifest_null_values},
    {"views_only", manifest_views_only},
    {"nests_sources", manifest_nests_sources},
    {"path_options", manifest_own_roles},
    {"key_options", manifest_own_roles},
    {"state_options", manifest_own_roles},
};

/* --- all of it --- */

/* The value of a known key at the top. */
static void manifest_read_key(struct manifest *m,
                              const struct manifest_key *key)
{
    const char *type = luaL_typename(m->lua, -1);

    if (key->kind != PLUGIN_ANY_KIND && key->kind != m->out->kind_id) {
        manifest_complain(m, key->name, "belongs to ",
                          arena_printf(m->options->arena,
                                       "%s, but this plugin is %s",
                                       plugin_kind_phrase(key->kind),
                                       plugin_kind_phrase(m->out->kind_id))
                              .ptr);
        return;
    }
    if (key->type != NULL && strcmp(type, key->type) != 0) {
        manifest_complain(
            m, key->name, "expected a ",
            arena_printf(m->options->arena, "%s, got a %s", key->type, type)
                .ptr);
        return;
    }
    for (size_t i = 0; i < ARRAY_COUNT(manifest_rules); i++) {
        if (strcmp(manifest_rules[i].key, key->name) == 0) {
            manifest_rules[i].read(m);
        }
    }
}

static void manifest_unknown(struct manifest *m, struct str name)
{
    struct arena *arena = m->options->arena;
    const char *names[ARRAY_COUNT(manifest_keys)];
    const char *near;
    const char *hint = "what users can set is declared in options = { ... }";
    size_t count = 0;

    for (; manifest_keys[count].name != NULL; count++) {
        names[count] = manifest_keys[count].name;
    }
    near = complaint_nearest(name, names, count);
    name = arena_str(arena, name);
    if (lua_getfield(m->lua, -1, name.ptr) == LUA_TFUNCTION) {
        hint = "the hooks are partition, on_produce, on_fetch, encode, decode, "
               "assign, on_record, on_due and route";
    }
    lua_pop(m->lua, 1);
    manifest_complain(
        m, name.ptr, "a plugin has no such key; ",
        near == NULL ? hint
                     : arena_printf(arena, "did you mean \"%s\"?", near).ptr);
}

/* The kind that the table at the top names, or else that its keys imply. */
static enum plugin_kind manifest_find_kind(lua_State *lua)
{
    enum plugin_kind found = PLUGIN_ANY_KIND;

    if (lua_getfield(lua, -1, "kind") == LUA_TSTRING) {
        for (enum plugin_kind kind = 0; kind < PLUGIN_ANY_KIND; kind++) {
            if (strcmp(lua_tostring(lua, -1), plugin_kind_name(kind)) == 0) {
                found = kind;
            }
        }
    }
    lua_pop(lua, 1);
    for (const struct manifest_key *key = manifest_keys;
         key->name != NULL && found == PLUGIN_ANY_KIND; key++) {
        if (lua_getfield(lua, -1, key->name) != LUA_TNIL) {
            found = key->kind;
        }
        lua_pop(lua, 1);
    }
    return found == PLUGIN_ANY_KIND ? PLUGIN_PARTITIONER : found;
}

/* Reads the table at the top. */
static void manifest_read_table(struct manifest *m)
{
    lua_State *lua = m->lua;
    size_t count;
    const struct str *names = luajson_names(lua, -1, &count);

    for (size_t i = 0; i < count; i++) {
        const struct manifest_key *key = manifest_keys;

        while (key->name != NULL && !str_eq(names[i], str_of(key->name))) {
            key++;
        }
        if (key->name == NULL) {
            manifest_unknown(m, names[i]);
            continue;
        }
        lua_getfield(lua, -1, key->name);
        manifest_read_key(m, key);
        lua_pop(lua, 1);
    }
}

static void manifest_need_key(struct manifest *m, const char *key,
                              const char *text)
{
    const struct value_place place = {m->options->file, 0};

    if (lua_getfield(m->lua, -1, key) == LUA_TNIL) {
        complaint_add_missing(m->options->complaints, place, key, "%s", text);
    }
    lua_pop(m->lua, 1);
}

void plugin_manifest_read_hooks(lua_State *lua, struct options *options,
                                struct plugin_manifest *out)
{
    const unsigned codec =
        PLUGIN_BIT(PLUGIN_ENCODE) | PLUGIN_BIT(PLUGIN_DECODE);
    struct manifest m = {lua, options, out, NULL};

    out->hooks = 0;
    for (enum plugin_hook hook = 0; hook < PLUGIN_HOOKS; hook++) {
        if (lua_getfield(lua, -1, plugin_hook_name(hook)) != LUA_TNIL) {
            out->hooks |= PLUGIN_BIT(hook);
        }
        lua_pop(lua, 1);
    }
    if (out->kind_id == PLUGIN_PARTITIONER) {
        manifest_need_key(
            &m, "partition",
            "is missing: the function that is called for each record");
    } else if (out->kind_id == PLUGIN_ASSIGNOR) {
        manifest_need_key(
            &m, "assign",
            "is missing: the function that is called at each rebalance");
    } else if (out->kind_id == PLUGIN_PROCESSOR ||
               out->kind_id == PLUGIN_ROUTER) {
        manifest_need_key(
            &m, out->kind_id == PLUGIN_ROUTER ? "route" : "on_record",
            "is missing: the function that is called for each record");
    } else if ((out->hooks & codec) != 0) {
        manifest_need_key(&m, "encode", "is missing: decode needs it");
        manifest_need_key(&m, "decode", "is missing: encode needs it");
    } else if (out->hooks == 0) {
        manifest_need_key(&m, "on_produce",
                          "is missing: a serializer has on_produce, on_fetch, "
                          "or encode and decode");
    }
}

/* Complains about needs that do not fit the plugin's kind or hooks. */
static void manifest_check_needs(struct manifest *m)
{
    if (m->out->kind_id != PLUGIN_PROCESSOR) {
        if (m->out->needs_state) {
            manifest_complain(
                m, "needs",
                "only a processor has \"state\"; this plugin can use \"kv\"",
                "");
        }
    } else if ((*m->needs & TM_NEEDS_KV) != 0) {
        manifest_complain(m, "needs",
                          "a processor uses \"state\" instead of \"kv\", which "
                          "a restart would lose",
                          "");
    } else if (!m->out->needs_state &&
               (m->out->hooks & PLUGIN_BIT(PLUGIN_ON_DUE)) != 0) {
        manifest_complain(
            m, "on_due",
            "is called only for entries of tm.state: add needs = { \"state\" }",
            "");
    }
}

/* Gives the role to the option whose name is at the top. */
static void manifest_give_role(struct manifest *m, const char *key,
                               unsigned role)
{
    struct str name = tm_check_str(m->lua, -1);

    for (size_t i = 0; i < m->out->options_count; i++) {
        if (str_eq(m->out->options[i].name, name)) {
            m->out->options[i].roles |= role;
            return;
        }
    }
    manifest_complain(
        m, key, arena_printf(m->options->arena, "\"%.*s\" ", STR_ARG(name)).ptr,
        "is not an option of this plugin");
}

/* Reads a list of options from the plugin's table, which is at the top. */
static void manifest_read_roles(struct manifest *m, const char *key,
                                unsigned role)
{
    lua_State *lua = m->lua;
    int top = lua_gettop(lua);
    int type = lua_getfield(lua, -1, key);
    bool is_list = type == LUA_TTABLE;

    lua_pushnil(lua);
    while (is_list && lua_next(lua, top + 1) != 0) {
        is_list = lua_isinteger(lua, -2) && lua_type(lua, -1) == LUA_TSTRING;
        if (is_list) {
            manifest_give_role(m, key, role);
        }
        lua_pop(lua, 1);
    }
    lua_settop(lua, top);
    if (!is_list && type != LUA_TNIL) {
        manifest_complain(m, key,
                          "expected a list of options such as { \"by\" }", "");
    }
}

/* "by-region" of "plugins/by-region.lua". */
static struct str manifest_file_name(struct arena *arena, const char *file)
{
    const char *slash = strrchr(file, '/');
    const char *begin = slash == NULL ? file : slash + 1;
    const char *dot = strrchr(begin, '.');

    return arena_str(
        arena,
        str_sub(begin, dot == NULL ? strlen(begin) : (size_t)(dot - begin)));
}

void plugin_manifest_read(lua_State *lua, struct options *o,
                          struct plugin_manifest *out, unsigned *needs)
{
    struct manifest m = {lua, o, out, needs};

    *out =
        (struct plugin_manifest){.kind = STR_LIT("partitioner"),
                                 .hooks = PLUGIN_BIT(PLUGIN_PARTITION),
                                 .name = manifest_file_name(o->arena, o->file),
                                 .version = STR_LIT(""),
                                 .doc = STR_LIT(""),
                                 .needs = STR_LIT("")};
    o->plugin = out->name.ptr;
    if (lua_isfunction(lua, -1)) {
        return;
    }
    if (!lua_istable(lua, -1)) {
        complaint_add(o->complaints, (struct value_place){o->file, 0}, NULL,
                      "returned %s%s: a plugin returns a function, or a "
                      "table with a function \"partition\"",
                      lua_isnil(lua, -1) ? "" : "a ", luaL_typename(lua, -1));
        return;
    }
    if (!options_have_names(lua)) {
        complaint_add(o->complaints, (struct value_place){o->file, 0}, NULL,
                      "a value in the plugin's table has no name: write "
                      "partition = function(key, all) ... end");
        return;
    }
    out->kind_id = manifest_find_kind(lua);
    out->kind = str_of(plugin_kind_name(out->kind_id));
    manifest_read_table(&m);
    o->plugin = out->name.ptr;
    manifest_need_key(&m, "api", "is missing: write api = 1");
    plugin_manifest_read_hooks(lua, o, out);
    out->needs_state = (*needs & TM_NEEDS_STATE) != 0;
    manifest_check_needs(&m);
    if (out->steadiness != PLUGIN_VARIES && *needs != TM_NEEDS_NOTHING) {
        manifest_complain(&m, "deterministic",
                          "contradicts needs: remove one of the two, for "
                          "results vary with ",
                          out->needs.ptr);
    }
    out->reads_opaque = traits_of_name(out->name).reads_opaque;
    lua_getfield(lua, -1, "json_only"); /* it may be inherited */
    out->reads_only_json =
        lua_toboolean(lua, -1) || traits_of_name(out->name).reads_only_json;
    lua_pop(lua, 1);
    lua_getfield(lua, -1, "options");
    options_declare(lua, o, lua_gettop(lua), out);
    lua_pop(lua, 1);
    manifest_read_roles(&m, "path_options", PLUGIN_OPTION_PATH);
    manifest_read_roles(&m, "key_options",
                        PLUGIN_OPTION_PATH | PLUGIN_OPTION_KEY);
    manifest_read_roles(&m, "state_options", PLUGIN_OPTION_STATE);
}

/* --- hides --- */

/* Whether the value at the top is the one that the source states. */
static bool manifest_hides_matches(lua_State *lua, const struct traits *stated)
{
    bool matches;

    if (stated->options_count == 0) {
        return stated->hides && lua_isboolean(lua, -1);
    }
    matches = lua_istable(lua, -1) &&
              lua_rawlen(lua, -1) == (size_t)stated->options_count;
    for (int32_t i = 0; matches && i < stated->options_count; i++) {
        matches = lua_rawgeti(lua, -1, i + 1) == LUA_TSTRING &&
                  str_eq(tm_check_str(lua, -1), stated->options[i]);
        lua_pop(lua, 1);
    }
    return matches;
}

static void manifest_check_hiding_option(struct manifest *m, struct str name)
{
    const char *fault = "is not an option of this plugin: name the options "
                        "that list the fields, or write hides = true";

    for (size_t i = 0; i < m->out->options_count; i++) {
        struct str initial = m->out->options[i].initial;

        if (!str_eq(m->out->options[i].name, name)) {
            continue;
        }
        if (str_is_null(initial) || str_eq(initial, STR_LIT("[]")) ||
            str_eq(initial, STR_LIT("{}"))) {
            return;
        }
        fault = "has a default, whose fields a plan cannot see: remove the "
                "default, or write hides = true";
    }
    manifest_complain(
        m, "hides",
        arena_printf(m->options->arena, "\"%.*s\" ", STR_ARG(name)).ptr, fault);
}

void plugin_manifest_check_hides(lua_State *lua, struct options *options,
                                 const struct plugin_spec *spec,
                                 struct plugin_manifest *manifest)
{
    struct manifest m = {lua, options, manifest, NULL};
    struct traits stated = {0};

    if (manifest->kind_id != PLUGIN_SERIALIZER) {
        return;
    }
    manifest->hides_only_values = traits_of_name(manifest->name).hides;
    manifest->hides = lua_getfield(lua, -1, "hides") != LUA_TNIL;
    if (!manifest->hides) {
        lua_pop(lua, 1);
        return;
    }
    for (int32_t i = 0; i < spec->files_count && !stated.hides; i++) {
        stated = traits_read(spec->files[i].text);
    }
    if (manifest_hides_matches(lua, &stated)) {
        for (int32_t i = 0; i < stated.options_count; i++) {
            manifest_check_hiding_option(&m, stated.options[i]);
        }
    } else {
        manifest_complain(
            &m, "hides",
            "expected true, or a list of 1 to 8 options such as { \"mask\" }, ",
            "written once and without variables");
    }
    lua_pop(lua, 1);
}
