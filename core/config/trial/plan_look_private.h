/* plan_look_private.h - what the parts of a look share. */
#ifndef TRIAL_PLAN_LOOK_PRIVATE_H
#define TRIAL_PLAN_LOOK_PRIVATE_H

#include "storage/offline/peek.h"
#include "config/trial/plan_look.h"
#include "config/trial/plan_retention_core.h"
#include "plugin/host/chain.h"
#include "plugin/tm/asked.h"
#include "security/acl/authorizer_core.h"

/* A partition as its leader describes it. */
struct look_partition {
    struct disk *disk; /* of the leader; NULL: no leader has answered */
    /* For reading records: the asked broker's disk if it has the same records
     * as the leader, because that needs no requests. */
    struct disk *nearest;
    int64_t start;       /* the first offset ... */
    int64_t end;         /* ... and the one behind the last */
    int64_t stable_end;  /* the last stable offset */
    int64_t local_start; /* only the store has the records below it */
};

/* A topic, or one of its views, in which a group has offsets or members. */
struct look_reader {
    const struct topic *topic;
    struct look_reader *next;
};

/* An existing topic whose records or readers matter for the plan. */
struct look_topic {
    const struct topic *topic;
    struct look_partition *partitions;
    struct map groups; /* lists of struct look_reader, by group id */
    /* Its items; NULL: the plan has none of the kind. */
    struct plan_item *deletion;
    struct plan_item *growth;
    struct plan_item *copies;
    struct plan_item *partitioner;
    struct plan_item *cleanup;   /* makes retention or compaction stricter */
    struct topic_settings after; /* of cleanup */
};

/* Its records on the disks, by the offsets. used: NULL has none. */
static inline int64_t plan_look_count_records(const struct look_topic *used)
{
    int64_t count = 0;

    for (int32_t i = 0; used != NULL && i < used->topic->partitions_count;
         i++) {
        count += used->partitions[i].end - used->partitions[i].local_start;
    }
    return count;
}

/* A plugin that runs in this process. It must not move while it is open. */
struct look_plugin {
    struct plugin_program *program;
    struct plugin *state; /* NULL: there is none, or it cannot be loaded */
    const struct settings_plugin *declared; /* may be gone; see watch_paths */
    struct attachment_words words;
    const struct plan_look *look;
    struct asked asked; /* by all states of the program, also a processor's */
    struct str options; /* in the arena of `asked` */
    struct why error;   /* the first; only plan_errors.c may show it */
    bool has_secrets;   /* it hides fields, or has a secret option */
};

/* The latest records of a topic, while they are read. */
struct look_sample {
    const struct plan_look *look;
    const struct look_topic *used;
    int64_t records; /* of the whole topic */
    struct plugin_context context;
    struct plugin_topics pipeline; /* of a processor that it opens */
    int32_t partition;             /* that is being read */
    struct peek peek;
    bool is_over;
    bool lacks_older;         /* it has left out older records */
    bool has_gaps;            /* it could not read all of the latest records */
    struct why why;           /* of a plugin that could not be loaded or run */
    struct look_plugin codec; /* private from here on */
    int32_t codec_place;      /* in the topic's codecs; -1: none is loaded */
    int64_t end_ms;           /* of the thread's CPU time */
};

/* The folder of a partition, for its disk. In the arena. */
static inline const char *plan_look_folder(const struct plan_look *look,
                                           const struct topic *topic,
                                           int32_t partition,
                                           struct arena *arena)
{
    return arena_printf(arena, "%s/log/%.*s-%d", look->folder,
                        STR_ARG(topic->name), (int)partition)
        .ptr;
}

static inline bool plan_look_may_read(const struct plan_look *look,
                                      const struct principal *caller,
                                      struct str topic)
{
    struct access read = {ACL_READ, ACL_TOPIC, topic};

    return authorizer_decide(look->state.auth, caller, &read).is_allowed;
}

/* plan_running.c: asks all brokers for their settings. Completes settings with
 * those of the asked broker, and gives its defaults for topics. */
MUST_USE enum err plan_running_read(struct plan_look *look,
                                    struct settings *settings,
                                    struct topic_settings *defaults,
                                    struct why *why);
/* The memory that a broker's container leaves for pipelines; -1: no limit is
 * known. */
int64_t plan_running_room_bytes(const struct plan_look *look,
                                int32_t broker_id);
/* A setting of the asked broker; null: it is not known. */
struct str plan_running_value(const struct plan_look *look, const char *name);
/* plan_memory.c: warns if the pipelines would need more than that. */
void plan_memory_warn(const struct plan_look *look, struct plan_item *items,
                      size_t count, struct arena *arena);
