/* state_core.h - the metadata in memory, and how a command changes it.
 *
 * The same commands in the same order make the same state and the same rows on
 * every node: nothing here reads a clock, draws a number or knows a setting.
 * What a command may not do is refused as its result, at the moment it is
 * applied, alike everywhere; bounds that nodes may set differently (limits.*)
 * are for whoever proposes, who has the counts for it here.
 *
 * Reading needs no command: the parts (topics, offsets, groups) have their own
 * headers; everything they give is borrowed until the next state_apply().
 * Pure; belongs to the control loop. Other loops read an image (image.h). */
#ifndef META_STATE_CORE_H
#define META_STATE_CORE_H

#include "metadata/model/auth_core.h"
#include "metadata/model/backup_holds_core.h"
#include "metadata/model/brokers_core.h"
#include "metadata/model/cluster_configs_core.h"
#include "metadata/model/corrections_core.h"
#include "metadata/model/groups_core.h"
#include "metadata/model/offsets_core.h"
#include "metadata/model/plugin_sources_core.h"
#include "metadata/model/queue_settings_core.h"
#include "metadata/model/registry_core.h"
#include "metadata/model/topics_core.h"
#include "metadata/model/witness_core.h"
#include "metadata/model/transactions_core.h"

enum {
    STATE_SCHEMA_VERSION = 12,   /* the newest that this program knows */
    STATE_SCHEMA_OF_PLUGINS = 3, /* from here on, and authors have columns */
    STATE_SCHEMA_OF_DELETED_GROUPS = 4,
    STATE_SCHEMA_OF_CORRECTIONS = 5,
    STATE_SCHEMA_OF_REPLICATION = 6,
    STATE_SCHEMA_OF_LINEUPS = 7,
    STATE_SCHEMA_OF_FEATURES = 8,
    STATE_SCHEMA_OF_AGREEMENTS = 9, /* on start offsets and defaults */
    STATE_SCHEMA_OF_PIPELINES = 9,
    STATE_SCHEMA_OF_QUEUES = 9,
    STATE_SCHEMA_OF_LOSSES = 10,
    STATE_SCHEMA_OF_EXCUSES = 10, /* of deliveries in queues */
    STATE_SCHEMA_OF_HOLDS = 10,
    STATE_SCHEMA_OF_STANDBYS = 10, /* copies take plugins, queues and schemas */
    STATE_SCHEMA_OF_NORMALIZE = 10,          /* in the config of a subject */
    STATE_SCHEMA_OF_FIRST_PARTITIONERS = 10, /* stored by create_topic */

    STATE_SCHEMA_OF_NARROW = 11,
    STATE_SCHEMA_OF_PROGRESS = 11, /* of offsets */
    STATE_SCHEMA_OF_ALERTS = 11,
    STATE_SCHEMA_OF_CUTS = 11,
    STATE_SCHEMA_OF_DISK_FAULTS = 11,
    STATE_SCHEMA_OF_BARRIERS = 11,   /* keep_order and active_partitions */
    STATE_SCHEMA_OF_GROWTH = 11,     /* groups get offsets in new partitions */
    STATE_SCHEMA_OF_HOLDUPS = 11,    /* leaders report them to pipelines */
    STATE_SCHEMA_OF_MANIFESTS = 10,  /* of plugins with new keys */
    STATE_DELETED_TOPICS_MAX = 1000, /* deleted_topics keeps the last ones */
    STATE_SCHEMA_OF_KEPT_PARTITIONERS = 11,  /* of topics that clients delete */
    STATE_SCHEMA_OF_GROWN_PARTITIONERS = 11, /* stored by add_partitions */
    STATE_SCHEMA_OF_RESTING_LAG = 11, /* the compact format of history.db */
    STATE_SCHEMA_ID_GAP = 100000,     /* the least that a skip passes over */
    COORDINATOR_SLOTS = 64,
    CLUSTER_ID_BYTES = 22,
};

struct state_coordinator {
    int32_t broker_id; /* -1: nobody yet */
    int32_t epoch;
};

