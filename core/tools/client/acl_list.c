/* acl_list.c - see acl_list.h. */
#include "tools/client/acl_list.h"

#include "base/array.h"
#include "wire/describe_acls.h"

enum err acl_list_ask(struct client *client, struct arena *arena,
                      struct acl_list *out, struct why *why)
{
    struct describe_acls_request request = {
        .resource_type_filter = ACL_RESOURCE_ANY,
        .pattern_type_filter = ACL_PATTERN_ANY,
        .operation = ACL_OPERATION_ANY,
        .permission_type = ACL_PERMISSION_ANY};
    struct exchange x = {.arena = arena};
    struct describe_acls_response response;
    enum err err =
        client_exchange(client, CLIENT_ANY, &x, API_DESCRIBE_ACLS, 3, why);

    *out = (struct acl_list){0};
    err = err ? err : EXCHANGE_ASK(describe_acls, &x, &request, &response, why);
    if (err != ERR_NONE) {
        return err == ERR_UNSUPPORTED ? ERR_NONE : err;
    }
    out->error_code = response.error_code;
    for (int32_t i = 0; i < response.resources_count; i++) {
        const struct describe_acls_response_resource *r =
            &response.resources[i];

        for (int32_t j = 0; j < r->acls_count; j++) {
            *ARRAY_PUSH_LEAN(arena, out->items, out->count) = (struct acl){
                .resource = (enum acl_resource)r->resource_type,
                .pattern = (enum acl_pattern)r->pattern_type,
                .name = r->resource_name,
                .principal = r->acls[j].principal,
                .host = r->acls[j].host,
                .operation = (enum acl_operation)r->acls[j].operation,
                .permission = (enum acl_permission)r->acls[j].permission_type};
        }
    }
    return ERR_NONE;
}
