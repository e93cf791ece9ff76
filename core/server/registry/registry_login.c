/* registry_login.c - finds the principal of an HTTP request.
 *
 * Each request brings its password or token, whose check takes milliseconds. So
 * equal requests from one address share a check, and its success is cached. */
#include "server/registry/registry_private.h"

#include "base/digest.h"
#include "base/mem.h"
#include "io/net/tls_server.h"
#include "metadata/model/names_core.h"
#include "security/sasl/attempt.h"
#include "server/console/browser_core.h"
#include "server/console/password.h"

enum { CACHED_MAX = 4096, CACHED_MS = 300000 };

struct cached_login {
    struct registry_http *http;
    struct list node;    /* in logins_by_age, once it is checked */
    struct list waiters; /* empty, once it is checked */
    struct str key;
    struct str user;
    struct principal principal;
    struct password_id password;
    int64_t ends_ms;
    struct arena arena;
};

static void cached_free(struct cached_login *cached)
{
    map_remove(&cached->http->logins, cached->key);
    list_remove(&cached->node);
    arena_reset(&cached->arena);
    mem_free(cached);
}

void registry_login_trim(struct registry_http *http, size_t count)
{
    while (map_count(&http->logins) > count) {
        cached_free(container_of(list_pop(&http->logins_by_age),
                                 struct cached_login, node));
    }
}

static bool cached_has_ended(const struct cached_login *cached)
{
    const struct image *image =
        controller_image(cached->http->parts->controller);
    struct env *env = loop_env(cached->http->loop);

    return list_is_empty(&cached->waiters) &&
           (cached->ends_ms <= env_now_ms(env) ||
            (cached->password.number != 0 &&
             passwords_end_ms(image, cached->user, cached->password) <=
                 env_wall_ms(env)));
}

static void cached_keep(struct cached_login *cached,
                        const struct principal *principal,
                        const struct attempt *attempt)
{
    struct registry_http *http = cached->http;
    bool ends_sooner =
        attempt->lifetime_ms > 0 && attempt->lifetime_ms < CACHED_MS;

    cached->user = arena_str(&cached->arena, attempt->user);
    cached->principal = principal_copy(principal, &cached->arena);
    cached->password = attempt->password;
    cached->ends_ms = env_now_ms(loop_env(http->loop)) +
                      (ends_sooner ? attempt->lifetime_ms : CACHED_MS);
    list_push(&http->logins_by_age, &cached->node);
    registry_login_trim(http, CACHED_MAX);
}

/* The waiters come last: during a stop, their answers may free the cache. */
static void cached_checked(void *arg, const struct password_result *result)
{
    struct cached_login *cached = arg;
    struct registry_login *login =
        container_of(cached->waiters.next, struct registry_login, node);
    struct principal principal = {
        .name = result->name,
        .address = principal_parse_address(str_of(login->peer)),
        .has_logged_in = true};
    struct list waiters;

    list_init(&waiters);
    while (!list_is_empty(&cached->waiters)) {
        list_push(&waiters, list_pop(&cached->waiters));
    }
    if (result->status == 200) {
        principal.roles = result->attempt->roles;
        principal.roles_count = result->attempt->roles_count;
        login_audit(cached->http->parts->console, "registry", login->peer,
                    result->name, result->attempt->mechanism, NULL);
        cached_keep(cached, &principal, result->attempt);
    } else {
        cached_free(cached);
    }
    while (!list_is_empty(&waiters)) {
        login = container_of(list_pop(&waiters), struct registry_login, node);
        login->done(login, &principal, result->status, result->refusal);
    }
}

/* field: the Authorization that holds the user and the secret. */
static void login_by_secret(struct registry_login *login, struct str field,
                            struct str user, struct str secret)
{
    struct registry_http *http = login->site->http;
    struct principal_address address =
        principal_parse_address(str_of(login->peer));
    uint8_t bytes[DIGEST_SHA256_BYTES + sizeof(address.bytes)];
    struct str key = str_sub(bytes, sizeof(bytes));
    struct cached_login *cached;

