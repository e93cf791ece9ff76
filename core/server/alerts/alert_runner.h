/* alert_runner.h - runs the queries of the alerts while this broker is the
 * controller, and stores their rows in the metadata. Control loop. */
#ifndef ALERTS_ALERT_RUNNER_H
#define ALERTS_ALERT_RUNNER_H

#define ALERT_RUNNER_ARGUMENT "--alert-queries" /* the child's only one */

struct alert_runner;
struct controller;

/* All is borrowed until the close. */
struct alert_runner_options {
    struct controller *controller;
    const char *data_folder;
    /* Serves the socket as admin.sock, or closes it. */
    void (*serve)(void *arg, int socket);
    void *arg;
};

/* Takes only memory, and sets no timer while there is no alert. */
struct alert_runner *
alert_runner_open(const struct alert_runner_options *options);
/* Ends the queries, and ignores their answers. Call it before the broker stops
 * to answer them. */
void alert_runner_stop(struct alert_runner *runner);
/* After the stop: waits for the children and the changes, and frees all.
 * done: perhaps at once. */
void alert_runner_close(struct alert_runner *runner, void (*done)(void *arg),
                        void *arg);

#endif
