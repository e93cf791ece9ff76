/* cluster_job.c - see cluster_job.h. */
#include "cli_ops/cluster_job.h"

#include "admin/ask.h"
#include "base/mem.h"
#include "base/memtext.h"
#include "base/streams.h"
#include "base/units.h"
#include "cli/folder.h"
#include "cli/print.h"
#include "client/client_topic.h"
#include <inttypes.h>
#include <poll.h>
#include <unistd.h>

enum {
    JOB_TIMEOUT_MS = 120000,
    JOB_PAUSE_MIN_MS = 200, /* between two looks */
    JOB_PAUSE_MAX_MS = 10000,
    JOB_LINE_MS = 5000, /* between lines of progress without a terminal */
    JOB_PARTITION_BYTES =
        4096, /* the weight of an empty partition in the bar */
};

int cluster_job_run(struct cluster_job *job,
                    enum err (*run)(struct cluster_job *job))
{
    char *folder = folder_find(job->args);
    enum err err;

    if (folder == NULL) {
        return ARGS_FAILED;
    }
    job->is_json = args_has(job->args, "json");
    job->view.folder = folder;
    err = run(job);
    cluster_view_close(&job->view);
    mem_free(folder);
    fflush(stdout);
    return err ? cli_failed(&job->why) : job->code;
}

bool cluster_job_read_timeout(struct cluster_job *job)
{
    const char *text = args_value(job->args, "timeout");

    job->timeout_ms = JOB_TIMEOUT_MS;
    if (text != NULL && !units_duration(str_of(text), &job->timeout_ms)) {
        (void)args_misused(job->args->command,
                           "--timeout: \"%s\" is not a duration, such as 10m",
                           text);
        return false;
    }
    return true;
}

bool cluster_job_agree(struct cluster_job *job, const char *question)
{
    fflush(stdout);
    if (args_has(job->args, "dry-run")) {
        return false;
    }
    if (args_has(job->args, "yes")) {
        return true;
    }
    if (!cli_can_ask()) {
        job->code = args_misused(job->args->command,
                                 "nothing was changed, as there is no terminal "
                                 "to ask on: say --yes");
    } else if (!cli_confirm(question)) {
        fputs("nothing was changed\n", stderr);
        job->code = ARGS_FAILED;
    }
    return job->code == ARGS_DONE;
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
                       const struct cluster_partition *p, struct str more)
{
    char id[UUID_TEXT_BYTES];
    struct str entry;

    if (batch->count == 0) {
        writer_init(&batch->text, &batch->arena, 4096);
    }
    uuid_text(p->topic->id, id);
    entry = arena_printf(
        &batch->arena, "%s{\"topic_id\":\"%s\",\"partition\":%d,%.*s}",
        batch->count == 0 ? "" : ",", id, p->index, STR_ARG(more));
    writer_raw(&batch->text, entry.ptr, entry.len);
    if (++batch->count == ASK_PARTITIONS_MAX) {
        batch->err = cluster_batch_end(batch);
    }
}

enum err cluster_job_change(struct cluster_job *job, struct str members,
                            void (*row)(void *arg, const struct jsontree *row,
                                        struct str text),
                            void *arg)
{
    struct memtext request;
    FILE *out = memtext_open(&request);
    enum err err;

    fprintf(out, "{%.*s", STR_ARG(members));
    ask_write_author(out);
    fputc('}', out);
    err = ask(job->view.folder, memtext_get(&request), row, arg, &job->why);
    memtext_free(&request);
    return err;
}

enum err cluster_batch_end(struct cluster_batch *batch)
{
    if (batch->count > 0 && !batch->err) {
        struct str members =
            arena_printf(&batch->arena, "%s,\"partitions\":[%.*s]", batch->head,
                         STR_ARG(writer_output(&batch->text)));

        batch->err =
            cluster_job_change(batch->job, members, batch_take_refusal, batch);
    }
    batch->count = 0;
    arena_reset(&batch->arena);
    return batch->err;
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
    int32_t copies = 0;

    for (int32_t i = 0; i < topic_partition_target_count(p->is); i++) {
        int32_t id = p->is->replicas[i];

        copies += !cluster_partition_is_in_sync(p, id);
        if (!brokers_is_live(view->state.brokers, id) &&
            brokers_is_staying(view->state.brokers, id)) {
            left->obstacle = "a broker is down";
        }
    }
    left->partitions++;
    left->bytes += MAX(MAX(copies, 1) * p->bytes - p->copied_bytes, 0);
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

static void progress_show(struct cluster_job *job, struct progress *progress,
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
        printf("{\"kind\":\"progress\",\"partitions_left\":%" PRId64
               ",\"bytes_left\":%" PRId64 ",\"obstacle\":",
               left->partitions, left->bytes);
        print_json_text(stdout, str_of(left->obstacle));
        fputs("}\n", stdout);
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
job_look(struct cluster_job *job,
         struct cluster_left (*look)(struct cluster_job *job))
{
    enum err err = cluster_view_read(&job->view, &job->why);
    struct cluster_left left = {.obstacle = ""};

    if (!err) {
        cluster_view_measure(&job->view);
    }
    if (job->view.is_loaded) {
        left = look(job);
    }
    if (err && (left.partitions > 0 || left.obstacle != NULL)) {
        left.obstacle = arena_str(&job->view.arena, str_of(job->why.text)).ptr;
    }
    return left;
}

enum err cluster_job_wait(struct cluster_job *job,
                          struct cluster_left (*look)(struct cluster_job *job),
                          const char *resume)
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
        struct cluster_left left = job_look(job, look);
        /* A look at a large cluster is costly for its brokers too. */
        int64_t pause_ms = JOB_PAUSE_MIN_MS + 2 * (client_now_ms() - began_ms);

        if (left.partitions == 0 && left.obstacle == NULL) {
            break;
        }
        progress_note(&progress, &left);
        progress_show(job, &progress, &left);
        if (client_stop) {
            err = why_set(&job->why, ERR_CANCELLED, "interrupted; %s", resume);
        } else if (client_now_ms() - progress.moved_ms >= job->timeout_ms) {
            err =
                why_set(&job->why, ERR_TIMEOUT, "no progress for %s: %s; %s",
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
