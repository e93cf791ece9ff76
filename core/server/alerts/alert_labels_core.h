/* alert_labels_core.h - the columns of an alert's query as labels. Pure. */
#ifndef ALERTS_ALERT_LABELS_CORE_H
#define ALERTS_ALERT_LABELS_CORE_H

#include "base/arena.h"
#include "base/err.h"

enum {
    ALERT_COLUMNS_MAX = 16,
    ALERT_LABEL_NAME_BYTES_MAX = 64,
    ALERT_LABEL_BYTES_MAX = 255,
};

/* Whether the column has the alert's number, and is not a label. */
bool alert_labels_is_value(struct str column);
/* Checks that the names are distinct labels which Prometheus accepts.
 * Errors: ERR_INVALID, with the remedy. */
MUST_USE enum err alert_labels_check(const struct str *columns, size_t count,
                                     struct why *why);
/* Any bytes as UTF-8 without NUL, in the arena: other bytes become \xNN. A long
 * text is cut, and ends with its checksum, so that rows stay distinct. Null
 * becomes the empty text, because Prometheus cannot tell them apart. */
struct str alert_labels_text(struct str bytes, struct arena *arena);

#endif
