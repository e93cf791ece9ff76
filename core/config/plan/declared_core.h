/* declared_core.h - since when this broker has known each declaration of its
 * config.
 *
 * A declaration is a topic (partitions, replication factor and configs), its
 * partitioner, its shadow, its serializers, a view with its serializers, the
 * assignors of all groups, an alert, or one item of security. Leaving the file
 * is an edit too, if it revokes a right. Each has a fingerprint, and the index
 * of the metadata at which the broker first read it with that fingerprint. A
 * change with a higher index is newer than the file. Pure; any thread. */
#ifndef PLAN_DECLARED_CORE_H
#define PLAN_DECLARED_CORE_H

#include "metadata/model/wanted_core.h"
#include "metadata/state/state_core.h"
#include "config/settings/settings.h"

/* These numbers are stored. The assignors are the lineup of the topic "". */
enum declared_part {
    DECLARED_TOPIC,
    DECLARED_PARTITIONER, /* name, options and settings */
    DECLARED_PARTITIONER_SOURCE,
    DECLARED_LINEUP,
    DECLARED_LINEUP_SOURCE,    /* of all its plugins */
    DECLARED_ITEM_SOURCE,      /* of its first plugin; the others follow */
    DECLARED_SHADOW = 1 << 16, /* behind all items */
    DECLARED_SHADOW_SOURCE,
    DECLARED_ALERT,
    /* Of security, with wanted_key() in place of the topic's name. */
    DECLARED_POLICY = 1 << 17, /* whether the file has the item */
    DECLARED_POLICY_VALUE,     /* the mode, a password, or rates */
    /* Of a subject, with the registry's revision in place of the index. */
    DECLARED_SUBJECT_SCHEMA = 1 << 18,
    DECLARED_SUBJECT_LEVEL,
    DECLARED_SUBJECT_MODE,
};

/* The source of DECLARED_PARTITIONER, DECLARED_LINEUP or DECLARED_SHADOW. */
static inline enum declared_part declared_source_of(enum declared_part part)
{
    return part + 1;
}

/* The source of the plugin at this place of a lineup. */
static inline enum declared_part declared_item_source(int32_t place)
{
    return DECLARED_ITEM_SOURCE + (uint32_t)place;
}

struct declared_entry {
    uint64_t key;         /* a hash of the topic's name and the part */
    uint64_t fingerprint; /* 0: unknown, because a plugin failed to load */
    uint64_t since;       /* 0: unknown, so every change is newer */
};

/* Zero is valid, and means that the previous config is unknown. */
struct declared {
    struct declared_entry *entries; /* sorted by key */
    size_t count;
    bool is_known;
    bool is_first;     /* no earlier config is known; not stored */
    uint64_t revision; /* of the registry at the last read; not stored */
};

/* The declarations of settings that were read at this index of the metadata.
 * Unchanged declarations keep their index, also if they are missing for a
 * while. auth: the stored security; NULL only if the settings have none.
 * Free with declared_fini(). */
struct declared declared_next(const struct declared *before,
                              const struct settings *settings,
                              const struct auth *auth, uint64_t index,
                              uint64_t revision);
void declared_fini(struct declared *declared);
bool declared_eq(const struct declared *a, const struct declared *b);
/* The index at which the declaration was first read; 0: unknown. */
uint64_t declared_since(const struct declared *declared, struct str topic,
                        enum declared_part part);

/* The same for the present form of an item of security, which may be that it
 * has left the file. False: the file never had it. */
bool declared_policy_since(const struct declared *declared,
                           const struct auth_change *change, uint64_t *since);
/* Whether the item has left the file at a time when it was stored. */
bool declared_policy_is_revoked(const struct declared *declared,
                                const struct auth_change *change);

/* The bytes of the file, in the arena. */
struct str declared_encode(const struct declared *declared,
                           const struct state *state, struct arena *arena);
/* Errors: ERR_DAMAGED, also if the bytes belong to another cluster or to a
 * later state of this cluster. *out is zero then. */
MUST_USE enum err declared_decode(struct str bytes, const struct state *state,
                                  struct declared *out, struct why *why);

#endif
