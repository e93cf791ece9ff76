/* cached.h - reads of a loop, which must not wait for the disk.
 *
 * Between cached_begin() and cached_end(), file_read() gives only bytes of the
 * page cache. The first other read is a *miss*: it and all later reads fail
 * with ERR_DISK. The caller then repeats its work on a reader thread. */
#ifndef RUN_CACHED_H
#define RUN_CACHED_H

#include "base/base.h"

/* A read beyond so many bytes of a turn misses too. */
enum { CACHED_TURN_BYTES = 8 << 20 };

/* An attempt ends in the same turn, and contains no other attempt. */
void cached_begin(void);
/* Ignores the limit of the turn, for a caller that has a limit of its own. */
void cached_begin_unlimited(void);
/* False: a read has missed. */
bool cached_end(void);
/* Whether this thread is in an attempt. */
bool cached_is_required(void);
/* Whether its attempt has missed. Errors then say nothing about the files. */
bool cached_has_missed(void);
/* Lets an attempt miss at once if the turn has no room for so many bytes. */
void cached_expect(uint64_t bytes);
/* cached_read() as a part of the attempt. False: it has missed. */
bool cached_attempt_read(int fd, uint64_t position, void *into, size_t bytes);

/* Reads without waiting. False: some bytes are not cached, or do not exist. */
bool cached_read(int fd, uint64_t position, void *into, size_t bytes);
/* Whether the bytes are cached, for sendfile(). May overlook a gap of less than
 * 64 KiB between cached bytes. */
bool cached_has(int fd, uint64_t position, size_t bytes);
/* The bytes [from, to) were just written, so this turn need not check them. */
void cached_note_fresh(int fd, uint64_t from, uint64_t to);
/* Renews this thread's limit, and forgets the fresh bytes. */
void cached_next_turn(void);

#endif
