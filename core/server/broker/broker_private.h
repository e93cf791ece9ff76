/* broker_private.h - the parts of a running server. Control loop. */
#ifndef BROKER_BROKER_PRIVATE_H
#define BROKER_BROKER_PRIVATE_H

#include "server/admin/admin.h"
#include "server/metrics/http.h"
#include "server/api/dispatch.h"
#include "plugin/attach/plugin_errors.h"
#include "plugin/attach/plugin_manager.h"
#include "server/broker/folder.h"
#include "server/broker/notify.h"
#include "server/broker/reload.h"
#include "server/broker/reserve.h"
#include "server/broker/signals.h"
#include "cluster/controller/controller_task.h"
#include "server/console/console.h"
#include "server/registry/registry_http.h"
#include "plugin/registry/registry_call.h"
#include "server/workers/workers.h"
#include "coordinator/group/coordinator.h"
#include "io/net/net.h"
#include "cluster/repair/repair.h"
#include "coordinator/txn/txn_link.h"
#include "cluster/replica/replica_manager.h"
#include "cluster/repair/scrub.h"
#include "plugin/route/route.h"
#include "storage/producer/producer_memory.h"
#include "server/queue/queues.h"
#include "server/repartition/repartition.h"
#include "coordinator/txn/txn.h"
#include "storage/offline/gap.h"

#include <time.h>

struct server {
    const struct settings *settings;
    const struct settings_input *input;
    struct signals signals;
    struct notify *notify;
    struct folder *folder;
    struct reserve *reserve;
    uint64_t clean_start; /* the run that ended cleanly; 0: none */
    uint64_t starts;      /* the number of this one */
    struct gaps gaps;     /* of the replay, until it is finished */
    bool has_told_gaps;
    struct loops *loops;
    struct net *net;
    struct budget budget;
    struct view_skips *view_skips;
    struct replicas *replicas;
    struct audit *audit;
    struct controller *controller;
    struct replica_manager *replica_manager; /* freed with the controller */
    struct controller_task *internal_topics;
    struct controller_task *digest_check;
    struct repair *repair;
    struct tier *tier;
    struct txn_link *txn_link;
    struct controller_task *auto_balance;
    struct controller_task *hold_expiry;
    struct step_back *step_back;
    struct scrub *scrub;
    struct activity *activity;
    struct history *history;
    struct lag_history *lag_history;
    struct alert_runner *alerts;
    struct coordinator *coordinator;
    struct txn *txn;
    struct plugin_manager *plugins;
    struct plugin_errors *plugin_errors;
    struct route *route;
    struct producer_memory producer_memory;
    struct queues *queues;
    struct repartitions *repartitions;
    struct workers *workers;
    struct admin *admin; /* NULL: there is no socket */
    struct admin_options admin_options;
    struct admin_http *http;
    struct console *console;
    struct registry_calls *registry; /* NULL: the metadata is not ready */
    struct registry_http *registry_http;
    struct api *api;
    struct request_counts *counts; /* one for each loop */
    struct api_listener *api_listeners;
    struct tls_server **tls; /* of each listener; NULL: it has no TLS */
    struct issuer *issuer;   /* of tokens; NULL: none */
    struct broker_ca *ca;    /* NULL: no CA is being created */
    struct broker_listener *registered;
    int32_t registered_count;
    pid_t parent;             /* of a temporary broker; else 0 */
    struct reload *reload;    /* NULL: not yet, or no more */
    struct settings *initial; /* the defaults, for DescribeConfigs */
    struct arena shown;       /* holds the list for DescribeConfigs: */
    struct api_setting *shown_items;
    size_t shown_count;
    struct controller_report report;
    struct timespec begun;
    struct env_timer start_timer;
    struct env_timer parent_timer;
    struct env_timer libraries_timer;
    struct work libraries_work;
    bool stopping;
    bool has_handed_over;
    int64_t stop_begun_ms;
    struct env_timer stop_timer;
    struct env_timer hurry_timer;
    int32_t unsealed_count;  /* of partitions, when the stop began to hurry */
    int32_t stop_open_count; /* of partitions, when that timer was set */
    uint64_t descriptors;    /* that the process may have open; 0: unknown */
    uint16_t *ports;         /* that each listener has got; 0: not bound */
    bool ready;
    bool has_unconfirmed; /* a replica, when the logs were closed */
};

/* The value for admin_options.verbs. */
extern const struct admin_verb *const broker_verbs[];

/* Prints why the broker cannot go on, and ends the process at once. */
void broker_failed(void *arg, const struct why *why);

/* Replays the write-ahead log into all folders that are available. */
void broker_replay(struct server *server);
/* controller_options.finish_replay; arg: the server. */
const char *broker_finish_replay(void *arg);

/* Replaces the process by a new start with the same arguments. */
void broker_restart(void *arg);
/* Logs which records may be missing if the data folder was an old copy. */
void broker_tell_old_partitions(const struct server *server);

/* Raises the limit of open files, and divides it between connections and logs.
 */
void broker_listen_share_descriptors(struct server *server);
/* Binds all listeners. Clients wait until net_start(). */
void broker_listen_open(struct server *server);
/* admin_options.serve_kafka; arg: the server. */
void broker_listen_adopt(void *arg, int fd, const struct principal *principal,
                         struct str peer);
/* "127.0.0.1:9092 and [::1]:9092"; of the listeners for monitoring, or of the
 * others. */
struct str broker_listen_addresses(const struct server *server, bool is_http,
                                   struct arena *arena);

/* Makes the console, which does not listen yet. */
void broker_console_open(struct server *server);
/* Says how to open the console. */
void broker_console_tell(const struct server *server);

/* Reads the TLS files of a listener. NULL: it has no TLS. */
struct tls_server *broker_tls_open(struct server *server, size_t index);
/* Gives listeners with tls = "auto" the cluster's CA, which it creates if there
 * is none. Calls ready() after the first try, maybe at once. */
void broker_tls_start(struct server *server,
                      void (*ready)(struct server *server));
/* Ends further tries. */
void broker_tls_stop(struct server *server);
/* After the loops have ended. */
void broker_tls_close(struct server *server);
/* Prints what clients of secure listeners need, and how to add the first user.
 */
void broker_tls_tell_next_step(const struct server *server);

/* Begins an orderly stop, unless one has begun. */
void broker_stop(struct server *server);
/* Closes the ports of a ready broker; the other steps down follow. */
void broker_stop_clients(struct server *server);

#endif
