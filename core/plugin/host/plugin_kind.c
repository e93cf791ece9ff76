/* plugin_kind.c - the kinds of plugin, with their hooks and limits. */
#include "plugin/host/plugin_kind.h"

#define MS INT64_C(1000000)

static const struct {
    const char *name;
    const char *phrase;
    struct plugin_limits limits;
} plugin_kinds[] = {
    [PLUGIN_PARTITIONER] = {"partitioner",
                            "a partitioner",
                            {.memory_bytes = 4 << 20,
                             .batch_ns = 2 * MS,
                             .record_ns = 20000,
                             .input_byte_ns = 100,
                             .batch_ns_max = 50 * MS,
                             .load_ms = 500}},
    /* A serializer reads whole values, and a timeout refuses good records. */
    [PLUGIN_SERIALIZER] = {"serializer",
                           "a serializer",
                           {.memory_bytes = 32 << 20,
                            .batch_ns = 20 * MS,
                            .record_ns = 100000,
                            .byte_ns = 1000,
                            .batch_ns_max = 2000 * MS,
                            .load_ms = 500}},
    [PLUGIN_ASSIGNOR] = {"assignor",
                         "an assignor",
                         {.memory_bytes = 32 << 20,
                          .batch_ns = 250 * MS,
                          .batch_ns_max = 250 * MS,
                          .load_ms = 500}},
    /* A batch is one call. Its emits and its state count as input. */
    [PLUGIN_PROCESSOR] = {"processor",
                          "a processor",
                          {.memory_bytes = 32 << 20,
                           .batch_ns = 20 * MS,
                           .record_ns = 100000,
                           .input_byte_ns = 1000,
                           .batch_ns_max = 2000 * MS,
                           .load_ms = 500}},
    [PLUGIN_ROUTER] = {.name = "router", .phrase = "a router"},
    [PLUGIN_ANY_KIND] = {"plugin",
                         "a plugin",
                         {.memory_bytes = 32 << 20,
                          .batch_ns_max = 50 * MS,
                          .load_ms = 500}},
};

struct plugin_limits plugin_kind_limits(enum plugin_kind kind)
{
    return plugin_kinds[kind == PLUGIN_ROUTER ? PLUGIN_SERIALIZER : kind]
        .limits;
}

struct plugin_limits plugin_limits_scale(struct plugin_limits limits,
                                         int32_t factor)
{
    limits.batch_ns *= factor;
    limits.record_ns *= factor;
    limits.byte_ns *= factor;
    limits.input_byte_ns *= factor;
    limits.batch_ns_max *= factor;
    limits.load_ms *= factor;
    return limits;
}

const char *plugin_kind_name(enum plugin_kind kind)
{
    return plugin_kinds[kind].name;
}

const char *plugin_kind_phrase(enum plugin_kind kind)
{
    return plugin_kinds[kind].phrase;
}

const char *plugin_hook_name(enum plugin_hook hook)
{
    static const char *const names[PLUGIN_HOOKS] = {
        [PLUGIN_PARTITION] = "partition", [PLUGIN_ON_PRODUCE] = "on_produce",
        [PLUGIN_ON_FETCH] = "on_fetch",   [PLUGIN_ENCODE] = "encode",
        [PLUGIN_DECODE] = "decode",       [PLUGIN_ASSIGN] = "assign",
        [PLUGIN_ON_RECORD] = "on_record", [PLUGIN_ON_DUE] = "on_due",
        [PLUGIN_ROUTE] = "route"};

    return names[hook];
}
