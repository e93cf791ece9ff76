/* schema_verb.c - schema list and schema show. */
#include "tools/cli/print.h"
#include "tools/schema/schema_client.h"
#include "tools/schema/schema_commands.h"
#include <inttypes.h>

enum { PAGE_SUBJECTS = 1024, INDENT_MAX = 20 };

/* Begins the row of a version with the members that both commands print. */
static struct json schema_begin_row(const struct jsontree *version)
{
    return JSON_BEGIN(stdout,
                      JSON_TREE("subject", jsontree_member(version, "subject")),
                      JSON_TEXT("type", schema_client_type(version)),
                      JSON_TREE("version", jsontree_member(version, "version")),
                      JSON_TREE("id", jsontree_member(version, "id")));
}

static void list_add(const struct args *args, struct print_table *table,
                     const struct jsontree *version)
{
    struct str cells[] = {
        jsontree_member(version, "subject")->text, schema_client_type(version),
        arena_printf(args->arena, "%" PRId64,
                     jsontree_number(version, "version")),
        arena_printf(args->arena, "%" PRId64, jsontree_number(version, "id"))};

    if (args_has(args, "json")) {
        struct json row = schema_begin_row(version);

        jsonwrite_end_row(&row);
    } else {
        print_table_add(table, cells);
    }
}

int schema_verb_list(const struct args *args)
{
    struct cli cli = {.args = args};
    struct print_table table = {.arena = args->arena,
                                .titles = {"SUBJECT", "TYPE", "VERSION", "ID"},
                                .columns = 4};
    struct str prefix =
        str_of(args->operand_count > 0 ? args->operands[0] : "");
    struct str all =
        registry_script_target(args->arena, "/schemas?subjectPrefix=", prefix,
                               "&latestOnly=true&original=true");
    size_t count = 0;

    for (size_t wanted = 0, limit = PAGE_SUBJECTS; count == wanted;) {
        struct str target = arena_printf(args->arena, "%s&offset=%zu&limit=%zu",
                                         all.ptr, count, limit);
        struct schema_answer page =
            schema_client_send(&cli, "GET", target, STR_NULL);

        if (page.error == SCHEMA_TOO_LARGE && limit > 1) {
            limit /= 4;
            continue;
        }
        wanted += limit;
        schema_client_need(&cli, page);
        for (const struct jsontree *at = page.body->first; at; at = at->next) {
            list_add(args, &table, at);
            count++;
        }
    }
    if (cli_is_ok(&cli) && !args_has(args, "json")) {
        if (count > 0) {
            print_table_out(&table, stdout);
        } else if (prefix.len > 0) {
            printf("no subject begins with \"%s\"\n", prefix.ptr);
        } else {
            puts("no schemas yet: producers register them, or `schemas` in "
                 "config.lua does");
        }
    }
    return cli_end(&cli);
}

/* Clients register JSON as one line. */
static void show_print_indented(struct str json)
{
    bool is_in_text = false;
    int depth = 0;

    for (size_t i = 0; i < json.len; i++) {
        char c = json.ptr[i];
        int next = i + 1 < json.len ? (unsigned char)json.ptr[i + 1] : 0;

        if (is_in_text || c == '"') {
            putchar(c);
            is_in_text = is_in_text != (c == '"');
            if (c == '\\' && next != 0) {
                putchar(json.ptr[++i]);
            }
        } else if ((c == '{' && next == '}') || (c == '[' && next == ']')) {
            printf("%c%c", c, json.ptr[++i]);
        } else if (c == '{' || c == '[' || c == ',') {
            depth += c != ',';
            printf("%c\n%*s", c, 2 * MIN(depth, INDENT_MAX), "");
        } else if (c == '}' || c == ']') {
            depth--;
            printf("\n%*s%c", 2 * MIN(depth, INDENT_MAX), "", c);
        } else if (c != ' ') {
            printf("%c%s", c, c == ':' ? " " : "");
        }
    }
    putchar('\n');
}

static void show_print_text(struct str text)
{
    if (text.len > 0 && text.ptr[0] == '{' &&
        memchr(text.ptr, '\n', text.len) == NULL) {
        show_print_indented(text);
        return;
    }
    for (size_t i = 0; i < text.len; i++) {
        if (text.ptr[i] != '\r') {
            putchar(text.ptr[i]);
        }
    }
    fputs(text.len == 0 || text.ptr[text.len - 1] == '\n' ? "" : "\n", stdout);
}

static void show_print(const struct jsontree *version,
                       const struct jsontree *numbers, struct str level,
                       struct str mode)
{
    const struct jsontree *at;

    printf("%.*s, version %" PRId64 ": %.*s, id %" PRId64 "\nversions:",
           STR_ARG(jsontree_member(version, "subject")->text),
           jsontree_number(version, "version"),
           STR_ARG(schema_client_type(version)),
           jsontree_number(version, "id"));
    for (at = numbers->first; at; at = at->next) {
        printf(" %" PRId64, at->whole);
    }
    printf("\ncompatibility: %.*s\nmode: %.*s\n", STR_ARG(level),
           STR_ARG(mode));
    for (at = jsontree_member(version, "references")->first; at;
         at = at->next) {
        fputs("reference: ", stdout);
        print_field(stdout, jsontree_member(at, "name")->text);
        printf(" = %.*s, version %" PRId64 "\n",
               STR_ARG(jsontree_member(at, "subject")->text),
               jsontree_number(at, "version"));
    }
    putchar('\n');
    show_print_text(jsontree_member(version, "schema")->text);
}

static const struct jsontree *show_get(struct cli *cli, const char *before,
                                       const char *after)
{
    struct str target = registry_script_target(
        cli->args->arena, before, str_of(cli->args->operands[0]), after);

    return schema_client_need(cli,
                              schema_client_send(cli, "GET", target, STR_NULL));
}

int schema_verb_show(const struct args *args)
{
    struct cli cli = {.args = args};
    const struct jsontree *version =
        schema_client_latest(&cli, str_of(args->operands[0]), false);
    const struct jsontree *numbers = show_get(&cli, "/subjects/", "/versions");
    const struct jsontree *level =
        jsontree_member(show_get(&cli, "/config/", "?defaultToGlobal=true"),
                        "compatibilityLevel");
    const struct jsontree *mode = jsontree_member(
        show_get(&cli, "/mode/", "?defaultToGlobal=true"), "mode");

    if (args->operand_count > 1) {
        struct str rest = registry_script_target(args->arena, "/versions/",
                                                 str_of(args->operands[1]), "");

        if (args->operands[1][0] == '\0') {
            cli_misuse(&cli, "the version is empty");
        }
        version = show_get(&cli, "/subjects/", rest.ptr);
    }
    if (cli_is_ok(&cli) && args_has(args, "json")) {
        const struct jsontree *references =
            jsontree_member(version, "references");
        struct json row = schema_begin_row(version);

        JSON_ADD(&row, JSON_TREE("versions", numbers),
                 JSON_TREE("compatibility", level), JSON_TREE("mode", mode),
                 references->first ? JSON_TREE("references", references)
                                   : JSON_ARRAY("references", JSON_NONE),
                 JSON_TREE("schema", jsontree_member(version, "schema")));
        jsonwrite_end_row(&row);
    } else if (cli_is_ok(&cli)) {
        show_print(version, numbers, level->text, mode->text);
    }
    return cli_end(&cli);
}
