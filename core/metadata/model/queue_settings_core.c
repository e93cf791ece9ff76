/* queue_settings_core.c - reads group configs and stored entries.
 * Source: KIP-932, KIP-1191. */
#include "metadata/model/queue_settings_core.h"

#include "base/jsonscan.h"
#include "base/units.h"

#define FIELD(member) offsetof(struct queue_settings, member)
#define BY_DURATION   "by_duration:"

const struct queue_config queue_configs[QUEUE_CONFIGS] = {
    {QUEUE_COPIES_RECORD, NULL, TOPIC_CONFIG_BOOLEAN, FIELD(copies_record), 0,
     0},
    {QUEUE_LETTER_TOPIC, NULL, TOPIC_CONFIG_STRING, FIELD(letter_topic), 0, 0},
    {"share.auto.offset.reset", "start", TOPIC_CONFIG_STRING, FIELD(start_ms),
     0, 0},
    {"share.delivery.count.limit", "deliveries", TOPIC_CONFIG_INT,
     FIELD(deliveries), 1, INT16_MAX},
    {"share.heartbeat.interval.ms", NULL, TOPIC_CONFIG_INT,
     FIELD(heartbeat_interval_ms), 100, 15000},
    {"share.isolation.level", "isolation", TOPIC_CONFIG_STRING,
     FIELD(reads_committed), 0, 0},
    {"share.partition.max.record.locks", "window", TOPIC_CONFIG_INT,
     FIELD(window), 1, QUEUE_WINDOW_MAX},
    {"share.record.lock.duration.ms", "lock", TOPIC_CONFIG_INT, FIELD(lock_ms),
     QUEUE_LOCK_MS_MIN, QUEUE_LOCK_MS_MAX},
    {"share.renew.acknowledge.enable", NULL, TOPIC_CONFIG_BOOLEAN,
     FIELD(may_renew), 0, 0},
    {"share.session.timeout.ms", NULL, TOPIC_CONFIG_INT,
     FIELD(session_timeout_ms), 1000, 1800000},
};

static const struct queue_config *queue_config_find(struct str name)
{
    for (size_t i = 0; i < QUEUE_CONFIGS; i++) {
        if (str_eq(name, str_of(queue_configs[i].name))) {
            return &queue_configs[i];
        }
    }
    return NULL;
}

/* Reads a duration of ISO 8601, such as P1DT2H3M4.5S, in either case. */
static bool queue_config_duration(const char *at, const char *end, int64_t *ms)
{
    static const int64_t units_ms[] = {0, 86400000, 0, 3600000, 60000, 1000};
    bool is_complete = false;

    *ms = 0;
    for (size_t i = 0; i < ARRAY_COUNT(units_ms) && at < end; i++) {
        const char *next = at;
        int64_t part = 0;

        while (units_ms[i] > 0 && next < end && next - at < 10 &&
               *next >= '0' && *next <= '9') {
            part = part * 10 + (*next++ - '0') * units_ms[i];
        }
        if (units_ms[i] == 1000 && next > at && next < end && *next == '.') {
            next++;
            for (int64_t worth = 100;
                 next < end && *next >= '0' && *next <= '9'; worth /= 10) {
                part += (*next++ - '0') * worth;
            }
        }
        if (next < end && (*next | ' ') == "pdthms"[i] &&
            (next > at || units_ms[i] == 0)) {
            is_complete = next > at;
            *ms += part;
            at = next + 1;
        } else if (units_ms[i] == 0) {
            return false;
        }
    }
    return is_complete && at == end;
}

static bool queue_config_start(struct str text, int64_t *ms)
{
    size_t prefix = strlen(BY_DURATION);

    if (text.len > prefix && memcmp(text.ptr, BY_DURATION, prefix) == 0) {
        return queue_config_duration(text.ptr + prefix, text.ptr + text.len,
                                     ms);
    }
    *ms = str_eq(text, STR_LIT("latest")) ? QUEUE_START_LATEST
                                          : QUEUE_START_EARLIEST;
    return *ms == QUEUE_START_LATEST || str_eq(text, STR_LIT("earliest"));
}

static const struct topic_config_word *
queue_config_words(const struct queue_config *config)
{
    static const struct topic_config_word words[][3] = {
        {{"read_uncommitted", false}, {"read_committed", true}},
        {{"false", false}, {"true", true}}};

    return words[config->type == TOPIC_CONFIG_BOOLEAN];
}

enum err queue_config_set(struct queue_settings *settings, struct str name,
                          struct str value, struct why *why)
{
    const struct queue_config *config = queue_config_find(name);
    bool is_number = config != NULL && config->type == TOPIC_CONFIG_INT;
    int64_t number = 0;
    enum err err;

    if (config == NULL) {
        return why_set(why, ERR_INVALID_CONFIG,
                       "\"%.*s\" is not a config of share groups: "
                       "`kafka-configs --describe --all` lists them; for "
                       "consumer groups, set coordinator.consumer_session or "
                       "coordinator.consumer_heartbeat in config.lua",
                       STR_ARG(name));
    }
    if (config->field == FIELD(start_ms)) {
        return queue_config_start(value, &settings->start_ms)
                   ? ERR_NONE
                   : why_set(why, ERR_INVALID_CONFIG,
                             "%s=%.*s: must be latest, earliest, or a duration "
                             "such as by_duration:PT1H",
                             config->name, STR_ARG(value));
    }
    if (config->field == FIELD(letter_topic)) {
        settings->letter_topic = value.len == 0 ? STR_NULL : value;
        settings->has_dead_letters |= value.len > 0;
        settings->asks_for_letters |= value.len > 0;
        return value.len == 0 || (!topic_name_check(value, NULL) &&
                                  !topic_name_is_reserved(value))
                   ? ERR_NONE
                   : why_set(why, ERR_INVALID_CONFIG,
                             "%s=%.*s: must be the name of a topic that is not "
                             "internal",
                             config->name, STR_ARG(value));
    }
    err = topic_config_read(
        &(struct topic_config){.name = config->name,
                               .type = config->type,
                               .min = config->min,
                               .max = config->max,
                               .words = is_number ? NULL
                                                  : queue_config_words(config)},
        value, &number, why);
    if (!err && is_number) {
        int32_t narrow = (int32_t)number;

        memcpy((char *)settings + config->field, &narrow, sizeof(narrow));
    } else if (!err) {
        *((bool *)settings + config->field) = number != 0;
    }
    return err;
}

