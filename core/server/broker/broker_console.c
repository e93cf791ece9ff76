/* broker_console.c - connects the web console to the other parts. */
#include "server/broker/broker_private.h"

#include "base/shell_word.h"
#include "server/metrics/history.h"

static void broker_console_monitor(void *arg, struct http_conn *conn,
                                   struct str path)
{
    admin_http_answer(((struct server *)arg)->http, conn, path);
}

static void broker_console_started(void *arg)
{
    history_start(((struct server *)arg)->history);
}

void broker_console_open(struct server *server)
{
    server->console = console_open(
        &(struct console_options){.loop = loops_at(server->loops, 0),
                                  .monitor = broker_console_monitor,
                                  .started = broker_console_started,
                                  .arg = server});
}

void broker_console_tell(const struct server *server)
{
    struct arena arena = {0};

    if (console_is_built() && server->admin != NULL) {
        printf("  to open the web console: tidemark console --data %s\n",
               shell_word(&arena, str_of(server->settings->node.data_dir),
                          "FOLDER")
                   .ptr);
    }
    arena_reset(&arena);
}
