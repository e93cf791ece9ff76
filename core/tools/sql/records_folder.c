/* records_folder.c - see records_folder.h. */
#include "tools/sql/records_folder.h"

#include "base/mem.h"
#include "wire/marker.h"
#include <inttypes.h>

void records_folder_init(struct records_folder *folder,
                         const struct records_options *options,
                         const struct partition_range *log, struct str topic,
                         int64_t partition)
{
    *folder = (struct records_folder){
        .path = mem_printf("%s/log/%.*s-%" PRId64, options->data_folder,
                           STR_ARG(topic), partition),
        .aborted = {.source = options->source,
                    .broker_id = log->remote_id,
                    .topic = str_dup(topic),
                    .partition = partition},
        .tiered = {.of = &folder->aborted, .young_from = -1}};
    folder->segments = (struct segment_list){
        .disk = log->remote != NULL ? log->remote : options->disk,
        .folder = folder->path,
        .reports_gaps = log->can_tier};
    /* Another broker's open file does not outlive its local retention. */
    if (log->remote != NULL && log->tiered_end >= 0) {
        folder->segments.files_from = log->stable_offset;
    }
}

void records_folder_fini(struct records_folder *folder)
{
    mem_free(folder->path);
    segment_list_fini(&folder->segments);
    records_aborted_fini(&folder->aborted);
    *folder = (struct records_folder){0};
}

enum err records_folder_next(struct records_folder *folder,
                             struct batch_reader *reader,
                             struct scan_batch *out, struct why *why)
{
    const struct batch_header *batch = &out->header;

    for (;;) {
        int64_t offset = reader->from;
        enum err err = batch_reader_next(reader, out, why);

        if (err == ERR_OFFSET_OUT_OF_RANGE) {
            err = records_tiered_load(&folder->tiered, reader, why);
            if (!err) {
                continue;
            }
        }
        if (err || batch_reader_was_given(reader)) {
            return err;
        }
        if (batch->record_count <= 0 ||
            (batch->attributes & BATCH_CONTROL) != 0) {
            continue;
        }
        if (!batch_is_transactional_data(batch)) {
            return ERR_NONE;
        }
        offset = MAX(offset, batch->base_offset);
        if (!records_aborted_covers(&folder->aborted, offset)) {
            /* The new window holds only for files that are opened later. */
            batch_reader_restart(reader, offset);
            err =
                records_aborted_load(&folder->aborted, offset, reader->to, why);
            if (err) {
                return err;
            }
        } else if (folder->segments.reports_gaps &&
                   batch_last_offset(batch) < folder->aborted.log_start) {
            /* Only the store still knows the outcome of its transaction. */
            folder->segments.files_from = folder->aborted.log_start;
            batch_reader_restart(reader, offset);
        } else if (!records_aborted_hides(&folder->aborted, batch)) {
            return ERR_NONE;
        }
    }
}
