/* controller_change.c - a change of the metadata, from request to answer.
 *
 * controller_change() -> controller_change_run(), on the control loop -> catch
 * up with the controller -> controller_change_propose(): prepare and encode ->
 * intake.c, in a cluster by way of forward.c -> the quorum -> the state ->
 * controller_change_applied(): waits for the logs -> change->done.
 *
 * Rows wait in memory until SQLite has written them; beyond
 * BACKLOG_BYTES_MAX changes are refused. A close waits for the changes under
 * way and refuses new ones. */
#include "cluster/controller/controller_private.h"

#include "cluster/controller/spread.h"
#include "metadata/model/feature_core.h"

enum { BACKLOG_BYTES_MAX = 64 << 20 };

void controller_change_finish(struct controller_change *change)
{
    struct controller *controller = change->controller;

    controller->changes_count--;
    call_return(&change->call);
    controller_close_logs(controller);
}

/* Keeps of a command's result what outlives the next command. */
static void controller_change_keep(struct controller_change *change,
                                   const struct state_result *result)
{
    size_t bytes = result->refusals_count * sizeof(*change->refusals);

    change->index = result->index;
    change->err = result->err;
    change->why = result->why;
    change->first_producer_id = result->first_producer_id;
    change->producer_id_count = result->producer_id_count;
    if (result->topic_after != NULL) {
        change->topic = topic_ref(result->topic_after);
    } else if (result->topic_before != NULL) {
        change->topic = topic_ref(result->topic_before);
    }
    change->refusals_count = result->refusals_count;
    change->refusals = arena_alloc(&change->arena, bytes);
    if (bytes > 0) {
        memcpy(change->refusals, result->refusals, bytes);
    }
}

enum err controller_promise(struct controller_change *change,
                            const struct state *state, int32_t partitions,
                            struct why *why)
{
    struct controller *controller = change->controller;
    const struct controller_options *options = &controller->options;
    int64_t there =
        topics_partitions_count(&state->topics) + controller->promised;

    if (partitions > options->partitions_max - there) {
        return why_set(why, ERR_POLICY_VIOLATION,
                       "%d partitions would be more than this cluster may "
                       "have, %lld (limits.partitions); %lld are there",
                       partitions, (long long)options->partitions_max,
                       (long long)there);
    }
    if (disk_free_bytes(controller->env->disk, controller->log_folder) <
        options->reserve_bytes) {
        return why_set(why, ERR_FULL,
                       "the disk is full down to its reserve of %llu MiB: "
                       "nothing new is made until there is space",
                       (unsigned long long)(options->reserve_bytes >> 20));
    }
    if (!change->check_only) {
        change->promised = partitions;
        controller->promised += partitions;
    }
    return ERR_NONE;
}

void controller_change_fail(struct controller_change *change, enum err err)
{
    const char *text = err_text(err);

    if (err == ERR_NOT_CONTROLLER && change->term == 0) {
        text = "this broker cannot reach a majority of the cluster, so nothing "
               "was changed: check the other brokers and try again";
    } else if (err == ERR_UNKNOWN_OUTCOME) {
        text = "the cluster has not confirmed the change, which may still take "
               "effect: check the other brokers and try again";
    }
    if (change->why.text[0] == '\0') {
        why_set(&change->why, err, "%s", text);
    }
    change->err = err;
    change->controller->promised -= change->promised;
    controller_change_finish(change);
}

void controller_change_applied(struct controller_change *change,
                               const struct state_result *result)
{
    struct controller *controller = change->controller;
    const struct controller_options *options = &controller->options;

    controller->promised -= change->promised;
    controller_change_keep(change, result);
    if (options->audit != NULL) {
        options->audit_change(options->audit, meta_state(controller->meta),
                              &change->command, &change->by, result);
    }
    spread_change(change);
}

/* On a single node. */
static void controller_change_proposed(struct intake_item *item)
{
    struct controller_change *change =
        container_of(item, struct controller_change, item);

    if (item->err != ERR_NONE) {
        change->why = item->why;
        controller_change_fail(change, item->err);
        return;
    }
    controller_change_applied(
        change, meta_result(change->controller->meta, item->index));
}

enum err controller_change_expect(struct controller_change *change)
{
    const struct state *state = meta_state(change->controller->meta);

