/* reload.c - runs one occasion at a time.
 *
 *   start:  reload_apply -> declared_file_note -> reconcile -> reload_started
 *   SIGHUP: reload_start -> reload_read -> reload_take -> controller_catch_up
 *           -> declared_file_note -> reconcile -> reload_finish
 *   apply:  reload_note -> reload_read -> declared_file_note -> reload_noted
 *   level:  reload_on_level -> reconcile -> reload_secured
 *   client: reload_prepare_auto_create or reload_on_applied -> reconcile
 *
 * Each ends in reload_end(), and reload_next() begins an occasion that waits.
 */
#include "server/broker/reload.h"

#include "base/mem.h"
#include "base/trace.h"
#include "config/plan/declared_file.h"
#include "config/apply/reconcile.h"
#include "config/settings/settings_create.h"
#include "cluster/rpc/mesh.h"
#include "plugin/attach/plugin_attach.h"
#include "server/workers/mirror_waits.h"
#include "server/workers/mirror_workers.h"

#include <stdio.h>

/* A large apply comes in many requests. A pause that grows with the config
 * keeps the broker from reading the config for each of them. */
enum { RELOAD_NOTE_PAUSE_MS_PER_TOPIC = 1 };
/* After a failure, so that clients cannot flood the log by asking again. */
enum { RELOAD_PREPARE_RETRY_MS = 5000 };

/* Waits in reload_note() or reload_await_auto_create(). */
struct reload_waiter {
    struct list node;
    void (*done)(void *arg);
    void *arg;
};

struct reload {
    struct reload_options options;
    struct declared_file *declared;
    struct controller_watch watch;
    struct settings *applied; /* by the last SIGHUP; NULL: there was none */

    bool is_running; /* an occasion is under way, and uses these: */
    struct work work;
    struct controller_barrier barrier;
    struct settings_input input;
    struct settings *read; /* NULL: the config has errors */
    char *report;
    size_t errors;            /* of plugins that do not fit their topics */
    bool has_changed_schemas; /* before it was refused */
    size_t waiting;           /* settings that wait for a restart */

    int64_t auth_version;  /* when the config was last noted */
    int32_t awaited_level; /* that some declarations need; 0: none */
    bool awaits_source;    /* of a mirror, for the declared schemas */
    bool is_wanted;        /* a SIGHUP waits */
    struct map created;    /* names of clients' new topics that wait */
    struct list waiters;
    struct list creators; /* waiters whose topics are in created */
    int64_t next_note_ms;
    int64_t next_prepare_ms;
    void (*ready)(void *arg); /* NULL: it was called */
    void *ready_arg;
    void (*closed)(void *arg); /* NULL: it is open */
    void *closed_arg;
};

static void reload_next(struct reload *reload);

const struct settings *reload_applied(const struct reload *reload)
{
    return reload->applied != NULL ? reload->applied : reload->options.settings;
}

static void reload_set_mirrors(const struct reload *reload)
{
    if (!*reload->options.is_stopping) {
        mirror_workers_set(reload->options.workers, reload_applied(reload));
    }
}

static void reload_add_waiter(struct list *waiters, void (*done)(void *arg),
                              void *arg)
{
    struct reload_waiter *waiter = MEM_NEW(struct reload_waiter);

    waiter->done = done;
    waiter->arg = arg;
    list_push(waiters, &waiter->node);
}

static void reload_wake(struct list *waiters)
{
    struct list *node;

    while ((node = list_pop(waiters)) != NULL) {
        struct reload_waiter *waiter =
            container_of(node, struct reload_waiter, node);

        waiter->done(waiter->arg);
        mem_free(waiter);
    }
}

static void reload_end(struct reload *reload)
{
    settings_free(reload->read);
    reload->read = NULL;
    reload->is_running = false;
    reload_next(reload);
}

