/* lag_chain.h - loads the changes of one chain of `lag_history` from a broker.
 */
#ifndef SQL_LAG_CHAIN_H
#define SQL_LAG_CHAIN_H

#include "server/lag_history/lag_sample_core.h"
#include "tools/sql/source.h"

struct sql_viewer;

struct lag_chain_query {
    const struct sql_source *source;
    const struct sql_viewer *viewer; /* NULL: all groups are shown */
    int64_t broker;                  /* -1: the asked broker */
    int64_t period;                  /* one of the chain; 0: it is empty */
    int64_t first_ms;                /* of that period */
    int64_t chain;
    enum lag_kind kind; /* LAG_GROUP, or LAG_TOTALS as the only group */
    struct str only;    /* the name of the only group; null: all */
};

/* The changes of one state. */
struct lag_group {
    struct str id;
    const struct lag_change *changes; /* by time */
    size_t count;
    size_t known; /* private: so many were not after the last sample */
};

/* Zero is valid, and has no chain. All is in the arena. */
struct lag_loaded {
    struct arena arena;
    struct lag_chain_query query; /* without a source: nothing is loaded */
    struct lag_group *groups;     /* sorted by id */
    size_t count;
    struct lag_marks *marks; /* private from here on; sorted by topic */
    size_t marks_count;
};

/* Appends the stored changes with this lag_state_hash(); -1: all.
 * Errors: ERR_NOT_FOUND (the period is gone, or its broker does not answer),
 * and those of the source. */
MUST_USE enum err lag_chain_ask(const struct lag_chain_query *query,
                                int64_t hash, struct writer *out,
                                struct why *why);
/* Replaces the loaded chain. It also loads the marks that the groups need.
 * Errors: the same. Nothing is loaded then. */
MUST_USE enum err lag_chain_load(struct lag_loaded *loaded,
                                 const struct lag_chain_query *query,
                                 struct why *why);
/* Whether it has that chain and kind, whichever groups of it. */
bool lag_chain_is_loaded(const struct lag_loaded *loaded,
                         const struct lag_chain_query *query);

/* NULL: the chain has no such group. */
struct lag_group *lag_chain_find_group(const struct lag_loaded *loaded,
                                       struct str id);
/* The state at this time; NULL: there was none yet. */
const struct lag_change *lag_group_at(struct lag_group *group, int64_t at_ms);
/* The values of the mark of the row's partition at this time, valid until the
 * next call; NULL: there is none. */
const int64_t *lag_chain_find_mark(struct lag_loaded *loaded,
                                   const struct lag_row *row, int64_t at_ms);

#endif
