/* traits_core.h - facts about a plugin that are known without running it.
 *
 * A plan compares stored plugins on a broker's loop, which never enters Lua. So
 * it reads the manifest's `hides` from the source. The loader refuses a plugin
 * whose source and manifest disagree. Pure; any thread. */
#ifndef PLUGIN_TRAITS_CORE_H
#define PLUGIN_TRAITS_CORE_H

#include "metadata/model/attachment_core.h"
#include "metadata/model/plugin_sources_core.h"

enum { TRAITS_OPTIONS_MAX = 8 };

/* Its texts are borrowed from the source. */
struct traits {
    /* The options that list the hidden fields. */
    struct str options[TRAITS_OPTIONS_MAX];
    int32_t options_count;
    bool hides;           /* it masks or removes fields */
    bool lists_all;       /* it hides no field that these options do not list */
    bool is_guess;        /* its code only resembles that of redact */
    bool rewrites;        /* with tm.json.rewrite, so also Avro and Protobuf */
    bool reads_only_json; /* record:json() must not decode Avro or Protobuf */
    bool reads_opaque;    /* nor the standard type at the end of its path */
};

/* Finds the first `hides` with a literal value in one file. */
struct traits traits_read(struct str source);
/* The traits of three shipped plugins, whose stored sources may be too old to
 * state them. No other file knows a plugin by its name. */
struct traits traits_of_name(struct str plugin);
/* The option of a shipped plugin whose path must lead to one value; or NULL. */
const char *traits_find_scalar_option(struct str plugin);
/* The declared traits, or else those that the name or the code suggests. */
struct traits traits_of(struct str plugin,
                        const struct plugin_source_file *files, int32_t count);
/* The same for an attached plugin. sources: may be NULL. */
struct traits traits_of_stored(const struct attachment *a,
                               const struct plugin_sources *sources);

/* A key in the plugin's own table that brokers below feature level 10 refuse;
 * null: there is none. They ignore keys that it inherits from a metatable. */
struct str traits_find_new_key(struct str source);
/* Whether it calls tm.state.is_late. */
bool traits_asks_late(const struct plugin_source_file *files, int32_t count);
/* Whether it may hide a record for its value, and leaves tombstones alone. */
bool traits_may_filter_values(const struct plugin_source_file *files,
                              int32_t count);
/* A function that needs level 10; NULL: it calls none. */
const char *traits_find_new_function(const struct plugin_source_file *files,
                                     int32_t count);

#endif
