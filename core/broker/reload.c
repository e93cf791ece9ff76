/* reload.c - a running broker reads its settings again.
 *
 *   reload_start -> reload_read, on a plugin thread -> reload_take -> attach
 *   -> reload_attached -> plugin_manager_settle -> reload_settled ->
 * reload_declare
 *
 * New topics come last: a mistake in a plugin leaves all as it is. They get
 * their plugins in a second round from attach on. A start joins at attach: its
 * settings are there. */
#include "broker/reload.h"

#include "base/mem.h"
#include "base/trace.h"
#include "broker/attach.h"
#include "broker/declare.h"

#include <stdio.h>

struct reload {
    struct reload_options options;
    struct attach attach;
    struct declare declare;
    struct work work;
    struct settings *read;    /* NULL: those of the start, or none */
    struct settings *applied; /* the last that were; NULL: those of the start */
    struct map created; /* names of new topics that may lack their plugin */
    char *report;
    size_t waiting;         /* settings that wait for a restart */
    size_t changed;         /* partitioners, in the first round */
    size_t changed_lineups; /* likewise */
    bool is_declared;       /* this is the second round */
    bool is_running;
    bool is_wanted;           /* once more */
    bool has_new_topic;       /* since topics got their plugins */
    void (*ready)(void *arg); /* NULL: it was called */
    void *ready_arg;
    void (*closed)(void *arg); /* NULL: it is open */
    void *closed_arg;
};

static void reload_attach(struct reload *reload,
                          const struct settings *settings, bool is_strict);
static void reload_attach_new(struct reload *reload);

static void reload_end(struct reload *reload)
{
    struct reload was = *reload;

    settings_free(reload->read);
    reload->read = NULL;
    reload->is_running = false;
    reload->ready = NULL;
    if (was.closed != NULL) {
        reload_close(reload, was.closed, was.closed_arg);
        return;
    }
    if (was.is_wanted) {
        reload_start(reload);
    } else if (was.has_new_topic) {
        reload_attach_new(reload);
    }
    if (was.ready != NULL) {
        was.ready(was.ready_arg); /* the last, for it may close */
    }
}

/* What was read has a mistake: the broker goes on as before. */
static void reload_refuse(struct reload *reload)
{
    notify_reloaded(reload->options.notify,
                    "the settings have errors, so nothing was changed: see "
                    "the log");
    reload_end(reload);
}

/* The settings that were read are those of the broker. */
static void reload_finish(struct reload *reload, size_t changed)
{
    int32_t created = reload->declare.topics;
    size_t lineups = reload->changed_lineups;
    char waiting[64];
    char more[80] = "";

    if (lineups > 0) {
        snprintf(more, sizeof(more),
                 ", %zu list%s of serializers or assignors changed", lineups,
                 lineups == 1 ? "" : "s");
    }
    trace(TRACE_INFO,
          "read %s again: %zu partitioner%s changed, %d topic%s created%s",
          reload->read->config_path, changed, changed == 1 ? "" : "s", created,
          created == 1 ? "" : "s", more);
    if (reload->attach.failed + reload->declare.attach.failed == 0) {
        plugin_manager_lift_bars(reload->options.plugins);
    }
    settings_free(reload->applied);
    reload->applied = reload->read;
    reload->read = NULL;
    snprintf(waiting, sizeof(waiting), "%zu changed setting%s a restart",
             reload->waiting, reload->waiting == 1 ? " needs" : "s need");
    notify_reloaded(reload->options.notify,
                    reload->waiting == 0 ? NULL : waiting);
    reload_end(reload);
}

static void reload_declared(struct declare *declare)
{
    struct reload *reload = container_of(declare, struct reload, declare);

    if (declare->topics == 0) {
        reload_finish(reload, reload->changed);
        return;
    }
    reload->is_declared = true;
    reload_attach(reload, reload->read, false);
}

static void reload_not_declared(void *arg, const struct why *why)
{
    (void)arg;
    trace(TRACE_ERROR, "%s", why->text);
}

