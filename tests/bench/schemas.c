/* schemas.c - the time to check, decode and encode one value by its schema.
 *
 *   schemas TYPE FORM VALUE ROUNDS      FORM and VALUE are in Base64
 *
 * Prints the microseconds of CPU time to check it, to decode it, and to encode
 * it from JSON and from Lua; then its JSON. */
#include "base/base64.h"
#include "base/must.h"
#include "metadata/model/registry_core.h"
#include "plugin/format/encoder.h"
#include "plugin/host/plugin_globals.h"
#include "plugin/lua/vm.h"
#include "plugin/tm/tm.h"

#include <stdio.h>
#include <stdlib.h>
#include <time.h>

static void print_us_each(clock_t start, long rounds)
{
    printf("%f ",
           (double)(clock() - start) * 1e6 / CLOCKS_PER_SEC / (double)rounds);
}

struct sample {
    struct str json;
    struct str value;
    long rounds;
};

static int encode_in_lua(lua_State *lua)
{
    const struct sample *sample = lua_touserdata(lua, 1);

    plugin_globals_open(lua);
    vm_load_text(lua,
                 STR_LIT("local json, bytes, rounds = ...\n"
                         "local value = tm.json.decode(json)\n"
                         "for _ = 1, rounds do\n"
                         "  assert(tm.schema.encode('s', value) == bytes)\n"
                         "end"),
                 "=bench");
    lua_pushlstring(lua, sample->json.ptr, sample->json.len);
    lua_pushlstring(lua, sample->value.ptr, sample->value.len);
    lua_pushinteger(lua, sample->rounds);
    lua_call(lua, 3, 0);
    return 0;
}

static void time_encoding(struct registry_schema schema, struct sample sample)
{
    const struct encoder_options options = {.subject = STR_LIT("s")};
    const struct allowance time = {.base_ns = INT64_C(100000000000)};
    struct registry *registry = registry_draft(NULL);
    struct tm_host host = {.schemas.decoder.registry = registry};
    clock_t start = clock();
    struct str bytes;
    struct why why;
    struct vm vm;

    schema.text = schema.form;
    registry_put_schema(registry, &schema);
    registry_put_version(registry,
                         &(struct registry_version){.subject = options.subject,
                                                    .version = 1,
                                                    .schema_id = schema.id});
    for (long i = 0; i < sample.rounds; i++) {
        arena_reset(&host.scratch);
        must(!encoder_write(&host.schemas.decoder, &options,
                            &(struct encoder_value){.json = sample.json},
                            &host.scratch, &bytes, &why));
        must(str_eq(bytes, sample.value));
    }
    print_us_each(start, sample.rounds);
    must(!vm_open(&vm, 16 << 20, 1000, &why));
    vm.host = &host;
    start = clock();
    must(!vm_run_watched(&vm, encode_in_lua, &sample, time, &why));
    print_us_each(start, sample.rounds);
    vm_close(&vm);
    tm_host_fini(&host);
    registry_unref(registry);
}

int main(int argc, char **argv)
{
    struct registry_schema schema = {.id = 1, .fingerprint = STR_LIT("01")};
    struct arena input = {0};
    struct arena output = {0};
    struct str json = STR_LIT("");
    struct str value;
    struct why why;
    clock_t start = clock();
    long rounds;

    must(argc == 5 && registry_type_of(str_of(argv[1]), &schema.type));
    must(base64_read(str_of(argv[2]), &input, &schema.form));
    must(base64_read(str_of(argv[3]), &input, &value));
    rounds = strtol(argv[4], NULL, 10);
    for (long i = 0; i < rounds; i++) {
        must(decoder_check(&schema, value, &why) == ERR_NONE);
    }
    print_us_each(start, rounds);
    start = clock();
    for (long i = 0; i < rounds; i++) {
        arena_reset(&output);
        must(decoder_json(&schema, value, &output, &json, &why) == ERR_NONE);
    }
    print_us_each(start, rounds);
    if (schema.type != REGISTRY_JSON) {
        time_encoding(schema, (struct sample){json, value, rounds});
    }
    printf("\n%.*s\n", STR_ARG(json));
    arena_reset(&output);
    arena_reset(&input);
    return 0;
}
