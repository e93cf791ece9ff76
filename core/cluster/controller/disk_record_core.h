/* disk_record_core.h - recognises an old or a replaced data folder. Pure.
 *
 * The cluster stores each broker's disk id, and a random id of its last run,
 * the incarnation. The file log/.disk has the same facts, and a broker writes
 * them there before it registers. So a folder that does not know the registered
 * run is an old copy, however often it has been started since.
 *
 * The file is beside the partitions because it describes their records. It
 * stays when the metadata is set aside, and goes when log/ is lost. */
#ifndef CLUSTER_DISK_RECORD_CORE_H
#define CLUSTER_DISK_RECORD_CORE_H

#include "metadata/model/brokers_core.h"

enum { DISK_RECORD_RUNS = 8 };

struct disk_record {
    uint64_t member; /* the id in the quorum that wrote it */
    int64_t disk_id;
    int64_t epoch; /* of the last registration that the cluster had then */
    /* That registration's run, if it used this folder; then the later runs. */
    struct uuid runs[DISK_RECORD_RUNS];
    int32_t runs_count;
};

/* A data folder as a start finds it. */
struct disk_facts {
    bool has_record; /* false: an older version's folder, or a new one */
    struct disk_record record;
    bool has_partitions;
    bool is_only_voter;
    uint64_t member;
    uint64_t last_index;   /* of the quorum's log; 0: it is empty */
    int64_t known_disk_id; /* as its own meta.db has it; -1: unknown */
};

struct disk_verdict {
    int64_t disk_id;
    bool is_old; /* an older state of the registered disk */
};

/* The bytes of the file, with a checksum. */
struct str disk_record_encode(const struct disk_record *record,
                              struct arena *arena);
/* False: the bytes are damaged. */
bool disk_record_decode(struct str bytes, struct disk_record *out);

/* Whether the record lists this run. */
bool disk_record_has_run(const struct disk_record *record, struct uuid run);

/* Whether the quorum's files are older than a registration that a peer knows,
 * so that they may lack votes and entries. */
bool disk_misses_run(const struct disk_facts *facts, int64_t epoch,
                     struct uuid run);

/* Judges the folder by the cluster's newest registration of this broker.
 * registered: NULL if there is none. new_id: for a folder without records. */
struct disk_verdict disk_judge(const struct disk_facts *facts,
                               const struct broker *registered, int64_t new_id);

/* The record to store before `run` registers. */
struct disk_record disk_record_next(const struct disk_facts *facts,
                                    const struct broker *registered,
                                    struct disk_verdict verdict,
                                    struct uuid run);

#endif
