/* attachment_spec_core.h - a wanted plugin, with its source and its settings.
 *
 * config.lua, the steps of a plan and plugin_attach all describe a plugin this
 * way. Once stored, it is a struct attachment and a struct plugin_source.
 * Pure; any thread. */
#ifndef META_ATTACHMENT_SPEC_CORE_H
#define META_ATTACHMENT_SPEC_CORE_H

#include "metadata/model/attachment_core.h"
#include "metadata/model/author_core.h"
#include "metadata/model/plugin_sources_core.h"

/* All texts are borrowed. Settings that the stage does not have are null. */
struct attachment_spec {
    enum attachment_stage stage;
    struct str pattern; /* assignors and routers: "billing*" */
    struct str queue;   /* routers: as in struct attachment */
    struct str plugin;  /* its name; null: no plugin is wanted */
    struct str version; /* as the plugin declares it; may be empty */
    const struct plugin_source_file *files; /* the plugin, then its libraries */
    int32_t files_count;
    bool is_by_key;     /* the plugin declares deterministic = "key" */
    struct str options; /* a JSON object */
    struct attachment_words words;
    struct str keep; /* a JSON object: the clients whose records do not move */
    struct str narrow; /* these three: as in struct attachment */
    struct str keep_order;
    struct str active_partitions;
    int32_t flags;          /* enum attachment_flag */
    bool has_legacy_fields; /* only of a stored attachment */
    /* As in struct plugin_manifest; 0 where the plugin was not loaded. */
    int32_t level;
    const char *level_reason;
    struct author by;
};

/* A setting that the broker reads, in contrast to the plugin's own options. */
struct attachment_setting {
    const char *name;    /* in config.lua, in plans and in steps */
    size_t offset;       /* of its text in the spec, ... */
    int32_t flag;        /* ... or its bit in flags */
    bool of_partitioner; /* the step of a partitioner has its text */
    bool of_lineup;      /* each plugin in the step of a lineup has its text */
    bool may_be_null;
    /* Older versions do not know it, so steps and fingerprints have it only if
     * it is set. */
    bool is_optional;
};

/* All settings, up to a row without a name. */
extern const struct attachment_setting attachment_settings[];

/* Whether steps for this stage have the setting as a member. */
bool attachment_setting_is_sent(const struct attachment_setting *setting,
                                enum attachment_stage stage);
/* The value of a setting; of a flag, "true" or "false". */
struct str attachment_spec_get(const struct attachment_spec *spec,
                               const struct attachment_setting *setting);
/* The same for people: on_fetch_error = "stop" is stored as "null". */
struct str attachment_spec_show(const struct attachment_spec *spec,
                                const struct attachment_setting *setting);
/* Sets a setting that is not a flag. */
void attachment_spec_set(struct attachment_spec *spec,
                         const struct attachment_setting *setting,
                         struct str value);

/* Describes a stored attachment, without its source and author. */
struct attachment_spec attachment_spec_of(const struct attachment *attachment);
/* The same with its source, which is borrowed from sources. All other texts are
 * copied to the arena. */
struct attachment_spec
attachment_spec_copy(const struct attachment *attachment,
                     const struct plugin_sources *sources, struct arena *arena);
/* Whether the wanted plugin keeps the legacy fields of the one that it
 * replaces. An upgrade brings new code for the shipped plugins. So new code
 * ends them only if a person applies it, and it does not declare the same
 * version. before: may be NULL. is_edit: the code differs, and a person applies
 * it. */
bool attachment_spec_keeps_legacy_fields(const struct attachment_spec *spec,
                                         const struct attachment *before,
                                         const struct plugin_sources *sources,
                                         bool is_edit);
/* Whether the attachment has the wanted plugin name, options and settings. Its
 * source may differ. */
bool attachment_spec_matches(const struct attachment_spec *spec,
                             const struct attachment *attachment);

#endif
