/* empty_list.c - see empty_list.h. */
#include "tools/cli/empty_list.h"

#include "tools/client/ask.h"
#include "tools/client/client.h"
#include "wire/describe_cluster.h"

/* The row of security.caller. arg: the noun. */
static void empty_list_take(void *arg, const struct jsontree *row,
                            struct str text)
{
    const char *noun = *(const char **)arg;

    (void)text;
    if (jsontree_member(jsontree_member(row, "sees_no"), noun)->whole != 0) {
        fprintf(stderr,
                "note: %.*s may describe no %s, so the list is empty; an "
                "administrator can grant that with `tidemark acl allow`\n",
                STR_ARG(jsontree_member(row, "principal")->text), noun);
    }
}

/* A client without a login cannot send verbs. But if it has no right on the
 * cluster, then ACLs are enforced. */
static bool empty_list_is_filtered(struct cli *cli)
{
    struct describe_cluster_request request;
    struct describe_cluster_response response;
    struct exchange x = {.arena = cli->args->arena};
    struct why why;

    describe_cluster_request_init(&request);
    request.include_cluster_authorized_operations = true;
    return !client_exchange(cli->client, CLIENT_ANY, &x, API_DESCRIBE_CLUSTER,
                            0, &why) &&
           !EXCHANGE_ASK(describe_cluster, &x, &request, &response, &why) &&
           response.cluster_authorized_operations == 0;
}

void empty_list_explain(struct cli *cli, const char *noun)
{
    struct why why;

    if ((cli->client_place == NULL ||
         ask(cli->client_place, STR_LIT("{\"verb\":\"security.caller\"}"),
             empty_list_take, (void *)&noun, &why) != ERR_NONE) &&
        empty_list_is_filtered(cli)) {
        fprintf(stderr,
                "note: ACLs are enforced, so the list has only the %ss that "
                "this client may describe: log in with --profile, or see "
                "`tidemark doctor`\n",
                noun);
    }
}
