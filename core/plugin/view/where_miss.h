/* where_miss.h - finds the likely cause when `--where` matches no record. */
#ifndef VIEW_WHERE_MISS_H
#define VIEW_WHERE_MISS_H

#include "plugin/view/where_core.h"

/* Start with zero and set `where`. End with where_miss_fini(). */
struct where_miss {
    const struct where *where; /* borrowed */
    int64_t count;             /* of the records before the first match */
    bool has_match;
    struct where_clue *clues; /* private from here on; for each condition */
    struct arena arena;
};

/* where_matches_decoded() for a reader without a name. Until the first match,
 * it also notes why records fail. */
bool where_miss_test(struct where_miss *miss, const struct record *record,
                     const struct json_decimals *decimals);
/* The likely cause, valid until where_miss_fini(). Null if a record has
 * matched, or none was tested. */
struct str where_miss_explain(struct where_miss *miss);
void where_miss_fini(struct where_miss *miss);

#endif
