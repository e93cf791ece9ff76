/* schema_file_verb.c - schema check and schema register: test a file against a
 * subject, and make it a version. */
#include "base/jsonscan.h"
#include "base/memtext.h"
#include "plugin/lua/data_file.h"
#include "tools/cli/print.h"
#include "tools/schema/schema_client.h"
#include "tools/schema/schema_commands.h"
#include <inttypes.h>
#include <strings.h>

struct schema_file {
    const char *path;
    const struct jsontree *latest; /* empty for a new subject */
    struct str text;
    struct str type;
    struct str body;   /* of its registration */
    struct str target; /* "/subjects/SUBJECT" */
};

static bool file_has(const struct schema_file *file, const char *member)
{
    struct jsonscan_value value;
    bool failed;

    return jsonscan_find(file->text, str_of(member), &value, &failed);
}

/* The type by --type, the file's name, the subject or the content, in this
 * order. Null: none of them tells it. */
static struct str file_find_type(struct cli *cli,
                                 const struct schema_file *file)
{
    const char *given = args_value(cli->args, "type");
    const char *dot = strrchr(file->path, '.');

    if (given != NULL) {
        for (int i = 0; i < REGISTRY_TYPES; i++) {
            const char *name = registry_type_name((enum registry_type)i);

            if (strcasecmp(given, name) == 0) {
                return str_of(name);
            }
        }
        cli_misuse(cli, "--type: expected avro, protobuf or json, got \"%s\"",
                   given);
    }
    if (dot != NULL && strcasecmp(dot, ".avsc") == 0) {
        return STR_LIT("AVRO");
    }
    if (dot != NULL && strcasecmp(dot, ".proto") == 0) {
        return STR_LIT("PROTOBUF");
    }
    if (file->latest->first != NULL) {
        return schema_client_type(file->latest);
    }
    if (file_has(file, "fields") || file_has(file, "symbols")) {
        return STR_LIT("AVRO");
    }
    return file_has(file, "$schema") || file_has(file, "properties")
               ? STR_LIT("JSON")
               : STR_NULL;
}

static bool file_changes_type(const struct schema_file *file)
{
    return file->latest->first != NULL &&
           !str_eq(file->type, schema_client_type(file->latest));
}

/* Whether the file keeps a reference of the latest version. Only Protobuf must
 * spell out the names of those that it uses. */
static bool file_inherits(const struct schema_file *file, struct str name)
{
    return !file_changes_type(file) &&
           (!str_eq(file->type, STR_LIT("PROTOBUF")) ||
            memmem(file->text.ptr, file->text.len, name.ptr, name.len) != NULL);
}

/* Adds the references of --reference, and the inherited ones that it leaves. */
static void file_add_references(struct cli *cli, const struct schema_file *file,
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
    for (const struct jsontree *at =
             jsontree_member(file->latest, "references")->first;
         at; at = at->next) {
        struct str name = jsontree_member(at, "name")->text;
        bool is_kept = file_inherits(file, name);

        for (size_t i = 0; i < count; i++) {
            is_kept &= !str_eq(names[i], name);
        }
        JSON_ADD(list, JSON_IF(is_kept, JSON_TREE(NULL, at)));
    }
}

/* Reads the operands SUBJECT and FILE. Returns cli_is_ok(). */
static bool file_load(struct cli *cli, bool may_be_new,
                      struct schema_file *file)
{
    struct arena *arena = cli->args->arena;
    struct str subject = str_of(cli->args->operands[0]);
    struct data_file data;
    struct memtext text;
    struct json body;
    struct json list;

    *file = (struct schema_file){
        .path = cli->args->operands[1],
        .latest = schema_client_latest(cli, subject, may_be_new),
        .target = registry_script_target(arena, "/subjects/", subject, "")};
    if (!cli_is_ok(cli) ||
        !cli_check(cli, data_file_read(disk_real(), file->path, arena, &data,
                                       &cli->why))) {
        return false;
    }
    file->text = data.text;
    file->type = file_find_type(cli, file);
    if (data.is_binary) {
        cli_fail(cli, "%s is not text: give the schema's source, in UTF-8",
                 file->path);
    } else if (str_is_null(file->type)) {
        cli_misuse(
            cli,
            "cannot tell the type of %s: add --type avro, protobuf or json",
            file->path);
    }
    body = JSON_BEGIN(memtext_open(&text), JSON_TEXT("schema", file->text),
                      JSON_TEXT("schemaType", file->type));
    list = jsonwrite_array(&body, "references");
    file_add_references(cli, file, &list);
    jsonwrite_end(&list);
    jsonwrite_end(&body);
    file->body = arena_str(arena, memtext_get(&text));
    memtext_free(&text);
    return cli_is_ok(cli);
}

