/* topics_core.h - all topics, by name and by id: a part of the state.
 *
 * Two names that differ only in "." and "_" would be one name to tools that
 * make metrics of them, so the second is refused, and one map, with "." read
 * as "_", serves for finding a name and for finding its collisions.
 * Pure; belongs to the control loop. */
#ifndef META_TOPICS_CORE_H
#define META_TOPICS_CORE_H

#include "base/map.h"
#include "metadata/model/author_core.h"
#include "metadata/model/command_core.h"
#include "metadata/model/pipeline_core.h"
#include "metadata/model/rows_core.h"
#include "metadata/model/topic_core.h"

enum {
    TOPIC_REPLICAS_MAX = 1000,        /* of one partition */
    TOPIC_OVERRIDES_MAX = 200,        /* of one topic */
    CONFIG_HISTORY_ROWS_MAX = 100000, /* config_history keeps the last ones */
    TOPICS_SCHEMA_OF_SET_CONFIGS = 2, /* from here on all configs were set */
};

struct topics {
    uint64_t digest;                   /* the sum of their fingerprints */
    const struct pipelines *pipelines; /* of the lineups; NULL: none yet */
    struct map by_name; /* private from here on; the name with "." as "_" */
    struct map by_id;   /* without views */
    struct map views;   /* by id */
    struct map lineups; /* by the name of the topic, which need not exist */
    struct map kept;    /* by name; see topics_find_kept() */
    struct map incarnations;            /* of int64_t, by name */
    struct topic_settings defaults;     /* in force: see defaults_core.h */
    struct topic_settings own_defaults; /* of this node's config file */
    int64_t partitions_count;
    int64_t history_next;
};

/* defaults: what topics get that do not say otherwise; copied. */
void topics_init(struct topics *topics, const struct topic_settings *defaults);
void topics_fini(struct topics *topics);

/* Whether these defaults fit each other and all topics.
 * Errors: ERR_INVALID_CONFIG. */
MUST_USE enum err topics_check_defaults(const struct topics *topics,
                                        const struct topic_settings *defaults,
                                        struct why *why);

/* Whether somebody has set this config of a topic. Under schema 1 the broker
 * itself stored min.insync.replicas=1 for each topic that did not say it: such
 * a 1 is dropped wherever it comes from, and schema/meta/0002 drops its rows.
 */
bool topics_config_is_set(int32_t schema_version,
                          const struct topic_override *config);

/* Also finds views. Borrowed until the next command; NULL: there is none. */
struct topic *topics_find(const struct topics *topics, struct str name);
/* The same, also where the names collide: one has "." for "_". */
struct topic *topics_find_like(const struct topics *topics, struct str name);
struct topic *topics_find_id(const struct topics *topics, struct uuid id);
/* The topic that has the partitions and configs: the source of a view, or else
 * the topic itself. NULL gives NULL. */
const struct topic *topics_resolve(const struct topics *topics,
                                   const struct topic *topic);
/* Without views. */
size_t topics_count(const struct topics *topics);
size_t topics_views_count(const struct topics *topics);
/* Of all topics together. */
int64_t topics_partitions_count(const struct topics *topics);
/* Walks in no order, without views: start with *at = 0; false at the end. */
MUST_USE bool topics_next(const struct topics *topics, size_t *at,
                          struct topic **out);
/* Walks the views in the same way. */
MUST_USE bool topics_next_view(const struct topics *topics, size_t *at,
                               struct topic **out);
/* The views of a topic, sorted by name. *out: in the arena. */
size_t topics_views_of(const struct topics *topics, const struct topic *topic,
                       struct arena *arena, struct topic ***out);

/* Whether a view with this name may read this topic. It may exist already.
 * Errors: ERR_INVALID_TOPIC_EXCEPTION, ERR_TOPIC_ALREADY_EXISTS (as a topic),
 *         ERR_UNKNOWN_TOPIC_OR_PARTITION, ERR_INVALID_CONFIG (the source). */
MUST_USE enum err topics_check_view(const struct topics *topics,
                                    struct str name, struct str from,
                                    struct why *why);
/* Errors: ERR_POLICY_VIOLATION (the topic is protected, or has views). */
MUST_USE enum err topics_check_deletion(const struct topics *topics,
                                        const struct topic *topic,
                                        struct why *why);

/* Whether such a topic could be made now: its name and its partitions; what a
 * proposer asks first, and what applying asks again.
 * Errors: ERR_INVALID_TOPIC_EXCEPTION (the name, or its collision with
 *         another), ERR_TOPIC_ALREADY_EXISTS, ERR_INVALID_PARTITIONS (none),
 *         ERR_INVALID_REPLICA_ASSIGNMENT, ERR_INVALID_CONFIG (one twice, or
 *         too many; what they say is not looked at), ERR_INVALID_REQUEST (the
 *         id; lanes whose topic is not there, or has other partitions). */
