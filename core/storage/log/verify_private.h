/* verify_private.h - the job of one slice, for the files that share it.
 *
 * The owner loop notes what the log should have, a disk thread compares the
 * files with that, and the owner loop acts. It believes a fault only if the log
 * has not touched those files meanwhile. */
#ifndef VERIFY_VERIFY_PRIVATE_H
#define VERIFY_VERIFY_PRIVATE_H

#include "storage/log/log_private.h"
#include "storage/log/verify.h"

/* Of a segment's files, apart from bad batches. The worse, the higher. */
enum verify_fault {
    VERIFY_SOUND,
    VERIFY_INDEX,    /* an index is missing or wrong */
    VERIFY_READABLE, /* the disk can read bytes again that count as damage */
    VERIFY_RESIZED,  /* the .log has another size, or ends at another offset */
    VERIFY_REPLACED, /* its name belongs to another file than the open one */
    VERIFY_MISSING,
};

/* A good batch of the slice, for the check of the indexes. */
struct verify_batch {
    uint64_t position;
    int64_t base_offset;
    int64_t last_offset;
    int64_t max_timestamp;
};

struct verify_job {
    struct verify *verify;
    struct log *log; /* pinned */
    struct work work;
    uint32_t cuts; /* of the log */
    /* The segment, as the slice began: */
    struct segment *segment; /* a reference; NULL: nothing is read */
    bool skips_batches;      /* only its .log's name and size are checked */
    struct segment_damage unreadable; /* to try again; end_offset 0: none */
    bool is_closed;
    uint64_t bytes;      /* written */
    int64_t end_offset;  /* of those */
    int64_t batches_end; /* where they must reach; 0: unknown */
    uint64_t limit;      /* the flushed bytes */
    int64_t high;        /* and their end */
    int64_t to;          /* of this slice */
    uint32_t entries[2]; /* in its index files, by enum index_kind */
    /* Found: */
    enum verify_fault fault;
    struct segment_damage damage; /* end_offset 0: none */
    enum log_damage_cause cause;
    struct why rebuilt_names;     /* with commas between them */
    struct why what;              /* is wrong with that batch, or index */
    struct verify_batch *batches; /* mem_ */
    size_t count;
    uint64_t position;   /* behind the last of them */
    bool has_bad_state;  /* a file of producers, named after the segment */
    bool has_bad_aborts; /* its .txnindex */
    bool has_unwritten_index;
};

/* Owner loop. Calls done() and frees the job. */
void verify_end(struct verify_job *job, enum err err);
/* Owner loop. Whether the job's segment is still in the open log. */
bool verify_is_listed(const struct verify_job *job);
/* The same, and no compaction or repair may be replacing its files. */
bool verify_is_current(const struct verify_job *job);
/* Owner loop. Logs and counts a file that was rebuilt. */
void verify_note_rebuilt(struct verify_job *job, const char *name,
                         const char *reason);

enum { VERIFY_TORN_BYTES = 512 };

/* Whether a bad file looks as a power cut leaves one that was not synced: it
 * ends with a sector, or has a hole of so many zeros. That is not a fault
 * of the disk, so it gets no warning. */
bool verify_is_unwritten(const struct log *log, const char *path,
                         size_t zeros_min);

/* verify_batches.c, on a disk thread. Each may set job->fault. */
/* Opens the .log by name. *out: NULL if it has a fault. */
MUST_USE enum err verify_open_log(struct verify_job *job, struct file **out);
MUST_USE enum err verify_batches(struct verify_job *job);
/* Tries to read the first bytes of job->unreadable from the device. */
void verify_retry_read(struct verify_job *job, struct file *file);
/* The scan stands at a bad batch, where offset low was expected. Moves it to
 * the next good one. */
struct segment_damage verify_skip_damage(struct scan *scan, int64_t low,
                                         int64_t high);

/* verify_indexes.c, on a disk thread: the entries of job->batches. */
MUST_USE enum err verify_indexes(struct verify_job *job);
/* Whether the segment's .txnindex has exactly the entries that the log has
 * made from the batches. Sets job->has_bad_aborts. */
MUST_USE enum err verify_aborts(struct verify_job *job);
/* Whether the open file of the segment is not the one that has its name. */
bool verify_is_replaced(struct lazy_file *lazy, struct file *named);

/* verify_files.c */
/* Owner loop. Checks and rebuilds the small files, then calls next. */
void verify_files(struct verify_job *job,
                  void (*next)(struct verify_job *job, enum err err));
/* Disk thread. Whether the producers' files of this offset are intact or
 * absent. */
bool verify_state_is_sound(const struct log *log, int64_t offset);
/* Owner loop. Replaces the bad ones by the state in memory. */
void verify_replace_state(struct verify_job *job, int64_t offset);

/* verify_rebuild.c. Owner loop. Mends job->fault, and ends the job. */
void verify_rebuild(struct verify_job *job);

#endif
