/* auth_core.c - the lists, and how their items are compared, copied and hashed.
 *
 * An item is one block: its struct, its arrays, then its texts. */
#include "metadata/model/auth_core.h"

#include "base/fingerprint.h"
#include "base/mem.h"

static const char *const AUTH_MODES[] = {"unset", "off", "audit", "enforce"};

/* Walks over the texts of an item twice: to measure, then to move them. */
struct auth_packer {
    char *at; /* NULL: it measures */
    size_t bytes;
};

static void auth_pack(struct auth_packer *packer, struct str *text)
{
    if (str_is_null(*text)) {
        return;
    }
    packer->bytes += text->len + 1;
    if (packer->at != NULL) {
        text->ptr = memcpy(packer->at, text->ptr, text->len);
        packer->at += text->len + 1;
    }
}

static void auth_pack_origin(struct auth_packer *packer,
                             struct auth_origin *origin)
{
    auth_pack(packer, &origin->by.principal);
    auth_pack(packer, &origin->by.client_id);
    auth_pack(packer, &origin->by.address);
    auth_pack(packer, &origin->by.file);
}

/* Only for arrays, which come before all texts and keep the alignment. */
static void *auth_pack_array(struct auth_packer *packer, const void *array,
                             size_t bytes)
{
    void *moved = packer->at;

    packer->bytes += bytes;
    if (moved == NULL || bytes == 0) {
        return (void *)(uintptr_t)array; /* a measurement does not write */
    }
    packer->at += bytes;
    return memcpy(moved, array, bytes);
}

static void auth_hash_origin(uint64_t *h, const struct auth_origin *origin)
{
    fingerprint_int(h, origin->is_declared);
}

static int auth_superuser_cmp(const void *item, const void *key)
{
    const struct auth_superuser *a = item;
    const struct auth_superuser *b = key;

    return str_cmp(a->principal, b->principal);
}

static void auth_superuser_pack(struct auth_packer *packer, void *item)
{
    struct auth_superuser *superuser = item;

    auth_pack(packer, &superuser->principal);
    auth_pack_origin(packer, &superuser->origin);
}

static void auth_superuser_hash(uint64_t *h, const void *item)
{
    const struct auth_superuser *superuser = item;

    fingerprint_text(h, superuser->principal);
    auth_hash_origin(h, &superuser->origin);
}

static int auth_user_cmp(const void *item, const void *key)
{
    const struct auth_user *a = item;
    const struct auth_user *b = key;

    return str_cmp(a->name, b->name);
}

static void auth_user_pack(struct auth_packer *packer, void *item)
{
    struct auth_user *user = item;
    size_t count = (size_t)user->roles_count;
    struct str *roles =
        auth_pack_array(packer, user->roles, count * sizeof(*roles));
    struct auth_origin *origins =
        auth_pack_array(packer, user->role_origins, count * sizeof(*origins));

    user->roles = count == 0 ? NULL : roles;
    user->role_origins = count == 0 ? NULL : origins;
    for (size_t i = 0; i < count; i++) {
        auth_pack(packer, &roles[i]);
        auth_pack_origin(packer, &origins[i]);
    }
    for (size_t i = 0; i < AUTH_MECHANISMS; i++) {
        auth_pack(packer, &user->passwords[i].salt);
        auth_pack(packer, &user->passwords[i].sealed);
        auth_pack(packer, &user->passwords[i].old_sealed);
        auth_pack_origin(packer, &user->passwords[i].origin);
    }
    auth_pack(packer, &user->name);
    auth_pack_origin(packer, &user->origin);
}

