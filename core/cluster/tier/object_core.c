/* object_core.c - see object_core.h. */
#include "cluster/tier/object_core.h"

#include "base/array.h"
#include "base/crc32c.h"
#include "base/mem.h"
#include "wire/marker.h"

void object_begin(struct object_draft *draft, const struct tier_object *place,
                  struct str topic, const struct tier_partition *spans)
{
    *draft = (struct object_draft){
        .row = tier_object_new(
            &(struct tier_object){.topic_id = place->topic_id,
                                  .partition = place->partition,
                                  .first_offset = place->first_offset,
                                  .end_offset = place->first_offset,
                                  .records_end = place->first_offset,
                                  .oldest_at_ms = -1,
                                  .newest_at_ms = -1,
                                  .random = place->random},
            topic)};
    for (int32_t i = 0; spans != NULL && i < spans->spans_count; i++) {
        (void)open_txns_note_data(&draft->open, spans->spans[i].producer_id,
                                  spans->spans[i].producer_epoch,
                                  place->first_offset);
    }
}

/* NULL: the producer has no records in an open transaction. */
static struct object_tail *object_find_tail(const struct object_draft *draft,
                                            int64_t producer_id)
{
    for (uint32_t i = 0; i < draft->tails_count; i++) {
        if (draft->tails[i].producer_id == producer_id) {
            return &draft->tails[i];
        }
    }
    return NULL;
}

static void object_note_marker(struct object_draft *draft,
                               const struct batch_header *header,
                               const uint8_t *batch)
{
    struct object_tail *tail = object_find_tail(draft, header->producer_id);
    struct control_marker marker;
    struct aborted_txn ended;

    if (!marker_parse(batch, header, &marker)) {
        return;
    }
    (void)open_txns_note_marker(&draft->open, header->producer_id,
                                header->base_offset, &ended);
    draft->aborts_count += marker.type == CONTROL_ABORT;
    if (tail != NULL) {
        if (marker.type != CONTROL_ABORT) {
            draft->row->records_end =
                MAX(draft->row->records_end, tail->end_offset);
        }
        *tail = draft->tails[--draft->tails_count];
    }
}

static void object_note_records(struct object_draft *draft,
                                const struct batch_header *header)
{
    int64_t end_offset = batch_last_offset(header) + 1;
    struct object_tail *tail;

    if (!batch_is_transactional_data(header)) {
        draft->row->records_end = end_offset;
        return;
    }
    (void)open_txns_note_data(&draft->open, header->producer_id,
                              header->producer_epoch, header->base_offset);
    tail = object_find_tail(draft, header->producer_id);
    if (tail == NULL) {
        draft->tails = mem_realloc(draft->tails, (draft->tails_count + 1) *
                                                     sizeof(*draft->tails));
        tail = &draft->tails[draft->tails_count++];
    }
    *tail = (struct object_tail){header->producer_id, end_offset};
}

static void object_note_times(struct tier_object *row,
                              const struct batch_header *header)
{
    int64_t oldest_ms =
        (header->attributes & BATCH_LOG_APPEND_TIME) != 0 ||
                header->base_timestamp < 0
            ? header->max_timestamp
            : MIN(header->base_timestamp, header->max_timestamp);

    if (oldest_ms >= 0) {
        row->oldest_at_ms = row->oldest_at_ms < 0
                                ? oldest_ms
                                : MIN(row->oldest_at_ms, oldest_ms);
        row->newest_at_ms = MAX(row->newest_at_ms, header->max_timestamp);
    }
}

bool object_add(struct object_draft *draft, const struct batch_header *header,
                const uint8_t *batch)
{
    struct tier_object *row = draft->row;

    if (row->bytes > 0 && (header->leader_epoch != row->leader_epoch ||
                           row->bytes + header->bytes > OBJECT_BYTES_MAX ||
                           draft->aborts_count >= OBJECT_ABORTS_MAX)) {
        return false;
    }
    trailer_add(&draft->trailer, row->end_offset, header, batch);
    row->leader_epoch = header->leader_epoch;
    row->end_offset = batch_last_offset(header) + 1;
    row->bytes += header->bytes;
    object_note_times(row, header);
    if ((header->attributes & BATCH_CONTROL) != 0) {
        object_note_marker(draft, header, batch);
    } else if (header->record_count > 0) {
        object_note_records(draft, header);
    }
    return true;
}

/* Whether the producer's transaction that spans the object's end is aborted. */
static bool object_ends_aborted(const struct object_draft *draft,
                                int64_t producer_id)
{
    const struct aborted_list *aborted = &draft->trailer.aborted;

    for (size_t i = aborted->count;
         i > 0 && aborted->items[i - 1].last_offset >= draft->row->end_offset;
         i--) {
        if (aborted->items[i - 1].producer_id == producer_id) {
            return true;
        }
    }
    return false;
}

void object_finish(struct object_draft *draft, int64_t file_ms)
{
    struct tier_object *row = draft->row;

    for (uint32_t i = 0; i < draft->open.count; i++) {
        const struct open_txn *txn = &draft->open.items[i];
        const struct object_tail *tail =
            object_find_tail(draft, txn->producer_id);
        bool is_committed = !object_ends_aborted(draft, txn->producer_id);

        *ARRAY_PUSH_LEAN(NULL, draft->spans, draft->spans_count) =
            (struct tier_span){txn->producer_id, txn->producer_epoch,
                               is_committed};
        if (is_committed && tail != NULL) {
            row->records_end = MAX(row->records_end, tail->end_offset);
        }
    }
    if (row->oldest_at_ms < 0) {
        row->newest_at_ms = file_ms;
    }
    draft->encoded = trailer_encode(&draft->trailer);
    row->trailer_bytes = (uint32_t)draft->encoded.len;
    row->trailer_crc = crc32c(0, draft->encoded.ptr, draft->encoded.len);
}

bool object_equals(const struct object_draft *draft,
                   const struct tier_object *stored)
{
    const struct tier_object *row = draft->row;

    return row->end_offset == stored->end_offset &&
           row->bytes == stored->bytes &&
           row->trailer_bytes == stored->trailer_bytes &&
           row->trailer_crc == stored->trailer_crc;
}

void object_fini(struct object_draft *draft)
{
    sorted_list_item_unref(draft->row);
    trailer_fini(&draft->trailer);
    mem_free((void *)(uintptr_t)draft->encoded.ptr);
    mem_free(draft->spans);
    open_txns_fini(&draft->open);
    mem_free(draft->tails);
    *draft = (struct object_draft){0};
}
