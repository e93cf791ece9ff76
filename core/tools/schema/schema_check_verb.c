/* schema_check_verb.c - schema check: tests a file against a subject. */
#include "base/memtext.h"
#include "plugin/lua/data_file.h"
#include "tools/cli/print.h"
#include "tools/schema/schema_client.h"
#include "tools/schema/schema_commands.h"
#include <inttypes.h>
#include <strings.h>

static struct str check_type(const char *path, const struct jsontree *latest)
{
    const char *dot = strrchr(path, '.');

    if (dot != NULL && strcasecmp(dot, ".avsc") == 0) {
        return STR_LIT("AVRO");
    }
    return dot != NULL && strcasecmp(dot, ".proto") == 0
               ? STR_LIT("PROTOBUF")
               : schema_client_type(latest);
}

/* Adds the references of --reference, and the inherited ones that it leaves. */
static void check_add_references(struct cli *cli,
                                 const struct jsontree *inherited,
                                 struct json *list)
{
    size_t count;
    const char *const *given = args_values(cli->args, "reference", &count);
    struct str *names = arena_array(cli->args->arena, count, sizeof(*names));

    for (size_t i = 0; i < count; i++) {
        const char *sign = strchrnul(given[i], '=');

        names[i] = str_sub(given[i], (size_t)(sign - given[i]));
        if (sign[0] == '\0' || names[i].len == 0) {
            cli_misuse(cli, "--reference: \"%s\" is not NAME=SUBJECT",
                       given[i]);
        } else if (sign[1] != '\0') {
            JSON_ADD(list, JSON_OBJECT(NULL, JSON_TEXT("name", names[i]),
                                       JSON_WORD("subject", sign + 1),
                                       JSON_NUMBER("version", -1)));
        }
    }
    for (const struct jsontree *at = inherited; at; at = at->next) {
        bool is_given = false;

        for (size_t i = 0; i < count; i++) {
            is_given |= str_eq(names[i], jsontree_member(at, "name")->text);
        }
        JSON_ADD(list, JSON_IF(!is_given, JSON_TREE(NULL, at)));
    }
}

/* The body of a registration of the file. */
static struct str check_read_body(struct cli *cli, const char *path,
                                  const struct jsontree *latest)
{
    struct str type = check_type(path, latest);
    bool inherits = str_eq(type, schema_client_type(latest));
    struct data_file file;
    struct memtext text;
    struct json body;
    struct json list;
    struct str result;

    if (!cli_is_ok(cli) ||
        !cli_check(cli, data_file_read(disk_real(), path, cli->args->arena,
                                       &file, &cli->why))) {
        return STR_NULL;
    }
    if (file.is_binary) {
        cli_fail(cli, "%s is not text: give the schema's source, in UTF-8",
                 path);
    }
    body = JSON_BEGIN(memtext_open(&text), JSON_TEXT("schema", file.text),
                      JSON_TEXT("schemaType", type));
    list = jsonwrite_array(&body, "references");
    check_add_references(
        cli, inherits ? jsontree_member(latest, "references")->first : NULL,
        &list);
    jsonwrite_end(&list);
    jsonwrite_end(&body);
    result = arena_str(cli->args->arena, memtext_get(&text));
    memtext_free(&text);
    return result;
}

/* version: the subject's version that equals the file, or -1. */
static void check_print(const struct args *args, int64_t version,
                        const struct jsontree *problems)
{
    const char *subject = args->operands[0];
    const char *path = args->operands[1];

    if (args_has(args, "json")) {
        JSON_ROW(stdout, JSON_WORD("subject", subject), JSON_WORD("file", path),
                 JSON_BOOL("compatible", problems->first == NULL),
                 JSON_NUMBER_OR_NULL("version", version),
                 problems->first ? JSON_TREE("problems", problems)
                                 : JSON_ARRAY("problems", JSON_NONE));
    } else if (version > 0) {
        printf("%s is already version %" PRId64 " of %s\n", path, version,
               subject);
    } else {
        printf("%s is %scompatible with %s\n", path,
               problems->first ? "in" : "", subject);
        for (const struct jsontree *at = problems->first; at; at = at->next) {
            fputs("  ", stdout);
            print_field(stdout, at->text);
            putchar('\n');
        }
    }
}

int schema_verb_check(const struct args *args)
{
    struct cli cli = {.args = args};
    struct str subject = str_of(args->operands[0]);
    const char *path = args->operands[1];
    const struct jsontree *latest = schema_client_latest(&cli, subject);
    struct str body = check_read_body(&cli, path, latest);
    struct str target =
        registry_script_target(args->arena, "/subjects/", subject, "");
    /* A producer may use any live version, whatever has followed it. */
    struct schema_answer answer =
        schema_client_send(&cli, "POST", target, body);
    const struct jsontree *problems;

    if (answer.error != 0) {
        target = arena_printf(
            args->arena, "/compatibility%s/versions?verbose=true", target.ptr);
        answer = schema_client_send(&cli, "POST", target, body);
    }
    problems = jsontree_member(answer.body, "messages");
    if (answer.error == 0) {
        check_print(args, jsontree_number(answer.body, "version"), problems);
        cli_take_code(&cli, problems->first ? ARGS_FAILED : ARGS_DONE);
    } else if (!str_eq(check_type(path, latest), schema_client_type(latest))) {
        cli_fail(&cli, "%s is %s, but the subject is %s: check both names",
                 path, check_type(path, latest).ptr,
                 schema_client_type(latest).ptr);
    } else if (answer.line > 0) {
        cli_fail(&cli, "%s:%" PRId64 ": %s%s", path, answer.line,
                 answer.reason.ptr,
                 answer.needs_reference ? " (--reference NAME=SUBJECT)" : "");
    } else {
        cli_fail(&cli, "%s: %s", path, answer.message.ptr);
    }
    return cli_end(&cli);
}
