/* view_decoded.h - applies a view to values that may have a registered schema.
 */
#ifndef VIEW_VIEW_DECODED_H
#define VIEW_VIEW_DECODED_H

#include "plugin/format/decoder.h"
#include "plugin/view/topic_view_core.h"

/* topic_view_shows() for the decoded value. */
bool view_decoded_shows(const struct topic_view *view,
                        const struct decoder *decoder,
                        const struct record *record,
                        const struct condition_reader *reader);
/* select_apply() likewise. Only the result stays in the arena. Avro and
 * Protobuf become JSON, so they lose the header that names their schema. */
MUST_USE enum err view_decoded_select(const struct topic_view *view,
                                      const struct decoder *decoder,
                                      struct record *record,
                                      struct arena *arena, struct why *why);

#endif