static void reload_declare(struct reload *reload)
{
    reload->changed = reload->attach.changed;
    reload->changed_lineups = reload->attach.changed_lineups;
    reload->declare = (struct declare){.settings = reload->read,
                                       .controller = reload->options.controller,
                                       .env = reload->options.env,
                                       .done = reload_declared,
                                       .failed = reload_not_declared};
    declare_topics(&reload->declare);
}

static void reload_settled(void *arg)
{
    struct reload *reload = arg;
    size_t changed = reload->attach.changed;
    size_t failed = reload->attach.failed;

    if (reload->read == NULL || reload->closed != NULL) {
        reload_end(reload);
    } else if (reload->is_declared) {
        reload->is_declared = false;
        reload_finish(reload, reload->changed + changed);
    } else if (failed > 0 && changed + reload->attach.changed_lineups == 0) {
        trace(TRACE_ERROR, "read %s again: %zu error%s, nothing was changed",
              reload->read->config_path, failed, failed == 1 ? "" : "s");
        reload_refuse(reload);
    } else {
        reload_declare(reload);
    }
}

/* A broker of a cluster starts even if it could not attach serializers. It must
 * not store unchecked records then, also if a client creates the topic. */
static void reload_bar_unguarded(const struct reload *reload)
{
    const struct settings *settings = reload->options.settings;
    const struct state *state = controller_state(reload->options.controller);

    for (size_t i = 0; i < settings->topic_count; i++) {
        const struct settings_topic *wanted = &settings->topics[i];
        struct str name = str_of(wanted->name);

        if (!wanted->absent && wanted->serializers != NULL &&
            wanted->serializers->count > 0 &&
            topics_find_lineup(&state->topics, name) == NULL) {
            plugin_manager_bar(reload->options.plugins, name);
            trace(TRACE_ERROR,
                  "topic \"%s\" refuses records until it has its serializers, "
                  "or until you remove them and send SIGHUP",
                  wanted->name);
        }
    }
}

static void reload_attached(struct attach *attach)
{
    struct reload *reload = container_of(attach, struct reload, attach);
    struct why why;

    if (reload->ready != NULL && attach->unguarded != NULL) {
        (void)why_set(&why, ERR_INVALID,
                      "topic \"%s\" did not get its serializers: correct the "
                      "error above, or remove them",
                      attach->unguarded);
        reload->options.failed(reload->options.arg, &why);
    }
    if (reload->ready != NULL) {
        reload_bar_unguarded(reload);
    }
    plugin_manager_settle(reload->options.plugins, reload_settled, reload);
}

static void reload_attach(struct reload *reload,
                          const struct settings *settings, bool is_strict)
{
    reload->has_new_topic = false;
    reload->attach = (struct attach){.settings = settings,
                                     .controller = reload->options.controller,
                                     .env = reload->options.env,
                                     .is_strict = is_strict,
                                     .done = reload_attached};
    if (reload->read == NULL &&
        controller_is_clustered(reload->options.controller)) {
        reload->attach.only = &reload->created;
    } else {
        map_fini(&reload->created);
    }
    /* Settings that were read earlier must not undo an apply. */
    reload->attach.keeps_lineups =
        reload->attach.only != NULL ||
        (reload->read == NULL && reload->ready == NULL);
    if (reload->ready != NULL) {
        reload->attach.is_stopping = reload->options.is_stopping;
    }
    attach_topics(&reload->attach);
}

struct reload *reload_open(const struct reload_options *options)
{
    struct reload *reload = MEM_NEW(struct reload);

    reload->options = *options;
    return reload;
}

void reload_apply(struct reload *reload, struct map *created,
                  void (*ready)(void *arg), void *arg)
{
    reload->created = *created;
    *created = (struct map){0};
    reload->ready = ready;
    reload->ready_arg = arg;
    reload->is_running = true;
    reload_attach(reload, reload->options.settings, false);
}

