/* topic_config_core.h - the configs of a topic: names, types, limits, defaults.
 *
 * One table holds every topic config of Kafka's and ours ("tidemark.*"). Most
 * are honoured. Some are only checked and kept, without an effect. A few are
 * fixed in this version: they are accepted with their default value only and
 * refused by name with any other, so that nobody believes in something that
 * does not happen. Values are texts on the wire, in commands and in SQLite;
 * struct topic_settings is what they mean. Pure; any thread. Source: Kafka's
 * topic configs, 4.4. */
#ifndef META_TOPIC_CONFIG_CORE_H
#define META_TOPIC_CONFIG_CORE_H

#include "base/arena.h"
#include "base/err.h"

#define TOPIC_COMMITTED_ONLY "tidemark.committed.only"

enum topic_flush { TOPIC_FLUSH_COMMIT, TOPIC_FLUSH_ASYNC };
enum topic_timestamp { TOPIC_CREATE_TIME, TOPIC_LOG_APPEND_TIME };
enum topic_cleanup { TOPIC_CLEANUP_DELETE = 1, TOPIC_CLEANUP_COMPACT = 2 };

/* compression.type: -1, or the codec's number in a record batch. */
enum topic_compression {
    TOPIC_COMPRESSION_PRODUCER = -1,
    TOPIC_COMPRESSION_NONE,
    TOPIC_COMPRESSION_GZIP,
    TOPIC_COMPRESSION_SNAPPY,
    TOPIC_COMPRESSION_LZ4,
    TOPIC_COMPRESSION_ZSTD,
};

/* In min_insync_replicas: nobody has set it, so it follows from the number of
 * replicas (topic_settings_settle()). */
enum { TOPIC_MIN_INSYNC_UNSET = 0 };

/* What the configs of one topic come to. All numbers, enums too, so that the
 * table can reach them; -1 for ever or any size where Kafka says so. */
struct topic_settings {
    int64_t segment_bytes;
    int64_t segment_ms;
    int64_t segment_index_bytes;
    int64_t index_interval_bytes;
    int64_t retention_bytes;
    int64_t retention_ms;
    int64_t file_delete_delay_ms;
    int64_t flush;          /* enum topic_flush */
    int64_t flush_messages; /* tightens async; INT64_MAX: never by count */
    int64_t flush_ms;       /* tightens async; INT64_MAX: never by time */
    int64_t cleanup_policy; /* enum topic_cleanup, or-ed */
    int64_t max_message_bytes;
    int64_t timestamp_type; /* enum topic_timestamp */
    int64_t timestamp_before_ms_max;
    int64_t timestamp_after_ms_max;
    int64_t min_insync_replicas; /* may be more than there are replicas */
    int64_t compression_type;    /* enum topic_compression */
    int64_t gzip_level;          /* -1: the library's default */
    int64_t lz4_level;
    int64_t zstd_level;
    int64_t committed_only; /* every consumer reads as with read_committed */
    int64_t decode;         /* readers decode values by their schema id */
    int64_t mirror;         /* enum mirror_state */
    int64_t takes_dead_letters; /* of share groups that name it */

    int64_t delete_retention_ms; /* these four: for compaction */
    int64_t compaction_lag_ms_min;
    int64_t compaction_lag_ms_max;
    int64_t cleanable_millionths; /* min.cleanable.dirty.ratio */

    int64_t is_tiered; /* remote.storage.enable */
    int64_t pauses_uploads;
    int64_t deletes_on_disable;
    int64_t local_retention_bytes; /* -2: as retention_bytes */
    int64_t local_retention_ms;    /* -2: as retention_ms */

    int64_t remote_copy_lag_bytes;
    int64_t remote_copy_lag_ms;
    int64_t segment_jitter_ms;
    int64_t preallocate;
    int64_t unclean_leader_election;
};

/* The numbers that DescribeConfigs uses for types. */
enum topic_config_type {
    TOPIC_CONFIG_BOOLEAN = 1,
    TOPIC_CONFIG_STRING = 2,
    TOPIC_CONFIG_INT = 3,
    TOPIC_CONFIG_LONG = 5,
    TOPIC_CONFIG_DOUBLE = 6,
    TOPIC_CONFIG_LIST = 7,
};

/* A word that a config of type string or list may have. */
struct topic_config_word {
    const char *text;
    int64_t value;
};

struct topic_config {
    const char *name;
    const char *broker_name; /* Kafka's broker config behind it; NULL: none */
    const char *about;       /* one sentence */
    enum topic_config_type type;
    bool fixed;             /* known, not in this version */
    const char *fixed_text; /* the only accepted value of a fixed one */
    const char *instead;    /* how else a fixed one is set; NULL: not at all */
    bool is_replica_list;   /* a fixed one that accepts any list of replicas */
    bool has_no_default;    /* only a topic can change it */
    int64_t initial;        /* the default of a broker that was told nothing */
    int64_t min;
    int64_t max;
    const struct topic_config_word *words; /* ends with a NULL text */
    size_t field; /* offset in struct topic_settings, unless fixed */
};

