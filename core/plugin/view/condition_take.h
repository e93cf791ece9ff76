/* condition_take.h - checks one entry of `where`. */
#ifndef VIEW_CONDITION_TAKE_H
#define VIEW_CONDITION_TAKE_H

#include "plugin/view/condition_core.h"
#include "plugin/view/given.h"

/* entry: its key is the field. Returns a condition in the check's arena, which
 * may be used only if the check is not wrong. */
struct condition condition_take(const struct given *entry);

#endif
