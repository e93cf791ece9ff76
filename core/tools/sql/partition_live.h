/* partition_live.h - SQL functions for what partitions are like now.
 *
 * live_high_watermark(topic, partition), live_log_start, live_bytes,
 * live_last_stable_offset, live_records_end, live_markers_end, live_gaps_end,
 * live_local_start, live_tiered_end, live_tiered_bytes, live_newest_at,
 * live_last_read_at, live_opened_end and live_lowest_read give the member of
 * that name of the broker's row, or NULL where it has none. They ask the broker
 * when they are first called, so a query that does not need them costs nothing:
 * first for the one topic, and for all topics at once when a query needs many.
 */
#ifndef SQL_PARTITION_LIVE_H
#define SQL_PARTITION_LIVE_H

#include "tools/sql/source.h"

struct sqlite3;
struct partition_live;

/* Adds the functions. source: borrowed until the end. */
struct partition_live *partition_live_open(struct sqlite3 *db,
                                           const struct sql_source *source);

/* The committed records of a partition. */
struct partition_range {
    int64_t log_start;
    int64_t high_watermark; /* -1: no leader has answered for it */
    int64_t records_end;    /* without the markers at the end; or -1 */
    int64_t stable_offset;  /* no transaction below it is open */
    int64_t local_start;    /* on the leader's disk */
    int64_t tiered_end;     /* -1: it is not tiered */
    bool can_tier;          /* all its brokers know the verb log.tiered */
    /* The leader's disk, valid until partition_live_close(). NULL: the local
     * copy has all these records. */
    struct disk *remote;
    int64_t remote_id; /* of that broker, or -1 */
    /* Of a view, the topic that has these offsets and the files; null
     * otherwise. Valid until partition_live_forget(). Not for messages: the
     * viewer may have no right to see it. */
    struct str view_of;
};

/* The broker is asked as for the functions.
 * Errors: ERR_NOT_FOUND (no such partition), and those of the source. */
MUST_USE enum err partition_live_range(struct partition_live *live,
                                       struct str topic, int64_t partition,
                                       struct partition_range *out,
                                       struct why *why);
/* Whether the lag of a partition was unknown since the last call, or the query
 * has called live_note_unknown(). */
bool partition_live_take_unknown_lag(struct partition_live *live);
/* The next call asks the broker anew. */
void partition_live_forget(struct partition_live *live);
/* After the connection was closed. live: NULL is accepted. */
void partition_live_close(struct partition_live *live);

#endif
