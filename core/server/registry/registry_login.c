/* registry_login.c - finds the principal of an HTTP request. */
#include "server/registry/registry_private.h"

#include "base/mem.h"
#include "io/net/tls_server.h"
#include "metadata/model/names_core.h"

/* The TLS handshake has verified the certificate. */
static void login_by_certificate(const struct registry_site *site,
                                 struct program_login *login)
{
    struct arena arena = {0};
    struct principal principal = principal_anonymous(str_of(login->peer));
    char *user = NULL;
    struct why why;

    if (tls_server_principal(site->tls, http_conn_tls(login->conn), &user,
                             &why) ||
        names_check_user(str_of(user), &why)) {
        login->done(login, NULL, 401, why.text);
    } else {
        principal.name = arena_printf(&arena, "User:%s", user);
        principal.has_logged_in = true;
        login->done(login, &principal, 200, NULL);
    }
    mem_free(user);
    arena_reset(&arena);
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

void registry_login_start(const struct registry_site *site,
                          struct program_login *login,
                          const struct http_request *request)
{
    struct str field = request->fields[HTTP_FIELD_AUTHORIZATION];
    /* An empty user with an empty password counts as no login. */
    bool has_field = field.len > 0 && !str_eq(field, STR_LIT("Basic Og=="));

    if (login_cache_check(site->http->parts->console, login, request)) {
        return;
    }
    if (!has_field && settings_listener_has_login(site->listener)) {
        login_by_certificate(site, login);
    } else if (has_field || login_is_required(site->listener) ||
               registry_login_mode(site) == AUTH_MODE_ENFORCE) {
        login->done(
            login, NULL, 401,
            "the schema registry needs a login: send a user and password by "
            "HTTP Basic (basic.auth.user.info), or a bearer token");
    } else {
        struct principal anonymous = principal_anonymous(str_of(login->peer));

        login->done(login, &anonymous, 200, NULL);
    }
}
