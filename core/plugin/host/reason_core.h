/* reason_core.h - the reasons that records carry in their headers: marks, and
 * those of dead letters. Pure; any thread. */
#ifndef PLUGIN_REASON_CORE_H
#define PLUGIN_REASON_CORE_H

#include "wire/batch.h"

/* Readers get these marks for an error, whose text may quote the value. */
#define REASON_DECODE_FAILED   "decode failed: see `tidemark plugin errors`"
#define REASON_ON_FETCH_FAILED "on_fetch failed: see `tidemark plugin errors`"

enum {
    REASON_LEVEL = 12
}; /* from this feature level on, no old null is sent */

/* The text of the record's last header tidemark.mark. Null: it has none. */
struct str reason_last_mark(const struct record *record);
/* Whether a mask has put the text of its mark in the place of the value. */
bool reason_is_withheld(const struct record *record);
/* Whether a broker before 0.12 has sent null for a value that a plugin failed
 * for. A copy of such a record would delete its key. */
bool reason_is_old_null(const struct record *record);

/* Leaves only the file and line of each reason that quotes data which `masked`
 * has lost. It compares texts, so it misses data that a plugin has encoded, for
 * example as Base64. The headers of `masked` may move to the arena. */
void reason_hide(const struct record *whole, struct record *masked,
                 struct arena *arena);

#endif
