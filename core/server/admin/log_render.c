/* log_render.c - the verb log.render: batches as a consumer gets them.
 *
 * `tidemark sql` uses it for the column records.decoded. The broker does the
 * work, as for a fetch, because it has the loaded plugins and their secrets. */
#include "server/admin/live.h"

#include "storage/log/log_job.h"
#include "storage/producer/aborted_set_core.h"
#include "plugin/attach/plugin_manager.h"
#include "storage/log/log_txn.h"
#include "plugin/render/render.h"
#include "server/api/api.h"
#include "wire/own_clients.h"

enum {
    LOG_RENDER_BYTES_MAX = 1 << 20,     /* that a request may ask for */
    LOG_RENDER_MEMORY_BYTES = 64 << 20, /* ends a call after a huge batch */
    LOG_RENDER_ROW_BYTES = 64 << 10,
};

struct log_render {
    struct admin_call *call;
    struct budget budget;
    struct arena arena; /* of the result */
    struct log_range range;
    struct log_job read;
    struct uuid topic_id;
    int64_t offset;
    uint32_t max_bytes;
    struct render render;
    struct work work;
};

static bool log_render_row(struct admin_call *call)
{
    struct str *rest = &((struct log_render *)call->own)->render.batches;
    size_t bytes = MIN(rest->len, (size_t)LOG_RENDER_ROW_BYTES);

    if (bytes == 0) {
        return false;
    }
    ADMIN_ROW(call, JSON_NUMBER("attached", bytes));
    fwrite(rest->ptr, 1, bytes, call->out);
    (void)admin_send_rows(call);
    *rest = str_sub(rest->ptr + bytes, rest->len - bytes);
    return true;
}

static void log_render_end(struct admin_call *call)
{
    struct log_render *job = call->own;
    const struct render *render = &job->render;

    arena_reset(&job->arena);
    if (!str_is_null(render->absent)) {
        admin_fail(call,
                   "the plugin \"%.*s\" is disabled or not loaded: see "
                   "`tidemark plugin list`",
                   STR_ARG(render->absent));
    } else if (render->err == ERR_POLICY_VIOLATION) {
        admin_fail(call,
                   "a plugin fails at offset %lld: `tidemark plugin errors` "
                   "shows why",
                   (long long)render->first_offset);
    } else if (render->err) {
        admin_fail(call, "could not read the batch: %s", err_text(render->err));
    } else {
        admin_done(call);
    }
}

static void log_render_run(struct work *work)
{
    render_run(&container_of(work, struct log_render, work)->render);
}

static void log_render_release(struct log_render *job)
{
    log_range_unpin(&job->range);
    aborted_list_fini(&job->render.aborted);
}

static void log_render_done(struct work *work)
{
    struct log_render *job = container_of(work, struct log_render, work);

    job->render.absent = arena_str(&job->call->arena, job->render.absent);
    plugin_set_unref(job->render.plugins);
    log_render_release(job);
    admin_rows(job->call, log_render_row, log_render_end);
}

/* admin.sock has no user, and gets what a client without a login gets. */
static struct plugin_context log_render_context(struct admin_call *call,
                                                struct str topic)
{
    const struct principal *principal = call->principal;
    struct plugin_context context = {.topic = topic,
                                     .client_id = STR_LIT(OWN_CLIENT_SQL),
                                     .principal = STR_LIT(PRINCIPAL_ANONYMOUS),
                                     .host = STR_LIT(""),
                                     .listener = STR_LIT("")};

    context.decoder = api_decoder(controller_image(call->options->controller),
                                  topic, &call->arena);
    if (!principal->is_admin_socket) {
        context.principal = principal->name;
        context.roles_count =
            authorizer_roles(controller_state(call->options->controller)->auth,
                             principal, &call->arena, &context.roles);
    }
    return context;
}