static void auth_user_hash(uint64_t *h, const void *item)
{
    const struct auth_user *user = item;

    fingerprint_text(h, user->name);
    auth_hash_origin(h, &user->origin);
    fingerprint_int(h, user->roles_count);
    for (int32_t i = 0; i < user->roles_count; i++) {
        fingerprint_text(h, user->roles[i]);
        auth_hash_origin(h, &user->role_origins[i]);
    }
    for (size_t i = 0; i < AUTH_MECHANISMS; i++) {
        const struct auth_password *password = &user->passwords[i];

        fingerprint_int(h, password->id);
        fingerprint_int(h, password->iterations);
        fingerprint_text(h, password->salt);
        fingerprint_text(h, password->sealed);
        fingerprint_int(h, password->old_id);
        fingerprint_text(h, password->old_sealed);
        fingerprint_int(h, password->old_end_ms);
        auth_hash_origin(h, &password->origin);
    }
}

static int auth_acl_cmp(const void *item, const void *key)
{
    return acl_cmp(item, key);
}

static void auth_acl_pack(struct auth_packer *packer, void *item)
{
    struct acl *acl = item;

    auth_pack(packer, &acl->name);
    auth_pack(packer, &acl->principal);
    auth_pack(packer, &acl->host);
    auth_pack_origin(packer, &acl->origin);
    (void)acl_network_parse(acl->host, &acl->network);
}

static void auth_acl_hash(uint64_t *h, const void *item)
{
    const struct acl *acl = item;

    fingerprint_int(h, acl->resource);
    fingerprint_int(h, acl->pattern);
    fingerprint_text(h, acl->name);
    fingerprint_text(h, acl->principal);
    fingerprint_text(h, acl->host);
    fingerprint_int(h, acl->operation);
    fingerprint_int(h, acl->permission);
    auth_hash_origin(h, &acl->origin);
}

/* Stored names are never empty, so only a key can tell null from empty: a
 * client without a client id must not find the quota of its user that way. */
static int auth_entity_cmp(struct str a, struct str b)
{
    int order = (int)str_is_null(b) - (int)str_is_null(a);

    return order ? order : str_cmp(a, b);
}

static int auth_quota_cmp(const void *item, const void *key)
{
    const struct auth_quota *a = item;
    const struct auth_quota *b = key;
    int order = auth_entity_cmp(a->user, b->user);

    return order ? order : auth_entity_cmp(a->client_id, b->client_id);
}

static void auth_quota_pack(struct auth_packer *packer, void *item)
{
    struct auth_quota *quota = item;

    auth_pack(packer, &quota->user);
    auth_pack(packer, &quota->client_id);
    auth_pack_origin(packer, &quota->origin);
}

static void auth_quota_hash(uint64_t *h, const void *item)
{
    const struct auth_quota *quota = item;

    fingerprint_text(h, quota->user);
    fingerprint_text(h, quota->client_id);
    fingerprint_int(h, quota->produce);
    fingerprint_int(h, quota->consume);
    if (quota->request_percentage >
        0) { /* else the digest is that of level 8 */
        int64_t bits;

        memcpy(&bits, &quota->request_percentage, sizeof(bits));
        fingerprint_int(h, bits);
    }
    auth_hash_origin(h, &quota->origin);
}

static const struct auth_kind {
    size_t bytes;
    sorted_list_cmp *cmp;
    void (*pack)(struct auth_packer *packer, void *item);
    void (*hash)(uint64_t *h, const void *item);
} auth_kinds[AUTH_LISTS] = {
    [AUTH_SUPERUSERS] = {sizeof(struct auth_superuser), auth_superuser_cmp,
                         auth_superuser_pack, auth_superuser_hash},
    [AUTH_USERS] = {sizeof(struct auth_user), auth_user_cmp, auth_user_pack,
                    auth_user_hash},
    [AUTH_ACLS] = {sizeof(struct acl), auth_acl_cmp, auth_acl_pack,
                   auth_acl_hash},
    [AUTH_QUOTAS] = {sizeof(struct auth_quota), auth_quota_cmp, auth_quota_pack,
                     auth_quota_hash},
};

static void *auth_copy_item(const struct auth_kind *kind, const void *item)
{
    union {
        struct auth_superuser superuser;
        struct auth_user user;
        struct acl acl;
        struct auth_quota quota;
    } measured;
    struct auth_packer packer = {0};
    char *copy;

    kind->pack(&packer, memcpy(&measured, item, kind->bytes));
    copy = sorted_list_item_new(kind->bytes + packer.bytes);
    packer.at = copy + kind->bytes;
    kind->pack(&packer, memcpy(copy, item, kind->bytes));
    return copy;
}

