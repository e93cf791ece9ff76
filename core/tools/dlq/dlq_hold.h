/* dlq_hold.h - reads a compacted topic to find the records that are later than
 * its dead letters. dlq_hold_core.h has the rules.
 *
 * It watches only the keys of the next DLQ_HOLD_KEYS_MAX waiting letters, so
 * its memory does not grow with the topic. For more keys it reads the topic
 * again. Before each round it reads the records that have arrived meanwhile. */
#ifndef CLI_PLUGIN_DLQ_HOLD_H
#define CLI_PLUGIN_DLQ_HOLD_H

#include "tools/dlq/dlq_fix.h"
#include "tools/dlq/dlq_topic.h"

enum { DLQ_HOLD_KEYS_MAX = 190000 }; /* about 25 MiB */

struct dlq_hold;

/* All borrowed. */
struct dlq_hold_options {
    struct dlq_topic *dlq;
    struct dlq_fix *fix;
    int64_t producer_id; /* of this replay; -1: it has none */
    /* Called often while it reads; an error ends the reading. done and total
     * count offsets of the topic. */
    enum err (*progress)(void *arg, int64_t done, int64_t total);
    void *arg;
};

/* out: NULL if the topic is not compacted.
 * Errors: those of client_topic() and configs_ask(); ERR_INVALID (the broker
 *         does not tell the topic's configs). */
MUST_USE enum err dlq_hold_open(const struct dlq_hold_options *options,
                                struct dlq_hold **out, struct why *why);
/* hold: NULL is accepted. */
void dlq_hold_close(struct dlq_hold *hold);

/* Reads the topic to its end for these consecutive letters of one partition.
 * It may be called again after an error. */
MUST_USE enum err dlq_hold_read(struct dlq_hold *hold,
                                const struct dlq_item *items, int32_t count,
                                struct why *why);
/* After dlq_hold_read() for the item: why it is held back; null: it is not. */
struct str dlq_hold_check(struct dlq_hold *hold, const struct dlq_item *item,
                          int64_t now_ms);

#endif
