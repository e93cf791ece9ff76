/* source.h - the text of a Lua file, as people save it.
 *
 * Byte-order marks, UTF-16, "\r\n" and blanks that only look like blanks become
 * what Lua reads (base/text.h, lookalike.h). */
#ifndef SCRIPT_SOURCE_H
#define SCRIPT_SOURCE_H

#include "base/arena.h"
#include "io/loop/file.h"

/* limit: in bytes. The text is in the arena.
 * Errors: ERR_NOT_FOUND, ERR_TOO_LARGE, ERR_DISK; why is for people. */
MUST_USE enum err source_read(struct disk *disk, const char *path, size_t limit,
                              struct arena *arena, struct str *out,
                              struct why *why);

#endif
