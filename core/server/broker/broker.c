/* broker.c - the order in which the server comes up and goes down.
 *
 * Up:   data folder -> loops -> ports bound -> metadata (quorum, SQLite), logs
 *       -> groups -> topics and plugins of config.lua -> clients are accepted,
 *       ready.
 * Down: see broker_stop.c.
 *
 * Invariants: (1) nothing of the data folder is read or written before its lock
 * is held; (2) no client is served before the metadata and all logs are
 * there: net_start() has one caller; (3) the mark of a clean stop is written
 * when all else is closed and synced, and names this run; (4) each step down
 * begins when the one before has ended, in the reverse order of the way up. */
#include "server/broker/broker.h"

#include "cluster/tier/tier.h"
#include "server/api/report.h"
#include "plugin/attach/internal_topics.h"
#include "security/audit/audit.h"
#include "base/mem.h"
#include "base/must.h"
#include "base/trace.h"
#include "server/broker/broker_private.h"
#include "server/broker/shown.h"
#include "cluster/controller/auto_balance.h"
#include "security/audit/change_audit.h"
#include "cluster/controller/digest_check.h"
#include "cluster/controller/hold_expiry.h"
#include "server/alerts/alert_runner.h"
#include "server/lag_history/lag_history.h"
#include "server/metrics/activity.h"
#include "server/metrics/history.h"
#include "security/sasl/issuer.h"
#include "config/settings/settings_create.h"
#include "plugin/view/view_skips.h"
#include "config/settings/machine.h"
#include "base/libraries.h"
#include "io/loop/stall.h"

#include <signal.h>
#include <stdio.h>
#include <unistd.h>

enum {
    STOP_TWICE_MS = 1000,  /* a second signal means it only after so long */
    START_QUEUE_MS = 2000, /* in a cluster, clients wait so long for a start */
    LIBRARIES_DELAY_MS = 200,
    PARENT_CHECK_MS = 100,
    PRODUCER_ID_BLOCK = 1000,
};

void broker_failed(void *arg, const struct why *why)
{
    const struct server *server = arg;

    fprintf(stderr, "tidemark: %s\n", why->text);
    if (server->controller != NULL &&
        controller_remedy(server->controller) != NULL) {
        fprintf(stderr, "%s\n", controller_remedy(server->controller));
    }
    fflush(NULL);
    _exit(1);
}

static void broker_libraries_run(struct work *work)
{
    (void)work;
    libraries_load();
}

static void broker_libraries_done(struct work *work)
{
    (void)work;
}

/* Uses a disk thread, because the loop's clients would wait milliseconds. */
static void broker_load_libraries(struct env_timer *timer)
{
    struct server *server = container_of(timer, struct server, libraries_timer);
    struct work *work = &server->libraries_work;

    if (server->stopping) {
        return;
    }
    *work = (struct work){.run = broker_libraries_run,
                          .done = broker_libraries_done,
                          .key = (uint64_t)(uintptr_t)work,
                          .may_be_slow = true};
    env_work(loop_env(loops_at(server->loops, 0)), work);
}

/* The second line that a temporary broker prints, if it has a registry. */
static void broker_tell_registry(const struct server *server)
{
    for (size_t i = 0; i < server->settings->listener_count; i++) {
        const struct settings_listener *it = &server->settings->listeners[i];

        if (it->is_registry) {
            bool is_v6 = strchr(it->bind_host, ':') != NULL;

            printf(is_v6 ? "%s://[%s]:%u\n" : "%s://%s:%u\n",
                   it->tls == NULL ? "http" : "https", it->bind_host,
                   server->ports[i]);
            return;
        }
    }
}