struct auth *auth_new(void)
{
    struct auth *auth = MEM_NEW(struct auth);

    atomic_init(&auth->refs, 1);
    return auth;
}

const struct auth *auth_ref(const struct auth *auth)
{
    struct auth *own = (struct auth *)(uintptr_t)auth;

    atomic_fetch_add_explicit(&own->refs, 1, memory_order_relaxed);
    return auth;
}

void auth_unref(const struct auth *auth)
{
    struct auth *own = (struct auth *)(uintptr_t)auth;

    if (own == NULL ||
        atomic_fetch_sub_explicit(&own->refs, 1, memory_order_acq_rel) != 1) {
        return;
    }
    for (size_t i = 0; i < AUTH_LISTS; i++) {
        sorted_list_fini(&own->lists[i]);
    }
    arena_reset(&own->arena);
    mem_free(own);
}

struct auth *auth_draft(const struct auth *from, int64_t version)
{
    struct auth *draft = auth_new();

    draft->version = version;
    draft->seal_id = from->seal_id;
    auth_set_mode(draft, from->mode, &from->mode_origin);
    auth_set_ca(draft, from->ca_certificate, from->ca_sealed_key);
    for (size_t i = 0; i < AUTH_LISTS; i++) {
        draft->was_set[i] = from->was_set[i];
        sorted_list_copy(&draft->lists[i], &from->lists[i]);
    }
    return draft;
}

const void *auth_find(const struct auth *auth, enum auth_list list,
                      const void *item)
{
    const struct sorted_list *sorted = &auth->lists[list];
    sorted_list_cmp *cmp = auth_kinds[list].cmp;
    const void *found =
        sorted_list_at(sorted, sorted_list_seek(sorted, cmp, item));

    return found != NULL && cmp(found, item) == 0 ? found : NULL;
}

void auth_remove(struct auth *draft, enum auth_list list, const void *item)
{
    struct sorted_list *sorted = &draft->lists[list];

    if (auth_find(draft, list, item) != NULL) {
        sorted_list_remove(
            sorted, sorted_list_seek(sorted, auth_kinds[list].cmp, item));
    }
}

const void *auth_put(struct auth *draft, enum auth_list list, const void *item)
{
    const struct auth_kind *kind = &auth_kinds[list];
    struct sorted_list *sorted = &draft->lists[list];
    void *copy = auth_copy_item(kind, item); /* item may be the replaced one */
    uint64_t h = 0;

    fingerprint_int(&h, list);
    kind->hash(&h, copy);
    auth_remove(draft, list, copy);
    sorted_list_insert(sorted, sorted_list_seek(sorted, kind->cmp, copy), copy,
                       h);
    draft->was_set[list] = true;
    return copy;
}

void auth_set_mode(struct auth *draft, enum auth_mode mode,
                   const struct auth_origin *origin)
{
    struct auth_packer packer = {0};

    draft->mode = mode;
    draft->mode_origin = *origin;
    auth_pack_origin(&packer, &draft->mode_origin);
    packer.at = arena_alloc(&draft->arena, packer.bytes);
    auth_pack_origin(&packer, &draft->mode_origin);
}

void auth_set_ca(struct auth *draft, struct str certificate,
                 struct str sealed_key)
{
    draft->ca_certificate = arena_str(&draft->arena, certificate);
    draft->ca_sealed_key = arena_str(&draft->arena, sealed_key);
}

const char *auth_mode_name(enum auth_mode mode)
{
    return AUTH_MODES[mode];
}

enum auth_mode auth_mode_of(struct str word)
{
    for (size_t i = 0; i < ARRAY_COUNT(AUTH_MODES); i++) {
        if (str_eq(word, str_of(AUTH_MODES[i]))) {
            return (enum auth_mode)i;
        }
    }
    return AUTH_MODE_UNSET;
}

