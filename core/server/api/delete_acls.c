/* delete_acls.c - the DeleteAcls request (api key 31).
 *
 * Invalid filters fail one by one. The others are matched on the control loop,
 * against all answered changes, and one change removes their ACLs. Each filter
 * is answered with all that it matched.
 *
 * Source: KIP-140, KIP-290. */
#include "server/api/acl_filter.h"
#include "server/api/dispatch.h"
#include "security/acl/security_change.h"
#include "wire/delete_acls.h"

enum {
    DELETE_ACLS_MAX = 10000, /* filters, and matches, of one request */
    /* Comparisons of a filter with an ACL: some 100 ms of the control loop. */
    DELETE_STEPS_MAX = 5000000,
};

struct delete_acls {
    struct api_request *r;
    struct delete_acls_request body;
    struct delete_acls_response response;
    struct security_change change;
    struct author by;
    const struct auth *auth; /* a reference: the matches point into it */
};

static struct acl delete_acls_filter(const struct delete_acls *d, int32_t place)
{
    const struct delete_acls_request_filter *in = &d->body.filters[place];

    return (struct acl){.resource = (enum acl_resource)in->resource_type_filter,
                        .pattern = (enum acl_pattern)in->pattern_type_filter,
                        .name = in->resource_name_filter,
                        .principal = in->principal_filter,
                        .host = in->host_filter,
                        .operation = (enum acl_operation)in->operation,
                        .permission = (enum acl_permission)in->permission_type};
}

/* Counts the matches of all valid filters. Errors: ERR_INVALID_REQUEST. */
static enum err delete_acls_count(const struct delete_acls *d, size_t *count,
                                  struct why *why)
{
    int32_t steps = 0;

    for (int32_t i = 0; i < d->response.filter_results_count; i++) {
        struct acl filter = delete_acls_filter(d, i);
        struct acl_walk walk = acl_filter_walk(d->auth, &filter);

        while (d->response.filter_results[i].error_code == 0 &&
               acl_filter_next(&walk) != NULL) {
            ++*count;
        }
        steps += walk.steps;
        if (*count > DELETE_ACLS_MAX) {
            return why_set(why, ERR_INVALID_REQUEST,
                           "a request may delete 10000 ACLs: use narrower "
                           "filters");
        }
        if (steps > DELETE_STEPS_MAX) {
            return why_set(why, ERR_INVALID_REQUEST,
                           "too many filters name no single resource: send "
                           "fewer of them in one request");
        }
    }
    return ERR_NONE;
}

static struct delete_acls_response_matching_acl
delete_acls_describe(const struct acl *acl)
{
    return (struct delete_acls_response_matching_acl){
        .resource_type = (int8_t)acl->resource,
        .resource_name = acl->name,
        .pattern_type = (int8_t)acl->pattern,
        .principal = acl->principal,
        .host = acl->host,
        .operation = (int8_t)acl->operation,
        .permission_type = (int8_t)acl->permission};
}

/* On the control loop. */
static enum err delete_acls_prepare(struct security_change *change,
                                    const struct auth *auth, struct why *why)
{
    struct delete_acls *d = container_of(change, struct delete_acls, change);
    struct delete_acls_response_matching_acl *matches;
    struct auth_change *changes;
    size_t count = 0;
    enum err err;

    d->auth = auth_ref(auth);
    err = delete_acls_count(d, &count, why);
    if (err != ERR_NONE) {
        return err;
    }
    matches = arena_array(&change->arena, count, sizeof(*matches));
    changes = arena_array(&change->arena, count, sizeof(*changes));
    change->changes = changes;
    for (int32_t i = 0; i < d->response.filter_results_count; i++) {
        struct delete_acls_response_filter *out =
            &d->response.filter_results[i];
        struct acl filter = delete_acls_filter(d, i);
        struct acl_walk walk = acl_filter_walk(auth, &filter);
        const struct acl *acl;

        out->matching_acls = matches;
        while (out->error_code == 0 && (acl = acl_filter_next(&walk)) != NULL) {
            *matches++ = delete_acls_describe(acl);
            out->matching_acls_count++;
            changes[change->changes_count++] = (struct auth_change){
                .kind = AUTH_REMOVE_ACL, .origin.by = d->by, .acl = *acl};
        }
    }
    return ERR_NONE;
}

/* err: for all filters that have no error of their own. */
static void delete_acls_answer(struct delete_acls *d, enum err err,
                               struct str text)
{
    for (int32_t i = 0; i < d->response.filter_results_count; i++) {
        struct delete_acls_response_filter *out =
            &d->response.filter_results[i];

        if (out->error_code == 0 && err != ERR_NONE) {
            *out = (struct delete_acls_response_filter){
                .error_code = err_wire(err), .error_message = text};
        }
    }
    delete_acls_response_encode(api_answer_begin(d->r, 256), d->r->version,
                                &d->response);
    auth_unref(d->auth);
    security_change_end(&d->change);
    api_answer_end(d->r);
}

static void delete_acls_changed(struct security_change *change)
{
    delete_acls_answer(container_of(change, struct delete_acls, change),
                       api_change_err(change->err), str_of(change->why.text));
}

void handle_delete_acls(struct api_request *r)
{
    struct delete_acls *d = ARENA_NEW(r->arena, struct delete_acls);
    struct delete_acls_response_filter *results;
    struct str text = STR_NULL;
    int32_t count;
    enum err err;

    if (!API_DECODE(r, delete_acls, &d->body)) {
        return;
    }
    count = MAX(d->body.filters_count, 0);
    results = arena_array(r->arena, (size_t)count, sizeof(*results));
    d->r = r;
    d->response.filter_results = results;
    d->response.filter_results_count = count;
    err = authorize_security(r, &text);
    if (err == ERR_NONE && count > DELETE_ACLS_MAX) {
        err = ERR_POLICY_VIOLATION;
        text = STR_LIT("a request may have 10000 filters");
    }
    if (err != ERR_NONE) {
        delete_acls_answer(d, err, text);
        return;
    }
    for (int32_t i = 0; i < count; i++) {
        struct acl filter = delete_acls_filter(d, i);

        results[i].error_code =
            err_wire(acl_filter_check(&filter, &results[i].error_message));
    }
    d->by = api_author(r);
    d->change.controller = r->api->options.controller;
    d->change.prepare = delete_acls_prepare;
    d->change.done = delete_acls_changed;
    security_change_start(&d->change);
}
