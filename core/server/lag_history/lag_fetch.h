/* lag_fetch.h - copies the samples that only other brokers have.
 *
 * A broker looks for them at its start, after a gap of its own, when the live
 * brokers change, and before another one leaves. A child fetches one chain, a
 * disk thread stores it, and that repeats until nothing is missing. Control
 * loop. */
#ifndef LAG_HISTORY_LAG_FETCH_H
#define LAG_HISTORY_LAG_FETCH_H

#include "server/lag_history/lag_child.h"

/* Set the first five fields, and zero the rest. */
struct lag_fetch {
    const struct lag_history_options *options; /* borrowed */
    struct lag_db *db; /* only jobs with this key use it */
    uintptr_t key;
    void (*ended)(void *arg); /* after the stop, when is_running is cleared */
    void *arg;
    bool is_running;    /* out: a child or a job is at work */
    struct why failure; /* out: of the last attempt; empty: it had none */

    struct env *env; /* private from here on */
    struct env_timer timer;
    struct arena arena;
    struct child_run child;
    struct work work;
    struct str copy;
    int64_t now_ms;   /* when the search began */
    uint64_t brokers; /* a digest of those that were live at the last review */
    enum err err;
    struct why why;
    bool is_due; /* a new search must begin */
    bool is_stopped;
};

/* Starts a search soon. A single broker does nothing. */
void lag_fetch_request(struct lag_fetch *fetch);
/* The same, but only after a gap or if the live brokers have changed. */
void lag_fetch_review(struct lag_fetch *fetch, bool has_gap);
/* False also while it waits to repeat an attempt that has failed. */
bool lag_fetch_is_under_way(const struct lag_fetch *fetch);
void lag_fetch_stop(struct lag_fetch *fetch);

#endif
