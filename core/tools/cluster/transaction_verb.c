/* transaction_verb.c - transaction list and transaction abort. */
#include "tools/client/ask.h"
#include "base/array.h"
#include "base/jsonwrite.h"
#include "base/units.h"
#include "base/escape.h"
#include "tools/cli/print.h"
#include "tools/cluster/cluster_verb.h"
#include "tools/cluster/ops_commands.h"

#include <inttypes.h>
#include <stdlib.h>

enum { TRANSACTION_COLUMNS = 7, TRANSACTION_PARTITIONS_SHOWN = 3 };

struct transaction_row {
    struct str cells[TRANSACTION_COLUMNS]; /* the id and the state come first */
    struct str json;
    int64_t age_ms; /* -1: the id is idle */
    int64_t serial;
};

struct transaction_rows {
    struct arena *arena;
    struct transaction_row *items;
    size_t count;
    size_t capacity;
};

/* "orders-0, orders-1, orders-2 and 9 more" */
static struct str transaction_partitions_text(struct arena *arena,
                                              const struct jsontree *list)
{
    struct str text = STR_LIT("-");
    int count = 0;

    for (const struct jsontree *at = list->first; at != NULL; at = at->next) {
        if (count++ < TRANSACTION_PARTITIONS_SHOWN) {
            text =
                arena_printf(arena, "%s%s%.*s-%" PRId64,
                             count == 1 ? "" : text.ptr, count == 1 ? "" : ", ",
                             STR_ARG(jsontree_member(at, "topic")->text),
                             jsontree_number(at, "partition"));
        }
    }
    return count <= TRANSACTION_PARTITIONS_SHOWN
               ? text
               : arena_printf(arena, "%s and %d more", text.ptr,
                              count - TRANSACTION_PARTITIONS_SHOWN);
}

static void transaction_take(void *arg, const struct jsontree *row,
                             struct str text)
{
    struct transaction_rows *rows = arg;
    struct arena *arena = rows->arena;
    int64_t age_ms = jsontree_number(row, "age_ms");

    *ARRAY_PUSH(arena, rows->items, rows->count,
                rows->capacity) = (struct transaction_row){
        .cells =
            {arena_str(arena, jsontree_member(row, "transactional_id")->text),
             arena_str(arena, jsontree_member(row, "state")->text),
             str_of(age_ms < 0 ? "-" : units_duration_about(arena, age_ms)),
             str_of(units_duration_text(arena,
                                        jsontree_number(row, "timeout_ms"))),
             arena_printf(arena, "%" PRId64,
                          jsontree_number(row, "producer_id")),
             print_number(arena, jsontree_number(row, "pending_offsets")),
             transaction_partitions_text(arena,
                                         jsontree_member(row, "partitions"))},
        .json = arena_str(arena, text),
        .age_ms = age_ms,
        .serial = jsontree_number(row, "serial")};
}

/* The oldest transaction comes first, and idle ids last. */
static int transaction_compare(const void *a, const void *b)
{
    const struct transaction_row *left = a;
    const struct transaction_row *right = b;

    return left->age_ms == right->age_ms
               ? str_cmp(left->cells[0], right->cells[0])
           : left->age_ms > right->age_ms ? -1
                                          : 1;
}

/* selection: the member of the request beside its verb. */
static enum err transaction_read(struct cli *cli, struct json_member selection,
                                 struct transaction_rows *rows)
{
    enum err err;

    *rows = (struct transaction_rows){.arena = cli->args->arena};
    err = ask(cli->place,
              JSON_PRINT(rows->arena, JSON_WORD("verb", "transaction.list"),
                         selection),
              transaction_take, rows, &cli->why);
    if (err == ERR_UNKNOWN_VERB) {
        return why_set(&cli->why, err,
                       "a broker runs a version of Tidemark without "
                       "transactions: see `tidemark cluster status`");
    }
    if (rows->count > 1) {
        qsort(rows->items, rows->count, sizeof(rows->items[0]),
              transaction_compare);
    }
    return err;
}

