/* disk_probe.h - times a small append, its sync, and a read past the page
 * cache, on a disk thread. The file `.probe` stays, and is never needed. */
#ifndef RUN_DISK_PROBE_H
#define RUN_DISK_PROBE_H

#include "base/err.h"
#include "io/loop/env.h"

struct disk_probe {
    bool has_ended; /* then the next two are set */
    enum err err;
    int64_t took_ms;

    struct disk *disk; /* private from here on */
    char *path;
    struct work work;
    bool is_dropped;
};

/* Only one probe of a folder may run at a time. */
struct disk_probe *disk_probe_start(struct env *env, const char *folder);
/* On the same loop, also before the probe has ended. NULL is accepted. */
void disk_probe_free(struct disk_probe *probe);

#endif
