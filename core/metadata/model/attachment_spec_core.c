/* attachment_spec_core.c - the table of settings that drives comparisons, the
 * text of a plan and the JSON of its steps. */
#include "metadata/model/attachment_spec_core.h"

#define TEXT(field) .offset = offsetof(struct attachment_spec, field)

const struct attachment_setting attachment_settings[] = {
    {"mode", TEXT(words.mode), .of_partitioner = true, .of_lineup = true},
    {"on_error", TEXT(words.on_error), .of_partitioner = true,
     .of_lineup = true},
    {"apply_to", TEXT(words.apply_to), .of_partitioner = true},
    {"on_fetch_error", TEXT(words.on_fetch_error), .of_lineup = true,
     .may_be_null = true},
    {"allow_key_change", .flag = ATTACHMENT_ALLOWS_KEY_CHANGE},
    {"allow_unassigned", .flag = ATTACHMENT_ALLOWS_UNASSIGNED},
    {"keep", TEXT(keep), .of_partitioner = true},
    {"narrow", TEXT(narrow), .of_partitioner = true, .is_optional = true},
    {"keep_order", TEXT(keep_order), .of_partitioner = true,
     .is_optional = true},
    {"active_partitions", TEXT(active_partitions), .of_partitioner = true,
     .is_optional = true},
    {0},
};

bool attachment_setting_is_sent(const struct attachment_setting *setting,
                                enum attachment_stage stage)
{
    return attachment_is_partitioner(stage) ? setting->of_partitioner
                                            : setting->of_lineup;
}

struct str attachment_spec_get(const struct attachment_spec *spec,
                               const struct attachment_setting *setting)
{
    struct str value;

    if (setting->flag != 0) {
        return str_of((spec->flags & setting->flag) != 0 ? "true" : "false");
    }
    memcpy(&value, (const char *)spec + setting->offset, sizeof(value));
    return value;
}

struct str attachment_spec_show(const struct attachment_spec *spec,
                                const struct attachment_setting *setting)
{
    struct str value = attachment_spec_get(spec, setting);

    return strcmp(setting->name, "on_fetch_error") == 0 &&
                   str_eq(value, STR_LIT("null"))
               ? STR_LIT("stop")
               : value;
}

void attachment_spec_set(struct attachment_spec *spec,
                         const struct attachment_setting *setting,
                         struct str value)
{
    memcpy((char *)spec + setting->offset, &value, sizeof(value));
}

struct attachment_spec attachment_spec_of(const struct attachment *attachment)
{
    return (struct attachment_spec){
        .stage = attachment->stage,
        .pattern = attachment->pattern,
        .queue = attachment->queue,
        .plugin = attachment->plugin,
        .options = attachment->options,
        .words = attachment_words_of(attachment),
        .keep = attachment->keep,
        .narrow = attachment->narrow,
        .keep_order = attachment->keep_order,
        .active_partitions = attachment->active_partitions,
        .flags = attachment->flags,
        .has_legacy_fields = attachment->has_legacy_fields};
}

struct attachment_spec
attachment_spec_copy(const struct attachment *attachment,
                     const struct plugin_sources *sources, struct arena *arena)
{
    struct attachment copy = attachment_copy(attachment, arena);
    struct attachment_spec spec = attachment_spec_of(&copy);

    if (!str_is_null(copy.plugin)) {
        const struct plugin_source *source =
            plugin_sources_find(sources, copy.plugin, copy.generation);

        spec.version = source->version;
        spec.files = source->files;
        spec.files_count = source->files_count;
    }
    return spec;
}

bool attachment_spec_keeps_legacy_fields(const struct attachment_spec *spec,
                                         const struct attachment *before,
                                         const struct plugin_sources *sources,
                                         bool is_edit)
{
    const struct plugin_source *old;

    if (before == NULL || !before->has_legacy_fields ||
        !str_eq(spec->plugin, before->plugin) ||
        !str_eq(spec->options, before->options)) {
        return false;
    }
    old = plugin_sources_find(sources, before->plugin, before->generation);
    return !is_edit || (old != NULL && spec->version.len > 0 &&
                        str_eq(spec->version, old->version));
}

bool attachment_spec_matches(const struct attachment_spec *spec,
                             const struct attachment *attachment)
{
    struct attachment_spec stored = attachment_spec_of(attachment);

    for (const struct attachment_setting *at = attachment_settings;
         at->name != NULL; at++) {
        if (!str_eq(attachment_spec_get(spec, at),
                    attachment_spec_get(&stored, at))) {
            return false;
        }
    }
    return str_eq(spec->plugin, stored.plugin) &&
           str_eq(spec->queue, stored.queue) &&
           str_eq(spec->options, stored.options);
}
