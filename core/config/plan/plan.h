/* plan.h - what config.lua declares, beside what the cluster has.
 *
 * A plan is the list of the differences, with a reason for each. It changes
 * nothing: plan_steps.h turns its items into the steps that `tidemark apply`
 * sends to the broker. Topics and configs that the file does not mention are
 * listed and left alone; a topic is deleted only if the file says
 * state = "absent" and the flags allow it. */
#ifndef PLAN_PLAN_H
#define PLAN_PLAN_H

#include "metadata/state/state_core.h"
#include "config/plan/alert_plan_core.h"
#include "config/plan/policy_core.h"
#include "config/plan/subjects.h"
#include "config/settings/settings.h"

struct plan_failures;

/* Saved plans store these numbers. plan_order_core.c has their order. */
enum plan_kind {
    PLAN_CREATE,     /* a topic */
    PLAN_CONFIGS,    /* of a topic, or the defaults */
    PLAN_PARTITIONS, /* more than there are */
    PLAN_COPIES,     /* another replication factor */
    PLAN_PLUGIN,     /* attaches, changes or detaches a partitioner */
    PLAN_LINEUP,     /* a topic's serializers, or the plugins of groups */
    PLAN_SHADOW,     /* as PLAN_PLUGIN, for the shadow_partitioner */
    PLAN_VIEW,       /* creates or changes a view with its serializers */
    PLAN_DELETE,     /* a topic, a view or a pipeline */
    PLAN_PIPELINE,   /* creates or changes a pipeline with its processor */
    /* Apply does nothing about these. */
    PLAN_ERROR,     /* the file asks for something that is not possible */
    PLAN_UNMANAGED, /* a topic, or a part of one, that the file leaves out */
    PLAN_KINDS,
};

/* Who made the present value, and when. */
struct plan_origin {
    struct author by; /* texts may be null: not known */
    int64_t at_ms;
    bool is_drift; /* a client did, after a config file had set the value */
};

/* A config of a topic. Texts as Kafka writes them. */
struct plan_config {
    struct str name;
    struct str from;    /* null: nobody has set it */
    struct str initial; /* where from is null: the default that it has */
    struct str to;      /* null: it is not in the file, and stays */
    bool is_reset;      /* the value is removed, and `to` is the default */
    const struct plan_origin *origin; /* of from; NULL: not known */
};

/* One plugin, before and after. */
struct plan_plugin {
    const struct attachment *attached;    /* NULL: there is none */
    const struct plugin_source *source;   /* of attached */
    const struct settings_plugin *wanted; /* NULL: there shall be none */
    const char *digest;                   /* SHA-256 of its files */
    bool is_same;                         /* set only in an item's chain */
    int64_t failed; /* records, since `attached` was loaded; of partitioners */
};

/* A group that has not read records which a change would delete. */
struct plan_unread {
    struct str group_id;
    int64_t records;
};

/* The stored records that a change would delete. */
struct plan_loss {
    struct str topic; /* the item's, or that of its dead letters */
    int64_t records;
    int64_t records_at_once; /* of these, by retention at once */
    /* Of a shorter retention, on all replicas: */
    int64_t freed_bytes;
    int64_t held_bytes; /* of files with expired and remaining records */
    struct {
        int64_t bytes;
        int64_t end;
        int32_t partition;
    } most_held;       /* the largest of those files */
    bool may_be_fewer; /* not all records were read */
    bool may_be_more;
    /* Of the brokers; null: the store has none of these records. */
    struct str keep_deleted;
    int32_t unknown_partitions; /* without a leader that answers */
    struct plan_unread *groups; /* the most records first */
    size_t groups_count;
    /* Of defaults: the loss of each topic. The fields above are their sum. */
    struct plan_loss *parts;
    size_t parts_count;
    struct str part_names; /* of their topics, between blanks: " a b " */
};

/* A setting of the file that brokers do not run with. */
struct plan_setting {
    struct str name;
    const char *wanted;
    const char *running;
    const int32_t *brokers; /* sorted; none if there is no cluster */
    size_t brokers_count;
    const char *why;                      /* with the remedy */
    const struct settings_origin *origin; /* NULL: its line was removed */
    struct plan_setting *next;
};

