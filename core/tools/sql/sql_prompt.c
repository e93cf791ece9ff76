/* sql_prompt.c - a line editor with history and completion, by libedit.
 *
 * Each query runs in a child process: Ctrl-C ends that, as do the bounds of a
 * query, and the prompt goes on. So the parent never opens a database: SQLite
 * does not bear a fork. */
#include "tools/sql/sql_prompt.h"

#include "base/args.h"
#include "base/mem.h"
#include "base/streams.h"
#include "tools/cli/cli_private.h"
#include "tools/cli/lines.h"
#include "tools/sql/sql_complete.h"
#include "tools/sql/sql_dot.h"

#include <editline/readline.h>
#include <errno.h>
#include <locale.h>
#include <setjmp.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

enum { PROMPT_HISTORY_MAX = 1000 };

/* What libedit's functions need and do not hand on. */
static struct {
    sigjmp_buf again; /* a new line, after Ctrl-C */
    struct arena arena;
    const struct page_table *tables;
    struct str query; /* the lines before this one */
} prompt;

static void prompt_interrupted(int number)
{
    (void)number;
    siglongjmp(prompt.again, 1);
}

/* A word as libedit wants it: from malloc(). */
static char *prompt_word(struct str word)
{
    return strndup(word.ptr, word.len);
}

/* What all words begin with. */
static struct str prompt_common(const struct sql_word *words)
{
    struct str common = words->text;

    for (const struct sql_word *at = words->next; at != NULL; at = at->next) {
        size_t same = 0;

        while (same < MIN(common.len, at->text.len) &&
               common.ptr[same] == at->text.ptr[same]) {
            same++;
        }
        common.len = same;
    }
    return common;
}

/* The bytes of the line's first characters: libedit counts characters. */
static size_t prompt_bytes(int characters)
{
    size_t bytes = 0;

    for (; characters > 0 && rl_line_buffer[bytes] != '\0'; characters--) {
        int length = mblen(rl_line_buffer + bytes, MB_CUR_MAX);

        bytes += (size_t)MAX(length, 1);
    }
    return bytes;
}

/* rl_attempted_completion_function: an array with what all words begin with,
 * the words, and NULL. */
static char **prompt_complete(const char *typed, int begin, int end)
{
    struct arena arena = {0};
    struct str line =
        arena_printf(&arena, "%.*s %s", STR_ARG(prompt.query), rl_line_buffer);
    struct str before =
        str_sub(line.ptr, prompt.query.len + 1 + prompt_bytes(begin));
    /* More input is waiting only if the tab was pasted: it then stays a tab. */
    bool is_pasted = !lines_wait(0);
    struct sql_word tab = {.text = arena_printf(&arena, "%s\t", typed)};
    const struct sql_word *words =
        is_pasted
            ? &tab
            : sql_complete(prompt.tables, line, before, str_of(typed), &arena);
    size_t count = 0;
    char **found = NULL;

    (void)end;
    rl_attempted_completion_over = 1; /* no names of files */
    rl_completion_append_character = is_pasted ? '\0' : ' ';
    for (const struct sql_word *at = words; at != NULL; at = at->next) {
        count++;
    }
    if (count > 0) {
        found = (char **)calloc(count + 2, sizeof(found[0]));
    }
    if (found != NULL) {
        found[0] = prompt_word(count == 1 ? words->text : prompt_common(words));
        for (size_t i = 1; i <= count; i++, words = words->next) {
            found[i] = prompt_word(words->text);
        }
    }
    arena_reset(&arena);
    return found;
}

/* Where the lines are kept; NULL: nowhere. From mem_. */
static char *prompt_history_path(void)
{
    const char *home = getenv("HOME");

    return home == NULL || home[0] == '\0'
               ? NULL
               : mem_printf("%s/.tidemark_history", home);
}

/* libedit drops the characters that LC_CTYPE does not know. Without a locale
 * that knows more than ASCII, assume a UTF-8 terminal. */
static void prompt_set_locale(void)
{
    const char *name = setlocale(LC_CTYPE, "");

    if (name == NULL || strcmp(name, "C") == 0 || strcmp(name, "POSIX") == 0) {
        (void)setlocale(LC_CTYPE, "C.UTF-8");
    }
}

static void prompt_open(const char *history)
{
    prompt_set_locale();
    rl_readline_name = "tidemark";
    rl_outstream = streams_unescaped(stdout);
    rl_attempted_completion_function = prompt_complete;
    rl_basic_word_break_characters = " \t\n,.()=<>+-*/;";
    using_history();
    stifle_history(PROMPT_HISTORY_MAX);
    if (history != NULL) {
        (void)read_history(history);
    }
    prompt.tables = page_tables(&prompt.arena);
}

/* Only the user may read it: queries have names and keys in them. */
static void prompt_save(const char *history)
{
    mode_t mask = umask(S_IRWXG | S_IRWXO);

    if (history != NULL) {
        (void)write_history(history);
    }
    (void)umask(mask);
}

