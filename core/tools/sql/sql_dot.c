/* sql_dot.c - tells what tables there are, from core/docs/reference/sql.md. */
#include "tools/sql/sql_dot.h"

#include "base/args.h"
#include "tools/cli/print.h"
#include "tools/sql/page.h"

#include <ctype.h>

/* The first sentence of a text, without its end. */
static struct str dot_sentence(struct str text)
{
    for (size_t i = 0; i < text.len; i++) {
        if (text.ptr[i] == '\n' ||
            (text.ptr[i] == '.' &&
             (i + 1 == text.len || text.ptr[i + 1] == ' '))) {
            return str_sub(text.ptr, i);
        }
    }
    return text;
}

/* The text without Markdown's backticks and links: "[view](views.md)". */
static struct str dot_plain(struct arena *arena, struct str text)
{
    char *out = arena_alloc(arena, text.len + 1);
    size_t bytes = 0;
    bool is_code = false;

    for (size_t i = 0; i < text.len; i++) {
        if (text.ptr[i] == '`') {
            is_code = !is_code;
        } else if (!is_code && text.ptr[i] == ']') {
            while (i < text.len && text.ptr[i] != ')') {
                i++;
            }
        } else if (is_code || text.ptr[i] != '[') {
            out[bytes++] = text.ptr[i];
        }
    }
    return str_sub(out, bytes);
}

/* .tables lists these first. */
static const char *const dot_common[] = {
    "records", "topics",  "partitions", "topic_configs", "lag",
    "groups",  "members", "offsets",    "brokers",       "connections"};

static bool dot_is_common(struct str name)
{
    for (size_t i = 0; i < ARRAY_COUNT(dot_common); i++) {
        if (str_eq(name, str_of(dot_common[i]))) {
            return true;
        }
    }
    return false;
}

static void dot_add_table(struct print_table *out,
                          const struct page_table *table)
{
    struct str cells[] = {table->name,
                          dot_sentence(dot_plain(out->arena, table->about))};

    print_table_add(out, cells);
}

static int dot_tables(struct arena *arena)
{
    const struct page_table *tables = page_tables(arena);
    struct print_table table = {
        .arena = arena, .titles = {"table", "holds"}, .columns = 2};

    for (size_t i = 0; i < ARRAY_COUNT(dot_common); i++) {
        dot_add_table(&table, page_find(tables, str_of(dot_common[i])));
    }
    for (const struct page_table *at = tables; at != NULL; at = at->next) {
        if (!dot_is_common(at->name)) {
            dot_add_table(&table, at);
        }
    }
    print_table_out(&table, stdout);
    return ARGS_DONE;
}

static void dot_print_schema(struct arena *arena,
                             const struct page_table *table)
{
    struct print_table columns = {
        .arena = arena, .titles = {"column", "is"}, .columns = 2};

    printf("%s: %s\n\n", table->name.ptr, dot_plain(arena, table->about).ptr);
    for (const struct page_column *at = table->columns; at != NULL;
         at = at->next) {
        struct str cells[] = {at->name, dot_plain(arena, at->about)};

        print_table_add(&columns, cells);
    }
    print_table_out(&columns, stdout);
}

/* name: empty: all tables. */
static int dot_schema(struct arena *arena, struct str name)
{
    const struct page_table *tables = page_tables(arena);
    const struct page_table *found = page_find(tables, name);
    struct args_guess guess = {.typed = name};

    if (name.len == 0) {
        for (; tables != NULL; tables = tables->next) {
            dot_print_schema(arena, tables);
            fputs(tables->next == NULL ? "" : "\n", stdout);
        }
        return ARGS_DONE;
    }
    if (found != NULL) {
        dot_print_schema(arena, found);
        return ARGS_DONE;
    }
    for (; tables != NULL; tables = tables->next) {
        args_guess(&guess, tables->name, tables->name);
    }
    fputs("tidemark: there is no table \"", stderr);
    print_text(stderr, name);
    if (str_is_null(guess.nearest)) {
        fputs("\"; .tables lists all\n", stderr);
    } else {
        fprintf(stderr, "\"; did you mean \"%s\"?\n", guess.nearest.ptr);
    }
    return ARGS_FAILED;
}

static int dot_help(void)
{
    puts("select ...        a query; one of several lines ends with \";\"\n"
         ".tables           the tables, and what they hold\n"
         ".schema [TABLE]   the columns of a table, and what they are\n"
         ".help             this list\n"
         ".quit             the end; so does Ctrl-D\n"
         "\n"
         "Tab completes names. Ctrl-C ends a query that runs.\n"
         "\n"
         "examples:\n"
         "  select * from lag where lag > 0 order by lag desc\n"
         "  select topic, sum(bytes) from partitions group by topic\n"
         "  select * from config_history where at > ago('7d')");
    return ARGS_DONE;
}

/* Takes the next word. */
static struct str dot_word(struct str *line)
{
    size_t begin = 0;
    size_t end;
    struct str word;

    while (begin < line->len && isspace((unsigned char)line->ptr[begin])) {
        begin++;
    }
    for (end = begin;
         end < line->len && !isspace((unsigned char)line->ptr[end]);) {
        end++;
    }
    word = str_sub(line->ptr + begin, end - begin);
    *line = str_sub(line->ptr + end, line->len - end);
    return word;
}

int sql_dot_run(struct str line)
{
    struct str command = dot_word(&line);
    struct str operand = dot_word(&line);
    struct arena arena = {0};
    int code;

    if (str_eq(command, STR_LIT(".tables"))) {
        code = dot_tables(&arena);
    } else if (str_eq(command, STR_LIT(".schema"))) {
        code = dot_schema(&arena, operand);
    } else if (str_eq(command, STR_LIT(".help"))) {
        code = dot_help();
    } else {
        fputs("tidemark: there is no command \"", stderr);
        print_text(stderr, command);
        fputs("\"; .help lists all\n", stderr);
        code = ARGS_MISUSED;
    }
    arena_reset(&arena);
    return code;
}
