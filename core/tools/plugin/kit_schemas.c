/* kit_schemas.c - see kit_schemas.h. */
#include "tools/plugin/kit_schemas.h"

#include "base/mem.h"
#include "config/plan/subjects_write.h"
#include "tools/plugin/kit.h"

/* Declared schemas get higher ids. With 1, 2 and 3, a record that was copied
 * from a cluster would be decoded with the wrong schema. */
enum { KIT_LAST_ID = 2000000000 };

static void kit_schemas_register(struct kit_schemas *schemas,
                                 const struct settings *settings,
                                 struct arena *arena)
{
    struct registry *empty;
    struct subjects_plan plan;

    if (settings->subject_count == 0) {
        return;
    }
    empty = registry_draft(NULL);
    empty->last_id = KIT_LAST_ID;
    plan =
        subjects_compare(&(struct subjects_input){.settings = settings,
                                                  .registry = empty,
                                                  .after = &schemas->declared},
                         arena);
    for (size_t i = 0; i < plan.count; i++) {
        const struct subject_item *item = &plan.items[i];

        if (item->action >= SUBJECT_ERROR) {
            schemas->faults =
                arena_printf(arena, "%s%s\n", schemas->faults.ptr,
                             subjects_line(item, item->text, arena));
        }
    }
    registry_unref(empty);
}

static void kit_schemas_read(struct kit_schemas *schemas,
                             const struct args *args)
{
    struct settings *settings;
    char *report;

    if (kit_read_config(args, &settings, &report)) {
        schemas->faults = arena_str(args->arena, str_of(report));
    } else {
        kit_schemas_register(schemas, settings, args->arena);
        settings_free(settings);
    }
    mem_free(report);
}

static struct decoder kit_schemas_resolve(void *arg, struct decoder_need need)
{
    struct kit_schemas *schemas = arg;
    const struct registry *declared = schemas->declared;
    bool is_missing =
        need.subject.len > 0
            ? subjects_latest(declared, need.subject, false) == NULL
            : declared != NULL &&
                  registry_find_schema(declared, need.id) == NULL;

    if (is_missing && !schemas->has_noted) {
        schemas->has_noted = true;
        fprintf(stderr,
                "%snote: only the `schemas` of config.lua are known here, with "
                "ids of their own; for those of a broker, pass --data DIR\n",
                schemas->faults.ptr);
    }
    return (struct decoder){.registry = declared};
}

struct decoder kit_schemas_open(struct kit_schemas *schemas,
                                const struct args *args,
                                const struct settings *settings,
                                struct str topic)
{
    *schemas =
        (struct kit_schemas){.broker = {.place = args_value(args, "data"),
                                        .topic = topic,
                                        .is_required = true},
                             .faults = STR_LIT("")};
    if (args_has(args, "data")) {
        return schema_lookup_decoder(&schemas->broker);
    }
    if (settings != NULL) {
        kit_schemas_register(schemas, settings, args->arena);
    } else {
        kit_schemas_read(schemas, args);
    }
    return (struct decoder){.look_up = kit_schemas_resolve, .arg = schemas};
}

void kit_schemas_close(struct kit_schemas *schemas, struct cli *cli)
{
    struct why why;

    /* A plugin's failure must not hide this cause of it. */
    if (schema_lookup_check(&schemas->broker, &why)) {
        cli_take_code(cli, cli_failed(&why));
    }
    schema_lookup_fini(&schemas->broker);
    registry_unref(schemas->declared);
}