/* Tells people and the service manager that clients are served. */
static void broker_tell_ready(const struct server *server)
{
    const struct controller_report *report = &server->report;
    bool is_dated = trace_is_dated(STDOUT_FILENO);
    struct arena arena = {0};
    struct str addresses = broker_listen_addresses(server, false, &arena);
    struct str pages = broker_listen_addresses(server, true, &arena);
    char time[TRACE_TIME_BYTES];
    struct timespec now;
    double ms;

    if (server->input->is_temporary) {
        printf("%.*s\n", (int)strcspn(addresses.ptr, " "), addresses.ptr);
        broker_tell_registry(server);
    }
    if (pages.len > 0) {
        addresses =
            arena_printf(&arena, "%s, HTTP at %s", addresses.ptr, pages.ptr);
    }
    clock_gettime(CLOCK_MONOTONIC, &now);
    ms = (double)(now.tv_sec - server->begun.tv_sec) * 1e3 +
         (double)(now.tv_nsec - server->begun.tv_nsec) / 1e6;
    printf("tidemark " BROKER_VERSION
           " serves at %s, data in %s (%d topic%s, %d partition%s; started in "
           "%.0f ms%s%s)\n",
           addresses.ptr, server->settings->node.data_dir, report->topics,
           report->topics == 1 ? "" : "s", report->partitions,
           report->partitions == 1 ? "" : "s", ms, is_dated ? " at " : "",
           is_dated ? trace_time(time) : "");
    broker_tls_tell_next_step(server);
    broker_console_tell(server);
    fflush(stdout);
    notify_ready(server->notify,
                 arena_printf(&arena, "Serving at %s", addresses.ptr).ptr);
    arena_reset(&arena);
}

/* Includes the topics that any broker has created during this start. */
static void broker_count_topics(struct server *server)
{
    const struct state *state = controller_state(server->controller);
    struct topic *topic;
    size_t at = 0;

    server->report.topics = 0;
    server->report.partitions = 0;
    while (topics_next(&state->topics, &at, &topic)) {
        if (!topic->is_lanes) {
            server->report.topics++;
            server->report.partitions += topic->partitions_count;
        }
    }
}

/* Everything is there: clients may come. */
static void broker_serve_clients(struct server *server)
{
    server->ready = true;
    stall_watch();
    net_start(server->net);
    admin_http_serve(server->http, &server->admin_options);
    console_serve(server->console, server->admin, &server->admin_options,
                  &server->counts[0]);
    registry_http_serve(server->registry_http, &server->admin_options);
    broker_count_topics(server);
    broker_tell_ready(server);
    if (!server->stopping) {
        workers_start(server->workers);
    }
    server->libraries_timer.fire = broker_load_libraries;
    env_timer_set(loop_env(loops_at(server->loops, 0)),
                  &server->libraries_timer, LIBRARIES_DELAY_MS);
    if (server->has_handed_over) { /* a stop began while it started */
        broker_stop_clients(server);
    }
}

/* A broker of a cluster starts all the same: the others need its vote. */
static void broker_not_declared(void *arg, const struct why *why)
{
    struct server *server = arg;

    if (!controller_is_clustered(server->controller)) {
        broker_failed(server, why);
    }
    trace(TRACE_ERROR, "%s; `tidemark apply` tries again", why->text);
}

static void broker_plugins_ready(void *arg)
{
    broker_tls_start(arg, broker_serve_clients);
}

/* During a stop, the coordinator closes before the plugins. */
static void broker_plugins_published(void *arg)
{
    const struct server *server = arg;

    if (!server->stopping) {
        struct plugin_set *set =
            plugin_manager_find(server->plugins, PLUGIN_SET_OF_GROUPS);

        coordinator_set_assignors(server->coordinator, set);
        plugin_set_unref(set);
    }
}

static void broker_apply_config(struct server *server)
{
    struct why why;

    if (settings_allow_cluster(server->settings,
                               controller_state(server->controller)->cluster_id,
                               &why)) {
        broker_failed(server, &why);
    }
    server->reload = reload_open(
        &(struct reload_options){.settings = server->settings,
                                 .input = server->input,
                                 .workers = server->workers,
                                 .controller = server->controller,
                                 .plugins = server->plugins,
                                 .replicas = server->replicas,
                                 .net = server->net,
                                 .registry = server->registry,
                                 .notify = server->notify,
                                 .is_stopping = &server->stopping,
                                 .failed = broker_not_declared,
                                 .arg = server,
                                 .env = loop_env(loops_at(server->loops, 0))});
    reload_apply(server->reload, broker_plugins_ready, server);
}

/* Lists the settings of this broker for admin.sock. */
static void broker_show_settings(struct server *server)
{
    struct settings_input nothing = {
        .machine_bytes = server->input->machine_bytes,
        .is_temporary = server->input->is_temporary};
    char *report;

    must(settings_load(&nothing, &server->initial, &report) == ERR_NONE);
    mem_free(report);
    server->shown_count = shown_settings(server->settings, server->initial,
                                         &server->shown, &server->shown_items);
}

