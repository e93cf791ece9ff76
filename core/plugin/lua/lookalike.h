/* lookalike.h - characters that look like ASCII and are not.
 *
 * Word processors, web pages and chats put them into text that is copied into a
 * config: no-break spaces, curly quotes, dashes, letters of other alphabets. */
#ifndef SCRIPT_LOOKALIKE_H
#define SCRIPT_LOOKALIKE_H

#include "base/arena.h"

enum { LOOKALIKE_BYTES = 4 };

/* Makes Unicode's blanks in Lua's source ASCII blanks, and removes characters
 * without a width. Texts in quotes and comments stay as they are. Gives the new
 * number of bytes. */
size_t lookalike_clean(char *source, size_t bytes);

/* Writes the ASCII text that the character at the begin of text looks like,
 * such as "\"" for a curly quote; " " for a blank, "" for what has no width.
 * False: it looks like none. text: not empty. */
bool lookalike_ascii(struct str text, char ascii[LOOKALIKE_BYTES]);

/* A remark for messages that show text: it names the first character in it that
 * looks like ASCII, or "" when there is none. */
const char *lookalike_remark(struct arena *arena, struct str text);

#endif
