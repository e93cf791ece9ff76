/* authorizer_core.c - searches the sorted ACLs: first for the names that apply
 * to a resource, then within each name for the principal and its roles. */
#include "security/acl/authorizer_core.h"

#include "base/escape.h"
#include "metadata/model/topic_config_core.h"
#include "wire/writer.h"

#define USER_PREFIX "User:"
#define ROLE_PREFIX "Role:"

enum {
    PREFIX_BYTES = 5,
    SHOWN_BYTES_MAX = 255, /* of a name in a text */
    MEMO_ANSWERS_MAX = 4096,
    MEMO_KEY_BYTES_MAX = 2048,
};

/* A principal with its stored roles. */
struct subject {
    const struct auth *auth;
    const struct principal *principal;
    const struct auth_user *user; /* NULL: it has none */
};

struct search {
    struct subject subject;
    enum acl_operation operation;
    enum acl_resource resource;
    const struct acl *denial; /* the first of each that matches */
    const struct acl *allowance;
};

static struct subject subject_of(const struct auth *auth,
                                 const struct principal *principal)
{
    struct subject subject = {auth, principal, NULL};
    struct str name = principal->name;

    if (name.len > PREFIX_BYTES &&
        memcmp(name.ptr, USER_PREFIX, PREFIX_BYTES) == 0) {
        subject.user = auth_find_user(
            auth, str_sub(name.ptr + PREFIX_BYTES, name.len - PREFIX_BYTES));
    }
    return subject;
}

static int32_t subject_roles_count(const struct subject *subject)
{
    return subject->principal->roles_count +
           (subject->user == NULL ? 0 : subject->user->roles_count);
}

static struct str subject_role(const struct subject *subject, int32_t place)
{
    const struct principal *principal = subject->principal;

    return place < principal->roles_count
               ? principal->roles[place]
               : subject->user->roles[place - principal->roles_count];
}

/* "Role:NAME", in room. Null: the role is longer than any stored principal. */
static struct str subject_role_principal(const struct subject *subject,
                                         int32_t place,
                                         char room[ACL_TEXT_BYTES_MAX])
{
    struct str role = subject_role(subject, place);

    if (role.len == 0 || role.len > ACL_TEXT_BYTES_MAX - PREFIX_BYTES) {
        return STR_NULL;
    }
    memcpy(room, ROLE_PREFIX, sizeof(ROLE_PREFIX));
    memcpy(room + PREFIX_BYTES, role.ptr, role.len);
    return str_sub(room, PREFIX_BYTES + role.len);
}

/* Whether an ACL for this principal applies. */
static bool subject_is(const struct subject *subject, struct str principal)
{
    struct str role;

    if (str_eq(principal, subject->principal->name) ||
        str_eq(principal, STR_LIT(USER_PREFIX "*"))) {
        return true;
    }
    if (principal.len <= PREFIX_BYTES ||
        memcmp(principal.ptr, ROLE_PREFIX, PREFIX_BYTES) != 0) {
        return false;
    }
    role = str_sub(principal.ptr + PREFIX_BYTES, principal.len - PREFIX_BYTES);
    for (int32_t i = 0; i < subject_roles_count(subject); i++) {
        if (str_eq(subject_role(subject, i), role)) {
            return true;
        }
    }
    return false;
}

static bool subject_is_superuser(const struct subject *subject)
{
    const struct auth *auth = subject->auth;
    char room[ACL_TEXT_BYTES_MAX];

    if (subject->principal->is_admin_socket ||
        auth_find_superuser(auth, subject->principal->name) != NULL) {
        return true;
    }
    for (int32_t i = 0; i < subject_roles_count(subject); i++) {
        struct str role = subject_role_principal(subject, i, room);

        if (!str_is_null(role) && auth_find_superuser(auth, role) != NULL) {
            return true;
        }
    }
    return false;
}

