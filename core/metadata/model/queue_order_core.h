/* queue_order_core.h - whether a router's order holds in a topic.
 *
 * A queue orders only the records of one partition. So the field or header by
 * which `by-key` orders must also choose the partition. Pure. */
#ifndef META_QUEUE_ORDER_CORE_H
#define META_QUEUE_ORDER_CORE_H

#include "metadata/model/attachment_core.h"

#define QUEUE_ORDER_CAUSE                                                      \
    "its router orders jobs by a field or header that does not choose their "  \
    "partition"
#define QUEUE_ORDER_REMEDY                                                     \
    "give the topic the partitioner \"by-field\" with that field, or let "     \
    "producers use it as the record's key and set router = \"by-key\""

/* False if the records of one key can lie in several partitions. The user's own
 * routers and partitioners are trusted. Either may be NULL. */
bool queue_order_holds(const struct attachment *router,
                       const struct attachment *partitioner,
                       int32_t partitions);

#endif
