/* topic_config_core.c - one table, and what reads it.
 *
 * A config is honoured (a field of struct topic_settings that something reads),
 * kept (a field that nothing reads yet, because it only matters together with a
 * feature that is not supported yet: Kafka accepts and stores it, too), or
 * KNOWN() with one value, where any other value would promise something that
 * does not happen. The table is sorted by name: topic_config_find() halves
 * it. */
#include "metadata/model/topic_config_core.h"

#include "base/mem.h"
#include "base/must.h"
#include "metadata/model/feature_core.h"
#include "metadata/model/label_core.h"
#include "metadata/model/mirror_core.h"
#include "metadata/model/placement_core.h"
#include "metadata/model/tier_core.h"
#include "wire/throttle_config_core.h"

static const struct topic_config_word flush_words[] = {
    {"commit", TOPIC_FLUSH_COMMIT}, {"async", TOPIC_FLUSH_ASYNC}, {NULL, 0}};

static const struct topic_config_word timestamp_words[] = {
    {"CreateTime", TOPIC_CREATE_TIME},
    {"LogAppendTime", TOPIC_LOG_APPEND_TIME},
    {NULL, 0}};

static const struct topic_config_word compression_words[] = {
    {"producer", TOPIC_COMPRESSION_PRODUCER},
    {"uncompressed", TOPIC_COMPRESSION_NONE},
    {"gzip", TOPIC_COMPRESSION_GZIP},
    {"snappy", TOPIC_COMPRESSION_SNAPPY},
    {"lz4", TOPIC_COMPRESSION_LZ4},
    {"zstd", TOPIC_COMPRESSION_ZSTD},
    {NULL, 0}};

static const struct topic_config_word boolean_words[] = {
    {"false", false}, {"true", true}, {NULL, 0}};

static const struct topic_config_word cleanup_words[] = {
    {"delete", TOPIC_CLEANUP_DELETE},
    {"compact", TOPIC_CLEANUP_COMPACT},
    {"compact,delete", TOPIC_CLEANUP_COMPACT | TOPIC_CLEANUP_DELETE},
    {NULL, 0}};

enum { MILLION = 1000000 };

#define FIELD(member) offsetof(struct topic_settings, member)
#define NUMBER(NAME, BROKER, TYPE, MEMBER, INITIAL, MIN, ABOUT)                \
    {                                                                          \
        .name = NAME, .broker_name = BROKER, .about = ABOUT,                   \
        .type = TOPIC_CONFIG_##TYPE, .initial = INITIAL, .min = MIN,           \
        .max =                                                                 \
            TOPIC_CONFIG_##TYPE == TOPIC_CONFIG_INT ? INT32_MAX : INT64_MAX,   \
        .field = FIELD(MEMBER)                                                 \
    }
#define RANGE(NAME, BROKER, MEMBER, INITIAL, MIN, MAX, ABOUT)                  \
    {                                                                          \
        .name = NAME, .broker_name = BROKER, .about = ABOUT,                   \
        .type = TOPIC_CONFIG_INT, .initial = INITIAL, .min = MIN, .max = MAX,  \
        .field = FIELD(MEMBER)                                                 \
    }
#define RATIO(NAME, BROKER, MEMBER, INITIAL, ABOUT)                            \
    {                                                                          \
        .name = NAME, .broker_name = BROKER, .about = ABOUT,                   \
        .type = TOPIC_CONFIG_DOUBLE, .initial = INITIAL, .min = 0,             \
        .max = MILLION, .field = FIELD(MEMBER)                                 \
    }
#define WORD(NAME, BROKER, TYPE, MEMBER, INITIAL, WORDS, ABOUT)                \
    {                                                                          \
        .name = NAME, .broker_name = BROKER, .about = ABOUT,                   \
        .type = TOPIC_CONFIG_##TYPE, .initial = INITIAL, .words = WORDS,       \
        .field = FIELD(MEMBER)                                                 \
    }
#define TIERING(NAME, MEMBER, ABOUT)                                           \
    {                                                                          \
        .name = NAME, .about = ABOUT, .type = TOPIC_CONFIG_BOOLEAN,            \
        .words = boolean_words, .has_no_default = true, .field = FIELD(MEMBER) \
    }
#define KNOWN(NAME, BROKER, TYPE, TEXT, ABOUT)                                 \
    {                                                                          \
        .name = NAME, .broker_name = BROKER, .about = ABOUT,                   \
        .type = TOPIC_CONFIG_##TYPE, .fixed = true, .fixed_text = TEXT         \
    }
