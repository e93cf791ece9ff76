/* plugin_kind.h - the kinds of plugin, with their hooks and limits. A hook is a
 * function of a plugin that the broker calls. */
#ifndef PLUGIN_PLUGIN_KIND_H
#define PLUGIN_PLUGIN_KIND_H

#include "base/base.h"

enum plugin_kind {
    PLUGIN_PARTITIONER,
    PLUGIN_SERIALIZER,
    PLUGIN_ASSIGNOR,
    PLUGIN_PROCESSOR,
    PLUGIN_ROUTER,
    PLUGIN_ANY_KIND, /* only in a plugin_spec */
};

enum plugin_hook {
    PLUGIN_PARTITION,
    PLUGIN_ON_PRODUCE,
    PLUGIN_ON_FETCH,
    PLUGIN_ENCODE,
    PLUGIN_DECODE,
    PLUGIN_ASSIGN,
    PLUGIN_ON_RECORD,
    PLUGIN_ON_DUE,
    PLUGIN_ROUTE,
    PLUGIN_HOOKS,
};

/* A hook or a kind as a member of a set. */
#define PLUGIN_BIT(n) (1U << (n))

struct plugin_limits {
    size_t memory_bytes;
    int64_t batch_ns;      /* processor time for a batch ... */
    int64_t record_ns;     /* ... and for each of its records ... */
    int64_t byte_ns;       /* ... and bytes ... */
    int64_t input_byte_ns; /* ... and bytes that the script has reached ... */
    int64_t batch_ns_max;  /* ... but at most so much without a new record */
    int load_ms;           /* to load, with init() */
};

/* The default limits. PLUGIN_ANY_KIND has enough memory to load any plugin. */
struct plugin_limits plugin_kind_limits(enum plugin_kind kind);

/* The same limits with `factor` times the time. */
struct plugin_limits plugin_limits_scale(struct plugin_limits limits,
                                         int32_t factor);

/* The limits of partitioners. */
#define PLUGIN_LIMITS plugin_kind_limits(PLUGIN_PARTITIONER)

/* "assignor" */
const char *plugin_kind_name(enum plugin_kind kind);
/* "an assignor" */
const char *plugin_kind_phrase(enum plugin_kind kind);
/* "on_produce" */
const char *plugin_hook_name(enum plugin_hook hook);

#endif
