/* where_miss.h - tests records for `--where`, and finds the likely cause when
 * none matches. */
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

/* A record as it was fetched, and with the JSON of its key and value. */
struct where_record {
    const struct record *fetched;
    const struct record *decoded;
    const struct json_marks *key_marks;
    const struct json_marks *marks;
};

/* Whether all conditions hold for a reader without a name. Until the first
 * match, it also notes why records fail. */
bool where_miss_test(struct where_miss *miss, const struct where_record *in);
/* The likely cause, valid until where_miss_fini(). Null if a record has
 * matched, or none was tested. */
struct str where_miss_explain(struct where_miss *miss);
void where_miss_fini(struct where_miss *miss);

#endif
