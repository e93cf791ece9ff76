/* records_folder.h - finds the .log that has an offset, while the broker
 * deletes, compacts and rolls segments.
 *
 * A file that was opened stays readable. One that has gone before it could be
 * opened was deleted, and the log begins later now, or its records are in a
 * compacted segment: so the folder is listed again. A compacted segment is a
 * .log.swap for a moment; it counts from then on, for the segments that it
 * replaces go one by one. */
#ifndef SQL_RECORDS_FOLDER_H
#define SQL_RECORDS_FOLDER_H

#include "base/str.h"
#include "run/file.h"
#include "sql/records.h"
#include "sql/records_aborted.h"

struct records_folder {
    struct disk *disk;
    char *path; /* of the partition */
    struct records_aborted aborted;
    struct records_name *names; /* private from here on */
    size_t count;
    size_t capacity;
    bool is_listed;
};

/* log: says whose files are read. Reads nothing yet. */
void records_folder_init(struct records_folder *folder,
                         const struct records_options *options,
                         const struct partition_range *log, struct str topic,
                         int64_t partition);
void records_folder_fini(struct records_folder *folder);

/* Lists the files anew. Errors: ERR_NOT_FOUND (the folder is not there),
 * ERR_DISK. */
MUST_USE enum err records_folder_list(struct records_folder *folder,
                                      struct why *why);
/* records_aborted_load(). Close the open file first, and open it again. */
MUST_USE enum err records_folder_load_aborted(struct records_folder *folder,
                                              int64_t offset, int64_t end,
                                              struct why *why);
/* The .log that has the offset, or had it, or else the first one; *base: its
 * first offset. out: the caller's, with file_close().
 * Errors: ERR_NOT_FOUND (there is none), ERR_DISK, ERR_LIMIT. */
MUST_USE enum err records_folder_open(struct records_folder *folder,
                                      int64_t offset, struct file **out,
                                      int64_t *base, struct why *why);
/* Where the .log begins that has the offset, by the last list, or by one that
 * is made now if there is none. Errors: as for records_folder_open(). */
MUST_USE enum err records_folder_find(struct records_folder *folder,
                                      int64_t offset, int64_t *base,
                                      struct why *why);
/* Where the next .log behind the offset begins, by the last list; INT64_MAX:
 * there is none. */
int64_t records_folder_next(const struct records_folder *folder,
                            int64_t offset);

#endif
