/* assigned.c - see assigned.h. */
#include "coord/assigned.h"

#include "base/jsonwrite.h"
#include "consumer/embedded_core.h"
#include <inttypes.h>

static void assigned_write_topic(
    FILE *out, const struct consumer_protocol_assignment_topic_partition *topic)
{
    jsonwrite_text(out, topic->topic);
    fputs(":[", out);
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        fprintf(out, "%s%" PRId32, i == 0 ? "" : ",", topic->partitions[i]);
    }
    fputc(']', out);
}

void assigned_write_json(FILE *out, struct str bytes)
{
    struct consumer_protocol_assignment assignment;
    struct arena arena = {0};

    if (embedded_read_assignment(bytes, &arena, &assignment)) {
        fputc('{', out);
        for (int32_t i = 0; i < assignment.assigned_partitions_count; i++) {
            fputs(i == 0 ? "" : ",", out);
            assigned_write_topic(out, &assignment.assigned_partitions[i]);
        }
        fputc('}', out);
    } else {
        fputs("null", out);
    }
    arena_reset(&arena);
}

void assigned_write_set(FILE *out, const struct consumer_partitions *set,
                        const struct topics *topics)
{
    const struct topic *last = NULL;

    fputc('{', out);
    for (int32_t i = 0; i < set->count; i++) {
        const struct topic *topic =
            topics_find_id(topics, set->items[i].topic_id);

        if (topic == NULL) {
            continue;
        }
        if (topic != last) {
            fputs(last == NULL ? "" : "],", out);
            jsonwrite_text(out, topic->name);
        }
        fprintf(out, "%s%" PRId32, topic == last ? "," : ":[",
                set->items[i].index);
        last = topic;
    }
    fputs(last == NULL ? "}" : "]}", out);
}
