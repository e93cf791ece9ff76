/* principal_core.c - see principal_core.h. */
#include "security/acl/principal_core.h"

#include "metadata/model/mirror_core.h"
#include "wire/reader.h"
#include "wire/writer.h"

#include <arpa/inet.h>

/* IPv6 has two colons or more, and brackets if a port follows. */
static struct str principal_without_port(struct str text)
{
    const char *first = memchr(text.ptr, ':', text.len);
    const char *bracket = memchr(text.ptr, ']', text.len);
    const char *end = text.ptr + text.len;

    if (text.ptr[0] == '[' && bracket != NULL) {
        return str_sub(text.ptr + 1, (size_t)(bracket - text.ptr) - 1);
    }
    if (first != NULL && !memchr(first + 1, ':', (size_t)(end - first) - 1)) {
        return str_sub(text.ptr, (size_t)(first - text.ptr));
    }
    return text;
}

struct principal_address principal_parse_address(struct str text)
{
    struct principal_address address = {0};
    char host[INET6_ADDRSTRLEN];

    if (text.len == 0 ||
        !str_copy(principal_without_port(text), host, sizeof(host))) {
        return address;
    }
    if (inet_pton(AF_INET, host, &address.bytes[12]) == 1) {
        address.bytes[10] = 0xff;
        address.bytes[11] = 0xff;
        address.is_known = true;
    } else {
        address.is_known = inet_pton(AF_INET6, host, address.bytes) == 1;
    }
    return address;
}

struct principal principal_anonymous(struct str peer)
{
    return (struct principal){.name = STR_LIT(PRINCIPAL_ANONYMOUS),
                              .address = principal_parse_address(peer)};
}

struct str principal_mirror(const struct principal *principal)
{
    const struct str prefix = STR_LIT("User:" MIRROR_ID_PREFIX);
    const struct str name = principal->name;

    return principal->is_admin_socket && name.len > prefix.len &&
                   str_eq(str_sub(name.ptr, prefix.len), prefix)
               ? str_sub(name.ptr + prefix.len, name.len - prefix.len)
               : STR_NULL;
}

struct principal principal_copy(const struct principal *principal,
                                struct arena *arena)
{
    struct principal copy = *principal;
    struct str *roles =
        arena_array(arena, (size_t)principal->roles_count, sizeof(*roles));

    for (int32_t i = 0; i < principal->roles_count; i++) {
        roles[i] = arena_str(arena, principal->roles[i]);
    }
    copy.name = arena_str(arena, principal->name);
    copy.roles = roles;
    return copy;
}

struct str principal_encode(const struct principal *principal,
                            struct arena *arena)
{
    struct writer w;

    writer_init(&w, arena, 64);
    writer_bool(&w, principal->has_logged_in);
    writer_bool(&w, principal->is_admin_socket);
    writer_bool(&w, principal->address.is_known);
    writer_raw(&w, principal->address.bytes, sizeof(principal->address.bytes));
    writer_bytes(&w, true, false, principal->name);
    writer_i32(&w, principal->roles_count);
    for (int32_t i = 0; i < principal->roles_count; i++) {
        writer_bytes(&w, true, false, principal->roles[i]);
    }
    return writer_output(&w);
}

bool principal_decode(struct str bytes, struct arena *arena,
                      struct principal *out)
{
    const uint8_t *address;
    struct str *roles;
    struct reader r;

    reader_init(&r, bytes.ptr, bytes.len);
    out->has_logged_in = reader_bool(&r);
    out->is_admin_socket = reader_bool(&r);
    out->address.is_known = reader_bool(&r);
    address = reader_take(&r, sizeof(out->address.bytes));
    out->name = reader_bytes(&r, true);
    out->roles_count = reader_i32(&r);
    if (address == NULL || (size_t)out->roles_count > reader_left(&r)) {
        return false;
    }
    memcpy(out->address.bytes, address, sizeof(out->address.bytes));
    out->roles = roles =
        arena_array(arena, (size_t)out->roles_count, sizeof(*roles));
    for (int32_t i = 0; i < out->roles_count; i++) {
        roles[i] = reader_bytes(&r, true);
    }
    return reader_finish(&r) == ERR_NONE;
}