/* A denial implies nothing. */
static bool search_fits_operation(const struct search *search,
                                  const struct acl *acl)
{
    enum acl_operation given = acl->operation;

    if (given == search->operation || given == ACL_ALL) {
        return true;
    }
    if (acl->permission != ACL_ALLOW) {
        return false;
    }
    if (search->operation == ACL_DESCRIBE) {
        return given == ACL_READ || given == ACL_WRITE || given == ACL_DELETE ||
               given == ACL_ALTER;
    }
    return search->operation == ACL_DESCRIBE_CONFIGS &&
           given == ACL_ALTER_CONFIGS;
}

static bool search_fits_host(const struct search *search, const struct acl *acl)
{
    const struct principal_address *address =
        &search->subject.principal->address;

    return address->is_known ? acl_network_has(&acl->network, address->bytes)
                             : str_eq(acl->host, STR_LIT("*"));
}

/* The ACL at the place if it has the key's resource type and pattern. */
static const struct acl *search_at(const struct search *search, int32_t place,
                                   const struct acl *key)
{
    const struct acl *acl = auth_acl_at(search->subject.auth, place);

    return acl != NULL && acl->resource == key->resource &&
                   acl->pattern == key->pattern
               ? acl
               : NULL;
}

/* Looks at the ACLs of one principal for the key's name. */
static void search_principal(struct search *search, struct acl *key,
                             struct str principal)
{
    const struct acl *acl;

    key->principal = principal;
    for (int32_t place = auth_seek_acl(search->subject.auth, key);
         (acl = search_at(search, place, key)) != NULL &&
         str_eq(acl->name, key->name) && str_eq(acl->principal, principal);
         place++) {
        const struct acl **first =
            acl->permission == ACL_ALLOW ? &search->allowance : &search->denial;

        if (*first == NULL && search_fits_operation(search, acl) &&
            search_fits_host(search, acl)) {
            *first = acl;
        }
    }
}

/* Looks at the ACLs that have the pattern and the name of `first`. */
static void search_name(struct search *search, const struct acl *first)
{
    struct acl key = {.resource = first->resource,
                      .pattern = first->pattern,
                      .name = first->name};
    char room[ACL_TEXT_BYTES_MAX];

    search_principal(search, &key, search->subject.principal->name);
    for (int32_t i = 0; i < subject_roles_count(&search->subject); i++) {
        struct str role = subject_role_principal(&search->subject, i, room);

        if (!str_is_null(role)) {
            search_principal(search, &key, role);
        }
    }
    search_principal(search, &key, STR_LIT(USER_PREFIX "*"));
}

/* The first ACL of the pattern whose name is not below this one. */
static const struct acl *search_seek(const struct search *search,
                                     enum acl_pattern pattern, struct str name)
{
    struct acl key = {
        .resource = search->resource, .pattern = pattern, .name = name};

    return search_at(search, auth_seek_acl(search->subject.auth, &key), &key);
}

static void search_literal(struct search *search, struct str name)
{
    const struct acl *first = search_seek(search, ACL_LITERAL, name);

    if (first != NULL && str_eq(first->name, name)) {
        search_name(search, first);
    }
}

static size_t authorizer_common_bytes(struct str a, struct str b)
{
    size_t bytes = 0;

    while (bytes < a.len && bytes < b.len && a.ptr[bytes] == b.ptr[bytes]) {
        bytes++;
    }
    return bytes;
}

/* Looks at "*" and at every stored prefix of the name, the shortest first. The
 * ACL that a seek finds shows how many lengths have no prefix. */
static void search_patterns(struct search *search, struct str name)
{
    size_t bytes = 1;

    while (bytes <= name.len) {
        const struct acl *first =
            search_seek(search, ACL_PREFIXED, str_sub(name.ptr, bytes));
        size_t common =
            first == NULL ? 0 : authorizer_common_bytes(first->name, name);

        if (common < bytes) {
            break;
        }
        if (common == first->name.len) {
            search_name(search, first);
        }
        bytes = common + 1;
    }
    search_literal(search, STR_LIT("*"));
}

static bool access_reads_dead_letters(const struct access *access)
{
    return access->operation == ACL_READ && access->resource == ACL_TOPIC &&
           !str_is_null(topic_name_without_dlq(access->name));
}

