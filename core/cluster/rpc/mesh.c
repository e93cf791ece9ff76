/* mesh.c - the life of the mesh, and the way from links to its other files. */
#include "cluster/rpc/mesh_private.h"

#include "base/mem.h"
#include "base/must.h"

static_assert((int)MESH_ADDRESS_BYTES == (int)LINK_ADDRESS_BYTES &&
                  (int)MESH_BODY_BYTES_MAX == (int)LINK_BODY_BYTES_MAX,
              "the mesh states the limits of links");

struct mesh_loop *mesh_here(struct mesh *mesh)
{
    return &mesh->loops[loop_index(loop_current())];
}

struct mesh_handler mesh_handler_of(struct mesh *mesh, unsigned purpose)
{
    struct mesh_handler handler = {0};

    if (purpose < MESH_PURPOSES) {
        pthread_mutex_lock(&mesh->lock);
        handler = mesh->handlers[purpose];
        pthread_mutex_unlock(&mesh->lock);
    }
    return handler;
}

struct mesh_loop *mesh_loop_for(struct mesh *mesh,
                                const struct mesh_handler *handler,
                                const struct link_identity *peer)
{
    unsigned index = handler->on_any_loop ? peer->shard % mesh->loop_count : 0;

    return &mesh->loops[index];
}

/* ---- the callbacks of a hub; arg is its struct mesh_loop ---- */

static void mesh_identify(void *arg, struct link_identity *self)
{
    struct mesh *mesh = ((struct mesh_loop *)arg)->mesh;

    self->node = mesh->node_id;
    mesh_address(mesh, mesh->node_id, self->address);
    pthread_mutex_lock(&mesh->lock);
    memcpy(self->cluster_id, mesh->cluster_id, sizeof(self->cluster_id));
    self->level = (uint8_t)mesh->levels.cluster;
    self->supported_level = (uint8_t)mesh->levels.supported;
    pthread_mutex_unlock(&mesh->lock);
}

static struct link_hub *mesh_place(void *arg, const struct link_identity *peer)
{
    struct mesh *mesh = ((struct mesh_loop *)arg)->mesh;
    struct mesh_handler handler = mesh_handler_of(mesh, peer->purpose);

    if (peer->address[0] != '\0') {
        mesh_book_put(mesh, peer->node, FROM_LINK, peer->address);
    }
    return mesh_loop_for(mesh, &handler, peer)->hub;
}

/* A call that waits must fail soon after a cut. A follower's poll always waits,
 * and the controller replaces a silent leader without the follower's help. */
static bool mesh_link_may_rest(const struct link *link)
{
    const struct mesh_channel *channel = link_context(link);

    return list_is_empty(&channel->calls) ||
           channel->route.purpose == MESH_FETCH;
}

static void mesh_link_up(void *arg, struct link *link)
{
    if (link_is_dialled(link)) {
        mesh_channel_up(link_context(link));
    } else {
        mesh_serve_up(arg, link);
        mesh_channel_hurry(arg, link_peer(link)->node);
    }
}

static void mesh_link_frame(void *arg, struct link *link,
                            struct link_frame *frame)
{
    if (link_is_dialled(link) != (frame->header.type == LINK_REPLY)) {
        link_frame_free(frame);
        link_close(link);
    } else if (link_is_dialled(link)) {
        mesh_call_take_reply(link_context(link), frame);
    } else {
        mesh_serve_frame(arg, link, frame);
    }
}

static bool mesh_is_succeeded_by(const struct mesh *mesh,
                                 const struct link_identity *peer)
{
    struct uuid own;
    struct uuid other;

    return uuid_parse(str_of(mesh->cluster_id), &own) &&
           uuid_parse(str_of(peer->cluster_id), &other) &&
           uuid_succeeds(other, own);
}

int32_t mesh_successor(const struct mesh *mesh)
{
    return mesh->successor;
}

static void mesh_link_closed(void *arg, struct link *link,
                             enum link_fault fault)
{
    struct mesh_loop *here = arg;

