/* policy_views_core.c - see policy_views_core.h. */
#include "config/plan/policy_views_core.h"

#include "metadata/model/topic_config_core.h"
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

/* The only user that the changes are about; null: they may concern others. */
static struct str readers_find_user(const struct policy_plan *plan,
                                    struct arena *arena)
{
    struct str user = STR_NULL;

    for (size_t i = 0; i < policy_count_changes(plan); i++) {
        const struct auth_change *change = &plan->items[i].change;
        struct str name =
            change->name.len == 0
                ? change->acl.principal
                : arena_printf(arena, "User:%.*s", STR_ARG(change->name));

        if (name.len < strlen("User:") ||
            memcmp(name.ptr, "User:", strlen("User:")) != 0 ||
            str_eq(name, STR_LIT("User:*")) ||
            change->kind == AUTH_REMOVE_SUPERUSER ||
            (i > 0 && !str_eq(name, user))) {
            return STR_NULL;
        }
        user = name;
    }
    return user;
}

static void readers_add(struct policy_readers *readers, const struct acl *acl,
                        struct str only, struct arena *arena)
{
    if (str_is_null(only) || str_eq(acl->principal, only)) {
        struct policy_reader *reader = &readers->items[readers->count++];

        reader->name = acl->principal;
        reader->principal =
            policy_views_reader_of(acl, ARENA_NEW(arena, struct str));
    }
}

struct policy_readers policy_views_readers(const struct auth *auth,
                                           const struct policy_plan *plan,
                                           struct arena *arena)
{
    struct str only = plan == NULL ? STR_NULL : readers_find_user(plan, arena);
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
            readers_add(&readers, acl, only, arena);
        }
    }
    map_fini(&seen);
    /* A user may have one right by each of two roles. */
    for (int32_t i = 0; i < auth_count(auth, AUTH_USERS); i++) {
        struct acl user = {
            .principal = arena_printf(arena, "User:%.*s",
                                      STR_ARG(auth_user_at(auth, i)->name))};

        readers_add(&readers, &user, only, arena);
    }
    return readers;
}

bool policy_views_may_have_readers(const struct auth *auth, struct str topic)
{
    struct acl key = {
        .resource = ACL_TOPIC, .pattern = ACL_LITERAL, .name = topic};
    const struct acl *first = auth_acl_at(auth, auth_seek_acl(auth, &key));

    /* Dead letters need an ACL with their exact name. */
    return str_is_null(topic_name_without_dlq(topic)) ||
           (first != NULL && str_eq(first->name, topic));
}

struct str policy_views_bypassers(const struct policy_readers *readers,
                                  const struct auth *before, struct str view,
                                  struct str source, struct arena *arena)
{
    struct bypassers b = {.auth = readers->auth,
                          .before = before,
                          .view = {ACL_READ, ACL_TOPIC, view},
                          .source = {ACL_READ, ACL_TOPIC, source},
                          .arena = arena,
                          .text = STR_LIT("")};

    for (size_t i = 0; i < readers->count; i++) {
        bypassers_check(&b, readers->items[i].name,
                        &readers->items[i].principal);
    }
    if (map_count(&b.names) > VIEWS_NAMES_SHOWN) {
        b.text = arena_printf(arena, "%s and %zu more", b.text.ptr,
                              map_count(&b.names) - VIEWS_NAMES_SHOWN);
    }
    map_fini(&b.names);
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
