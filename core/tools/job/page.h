/* page.h - fetches the newest or the oldest records in ranges of offsets. */
#ifndef BROWSE_PAGE_H
#define BROWSE_PAGE_H

#include "tools/job/merge_core.h"
#include "tools/client/client.h"
#include "plugin/view/where_miss.h"
#include "tools/client/schema_lookup.h"

/* Borrows everything. */
struct page {
    struct client *client;
    const struct metadata_response_topic *topic; /* with all its partitions */
    struct where_miss *filter;
    struct schema_lookup *schemas;
    size_t field_bytes_max; /* see record_json_write_fields() */
    bool is_backward;
    int32_t wanted;
    /* The search ends after the chunks in which it has fetched so much, or when
     * the time is over. */
    int64_t fetched_bytes_max;
    int64_t deadline_ms;
    /* One for each partition. Out: the offsets that the page has not passed. */
    struct merge_range *ranges;

    struct list rows; /* out from here on: of struct merge_row, oldest first */
    int32_t rows_count;
    int64_t searched_count; /* of records */
    int64_t fetched_bytes;
    bool is_partial; /* a limit has ended the search */
};

/* The page needs page_print() or page_drop(), also after an error.
 * Errors: those of receiver_poll(). */
MUST_USE enum err page_read(struct page *page, struct why *why);
/* Prints a line for each row, and frees them. */
void page_print(struct page *page);
void page_drop(struct page *page);

#endif
