/* losses_core.h - the table `losses`: offsets that a queue or a pipeline will
 * never process. Pure; belongs to the control loop.
 *
 * The list is sorted by topic, reader, topic id, partition and offset. The rows
 * of one place never overlap. `rows` gets the changes for meta.db. */
#ifndef META_LOSSES_CORE_H
#define META_LOSSES_CORE_H

#include "metadata/model/offsets_core.h"
#include "metadata/model/sorted_list_core.h"

enum { LOSSES_MAX = 10000, LOSS_OPEN = -1 };

/* The numbers are stored in commands. */
enum loss_cause {
    LOSS_UNKNOWN, /* the records were gone before a leader checked them */
    LOSS_RETENTION,
    LOSS_TRIM,
    LOSS_RESET,
    LOSS_OLD_OUTPUT, /* of a pipeline: too old for its target's retention */
    LOSS_CLIENT,     /* a trim that no operator has confirmed */
    LOSS_CAUSES,
};

extern const char *const loss_causes[LOSS_CAUSES];

struct loss {
    struct offset_place place; /* its group is the reader */
    int64_t first;
    int64_t end;
    int64_t at_ms;          /* when it last grew */
    int64_t accepted_at_ms; /* or LOSS_OPEN */
    enum loss_cause cause;
};

/* The index of the place's first item that ends above the offset. If there is
 * none, losses_at() gives NULL for that index. */
int32_t losses_seek(const struct sorted_list *list,
                    const struct offset_place *place, int64_t offset);
/* NULL unless the item at this index belongs to the place. */
const struct loss *losses_at(const struct sorted_list *list, int32_t index,
                             const struct offset_place *place);
/* Copies an item into the list, without any rule and without a row. */
void losses_load(struct sorted_list *list, const struct loss *loss);
/* Begins a row with the reader, topic id and partition. */
void losses_add_key(struct rows *rows, enum row_kind kind,
                    const struct offset_place *place);

/* Adds the offsets that have no row yet, and merges adjacent rows of the same
 * kind. Above LOSSES_MAX it drops the oldest accepted rows, then joins rows of
 * one place across their gaps, and only then drops the oldest open rows.
 * loss: its texts must not belong to the list, also below. */
void losses_add(struct sorted_list *list, const struct loss *loss,
                struct rows *rows);
/* Takes the offsets of `part` out of the rows; with the cause LOSS_RESET, only
 * out of rows with that cause. */
void losses_withdraw(struct sorted_list *list, const struct loss *part,
                     struct rows *rows);
/* Accepts the offsets below `until->end` in its topic name and partition, for
 * all readers, at its accepted_at_ms. */
void losses_accept(struct sorted_list *list, const struct loss *until,
                   struct rows *rows);

/* The deleted offsets that a pipeline's commit skips. They stand at the end of
 * the offset's metadata, as " missed=FIRST-END". */
struct loss_gap {
    int64_t first;
    int64_t end; /* 0: there is no gap */
};

#define LOSS_GAP_MARK " missed="

/* metadata: may be null. */
struct loss_gap losses_read_gap(struct str metadata);

#endif
