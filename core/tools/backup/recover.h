/* recover.h - makes a cluster of one broker from a single data folder.
 *
 * recover_prepare() reads the folder and changes nothing. recover_commit()
 * gives it a new meta.db and a new quorum/, in which this broker is the only
 * voter and leads every partition of which it has a copy. No record is touched.
 *
 * The new cluster has a new id, so it refuses the members of the old one.
 * Blocks; any thread. */
#ifndef BACKUP_RECOVER_H
#define BACKUP_RECOVER_H

#include "metadata/model/seal_key.h"
#include "tools/backup/recover_core.h"
#include "tools/backup/report.h"
#include "server/broker/folder_marks.h"

struct recover_options {
    const char *folder; /* borrowed until recover_free() */
    int32_t node_id;    /* -1: the one that the folder names */
    int32_t default_id; /* for a folder that never had another broker */
    /* The folder is a private copy: it is not locked, its meta.db must be
     * whole, and the old one is not kept. The new cluster is not a successor
     * of the old one, which may still run. */
    bool is_restore;
    struct recover_ages ages; /* of a restore; borrowed */
};

/* Where the metadata comes from. */
enum recover_source {
    RECOVER_FROM_DB,      /* meta.db, and the entries that follow it */
    RECOVER_FROM_ENTRIES, /* meta.db is lost; the quorum's log is complete */
    RECOVER_FROM_FOLDERS, /* both are lost */
    RECOVER_FROM_EARLIER, /* an interrupted recovery; the plan is empty */
};

/* Another broker of the old cluster, and its address for clients. */
struct recover_peer {
    int32_t node_id;
    struct str host;
    uint16_t port;
};

struct recovery {
    struct recover_options options;
    int32_t node_id;
    enum recover_source source;
    struct why db_fault;     /* why meta.db is unusable; empty: it is not */
    struct why quorum_fault; /* why entries may be missing; empty: none is */
    uint64_t last_index;     /* of the last entry of the old cluster here */
    uint64_t replayed;       /* commands that meta.db lacked */
    struct recover_peer *peers;
    int32_t peers_count;
    struct recover_report report;
    const char *kept; /* after the commit: the folder with the old metadata */

    struct arena arena; /* private from here on */
    struct state state;
    struct rows rows;
    struct seal_key
        key; /* of a replayed command; it may not be in a file yet */
    uint64_t voter_id;
    int lock_fd;
};

/* Locks the folder and fills in *out. Call recover_free(), also after an error.
 * Errors: ERR_IN_USE (a broker runs), ERR_NOT_FOUND (not a data folder),
 * ERR_INVALID (the node id is unknown or wrong), ERR_UNSUPPORTED (a newer
 * version wrote it), ERR_DAMAGED (only for a restore), ERR_DISK, ERR_DENIED. */
MUST_USE enum err recover_prepare(const struct recover_options *options,
                                  struct recovery *out, struct why *why);
/* Durable on return. After an error or a crash, plan and commit again.
 * Errors: ERR_DISK, ERR_FULL, ERR_DENIED. */
MUST_USE enum err recover_commit(struct recovery *recovery, struct why *why);
void recover_free(struct recovery *recovery);

/* All three calls, with is_restore: for a folder that has a meta.db and
 * partitions in log/, but no quorum/. node_id: any. report: gets a note for
 * each raised retention, and each group that goes back or may repeat records.
 */
MUST_USE enum err recover_restored(const char *folder, int32_t node_id,
                                   struct recover_ages ages,
                                   const struct report *report,
                                   struct why *why);

#endif
