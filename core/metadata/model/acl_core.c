/* acl_core.c - see acl_core.h. */
#include "metadata/model/acl_core.h"

#include <arpa/inet.h>

static const char *const ACL_RESOURCES[] = {
    "unknown",          "any", "topic", "group", "cluster", "transactional_id",
    "delegation_token", "user"};
static const char *const ACL_PATTERNS[] = {"unknown", "any", "match", "literal",
                                           "prefixed"};
static const char *const ACL_OPERATIONS[] = {"unknown",
                                             "any",
                                             "all",
                                             "read",
                                             "write",
                                             "create",
                                             "delete",
                                             "alter",
                                             "describe",
                                             "cluster_action",
                                             "describe_configs",
                                             "alter_configs",
                                             "idempotent_write",
                                             "create_tokens",
                                             "describe_tokens",
                                             "two_phase_commit"};
static const char *const ACL_PERMISSIONS[] = {"unknown", "any", "deny",
                                              "allow"};

static const char *acl_word(const char *const *words, size_t count,
                            size_t number)
{
    return words[number < count ? number : 0];
}

static size_t acl_number(const char *const *words, size_t count,
                         struct str word)
{
    for (size_t i = 0; i < count; i++) {
        if (str_eq(word, str_of(words[i]))) {
            return i;
        }
    }
    return 0;
}

const char *acl_resource_name(enum acl_resource resource)
{
    return acl_word(ACL_RESOURCES, ARRAY_COUNT(ACL_RESOURCES), resource);
}

enum acl_resource acl_resource_of(struct str word)
{
    return (enum acl_resource)acl_number(ACL_RESOURCES,
                                         ARRAY_COUNT(ACL_RESOURCES), word);
}

const char *acl_pattern_name(enum acl_pattern pattern)
{
    return acl_word(ACL_PATTERNS, ARRAY_COUNT(ACL_PATTERNS), pattern);
}

enum acl_pattern acl_pattern_of(struct str word)
{
    return (enum acl_pattern)acl_number(ACL_PATTERNS, ARRAY_COUNT(ACL_PATTERNS),
                                        word);
}

const char *acl_operation_name(enum acl_operation operation)
{
    return acl_word(ACL_OPERATIONS, ARRAY_COUNT(ACL_OPERATIONS), operation);
}

enum acl_operation acl_operation_of(struct str word)
{
    return (enum acl_operation)acl_number(ACL_OPERATIONS,
                                          ARRAY_COUNT(ACL_OPERATIONS), word);
}

const char *acl_permission_name(enum acl_permission permission)
{
    return acl_word(ACL_PERMISSIONS, ARRAY_COUNT(ACL_PERMISSIONS), permission);
}

enum acl_permission acl_permission_of(struct str word)
{
    return (enum acl_permission)acl_number(ACL_PERMISSIONS,
                                           ARRAY_COUNT(ACL_PERMISSIONS), word);
}

void acl_set_name(struct acl *acl, struct str text)
{
    bool is_prefix = text.len > 1 && text.ptr[text.len - 1] == '*';

    acl->pattern = is_prefix ? ACL_PREFIXED : ACL_LITERAL;
    acl->name = str_sub(text.ptr, text.len - is_prefix);
}

struct str acl_name_text(const struct acl *acl, struct arena *arena)
{
    return acl->pattern == ACL_PREFIXED
               ? arena_printf(arena, "%.*s*", STR_ARG(acl->name))
               : acl->name;
}

struct str acl_text(const struct acl *acl, struct arena *arena)
{
    struct str name = acl_name_text(acl, arena);
    struct str resource =
        acl->resource == ACL_CLUSTER
            ? STR_LIT("the cluster")
            : arena_printf(arena, "%s \"%.*s\"",
                           acl_resource_name(acl->resource), STR_ARG(name));
    struct str host =
        str_eq(acl->host, STR_LIT("*"))
            ? STR_LIT("")
            : arena_printf(arena, " from %.*s", STR_ARG(acl->host));

    return arena_printf(
        arena, "%s %.*s %s on %.*s%.*s", acl_permission_name(acl->permission),
        STR_ARG(acl->principal), acl_operation_name(acl->operation),
        STR_ARG(resource), STR_ARG(host));
}

bool acl_network_parse(struct str host, struct acl_network *out)
{
    const char *slash = host.len == 0 ? NULL : memchr(host.ptr, '/', host.len);
    size_t len = slash == NULL ? host.len : (size_t)(slash - host.ptr);
    char text[INET6_ADDRSTRLEN];
    int64_t width = 128;
    int64_t bits;

    *out = (struct acl_network){.bits = -1};
    if (str_eq(host, STR_LIT("*"))) {
        out->bits = 0;
        return true;
    }
    if (len == 0 || !str_copy(str_sub(host.ptr, len), text, sizeof(text))) {
        return false;
    }
    if (inet_pton(AF_INET, text, out->address + 12) == 1) {
        memset(out->address + 10, 0xff, 2);
        width = 32;
    } else if (inet_pton(AF_INET6, text, out->address) != 1) {
        return false;
    }
    bits = width;
    if (slash != NULL &&
        (!str_to_i64(str_sub(slash + 1, host.len - len - 1), &bits) ||
         bits < 0 || bits > width)) {
        return false;
    }
    out->bits = (int16_t)(128 - width + bits);
    return true;
}

