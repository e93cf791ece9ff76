/* stored_plugin.h - one plugin as meta.db has it: its generations, the topics
 * and groups that use it, and its changes. For `plugin history`, `show` and
 * `rollback`. Blocks. */
#ifndef CLI_PLUGIN_STORED_PLUGIN_H
#define CLI_PLUGIN_STORED_PLUGIN_H

#include "config/trial/plan_look.h"
#include "tools/cli/cli.h"

/* An attachment of the plugin. */
struct stored_use {
    struct str topic; /* empty: it is an assignor or a router */
    const struct attachment *attachment;
};

struct stored_plugin {
    struct str name;
    struct settings *settings; /* the defaults: no config is read */
    struct plan_look look;
    struct stored_use *uses; /* sorted by topic; codecs too */
    size_t uses_count;
    /* Newest first; NULL: none is stored. */
    const struct db_plugin_change *changes;
    struct arena arena;
};

/* Reads the plugin that the first operand names. needs_broker: fail unless a
 * broker confirms that meta.db is up to date. On success ends with
 * stored_plugin_close(). Returns cli_is_ok(). */
MUST_USE bool stored_plugin_open(struct cli *cli, bool needs_broker,
                                 struct stored_plugin *out);
void stored_plugin_close(struct stored_plugin *stored);

/* Whether --topic and --group select the attachment; without both, all are. */
bool stored_plugin_is_selected(const struct args *args, struct str topic,
                               const struct attachment *a);
/* "orders", "orders (shadow)", or "groups billing*" */
struct str stored_plugin_subject(struct stored_plugin *stored, struct str topic,
                                 const struct attachment *a);

/* Errors: ERR_NOT_FOUND; why says where to look. */
MUST_USE enum err stored_plugin_find_source(const struct stored_plugin *stored,
                                            struct str name, int64_t generation,
                                            const struct plugin_source **out,
                                            struct why *why);
/* Describes an attachment with its source, as if config.lua had declared it.
 * Errors: those of stored_plugin_find_source(). */
MUST_USE enum err stored_plugin_declare(struct stored_plugin *stored,
                                        const struct attachment *a,
                                        struct settings_plugin *out,
                                        struct why *why);
/* Loads a declared plugin, and completes it as settings_describe_plugin() does.
 * Its options need not work here: only a broker may be able to read a secret.
 * Errors: those of plugin_program_new(). */
MUST_USE enum err stored_plugin_describe(struct stored_plugin *stored,
                                         struct str topic,
                                         struct settings_plugin *plugin,
                                         struct why *why);

#endif
