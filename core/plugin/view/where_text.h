/* where_text.h - conditions in the short form of `--where`.
 *
 *   FIELD=A,B     equals one of the values     FIELD^=TEXT   prefix
 *   FIELD!=A,B    equals none of them          FIELD*=TEXT   contains
 *   FIELD>=A      min; also >                  FIELD, !FIELD exists, or not
 *   FIELD<=A      max; also <                  TEXT          in key or value
 *
 * A value in double quotes is a JSON text. Without quotes, 42 equals both the
 * number and the text, and so do true and false. Any thread. */
#ifndef VIEW_WHERE_TEXT_H
#define VIEW_WHERE_TEXT_H

#include "plugin/view/where_core.h"

/* texts: one condition each; all must hold. out: in the arena.
 * Errors: ERR_INVALID; why quotes the condition and has the remedy. */
MUST_USE enum err where_text_parse(const char *const *texts, size_t count,
                                   struct arena *arena, struct where *out,
                                   struct why *why);

#endif
