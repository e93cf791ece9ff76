/* journal.h - the journal of a lane: a partition that holds its receipts.
 *
 * It is partition p of the internal topic __lanes.t for lane p of topic t. All
 * entries that wait are written as one batch when the last write is on disk, so
 * one sync serves many receipts, and a write that fails takes with it all that
 * was asked for since.
 *
 * Belongs to the loop of its lane. */
#ifndef ROUTE_JOURNAL_H
#define ROUTE_JOURNAL_H

#include "plugin/route/delivery.h"

struct journal;

struct journal_options {
    const struct route *route;
    struct env *env;           /* of the lane's loop */
    struct delivery_target at; /* its partition, in the lane's leader epoch */
    /* The next count entries are below the high watermark, the first at offset.
     * After an error they are not there, unless delivery_is_uncertain(). */
    void (*wrote)(void *arg, uint32_t count, enum err err, int64_t offset);
    /* The end of journal_read(): entries are the values of all records. */
    void (*was_read)(void *arg, const struct str *entries, size_t count,
                     enum err err, const struct why *why);
    void *arg;
};

struct journal *journal_open(const struct journal_options *options);
/* Frees it once nothing is in flight; calls nobody from now on. After a write,
 * delivery_release() must follow. */
void journal_close(struct journal *journal);

/* Reads all of it, once, before the first write. Answers by was_read, later.
 * ERR_BUSY: it is not led here in this epoch, or not all committed; try again.
 */
void journal_read(struct journal *journal);
/* Appends an entry, copied. Answers by wrote, later. may_wait: for the receipts
 * of other lanes, so that they share a sync. */
void journal_write(struct journal *journal, struct str entry, bool may_wait);
/* Raises the start: what is below offset is not needed. A failure leaves it
 * longer. */
void journal_trim(struct journal *journal, int64_t offset);

#endif