    /* Otherwise the cache would confirm guesses that skip the delays. */
    if (!str_is_null(user) &&
        !password_has_place(http->parts->console, &address)) {
        login->done(login, NULL, 429, PASSWORD_NO_PLACE);
        return;
    }
    digest_sha256(field, bytes);
    memcpy(bytes + DIGEST_SHA256_BYTES, address.bytes, sizeof(address.bytes));
    cached = map_find(&http->logins, key);
    if (cached != NULL && cached_has_ended(cached)) {
        cached_free(cached);
        cached = NULL;
    }
    if (cached == NULL) {
        cached = MEM_NEW(struct cached_login);
        cached->http = http;
        cached->key = arena_str(&cached->arena, key);
        list_init(&cached->node);
        list_init(&cached->waiters);
        list_push(&cached->waiters, &login->node);
        map_put(&http->logins, key, cached);
        password_check(http->parts->console, "registry", login->conn, user,
                       secret, cached_checked, cached);
    } else if (list_is_empty(&cached->waiters)) {
        login->done(login, &cached->principal, 200, NULL);
    } else {
        list_push(&cached->waiters, &login->node);
    }
}

/* The TLS handshake has verified the certificate. */
static void login_by_certificate(struct registry_login *login,
                                 struct arena *arena)
{
    struct principal principal = principal_anonymous(str_of(login->peer));
    char *user = NULL;
    struct why why;

    if (tls_server_principal(login->site->tls, http_conn_tls(login->conn),
                             &user, &why) ||
        names_check_user(str_of(user), &why)) {
        login->done(login, NULL, 401, why.text);
    } else {
        principal.name = arena_printf(arena, "User:%s", user);
        principal.has_logged_in = true;
        login->done(login, &principal, 200, NULL);
    }
    mem_free(user);
}

static bool login_is_required(const struct settings_listener *listener)
{
    return settings_listener_has_login(listener) ||
           !(listener->loopback || listener->allow_insecure);
}

enum auth_mode registry_login_mode(const struct registry_site *site)
{
    const struct admin_options *parts = site->http->parts;
    enum auth_mode mode = controller_state(parts->controller)->auth->mode;

    if (mode != AUTH_MODE_UNSET) {
        return mode;
    }
    return login_is_required(site->listener) ||
                   settings_has_login(parts->settings)
               ? AUTH_MODE_ENFORCE
               : AUTH_MODE_OFF;
}

void registry_login_start(struct registry_login *login,
                          const struct http_request *request)
{
    const struct settings_listener *listener = login->site->listener;
    struct str field = request->fields[HTTP_FIELD_AUTHORIZATION];
    struct str secret = field;
    struct arena arena = {0};
    struct str user;

    http_conn_print_peer(login->conn, login->peer);
    /* An empty user with an empty password counts as no login. */
    if (str_eq(field, STR_LIT("Basic Og=="))) {
        field = STR_NULL;
    }
    if (http_text_is(http_list_next(&secret, ' '), "Bearer")) {
        login_by_secret(login, field, STR_NULL, secret);
    } else if (field.len > 0 &&
               browser_read_basic(request, &arena, &user, &secret)) {
        login_by_secret(login, field, user, secret);
    } else if (field.len == 0 && settings_listener_has_login(listener)) {
        login_by_certificate(login, &arena);
    } else if (field.len > 0 || login_is_required(listener) ||
               registry_login_mode(login->site) == AUTH_MODE_ENFORCE) {
        login->done(
            login, NULL, 401,
            "the schema registry needs a login: send a user and password by "
            "HTTP Basic (basic.auth.user.info), or a bearer token");
    } else {
        struct principal anonymous = principal_anonymous(str_of(login->peer));

        login->done(login, &anonymous, 200, NULL);
    }
    arena_reset(&arena);
}
