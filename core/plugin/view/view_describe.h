/* view_describe.h - a view, or a change of it, as a line for people. */
#ifndef VIEW_VIEW_DESCRIBE_H
#define VIEW_VIEW_DESCRIBE_H

#include "base/arena.h"

/* Compares two texts of view_write(). before: null for a new view. The result
 * is in the arena, not escaped, and empty if nothing differs:
 *
 *   from "orders", where value.country ["DE"], select ["id"]
 *   where value.country ["DE"] -> ["DE","FR"], select ["id"] -> not set */
struct str view_describe(struct str before, struct str after,
                         struct arena *arena);

#endif
