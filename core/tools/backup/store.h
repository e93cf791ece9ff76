/* store.h - the folder of a backup: its lock, its two manifests, and the commit
 * that turns a finished run into the backup. README.md lists the files.
 *
 * Invariants:
 * 1. No byte that `manifest` lists changes before another manifest is durable.
 * 2. A manifest lists only bytes that are durable.
 * 3. A commit deletes no byte that an earlier state lists (earlier.h).
 *
 * All calls block. */
#ifndef BACKUP_STORE_H
#define BACKUP_STORE_H

#include "tools/backup/earlier.h"
#include "tools/backup/report.h"
#include "storage/files/names.h"
#include <inttypes.h>

#define STORE_MANIFEST "manifest"
#define STORE_META     "meta.db"
#define STORE_CUT      "%s/cut/%" PRId64 /* of a backup and a run */

struct backup_store {
    const char *folder;       /* borrowed */
    struct manifest finished; /* run 0: there is none, or it is damaged */
    struct manifest progress; /* of an interrupted run; run 0: none */
    struct why damage;        /* of the file `manifest`; "": none */
    struct earlier earlier;
    int lock_fd;
};

/* Opens a backup to read it. `finished` is the last state that began by
 * as_of_ms; INT64_MAX: the newest. Either way, store_release() must follow.
 * Errors: ERR_NOT_FOUND (not a backup, or it has no such state), ERR_IN_USE,
 *         ERR_DAMAGED, ERR_UNSUPPORTED, ERR_DISK. */
MUST_USE enum err store_open_reader(struct backup_store *store,
                                    const char *folder, int64_t as_of_ms,
                                    struct why *why);
/* Appends the states of a backup, the newest first. Errors: as above; after
 * ERR_DAMAGED, the earlier states are listed. */
MUST_USE enum err store_list_states(const char *folder, struct arena *arena,
                                    struct report_state **states, size_t *count,
                                    struct why *why);
/* Opens or creates a backup for a run, and completes an interrupted commit.
 * Either way, store_release() must follow.
 * Errors: ERR_EXISTS (other files, or another cluster's backup), ERR_IN_USE,
 *         ERR_UNSUPPORTED, ERR_FULL, ERR_DISK. */
MUST_USE enum err store_open_writer(struct backup_store *store,
                                    const char *folder, const char *cluster_id,
                                    struct why *why);
void store_release(struct backup_store *store);
/* The number of the run that a writer begins or continues. */
int64_t store_next_run(const struct backup_store *store);

void store_meta_path(const struct backup_store *store,
                     enum manifest_place place, char path[NAMES_PATH_BYTES]);
void store_segment_path(const struct backup_store *store,
                        const struct manifest_partition *p, int64_t base,
                        char path[NAMES_PATH_BYTES]);

/* Empties a partition of a run. If the backup has files of that name, the new
 * ones are staged. keeps_old: the commit moves the old files to cut/. */
MUST_USE enum err store_restart(const struct backup_store *store,
                                struct manifest_partition *p, bool keeps_old,
                                struct why *why);
/* Appends checked batches that end at the offset end. Not synced. */
MUST_USE enum err store_append(const struct backup_store *store,
                               struct manifest_partition *p, struct str batches,
                               int64_t end, struct why *why);
/* Syncs the run's files and stores its manifest as `progress`. */
MUST_USE enum err store_checkpoint(const struct backup_store *store,
                                   struct manifest *run, struct why *why);
/* Makes the run the backup, and keeps the state that it replaces. */
MUST_USE enum err store_commit(const struct backup_store *store,
                               struct manifest *run, struct why *why);

/* In place of a partition: the line is about records that no reader needs. */
#define STORE_EXPIRED "expired"

/* Before the commit: stores the lines "PARTITION TEXT", which say what the run
 * lacks. Older versions ignore their file, so they can restore the backup. */
MUST_USE enum err store_save_lacks(const struct backup_store *store,
                                   const struct manifest *run, struct str lines,
                                   struct why *why);
/* Reports those lines of the finished run, and counts their partitions. */
MUST_USE enum err store_report_lacks(const struct backup_store *store,
                                     const struct report *report,
                                     int64_t *count, struct why *why);

void store_summarize(const struct manifest *manifest,
                     struct report_summary *out);

#endif
