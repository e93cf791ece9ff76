/* earlier.h - the states of a backup that later runs have replaced.
 *
 * A run moves the files that it replaces or drops to earlier/RUN.BEGAN/, beside
 * a copy of the manifest that it replaces. All other files only grow. So each
 * file of a state is in the first of these folders that has its name, from the
 * state's own folder on, or else it is still in place. Older states need the
 * folders of newer ones, and never the reverse.
 *
 * All calls block. */
#ifndef BACKUP_EARLIER_H
#define BACKUP_EARLIER_H

#include "base/arena.h"
#include "tools/backup/manifest_core.h"

#define EARLIER_KEEP_MS (INT64_C(3) * 24 * 3600 * 1000)

/* Its run may have been killed before the commit. The next folder, or the
 * backup itself, has the same manifest then. */
struct earlier_folder {
    const char *path;
    int64_t run; /* that has replaced the state */
    int64_t began_ms;
};

/* Set backup; the rest begins as zero. */
struct earlier {
    const char *backup;             /* borrowed */
    struct earlier_folder *folders; /* the oldest first */
    size_t count;
    struct map moved; /* private from here on */
    struct arena arena;
};

/* Fills in the folders. */
MUST_USE enum err earlier_list(struct earlier *earlier, struct why *why);
void earlier_fini(struct earlier *earlier);

/* The folder for the files that a run replaces. From mem_. */
char *earlier_path(const struct earlier *earlier, const struct manifest *run);
/* Moves a file into a folder, which is created durably. The caller syncs that
 * folder. If it has the name already, an interrupted commit has moved the old
 * file, and this one is removed. */
MUST_USE enum err earlier_keep(const char *file, const char *folder,
                               struct why *why);
/* Removes the states that were replaced EARLIER_KEEP_MS before now_ms. */
MUST_USE enum err earlier_expire(const struct earlier *earlier, int64_t now_ms,
                                 struct why *why);

/* Finds the moved files of the state in folders[index]. */
MUST_USE enum err earlier_choose(struct earlier *earlier, size_t index,
                                 struct why *why);
/* Where the chosen state has the file that once had this path. */
const char *earlier_find(const struct earlier *earlier, const char *path);

#endif
