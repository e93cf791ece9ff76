/* db_copy.h - all tables into a file of their own, and back: the snapshot for a
 * node that is too far behind the quorum's log.
 *
 * Both directions run on a disk thread, and the db must stay open meanwhile. */
#ifndef META_DB_COPY_H
#define META_DB_COPY_H

#include "metadata/db/db.h"

/* Caller's memory, in use until done. */
struct db_copy {
    const char *path;                   /* of the copy */
    uint64_t index;                     /* of the last command in it */
    void (*done)(struct db_copy *copy); /* later, on the loop */
    enum err err;                       /* out */
    struct why why;

    struct db *db; /* private from here on */
    struct state *state;
    struct db_wait wait;
    struct work work;
};

/* Creates the file from one moment of the tables, and sets index. Writes go on
 * meanwhile. Errors: ERR_DISK, ERR_FULL, ERR_BUSY, ERR_DENIED. */
void db_copy_out(struct db *db, struct db_copy *copy);

/* The same for any program, from the file of a broker that may be running. The
 * copy is not synced. Blocks. Errors: as above, and ERR_EXISTS. */
MUST_USE enum err db_copy_file(struct disk *disk, const char *from,
                               const char *to, struct why *why);

/* The same into memory, for db_copy_free(). Written to a file, the bytes are a
 * database that needs no WAL. Errors: those of db_open_reader(), ERR_TOO_LARGE.
 */
MUST_USE enum err db_copy_to_memory(const char *from, struct str *out,
                                    struct why *why);
void db_copy_free(struct str bytes);

/* Loads the file into state, which is fresh from state_init(). Then replaces
 * all tables in one synced transaction, so open readers go on. Nothing may be
 * applied or checkpointed until done.
 * Errors: ERR_UNKNOWN_OUTCOME (the disk failed: the node must end). After any
 * other error the tables are unchanged: ERR_DAMAGED (also for another index),
 * ERR_UNSUPPORTED, ERR_BUSY, ERR_FULL, ERR_DISK. */
void db_copy_in(struct db *db, struct db_copy *copy, struct state *state);

/* Syncs the transactions that db_load() has seen. Blocks. Errors: ERR_DISK. */
MUST_USE enum err db_sync(struct db *db, struct why *why);

#endif
