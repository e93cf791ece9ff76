/* mirror_schemas.h - gives the schema registry to a mirror.
 *
 * It travels in tagged fields of DescribeCluster, which older brokers and
 * proxies skip. As over HTTP, every user may read all schemas; in the mode
 * "enforce", that needs a login. */
#ifndef API_MIRROR_SCHEMAS_H
#define API_MIRROR_SCHEMAS_H

#include "server/api/api.h"
#include "wire/describe_cluster.h"

/* out: a change_registry of level 10, in the request's arena. With schema_ids,
 * it has those schemas, or the first of them if they are large. Otherwise it is
 * the index: all subjects, versions and conflicts, and all schemas with an
 * empty text, or with none if they were deleted permanently. It is empty if the
 * caller has that revision. Errors: ERR_CLUSTER_AUTHORIZATION_FAILED. */
MUST_USE enum err mirror_schemas_read(struct api_request *r,
                                      const struct describe_cluster_request *in,
                                      struct str *out);

#endif
