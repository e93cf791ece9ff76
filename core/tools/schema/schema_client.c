/* schema_client.c - see schema_client.h. */
#include "tools/schema/schema_client.h"

#include "tools/client/ask.h"

struct schema_answer schema_client_send(struct cli *cli, const char *method,
                                        struct str target, struct str body)
{
    static const struct jsontree empty;
    struct schema_answer answer = {
        .error = -1, .message = STR_LIT(""), .body = &empty};
    const struct registry_request request = {
        .method = str_of(method), .target = target, .body = body};
    struct arena *arena = cli->args->arena;
    struct registry_answer reply;
    struct jsontree *tree;

    if (!cli_find_place(cli) ||
        !cli_check(cli, ask_registry(cli->place, &request, arena, &reply,
                                     &cli->why)) ||
        !cli_check(cli, jsontree_parse(reply.body, arena, &tree, &cli->why))) {
        return answer;
    }
    if (reply.status == 200) {
        return (struct schema_answer){.message = STR_LIT(""), .body = tree};
    }
    answer.error = jsontree_number(tree, "error_code");
    answer.message = jsontree_bytes(tree, "message", arena);
    answer.reason = jsontree_bytes(tree, "reason", arena);
    answer.reason = answer.reason.len > 0 ? answer.reason : answer.message;
    answer.line = jsontree_number(tree, "line");
    answer.needs_reference = jsontree_member(tree, "needs_reference")->whole;
    if (reply.status == 403 || reply.status == 503) {
        schema_client_need(cli, answer);
    }
    return answer;
}

const struct jsontree *schema_client_need(struct cli *cli,
                                          struct schema_answer answer)
{
    if (answer.error != 0) {
        cli_fail(cli, "%s", answer.message.ptr);
    }
    return answer.body;
}

/* Prefers the subject of a topic's values. Null: no subject is similar. */
static struct str client_guess(struct cli *cli, struct str typed)
{
    struct str usual =
        arena_printf(cli->args->arena, "%.*s-value", STR_ARG(typed));
    struct schema_answer all =
        schema_client_send(cli, "GET", STR_LIT("/subjects"), STR_NULL);
    struct args_guess guess = {.typed = typed};

    for (const struct jsontree *at = all.body->first; at; at = at->next) {
        if (str_eq(at->text, usual)) {
            return usual;
        }
        args_guess(&guess, at->text, at->text);
    }
    return guess.nearest;
}

const struct jsontree *schema_client_latest(struct cli *cli, struct str subject,
                                            bool may_be_new)
{
    struct str target = registry_script_target(cli->args->arena, "/subjects/",
                                               subject, "/versions/latest");
    struct schema_answer answer;

    if (subject.len == 0) {
        cli_misuse(cli, "the subject is empty");
    }
    answer = schema_client_send(cli, "GET", target, STR_NULL);
    if (answer.error == SCHEMA_NO_SUBJECT && may_be_new) {
        return answer.body;
    }
    if (answer.error == SCHEMA_NO_SUBJECT) {
        struct str meant = client_guess(cli, subject);

        if (str_is_null(meant)) {
            cli_fail(cli, "%s: see `tidemark schema list`", answer.message.ptr);
        } else {
            cli_fail(cli, "%s; did you mean \"%.*s\"?", answer.message.ptr,
                     STR_ARG(meant));
        }
    }
    return schema_client_need(cli, answer);
}

struct str schema_client_type(const struct jsontree *version)
{
    struct str type = jsontree_member(version, "schemaType")->text;

    return type.len > 0 ? type : STR_LIT("AVRO");
}
