/* request_counts.h - how many requests came, and which errors their answers
 * had.
 *
 * One for each loop, which alone counts there; any thread reads. */
#ifndef WIRE_REQUEST_COUNTS_H
#define WIRE_REQUEST_COUNTS_H

#include "base/counter.h"
#include "base/errors.h"
#include "base/mechanism.h"
#include "wire/apis.h"

enum { REQUEST_COUNTS_CODES = ERR_WIRE_MAX + 2 }; /* the first is -1 */

struct request_counts {
    struct counter requests[API_KEY_MAX + 1]; /* by key */
    /* By key and by code + 1. An answer has a code for each partition, group or
     * topic. */
    struct counter errors[API_KEY_MAX + 1][REQUEST_COUNTS_CODES];
    /* By key: requests that exceeded a quota, and their throttle times. */
    struct counter throttled[API_FETCH + 1];
    struct counter throttled_ms[API_FETCH + 1];
    struct counter denied;     /* checks of a right that failed */
    struct counter would_deny; /* the same, but the mode "audit" allowed them */
    /* By mechanism; the last are those with a client certificate. */
    struct counter logins[MECHANISM_COUNT + 1];
    struct counter failed_logins[MECHANISM_COUNT + 1];
};

#endif
