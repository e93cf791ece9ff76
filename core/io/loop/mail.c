/* mail.c - a stack that many push onto and one takes whole.
 *
 * A sender pushes with one compare-and-exchange and learns from it whether the
 * stack was empty: only then it wakes the loop. The loop takes the whole stack
 * with one exchange and turns it round, so that the mail of each sender is in
 * its order again. What is sent while mail is delivered finds an empty stack,
 * and so wakes the loop for its next turn. Mail that does not fit into a turn's
 * slice of time stays first in line for the next one.
 *
 * uv_async_send() does nothing if an unordered read finds a wake-up pending. So
 * a push acquires, and taking the stack releases: a sender that finds the stack
 * emptied also sees that the earlier wake-up is used up. Otherwise ARM64 may
 * lose the wake-up, and no later sender would repeat it. */
#include "io/loop/mail.h"
#include "base/must.h"
#include "io/loop/loop_private.h"

void mail_send(struct loop *to, struct mail *mail)
{
    struct mail *newest = atomic_load_explicit(&to->in, memory_order_relaxed);

    must(mail->deliver != NULL);
    do {
        mail->next = newest;
    } while (!atomic_compare_exchange_weak_explicit(
        &to->in, &newest, mail, memory_order_acq_rel, memory_order_relaxed));
    if (newest == NULL) {
        uv_async_send(&to->wake);
    }
}

/* Takes the stack, the oldest first. */
static struct mail *mail_take(struct loop *loop)
{
    struct mail *newest =
        atomic_exchange_explicit(&loop->in, NULL, memory_order_acq_rel);
    struct mail *oldest = NULL;

    while (newest != NULL) {
        struct mail *next = newest->next;

        newest->next = oldest;
        oldest = newest;
        newest = next;
    }
    return oldest;
}

/* Gives whether all is delivered. A loop that stops has no later turn. */
static bool mail_deliver_some(struct loop *loop, struct loop_slice *slice)
{
    while (loop->undelivered != NULL) {
        struct mail *mail = loop->undelivered;

        if (!loop_slice_allows(slice) &&
            !atomic_load(&loop->loops->is_stopping)) {
            uv_async_send(&loop->wake);
            return false;
        }
        loop->undelivered = mail->next;
        mail->deliver(mail);
    }
    return true;
}

void mail_deliver(struct loop *loop)
{
    struct loop_slice slice = {0};

    if (mail_deliver_some(loop, &slice)) {
        loop->undelivered = mail_take(loop);
        (void)mail_deliver_some(loop, &slice);
    }
}