struct str queue_config_text(const struct queue_config *config,
                             const struct queue_settings *settings,
                             struct arena *arena)
{
    const void *field = (const char *)settings + config->field;
    int64_t ms = settings->start_ms;

    if (config->field == FIELD(start_ms) && ms == QUEUE_START_DECLARED) {
        return STR_LIT("declaration");
    }
    if (config->field == FIELD(start_ms)) {
        return ms < 0 ? str_of(ms == QUEUE_START_LATEST ? "latest" : "earliest")
                      : arena_printf(arena, BY_DURATION "PT%.15gS",
                                     (double)ms / 1000);
    }
    if (config->field == FIELD(letter_topic)) {
        return str_is_null(settings->letter_topic)
                   ? STR_LIT("")
                   : arena_str(arena, settings->letter_topic);
    }
    return config->type == TOPIC_CONFIG_INT
               ? arena_printf(arena, "%d", *(const int32_t *)field)
               : str_of(queue_config_words(config)[*(const bool *)field].text);
}

/* config.lua was checked, but the steps of an apply may hold any value. */
static void queue_settings_take(struct queue_settings *out, struct str key,
                                struct str text)
{
    struct jsonscan list = {.at = text.ptr, .end = text.ptr + text.len};
    struct jsonscan_value item;
    int64_t n;

    if (str_eq(key, STR_LIT("backoff"))) {
        while (out->backoff_count < QUEUE_BACKOFFS_MAX &&
               jsonscan_next(&list, NULL, &item) &&
               units_duration(item.text, &n)) {
            out->backoff_ms[out->backoff_count++] = MIN(n, INT32_MAX);
        }
    } else if (str_eq(key, STR_LIT("dead_letter"))) {
        out->has_dead_letters = str_eq(text, STR_LIT("true"));
        out->asks_for_letters = out->has_dead_letters;
    } else if (str_eq(key, STR_LIT("per_member")) && str_to_i64(text, &n)) {
        out->per_member = (int32_t)MIN(MAX(n, 0), QUEUE_WINDOW_MAX);
    } else if (str_eq(key, STR_LIT("lock")) && units_duration(text, &n)) {
        out->lock_ms =
            (int32_t)MIN(MAX(n, QUEUE_LOCK_MS_MIN), QUEUE_LOCK_MS_MAX);
    } else if (str_eq(key, STR_LIT("start")) && units_duration(text, &n)) {
        out->start_ms = n;
    } else {
        for (size_t i = 0; i < QUEUE_CONFIGS; i++) {
            if (str_eq(key, str_of(queue_configs[i].key))) {
                (void)!queue_config_set(out, str_of(queue_configs[i].name),
                                        text, NULL);
            }
        }
    }
}

int64_t queue_entry_declared_ms(const struct attachment *entry)
{
    return entry->declared_at_ms != 0 ? entry->declared_at_ms
                                      : entry->attached_at_ms;
}

struct queue_settings queue_settings_declared(const struct lineup *lineup,
                                              int32_t level,
                                              struct str group_id)
{
    int32_t place = lineup_find_group(lineup, ATTACHMENT_ROUTER, group_id);
    bool keeps_work = level >= QUEUE_DEFAULTS_LEVEL;
    struct queue_settings out = {.start_ms = QUEUE_START_LATEST,
                                 .reads_committed = keeps_work,
                                 .has_dead_letters = keeps_work,
                                 .lock_ms = 30000,
                                 .deliveries = 5,
                                 .window = 100000,
                                 .may_renew = true};

    if (place >= 0) {
        const struct attachment *entry = &lineup->items[place];
        struct jsonscan scan = {.at = entry->queue.ptr,
                                .end = entry->queue.ptr + entry->queue.len};
        struct jsonscan_value key = {0};
        struct jsonscan_value value;

        if (keeps_work && !str_eq(entry->pattern, STR_LIT("*"))) {
            out.start_ms = QUEUE_START_DECLARED;
            out.declared_at_ms = MAX(queue_entry_declared_ms(entry), 1);
        }
        while (jsonscan_next(&scan, &key, &value)) {
            queue_settings_take(&out, key.text, value.text);
        }
        out.router = str_is_null(entry->plugin) ? NULL : entry;
    }
    return out;
}

struct queue_settings queue_settings_of(const struct lineup *lineup,
                                        const struct sorted_list *configs,
                                        int32_t level, struct str group_id)
{
    struct queue_settings out =
        queue_settings_declared(lineup, level, group_id);
    int32_t at = group_configs_seek(configs, group_id, STR_LIT(""));
    const struct group_config *config;

    while ((config = sorted_list_at(configs, at++)) != NULL &&
           str_eq(config->group_id, group_id)) {
        (void)!queue_config_set(&out, config->name, config->value, NULL);
    }
    return out;
}
