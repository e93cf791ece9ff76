/* render_filter.c - see render_filter.h.
 *
 * Each stage hides more records, or halts at an earlier one. Records keep their
 * index until the last stage builds the batch. */
#include "plugin/render/render_filter.h"

#include "base/array.h"
#include "plugin/host/reason_core.h"
#include "plugin/render/render_batch.h"
#include "plugin/view/view_decoded.h"

/* Decoding may add so many bytes to a batch. */
enum { FILTER_GROWTH_BYTES_MAX = 64 << 20 };

struct filter_run {
    const struct render_filter *filter;
    struct arena *arena;
    struct chain_view state;
    /* The batch as the stages so far have left it. */
    struct batch_header header;
    struct str payload;
    bool is_changed;
    int32_t early_count; /* records below the first offset */
    int32_t match_count; /* records that pass `where` */
    size_t selected_bytes;
    struct render_filtered *out;
};

/* Keeps only the wanted records, so that no stage pays for the others. */
static enum err filter_cut(struct filter_run *run)
{
    struct queue_ranges wanted = run->filter->wanted;
    int64_t base = run->header.base_offset;
    int32_t at = queue_ranges_find(wanted, base);
    int32_t count = 0;
    struct record_iter iter;
    struct record record;
    struct writer kept;

    if (at == wanted.count ||
        (wanted.items[at].first <= base &&
         wanted.items[at].last >= batch_last_offset(&run->header))) {
        return ERR_NONE;
    }
    writer_init(&kept, run->arena, BATCH_HEADER_BYTES);
    record_iter_init(&iter, &run->header, run->payload);
    for (const uint8_t *from = iter.reader.at;
         at < wanted.count && record_iter_next(&iter, &record);
         from = iter.reader.at) {
        int64_t offset = base + record.offset_delta;

        while (at < wanted.count && wanted.items[at].last < offset) {
            at++;
        }
        if (at < wanted.count && wanted.items[at].first <= offset) {
            writer_raw(&kept, from, (size_t)(iter.reader.at - from));
            count++;
        }
    }
    run->is_changed = count < run->header.record_count;
    run->state.end = run->header.record_count = count;
    run->payload = writer_output(&kept);
    return at < wanted.count ? record_iter_finish(&iter) : ERR_NONE;
}

static void filter_list_failures(struct filter_run *run,
                                 const struct chain_verdict *verdicts)
{
    struct routed_list *failed = &run->out->failed;
    struct record_iter iter;
    struct record record;

    record_iter_init(&iter, &run->header, run->payload);
    for (int32_t i = 0; record_iter_next(&iter, &record); i++) {
        int64_t offset = run->header.base_offset + record.offset_delta;

        if (verdicts[i].is_failure) {
            *ARRAY_PUSH_LEAN(run->arena, failed->items, failed->count) =
                (struct routed){offset, offset, ROUTED_FAILED,
                                .text = verdicts[i].reason};
        }
    }
}

static void filter_hide_early(struct filter_run *run)
{
    int64_t first = run->filter->first_offset - run->header.base_offset;
    struct record_iter iter;
    struct record record;

    record_iter_init(&iter, &run->header, run->payload);
    while (first > 0 && record_iter_next(&iter, &record) &&
           record.offset_delta < first) {
        run->state.is_hidden[run->early_count++] = true;
    }
}

/* limits: the input that render_batch_unpack() has filled. */
static enum err filter_run_chain(struct filter_run *run,
                                 const struct chain_input *chain,
                                 const struct chain_input *limits)
{
    struct chain_input input;
    struct chain_result result;
    enum err err;

    if (chain->members_count == 0) {
        return ERR_NONE;
    }
    input = *chain;
    input.header = &run->header;
    input.payload = run->payload;
    input.bytes_max = limits->bytes_max;
    input.record_bytes_max = limits->record_bytes_max;
    input.view = &run->state;
    err = chain_fetch(&input, run->arena, &result, NULL);
    if (!err && run->filter->wanted.count > 0 &&
        chain == &run->filter->source && result.fates[CHAIN_DROP] > 0) {
        filter_list_failures(run, result.verdicts);
    }
    if (!err && !str_is_null(result.batch)) {
        run->header = result.header;
        run->payload = result.payload;
        run->is_changed = true;
    }
    return err;
}

/* Also checks the records, on which the later stages rely. */
static enum err filter_match(struct filter_run *run)
{
    const struct render_filter *filter = run->filter;
    bool *is_hidden = run->state.is_hidden;
    struct record_iter iter;
    struct record record;
    int32_t last = -1;

    record_iter_init(&iter, &run->header, run->payload);
    for (int32_t i = 0; record_iter_next(&iter, &record); i++) {
        if (record.offset_delta <= last) {
            return ERR_CORRUPT;
        }
        last = record.offset_delta;
        if (i < run->state.end && !is_hidden[i]) {
            is_hidden[i] = !view_decoded_shows(filter->view, &filter->decoder,
                                               &record, &filter->reader);
            run->match_count += !is_hidden[i];
        }
    }
    return last > run->header.last_offset_delta ? ERR_CORRUPT
                                                : record_iter_finish(&iter);
}

/* Replaces the record's value. False: `select` has failed for it. */
static bool filter_select(struct filter_run *run, int32_t index,
                          struct record *record)
{
    const struct topic_view *view = run->filter->view;
    struct render_filtered *out = run->out;
    const struct record whole = *record;
    struct why why;

