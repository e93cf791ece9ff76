/* policy_views_core.c - see policy_views_core.h. */
#include "config/plan/policy_views_core.h"

#include "security/acl/authorizer_core.h"

enum { VIEWS_NAMES_SHOWN = 3 };

struct bypassers {
    const struct auth *auth;
    const struct auth *before;
    struct access view;
    struct access source;
    struct arena *arena;
    struct map names;
    struct str text;
};

static bool bypassers_reads_both(const struct bypassers *b,
                                 const struct auth *auth,
                                 const struct principal *reader)
{
    return auth != NULL &&
           authorizer_decide(auth, reader, &b->view).reason ==
               VERDICT_ALLOWED &&
           authorizer_decide(auth, reader, &b->source).is_allowed;
}

static void bypassers_check(struct bypassers *b, struct str name,
                            const struct principal *reader)
{
    if (bypassers_reads_both(b, b->auth, reader) &&
        !bypassers_reads_both(b, b->before, reader) &&
        map_put(&b->names, name, b) == NULL &&
        map_count(&b->names) <= VIEWS_NAMES_SHOWN) {
        b->text = arena_printf(b->arena, "%s%s%.*s", b->text.ptr,
                               b->text.len > 0 ? ", " : "", STR_ARG(name));
    }
}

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

static void bypassers_check_acl(struct bypassers *b, const struct acl *acl)
{
    if (acl->resource == ACL_TOPIC && acl->permission == ACL_ALLOW) {
        struct str role;
        struct principal reader = policy_views_reader_of(acl, &role);

        bypassers_check(b, acl->principal, &reader);
    }
}

struct str policy_views_bypassers(const struct auth *auth,
                                  const struct auth *before, struct str view,
                                  struct str source, struct arena *arena)
{
    struct bypassers b = {.auth = auth,
                          .before = before,
                          .view = {ACL_READ, ACL_TOPIC, view},
                          .source = {ACL_READ, ACL_TOPIC, source},
                          .arena = arena,
                          .text = STR_LIT("")};
    struct arena scratch = {0};

    for (int32_t i = 0; i < auth_count(auth, AUTH_ACLS); i++) {
        bypassers_check_acl(&b, auth_acl_at(auth, i));
    }
    /* A user may have one right by each of two roles. */
    for (int32_t i = 0; i < auth_count(auth, AUTH_USERS); i++) {
        struct principal reader = {
            .name = arena_printf(&scratch, "User:%.*s",
                                 STR_ARG(auth_user_at(auth, i)->name))};

        bypassers_check(&b, reader.name, &reader);
    }
    if (map_count(&b.names) > VIEWS_NAMES_SHOWN) {
        b.text = arena_printf(arena, "%s and %zu more", b.text.ptr,
                              map_count(&b.names) - VIEWS_NAMES_SHOWN);
    }
    map_fini(&b.names);
    arena_reset(&scratch);
    return b.text;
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
    while (map_next(views, &at, &filter.name, &value)) {
        if (acl_matches(acl, &filter)) {
            return true;
        }
    }
    return false;
}

bool policy_views_grants_read(const struct policy_item *item,
                              const struct map *views)
{
    return item->action == POLICY_ADD && item->change.kind == AUTH_ADD_ACL &&
           item->change.acl.permission == ACL_ALLOW &&
           policy_views_covers_read(&item->change.acl, views);
}