static void reload_read(struct work *work)
{
    struct reload *reload = container_of(work, struct reload, work);

    if (settings_load(reload->options.input, &reload->read, &reload->report) !=
        ERR_NONE) {
        reload->read = NULL;
    }
}

static void reload_tell(void *arg, const char *path)
{
    struct reload *reload = arg;

    reload->waiting++;
    trace(TRACE_WARN, "%s has changed: it needs a restart", path);
}

/* Logs each mistake of the settings, and what follows from them. */
static void reload_tell_report(const char *report)
{
    size_t errors = 0;

    for (const char *at = report; *at != '\0'; errors++) {
        size_t bytes = strcspn(at, "\n");

        trace(TRACE_ERROR, "%.*s", (int)bytes, at);
        at += bytes + (at[bytes] == '\n');
    }
    trace(TRACE_ERROR, "%zu error%s, nothing was changed", errors,
          errors == 1 ? "" : "s");
}

/* False: the peers cannot be used, and the log says why. */
static bool reload_take_peers(struct reload *reload)
{
    const struct settings *read = reload->read;
    struct why why = {""};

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
        !reload_take_peers(reload)) {
        reload_refuse(reload);
        return;
    }
    reload->waiting = 0;
    plugin_manager_retry(reload->options.plugins);
    settings_compare(reload->options.settings, reload->read, reload_tell,
                     reload);
    declare_tell(reload->read, controller_state(reload->options.controller),
                 false);
    reload_attach(reload, reload->read, true);
}

void reload_start(struct reload *reload)
{
    reload->is_wanted = reload->is_running;
    if (reload->is_running) {
        return;
    }
    notify_reloading(reload->options.notify);
    if (reload->options.input->config_path == NULL) {
        trace(TRACE_WARN, "SIGHUP changes nothing: there is no config file; "
                          "write config.lua and restart tidemark");
        notify_reloaded(reload->options.notify, "there is no config file");
        return;
    }
    reload->is_running = true;
    reload->work.run = reload_read;
    reload->work.done = reload_take;
    reload->work.key = (uint64_t)(uintptr_t)reload;
    env_compute(reload->options.env, &reload->work);
}

static const struct settings *reload_applied(const struct reload *reload)
{
    return reload->applied != NULL ? reload->applied : reload->options.settings;
}

/* Whether a client has created the topic by asking for it, and the settings
 * name a plugin for it. One that a client has created as it wanted it gets the
 * plugin when the settings are read again. */
static bool reload_lacks_plugin(const struct reload *reload,
                                const struct topic *topic)
{
    const struct settings *settings = reload_applied(reload);

    if (!str_eq(topic->source, STR_LIT("auto"))) {
        return false;
    }
    for (size_t i = 0; i < settings->topic_count; i++) {
        const struct settings_topic *wanted = &settings->topics[i];

        if (str_eq(topic->name, str_of(wanted->name))) {
            return !wanted->absent && wanted->partitioner != NULL &&
                   !str_is_null(wanted->partitioner->spec.plugin);
        }
    }
    return false;
}

static void reload_attach_new(struct reload *reload)
{
    reload->is_running = true;
    reload_attach(reload, reload_applied(reload), false);
}

void reload_topic_created(struct reload *reload, const struct topic *topic)
{
    if (reload->closed != NULL || !reload_lacks_plugin(reload, topic)) {
        return;
    }
    map_put(&reload->created, topic->name, reload);
    if (reload->is_running) {
        reload->has_new_topic = true;
    } else {
        reload_attach_new(reload);
    }
}

static void reload_closed(void *arg)
{
    struct reload *reload = arg;
    struct reload was = *reload;

    settings_free(reload->applied);
    map_fini(&reload->created);
    mem_free(reload);
    was.closed(was.closed_arg);
}

void reload_close(struct reload *reload, void (*done)(void *arg), void *arg)
{
    reload->closed = done;
    reload->closed_arg = arg;
    if (!reload->is_running) {
        reload_closed(reload);
    }
}
