/* escape.h - makes any bytes safe to show to people.
 *
 * Clients choose names and values, and these end on somebody's screen. Bytes
 * that could move a cursor, forge a line or reorder text are spelled out:
 *
 *   \n \t    newline and tab
 *   \x1b     other control characters below U+0020; bytes that are not UTF-8
 *   \u202e   DEL, C1 controls, bidirectional controls, U+2028 and U+2029
 *
 * The last form is that of JSON, so escaping a JSON text keeps its meaning.
 * Escaping a text twice changes nothing more. Any thread. */
#ifndef BASE_ESCAPE_H
#define BASE_ESCAPE_H

#include "base/arena.h"

enum { ESCAPE_BYTES = 8 }; /* of one escape, with its NUL */

/* Counts the bytes at the start of the text that need no escape. */
size_t escape_safe_bytes(struct str text);
/* Removes the next piece from *rest, which is not empty, and returns it: a run
 * of safe characters, or the escape of one other character, in `room`. */
struct str escape_next(struct str *rest, char room[ESCAPE_BYTES]);
/* Returns the escaped text, with a NUL after it, in the arena. */
struct str escape_text(struct arena *arena, struct str text);
/* Counts the columns that a terminal uses for the escaped text: two for a
 * Chinese character, none for a combining accent. */
size_t escape_width(struct str text);

#endif