static bool broker_prepare_auto_create(void *arg,
                                       struct topic_create_spec *spec,
                                       struct arena *arena)
{
    return reload_prepare_auto_create(((struct server *)arg)->reload, spec,
                                      arena);
}

static void broker_await_auto_create(void *arg, struct str topic,
                                     struct call *call)
{
    reload_await_auto_create(((struct server *)arg)->reload, topic, call);
}

static bool broker_serve_verb(void *arg, int fd,
                              const struct principal *principal,
                              struct str peer, size_t line_bytes)
{
    return admin_serve_remote(((struct server *)arg)->admin, fd, principal,
                              peer, line_bytes, ADMIN_FROM_CLIENT);
}

static struct issuer *broker_open_issuer(const struct settings *settings)
{
    const struct settings_oauth *oauth = &settings->security.oauth;
    struct issuer_options issuer = {
        .rules = {.issuer = oauth->issuer,
                  .audiences = oauth->audiences,
                  .audience_count = oauth->audience_count,
                  .allows_any_audience = oauth->allows_any_audience,
                  .audience_claim = oauth->audience_claim,
                  .user_claim = oauth->user_claim,
                  .roles_claim = oauth->roles_claim},
        .jwks = oauth->jwks,
        .jwks_is_url = oauth->jwks_is_url,
        .ca = oauth->ca};

    return oauth->issuer[0] == '\0' ? NULL : issuer_open(&issuer);
}

static void broker_open_api(struct server *server)
{
    const struct settings *settings = server->settings;
    struct shown_running running = {.log_folder =
                                        folder_log_path(server->folder),
                                    .ports = server->ports,
                                    .loops = loops_count(server->loops)};
    struct api_setting *shown;
    size_t shown_count = shown_for_clients(settings, server->initial, &running,
                                           &server->shown, &shown);
    struct api_options options = {
        .loops = server->loops,
        .controller = server->controller,
        .replicas = server->replicas,
        .coordinator = server->coordinator,
        .txn = server->txn,
        .route = server->route,
        .queues = server->queues,
        .node_id = settings->node.id,
        .log_folder = running.log_folder,
        .listeners = server->api_listeners,
        .auto_create = settings->auto_create == AUTO_CREATE_ON,
        .auto_create_local = settings->auto_create == AUTO_CREATE_LOOPBACK,
        .fetch_sessions = settings->limits.fetch_sessions,
        .topic_defaults = settings_create_defaults(settings),
        .specify = settings_create_specify,
        .prepare_auto_create = broker_prepare_auto_create,
        .await_auto_create = broker_await_auto_create,
        .serve_verb = broker_serve_verb,
        .arg = server,
        .settings = settings,
        .broker_settings = shown,
        .broker_settings_count = shown_count,
        .producer_id_block = PRODUCER_ID_BLOCK,
        .counts = server->counts,
        .issuer = server->issuer,
        .reauth_ms = settings->security.reauth_ms,
        .slow_request_ms = settings->limits.slow_request_ms};

    server->api = api_open(&options);
}

static void broker_note_config(void *arg, void (*done)(void *done_arg),
                               void *done_arg)
{
    reload_note(((struct server *)arg)->reload, done, done_arg);
}

static const struct settings *broker_applied_settings(void *arg)
{
    const struct server *server = arg;

    return server->reload == NULL ? server->settings
                                  : reload_applied(server->reload);
}

/* A broker without this socket serves its clients as well. */
static void broker_reload(void *arg)
{
    struct server *server = arg;

    if (!server->stopping && server->reload != NULL) {
        reload_start(server->reload);
    }
}

