/* records_fetch.h - the records of a partition as a consumer gets them: for
 * views, and for callers who may not see the stored bytes of a masked topic.
 *
 * It sends Fetch requests as the caller, and opens no file. So the broker
 * decides what is shown, and no hidden byte enters this process. */
#ifndef SQL_RECORDS_FETCH_H
#define SQL_RECORDS_FETCH_H

#include "tools/client/receiver.h"
#include "tools/sql/records_row.h"

/* The client that all cursors share. Zero is valid but for the folder. */
struct records_consumer {
    const char *folder;    /* of the broker; borrowed */
    struct client *client; /* private from here on; NULL until it is needed */
    struct metadata_response_topic *topic; /* that was read last */
    struct arena arena;                    /* of that */
};

/* Set the members up to is_backward; the rest begins as zero. */
struct records_fetch {
    struct records_range range; /* below the last stable offset */
    int64_t tiered_end;         /* records below may come from the store */
    bool is_backward;
    struct records_row row;   /* out; the size of its batch is -1 */
    struct record record;     /* out; valid until the next call */
    struct receiver receiver; /* private from here on */
    struct receiver_partition partition;
    int64_t span;  /* the offsets of the next load, if it goes backwards */
    int64_t first; /* the kept records are all from this offset on */
    struct records_fetched *kept;
    size_t count;
    size_t capacity;
    size_t given;
    size_t bytes;
    struct arena arena; /* of the kept records */
};

/* consumer and topic: borrowed. records_fetch_fini() always follows.
 * Errors: those of folder_connect(), client_topic_for() and place_find(). */
MUST_USE enum err records_fetch_start(struct records_fetch *fetch,
                                      struct records_consumer *consumer,
                                      struct str topic, int32_t partition,
                                      struct why *why);
/* Errors: ERR_NOT_FOUND (the end), ERR_TIMEOUT (the broker gives no further
 * record), and those of receiver_poll(). */
MUST_USE enum err records_fetch_next(struct records_fetch *fetch,
                                     struct why *why);
void records_fetch_fini(struct records_fetch *fetch);
void records_consumer_fini(struct records_consumer *consumer);

#endif
