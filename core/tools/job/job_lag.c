/* job_lag.c - the child that takes one sample for `lag_history`, or fetches
 * samples of other brokers.
 *
 * Its output is the sample or the copy; or the reason, with exit code 1. */
#include "tools/job/job.h"

#include "io/loop/child.h"
#include "io/loop/clock.h"
#include "server/admin/jobs.h"
#include "server/lag_history/lag_history.h"
#include "tools/client/ask.h"
#include "tools/job/job_lag_private.h"
#include "tools/sql/partition_live.h"
#include "tools/sql/sql_ask.h"
#include "tools/sql/sql_bounds.h"

#include <stdlib.h>

/* The marks are younger than the offsets, as in the view `lag`. */
static enum err sample_set_marks(struct sql *sql,
                                 const struct lag_draft_topic *topic,
                                 struct why *why)
{
    for (int32_t i = 0; topic->partitions != NULL && i < topic->count; i++) {
        struct lag_draft_partition *p = topic->partitions[i];
        struct partition_range log = {0};
        enum err err = p == NULL
                           ? ERR_NOT_FOUND
                           : partition_live_range(sql_partitions(sql),
                                                  topic->name, i, &log, why);

        if (err && err != ERR_NOT_FOUND) {
            return err;
        }
        if (!err && log.records_end >= 0) {
            p->mark.values[LAG_OFFSET] = log.log_start;
            p->mark.values[LAG_END_OFFSET] = log.high_watermark;
            p->mark.values[LAG_RECORDS] = log.records_end - log.log_start;
        }
    }
    return ERR_NONE;
}

static void sample_take_last(void *arg, const struct jsontree *row)
{
    if (jsontree_number(row, "attached") > 0) {
        writer_raw(arg, row->text.ptr, row->text.len);
    }
}

static enum err sample_draft(const struct sql_source *source, struct sql *sql,
                             struct lag_draft *draft, int64_t *taken_ms,
                             struct why *why)
{
    enum err err = job_lag_read_rows(sql, draft, taken_ms, why);
    struct writer last;

    for (size_t i = 0; !err && i < draft->topics_count; i++) {
        err = sample_set_marks(sql, draft->topics[i], why);
    }
    writer_init(&last, &draft->arena, 4096);
    err = err ? err
              : source->ask(source->arg,
                            STR_LIT("{\"verb\":\"lag_history.last\"}"),
                            sample_take_last, &last, why);
    lag_draft_recall(draft, writer_output(&last));
    return err;
}

static enum err sample_take(const struct sql_source *source,
                            const struct jsontree *input, struct writer *out,
                            struct why *why)
{
    struct lag_draft draft = {0};
    struct sql *sql = NULL;
    int64_t taken_ms = 0;
    enum err err = ask_sync(source->data_folder, why);

    err = err ? err
              : sql_open(&(struct sql_options){.source = source,
                                               .memory_bytes =
                                                   sql_bounds_default_memory()},
                         &sql, why);
    err = err ? err : sample_draft(source, sql, &draft, &taken_ms, why);
    if (!err) {
        job_lag_find_times(sql, &draft,
                           clock_now_us() / 1000 +
                               jsontree_number(input, "times_ms"));
        writer_varlong(out, taken_ms);
        lag_draft_write(&draft, jsontree_member(input, "compact")->whole != 0,
                        out);
    }
    sql_close(sql);
    lag_draft_fini(&draft);
    return err || writer_total(out) <= LAG_SAMPLE_BYTES_MAX
               ? err
               : why_set(why, ERR_TOO_LARGE, "the table lag has too many rows");
}

bool job_lag_is_meant(int argc, char **argv)
{
    return argc == 2 && strcmp(argv[1], LAG_HISTORY_ARGUMENT) == 0 &&
           child_is_self();
}

int job_lag_main(void)
{
    struct arena arena = {0};
    const struct jsontree *input = child_enter("tidemark-lag", &arena);
    struct str folder = jsontree_bytes(input, "data_folder", &arena);
    struct sql_source source = sql_ask_source((char *)(uintptr_t)folder.ptr);
    struct why why = {""};
    struct writer out;
    enum err err;

    sql_bounds_limit_memory(JOB_MEMORY_BYTES);
    ask_as_job();
    writer_init(&out, &arena, 4096);
    err = jsontree_number(input, "until") >= 0
              ? job_lag_fetch(&source, input, &out, &why)
              : sample_take(&source, input, &out, &why);
    child_write(err ? str_of(why.text) : writer_output(&out));
    arena_reset(&arena);
    return err ? EXIT_FAILURE : EXIT_SUCCESS;
}
