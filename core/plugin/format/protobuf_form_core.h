/* protobuf_form_core.h - turns the short form of a well-known type, such as
 * "1.5s", into the object with its fields.
 * Source: protobuf.dev, "ProtoJSON Format". */
#ifndef FORMAT_PROTOBUF_FORM_CORE_H
#define FORMAT_PROTOBUF_FORM_CORE_H

#include "plugin/format/encoding_core.h"
#include "plugin/format/logical_core.h"

/* out: borrows from the value and from the writer's arena. It may change
 * e->is_text and e->form, which the caller restores.
 * type: LOGICAL_TIMESTAMP, or a later kind. */
bool protobuf_form_expand(struct encoding *e, const struct logical_type *type,
                          const struct datum *value, struct datum *out);
/* Refuses a Timestamp or Duration that is out of range. bytes: the
 * written message, which may also have another type. */
bool protobuf_form_check(struct encoding *e, const struct logical_type *type,
                         struct str bytes);

#endif