/* Has no field: replica/throttle.c reads its text. */
#define REPLICAS(NAME, ABOUT)                                                  \
    {                                                                          \
        .name = NAME, .about = ABOUT, .type = TOPIC_CONFIG_LIST,               \
        .fixed = true, .fixed_text = "", .is_replica_list = true               \
    }

static const struct topic_config configs[] = {
    WORD("cleanup.policy", "log.cleanup.policy", LIST, cleanup_policy,
         TOPIC_CLEANUP_DELETE, cleanup_words,
         "what happens to old records: they are deleted, or the latest of each "
         "key is kept"),
    RANGE("compression.gzip.level", "compression.gzip.level", gzip_level, -1,
          -1, 9,
          "gzip level for batches that the broker compresses; -1: the default "
          "of gzip"),
    RANGE("compression.lz4.level", "compression.lz4.level", lz4_level, 9, 1, 17,
          "lz4 level for batches that the broker compresses"),
    WORD("compression.type", "compression.type", STRING, compression_type,
         TOPIC_COMPRESSION_PRODUCER, compression_words,
         "codec of the records on disk; producer: the one that the producer "
         "chose"),
    RANGE("compression.zstd.level", "compression.zstd.level", zstd_level, 3,
          -131072, 22, "zstd level for batches that the broker compresses"),
    NUMBER("delete.retention.ms", "log.cleaner.delete.retention.ms", LONG,
           delete_retention_ms, 86400000, 0,
           "how long compaction keeps tombstones"),
    WORD("errors.deadletterqueue.group.enable", NULL, BOOLEAN,
         takes_dead_letters, false, boolean_words,
         "whether share groups may write dead letters to this topic"),
    NUMBER("file.delete.delay.ms", "log.segment.delete.delay.ms", LONG,
           file_delete_delay_ms, 60000, 0,
           "how long the file of an expired segment stays on disk, at most"),
    NUMBER("flush.messages", "log.flush.interval.messages", LONG,
           flush_messages, INT64_MAX, 1,
           "with tidemark.flush=async: the broker syncs to disk after this "
           "number of records"),
    NUMBER(
        "flush.ms", "log.flush.interval.ms", LONG, flush_ms, INT64_MAX, 0,
        "with tidemark.flush=async: the broker syncs to disk after this time"),
    REPLICAS(THROTTLE_FOLLOWERS, "replicas that catch up at their broker's "
                                 "follower.replication.throttled.rate"),
    NUMBER("index.interval.bytes", "log.index.interval.bytes", INT,
           index_interval_bytes, 4096, 0,
           "bytes of records between two entries of an index"),
    REPLICAS(THROTTLE_LEADERS,
             "replicas that, as leaders, let followers catch up at their "
             "broker's leader.replication.throttled.rate"),
    NUMBER("local.retention.bytes", "log.local.retention.bytes", LONG,
           local_retention_bytes, -2, -2,
           "bytes of a tiered partition that stay on each disk; -2: as "
           "retention.bytes"),
    NUMBER("local.retention.ms", "log.local.retention.ms", LONG,
           local_retention_ms, -2, -2,
           "time that the records of a tiered topic stay on the disks; -2: as "
           "retention.ms"),
    NUMBER("max.compaction.lag.ms", "log.cleaner.max.compaction.lag.ms", LONG,
           compaction_lag_ms_max, INT64_MAX, 1,
           "longest time until a record can be compacted"),
    KNOWN("max.decompressed.message.bytes", NULL, INT, "2147483639",
          "largest single record after decompression"),
    NUMBER("max.message.bytes", "message.max.bytes", INT, max_message_bytes,
           1048588, 0, "largest record batch that the broker accepts"),
    NUMBER("message.timestamp.after.max.ms",
           "log.message.timestamp.after.max.ms", LONG, timestamp_after_ms_max,
           3600000, 0,
           "how far a record's timestamp may be ahead of the broker's clock"),
    NUMBER("message.timestamp.before.max.ms",
           "log.message.timestamp.before.max.ms", LONG, timestamp_before_ms_max,
           INT64_MAX, 0,
           "how far a record's timestamp may be behind the broker's clock"),
    WORD("message.timestamp.type", "log.message.timestamp.type", STRING,
         timestamp_type, TOPIC_CREATE_TIME, timestamp_words,
         "whether records keep the time of the producer (CreateTime) or get "
         "that of the broker (LogAppendTime)"),
    RATIO("min.cleanable.dirty.ratio", "log.cleaner.min.cleanable.ratio",
          cleanable_millionths, 500000,
          "part of a log that must be uncompacted before compaction starts"),
    NUMBER("min.compaction.lag.ms", "log.cleaner.min.compaction.lag.ms", LONG,
           compaction_lag_ms_min, 0, 0,
           "shortest time until a record can be compacted"),
    NUMBER("min.insync.replicas", "min.insync.replicas", INT,
           min_insync_replicas, TOPIC_MIN_INSYNC_UNSET, 1,
           "number of replicas that must have a record before acks=all is "
           "answered; by default half of the replicas, plus one"),
    WORD("preallocate", "log.preallocate", BOOLEAN, preallocate, false,
         boolean_words,
         "whether the broker creates log files at their full size"),
    NUMBER("remote.copy.lag.bytes", "log.remote.copy.lag.bytes", LONG,
           remote_copy_lag_bytes, -1, -1,
           "bytes that remote storage may be behind"),
    NUMBER("remote.copy.lag.ms", "log.remote.copy.lag.ms", LONG,
           remote_copy_lag_ms, 0, -1, "time that remote storage may be behind"),
    TIERING("remote.log.copy.disable", pauses_uploads,
            "whether uploads to the store of tiered storage are paused"),
    TIERING("remote.log.delete.on.disable", deletes_on_disable,
            "whether tiering may be switched off, which deletes the records "
            "that only the store has"),
    TIERING("remote.storage.enable", is_tiered,
            "whether old records move to the store of tiered storage"),
    NUMBER("retention.bytes", "log.retention.bytes", LONG, retention_bytes, -1,
           -1,
           "size of a partition from which on its oldest log files are "
           "deleted; -1: no limit"),
    NUMBER("retention.ms", "log.retention.ms", LONG, retention_ms, 604800000,
           -1, "age at which records are deleted; -1: never"),
    NUMBER("segment.bytes", "log.segment.bytes", INT, segment_bytes, 1073741824,
           1048576, "size at which a log file ends and the next one begins"),
    NUMBER("segment.index.bytes", "log.index.size.max.bytes", INT,
           segment_index_bytes, 10485760, 4, "size of a full index"),
    NUMBER("segment.jitter.ms", "log.roll.jitter.ms", LONG, segment_jitter_ms,
           0, 0, "random time by which a log file may end before segment.ms"),
    NUMBER("segment.ms", "log.roll.ms", LONG, segment_ms, 604800000, 1,
           "age at which a log file ends and the next one begins"),
    WORD(TOPIC_COMMITTED_ONLY, NULL, BOOLEAN, committed_only, false,
         boolean_words,
         "whether all consumers get only committed records, whatever their "
         "isolation.level"),
    WORD("tidemark.decode", NULL, BOOLEAN, decode, true, boolean_words,
         "whether plugins, views and tools read values as JSON by their schema "
         "id"),
    WORD("tidemark.flush", NULL, STRING, flush, TOPIC_FLUSH_COMMIT, flush_words,
         "when the broker acknowledges records: commit when they are on disk, "
         "async before that"),
    {.name = "tidemark.partitioner",
     .about = "plugin that decides which partition each record goes to",
     .type = TOPIC_CONFIG_STRING,
     .fixed = true,
     .fixed_text = "",
     .instead = "set partitioner for the topic in config.lua"},
    {.name = "tidemark.serializers",
     .about = "plugins that validate or change records, in their order",
     .type = TOPIC_CONFIG_STRING,
     .fixed = true,
     .fixed_text = "",
     .instead = "set serializers for the topic in config.lua"},
    WORD("unclean.leader.election.enable", "unclean.leader.election.enable",
         BOOLEAN, unclean_leader_election, false, boolean_words,
         "has no effect: a replica without all records leads only if an "
         "operator names it"),
};

