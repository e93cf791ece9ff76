/* freed.h - asks the brokers how much disk space a deletion frees. */
#ifndef CLI_TOPIC_FREED_H
#define CLI_TOPIC_FREED_H

#include "base/jsonwrite.h"
#include "tools/cli/cli.h"

/* Sums over the replicas that have answered; see storage/log/log_space.h. */
struct freed {
    bool is_known; /* not with Apache Kafka, or an older Tidemark */
    int64_t stored_bytes;
    int64_t bytes;
    int64_t held_bytes;
    int64_t held_end;          /* the highest; 0 if a trim would refuse it */
    int64_t committed;         /* the leader's high watermark */
    int64_t uncommitted_bytes; /* of the leader's files with records above it */
};

/* For the deletion of a whole topic. */
struct freed freed_by_deletion(struct cli *cli, struct str topic);
/* For a trim. keep: the first offset that stays, for count partitions from
 * `first` on. The result has as many elements, in the arena of args. */
struct freed *freed_by_trim(struct cli *cli, struct str topic, int32_t first,
                            const int64_t *keep, int32_t count);
/* "; this frees 2.5 MiB", or "" if that is unknown. */
const char *freed_text(const struct freed *freed, struct arena *arena);

#endif
