/* describe_client_quotas.c - the DescribeClientQuotas request (api key 48).
 *
 * It works in every mode. A filter for addresses finds nothing, because there
 * are no such quotas.
 *
 * Source: KIP-546. */
#include "server/api/client_quotas.h"
#include "server/api/dispatch.h"
#include "wire/describe_client_quotas.h"

enum { MATCH_NAME, MATCH_DEFAULT, MATCH_ANY };

/* The components of the request; NULL: it has none of that type. */
struct quota_filter {
    const struct describe_client_quotas_request_component_data *user;
    const struct describe_client_quotas_request_component_data *client_id;
    const struct describe_client_quotas_request_component_data *ip;
    bool is_strict;
};

static enum err describe_quotas_add_component(
    struct quota_filter *filter,
    const struct describe_client_quotas_request_component_data *in,
    struct why *why)
{
    const struct describe_client_quotas_request_component_data **place =
        str_eq(in->entity_type, STR_LIT(QUOTA_TYPE_USER)) ? &filter->user
        : str_eq(in->entity_type, STR_LIT(QUOTA_TYPE_CLIENT_ID))
            ? &filter->client_id
        : str_eq(in->entity_type, STR_LIT(QUOTA_TYPE_IP)) ? &filter->ip
                                                          : NULL;

    if (place == NULL) {
        return why_set(why,
                       in->entity_type.len == 0 ? ERR_INVALID_REQUEST
                                                : ERR_UNSUPPORTED_VERSION,
                       "unknown entity type \"%.*s\": use user or client-id",
                       STR_ARG(in->entity_type));
    }
    if (*place != NULL) {
        return why_set(why, ERR_INVALID_REQUEST,
                       "the filter names the entity type %.*s twice",
                       STR_ARG(in->entity_type));
    }
    if (in->match_type < MATCH_NAME || in->match_type > MATCH_ANY ||
        (in->match_type == MATCH_NAME) == str_is_null(in->match)) {
        return why_set(why, ERR_INVALID_REQUEST,
                       "match type 0 needs a name, and 1 and 2 take none");
    }
    *place = in;
    if (filter->ip != NULL &&
        (filter->user != NULL || filter->client_id != NULL)) {
        return why_set(why, ERR_INVALID_REQUEST,
                       "ip cannot be combined with user or client-id");
    }
    return ERR_NONE;
}

/* name: the user or the client id of a quota. */
static bool describe_quotas_matches(
    const struct describe_client_quotas_request_component_data *component,
    bool is_strict, struct str name)
{
    bool is_default = str_eq(name, STR_LIT("*"));

    if (component == NULL) {
        return !is_strict || str_is_null(name);
    }
    if (str_is_null(name)) {
        return false;
    }
    return component->match_type == MATCH_ANY ||
           (component->match_type == MATCH_DEFAULT
                ? is_default
                : !is_default && str_eq(name, component->match));
}

static void describe_quotas_add_entity(
    struct describe_client_quotas_response_entry_data *out, struct str type,
    struct str name)
{
    if (!str_is_null(name)) {
        out->entity[out->entity_count++] =
            (struct describe_client_quotas_response_entity_data){
                .entity_type = type,
                .entity_name = str_eq(name, STR_LIT("*")) ? STR_NULL : name};
    }
}

static void describe_quotas_add_value(
    struct describe_client_quotas_response_entry_data *out, struct str key,
    double value)
{
    if (value > 0) {
        out->values[out->values_count++] =
            (struct describe_client_quotas_response_value_data){.key = key,
                                                                .value = value};
    }
}

static void
describe_quotas_list(struct api_request *r, const struct quota_filter *filter,
                     struct describe_client_quotas_response *response)
{
    const struct auth *auth = authorize_auth(r);
    int32_t count = filter->ip != NULL ? 0 : auth_count(auth, AUTH_QUOTAS);

    response->entries =
        arena_array(r->arena, (size_t)count, sizeof(*response->entries));
    for (int32_t i = 0; i < count; i++) {
        const struct auth_quota *quota = auth_quota_at(auth, i);
        struct describe_client_quotas_response_entry_data *out;

        if (!describe_quotas_matches(filter->user, filter->is_strict,
                                     quota->user) ||
            !describe_quotas_matches(filter->client_id, filter->is_strict,
                                     quota->client_id)) {
            continue;
        }
        out = &response->entries[response->entries_count++];
        out->entity = arena_array(r->arena, 2, sizeof(*out->entity));
        out->values = arena_array(r->arena, 3, sizeof(*out->values));
        /* In Kafka's order, for programs that compare whole answers. */
        describe_quotas_add_entity(out, STR_LIT(QUOTA_TYPE_CLIENT_ID),
                                   quota->client_id);
        describe_quotas_add_entity(out, STR_LIT(QUOTA_TYPE_USER), quota->user);
        describe_quotas_add_value(out, STR_LIT(QUOTA_KEY_CONSUME),
                                  (double)quota->consume);
        describe_quotas_add_value(out, STR_LIT(QUOTA_KEY_PERCENTAGE),
                                  quota->request_percentage);
        describe_quotas_add_value(out, STR_LIT(QUOTA_KEY_PRODUCE),
                                  (double)quota->produce);
    }
}

void handle_describe_client_quotas(struct api_request *r)
{
    struct describe_client_quotas_response response = {.error_message =
                                                           STR_NULL};
    struct describe_client_quotas_request body;
    struct quota_filter filter = {0};
    struct why why;
    enum err err;

    if (!API_DECODE(r, describe_client_quotas, &body)) {
        return;
    }
    filter.is_strict = body.strict;
    err = authorize_cluster(r, &response.error_message);
    for (int32_t i = 0; err == ERR_NONE && i < body.components_count; i++) {
        err = describe_quotas_add_component(&filter, &body.components[i], &why);
        if (err != ERR_NONE) {
            response.error_message = str_of(why.text);
        }
    }
    response.error_code = err_wire(err);
    if (err == ERR_NONE) {
        describe_quotas_list(r, &filter, &response);
    } else {
        response.entries_count = -1;
    }
    API_ANSWER(r, describe_client_quotas, &response, 256);
}
