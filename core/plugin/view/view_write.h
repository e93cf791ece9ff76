/* view_write.h - the canonical form of a view, for storing and comparing.
 *
 * It is JSON in the shape of the config, without serializers and state:
 *
 *   {"from":"orders","on_error":"stop","select":["id"],"tombstones":false,
 *    "where":{"value.country":["DE","FR"],"value.total":{"min":100}}}
 *
 * Names and lists are sorted, and a single value is a list. So two spellings of
 * a view give the same text. Any thread. */
#ifndef VIEW_VIEW_WRITE_H
#define VIEW_VIEW_WRITE_H

#include "plugin/view/topic_view_core.h"

enum { VIEW_BYTES_MAX = 64 << 10 }; /* of this form */

/* view: of view_take_one() or view_read(). The text is in the arena. */
struct str view_write(const struct topic_view *view, struct arena *arena);

#endif
