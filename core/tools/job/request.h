/* request.h - the members of the verb records; README.md lists them. */
#ifndef BROWSE_REQUEST_H
#define BROWSE_REQUEST_H

#include "base/jsontree.h"
#include "tools/client/place.h"
#include "plugin/view/where_core.h"

enum { BROWSE_NO_OFFSET = -1 };

/* An offset for each partition. */
struct browse_cursor {
    int64_t *offsets; /* NULL: the request has no such member */
    size_t count;
};

struct browse_request {
    struct str topic;
    int32_t partition; /* -1: all */
    int32_t count;
    struct where where;
    bool has_place;
    struct place place;        /* of a text or a number as "from" */
    struct browse_cursor from; /* of an array as "from" */
    struct browse_cursor before;
    bool follows;
    size_t field_bytes_max;
};

/* out: borrows the tree and the arena. now_ms: since 1970.
 * Errors: ERR_INVALID. */
MUST_USE enum err browse_request_read(const struct jsontree *tree,
                                      int64_t now_ms, struct arena *arena,
                                      struct browse_request *out,
                                      struct why *why);
/* BROWSE_NO_OFFSET: the cursor has none for this partition. */
int64_t browse_cursor_offset(const struct browse_cursor *cursor,
                             int32_t partition);

#endif
