/* cut_core.c - from the batch of a client to one batch for each home.
 *
 * 1. Each record gets the number of its part, from the runs.
 * 2. One pass over the records adds each to the batch of its part.
 * 3. Each batch is compressed, unless it is tiny, and sealed.
 *
 * A part with all records skips all of this: its bytes are copied.
 *
 * Invariant: the records of a part are in the order of the client's batch, with
 * offsets from 0. */
#include "plugin/route/cut_core.h"

#include "base/mem.h"
#include "base/must.h"

enum {
    CUT_NO_PART = -1,
    CUT_SPARE_BYTES = 16, /* of a part, beyond its records of average size */
};

/* Adds a record to the part, whose runs have room for it. */
static void cut_extend(struct receipt_part *part, int32_t index)
{
    struct receipt_run *run = &part->runs[MAX(part->runs_count - 1, 0)];

    if (part->runs_count == 0 || run->first + run->count != index) {
        run = &part->runs[part->runs_count++];
        run->first = index;
    }
    run->count++;
    part->count++;
}

int32_t cut_group(const struct cut_plan *plan, struct arena *arena,
                  struct receipt_part **out)
{
    const int32_t *homes = plan->homes;
    int32_t slots = plan->partitions - CUT_DEAD_LETTER;
    int32_t *numbers = mem_zalloc((size_t)slots * sizeof(int32_t));
    int32_t *number_of = numbers - CUT_DEAD_LETTER; /* by home, from 1 */
    struct receipt_part *parts =
        arena_array(arena, (size_t)MIN(slots, plan->count), sizeof(*parts));
    int32_t count = 0;

    for (int32_t i = 0; i < plan->count; i++) {
        if (homes[i] == CUT_DROPPED) {
            continue;
        }
        if (number_of[homes[i]] == 0) {
            parts[count].home =
                homes[i] == CUT_DEAD_LETTER
                    ? plan->dead_letters
                    : (struct receipt_home){.partition = homes[i]};
            number_of[homes[i]] = ++count;
        }
        parts[number_of[homes[i]] - 1].runs_count +=
            i == 0 || homes[i - 1] != homes[i];
    }
    for (int32_t p = 0; p < count; p++) {
        parts[p].runs = arena_array(arena, (size_t)parts[p].runs_count,
                                    sizeof(struct receipt_run));
        parts[p].runs_count = 0;
    }
    for (int32_t i = 0; i < plan->count; i++) {
        if (homes[i] != CUT_DROPPED) {
            cut_extend(&parts[number_of[homes[i]] - 1], i);
        }
    }
    mem_free(numbers);
    *out = parts;
    return count;
}

static bool cut_is_needed(const struct receipt_part *part)
{
    return part->runs_count > 0 && uuid_is_zero(part->home.topic);
}

/* The codec for a part with all its records: writing gzip or zstd takes ten
 * times as long as writing LZ4. */
static int16_t cut_codec(const struct cut_source *source,
                         const struct batch_builder *part)
{
    int16_t codec = source->header.attributes & BATCH_CODEC_MASK;

    if (source->keep_codec || codec == CODEC_NONE) {
        return codec;
    }
    if (part->record_count < source->header.record_count &&
        batch_builder_bytes(part) <
            BATCH_HEADER_BYTES + CUT_COMPRESS_BYTES_MIN) {
        return CODEC_NONE;
    }
    return source->avoids_lz4 || codec == CODEC_SNAPPY ? codec : CODEC_LZ4;
}

/* For each record the index of its part; CUT_NO_PART: it is dropped, or stored
 * already. */
static int32_t *cut_assign(const struct receipt_part *parts, int32_t count,
                           int32_t records, struct arena *arena)
{
    int32_t *part_of = arena_array(arena, (size_t)records, sizeof(part_of[0]));

    for (int32_t i = 0; i < records; i++) {
        part_of[i] = CUT_NO_PART;
    }
    for (int32_t p = 0; p < count; p++) {
        for (int32_t r = 0; r < parts[p].runs_count; r++) {
            const struct receipt_run *run = &parts[p].runs[r];

            must(run->first >= 0 && run->count <= records - run->first);
            for (int32_t i = 0; i < run->count; i++) {
                part_of[run->first + i] = p;
            }
        }
    }
    return part_of;
}

int32_t *cut_ungroup(const struct receipt_part *parts, int32_t count,
                     int32_t records, struct arena *arena)
{
    int32_t *homes = cut_assign(parts, count, records, arena);

    for (int32_t i = 0; i < records; i++) {
        if (homes[i] == CUT_NO_PART) {
            homes[i] = CUT_DROPPED;
        } else if (uuid_is_zero(parts[homes[i]].home.topic)) {
            homes[i] = parts[homes[i]].home.partition;
        } else {
            homes[i] = CUT_DEAD_LETTER;
        }
    }
    return homes;
}

void cut_select(struct cut_source *source, const int32_t *homes,
                struct arena *arena)
{
    int32_t *indexes = arena_array(
        arena, (size_t)source->payload_header.record_count, sizeof(int32_t));
    char *kept = arena_raw(arena, source->payload.len + 1);
    struct record_iter iter;
    struct record record;
    size_t bytes = 0;
    size_t from = 0;
    int32_t count = 0;

