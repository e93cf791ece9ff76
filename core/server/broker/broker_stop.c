/* broker_stop.c - the order in which the server goes down.
 *
 * Pipelines -> the batches in lanes finished -> leadership handed over -> ports
 * closed, requests answered -> groups -> plugins -> logs, quorum and SQLite
 * closed and synced -> the mark of a clean stop. A broker that still waits for
 * its cluster closes only the ports and the metadata; any other start is
 * completed first.
 *
 * Logs that are not sealed after five seconds stay unsealed. The stop is still
 * clean if the next start can replay all appends that it leaves in the
 * write-ahead log. Only a service manager can grant more time: then the stop
 * goes on as long as it closes partitions.
 *
 * Otherwise a stop takes less than ten seconds, even if a loop hangs in a call
 * to the disk (deadline.h). It then counts as a crash. A disk that fails ends
 * the process at once. */
#include "server/broker/broker_private.h"

#include "cluster/tier/tier.h"
#include "security/audit/audit.h"
#include "plugin/attach/internal_topics.h"
#include "base/mem.h"
#include "base/must.h"
#include "base/trace.h"
#include "server/broker/deadline.h"
#include "server/alerts/alert_runner.h"
#include "server/lag_history/lag_history.h"
#include "server/metrics/activity.h"
#include "server/metrics/history.h"
#include "plugin/view/view_skips.h"
#include "storage/log/log_hurry.h"
#include "storage/offline/redo.h"

#include <stdio.h>
#include <unistd.h>

enum {
    STOP_GRACE_MS = 2000, /* for requests that run when a stop begins */
    STOP_SEAL_MS = 5000,  /* until the logs close without a seal */
    STOP_MS = 8000,       /* for a stop, or for each extension of it */
    STOP_HANGS_MS = 9000, /* where the loop that counts those hangs, too */
};

static void broker_exit_unsealed(const struct server *server, int32_t unsealed)
{
    struct env *env = loop_env(loops_at(server->loops, 0));

    printf("tidemark stopped after %d s, with %d partitions not sealed: the "
           "next start recovers, nothing acknowledged is lost; the data is in "
           "%s\n",
           (int)((env_now_ms(env) - server->stop_begun_ms) / 1000),
           (int)unsealed, server->settings->node.data_dir);
    fflush(NULL);
    _exit(0);
}

static enum err broker_mark_stop(const struct server *server, struct why *why)
{
    struct folder *folder = server->folder;

    if (!log_hurries()) {
        return folder_mark_clean(folder, server->starts, why);
    }
    return folder_mark_unsealed(
        folder, server->starts,
        redo_count_appends(disk_real(), folder_log_path(folder)), why);
}

static void broker_stopped(void *arg)
{
    struct server *server = arg;
    struct why why = {""};
    enum err err;

    plugin_errors_free(server->plugin_errors);
    must(server->starts >
         0); /* invariant 3: it was ready, so it has a number */
    /* A clean stop must not hide the crash before it from the next start. */
    err = server->has_unconfirmed ? ERR_NONE : broker_mark_stop(server, &why);
    if (file_err_passes(err)) {
        trace(TRACE_WARN, "the next start reads more than it must: %s",
              why.text);
    } else if (err != ERR_NONE) {
        broker_failed(server, &why);
    }
    if (log_hurries()) {
        broker_exit_unsealed(server, server->unsealed_count);
    }
    loops_stop(server->loops);
}

static void broker_replicas_closed(void *arg)
{
    struct server *server = arg;

    view_skips_close(server->view_skips);
    if (!server->ready) {
        loops_stop(server->loops);
        return;
    }
    plugin_manager_close(server->plugins, broker_stopped, server);
}

static void broker_lag_history_closed(void *arg)
{
    struct server *server = arg;

    replicas_close(server->replicas, broker_replicas_closed, server);
}

static void broker_audit_closed(void *arg)
{
    struct server *server = arg;

    lag_history_close(server->lag_history, broker_lag_history_closed, server);
}

static void broker_controller_closed(void *arg)
{
    struct server *server = arg;

    server->controller = NULL;
    audit_close(server->audit, broker_audit_closed, server);
}

static void broker_close_controller(struct server *server)
{
    tier_stop(server->tier);
    controller_task_close(server->auto_balance);
    controller_task_close(server->hold_expiry);
    step_back_close(server->step_back);
    controller_task_close(server->digest_check);
    internal_topics_close(server->internal_topics);
    controller_close(server->controller, broker_controller_closed, server);
}

static bool broker_has_unconfirmed(const struct server *server)
{
    const struct topics *topics = &controller_state(server->controller)->topics;
    struct topic *topic;

    for (size_t at = 0; topics_next(topics, &at, &topic);) {
        for (int32_t i = 0; i < topic->partitions_count; i++) {
            const struct replica *replica =
                replicas_find(server->replicas, topic->id, i);

            if (replica != NULL && replica_is_unconfirmed(replica)) {
                return true;
            }
        }
    }
    return false;
}

static void broker_repair_closed(void *arg)
{
    struct server *server = arg;

    server->has_unconfirmed = broker_has_unconfirmed(server);
    broker_close_controller(server);
}

static void broker_plugins_stopped(void *arg)
{
    struct server *server = arg;

    workers_close(server->workers);
    plugin_errors_stop(server->plugin_errors);
    txn_link_stop(server->txn_link);
    repair_close(server->repair, broker_repair_closed, server);
}

static void broker_reload_closed(void *arg)
{
    struct server *server = arg;

    server->reload = NULL;
    plugin_manager_stop(server->plugins, broker_plugins_stopped, server);
}

