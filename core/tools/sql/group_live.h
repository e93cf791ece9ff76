/* group_live.h - SQL functions for what consumer groups are like now.
 *
 *   live_group_state(group_id)   Kafka's word; NULL without a controller
 *   live_group_ids()             a JSON array of the groups that have members
 *   live_produced(group_id, topic, partition), live_consumed(...)
 *                                offsets a second; NULL where unknown
 *   live_status(group_id, topic, partition)
 *                                see status_core.h; NULL where unknown
 *   live_view_position(group_id, topic, partition)
 *                                see lag_view_position(); NULL for none
 *   live_chosen_offset(group_id, topic, partition)
 *                                see struct offset; NULL for none
 *   live_owner(group_id, topic, partition)   a member id; NULL for none
 *   assigned_partitions(blob)    a consumer's assignment as {"topic":[0,1]}
 *
 * They ask the broker when they are first called in a query: for the rates of
 * one group, and of all groups at once when a query needs many. */
#ifndef SQL_GROUP_LIVE_H
#define SQL_GROUP_LIVE_H

#include "tools/sql/source.h"

struct sqlite3;
struct group_live;

/* Adds the functions. source: borrowed until the end. */
struct group_live *group_live_open(struct sqlite3 *db,
                                   const struct sql_source *source);
/* The next call asks the broker anew. */
void group_live_forget(struct group_live *live);
/* After the connection was closed. live: NULL is accepted. */
void group_live_close(struct group_live *live);

#endif
