/* wanted_core.c - see wanted_core.h. */
#include "metadata/model/wanted_core.h"

#include "base/text.h"
#include "base/why.h"

enum { WANTED_TEXTS = 3 };

/* A kind, three texts with their lengths, and four numbers. */
static struct str wanted_join(char kind, const struct str texts[WANTED_TEXTS],
                              const struct acl *acl, struct arena *arena)
{
    const char head[] = {kind, (char)acl->resource, (char)acl->pattern,
                         (char)acl->operation, (char)acl->permission};
    size_t bytes = sizeof(head);
    char *key = arena_raw(arena, bytes + WANTED_TEXTS * 2 + texts[0].len +
                                     texts[1].len + texts[2].len);

    memcpy(key, head, bytes);
    for (size_t i = 0; i < WANTED_TEXTS; i++) {
        size_t len = str_is_null(texts[i]) ? UINT16_MAX : texts[i].len;

        key[bytes++] = (char)(len >> 8);
        key[bytes++] = (char)len;
        if (texts[i].len > 0) {
            memcpy(key + bytes, texts[i].ptr, texts[i].len);
            bytes += texts[i].len;
        }
    }
    return str_sub(key, bytes);
}

/* data/.declared stores hashes of these keys, so they must not change. */
struct str wanted_key(const struct auth_change *change, struct arena *arena)
{
    static const struct acl none;
    const struct acl *acl = &change->acl;
    struct str texts[WANTED_TEXTS] = {change->name};

    switch (change->kind) {
    case AUTH_SET_MODE:
        return STR_LIT("m");
    case AUTH_ADD_SUPERUSER:
    case AUTH_REMOVE_SUPERUSER:
        return wanted_join('s', texts, &none, arena);
    case AUTH_ADD_ROLE:
    case AUTH_REMOVE_ROLE:
        texts[1] = change->role;
        return wanted_join('r', texts, &none, arena);
    case AUTH_ADD_ACL:
    case AUTH_REMOVE_ACL:
        texts[0] = acl->name;
        texts[1] = acl->principal;
        texts[2] = acl->host;
        return wanted_join('a', texts, acl, arena);
    case AUTH_SET_QUOTA:
        texts[0] = change->quota.user;
        texts[1] = change->quota.client_id;
        return wanted_join('q', texts, &none, arena);
    default:
        return wanted_join('u', texts, &none, arena);
    }
}

enum acl_operation wanted_operation_of(const char *text)
{
    for (int i = ACL_ALL; i <= ACL_TWO_PHASE_COMMIT; i++) {
        const char *name = acl_operation_name((enum acl_operation)i);
        const char *at = text;

        while (*name != '\0' &&
               (*name == '_' || *name == *at || *name - 'a' + 'A' == *at)) {
            at += *name != '_' || *at == '_' || *at == '-' ? 1 : 0;
            name++;
        }
        if (*name == '\0' && *at == '\0') {
            return (enum acl_operation)i;
        }
    }
    return ACL_OPERATION_UNKNOWN;
}

static bool wanted_has_type(struct str principal, struct str type)
{
    return principal.len > type.len &&
           memcmp(principal.ptr, type.ptr, type.len) == 0;
}

static enum err wanted_check_principal(struct str principal, struct why *why)
{
    const char *colon = memchr(principal.ptr, ':', principal.len);
    const char *end = principal.ptr + principal.len;
    const char *start = colon == NULL ? principal.ptr : colon + 1;
    struct str name;

    while (start < end && *start == ' ') {
        start++;
    }
    name =
        start < end ? str_sub(start, (size_t)(end - start)) : STR_LIT("NAME");
    if ((!wanted_has_type(principal, STR_LIT("User:")) &&
         !wanted_has_type(principal, STR_LIT("Role:"))) ||
        name.ptr != colon + 1) {
        return why_set(why, ERR_INVALID,
                       "\"%.*s\" is not a principal: write \"User:%.*s\" or "
                       "\"Role:%.*s\"",
                       STR_ARG(principal), STR_ARG(name), STR_ARG(name));
    }
    if (end[-1] == '*' && !str_eq(principal, STR_LIT("User:*"))) {
        return why_set(why, ERR_INVALID,
                       "\"%.*s\" would match nobody: write \"User:*\" for all "
                       "users, or give several users a role",
                       STR_ARG(principal));
    }
    return ERR_NONE;
}

enum err wanted_check_superuser(struct str principal, struct why *why)
{
    return str_eq(principal, STR_LIT("User:*"))
               ? why_set(why, ERR_INVALID,
                         "\"User:*\" cannot be a superuser: name each one, or "
                         "write mode = \"off\"")
               : wanted_check_principal(principal, why);
}