struct verdict authorizer_decide(const struct auth *auth,
                                 const struct principal *principal,
                                 const struct access *access)
{
    struct search search = {.subject = subject_of(auth, principal),
                            .operation = access->operation,
                            .resource = access->resource};
    bool is_exact;

    if (subject_is_superuser(&search.subject)) {
        return (struct verdict){true, VERDICT_SUPERUSER, NULL};
    }
    search_literal(&search, access->name);
    is_exact = search.allowance != NULL;
    search_patterns(&search, access->name);
    if (search.denial != NULL) {
        return (struct verdict){false, VERDICT_DENIED, search.denial};
    }
    if (search.allowance == NULL) {
        return (struct verdict){false, VERDICT_NO_ACL, NULL};
    }
    if (!is_exact && access_reads_dead_letters(access)) {
        return (struct verdict){false, VERDICT_DEAD_LETTERS, search.allowance};
    }
    return (struct verdict){true, VERDICT_ALLOWED, search.allowance};
}

/* Whether the ACLs with the name of `first` allow the operation, and no denial
 * covers all that they stand for. */
static bool search_allows_some(struct search search, const struct acl *first)
{
    bool is_wildcard =
        first->pattern == ACL_LITERAL && str_eq(first->name, STR_LIT("*"));

    search_name(&search, first);
    if (search.allowance == NULL) {
        return false;
    }
    if (!is_wildcard) {
        search_patterns(&search, first->name);
    }
    return search.denial == NULL;
}

bool authorizer_allows_any(const struct auth *auth,
                           const struct principal *principal,
                           enum acl_operation operation,
                           enum acl_resource resource)
{
    const struct search search = {.subject = subject_of(auth, principal),
                                  .operation = operation,
                                  .resource = resource};
    const struct acl *last = NULL;
    const struct acl *acl;

    if (subject_is_superuser(&search.subject)) {
        return true;
    }
    for (int32_t place =
             auth_seek_acl(auth, &(struct acl){.resource = resource});
         (acl = auth_acl_at(auth, place)) != NULL && acl->resource == resource;
         place++) {
        if (acl->permission != ACL_ALLOW ||
            !subject_is(&search.subject, acl->principal) ||
            (last != NULL && last->pattern == acl->pattern &&
             str_eq(last->name, acl->name))) {
            continue;
        }
        if (search_allows_some(search, acl)) {
            return true;
        }
        last = acl;
    }
    return false;
}

bool authorizer_allows_all(const struct auth *auth,
                           const struct principal *principal,
                           enum acl_operation operation,
                           enum acl_resource resource)
{
    const struct search search = {.subject = subject_of(auth, principal),
                                  .operation = operation,
                                  .resource = resource};
    const struct acl *acl;
    bool has_wildcard = false;

    if (subject_is_superuser(&search.subject)) {
        return true;
    }
    for (int32_t place =
             auth_seek_acl(auth, &(struct acl){.resource = resource});
         (acl = auth_acl_at(auth, place)) != NULL && acl->resource == resource;
         place++) {
        if (!subject_is(&search.subject, acl->principal) ||
            !search_fits_operation(&search, acl) ||
            !search_fits_host(&search, acl)) {
            continue;
        }
        if (acl->permission != ACL_ALLOW) {
            return false;
        }
        has_wildcard |=
            acl->pattern == ACL_LITERAL && str_eq(acl->name, STR_LIT("*"));
    }
    return has_wildcard;
}

/* Everything about the principal that a decision depends on. */
static struct str memo_key(const struct principal *principal,
                           struct arena *arena)
{
    const struct principal_address *address = &principal->address;
    struct writer key;

    writer_init(&key, arena, 128);
    writer_bool(&key, principal->is_admin_socket);
    writer_bytes(&key, false, false,
                 str_sub(address->bytes,
                         address->is_known ? sizeof(address->bytes) : 0));
    writer_bytes(&key, false, false, principal->name);
    for (int32_t i = 0; i < principal->roles_count; i++) {
        writer_bytes(&key, false, false, principal->roles[i]);
    }
    return writer_output(&key);
}