static void broker_open_admin(struct server *server)
{
    struct why why = {""};

    server->admin_options = (struct admin_options){
        .verbs = broker_verbs,
        .data_folder = server->settings->node.data_dir,
        .settings = server->settings,
        .api = server->api,
        .net = server->net,
        .tls = server->tls,
        .issuer = server->issuer,
        .controller = server->controller,
        .shown = shown_for_admin(server->settings, server->shown_items,
                                 server->shown_count, &server->shown),
        .shown_count = server->shown_count,
        .replicas = server->replicas,
        .repair = server->repair,
        .tier = server->tier,
        .txn = server->txn,
        .console = server->console,
        .registry = server->registry,
        .replica_manager = server->replica_manager,
        .coordinator = server->coordinator,
        .plugins = server->plugins,
        .plugin_errors = server->plugin_errors,
        .queues = server->queues,
        .repartitions = server->repartitions,
        .workers = server->workers,
        .scrub = server->scrub,
        .history = server->history,
        .lag_history = server->lag_history,
        .lag_report = lag_history_report(server->lag_history),
        .http = server->http,
        .topic_defaults = settings_create_defaults(server->settings),
        .reserve_bytes = folder_reserve_bytes(server->folder),
        .counts = server->counts,
        .loops_count = loops_count(server->loops),
        .applied_settings = broker_applied_settings,
        .note_config = broker_note_config,
        .reload = broker_reload,
        .serve_kafka = broker_listen_adopt,
        .arg = server};
    if (admin_open(&server->admin_options, &server->admin, &why) != ERR_NONE) {
        trace(TRACE_WARN,
              "\"tidemark plugin list\" and the like will not work: %s",
              why.text);
    }
}

static void broker_open_txn(struct server *server)
{
    const struct settings *settings = server->settings;

    server->txn = txn_open(&(struct txn_options){
        .controller = server->controller,
        .coordinator = server->coordinator,
        .link = server->txn_link,
        .limits = {
            .ids = settings->limits.transactional_ids,
            .timeout_ms_max = settings->coordinator.transaction_timeout_ms_max,
            .id_expiry_ms = settings->coordinator.transactional_id_expiry_ms,
            .id_bytes = settings->limits.transactional_id_bytes,
            .partitions = settings->limits.transaction_partitions,
            .offsets = settings->limits.transaction_offsets,
            .requests = settings->limits.transaction_requests}});
}

static void broker_serve_worker(void *arg, int socket,
                                const struct principal *principal)
{
    admin_adopt(((struct server *)arg)->admin, socket, principal,
                STR_LIT(ADMIN_SOCKET), false);
}

static void broker_serve_sampler(void *arg, int socket)
{
    broker_serve_worker(arg, socket,
                        &(struct principal){.name = STR_LIT("User:lag_history"),
                                            .has_logged_in = true,
                                            .is_admin_socket = true});
}

static void broker_open_histories(struct server *server)
{
    const struct settings *settings = server->settings;

    server->activity = activity_open(server->controller, server->replicas);
    server->history =
        history_open(server->controller, server->replicas, server->activity);
    server->lag_history = lag_history_open(&(struct lag_history_options){
        .controller = server->controller,
        .coordinator = server->coordinator,
        .activity = server->activity,
        .data_folder = settings->node.data_dir,
        .every_ms = settings->history.every_ms,
        .keep_ms = settings->history.keep_ms,
        .bytes_max = settings->history.bytes,
        .reserve_bytes = folder_reserve_bytes(server->folder),
        .serve = broker_serve_sampler,
        .arg = server});
}

static void broker_serve_alerts(void *arg, int socket)
{
    broker_serve_worker(arg, socket,
                        &(struct principal){.name = STR_LIT("User:alerts"),
                                            .has_logged_in = true,
                                            .is_admin_socket = true});
}

static void broker_source_answered(void *arg)
{
    struct server *server = arg;

    reload_continue(server->reload);
}

static void broker_open_workers(struct server *server)
{
    const struct settings *settings = server->settings;
    int64_t session_ms =
        MAX(settings->coordinator.session_ms_min, WORKER_TIMEOUT_MS);
    uint64_t limit = machine_container_bytes("");
    uint64_t room = limit - MIN(limit, settings->limits.memory_bytes);

    server->workers = workers_open(&(struct workers_options){
        .controller = server->controller,
        .errors = server->plugin_errors,
        .plugin_memory_bytes = settings->limits.plugin_memory_bytes,
        .plugin_time_factor = settings->limits.plugin_time_factor,
        .room_bytes = limit == UINT64_MAX ? -1 : (int64_t)room,
        .session_ms = MIN(session_ms, settings->coordinator.session_ms_max),
        .transaction_ms = MIN(settings->coordinator.transaction_timeout_ms_max,
                              WORKER_TIMEOUT_MS),
        .serve = broker_serve_worker,
        .source_answered = broker_source_answered,
        .arg = server});
}

