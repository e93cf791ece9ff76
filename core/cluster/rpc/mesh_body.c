/* mesh_body.c - from a writer to the parts of a frame.
 *
 * Each splice of such a writer points to a struct part. */
#include "cluster/rpc/mesh_private.h"

#include "storage/log/log.h"

enum { BODY_FIRST_BYTES = 512 };

struct body_range {
    struct part part;
    struct log_range range;
    struct arena_cleanup cleanup;
};

static void body_unpin(struct arena_cleanup *cleanup)
{
    log_range_unpin(&container_of(cleanup, struct body_range, cleanup)->range);
}

struct wire_records mesh_splice_range(struct arena *arena,
                                      const struct log_range *range)
{
    struct body_range *held = ARENA_NEW(arena, struct body_range);

    held->part = (struct part){
        .bytes = range->bytes, .fd = range->fd, .position = range->position};
    held->range = *range;
    held->cleanup.run = body_unpin;
    arena_on_reset(arena, &held->cleanup);
    return (struct wire_records){.bytes = (int32_t)range->bytes,
                                 .splice = &held->part};
}

struct writer *mesh_body_begin(struct writer *writer, struct arena *arena)
{
    writer_init(writer, arena, BODY_FIRST_BYTES);
    return writer;
}

size_t mesh_body_bytes(const struct writer *writer)
{
    if (writer->start == NULL) {
        return 0;
    }
    return writer->failed ? SIZE_MAX : writer_total(writer);
}

static struct part body_slice(const struct writer *writer, size_t from,
                              size_t to)
{
    return (struct part){.ptr = writer->start + from,
                         .bytes = (uint32_t)(to - from)};
}

void mesh_body_attach(const struct writer *writer, struct link_send *send)
{
    const struct writer_splice *splice;
    struct part *part;
    size_t position = 0;

    if (writer->start == NULL) {
        return;
    }
    send->part_count = 1;
    for (splice = writer->splices; splice != NULL; splice = splice->next) {
        send->part_count += 2;
    }
    part = arena_array(writer->arena, send->part_count, sizeof(*part));
    send->parts = part;
    for (splice = writer->splices; splice != NULL; splice = splice->next) {
        *part++ = body_slice(writer, position, splice->position);
        *part++ = *(const struct part *)splice->what;
        position = splice->position;
    }
    *part = body_slice(writer, position, writer_output(writer).len);
}
