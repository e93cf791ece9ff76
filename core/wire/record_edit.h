/* record_edit.h - changes a record that was read from a batch. Any thread. */
#ifndef WIRE_RECORD_EDIT_H
#define WIRE_RECORD_EDIT_H

#include "wire/batch.h"

/* Writes one header as a record stores it. */
void record_edit_write_header(struct writer *out,
                              const struct record_header *header);
/* Appends a header. The record's headers move to the arena. value: not null. */
void record_edit_add_header(struct record *record, const char *name,
                            struct str value, struct arena *arena);
/* The key, value and headers of a record that is not in a batch yet. A list of
 * headers is encoded in the arena. */
struct record record_edit_of(const struct batch_record *record,
                             struct arena *arena);

#endif
