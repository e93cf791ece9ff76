/* verify.h - checks the files of an open log, a slice at a time.
 *
 * A slice reads its files by name and around the page cache, on a disk thread.
 * Bad or missing batches go on the damage list. Indexes and small files are
 * rebuilt, and so is a deleted .log that the process still has open.
 *
 * A slice needs only its first offset, so the log may change between two
 * slices. A log takes one slice at a time. */
#ifndef VERIFY_VERIFY_H
#define VERIFY_VERIFY_H

#include "storage/log/log.h"
#include <stdatomic.h>

/* Caller's memory, in use until done. */
struct verify {
    struct log *log;
    bool checks_files;    /* the small files; no batch is read */
    struct uuid topic_id; /* for those: of partition.metadata; zero: none */
    int64_t from;         /* the batches that end in [from, to) */
    int64_t to;
    uint32_t max_bytes; /* the slice ends with the batch that reaches this */
    bool flushes;       /* syncs a log whose flushed end is below to */
    bool only_reports;  /* damage is not listed, but is ERR_DAMAGED */
    bool loads_batches; /* for visit() */
    /* On a disk thread, for each good batch, in order. After an error the calls
     * are void. batch: NULL unless loads_batches. NULL is accepted. */
    void (*visit)(struct verify *verify, const struct batch_header *header,
                  const uint8_t *batch);
    void (*done)(struct verify *verify); /* in a later turn */
    _Atomic bool stops; /* any thread: gives up a long rebuild */
    /* Out. The log has no offset of [from, begin). [begin, damaged) is good,
     * and [damaged, next) is on the damage list. */
    int64_t begin;
    int64_t damaged;
    int64_t next;        /* after a rebuild it is from: verify that again */
    int64_t segment_end; /* of the segment that it has read; 0: none */
    bool is_compacted;   /* after checks_files: it is, or it once was */
    uint64_t read_bytes;
    uint32_t rebuilt; /* files; why names them */
    /* The first ranges that a rebuild has put on the damage list. */
    struct log_damage lacks[64];
    uint32_t lacks_count;
    enum err err;
    struct why why;
};

/* Owner loop.
 * Errors (in verify->err): ERR_BUSY (the log changed meanwhile, or is not
 * flushed yet: try again), ERR_CLOSED, ERR_FULL, ERR_LIMIT, ERR_DISK. */
void verify_slice(struct verify *verify);
/* Any loop. Lists good batches as damaged: most copies have other ones. */
void verify_report_outvoted(struct log *log, int64_t from, int64_t to);

#endif
