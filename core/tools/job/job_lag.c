/* job_lag.c - the child that takes one sample for `lag_history`.
 *
 * It reads the table `lag`, so the history has that table's meaning. Its output
 * is the sample; or the reason, with exit code 1. */
#include "tools/job/job.h"

#include "io/loop/child.h"
#include "io/loop/cluster_time.h"
#include "server/admin/jobs.h"
#include "server/lag_history/lag_history.h"
#include "tools/client/ask.h"
#include "tools/sql/sql_ask.h"
#include "tools/sql/sql_bounds.h"

#include <stdlib.h>

/* The values have the order of enum lag_value. */
#define SAMPLE_QUERY(behind)                                                   \
    "select \"offset\", end_offset, lag, lost, " behind ", now(), group_id, "  \
    "topic, created_at, partition from lag join topics on name = topic "       \
    "order by group_id, topic, partition"

enum {
    SAMPLE_NOW = LAG_VALUES,
    SAMPLE_GROUP,
    SAMPLE_TOPIC,
    SAMPLE_CREATED_AT,
    SAMPLE_PARTITION,
};

struct sample {
    struct arena arena;
    struct writer output;
    struct arena state_arena;
    struct writer state;
    struct str group_id; /* of the state; null: there is none */
    struct lag_row last; /* of the state */
};

/* struct sql_sink's columns. The query has its snapshot of the offsets. */
static void sample_begin(void *arg, const struct str *names, size_t count)
{
    struct sample *sample = arg;

    (void)names;
    (void)count;
    sample->group_id = STR_NULL;
    writer_init(&sample->output, &sample->arena, 4096);
    writer_varlong(&sample->output, cluster_time_now_ms());
}

static void sample_end_group(struct sample *sample)
{
    if (!str_is_null(sample->group_id)) {
        writer_bytes(&sample->output, true, false,
                     writer_output(&sample->state));
    }
    arena_reset(&sample->state_arena);
}

static bool sample_add_row(void *arg, const struct sql_value *values,
                           size_t count)
{
    struct sample *sample = arg;
    struct str group_id = values[SAMPLE_GROUP].bytes;
    bool is_first =
        str_is_null(sample->group_id) || !str_eq(group_id, sample->group_id);
    struct lag_row row = {.topic_created_at = values[SAMPLE_CREATED_AT].whole,
                          .partition = (int32_t)values[SAMPLE_PARTITION].whole};
    int64_t *unread = &row.values[LAG_UNREAD_AT];

    (void)count;
    if (is_first) {
        sample_end_group(sample);
        sample->group_id = arena_str(&sample->state_arena, group_id);
        writer_init(&sample->state, &sample->state_arena, 256);
        lag_state_begin(&sample->state, group_id);
    }
    row.topic = arena_str(&sample->state_arena, values[SAMPLE_TOPIC].bytes);
    for (int i = 0; i < LAG_VALUES; i++) {
        row.values[i] =
            values[i].kind == SQL_WHOLE ? values[i].whole : LAG_NULL;
    }
    if (*unread > 0) {
        *unread = MAX(values[SAMPLE_NOW].whole - *unread, (int64_t)1);
    }
    lag_row_write(&sample->state, &row, is_first ? NULL : &sample->last);
    sample->last = row;
    return writer_total(&sample->output) <= LAG_SAMPLE_BYTES_MAX;
}

/* One damaged batch fails behind_ms, and must not cost the offsets. */
static enum err sample_take(struct sample *sample, char *folder,
                            struct why *why)
{
    struct sql_source source = sql_ask_source(folder);
    struct sql_sink sink = {sample_begin, sample_add_row, sample, NULL};
    struct sql_mistake mistake;
    struct sql *sql = NULL;
    enum err err = ask_sync(folder, why);

    err = err ? err
              : sql_open(&(struct sql_options){.source = &source,
                                               .memory_bytes =
                                                   sql_bounds_default_memory()},
                         &sql, why);
    if (!err && sql_run(sql, STR_LIT(SAMPLE_QUERY("behind_ms")), &sink,
                        &mistake) != ERR_NONE) {
        err = sql_run(sql, STR_LIT(SAMPLE_QUERY("null")), &sink, &mistake);
        *why = mistake.why;
    }
    sql_close(sql);
    if (err) {
        return err;
    }
    sample_end_group(sample);
    return writer_total(&sample->output) <= LAG_SAMPLE_BYTES_MAX
               ? ERR_NONE
               : why_set(why, ERR_TOO_LARGE,
                         "the table lag has too many rows; delete unused "
                         "groups, or set history.keep = 0");
}

bool job_lag_is_meant(int argc, char **argv)
{
    return argc == 2 && strcmp(argv[1], LAG_HISTORY_ARGUMENT) == 0 &&
           child_is_self();
}

int job_lag_main(void)
{
    struct sample sample = {0};
    const struct jsontree *input = child_enter("tidemark-lag", &sample.arena);
    struct str folder = jsontree_bytes(input, "data_folder", &sample.arena);
    struct why why = {""};
    enum err err;

    sql_bounds_limit_memory(JOB_MEMORY_BYTES);
    ask_as_job();
    err = sample_take(&sample, (char *)(uintptr_t)folder.ptr, &why);
    child_write(err ? str_of(why.text) : writer_output(&sample.output));
    arena_reset(&sample.state_arena);
    arena_reset(&sample.arena);
    return err ? EXIT_FAILURE : EXIT_SUCCESS;
}
