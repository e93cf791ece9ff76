/* backup.h - one run of `tidemark backup`. README.md explains what it promises.
 */
#ifndef BACKUP_BACKUP_H
#define BACKUP_BACKUP_H

#include "tools/backup/report.h"
#include "base/err.h"

struct backup_options {
    const char *folder;      /* of the backup */
    const char *data_folder; /* of a running broker */
    int64_t rate;            /* bytes a second; 0: no limit */
    int64_t timeout_ms;      /* without progress */
    bool is_quick;           /* does not read the earlier backup */
    bool is_partial;         /* finishes even if partitions fail */
    struct report report;
};

/* Blocks; client_stop interrupts it. summary->began_ms stays 0 unless the run
 * has become the backup.
 * Errors: ERR_TIMEOUT (partitions failed; each was reported), ERR_CANCELLED,
 *         ERR_DAMAGED (it missed its moment), ERR_NOT_FOUND (its hold lapsed),
 *         ERR_UNSUPPORTED, and those of ask() and store_open_writer(). */
MUST_USE enum err backup_run(const struct backup_options *options,
                             struct report_summary *summary, struct why *why);

#endif
