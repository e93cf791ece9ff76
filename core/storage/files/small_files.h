/* small_files.h - the small files of a partition.
 *
 *   flushed-point      two slots of 64 bytes, at 0 and 512, written in turn,
 *                      each synced; a third, at 1024, that is not
 *   log-start          "version: 0", "start_offset: N"
 *   <offset>.start.tmp empty: the start, of retention too
 *   segments, damage   the closed segments; the damaged ranges
 *   compacted          "version: 0", "end_offset: N"
 *   purged             "version: 0", "end_offset: N"
 *   guessed-epochs     "version: 0", "end_offset: N"
 *   partition.metadata Kafka's: "version: 0", "topic_id: <base64>"
 *   producer-state, <offset>.producers   ours: offset, CRC, the deep bytes
 *   <offset>.snapshot  Kafka's own, with its own CRC
 *
 * The flushed point (saved, not noted) and the start are durable on return. The
 * rest need not be: it carries a CRC or is made again, and where producers'
 * state is lost the log is read again. All calls block. log/README.md has the
 * bytes. */
#ifndef LOG_SMALL_FILES_H
#define LOG_SMALL_FILES_H

#include "base/uuid.h"
#include "storage/files/damage_core.h"
#include "storage/files/recover_core.h"
#include "io/loop/file.h"

/* What a start may believe of the indexes of the point's segment, where that
 * ends at the point. */
enum small_files_seal {
    SMALL_FILES_SEAL_OLD, /* older versions: what the node's last stop was like
                           */
    SMALL_FILES_OPEN,     /* nothing: the log was in use */
    SMALL_FILES_SEALED,   /* they are complete and on the disk */
};

/* Everything below offset is on the disk. */
struct small_files_point {
    int64_t offset;          /* -1: unknown */
    int64_t base;            /* the segment that holds it ... */
    uint64_t position;       /* ... and where there */
    int64_t first_timestamp; /* of that segment; -1: none */
    int64_t created_ms;      /* of that segment */
    uint32_t hole;           /* offsets right below offset that have no batch:
                                only older versions could end a log so */
    enum small_files_seal seal;
    int64_t visible; /* readers saw at least this much; 0: unknown */
    uint64_t number; /* of the last time that one was saved; 0: never */
    /* Checksums of files that have none of their own; 0: unknown. */
    uint32_t epochs_crc;  /* of leader-epoch-checkpoint */
    uint32_t indexes_crc; /* segment_indexes_crc(), if the point is sealed */
};

/* Where the last batch below the point ends, or its segment begins. */
int64_t small_files_batches_end(const struct small_files_point *point);

/* offset -1 when there is no such file or neither slot is good.
 * Errors: ERR_DISK. */
MUST_USE enum err small_files_load_point(struct disk *disk, const char *folder,
                                         struct small_files_point *out,
                                         struct why *why);
/* The list has only segments below a stored point. A lower point is from an
 * older file, or was lost: it moves to the end of the list. If a compaction has
 * since merged the segment there, it moves to next_base: the lowest base of a
 * file at or above that end, or INT64_MAX if there is none. */
void small_files_raise_point(struct small_files_point *point,
                             const struct recover_list *list,
                             int64_t next_base);
/* Puts the point at the start of this segment. */
void small_files_move_point(struct small_files_point *point, int64_t base);
/* Counts point->number up where it succeeds. *file: NULL, or open from the last
 * call; the caller closes it. */
MUST_USE enum err small_files_save_point(struct disk *disk, const char *folder,
                                         struct file **file,
                                         struct small_files_point *point,
                                         struct why *why);
/* Its two halves, of which the second one waits for the disk. Where that fails
 * the caller counts back: what was synced last is not to be written over. */
MUST_USE enum err small_files_write_point(struct disk *disk, const char *folder,
                                          struct file **file,
                                          struct small_files_point *point,
                                          struct why *why);
MUST_USE enum err small_files_sync_point(struct disk *disk, const char *folder,
                                         struct file *file,
                                         const struct small_files_point *point,
                                         struct why *why);
/* A later point, in a slot of its own that counts until another point is saved:
 * not synced, it outlives the process, and perhaps not the power. point->number
 * is that of the last one saved. file: as there. Does not wait for the disk.
 * Errors: ERR_DISK, ERR_FULL, ERR_LIMIT. */
MUST_USE enum err small_files_note_point(struct disk *disk, const char *folder,
                                         struct file **file,
                                         const struct small_files_point *point,
                                         struct why *why);

/* -1: no such file. Errors: ERR_CORRUPT, ERR_DISK. */
MUST_USE enum err small_files_load_start(struct disk *disk, const char *folder,
                                         int64_t *offset, struct why *why);
MUST_USE enum err small_files_save_start(struct disk *disk, const char *folder,
                                         int64_t offset, struct why *why);

/* Up to where the log was compacted; -1: it never was, or nobody knows. */
int64_t small_files_load_clean(struct disk *disk, const char *folder);
MUST_USE enum err small_files_save_clean(struct disk *disk, const char *folder,
                                         int64_t offset, struct why *why);