static void transaction_print(const struct transaction_rows *rows, FILE *out)
{
    struct print_table table = {.arena = rows->arena,
                                .titles = {"TRANSACTIONAL ID", "STATE", "AGE",
                                           "TIMEOUT", "PRODUCER", "OFFSETS",
                                           "PARTITIONS"},
                                .columns = TRANSACTION_COLUMNS};

    for (size_t i = 0; i < rows->count; i++) {
        print_table_add(&table, rows->items[i].cells);
    }
    print_table_out(&table, out);
}

static enum err transaction_list_run(struct cli *cli)
{
    bool is_all = args_has(cli->args, "all");
    struct transaction_rows rows;
    enum err err = transaction_read(cli, JSON_BOOL("all", is_all), &rows);

    if (err) {
        return err;
    }
    if (args_has(cli->args, "json")) {
        for (size_t i = 0; i < rows.count; i++) {
            printf("%s\n", rows.items[i].json.ptr);
        }
    } else if (rows.count > 0) {
        transaction_print(&rows, stdout);
    } else {
        puts(is_all ? "There are no transactional ids."
                    : "No transaction is open; --all lists the idle ids too.");
    }
    return ERR_NONE;
}

static enum err transaction_check_open(struct cli *cli,
                                       const struct transaction_rows *rows)
{
    const char *id =
        escape_text(cli->args->arena, str_of(cli->args->operands[0])).ptr;

    if (rows->count == 0) {
        return why_set(&cli->why, ERR_NOT_FOUND,
                       "there is no transactional id \"%.200s\": see `tidemark "
                       "transaction list --all`",
                       id);
    }
    if (rows->items[0].age_ms < 0) {
        return why_set(&cli->why, ERR_INVALID,
                       "\"%.200s\" has no open transaction", id);
    }
    return txn_state_of(rows->items[0].cells[1]) == TXN_ONGOING
               ? ERR_NONE
               : why_set(&cli->why, ERR_INVALID,
                         "the transaction of \"%.200s\" is already decided "
                         "(%s). It ends when all its partitions take writes: "
                         "see `tidemark cluster status`",
                         id, rows->items[0].cells[1].ptr);
}

static enum err transaction_abort_run(struct cli *cli)
{
    struct json_member id =
        JSON_WORD("transactional_id", cli->args->operands[0]);
    struct json_member serial;
    struct transaction_rows rows;
    enum err err = transaction_read(cli, id, &rows);

    err = err ? err : transaction_check_open(cli, &rows);
    if (err) {
        return err;
    }
    transaction_print(&rows, args_has(cli->args, "json") ? stderr : stdout);
    fflush(stdout);
    fputs("An abort discards its records and offsets. Its producer gets an "
          "error, as after a timeout.\n",
          stderr);
    if (!cluster_agree(cli, "abort the transaction?")) {
        return ERR_NONE;
    }
    serial = JSON_NUMBER("serial", rows.items[0].serial);
    err = ask_change(
        cli->place,
        JSON_GROUP(JSON_WORD("verb", "transaction.abort"), id, serial), NULL,
        NULL, &cli->why);
    if (!err && args_has(cli->args, "json")) {
        JSON_ROW(stdout, id, serial, JSON_BOOL("aborted", true));
    } else if (!err) {
        puts("The transaction is aborted.");
    }
    return err;
}

int transaction_verb_list(const struct args *args)
{
    struct cli cli = {.args = args};

    return cli_find_place(&cli)
               ? cluster_finish(&cli, transaction_list_run(&cli))
               : cli_end(&cli);
}

int transaction_verb_abort(const struct args *args)
{
    struct cli cli = {.args = args};

    return cli_find_place(&cli)
               ? cluster_finish(&cli, transaction_abort_run(&cli))
               : cli_end(&cli);
}