static void broker_make_room(void *arg)
{
    reserve_give(((struct server *)arg)->reserve);
}

/* The metadata is there, the logs are open. */
static void broker_metadata_ready(void *arg,
                                  const struct controller_report *report)
{
    struct server *server = arg;
    const struct settings *settings = server->settings;
    struct coordinator_options options = {
        .controller = server->controller,
        .replicas = server->replicas,
        .initial_delay_ms = settings->coordinator.initial_rebalance_delay_ms,
        .session_ms_min = settings->coordinator.session_ms_min,
        .session_ms_max = settings->coordinator.session_ms_max,
        .consumer_session_ms = settings->coordinator.consumer_session_ms,
        .consumer_heartbeat_ms = settings->coordinator.consumer_heartbeat_ms,
        .group_members = settings->coordinator.group_members,
        .groups = settings->limits.groups,
        .offset_metadata_bytes = settings->coordinator.offset_metadata_bytes};

    server->counts =
        mem_zalloc(loops_count(server->loops) * sizeof(*server->counts));
    server->report = *report;
    server->starts = controller_starts(server->controller);
    folder_take_mark(server->folder);
    server->repair =
        repair_open(&(struct repair_options){.controller = server->controller,
                                             .manager = server->replica_manager,
                                             .replicas = server->replicas,
                                             .tier = server->tier});
    tier_start(server->tier);
    server->txn_link = txn_link_open(
        server->controller, server->replica_manager, broker_make_room, server);
    broker_tell_old_partitions(server);
    controller_defaults_warn(server->controller);
    server->coordinator = coordinator_open(&options);
    broker_open_txn(server);
    server->plugin_errors = plugin_errors_open(server->controller);
    server->plugins = plugin_manager_open(&(struct plugin_manager_options){
        .controller = server->controller,
        .errors = server->plugin_errors,
        .memory_bytes = settings->limits.plugin_memory_bytes,
        .time_factor = settings->limits.plugin_time_factor,
        .published = broker_plugins_published,
        .arg = server});
    server->route = route_open(
        &(struct route_options){.controller = server->controller,
                                .replicas = server->replicas,
                                .plugins = server->plugins,
                                .budget = &server->budget,
                                .producer_memory = &server->producer_memory});
    server->queues =
        queues_open(&(struct queue_options){server->loops, server->controller,
                                            server->replicas, server->route},
                    &server->budget);
    server->repartitions = repartitions_open(&(struct repartitions_options){
        server->loops, server->controller, server->replicas, server->route});
    server->scrub = scrub_open(&(struct scrub_options){
        .controller = server->controller,
        .step_back = server->step_back,
        .replicas = server->replicas,
        .data_folder = settings->node.data_dir,
        .bytes_per_second = settings->storage.scan_bytes_per_second,
        .pause_ms = settings->storage.scan_pause_ms});
    broker_open_histories(server);
    server->alerts = alert_runner_open(&(struct alert_runner_options){
        server->controller, settings->node.data_dir, broker_serve_alerts,
        server});
    server->registry = registry_calls_open(server->controller);
    broker_show_settings(server);
    server->issuer = broker_open_issuer(settings);
    broker_open_workers(server);
    broker_open_api(server);
    broker_open_admin(server);
    broker_apply_config(server);
}

static void broker_waiting(void *arg, const char *reason)
{
    struct server *server = arg;
    char *status = mem_printf("Starting: %s", reason);

    trace(TRACE_WARN, "not serving clients yet: %s", reason);
    if (controller_quorum(server->controller).leader_id < 0) {
        notify_waiting_for_peers(server->notify, status);
    } else { /* it catches up, and a rolling restart must wait for that */
        notify_starting(server->notify, status);
    }
    mem_free(status);
}

/* The start takes long, and clients are better off with another broker. */
static void broker_turn_away(struct env_timer *timer)
{
    struct server *server = container_of(timer, struct server, start_timer);

    if (!server->ready && !server->stopping) {
        net_turn_away(server->net);
    }
}

/* Polls, because the kernel's signal for this already comes when the parent's
 * thread ends, and test frameworks start programs from short-lived threads. */
