/* api_open.c - makes and frees the state that all requests share. */
#include "server/api/api.h"

#include "server/api/authorize.h"
#include "server/api/fetch_sessions.h"
#include "server/api/handover.h"
#include "server/api/producer_ids.h"
#include "server/api/session.h"
#include "server/api/client_quota.h"
#include "base/mem.h"

struct api *api_open(const struct api_options *options)
{
    struct api *api = MEM_NEW(struct api);
    unsigned loops = loops_count(options->loops);

    api->options = *options;
    api->sessions = mem_zalloc(loops * sizeof(struct fetch_sessions *));
    api->authorize = mem_zalloc(loops * sizeof(struct authorize_loop *));
    for (unsigned i = 0; i < loops; i++) {
        api->authorize[i] = authorize_open();
        api->sessions[i] =
            fetch_sessions_open(loop_env(loops_at(options->loops, i)),
                                (options->fetch_sessions + loops - 1) / loops,
                                FETCH_SESSION_PARTITIONS_MAX / loops);
    }
    api->gates = mem_zalloc(loops * sizeof(*api->gates));
    api->producer_ids = producer_ids_open(options->controller, options->node_id,
                                          options->producer_id_block);
    api->handover = handover_open(options->controller);
    api->logins = sessions_open(options);
    api->throttle = client_quota_open();
    return api;
}

void api_free(struct api *api)
{
    for (unsigned i = 0; i < loops_count(api->options.loops); i++) {
        fetch_sessions_close(api->sessions[i]);
        authorize_free(api->authorize[i]);
    }
    mem_free(api->authorize);
    mem_free(api->sessions);
    mem_free(api->gates);
    producer_ids_close(api->producer_ids);
    handover_close(api->handover);
    sessions_close(api->logins);
    client_quota_free(api->throttle);
    mem_free(api);
}
