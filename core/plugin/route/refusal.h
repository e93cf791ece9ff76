/* refusal.h - tells a client why its batch was refused, and for which records
 * (KIP-467). Any thread. */
#ifndef ROUTE_REFUSAL_H
#define ROUTE_REFUSAL_H

#include "base/why.h"
#include "wire/validate.h"

/* Older versions of Produce have no INVALID_RECORD and no texts. */
enum { REFUSAL_PRODUCE_VERSION = 8 };

/* Zero is an empty refusal. */
struct refusal {
    struct why why;
    struct validate_error *errors; /* at most VALIDATE_ERRORS_MAX */
    int32_t errors_count;
    /* For an accepted batch of our command line: see sift_report(). */
    struct str report;
};

/* Lists a record; the first one also sets `why`. Indexes must rise, because
 * librdkafka walks the list only once. text: copied into the arena. */
void refusal_blame(struct refusal *refusal, struct arena *arena, int32_t index,
                   const char *text);
/* Copies the list and its texts into the arena. */
void refusal_copy(const struct refusal *from, struct arena *arena,
                  struct refusal *out);

#endif
