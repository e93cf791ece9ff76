/* caller.c - who asks for a verb. */
#include "admin/admin_private.h"

#include "base/mem.h"

const struct admin_caller admin_socket_caller = {
    .principal = {.name = {"User:" ADMIN_SOCKET,
                           sizeof("User:" ADMIN_SOCKET) - 1},
                  .has_logged_in = true,
                  .is_admin_socket = true},
    .peer = {ADMIN_SOCKET, sizeof(ADMIN_SOCKET) - 1}};

static struct str caller_put(char **at, struct str text)
{
    struct str copy = str_sub(*at, text.len);

    if (text.len > 0) {
        memcpy(*at, text.ptr, text.len);
    }
    *at += text.len + 1; /* the NUL */
    return copy;
}

struct admin_caller *caller_copy(const struct principal *principal,
                                 struct str peer, bool is_job)
{
    size_t count = (size_t)principal->roles_count;
    size_t bytes = principal->name.len + peer.len + 2;
    struct admin_caller *copy;
    struct str *roles;
    char *at;

    for (size_t i = 0; i < count; i++) {
        bytes += sizeof(*roles) + principal->roles[i].len + 1;
    }
    copy = mem_zalloc(sizeof(*copy) + bytes);
    roles = (struct str *)(copy + 1);
    at = (char *)(roles + count);
    copy->principal = *principal;
    copy->principal.name = caller_put(&at, principal->name);
    copy->principal.roles = roles;
    copy->peer = caller_put(&at, peer);
    copy->is_job = is_job;
    for (size_t i = 0; i < count; i++) {
        roles[i] = caller_put(&at, principal->roles[i]);
    }
    return copy;
}

struct author admin_author(struct admin_call *call)
{
    struct str user = admin_text(call, "user");

    if (!call->principal->is_admin_socket) {
        return (struct author){.principal = call->principal->name,
                               .client_id = STR_LIT("tidemark"),
                               .address = call->peer};
    }
    if (user.len == 0) { /* an older command line sends none */
        return (struct author){0};
    }
    return (struct author){
        .principal = arena_printf(&call->arena, "User:%.*s", STR_ARG(user)),
        .client_id = STR_LIT("tidemark"),
        .address = admin_text(call, "host")};
}