bool acl_network_has(const struct acl_network *network,
                     const uint8_t address[ACL_ADDRESS_BYTES])
{
    int bytes = network->bits / 8;
    int rest = network->bits % 8;

    return network->bits >= 0 &&
           memcmp(network->address, address, (size_t)bytes) == 0 &&
           (rest == 0 ||
            (network->address[bytes] ^ address[bytes]) >> (8 - rest) == 0);
}

enum err acl_check_text(const char *what, struct str text, struct why *why)
{
    if (text.len == 0) {
        return why_set(why, ERR_INVALID_REQUEST, "%s is empty", what);
    }
    if (text.len > ACL_TEXT_BYTES_MAX) {
        return why_set(why, ERR_INVALID_REQUEST, "%s is longer than %d bytes",
                       what, ACL_TEXT_BYTES_MAX);
    }
    if (memchr(text.ptr, '\0', text.len) != NULL) {
        return why_set(why, ERR_INVALID_REQUEST, "%s contains a zero byte",
                       what);
    }
    return ERR_NONE;
}

enum err acl_check_principal(struct str principal, struct why *why)
{
    enum err err = acl_check_text("the principal", principal, why);
    const char *colon;

    if (err != ERR_NONE) {
        return err;
    }
    colon = memchr(principal.ptr, ':', principal.len);
    if (colon == NULL || colon == principal.ptr ||
        colon == principal.ptr + principal.len - 1) {
        return why_set(why, ERR_INVALID_REQUEST,
                       "the principal \"%.*s\" is not User:NAME or Role:NAME",
                       STR_ARG(principal));
    }
    return ERR_NONE;
}

enum err acl_check(const struct acl *acl, struct why *why)
{
    const char *invalid = NULL;
    enum err err;

    if (acl->resource < ACL_TOPIC || acl->resource > ACL_USER) {
        invalid = "resource type";
    } else if (acl->pattern != ACL_LITERAL && acl->pattern != ACL_PREFIXED) {
        invalid = "pattern type";
    } else if (acl->operation < ACL_ALL ||
               acl->operation > ACL_TWO_PHASE_COMMIT) {
        invalid = "operation";
    } else if (acl->permission != ACL_DENY && acl->permission != ACL_ALLOW) {
        invalid = "permission";
    }
    if (invalid != NULL) {
        return why_set(why, ERR_INVALID_REQUEST, "the ACL has no valid %s",
                       invalid);
    }
    if (acl->resource == ACL_CLUSTER &&
        !str_eq(acl->name, STR_LIT(ACL_CLUSTER_NAME))) {
        return why_set(
            why, ERR_INVALID_REQUEST,
            "the only valid name of the cluster resource is " ACL_CLUSTER_NAME);
    }
    err = acl_check_text("the resource's name", acl->name, why);
    err = err ? err : acl_check_text("the host", acl->host, why);
    return err ? err : acl_check_principal(acl->principal, why);
}

int acl_cmp(const struct acl *a, const struct acl *b)
{
    int order = (int)a->resource - (int)b->resource;

    order = order ? order : (int)a->pattern - (int)b->pattern;
    order = order ? order : str_cmp(a->name, b->name);
    order = order ? order : str_cmp(a->principal, b->principal);
    order = order ? order : str_cmp(a->host, b->host);
    order = order ? order : (int)a->operation - (int)b->operation;
    return order ? order : (int)a->permission - (int)b->permission;
}

static bool acl_text_matches(struct str text, struct str filter)
{
    return str_is_null(filter) || str_eq(text, filter);
}

static bool acl_name_matches(const struct acl *acl, const struct acl *filter)
{
    if (filter->pattern != ACL_PATTERN_MATCH) {
        return (filter->pattern == ACL_PATTERN_ANY ||
                filter->pattern == acl->pattern) &&
               acl_text_matches(acl->name, filter->name);
    }
    if (acl_text_matches(acl->name, filter->name)) {
        return true;
    }
    return acl->pattern == ACL_LITERAL
               ? str_eq(acl->name, STR_LIT("*"))
               : filter->name.len > acl->name.len &&
                     memcmp(filter->name.ptr, acl->name.ptr, acl->name.len) ==
                         0;
}

bool acl_matches(const struct acl *acl, const struct acl *filter)
{
    return (filter->resource == ACL_RESOURCE_ANY ||
            filter->resource == acl->resource) &&
           acl_name_matches(acl, filter) &&
           acl_text_matches(acl->principal, filter->principal) &&
           acl_text_matches(acl->host, filter->host) &&
           (filter->operation == ACL_OPERATION_ANY ||
            filter->operation == acl->operation) &&
           (filter->permission == ACL_PERMISSION_ANY ||
            filter->permission == acl->permission);
}