    record_iter_init(&iter, &source->payload_header, source->payload);
    for (int32_t i = 0; record_iter_next(&iter, &record); i++) {
        size_t to = source->payload.len - reader_left(&iter.reader);

        if (homes[cut_index(source, i)] >= 0) {
            memcpy(kept + bytes, source->payload.ptr + from, to - from);
            bytes += to - from;
            indexes[count++] = cut_index(source, i);
        }
        from = to;
    }
    source->payload = str_sub(kept, bytes);
    source->payload_header.record_count = count;
    source->indexes = indexes;
}

static void cut_add(struct batch_builder *builder,
                    const struct batch_header *header,
                    const struct record *record)
{
    batch_builder_add(builder,
                      &(struct batch_record){
                          .timestamp = record_timestamp(header, record),
                          .key = record->key,
                          .value = record->value,
                          .headers_count = record->headers_count,
                          .headers_encoded = record->headers,
                      });
}

/* Seals the batch of a part, with another codec where it is too large. */
static enum err cut_finish(const struct cut_source *source,
                           struct batch_builder *builder, struct str *out)
{
    int16_t codec = source->header.attributes & BATCH_CODEC_MASK;
    enum err err;

    builder->options.attributes = cut_codec(source, builder);
    err = batch_builder_finish(builder, out);
    if (!err && out->len > (size_t)source->batch_bytes_max &&
        (builder->options.attributes & BATCH_CODEC_MASK) != codec) {
        builder->options.attributes = codec;
        err = batch_builder_finish(builder, out);
    }
    if (err || out->len > (size_t)source->batch_bytes_max) {
        return ERR_TOO_LARGE;
    }
    if ((source->header.attributes & BATCH_LOG_APPEND_TIME) != 0) {
        batch_set_timestamps((uint8_t *)(uintptr_t)out->ptr, true,
                             source->header.max_timestamp);
    }
    return ERR_NONE;
}

/* Whether the part is the whole batch. */
static bool cut_is_whole(const struct cut_source *source,
                         const struct receipt_part *part)
{
    return source->batch != NULL && cut_is_needed(part) &&
           part->runs_count == 1 && part->runs[0].first == 0 &&
           part->runs[0].count == source->header.record_count;
}

static struct str cut_copy(const struct cut_source *source, struct arena *arena)
{
    size_t bytes = (size_t)source->header.bytes;
    uint8_t *copy = arena_raw(arena, bytes);

    memcpy(copy, source->batch, bytes);
    return str_sub(copy, bytes);
}

/* Distributes the records over the batches of the parts. */
static void cut_distribute(const struct cut_source *source,
                           const struct receipt_part *parts,
                           const int32_t *part_of,
                           struct batch_builder *builders)
{
    struct record_iter iter;
    struct record record;

    record_iter_init(&iter, &source->payload_header, source->payload);
    for (int32_t i = 0; record_iter_next(&iter, &record); i++) {
        int32_t part = part_of[cut_index(source, i)];

        if (part != CUT_NO_PART && cut_is_needed(&parts[part])) {
            cut_add(&builders[part], &source->payload_header, &record);
        }
    }
    must(record_iter_finish(&iter) == ERR_NONE); /* validate.c has read them */
}

enum err cut_parts(const struct cut_source *source,
                   const struct receipt_part *parts, int32_t count,
                   struct arena *arena, struct str *out)
{
    struct batch_options options = BATCH_OPTIONS;
    struct arena scratch = {.budget = arena->budget};
    struct batch_builder *builders;
    size_t records = (size_t)MAX(source->payload_header.record_count, 1);
    enum err err = ERR_NONE;

    memset(out, 0, (size_t)count * sizeof(out[0]));
    if (count == 1 && cut_is_whole(source, &parts[0])) {
        out[0] = cut_copy(source, arena);
        return source->header.bytes > source->batch_bytes_max ? ERR_TOO_LARGE
                                                              : ERR_NONE;
    }
    builders = arena_array(&scratch, (size_t)count, sizeof(builders[0]));
    options.level = source->keep_codec ? source->level : COMPRESS_LEVEL_DEFAULT;
    for (int32_t i = 0; i < count; i++) {
        if (cut_is_needed(&parts[i])) {
            size_t share = source->payload.len / records + 1;

            batch_builder_init(&builders[i], arena, &options,
                               share * (size_t)parts[i].count +
                                   CUT_SPARE_BYTES);
        }
    }
    cut_distribute(
        source, parts,
        cut_assign(parts, count, source->header.record_count, &scratch),
        builders);
    for (int32_t i = 0; !err && i < count; i++) {
        if (cut_is_needed(&parts[i])) {
            err = cut_finish(source, &builders[i], &out[i]);
        }
    }
    arena_reset(&scratch);
    return err;
}

void cut_number(uint8_t *batch, const struct cut_producer *producer)
{
    bool is_idempotent = producer->id >= 0;
    int attributes =
        bytes_get_i16(batch + BATCH_ATTRIBUTES_AT) & ~BATCH_TRANSACTIONAL;

    attributes |= producer->is_transactional ? BATCH_TRANSACTIONAL : 0;
    bytes_put_i16(batch + BATCH_ATTRIBUTES_AT, (int16_t)attributes);
    bytes_put_i64(batch + BATCH_PRODUCER_ID_AT, producer->id);
    bytes_put_i16(batch + BATCH_PRODUCER_EPOCH_AT,
                  is_idempotent ? producer->epoch : -1);
    bytes_put_i32(batch + BATCH_BASE_SEQUENCE_AT,
                  is_idempotent ? producer->sequence : -1);
    batch_seal(batch);
}