/* plan_history.c: who set the values that would change. */
void plan_look_at_history(struct plan_look *look, struct plan_item *items,
                          size_t count, struct arena *arena);

/* plan_held.c: guards the items that would release expired records. */
void plan_held_guard(struct plan_look *look, struct plan_item *items,
                     size_t count, struct arena *arena);

/* plan_loss.c: the first offset that this retention.ms would leave now, if it
 * waited for nobody; -1: it is not known. */
int64_t plan_loss_find_unexpired(const struct plan_look *look,
                                 const struct look_topic *used,
                                 int32_t partition, int64_t retention_ms);
/* Sets the contents of used->deletion, or else the loss of
 * used->cleanup. So many topics share the limits of reading. */
void plan_loss_count(const struct plan_look *look,
                     const struct look_topic *used, size_t topics,
                     struct arena *arena);
/* The answers of a partition's replicas to live.space. */
struct look_space {
    int64_t freed_bytes; /* these two are sums */
    int64_t held_bytes;
    int64_t held_end; /* the highest */
    int64_t log_end;  /* the leader's, with uncommitted records; 0: unknown */
};
/* plan_space.c: the effect of a trim. keep and the result have an element for
 * each partition. */
struct look_space *plan_space_ask(const struct plan_look *look,
                                  const struct topic *topic,
                                  const int64_t *keep, struct arena *arena);
/* Sets the bytes of a loss. Retention deletes the records below at_once_ends
 * at once; those below `ends` are beyond the new limits. 0: there are none. */
void plan_space_count(const struct plan_look *look,
                      const struct look_topic *used,
                      const int64_t *at_once_ends, const int64_t *ends,
                      struct plan_loss *loss, struct arena *arena);
/* Sorts the parts of a loss, and adds them up. */
void plan_loss_sum(struct plan_loss *all, struct arena *arena);

/* plan_tier.c: makes the item an error if it needs a store, and there is none.
 */
void plan_tier_check(const struct plan_look *look, struct plan_item *item,
                     struct arena *arena);
/* Warns if the item's trial lacks records because only the store has them.
 * used: NULL if the item has no trial. */
void plan_tier_warn(const struct look_topic *used, struct plan_item *item,
                    struct arena *arena);
/* The bytes of the objects that no disk has. */
int64_t plan_tier_bytes(const struct topic_partition *p);
/* The segments as the retention of a tiered log sees them: its objects, and
 * then the local bytes above those. Without bases; in the arena. */
struct peek_segments plan_tier_segments(const struct tier_partition *tier,
                                        const struct peek_segments *local,
                                        struct arena *arena);

/* plan_keys.c: counts the keys that used->growth and used->partitioner would
 * move. So many topics share the limits of reading. */
void plan_keys_count(const struct plan_look *look,
                     const struct look_topic *used, size_t topics,
                     struct arena *arena);
/* Runs the topic's stored partitioner on its latest records. */
struct plan_spread plan_keys_spread(const struct plan_look *look,
                                    const struct look_topic *used,
                                    size_t topics);
/* plan_usage.c: asks the brokers about the partitions of some topics, and calls
 * `each` for them, in no order. topics: of struct topic. */
void plan_usage_each(struct plan_look *look, const struct map *topics,
                     void (*each)(void *arg, const struct look_topic *used),
                     void *arg);
/* Runs only the trials of the items' plugins. */
void plan_usage_try(struct plan_look *look, struct plan_item *items,
                    size_t count, struct arena *arena);
/* Sets item->topic.shares of a partitioner or a shadow, and adds warnings. */
void plan_keys_try(const struct plan_look *look, const struct principal *caller,
                   const struct look_topic *used, size_t items,
                   struct plan_item *item, struct arena *arena);

/* A topic or view that a share group reads. */
struct look_queue_topic {
    const struct topic *topic;
    struct str group;
    const struct look_topic *used; /* that stores its records */
};
/* An item of the groups' lineup, and the first topics of its queues. */
struct look_queue {
    const struct settings_plugin *router; /* NULL: it is not tried */
    struct look_queue_topic *items;
    size_t count;
    bool is_guess; /* its groups have no offsets, so these are all topics */
};
/* plan_routers.c: a queue for each item of the lineup, which may be NULL. */
struct look_queue *plan_routers_find_topics(const struct state *state,
                                            const struct lineup *lineup,
                                            struct arena *arena);
/* The same for item->lineup, with topics only for new and changed routers. */
struct look_queue *plan_routers_list(const struct state *state,
                                     const struct plan_item *item,
                                     struct arena *arena);
/* Adds to item->queues, and warns. The caller has set each topic's `used`. */
void plan_routers_try(const struct plan_look *look,
                      const struct principal *caller,
                      const struct look_queue *queue, size_t samples,
                      struct plan_item *item, struct arena *arena);

