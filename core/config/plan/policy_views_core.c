/* policy_views_core.c - see policy_views_core.h. */
#include "config/plan/policy_views_core.h"

#include "security/acl/authorizer_core.h"

enum { VIEWS_NAMES_SHOWN = 3 };

struct principal policy_views_reader_of(const struct acl *acl, struct str *role)
{
    struct str prefix = STR_LIT("Role:");
    struct principal reader = {.name = acl->principal};
    struct acl_network network;

    if (acl->host.len > 0 && acl_network_parse(acl->host, &network)) {
        reader.address.is_known = network.bits > 0;
        memcpy(reader.address.bytes, network.address, ACL_ADDRESS_BYTES);
    }
    if (acl->principal.len > prefix.len &&
        memcmp(acl->principal.ptr, prefix.ptr, prefix.len) == 0) {
        *role = str_sub(acl->principal.ptr + prefix.len,
                        acl->principal.len - prefix.len);
        reader.name = STR_LIT("User:");
        reader.roles = role;
        reader.roles_count = 1;
    }
    return reader;
}

static void readers_add(struct policy_readers *readers, const struct acl *acl,
                        struct arena *arena)
{
    readers->items[readers->count++] = (struct policy_reader){
        acl->principal,
        policy_views_reader_of(acl, ARENA_NEW(arena, struct str))};
}

struct policy_readers policy_views_readers(const struct auth *auth,
                                           struct arena *arena)
{
    struct policy_readers readers = {
        .auth = auth,
        .items = arena_array(arena,
                             (size_t)auth_count(auth, AUTH_ACLS) +
                                 (size_t)auth_count(auth, AUTH_USERS),
                             sizeof(*readers.items))};
    struct map seen = {0};

    for (int32_t i = 0; i < auth_count(auth, AUTH_ACLS); i++) {
        const struct acl *acl = auth_acl_at(auth, i);

        if (acl->resource == ACL_TOPIC && acl->permission == ACL_ALLOW &&
            map_put(&seen,
                    arena_printf(arena, "%.*s %.*s", STR_ARG(acl->host),
                                 STR_ARG(acl->principal)),
                    &seen) == NULL) {
            readers_add(&readers, acl, arena);
        }
    }
    map_fini(&seen);
    /* A user may have one right by each of two roles. */
    for (int32_t i = 0; i < auth_count(auth, AUTH_USERS); i++) {
        struct acl user = {
            .principal = arena_printf(arena, "User:%.*s",
                                      STR_ARG(auth_user_at(auth, i)->name))};

        readers_add(&readers, &user, arena);
    }
    return readers;
}

struct str policy_views_bypassers(const struct policy_readers *readers,
                                  struct str view, struct str source,
                                  struct arena *arena)
{
    struct access of_view = {ACL_READ, ACL_TOPIC, view};
    struct access of_source = {ACL_READ, ACL_TOPIC, source};
    struct str text = STR_LIT("");
    struct map names = {0};

    for (size_t i = 0; i < readers->count; i++) {
        const struct policy_reader *reader = &readers->items[i];

        if (authorizer_decide(readers->auth, &reader->principal, &of_view)
                    .reason == VERDICT_ALLOWED &&
            authorizer_decide(readers->auth, &reader->principal, &of_source)
                .is_allowed &&
            map_put(&names, reader->name, &names) == NULL &&
            map_count(&names) <= VIEWS_NAMES_SHOWN) {
            text =
                arena_printf(arena, "%s%s%.*s", text.ptr,
                             text.len > 0 ? ", " : "", STR_ARG(reader->name));
        }
    }
    if (map_count(&names) > VIEWS_NAMES_SHOWN) {
        text = arena_printf(arena, "%s and %zu more", text.ptr,
                            map_count(&names) - VIEWS_NAMES_SHOWN);
    }
    map_fini(&names);
    return text;
}

bool policy_views_covers_read(const struct acl *acl, const struct map *views)
{
    struct acl filter = {.resource = ACL_TOPIC,
                         .pattern = ACL_PATTERN_MATCH,
                         .operation = ACL_OPERATION_ANY,
                         .permission = ACL_PERMISSION_ANY};
    size_t at = 0;
    void *value;

    if (acl->operation != ACL_READ && acl->operation != ACL_ALL) {
        return false;
    }
    if (acl->pattern == ACL_LITERAL && !str_eq(acl->name, STR_LIT("*"))) {
        return acl->resource == ACL_TOPIC && map_find(views, acl->name) != NULL;
    }
    while (acl->resource == ACL_TOPIC &&
           map_next(views, &at, &filter.name, &value)) {
        if (acl_matches(acl, &filter)) {
            return true;
        }
    }
    return false;
}

bool policy_views_grants_read(const struct policy_item *item,
                              const struct map *views)
{
    bool allows = item->change.acl.permission == ACL_ALLOW;

    return item->action == (allows ? POLICY_ADD : POLICY_REMOVE) &&
           item->change.kind == (allows ? AUTH_ADD_ACL : AUTH_REMOVE_ACL) &&
           policy_views_covers_read(&item->change.acl, views);
}

const struct acl *policy_views_find_prefix(const struct policy_readers *readers,
                                           const struct auth *before,
                                           struct str view, struct str source)
{
    struct access of_view = {ACL_READ, ACL_TOPIC, view};
    struct access of_source = {ACL_READ, ACL_TOPIC, source};

    for (size_t i = 0; i < readers->count; i++) {
        const struct principal *reader = &readers->items[i].principal;
        struct verdict verdict = authorizer_decide(before, reader, &of_view);

        if (verdict.reason == VERDICT_ALLOWED &&
            !str_eq(verdict.acl->name, view) &&
            authorizer_decide(readers->auth, reader, &of_view).is_allowed &&
            !authorizer_decide(readers->auth, reader, &of_source).is_allowed) {
            return verdict.acl;
        }
    }
    return NULL;
}
