/* tiered.h - the part of a backup that lies in the store of tiered storage. */
#ifndef BACKUP_TIERED_H
#define BACKUP_TIERED_H

#include "io/store/store.h"
#include "metadata/state/state_core.h"
#include "tools/backup/report.h"

/* Fails if this metadata lists objects, and no broker can read the store. */
MUST_USE enum err tiered_check_store(const struct state *state,
                                     const char *data_folder, struct why *why);
/* Says that the backup with this metadata depends on the store, if it does. */
void tiered_note_backup(const struct state *state, const struct report *report);

/* Downloads the copy of meta.db that the store's owner has written, into a new
 * file, and loads it. Blocks. Call state_fini() unless it fails.
 * Errors: ERR_NOT_FOUND, ERR_DAMAGED, ERR_UNSUPPORTED, ERR_FULL, ERR_DISK. */
MUST_USE enum err tiered_fetch_meta(const struct store_options *options,
                                    const char *path, struct state *state,
                                    struct why *why);
/* Says what a restore from that copy lacks, and counts what it has. */
void tiered_note_restore(const struct state *state, const struct report *report,
                         struct report_summary *summary);

#endif
