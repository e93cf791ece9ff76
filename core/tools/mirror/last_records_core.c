/* last_records_core.c - see last_records_core.h. */
#include "tools/mirror/last_records_core.h"

#include "base/fingerprint.h"
#include "storage/log/compact_batch_core.h"

#include <inttypes.h>

enum { LAST_PAYLOAD_BYTES_MAX = 256 << 20 };

static bool last_records_note_batch(struct last_records *side,
                                    const void *batch,
                                    const struct batch_header *h)
{
    struct arena arena = {0};
    struct record_iter iter;
    struct record record;
    struct str payload;
    enum err err =
        batch_payload(batch, h, LAST_PAYLOAD_BYTES_MAX, &arena, &payload);

    if (!err) {
        record_iter_init(&iter, h, payload);
    }
    while (!err && record_iter_next(&iter, &record)) {
        int64_t at = h->base_offset - side->first + record.offset_delta;
        struct last_record noted = {0};

        fingerprint_int(&noted.head, record_timestamp(h, &record));
        fingerprint_text(&noted.head, record.key);
        fingerprint_text(&noted.value, record.value);
        noted.head |= 1;
        if (at >= 0 && at < side->count) {
            side->records[at] = noted;
        }
    }
    arena_reset(&arena);
    return !err;
}

int64_t last_records_note(struct last_records *side, struct str batches)
{
    struct batch_header h;
    int64_t next = -1;

    while (batch_parse(batches.ptr, batches.len, &h) == ERR_NONE) {
        if (h.record_count > 0 && !batch_stands_for_loss(&h) &&
            !last_records_note_batch(side, batches.ptr, &h)) {
            return -1;
        }
        next = batch_last_offset(&h) + 1;
        batches = str_sub(batches.ptr + h.bytes, batches.len - (size_t)h.bytes);
    }
    return next;
}

enum err last_records_compare(const struct last_records *ours,
                              const struct last_records *theirs,
                              struct why *why)
{
    bool has_values = !ours->is_masked && !theirs->is_masked;
    bool is_confirmed = ours->count == 0;

    for (int32_t i = 0; i < ours->count; i++) {
        struct last_record a = ours->records[i];
        struct last_record b = theirs->records[i];

        if (a.head != 0 && b.head != 0 &&
            (a.head != b.head || (has_values && a.value != b.value))) {
            return why_set(why, ERR_INVALID,
                           "at offset %" PRId64
                           ", it has another record than the copy",
                           ours->first + i);
        }
        is_confirmed = a.head != 0 ? b.head != 0 : is_confirmed;
    }
    return is_confirmed ? ERR_NONE
                        : why_set(why, ERR_INVALID,
                                  "it lacks the copy's last record, so nothing "
                                  "confirms that both have the same history");
}