static void broker_check_parent(struct env_timer *timer)
{
    struct server *server = container_of(timer, struct server, parent_timer);

    if (getppid() != server->parent) {
        trace(TRACE_INFO, "stopping, because the parent process has ended");
        broker_stop(server);
    } else if (!server->stopping) {
        env_timer_set(loop_env(loops_at(server->loops, 0)), timer,
                      PARENT_CHECK_MS);
    }
}

static void broker_left(void *arg, const struct why *why)
{
    trace(TRACE_WARN, "stopping: %s", why->text);
    broker_stop(arg);
}

static void broker_open_replicas(struct server *server)
{
    const struct settings *settings = server->settings;
    struct replica_manager_options options = {
        .loops = server->loops,
        .data_folder = settings->node.data_dir,
        .retention_check_ms = settings->storage.retention_check_ms,
        .replica_lag_ms = settings->cluster.replica_lag_ms,
        .disk_threads = settings->limits.disk_threads,
        .memory_bytes = settings->limits.memory_bytes,
        .producers_max = settings->limits.producers,
        .producer_memory = &server->producer_memory,
        .reserve_bytes = folder_reserve_bytes(server->folder),
        .failed = broker_failed,
        .arg = server};
    struct store_options store = settings->tier.store;

    budget_init(&server->producer_memory.budget,
                settings->limits.producer_memory_bytes);
    server->view_skips = view_skips_open();
    server->replicas =
        replicas_open(loop_env(loops_at(server->loops, 0)), server->view_skips);
    if (settings->is_temporary && store.folder != NULL &&
        settings_find_origin(settings, STR_LIT("tier.folder")) == NULL) {
        /* After a failure, the status says that the store is away. */
        (void)!disk_make_folder(disk_real(), store.folder, NULL);
    }
    store.log_folder = folder_log_path(server->folder);
    server->tier = tier_open(&(struct tier_options){
        .controller = server->controller,
        .store = settings->tier.is_set ? &store : NULL,
        .cache_bytes = settings->tier.cache_bytes,
        .keep_deleted_ms = settings->tier.keep_deleted_ms,
        .metadata_every_ms = settings->tier.metadata_every_ms,
        .data_folder = settings->node.data_dir});
    options.replicas = server->replicas;
    options.tier = server->tier;
    server->replica_manager =
        replica_manager_open(server->controller, &options);
}

static void broker_start(void *arg)
{
    struct server *server = arg;
    const struct settings *settings = server->settings;
    struct env *env = loop_env(loops_at(server->loops, 0));
    struct why why = {""};
    struct controller_options options = {
        .loops = server->loops,
        .data_folder = settings->node.data_dir,
        .node_id = settings->node.id,
        .rack = settings->node.rack[0] == '\0' ? STR_NULL
                                               : str_of(settings->node.rack),
        .topic_defaults = settings_topic_defaults(settings),
        .defaults = settings->defaults.report,
        .defaults_count = settings->defaults.report_count,
        .partitions_max = settings->limits.partitions,
        .has_store = settings->tier.is_set,
        .max_feature_level = settings->cluster.max_feature_level,
        .reserve_bytes = folder_reserve_bytes(server->folder),
        .peers = &settings->cluster.mesh,
        .finish_replay = broker_finish_replay,
        .waiting = broker_waiting,
        .left = broker_left,
        .restart = broker_restart,
        .make_room = broker_make_room,
        .failed = broker_failed,
        .arg = server};

    notify_starting(server->notify, "Starting: opening the data");
    reserve_watch(server->reserve, env);
    broker_listen_open(server);
    broker_replay(server);
    if (settings->cluster.mesh.peer_count > 0) {
        server->start_timer.fire = broker_turn_away;
        env_timer_set(env, &server->start_timer, START_QUEUE_MS);
    }
    if (server->parent != 0) {
        server->parent_timer.fire = broker_check_parent;
        env_timer_set(env, &server->parent_timer, PARENT_CHECK_MS);
    }
    server->audit = audit_open(&(struct audit_options){
        .loop = loops_at(server->loops, 0),
        .data_folder = options.data_folder,
        .retention_ms = settings->security.audit_retention_ms,
        .reserve_bytes = options.reserve_bytes});
    options.clean_start = server->clean_start;
    options.audit = server->audit;
    options.audit_change = change_audit;
    options.listeners = server->registered;
    options.listeners_count = server->registered_count;
    if (controller_open(&options, &server->controller, &why) != ERR_NONE) {
        broker_failed(server, &why);
    }
    broker_open_replicas(server);
    server->internal_topics = internal_topics_open(server->controller);
    server->digest_check = digest_check_open(server->controller);
    server->auto_balance = auto_balance_open(server->controller);
    server->hold_expiry = hold_expiry_open(server->controller);
    server->step_back = step_back_open(server->controller);
    if (controller_start(server->controller,
                         replica_manager_calls(server->replica_manager),
                         broker_metadata_ready, &why) != ERR_NONE) {
        broker_failed(server, &why);
    }
}