bool authorizer_may_write_any(struct authorizer_memo *memo,
                              const struct auth *auth,
                              const struct principal *principal)
{
    static const bool answers[] = {false, true};
    struct arena arena = {0};
    struct str key = memo_key(principal, &arena);
    const bool *answer;

    if (memo->version != auth->version ||
        map_count(&memo->answers) >= MEMO_ANSWERS_MAX) {
        map_fini(&memo->answers);
        *memo = (struct authorizer_memo){.version = auth->version};
    }
    answer = map_find(&memo->answers, key);
    if (answer == NULL) {
        answer = &answers[authorizer_allows_any(auth, principal, ACL_WRITE,
                                                ACL_TOPIC)];
        if (key.len <= MEMO_KEY_BYTES_MAX) {
            (void)map_put(&memo->answers, key, (void *)(uintptr_t)answer);
        }
    }
    arena_reset(&arena);
    return *answer;
}

bool authorizer_is_superuser(const struct auth *auth,
                             const struct principal *principal)
{
    struct subject subject = subject_of(auth, principal);

    return subject_is_superuser(&subject);
}

int32_t authorizer_roles(const struct auth *auth,
                         const struct principal *principal, struct arena *arena,
                         const struct str **out)
{
    struct subject subject = subject_of(auth, principal);
    int32_t count = subject_roles_count(&subject);
    struct str *roles;

    *out = principal->roles;
    if (count == principal->roles_count) {
        return count;
    }
    roles = arena_array(arena, (size_t)count, sizeof(*roles));
    for (int32_t i = 0; i < count; i++) {
        roles[i] = i < principal->roles_count
                       ? principal->roles[i]
                       : arena_str(arena, subject_role(&subject, i));
    }
    *out = roles;
    return count;
}

/* A client chooses the name: it may be long, and need not be UTF-8. */
static const char *authorizer_show(struct str name, struct arena *arena)
{
    size_t bytes = MIN(name.len, (size_t)SHOWN_BYTES_MAX);
    struct str shown;

    while (bytes < name.len && bytes > 0 &&
           ((uint8_t)name.ptr[bytes] & 0xc0) == 0x80) {
        bytes--; /* not within a character */
    }
    shown = escape_text(arena, str_sub(name.ptr, bytes));
    return bytes < name.len ? arena_printf(arena, "%s...", shown.ptr).ptr
                            : shown.ptr;
}

struct str access_text(const struct access *access, struct arena *arena)
{
    const char *operation = acl_operation_name(access->operation);

    return access->resource == ACL_CLUSTER
               ? arena_printf(arena, "%s on the cluster", operation)
               : arena_printf(arena, "%s on %s \"%s\"", operation,
                              acl_resource_name(access->resource),
                              authorizer_show(access->name, arena));
}

struct str verdict_text(const struct verdict *verdict,
                        const struct access *access, struct arena *arena)
{
    const char *wanted = access_text(access, arena).ptr;

    switch (verdict->reason) {
    case VERDICT_NO_ACL:
        return arena_printf(arena, "no ACL allows %s", wanted);
    case VERDICT_DENIED:
        return arena_printf(arena, "an ACL denies %s: %s", wanted,
                            acl_text(verdict->acl, arena).ptr);
    case VERDICT_DEAD_LETTERS:
        return arena_printf(arena,
                            "only an ACL with this exact name allows %s, "
                            "because it holds dead letters",
                            wanted);
    case VERDICT_ALLOWED:
        return arena_printf(arena, "an ACL allows %s: %s", wanted,
                            acl_text(verdict->acl, arena).ptr);
    case VERDICT_SUPERUSER:
        break;
    }
    return arena_printf(arena, "a superuser has every right, also %s", wanted);
}

struct str access_denied_text(const struct principal *principal,
                              const struct access *access, struct arena *arena)
{
    return arena_printf(
        arena, "access denied: %s needs %s%s",
        authorizer_show(principal->name, arena), access_text(access, arena).ptr,
        access_reads_dead_letters(access) ? ", from an ACL with this exact name"
                                          : "");
}
