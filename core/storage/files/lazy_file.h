/* lazy_file.h - a file of a segment, opened when somebody first needs it.
 *
 * A handle is counted: whoever took one reads on, though the file was renamed,
 * forgotten or its segment is gone. Between two uses the file may be closed, by
 * its owner or because too many are open (open_files.h), and is opened again.
 *
 * A file that was written to is not closed before it was synced: the system
 * tells a write that failed to those who have the file open, and may forget it
 * when nobody has. (Nobody counts what was written to an index: its entries
 * tell whether they are right.)
 *
 * Threads: init, fini, reset: the owner of the log. All else: any. */
#ifndef LOG_LAZY_FILE_H
#define LOG_LAZY_FILE_H

#include "io/loop/open_files.h"
#include "io/loop/file.h"
#include <pthread.h>
#include <stdatomic.h>

struct lazy_handle {
    struct file *file;
    _Atomic int refs;
};

struct lazy_file {
    struct disk *disk;
    const char *folder; /* borrowed from the log; used to open only */
    const char *suffix;
    int64_t base;
    _Atomic uint32_t writes; /* lazy_file_wrote(): so many ... */
    _Atomic uint32_t synced; /* ... of which are on the disk */
    pthread_mutex_t lock;    /* guards the rest but for writable; nobody waits
                                with it for more than an open() */
    struct lazy_handle *handle; /* NULL: not open */
    struct open_file open;      /* while there is a handle */
    bool touched;               /* taken since somebody wanted to close it */
    bool is_read_only;          /* the handle */
    bool writable; /* set by the owner before readers know the file */
};

/* Opens nothing. folder, suffix: borrowed. */
void lazy_file_init(struct lazy_file *lazy, struct disk *disk,
                    const char *folder, int64_t base, const char *suffix);
/* Nobody may be in lazy_file_take(); handles that were taken live on. */
void lazy_file_fini(struct lazy_file *lazy);

/* Gives a handle: lazy_handle_unref() it.
 * mode: FILE_WRITE creates the file, and opens it again if it is open only for
 *       reading. Readers of a writable file open it for writing too. */
MUST_USE enum err lazy_file_take(struct lazy_file *lazy, enum file_mode mode,
                                 struct lazy_handle **out, struct why *why);
/* Owner, before readers (and disk threads) know the file or once none is left:
 * gives the handle up at once, so that the next take opens anew. */
void lazy_file_reset(struct lazy_file *lazy);
/* Before the file loses its name: a late reader must not create it again. */
void lazy_file_retire(struct lazy_file *lazy);
/* A handle if the file is open, else NULL. It does not count as a use. */
struct lazy_handle *lazy_file_peek(struct lazy_file *lazy);
bool lazy_file_is_open(struct lazy_file *lazy);
/* Closes the file if nobody took it since the last call, or has it, and all of
 * it is on the disk. Gives whether it is open still. */
bool lazy_file_close_idle(struct lazy_file *lazy);

/* Whoever has a handle wrote to it; and once it was synced: writes is what it
 * was before. */
static inline void lazy_file_wrote(struct lazy_file *lazy)
{
    (void)atomic_fetch_add(&lazy->writes, 1);
}

static inline void lazy_file_synced(struct lazy_file *lazy, uint32_t writes)
{
    uint32_t known = atomic_load(&lazy->synced);

    /* A sync that began later may have ended first. */
    while ((int32_t)(writes - known) > 0 &&
           !atomic_compare_exchange_weak(&lazy->synced, &known, writes)) {
    }
}

/* Any thread; the last one closes the file. handle: NULL is accepted. */
void lazy_handle_unref(struct lazy_handle *handle);

#endif
