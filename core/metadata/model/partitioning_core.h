/* partitioning_core.h - all that decides into which partition a record goes.
 * Pure; any thread. */
#ifndef META_PARTITIONING_CORE_H
#define META_PARTITIONING_CORE_H

#include "metadata/model/topic_core.h"

struct partitioning {
    const struct attachment *partitioner; /* NULL: none */
    int32_t partitions;
    const struct lineup *serializers; /* NULL: none */
};

struct partitioning partitioning_of(const struct topic *topic);
/* Whether the serializer can change the records that the partitioner sees. */
bool partitioning_includes(const struct attachment *serializer);
/* Whether the topic may get this partitioning only behind a barrier. That takes
 * keep_order afterwards, and a live partitioner before. */
bool partitioning_needs_barrier(const struct topic *topic,
                                const struct partitioning *after);
/* The same as a refusal for those who cannot make a barrier.
 * Errors: ERR_KEEPS_ORDER. */
MUST_USE enum err partitioning_check(const struct topic *topic,
                                     const struct partitioning *after,
                                     struct why *why);

#define PARTITIONING_COMPACTED                                                 \
    "keep_order cannot move the keys of a compacted topic, because their old " \
    "and deleted values would stay behind: copy the records to a new topic, "  \
    "or set keep_order = false if no key moves"

#endif
