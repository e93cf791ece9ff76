/* plugin_set.h - the loaded plugins of one topic, or of all groups.
 *
 * A set never changes, so a batch that holds one passes through exactly one
 * version of each plugin. After a change of the metadata, the next set appears
 * once all its plugins are loaded or have failed to load. */
#ifndef ATTACH_PLUGIN_SET_H
#define ATTACH_PLUGIN_SET_H

#include "plugin/attach/runner.h"

struct plugin_set {
    _Atomic uint32_t refs;      /* private */
    struct uuid topic_id;       /* PLUGIN_SET_OF_GROUPS: it has the assignors */
    int32_t partitions;         /* that its plugins were told */
    struct runner *partitioner; /* NULL: none */
    struct runner *shadow;      /* beside the partitioner; NULL: none */
    struct lineup *lineup;      /* NULL: none */
    /* A runner for each of lineup->items and of lineup->codecs; NULL where the
     * attachment has no plugin. Items encode, codecs decode. */
    struct runner **items;
    struct runner **codecs; /* directly behind items */
    /* How many serializers come before the first one, other than `redact`, that
     * may change a produced record. */
    int32_t before_change;
    /* Of TOPIC.dlq: its own copies of the masks of TOPIC; NULL: there are none.
     * If TOPIC holds dead letters too, masks->masks continues with the masks
     * that it inherits. plugin_set_next() leaves them out. */
    struct plugin_set *masks;
    /* The rest describes such a set of masks. */
    int32_t depth; /* how often ".dlq" follows the name of their topic */
    /* One of them expects records as another serializer has changed them. */
    bool follows_change;
};

#define PLUGIN_SET_OF_GROUPS ((struct uuid){0})

/* set: NULL is accepted by all functions below. */
struct plugin_set *plugin_set_ref(struct plugin_set *set);
/* Any loop. */
void plugin_set_unref(struct plugin_set *set);
/* Walks all its runners: start with *at = 0; NULL at the end. */
struct runner *plugin_set_next(const struct plugin_set *set, int32_t *at);
/* Whether it has exactly the plugins that the topic names. If not, wait: they
 * are being loaded. Find the set before reading the topic from the image. */
bool plugin_set_fits(const struct plugin_set *set, const struct topic *topic);

enum { PLUGIN_SET_ORIGINS_MAX = TOPIC_NAME_BYTES_MAX / (sizeof(".dlq") - 1) };

/* Of a topic of dead letters: the serializers of its name without one ".dlq",
 * without two, and so on. An item may be NULL. */
struct plugin_set_origins {
    struct lineup *items[PLUGIN_SET_ORIGINS_MAX];
    int32_t count;
};

/* All borrowed for the call. */
struct plugin_set_load {
    struct topic *topic; /* NULL: the set of the groups */
    struct lineup *lineup;
    struct plugin_set_origins origins;
    bool is_of_masks; /* private */
    struct plugin_sources *sources;
    struct plugin_set
        *before; /* its unchanged runners are shared; may be NULL */
    struct plugin_errors *errors;
    int32_t node_id;
    size_t memory_bytes; /* as for runner_specify() */
    int32_t time_factor; /* as in struct plugin_spec */
};

/* On a plugin thread. Logs each plugin that cannot be loaded. */
struct plugin_set *plugin_set_load(const struct plugin_set_load *load);

#endif
