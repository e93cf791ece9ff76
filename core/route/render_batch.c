/* render_batch.c - one stored batch as a consumer gets it. */
#include "route/render_batch.h"

enum {
    RENDER_UNPACKED_BYTES_MAX = 256 << 20, /* Produce accepts no more */
    RENDER_GROWN_BYTES_MAX = 64 << 20,
    RENDER_FASTEST_LEVEL = 1, /* of gzip and zstd: every fetch pays for it */
};

static enum err render_batch_pack(const struct chain_result *result, int codec,
                                  struct arena *arena, struct str *out)
{
    int level = codec == CODEC_GZIP || codec == CODEC_ZSTD
                    ? RENDER_FASTEST_LEVEL
                    : COMPRESS_LEVEL_DEFAULT;
    struct str packed;
    uint8_t *batch;
    enum err err =
        compress_encode(codec, level, result->payload, arena, &packed);

    if (err) {
        return err;
    }
    batch = arena_raw(arena, BATCH_HEADER_BYTES + packed.len);
    memcpy(batch, result->batch.ptr, BATCH_HEADER_BYTES);
    memcpy(batch + BATCH_HEADER_BYTES, packed.ptr, packed.len);
    *out = str_sub(batch, BATCH_HEADER_BYTES + packed.len);
    bytes_put_i32(batch + BATCH_PREFIX_BYTES - sizeof(int32_t),
                  (int32_t)(out->len - BATCH_PREFIX_BYTES));
    bytes_put_i16(batch + BATCH_ATTRIBUTES_AT,
                  (int16_t)(result->header.attributes | codec));
    batch_seal(batch);
    return ERR_NONE;
}

enum err render_batch(struct str stored, struct chain_input *input,
                      struct arena *arena, struct str *out)
{
    const struct batch_header *header = input->header;
    int codec = header->attributes & BATCH_CODEC_MASK;
    struct chain_result result;
    enum err err;

    *out = stored;
    if (input->members_count == 0 || header->record_count == 0) {
        return ERR_NONE;
    }
    if (!batch_crc_matches(stored.ptr, stored.len)) {
        return ERR_CORRUPT; /* a new CRC would hide the damage */
    }
    err = batch_payload(stored.ptr, header, RENDER_UNPACKED_BYTES_MAX, arena,
                        &input->payload);
    if (err) {
        return err;
    }
    input->bytes_max = input->payload.len + RENDER_GROWN_BYTES_MAX;
    input->record_bytes_max = input->bytes_max;
    err = chain_fetch(input, arena, &result, NULL);
    if (err || str_is_null(result.batch)) {
        return err;
    }
    *out = result.batch;
    return codec == CODEC_NONE ? ERR_NONE
                               : render_batch_pack(&result, codec, arena, out);
}

enum err render_batch_placeholder(const struct batch_header *header,
                                  struct arena *arena, struct str *out)
{
    struct batch_options options = BATCH_OPTIONS;
    struct batch_record record = {.timestamp = header->max_timestamp};
    struct batch_builder builder;

    options.base_offset = header->base_offset;
    options.leader_epoch = header->leader_epoch;
    options.attributes = BATCH_TRANSACTIONAL;
    options.producer_id = header->producer_id;
    options.producer_epoch = header->producer_epoch;
    options.base_sequence = header->base_sequence;
    batch_builder_init(&builder, arena, &options, 2 * BATCH_HEADER_BYTES);
    batch_builder_add_at(&builder, header->last_offset_delta, &record);
    return batch_builder_finish(&builder, out);
}
