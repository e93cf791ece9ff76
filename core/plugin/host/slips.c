/* slips.c - see slips.h. */
#include "plugin/host/slips.h"

#include "plugin/host/names.h"
#include "plugin/host/plugin_globals.h"
#include "plugin/host/plugin_private.h"
#include "plugin/host/trial.h"
#include "plugin/tm/asked.h"

enum { SLIPS_RECORDS = 200, SLIPS_PARTITIONS = 12, SLIPS_PATHS_MAX = 8 };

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

/* A value that has the number as a text at each path that the script asked for.
 */
static struct str slips_make_value(const struct asked *asked, int number,
                                   struct arena *arena)
{
    const char *members = "";

    for (size_t i = 0; i < MIN(asked->count, (size_t)SLIPS_PATHS_MAX); i++) {
        struct str path = asked->items[i].path;
        struct str value = arena_printf(arena, "\"%d\"", number);

        for (size_t at = path.len; at-- > 0;) {
            if (path.ptr[at] == '.') {
                value = arena_printf(arena, "{\"%.*s\":%s}",
                                     (int)(path.len - at - 1),
                                     path.ptr + at + 1, value.ptr);
                path.len = at;
            }
        }
        members = arena_printf(arena, "%s%s\"%.*s\":%s", members,
                               i == 0 ? "" : ",", STR_ARG(path), value.ptr)
                      .ptr;
    }
    return arena_printf(arena, "{%s}", members);
}

/* Places records with the keys "1", "2" and so on. */
static struct plugin_batch slips_run(struct plugin *plugin,
                                     const struct plugin_context *context,
                                     const struct asked *asked,
                                     int32_t partitions, struct arena *arena)
{
    struct batch_record *records =
        arena_array(arena, SLIPS_RECORDS, sizeof(*records));
    struct plugin_batch batch = {
        .context = context,
        .partitions = partitions,
        .is_strict = true,
        .store.arena = arena,
        .homes = arena_array(arena, SLIPS_RECORDS, sizeof(int32_t))};

    for (int i = 0; i < SLIPS_RECORDS; i++) {
        records[i].key = arena_printf(arena, "%d", i + 1);
        records[i].value = slips_make_value(asked, i + 1, arena);
    }
    plugin->wrong_home_max = 0;
    if (trial_batch(arena, records, SLIPS_RECORDS, &batch) == ERR_NONE) {
        plugin_partition(plugin, &batch);
    }
    return batch;
}

static void slips_check_zero(const struct plugin_batch *batch,
                             struct complaints *errors)
{
    for (int i = 0; i < SLIPS_RECORDS; i++) {
        if (batch->homes[i] == PLUGIN_FAILED &&
            strstr(batch->reasons[i].ptr, PLUGIN_ZERO_INDEX) != NULL) {
            struct message message = message_split(batch->reasons[i]);
            const struct value_place place = {
                arena_str(errors->arena, message.file).ptr, message.line};

            complaint_add(errors, place, NULL, "%.*s (for the key \"%d\")",
                          STR_ARG(message.text), i + 1);
            return;
        }
    }
}

/* Returns the place of partition(). */
static struct value_place slips_check_parameters(struct plugin *plugin,
                                                 struct complaints *errors)
{
    enum { RECORD_PLACE = 4 };
    lua_State *lua = plugin->vm.lua;
    struct value_place place;
    bool is_misplaced = false;
    lua_Debug at;

    plugin_push_hook(plugin, PLUGIN_PARTITION);
    for (int i = 1; i < RECORD_PLACE; i++) {
        const char *name = lua_getlocal(lua, NULL, i);

        is_misplaced |= name != NULL && (strcmp(name, "record") == 0 ||
                                         strcmp(name, "rec") == 0);
    }
    lua_getinfo(lua, ">S", &at);
    place =
        (struct value_place){arena_str(errors->arena, str_of(at.short_src)).ptr,
                             MAX(at.linedefined, 0)};
    if (is_misplaced) {
        complaint_add(errors, place, NULL,
                      "the record is the fourth parameter of a partitioner: "
                      "write function(key, all, available, record)");
    }
    return place;
}

void slips_try(struct plugin *plugin, const struct plugin_context *context,
               const struct asked *asked, struct complaints *errors)
{
    struct value_place place;
    struct plugin_batch batch;
    bool counts_from_1;

    if (plugin_program_manifest(plugin->program)->kind_id !=
        PLUGIN_PARTITIONER) {
        return;
    }
    place = slips_check_parameters(plugin, errors);
    plugin->host.is_silent = true;
    batch = slips_run(plugin, context, asked, SLIPS_PARTITIONS, errors->arena);
    slips_check_zero(&batch, errors);
    /* A script for a larger topic does not follow the number of partitions. */
    counts_from_1 = batch.overruns.count == 0;
    for (int32_t count = SLIPS_PARTITIONS;
         counts_from_1 && count <= SLIPS_PARTITIONS + 1; count++) {
        (void)slips_run(plugin, context, asked, count, errors->arena);
        counts_from_1 = plugin->wrong_home_max == count;
    }
    plugin->host.is_silent = false;
    if (counts_from_1) {
        complaint_add(
            errors, place, NULL,
            "it returns %d for a topic with %d partitions, which count "
            "from 0: return hash %% #all, or all[hash %% #all + 1]",
            SLIPS_PARTITIONS, SLIPS_PARTITIONS);
    }
}
