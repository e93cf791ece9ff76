/* plugin_formats.c - fuzzes tm.protobuf, tm.avro and tm.msgpack.
 *
 * The input is a schema, a path and a value, with "|||" between them. A path
 * must give the same result as a search in the whole decoded value. The
 * decoder must turn each value that it accepts into JSON. */
#include "base/must.h"
#include "base/jsonscan.h"
#include "metadata/model/registry_core.h"
#include "plugin/host/plugin_globals.h"
#include "plugin/lua/vm.h"
#include "plugin/tm/tm.h"

enum { MEMORY_BYTES = 32 << 20, LIMIT_MS = 5000 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes);

/* It raises "BUG" if a property does not hold. */
static const char script[] =
    "local input = ...\n"
    "local function check(holds) if not holds then error('BUG', 0) end end\n"
    "local a = input:find('|||', 1, true)\n"
    "local b = a and input:find('|||', a + 3, true)\n"
    "if not b then return end\n"
    "local source, path = input:sub(1, a - 1), input:sub(a + 3, b - 1)\n"
    "local bytes = input:sub(b + 3)\n"
    "local M = tm.msgpack\n"
    "local is_packed, packed = pcall(M.encode, (M.decode(bytes)))\n"
    "check(not is_packed or M.decode(packed) ~= nil)\n"
    "pcall(M.to_json, bytes)\n"
    "local reader = source:find '^[{[\"]' and tm.avro or tm.protobuf\n"
    "local schema = reader.schema(source)\n"
    "local at = reader.get(schema, bytes)\n"
    "local is_valid = at ~= nil\n"
    "local found, why = reader.get(schema, bytes, path)\n"
    "if not is_valid or path == '' then return end\n"
    "check(not why or why:find 'lacks')\n"
    "for name in (path .. '.'):gmatch '(.-)%.' do\n"
    "  if type(at) ~= 'table' then return end\n"
    "  local index = at[1] ~= nil and name:find '^%d+$' and tonumber(name)\n"
    "  at = at[index and index + 1 or name]\n"
    "end\n"
    "check(at == nil or at ~= at or at == found or type(at) == 'table')\n";

static int run(lua_State *lua)
{
    const struct str *input = lua_touserdata(lua, 1);

    plugin_globals_open(lua);
    vm_load_text(lua, str_of(script), "=fuzz");
    lua_pushlstring(lua, input->ptr, input->len);
    lua_call(lua, 1, 0);
    return 0;
}

static void decode(struct str input, struct arena *arena)
{
    const char *end = input.ptr + input.len;
    const char *a = memmem(input.ptr, input.len, "|||", 3);
    const char *b =
        a == NULL ? NULL : memmem(a + 3, (size_t)(end - a - 3), "|||", 3);
    struct registry_schema schema = {.id = 1};
    struct jsonscan_value whole;
    struct jsonscan scan;
    struct str value;
    struct str json;
    struct why why;
    enum err err;

    if (b == NULL) {
        return;
    }
    schema.type = strchr("{[\"", input.ptr[0]) != NULL ? REGISTRY_AVRO
                                                       : REGISTRY_PROTOBUF;
    schema.form = schema.fingerprint =
        str_sub(input.ptr, (size_t)(a - input.ptr));
    /* The five bytes before the value become its prefix. */
    value = arena_str(arena, str_sub(b - 2, (size_t)(end - b + 2)));
    *(char *)(uintptr_t)value.ptr = '\0';
    err = decoder_json(&schema, value, arena, &json, &why);
    must((err == ERR_INVALID) ==
         (decoder_check(&schema, value, &why) != ERR_NONE));
    /* Each level of a value may take two of JSON. */
    if (!err && value.len < JSONSCAN_DEPTH_MAX) {
        scan = (struct jsonscan){.at = json.ptr, .end = json.ptr + json.len};
        must(jsonscan_read(&scan, &whole) && jsonscan_ends(&scan));
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    struct str input = str_sub(data, bytes);
    struct tm_host host = {.plugin = "fuzz"};
    struct why why;
    struct vm vm;

    must(vm_open(&vm, MEMORY_BYTES, LIMIT_MS, &why) == ERR_NONE);
    vm.host = &host;
    if (vm_run(&vm, run, &input, &why) != ERR_NONE) {
        must(strcmp(why.text, "BUG") != 0);
    }
    vm_close(&vm);
    decode(input, &host.scratch);
    tm_host_fini(&host);
    return 0;
}
