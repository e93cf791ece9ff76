/* sql_verb.c - sql: asks a broker with SQL.
 *
 * On the broker's machine, the engine (core/tools/sql) runs in this process,
 * and gets the rows of live tables through admin.sock. With a profile it runs
 * in a job of the broker, and this process only prints. */
#include "base/escape.h"
#include "base/streams.h"
#include "base/units.h"
#include "tools/cli/cli_private.h"
#include "tools/cli/print.h"
#include "tools/sql/sql_ask.h"
#include "tools/sql/sql_bounds.h"
#include "tools/sql/sql_dot.h"
#include "tools/sql/sql_job.h"
#include "tools/sql/sql_prompt.h"
#include "tools/client/verbs.h"

#include <inttypes.h>
#include <sys/ioctl.h>
#include <unistd.h>

enum {
    SQL_TIMEOUT_MS = 10000,
    SQL_MEMORY_BYTES_MIN = 1 << 20,
    SQL_ROWS_MAX = 1000000,
    SQL_POINT_BYTES = 76,  /* of a query, shown with a mistake, and ... */
    SQL_POINT_BEFORE = 50, /* ... how many of them before it */
};

/* What the terminal shows in a line; 0: stdout is not one. */
static size_t sql_width(void)
{
    struct winsize size;

    return isatty(STDOUT_FILENO) && ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0
               ? size.ws_col
               : 0;
}

/* struct sql_sink's columns and row */

static void sql_columns(void *arg, const struct str *names, size_t count)
{
    sql_bounds_pause();
    sql_out_end(arg, false);
    sql_out_columns(arg, names, count);
    sql_bounds_resume();
}

static bool sql_row(void *arg, const struct sql_value *values, size_t count)
{
    bool goes_on;

    (void)count;
    sql_bounds_pause();
    goes_on = sql_out_row(arg, values);
    sql_bounds_resume();
    return goes_on;
}

/* Whether a character begins with this byte. */
static bool sql_is_begin(char byte)
{
    return ((uint8_t)byte & 0xc0) != 0x80;
}

/* Shows where in the text the mistake is: some of its line, and a mark. */
static void sql_point(struct str text, size_t at)
{
    size_t begin = at;
    size_t end = at;

    while (begin > 0 && text.ptr[begin - 1] != '\n' &&
           (at - begin < SQL_POINT_BEFORE || !sql_is_begin(text.ptr[begin]))) {
        begin--;
    }
    while (end < text.len && text.ptr[end] != '\n' && text.ptr[end] != '\r' &&
           (end - begin < SQL_POINT_BYTES || !sql_is_begin(text.ptr[end]))) {
        end++;
    }
    fputs("  ", stderr);
    print_field(stderr, str_sub(text.ptr + begin, end - begin));
    fprintf(stderr, "\n  %*s^\n",
            (int)escape_width(str_sub(text.ptr + begin, at - begin)), "");
}

int sql_job_run(const struct sql_job *job, struct str text)
{
    struct sql_source source = sql_ask_source(job->folder);
    struct sql_options options = {.source = &source,
                                  .memory_bytes = job->memory_bytes,
                                  .timeout_ms = job->timeout_ms,
                                  .rows_max = job->rows_max};
    struct sql_out out = {.out = stdout,
                          .format = job->format,
                          .csv_style = job->csv_style,
                          .rows_max = job->rows_max,
                          .width = sql_width()};
    struct sql_sink sink = {sql_columns, sql_row, &out, sql_print_warning};
    struct sql_mistake mistake = {.at = SIZE_MAX};
    struct sql *sql = NULL;
    enum err err = sql_open(&options, &sql, &mistake.why);

    if (err == ERR_NONE) {
        sql_bounds_lower_priority(sql);
        sql_bounds_start(sql, job->timeout_ms, job->memory_bytes);
        err = sql_run(sql, text, &sink, &mistake);
        sql_bounds_stop();
        sql_out_end(&out, err != ERR_NONE);
    }
    sql_close(sql);
    if (err && sql_bounds_over() != NULL) {
        fputs(sql_bounds_over(), stderr);
    } else if (err) {
        (void)cli_failed(&mistake.why);
        if (mistake.at <= text.len) {
            sql_point(text, mistake.at);
        }
    } else if (out.is_cut) {
        fprintf(stderr,
                "tidemark: there are more than %" PRId64
                " rows; --rows N allows more\n",
                job->rows_max);
    }
    return err || out.is_cut ? ARGS_FAILED : ARGS_DONE;
}

