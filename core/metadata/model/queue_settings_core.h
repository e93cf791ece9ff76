/* queue_settings_core.h - the settings of a share group.
 *
 * A group config wins over the group's entry in config.lua, and that over the
 * default. An entry is an item of the assignors' lineup with the stage
 * ATTACHMENT_ROUTER. Its `queue` is a JSON object with the keys and values of
 * config.lua, and its plugin is the router. Pure; any thread. */
#ifndef META_QUEUE_SETTINGS_CORE_H
#define META_QUEUE_SETTINGS_CORE_H

#include "metadata/model/group_configs_core.h"
#include "metadata/model/lineup_core.h"
#include "metadata/model/topic_config_core.h"

#define QUEUE_LETTER_TOPIC  "errors.deadletterqueue.topic.name"
#define QUEUE_COPIES_RECORD "errors.deadletterqueue.copy.record.enable"

enum {
    QUEUE_BACKOFFS_MAX = 32,
    QUEUE_LOCK_MS_MIN = 1000,
    QUEUE_LOCK_MS_MAX = 12 * 60 * 60 * 1000,
    QUEUE_WINDOW_MAX = 10000000,
    QUEUE_CONFIGS = 10,
    QUEUE_START_LATEST = -1,
    QUEUE_START_EARLIEST = -2,
    QUEUE_START_DECLARED = -3, /* at declared_at_ms */
    QUEUE_DEFAULTS_LEVEL = 12, /* below this feature level, Kafka's defaults */
};

/* The values in force. Pointers are borrowed as long as the image. */
struct queue_settings {
    int64_t start_ms; /* so long ago, or QUEUE_START_* */
    /* 0: no entry declares it. The entry "*" only gives defaults. */
    int64_t declared_at_ms;
    int32_t lock_ms;
    int32_t deliveries;
    int32_t window;
    int32_t per_member;            /* 0: no limit */
    int32_t session_timeout_ms;    /* 0: the coordinator's */
    int32_t heartbeat_interval_ms; /* likewise */
    bool is_pending; /* config.lua is not applied yet: the queue must wait */
    /* As in struct state: no new rule may stop the queue yet. */
    bool awaits_apply;
    bool reads_committed;
    bool may_renew;
    bool has_dead_letters;   /* in letter_topic, or else in TOPIC.dlq */
    bool asks_for_letters;   /* it has them not only by default */
    bool copies_record;      /* into letter_topic */
    struct str letter_topic; /* errors.deadletterqueue.topic.name; or null */
    int64_t backoff_ms[QUEUE_BACKOFFS_MAX];
    int32_t backoff_count;
    const struct attachment *router; /* NULL: none */
};

/* One of Kafka's group configs. */
struct queue_config {
    const char *name;
    const char *key; /* in config.lua; NULL: it has none */
    enum topic_config_type type;
    size_t field; /* its offset in the settings */
    int32_t min, max;
};

extern const struct queue_config queue_configs[QUEUE_CONFIGS];

/* settings: may borrow the value. Errors: ERR_INVALID_CONFIG. */
MUST_USE enum err queue_config_set(struct queue_settings *settings,
                                   struct str name, struct str value,
                                   struct why *why);
/* The value as Kafka writes it, with a NUL; in the arena, or constant. */
struct str queue_config_text(const struct queue_config *config,
                             const struct queue_settings *settings,
                             struct arena *arena);

/* The settings without group configs. lineup: NULL gives the defaults. level:
 * the cluster's feature level. */
struct queue_settings queue_settings_declared(const struct lineup *lineup,
                                              int32_t level,
                                              struct str group_id);
struct queue_settings queue_settings_of(const struct lineup *lineup,
                                        const struct sorted_list *configs,
                                        int32_t level, struct str group_id);

/* When the queue of this entry was first declared. */
int64_t queue_entry_declared_ms(const struct attachment *entry);

#endif
