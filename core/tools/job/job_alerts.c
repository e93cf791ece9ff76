/* job_alerts.c - the child that runs the queries of the alerts that are due.
 *
 * It writes the duration and the answer of each query as soon as it has them.
 * SIGALRM ends it when a query takes too long, whatever that waits for. */
#include "tools/job/job.h"

#include "io/loop/child.h"
#include "server/admin/jobs.h"
#include "server/alerts/alert_runner.h"
#include "tools/client/ask.h"
#include "tools/client/client.h"
#include "tools/sql/alert_query.h"
#include "tools/sql/sql_ask.h"
#include "tools/sql/sql_bounds.h"

#include <stdlib.h>
#include <unistd.h>

/* sql: NULL if it could not be opened, for this reason. */
static void alerts_answer(struct sql *sql, const struct why *why,
                          const struct jsontree *input)
{
    int64_t begun_ms = client_now_ms();
    struct alert_answer answer = {0};
    struct arena arena = {0};
    struct alert_query query = {.sql = sql,
                                .text = jsontree_member(input, "sql")->text,
                                .gather = {.answer = &answer, .arena = &arena}};
    struct writer output;

    (void)alarm(ALERT_TIMEOUT_S);
    if (sql == NULL) {
        answer.error = str_of(why->text);
    } else {
        for (const struct jsontree *at =
                 jsontree_member(input, "stored")->first;
             at != NULL; at = at->next) {
            alert_gather_prefer(&query.gather, at->text);
        }
        (void)alert_query_run(&query);
    }
    writer_init(&output, &arena, 256);
    writer_i64(&output, client_now_ms() - begun_ms);
    alert_answer_write(&answer, &output);
    child_write(writer_output(&output));
    arena_reset(&arena);
}

bool job_alerts_is_meant(int argc, char **argv)
{
    return argc == 2 && strcmp(argv[1], ALERT_RUNNER_ARGUMENT) == 0 &&
           child_is_self();
}

int job_alerts_main(void)
{
    struct arena arena = {0};
    const struct jsontree *input = child_enter("tidemark-alerts", &arena);
    struct str folder = jsontree_bytes(input, "data_folder", &arena);
    struct sql_source source = sql_ask_source((char *)(uintptr_t)folder.ptr);
    struct sql_options options = {.source = &source,
                                  .memory_bytes = sql_bounds_default_memory(),
                                  .for_alert = true};
    struct why why = {""};
    struct sql *sql = NULL;

    child_ignore_signals();
    sql_bounds_limit_memory(options.memory_bytes + JOB_MEMORY_BYTES / 4);
    ask_as_job();
    (void)alarm(ALERT_TIMEOUT_S);
    (void)!sql_open(&options, &sql, &why);
    for (const struct jsontree *at = jsontree_member(input, "queries")->first;
         at != NULL; at = at->next) {
        alerts_answer(sql, &why, at);
    }
    sql_close(sql);
    arena_reset(&arena);
    return EXIT_SUCCESS;
}