static void broker_coordinator_closed(void *arg)
{
    struct server *server = arg;

    api_free(server->api);
    reload_close(server->reload, broker_reload_closed, server);
}

static void broker_txn_closed(void *arg)
{
    struct server *server = arg;

    coordinator_close(server->coordinator, broker_coordinator_closed, server);
}

static void broker_queues_closed(void *arg)
{
    txn_close(((struct server *)arg)->txn, broker_txn_closed, arg);
}

static void broker_scrub_closed(void *arg)
{
    queues_close(((struct server *)arg)->queues, broker_queues_closed, arg);
}

static void broker_repartitions_closed(void *arg)
{
    scrub_close(((struct server *)arg)->scrub, broker_scrub_closed, arg);
}

static void broker_alerts_closed(void *arg)
{
    repartitions_close(((struct server *)arg)->repartitions,
                       broker_repartitions_closed, arg);
}

static void broker_activity_closed(void *arg)
{
    alert_runner_close(((struct server *)arg)->alerts, broker_alerts_closed,
                       arg);
}

static void broker_admin_closed(void *arg)
{
    struct server *server = arg;

    server->admin = NULL; /* a sampler may still connect */
    lag_history_stop(server->lag_history);
    history_close(server->history);
    activity_close(server->activity, broker_activity_closed, server);
}

static void broker_http_closed(void *arg)
{
    struct server *server = arg;

    if (!server->ready) {
        broker_close_controller(server);
        return;
    }
    admin_close(server->admin, broker_admin_closed, server);
}

static void broker_registry_closed(void *arg)
{
    admin_http_close(((struct server *)arg)->http, broker_http_closed, arg);
}

static void broker_console_closed(void *arg)
{
    registry_http_close(((struct server *)arg)->registry_http,
                        broker_registry_closed, arg);
}

static void broker_registry_stopped(void *arg)
{
    console_close(((struct server *)arg)->console, broker_console_closed, arg);
}

static void broker_net_closed(void *arg)
{
    struct server *server = arg;

    server->admin_options.net = NULL;
    if (server->registry == NULL) {
        broker_registry_stopped(server);
    } else {
        registry_calls_stop(server->registry, broker_registry_stopped, server);
    }
}

void broker_stop_clients(struct server *server)
{
    admin_http_stop(server->http);
    alert_runner_stop(server->alerts);
    console_stop(server->console);
    tier_stop(server->tier);
    queues_stop(server->queues);
    repartitions_stop(server->repartitions);
    txn_stop(server->txn);
    coordinator_stop(server->coordinator);
    net_close(server->net, STOP_GRACE_MS, broker_net_closed, server);
}

static void broker_handed_over(void *arg)
{
    struct server *server = arg;

    server->has_handed_over = true;
    if (server->ready) {
        broker_stop_clients(server);
    } else if (controller_is_waiting(server->controller)) {
        admin_http_stop(server->http);
        net_close(server->net, 0, broker_net_closed, server);
    }
}

static void broker_hand_over(void *arg)
{
    controller_hand_over(((struct server *)arg)->controller, broker_handed_over,
                         arg);
}

static void broker_drain(void *arg)
{
    route_drain(((struct server *)arg)->route, broker_hand_over, arg);
}

static int32_t broker_open_count(const struct server *server)
{
    return server->controller == NULL || server->replica_manager == NULL
               ? 0
               : replica_manager_open_count(server->replica_manager);
}

/* The disk is slow, or there are very many partitions. Ends the process, unless
 * the stop makes progress and a service manager waits for it. */
static void broker_stop_over(struct env_timer *timer)
{
    struct server *server = container_of(timer, struct server, stop_timer);
    struct env *env = loop_env(loops_at(server->loops, 0));
    int64_t spent_ms = env_now_ms(env) - server->stop_begun_ms;
    int32_t unsealed = broker_open_count(server);

    if (unsealed < server->stop_open_count &&
        notify_extend_stop(server->notify, 2 * (int64_t)STOP_MS, unsealed)) {
        server->stop_open_count = unsealed;
        deadline_extend(STOP_MS);
        env_timer_set(env, timer, STOP_MS - spent_ms % STOP_MS);
        return;
    }
    broker_exit_unsealed(server, unsealed);
}

static void broker_stop_hurry(struct env_timer *timer)
{
    struct server *server = container_of(timer, struct server, hurry_timer);

    server->unsealed_count = broker_open_count(server);
    if (server->ready && server->unsealed_count > 0) {
        replica_manager_hurry(server->replica_manager);
    }
}

void broker_stop(struct server *server)
{
    struct env *env = loop_env(loops_at(server->loops, 0));

    if (server->stopping) {
        return;
    }
    server->stopping = true;
    notify_stopping(server->notify);
    broker_tls_stop(server);
    server->stop_begun_ms = env_now_ms(env);
    server->stop_open_count = broker_open_count(server);
    server->stop_timer.fire = broker_stop_over;
    env_timer_set(env, &server->stop_timer, STOP_MS);
    if (!notify_has_manager(server->notify)) {
        server->hurry_timer.fire = broker_stop_hurry;
        env_timer_set(env, &server->hurry_timer, STOP_SEAL_MS);
    }
    deadline_set(STOP_HANGS_MS,
                 mem_printf("tidemark stopped after %d s: the disk does not "
                            "answer; the next start recovers, nothing "
                            "acknowledged is lost; the data is in %s\n",
                            STOP_HANGS_MS / 1000,
                            server->settings->node.data_dir));
    if (server->ready) {
        workers_stop(server->workers, broker_drain);
    } else {
        broker_hand_over(server);
    }
}
