/* protobuf_mask_core.h - hides fields of a Protobuf value, removes all unknown
 * fields, and copies the other bytes.
 *
 * Each occurrence of a hidden field is replaced or removed, also if a later one
 * overrides it. */
#ifndef FORMAT_PROTOBUF_MASK_CORE_H
#define FORMAT_PROTOBUF_MASK_CORE_H

#include "plugin/format/mask_core.h"
#include "plugin/format/protobuf_core.h"

/* Adds a message from protobuf_open() to the output. */
void protobuf_mask_write(struct mask *mask,
                         const struct protobuf_found *message,
                         struct mask_place place);

/* The zero that readers find in the hidden field, for people. Null: it gets the
 * rule's text, or readers can tell that it is absent. */
struct str protobuf_mask_name_zero(const struct protobuf_field *field,
                                   const struct mask_rule *rule);

/* Whether a path may skip the type's own fields, as for a Struct or an Any. */
bool protobuf_mask_is_wrapper(const struct protobuf_type *type);

#endif
