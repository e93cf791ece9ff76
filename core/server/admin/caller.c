/* caller.c - who asks for a verb. */
#include "server/admin/admin_private.h"

const struct admin_caller admin_socket_caller = {
    .principal = {.name = {"User:" ADMIN_SOCKET,
                           sizeof("User:" ADMIN_SOCKET) - 1},
                  .has_logged_in = true,
                  .is_admin_socket = true},
    .peer = {ADMIN_SOCKET, sizeof(ADMIN_SOCKET) - 1}};

bool caller_is_console_link(const struct admin_call *call)
{
    return call->principal->is_admin_socket &&
           !str_eq(call->peer, admin_socket_caller.peer);
}

void caller_encode(struct writer *w, const struct admin_call *call)
{
    const struct principal *principal = call->principal;

    writer_bytes(w, false, false, principal->name);
    writer_bytes(w, false, false, call->peer);
    writer_bool(w, principal->has_logged_in);
    writer_bool(w, principal->is_admin_socket);
    writer_bool(w, call->is_job);
    writer_i32(w, principal->roles_count);
    for (int32_t i = 0; i < principal->roles_count; i++) {
        writer_bytes(w, false, false, principal->roles[i]);
    }
}

bool caller_decode(struct reader *r, struct arena *arena,
                   struct admin_caller *out)
{
    struct principal *principal = &out->principal;
    struct str *roles;
    uint32_t count;

    *out = (struct admin_caller){0};
    principal->name = reader_bytes(r, false);
    out->peer = reader_bytes(r, false);
    principal->has_logged_in = reader_bool(r);
    principal->is_admin_socket = reader_bool(r);
    out->is_job = reader_bool(r);
    count = reader_u32(r);
    if (r->failed || count > reader_left(r) / sizeof(int32_t)) {
        return false;
    }
    roles = arena_array(arena, count, sizeof(*roles));
    for (uint32_t i = 0; i < count; i++) {
        roles[i] = reader_bytes(r, false);
    }
    principal->roles = roles;
    principal->roles_count = (int32_t)count;
    principal->address = principal_parse_address(out->peer);
    return !r->failed;
}

struct author admin_author(struct admin_call *call)
{
    struct str user = admin_text(call, "user");

    if (!call->principal->is_admin_socket || caller_is_console_link(call) ||
        !str_is_null(principal_mirror(call->principal))) {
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
