/* skip_marker_core.h - the batch that moves a consumer over skipped records.
 *
 * It looks like the COMMIT marker of a transaction without a producer, and has
 * one of two forms. Each form breaks some clients; README.md names them.
 *
 *   ahead    lies at the last scanned offset; for Fetch 11 and later
 *   behind   has its record before the fetch offset, and reaches to the last
 *            scanned offset; for older versions
 *
 * Pure. */
#ifndef VIEW_SKIP_MARKER_CORE_H
#define VIEW_SKIP_MARKER_CORE_H

#include "base/uuid.h"
#include "wire/marker.h"

/* The part of one partition that an answer to a Fetch covers. */
struct skip_scan {
    struct uuid view_id;
    int32_t partition;
    int64_t fetch_offset;
    /* Behind the last scanned batch; at most fetch_offset if there is none. */
    int64_t scanned_end;
    int32_t leader_epoch; /* of that batch */
    /* Behind the last batch that is sent; at most fetch_offset if none is. */
    int64_t sent_end;
};

/* The state of one connection. Zero is a new connection. Private. */
struct skip_client {
    bool needs_ahead; /* it ignores the end of a marker behind it */
    bool is_watching;
    struct skip_scan watched; /* was answered with a marker behind */
    uint32_t waited;          /* other such answers since then */
    uint32_t patience;        /* when it has waited so long, it gives up */
};

/* Call it once for each partition of a view in an answer. Returns whether it
 * has written a marker, which goes behind the partition's batches. */
bool skip_marker_write(struct skip_client *client, int16_t fetch_version,
                       const struct skip_scan *scan, uint8_t out[MARKER_BYTES]);

#endif
