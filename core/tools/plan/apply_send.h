/* apply_send.h - has the broker on this machine carry out a plan: its steps go
 * to admin.sock, some hundred at a time. */
#ifndef CLI_APPLY_SEND_H
#define CLI_APPLY_SEND_H

#include "config/plan/plan.h"

struct apply_send {
    const char *folder; /* of the broker's data */
    const struct plan *plan;
    /* Called for each item that is a step, topic by topic: error says why it
     * was not done; null: it is done. */
    void (*told)(void *arg, const struct plan_item *item, struct str error);
    void *arg;
};

/* Blocks until all steps are done or refused. Warns on stderr of brokers that
 * could not be asked to load the plugins.
 * Errors: those of ask(). Of the steps that were not told some may be done. */
MUST_USE enum err apply_send(const struct apply_send *send, struct why *why);

/* Sends one step of a subject. Returns its error, or null. */
struct str apply_send_subject(const char *folder,
                              const struct registry_request *request,
                              struct arena *arena);

/* Prints {"kind":"result","topic":"orders","part":"config","error":null}. */
void apply_print_result(const struct plan_item *item, struct str error);

#endif