/* A source of a pipeline, whose records may be too old for one target. */
struct expiry_check {
    struct plan_item *item;
    const struct pipeline *pipeline;
    struct str reads;              /* a topic or a view */
    const struct topic *stored;    /* has its records */
    const struct look_topic *used; /* of `stored` */
    int32_t target;
    int64_t retention_ms; /* of the target, after the plan */
};
struct look_expiry {
    const struct plan_look *look;
    const struct config_changes *changes;
    struct arena *arena;
    struct expiry_check *checks; /* out from here on */
    size_t count;
};
/* plan_expiry.c: lists the checks that the items need. */
void plan_expiry_list(struct look_expiry *expiry, struct plan_item *items,
                      size_t count);
/* Call it after the trials, and with each check's `used`. */
void plan_expiry_warn(struct look_expiry *expiry, struct arena *arena);

/* plan_slips.c: whether the plugin's text names a function, as "tm.emit". */
bool plan_slips_uses(const struct settings_plugin *plugin,
                     const char *function);
/* Whether the plugin looks up the schemas of records, and rejects records. */
bool plan_slips_checks_schemas(const struct settings_plugin *plugin);
/* Makes the item an error if `narrow` cannot change now. */
void plan_narrow_check(const struct plan_look *look, struct plan_item *item,
                       struct arena *arena);
void plan_slips_warn(const struct plan_look *look, struct plan_item *item,
                     struct arena *arena);

/* plan_matches.c: sets item->view.matches of a view of used->topic. So many
 * views share the limits of reading. */
void plan_matches_count(const struct plan_look *look,
                        const struct principal *caller,
                        const struct look_topic *used, size_t views,
                        struct plan_item *item, struct arena *arena);

struct exposure_side;
struct processor_input;

/* Reads the latest records of a topic or view as a pipeline's worker would. */
struct look_feed {
    const struct plan_look *look;
    struct str client_id;
    struct principal user; /* with its roles after the plan */
    size_t shares;         /* of the limits of reading */
    /* False: that is enough. */
    bool (*take)(struct look_feed *feed, const struct processor_input *input);
    bool lacks_older; /* out: these three as in struct look_sample */
    bool has_gaps;
    struct why why;
};
/* name: of used->topic, or of a view of it. */
void plan_matches_feed(struct look_feed *feed, const struct look_topic *used,
                       struct str name);

/* plan_processor.c: whether a pipeline gets another script or other topics. */
bool plan_processor_is_tried(const struct plan_look *look,
                             const struct plan_item *item);
/* The stored topics that a pipeline reads; NULL: it does not exist yet. */
struct look_inputs {
    const struct look_topic *sources[PIPELINE_SOURCES_MAX];
    const struct look_topic *lookups[PIPELINE_LOOKUPS_MAX];
    const struct exposure_side *after; /* the plan */
};
/* Sets item->pipeline.run, and adds warnings. So many items share the limits of
 * reading. */
void plan_processor_try(const struct plan_look *look,
                        const struct principal *caller,
                        const struct look_inputs *inputs, size_t items,
                        struct plan_item *item, struct arena *arena);

/* plan_stored.c: a stored plugin as if it were declared, with all that its
 * manifest says. False: it cannot be loaded here. topic: may be NULL. */
bool plan_stored_load(const struct plan_look *look,
                      const struct attachment *stored,
                      const struct topic *topic, struct arena *arena,
                      struct settings_plugin *out);

/* plan_trial.c: sets item->topic.trials of the serializers of used->topic. So
 * many items share the limits of reading. */
void plan_trial_run(const struct plan_look *look,
                    const struct principal *caller,
                    const struct look_topic *used, size_t items,
                    struct plan_item *item, struct arena *arena);

/* plan_paths.c: the fields that an item names, and no record so far has. */
struct look_paths {
    const struct plan_look *look;
    struct look_masks *masks;
    struct look_path *items;
    size_t count;
};
struct look_paths plan_paths_of(const struct plan_look *look,
                                struct plan_item *item, struct arena *arena);
/* Removes the fields that a record of the batch has. Adds to the item's
 * `masking`. */
void plan_paths_find(struct look_paths *paths, const struct decoder *decoder,
                     const struct batch_header *header, struct str payload);
void plan_paths_warn(const struct look_paths *paths, int32_t records,
                     struct plan_item *item, struct arena *arena);
/* Whether the files of an open plugin have the text as a name or a string. */
bool plan_paths_is_in_source(const struct look_plugin *plugin, struct str text);
/* Whether the path is a text in the options of an open plugin. */
bool plan_paths_is_option(const struct look_plugin *plugin, struct str path,
                          struct arena *arena);