static struct reconcile_options
reload_options(struct reload *reload, enum reconcile_occasion occasion,
               void (*done)(void *arg, const struct reconcile_result *result))
{
    const struct reload_options *options = &reload->options;

    return (struct reconcile_options){
        .occasion = occasion,
        .settings = occasion == RECONCILE_RELOAD ? reload->read
                                                 : reload_applied(reload),
        .declared = declared_file_content(reload->declared),
        .auth_version = reload->auth_version,
        .awaits_source = mirror_waits_for_schemas(options->workers),
        .data_folder = options->settings->node.data_dir,
        .controller = options->controller,
        .plugins = options->plugins,
        .replicas = options->replicas,
        .net = options->net,
        .registry = options->registry,
        .created = &reload->created,
        .is_stopping = options->is_stopping,
        .failed = options->failed,
        .failed_arg = options->arg,
        .done = done,
        .arg = reload};
}

static void
reload_reconcile(struct reload *reload, enum reconcile_occasion occasion,
                 void (*done)(void *arg, const struct reconcile_result *result))
{
    struct reconcile_options options = reload_options(reload, occasion, done);

    reconcile_start(&options);
}

/* The broker itself stores its CA at about this time, which must not make the
 * edits look old. So the version is taken before the file is written. */
static void reload_note_for_reconcile(struct reload *reload,
                                      const struct settings *settings,
                                      void (*done)(void *arg))
{
    reload->auth_version =
        controller_state(reload->options.controller)->auth->version;
    declared_file_note(reload->declared, settings, done, reload);
}

static void reload_load(struct work *work)
{
    struct reload *reload = container_of(work, struct reload, work);

    if (settings_load(&reload->input, &reload->read, &reload->report) !=
        ERR_NONE) {
        reload->read = NULL;
    }
}

/* Reads the config on a plugin thread. */
static void reload_read(struct reload *reload, bool checks_plugins,
                        void (*done)(struct work *work))
{
    reload->is_running = true;
    reload->input = *reload->options.input;
    reload->input.skips_plugin_checks = !checks_plugins;
    reload->work = (struct work){
        .run = reload_load, .done = done, .key = (uint64_t)(uintptr_t)reload};
    env_compute(reload->options.env, &reload->work);
}

/* --- the start --- */

static void reload_started(void *arg, const struct reconcile_result *result)
{
    struct reload *reload = arg;
    void (*ready)(void *) = reload->ready;
    void *ready_arg = reload->ready_arg;

    reload->awaited_level = result->awaited_level;
    reload->awaits_source = result->awaits_source;
    reload->ready = NULL;
    reload_end(reload);
    ready(ready_arg); /* last, because it may close the reload */
}

static void reload_reconcile_start(void *arg)
{
    struct reload *reload = arg;

    reload_reconcile(reload,
                     controller_is_clustered(reload->options.controller)
                         ? RECONCILE_CLUSTER_START
                         : RECONCILE_SINGLE_START,
                     reload_started);
}

void reload_apply(struct reload *reload, void (*ready)(void *arg), void *arg)
{
    reload->ready = ready;
    reload->ready_arg = arg;
    reload_set_mirrors(reload);
    reload->is_running = true;
    reload_note_for_reconcile(reload, reload->options.settings,
                              reload_reconcile_start);
}

/* --- SIGHUP --- */

/* The config has a mistake, so the broker goes on as before. */
static void reload_refuse(void *arg)
{
    struct reload *reload = arg;

    notify_reloaded(
        reload->options.notify,
        "the settings have errors, so nothing was changed: see the log");
    reload_end(reload);
}

static void reload_undone(void *arg)
{
    struct reload *reload = arg;

    trace(TRACE_ERROR, "read %s again: %zu error%s, nothing was changed%s",
          reload->read->config_path, reload->errors,
          reload->errors == 1 ? "" : "s",
          reload->has_changed_schemas ? " but the schemas" : "");
    reload_set_mirrors(reload);
    reload_refuse(reload);
}

