/* produce_limit.c - see produce_limit.h. */
#include "server/api/produce_limit.h"

#include "metadata/model/pipeline_core.h"
#include "server/api/session.h"

/* For the notes of a dead letter that a replay writes back. */
enum { PRODUCE_NOTES_BYTES = 64 << 10 };

static bool produce_limit_is_owner(const struct api_request *r,
                                   const struct image *image, struct str topic)
{
    const struct principal *caller = api_principal(r);
    const struct pipeline *owner =
        pipelines_find_owner(image->pipelines, topic);

    return owner != NULL && caller->is_admin_socket &&
           str_eq(caller->name,
                  arena_printf(r->arena, "User:" PIPELINE_ID_PREFIX "%.*s",
                               STR_ARG(owner->name)));
}

int64_t produce_limit_bytes(const struct api_request *r,
                            const struct topic *topic,
                            const struct wire_records *batch)
{
    const struct image *image = controller_image(r->api->options.controller);
    int64_t bytes = topic->settings.max_message_bytes;
    const struct topic *origin;
    struct batch_header header;

    if (batch_header_parse(batch->ptr, (size_t)MAX(batch->bytes, 0), &header) ||
        header.record_count != 1 ||
        (header.attributes & BATCH_CODEC_MASK) == CODEC_NONE) {
        return bytes;
    }
    if (produce_limit_is_owner(r, image, topic->name)) {
        return INT32_MAX; /* the log still refuses more than a segment */
    }
    origin = image_find_topic(image, topic_name_without_dlq(topic->name));
    if (origin == NULL || origin == topic) {
        return bytes;
    }
    bytes = MAX(bytes, origin->settings.max_message_bytes);
    return MIN(bytes + PRODUCE_NOTES_BYTES, INT32_MAX);
}
