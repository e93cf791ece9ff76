/* records_back.c - backwards through the log, a stretch at a time.
 *
 * Batches and records can only be found forwards. So an index gives a place
 * shortly before the end; the headers from there on are read into a list, and
 * the batches of the list from its end on. Tiered records have no index here,
 * so their stretches adapt to the pieces that the broker gives. */
#include "tools/sql/records_back.h"

#include "base/array.h"
#include "base/mem.h"
#include "base/must.h"

enum { BACK_SPAN_FIRST = 64 };

void records_back_init(struct records_back *back, struct records_folder *folder,
                       const struct records_range *range)
{
    *back = (struct records_back){.range = *range,
                                  .folder = folder,
                                  .end = range->last + 1,
                                  .span = BACK_SPAN_FIRST};
}

void records_back_fini(struct records_back *back)
{
    batch_reader_fini(&back->batches);
    arena_reset(&back->arena);
    mem_free(back->list);
}

static void back_push(struct records_back *back, const struct scan_batch *batch)
{
    *ARRAY_PUSH(NULL, back->list, back->count, back->capacity) = *batch;
}

/* Lists the batches from start to end that lie in one file, the last one that
 * has any. */
static enum err back_list(struct records_back *back, int64_t end,
                          struct why *why)
{
    struct batch_reader *batches = &back->batches;
    struct scan_batch batch;
    enum err err;

    back->count = 0;
    batch_reader_fini(batches);
    batch_reader_init(batches, &back->folder->segments, back->start, end,
                      back->range.since);
    while ((err = records_folder_next(back->folder, batches, &batch, why)) ==
           ERR_NONE) {
        if (back->count > 0 && batches->files != back->file) {
            back->count = 0;
            back->start = batch.header.base_offset;
        }
        back->file = batches->files;
        back_push(back, &batch);
    }
    return err == ERR_NOT_FOUND ? ERR_NONE : err;
}

/* Sets the start of the stretch that ends at back->end. */
static enum err back_find_start(struct records_back *back, struct why *why)
{
    struct records_folder *folder = back->folder;
    int64_t last = back->end - 1;
    enum err err = ERR_NONE;

    back->start = INT64_MAX;
    if (last >= folder->segments.files_from) {
        err = batch_reader_before(&folder->segments, last, back->range.since,
                                  &back->start, why);
    }
    if (back->start > last) { /* its records are tiered, or deleted */
        back->span = back->batches.files > 1
                         ? MAX(back->span / 2, (int64_t)1)
                         : MIN(back->span, INT64_MAX / 4) * 2;
        back->start =
            folder->segments.reports_gaps && last >= folder->tiered.young_from
                ? back->end - back->span
                : 0;
    }
    back->start = MAX(back->start, back->range.first);
    return err;
}

/* Goes to the stretch before the last one. */
static enum err back_find(struct records_back *back, struct why *why)
{
    int64_t end = back->end;
    enum err err = back_find_start(back, why);

    back->range.last = end - 1; /* a stretch may end inside a batch */
    err = err ? err : back_list(back, end, why);
    while (!err && back->count > 0 && back->batches.files != back->file) {
        /* A file behind theirs was opened: not again. */
        end = batch_last_offset(&back->list[back->count - 1].header) + 1;
        err = back_list(back, end, why);
    }
    back->end = back->start;
    return err;
}

/* Unpacks the last batch of the list, and notes where its records begin that
 * are wanted. */
static enum err back_load(struct records_back *back, struct why *why)
{
    const struct records_range *range = &back->range;
    struct scan_batch *batch = &back->row.batch;
    struct record_iter iter;
    const uint8_t *at;
    enum err err;

    *batch = back->list[--back->count];
    arena_reset(&back->arena);
    err = batch_reader_take(&back->batches, batch, &back->arena, &back->payload,
                            why);
    if (err) {
        return err;
    }
    back->places = arena_array(&back->arena, (size_t)batch->header.record_count,
                               sizeof(back->places[0]));
    record_iter_init(&iter, &batch->header, back->payload);
    for (at = iter.reader.at; record_iter_next(&iter, &back->record);
         at = iter.reader.at) {
        int64_t offset = batch->header.base_offset + back->record.offset_delta;
        int64_t time = record_timestamp(&batch->header, &back->record);

        if (offset >= back->start && offset <= range->last &&
            time >= range->since && time <= range->until) {
            back->places[back->left++] =
                (uint32_t)(at - (const uint8_t *)back->payload.ptr);
        }
    }
    return record_iter_finish(&iter) == ERR_NONE
               ? ERR_NONE
               : batch_reader_damaged(&back->batches, batch, RECORDS_MISMATCH,
                                      why);
}

enum err records_back_next(struct records_back *back, struct why *why)
{
    struct batch_header one;
    struct record_iter iter;
    uint32_t place;

    while (back->left == 0) {
        enum err err = ERR_NOT_FOUND;

        if (back->count > 0) {
            err = back_load(back, why);
        } else if (back->end > back->range.first) {
            err = back_find(back, why);
        }
        if (err) {
            return err;
        }
    }
    place = back->places[--back->left];
    one = back->row.batch.header;
    one.record_count = 1;
    record_iter_init(
        &iter, &one,
        str_sub(back->payload.ptr + place, back->payload.len - place));
    must(record_iter_next(&iter, &back->record)); /* as back_load() did */
    back->row.offset = one.base_offset + back->record.offset_delta;
    return ERR_NONE;
}
