/* mirror_rows.h - merges the brokers' rows of live.mirrors into one status for
 * each topic, for `tidemark mirror` and the SQL table `mirrors`. */
#ifndef CLIENT_MIRROR_ROWS_H
#define CLIENT_MIRROR_ROWS_H

#include "server/workers/mirror_status.h"

struct mirror_rows {
    struct arena *arena; /* of all statuses; the rest starts as zero */
    struct mirror_status *items;
    size_t count;
};

/* Adds a broker's row. arg: a struct mirror_rows. */
void mirror_rows_take(void *arg, const struct jsontree *row);
/* Returns a list, sorted by mirror and topic. The newest round gives the lag,
 * and a problem on any broker wins. */
struct mirror_status *mirror_rows_merge(struct mirror_rows *rows);

#endif
