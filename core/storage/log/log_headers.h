/* log_headers.h - reads the batch headers of a pinned range, and little of the
 * records between them. Any thread. */
#ifndef LOG_LOG_HEADERS_H
#define LOG_LOG_HEADERS_H

#include "storage/log/log.h"
#include "wire/batch.h"

enum { LOG_HEADERS_BYTES = 32 << 10 };

struct log_headers {
    const struct log_range *range;
    uint32_t next;  /* where the next batch begins in the range */
    uint32_t ahead; /* private from here on: the size of the next read */
    uint32_t from;  /* the window has the bytes from here ... */
    uint32_t until; /* ... to here */
    uint8_t window[LOG_HEADERS_BYTES];
};

void log_headers_init(struct log_headers *walk, const struct log_range *range);
/* Errors: ERR_NOT_FOUND (no whole batch is left), ERR_DAMAGED, ERR_DISK. */
MUST_USE enum err log_headers_next(struct log_headers *walk,
                                   struct batch_header *out);

#endif
