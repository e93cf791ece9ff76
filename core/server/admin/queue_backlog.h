/* queue_backlog.h - the backlog of queues, and reports of those that are not
 * loaded. A leader loads a queue only while a member fetches from it, so these
 * reports come from the metadata. Control loop. */
#ifndef ADMIN_QUEUE_BACKLOG_H
#define ADMIN_QUEUE_BACKLOG_H

#include "server/admin/admin.h"
#include "server/queue/queue_survey.h"

/* A report with only the names, for partition 0 of each topic that a share
 * group has read. They are linked, and lie in the call's arena. */
struct queue_report *queue_backlog_list(struct admin_call *call);
/* 0: the topic is gone. */
int32_t queue_backlog_partitions(const struct admin_call *call,
                                 struct str topic);
/* Fills in the stats of the named queue. Open records count as ready or dead.
 * False: another broker leads it, or its first fetch will choose its start. */
bool queue_backlog_read(const struct admin_call *call,
                        struct queue_report *report);
/* The unfinished records, also unread ones. -1: another broker leads it. */
int64_t queue_backlog_count(const struct admin_call *call,
                            const struct queue_report *report);

#endif