static void reload_finish(void *arg, const struct reconcile_result *result)
{
    struct reload *reload = arg;
    char waiting[64];
    char more[300] = "";

    if (result->is_refused) {
        reload->errors = result->errors;
        reload->has_changed_schemas = result->schemas > 0;
        declared_file_undo(reload->declared, reload_undone, reload);
        return;
    }
    if (result->lineups > 0) {
        snprintf(more, sizeof(more),
                 ", %zu list%s of serializers or assignors changed",
                 result->lineups, result->lineups == 1 ? "" : "s");
    }
    if (result->views > 0) {
        snprintf(more + strlen(more), sizeof(more) - strlen(more),
                 ", %zu view%s created or changed", result->views,
                 result->views == 1 ? "" : "s");
    }
    if (result->pipelines > 0) {
        snprintf(more + strlen(more), sizeof(more) - strlen(more),
                 ", %zu pipeline%s created or changed", result->pipelines,
                 result->pipelines == 1 ? "" : "s");
    }
    if (result->schemas > 0) {
        snprintf(more + strlen(more), sizeof(more) - strlen(more),
                 ", %zu change%s of schemas", result->schemas,
                 result->schemas == 1 ? "" : "s");
    }
    if (result->alerts > 0) {
        snprintf(more + strlen(more), sizeof(more) - strlen(more),
                 ", %zu alert%s created or changed", result->alerts,
                 result->alerts == 1 ? "" : "s");
    }
    if (result->rights > 0) {
        snprintf(more + strlen(more), sizeof(more) - strlen(more),
                 ", %zu item%s of security changed", result->rights,
                 result->rights == 1 ? "" : "s");
    }
    reload->awaited_level = result->awaited_level;
    reload->awaits_source = result->awaits_source;
    trace(TRACE_INFO,
          "read %s again: %zu partitioner%s changed, %zu topic%s created%s",
          reload->read->config_path, result->partitioners,
          result->partitioners == 1 ? "" : "s", result->topics,
          result->topics == 1 ? "" : "s", more);
    settings_free(reload->applied);
    reload->applied = reload->read;
    reload->read = NULL;
    reload_set_mirrors(reload);
    snprintf(waiting, sizeof(waiting), "%zu changed setting%s a restart",
             reload->waiting, reload->waiting == 1 ? " needs" : "s need");
    notify_reloaded(reload->options.notify,
                    reload->waiting == 0 ? NULL : waiting);
    reload_end(reload);
}

static void reload_reconcile_read(void *arg)
{
    struct reload *reload = arg;

    if (!*reload->options.is_stopping) {
        mirror_workers_announce(reload->options.workers, reload->read);
    }
    reload_reconcile(reload, RECONCILE_RELOAD, reload_finish);
}

/* Without a controller, the state may be behind. That is safe: edits then look
 * older than they are, and each step fails with its own error. */
static void reload_caught_up(struct controller_barrier *barrier)
{
    struct reload *reload = container_of(barrier, struct reload, barrier);

    reload_note_for_reconcile(reload, reload->read, reload_reconcile_read);
}

static void reload_tell(void *arg, const char *path)
{
    struct reload *reload = arg;

    reload->waiting++;
    trace(TRACE_WARN, "%s has changed: it needs a restart", path);
}

/* Logs the changed settings that need a restart. The secret may have changed
 * since the start. */
static void reload_tell_waiting(struct reload *reload)
{
    struct settings running = *reload->options.settings;

    running.cluster.mesh.secret =
        mesh_secret(controller_mesh(reload->options.controller));
    running.log_level = reload->read->log_level;
    reload->waiting = 0;
    settings_compare(&running, reload->read, reload_tell, reload);
}

/* Logs each line of the text, and returns their number. */
static size_t reload_tell_lines(enum trace_level level, const char *text)
{
    size_t count = 0;

    for (const char *at = text; *at != '\0'; count++) {
        size_t bytes = strcspn(at, "\n");

        trace(level, "%.*s", (int)bytes, at);
        at += bytes + (at[bytes] == '\n');
    }
    return count;
}

