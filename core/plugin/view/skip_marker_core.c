/* skip_marker_core.c - see skip_marker_core.h.
 *
 * Some clients advance by only one offset for each marker behind them. To find
 * them, a connection watches one partition until the client fetches it again.
 */
#include "plugin/view/skip_marker_core.h"

enum {
    SKIP_AHEAD_VERSION = 11,
    SKIP_PATIENCE_MIN = 16,
    SKIP_PATIENCE_MAX = 1 << 20,
};

static void skip_marker_observe(struct skip_client *client,
                                const struct skip_scan *scan)
{
    const struct skip_scan *watched = &client->watched;

    if (client->is_watching && watched->partition == scan->partition &&
        uuid_eq(watched->view_id, scan->view_id)) {
        client->needs_ahead = scan->fetch_offset == watched->fetch_offset + 1;
        client->is_watching = false;
    }
}

/* The client may never fetch the watched partition again, so the connection
 * turns to another one after a while. That while doubles, until it is longer
 * than a round over all of the client's partitions. */
static void skip_marker_watch(struct skip_client *client,
                              const struct skip_scan *scan)
{
    if (scan->scanned_end - scan->fetch_offset == 1) {
        return; /* every client advances by one here */
    }
    if (client->is_watching) {
        if (++client->waited < client->patience) {
            return;
        }
        client->patience =
            MIN(2 * client->patience, (uint32_t)SKIP_PATIENCE_MAX);
    }
    client->patience = MAX(client->patience, (uint32_t)SKIP_PATIENCE_MIN);
    client->is_watching = true;
    client->watched = *scan;
    client->waited = 0;
}

/* The time is 0, because that of a skipped record is not the reader's business.
 */
static void skip_marker_build(const struct skip_scan *scan, int64_t base_offset,
                              uint8_t out[MARKER_BYTES])
{
    int64_t delta = scan->scanned_end - 1 - base_offset;

    marker_write(out, -1, -1, &(struct control_marker){.type = CONTROL_COMMIT});
    batch_set_base_offset(out, base_offset);
    batch_set_leader_epoch(out, scan->leader_epoch);
    /* Compaction can leave a larger gap. The next marker continues. */
    bytes_put_i32(out + BATCH_LAST_OFFSET_DELTA_AT,
                  (int32_t)MIN(delta, (int64_t)INT32_MAX));
    batch_seal(out);
}

bool skip_marker_write(struct skip_client *client, int16_t fetch_version,
                       const struct skip_scan *scan, uint8_t out[MARKER_BYTES])
{
    skip_marker_observe(client, scan);
    if (scan->scanned_end <= MAX(scan->fetch_offset, scan->sent_end)) {
        return false;
    }
    if (fetch_version >= SKIP_AHEAD_VERSION || client->needs_ahead) {
        skip_marker_build(scan, scan->scanned_end - 1, out);
        return true;
    }
    if (scan->sent_end > scan->fetch_offset) {
        return false;
    }
    skip_marker_watch(client, scan);
    skip_marker_build(scan, scan->fetch_offset - 1, out);
    return true;
}
