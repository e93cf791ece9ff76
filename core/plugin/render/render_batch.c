/* render_batch.c - one stored batch as a consumer gets it. */
#include "plugin/render/render_batch.h"

#include "base/must.h"

enum {
    RENDER_UNPACKED_BYTES_MAX = 256 << 20, /* Produce accepts no more */
    RENDER_GROWN_BYTES_MAX = 64 << 20,
    RENDER_FASTEST_LEVEL = 1, /* of gzip and zstd: every fetch pays for it */
};

enum err render_batch_pack(struct str plain, int codec, struct arena *arena,
                           struct str *out)
{
    const uint8_t *header = (const uint8_t *)plain.ptr;
    struct str payload =
        str_sub(header + BATCH_HEADER_BYTES, plain.len - BATCH_HEADER_BYTES);
    int level = codec == CODEC_GZIP || codec == CODEC_ZSTD
                    ? RENDER_FASTEST_LEVEL
                    : COMPRESS_LEVEL_DEFAULT;
    struct str packed;
    uint8_t *batch;
    enum err err;

    if (codec == CODEC_NONE) {
        *out = plain;
        return ERR_NONE;
    }
    err = compress_encode(codec, level, payload, arena, &packed);
    if (err) {
        return err;
    }
    batch = arena_raw(arena, BATCH_HEADER_BYTES + packed.len);
    memcpy(batch, header, BATCH_HEADER_BYTES);
    memcpy(batch + BATCH_HEADER_BYTES, packed.ptr, packed.len);
    *out = str_sub(batch, BATCH_HEADER_BYTES + packed.len);
    bytes_put_i32(batch + BATCH_PREFIX_BYTES - sizeof(int32_t),
                  (int32_t)(out->len - BATCH_PREFIX_BYTES));
    bytes_put_i16(
        batch + BATCH_ATTRIBUTES_AT,
        (int16_t)(bytes_get_i16(header + BATCH_ATTRIBUTES_AT) | codec));
    batch_seal(batch);
    return ERR_NONE;
}

enum err render_batch_unpack(struct str stored, struct chain_input *input,
                             struct arena *arena)
{
    enum err err;

    if (!batch_crc_matches(stored.ptr, stored.len)) {
        return ERR_CORRUPT; /* a new CRC would hide the damage */
    }
    err = batch_payload(stored.ptr, input->header, RENDER_UNPACKED_BYTES_MAX,
                        arena, &input->payload);
    if (err) {
        return err;
    }
    input->bytes_max = input->payload.len + RENDER_GROWN_BYTES_MAX;
    input->record_bytes_max = input->bytes_max;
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
    err = render_batch_unpack(stored, input, arena);
    err = err ? err : chain_fetch(input, arena, &result, NULL);
    if (!err && result.is_stopped) {
        return ERR_POLICY_VIOLATION;
    }
    if (err || str_is_null(result.batch)) {
        return err;
    }
    return render_batch_pack(result.batch, codec, arena, out);
}

int64_t render_batch_end_offset(struct str batch)
{
    struct batch_header header;

    must(batch_header_parse(batch.ptr, batch.len, &header) == ERR_NONE);
    return batch_last_offset(&header) + 1;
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