    if (run->selected_bytes > 3 * run->payload.len + FILTER_GROWTH_BYTES_MAX) {
        why_set(
            &why, ERR_TOO_LARGE,
            "the JSON of the batch has more than %d MiB: select fewer fields",
            FILTER_GROWTH_BYTES_MAX >> 20);
    } else if (!view_decoded_select(view, &run->filter->decoder, record,
                                    run->arena, &why)) {
        run->selected_bytes += record->value.len;
        if (view->select.count > 0) {
            reason_hide(&whole, record, run->arena);
        }
        return true;
    }
    if (out->failures++ == 0) {
        out->failed_record = index;
        out->failed_offset = run->header.base_offset + record->offset_delta;
        out->failed_key = record->key;
        out->failure = arena_str(run->arena, str_of(why.text));
    }
    if (view->stops_on_error) {
        run->state.end = index;
        run->state.halt = CHAIN_HALT_FAILED;
    }
    return false;
}

/* Adds the shown records to the builder, which it begins at the first one. */
static void filter_add_records(struct filter_run *run,
                               struct batch_builder *builder)
{
    struct render_filtered *out = run->out;
    struct record_iter iter;
    struct record record;

    record_iter_init(&iter, &run->header, run->payload);
    for (int32_t i = 0; i < run->state.end && record_iter_next(&iter, &record);
         i++) {
        if (run->state.is_hidden[i] || !filter_select(run, i, &record)) {
            continue;
        }
        if (out->shown_count++ == 0) {
            chain_begin_batch(&run->header, run->payload.len, run->arena,
                              builder);
        }
        chain_add_record(builder, &run->header, &record, record.offset_delta);
        out->shown_end = run->header.base_offset + record.offset_delta + 1;
    }
}

/* The offset of the record with this index. */
static int64_t filter_offset_at(const struct filter_run *run, int32_t index)
{
    struct record record = {0};
    struct record_iter iter;

    record_iter_init(&iter, &run->header, run->payload);
    while (index >= 0 && record_iter_next(&iter, &record)) {
        index--;
    }
    return run->header.base_offset + record.offset_delta;
}

static enum err filter_build(struct filter_run *run, int codec)
{
    struct render_filtered *out = run->out;
    struct batch_builder builder;
    struct str plain;
    enum err err;

    if (run->match_count > 0) {
        filter_add_records(run, &builder);
    }
    if (run->state.halt != CHAIN_HALT_NONE) {
        out->halt = run->state.halt;
        out->end_offset = filter_offset_at(run, run->state.end);
    }
    if (out->shown_count == 0) {
        return ERR_NONE;
    }
    builder.last_offset_delta =
        (int32_t)(out->end_offset - 1 - run->header.base_offset);
    err = batch_builder_finish(&builder, &plain);
    err = err ? err : batch_header_parse(plain.ptr, plain.len, &out->header);
    err = err ? err
              : batch_payload(plain.ptr, &out->header, plain.len, run->arena,
                              &out->payload);
    return err || run->filter->form == RENDER_VERDICTS
               ? err
               : render_batch_pack(plain, codec, run->arena, &out->batch);
}

/* Whether the reader gets all records as they are stored. */
static bool filter_keeps_all(const struct filter_run *run)
{
    size_t count = (size_t)run->header.record_count;

    return run->match_count == run->header.record_count && !run->is_changed &&
           run->state.halt == CHAIN_HALT_NONE &&
           run->filter->view->select.count == 0 &&
           memchr(run->state.is_hidden, 1, count) == NULL;
}

static enum err filter_decide(struct filter_run *run, struct str stored)
{
    struct chain_input limits = {.header = &run->header};
    size_t count = (size_t)run->header.record_count;
    enum err err = render_batch_unpack(stored, &limits, run->arena);

    if (err || count > limits.payload.len) {
        return err ? err : ERR_CORRUPT;
    }
    run->payload = limits.payload;
    run->state.is_hidden = arena_array(run->arena, count, sizeof(bool));
    err = filter_cut(run);
    filter_hide_early(run);
    err = err ? err : filter_run_chain(run, &run->filter->source, &limits);
    err = err ? err : filter_match(run);
    return err || run->match_count == 0
               ? err
               : filter_run_chain(run, &run->filter->own, &limits);
}

enum err render_filter(const struct render_filter *filter, struct str stored,
                       const struct batch_header *header, struct arena *arena,
                       struct render_filtered *out)
{
    struct filter_run run = {
        .filter = filter,
        .arena = arena,
        .state = {.end = header->record_count,
                  .last_try_offset = filter->last_try_offset,
                  .keeps_failures = filter->keeps_failures,
                  .stops_on_error = filter->view->stops_on_error},
        .header = *header,
        .out = out};
    int codec = header->attributes & BATCH_CODEC_MASK;
    bool keeps_codec = filter->form != RENDER_UNMASKED &&
                       (codec != CODEC_ZSTD || filter->takes_zstd);
    enum err err;

    *out =
        (struct render_filtered){.end_offset = batch_last_offset(header) + 1};
    err = filter_decide(&run, stored);
    if (err) {
        return err;
    }
    if (keeps_codec && filter_keeps_all(&run)) {
        out->batch = filter->form == RENDER_VERDICTS ? STR_NULL : stored;
        out->header = *header;
        out->payload = run.payload;
        out->shown_count = header->record_count;
        out->shown_end = header->last_offset_delta + 1 == header->record_count
                             ? out->end_offset
                             : filter_offset_at(&run, out->shown_count - 1) + 1;
    } else {
        err = filter_build(&run, keeps_codec ? codec : CODEC_NONE);
    }
    out->scanned_count = run.state.end - run.early_count;
    return err;
}