struct state {
    uint64_t index; /* of the last command that was applied; 0: none */
    int32_t term;
    int32_t schema_version;                /* 0: before the first migrate */
    char cluster_id[CLUSTER_ID_BYTES + 1]; /* "" : before init_cluster */
    int64_t cluster_created_at_ms;
    struct brokers *brokers;         /* NULL: none yet */
    struct cluster_configs *configs; /* NULL: none yet */
    struct sorted_list group_configs;
    struct topics topics;
    struct offsets offsets;
    int64_t queue_fence;            /* the least generation of a new queue */
    struct sorted_list losses;      /* see losses_core.h */
    struct sorted_list loss_checks; /* see state_losses_core.c */
    /* From the upgrade to level 12 until the next `tidemark apply`, retention
     * waits for no reader, and no new rule stops a queue or a tombstone. */
    bool awaits_apply;
    struct groups groups;
    struct corrections corrections;
    struct transactions transactions;
    struct sorted_list checkpoints;  /* of pipelines; items: group_config */
    struct sorted_list mirror_facts; /* see mirror_facts_core.h */
    struct sorted_list alerts;       /* see alerts_core.h */
    struct tier_store tier;
    struct plugin_sources *plugins;  /* NULL: none yet */
    const struct auth *auth;         /* never NULL */
    const struct registry *registry; /* NULL: no schemas yet */
    int64_t producer_id_next;
    struct backup_holds holds;
    struct state_coordinator coordinators[COORDINATOR_SLOTS];
    struct witness witness; /* of this node alone: not stored, not digested */
    struct arena arena;     /* private: of the command that is being applied */
};

/* An offset of commit_offsets, or a partition of alter_isr, elect_leaders or
 * reassign, or a step of change_transactions, or a group of change_groups, or a
 * queue of change_queues, that was refused; or a change of change_security
 * without effect. entry counts all of them in the order of the command, from 0;
 * refusals are sorted by it. */
struct state_refusal {
    uint32_t entry;
    enum err err;
};

/* A topic, or a topic of lanes, that a command changed. */
struct state_change {
    struct topic *before; /* NULL: created */
    struct topic *after;  /* NULL: deleted */
};

/* What became of a command. Zero is a valid empty one. */
struct state_result {
    uint64_t index;
    enum command_type type; /* never COMMAND_ENVELOPE: the command inside */
    struct uuid origin;     /* of its envelope; zero: it had none */
    uint64_t origin_index;  /* that the origin had applied by then */
    int64_t ticket;         /* of its envelope */
    enum err err;           /* refused: why, and nothing has changed */
    struct why why;
    int64_t first_producer_id; /* allocate_producer_ids */
    int32_t producer_id_count;
    const struct state_refusal *refusals; /* all other entries were accepted */
    uint32_t refusals_count;
    /* Every topic that changed, by any command; lanes precede their topic. */
    struct state_change *changes;
    uint32_t changes_count;
    /* Every accepted step of change_transactions, in order. */
    struct txn_change *txn_changes;
    uint32_t txn_changes_count;
    /* Of a command about a single topic; borrowed until the result ends. */
    struct topic *topic_before; /* deleted (or changed) */
    struct topic *topic_after;  /* created (or changed) */
    struct topic *lanes_before; /* deleted or grown with it; NULL: none */
    struct topic *lanes_after;  /* have grown with topic_after; NULL: none */
    struct str seal_key;        /* of create_seal_key; in the arena */
    /* Of change_groups, until the next command. */
    struct command_change_groups groups;
    /* Of change_queues, until the next command; and the broker that sent it. */
    struct command_change_queues queues;
    int32_t queues_leader;
    bool queues_reset; /* or deleted */
    bool groups_cut;   /* see cuts_has_old_members() */
    /* Of reopen_jobs, likewise: only the offsets that were finished. */
    struct command_reopen_jobs reopened;
    struct str stale_group; /* the last one whose commit cuts_ignore() took */
    bool auth_changed;
    bool defaults_changed;
    bool plugins_changed;
    bool pipelines_changed;
    bool brokers_changed;
    bool coordinators_changed;
    struct arena arena; /* private */
};

/* defaults: of topics; copied. */
void state_init(struct state *state, const struct topic_settings *defaults);
void state_fini(struct state *state);

/* A command and its place in the order of all. */
struct state_entry {
    uint64_t index;
    int32_t term;
    struct str command; /* borrowed */
};

/* Applies a command; indexes only grow. The result is emptied first; what it
 * holds afterwards is the caller's, with state_result_fini().
 *
 * rows: what the tables will have to say is added here.
 * Errors: ERR_UNSUPPORTED (a type, version or schema that this program does
 *         not know), ERR_MALFORMED, ERR_DAMAGED (most brokers have another
 *         state). Nothing has changed, and the node must stop: it cannot follow
 *         any more. A refusal is not an error: it is result->err. */
