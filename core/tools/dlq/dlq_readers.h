/* dlq_readers.h - finds a reader that would get an appended job twice.
 *
 * Unlike a record that a serializer has set aside, a job was in its topic
 * before. */
#ifndef DLQ_DLQ_READERS_H
#define DLQ_DLQ_READERS_H

#include "tools/dlq/dlq_topic.h"

/* Finds a group or pipeline beside `owner` that reads the topic or its views,
 * as far as the caller may describe them. out: its group id, in the arena of
 * `dlq`; null: there is none. Errors: a broker has not listed its groups. */
MUST_USE enum err dlq_readers_find(struct dlq_topic *dlq, struct str owner,
                                   struct str *out, struct why *why);

#endif
