/* pipeline_host_core.h - which broker runs a pipeline, and the memory that this
 * takes there.
 *
 * Each pipeline ranks the brokers by a hash of its name and their id
 * (rendezvous hashing). Its home is the first one that does not yet have an
 * even share. If its home is not available, it runs on the first broker
 * that is. So only the pipelines of a failed broker move. All brokers must
 * compute the same result: another rule needs another feature level. Pure. */
#ifndef METADATA_PIPELINE_HOST_CORE_H
#define METADATA_PIPELINE_HOST_CORE_H

#include "metadata/model/brokers_core.h"
#include "metadata/model/pipeline_core.h"
#include "metadata/model/topic_core.h"

/* Below this feature level, the leader of `first` runs the pipeline. */
enum { PIPELINE_LEVEL_OF_SPREADING = 10 };

/* The id of each pipeline's home, or -1. pipelines: all, sorted by name. */
int32_t *pipeline_homes(const struct pipeline *const *pipelines, int32_t count,
                        const struct brokers *brokers, struct arena *arena);
/* A broker's id; -1: `first`, partition 0 of the first source, has no leader.
 */
int32_t pipeline_host(struct str name, int32_t home,
                      const struct topic_partition *first,
                      const struct brokers *brokers, int32_t feature_level);

/* The memory that its worker may take. */
int64_t pipeline_host_bytes(const struct pipeline *pipeline);
/* The sum of that on a broker, while at most one other broker is down.
 * pipelines: as for pipeline_homes(). */
int64_t pipeline_host_peak_bytes(const struct pipeline *const *pipelines,
                                 int32_t count, const struct brokers *brokers,
                                 int32_t id);

/* For a sum above room_bytes, which the broker's container leaves. */
struct str pipeline_host_shortage(int32_t id, int64_t bytes, int64_t room_bytes,
                                  const struct brokers *brokers,
                                  struct arena *arena);
#define PIPELINE_HOST_REMEDY                                                   \
    "lower `memory` of the pipelines with state or lookups, or restart the "   \
    "broker with a higher memory limit"

#endif
