/* cluster_verb.c - see cluster_verb.h. */
#include "tools/cluster/cluster_verb.h"

#include "tools/client/ask.h"
#include "base/streams.h"
#include "base/units.h"
#include "tools/cli/print.h"
#include "tools/client/client_topic.h"
#include "tools/cluster/cluster_room.h"
#include <poll.h>
#include <unistd.h>

enum {
    JOB_TIMEOUT_MS = 120000,
    JOB_PAUSE_MIN_MS = 200, /* between two looks */
    JOB_PAUSE_MAX_MS = 10000,
    JOB_LINE_MS = 5000, /* between lines of progress without a terminal */
    JOB_UPDATE_BYTES = 1 << 20, /* a replica copies about so much at a time */
    JOB_PARTITION_BYTES =
        4096, /* the weight of an empty partition in the bar */
};

bool cluster_begin(struct cluster_verb *job)
{
    if (!cli_find_place(&job->cli)) {
        return false;
    }
    job->is_json = args_has(job->cli.args, "json");
    job->view.folder = job->cli.place;
    return true;
}

int cluster_end(struct cluster_verb *job, enum err err)
{
    cluster_view_close(&job->view);
    return cluster_finish(&job->cli, err);
}

int cluster_finish(struct cli *cli, enum err err)
{
    fflush(stdout);
    cli_check(cli, err);
    return cli_end(cli);
}

void cluster_read_timeout(struct cluster_verb *job)
{
    const char *text = args_value(job->cli.args, "timeout");

    job->timeout_ms = JOB_TIMEOUT_MS;
    if (text != NULL && !units_duration(str_of(text), &job->timeout_ms)) {
        cli_misuse(&job->cli,
                   "--timeout: \"%s\" is not a duration, such as 10m", text);
    }
}

bool cluster_agree(struct cli *cli, const char *question)
{
    fflush(stdout);
    return !args_has(cli->args, "dry-run") &&
           cli_agree(cli, "nothing was changed", question);
}

/* --- requests --- */

static void batch_take_refusal(void *arg, const struct jsontree *row,
                               struct str text)
{
    struct cluster_batch *batch = arg;

    (void)text;
    batch->refused++;
    batch->refusal = client_error((int16_t)jsontree_number(row, "code"));
}

void cluster_batch_add(struct cluster_batch *batch,
                       const struct cluster_partition *p,
                       struct json_member more)
{
    if (batch->count == 0) {
        struct json bare = jsonwrite_bare(memtext_open(&batch->text));

        batch->entries = jsonwrite_array(&bare, NULL);
    }
    JSON_ADD(&batch->entries,
             JSON_OBJECT(NULL, JSON_UUID("topic_id", p->topic->id),
                         JSON_NUMBER("partition", p->index), more));
    if (++batch->count == ASK_PARTITIONS_MAX) {
        batch->err = cluster_batch_end(batch);
    }
}

enum err cluster_batch_end(struct cluster_batch *batch)
{
    struct cli *cli = &batch->job->cli;

    if (batch->count == 0) {
        return batch->err;
    }
    jsonwrite_end(&batch->entries);
    if (!batch->err) {
        batch->err = ask_change(
            cli->place,
            JSON_GROUP(batch->head,
                       JSON_RAW("partitions", memtext_get(&batch->text))),
            batch_take_refusal, batch, &cli->why);
    }
    batch->count = 0;
    memtext_free(&batch->text);
    return batch->err;
}

static bool cancel_selects(const struct topic_partition *p, int32_t from)
{
    return from < 0 ? topic_partition_is_moving(p)
                    : broker_ids_have(p->removing, p->removing_count, from);
}

struct cluster_undo cluster_plan_cancel(struct cluster_verb *job, int32_t from)
{
    struct cluster_view *view = &job->view;
    struct cluster_undo undo = {.from = from, .room = cluster_room_begin(view)};

    cluster_view_measure(view);
    for (size_t i = 0; i < view->partitions_count; i++) {
        const struct topic_partition *p = view->partitions[i].is;
        int32_t *old;
        int32_t count = 0;

        if (!cancel_selects(p, from)) {
            continue;
        }
        old =
            arena_array(&view->arena, (size_t)p->replicas_count, sizeof(*old));
        for (int32_t j = 0; j < p->replicas_count; j++) {
            if (!broker_ids_have(p->adding, p->adding_count, p->replicas[j])) {
                old[count++] = p->replicas[j];
            }
        }
        (void)cluster_room_add(&undo.room, &view->partitions[i], old, count);
        undo.moves++;
    }
    return undo;
}

enum err cluster_cancel(struct cluster_verb *job, struct cluster_undo *undo)
{
    struct cluster_batch batch = {
        .job = job,
        .head = JSON_GROUP(JSON_WORD("verb", "cluster.move"),
                           JSON_NUMBER("rate", 0))};
    enum err err;

    for (size_t i = 0; i < job->view.partitions_count; i++) {
        if (cancel_selects(job->view.partitions[i].is, undo->from)) {
            cluster_batch_add(&batch, &job->view.partitions[i],
                              JSON_GROUP(JSON_ARRAY("from", JSON_NONE),
                                         JSON_ARRAY("to", JSON_NONE)));
        }
    }
    err = cluster_batch_end(&batch);
    undo->moves -= batch.refused;
    if (!err && job->is_json) {
        JSON_ROW(stdout, JSON_WORD("kind", "cancelled"),
                 JSON_NUMBER("moves", undo->moves),
                 JSON_NUMBER("freed_bytes", undo->room.freed_bytes));
    }
    return err;
}

