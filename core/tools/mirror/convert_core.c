/* convert_core.c - see convert_core.h. */
#include "tools/mirror/convert_core.h"

#include "base/fingerprint.h"
#include "metadata/model/mirror_core.h"
#include "plugin/host/reason_core.h"
#include "storage/log/compact_batch_core.h"
#include "wire/marker.h"

#include <inttypes.h>

enum { CONVERT_PAYLOAD_BYTES_MAX = 256 << 20 };

/* The output is the writer's bytes and then `run`, a part of the answer. So an
 * answer without a gap is not copied. */
struct convert_output {
    struct writer writer;
    struct str run;
};

static int64_t convert_producer_id(int64_t id)
{
    return id < 0 ? id : id | MIRROR_PRODUCER_BITS;
}

/* The batch's last record at or below the offset. */
static struct convert_record
convert_find(const void *batch, const struct batch_header *h, int64_t offset)
{
    struct convert_record found = {.offset = -1};
    struct arena arena = {0};
    struct record_iter iter;
    struct record record;
    struct str payload;

    if (!batch_stands_for_loss(h) &&
        !batch_payload(batch, h, CONVERT_PAYLOAD_BYTES_MAX, &arena, &payload)) {
        record_iter_init(&iter, h, payload);
        while (record_iter_next(&iter, &record) &&
               record.offset_delta <= offset - h->base_offset) {
            found = (struct convert_record){
                .offset = h->base_offset + record.offset_delta,
                .producer_id = convert_producer_id(h->producer_id)};
            fingerprint_int(&found.fingerprint, record_timestamp(h, &record));
            fingerprint_text(&found.fingerprint, record.key);
            fingerprint_int(&found.fingerprint, h->base_offset);
        }
    }
    arena_reset(&arena);
    return found;
}

enum err convert_expect(struct convert *convert, struct str batch)
{
    struct batch_header h;
    enum err err = batch_parse(batch.ptr, batch.len, &h);

    if (!err) {
        convert->last = convert_find(batch.ptr, &h, convert->end - 1);
    }
    return err;
}

/* A batch that begins below the copy's end must be the copy's last one.
 * Compaction may have removed its records on either side. */
static enum err convert_compare(const struct convert *convert,
                                const void *batch, const struct batch_header *h,
                                struct why *why)
{
    struct convert_record ours = convert->last;
    struct convert_record found = convert_find(batch, h, ours.offset);
    bool differs = found.fingerprint != ours.fingerprint ||
                   (found.producer_id != ours.producer_id &&
                    found.producer_id >= 0 && ours.producer_id >= 0);

    if ((h->record_count > 0 && batch_last_offset(h) >= convert->end) ||
        (found.offset >= 0 && found.offset == ours.offset && differs)) {
        return why_set(why, ERR_INVALID,
                       "the source was truncated or replaced: at offset "
                       "%" PRId64 ", it has other records than the copy",
                       convert->end - 1);
    }
    return ERR_NONE;
}

/* The markers of open transactions may be among the deleted offsets. Without a
 * new one, a transaction would hold up committed readers forever. */
static enum err convert_abort_open(struct convert *convert, int64_t gap_end,
                                   struct writer *writer, struct why *why)
{
    static const struct control_marker marker = {
        .type = CONTROL_ABORT, .timestamp = MARKER_STAND_IN_TIME};

    for (int32_t i = 0; i < convert->producers_count; i++) {
        uint8_t *batch;

        if (convert->producers[i].current_txn_start_offset < 0) {
            continue;
        }
        if (convert->end == gap_end) {
            return why_set(why, ERR_INVALID,
                           "the source has deleted offsets below %" PRId64
                           " that the copy lacks, so the outcome of open "
                           "transactions is unknown",
                           gap_end);
        }
        batch = writer_take(writer, MARKER_BYTES);
        marker_write(batch, convert->producers[i].producer_id,
                     (int16_t)convert->producers[i].producer_epoch, &marker);
        batch_set_base_offset(batch, convert->end++);
    }
    return ERR_NONE;
}

/* Fills the offsets from the copy's end up to gap_end, if there are any. */
static enum err convert_fill(struct convert *convert, int64_t gap_end,
                             struct convert_output *output, struct why *why)
{
    enum err err = ERR_NONE;

    if (gap_end <= convert->end) {
        return ERR_NONE;
    }
    if (gap_end - convert->end > CONVERT_GAP_MAX) {
        return why_set(why, ERR_INVALID,
                       "the source goes on at offset %" PRId64
                       ", and a mirror cannot skip more than 2^42 offsets",
                       gap_end);
    }
    writer_raw(&output->writer, output->run.ptr, output->run.len);
    output->run.len = 0;
    if (convert->fetch_offset > convert->end) {
        err = convert_abort_open(convert, gap_end, &output->writer, why);
    }
    while (convert->end < gap_end) {
        int32_t count = (int32_t)MIN(gap_end - convert->end, INT32_MAX);

        compact_header(&(struct batch_header){.base_offset = convert->end,
                                              .last_offset_delta = count - 1,
                                              .producer_id = -1,
                                              .producer_epoch = -1,
                                              .base_sequence = -1},
                       writer_take(&output->writer, BATCH_HEADER_BYTES));
        convert->end += count;
    }
    convert->fetch_offset = convert->end;
    return err;
}

