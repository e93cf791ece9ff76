/* forward_core.h - when a command may be sent to the controller again.
 *
 * A command must be applied at most once, although links break and controllers
 * fail. The sender gives it a ticket number and names a term. Only the
 * controller of that term proposes it, and only once for that number. The
 * sender applies the same log as every node, so it sees its ticket there.
 *
 * A ticket that the sender has not seen is surely lost once the sender has
 * applied an entry of a later term, or the index in the controller's answer.
 * Only then does the command get a new number. Pure. */
#ifndef CLUSTER_FORWARD_CORE_H
#define CLUSTER_FORWARD_CORE_H

#include "base/base.h"

/* A command that the sender has not seen applied. Zero is a new one. */
struct forward_core {
    int32_t only_term; /* not 0: valid only while this node leads in it */
    int32_t term;      /* it may be in this term's log; 0: it is in no log */
    bool is_asking;    /* an answer is due */
    bool is_repeated;  /* this number was sent more than once */
    uint64_t index;    /* it is not above this index; 0: unknown */
};

/* The quorum, as the sender sees it. */
struct forward_view {
    int32_t term; /* of the controller; 0: there is none */
    bool leads;
    uint64_t applied;
    int32_t applied_term;
};

enum forward_step {
    FORWARD_WAIT,
    FORWARD_SEND,    /* with a new number */
    FORWARD_REPEAT,  /* with the same number */
    FORWARD_FAIL,    /* it will never be applied */
    FORWARD_UNKNOWN, /* give up; it may still be applied */
};

/* The next step, which the caller must take. is_late: its time is over. */
enum forward_step forward_core_next(struct forward_core *core,
                                    const struct forward_view *view,
                                    bool is_late);

/* The controller says that the ticket is at or below index, or nowhere. */
void forward_core_settled(struct forward_core *core, uint64_t index);
/* The last message has surely not led to a proposal. */
void forward_core_bounced(struct forward_core *core);
/* The last message may have led to a proposal, and no answer will come. */
void forward_core_unanswered(struct forward_core *core);

#endif
