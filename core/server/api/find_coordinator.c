/* find_coordinator.c - the FindCoordinator request (api key 10).
 *
 * The controller coordinates all groups and all transactional ids.
 *
 * Source: KIP-98 (types), KIP-699 (many keys). */
#include "server/api/ask_txn.h"
#include "server/api/dispatch.h"
#include "server/api/handover.h"
#include "wire/find_coordinator.h"

enum { COORDINATOR_GROUP = 0, COORDINATOR_TRANSACTION = 1 };

/* The error that makes the client give up at once and show the text, as far as
 * it shows any. librdkafka searches on after all but an authorization error. */
static enum err find_coordinator_no_transactions(const struct api_request *r)
{
    return conn_mark(r->request->conn) == API_CLIENT_LIBRDKAFKA
               ? ERR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED
               : ERR_UNSUPPORTED_VERSION;
}

/* NULL while no broker coordinates the key: the state names a controller that
 * has gone until its successor has stored a command. */
static const struct broker *find_coordinator_broker(const struct api_request *r,
                                                    struct str key)
{
    const struct image *image = controller_image(r->api->options.controller);
    int32_t id = image->coordinators[coordinator_slot(key)].broker_id;

    return id == image->controller_id ? brokers_find(image->brokers, id) : NULL;
}

static void
find_coordinator_of(struct api_request *r, int8_t type, struct str key,
                    struct find_coordinator_response_coordinator *out)
{
    const struct broker *broker = NULL;
    const char *text = NULL;
    enum err err = ERR_NONE;

    find_coordinator_response_coordinator_init(out);
    out->key = key;
    out->node_id = -1;
    out->port = -1;
    if (type == COORDINATOR_GROUP || type == COORDINATOR_TRANSACTION) {
        out->error_code = err_wire(authorize(
            r, type == COORDINATOR_GROUP ? ACL_GROUP : ACL_TRANSACTIONAL_ID,
            key, &out->error_message));
    }
    if (out->error_code != 0) {
        return;
    }
    if (type == COORDINATOR_TRANSACTION && !ask_txn_is_available(r)) {
        err = find_coordinator_no_transactions(r);
        text = "this cluster does not support transactions until all its "
               "brokers are upgraded: see `tidemark cluster status`";
    } else if (type == COORDINATOR_GROUP || type == COORDINATOR_TRANSACTION) {
        broker = find_coordinator_broker(r, key);
    } else {
        err = ERR_INVALID_REQUEST; /* share groups: not in this version */
    }
    if (err == ERR_NONE &&
        (broker == NULL || !api_reach(r, broker, &out->host, &out->port))) {
        err = ERR_COORDINATOR_NOT_AVAILABLE;
    }
    out->error_code = err_wire(err);
    if (err == ERR_NONE) {
        out->node_id = broker->id;
    } else {
        out->error_message = str_of(text == NULL ? err_text(err) : text);
    }
}

void handle_find_coordinator(struct api_request *r)
{
    struct find_coordinator_request body;
    struct find_coordinator_response response;
    struct find_coordinator_response_coordinator one;

    if (!API_DECODE(r, find_coordinator, &body)) {
        return;
    }
    find_coordinator_response_init(&response);
    if (r->version < 4) {
        find_coordinator_of(r, body.key_type, body.key, &one);
        response.error_code = one.error_code;
        response.error_message = one.error_message;
        response.node_id = one.node_id;
        response.host = one.host;
        response.port = one.port;
    } else {
        response.coordinators_count = MAX(body.coordinator_keys_count, 0);
        response.coordinators =
            arena_array(r->arena, (size_t)response.coordinators_count,
                        sizeof(*response.coordinators));
        for (int32_t i = 0; i < response.coordinators_count; i++) {
            find_coordinator_of(r, body.key_type, body.coordinator_keys[i],
                                &response.coordinators[i]);
        }
    }
    find_coordinator_response_encode(api_answer_begin(r, 128), r->version,
                                     &response);
    if (r->version < 4 && body.key_type == COORDINATOR_TRANSACTION &&
        response.error_code == 0) {
        handover_answer_found(r, body.key);
    } else {
        api_answer_end(r);
    }
}
