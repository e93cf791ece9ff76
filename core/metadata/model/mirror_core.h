/* mirror_core.h - the config that each copy of a mirror has, and the names and
 * marks that brokers and workers share. Pure; any thread. */
#ifndef MODEL_MIRROR_CORE_H
#define MODEL_MIRROR_CORE_H

#include "base/arena.h"
#include "base/err.h"
#include "base/uuid.h"

#define TOPIC_MIRROR "tidemark.mirror"

/* A config that only mirrors see: see server/api/mirror_masks.h. */
#define TOPIC_MASKS "tidemark.masks"
/* Likewise, for its partitioner; see server/api/mirror_placement.h. */
#define TOPIC_PLACEMENT "tidemark.placement"

#define MIRROR_ARGUMENT "--mirror" /* of a worker; its name follows */

/* With the mirror's name, this is its worker's client id and user. */
#define MIRROR_ID_PREFIX "tidemark.mirror."

/* Set in each copied producer id. This cluster's own ids stay below it. */
#define MIRROR_PRODUCER_BITS (INT64_C(3) << 40)

enum { MIRROR_OFFSET_EPOCH = -2 }; /* the leader epoch of a copied offset */

/* The `source` of commands, as config_history shows it. */
#define MIRROR_BY_WORKER  "mirror " /* the mirror's name follows */
#define MIRROR_BY_PROMOTE "promote"
#define MIRROR_BY_FORCE   "promote --force"

/* The format of a refusal; it takes the mirror's name. */
#define MIRROR_READ_ONLY                                                       \
    "it is a mirror's copy, which is read-only: use the source, or first run " \
    "`tidemark mirror promote %.*s`"

enum mirror_state {
    MIRROR_NONE, /* no mirror has copied the topic */
    MIRROR_COPYING,
    MIRROR_STOPPED,
    MIRROR_PROMOTED,
    MIRROR_ADOPTING, /* read-only until all leaders confirm that it is empty */
};

/* The value of TOPIC_MIRROR: "NAME SOURCE_ID STATE", and then perhaps a reason.
 */
struct mirror_config {
    struct str name;
    struct uuid source_id; /* of the topic; zero: the source has no ids */
    enum mirror_state state;
    struct str reason; /* of a stop; otherwise empty */
};

struct jsontree;
struct topic;

/* Borrows from the topic. */
struct mirror_config topic_mirror(const struct topic *topic);
/* Refuses to write to a copy, with ERR_POLICY_VIOLATION. topic: may be NULL. */
MUST_USE enum err topic_check_mirror(const struct topic *topic,
                                     struct why *why);

/* The mirror whose worker has sent a command with this source, or null. */
struct str mirror_of_source(struct str source);
/* Whether a pattern of the array is this name, or its start and a "*". */
bool mirror_matches(const struct jsontree *patterns, struct str name);
/* Whether the setting's `topics` has this name and its `except` has not. */
bool mirror_chooses(const struct jsontree *setting, struct str topic);
/* Whether this topic config follows the source. */
bool mirror_copies_config(struct str name);

/* The stored word, such as "copying". An adoption has "stopped". */
const char *mirror_state_name(enum mirror_state state);
/* Borrows from the text. Null and any wrong text give MIRROR_NONE. */
struct mirror_config mirror_config_parse(struct str text);
struct str mirror_config_text(const struct mirror_config *config,
                              struct arena *arena);

/* state: as in topic_settings.mirror. */
static inline bool mirror_is_read_only(int64_t state)
{
    return state == MIRROR_COPYING || state == MIRROR_STOPPED ||
           state == MIRROR_ADOPTING;
}

#endif