/* The latest records of a view's source. */
struct plan_matches {
    int32_t records;
    int32_t shown;          /* by the view as it is declared */
    int32_t failed;         /* a plugin or `select` fails for them */
    struct str unknown;     /* why they were not counted; null: they were */
    bool differs_as_legacy; /* from the same view without legacy fields */
};

/* What a new or changed serializer does with the latest records. */
struct plan_trial {
    struct str plugin;
    int32_t records;
    int32_t changed;
    int32_t refused;    /* rejected, dropped, diverted or marked */
    bool spares_stored; /* it changes records only when they are produced */
};

/* The same for a router. */
struct plan_routed {
    struct str plugin;
    struct str group; /* or a pattern */
    int32_t records;
    int32_t refused; /* dropped, diverted or failed */
};

/* The same for a partitioner or a shadow. */
struct plan_shares {
    int32_t records; /* 0: it was not tried */
    int32_t failed;
    int32_t placed;  /* the sum of the counts */
    int32_t *counts; /* by partition */
    int32_t partitions;
};

/* The distinct keys of the latest records, as a partitioner places them. */
struct plan_spread {
    int32_t keys;
    int32_t split; /* they lie in several partitions */
    int32_t apart; /* of these: they have both a value and a tombstone */
    int32_t stray; /* the plugin does not put them where Java's clients do */
};

/* The data of an item that only one kind of resource has. Each `wanted` is NULL
 * if the file does not declare the resource, and in a saved plan. */
struct plan_topic {
    const struct settings_topic *wanted;
    int32_t from; /* partitions, or copies, that there are ... */
    int32_t to;   /* ... and that there shall be; also of PLAN_CREATE */
    /* A PLAN_DELETE that only trims: each partition's first offset to keep. */
    const int64_t *keep;
    struct plan_plugin partitioner; /* or the shadow, as the part says */
    int32_t keys;                   /* of the latest records ... */
    int32_t keys_moved;  /* ... and those that would change partitions */
    int32_t keys_failed; /* ... or for which only the new plugin fails */
    bool is_compacted;   /* after the plan */
    bool keeps_order;    /* apply makes the change behind a barrier ... */
    struct str *readers; /* ... and waits for these groups; sorted */
    size_t readers_count;
    /* How moved keys could keep their order; NULL: they cannot, or they do. */
    const char *order_remedy;
    struct plan_spread spread;
    /* The groups of Kafka Streams that would miss keys or state; sorted. */
    struct str *streams;
    size_t streams_count;
    /* The groups that get no offsets in new partitions; sorted. */
    struct str *skipping;
    size_t skipping_count;
    bool is_below_level;       /* so no group gets them */
    bool has_unkeyed;          /* plugins place records without a key too */
    struct plan_trial *trials; /* of PLAN_LINEUP */
    size_t trials_count;
    struct plan_shares shares;
};

struct plan_queues {
    struct plan_routed *trials;
    size_t trials_count;
};

struct plan_view {
    const struct settings_view *wanted;
    struct str source;
    const struct plan_matches *matches; /* NULL: the source has no records */
};

/* The trial of a processor on the latest records of its source. */
struct plan_run {
    struct str unknown; /* why it was not tried; null: it was */
    int32_t records;
    int32_t timers;
    int64_t emitted[PIPELINE_TARGETS_MAX];  /* in the order of the targets */
    bool keeps_times[PIPELINE_TARGETS_MAX]; /* an emit is as old as its input */
    int32_t dead_letters;
    int32_t failed;
    int32_t undecided; /* other failures, perhaps for lack of state or rows */
    struct str error;  /* the first; null: none */
    bool has_warned;   /* of that error */
    bool lacks_state;
    bool lacks_rows;   /* of a lookup */
    bool lacks_timers; /* the time has run out */
};

struct plan_pipeline {
    const struct plan_run *run; /* NULL: there is nothing to try */
    const struct settings_pipeline *wanted;
    struct str *committed; /* its topics that get tidemark.committed.only */
    int32_t committed_count;
    int64_t backlog; /* records that it will read first; -1: not counted */
};

struct plan_defaults {
    struct str *reached; /* the topics that take a changed default; sorted */
    size_t reached_count;
};

