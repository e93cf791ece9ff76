/* assigned.c - see assigned.h. */
#include "coord/assigned.h"

#include "base/jsonwrite.h"
#include <inttypes.h>

/* A client may send any bytes, and the result must fit into memory. This has
 * room for some two hundred thousand partitions. */
enum { ASSIGNED_BYTES_MAX = 1 << 20 };

bool assigned_read(struct str bytes, struct arena *arena,
                   struct consumer_protocol_assignment *out)
{
    struct reader r;
    int16_t version;

    consumer_protocol_assignment_init(out);
    if (bytes.len == 0 || bytes.len > ASSIGNED_BYTES_MAX) {
        return bytes.len == 0;
    }
    reader_init(&r, bytes.ptr, bytes.len);
    version = reader_i16(&r);
    consumer_protocol_assignment_decode(
        &r, arena, MIN(MAX(version, (int16_t)0), (int16_t)3), out);
    return !r.failed && version >= 0;
}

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

    if (assigned_read(bytes, &arena, &assignment)) {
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
