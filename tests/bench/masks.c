/* masks.c - the time of tm.json.rewrite for one value, as redact calls it.
 *
 *   masks TYPE FORM VALUE ROUNDS      FORM and VALUE are in Base64
 *
 * Prints the microseconds of CPU time to mask "user" and remove "count". */
#include "base/base64.h"
#include "base/must.h"
#include "metadata/model/registry_core.h"
#include "plugin/host/plugin_globals.h"
#include "plugin/lua/vm.h"
#include "plugin/tm/tm.h"

#include <stdio.h>
#include <stdlib.h>
#include <time.h>

enum { MEMORY_BYTES = 32 << 20, LIMIT_MS = 100000 };

static const char script[] =
    "local value, rounds = ...\n"
    "local rewrite = tm.json.rewrite\n"
    "local rules = { user = '\"***\"', count = false }\n"
    "for _ = 1, rounds do rewrite(value, rules) end\n"
    "assert(value:find 'ada@' and not rewrite(value, rules):find 'ada@')\n";

struct job {
    struct str value;
    long rounds;
};

static int run(lua_State *lua)
{
    const struct job *job = lua_touserdata(lua, 1);

    plugin_globals_open(lua);
    vm_load_text(lua, str_of(script), "=bench");
    lua_pushlstring(lua, job->value.ptr, job->value.len);
    lua_pushinteger(lua, job->rounds);
    lua_call(lua, 2, 0);
    return 0;
}

int main(int argc, char **argv)
{
    struct registry_schema schema = {.id = 1, .fingerprint = STR_LIT("01")};
    struct registry *registry = registry_draft(NULL);
    struct tm_host host = {.plugin = "bench",
                           .schemas.decoder.registry = registry};
    struct arena input = {0};
    clock_t start = clock();
    struct job job;
    struct why why;
    struct vm vm;

    must(argc == 5 && registry_type_of(str_of(argv[1]), &schema.type));
    must(base64_read(str_of(argv[2]), &input, &schema.form));
    must(base64_read(str_of(argv[3]), &input, &job.value));
    job.rounds = strtol(argv[4], NULL, 10);
    schema.text = schema.form;
    registry_put_schema(registry, &schema);
    must(vm_open(&vm, MEMORY_BYTES, LIMIT_MS, &why) == ERR_NONE);
    vm.host = &host;
    must(vm_run(&vm, run, &job, &why) == ERR_NONE);
    printf("%f\n", (double)(clock() - start) * 1e6 / CLOCKS_PER_SEC /
                       (double)job.rounds);
    vm_close(&vm);
    tm_host_fini(&host);
    registry_unref(registry);
    arena_reset(&input);
    return 0;
}
