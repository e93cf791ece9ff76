/* registry_verb.c - see registry_verb.h. */
#include "server/registry/registry_verb.h"

#include "base/memtext.h"
#include "io/net/line_server.h"
#include "server/registry/registry_private.h"

/* It leaves room for the line that ends the answer. */
enum { ROW_BYTES_MAX = LINE_SERVER_OUTPUT_BYTES_MAX - 1024 };

/* In the arena of the admin call. */
struct registry_verb {
    struct registry_call call;
    struct admin_call *admin;
};

/* As for all verbs, the ACLs decide in every mode. */
static bool registry_verb_allows(struct registry_call *call,
                                 enum registry_right right, struct str subject,
                                 struct why *why)
{
    const struct admin_call *admin =
        container_of(call, struct registry_verb, call)->admin;
    struct registry_caller caller = {admin->options->controller,
                                     admin->principal, admin->peer,
                                     AUTH_MODE_ENFORCE};

    if (admin->origin != ADMIN_FROM_CLIENT) {
        why_set(why, ERR_INVALID,
                "the console only reads schemas: use `tidemark apply` or the "
                "REST API for changes");
        return false;
    }
    return registry_rights_allow(&caller, right, subject, why);
}

static void registry_verb_done(struct registry_call *call,
                               const struct registry_answer *answer)
{
    struct admin_call *admin =
        container_of(call, struct registry_verb, call)->admin;
    struct memtext row;

    JSON_ROW(memtext_open(&row), JSON_NUMBER("status", answer->status),
             JSON_TEXT("body", answer->body));
    if (memtext_get(&row).len > ROW_BYTES_MAX) {
        JSON_ROW(admin->out, JSON_NUMBER("status", 422),
                 JSON_WORD("body", "{\"error_code\":42209,\"message\":\"the "
                                   "answer is too large: ask for less\"}"));
    } else {
        fwrite(row.text, 1, row.bytes, admin->out);
    }
    admin_done(admin);
    memtext_free(&row);
}

static void registry_verb_run(struct admin_call *admin)
{
    struct registry_verb *verb = ARENA_NEW(&admin->arena, struct registry_verb);
    struct registry_request request = {
        .method = admin_text(admin, "method"),
        .target = admin_text(admin, "target"),
        .body = admin_text(admin, "body"),
        .is_declared = jsontree_member(admin->request, "declared")->whole != 0};

    if (request.method.len == 0 || request.target.len == 0 ||
        (admin_member(admin, "body") != NULL && str_is_null(request.body))) {
        admin_fail(admin, "the request needs texts as \"method\" and "
                          "\"target\", and may have a text as \"body\"");
        return;
    }
    verb->admin = admin;
    verb->call = (struct registry_call){.request = request,
                                        .by = admin_author(admin),
                                        .allows = registry_verb_allows,
                                        .done = registry_verb_done};
    registry_call_start(admin->options->registry, &verb->call);
}

/* It is never relayed: another broker would not know that a console asks. */
const struct admin_verb registry_verbs[] = {
    {"registry.request",
     "Answers a request of the schema registry's REST API with its status and "
     "body. Reads \"method\", \"target\", \"body\" and \"declared\".",
     registry_verb_run, ADMIN_UNRELAYED, ADMIN_PER_ITEM | ADMIN_CONSOLE_READS},
    {0},
};
