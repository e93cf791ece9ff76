/* cluster_store.h - asks the brokers about the store of tiered storage. */
#ifndef CLI_OPS_CLUSTER_STORE_H
#define CLI_OPS_CLUSTER_STORE_H

#include "tools/cluster/cluster_view.h"

/* One line about the store, in the view's arena; null: no broker has one.
 * is_json: it also prints a row for each broker. */
struct str cluster_store_describe(struct cluster_view *view, bool is_json);

/* Damaged or missing objects that follow each other. */
struct cluster_objects {
    int64_t from; /* the offsets [from, to) */
    int64_t to;
    int32_t count;
    int32_t broker; /* that has found them */
    bool is_lost;   /* no disk has their records */
    struct str text;
    struct cluster_objects *next;
};

struct cluster_objects_check {
    int32_t broker;     /* that has read the trailers */
    struct str failure; /* why it has not read all; null: it has */
    struct cluster_objects *first;
};

/* The leader checks all objects of the partition, and each other broker those
 * that it has found damaged. The result is in the view's arena. */
struct cluster_objects_check
cluster_store_check(struct cluster_view *view,
                    const struct cluster_partition *p);

#endif
