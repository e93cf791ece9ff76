/* checkpoint_record.h - the record in which a pipeline's worker stores its
 * checkpoint beside its state.
 *
 * It is a tombstone with the empty key, so readers of the state skip it. Its
 * first header has the checkpoint. Compaction keeps the last such record for
 * ever. That goes by the record alone, so it holds on a mirror's copy too. */
#ifndef WIRE_CHECKPOINT_RECORD_H
#define WIRE_CHECKPOINT_RECORD_H

#include "wire/batch.h"

#define CHECKPOINT_HEADER "tidemark.checkpoint"

/* Points into the record. Null: it is another record. */
static inline struct str checkpoint_record_text(const struct record *record)
{
    struct record_header header;
    struct reader in;

    if (!str_eq(record->key, STR_LIT("")) || record->headers_count == 0) {
        return STR_NULL;
    }
    reader_init(&in, record->headers.ptr, record->headers.len);
    return record_header_next(&in, &header) &&
                   str_eq(header.key, STR_LIT(CHECKPOINT_HEADER))
               ? header.value
               : STR_NULL;
}

#endif