static void broker_report(struct server *server)
{
    if (server->ready && !server->stopping) {
        report_running(server->api, server->net);
    } else {
        trace(TRACE_INFO, "runs: nothing, it %s",
              server->stopping ? "stops" : "starts");
    }
}

/* Both the system and the shell may send it when a terminal is closed: it never
 * counts as the second request to stop. */
static void broker_hang_up(struct server *server)
{
    if (server->stopping) {
        return;
    }
    if (signals_lost_terminal(&server->signals)) {
        trace(TRACE_WARN, "stopping, because the terminal was closed; start "
                          "tidemark with nohup to keep it running");
        broker_stop(server);
        return;
    }
    if (server->reload != NULL) {
        reload_start(server->reload);
    } else if (controller_is_waiting(server->controller)) {
        trace(TRACE_WARN, "SIGHUP changes nothing while the broker waits for "
                          "the cluster: restart it");
    }
}

/* SIGUSR1 asks what runs, SIGHUP perhaps for new settings. Of the others, the
 * first asks politely for the end, the second does not. */
static void broker_signal(void *arg, int signal)
{
    struct server *server = arg;

    if (signal == SIGUSR1) {
        broker_report(server);
        return;
    }
    if (signal == SIGHUP) {
        broker_hang_up(server);
        return;
    }
    if (server->stopping) {
        if (env_now_ms(loop_env(loops_at(server->loops, 0))) -
                server->stop_begun_ms <
            STOP_TWICE_MS) {
            return; /* one request, sent to the process and to its group */
        }
        fprintf(stderr, "tidemark: stopped at once; the next start recovers\n");
        _exit(128 + signal);
    }
    broker_stop(server);
}

int broker_serve(const struct settings *settings,
                 const struct settings_input *input,
                 const struct broker_life *life)
{
    struct server server = {
        .settings = settings, .input = input, .parent = life->parent};
    unsigned loops = settings->limits.loops;
    struct why why = {""};

    signals_prepare(&server.signals);
    broker_listen_share_descriptors(&server);
    clock_gettime(CLOCK_MONOTONIC, &server.begun);
    if (folder_open(settings->node.data_dir, &server.folder,
                    &server.clean_start, &why) != ERR_NONE ||
        loops_open(loops == 0 ? loops_default_count(machine_cpus("")) : loops,
                   settings->limits.disk_threads, &server.loops,
                   &why) != ERR_NONE) {
        fprintf(stderr, "tidemark: %s\n", why.text);
        return 1;
    }
    if (settings->limits.plugin_threads > 0) {
        loops_limit_compute(server.loops, settings->limits.plugin_threads);
    }
    server.reserve = reserve_open(disk_real(), settings->node.data_dir,
                                  folder_reserve_bytes(server.folder));
    server.notify = notify_open(loop_env(loops_at(server.loops, 0)));
    loops_on_signal(server.loops, broker_signal, &server);
    loops_run(server.loops, broker_start, &server);
    signals_block();
    loops_close(server.loops);
    route_close(server.route);
    tier_free(server.tier);
    txn_link_free(server.txn_link);
    notify_free(server.notify);
    reserve_close(server.reserve);
    gaps_fini(&server.gaps);
    folder_close(server.folder);
    settings_free(server.initial);
    arena_reset(&server.shown);
    registry_calls_free(server.registry);
    console_free(server.console);
    broker_tls_close(&server);
    issuer_close(server.issuer);
    mem_free(server.api_listeners);
    mem_free(server.registered);
    mem_free(server.ports);
    mem_free(server.counts);
    if (life->removes_data) {
        puts("tidemark stopped; its temporary data is removed");
    } else {
        printf("tidemark stopped; the data is in %s\n",
               settings->node.data_dir);
    }
    return 0;
}
