/* wal_writer.h - the part of the write-ahead log that all loops share.
 *
 * Each loop submits its records here. The first thread that asks for a sync
 * writes those of all loops, so the syncs do not grow with the loops.
 *
 * A checkpoint is shared too: the writer begins a new file, each loop has its
 * logs sync their segments, and the last loop discards the old file.
 *
 * Calls are made on the loop of their wal_loop, unless they block. */
#ifndef WAL_WAL_WRITER_H
#define WAL_WAL_WRITER_H

#include "storage/wal/wal.h"

struct wal_writer;

struct wal_buffer {
    uint8_t *bytes;
    size_t count;
    size_t capacity;
};

/* Returns the place for so many more bytes. */
uint8_t *wal_buffer_grow(struct wal_buffer *buffer, size_t bytes);
void wal_buffer_free(struct wal_buffer *buffer);

/* Sums over all loops, which keep them up to date. */
struct wal_totals {
    _Atomic int direct_syncs; /* running or waiting for a thread */
    _Atomic uint32_t logs;    /* with records in the current file */
    _Atomic size_t queue_bytes;
};

/* A loop's place at the writer. */
struct wal_loop {
    struct env *env;
    struct env_task *task; /* is queued when the writer's state has changed */
    struct wal_counts counts;
    struct wal_totals *totals;
    struct wal_writer *writer; /* private from here on */
    struct list node;
    struct mail mail;
    uint64_t write; /* the number of the write with its last records */
    enum err err;   /* of that write */
    bool has_mail;
};

struct wal_writer_state {
    uint64_t begun; /* checkpoints so far */
    uint64_t ended;
    uint32_t logs;    /* of the last checkpoint */
    int64_t write_us; /* how long the last write took */
    bool has_files;
    const struct why *failure; /* NULL: none */
};

/* Why a loop asks for a checkpoint that may not be due. */
enum wal_wish {
    WAL_WISH_NONE,
    WAL_WISH_RELEASE, /* it holds logs: needed even if there is no file */
    WAL_WISH_CLOSE,   /* it closes: all files must go */
};

/* env and task are set. sibling: shares its writer; NULL: creates one. */
void wal_writer_attach(struct wal_loop *loop, const struct wal_loop *sibling,
                       const struct wal_options *options);
/* The last loop frees the writer. False: the loop's task will run again first,
 * unless a simulator has_crashed. */
bool wal_writer_detach(struct wal_loop *loop, bool has_crashed);
/* Begins a checkpoint if one is due. */
struct wal_writer_state wal_writer_poll(struct wal_loop *loop,
                                        enum wal_wish wish);
/* No file is written or discarded any more. */
void wal_writer_fail(struct wal_loop *loop, const struct why *why);

bool wal_writer_takes(struct wal_loop *loop, const struct wal_offer *offer);
/* Moves the records to the next write. False: the loop has earlier records in
 * flight, which these cannot join because their write has begun. */
bool wal_writer_submit(struct wal_loop *loop, struct wal_buffer *records,
                       bool is_in_flight);
/* Blocks until the write of the loop's records has ended. */
void wal_writer_sync(struct wal_loop *loop);
/* Takes the error of that write. */
MUST_USE enum err wal_writer_result(struct wal_loop *loop);
/* After ERR_FULL or ERR_LIMIT: takes no appends for a while, and asks for a
 * checkpoint, which removes the file. */
void wal_writer_pause(struct wal_loop *loop);

/* The loop's logs no longer need the old file. True: it was the last loop, and
 * must call wal_writer_discard(). */
bool wal_writer_checkpointed(struct wal_loop *loop);
/* Blocks. Errors: ERR_FULL, ERR_LIMIT (call it again later), ERR_DISK. */
MUST_USE enum err wal_writer_discard(struct wal_loop *loop);

/* Notes whether the log has appends that its segment may lack on disk. */
void wal_writer_track(struct wal_loop *loop, struct wal_member *member,
                      bool is_unsynced);
/* Syncs these logs of all loops, and removes all files. Blocks all loops. */
MUST_USE enum err wal_writer_discard_all(struct wal_loop *loop,
                                         struct why *why);

#endif
