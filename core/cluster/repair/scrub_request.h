/* scrub_request.h - verifies ranges of copies now, and describes their batches.
 *
 * A request works through its ranges for half a second, or up to its bytes, and
 * the caller asks again for the rest. So nothing goes on when the caller is
 * gone. One slice may take much longer, such as the rebuild of a large index:
 * the caller then comes back with the request's ticket. Control loop. */
#ifndef SCRUB_SCRUB_REQUEST_H
#define SCRUB_SCRUB_REQUEST_H

#include "cluster/repair/compare_core.h"
#include "cluster/repair/scrub.h"

enum scrub_detail {
    SCRUB_SUMS,    /* of the batches' hashes, for each bucket of offsets */
    SCRUB_BATCHES, /* each batch; the range ends after one slice */
    SCRUB_RECORDS, /* the same, with the hashes of their records */
};

struct scrub_range {
    struct uuid topic_id; /* zero: the metadata, as small files */
    int32_t partition;
    bool checks_files; /* first the small files */
    int64_t from;
    int64_t to;
    enum scrub_detail detail;
    /* Sums are of the batches that end in [sum_from, sum_to). The buckets are
     * sum_width offsets wide, and the first one begins at sum_from. */
    int64_t sum_from;
    int64_t sum_to;
    int64_t sum_width;
};

/* Of one slice; storage/log/verify.h explains the offsets. */
struct scrub_result {
    size_t index; /* of the range */
    const struct scrub_range *range;
    bool is_of_files;
    bool is_compacted;
    int64_t begin;
    int64_t damaged;
    int64_t next;
    int64_t read_bytes;
    enum err err;    /* the range has ended; never ERR_BUSY */
    struct str text; /* of the error, or about rebuilt files; or null */
    const struct damage_list *lacks; /* NULL: nothing */
    /* A sum has its bucket in `from`, and its value in `hash`. */
    struct compare_batch *batches;
    size_t count;
    struct scrub_result *later;
};

struct scrub_request;

/* ranges: copied. The request is freed by scrub_request_free(), or a minute
 * after its end if nobody waits for it. */
struct scrub_request *scrub_request_start(struct scrub *scrub,
                                          const struct scrub_range *ranges,
                                          size_t count, int64_t max_bytes);
int64_t scrub_request_ticket(const struct scrub_request *request);
/* NULL: there is none, or somebody waits for it. */
struct scrub_request *scrub_request_find(struct scrub *scrub, int64_t ticket);
/* Calls wake once, in a later turn: when the request has ended, or after
 * timeout_ms. After the end, the caller must free the request. */
void scrub_request_wait(struct scrub_request *request, int64_t timeout_ms,
                        void (*wake)(void *arg, bool has_ended), void *arg);
/* After its end. A list, in the order of the slices. */
const struct scrub_result *
scrub_request_results(const struct scrub_request *request);
void scrub_request_free(struct scrub_request *request);

#endif
