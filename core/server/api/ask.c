/* ask.c - see ask.h. */
#include "server/api/ask.h"

#include "server/api/authorize.h"
#include "server/api/lookup.h"

struct coordinator_ask ask_make(const struct api_request *r,
                                struct str group_id,
                                void (*done)(struct coordinator_ask *ask))
{
    return (struct coordinator_ask){.coordinator = r->api->options.coordinator,
                                    .arena = r->arena,
                                    .group_id = group_id,
                                    .done = done};
}

bool ask_authorize(struct api_request *r, struct coordinator_ask *ask)
{
    ask->err = authorize(r, ACL_GROUP, ask->group_id, NULL);
    if (ask->err == ERR_NONE) {
        return true;
    }
    ask->done(ask);
    return false;
}

void ask_authorize_topics(struct api_request *r, struct committed_topic *topics,
                          int32_t count)
{
    for (int32_t i = 0; i < count; i++) {
        struct committed_topic *topic = &topics[i];
        struct lookup_topic named = {
            .name = topic->name, .id = topic->id, .by_id = topic->by_id};

        topic->denied = authorize_topic(r, &named, NULL);
    }
}

int16_t ask_commit_code(const struct committed_topic *topic, int32_t at,
                        enum err err)
{
    return err_wire(topic->denied != ERR_NONE ? topic->denied
                    : err != ERR_NONE         ? err
                                              : topic->partitions[at].err);
}

struct str ask_client_host(const struct api_request *r)
{
    const char *peer = conn_peer(r->request->conn);
    const char *colon = strrchr(peer, ':');
    size_t len = colon == NULL ? strlen(peer) : (size_t)(colon - peer);

    return arena_printf(r->arena, "/%.*s", (int)len, peer);
}

static void ask_gone(struct request *request)
{
    struct api_request *r = request->context;

    coordinator_gone(r->own);
}

void ask_may_park(struct api_request *r, struct coordinator_ask *ask)
{
    r->own = ask;
    r->request->gone = ask_gone;
}
