/* kit.h - a plugin's file, loaded for the verbs that try it without a broker.
 */
#ifndef CLI_PLUGIN_KIT_H
#define CLI_PLUGIN_KIT_H

#include "base/args.h"
#include "cli_plugin/decide.h"
#include "plugin/plugin_files.h"
#include "script/complaint.h"

/* Zero is ready for kit_find(). */
struct kit {
    struct arena arena;
    struct str folder; /* of the plugin, as messages name it: "plugins" */
    struct str name;   /* "by-country" */
    struct plugin_files files;
    struct complaints complaints;
    struct plugin_program *program; /* NULL: not loaded */
    struct plugin *plugin;          /* NULL: not started */
};

/* "plugins/x.lua", also for its tests, "plugins/x_test.lua"; other texts as
 * they are. */
struct str kit_plugin_of(struct arena *arena, const char *operand);

/* Finds the file that an operand names: "plugins/by-country.lua", or
 * "by-country", which is in the folder plugins or among the plugins that an
 * installed program comes with.
 * Errors: those of plugin_files_find(). */
MUST_USE enum err kit_find(struct kit *kit, const char *operand,
                           struct why *why);
/* Compiles and checks it. options: a JSON object; null: nobody has chosen them,
 * and the plugin is not going to be started.
 * Errors: ERR_INVALID, ERR_LIMIT: kit->complaints or why say what is wrong. */
MUST_USE enum err kit_load(struct kit *kit, struct str options,
                           int32_t partitions, struct why *why);
/* What is wrong, a line for each fault: in the arena. */
struct str kit_report(struct kit *kit, const struct why *why);
void kit_free(struct kit *kit);

/* For verbs that have --option: finds the plugin of the first operand, loads it
 * with these options, and starts it to decide about records. Says on stderr
 * what is wrong. False: *code is the exit code. */
MUST_USE bool kit_open(struct kit *kit, const struct args *args,
                       struct decide *decide, int *code);
/* --partitions. False: misuse, which it has reported. */
MUST_USE bool kit_partitions(const struct args *args, int32_t *out);

#endif
