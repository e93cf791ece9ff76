/* order_config.h - the read-only config "tidemark.order", for `topic describe`.
 * Only a request that names it gets it. */
#ifndef API_ORDER_CONFIG_H
#define API_ORDER_CONFIG_H

#include "server/api/configs.h"

/* For configs_topic.extras: a JSON object with keep_order, active_partitions,
 * and the last `change`. It names only the groups that the caller may describe.
 * In the request's arena; without a name if the request does not ask for it. */
struct topic_override order_config_find(struct api_request *r,
                                        const struct topic *topic,
                                        const struct configs_ask *ask);

#endif
