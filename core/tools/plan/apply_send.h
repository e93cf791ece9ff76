/* apply_send.h - has the broker on this machine carry out a plan: its steps go
 * to admin.sock, some hundred at a time. */
#ifndef CLI_APPLY_SEND_H
#define CLI_APPLY_SEND_H

#include "base/args.h"
#include "config/plan/plan.h"

/* The flags of a command that may change a topic with keep_order. */
#define APPLY_ORDER_OPTIONS                                                    \
    {"wait", "DURATION",                                                       \
     "with keep_order: how long readers may take to catch\nup (default: "      \
     "90s)"},                                                                  \
    {                                                                          \
        "ignore-group", "NAME",                                                \
            "with keep_order: do not wait for this group; a * at\nthe end "    \
            "stands for any text; may be repeated"                             \
    }

struct apply_send {
    const char *folder; /* of the broker's data */
    const struct plan *plan;
    const struct args *args; /* have APPLY_ORDER_OPTIONS */
    /* Called for each item that is a step, topic by topic: error says why it
     * was not done; null: it is done. */
    void (*told)(void *arg, const struct plan_item *item, struct str error);
    void *arg;
};

/* Checks these flags. Errors: ERR_INVALID. */
MUST_USE enum err apply_send_check(const struct args *args, struct why *why);
/* Blocks until all steps are done or refused. Warns on stderr of brokers that
 * could not be asked to load the plugins, and shows what keep_order waits for.
 * Errors: those of ask(). Of the steps that were not told some may be done. */
MUST_USE enum err apply_send(const struct apply_send *send, struct why *why);

/* Sends one step of a subject. Returns its error, or null. */
struct str apply_send_subject(const char *folder,
                              const struct registry_request *request,
                              struct arena *arena);

/* Prints {"kind":"result","topic":"orders","part":"config","error":null}. */
void apply_print_result(const struct plan_item *item, struct str error);

#endif
