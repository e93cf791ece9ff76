/* corrections_core.h - who changed the offsets of groups, and from what: a part
 * of the state.
 *
 * A correction is a change of a group's offsets that somebody asked for: a
 * reset, an undo or a deletion, not the commit of a reader. The table
 * offsets_history lists the offsets of all corrections. Memory has those of the
 * last one of each group, as an undo needs them; a correction leaves memory
 * with its first row of the table.
 * Pure; belongs to the control loop. */
#ifndef META_CORRECTIONS_CORE_H
#define META_CORRECTIONS_CORE_H

#include "base/list.h"
#include "base/map.h"
#include "metadata/model/author_core.h"
#include "metadata/model/topic_core.h"

enum { CORRECTIONS_ROWS_MAX = 100000 }; /* offsets_history keeps the last */

enum correction_kind {
    CORRECTION_RESET,
    CORRECTION_UNDO,
    CORRECTION_DELETE,
    /* The offsets of new partitions. It has rows, but an undo passes it by. */
    CORRECTION_GROWTH,
};

struct corrected_offset {
    struct uuid topic_id; /* the topic may be deleted by now */
    int32_t partition;    /* one that was named twice is here twice */
    int64_t before;       /* -1: the group had none */
};

/* The last correction of a group. */
struct correction {
    enum correction_kind kind;
    int64_t at_ms;
    int64_t number; /* of its first row */
    struct corrected_offset *offsets;
    int32_t offsets_count;
    int32_t offsets_capacity; /* private from here on */
    char *group_id;           /* owned; group_id_bytes long */
    size_t group_id_bytes;
    struct list node;
};

struct corrections {
    struct map by_group; /* private, all of it */
    struct list oldest;  /* by number */
    int64_t next;        /* number of the next row */
};

void corrections_init(struct corrections *corrections);
void corrections_fini(struct corrections *corrections);

/* "reset", "undo", "delete", "growth" */
const char *correction_kind_name(enum correction_kind kind);
/* False when there is no such kind. */
MUST_USE bool correction_kind_find(struct str name, enum correction_kind *out);

/* Borrowed until the next command; NULL: there is none, or it is too old. */
const struct correction *corrections_find(const struct corrections *corrections,
                                          struct str group_id);

/* A correction of one group while its command is applied. */
struct correcting {
    struct corrections *corrections;
    struct rows *rows; /* NULL: nothing is noted */
    enum correction_kind kind;
    struct str source; /* "client", "cli" */
    struct str group_id;
    uint64_t index; /* of the command */
    int64_t at_ms;

    int64_t number; /* private: of its first row; 0 until an offset changes */
};

/* An offset changes; -1: none. Where both are equal, nothing is noted. */
void correcting_note(struct correcting *c, const struct topic *topic,
                     int32_t partition, int64_t before, int64_t after);
/* After the last offset. */
void correcting_end(const struct correcting *c, const struct author *by);

/* A row of offsets_history, which are loaded by number. */
struct correction_row {
    int64_t number;
    int64_t change; /* number of the correction's first row */
    enum correction_kind kind;
    int64_t at_ms;
    struct str group_id;
    struct corrected_offset offset;
};
void corrections_load(struct corrections *corrections,
                      const struct correction_row *row);

#endif
