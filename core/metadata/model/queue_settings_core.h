/* queue_settings_core.h - the settings of a share group. Pure. */
#ifndef META_QUEUE_SETTINGS_CORE_H
#define META_QUEUE_SETTINGS_CORE_H

#include "base/str.h"

struct attachment;

enum {
    QUEUE_BACKOFFS_MAX = 32,
    QUEUE_START_LATEST = -1,
    QUEUE_START_EARLIEST = -2,
};

/* The values in force. Pointers are borrowed as long as the image. */
struct queue_settings {
    int64_t start_ms; /* so long ago, or QUEUE_START_* */
    int32_t lock_ms;
    int32_t deliveries;
    int32_t window;
    int32_t per_member;            /* 0: no limit */
    int32_t session_timeout_ms;    /* 0: the coordinator's */
    int32_t heartbeat_interval_ms; /* likewise */
    bool is_pending; /* config.lua is not applied yet: the queue must wait */
    bool reads_committed;
    bool may_renew;
    bool has_dead_letters;   /* in letter_topic, or else in TOPIC.dlq */
    bool copies_record;      /* into letter_topic */
    struct str letter_topic; /* errors.deadletterqueue.topic.name; or null */
    int64_t backoff_ms[QUEUE_BACKOFFS_MAX];
    int32_t backoff_count;
    const struct attachment *router; /* NULL: none */
};

#endif
