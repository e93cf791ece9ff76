/* defaults_alter.h - changes the defaults of the cluster. Source: KIP-226. */
#ifndef CLUSTER_DEFAULTS_ALTER_H
#define CLUSTER_DEFAULTS_ALTER_H

#include "cluster/controller/topic_alter.h"

/* As topic_alter_start(). The spec has the names of defaults_core.h. A client's
 * topic is a broker's id, or empty for the cluster. The change is refused if it
 * does not fit some topic. */
void defaults_alter_start(struct topic_alter *alter, struct env *env);
/* The same for the configs of the group whose id is the spec's topic. */
void defaults_alter_start_group(struct topic_alter *alter);

#endif
