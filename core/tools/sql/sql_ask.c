/* sql_ask.c - see sql_ask.h. */
#include "tools/sql/sql_ask.h"

#include "server/admin/admin.h"
#include "tools/client/ask.h"

/* Where the rows of an answer go. */
struct sql_answer {
    void (*row)(void *arg, const struct jsontree *row);
    void *arg;
};

static bool sql_was_stale;

bool sql_ask_was_stale(void)
{
    return sql_was_stale;
}

/* ask()'s row */
static void sql_answer_row(void *arg, const struct jsontree *row,
                           struct str text)
{
    const struct sql_answer *answer = arg;
    struct jsontree own = *row;

    if (jsontree_number(row, "attached") >= 0) {
        own.text = text;
    }
    if (!sql_was_stale && jsontree_member(row, "stale")->whole != 0) {
        sql_was_stale = true;
        fputs("tidemark: the tables may be out of date; " ADMIN_NO_CONTROLLER
              "\n",
              stderr);
    }
    answer->row(answer->arg, &own);
}

/* struct sql_source's ask */
static enum err sql_ask(void *folder, struct str request,
                        void (*row)(void *row_arg, const struct jsontree *row),
                        void *row_arg, struct why *why)
{
    struct sql_answer answer = {row, row_arg};

    return ask(folder, request, sql_answer_row, &answer, why);
}

struct sql_source sql_ask_source(char *folder)
{
    return (struct sql_source){folder, sql_ask, folder, ask_is_remote(folder)};
}