/* Logs each mistake of the settings, and what follows from them. */
static void reload_tell_report(const char *report)
{
    size_t errors = reload_tell_lines(TRACE_ERROR, report);

    trace(TRACE_ERROR, "%zu error%s, nothing was changed", errors,
          errors == 1 ? "" : "s");
}

/* Whether the config that was read is meant for this cluster. */
static bool reload_is_for_cluster(const struct reload *reload, struct why *why)
{
    const struct state *state = controller_state(reload->options.controller);

    return settings_allow_cluster(reload->read, state->cluster_id, why) ==
           ERR_NONE;
}

/* False: the config is for another cluster, or the peers cannot be used, and
 * the log says why. */
static bool reload_take_cluster(struct reload *reload)
{
    const struct settings *read = reload->read;
    struct why why = {""};

    if (!reload_is_for_cluster(reload, &why)) {
        trace(TRACE_ERROR, "%s; nothing was changed", why.text);
        return false;
    }
    /* Under another node.id, the list is meant for the next start. */
    if (read->cluster.mesh.peer_count == 0 ||
        read->node.id != reload->options.settings->node.id ||
        controller_set_peers(reload->options.controller, &read->cluster.mesh,
                             &why) == ERR_NONE) {
        return true;
    }
    trace(TRACE_ERROR, "cluster.peers: %s; nothing was changed", why.text);
    return false;
}

static void reload_take(struct work *work)
{
    struct reload *reload = container_of(work, struct reload, work);

    if (reload->read == NULL) {
        reload_tell_report(reload->report);
    }
    mem_free(reload->report);
    if (reload->read == NULL || reload->closed != NULL ||
        !reload_take_cluster(reload)) {
        reload_refuse(reload);
        return;
    }
    plugin_manager_retry(reload->options.plugins);
    (void)reload_tell_lines(TRACE_WARN, reload->read->warnings);
    settings_set_log_level(reload->read);
    reload_tell_waiting(reload);
    reload->barrier = (struct controller_barrier){
        .controller = reload->options.controller, .done = reload_caught_up};
    controller_catch_up(&reload->barrier);
}

void reload_start(struct reload *reload)
{
    if (reload->options.input->config_path == NULL) {
        notify_reloading(reload->options.notify);
        trace(TRACE_WARN, "SIGHUP changes nothing: there is no config file; "
                          "write config.lua and restart tidemark");
        notify_reloaded(reload->options.notify, "there is no config file");
        return;
    }
    reload->is_wanted = true;
    reload_next(reload);
}

/* --- before an apply --- */

static void reload_noted(void *arg)
{
    struct reload *reload = arg;

    reload_wake(&reload->waiters);
    reload_end(reload);
}

/* A mistake in the broker's own config does not hold up the apply. */
static void reload_note_read(struct work *work)
{
    struct reload *reload = container_of(work, struct reload, work);

    mem_free(reload->report);
    if (reload->read == NULL || !reload_is_for_cluster(reload, NULL)) {
        reload_noted(reload);
        return;
    }
    reload->next_note_ms =
        env_now_ms(reload->options.env) +
        (int64_t)reload->read->topic_count * RELOAD_NOTE_PAUSE_MS_PER_TOPIC;
    declared_file_note(reload->declared, reload->read, reload_noted, reload);
}

void reload_note(struct reload *reload, void (*done)(void *arg), void *arg)
{
    if (reload->ready != NULL || reload->options.input->config_path == NULL ||
        env_now_ms(reload->options.env) < reload->next_note_ms) {
        done(arg);
        return;
    }
    reload_add_waiter(&reload->waiters, done, arg);
    reload_next(reload);
}

/* --- the feature level, and the source of a mirror --- */

