/* lag_draft_core.h - makes a sample from offsets, marks and the last sample.
 *
 * The caller adds the topics and the rows, sets the marks, calls
 * lag_draft_recall(), fills in the missing times, and writes the sample.
 *
 * A group that has moved gets whole rows, which need no marks. Its rows rest
 * from the first sample on in which they would change without a new offset. */
#ifndef LAG_HISTORY_LAG_DRAFT_CORE_H
#define LAG_HISTORY_LAG_DRAFT_CORE_H

#include "base/map.h"
#include "server/lag_history/lag_sample_core.h"

/* A partition that has rows. */
struct lag_draft_partition {
    struct lag_draft_topic *topic;
    struct lag_row mark; /* its values are NULL until the caller sets them */
    int64_t lowest;      /* of its rows' offsets; may be LAG_NULL */
    bool has_resting;    /* private */
};

struct lag_draft_topic {
    struct str name;
    int64_t created_at;
    int32_t count;
    bool is_view;
    /* By index; NULL for a topic or a partition without rows. */
    struct lag_draft_partition **partitions;
    int64_t records; /* private, like the next: its totals */
    int64_t unread_at;
};

struct lag_draft_row {
    struct lag_draft_partition *partition;
    int64_t offset;    /* may be LAG_NULL */
    int64_t unread_at; /* the time of the record at the offset, or LAG_NULL */
    /* NULL, or the values of a view or a queue, which no mark explains. A time
     * that is LAG_NULL there comes from unread_at. */
    const int64_t *values;
};

struct lag_draft_group {
    struct str id;
    struct lag_draft_row *rows; /* sorted by topic and partition */
    size_t count;
    bool has_moved;    /* an offset differs from the last sample */
    bool was_resting;  /* private, like the next */
    struct str before; /* its last state; null: it is new */
};

/* Zero is an empty draft. All is in its arena. */
struct lag_draft {
    struct arena arena;
    struct lag_draft_topic **topics;
    size_t topics_count;
    struct lag_draft_group *groups;
    size_t groups_count;
    struct map by_name; /* private: the topics */
};

void lag_draft_fini(struct lag_draft *draft);

/* topic: copied with its name. */
void lag_draft_add_topic(struct lag_draft *draft,
                         const struct lag_draft_topic *topic);
/* NULL: it was not added. */
struct lag_draft_topic *lag_draft_find_topic(const struct lag_draft *draft,
                                             struct str name);
/* A row without a time. index: below the topic's count. */
struct lag_draft_row lag_draft_make_row(struct lag_draft *draft,
                                        struct lag_draft_topic *topic,
                                        int32_t index, int64_t offset);
/* Both are copied. A group without rows is left out. */
void lag_draft_add_group(struct lag_draft *draft, struct str id,
                         const struct lag_draft_row *rows, size_t count);

/* Gives each unchanged offset and mark its time from the last sample.
 * states: of that sample; borrowed until the end. */
void lag_draft_recall(struct lag_draft *draft, struct str states);
/* Whether the row shows the time of the record at its own offset. */
bool lag_draft_needs_time(const struct lag_draft_row *row);
/* Appends the states to a sample. Once. */
void lag_draft_write(struct lag_draft *draft, bool is_compact,
                     struct writer *out);

#endif