    if (fault == LINK_WRONG_CLUSTER && here == &here->mesh->loops[0] &&
        mesh_is_succeeded_by(here->mesh, link_peer(link))) {
        here->mesh->successor = link_peer(link)->node;
    }
    if (link_is_dialled(link)) {
        mesh_channel_closed(link_context(link), fault);
    } else {
        mesh_serve_closed(link);
    }
}

/* ---- peers and handlers ---- */

static void mesh_review(struct env_timer *timer)
{
    struct mesh *mesh = container_of(timer, struct mesh, review);

    list_each(node, &mesh->book)
    {
        int32_t id = container_of(node, struct mesh_entry, node)->id;

        for (unsigned purpose = 0; purpose < MESH_PURPOSES; purpose++) {
            mesh_channel_keep(&mesh->loops[0],
                              (struct mesh_route){id, purpose, 0});
        }
    }
}

static void mesh_review_soon(struct mesh *mesh)
{
    if (mesh->is_configured && !mesh->loops[0].is_stopped) {
        env_timer_set(loop_env(mesh->loops[0].loop), &mesh->review, 0);
    }
}

void mesh_handle(struct mesh *mesh, enum mesh_purpose purpose,
                 const struct mesh_handler *handler)
{
    pthread_mutex_lock(&mesh->lock);
    mesh->handlers[purpose] =
        handler != NULL ? *handler : (struct mesh_handler){0};
    pthread_mutex_unlock(&mesh->lock);
    list_each(node, &mesh->book)
    {
        int32_t id = container_of(node, struct mesh_entry, node)->id;
        struct mesh_channel *channel = mesh_channel_find(
            &mesh->loops[0], (struct mesh_route){id, purpose, 0});

        if (channel != NULL) {
            channel->reported = MESH_UNKNOWN;
        }
    }
    mesh_review_soon(mesh);
}

void mesh_set_peer(struct mesh *mesh, int32_t node, const char *address)
{
    mesh_book_put(mesh, node, FROM_MEMBERSHIP, address);
    mesh_review_soon(mesh);
}

void mesh_set_cluster_id(struct mesh *mesh, const char *cluster_id)
{
    pthread_mutex_lock(&mesh->lock);
    str_copy(str_of(cluster_id), mesh->cluster_id, sizeof(mesh->cluster_id));
    pthread_mutex_unlock(&mesh->lock);
}

void mesh_set_levels(struct mesh *mesh, struct mesh_levels levels)
{
    pthread_mutex_lock(&mesh->lock);
    mesh->levels = levels;
    pthread_mutex_unlock(&mesh->lock);
}

/* ---- start ---- */

struct mesh *mesh_new(struct loops *loops, int32_t node_id)
{
    struct mesh *mesh = MEM_NEW(struct mesh);

    mesh->node_id = node_id;
    mesh->names = link_names_new();
    mesh->successor = -1;
    mesh->loop_count = loops_count(loops);
    mesh->review.fire = mesh_review;
    pthread_mutex_init(&mesh->lock, NULL);
    list_init(&mesh->book);
    for (unsigned i = 0; i < mesh->loop_count; i++) {
        mesh->loops[i].mesh = mesh;
        mesh->loops[i].loop = loops_at(loops, i);
    }
    return mesh;
}

static void mesh_open_hubs(struct mesh *mesh, const struct mesh_config *config)
{
    for (unsigned i = 0; i < mesh->loop_count; i++) {
        struct link_hub_options options = {.loop = mesh->loops[i].loop,
                                           .names = mesh->names,
                                           .secret = config->secret,
                                           .always_tls = config->always_tls,
                                           .identify = mesh_identify,
                                           .place = mesh_place,
                                           .may_rest = mesh_link_may_rest,
                                           .up = mesh_link_up,
                                           .frame = mesh_link_frame,
                                           .closed = mesh_link_closed,
                                           .arg = &mesh->loops[i]};

        mesh->loops[i].hub = link_hub_open(&options);
    }
}

