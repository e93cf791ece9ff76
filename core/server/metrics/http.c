/* http.c - the pages of the HTTP listeners, and the page /health. */
#include "server/metrics/http.h"

#include "server/health/problems.h"
#include "server/metrics/metrics.h"
#include "base/jsonwrite.h"
#include "base/mem.h"
#include "base/must.h"
#include "io/loop/volume.h"

#include <stdlib.h>

enum { ADMIN_HTTP_SERVERS_MAX = 16 };

struct admin_http {
    struct loop *loop;
    struct http_server *servers[ADMIN_HTTP_SERVERS_MAX];
    size_t servers_count;
    struct admin_options options;
    bool is_serving; /* options are there */
    bool is_stopping;
    unsigned metrics_pages; /* being made */
    size_t closing;         /* servers, and this struct */
    void (*done)(void *arg);
    void *done_arg;
};

struct admin_http_page {
    const char *path;
    void (*answer)(struct admin_http *http, struct http_conn *conn);
};

/* A disk that takes seconds has the same symptoms as a cut link. */
static const char *admin_http_cause(const char *symptom)
{
    return problems_disk_takes_seconds()
               ? "the broker's disk is too slow or hangs, so the broker cannot "
                 "keep up with the cluster"
               : symptom;
}

const char *admin_http_trouble(const struct admin_http *http)
{
    const struct admin_options *options = &http->options;
    struct env *env = loop_env(http->loop);

    if (http->is_stopping) {
        return "the broker is stopping";
    }
    if (!http->is_serving) {
        return "the broker is starting";
    }
    if (controller_quorum(options->controller).leader_id == -1) {
        return admin_http_cause("the quorum has no leader");
    }
    if (!controller_may_lead(options->controller)) {
        return admin_http_cause(
            "the broker is cut off from the majority of the cluster");
    }
    if (disk_free_bytes(env->disk, options->data_folder) <
        options->reserve_bytes) {
        return "the disk is full: records can be read, not written";
    }
    if (volume_lacks_inodes(options->data_folder)) {
        return "the disk has no free inodes: files cannot be created";
    }
    return NULL;
}

static void admin_http_health(struct admin_http *http, struct http_conn *conn)
{
    const char *trouble = admin_http_trouble(http);
    char *text;
    size_t bytes;
    FILE *out = open_memstream(&text, &bytes);

    must(out != NULL);
    JSON_ROW(out, JSON_WORD("status", trouble == NULL ? "ok" : "unavailable"),
             JSON_OPTIONAL(JSON_WORD("reason", trouble)));
    must(fclose(out) == 0);
    http_conn_answer(conn, trouble == NULL ? 200 : 503, "application/json",
                     str_sub(text, bytes));
    free(text); /* open_memstream()'s */
}

static void admin_http_metrics(struct admin_http *http, struct http_conn *conn)
{
    if (http->is_serving && !http->is_stopping) {
        metrics_answer(&http->options, conn, &http->metrics_pages);
    } else {
        http_conn_answer(conn, 503, "text/plain; charset=utf-8",
                         http->is_stopping
                             ? STR_LIT("The broker is stopping.\n")
                             : STR_LIT("The broker is starting.\n"));
    }
}

static const struct admin_http_page admin_http_pages[] = {
    {"/metrics", admin_http_metrics},
    {"/health", admin_http_health},
};

void admin_http_answer(struct admin_http *http, struct http_conn *conn,
                       struct str path)
{
    for (size_t i = 0; i < ARRAY_COUNT(admin_http_pages); i++) {
        if (str_eq(path, str_of(admin_http_pages[i].path))) {
            admin_http_pages[i].answer(http, conn);
            return;
        }
    }
    http_conn_answer(conn, 404, "text/plain; charset=utf-8",
                     STR_LIT("There is no such page. There are /metrics and "
                             "/health. The console and /sql need a listener "
                             "with console = true.\n"));
}

/* http_server_options.handle */
static void admin_http_handle(void *arg, struct http_conn *conn,
                              const struct http_request *request)
{
    admin_http_answer(arg, conn, request->path);
}

struct admin_http *admin_http_open(struct loop *loop)
{
    struct admin_http *http = MEM_NEW(struct admin_http);

    http->loop = loop;
    return http;
}

enum err admin_http_listen(struct admin_http *http,
                           const struct port_listen *port, const char *name,
                           const char *own_host, struct tls_server *tls,
                           uint16_t *bound_port, struct why *why)
{
    struct http_server_options options = {.loop = http->loop,
                                          .name = name,
                                          .rules = {.own_host = own_host},
                                          .tls = tls,
                                          .handle = admin_http_handle,
                                          .arg = http};
    struct http_server *server;
    enum err err = http_server_open(&options, port, &server, bound_port, why);

    if (!err) {
        must(http->servers_count < ADMIN_HTTP_SERVERS_MAX);
        http->servers[http->servers_count++] = server;
        http_server_start(server);
    }
    return err;
}

void admin_http_serve(struct admin_http *http,
                      const struct admin_options *options)
{
    http->options = *options;
    http->is_serving = true;
}

void admin_http_stop(struct admin_http *http)
{
    http->is_stopping = true;
}

static void admin_http_closed(void *arg)
{
    struct admin_http *http = arg;
    void (*done)(void *) = http->done;
    void *done_arg = http->done_arg;

    if (--http->closing == 0) {
        mem_free(http);
        done(done_arg);
    }
}

void admin_http_close(struct admin_http *http, void (*done)(void *arg),
                      void *arg)
{
    http->done = done;
    http->done_arg = arg;
    http->closing = http->servers_count + 1;
    for (size_t i = 0; i < http->servers_count; i++) {
        http_server_close(http->servers[i], admin_http_closed, http);
    }
    admin_http_closed(http);
}
