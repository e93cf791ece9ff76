/* notify.h - tells the service manager what the broker does: sd_notify(3).
 *
 * systemd gives a service of Type=notify the address of a datagram socket in
 * NOTIFY_SOCKET. It waits for "ready" before it starts what needs the broker,
 * and `systemctl status` shows the status. Without that variable all of this
 * does nothing. No call waits or fails: while the socket is full, the latest
 * message is sent again.
 *
 * Control loop alone. */
#ifndef BROKER_NOTIFY_H
#define BROKER_NOTIFY_H

#include "io/loop/env.h"

struct notify;

/* Says nothing yet. */
struct notify *notify_open(struct env *env);
/* The broker still starts; status: what it does. */
void notify_starting(struct notify *notify, const char *status);
/* Ends the manager's wait although clients are not served yet, because the
 * operator may start the peers only after this start has returned. */
void notify_waiting_for_peers(struct notify *notify, const char *status);
/* Clients are served. status: where; it comes back after each reload. */
void notify_ready(struct notify *notify, const char *status);
/* The settings are being read again. notify_reloaded() must follow. */
void notify_reloading(struct notify *notify);
/* outcome: what the operator should know; NULL: nothing. */
void notify_reloaded(struct notify *notify, const char *outcome);
/* After it, only notify_extend_stop() sends anything. */
void notify_stopping(struct notify *notify);
bool notify_has_manager(const struct notify *notify);
/* Asks the manager to wait ms from now, for so many partitions. False: there is
 * no manager. */
bool notify_extend_stop(struct notify *notify, int64_t ms, int32_t partitions);
/* When its loop has ended. */
void notify_free(struct notify *notify);

#endif
