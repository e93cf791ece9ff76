/* restore_logs.h - writes the partitions of a checked backup as closed logs. */
#ifndef BACKUP_RESTORE_LOGS_H
#define BACKUP_RESTORE_LOGS_H

#include "tools/backup/store.h"
#include "tools/backup/recover_core.h"

/* Creates a log below folder for each partition of the state. Nothing is
 * synced. Blocks. ages: gets an element for each topic.
 * Errors: ERR_DAMAGED, ERR_CANCELLED, ERR_FULL, ERR_DISK. */
MUST_USE enum err restore_logs(const struct backup_store *store,
                               const struct state *state, const char *folder,
                               const struct report *report,
                               struct recover_age *ages, struct why *why);

#endif
