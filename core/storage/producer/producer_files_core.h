/* producer_files_core.h - producers' state as bytes: Kafka's and ours.
 *
 * Both are as of an offset: what lies at or above it is left out, and so are
 * producers of whom nothing is in the log. Pure. Source: Apache Kafka's
 * ProducerStateManager. */
#ifndef LOG_PRODUCER_FILES_CORE_H
#define LOG_PRODUCER_FILES_CORE_H

#include "storage/producer/producer_state_core.h"

enum { PRODUCER_FILES_EMPTY_BYTES = 4 }; /* ours, without any producer */

/* Kafka's .snapshot, version 1: the last batch of each. From mem_. */
char *producer_files_encode_kafka(const struct producer_state *state,
                                  int64_t before_offset, size_t *bytes);
/* Ours: all that is remembered, the longest silent first. From mem_. */
char *producer_files_encode_deep(const struct producer_state *state,
                                 int64_t before_offset, size_t *bytes);
/* Replace what is there. saved_ms: the time at which the producers count as
 * last seen, because Kafka's format lacks it.
 * Errors: ERR_CORRUPT (nothing was changed). */
MUST_USE enum err producer_files_decode_kafka(struct producer_state *state,
                                              struct str bytes,
                                              int64_t saved_ms);
MUST_USE enum err producer_files_decode_deep(struct producer_state *state,
                                             struct str bytes);

#endif