size_t topic_config_count(void)
{
    return ARRAY_COUNT(configs);
}

const struct topic_config *topic_config_at(size_t index)
{
    must(index < ARRAY_COUNT(configs));
    return &configs[index];
}

const struct topic_config *topic_config_find(struct str name)
{
    size_t low = 0;
    size_t high = ARRAY_COUNT(configs);

    while (low < high) {
        size_t middle = low + (high - low) / 2;
        int order = str_cmp(str_of(configs[middle].name), name);

        if (order == 0) {
            return &configs[middle];
        }
        if (order < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return NULL;
}

static int64_t *topic_config_field(const struct topic_config *config,
                                   struct topic_settings *settings)
{
    return (int64_t *)(void *)((char *)settings + config->field);
}

bool topic_config_deletes_records(struct str name)
{
    static const size_t fields[] = {
        FIELD(retention_ms),          FIELD(retention_bytes),
        FIELD(cleanup_policy),        FIELD(delete_retention_ms),
        FIELD(compaction_lag_ms_min), FIELD(compaction_lag_ms_max)};
    const struct topic_config *config = topic_config_find(name);

    for (size_t i = 0; config != NULL && i < ARRAY_COUNT(fields); i++) {
        if (!config->fixed && config->field == fields[i]) {
            return true;
        }
    }
    return false;
}

/* -1 is no limit. */
static bool topic_limit_falls(int64_t before, int64_t after)
{
    return after >= 0 && (before < 0 || after < before);
}

bool topic_settings_retain_less(const struct topic_settings *before,
                                const struct topic_settings *after)
{
    bool deleted = (before->cleanup_policy & TOPIC_CLEANUP_DELETE) != 0;

    return (after->cleanup_policy & TOPIC_CLEANUP_DELETE) != 0 &&
           (topic_limit_falls(deleted ? before->retention_ms : -1,
                              after->retention_ms) ||
            topic_limit_falls(deleted ? before->retention_bytes : -1,
                              after->retention_bytes));
}

bool topic_settings_compact_more(const struct topic_settings *before,
                                 const struct topic_settings *after)
{
    return (after->cleanup_policy & TOPIC_CLEANUP_COMPACT) != 0 &&
           ((before->cleanup_policy & TOPIC_CLEANUP_COMPACT) == 0 ||
            after->compaction_lag_ms_min < before->compaction_lag_ms_min);
}

bool topic_settings_keep_less(const struct topic_settings *before,
                              const struct topic_settings *after)
{
    return topic_settings_retain_less(before, after) ||
           topic_settings_compact_more(before, after) ||
           (before->is_tiered && !after->is_tiered);
}

void topic_settings_init(struct topic_settings *settings)
{
    *settings = (struct topic_settings){0};
    for (size_t i = 0; i < ARRAY_COUNT(configs); i++) {
        if (!configs[i].fixed) {
            *topic_config_field(&configs[i], settings) = configs[i].initial;
        }
    }
}

static enum err topic_config_unknown(struct str name, struct why *why)
{
    const char *nearest = NULL;
    unsigned best = 4;

    if (str_eq(name, STR_LIT(TOPIC_MIRROR))) {
        return why_set(why, ERR_INVALID_CONFIG,
                       TOPIC_MIRROR
                       " cannot be changed: use `mirrors` in "
                       "config.lua, and `tidemark mirror promote`");
    }
    if (label_is(name)) {
        return why_set(why, ERR_INVALID_CONFIG,
                       "%.*s cannot be set by clients: set %.*s for the topic "
                       "in config.lua, then run `tidemark apply`",
                       STR_ARG(name), STR_ARG(label_key(name)));
    }
    for (size_t i = 0; i < ARRAY_COUNT(configs); i++) {
        unsigned distance = str_distance(name, str_of(configs[i].name), best);

        if (distance < best) {
            best = distance;
            nearest = configs[i].name;
        }
    }
    if (nearest != NULL) {
        return why_set(why, ERR_INVALID_CONFIG,
                       "unknown topic config \"%.*s\": did you mean \"%s\"?",
                       STR_ARG(name), nearest);
    }
    return why_set(why, ERR_INVALID_CONFIG, "unknown topic config \"%.*s\"",
                   STR_ARG(name));
}

/* Java's parsers take blanks around a value: so do we. */
static struct str topic_config_trim(struct str s)
{
    while (s.len > 0 && (s.ptr[0] == ' ' || s.ptr[0] == '\t')) {
        s.ptr++;
        s.len--;
    }
    while (s.len > 0 && (s.ptr[s.len - 1] == ' ' || s.ptr[s.len - 1] == '\t')) {
        s.len--;
    }
    return s;
}

static bool topic_config_same(struct str a, struct str b, bool fold)
{
    if (a.len != b.len) {
        return false;
    }
    for (size_t i = 0; i < a.len; i++) {
        char c = a.ptr[i];

        if (fold && c >= 'A' && c <= 'Z') {
            c = (char)(c - 'A' + 'a');
        }
        if (c != b.ptr[i]) {
            return false;
        }
    }
    return true;
}

static enum err topic_config_later(const struct topic_config *config,
                                   struct str value, const char *supported,
                                   struct why *why)
{
    return why_set(why, ERR_INVALID_CONFIG,
                   "%s=%.*s is not supported yet: use \"%s\"", config->name,
                   STR_ARG(value), supported);
}

static enum err topic_config_fixed(const struct topic_config *config,
                                   struct str value, struct why *why)
{
    if (config->is_replica_list) {
        return throttle_config_list_is_valid(value)
                   ? ERR_NONE
                   : why_set(why, ERR_INVALID_CONFIG,
                             "%s must be *, or pairs of partition and broker "
                             "such as 0:1,0:2, not \"%.*s\"",
                             config->name, STR_ARG(value));
    }
    if (topic_config_same(value, str_of(config->fixed_text),
                          config->type == TOPIC_CONFIG_BOOLEAN)) {
        return ERR_NONE;
    }
    if (config->instead != NULL) {
        return why_set(why, ERR_INVALID_CONFIG,
                       "%s cannot be set as a config: %s", config->name,
                       config->instead);
    }
    return topic_config_later(config, value, config->fixed_text, why);
}

/* The policies of a list, in any order. Without any, all records stay. */
static enum err topic_config_cleanup(const struct topic_config *config,
                                     struct str value, int64_t *out,
                                     struct why *why)
{
    size_t at = 0;

    *out = 0;
    while (value.len > 0 && at <= value.len) {
        const char *comma = memchr(value.ptr + at, ',', value.len - at);
        size_t end = comma == NULL ? value.len : (size_t)(comma - value.ptr);
        struct str name = topic_config_trim(str_sub(value.ptr + at, end - at));

        if (topic_config_same(name, STR_LIT("delete"), false)) {
            *out |= TOPIC_CLEANUP_DELETE;
        } else if (topic_config_same(name, STR_LIT("compact"), false)) {
            *out |= TOPIC_CLEANUP_COMPACT;
        } else {
            return why_set(why, ERR_INVALID_CONFIG,
                           "%s=%.*s: must be delete, compact, or both with a "
                           "comma between them",
                           config->name, STR_ARG(value));
        }
        at = end + 1;
    }
    return ERR_NONE;
}

static enum err topic_config_word(const struct topic_config *config,
                                  struct str value, int64_t *out,
                                  struct why *why)
{
    char *names;
    enum err err;

    if (config->words == cleanup_words) {
        return topic_config_cleanup(config, value, out, why);
    }
    for (const struct topic_config_word *w = config->words; w->text; w++) {
        if (topic_config_same(value, str_of(w->text),
                              config->type == TOPIC_CONFIG_BOOLEAN)) {
            *out = w->value;
            return ERR_NONE;
        }
    }
    names = mem_dupz(config->words[0].text);
    for (const struct topic_config_word *w = config->words + 1; w->text; w++) {
        char *longer = mem_printf("%s, %s", names, w->text);

        mem_free(names);
        names = longer;
    }
    err = why_set(why, ERR_INVALID_CONFIG, "%s=%.*s: must be one of %s",
                  config->name, STR_ARG(value), names);
    mem_free(names);
    return err;
}

/* The number without a "+" in front. */
static struct str topic_config_unsigned(struct str number)
{
    return number.len > 1 && number.ptr[0] == '+' && number.ptr[1] != '-'
               ? str_sub(number.ptr + 1, number.len - 1)
               : number;
}

static enum err topic_config_number(const struct topic_config *config,
                                    struct str value, int64_t *out,
                                    struct why *why)
{
    if (!str_to_i64(topic_config_unsigned(value), out)) {
        return why_set(why, ERR_INVALID_CONFIG,
                       "%s=%.*s: must be a whole number", config->name,
                       STR_ARG(value));
    }
    if (config->field == FIELD(retention_bytes)) {
        *out = MAX(*out, -1); /* in Kafka, each negative size means no limit */
    }
    if (*out < config->min) {
        return why_set(why, ERR_INVALID_CONFIG,
                       "%s=%.*s: must be at least %lld", config->name,
                       STR_ARG(value), (long long)config->min);
    }
    if (*out > config->max) {
        return why_set(why, ERR_INVALID_CONFIG, "%s=%.*s: must be at most %lld",
                       config->name, STR_ARG(value), (long long)config->max);
    }
    return ERR_NONE;
}

/* Cuts Java's "E-4", and its suffix "d" or "f", off a number. False: the
 * exponent is not a small whole number. */
static bool topic_config_exponent(struct str *value, int64_t *exponent)
{
    size_t at = 0;
    struct str digits;

    if (value->len > 0 && value->ptr[value->len - 1] != '\0' &&
        strchr("dDfF", value->ptr[value->len - 1]) != NULL) {
        value->len--;
    }
    while (at < value->len && value->ptr[at] != 'e' && value->ptr[at] != 'E') {
        at++;
    }
    *exponent = 0;
    if (at == value->len) {
        return true;
    }
    digits = str_sub(value->ptr + at + 1, value->len - at - 1);
    value->len = at;
    return str_to_i64(topic_config_unsigned(digits), exponent) &&
           *exponent > -1000 && *exponent < 1000;
}

/* A decimal number from 0 to 1, rounded to millionths. */
static enum err topic_config_ratio(const struct topic_config *config,
                                   struct str value, int64_t *out,
                                   struct why *why)
{
    struct str text = topic_config_unsigned(value);
    int64_t place = 0; /* of the next digit; 0 counts ten-millionths */
    bool is_good = topic_config_exponent(&text, &place);
    const char *dot = memchr(text.ptr, '.', text.len);
    int64_t sum = 0;

    place += (dot == NULL ? (int64_t)text.len : dot - text.ptr) + 6;
    is_good = is_good && text.len > (dot == NULL ? 0 : 1);
    for (const char *at = text.ptr; is_good && at < text.ptr + text.len; at++) {
        int64_t worth = *at - '0';

        if (at == dot) {
            continue;
        }
        is_good = worth >= 0 && worth <= 9 && (worth == 0 || place <= 7);
        for (int64_t i = 0; i < MIN(place, 7); i++) {
            worth *= 10;
        }
        sum += place-- < 0 ? 0 : worth;
    }
    *out = (sum + 5) / 10;
    if (!is_good || *out > config->max) {
        return why_set(why, ERR_INVALID_CONFIG,
                       "%s=%.*s: must be a number from 0 to 1, such as 0.5",
                       config->name, STR_ARG(value));
    }
    return ERR_NONE;
}

enum err topic_config_read(const struct topic_config *config, struct str value,
                           int64_t *out, struct why *why)
{
    value = topic_config_trim(value);
    if (config->words != NULL) {
        return topic_config_word(config, value, out, why);
    }
    return config->type == TOPIC_CONFIG_DOUBLE
               ? topic_config_ratio(config, value, out, why)
               : topic_config_number(config, value, out, why);
}

enum err topic_config_set(struct topic_settings *settings, struct str name,
                          struct str value, struct why *why)
{
    const struct topic_config *config = topic_config_find(name);
    int64_t number = 0;
    enum err err;

    if (config == NULL) {
        return topic_config_unknown(name, why);
    }
    if (str_is_null(value)) {
        return why_set(why, ERR_INVALID_CONFIG, "%s has no value",
                       config->name);
    }
    if (config->fixed) {
        return topic_config_fixed(config, topic_config_trim(value), why);
    }
    err = topic_config_read(config, value, &number, why);
    if (err == ERR_NONE && settings != NULL) {
        *topic_config_field(config, settings) = number;
    }
    return err;
}

/* Whether the number has only digits and a dot, as every version reads it. */
static bool topic_config_is_decimal(struct str value)
{
    for (size_t i = 0; i < value.len; i++) {
        if (value.ptr[i] != '.' && (value.ptr[i] < '0' || value.ptr[i] > '9')) {
            return false;
        }
    }
    return true;
}

/* Java ignores line ends after a value, as a script leaves them. */
static struct str topic_config_chomp(struct str value)
{
    while (value.len > 0 && (value.ptr[value.len - 1] == '\r' ||
                             value.ptr[value.len - 1] == '\n')) {
        value.len--;
    }
    return value;
}

/* The feature level, as far as topic configs depend on it. */
static int32_t topic_config_level(const struct topic_config_change *change)
{
    return change->has_older_brokers ? 7 : change->is_below_level_9 ? 8 : 9;
}

enum err topic_config_admit(const struct topic_config_change *change,
                            struct str name, struct str *value, struct why *why)
{
    const struct topic_config *config = topic_config_find(name);
    struct topic_settings settings = {0};
    enum err err;

    *value = topic_config_chomp(*value);
    err = topic_config_set(&settings, name, *value, why);
    if (err != ERR_NONE || config->fixed) {
        return err;
    }
    if (config->field == FIELD(gzip_level) && settings.gzip_level == 0 &&
        change->is_by_client) {
        return why_set(why, ERR_INVALID_CONFIG,
                       "%s=0: must be from 1 to 9, or -1 for the default",
                       config->name);
    }
    if (config->words == cleanup_words && settings.cleanup_policy == 0 &&
        feature_require(topic_config_level(change), 8, why, "an empty %s needs",
                        config->name)) {
        return feature_suggest(why, ERR_INVALID_CONFIG, "set retention.ms=-1");
    }
    if ((config->field == FIELD(decode) || settings.takes_dead_letters) &&
        feature_require(topic_config_level(change), 9, why, "%s needs",
                        config->name)) {
        return ERR_INVALID_CONFIG;
    }
    if (config->field == FIELD(committed_only) &&
        feature_require(topic_config_level(change), 9, why, "%s needs",
                        config->name)) {
        return feature_suggest(
            why, ERR_INVALID_CONFIG,
            "set isolation.level=read_committed in the consumers");
    }
    if (config->type == TOPIC_CONFIG_DOUBLE && change->has_older_brokers &&
        !topic_config_is_decimal(*value)) {
        *value = topic_config_text(config, &settings, change->arena);
    }
    if (settings.retention_bytes == -1 && change->has_older_brokers) {
        *value = STR_LIT("-1");
    }
    return ERR_NONE;
}

void topic_settings_settle(struct topic_settings *settings,
                           int32_t replicas_count)
{
    if (settings->min_insync_replicas == TOPIC_MIN_INSYNC_UNSET) {
        settings->min_insync_replicas =
            placement_default_min_insync((int16_t)replicas_count);
    }
}

static enum err topic_settings_check_local(const char *unit, int64_t local,
                                           int64_t whole, struct why *why)
{
    if (whole >= 0 && (local == -1 || local > whole)) {
        return why_set(why, ERR_INVALID_CONFIG,
                       "local.retention.%s (%lld) keeps more than retention.%s "
                       "(%lld), which covers the disks and the store: lower "
                       "the first, or raise the second",
                       unit, (long long)local, unit, (long long)whole);
    }
    return ERR_NONE;
}

static enum err topic_settings_check_tiered(const struct topic_settings *s,
                                            struct why *why)
{
    enum err err;

    if ((s->cleanup_policy & TOPIC_CLEANUP_COMPACT) != 0) {
        return why_set(why, ERR_INVALID_CONFIG,
                       "a compacted topic cannot be tiered: set "
                       "cleanup.policy=delete, or remote.storage.enable=false");
    }
    err = topic_settings_check_local("ms", s->local_retention_ms,
                                     s->retention_ms, why);
    return err ? err
               : topic_settings_check_local("bytes", s->local_retention_bytes,
                                            s->retention_bytes, why);
}

enum err topic_settings_check_tiering(const struct topic_settings *settings,
                                      struct topic_tiering tiering,
                                      struct why *why)
{
    if (tiering.was_tiered && !settings->is_tiered &&
        !settings->deletes_on_disable) {
        return why_set(why, ERR_INVALID_CONFIG,
                       "switching remote.storage.enable off deletes the "
                       "records that only the store has: confirm that with "
                       "remote.log.delete.on.disable=true, or only pause the "
                       "uploads with remote.log.copy.disable=true");
    }
    if ((settings->is_tiered || settings->pauses_uploads ||
         settings->deletes_on_disable) &&
        feature_require(tiering.level, TIER_LEVEL, why,
                        "tiered storage needs")) {
        return ERR_INVALID_CONFIG;
    }
    if (settings->is_tiered && !tiering.was_tiered && !tiering.has_store) {
        return why_set(why, ERR_INVALID_CONFIG,
                       "remote.storage.enable=true needs a store: add tier = { "
                       "folder = ... } or tier = { url = ... } to each "
                       "broker's config.lua, and restart the brokers");
    }
    return ERR_NONE;
}

enum err topic_settings_check(const struct topic_settings *settings,
                              struct why *why)
{
    if (settings->compaction_lag_ms_min > settings->compaction_lag_ms_max) {
        return why_set(why, ERR_INVALID_CONFIG,
                       "min.compaction.lag.ms (%lld) is above "
                       "max.compaction.lag.ms (%lld)",
                       (long long)settings->compaction_lag_ms_min,
                       (long long)settings->compaction_lag_ms_max);
    }
    return settings->is_tiered ? topic_settings_check_tiered(settings, why)
                               : ERR_NONE;
}

struct str topic_config_about(const struct topic_config *config,
                              struct arena *arena)
{
    char first = config->about[0];

    return arena_printf(arena, "%c%s.",
                        first >= 'a' && first <= 'z' ? first - 'a' + 'A'
                                                     : first,
                        config->about + 1);
}

/* As Java writes it: 0.5, 1.0. */
static struct str topic_config_ratio_text(int64_t millionths,
                                          struct arena *arena)
{
    struct str text =
        arena_printf(arena, "%d.%06d", (int)(millionths / MILLION),
                     (int)(millionths % MILLION));

    while (text.ptr[text.len - 1] == '0' && text.ptr[text.len - 2] != '.') {
        text.len--;
    }
    return text;
}

struct str topic_config_text(const struct topic_config *config,
                             const struct topic_settings *settings,
                             struct arena *arena)
{
    int64_t value;

    if (config->fixed) {
        return str_of(config->fixed_text);
    }
    memcpy(&value, (const char *)settings + config->field, sizeof(value));
    if (config->type == TOPIC_CONFIG_DOUBLE) {
        return topic_config_ratio_text(value, arena);
    }
    if (config->words == cleanup_words && value == 0) {
        return STR_LIT("");
    }
    if (config->words == NULL) {
        /* TOPIC_MIN_INSYNC_UNSET of a broker's defaults reads as the least. */
        return arena_printf(arena, "%lld", (long long)MAX(value, config->min));
    }
    for (const struct topic_config_word *w = config->words; w->text; w++) {
        if (w->value == value) {
            return str_of(w->text);
        }
    }
    must_not_reach();
}

enum err topic_name_check(struct str name, struct why *why)
{
    if (name.len == 0) {
        return why_set(why, ERR_INVALID_TOPIC_EXCEPTION,
                       "a topic's name cannot be empty");
    }
    if (str_eq(name, STR_LIT(".")) || str_eq(name, STR_LIT(".."))) {
        return why_set(why, ERR_INVALID_TOPIC_EXCEPTION,
                       "a topic's name cannot be \".\" or \"..\"");
    }
    if (name.len > TOPIC_NAME_BYTES_MAX) {
        return why_set(why, ERR_INVALID_TOPIC_EXCEPTION,
                       "a topic's name cannot be longer than %d characters: "
                       "this one has %zu",
                       TOPIC_NAME_BYTES_MAX, name.len);
    }
    for (size_t i = 0; i < name.len; i++) {
        char c = name.ptr[i];

        if (!((c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
              (c >= '0' && c <= '9') || c == '.' || c == '_' || c == '-')) {
            return why_set(why, ERR_INVALID_TOPIC_EXCEPTION,
                           "a topic's name can have letters, digits, \".\", "
                           "\"_\" and \"-\" only: \"%.*s\" has something "
                           "else at position %zu",
                           STR_ARG(name), i);
        }
    }
    return ERR_NONE;
}

#define LANES_PREFIX "__lanes."

struct str topic_name_key(struct str name, char into[TOPIC_NAME_BYTES_MAX])
{
    if (name.len > TOPIC_NAME_BYTES_MAX) {
        return STR_NULL;
    }
    for (size_t i = 0; i < name.len; i++) {
        into[i] = name.ptr[i] == '.' ? '_' : name.ptr[i];
    }
    return str_sub(into, name.len);
}

bool topic_name_is_lanes(struct str name)
{
    return name.len >= TOPIC_LANES_PREFIX_BYTES &&
           memcmp(name.ptr, LANES_PREFIX, TOPIC_LANES_PREFIX_BYTES) == 0;
}

struct str topic_name_of_owner(struct str name)
{
    return topic_name_is_lanes(name)
               ? str_sub(name.ptr + TOPIC_LANES_PREFIX_BYTES,
                         name.len - TOPIC_LANES_PREFIX_BYTES)
               : name;
}

struct str topic_name_of_lanes(struct str name, char into[TOPIC_NAME_BYTES_MAX])
{
    if (name.len > TOPIC_LANES_OF_BYTES_MAX) {
        return STR_NULL;
    }
    memcpy(into, LANES_PREFIX, TOPIC_LANES_PREFIX_BYTES);
    memcpy(into + TOPIC_LANES_PREFIX_BYTES, name.ptr, name.len);
    return str_sub(into, TOPIC_LANES_PREFIX_BYTES + name.len);
}

static const struct str dlq_suffix = {".dlq", 4};

struct str topic_name_of_dead_letters(struct str name,
                                      char into[TOPIC_NAME_BYTES_MAX])
{
    if (name.len + dlq_suffix.len > TOPIC_NAME_BYTES_MAX) {
        return STR_NULL;
    }
    memcpy(into, name.ptr, name.len);
    memcpy(into + name.len, dlq_suffix.ptr, dlq_suffix.len);
    return str_sub(into, name.len + dlq_suffix.len);
}

struct str topic_name_without_dlq(struct str name)
{
    size_t bytes = name.len - MIN(name.len, dlq_suffix.len);

    return bytes > 0 &&
                   memcmp(name.ptr + bytes, dlq_suffix.ptr, dlq_suffix.len) == 0
               ? str_sub(name.ptr, bytes)
               : STR_NULL;
}

bool topic_name_is_reserved(struct str name)
{
    static const struct str whole[] = {
        {"__consumer_offsets", 18},
        {"__transaction_state", 19},
        {"__share_group_state", 19},
        {"__cluster_metadata", 18},
    };

    for (size_t i = 0; i < ARRAY_COUNT(whole); i++) {
        if (str_eq(name, whole[i])) {
            return true;
        }
    }
    return topic_name_is_lanes(name);
}
