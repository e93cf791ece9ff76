/* lineup_core.h - a list of attachments that one command replaces as a whole:
 * the serializers of a topic, the assignors and queues of all groups, or the
 * processor of a pipeline.
 *
 * Serializers belong to the name of a topic. They can be set before the topic
 * exists and they outlive its deletion, so a new topic has its validators from
 * its first moment, whoever creates it.
 *
 * A lineup never changes and is counted atomically. Pure; any thread. */
#ifndef PLUGINMETA_LINEUP_CORE_H
#define PLUGINMETA_LINEUP_CORE_H

#include "metadata/model/attachment_core.h"
#include <stdatomic.h>

enum {
    LINEUP_SERIALIZERS_MAX = 8,
    LINEUP_PATTERNS_MAX = 1000,
    LINEUP_ASSIGNORS_MAX = 2 * LINEUP_PATTERNS_MAX, /* with the queues */
    LINEUP_CODECS_MAX = 1000, /* changes of the codec in the life of a topic */
};

/* The code that encoded the values of some leader epochs. */
struct lineup_codec {
    struct attachment attachment; /* plugin null: values are stored as sent */
    const int32_t *first_epochs;  /* by partition; 0 for later partitions */
    int32_t first_epochs_count;
};

struct lineup {
    _Atomic uint32_t refs; /* private */
    struct str topic;      /* empty: it belongs to the groups */
    uint64_t index;        /* of the command that set it */
    struct str pipeline;   /* its definition; empty: this is not a pipeline */
    /* At most one has ATTACHMENT_HAS_CODEC; it is the last of codecs too. */
    const struct attachment *items;
    int32_t count; /* 0: all were detached */
    /* The controller keeps TOPIC.dlq in existence, with at least the topic's
     * partitions. It can be missing or too small for a moment. */
    bool has_dead_letters;
    int64_t dead_letter_retention_ms;  /* 0: not set; -1: for ever */
    const struct lineup_codec *codecs; /* the oldest first */
    int32_t codecs_count;
    int32_t flags;        /* of all items together; set by lineup_new() */
    bool has_queues;      /* set by lineup_new() */
    uint64_t fingerprint; /* set by lineup_new() */
    struct arena arena;   /* private */
};

/* Makes a deep copy. Gives a reference. */
struct lineup *lineup_new(const struct lineup *from);
/* lineup: NULL is accepted by all functions below. */
struct lineup *lineup_ref(struct lineup *lineup);
void lineup_unref(struct lineup *lineup);

static inline int32_t lineup_count(const struct lineup *lineup)
{
    return lineup == NULL ? 0 : lineup->count;
}

static inline int32_t lineup_codecs_count(const struct lineup *lineup)
{
    return lineup == NULL ? 0 : lineup->codecs_count;
}

static inline uint64_t lineup_index(const struct lineup *lineup)
{
    return lineup == NULL ? 0 : lineup->index;
}

static inline bool lineup_has_queues(const struct lineup *lineup)
{
    return lineup != NULL && lineup->has_queues;
}

static inline bool lineup_is_pipeline(const struct lineup *lineup)
{
    return lineup != NULL && lineup->pipeline.len > 0;
}

/* The stage of the items of a lineup with these two fields, unless an item
 * has a queue. */
static inline enum attachment_stage lineup_stage(struct str topic,
                                                 struct str pipeline)
{
    if (pipeline.len > 0) {
        return ATTACHMENT_PROCESSOR;
    }
    return topic.len == 0 ? ATTACHMENT_ASSIGNOR : ATTACHMENT_SERIALIZER;
}

/* Counts the items, then the codecs, from 0; NULL behind the last. */
const struct attachment *lineup_at(const struct lineup *lineup, int32_t place);

/* Whether readers may get other values than the log holds. */
static inline bool lineup_changes_reads(const struct lineup *lineup)
{
    return lineup != NULL && (lineup->codecs_count > 0 ||
                              (lineup->flags & ATTACHMENT_HAS_ON_FETCH) != 0);
}

/* The place in codecs of the codec of the batches that the partition stores
 * under this leader epoch; -1: they are not encoded. */
int32_t lineup_find_codec(const struct lineup *lineup, int32_t partition,
                          int32_t leader_epoch);
/* The place of the group's item with this stage; -1: it has none. The exact
 * name wins, then the longest pattern. */
int32_t lineup_find_group(const struct lineup *lineup,
                          enum attachment_stage stage, struct str group_id);
/* The same for its assignor. An item without a plugin exempts a group. */
int32_t lineup_find_assignor(const struct lineup *lineup, struct str group_id);
/* Whether an item or a codec needs this source. */
bool lineup_uses(const struct lineup *lineup, struct str plugin,
                 int32_t generation);
/* The plugins of the items: "json-schema,redact". */
struct str lineup_text(const struct lineup *lineup, struct arena *arena);

/* Whether this retention.ms of NAME.dlq is the one that the lineup declares.
 * lineup: may be NULL. */
bool lineup_sets_retention(const struct lineup *lineup, struct str value);

#endif