MUST_USE enum err state_apply(struct state *state,
                              const struct state_entry *entry,
                              struct rows *rows, struct state_result *result,
                              struct why *why);
void state_result_fini(struct state_result *result);

/* Equal on all nodes at the same state->index, whether they applied commands or
 * loaded tables. Its cost does not grow with topics, groups or offsets. */
int64_t state_digest(const struct state *state);
/* Adds the row that lets the next start see whether the tables were changed.
 * Below level 8, a single node stores no digest. */
void state_store_digest(const struct state *state, struct rows *rows);

/* The assignors and queues of all groups; NULL: they were never set. */
static inline struct lineup *state_assignors(const struct state *state)
{
    return topics_find_lineup(&state->topics, STR_LIT(""));
}

/* Refuses settings of queues. Errors: ERR_UNSUPPORTED_VERSION. */
MUST_USE enum err state_allows_queues(const struct state *state,
                                      struct why *why);
/* The settings of a share group, which need not exist. */
struct queue_settings state_queue_settings(const struct state *state,
                                           struct str group_id);
/* The names of the topics whose NAME.dlq some queue needs or uses. The caller
 * frees the map. It walks all groups. */
struct map state_find_queue_letters(const struct state *state);

/* Refuses a command that would write to a mirror's copy, and a mirror's command
 * that comes too late. Errors: ERR_POLICY_VIOLATION, ERR_UNSUPPORTED_VERSION.
 */
MUST_USE enum err state_guard_mirrors(const struct state *state,
                                      const struct command *c, struct why *why);
/* The same for plugins of the topic with this name, which need not exist. */
MUST_USE enum err state_allows_plugins(const struct state *state,
                                       struct str name, bool has_dead_letters,
                                       struct why *why);
/* Whether a mirror has copied a target. Only then does the pipeline continue at
 * copied offsets; otherwise its targets would lack the earlier output. */
bool state_has_copied_output(const struct state *state,
                             const struct pipeline *pipeline);
/* Whether the pipeline has committed in this cluster, or was reset here. */
bool state_pipeline_has_run(const struct state *state,
                            const struct pipeline *pipeline);
/* A read-only copy that the pipeline writes to, or NULL. It then waits. */
const struct topic *state_find_awaited_copy(const struct state *state,
                                            const struct pipeline *pipeline);
/* Refuses the first start of a pipeline that would continue with an empty
 * state, or start anew with a copied one. Errors: ERR_POLICY_VIOLATION. */
MUST_USE enum err state_check_copied_parts(const struct state *state,
                                           const struct pipeline *pipeline,
                                           struct why *why);
/* The same for a declaration, unless the pipeline will wait for a promotion.
 * It also refuses a copy as the output of a pipeline that has run here. */
MUST_USE enum err state_check_moved_pipeline(const struct state *state,
                                             const struct pipeline *pipeline,
                                             struct why *why);
/* Whether the feature level allows pipelines.
 * Errors: ERR_UNSUPPORTED_VERSION. */
MUST_USE enum err state_allows_pipelines(const struct state *state,
                                         struct why *why);
/* The same for the number of its sources. */
MUST_USE enum err state_allows_sources(const struct state *state,
                                       const struct pipeline *pipeline,
                                       struct why *why);
/* Whether the state can take this definition. processor: may be NULL.
 * Errors: ERR_UNSUPPORTED_VERSION, ERR_INVALID_CONFIG. */
MUST_USE enum err state_check_pipeline(const struct state *state,
                                       struct str name, struct str definition,
                                       const struct attachment *processor,
                                       struct why *why);

/* A live broker that has never found the cluster's store; -1: none. Uploads
 * wait for it, because it could not serve their records. */
int32_t state_find_store_stranger(const struct state *state);

/* Of groups: which of the COORDINATOR_SLOTS. Never to be changed. */
int32_t coordinator_slot(struct str group_id);
const struct state_coordinator *
state_find_coordinator(const struct state *state, struct str group_id);

/* A step of change_transactions, as txnmeta/ takes it. */
struct txn_step
state_txn_step(const struct command_change_transactions_step *step);

/* A group's offset in a topic that lives under this name; NULL: none. */
const struct offset *state_find_offset(const struct state *state,
                                       struct str group_id, struct str topic,
                                       int32_t partition);

#endif
