/* problems_secret.c - a change of the cluster's secret that is not finished. */
#include "server/health/problems.h"

#include "cluster/controller/controller.h"
#include "cluster/rpc/mesh.h"

static void secret_add(struct problems *problems, struct str text,
                       const char *remedy)
{
    problems_add(problems, &(struct problem){.kind = PROBLEM_SECRET,
                                             .text = text,
                                             .remedy = str_of(remedy)});
}

void problems_find_old_secret(struct problems *problems)
{
    const struct controller *controller = problems->options->controller;
    struct mesh *mesh = controller_mesh(controller);
    int32_t node;

    if (!mesh_has_old_secret(mesh)) {
        return;
    }
    node = mesh_next_without_secret(mesh, -1);
    if (node < 0) {
        secret_add(problems,
                   arena_printf(problems->arena,
                                "broker %d still accepts the old secret, which "
                                "is no longer in use",
                                controller_node_id(controller)),
                   "remove cluster.old_secret from its config and send SIGHUP");
    }
    for (; node >= 0; node = mesh_next_without_secret(mesh, node)) {
        secret_add(problems,
                   arena_printf(problems->arena,
                                "broker %d does not use the new secret yet",
                                node),
                   "give it the new cluster.secret and cluster.old_secret, and "
                   "send SIGHUP or start it");
    }
}
