/* registry_call.h - serves a request of the schema registry in a broker: runs
 * its script on a thread, stores its change, and waits for the other brokers.
 * README.md has the rules. Control loop. */
#ifndef PLUGIN_REGISTRY_CALL_H
#define PLUGIN_REGISTRY_CALL_H

#include "base/author.h"
#include "plugin/registry/registry_script.h"

struct controller;
/* The calls of one broker. */
struct registry_calls;

/* Takes only memory. The first call starts a thread. */
struct registry_calls *registry_calls_open(struct controller *controller);
/* Call it before the controller closes. Waiting and later calls get 503.
 * done: when no call is under way, perhaps inside this function. */
void registry_calls_stop(struct registry_calls *calls, void (*done)(void *arg),
                         void *arg);
/* calls: NULL is accepted. */
void registry_calls_free(struct registry_calls *calls);

/* Caller's memory. It and its texts are in use until done. */
struct registry_call {
    struct registry_request request;
    struct author by;
    /* Asked for any right but REGISTRY_READ. On false, the answer is 403 with
     * the text of why. NULL: the caller has all rights. */
    bool (*allows)(struct registry_call *call, enum registry_right right,
                   struct str subject, struct why *why);
    /* Later, once. answer: valid until it returns. Status 503 means that the
     * cluster had no controller for 10 s, or that the broker is busy or stops.
     */
    void (*done)(struct registry_call *call,
                 const struct registry_answer *answer);
};

void registry_call_start(struct registry_calls *calls,
                         struct registry_call *call);

#endif