/* Whether some declarations have waited, and need not wait any longer. */
static bool reload_may_continue(const struct reload *reload)
{
    return (reload->awaited_level > 0 &&
            controller_state(reload->options.controller)->schema_version >=
                reload->awaited_level) ||
           (reload->awaits_source && !*reload->options.is_stopping &&
            !mirror_waits_for_schemas(reload->options.workers));
}

void reload_continue(struct reload *reload)
{
    if (reload_may_continue(reload)) {
        reload_next(reload);
    }
}

static void reload_on_level(struct controller_watch *watch)
{
    reload_continue(container_of(watch, struct reload, watch));
}

static void reload_secured(void *arg, const struct reconcile_result *result)
{
    struct reload *reload = arg;

    reload->awaited_level = result->awaited_level;
    reload->awaits_source = result->awaits_source;
    reload_end(reload);
}

/* Other brokers do the same now, so it follows the rules of their start. */
static void reload_secure(struct reload *reload)
{
    struct reconcile_options options =
        reload_options(reload, RECONCILE_CLUSTER_START, reload_secured);

    reload->is_running = true;
    reload->awaited_level = 0;
    options.only_views = true;
    reconcile_start(&options);
}

/* --- topics that clients create --- */

static void reload_attached(void *arg, const struct reconcile_result *result)
{
    struct reload *reload = arg;

    if (result->errors > 0) {
        reload->next_prepare_ms =
            env_now_ms(reload->options.env) + RELOAD_PREPARE_RETRY_MS;
    }
    reload_end(reload);
}

static bool reload_has_serializers(const struct settings_topic *wanted)
{
    return wanted != NULL && !wanted->absent && wanted->serializers != NULL &&
           wanted->serializers->count > 0;
}

static bool reload_declares_plugins(const struct reload *reload,
                                    struct str topic)
{
    const struct settings_topic *wanted =
        settings_find_topic(reload_applied(reload), topic);

    return reload_has_serializers(wanted) ||
           (wanted != NULL && settings_has_partitioners(wanted));
}

bool reload_prepare_auto_create(struct reload *reload,
                                struct topic_create_spec *spec,
                                struct arena *arena)
{
    struct str topic = spec->name;
    const struct state *state = controller_state(reload->options.controller);
    const struct settings_topic *wanted =
        settings_find_topic(reload_applied(reload), topic);
    const struct settings_view *view =
        settings_find_view(reload_applied(reload), topic);

    /* A reader that comes early must not take the name of a view. */
    if (view != NULL) {
        return view->absent;
    }
    /* A kept partitioner may be newer than this broker's file. */
    if (topics_find_partitioner(&state->topics, topic,
                                ATTACHMENT_PARTITIONER) == NULL) {
        settings_create_add_partitioner(wanted, arena, spec);
    }
    if (!reload_has_serializers(wanted) ||
        topics_find_lineup(&state->topics, topic) != NULL) {
        return true;
    }
    if (env_now_ms(reload->options.env) >= reload->next_prepare_ms) {
        map_put(&reload->created, topic, reload);
        reload_next(reload);
    }
    return false;
}

/* A topic from CreateTopics has the partitions and configs that its client
 * wanted, and gets the declared plugins here. */
static void reload_on_applied(struct controller_watch *watch,
                              const struct state_result *result)
{
    struct reload *reload = container_of(watch, struct reload, watch);
    const struct topic *topic = result->topic_after;

    reload_on_level(watch);
    if (result->type == COMMAND_CREATE_TOPIC && result->err == ERR_NONE &&
        topic_has_partitioner(topic) &&
        topic->partitioner->index < result->index) {
        trace(TRACE_INFO,
              "topic \"%s\" was created again with %d partition%s, and keeps "
              "its partitioner %s",
              topic->name.ptr, (int)topic->partitions_count,
              topic->partitions_count == 1 ? "" : "s",
              topic->partitioner->plugin.ptr);
    }
    if (result->type == COMMAND_CREATE_TOPIC && result->err == ERR_NONE &&
        (str_eq(topic->source, STR_LIT("auto")) ||
         str_eq(topic->source, STR_LIT("client"))) &&
        reload_declares_plugins(reload, topic->name)) {
        map_put(&reload->created, topic->name, reload);
        reload_next(reload);
    }
}

