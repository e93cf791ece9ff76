/* hole.c - see hole.h. */
#include "io/loop/hole.h"

#include <fcntl.h>

enum { HOLE_BLOCK_BYTES = 4096 };

void hole_punch(struct file *file, uint64_t from, uint64_t end)
{
    /* A part of a block would be overwritten, which may need space. */
    from = (from + HOLE_BLOCK_BYTES - 1) / HOLE_BLOCK_BYTES * HOLE_BLOCK_BYTES;
    end -= end % HOLE_BLOCK_BYTES;
    if (file->fd >= 0 && from < end) {
        (void)fallocate(file->fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
                        (off_t)from, (off_t)(end - from));
    }
}