/* Whether Ctrl-C came after the last line was read. */
static volatile sig_atomic_t prompt_is_cancelled;

/* SIGINT between two prompts. The query's process may not exist yet. */
static void prompt_cancel(int number)
{
    (void)number;
    prompt_is_cancelled = 1;
}

/* Runs the query in a child and waits for its end. */
static void prompt_query(const struct sql_job *job, struct str query)
{
    pid_t child;
    int status;

    fflush(stdout);
    child = fork();
    if (child == 0) {
        int code;

        signal(SIGINT, SIG_DFL);
        if (prompt_is_cancelled) {
            (void)raise(SIGINT);
        }
        code = sql_job_run(job, query);
        fflush(stdout);
        _exit(code);
    }
    if (child < 0) {
        fprintf(stderr, "tidemark: could not run the query: %s\n",
                strerror(errno));
        return;
    }
    while (waitpid(child, &status, 0) < 0 && errno == EINTR) {
    }
    if (WIFSIGNALED(status)) {
        fputs(WTERMSIG(status) == SIGINT ? "\nthe query was ended\n"
                                         : "\ntidemark: the query failed\n",
              stderr);
    }
}

static void prompt_forget(void)
{
    mem_free((char *)prompt.query.ptr);
    prompt.query = STR_NULL;
}

/* The next line, from malloc(); NULL: the input is over. Ctrl-C forgets what
 * was typed. */
static char *prompt_read(void)
{
    char *line;

    if (sigsetjmp(prompt.again, 1) != 0) {
        fputc('\n', stdout);
        prompt_forget();
    }
    signal(SIGINT, prompt_interrupted);
    line = readline(prompt.query.len == 0 ? "sql> " : "...> ");
    prompt_is_cancelled = 0;
    signal(SIGINT, prompt_cancel);
    return line;
}

/* Whether the query ends with the line that was just added. ";" ends it. Unless
 * more pasted text follows, so do an empty line and a first line that is a
 * whole query. A later line may look whole and still be followed by WHERE. */
static bool prompt_is_complete(bool is_first, bool is_empty)
{
    return sql_is_terminated(prompt.query) ||
           ((is_empty || (is_first && !sql_is_unfinished(prompt.query))) &&
            lines_wait(0));
}

/* Takes a line: a command, or more of the query. False: .quit. */
static bool prompt_take(const struct sql_job *job, const char *line)
{
    size_t blanks = strspn(line, " \t");
    bool is_empty = line[blanks] == '\0';
    bool is_first = prompt.query.len == 0;
    char *query;

    if (!is_empty) {
        add_history(line);
    }
    if (is_first) {
        if (is_empty) {
            return true;
        }
        if (line[blanks] == '.') {
            if (strncmp(line + blanks, ".quit", 5) == 0 ||
                strncmp(line + blanks, ".exit", 5) == 0) {
                return false;
            }
            (void)sql_dot_run(str_of(line + blanks));
            return true;
        }
    }
    query = mem_printf("%.*s%s%s", STR_ARG(prompt.query), is_first ? "" : "\n",
                       line);
    prompt_forget();
    prompt.query = str_of(query);
    if (prompt_is_complete(is_first, is_empty)) {
        prompt_query(job, prompt.query);
        prompt_forget();
    }
    return true;
}

static int prompt_edit(const struct sql_job *job)
{
    char *history = prompt_history_path();
    bool goes_on = true;
    char *line;

    puts("Type a query, .tables, .help or .quit.");
    prompt_open(history);
    while (goes_on && (line = prompt_read()) != NULL) {
        goes_on = prompt_take(job, line);
        free(line); /* libedit's */
    }
    if (goes_on) {
        fputc('\n', stdout); /* Ctrl-D leaves the line open */
    }
    prompt_save(history);
    prompt_forget();
    arena_reset(&prompt.arena);
    mem_free(history);
    return ARGS_DONE;
}

/* All of standard input, as one text. */
static int prompt_pipe(const struct sql_job *job)
{
    struct lines lines = {.fd = STDIN_FILENO};
    struct why why = {{0}};
    char *text = NULL;
    size_t bytes = 0;
    enum err err = ERR_NONE;
    struct str line;
    int code;

    while (!err && !lines.over) {
        err = lines_read(&lines, &why);
        while (!err && lines_take(&lines, &line)) {
            text = mem_realloc(text, bytes + line.len + 1);
            memcpy(text + bytes, line.ptr, line.len);
            text[bytes + line.len] = '\n';
            bytes += line.len + 1;
        }
    }
    code = err ? cli_failed(&why) : sql_job_run(job, str_sub(text, bytes));
    lines_free(&lines);
    mem_free(text);
    return code;
}

int sql_prompt_run(const struct sql_job *job)
{
    return isatty(STDIN_FILENO) ? prompt_edit(job) : prompt_pipe(job);
}
