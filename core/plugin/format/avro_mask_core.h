/* avro_mask_core.h - hides fields of an Avro value, and copies the other bytes.
 *
 * A hidden field becomes the first of these that its type allows: the rule's
 * text, null, absent (in a map), a zero. That never depends on its old value.
 */
#ifndef FORMAT_AVRO_MASK_CORE_H
#define FORMAT_AVRO_MASK_CORE_H

#include "plugin/format/avro_core.h"
#include "plugin/format/mask_core.h"

/* Adds the value at an opened cursor to the output. */
void avro_mask_write(struct mask *mask, struct avro_cursor *cursor,
                     const struct avro_type *type, struct mask_place place);

/* The zero that the rule puts into a field of this type, for people. Null: the
 * field gets the text or null. */
struct str avro_mask_name_zero(const struct avro_type *type,
                               const struct mask_rule *rule);

#endif
