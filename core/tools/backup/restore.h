/* restore.h - checks a backup, and makes a data folder of it. */
#ifndef BACKUP_RESTORE_H
#define BACKUP_RESTORE_H

#include "tools/backup/report.h"
#include "base/err.h"
#include "server/broker/folder_marks.h"

struct store_options;

struct restore_options {
    const char *folder; /* of the backup */
    int64_t as_of_ms;   /* chooses its state; INT64_MAX: the newest */
    /* In its place: the store's copy of meta.db is a backup without records,
     * and of an unknown time. */
    const struct store_options *tier;
    const char *data_folder; /* NULL: only check */
    int32_t node_id;
    struct report report;
};

/* Blocks; client_stop interrupts it. If root runs it, the files get the owner
 * of the data folder.
 * Errors: ERR_DAMAGED (each damaged file was reported), ERR_EXISTS (the data
 *         folder is not empty), ERR_CANCELLED, ERR_FULL, and those of
 *         store_open_reader() and tiered_fetch_meta(). */
MUST_USE enum err restore_run(const struct restore_options *options,
                              struct report_summary *summary, struct why *why);

#endif
