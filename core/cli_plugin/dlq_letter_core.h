/* dlq_letter_core.h - a dead letter is a client's record followed by the
 * broker's notes: headers named tidemark.dlq.NOTE. Pure. */
#ifndef CLI_PLUGIN_DLQ_LETTER_CORE_H
#define CLI_PLUGIN_DLQ_LETTER_CORE_H

#include "wire/batch.h"

/* The value of a note such as "reason"; null: it has none. The last one counts,
 * because a client may have sent a header of the same name. */
struct str dlq_letter_note(const struct record *record, const char *name);
/* When it was set aside; `timestamp` if no note says so. */
int64_t dlq_letter_time(const struct record *record, int64_t timestamp);

/* A copy without the notes, in the arena. */
struct batch_record dlq_letter_strip(const struct record *record,
                                     int64_t timestamp, struct arena *arena);
/* A copy that is set aside again at now_ms, in the arena. reason: replaces the
 * old reason and the notes about its plugin; null: these stay. */
struct batch_record dlq_letter_renew(const struct record *record,
                                     int64_t timestamp, struct str reason,
                                     int64_t now_ms, struct arena *arena);

#endif
