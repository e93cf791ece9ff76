/* seal_fetch.c - see seal_fetch.h. Only a state of feature level 8 names a key,
 * so no older broker is ever asked. */
#include "cluster/controller/seal_fetch.h"

#include "base/trace.h"

enum { SEAL_FETCH_PAUSE_MS = 300, SEAL_FETCH_TIMEOUT_MS = 2000 };

static void seal_fetch_answered(struct mesh_call *call)
{
    struct seal_fetch *fetch = container_of(call, struct seal_fetch, call);
    struct seal_key key =
        seal_key_of(call->err == ERR_NONE ? call->reply : STR_NULL);
    struct why why;

    mesh_call_end(call);
    fetch->next_ms = env_now_ms(fetch->env) + SEAL_FETCH_PAUSE_MS;
    if (key.id == 0 || key.id != meta_state(fetch->meta)->auth->seal_id) {
        return;
    }
    if (meta_store_seal(fetch->meta, &key, &why) == ERR_NONE) {
        trace(TRACE_INFO, "security: got " SEAL_KEY_FILE " from broker %d",
              call->to);
    } else if (!fetch->has_warned) {
        fetch->has_warned = true;
        trace(TRACE_WARN,
              "security: could not store " SEAL_KEY_FILE ", will retry: %s",
              why.text);
    }
}

void seal_fetch_review(struct seal_fetch *fetch)
{
    const struct image *image = meta_image(fetch->meta);
    int32_t to;

    if (image->auth->seal_id == image->seal.id || image->brokers == NULL ||
        image->brokers->count == 0 || env_now_ms(fetch->env) < fetch->next_ms) {
        return;
    }
    to = image->brokers
             ->items[fetch->attempts++ % (uint32_t)image->brokers->count]
             .id;
    if (to != fetch->node_id &&
        mesh_state(fetch->mesh, to, MESH_CONTROL) == MESH_UP) {
        fetch->next_ms = INT64_MAX;
        fetch->call = (struct mesh_call){.to = to,
                                         .purpose = MESH_CONTROL,
                                         .kind = fetch->kind,
                                         .timeout_ms = SEAL_FETCH_TIMEOUT_MS,
                                         .done = seal_fetch_answered};
        mesh_call(fetch->mesh, &fetch->call);
    }
}

void seal_fetch_serve(const struct seal_fetch *fetch,
                      struct mesh_request *request)
{
    struct str key = seal_key_bytes(&meta_image(fetch->meta)->seal);

    if (!str_is_null(key)) {
        writer_raw(mesh_reply_begin(request), key.ptr, key.len);
    }
    mesh_reply(request);
}
