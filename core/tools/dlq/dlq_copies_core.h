/* dlq_copies_core.h - finds masked fields that a fix copies to other places.
 *
 * It serves letters that have no mask of their own. It compares the texts and
 * numbers of JSON values, so it misses encoded and partial copies. Pure. */
#ifndef CLI_PLUGIN_DLQ_COPIES_CORE_H
#define CLI_PLUGIN_DLQ_COPIES_CORE_H

#include "wire/batch.h"

/* The path of a field whose content `fixed` shows more often than `letter`,
 * borrowed from `paths`; null: there is none.
 * paths: the topic's masked fields, with commas between them. */
struct str dlq_copies_find(struct str paths, const struct batch_record *letter,
                           const struct batch_record *fixed);

#endif
