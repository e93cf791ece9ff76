/* state_record_core.h - an entry of a pipeline's state as a record of
 * NAME.state.
 *
 *   key, value      the entry's; a null value deletes it
 *   header "type"   "json"; without it, the value is a string
 *   header "due"    milliseconds since 1970, as text; without it, never
 *
 * A tombstone with the empty key marks the start of a worker, or has a
 * checkpoint (wire/checkpoint_record.h). Pure. */
#ifndef PIPELINE_STATE_RECORD_CORE_H
#define PIPELINE_STATE_RECORD_CORE_H

#include "base/decimal.h"
#include "plugin/tm/store_core.h"
#include "wire/batch.h"

struct state_record {
    struct batch_record record; /* points into the entry, and to the rest */
    struct record_header headers[2];
    char due[DECIMAL_BYTES_MAX];
};

void state_record_write(const struct store_entry *entry, int64_t now_ms,
                        struct state_record *out);
/* The entry points into the record. */
struct store_entry state_record_read(const struct record *record);

#endif