static enum err convert_batch(struct convert *convert, uint8_t *batch,
                              const struct batch_header *h,
                              struct convert_output *output, struct why *why)
{
    int64_t next = batch_last_offset(h) + 1;
    enum err err;

    if (h->leader_epoch > convert->epoch) {
        convert->epoch = h->leader_epoch;
        convert->epoch_offset = h->base_offset;
    }
    if (h->base_offset < convert->end) {
        convert->has_gap |= next > convert->end;
        err = convert_compare(convert, batch, h, why);
        err = err ? err : convert_fill(convert, next, output, why);
    } else {
        convert->has_gap |= h->base_offset > convert->end ||
                            h->record_count <= h->last_offset_delta;
        err = convert_fill(convert, h->base_offset, output, why);
        if (h->producer_id >= 0) {
            bytes_put_i64(batch + BATCH_PRODUCER_ID_AT,
                          convert_producer_id(h->producer_id));
            batch_seal(batch);
        }
        output->run = str_sub(batch - output->run.len,
                              output->run.len + (size_t)h->bytes);
    }
    convert->end = next;
    convert->fetch_offset = next;
    return err;
}

/* A batch that cannot be read has no such null: no mask has written it. */
static bool convert_has_old_null(const void *batch,
                                 const struct batch_header *h)
{
    struct arena arena = {0};
    struct record_iter iter;
    struct record record;
    struct str payload;
    bool has = false;

    if (!batch_payload(batch, h, CONVERT_PAYLOAD_BYTES_MAX, &arena, &payload)) {
        record_iter_init(&iter, h, payload);
        while (!has && record_iter_next(&iter, &record)) {
            has = reason_is_old_null(&record);
        }
    }
    arena_reset(&arena);
    return has;
}

/* Kafka reads its high watermark before the batches, so an answer may reach
 * beyond it. Such a batch counts as cut off: no CRC covers its base offset. */
static enum err convert_parse(const struct convert *convert, struct str bytes,
                              int64_t high_watermark, struct batch_header *h)
{
    enum err err = batch_parse(bytes.ptr, bytes.len, h);

    if (err || batch_last_offset(h) >= high_watermark) {
        return err ? err : ERR_TORN;
    }
    return convert->may_withhold && h->base_offset >= convert->end &&
                   convert_has_old_null(bytes.ptr, h)
               ? ERR_POLICY_VIOLATION
               : ERR_NONE;
}

static enum err convert_refuse(const struct convert *convert, enum err err,
                               struct why *why)
{
    if (err == ERR_UNSUPPORTED) {
        return why_set(why, ERR_INVALID,
                       "offset %" PRId64 " has the message format of Kafka "
                       "before 0.11; delete such records at the source",
                       convert->fetch_offset);
    }
    if (err == ERR_POLICY_VIOLATION) {
        return why_set(why, err,
                       "a plugin at the source fails for the batch at offset "
                       "%" PRId64 ", and that version sends null for the value",
                       convert->fetch_offset);
    }
    return why_set(why, ERR_CORRUPT,
                   "the source sent a damaged batch at offset %" PRId64,
                   convert->fetch_offset);
}

/* A bad batch behind good ones is left for the next answer. */
enum err convert_answer(struct convert *convert, struct str fetched,
                        int64_t high_watermark, struct arena *arena,
                        struct str *out, struct why *why)
{
    struct convert_output output = {.run = STR_LIT("")};
    struct str rest = fetched;
    struct batch_header h;
    enum err bad = convert_parse(convert, rest, high_watermark, &h);
    enum err err = ERR_NONE;

    if (bad && fetched.len > 0 && (bad != ERR_TORN || convert->was_cut)) {
        return convert_refuse(convert, bad, why);
    }
    convert->has_gap = false;
    convert->was_cut = bad && fetched.len > 0;
    writer_init(&output.writer, arena, MARKER_BYTES);
    if (high_watermark == convert->fetch_offset) {
        err = convert_fill(convert, high_watermark, &output, why);
    }
    for (; !err && !bad;
         bad = convert_parse(convert, rest, high_watermark, &h)) {
        if (batch_last_offset(&h) < convert->fetch_offset ||
            (rest.len < fetched.len && h.base_offset < convert->end)) {
            return convert_refuse(convert, ERR_CORRUPT, why);
        }
        err = convert_batch(convert, (uint8_t *)(uintptr_t)rest.ptr, &h,
                            &output, why);
        rest = str_sub(rest.ptr + h.bytes, rest.len - (size_t)h.bytes);
    }
    *out = output.run;
    if (writer_total(&output.writer) > 0) {
        writer_raw(&output.writer, output.run.ptr, output.run.len);
        *out = writer_output(&output.writer);
    }
    return err;
}