/* A client that waits until its new topic takes records. */
struct reload_creator {
    struct plugin_attach attach;
    struct plugin_attach_lineup lineup;
    struct env *env;
    struct call *call;
};

static void reload_answer_creator(struct plugin_attach *attach)
{
    struct reload_creator *creator =
        container_of(attach, struct reload_creator, attach);

    call_return(creator->call);
    mem_free(creator);
}

/* Plugins that have outlived an earlier topic need their lanes again. After a
 * failure, the controller goes on trying. */
static void reload_complete_topic(void *arg)
{
    struct reload_creator *creator = arg;
    const struct topic *topic =
        topics_find(&controller_state(creator->attach.controller)->topics,
                    creator->lineup.topic);

    if (topic != NULL && topic_awaits_lanes(topic)) {
        plugin_attach_start(&creator->attach, creator->env);
    } else {
        reload_answer_creator(&creator->attach);
    }
}

void reload_await_auto_create(struct reload *reload, struct str topic,
                              struct call *call)
{
    struct reload_creator *creator = MEM_NEW(struct reload_creator);

    *creator = (struct reload_creator){
        .attach = {.controller = reload->options.controller,
                   .lineup = &creator->lineup,
                   .keeps_lineup = true,
                   .done = reload_answer_creator},
        .lineup.topic = topic,
        .env = reload->options.env,
        .call = call};
    if (!reload_declares_plugins(reload, topic) || !reload->is_running) {
        reload_complete_topic(creator);
    } else {
        reload_add_waiter(&reload->creators, reload_complete_topic, creator);
    }
}

/* --- the order of occasions --- */

static void reload_free(struct reload *reload)
{
    void (*closed)(void *) = reload->closed;
    void *closed_arg = reload->closed_arg;

    declared_file_close(reload->declared);
    settings_free(reload->applied);
    map_fini(&reload->created);
    mem_free(reload);
    closed(closed_arg);
}

static void reload_next(struct reload *reload)
{
    /* A woken request can start the next occasion, so this comes first. */
    if (!reload->is_running &&
        (map_count(&reload->created) == 0 || reload->closed != NULL)) {
        reload_wake(&reload->creators);
    }
    if (reload->is_running) {
        return;
    }
    if (!list_is_empty(&reload->waiters)) {
        reload_read(reload, false, reload_note_read);
    } else if (reload->closed != NULL) {
        reload_free(reload);
    } else if (reload_may_continue(reload)) {
        reload_secure(reload);
    } else if (reload->is_wanted) {
        reload->is_wanted = false;
        notify_reloading(reload->options.notify);
        reload_read(reload, true, reload_take);
    } else if (map_count(&reload->created) > 0) {
        reload->is_running = true;
        reload_reconcile(reload, RECONCILE_AUTO_CREATE, reload_attached);
        map_fini(&reload->created);
    }
}

struct reload *reload_open(const struct reload_options *options)
{
    struct reload *reload = MEM_NEW(struct reload);

    reload->options = *options;
    reload->declared = declared_file_open(options->controller,
                                          options->settings->node.data_dir);
    list_init(&reload->waiters);
    list_init(&reload->creators);
    reload->watch.applied = reload_on_applied;
    reload->watch.installed = reload_on_level;
    controller_watch(options->controller, &reload->watch);
    return reload;
}

void reload_close(struct reload *reload, void (*done)(void *arg), void *arg)
{
    controller_unwatch(&reload->watch);
    reload->closed = done;
    reload->closed_arg = arg;
    reload_next(reload);
}
