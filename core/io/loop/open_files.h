/* open_files.h - the files that the logs of this process keep open.
 *
 * A log opens a file when it needs it, and keeps it open for the next time.
 * There may be more files than descriptors, which connections need too: above a
 * bound those are closed that were not used lately, whatever log they belong
 * to. The owner of a file says whether it may go now: not while somebody uses
 * it.
 *
 * One for the process, as its descriptors are. Any thread; no call waits for a
 * disk. The owner's lock may be held: of others only a trylock is taken. */
#ifndef RUN_OPEN_FILES_H
#define RUN_OPEN_FILES_H

#include "base/list.h"

/* Embedded in what has an open file. */
struct open_file {
    /* Closes it, and gives true; or it stays open: it was used since the last
     * call, or is in use. Must not wait for a lock. */
    bool (*close)(struct open_file *file);
    struct list node; /* private */
};

/* At most so many stay open, but for those that are in use; 0: any number. */
void open_files_limit(uint32_t most);
/* Whether the bound is near: what keeps a file open should be done with. */
bool open_files_are_scarce(void);
/* Asks to keep a file open for many seconds. False: half of the bound is kept
 * open so already. Otherwise open_files_unreserve() follows. */
bool open_files_reserve(void);
void open_files_unreserve(void);

/* file->close is set, and its file was opened. Closes others where there are
 * too many. */
void open_files_add(struct open_file *file);
/* Its file was closed, or will be by who uses it still. */
void open_files_remove(struct open_file *file);
/* The system gives no descriptor: closes some, whatever the bound is. Gives
 * whether there were any. */
bool open_files_give_way(void);

#endif
