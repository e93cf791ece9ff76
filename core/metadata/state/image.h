/* image.h - the metadata as every loop may read it: one moment, unchanging.
 *
 * After each command that changed topics, brokers, coordinators or the
 * controller, the control loop makes another image, which shares with the last
 * one all that is the same, and publishes it. A reader takes the current one
 * and has it until the end of its turn, without a lock or a count; whoever
 * needs it over several turns takes a reference. An image that is current no
 * more is let go when every loop has come through a turn (env_fence). */
#ifndef META_IMAGE_H
#define META_IMAGE_H

#include "metadata/model/seal_key.h"
#include "metadata/state/state_core.h"
#include "metadata/model/topic_trie.h"
#include "io/loop/env.h"

struct image {
    _Atomic uint32_t refs; /* private */
    uint64_t index;        /* of the last command that shows in it */
    char cluster_id[CLUSTER_ID_BYTES + 1]; /* "" : not yet */
    int32_t controller_id; /* the broker that leads the quorum; -1: unknown */
    int32_t feature_level; /* the state's schema version; it never falls */
    bool awaits_apply;     /* as in struct state */
    int64_t oldest_hold;   /* backup_holds_oldest() */
    const struct brokers *brokers; /* NULL: none yet */
    int64_t topics_count;          /* with views, and with lanes, ... */
    int64_t partitions_count;      /* ... which no function below finds */
    struct state_coordinator coordinators[COORDINATOR_SLOTS];
    const struct plugin_sources *plugins; /* NULL: none yet */
    const struct pipelines *pipelines;    /* NULL: none yet */
    struct cluster_configs *configs;      /* NULL: none yet */
    const struct auth *auth;              /* never NULL */
    const struct registry *registry;      /* NULL: no schemas yet */
    struct lineup *groups;                /* state_assignors() */
    struct sorted_list group_configs;
    struct seal_key seal; /* the key of auth->seal_id, or the missing key */
    struct topic_trie *topics_by_name; /* private from here on */
    struct topic_trie *topics_by_id;
    uint64_t queues_index; /* see images_await_queues() */
    struct image *next;    /* retired, waiting for a fence */
};

/* Borrowed as long as the image; NULL when there is none. Any loop.
 * Topics of lanes are not here: topic->lanes_id leads to their
 * replicas. */
const struct topic *image_find_topic(const struct image *image,
                                     struct str name);
const struct topic *image_find_topic_id(const struct image *image,
                                        struct uuid id);
/* As topics_resolve(). */
const struct topic *image_resolve(const struct image *image,
                                  const struct topic *topic);
/* Topics and views, in no order that means anything. */
void image_each_topic(const struct image *image,
                      void (*each)(struct topic *topic, void *arg), void *arg);
/* The source of a plugin; generation 0 is the newest. Borrowed as long as the
 * image; plugin_source_ref() what is needed longer. NULL: there is none. */
static inline struct plugin_source *image_find_plugin(const struct image *image,
                                                      struct str name,
                                                      int32_t generation)
{
    return plugin_sources_find(image->plugins, name, generation);
}
/* The settings of a share group, which need not exist. */
struct queue_settings image_queue_settings(const struct image *image,
                                           struct str group_id);
/* Kept beyond the turn; given back on any loop. A topic or a list of brokers
 * can be kept by itself: topic_ref(), brokers_ref(). */
const struct image *image_ref(const struct image *image);
/* image: NULL is accepted. */
void image_unref(const struct image *image);

/* Where the current image is; the control loop's. */
struct images;

/* With an image of the state as it is. */
struct images *images_open(struct env *env, const struct state *state);
/* Any loop; until the end of the turn. */
const struct image *images_current(struct images *images);
/* Publishes what a command has changed; nothing when it was nothing that an
 * image shows. Before anybody hears of the command's success. */
void images_apply(struct images *images, const struct state *state,
                  const struct state_result *result);
/* Publishes an image of a wholly new state. */
void images_replace(struct images *images, const struct state *state);
/* From now on, images have this key while their state names it. */
void images_set_seal(struct images *images, const struct seal_key *key);
/* broker_id: -1 when nobody leads. */
void images_set_controller(struct images *images, int32_t broker_id);
/* Queues are pending until the lineup of the groups has at least this index. */
void images_await_queues(struct images *images, uint64_t index);
/* Readers must have stopped; done runs when all images are let go. */
void images_close(struct images *images, void (*done)(void *arg), void *arg);

#endif
