/* folder.h - the data folder: one process at a time, and whether the last one
 * stopped cleanly. */
#ifndef BROKER_FOLDER_H
#define BROKER_FOLDER_H

#include "io/loop/file.h"

struct folder;

/* Makes the folder when it is absent, so that its name survives a power cut,
 * and locks it.
 * clean_start: the run whose clean stop was marked; 0: none was.
 * Errors: ERR_IN_USE (why names the process), ERR_EXISTS (it has the files of
 *         other programs), ERR_INVALID (a recovery was interrupted),
 *         ERR_DENIED, ERR_DISK. */
MUST_USE enum err folder_open(const char *path, struct folder **out,
                              uint64_t *clean_start, struct why *why);
/* Another run has begun: the mark says nothing any more. */
void folder_take_mark(struct folder *folder);
/* Everything of this run is on disk: the next start may trust it. start: this
 * run's number, not 0. Errors: ERR_DISK, ERR_FULL. */
MUST_USE enum err folder_mark_clean(struct folder *folder, uint64_t start,
                                    struct why *why);
/* The same after a stop that has left so many appends in write-ahead files.
 * folder_open() does not count this mark, nor do older versions. */
MUST_USE enum err folder_mark_unsealed(struct folder *folder, uint64_t start,
                                       int64_t appends, struct why *why);
/* The run of such a mark, if the replay has found all its appends; else 0.
 * appends: -1 if some were lost. */
uint64_t folder_unsealed_start(const struct folder *folder, int64_t appends);
/* What is to stay free on its volume: 5 %, at most 256 MiB; 0
 * where the system does not tell. */
uint64_t folder_reserve_bytes(const struct folder *folder);
/* The folder that holds those of the partitions, as an absolute path. Borrowed
 * until folder_close(). */
const char *folder_log_path(const struct folder *folder);
void folder_close(struct folder *folder);

#endif
