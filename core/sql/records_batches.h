/* records_batches.h - the batches of a partition from an offset on, read from
 * its own files while the broker writes to them.
 *
 * Reads headers first: the records of a batch that nobody asks for are never
 * read. One file is open at a time. */
#ifndef SQL_RECORDS_BATCHES_H
#define SQL_RECORDS_BATCHES_H

#include "log/scan.h"
#include "sql/records_folder.h"

struct records_batches {
    struct records_folder *folder; /* borrowed */
    int64_t from;                  /* of the next batch; moves on */
    int64_t to;     /* batches that begin here or behind are not wanted */
    int64_t since;  /* nor are those that have older records only */
    uint32_t files; /* opened so far; the last one stays open until the next */
    struct file *file; /* private from here on; NULL: none is open */
    struct scan scan;
    int64_t opened_at; /* from, when the file was opened */
    int64_t
        low; /* the lowest offset that the next batch of the file may have */
    bool has_gap; /* no file has from, as far as one look can tell */
};

/* folder: borrowed. to: at most the high watermark. since: INT64_MIN where the
 * time does not matter. */
void records_batches_init(struct records_batches *batches,
                          struct records_folder *folder, int64_t from,
                          int64_t to, int64_t since);
/* Closes what is open. */
void records_batches_fini(struct records_batches *batches);

/* The next batch with records that a consumer gets: no control batches, none
 * of aborted transactions. Its first ones may lie below from.
 * Errors: ERR_NOT_FOUND (the end), ERR_DAMAGED (why says what is damaged, and
 *         how to read on behind it), ERR_DISK, ERR_LIMIT. */
MUST_USE enum err records_batches_next(struct records_batches *batches,
                                       struct scan_batch *out, struct why *why);

/* An offset from which few batches are left up to this one; or the begin of its
 * segment, if those before it are all older than since. Errors: as there. */
MUST_USE enum err records_batches_before(struct records_folder *folder,
                                         int64_t offset, int64_t since,
                                         int64_t *start, struct why *why);

/* The records of the last batch, unpacked: they lie in the arena, or in memory
 * that is valid until the next call. Errors: as there. */
MUST_USE enum err records_batches_take(struct records_batches *batches,
                                       const struct scan_batch *batch,
                                       struct arena *arena, struct str *payload,
                                       struct why *why);

/* Says what is wrong with the batch, where it is, and how to read on behind it.
 * what: RECORDS_MISMATCH, for example. Gives ERR_DAMAGED. */
MUST_USE enum err records_batches_damaged(const struct records_batches *batches,
                                          const struct scan_batch *batch,
                                          const char *what, struct why *why);

#define RECORDS_MISMATCH "its records are not as its header says"

#endif
