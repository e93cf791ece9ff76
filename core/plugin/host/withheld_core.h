/* withheld_core.h - tells a withheld value from a tombstone.
 *
 * A mask that cannot handle a value withholds it: the reader gets null and the
 * header tidemark.mark. A null without a new mark is the plugin's intended
 * answer. Pure; any thread. */
#ifndef PLUGIN_WITHHELD_CORE_H
#define PLUGIN_WITHHELD_CORE_H

#include "plugin/tm/tm_fate.h"
#include "wire/batch.h"

/* Mirrors of other releases compare these marks, so they must not change. */
#define WITHHELD_BY_DECODE   "decode failed: see `tidemark plugin errors`"
#define WITHHELD_BY_ON_FETCH "on_fetch failed: see `tidemark plugin errors`"

/* The mark with which plugins have withheld the value of `before`. Null: they
 * have not withheld it. */
struct str withheld_find_reason(const struct record *before,
                                const struct record *after);
/* For a reader that has only the fetched record: whether its value is null, and
 * its last mark is the broker's or redact's. Tombstones can have other marks.
 */
bool withheld_is_evident(const struct record *fetched);
/* Adds a mark if withheld_is_evident() would misjudge the fetched record. */
void withheld_clarify(const struct record *stored, struct record *fetched,
                      struct arena *arena);

#endif
