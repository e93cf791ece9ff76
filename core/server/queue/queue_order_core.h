/* queue_order_core.h - whether a router's order holds in a topic.
 *
 * A queue orders only the records of one partition. So the field or header by
 * which `by-key` orders must also choose the partition. Pure. */
#ifndef QUEUE_QUEUE_ORDER_CORE_H
#define QUEUE_QUEUE_ORDER_CORE_H

#include "metadata/model/topic_core.h"

/* False if the records of one key can lie in several partitions. The user's own
 * routers and partitioners are trusted. router: may be NULL. */
bool queue_order_holds(const struct attachment *router,
                       const struct topic *topic);

#endif