const char *auth_mechanism_name(enum auth_mechanism mechanism)
{
    return mechanism == AUTH_SCRAM_SHA_256 ? "SCRAM-SHA-256" : "SCRAM-SHA-512";
}

const struct auth_superuser *auth_superuser_at(const struct auth *auth,
                                               int32_t place)
{
    return sorted_list_at(&auth->lists[AUTH_SUPERUSERS], place);
}

const struct auth_user *auth_user_at(const struct auth *auth, int32_t place)
{
    return sorted_list_at(&auth->lists[AUTH_USERS], place);
}

const struct acl *auth_acl_at(const struct auth *auth, int32_t place)
{
    return sorted_list_at(&auth->lists[AUTH_ACLS], place);
}

const struct auth_quota *auth_quota_at(const struct auth *auth, int32_t place)
{
    return sorted_list_at(&auth->lists[AUTH_QUOTAS], place);
}

const struct auth_superuser *auth_find_superuser(const struct auth *auth,
                                                 struct str principal)
{
    return auth_find(auth, AUTH_SUPERUSERS,
                     &(struct auth_superuser){.principal = principal});
}

const struct auth_user *auth_find_user(const struct auth *auth, struct str name)
{
    return auth_find(auth, AUTH_USERS, &(struct auth_user){.name = name});
}

const struct acl *auth_find_acl(const struct auth *auth, const struct acl *acl)
{
    return auth_find(auth, AUTH_ACLS, acl);
}

bool auth_quota_has_rates(const struct auth_quota *quota)
{
    return quota != NULL && (quota->produce > 0 || quota->consume > 0);
}

struct str auth_quota_percentage(const struct auth_quota *quota,
                                 struct arena *arena)
{
    double number = quota->request_percentage;

    /* 15 digits would round the largest double up to infinity. */
    return number > 0
               ? arena_printf(arena, "%.*g", number < 1e308 ? 15 : 17, number)
               : STR_NULL;
}

const struct auth_quota *auth_find_quota(const struct auth *auth,
                                         struct str user, struct str client_id)
{
    return auth_find(
        auth, AUTH_QUOTAS,
        &(struct auth_quota){.user = user, .client_id = client_id});
}

int32_t auth_seek_acl(const struct auth *auth, const struct acl *from)
{
    return sorted_list_seek(&auth->lists[AUTH_ACLS], auth_acl_cmp, from);
}

const struct auth_password *auth_find_password(const struct auth_user *user,
                                               enum auth_mechanism mechanism)
{
    size_t at = (size_t)mechanism - 1;

    return user == NULL || at >= AUTH_MECHANISMS || user->passwords[at].id == 0
               ? NULL
               : &user->passwords[at];
}

int32_t auth_find_role(const struct auth_user *user, struct str role)
{
    for (int32_t i = 0; user != NULL && i < user->roles_count; i++) {
        if (str_eq(user->roles[i], role)) {
            return i;
        }
    }
    return -1;
}

int64_t auth_password_end_ms(const struct auth *auth, struct str user,
                             enum auth_mechanism mechanism, int64_t id)
{
    const struct auth_password *password =
        auth_find_password(auth_find_user(auth, user), mechanism);

    if (password == NULL) {
        return 0;
    }
    if (password->id == id) {
        return INT64_MAX;
    }
    return password->old_id == id ? password->old_end_ms : 0;
}

uint64_t auth_digest(const struct auth *auth)
{
    uint64_t h = 0;

    if (auth->version == 0) {
        return 0;
    }
    fingerprint_int(&h, auth->mode);
    auth_hash_origin(&h, &auth->mode_origin);
    fingerprint_text(&h, auth->ca_certificate);
    fingerprint_text(&h, auth->ca_sealed_key);
    fingerprint_int(&h, auth->seal_id);
    for (size_t i = 0; i < AUTH_LISTS; i++) {
        fingerprint_int(&h, auth->was_set[i]);
        fingerprint_int(&h, (int64_t)auth->lists[i].digest);
    }
    return h;
}
