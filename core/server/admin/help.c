/* help.c - the verbs "help" and "rights", which tell what a caller can do. */
#include "server/admin/admin_private.h"

enum { HELP_NAMES_MAX = 100 };

/* NULL: the console does not serve the verb. */
static const char *help_console(enum admin_right right)
{
    if ((right & ADMIN_CONSOLE_CHANGES) != 0) {
        return "changes";
    }
    return (right & ADMIN_CONSOLE_READS) != 0 ? "reads" : NULL;
}

static void admin_help(struct admin_call *call)
{
    const struct admin_verb *const *tables = call->options->verbs;

    for (size_t i = 0; tables[i] != NULL; i++) {
        for (const struct admin_verb *verb = tables[i]; verb->name != NULL;
             verb++) {
            ADMIN_ROW(call, JSON_WORD("verb", verb->name),
                      JSON_WORD("about", verb->about),
                      JSON_WORD("right", rights_name(verb->right)),
                      JSON_WORD("console", help_console(verb->right)));
        }
    }
    admin_done(call);
}

static void help_write_rights(struct admin_call *call, enum acl_resource type,
                              struct str name)
{
    struct json row = JSON_BEGIN(
        call->out, JSON_WORD("resource_type", acl_resource_name(type)),
        JSON_TEXT("resource", name));
    struct json list = jsonwrite_array(&row, "operations");

    for (enum acl_operation it = ACL_READ; it <= ACL_ALTER_CONFIGS; it++) {
        if (admin_allows(call, (struct access){it, type, name})) {
            JSON_ADD(&list, JSON_WORD(NULL, acl_operation_name(it)));
        }
    }
    jsonwrite_end(&list);
    admin_end_row(call, &row);
}

/* False: the member for this type is not a short array of names. */
static bool help_write_named(struct admin_call *call, enum acl_resource type)
{
    const struct jsontree *names = jsontree_member(
        jsontree_member(call->request, "names"), acl_resource_name(type));

    if (names->kind == JSONTREE_NULL) {
        return true;
    }
    if (names->kind != JSONTREE_ARRAY ||
        members_count(names) > HELP_NAMES_MAX) {
        return false;
    }
    for (const struct jsontree *at = names->first; at != NULL; at = at->next) {
        if (at->kind != JSONTREE_TEXT) {
            return false;
        }
        help_write_rights(call, type, at->text);
    }
    return true;
}

/* It reads only the ACLs, so it does not reveal whether a resource exists. */
static void help_rights(struct admin_call *call)
{
    struct str create = STR_LIT("create");
    bool may_create =
        authorizer_allows_any(controller_state(call->options->controller)->auth,
                              call->principal, ACL_CREATE, ACL_TOPIC);

    help_write_rights(call, ACL_CLUSTER, STR_LIT(ACL_CLUSTER_NAME));
    ADMIN_ROW(call, JSON_WORD("resource_type", "topic"),
              JSON_WORD("resource", NULL),
              JSON_TEXTS("operations", &create, may_create ? 1 : 0));
    if (help_write_named(call, ACL_TOPIC) &&
        help_write_named(call, ACL_GROUP) &&
        help_write_named(call, ACL_TRANSACTIONAL_ID)) {
        admin_done(call);
    } else {
        admin_fail(call,
                   "\"topic\", \"group\" and \"transactional_id\" must be "
                   "arrays of at most %d names",
                   HELP_NAMES_MAX);
    }
}

const struct admin_verb admin_help_verbs[] = {
    {"help", "Lists the verbs, and the right that each needs.", admin_help,
     ADMIN_HERE, ADMIN_LOGIN | ADMIN_CONSOLE_READS},
    {"rights",
     "Lists the caller's own rights on the cluster and on \"names\", an object "
     "with the arrays \"topic\", \"group\" and \"transactional_id\".",
     help_rights, ADMIN_UNRELAYED, ADMIN_LOGIN | ADMIN_CONSOLE_READS},
    {0},
};