    change->item.is_exclusive = change->expect != NULL;
    change->item.seen_index = state->index;
    return change->expect == NULL
               ? ERR_NONE
               : change->expect(change->expect_arg, state, &change->why);
}

/* A command above the cluster's level would stop every node that applies it. */
static enum err controller_change_encode(struct controller_change *change,
                                         int32_t level)
{
    int32_t needed = command_level(change->command.type);

    if (feature_require(level, needed, &change->why, "this change needs")) {
        return ERR_UNSUPPORTED_VERSION;
    }
    return command_encode(&change->command, level, &change->arena,
                          &change->item.bytes);
}

static const char *controller_change_explain_backlog(const struct meta *meta)
{
    if (meta_postponed(meta) == ERR_BUSY) {
        return "another program holds its lock (an open \"begin immediate\" of "
               "a sqlite3 shell?)";
    }
    if (meta_postponed(meta) == ERR_FULL) {
        return "its disk is full; free some space there";
    }
    return "they have come faster than this broker can write them. Try again "
           "in a moment; if this lasts, `tidemark cluster status` shows "
           "whether its disk is slow";
}

/* Makes the bytes of the command, or refuses. */
static enum err controller_change_prepare(struct controller_change *change)
{
    const struct meta *meta = change->controller->meta;
    enum err err;

    if (change->controller->closing) {
        return ERR_STOPPING;
    }
    if (meta_backlog_bytes(meta) > BACKLOG_BYTES_MAX) {
        return why_set(&change->why, ERR_BUSY, "meta.db takes no changes: %s",
                       controller_change_explain_backlog(meta));
    }
    err = controller_change_expect(change);
    if (err == ERR_NONE && change->prepare != NULL) {
        err = change->prepare(change, meta_state(meta), &change->why);
    }
    if (err == ERR_NONE) {
        err = state_guard_mirrors(meta_state(meta), &change->command,
                                  &change->why);
    }
    err = err ? err : controller_guard_schema_ids(change);
    if (err == ERR_NONE && !change->check_only) {
        err =
            controller_change_encode(change, meta_state(meta)->schema_version);
    }
    return change->item.bytes.len > CONTROLLER_COMMAND_BYTES ? ERR_TOO_LARGE
                                                             : err;
}

static void controller_change_propose(struct controller_change *change)
{
    struct controller *controller = change->controller;

    change->err = controller_change_prepare(change);
    if (change->err != ERR_NONE) {
        controller_change_fail(change, change->err);
    } else if (change->check_only) {
        controller->promised -= change->promised;
        controller_change_finish(change);
    } else if (controller->is_clustered) {
        forward_send(controller->forward, change);
    } else {
        change->item.done = controller_change_proposed;
        intake_propose(controller->intake, &change->item, &change->command);
    }
}

static void controller_change_caught_up(struct controller_barrier *barrier)
{
    struct controller_change *change =
        container_of(barrier, struct controller_change, barrier);

    if (barrier->err != ERR_NONE) {
        controller_change_fail(change, barrier->err);
    } else {
        controller_change_propose(change);
    }
}

static void controller_change_run(struct call *call)
{
    struct controller_change *change =
        container_of(call, struct controller_change, call);
    struct controller *controller = change->controller;
    bool reads_state = change->expect != NULL || change->prepare != NULL;

    controller->changes_count++;
    change->begun_ms = env_now_ms(controller->env);
    change->item = (struct intake_item){0};
    change->promised = 0;
    if (reads_state && change->term == 0) {
        change->barrier = (struct controller_barrier){
            .controller = controller, .done = controller_change_caught_up};
        controller_catch_up(&change->barrier);
    } else {
        controller_change_propose(change);
    }
}

static void controller_change_returned(struct call *call)
{
    struct controller_change *change =
        container_of(call, struct controller_change, call);

    change->done(change);
}

void controller_change(struct controller_change *change)
{
    change->call.run = controller_change_run;
    change->call.done = controller_change_returned;
    call_start(&change->call, controller_loop(change->controller));
}

void controller_change_end(struct controller_change *change)
{
    topic_unref(change->topic);
    change->topic = NULL;
    arena_reset(&change->arena);
}
