/* backup_holds_core.h - the table backup_holds in memory.
 *
 * While a backup has a hold, no replica compacts the records that became stable
 * after the hold was taken. So no later record replaces one of the backup's
 * moment. A hold is a lease: the controller ends it unless it is renewed.
 * Zero is a valid empty table. Pure. */
#ifndef META_BACKUP_HOLDS_CORE_H
#define META_BACKUP_HOLDS_CORE_H

#include "base/base.h"

enum { BACKUP_HOLDS_MAX = 32 };

struct backup_hold {
    int64_t id;            /* the index of its first command; 0: a free slot */
    int64_t renewed_index; /* the index of its last command */
    int32_t lease_ms;
};

/* A hold keeps its slot, which may differ between brokers. */
struct backup_holds {
    struct backup_hold slots[BACKUP_HOLDS_MAX];
};

/* The slot of a hold, or a free slot for id 0; -1: there is none. */
int32_t backup_holds_find(const struct backup_holds *holds, int64_t id);
/* The lowest id; 0: there is no hold. */
int64_t backup_holds_oldest(const struct backup_holds *holds);
uint64_t backup_holds_digest(const struct backup_holds *holds);

/* A replica's memory of its earlier stable ends. With zero, as after a start,
 * it compacts nothing under the current holds. */
struct backup_bound {
    int64_t end;        /* was stable before all current holds */
    int64_t next_end;   /* was stable ... */
    int64_t next_index; /* ... at this index of the metadata */
};

/* The offset up to which a replica may compact now. It rises whenever the
 * oldest holds end, so backups that overlap do not stop compaction for ever.
 * oldest, index: of the replica's current metadata. */
int64_t backup_holds_limit(struct backup_bound *bound, int64_t oldest,
                           int64_t index, int64_t stable_end);

#endif
