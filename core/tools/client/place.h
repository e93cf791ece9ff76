/* place.h - turns "first", "10m" or a time into offsets. */
#ifndef CLIENT_PLACE_H
#define CLIENT_PLACE_H

#include "cluster/replica/holdup_core.h"
#include "tools/client/client.h"

enum {
    PLACE_END = -1, /* ListOffsets' special timestamps */
    PLACE_FIRST = -2,
    /* The end for committed readers: before the oldest open transaction. */
    PLACE_STABLE_END = -101,
    /* The two ends without the markers and aborted records right before them.
     * Kafka and older brokers give the ends themselves. */
    PLACE_RECORDS_END = -102,
    PLACE_STABLE_RECORDS_END = -103,
    /* Behind the last marker. Those brokers give the first offset. */
    PLACE_MARKERS_END = -104,
    PLACE_VIEW_POSITION = -105, /* see place_find_view_positions() */
};

/* Asks the leaders for the offset of a time (milliseconds since 1970, or one of
 * the above) in each partition of the topic, into out, in its order. A time
 * after the last record gives the end. After a failover it updates the leaders
 * in the topic's partitions. */
MUST_USE enum err place_find(struct client *client,
                             const struct metadata_response_topic *topic,
                             int64_t timestamp_ms, int64_t *out,
                             struct arena *arena, struct why *why);

/* The same for one of the above, in a cluster that may be in trouble: a
 * partition whose leader does not answer gets -1. */
MUST_USE enum err place_find_known(struct client *client,
                                   const struct metadata_response_topic *topic,
                                   int64_t timestamp_ms, int64_t *out,
                                   struct arena *arena, struct why *why);

/* A topic, and the place for the offset of each of its partitions. */
struct place_topic {
    const struct metadata_response_topic *topic;
    int64_t *offsets;
    bool is_view;           /* out, of PLACE_RECORDS_END */
    struct holdup *holdups; /* out, as `offsets`; may be NULL */
};

/* The same for different topics, with one request to each leader. */
MUST_USE enum err place_find_known_many(struct client *client,
                                        struct place_topic *topics,
                                        size_t count, int64_t timestamp_ms,
                                        struct arena *arena, struct why *why);

/* The same without retries. It returns the last error, but asks all leaders. */
enum err place_find_once(struct client *client, struct place_topic *topics,
                         size_t count, int64_t timestamp_ms,
                         struct arena *arena, struct why *why);

/* The same for views: the offsets up to which the leaders have skipped records
 * for the group since its commits; -1 where they have not. */
MUST_USE enum err place_find_view_positions(struct client *client,
                                            struct str group_id,
                                            struct place_topic *views,
                                            size_t count, struct arena *arena,
                                            struct why *why);

/* Smaller numbers are always offsets: this is in 2001. */
#define PLACE_TIME_MIN INT64_C(1000000000000)

enum place_kind {
    PLACE_TIME,   /* number: for place_find() */
    PLACE_OFFSET, /* number: an offset, or a time where no log is so long */
    PLACE_LAST,   /* number: so many offsets before the end */
};

/* "first", "end", "123", "-100", "10m" (ago), a time or a date. */
struct place {
    enum place_kind kind;
    int64_t number;
    /* "end" is PLACE_STABLE_END; "-100" counts from PLACE_STABLE_RECORDS_END.
     */
    bool is_committed;
};

/* now_ms: since 1970.
 * Errors: ERR_INVALID, why says what is accepted. */
MUST_USE enum err place_parse(const char *text, int64_t now_ms,
                              struct place *out, struct why *why);

/* The offset of the place in each partition of the topic, into out, in its
 * order.
 *
 * inside: an offset must lie in the log or at its end.
 * Errors: ERR_OFFSET_OUT_OF_RANGE, and those of place_find(). */
MUST_USE enum err place_offsets(struct client *client,
                                const struct metadata_response_topic *topic,
                                const struct place *place, bool inside,
                                int64_t *out, struct arena *arena,
                                struct why *why);

#endif
