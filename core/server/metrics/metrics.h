/* metrics.h - the page /metrics: what Prometheus and others read of a broker.
 *
 * All names, with their meaning, are in metrics_table.c. */
#ifndef MONITOR_METRICS_H
#define MONITOR_METRICS_H

#include "server/admin/admin.h"
#include "io/http/http_server.h"

enum { METRICS_PAGES_MAX = 4 }; /* at a time: each holds some megabytes */

/* Answers with the page, or that too many are being made. pages: counts them;
 * 0 at first. Control loop. */
void metrics_answer(const struct admin_options *options, struct http_conn *conn,
                    unsigned *pages);

#endif
