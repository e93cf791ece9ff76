/* partition_change.h - what ElectLeaders and AlterPartitionReassignments share:
 * one command about many partitions, each of which may be refused by itself.
 *
 * The request's `own` must point to the struct partition_change. */
#ifndef API_PARTITION_CHANGE_H
#define API_PARTITION_CHANGE_H

#include "server/api/lookup.h"

/* Where a partition's result goes in the response. */
struct partition_change_result {
    int16_t *error_code;
    struct str *error_message;
};

struct partition_change {
    struct api_request *r;
    struct controller_barrier barrier;
    struct controller_change change; /* the handler fills in the command, ... */
    struct partition_change_result *results; /* ... and one for each entry */
    int32_t count;
    enum err denied; /* not ERR_NONE: the result of every named partition */
    struct str denial;
    /* The text for a refusal. NULL as a result: err_text(). */
    const char *(*explain)(enum err err);
};

/* A step: checks the right, and waits until the image is current. */
enum flow_verdict partition_change_catch_up(struct flow *flow);
/* Makes room for so many results. False: the request names more than 100,000
 * partitions, and the flow has its error. */
MUST_USE bool partition_change_reserve(struct partition_change *p,
                                       size_t count);
/* A step: proposes the command, unless it is empty, and fills in the results.
 */
enum flow_verdict partition_change_propose(struct flow *flow);
/* Fills in the result of a partition. */
void partition_change_answer(const struct partition_change *p,
                             struct partition_change_result result,
                             enum err err);
/* True: the topic is a view, and the partition has its answer. topic: may be
 * NULL. */
bool partition_change_refuses_view(const struct partition_change *p,
                                   struct partition_change_result result,
                                   const struct topic *topic);

#endif