/* Fails the command because the registry has refused the file. */
static void file_fail(struct cli *cli, const struct schema_file *file,
                      struct schema_answer answer)
{
    if (file_changes_type(file)) {
        cli_fail(cli, "%s is %s, but the subject is %s: check both names",
                 file->path, file->type.ptr,
                 schema_client_type(file->latest).ptr);
    } else if (answer.line > 0) {
        cli_fail(cli, "%s:%" PRId64 ": %s%s", file->path, answer.line,
                 answer.reason.ptr,
                 answer.needs_reference ? " (--reference NAME=SUBJECT)" : "");
    } else {
        cli_fail(cli, "%s: %s", file->path, answer.message.ptr);
    }
}

/* Returns the subject's version that equals the file, or else the result of the
 * test for compatibility. A producer may use any live version, whatever has
 * followed it. */
static const struct jsontree *file_test(struct cli *cli,
                                        const struct schema_file *file)
{
    struct schema_answer answer =
        schema_client_send(cli, "POST", file->target, file->body);

    if (answer.error != 0) {
        struct str target = arena_printf(
            cli->args->arena, "/compatibility%s/versions?verbose=true",
            file->target.ptr);

        answer = schema_client_send(cli, "POST", target, file->body);
    }
    if (answer.error != 0) {
        file_fail(cli, file, answer);
    } else if (jsontree_member(answer.body, "warning")->text.len > 0) {
        fprintf(stderr, "warning: %s\n",
                jsontree_bytes(answer.body, "warning", cli->args->arena).ptr);
    }
    return answer.body;
}

static void file_print_problems(FILE *out, const struct jsontree *problems)
{
    for (const struct jsontree *at = problems->first; at; at = at->next) {
        fputs("  ", out);
        print_field(out, at->text);
        fputc('\n', out);
    }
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
        file_print_problems(stdout, problems);
    }
}

int schema_verb_check(const struct args *args)
{
    struct cli cli = {.args = args};
    const struct jsontree *result;
    struct schema_file file;

    if (!file_load(&cli, false, &file)) {
        return cli_end(&cli);
    }
    result = file_test(&cli, &file);
    if (cli_is_ok(&cli)) {
        const struct jsontree *problems = jsontree_member(result, "messages");

        check_print(args, jsontree_number(result, "version"), problems);
        cli_take_code(&cli, problems->first ? ARGS_FAILED : ARGS_DONE);
    }
    return cli_end(&cli);
}

/* Our requests override the mode, as `apply` must. So this checks it. */
static void register_check_mode(struct cli *cli)
{
    const char *subject = cli->args->operands[0];
    struct str target = registry_script_target(
        cli->args->arena, "/mode/", str_of(subject), "?defaultToGlobal=true");
    const struct jsontree *answer = schema_client_need(
        cli, schema_client_send(cli, "GET", target, STR_NULL));

    if (str_eq(jsontree_member(answer, "mode")->text, STR_LIT("READONLY"))) {
        cli_fail(cli,
                 "subject \"%s\" has the mode READONLY: put the schema into "
                 "config.lua, and run `tidemark apply`",
                 subject);
    }
}

/* Returns the new version. */
static const struct jsontree *register_add(struct cli *cli,
                                           const struct schema_file *file,
                                           const struct jsontree *problems)
{
    struct str target =
        arena_printf(cli->args->arena, "%s/versions", file->target.ptr);
    struct schema_answer answer;

    if (problems->first != NULL) {
        cli_fail(cli, "%s is incompatible with %s, and was not registered",
                 file->path, cli->args->operands[0]);
        file_print_problems(stderr, problems);
    }
    register_check_mode(cli);
    answer = schema_client_send(cli, "POST", target, file->body);
    if (answer.error != 0) {
        file_fail(cli, file, answer);
    }
    return answer.body;
}

static void register_print(const struct args *args,
                           const struct schema_file *file,
                           const struct jsontree *version, bool is_new)
{
    int64_t number = jsontree_number(version, "version");
    int64_t id = jsontree_number(version, "id");

    if (args_has(args, "json")) {
        JSON_ROW(stdout, JSON_WORD("subject", args->operands[0]),
                 JSON_TEXT("type", file->type), JSON_NUMBER("version", number),
                 JSON_NUMBER("id", id), JSON_BOOL("new", is_new));
    } else {
        printf("%s is %s version %" PRId64 " of %s: %s, id %" PRId64 "\n",
               file->path, is_new ? "now" : "already", number,
               args->operands[0], file->type.ptr, id);
    }
}

int schema_verb_register(const struct args *args)
{
    struct cli cli = {.args = args};
    const struct jsontree *result;
    struct schema_file file;
    bool is_new;

    if (!file_load(&cli, true, &file)) {
        return cli_end(&cli);
    }
    result = file_test(&cli, &file);
    is_new = jsontree_number(result, "version") < 0;
    if (is_new) {
        result = register_add(&cli, &file, jsontree_member(result, "messages"));
    }
    if (cli_is_ok(&cli)) {
        register_print(args, &file, result, is_new);
    }
    return cli_end(&cli);
}
