/* problems_certificates.c - certificates of listeners that expire or cannot be
 * used. */
#include "server/health/problems.h"

#include "io/net/tls_server.h"
#include "config/settings/settings.h"

#include <time.h>

static void certificates_add(struct problems *problems,
                             const struct settings_listener *listener,
                             const char *text, const char *remedy)
{
    problems_add(
        problems,
        &(struct problem){
            .kind = PROBLEM_CERTIFICATE,
            .text = arena_printf(problems->arena, "listener %s of broker %d %s",
                                 listener->name,
                                 problems->options->settings->node.id, text),
            .remedy = arena_str(problems->arena, str_of(remedy))});
}

static void certificates_add_due(struct problems *problems,
                                 const struct settings_listener *listener,
                                 const struct tls_server_state *state,
                                 bool is_early)
{
    struct arena *arena = problems->arena;
    time_t limit =
        (is_early ? state->expiry.begin_ms : state->expiry.end_ms) / 1000;
    char date[32] = "";
    struct tm tm;

    strftime(date, sizeof(date), "%Y-%m-%d %H:%M UTC", gmtime_r(&limit, &tm));
    certificates_add(
        problems, listener,
        arena_printf(arena, "has a %s that is valid only %s %s",
                     listener->tls->cert == NULL ? "CA" : "certificate",
                     is_early ? "from" : "until", date)
            .ptr,
        listener->tls->cert == NULL
            ? "check the clocks, then run `tidemark cluster renew-ca`"
            : arena_printf(arena,
                           "replace \"%s\" and its key; this needs no restart",
                           listener->tls->cert)
                  .ptr);
}

void problems_find_certificates(struct problems *problems)
{
    const struct problems_options *options = problems->options;
    struct env *env = loop_env(controller_loop(options->controller));

    for (size_t i = 0;
         options->tls != NULL && i < options->settings->listener_count; i++) {
        const struct settings_listener *listener =
            &options->settings->listeners[i];
        struct tls_server_state state;

        if (options->tls[i] == NULL) {
            continue;
        }
        state = tls_server_state(options->tls[i], env_wall_ms(env));
        if (state.expiry.end_ms == 0) {
            certificates_add(problems, listener,
                             "refuses all clients, because it cannot use the "
                             "cluster's CA",
                             "the broker's log says why");
        } else if (state.is_due) {
            certificates_add_due(problems, listener, &state, false);
        } else if (state.expiry.begin_ms > env_wall_ms(env)) {
            certificates_add_due(problems, listener, &state, true);
        }
        if (listener->tls->cert == NULL &&
            tls_ca_has_next(
                controller_state(options->controller)->auth->ca_certificate)) {
            certificates_add(problems, listener, "still uses the old CA",
                             "give all clients the new ca.crt, then run "
                             "`tidemark cluster renew-ca --finish`");
        }
        if (state.broken.text[0] != '\0') {
            certificates_add(problems, listener,
                             "cannot use its changed TLS files, so its next "
                             "start would fail",
                             state.broken.text);
        }
    }
}
