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

static int dot_tables(struct arena *arena)
{
    struct print_table table = {
        .arena = arena, .titles = {"table", "holds"}, .columns = 2};

    for (const struct page_table *at = page_tables(arena); at != NULL;
         at = at->next) {
        struct str cells[] = {at->name, dot_sentence(at->about)};

        print_table_add(&table, cells);
    }
    print_table_out(&table, stdout);
    return ARGS_DONE;
}

static void dot_print_schema(struct arena *arena,
                             const struct page_table *table)
{
    struct print_table columns = {
        .arena = arena, .titles = {"column", "is"}, .columns = 2};

    printf("%s: %.*s\n\n", table->name.ptr, STR_ARG(table->about));
    for (const struct page_column *at = table->columns; at != NULL;
         at = at->next) {
        struct str cells[] = {at->name, at->about};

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
