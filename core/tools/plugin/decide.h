/* decide.h - asks plugins about records, without a broker.
 *
 * Records are queued, and go to the plugin in batches as clients make them: one
 * for each partition that a client would choose. Records without a key take
 * the partitions by turns, a batch each. */
#ifndef CLI_PLUGIN_DECIDE_H
#define CLI_PLUGIN_DECIDE_H

#include "base/arena.h"
#include "tools/plugin/topic_checks.h"
#include "metadata/model/lineup_core.h"
#include "plugin/host/router.h"
#include "plugin/host/dry_run.h"
#include "plugin/view/topic_view_core.h"

enum { DECIDE_RECORDS_MAX = 1000, DECIDE_PARTITIONS_MAX = 100000 };

/* The parts of a record. */
enum decide_part {
    DECIDE_KEY,
    DECIDE_VALUE,
    DECIDE_HEADERS,
    DECIDE_TIMESTAMP,
    DECIDE_PARTS,
};

/* "key" */
const char *decide_part_name(enum decide_part part);

struct decision {
    int64_t line; /* as it was given */
    struct batch_record given;
    int32_t from;    /* the partition that the client chose */
    int32_t to;      /* the same, unless the plugin names another */
    const char *why; /* the plugin failed; NULL: it did not */
    enum chain_fate fate;
    const char *reason;                 /* NULL: none */
    const struct processor_emit *emits; /* of a processor */
    int32_t emits_count;
    const struct decoder *decoder; /* for the emits */
    bool is_timer; /* the call was on_due, for given.key at due_ms */
    int64_t due_ms;
    const struct router_result *route; /* NULL: no router has kept it */
    /* The rest is set for serializers. */
    struct batch_record result; /* what a consumer gets; headers are encoded */
    struct str withheld;        /* why a consumer gets no value; may be null */
    size_t stored_bytes;        /* of the value */
    bool is_changed[DECIDE_PARTS];
};

/* A plugin and its settings, both borrowed. */
struct decide_plugin {
    struct plugin *plugin;
    const struct attachment *attachment;
    unsigned hooks; /* as in its manifest */
};

struct decide {
    /* Records are produced, placed, and then fetched. */
    struct decide_plugin serializers[LINEUP_SERIALIZERS_MAX];
    int32_t serializers_count;
    struct decide_plugin partitioner; /* its plugin may be NULL */
    struct plugin_program *processor; /* runs alone; NULL: none */
    struct plugin *router;            /* likewise */
    struct str group;                 /* of the router; may be null */
    bool is_strict;                   /* as in struct plugin_batch */
    bool is_declared; /* the settings are the config's, and not made up */
    /* Borrowed; NULL: none. The serializers are this view's: records are only
     * fetched, between its `where` and its `select`. */
    const struct topic_view *view;
    /* Borrowed; NULL: none. They need a records_max of 1. */
    const struct topic_checks *checks;
    struct plugin_context context;
    /* Borrowed. For a processor, the topic of the next record; null: the
     * context's. */
    struct str record_topic;
    int32_t partitions;
    int32_t active; /* the partitioner chooses among so many; 0: among all */
    bool keeps_order;
    /* So many make a batch at most: 1 to DECIDE_RECORDS_MAX. */
    int32_t records_max;
    /* Decisions, in the order of the records; valid until it returns. */
    void (*take)(void *arg, const struct decision *decision);
    void *arg;
    int64_t records;    /* out: how many were decided about ... */
    int64_t failed;     /* ... for how many the plugin failed ... */
    int64_t moved;      /* ... and how many go to another partition ... */
    int64_t spent_ns;   /* ... in this time, that of the plugin alone */
    int64_t overruns;   /* out: how often a plugin ran out of time or memory */
    size_t state_bytes; /* out: the peak of a processor's state */
    bool has_timers_left;       /* out: on_due kept setting new timers */
    struct arena arena;         /* private from here on: of what is queued */
    struct decide_item *items;  /* from mem_, as are the lanes */
    struct decide_item **lanes; /* the last record of each partition */
    int32_t count;
    size_t bytes;
    int32_t turn;
    struct dry_run dry_run;
};

/* partition: that the client chose; -1: by key, or by turns.
 * Errors: ERR_INVALID (there is no such partition), ERR_TOO_LARGE. */
MUST_USE enum err decide_add(struct decide *decide,
                             const struct batch_record *record,
                             int32_t partition, int64_t line, struct why *why);
/* Decides about all records that are queued. */
MUST_USE enum err decide_flush(struct decide *decide, struct why *why);
void decide_free(struct decide *decide);

static inline int32_t decide_count_active(const struct decide *decide)
{
    return decide->active > 0 ? decide->active : decide->partitions;
}

/* The topic that stores the records: for a view, its source. */
static inline struct str decide_source(const struct decide *decide)
{
    return decide->view != NULL ? decide->view->from : decide->context.topic;
}

#endif
