/* redo.h - writes the records of write-ahead files to their segments. */
#ifndef REDO_REDO_H
#define REDO_REDO_H

#include "run/file.h"

/* folder: that of all logs, none of which is open; it may be absent. Afterwards
 * the segments have all acknowledged batches on disk, and there is no
 * write-ahead file. After an error or a crash, call it again. Blocks.
 * Errors: ERR_DISK, ERR_FULL, ERR_LIMIT, ERR_TOO_LARGE. */
MUST_USE enum err redo_logs(struct disk *disk, const char *folder,
                            struct why *why);

#endif