static enum err mesh_listen(struct mesh *mesh, const struct mesh_config *config,
                            struct why *why)
{
    const char *address = str_of(config->bind).len > 0 ? config->bind : NULL;
    enum err err;
    int fd;

    for (size_t i = 0; address == NULL && i < config->peer_count; i++) {
        if (config->peers[i].id == mesh->node_id) {
            address = config->peers[i].address;
        }
    }
    if (address == NULL) {
        return why_set(why, ERR_INVALID,
                       "cluster.peers has no entry for this node, %d",
                       mesh->node_id);
    }
    err = link_port_listen(address, &fd, why);
    if (err) {
        return err;
    }
    mesh_open_hubs(mesh, config);
    mesh->port = link_port_open(mesh->loops[0].hub, fd);
    return ERR_NONE;
}

enum err mesh_configure(struct mesh *mesh, const struct mesh_config *config,
                        struct why *why)
{
    enum err err = ERR_NONE;

    if (mesh->done != NULL) {
        err = why_set(why, ERR_STOPPING, "the broker is stopping");
    } else if (!mesh->is_configured) {
        err = mesh_listen(mesh, config, why);
    }
    if (err) {
        return err;
    }
    mesh_secret_configure(mesh, config);
    mesh_book_configure(mesh, config);
    pthread_mutex_lock(&mesh->lock);
    mesh->is_configured = true;
    pthread_mutex_unlock(&mesh->lock);
    mesh_review_soon(mesh);
    return ERR_NONE;
}

bool mesh_is_configured(struct mesh *mesh)
{
    bool is_configured;

    pthread_mutex_lock(&mesh->lock);
    is_configured = mesh->is_configured;
    pthread_mutex_unlock(&mesh->lock);
    return is_configured;
}

/* ---- stop ---- */

static void mesh_hub_closed(void *arg)
{
    struct mesh_loop *here = arg;

    here->hub = NULL;
    call_return(&here->stop);
}

static void mesh_stop_loop(struct call *call)
{
    struct mesh_loop *here = container_of(call, struct mesh_loop, stop);

    here->is_stopped = true;
    if (here->hub != NULL) {
        link_hub_close(here->hub, mesh_hub_closed, here);
    } else {
        call_return(call);
    }
}

static void mesh_stopped(struct mail *mail)
{
    struct mesh *mesh = container_of(mail, struct mesh, stopped);

    mesh->done(mesh->done_arg);
}

static void mesh_loop_stopped(struct call *call)
{
    struct mesh *mesh = container_of(call, struct mesh_loop, stop)->mesh;

    if (--mesh->loops_stopping == 0) {
        mesh->stopped.deliver = mesh_stopped;
        mail_send(mesh->loops[0].loop, &mesh->stopped);
    }
}

void mesh_stop(struct mesh *mesh, void (*done)(void *arg), void *arg)
{
    must(mesh->done == NULL);
    mesh->done = done;
    mesh->done_arg = arg;
    mesh->loops_stopping = mesh->loop_count;
    env_timer_stop(loop_env(mesh->loops[0].loop), &mesh->review);
    env_timer_stop(loop_env(mesh->loops[0].loop), &mesh->secret_check);
    link_port_close(mesh->port);
    for (unsigned i = 0; i < mesh->loop_count; i++) {
        struct mesh_loop *there = &mesh->loops[i];

        there->stop =
            (struct call){.run = mesh_stop_loop, .done = mesh_loop_stopped};
        call_start(&there->stop, there->loop);
    }
}

void mesh_free(struct mesh *mesh)
{
    if (mesh == NULL) {
        return;
    }
    for (unsigned i = 0; i < mesh->loop_count; i++) {
        must(mesh->loops[i].hub == NULL);
        mesh_channel_free_all(&mesh->loops[i]);
    }
    mesh_book_free(mesh);
    link_names_free(mesh->names);
    mem_free(mesh->secret);
    pthread_mutex_destroy(&mesh->lock);
    mem_free(mesh);
}
