/* route.h - records that a topic's plugin sends to their partitions.
 *
 * The door to core/plugin/route: for a topic that has, or once had, a plugin, a
 * produced batch goes through route_append() in place of replica_append(). What
 * happens then is told in lane_core.h.
 *
 * Threads: any loop may call; the lane of a partition lives on the loop that
 * owns its replica, plugins run on threads of their own. */
#ifndef ROUTE_ROUTE_H
#define ROUTE_ROUTE_H

#include "cluster/controller/controller.h"
#include "metadata/model/topic_core.h"
#include "plugin/host/plugin.h"
#include "cluster/replica/gate.h"
#include "plugin/route/cut_core.h"
#include "plugin/route/refusal.h"

struct route;
struct delivery_loop;
struct drain;
struct plugin_manager;

struct route_options {
    struct controller *controller;
    struct replicas *replicas;
    struct plugin_manager *plugins; /* borrowed while it runs */
    struct budget *budget;          /* pays for parts between brokers */
    struct producer_memory *producer_memory; /* borrowed; NULL: no limit */
};

/* Control loop. Other brokers can send parts from now on. */
struct route *route_open(const struct route_options *options);
/* After the loops have ended, because a part can end after its replica has
 * closed. NULL is accepted. */
void route_close(struct route *route);
/* Control loop, once, before this broker hands its partitions over. Finishes
 * the batches that are under way in the cluster's lanes, as drain.h says. Calls
 * done within two seconds, perhaps at once. */
void route_drain(struct route *route, void (*done)(void *arg), void *arg);

/* What a lane may still store. The numbers travel between brokers. */
enum route_quiet {
    ROUTE_OPENING,     /* it has not read its journal yet */
    ROUTE_HALF_STORED, /* a retry would follow the receipt of a recent batch */
    ROUTE_BUSY,        /* it works on a batch */
    ROUTE_IDLE,
};

/* The loop of the replica, which leads. Also opens the lane and asks its homes
 * about earlier batches, so a later call may know more. */
enum route_quiet route_inspect(struct route *route, struct replica *replica,
                               const struct topic *topic, int32_t partition);

/* For files of plugin/route/. */
int32_t route_node_id(const struct route *route);
struct mesh *route_mesh(const struct route *route);
const struct image *route_image(const struct route *route);
struct plugin_manager *route_plugins(const struct route *route);
struct replicas *route_replicas(const struct route *route);
struct budget *route_budget(const struct route *route);
struct producer_memory *route_producer_memory(const struct route *route);
struct drain *route_drain_state(struct route *route);
/* Any loop. True at most once a minute: for warnings that many lanes share. */
bool route_may_warn(struct route *route, int64_t now_ms);
/* The state of the calling loop. */
struct delivery_loop *route_deliveries(const struct route *route);

/* One batch of a client for a topic with lanes. Caller's memory, in use until
 * done. */
struct route_append {
    struct route *route;
    struct replica *replica; /* of the partition that the client addressed */
    struct topic *topic;     /* a reference of the caller's, until done */
    int32_t partition;
    struct cut_source source; /* the checked batch and its records */
    /* Of the topic. The refusal is allocated in rules.keep. */
    struct validate_rules rules;
    bool needs_check;    /* some keys or timestamps break the rules as sent */
    bool may_retry_late; /* as in struct replica_append */
    bool is_dry;         /* the plugins judge it, and no record is stored */
    /* For gate_admit(); borrowed. NULL: the batch is not transactional. */
    struct gate_request *gate_request;
    struct plugin_context context;
    struct str software; /* the client's library; may be null */
    bool is_librdkafka;
    uint64_t sender;        /* stands for the client's connection */
    struct budget *budget;  /* pays for parts; NULL: none */
    int64_t append_time_ms; /* -1: the client's times hold */
    int32_t timeout_ms;
    void (*done)(struct route_append *append); /* on the loop that asked */
    /* Out. */
    enum err err;
    struct refusal refusal; /* may be empty */
    bool moved;             /* records went elsewhere: there is no offset */
    bool is_duplicate;      /* as in struct replica_append */
    bool is_identical;      /* as in struct lane_request */
    int64_t base_offset;    /* of the batch, unless it moved */
    int64_t log_start_offset;

    struct call call;                /* private from here on */
    struct gate_admission admission; /* its serial is 0 without a gate */
    uint64_t weight;                 /* see route_is_crowded() */
    int64_t arrived_ms;
    int64_t deadline_ms;
    struct list node;
};

/* Any loop. Answers by mail.
 * Errors (in append->err): those of replica_append(), gate_admit(),
 * lane_arrive(), what the plugin's on_error says; ERR_REQUEST_TIMED_OUT: the
 * batch goes on, and a retry will hear what became of it. */
void route_append(struct route_append *append);
/* Any loop. Whether the unanswered batches of all lanes may need more than
 * ROUTE_CROWDED_BYTES, if each is split into as many parts as it can have. A
 * connection should then wait for its answer before it starts another request.
 */
enum { ROUTE_CROWDED_BYTES = 16 << 20 };
bool route_is_crowded(struct route *route);

#endif
