/* login_cache.c - see login_cache.h. */
#include "server/console/login_cache.h"

#include "base/digest.h"
#include "base/mem.h"
#include "security/sasl/attempt.h"
#include "server/console/console_private.h"

enum { CACHED_MAX = 4096, CACHED_MS = 300000 };

struct cached_login {
    struct console *console;
    struct list node;    /* in cached_by_age, once it is checked */
    struct list waiters; /* empty, once it is checked */
    struct str key;
    struct principal principal;
    struct login_proof proof;
    int64_t ends_ms;
    struct arena arena;
};

static void cached_free(struct cached_login *cached)
{
    map_remove(&cached->console->cached, cached->key);
    list_remove(&cached->node);
    arena_reset(&cached->arena);
    mem_free(cached);
}

void login_cache_trim(struct console *console, size_t count)
{
    while (map_count(&console->cached) > count) {
        cached_free(container_of(list_pop(&console->cached_by_age),
                                 struct cached_login, node));
    }
}

bool login_cache_has_ended(const struct console *console, struct str name,
                           struct login_proof proof)
{
    size_t prefix = strlen("User:");

    return proof.expires_ms <= env_now_ms(console->env) ||
           (proof.password.number != 0 &&
            passwords_end_ms(controller_image(console->verbs->controller),
                             str_sub(name.ptr + prefix, name.len - prefix),
                             proof.password) <= env_wall_ms(console->env));
}

static bool cached_has_ended(const struct cached_login *cached)
{
    return list_is_empty(&cached->waiters) &&
           (cached->ends_ms <= env_now_ms(cached->console->env) ||
            login_cache_has_ended(cached->console, cached->principal.name,
                                  cached->proof));
}

static struct login_proof cached_keep(struct cached_login *cached,
                                      const struct principal *principal,
                                      const struct attempt *attempt)
{
    struct console *console = cached->console;
    int64_t now_ms = env_now_ms(console->env);
    struct login_proof proof = {
        attempt->password,
        attempt->lifetime_ms > 0 ? now_ms + attempt->lifetime_ms : INT64_MAX};

    cached->principal = principal_copy(principal, &cached->arena);
    cached->proof = proof;
    cached->ends_ms = now_ms + CACHED_MS;
    list_push(&console->cached_by_age, &cached->node);
    login_cache_trim(console, CACHED_MAX);
    return proof;
}

static void cached_checked(void *arg, const struct password_result *result)
{
    struct cached_login *cached = arg;
    struct program_login *login =
        container_of(cached->waiters.next, struct program_login, node);
    struct principal principal = {
        .name = result->name,
        .address = principal_parse_address(str_of(login->peer)),
        .has_logged_in = true};
    struct login_proof proof = {0};
    struct list waiters;

    list_init(&waiters);
    while (!list_is_empty(&cached->waiters)) {
        list_push(&waiters, list_pop(&cached->waiters));
    }
    if (result->status == 200) {
        principal.roles = result->attempt->roles;
        principal.roles_count = result->attempt->roles_count;
        login_audit(cached->console, login->service, login->peer, result->name,
                    result->attempt->mechanism, NULL);
        proof = cached_keep(cached, &principal, result->attempt);
    } else {
        cached_free(cached);
    }
    while (!list_is_empty(&waiters)) {
        login = container_of(list_pop(&waiters), struct program_login, node);
        login->proof = proof;
        login->done(login, &principal, result->status, result->refusal);
    }
}

/* With the service in the key, the audit log gets a login for each service. */
static struct str cached_key(const struct program_login *login,
                             const struct principal_address *address,
                             struct str field, struct arena *arena)
{
    size_t fixed = DIGEST_SHA256_BYTES + sizeof(address->bytes);
    struct str service = str_of(login->service);
    uint8_t *bytes = arena_raw(arena, fixed + service.len);

    digest_sha256(field, bytes);
    memcpy(bytes + DIGEST_SHA256_BYTES, address->bytes, sizeof(address->bytes));
    memcpy(bytes + fixed, service.ptr, service.len);
    return str_sub(bytes, fixed + service.len);
}

static void cached_join(struct console *console, struct program_login *login,
                        struct str key, struct str user, struct str secret)
{
    struct cached_login *cached = map_find(&console->cached, key);

    if (cached != NULL && cached_has_ended(cached)) {
        cached_free(cached);
        cached = NULL;
    }
    if (cached == NULL) {
        cached = MEM_NEW(struct cached_login);
        cached->console = console;
        cached->key = arena_str(&cached->arena, key);
        list_init(&cached->node);
        list_init(&cached->waiters);
        list_push(&cached->waiters, &login->node);
        map_put(&console->cached, key, cached);
        password_check(console, login->service, login->conn, user, secret,
                       cached_checked, cached);
    } else if (list_is_empty(&cached->waiters)) {
        login->proof = cached->proof;
        login->done(login, &cached->principal, 200, NULL);
    } else {
        list_push(&cached->waiters, &login->node);
    }
}

bool login_cache_check(struct console *console, struct program_login *login,
                       const struct http_request *request)
{
    struct str field = request->fields[HTTP_FIELD_AUTHORIZATION];
    struct str secret = field;
    struct str user = STR_NULL;
    struct arena arena = {0};
    struct principal_address address;
    bool has_secret = http_text_is(http_list_next(&secret, ' '), "Bearer") ||
                      (browser_read_basic(request, &arena, &user, &secret) &&
                       user.len + secret.len > 0);

    http_conn_print_peer(login->conn, login->peer);
    address = principal_parse_address(str_of(login->peer));
    /* Otherwise the cache would confirm guesses that skip the delays. */
    if (has_secret && !str_is_null(user) &&
        !password_has_place(console, &address)) {
        login->done(login, NULL, 429, PASSWORD_NO_PLACE);
    } else if (has_secret) {
        cached_join(console, login, cached_key(login, &address, field, &arena),
                    user, secret);
    }
    arena_reset(&arena);
    return has_secret;
}
