/* assigned.c - see assigned.h. */
#include "coordinator/group/assigned.h"

#include "coordinator/consumer/embedded_core.h"

void assigned_write_json(struct json *outer, const char *name, struct str bytes)
{
    struct consumer_protocol_assignment assignment;
    struct arena arena = {0};

    if (embedded_read_assignment(bytes, &arena, &assignment)) {
        struct json object = jsonwrite_object(outer, name);

        for (int32_t i = 0; i < assignment.assigned_partitions_count; i++) {
            const struct consumer_protocol_assignment_topic_partition *topic =
                &assignment.assigned_partitions[i];

            JSON_ADD(&object, JSON_INT32S(topic->topic, topic->partitions,
                                          topic->partitions_count));
        }
        jsonwrite_end(&object);
    } else {
        JSON_ADD(outer, JSON_NULL(name));
    }
    arena_reset(&arena);
}

void assigned_write_set(struct json *outer, const char *name,
                        const struct consumer_partitions *set,
                        const struct topics *topics)
{
    struct json object = jsonwrite_object(outer, name);
    const struct topic *last = NULL;
    struct json indexes = {0};

    for (int32_t i = 0; i < set->count; i++) {
        const struct topic *topic =
            topics_find_id(topics, set->items[i].topic_id);

        if (topic == NULL) {
            continue;
        }
        if (topic != last) {
            if (last != NULL) {
                jsonwrite_end(&indexes);
            }
            indexes = jsonwrite_open(&object, topic->name, false);
        }
        JSON_ADD(&indexes, JSON_NUMBER(NULL, set->items[i].index));
        last = topic;
    }
    if (last != NULL) {
        jsonwrite_end(&indexes);
    }
    jsonwrite_end(&object);
}
