/* settings_create.c - see settings_create.h. */
#include "config/settings/settings_create.h"

#include "io/loop/file.h"

struct topic_create_defaults
settings_create_defaults(const struct settings *settings)
{
    return (struct topic_create_defaults){
        .partitions = settings->defaults.partitions,
        .replication_factor = settings->defaults.replication_factor,
        .partitions_max = (int32_t)settings->limits.partitions_per_topic};
}

void settings_create_fill(const struct settings_topic *wanted,
                          struct arena *arena, struct topic_create_spec *spec)
{
    struct topic_override *configs =
        arena_array(arena, wanted->configs.count, sizeof(*configs));

    for (size_t i = 0; i < wanted->configs.count; i++) {
        configs[i] = (struct topic_override){
            .name = str_of(wanted->configs.items[i].name),
            .value = str_of(wanted->configs.items[i].value)};
    }
    spec->partitions = wanted->partitions;
    spec->replication_factor = wanted->replication_factor;
    spec->configs = configs;
    spec->configs_count = (int32_t)wanted->configs.count;
}

void settings_create_specify(const struct settings *settings,
                             struct arena *arena,
                             struct topic_create_spec *spec)
{
    const struct settings_topic *wanted =
        settings_find_topic(settings, spec->name);

    if (wanted != NULL && !wanted->absent) {
        settings_create_fill(wanted, arena, spec);
    }
}

void settings_create_add_partitioner(const struct settings_topic *wanted,
                                     struct arena *arena,
                                     struct topic_create_spec *spec)
{
    spec->partitioner = (struct attachment_spec){0};
    spec->sets_partitioner =
        wanted != NULL && !wanted->absent && wanted->partitioner != NULL;
    if (spec->sets_partitioner) {
        spec->partitioner = wanted->partitioner->spec;
        spec->partitioner.by.file =
            disk_full_path(spec->partitioner.by.file.ptr, arena);
    }
}
