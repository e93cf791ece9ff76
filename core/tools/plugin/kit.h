/* kit.h - a plugin's file, loaded for the verbs that try it without a broker.
 */
#ifndef CLI_PLUGIN_KIT_H
#define CLI_PLUGIN_KIT_H

#include "base/args.h"
#include "base/jsonwrite.h"
#include "tools/plugin/decide.h"
#include "plugin/host/plugin_files.h"
#include "plugin/lua/complaint.h"
#include "config/settings/settings.h"

/* Zero is ready for kit_find(). */
struct kit {
    struct arena arena;
    struct str folder; /* of the plugin, as messages name it: "plugins" */
    struct str name;   /* "by-country" */
    struct plugin_files files;
    struct complaints complaints;
    struct plugin_program *program; /* NULL: not loaded */
    struct plugin *plugin;          /* NULL: not started */
    /* May be set before kit_load(). */
    struct str topic;    /* for init(); null: "test" */
    bool logs_all;       /* as in struct plugin_spec */
    bool is_sent;        /* its options are not from a command line */
    int32_t time_factor; /* as in struct plugin_spec */
    const struct settings *settings;        /* NULL: the default memory */
    const struct settings_plugin *declared; /* in the settings, or NULL */
    struct attachment attachment;           /* its settings */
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
/* Reads the config without running its plugins, and prints no faults.
 * Errors, out and report: as for settings_load(). */
MUST_USE enum err kit_read_config(const struct args *args,
                                  struct settings **out, char **report);
/* limits.plugin_time_factor of the config; 1 if the config has faults. */
int32_t kit_read_time_factor(const struct args *args);
/* Compiles and checks it. options: a JSON object; null: nobody has chosen them,
 * and the plugin is not going to be started.
 * Errors: those of plugin_program_new(); kit->complaints or why say what is
 * wrong. */
MUST_USE enum err kit_load(struct kit *kit, struct str options,
                           int32_t partitions, struct why *why);
/* Lends the started plugin to decide. */
void kit_hand_over(const struct kit *kit, struct decide *decide);
/* The made-up client of the records that are tried. topic: null is "test". */
struct plugin_context kit_context(struct str topic);
/* What is wrong, a line for each fault: in the arena. */
struct str kit_report(struct kit *kit, const struct why *why);
/* Adds the lines of a report to a JSON object: a list of objects with file,
 * line and message. */
void kit_write_faults(struct json *row, const char *name, struct str report);
/* Prints each complaint to stderr as a warning. */
void kit_warn(const struct complaints *complaints);
void kit_free(struct kit *kit);

/* --partitions; without it `declared`, or 12 if that is 0. False: misuse, which
 * it has reported. */
MUST_USE bool kit_partitions(const struct args *args, int32_t declared,
                             int32_t *out);

#endif
