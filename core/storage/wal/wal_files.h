/* wal_files.h - the files of a write-ahead log: <number>.<salt>.wal.
 *
 * Records go to the current file. During a checkpoint there is also a previous
 * one. After it, that file gets a new name and salt, which makes its records
 * invalid, and is the spare for the next checkpoint.
 *
 * Records overwrite zeros or old records, so that a sync need not store a new
 * length and wait for the file system's journal. They bypass the page cache,
 * because a running broker never reads them. So each write has whole
 * blocks: it repeats the bytes that its first block has, and pads its last with
 * zeros.
 *
 * A file with valid records has a mark: an empty file <salt>.expected. A mark
 * without its file means that somebody has deleted the file. Some file systems
 * store the changes of a folder in any order, and may tear a rename. So a sync
 * of the folder separates each change of a mark from that of its file.
 *
 * All calls that return an error block. One thread at a time. */
#ifndef WAL_WAL_FILES_H
#define WAL_WAL_FILES_H

#include "io/loop/file.h"

#define WAL_MARK ".expected"

struct wal_name {
    uint64_t number; /* rises from file to file; 0: no file */
    uint64_t salt;
};

struct wal_file {
    struct wal_name name;
    struct file *file; /* NULL: not open */
    uint64_t end;      /* of its records */
    uint64_t bytes;    /* its length */
    bool is_named;     /* its name is on disk */
    bool is_marked;    /* and so is its mark */
};

/* Zero is valid once the fields up to `salt` are set. */
struct wal_files {
    struct disk *disk;
    const char *folder;  /* borrowed */
    uint64_t free_bytes; /* a file grows only while the volume has more */
    uint32_t grow_bytes;
    uint32_t block_bytes;
    uint64_t salt;   /* random */
    uint64_t number; /* private from here on */
    struct wal_file current;
    struct wal_file previous;
    struct wal_file spare;
    uint8_t *memory;  /* for blocks; begins with the last, incomplete one */
    enum err failure; /* of a write to the current file: no other follows */
    bool has_removed; /* and the folder is not synced yet */
};

/* Whether this is the name of a write-ahead file. */
bool wal_name_parse(const char *name, struct wal_name *out);
/* Whether this is the name of a mark. */
bool wal_mark_parse(const char *name, uint64_t *mark);
/* The caller syncs the folder. A missing mark is not an error.
 * Errors: ERR_FULL, ERR_DISK. */
MUST_USE enum err wal_mark_remove(struct disk *disk, const char *folder,
                                  uint64_t mark, struct why *why);
/* The caller frees the path. */
char *wal_name_path(const char *folder, struct wal_name name);
/* Empties a file durably, and removes it; the caller syncs the folder. If a
 * kill prevents that sync, a later power cut can bring back only an empty file.
 * Errors: ERR_NOT_FOUND, ERR_FULL, ERR_DISK. */
MUST_USE enum err wal_path_remove(struct disk *disk, const char *path,
                                  struct why *why);
/* Frees the space outside the records from `from` up to `end`. The records
 * before them must be obsolete, also after a crash.
 * Errors: ERR_FULL, ERR_LIMIT, ERR_DISK. */
MUST_USE enum err wal_name_shrink(struct disk *disk, const char *folder,
                                  struct wal_name name, size_t from, size_t end,
                                  struct why *why);

/* Seals the records, writes them and syncs them.
 * Errors: ERR_FULL, ERR_LIMIT, ERR_DISK. */
MUST_USE enum err wal_files_write(struct wal_files *files, uint8_t *records,
                                  size_t bytes, struct why *why);
/* The next write begins a new file. There must be no previous one. */
void wal_files_rotate(struct wal_files *files);
/* Makes the records of the previous file invalid, durably. Without keeps_spare,
 * also removes the spare. Errors: ERR_FULL, ERR_LIMIT (call it again later),
 * ERR_DISK. */
MUST_USE enum err wal_files_discard(struct wal_files *files, bool keeps_spare,
                                    struct why *why);
bool wal_files_exist(const struct wal_files *files);
/* Leaves the files on disk as they are. */
void wal_files_close(struct wal_files *files);

#endif
