/* render_filter.h - one stored batch as the reader of a view gets it.
 *
 * It keeps its base offset, last offset, producer, epoch and compression. Only
 * a batch that halts at a record ends before that record. */
#ifndef ROUTE_RENDER_FILTER_H
#define ROUTE_RENDER_FILTER_H

#include "metadata/model/queue_range_core.h"
#include "plugin/host/chain.h"
#include "plugin/render/routed_core.h"
#include "plugin/view/topic_view_core.h"

enum render_form {
    RENDER_BATCHES,
    RENDER_VERDICTS, /* the reader needs no batches */
    RENDER_UNMASKED, /* for dead letters: only decoded, and not compressed */
};

struct render_filter {
    const struct topic_view *view;
    struct condition_reader reader;
    struct decoder decoder;
    /* Only members, context and partition are set. No member is absent. */
    struct chain_input source;
    struct chain_input own;
    int64_t first_offset;    /* earlier records are left out */
    int64_t last_try_offset; /* as in struct chain_view */
    bool keeps_failures;     /* likewise */
    bool takes_zstd;
    struct queue_ranges wanted; /* other records are left out; empty: none is */
    enum render_form form;
};

/* Its texts are in the arena, or in the stored batch. */
struct render_filtered {
    struct str batch;     /* null: no record is shown */
    int64_t end_offset;   /* it has decided about all records below it */
    enum chain_halt halt; /* why that is not the end of the batch */
    int32_t scanned_count;
    int32_t shown_count;
    int64_t shown_end;          /* behind the last shown record; 0: none */
    struct batch_header header; /* of the shown records ... */
    struct str payload;         /* ... which are not compressed here */
    struct routed_list failed;  /* with `wanted`: in the source's plugins */
    /* The records that `select` failed for, and the first of them. */
    int32_t failures;
    int32_t failed_record;
    int64_t failed_offset;
    struct str failed_key;
    struct str failure;
};

/* stored: a batch of data, parsed into header.
 * Errors: ERR_CORRUPT, and those of batch_payload() and chain_fetch(). */
MUST_USE enum err render_filter(const struct render_filter *filter,
                                struct str stored,
                                const struct batch_header *header,
                                struct arena *arena,
                                struct render_filtered *out);

#endif
