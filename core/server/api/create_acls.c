/* create_acls.c - the CreateAcls request (api key 30).
 *
 * Invalid ACLs fail one by one; all valid ones are stored by one change. An ACL
 * that exists already counts as created.
 *
 * Source: KIP-140, KIP-290. */
#include "server/api/dispatch.h"
#include "security/acl/security_change.h"
#include "wire/create_acls.h"

enum { CREATE_ACLS_MAX = 10000 }; /* of one request, as in Kafka */

struct create_acls {
    struct api_request *r;
    struct create_acls_response response;
    struct security_change change;
};

/* err: for all ACLs that have no error of their own. */
static void create_acls_answer(struct create_acls *c, enum err err,
                               struct str text)
{
    for (int32_t i = 0; i < c->response.results_count; i++) {
        struct create_acls_response_acl_creation *out = &c->response.results[i];

        if (out->error_code == 0) {
            out->error_code = err_wire(err);
            out->error_message = err == ERR_NONE ? STR_NULL : text;
        }
    }
    API_ANSWER(c->r, create_acls, &c->response, 256);
}

static void create_acls_changed(struct security_change *change)
{
    struct create_acls *c = container_of(change, struct create_acls, change);
    struct str text = arena_str(c->r->arena, str_of(change->why.text));
    enum err err = api_change_err(change->err);

    security_change_end(change);
    create_acls_answer(c, err, text);
}

/* Makes a change of each valid ACL, and gives the others their errors. */
static void create_acls_gather(struct create_acls *c,
                               const struct create_acls_request *body)
{
    struct auth_change *changes = arena_array(
        c->r->arena, (size_t)c->response.results_count, sizeof(*changes));

    c->change.changes = changes;
    for (int32_t i = 0; i < c->response.results_count; i++) {
        const struct create_acls_request_acl_creation *in = &body->creations[i];
        struct create_acls_response_acl_creation *out = &c->response.results[i];
        const struct acl acl = {
            .resource = (enum acl_resource)in->resource_type,
            .pattern = (enum acl_pattern)in->resource_pattern_type,
            .name = in->resource_name,
            .principal = in->principal,
            .host = in->host,
            .operation = (enum acl_operation)in->operation,
            .permission = (enum acl_permission)in->permission_type};
        struct why why;

        out->error_code = err_wire(acl_check(&acl, &why));
        if (out->error_code != 0) {
            out->error_message = arena_str(c->r->arena, str_of(why.text));
            continue;
        }
        changes[c->change.changes_count++] = (struct auth_change){
            .kind = AUTH_ADD_ACL, .origin.by = api_author(c->r), .acl = acl};
    }
}

void handle_create_acls(struct api_request *r)
{
    struct create_acls *c = ARENA_NEW(r->arena, struct create_acls);
    struct create_acls_request body;
    struct str text = STR_NULL;
    enum err err;

    if (!API_DECODE(r, create_acls, &body)) {
        return;
    }
    c->r = r;
    c->response.results_count = MAX(body.creations_count, 0);
    c->response.results =
        arena_array(r->arena, (size_t)c->response.results_count,
                    sizeof(*c->response.results));
    err = authorize_security(r, &text);
    if (err == ERR_NONE && body.creations_count > CREATE_ACLS_MAX) {
        err = ERR_POLICY_VIOLATION;
        text = STR_LIT("a request may create 10000 ACLs");
    }
    if (err == ERR_NONE) {
        create_acls_gather(c, &body);
    }
    if (c->change.changes_count == 0) {
        create_acls_answer(c, err, text);
        return;
    }
    c->change.controller = r->api->options.controller;
    c->change.done = create_acls_changed;
    security_change_start(&c->change);
}
