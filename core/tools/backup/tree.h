/* tree.h - a folder with everything below it. Symbolic links are not followed.
 * All calls block. */
#ifndef BACKUP_TREE_H
#define BACKUP_TREE_H

#include "base/arena.h"
#include "io/loop/file.h"

struct tree_entry {
    const char *name;
    const char *path;
    bool is_folder;
    struct tree_entry *next;
};

/* Lists one folder into the arena. A missing folder is empty. */
MUST_USE enum err tree_list(const char *folder, struct arena *arena,
                            struct tree_entry **out, struct why *why);
/* Whether a folder is missing, or holds at most lost+found and the file spare.
 */
MUST_USE enum err tree_is_empty(const char *folder, const char *spare,
                                bool *is_empty, struct why *why);
/* Creates a folder and its missing parents, durably. */
MUST_USE enum err tree_make(const char *folder, struct why *why);
/* Removes an entry and everything below it. */
MUST_USE enum err tree_remove_entry(const struct tree_entry *entry,
                                    struct why *why);
/* The same for a folder; a missing one is accepted. */
MUST_USE enum err tree_remove(const char *folder, struct why *why);
/* Locks a file until *fd is closed. An exclusive lock creates the file.
 * Errors: ERR_IN_USE, ERR_NOT_FOUND, ERR_DISK. */
MUST_USE enum err tree_lock(const char *path, bool is_exclusive, int *fd,
                            struct why *why);

#endif
