/* memo_core.h - the facts about serializers that a receipt keeps for a retry.
 *
 * With them, a retry gets the verdicts of the first try even if the plugins
 * were replaced in between. A memo holds no records.
 *
 * Pure; any thread. */
#ifndef ROUTE_MEMO_CORE_H
#define ROUTE_MEMO_CORE_H

#include "plugin/route/letter_core.h"

/* Causes beyond so many bytes are left out, and read back as unknown. */
enum { MEMO_BYTES_MAX = 16 << 10 };

struct memo {
    /* Keeps other records from passing unchecked under the same sequence. */
    uint32_t checksum;
    bool is_changed; /* by on_produce(), which therefore has to run again */
    /* By index, set for dead letters only. NULL: the batch has none. */
    struct letter_cause *causes;
};

/* Covers keys, values and headers. Some clients renew timestamps in a retry. */
uint32_t memo_checksum(const struct cut_source *sent);
/* The bytes for the receipt, in the arena. */
struct str memo_encode(const struct memo *memo, const struct cut_plan *plan,
                       struct arena *arena);
/* The texts of *out point into bytes. Errors: ERR_MALFORMED. */
MUST_USE enum err memo_decode(struct str bytes, const struct cut_plan *plan,
                              struct arena *arena, struct memo *out);

#endif
