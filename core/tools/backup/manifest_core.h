/* manifest_core.h - the list of everything that a backup holds, and its text.
 *
 *   tidemark backup 1
 *   cluster ID run N began MS
 *   meta INDEX BYTES CRC PLACE
 *   partition TOPIC-N TOPIC_ID PLACE START END COMPACTED EPOCH CRC INCOMPLETE
 *   segment BASE END BYTES CRC
 *   checksum CRC
 *
 * Segments follow their partition. The last line covers all bytes before it.
 * Pure. */
#ifndef BACKUP_MANIFEST_CORE_H
#define BACKUP_MANIFEST_CORE_H

#include "base/err.h"
#include "base/map.h"
#include "base/uuid.h"

enum { MANIFEST_VERSION = 1, MANIFEST_CLUSTER_ID_BYTES = 64 };

/* Where the files are. These numbers are stored. */
enum manifest_place {
    MANIFEST_IN_PLACE = 0,
    MANIFEST_STAGED = 1,     /* below new/, until they replace the old files */
    MANIFEST_STAGED_CUT = 2, /* the same, but the old files move to cut/ */
};

/* The file may be longer than bytes: the rest belongs to an unfinished run. */
struct manifest_segment {
    int64_t base;
    int64_t end; /* behind its last batch */
    int64_t bytes;
    uint32_t crc;
};

struct manifest_partition {
    char *name; /* "orders-3": its folder */
    struct uuid topic_id;
    enum manifest_place place;
    int64_t start;      /* records below it were deleted */
    int64_t end;        /* of its last segment; without one, its start */
    int64_t compacted;  /* the leader had compacted up to here; -1: never */
    int32_t last_epoch; /* of its last batch; -1: none */
    uint32_t last_crc;
    bool is_incomplete; /* the run could not bring it up to date */
    struct manifest_segment *segments; /* ascending; none is empty */
    size_t count;
    size_t unsynced; /* not stored: its last segments that need a sync */
};

/* Zero is a valid empty one. */
struct manifest {
    char cluster_id[MANIFEST_CLUSTER_ID_BYTES];
    int64_t run; /* counts finished runs, from 1 */
    int64_t began_ms;
    int64_t meta_index; /* of the last command before meta.db was copied */
    int64_t meta_bytes;
    uint32_t meta_crc;
    enum manifest_place meta_place;
    struct manifest_partition **partitions;
    size_t count;
    struct map by_name; /* private */
};

/* Leaves a valid empty manifest. */
void manifest_fini(struct manifest *manifest);
/* NULL: it has no such partition. */
struct manifest_partition *manifest_find(const struct manifest *manifest,
                                         struct str name);
/* Adds an empty partition. name: not there yet; copied. */
struct manifest_partition *manifest_add(struct manifest *manifest,
                                        struct str name);
/* Adds a copy of another manifest's partition. */
struct manifest_partition *
manifest_add_copy(struct manifest *manifest,
                  const struct manifest_partition *other);
/* Appends a segment, which the caller fills before the manifest is encoded. */
struct manifest_segment *manifest_add_segment(struct manifest_partition *p,
                                              int64_t base);
/* Forgets all batches. */
void manifest_clear(struct manifest_partition *p);
/* Raises the start, and forgets the segments that lie wholly below it. */
void manifest_raise_start(struct manifest_partition *p, int64_t start);
int64_t manifest_partition_bytes(const struct manifest_partition *p);
int64_t manifest_bytes(const struct manifest *manifest);
/* Counts the offsets of a partition that a later manifest no longer has. */
int64_t manifest_count_dropped(const struct manifest_partition *p,
                               const struct manifest *later);

/* From mem_. */
char *manifest_encode(const struct manifest *manifest, size_t *bytes);
/* out: empty; it stays empty after an error.
 * Errors: ERR_UNSUPPORTED (a later version), ERR_DAMAGED. */
MUST_USE enum err manifest_decode(struct str text, struct manifest *out,
                                  struct why *why);

#endif