/* See log_guessed_end(). -1: the file is missing or unreadable. */
int64_t small_files_load_guessed(struct disk *disk, const char *folder);
MUST_USE enum err small_files_save_guessed(struct disk *disk,
                                           const char *folder, int64_t offset,
                                           struct why *why);

/* No file gives an empty list. Errors: ERR_CORRUPT (the log has damage, at
 * unknown offsets), ERR_LIMIT, ERR_DISK. */
MUST_USE enum err small_files_load_damage(struct disk *disk, const char *folder,
                                          struct damage_list *out,
                                          struct why *why);
/* Durable on return. An empty list removes the file.
 * Errors: ERR_FULL (the file is left empty, so that the next start reads the
 * whole log), ERR_LIMIT, ERR_DISK. */
MUST_USE enum err small_files_save_damage(struct disk *disk, const char *folder,
                                          const struct damage_list *list,
                                          struct why *why);

/* Below which offset compaction may have dropped tombstones; 0: it has dropped
 * none. Older versions do not store it: then it is the compacted end.
 * Errors: ERR_LIMIT, ERR_DISK. */
MUST_USE enum err small_files_load_purged(struct disk *disk, const char *folder,
                                          int64_t *offset, struct why *why);
/* Stores that offset, unless a higher one is stored. Durable on return. */
MUST_USE enum err small_files_raise_purged(struct disk *disk,
                                           const char *folder, int64_t offset,
                                           struct why *why);

/* The topic id in the text of a partition.metadata; false: not readable. */
bool small_files_parse_claim(struct str text, struct uuid *out);

/* out->entries: from mem_; NULL unless it succeeds.
 * Errors: ERR_NOT_FOUND, ERR_CORRUPT, ERR_LIMIT, ERR_DISK. */
MUST_USE enum err small_files_load_list(struct disk *disk, const char *folder,
                                        struct recover_list *out,
                                        struct why *why);
/* A list with gaps is synced in any case, since only it tells them from damage.
 * The folder is not synced. */
MUST_USE enum err small_files_save_list(struct disk *disk, const char *folder,
                                        const struct recover_list *list,
                                        bool sync, struct why *why);
/* Renames the mark of the start; -1 stands for no mark. A name needs no free
 * block, and reaches the disk before later renames do. Not synced. */
MUST_USE enum err small_files_move_mark(struct disk *disk, const char *folder,
                                        int64_t from, int64_t to,
                                        struct why *why);

/* Whether id is topic_id with one bit of its text flipped. Ids are random, so
 * no other topic has such an id. */
bool small_files_is_flipped_id(struct uuid id, struct uuid topic_id);
/* Makes partition.metadata where there is none that can be read. *made: it was,
 * and wants small_files_sync_claim() before the first record counts as flushed:
 * a folder that lost it after a power failure would look like nobody's.
 * Errors: ERR_EXISTS (it names another topic: *other), ERR_DISK, ERR_FULL. */
MUST_USE enum err small_files_claim(struct disk *disk, const char *folder,
                                    struct uuid topic_id, bool *made,
                                    struct uuid *other, struct why *why);
/* Its bytes are on the disk; the folder is not synced. ERR_NONE when there is
 * no such file. */
MUST_USE enum err small_files_sync_claim(struct disk *disk, const char *folder,
                                         struct why *why);
/* Syncs the claim, the names and the folder of another log, but not its
 * records. ERR_NONE if the folder is NULL or does not exist. */
MUST_USE enum err small_files_sync_sibling(struct disk *disk,
                                           const char *folder, struct why *why);
/* Syncs one file of the folder, if it exists. */
MUST_USE enum err small_files_sync(struct disk *disk, const char *folder,
                                   const char *name, struct why *why);

/* Gives the deep bytes, from mem_, and the offset that they are as of.
 * Errors: ERR_NOT_FOUND, ERR_CORRUPT, ERR_DISK. */
MUST_USE enum err small_files_load_state(struct disk *disk, const char *path,
                                         int64_t *offset, char **bytes,
                                         size_t *count, struct why *why);

/* A file is written beside its path, and then: */
enum small_files_how {
    SMALL_FILES_UNSYNCED, /* renamed */
    SMALL_FILES_SYNCED,   /* synced and renamed */
    SMALL_FILES_STAGED,   /* left there, for small_files_commit() */
};

MUST_USE enum err small_files_save_state(struct disk *disk, const char *path,
                                         int64_t offset, struct str deep,
                                         enum small_files_how how,
                                         struct why *why);
/* The same for bytes as they are. */
MUST_USE enum err small_files_save_bytes(struct disk *disk, const char *path,
                                         struct str bytes,
                                         enum small_files_how how,
                                         struct why *why);
/* Renames a staged file. */
MUST_USE enum err small_files_commit(struct disk *disk, const char *path,
                                     struct why *why);

/* The content of NAMES_START or NAMES_PURGED; from mem_. */
char *small_files_offset_text(const char *name, int64_t offset);

#endif
