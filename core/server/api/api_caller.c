/* api_caller.c - the caller of a request, as the history and plugins see it. */
#include "server/api/api.h"

#include "metadata/model/mirror_core.h"
#include "plugin/render/topic_decoder.h"
#include "server/api/authorize.h"
#include "server/api/session.h"

struct author api_author(const struct api_request *r)
{
    return (struct author){.principal = api_principal(r)->name,
                           .client_id = r->client_id,
                           .address = str_of(conn_peer(r->request->conn))};
}

const char *api_source(const struct api_request *r)
{
    struct str name = principal_mirror(api_principal(r));

    return str_is_null(name)
               ? "client"
               : arena_printf(r->arena, MIRROR_BY_WORKER "%.*s", STR_ARG(name))
                     .ptr;
}

/* A request's reference to the registry. */
struct api_schemas {
    struct arena_cleanup cleanup;
    const struct registry *registry;
};

static void api_release_schemas(struct arena_cleanup *cleanup)
{
    registry_unref(
        container_of(cleanup, struct api_schemas, cleanup)->registry);
}

struct decoder api_decoder(const struct image *image, struct str name,
                           struct arena *arena)
{
    struct api_schemas *held;
    struct decoder decoder;

    if (image->registry == NULL) {
        return (struct decoder){0};
    }
    held = ARENA_NEW(arena, struct api_schemas);
    held->cleanup.run = api_release_schemas;
    held->registry = registry_ref(image->registry);
    arena_on_reset(arena, &held->cleanup);
    decoder = topic_decoder_of((struct topic_catalog){.image = image}, name,
                               held->registry);
    decoder.topic = arena_str(arena, decoder.topic);
    return decoder;
}

struct plugin_context api_plugin_context(const struct api_request *r,
                                         struct str topic)
{
    struct author author = api_author(r);
    struct str peer = author.address;
    const struct str *roles;
    int32_t roles_count =
        authorizer_roles(authorize_auth(r), api_principal(r), r->arena, &roles);

    while (peer.len > 0 && peer.ptr[peer.len - 1] != ':') {
        peer.len--; /* the port */
    }
    return (struct plugin_context){
        .topic = topic,
        .decoder = api_decoder(controller_image(r->api->options.controller),
                               topic, r->arena),
        .client_id = author.client_id,
        .principal = author.principal,
        .roles = roles,
        .roles_count = roles_count,
        .host = str_sub(peer.ptr, MAX(peer.len, (size_t)1) - 1),
        .listener = str_of(api_listener(r)->name)};
}