struct plan_item {
    enum plan_kind kind;
    enum resource resource;
    struct str name;
    struct uuid topic_id; /* of an existing topic or view; else zero */
    /* The part that differs: "partitions", "partitioner", "serializers",
     * "config", "replication factor"; of groups "assignors", "settings" (with
     * queues) and "configs". NULL: the whole resource. */
    const char *part;
    const char *file; /* of the declaration; NULL: a --set, or there is none */
    int line;
    bool is_early; /* selects another row of plan_order_core.c */
    int32_t place; /* orders the items of one row, before their names do */

    /* All but the member of `resource` are zero. */
    struct plan_topic topic;
    struct plan_view view;
    struct plan_pipeline pipeline;
    struct plan_queues queues;
    struct plan_defaults defaults;

    /* Of a topic or the defaults. */
    struct plan_config *configs;
    size_t configs_count;
    /* Of a view or a pipeline. */
    struct str definition;     /* as it is declared */
    struct str definition_now; /* null: it does not exist */

    /* See plan_item_has_lineup(). */
    const struct settings_lineup *lineup; /* the wanted one */
    const struct lineup *lineup_now;      /* NULL: it was never set */
    const struct plan_plugin *plugins;    /* those of it that change */
    size_t plugins_count;
    /* For people: all wanted plugins in order, then the removed ones. Here a
     * serializer is paired with the stored one of its name, not of its place.
     */
    const struct plan_plugin *chain;
    size_t chain_count;
    /* The topics and views that may show more than the file declares until the
     * item is applied. */
    struct str *protects;
    size_t protects_count;
    struct str *reading_roles; /* whose stored ACLs cover one of them */
    size_t reading_roles_count;
    /* Which attached plugins are not loaded on which broker; null: all are. */
    struct str failure;

    /* Findings in the files of the broker. */
    const struct plan_origin *origin; /* of the part; NULL: not known */
    /* Of the topic's records; with PLAN_COPIES, copied or freed. */
    int64_t bytes;          /* -1: not known */
    int64_t last_read_ms;   /* when a group last read it; 0: not known */
    int32_t groups;         /* that have committed offsets */
    struct plan_loss *loss; /* NULL: it deletes no records */
    /* Of PLAN_DELETE, in place of `loss`: these records go at once. */
    struct plan_loss *contents;
    struct str masking;   /* see plan_zeros.h; null: there is nothing to tell */
    struct str *warnings; /* beside those about keys and records */
    size_t warnings_count;

    bool drops_jobs;    /* of queues or pipelines; a warning counts them */
    struct str reveals; /* who would newly get masked data; empty: nobody */
    /* The flags that the item lacks; NULL: none. Apply skips such a deletion.
     * With any other such item, it changes nothing. */
    const char *needs;
    struct str saved_step; /* its JSON, if it comes from a saved plan */
    struct str why; /* the cause of an error and its remedy; may be empty */
};

/* The item's name; of a view, the topic that stores its records. */
static inline struct str plan_item_stored_topic(const struct plan_item *item)
{
    return item->resource == RESOURCE_VIEW ? item->view.source : item->name;
}

/* Whether the item's resource is not in the cluster yet. */
static inline bool plan_item_is_new(const struct plan_item *item)
{
    switch (item->resource) {
    case RESOURCE_TOPIC:
    case RESOURCE_VIEW:
        return uuid_is_zero(item->topic_id);
    case RESOURCE_PIPELINE:
        return str_is_null(item->definition_now);
    case RESOURCE_GROUPS:
    case RESOURCE_DEFAULTS:
        break;
    }
    return false;
}

/* The records that the item deletes in any way; NULL: none. */
static inline struct plan_loss *plan_item_deleted(const struct plan_item *item)
{
    return item->kind == PLAN_DELETE ? item->contents : item->loss;
}

static inline bool plan_item_drops_replicas(const struct plan_item *item)
{
    return item->kind == PLAN_COPIES && item->topic.to < item->topic.from;
}

/* Whether the item creates or changes a view or a pipeline. */
static inline bool plan_item_has_definition(const struct plan_item *item)
{
    return item->kind == PLAN_VIEW || item->kind == PLAN_PIPELINE;
}

static inline bool plan_item_has_lineup(const struct plan_item *item)
{
    return item->kind == PLAN_LINEUP || plan_item_has_definition(item);
}

