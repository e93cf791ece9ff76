/* schema_search.h - finds the schemas that the lists of a source leave out.
 *
 * A registry may cut a list, or filter it by the login's rights, without any
 * sign. But it hands out ids in sequence. So the search asks for the neighbours
 * of each known id, and for all versions that have that id. */
#ifndef SCHEMA_SCHEMA_SEARCH_H
#define SCHEMA_SCHEMA_SEARCH_H

#include "tools/schema/schema_source.h"

struct search_id {
    int64_t id;
    const struct jsontree *tree; /* /schemas/ids/N; NULL: not requested */
    const char *refusal;         /* why that answer is empty, or NULL */
    bool exists;
    bool has_version;
};

struct schema_search {
    struct search_id **strays; /* the ids that exist without a known version */
    size_t stray_count;
    int64_t highest_id; /* that exists */
    int64_t last_id;    /* the cluster must reserve all ids up to this one */
    /* The distance from known ids that was searched; 0: none can be hidden. */
    int64_t reach;

    struct schema_source *source; /* private from here on */
    struct map by_id;             /* also has the missing ids */
    struct search_id **found;
    size_t found_count;
    size_t versions_taken;
    size_t ids_taken;
    size_t probes;
    const char *uses_refusal; /* of a request for an id's versions, or NULL */
    int64_t max_id;           /* as the source states it; 0: it does not */
    bool trusts_refusals;     /* a refused id exists */
    bool has_uses;            /* the source has listed the versions of an id */
    bool has_failed;
};

/* Adds the unlisted versions to the source. If the search cannot finish, it
 * adds an omission. */
void schema_search_run(struct schema_search *search,
                       struct schema_source *source);

/* If the source has registered schemas since the search, raises last_id and
 * adds an omission. */
void schema_search_recheck(struct schema_search *search);

#endif
