/* field_problems.h - finds fields that running plugins and views read wrongly.
 * For `tidemark doctor`. Only reads. Blocks. */
#ifndef TRIAL_FIELD_PROBLEMS_H
#define TRIAL_FIELD_PROBLEMS_H

#include "config/trial/key_problems.h"

/* Tries the plugins on the latest records, for paths that they never find and
 * for legacy fields. Also finds masked fields that decide something, or become
 * keys. No text quotes a record. The result is in the arena. */
struct key_problems field_problems_find(struct plan_look *look,
                                        struct arena *arena);

#endif
