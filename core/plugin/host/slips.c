/* slips.c - see slips.h. */
#include "plugin/host/slips.h"

#include "plugin/host/names.h"
#include "plugin/host/plugin_globals.h"
#include "plugin/host/plugin_private.h"
#include "plugin/host/trial.h"

enum { SLIPS_RECORDS = 200, SLIPS_PARTITIONS = 12 };

/* Whether a field of JSON is a condition, and the rest of its line does not
 * mention tm.NULL. */
static bool slips_is_bare_test(const struct names_use *use)
{
    if (use->access != NAMES_TESTED ||
        !(str_eq(use->path, STR_LIT("record.json")) ||
          str_eq(use->path, STR_LIT("record.key_json")) ||
          str_eq(use->path, STR_LIT("tm.json.get")))) {
        return false;
    }
    for (const struct names_use *at = use; at != NULL && at->line == use->line;
         at = at->next) {
        if (str_eq(at->path, STR_LIT("tm.NULL"))) {
            return false;
        }
    }
    return true;
}

void slips_find(const struct plugin_program *program, struct complaints *errors,
                struct complaints *warnings)
{
    const struct plugin_file *files;
    int32_t count = plugin_program_files(program, &files);

    for (int32_t i = 0; i < count; i++) {
        const char *file = arena_str(errors->arena, files[i].name).ptr;

        for (const struct names_use *use = names_list_uses(
                 errors->arena, files[i].text, plugin_globals_names, i == 0);
             use != NULL; use = use->next) {
            const struct value_place place = {file, use->line};

            if (use->access == NAMES_ZERO) {
                complaint_add(errors, place, NULL, "%s", PLUGIN_ZERO_INDEX);
            } else if (use->access == NAMES_FROM_ZERO) {
                /* The code around it may rule out 0. */
                complaint_add(warnings, place, NULL, "this index may be 0; %s",
                              PLUGIN_ZERO_INDEX);
            } else if (slips_is_bare_test(use)) {
                complaint_add(
                    warnings, place, NULL,
                    "JSON null counts as true here; check the field's type(), "
                    "or compare it with true, or with nil and tm.NULL");
            }
        }
    }
}

void slips_try(struct plugin *plugin, const struct plugin_context *context,
               struct complaints *errors)
{
    struct arena *arena = errors->arena;
    struct batch_record *records =
        arena_array(arena, SLIPS_RECORDS, sizeof(*records));
    int32_t homes[SLIPS_RECORDS] = {0};
    struct plugin_batch batch = {.context = context,
                                 .partitions = SLIPS_PARTITIONS,
                                 .is_strict = true,
                                 .store.arena = arena,
                                 .homes = homes};

    for (int i = 0; i < SLIPS_RECORDS; i++) {
        records[i].key = arena_printf(arena, "%d", i + 1);
        records[i].value = STR_LIT("{}");
    }
    if (plugin_program_manifest(plugin->program)->kind_id !=
            PLUGIN_PARTITIONER ||
        trial_batch(arena, records, SLIPS_RECORDS, &batch)) {
        return;
    }
    plugin->host.is_silent = true;
    plugin_partition(plugin, &batch);
    plugin->host.is_silent = false;
    for (int i = 0; i < SLIPS_RECORDS; i++) {
        if (homes[i] == PLUGIN_FAILED &&
            strstr(batch.reasons[i].ptr, PLUGIN_ZERO_INDEX) != NULL) {
            struct message message = message_split(batch.reasons[i]);
            const struct value_place place = {
                arena_str(arena, message.file).ptr, message.line};

            complaint_add(errors, place, NULL, "%.*s (for the key \"%s\")",
                          STR_ARG(message.text), records[i].key.ptr);
            return;
        }
    }
}