/* Reads the options of the output. */
static void sql_job_take_format(struct cli *cli, struct sql_job *job)
{
    const struct args *args = cli->args;
    bool is_json = args_has(args, "json");
    bool is_raw = args_has(args, "raw");
    bool is_sheet = args_has(args, "spreadsheet");
    bool is_csv = args_has(args, "csv") || is_sheet;

    if ((is_json && is_csv) || (is_raw && is_sheet)) {
        cli_misuse(cli, "--%s and --%s exclude each other",
                   is_json ? "json" : "raw", is_sheet ? "spreadsheet" : "csv");
    }
    if (is_raw && !is_csv) {
        cli_misuse(cli, "--raw needs --csv");
    }
    job->format = is_json  ? SQL_FORMAT_JSON
                  : is_csv ? SQL_FORMAT_CSV
                           : SQL_FORMAT_TABLE;
    job->csv_style = is_raw ? CSV_RAW : is_sheet ? CSV_SPREADSHEET : CSV_SAFE;
}

/* Prepares standard output, once for all queries. */
static void sql_begin_output(const struct sql_job *job)
{
    if (job->format == SQL_FORMAT_CSV) {
        streams_allow_exact();
    }
    if (job->csv_style == CSV_SPREADSHEET) {
        /* Without this mark, Excel does not read the file as UTF-8. */
        fputs("\xef\xbb\xbf", stdout);
    }
}

/* Reads the options. */
static void sql_job_take(struct cli *cli, struct sql_job *job)
{
    const char *timeout = args_value(cli->args, "timeout");
    const char *memory = args_value(cli->args, "memory");

    sql_job_take_format(cli, job);
    job->timeout_ms = SQL_TIMEOUT_MS;
    job->memory_bytes = sql_bounds_default_memory();
    if (timeout != NULL && !units_duration(str_of(timeout), &job->timeout_ms)) {
        cli_misuse(cli,
                   "--timeout: \"%s\" is not a duration such as 30s or "
                   "5m",
                   timeout);
    }
    if (memory != NULL && (!units_size(str_of(memory), &job->memory_bytes) ||
                           job->memory_bytes < SQL_MEMORY_BYTES_MIN)) {
        cli_misuse(cli,
                   "--memory: \"%s\" is not a size of at least 1MiB, "
                   "such as 1GiB",
                   memory);
    }
    job->rows_max = cli_number(cli, "rows", 1, INT64_MAX, SQL_ROWS_MAX);
}

static void sql_ignore_row(void *arg, const struct jsontree *row)
{
    (void)arg;
    (void)row;
}

/* Asks for queries, where a broker runs. */
static void sql_ask_for_queries(struct cli *cli, const struct sql_job *job)
{
    struct sql_source source = sql_ask_source(job->folder);

    if (cli_check(cli, source.ask(source.arg, STR_LIT("{\"verb\":\"sync\"}"),
                                  sql_ignore_row, NULL, &cli->why))) {
        verbs_disconnect(); /* the prompt forks for each query */
        cli_take_code(cli, sql_prompt_run(job));
    }
}

int sql_verb(const struct args *args)
{
    struct str text =
        args->operand_count == 0 ? STR_NULL : str_of(args->operands[0]);
    struct cli cli = {.args = args};
    struct sql_job job = {0};

    if (args->operand_count > 1) {
        cli_misuse(&cli, "the query needs quotes around it: "
                         "tidemark sql \"select 1\"");
    } else if (!str_is_null(text) && strspn(text.ptr, " \t\n;") == text.len) {
        cli_misuse(&cli, "the query is empty");
    } else if (text.len > 0 && text.ptr[0] == '.') {
        return sql_dot_run(text);
    }
    sql_job_take(&cli, &job);
    if (cli_find_place(&cli)) {
        job.folder = cli.place;
        sql_begin_output(&job);
        if (str_is_null(text)) {
            sql_ask_for_queries(&cli, &job);
        } else {
            cli_take_code(&cli, sql_job_run(&job, text));
        }
    }
    return cli_end(&cli);
}