/* Whether the item changes a partitioner or a shadow. */
static inline bool plan_item_is_partitioner(const struct plan_item *item)
{
    return item->kind == PLAN_PLUGIN || item->kind == PLAN_SHADOW;
}

/* Turns an item into an error. why: with the remedy; it must outlive the item.
 */
void plan_item_refuse(struct plan_item *item, struct str why);

/* NAME.dlq, with the settings that these serializers would give it. NULL: it
 * does not exist, or they leave its retention alone. */
const struct topic *plan_find_letters(const struct topics *topics,
                                      struct str name,
                                      const struct settings_lineup *wanted,
                                      struct topic_settings *after);

/* The owner of the plugins that a declared item asks for. */
struct settings_owner plan_item_owner(const struct plan_item *item);

/* Among how many partitions the topic's partitioner will choose. partitioner:
 * the declared one; NULL: the stored one stays. */
int32_t plan_count_active(const struct topic *topic,
                          const struct settings_plugin *partitioner,
                          int32_t partitions);
/* The number of partitions that the item's plugins get on an existing topic
 * with so many. */
int32_t plan_item_partitions(const struct plan_item *item,
                             const struct topic *topic, int32_t partitions);

/* All borrowed, until plan_free(). */
struct plan_input {
    const struct settings *settings;
    const struct state *state;
    struct plan_failures *failures; /* NULL: the brokers were not asked */
    /* A broker runs only some items, so an error must not hide other items.
     * Leaves the checks to the controller, and omits unmanaged topics. */
    bool is_for_broker;
    bool allow_delete;  /* --allow-delete */
    bool allow_reveal;  /* --allow-reveal */
    bool force;         /* --force: also topics that somebody reads */
    bool lacks_mirrors; /* those of the file are not in force */
    int64_t now_ms;     /* since 1970 */
    /* Fills in what the state does not tell; NULL: nobody does. */
    void (*look)(void *arg, struct plan_item *items, size_t count,
                 struct arena *arena);
    void *arg;
};

struct plan {
    const struct plan_item *items; /* in the order of an apply */
    size_t count;
    size_t kinds[PLAN_KINDS]; /* how many of each, without ... */
    size_t blocked;           /* ... those that need a flag */
    size_t blocked_losses; /* of these, those that delete records or replicas */
    size_t blocked_reveals;   /* those that give masked data a new reader */
    size_t blocked_deletions; /* and those that delete a topic, if strict */
    size_t blocked_users;     /* the same for a user */
    size_t blocked_subjects;  /* and for a subject */
    size_t blocked_alerts;    /* and for an alert */
    struct plan_setting *settings; /* set by plan_look_at_settings() */
    size_t settings_count;
    struct policy_plan policy;     /* set by plan_look_at_policy() */
    struct subjects_plan subjects; /* set by plan_add_subjects() */
    struct alert_plan alerts;      /* set by plan_add_alerts() */
    size_t
        strays; /* unmanaged items that strict = true counts as differences */
    struct arena arena; /* private */
};

/* Whether it has a change, also a blocked one, or an error. */
static inline bool plan_has_changes(const struct plan *plan)
{
    return plan->count > plan->kinds[PLAN_UNMANAGED] ||
           plan->subjects.count > plan->subjects.counts[SUBJECT_NOTE] ||
           plan->alerts.count >
               alert_plan_count(&plan->alerts, ALERT_UNMANAGED) ||
           policy_count_changes(&plan->policy) > 0 || plan->blocked > 0;
}

/* Compares. Pure, but for input->look. Any thread that may read the state. */
struct plan *plan_new(const struct plan_input *input);
/* Counts the warnings of plan->policy that lack --allow-reveal. */
void plan_guard_policy(struct plan *plan, const struct plan_input *input);
/* Adds the differences that subjects_compare() has found, and borrows them. */
void plan_add_subjects(struct plan *plan, const struct plan_input *input,
                       struct subjects_plan subjects);
/* The same for alert_plan_compare(). */
void plan_add_alerts(struct plan *plan, const struct plan_input *input,
                     struct alert_plan alerts);
/* plan: NULL is accepted. */
void plan_free(struct plan *plan);

#endif
