/* registry_schemas.c - fuzzes the registry's routes and its three formats.
 *
 * The input is a list of steps, with "|||" between them:
 *
 *   METHOD TARGET BODY   any request
 *   TYPE TEXT            a version of the subject "s", at the level FULL
 *   TYPE+ TEXT           a version of "t", with the reference "s"
 *
 * No answer may have the status 500, and every stored form must load. */
#include "base/jsonscan.h"
#include "base/jsonwrite.h"
#include "base/must.h"
#include "plugin/format/schema_cache.h"
#include "plugin/registry/registry_script.h"

enum { STEPS_MAX = 12 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes);

struct world {
    struct registry_script *script;
    const struct registry *registry;
    struct arena arena;
};

/* Removes the text up to the separator from `rest`, and returns it. */
static struct str cut(struct str *rest, const char *separator)
{
    const char *at = memmem(rest->ptr, rest->len, separator, strlen(separator));
    struct str first =
        at == NULL ? *rest : str_sub(rest->ptr, (size_t)(at - rest->ptr));
    size_t used = MIN(first.len + strlen(separator), rest->len);

    *rest = str_sub(rest->ptr + used, rest->len - used);
    return first;
}

static struct registry_request read_step(struct str step, struct arena *arena)
{
    struct registry_request request = {.method = cut(&step, " ")};
    struct str word = request.method;
    struct str name = cut(&word, "+");
    bool refers = name.len < request.method.len;
    const char *references =
        refers ? "[{\"name\":\"s\",\"subject\":\"s\",\"version\":-1}]" : "[]";
    enum registry_type type;

    if (!registry_type_of(name, &type)) {
        request.target = cut(&step, " ");
        request.body = step;
        return request;
    }
    request.method = STR_LIT("POST");
    request.target =
        str_of(refers ? "/subjects/t/versions" : "/subjects/s/versions");
    request.body = JSON_PRINT(arena, JSON_TEXT("schemaType", name),
                              JSON_TEXT("schema", step),
                              JSON_RAW("references", str_of(references)));
    return request;
}

static void run_step(struct world *world, struct str step)
{
    struct registry_request request = read_step(step, &world->arena);
    struct registry_answer answer = registry_script_run(
        world->script, world->registry, &request, &world->arena);
    const struct registry *after;
    struct why why;

    if (answer.status >= 500) {
        fprintf(stderr, "%.*s\n", STR_ARG(answer.body));
    }
    must(answer.status < 500);
    if (answer.change != NULL) {
        must(!registry_change(world->registry, answer.change, &after, &why));
        registry_unref(world->registry);
        world->registry = after;
    }
}

static void check_form(const struct registry_schema *schema)
{
    struct jsonscan scan = {.at = schema->form.ptr,
                            .end = schema->form.ptr + schema->form.len};
    struct jsonscan_value value;

    if (schema->type == REGISTRY_JSON) {
        must(jsonscan_read(&scan, &value) && jsonscan_ends(&scan));
    } else {
        must(schema_cache_load(schema)->fault == NULL);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t bytes)
{
    /* As in a broker, one script serves many requests. */
    static struct registry_script *script;
    struct str input = str_sub(data, bytes);
    struct world world = {0};
    const struct registry_schema *schema;

    world.script = script = script != NULL ? script : registry_script_open();
    run_step(&world, STR_LIT("PUT /config {\"compatibility\":\"FULL\"}"));
    for (int i = 0; i < STEPS_MAX && input.len > 0; i++) {
        run_step(&world, cut(&input, "|||"));
    }
    for (int32_t i = 0;
         (schema = registry_at(world.registry, REGISTRY_SCHEMAS, i)) != NULL;
         i++) {
        if (!str_is_null(schema->form)) {
            check_form(schema);
            run_step(&world, arena_printf(&world.arena, "GET /schemas/ids/%d",
                                          schema->id));
            run_step(&world,
                     arena_printf(&world.arena,
                                  "GET /schemas/ids/%d?format=serialized",
                                  schema->id));
        }
    }
    registry_unref(world.registry);
    arena_reset(&world.arena);
    return 0;
}