/* The operations that some request needs on the resource, up to a 0. */
static const enum acl_operation *wanted_operations(enum acl_resource resource)
{
    static const enum acl_operation lists[ACL_DELEGATION_TOKEN][10] = {
        [ACL_TOPIC] = {ACL_READ, ACL_WRITE, ACL_CREATE, ACL_DELETE, ACL_ALTER,
                       ACL_DESCRIBE, ACL_DESCRIBE_CONFIGS, ACL_ALTER_CONFIGS,
                       ACL_ALL},
        [ACL_GROUP] = {ACL_READ, ACL_DELETE, ACL_DESCRIBE, ACL_DESCRIBE_CONFIGS,
                       ACL_ALTER_CONFIGS, ACL_ALL},
        [ACL_CLUSTER] = {ACL_CREATE, ACL_DELETE, ACL_ALTER, ACL_DESCRIBE,
                         ACL_DESCRIBE_CONFIGS, ACL_ALTER_CONFIGS,
                         ACL_IDEMPOTENT_WRITE, ACL_CLUSTER_ACTION, ACL_ALL},
        [ACL_TRANSACTIONAL_ID] = {ACL_WRITE, ACL_DESCRIBE, ACL_TWO_PHASE_COMMIT,
                                  ACL_ALL},
    };

    return lists[resource];
}

bool wanted_has_operation(enum acl_resource resource,
                          enum acl_operation operation)
{
    const enum acl_operation *at = wanted_operations(resource);

    while (*at != ACL_OPERATION_UNKNOWN && *at != operation) {
        at++;
    }
    return *at != ACL_OPERATION_UNKNOWN;
}

static enum err wanted_check_operation(const struct acl *acl, struct why *why)
{
    struct arena arena = {0};
    struct str words = STR_LIT("");

    if (wanted_has_operation(acl->resource, acl->operation)) {
        return ERR_NONE;
    }
    for (const enum acl_operation *at = wanted_operations(acl->resource);
         *at != 0; at++) {
        words = arena_printf(&arena, "%s%s\"%s\"", words.ptr,
                             words.len == 0   ? ""
                             : *at == ACL_ALL ? " and "
                                              : ", ",
                             acl_operation_name(*at));
    }
    (void)why_set(why, ERR_INVALID, "a %s has only the operations %s",
                  acl_resource_name(acl->resource), words.ptr);
    arena_reset(&arena);
    return ERR_INVALID;
}

static bool wanted_is_topic_name(struct str name)
{
    for (size_t i = 0; i < name.len; i++) {
        char c = name.ptr[i];

        if ((c < 'a' || c > 'z') && (c < 'A' || c > 'Z') &&
            (c < '0' || c > '9') && c != '.' && c != '_' && c != '-') {
            return false;
        }
    }
    return true;
}

static enum err wanted_check_name(const struct acl *acl, struct why *why)
{
    if (acl->resource == ACL_CLUSTER &&
        (acl->pattern != ACL_LITERAL ||
         !str_eq(acl->name, STR_LIT(ACL_CLUSTER_NAME)))) {
        return why_set(why, ERR_INVALID, "the cluster has no other name");
    }
    if (acl->pattern == ACL_LITERAL && str_eq(acl->name, STR_LIT("*"))) {
        return ERR_NONE;
    }
    if (acl->name.len == 0 || memchr(acl->name.ptr, '*', acl->name.len)) {
        return why_set(why, ERR_INVALID,
                       "expected a name, its beginning and one * such as "
                       "\"orders*\", or \"*\"");
    }
    if (acl->resource == ACL_TOPIC && !wanted_is_topic_name(acl->name)) {
        return why_set(why, ERR_INVALID,
                       "\"%.*s\" would match no topic: a name has only "
                       "letters, digits, \".\", \"_\" and \"-\"%s",
                       STR_ARG(acl->name),
                       memchr(acl->name.ptr, ',', acl->name.len) == NULL
                           ? ""
                           : "; write several as { \"a\", \"b\" }");
    }
    return ERR_NONE;
}

/* A config is UTF-8, and blanks around its texts are dropped. */
static bool wanted_is_writable(struct str text)
{
    return text.len == 0 ||
           (text_is_utf8(text) && (unsigned char)text.ptr[0] > ' ' &&
            (unsigned char)text.ptr[text.len - 1] > ' ');
}

enum err wanted_check_acl(const struct acl *acl, struct why *why)
{
    struct acl_network network;

    if (acl->resource < ACL_TOPIC || acl->resource > ACL_TRANSACTIONAL_ID) {
        return why_set(why, ERR_INVALID, "Tidemark has no such resource");
    }
    if (!wanted_is_writable(acl->name) || !wanted_is_writable(acl->principal)) {
        return why_set(why, ERR_INVALID,
                       "a name must be UTF-8, without blanks or control "
                       "characters around it");
    }
    if (!acl_network_parse(acl->host, &network)) {
        return why_set(why, ERR_INVALID,
                       "the host \"%.*s\" would match no client: write an IP "
                       "address, a network such as \"10.0.0.0/8\", or \"*\"",
                       STR_ARG(acl->host));
    }
    return wanted_check_principal(acl->principal, why) ||
                   wanted_check_name(acl, why) ||
                   wanted_check_operation(acl, why)
               ? ERR_INVALID
               : ERR_NONE;
}
