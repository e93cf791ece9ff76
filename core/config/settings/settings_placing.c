/* settings_placing.c - `keep_order` and `active_partitions`. They are keys of a
 * topic, and are stored with its live partitioner. */
#include "config/settings/settings_fields.h"

int32_t settings_take_active(struct settings_work *work,
                             const struct topic_given *topic,
                             const struct settings_topic *out)
{
    const struct setting_given *given = &topic->fields[TOPIC_ACTIVE_PARTITIONS];
    struct topic_given parsed = {0};

    if (!settings_store(work, &settings_of_topic[TOPIC_ACTIVE_PARTITIONS],
                        given, &parsed)) {
        return 0;
    }
    if (out->partitions > 0 && parsed.active_partitions > out->partitions) {
        settings_fields_refuse(
            work, given,
            "%d is more than the topic's %d partitions: lower it, or raise "
            "partitions",
            parsed.active_partitions, out->partitions);
        return 0;
    }
    return parsed.active_partitions;
}

/* False after a complaint. spec: NULL if no partitioner is declared. */
static bool placing_check_live(struct settings_work *work,
                               const struct setting_given *given,
                               const struct attachment_spec *spec)
{
    if (spec == NULL || str_is_null(spec->plugin)) {
        settings_fields_refuse(
            work, given,
            "needs a partitioner in this file: remove this key, or give the "
            "topic one, such as partitioner = \"murmur2\"");
        return false;
    }
    if (!str_eq(spec->words.mode, STR_LIT("live"))) {
        settings_fields_refuse(
            work, given,
            "needs a live partitioner, and mode = \"%s\" moves no records: "
            "remove this key, or the mode",
            spec->words.mode.ptr);
        return false;
    }
    return true;
}

void settings_check_placing(struct settings_work *work,
                            const struct topic_given *topic, int32_t active,
                            struct attachment_spec *spec)
{
    const struct setting_given *order = &topic->fields[TOPIC_KEEP_ORDER];
    struct topic_given parsed = {0};

    if (settings_store(work, &settings_of_topic[TOPIC_KEEP_ORDER], order,
                       &parsed) &&
        placing_check_live(work, order, spec) && parsed.keep_order) {
        spec->keep_order = STR_LIT("true");
    }
    if (active > 0 &&
        placing_check_live(work, &topic->fields[TOPIC_ACTIVE_PARTITIONS],
                           spec)) {
        spec->active_partitions = arena_printf(&work->out->arena, "%d", active);
    }
}