/* Whether the plugin never found the path, and it may be shown. */
bool plan_paths_is_missed(const struct look_plugin *plugin,
                          const struct asked_path *at, struct arena *arena);
/* Warns of the paths that an open plugin asked for, and never found in so many
 * records. The caller of the plan must have the right to read them. */
void plan_paths_warn_of_plugin(const struct look_plugin *plugin,
                               int32_t records, struct plan_item *item,
                               struct arena *arena);

/* plan_fields.c: warns of the paths of a view, a mask or a partitioner that the
 * topic's schema lacks. */
void plan_fields_check(const struct plan_look *look, struct plan_item *item,
                       struct arena *arena);
/* Warns of a view's test, by-field's `field` or window's `sum` that
 * names a wrapper of Protobuf instead of its value. It needs no records. */
void plan_fields_check_wrappers(const struct plan_look *look,
                                struct plan_item *item, struct arena *arena);
/* schema_fields_find_wrapper() for the latest version of TOPIC-value. */
const struct logical_type *
plan_fields_find_wrapper(const struct plan_look *look, struct str topic,
                         struct str path, struct arena *arena);

/* plan_errors.c: keeps the plugin's first error. reason: may be null. */
void plan_errors_note(struct look_plugin *plugin, struct str reason);
/* Whether a plan may quote the records of this topic, which is not a view. */
bool plan_errors_may_quote(const struct plan_look *look,
                           const struct principal *caller,
                           const struct topic *topic);
/* "plugins/x.lua:12: text" of an open plugin; null: it had no error.
 * may_quote: holds for every topic that the plugin has read. */
struct str plan_errors_text(const struct look_plugin *plugin, bool may_quote,
                            struct arena *arena);
/* Adds that text as a warning, if there is one. */
void plan_errors_warn(const struct look_plugin *plugin, bool may_quote,
                      struct plan_item *item, struct arena *arena);

/* plan_policy.c: the user that has asked for the plan, in the arena. It has no
 * rights if the broker does not answer. */
struct principal plan_policy_caller(const struct plan_look *look,
                                    struct arena *arena);

/* The differences between the declared and the stored security. */
struct policy_plan plan_policy_compare(const struct plan_look *look,
                                       bool allow_delete, struct arena *arena);
/* Adds the warnings of plan->policy: about clients, and about views. */
void plan_policy_warn(const struct plan_look *look, struct plan *plan);

/* plan_sample.c: the existing topic that holds the records of a topic or view;
 * or NULL. */
const struct topic *plan_look_find_stored(const struct plan_look *look,
                                          struct str name);
struct decoder plan_look_decoder(const struct plan_look *look, struct str name);
/* Ends with plan_sample_end(). In between, plugins log only errors. */
struct look_sample plan_sample_begin(const struct plan_look *look,
                                     const struct look_topic *used);
void plan_sample_end(struct look_sample *sample);
/* A stored plugin as if it were declared. False: see sample->why. */
bool plan_sample_declare(struct look_sample *sample,
                         const struct attachment *stored, struct arena *arena,
                         struct settings_plugin *out);
/* Load a plugin as if the topic had so many partitions. out: ends with
 * plan_sample_close(), also after a failure. False: see sample->why. */
bool plan_sample_open(struct look_sample *sample,
                      const struct settings_plugin *plugin, int32_t partitions,
                      struct look_plugin *out);
bool plan_sample_open_stored(struct look_sample *sample,
                             const struct attachment *stored,
                             int32_t partitions, struct look_plugin *out);
void plan_sample_close(struct look_plugin *plugin);
/* Calls each_batch, which returns plan_sample_goes_on(). So many samples share
 * the limits of records, bytes and time. */
void plan_sample_read(struct look_sample *sample, size_t samples,
                      bool (*each_batch)(void *arg,
                                         const struct batch_header *batch,
                                         struct str payload),
                      void *arg);
bool plan_sample_goes_on(struct look_sample *sample);
/* The batch's records that belong to the sample, as a batch without
 * compression. header: in and out. False: it has none. */
bool plan_sample_cut(const struct look_sample *sample,
                     struct batch_header *header, struct str payload,
                     struct arena *arena, struct str *out);
/* The records of such a batch. */
static inline struct str plan_sample_payload(struct str batch)
{
    return str_sub(batch.ptr + BATCH_HEADER_BYTES,
                   batch.len - BATCH_HEADER_BYTES);
}
/* The input of a chain without members. */
struct chain_input plan_sample_input(const struct look_sample *sample,
                                     const struct batch_header *header,
                                     struct str payload);
/* Adds the decode() of an encoded batch to the members, which have room for it.
 * False: the sample is over; see sample->why. */
bool plan_sample_add_codec(struct look_sample *sample,
                           const struct batch_header *batch,
                           struct chain_input *input);

#endif
