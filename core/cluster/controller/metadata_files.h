/* metadata_files.h - meta.db and quorum/ as files: how to set them aside.
 *
 * A broker without these files gets the metadata from the other brokers, and
 * keeps its records in log/. Nothing here deletes a file. Blocks; any thread.
 */
#ifndef CLUSTER_METADATA_FILES_H
#define CLUSTER_METADATA_FILES_H

#include "base/arena.h"
#include "io/loop/env.h"

enum metadata_damage {
    METADATA_TABLES,     /* only meta.db is damaged */
    METADATA_ALL,        /* quorum/ is damaged too, or does not fit meta.db */
    METADATA_UNREADABLE, /* a file of quorum/ could not be read */
};

/* Tells the operator of a stopped broker what to do, in several lines. The
 * lines that begin with four spaces are commands for a shell. */
struct str metadata_files_remedy(struct env *env, const char *data_folder,
                                 bool has_peers, enum metadata_damage damage,
                                 struct arena *arena);

/* Whether log/ has a folder of a partition. */
bool metadata_files_see_partitions(struct env *env, const char *data_folder);
/* Whether it has one, although meta.db and the quorum's state are gone. */
bool metadata_files_are_lost(struct env *env, const char *data_folder);

/* Makes the next start set the files aside. Errors: ERR_DISK, ERR_FULL. */
MUST_USE enum err metadata_files_discard(struct env *env,
                                         const char *data_folder,
                                         struct why *why);
/* At a start, before the files are opened: carries that out, if it is due. A
 * start that crashes here leaves the rest to the next one. Errors: ERR_DISK. */
MUST_USE enum err metadata_files_prepare(struct env *env,
                                         const char *data_folder,
                                         struct why *why);

#endif