/* Hands the pinned range to a plugin thread. */
static void log_render_start(struct log_render *job)
{
    const struct admin_options *options = job->call->options;
    struct env *env = loop_env(controller_loop(options->controller));
    /* The image is read after the log, so it has the codec of every batch. */
    const struct topic *topic = image_find_topic_id(
        controller_image(options->controller), job->topic_id);
    struct plugin_set *plugins =
        topic == NULL ? NULL : plugin_manager_find(options->plugins, topic->id);

    if (plugins == NULL || plugins->lineup == NULL ||
        !plugin_set_fits(plugins, topic)) {
        plugin_set_unref(plugins);
        log_render_release(job);
        admin_fail(job->call, "its plugins are being loaded: try again");
        return;
    }
    budget_init(&job->budget, LOG_RENDER_MEMORY_BYTES);
    job->arena.budget = &job->budget;
    job->render.plugins = plugins;
    job->render.context = log_render_context(job->call, plugins->lineup->topic);
    job->render.range = &job->range;
    job->render.first_offset = job->offset;
    job->render.max_bytes = LOG_RENDER_BYTES_MAX;
    job->render.whole_first = true;
    job->render.now_ms = env_now_ms(env);
    job->render.arena = &job->arena;
    job->work = (struct work){.run = log_render_run,
                              .done = log_render_done,
                              .key = (uint64_t)(uintptr_t)job};
    env_compute(env, &job->work);
}

static void log_render_pin(struct log_job *read)
{
    struct log_render *job = container_of(read, struct log_render, read);

    job->render.err = log_read_stable(read->log, job->offset, job->max_bytes,
                                      true, &job->range, &job->render.aborted);
}

static void log_render_pinned(struct log_job *read)
{
    struct log_render *job = container_of(read, struct log_render, read);
    enum err err = job->render.err;

    if (!err && job->range.bytes > 0) {
        aborted_set_sort(&job->render.aborted);
        log_render_start(job);
        return;
    }
    if (err == ERR_LOADING && log_job_retry(read)) {
        return;
    }
    log_render_release(job);
    if (!err || err == ERR_OFFSET_OUT_OF_RANGE) {
        admin_done(job->call);
    } else {
        admin_fail(job->call, "could not read the batch: %s",
                   live_explain_read(read->log, err));
    }
}

static void log_render_read(struct admin_call *call, const struct topic *topic)
{
    struct log_render *job = ARENA_NEW(&call->arena, struct log_render);
    struct why why;
    struct members members = admin_members(call, &why);
    int64_t index = members_number(&members, "partition", 0, INT32_MAX);
    int64_t offset = members_number(&members, "offset", 0, INT64_MAX);
    int64_t bytes = members_number(&members, "bytes", 1, LOG_RENDER_BYTES_MAX);
    struct replica *replica =
        replicas_find(call->options->replicas, topic->id, (int32_t)index);

    if (members.err != ERR_NONE || replica == NULL) {
        admin_fail(call, "%s",
                   members.err ? why.text : "the broker has no copy of it");
        return;
    }
    call->own = job;
    job->call = call;
    job->render.partition = (int32_t)index;
    job->topic_id = topic->id;
    job->offset = offset;
    job->max_bytes = (uint32_t)bytes;
    job->read = (struct log_job){.log = replica_log(replica),
                                 .run = log_render_pin,
                                 .done = log_render_pinned};
    log_job_submit(&job->read);
    log_job_limit_wait(&job->read, LIVE_STORE_WAIT_MS);
}

void log_render(struct admin_call *call)
{
    const struct topic *topic = image_find_topic(
        controller_image(call->options->controller), admin_text(call, "topic"));

    if (topic == NULL) {
        admin_fail(call, "the topic does not exist");
    } else if (!plugin_manager_changes_reads(call->options->plugins, topic)) {
        ADMIN_ROW(call, JSON_BOOL("as_stored", true));
        admin_done(call);
    } else if (admin_member(call, "partition") == NULL) {
        const struct state *state = controller_state(call->options->controller);

        /* Other brokers may not know this verb yet. */
        if (state->schema_version < STATE_SCHEMA_OF_FEATURES) {
            ADMIN_ROW(call, JSON_BOOL("only_local", true));
        }
        admin_done(call);
    } else {
        log_render_read(call, topic);
    }
}
