/* recover_private.h - what the files behind recover.h share. */
#ifndef BACKUP_RECOVER_PRIVATE_H
#define BACKUP_RECOVER_PRIVATE_H

#include "tools/backup/recover.h"

/* FOLDER/NAME, in the arena of the recovery. */
static inline const char *recover_path(struct recovery *recovery,
                                       const char *name)
{
    return arena_printf(&recovery->arena, "%s/%s", recovery->options.folder,
                        name)
        .ptr;
}

/* recover_copies.c: sets input->copies from the folders in log/.
 * Errors: ERR_DISK. */
MUST_USE enum err recover_list_copies(struct recovery *recovery,
                                      struct recover_input *input,
                                      struct why *why);

struct redo;

/* recover_ahead.c: sets copy->ahead. path: the copy's folder. unsynced: NULL,
 * or the write-ahead log if it has batches that the segments lack.
 * Errors: ERR_DISK. */
MUST_USE enum err recover_find_ahead(struct recovery *recovery,
                                     const char *path, struct redo *unsynced,
                                     struct recover_copy *copy,
                                     struct why *why);

#endif
