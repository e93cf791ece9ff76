/* queue_letters.h - one attempt to write the dead letters of a queue, on its
 * loop. */
#ifndef QUEUE_QUEUE_LETTERS_H
#define QUEUE_QUEUE_LETTERS_H

#include "server/queue/queue_core.h"
#include "server/queue/queue_read.h"

/* Caller's memory, in use until done. */
struct queue_letters {
    const struct queue_options *options;
    const struct queue_place *place;
    const struct queue_settings *settings; /* borrowed for the call */
    struct queue_dead dead;
    struct arena arena;                          /* the caller resets it */
    void (*done)(struct queue_letters *letters); /* perhaps at once */
    /* Out. The dead records below `end` have letters, or are not in the log. */
    int64_t end;
    enum err err; /* try again after a pause; `why` has the remedy */
    struct why why;
    struct letters_run *run; /* private */
};

void queue_letters_start(struct queue_letters *letters);
/* Makes it end soon, perhaps inside this call. */
void queue_letters_cancel(struct queue_letters *letters);

#endif
