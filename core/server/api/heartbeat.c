/* heartbeat.c - the Heartbeat request (api key 12).
 *
 * Keeps a member in its group, and tells it of a rebalance. Nothing is stored.
 *
 * Source: KIP-62, KIP-345. */
#include "server/api/ask.h"
#include "server/api/dispatch.h"
#include "wire/heartbeat.h"

struct heartbeat {
    struct api_request *r;
    struct coordinator_heartbeat heartbeat;
};

static void heartbeat_done(struct coordinator_ask *ask)
{
    struct heartbeat *h = container_of(ask, struct heartbeat, heartbeat.ask);
    struct heartbeat_response response;

    heartbeat_response_init(&response);
    response.error_code = err_wire(ask->err);
    API_ANSWER(h->r, heartbeat, &response, 16);
}

void handle_heartbeat(struct api_request *r)
{
    struct heartbeat *h = ARENA_NEW(r->arena, struct heartbeat);
    struct heartbeat_request body;

    if (!API_DECODE(r, heartbeat, &body)) {
        return;
    }
    h->r = r;
    h->heartbeat.ask = ask_make(r, body.group_id, heartbeat_done);
    h->heartbeat.in =
        (struct group_caller){.member_id = body.member_id,
                              .instance_id = body.group_instance_id,
                              .generation = body.generation_id};
    if (ask_authorize(r, &h->heartbeat.ask)) {
        coordinator_heartbeat(&h->heartbeat);
    }
}
