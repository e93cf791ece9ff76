/* remote_disk.h - the logs of another broker, as a read-only struct disk.
 *
 * It opens, reads and lists below DATA/log by the verb log.files. Unlike a
 * local file, an open file does not outlive its deletion or compaction: reading
 * it then fails with ERR_DISK. */
#ifndef SQL_REMOTE_DISK_H
#define SQL_REMOTE_DISK_H

#include "io/loop/file.h"
#include "tools/sql/source.h"

struct remote_disk {
    struct disk disk;
    const struct sql_source *source; /* borrowed */
    int64_t broker_id;
};

/* The disk of broker_id. It borrows source and needs no cleanup. */
struct remote_disk remote_disk_of(const struct sql_source *source,
                                  int64_t broker_id);

#endif
