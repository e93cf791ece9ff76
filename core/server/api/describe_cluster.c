/* describe_cluster.c - the DescribeCluster request (api key 60).
 *
 * Answers from the image: the brokers, as this client reaches them.
 *
 * Source: KIP-700, KIP-919 (endpoint types), KIP-1073 (fenced brokers). */
#include "server/api/dispatch.h"
#include "server/api/mirror_schemas.h"
#include "wire/describe_cluster.h"

enum { ENDPOINT_BROKER = 1, ENDPOINT_CONTROLLER = 2 };

/* Clients ask a controller's listener for the controllers, and this broker has
 * none. */
static enum err describe_cluster_check(int8_t endpoint_type, struct str *why)
{
    if (endpoint_type == ENDPOINT_BROKER) {
        return ERR_NONE;
    }
    if (endpoint_type == ENDPOINT_CONTROLLER) {
        *why = STR_LIT("this is a broker's listener, and the request asks for "
                       "a controller's");
        return ERR_MISMATCHED_ENDPOINT_TYPE;
    }
    *why = STR_LIT("the endpoint type must be 1 (brokers) or 2 (controllers)");
    return ERR_UNSUPPORTED_ENDPOINT_TYPE;
}

static void describe_cluster_answer(struct api_request *r, bool with_fenced,
                                    struct describe_cluster_response *response)
{
    const struct image *image = controller_image(r->api->options.controller);
    int32_t count = image->brokers == NULL ? 0 : image->brokers->count;

    response->cluster_id = str_of(image->cluster_id);
    response->controller_id = image->controller_id;
    response->brokers =
        arena_array(r->arena, (size_t)count, sizeof(*response->brokers));
    for (int32_t i = 0; i < count; i++) {
        const struct broker *broker = &image->brokers->items[i];
        struct describe_cluster_response_broker *out =
            &response->brokers[response->brokers_count];

        describe_cluster_response_broker_init(out);
        out->broker_id = broker->id;
        out->rack = broker->rack;
        out->is_fenced = broker->state == BROKER_FENCED;
        if ((with_fenced || !out->is_fenced) &&
            api_reach(r, broker, &out->host, &out->port)) {
            response->brokers_count++;
        }
    }
}

void handle_describe_cluster(struct api_request *r)
{
    struct describe_cluster_request body;
    struct describe_cluster_response response;
    enum err err;

    if (!API_DECODE(r, describe_cluster, &body)) {
        return;
    }
    describe_cluster_response_init(&response);
    err = describe_cluster_check(body.endpoint_type, &response.error_message);
    response.error_code = err_wire(err);
    if (err == ERR_NONE) {
        describe_cluster_answer(r, body.include_fenced_brokers, &response);
        if (body.include_cluster_authorized_operations) {
            response.cluster_authorized_operations =
                authorize_operations(r, ACL_CLUSTER, STR_LIT(ACL_CLUSTER_NAME));
        }
    }
    if (body.wants_schemas) {
        response.schemas_error =
            err_wire(mirror_schemas_read(r, &body, &response.schemas));
    }
    API_ANSWER(r, describe_cluster, &response, 256 + response.schemas.len);
}
