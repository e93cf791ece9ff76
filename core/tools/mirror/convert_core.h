/* convert_core.h - turns the batches of a source into those of its copy.
 *
 * The result begins at the copy's end and has no gap, and each record keeps its
 * offset. Pure. */
#ifndef MIRROR_CONVERT_CORE_H
#define MIRROR_CONVERT_CORE_H

#include "base/why.h"
#include "wire/describe_producers.h"

/* Each 2^31 offsets of a gap take a segment, until the log start follows. */
#define CONVERT_GAP_MAX (INT64_C(1) << 42)

/* The value is left out, because a source's mask may change it. */
struct convert_record {
    int64_t offset;       /* -1: there is none */
    uint64_t fingerprint; /* of its timestamp, its key and its batch's base */
    int64_t producer_id;  /* -1: none, or a restore has removed it */
};

struct convert {
    int64_t end; /* of the copy, with all converted batches */
    /* One below the end until the source has confirmed `last`. Above the end if
     * the source has deleted the offsets between them. */
    int64_t fetch_offset;
    struct convert_record last;
    /* The copy's producers; needed only for such deleted offsets. */
    const struct describe_producers_response_producer_state *producers;
    int32_t producers_count;
    int32_t epoch;        /* out: the highest leader epoch that it has seen */
    int64_t epoch_offset; /* out: of the first batch with that epoch */
    bool has_gap; /* out: the source has compacted offsets of the last answer */
    bool may_withhold; /* see reason_is_old_null() */
    bool was_cut;      /* the last answer had only a part of a batch */
};

/* Notes the copy's last batch, which the source must then confirm.
 * Errors: ERR_TORN (no batch), ERR_CORRUPT. */
MUST_USE enum err convert_expect(struct convert *convert, struct str batch);

/* Converts the answer to a fetch at fetch_offset, and moves both offsets.
 * fetched: changed in place. out: a part of it, or in the arena; may be empty.
 * Errors: ERR_INVALID (the topic must stop); ERR_CORRUPT (the answer is wrong,
 *         but another may be right); ERR_POLICY_VIOLATION (the next batch has
 *         an old null). The caller must then begin anew. */
MUST_USE enum err convert_answer(struct convert *convert, struct str fetched,
                                 int64_t high_watermark, struct arena *arena,
                                 struct str *out, struct why *why);

#endif
