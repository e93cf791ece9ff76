/* dlq_reason_core.h - groups dead letters by their reason. Pure.
 *
 * Reasons often quote a record. So the pattern of a reason has * in place of
 * each quoted text and each word with a digit, and reasons of one pattern are a
 * group: `x.lua:3: order 17 has no "id"` gives `x.lua:3: order * has no "*"`.
 */
#ifndef CLI_PLUGIN_DLQ_REASON_CORE_H
#define CLI_PLUGIN_DLQ_REASON_CORE_H

#include "base/str.h"

enum { DLQ_PATTERN_BYTES_MAX = 400, DLQ_GROUPS_MAX = 50 };

/* A pattern is UTF-8, and is its own pattern. */
struct dlq_pattern {
    char text[DLQ_PATTERN_BYTES_MAX];
    size_t bytes;
};

/* Returns the text of the pattern. */
struct str dlq_pattern_of(struct str reason, struct dlq_pattern *out);

struct dlq_group {
    struct dlq_pattern pattern;
    int64_t letters;
    int64_t first_at_ms;
    int64_t last_at_ms;
};

/* Zero has counted nothing. */
struct dlq_groups {
    struct dlq_group items[DLQ_GROUPS_MAX]; /* the most letters first */
    int32_t count;
    int64_t others; /* letters whose pattern came when all groups were taken */
};

/* at_ms: when the letter was set aside. */
void dlq_groups_add(struct dlq_groups *groups, struct str reason,
                    int64_t at_ms);

#endif
