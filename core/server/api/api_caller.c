/* api_caller.c - the caller of a request, as the history and plugins see it. */
#include "server/api/api.h"

#include "server/api/authorize.h"
#include "server/api/session.h"

struct author api_author(const struct api_request *r)
{
    return (struct author){.principal = api_principal(r)->name,
                           .client_id = r->client_id,
                           .address = str_of(conn_peer(r->request->conn))};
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
        .client_id = author.client_id,
        .principal = author.principal,
        .roles = roles,
        .roles_count = roles_count,
        .host = str_sub(peer.ptr, MAX(peer.len, (size_t)1) - 1),
        .listener = str_of(api_listener(r)->name)};
}
