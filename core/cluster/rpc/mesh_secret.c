/* mesh_secret.c - takes new secrets, and tells which peers have them. */
#include "cluster/rpc/mesh_private.h"

#include "base/mem.h"
#include "base/trace.h"

struct str mesh_secret(const struct mesh *mesh)
{
    return str_sub(mesh->secret, mesh->secret_bytes);
}

bool mesh_has_old_secret(const struct mesh *mesh)
{
    return mesh->has_old_secret;
}

/* All links to a peer change within a tick, so the control loop's links stand
 * for those of the other loops. */
int32_t mesh_next_without_secret(struct mesh *mesh, int32_t after)
{
    struct link_hub *hub = mesh->loops[0].hub;
    int32_t next = -1;

    list_each(at, &mesh->book)
    {
        int32_t id = container_of(at, struct mesh_entry, node)->id;

        if (id > after && (next < 0 || id < next) && id != mesh->node_id &&
            mesh_book_is_peer(mesh, id) &&
            (hub == NULL || !link_hub_shares_secret(hub, id))) {
            next = id;
        }
    }
    return next;
}

static void secret_check(struct env_timer *timer)
{
    struct mesh *mesh = container_of(timer, struct mesh, secret_check);

    if (!mesh->has_old_secret) {
        return;
    }
    if (mesh_next_without_secret(mesh, -1) >= 0) {
        env_timer_set(loop_env(mesh->loops[0].loop), timer, LINK_TICK_MS);
        return;
    }
    trace(TRACE_INFO, "all brokers use the new cluster.secret; remove "
                      "cluster.old_secret and send SIGHUP");
}

void mesh_secret_configure(struct mesh *mesh, const struct mesh_config *config)
{
    bool has_old = config->old_secret.len > 0 &&
                   !str_eq(config->old_secret, config->secret);

    if (mesh->secret != NULL &&
        !mesh_config_accepts(config, mesh_secret(mesh))) {
        trace(TRACE_WARN,
              "the new cluster.secret is not used, because it would cut this "
              "broker off; set cluster.old_secret to the running secret and "
              "send SIGHUP");
        return;
    }
    if (mesh->has_old_secret && !has_old) {
        trace(TRACE_INFO, "the old secret is refused from now on");
    }
    mem_free(mesh->secret);
    mesh->secret = mem_dup(config->secret.ptr, config->secret.len);
    mesh->secret_bytes = config->secret.len;
    mesh->has_old_secret = has_old;
    for (unsigned i = 0; i < mesh->loop_count; i++) {
        link_hub_set_secrets(mesh->loops[i].hub, config->secret,
                             config->old_secret);
    }
    if (has_old) {
        mesh->secret_check.fire = secret_check;
        env_timer_set(loop_env(mesh->loops[0].loop), &mesh->secret_check,
                      LINK_TICK_MS);
    }
}
