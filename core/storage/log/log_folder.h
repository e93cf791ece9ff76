/* log_folder.h - what a log finds in its folder, before a batch is looked at:
 * whose it is, which segments there are, what the small files say.
 *
 * Private to log/: for log_recover.c. All calls block. */
#ifndef LOG_LOG_FOLDER_H
#define LOG_LOG_FOLDER_H

#include "storage/log/log_private.h"
#include "storage/files/recover_core.h"

struct log_folder {
    struct log *log;
    struct recover_segment *found; /* sorted by base */
    uint32_t count;
    uint32_t capacity;
    struct recover_point point; /* that of log->loaded */
    int64_t start;              /* -1: none is stored */
    int64_t mark;               /* the start in a file's name; -1: none */
    struct recover_list list;   /* the closed segments, as last recorded */
    struct damage_list *damage; /* as stored; NULL: none */
    struct epochs doubted;      /* if doubts_epochs: those of the file */
    int64_t vouched_end;        /* of the point as it was stored; 0: none */
    bool doubts_epochs;         /* the point does not vouch for them */
    bool has_copies;            /* as in struct log_options */
    bool reads_all;             /* the list of damage cannot be read */
    bool may_have_gaps;         /* compacted, and nothing records its gaps */
    bool clean; /* before log_folder_load(): the node's last stop was; then: the
                   indexes of the point's segment are as a stop sealed them */
    bool has_list; /* these four files are there */
    bool has_damage;
    bool has_guessed_epochs;
    bool was_compacted;
    bool was_purged;
    bool has_aborts;        /* some segment has a .txnindex */
    bool changed;           /* something is to be synced */
    bool is_half_compacted; /* a segment was to take the place of others */
};

/* Makes the folder, and partition.metadata in it. One that belongs to another
 * topic is set aside. Errors: ERR_EXISTS (it could not be), ERR_DISK, ERR_FULL.
 */
MUST_USE enum err log_folder_claim(struct log_folder *folder,
                                   struct uuid topic_id, struct why *why);
/* Lists the segments; removes what is left of removals. */
MUST_USE enum err log_folder_list(struct log_folder *folder, struct why *why);
/* Removes indexes without a segment. Call it when the missing segments are
 * filled in, because their .txnindex tells how their transactions ended. */
MUST_USE enum err log_folder_sweep(struct log_folder *folder, struct why *why);
/* Loads the start, the flushed point, the epochs and the two lists. */
MUST_USE enum err log_folder_load(struct log_folder *folder, struct why *why);
/* Puts an empty file in the place of a missing segment, and adds it to found.
 */
MUST_USE enum err log_folder_fill(struct log_folder *folder, int64_t base,
                                  struct why *why);
/* Removes a file of a segment, if it is there: an orphan goes at the next
 * start. */
void log_folder_remove(const struct log_folder *folder, int64_t base,
                       const char *suffix);
/* Takes all offsets below this segment for flushed. */
void log_folder_raise_point(struct log_folder *folder, int64_t base);
/* Frees what it holds. */
void log_folder_fini(struct log_folder *folder);

#endif
