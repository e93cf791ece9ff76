/* alert_answer_core.h - the answer to one run of an alert's query: its distinct
 * rows within the limit, and its bytes between the child and the broker. Pure.
 */
#ifndef ALERTS_ALERT_ANSWER_CORE_H
#define ALERTS_ALERT_ANSWER_CORE_H

#include "base/map.h"
#include "metadata/model/alerts_core.h"
#include "wire/reader.h"
#include "wire/writer.h"

enum {
    ALERT_TIMEOUT_S = 10, /* of a query */
    /* Further rows are counted without a look for duplicates. */
    ALERT_DISTINCT_MAX = 100000,
};

struct alert_answer {
    struct str error; /* null: the query has run to its end */
    bool is_partial;  /* some partitions had no leader that answered */
    bool uses_rates;  /* it has read values that a new leader measures anew */
    struct alert_row rows[ALERT_ROWS_MAX]; /* only labels and values */
    int32_t rows_count;
    int64_t rest; /* further distinct rows */
};

/* Makes an answer from rows. Zero with the first two members is valid. */
struct alert_gather {
    struct alert_answer *answer;
    struct arena *arena; /* takes the labels */
    struct map known;    /* private from here on */
    struct map seen;     /* the hashes of labels */
};

/* Before the rows: this row is stored, so no other row may take its place. */
void alert_gather_prefer(struct alert_gather *gather, struct str labels);
/* Of equal rows, the largest value counts. labels: copied. */
void alert_gather_add(struct alert_gather *gather, struct str labels,
                      double value);
/* Frees the gather's own memory. The answer stays. */
void alert_gather_fini(struct alert_gather *gather);

/* Appends the answer. */
void alert_answer_write(const struct alert_answer *answer, struct writer *w);
/* False: the bytes end within the answer. *out borrows from them. */
bool alert_answer_read(struct reader *r, struct alert_answer *out);

#endif
