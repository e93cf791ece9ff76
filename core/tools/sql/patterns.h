/* patterns.h - the operators like, glob and regexp, for text and for bytes.
 *
 * SQLite's own like and glob end a text at its first NUL, and Debian's never
 * match a blob. Here a NUL, or a byte that is not UTF-8, is one character. */
#ifndef SQL_PATTERNS_H
#define SQL_PATTERNS_H

struct sqlite3;
struct why;

/* Replaces like and glob, and adds regexp. warning: borrowed; gets a text if it
 * is empty. */
void patterns_register(struct sqlite3 *db, struct why *warning);

#endif
