/* dlq_copies_core.h - finds masked fields that a fix copies to other places.
 *
 * It serves letters that have no mask of their own. It compares the texts and
 * numbers of JSON values, so it misses encoded and partial copies. Pure. */
#ifndef CLI_PLUGIN_DLQ_COPIES_CORE_H
#define CLI_PLUGIN_DLQ_COPIES_CORE_H

#include "wire/batch.h"

struct dlq_copies_side {
    struct batch_record record;
    struct str paths; /* of its masked fields, with commas between them */
    bool has_struct;  /* as for hiding_covers() */
};

/* The borrowed path of a field whose content `fixed` shows more often than
 * `letter`; null: there is none. */
struct str dlq_copies_find(struct dlq_copies_side letter,
                           struct dlq_copies_side fixed);

#endif
