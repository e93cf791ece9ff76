/* metrics.c - a page from the request to its end.
 *
 * 1. metrics_answer() copies what a disk thread needs.
 * 2. metrics_look(), on a disk thread: what may take long and needs no loop.
 * 3. metrics_looked() asks the loops for their queues.
 * 4. metrics_part(), in many turns: gathers all numbers, then writes them.
 *
 * Nothing is counted for this page while nobody asks for it, but for what the
 * loops count anyway; and no turn takes longer than some milliseconds. */
#include "server/metrics/metrics_private.h"

#include "base/mem.h"
#include "server/health/problems.h"

/* In the order of the turns. */
static bool (*const metrics_steps[])(struct metrics *m) = {
    metrics_gather_certificates, metrics_gather_store,
    metrics_gather_requests,     metrics_gather_topics,
    metrics_gather_groups,       metrics_gather_pipelines,
    metrics_gather_mirrors,      metrics_gather_problems,
    metrics_gather_queues,       metrics_gather_alerts,
    metrics_gather_broker, /* with the sums of the
                              others */
};

/* http_body.part */
static bool metrics_part(struct http_body *body, FILE *out)
{
    struct metrics *m = container_of(body, struct metrics, body);

    if (m->step == ARRAY_COUNT(metrics_steps)) {
        return metrics_write(m, out);
    }
    if (!metrics_steps[m->step](m)) {
        m->step++;
    }
    return true;
}

/* http_body.end */
static void metrics_end(struct http_body *body)
{
    struct metrics *m = container_of(body, struct metrics, body);

    (*m->pages)--;
    for (size_t i = 0; i < METRICS_SETS; i++) {
        mem_free((void *)m->rows[i].labels);
        mem_free(m->rows[i].values);
    }
    metrics_end_groups(m);
    sorted_list_fini(&m->alerts);
    image_unref(m->image);
    arena_reset(&m->arena);
    mem_free(m);
}

/* On a disk thread. */
static void metrics_look(struct work *work)
{
    struct metrics *m = container_of(work, struct metrics, work);

    metrics_gather_process(m);
    m->topics = live_sort_topics(m->image, NULL, true, &m->arena);
}

static void metrics_surveyed(struct queue_survey *survey)
{
    struct metrics *m = container_of(survey, struct metrics, queues);

    http_conn_stream(m->conn, "text/plain; version=0.0.4; charset=utf-8",
                     &m->body);
}

static void metrics_looked(struct work *work)
{
    struct metrics *m = container_of(work, struct metrics, work);

    m->queues.queues = m->options->queues;
    m->queues.arena = &m->arena;
    m->queues.done = metrics_surveyed;
    problems_survey_queues(&m->queues);
}

void metrics_answer(const struct admin_options *options, struct http_conn *conn,
                    unsigned *pages)
{
    struct metrics *m;

    if (*pages == METRICS_PAGES_MAX) {
        http_conn_answer(conn, 503, "text/plain; charset=utf-8",
                         STR_LIT("Others are reading this page: at most 4 may "
                                 "do so at a time.\n"));
        return;
    }
    (*pages)++;
    m = MEM_NEW(struct metrics);
    m->body = (struct http_body){.part = metrics_part, .end = metrics_end};
    m->conn = conn;
    m->options = options;
    m->pages = pages;
    m->image = image_ref(controller_image(options->controller));
    /* Urgent, because the page must also report a disk that hangs. */
    m->work = (struct work){.run = metrics_look,
                            .done = metrics_looked,
                            .client = WORK_URGENT,
                            .key = (uint64_t)(uintptr_t)m};
    env_work(loop_env(controller_loop(options->controller)), &m->work);
}
