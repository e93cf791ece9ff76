/* topic_checks.c - the checks that a topic makes beside its plugins. */
#include "tools/plugin/topic_checks.h"

#include "tools/cli/input.h"
#include "wire/validate.h"
#include <inttypes.h>

void topic_checks_init(struct topic_checks *checks,
                       const struct settings *settings,
                       const struct settings_topic *topic)
{
    char room[TOPIC_NAME_BYTES_MAX];
    struct str name = topic_name_of_dead_letters(str_of(topic->name), room);
    const struct settings_topic *letters =
        str_is_null(name) ? NULL : settings_find_topic(settings, name);

    checks->settings = settings_topic_values(settings, topic);
    checks->has_dead_letters = settings_has_dead_letters(topic) ||
                               (letters != NULL && !letters->absent);
}

const char *topic_checks_size(const struct topic_checks *checks,
                              const struct plugin_batch *batch,
                              struct arena *arena)
{
    int64_t bytes = BATCH_HEADER_BYTES + (int64_t)batch->payload.len;

    if (bytes <= checks->settings.max_message_bytes) {
        return NULL;
    }
    return arena_printf(arena,
                        "a batch with this record has %" PRId64
                        " bytes unless the producer compresses it, and "
                        "max.message.bytes is %" PRId64,
                        bytes, checks->settings.max_message_bytes)
        .ptr;
}

const char *topic_checks_record(const struct topic_checks *checks,
                                const struct plugin_batch *batch,
                                struct arena *arena)
{
    const struct topic_settings *topic = &checks->settings;
    const struct validate_rules rules = {
        .log_append_time = topic->timestamp_type == TOPIC_LOG_APPEND_TIME,
        .now_ms = input_now_ms(),
        .before_ms_max = topic->timestamp_before_ms_max,
        .after_ms_max = topic->timestamp_after_ms_max};
    struct record_iter iter;
    struct record record;
    int64_t timestamp;

    record_iter_init(&iter, batch->header, batch->payload);
    if (!record_iter_next(&iter, &record)) {
        return NULL;
    }
    if ((topic->cleanup_policy & TOPIC_CLEANUP_COMPACT) != 0 &&
        str_is_null(record.key)) {
        return "the topic is compacted, but the record has no key";
    }
    timestamp = record_timestamp(batch->header, &record);
    if (validate_takes_timestamp(&rules, timestamp)) {
        return NULL;
    }
    return arena_printf(arena,
                        "the timestamp %" PRId64 " is out of range "
                        "(message.timestamp.*.max.ms)",
                        timestamp)
        .ptr;
}