MUST_USE enum err topics_check(const struct topics *topics,
                               const struct command_create_topic *command,
                               struct why *why);

/* Applies. *after, *before: borrowed, as topics_find(). counts_incarnations:
 * the schema has their table.
 * Errors: of topics_check(). */
MUST_USE enum err topics_create(struct topics *topics, uint64_t index,
                                const struct command_create_topic *command,
                                bool counts_incarnations, struct rows *rows,
                                struct topic **after, struct why *why);
/* The topic of the lanes of this one; NULL: it has none. Borrowed, as
 * topics_find(). */
struct topic *topics_find_lanes(const struct topics *topics,
                                const struct topic *topic);
/* The reverse: the topic whose lanes these are. Any other topic gives itself.
 */
const struct topic *topics_find_owner(const struct topics *topics,
                                      const struct topic *topic);
/* Replaces the topic by one with this attachment as its partitioner or shadow.
 * Gives the reference to the one before. *after: borrowed, as topics_find(). */
struct topic *topics_attach(struct topics *topics, const struct topic *topic,
                            struct attachment *partitioner,
                            struct topic **after);
/* The same for a copy of this barrier. */
struct topic *topics_set_barrier(struct topics *topics,
                                 const struct topic *topic,
                                 const struct order_barrier *barrier,
                                 struct topic **after);
/* The partitioner and the shadow that wait for the next topic of this name, as
 * a topic without partitions or id. Borrowed, as topics_find(). NULL: there are
 * none, as for every name of an existing topic or view. */
const struct topic *topics_find_kept(const struct topics *topics,
                                     struct str name);
/* Walks them as topics_next() does; NULL at the end. */
const struct topic *topics_next_kept(const struct topics *topics, size_t *at);
/* Keeps a copy of the attachment for the name. One without a plugin removes the
 * kept attachment of its stage. */
void topics_keep(struct topics *topics, struct str name,
                 const struct attachment *attachment);
/* The partitioner or shadow of the topic with this name, or else the kept one.
 * NULL: there is none. */
const struct attachment *topics_find_partitioner(const struct topics *topics,
                                                 struct str name,
                                                 enum attachment_stage stage);
/* The serializers for this name; "" has the assignors. NULL: never set. */
struct lineup *topics_find_lineup(const struct topics *topics, struct str name);
/* Walks as topics_next() does; NULL at the end. */
struct lineup *topics_next_lineup(const struct topics *topics, size_t *at);
/* Takes the reference, and gives that of the replaced lineup; either may be
 * NULL. If the topic exists, topics_link() must follow. */
struct lineup *topics_put_lineup(struct topics *topics, struct str name,
                                 struct lineup *lineup);
/* Replaces the topic by one that points to its current lineup and lanes. Gives
 * the reference to the replaced topic. */
struct topic *topics_link(struct topics *topics, const struct topic *topic);
/* Applies; the configs that the command does not name stay. Where nothing is
 * different afterwards, *before and *after are NULL; else *before is the
 * reference that the state had, *after borrowed, as topics_find().
 * Errors: ERR_UNKNOWN_TOPIC_ID (also lanes), ERR_INVALID_CONFIG (a name twice,
 *         or too many; what they say is not looked at). */
MUST_USE enum err topics_alter(struct topics *topics, uint64_t index,
                               const struct command_alter_topic *command,
                               struct rows *rows, struct topic **before,
                               struct topic **after, struct why *why);

/* A topic that has got more partitions, and its lanes, NULL where it has none.
 * before: the references that the state had; after: borrowed, as
 * topics_find(). */
struct topics_growth {
    struct topic *before;
    struct topic *after;
    struct topic *lanes_before;
    struct topic *lanes_after;
};

/* Applies.
 * Errors: ERR_UNKNOWN_TOPIC_ID (also lanes), ERR_INVALID_PARTITIONS (none; or
 *         the topic has other partitions than the command says),
 *         ERR_INVALID_REPLICA_ASSIGNMENT. */
MUST_USE enum err topics_grow(struct topics *topics, uint64_t index,
                              const struct command_add_partitions *command,
                              struct rows *rows, struct topics_growth *growth,
                              struct why *why);

/* Applies; its lanes are a topic of their own. Gives the reference that the
 * state had, NULL when there is no such topic. */
struct topic *topics_delete(struct topics *topics, uint64_t index,
                            const struct command_delete_topic *command,
                            struct rows *rows);

/* Takes the reference; at start, from the database, whose rows cannot collide
 * but through damage.
 * Errors: ERR_DAMAGED. */
MUST_USE enum err topics_load(struct topics *topics, struct topic *topic);

#endif