/* Of the table. */
size_t topic_config_count(void);
/* In the order of their names. index: below topic_config_count(). */
const struct topic_config *topic_config_at(size_t index);
/* NULL when there is none of this name. */
const struct topic_config *topic_config_find(struct str name);
/* Whether the config decides which stored records are deleted, or when. */
bool topic_config_deletes_records(struct str name);

/* Whether a topic could lose records that it keeps today: to retention, to
 * compaction, or in any way. */
bool topic_settings_retain_less(const struct topic_settings *before,
                                const struct topic_settings *after);
bool topic_settings_compact_more(const struct topic_settings *before,
                                 const struct topic_settings *after);
bool topic_settings_keep_less(const struct topic_settings *before,
                              const struct topic_settings *after);

/* All configs at their defaults. */
void topic_settings_init(struct topic_settings *settings);

/* Fills in what follows from the number of replicas, where nobody set it:
 * min.insync.replicas is a majority of them. */
void topic_settings_settle(struct topic_settings *settings,
                           int32_t replicas_count);

/* Whether the values go together.
 * Errors: ERR_INVALID_CONFIG. */
MUST_USE enum err topic_settings_check(const struct topic_settings *settings,
                                       struct why *why);

/* The circumstances in which a topic's configs change. */
struct topic_tiering {
    int32_t level;
    bool has_store; /* the broker's config has `tier` */
    bool was_tiered;
};

/* Whether a topic may begin or end tiering, as its new settings say.
 * Errors: ERR_INVALID_CONFIG. */
MUST_USE enum err
topic_settings_check_tiering(const struct topic_settings *settings,
                             struct topic_tiering tiering, struct why *why);

/* Parses a value of a config that is not fixed. Errors: ERR_INVALID_CONFIG. */
MUST_USE enum err topic_config_read(const struct topic_config *config,
                                    struct str value, int64_t *out,
                                    struct why *why);
/* Sets what `name=value` says. A fixed config with its one value sets nothing.
 *
 * settings: may be NULL: only checks.
 * Errors: ERR_INVALID_CONFIG, why says which name, what is wrong, and the
 *         nearest name when there is none like it. */
MUST_USE enum err topic_config_set(struct topic_settings *settings,
                                   struct str name, struct str value,
                                   struct why *why);

/* The circumstances in which a topic gets a new value. */
struct topic_config_change {
    bool is_by_client;      /* over Kafka's protocol */
    bool has_older_brokers; /* the feature level is below 8 */
    bool is_below_level_9;
    struct arena *arena;
};

/* Checks a value before it is stored. It is stricter than topic_config_set(),
 * which also reads stored values and config.lua: a client gets Kafka's
 * refusals, and older brokers must not get a value that they would ignore.
 *
 * value: may be replaced by a spelling that older brokers read, in the arena.
 * Errors: ERR_INVALID_CONFIG. */
MUST_USE enum err topic_config_admit(const struct topic_config_change *change,
                                     struct str name, struct str *value,
                                     struct why *why);

/* What it is about, as a sentence. In the arena. */
struct str topic_config_about(const struct topic_config *config,
                              struct arena *arena);
/* The value of a config as Kafka writes it. In the arena, or constant. */
struct str topic_config_text(const struct topic_config *config,
                             const struct topic_settings *settings,
                             struct arena *arena);

/* Whether a topic may have this name: 1 to 249 of [A-Za-z0-9._-], neither "."
 * nor "..".
 * Errors: ERR_INVALID_TOPIC_EXCEPTION. */
MUST_USE enum err topic_name_check(struct str name, struct why *why);

/* Names that are never a client's to create, produce to or delete: those of
 * Kafka's internal topics and its quorum, and "__lanes." of ours. */
bool topic_name_is_reserved(struct str name);

enum {
    TOPIC_NAME_BYTES_MAX = 249,
    TOPIC_LANES_PREFIX_BYTES = 8, /* "__lanes." */
    /* Of topics that have lanes. */
    TOPIC_LANES_OF_BYTES_MAX = TOPIC_NAME_BYTES_MAX - TOPIC_LANES_PREFIX_BYTES,
};

/* Two names with the same key collide: tools that make metrics of them read "."
 * as "_". In into; null: the name is too long for a topic. */
struct str topic_name_key(struct str name, char into[TOPIC_NAME_BYTES_MAX]);

/* The topic "__lanes.NAME" holds the journals of the lanes of topic NAME. */
bool topic_name_is_lanes(struct str name);
/* NAME for that topic; any other name gives itself. */
struct str topic_name_of_owner(struct str name);
/* The name of that topic, in into; null when NAME is too long to have one. */
struct str topic_name_of_lanes(struct str name,
                               char into[TOPIC_NAME_BYTES_MAX]);
/* "NAME.dlq", in into; null when NAME is too long to have one. */
struct str topic_name_of_dead_letters(struct str name,
                                      char into[TOPIC_NAME_BYTES_MAX]);
/* The reverse; null when the name does not end in ".dlq". */
struct str topic_name_without_dlq(struct str name);

#endif
