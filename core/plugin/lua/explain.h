/* explain.h - what was typed wrong where Lua stopped.
 *
 * Lua says "'}' expected near '='" of a topic's name with a hyphen. This looks
 * at the line again and names the usual mistakes of people who do not write
 * Lua, with what to type instead. */
#ifndef SCRIPT_EXPLAIN_H
#define SCRIPT_EXPLAIN_H

#include "base/arena.h"

/* Gives a better text for Lua's message about the syntax of a line, in the
 * arena, or the message itself where the mistake is not a usual one.
 *
 * line: Lua's; becomes that of the mistake. */
const char *explain_syntax(struct arena *arena, struct str source, int *line,
                           const char *message);

/* The same for a plugin, whose author writes code: mistakes of people who come
 * from another language. */
const char *explain_code(struct arena *arena, struct str source, int *line,
                         const char *message);

/* The same for a message about a running config.
 *
 * dotted: where settings with dots in their names belong; NULL: nowhere. */
const char *explain_run(struct arena *arena, struct str source, int line,
                        const char *message, const char *dotted);
/* How a message about a name without a value begins; the name and a quote
 * follow. */
#define EXPLAIN_UNKNOWN "unknown name \""
/* Follows that quote if the message suggests another name. */
#define EXPLAIN_GUESS "; did you mean "

/* Whether the line begins with a call of name whose result nobody takes. */
bool explain_is_statement(struct arena *arena, struct str source, int line,
                          const char *name);

#endif
