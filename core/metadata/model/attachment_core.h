/* attachment_core.h - a plugin that works for a topic or for groups, and how.
 *
 * An attachment is part of a topic (its partitioner or its shadow) or of a
 * lineup (lineup_core.h), and is as immutable as those. Pure; any thread. */
#ifndef PLUGINMETA_ATTACHMENT_CORE_H
#define PLUGINMETA_ATTACHMENT_CORE_H

#include "base/arena.h"
#include "base/err.h"
#include "base/str.h"

/* The numbers of all enums here are stored or digested: only append. */
enum attachment_stage {
    ATTACHMENT_PARTITIONER,
    ATTACHMENT_SERIALIZER,
    ATTACHMENT_ASSIGNOR,
    ATTACHMENT_CODEC, /* a serializer that decodes stored batches */
    /* Runs beside the partitioner, and is only compared with it. */
    ATTACHMENT_SHADOW_PARTITIONER,
    ATTACHMENT_PROCESSOR, /* of a pipeline */
    ATTACHMENT_ROUTER,    /* of queues; see queue_settings_core.h */
};

/* Whether it is a topic's partitioner, or the shadow beside it. */
static inline bool attachment_is_partitioner(enum attachment_stage stage)
{
    return stage == ATTACHMENT_PARTITIONER ||
           stage == ATTACHMENT_SHADOW_PARTITIONER;
}

enum attachment_mode {
    ATTACHMENT_LIVE,
    ATTACHMENT_SHADOW, /* runs, is counted, changes nothing */
    ATTACHMENT_GUARD,  /* partitioners: looks for clients with another hash */
};

/* What happens to a record for which the plugin fails. */
enum attachment_on_error {
    ATTACHMENT_KEEP,    /* it stays where its client sent it */
    ATTACHMENT_MURMUR2, /* it goes where Java's clients would send it */
    ATTACHMENT_REJECT,  /* its batch is refused */
    ATTACHMENT_DEAD_LETTER,
    ATTACHMENT_MARK,
    ATTACHMENT_DROP,
    ATTACHMENT_PASS,
    ATTACHMENT_NULL,     /* readers get a null value */
    ATTACHMENT_FALLBACK, /* assignors: the leader's assignment stands */
    ATTACHMENT_STOP,     /* processors: the pipeline stops at the record */
    ATTACHMENT_SKIP,     /* processors: the record has no output */
};

enum attachment_apply_to {
    ATTACHMENT_ALL,
    ATTACHMENT_KEYED,
    ATTACHMENT_UNKEYED,
};

enum attachment_flag {
    /* The functions of a serializer; known even if it cannot be loaded. */
    ATTACHMENT_HAS_ON_PRODUCE = 1,
    ATTACHMENT_HAS_ON_FETCH = 2,
    ATTACHMENT_HAS_CODEC = 4,
    /* Settings. */
    ATTACHMENT_ALLOWS_KEY_CHANGE = 8,
    ATTACHMENT_ALLOWS_UNASSIGNED = 16,
    ATTACHMENT_HAS_STATE = 32,     /* a processor with needs = { "state" } */
    ATTACHMENT_NESTS_SOURCES = 64, /* as its manifest says */
    ATTACHMENT_ASKS_LATE = 128,    /* its source has tm.state.is_late */
    /* In the place of HAS_ON_PRODUCE, if that hook changes no record. */
    ATTACHMENT_CHECKS_ON_PRODUCE = 256,
    ATTACHMENT_RUNS_ON_PRODUCE =
        ATTACHMENT_HAS_ON_PRODUCE | ATTACHMENT_CHECKS_ON_PRODUCE,
};

/* From this feature level on, paths find names with dots, and headers name
 * schemas. A plugin or view from before it has "legacy fields": it finds
 * neither until somebody changes it, so an upgrade moves no key and widens no
 * view. */
enum { FIELDS_LEVEL = 11 };

struct attachment {
    enum attachment_stage stage;
    struct str pattern; /* assignors and routers: "billing*"; else null */
    struct str queue;   /* routers: see queue_settings_core.h; else null */
    struct str plugin;  /* null: none; then all below but index is empty */
    int32_t generation;
    enum attachment_mode mode;
    enum attachment_on_error on_error;
    enum attachment_on_error on_fetch_error; /* serializers: NULL, MARK, PASS */
    enum attachment_apply_to apply_to;
    int32_t flags;
    bool has_legacy_fields; /* the state decides it; see FIELDS_LEVEL */
    struct str options;     /* a JSON object */
    struct str keep;        /* partitioners: a JSON object; null otherwise */
    struct str narrow;      /* partitioners: see narrow_core.h; null: not set */
    /* Of a live partitioner; null: not set. topic_core.h reads them. */
    struct str keep_order;        /* "true" */
    struct str active_partitions; /* a decimal number */
    uint64_t index;               /* of the command that last changed it */
    int64_t attached_at_ms;
    /* Routers: when the queue was first declared; 0: at attached_at_ms. */
    int64_t declared_at_ms;
};

/* The host's settings as words, as commands and tables have them. */
struct attachment_words {
    struct str mode;
    struct str on_error;
    struct str apply_to;
    struct str on_fetch_error;
};

/* Reads the words that out->stage has, and ignores the others.
 * Errors: ERR_INVALID_CONFIG; why names the setting and its possible words. */
MUST_USE enum err attachment_read_words(const struct attachment_words *words,
                                        struct attachment *out,
                                        struct why *why);
/* The other way. Words that the attachment does not have are null. */
struct attachment_words
attachment_words_of(const struct attachment *attachment);

/* "serializer" */
const char *attachment_stage_name(enum attachment_stage stage);
/* The kind of the plugins that work at the stage: "partitioner". */
const char *attachment_kind_name(enum attachment_stage stage);
MUST_USE bool attachment_stage_find(struct str name,
                                    enum attachment_stage *out);

/* Whether they differ only in what the state sets: index, attached_at_ms and
 * has_legacy_fields. */
bool attachment_is_same(const struct attachment *a, const struct attachment *b);
/* A copy whose texts lie in the arena, each followed by a NUL. */
struct attachment attachment_copy(const struct attachment *from,
                                  struct arena *arena);
/* How many of a topic's partitions its partitioner chooses from. partitioner:
 * may be NULL. */
int32_t attachment_active_count(const struct attachment *partitioner,
                                int32_t partitions);
/* Whether the text is the pattern, which may end in "*". */
bool attachment_matches(struct str pattern, struct str text);

/* Whether a pattern in the list `name` of a setting such as keep matches. */
bool attachment_list_matches(struct str setting, struct str name,
                             struct str text);

/* Returns h mixed with the fields that every kind of attachment has. */
uint64_t attachment_fingerprint(uint64_t h, const struct attachment *a);

#endif
