/* hole.h - gives the blocks in the middle of a file back to its volume. */
#ifndef RUN_HOLE_H
#define RUN_HOLE_H

#include "io/loop/file.h"

/* Frees the whole blocks from `from` up to `end`; the length stays. Nobody may
 * read these bytes again, because a crash or a file system without holes leaves
 * any of them. Blocks. */
void hole_punch(struct file *file, uint64_t from, uint64_t end);

#endif
