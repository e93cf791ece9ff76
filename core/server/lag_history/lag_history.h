/* lag_history.h - takes the samples of `lag_history`, and keeps the rebalances
 * through restarts.
 *
 * Each broker stores the whole cluster's rows in data/history.db. A child
 * process reads the table `lag`, and a disk thread writes the file, so no
 * request waits for either. Control loop. */
#ifndef LAG_HISTORY_LAG_HISTORY_H
#define LAG_HISTORY_LAG_HISTORY_H

#include "io/loop/env.h"
#include "server/health/lag_report.h"
#include "server/lag_history/lag_db.h"

#define LAG_HISTORY_ARGUMENT "--lag-sample" /* the child's only one */

struct activity;
struct admin;
struct controller;
struct coordinator;
struct lag_fetch;
struct lag_history;

/* All is borrowed: the folder until the close, the rest until the stop. */
struct lag_history_options {
    struct controller *controller;
    const struct coordinator *coordinator;
    struct activity *activity;
    const char *data_folder;
    int64_t every_ms;
    int64_t keep_ms;
    int64_t bytes_max;
    uint64_t reserve_bytes; /* with less free space, nothing is written */
    /* Serves the socket as admin.sock, or closes it. */
    void (*serve)(void *arg, int socket);
    void *arg;
};

/* Takes only memory. NULL: keep_ms is 0, which turns the history off. */
struct lag_history *lag_history_open(const struct lag_history_options *options);
/* Begins the last write, which delays no other part of the stop.
 * No read may be under way. history: NULL is accepted, also by the next. */
void lag_history_stop(struct lag_history *history);
/* After the stop: waits for that write, and frees all. done: perhaps at once.
 */
void lag_history_close(struct lag_history *history, void (*done)(void *arg),
                       void *arg);

/* The history's problems, up to date until the close. history: NULL gives NULL.
 */
const struct lag_report *lag_history_report(const struct lag_history *history);
struct lag_fetch *lag_history_fetch(struct lag_history *history);

/* Caller's memory, in use until done. */
struct lag_history_read {
    /* One of the lag_db_read_ functions. It runs on a disk thread. */
    enum err (*select)(struct lag_db *db, struct lag_db_read *read,
                       struct why *why);
    struct lag_db_read it; /* since_ms is set from the retention */
    void (*done)(
        struct lag_history_read *read); /* later, on the control loop */
    enum err err;                       /* out */
    struct why why; /* without an error: why the last sample failed, or empty */
    int64_t now_ms; /* out: by the clock that dates the samples */

    struct lag_history *history; /* private from here on */
    struct work work;
    int64_t idle_until_ms;
    bool has_period;
};

void lag_history_read(struct lag_history *history,
                      struct lag_history_read *read);

#endif