/* --- waiting --- */

struct progress {
    bool is_bar;
    int64_t most; /* the highest weight so far */
    int64_t weight;
    int64_t moved_ms; /* when the weight last fell */
    int64_t shown_ms;
};

void cluster_left_add(struct cluster_left *left,
                      const struct cluster_view *view,
                      const struct cluster_partition *p)
{
    for (int32_t i = 0; i < topic_partition_target_count(p->is); i++) {
        int32_t id = p->is->replicas[i];
        int64_t bytes = cluster_room_to_copy(p, id);
        int64_t room = cluster_view_disk(view, id).room_bytes;

        left->bytes += bytes;
        if (room >= 0 && room < MIN(bytes, (int64_t)JOB_UPDATE_BYTES) &&
            broker_ids_have(p->is->adding, p->is->adding_count, id)) {
            left->obstacle =
                "a disk lacks room (see `tidemark cluster status`)";
        }
        if (!brokers_is_live(view->state.brokers, id) &&
            brokers_is_staying(view->state.brokers, id)) {
            left->obstacle = "a broker is down";
        }
    }
    left->partitions++;
}

static const char *progress_text(struct arena *arena,
                                 const struct cluster_left *left)
{
    return left->obstacle != NULL
               ? left->obstacle
               : arena_printf(arena, "%s partition%s and %s to go",
                              print_number(arena, left->partitions).ptr,
                              left->partitions == 1 ? "" : "s",
                              units_size_about(arena, left->bytes))
                     .ptr;
}

static void progress_show(struct cluster_verb *job, struct progress *progress,
                          const struct cluster_left *left)
{
    struct arena *arena = &job->view.arena;
    int64_t most = MAX(progress->most, 1);
    int64_t done = progress->most - progress->weight;

    if (!progress->is_bar &&
        client_now_ms() - progress->shown_ms < JOB_LINE_MS) {
        return;
    }
    progress->shown_ms = client_now_ms();
    if (job->is_json) {
        JSON_ROW(stdout, JSON_WORD("kind", "progress"),
                 JSON_NUMBER("partitions_left", left->partitions),
                 JSON_NUMBER("bytes_left", left->bytes),
                 JSON_WORD("obstacle", left->obstacle));
        fflush(stdout);
        return;
    }
    if (progress->is_bar) {
        streams_clear_line();
    }
    fprintf(stderr,
            progress->is_bar ? "[%s] %3d %%  %.49s" : "[%s] %3d %%  %s\n",
            print_bar(arena, done, most, 20).ptr, (int)(100 * done / most),
            progress_text(arena, left));
}

static void progress_note(struct progress *progress,
                          const struct cluster_left *left)
{
    int64_t weight = left->bytes + left->partitions * JOB_PARTITION_BYTES;

    if (weight < progress->weight) {
        progress->moved_ms = client_now_ms();
    }
    progress->weight = weight;
    progress->most = MAX(progress->most, weight);
}

static struct cluster_left
job_look(struct cluster_verb *job,
         struct cluster_left (*look)(struct cluster_verb *job, const void *arg),
         const void *arg)
{
    enum err err = cluster_view_read(&job->view, &job->cli.why);
    struct cluster_left left = {.obstacle = ""};

    if (!err) {
        cluster_view_measure(&job->view);
    }
    if (job->view.is_loaded) {
        left = look(job, arg);
    }
    if (err && (left.partitions > 0 || left.obstacle != NULL)) {
        left.obstacle =
            arena_str(&job->view.arena, str_of(job->cli.why.text)).ptr;
    }
    return left;
}

enum err cluster_wait(struct cluster_verb *job,
                      struct cluster_left (*look)(struct cluster_verb *job,
                                                  const void *arg),
                      const void *arg, const char *resume)
{
    struct progress progress = {.is_bar =
                                    !job->is_json && isatty(STDERR_FILENO),
                                .moved_ms = client_now_ms(),
                                .shown_ms = client_now_ms() - JOB_LINE_MS};
    enum err err = ERR_NONE;

    cli_catch_signals();
    fflush(stdout);
    while (!err) {
        int64_t began_ms = client_now_ms();
        struct cluster_left left = job_look(job, look, arg);
        /* A look at a large cluster is costly for its brokers too. */
        int64_t pause_ms = JOB_PAUSE_MIN_MS + 2 * (client_now_ms() - began_ms);

        if (left.partitions == 0 && left.obstacle == NULL) {
            break;
        }
        progress_note(&progress, &left);
        progress_show(job, &progress, &left);
        if (client_stop) {
            err = why_set(&job->cli.why, ERR_CANCELLED, "interrupted; %s",
                          resume);
        } else if (client_now_ms() - progress.moved_ms >= job->timeout_ms) {
            err = why_set(
                &job->cli.why, ERR_TIMEOUT, "no progress for %s: %s; %s",
                units_duration_text(&job->view.arena, job->timeout_ms),
                progress_text(&job->view.arena, &left), resume);
        } else {
            poll(NULL, 0, (int)MIN(pause_ms, JOB_PAUSE_MAX_MS));
        }
    }
    if (progress.is_bar) {
        streams_clear_line();
    }
    return err;
}
