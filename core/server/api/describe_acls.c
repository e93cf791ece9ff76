/* describe_acls.c - the DescribeAcls request (api key 29).
 *
 * Answers from the image with the ACLs that the filter matches, by resource.
 *
 * Source: KIP-140, KIP-290. */
#include "server/api/acl_filter.h"
#include "server/api/dispatch.h"
#include "wire/describe_acls.h"

static bool describe_acls_share_resource(const struct acl *a,
                                         const struct acl *b)
{
    return a->resource == b->resource && a->pattern == b->pattern &&
           str_eq(a->name, b->name);
}

static void describe_acls_fill(const struct api_request *r,
                               const struct acl *filter,
                               struct describe_acls_response *response)
{
    const struct auth *auth = authorize_auth(r);
    struct acl_walk walk = acl_filter_walk(auth, filter);
    struct describe_acls_response_acl_description *next;
    struct describe_acls_response_resource *resource = NULL;
    const struct acl *last = NULL;
    const struct acl *acl;
    size_t count = 0;

    while (acl_filter_next(&walk) != NULL) {
        count++;
    }
    response->resources = arena_array(r->arena, count, sizeof(*resource));
    next = arena_array(r->arena, count, sizeof(*next));
    walk = acl_filter_walk(auth, filter);
    for (; (acl = acl_filter_next(&walk)) != NULL; last = acl) {
        if (last == NULL || !describe_acls_share_resource(last, acl)) {
            resource = &response->resources[response->resources_count++];
            *resource = (struct describe_acls_response_resource){
                .resource_type = (int8_t)acl->resource,
                .resource_name = acl->name,
                .pattern_type = (int8_t)acl->pattern,
                .acls = next};
        }
        resource->acls_count++;
        *next++ = (struct describe_acls_response_acl_description){
            .principal = acl->principal,
            .host = acl->host,
            .operation = (int8_t)acl->operation,
            .permission_type = (int8_t)acl->permission};
    }
}

void handle_describe_acls(struct api_request *r)
{
    struct describe_acls_request body;
    struct describe_acls_response response;
    struct acl filter;
    enum err err;

    if (!API_DECODE(r, describe_acls, &body)) {
        return;
    }
    filter =
        (struct acl){.resource = (enum acl_resource)body.resource_type_filter,
                     .pattern = (enum acl_pattern)body.pattern_type_filter,
                     .name = body.resource_name_filter,
                     .principal = body.principal_filter,
                     .host = body.host_filter,
                     .operation = (enum acl_operation)body.operation,
                     .permission = (enum acl_permission)body.permission_type};
    describe_acls_response_init(&response);
    err = authorize_security(r, &response.error_message);
    if (err == ERR_NONE) {
        err = acl_filter_check(&filter, &response.error_message);
    }
    if (err == ERR_NONE) {
        describe_acls_fill(r, &filter, &response);
    }
    response.error_code = err_wire(err);
    API_ANSWER(r, describe_acls, &response, 1024);
}
