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
                                 const struct tls_server_state *state)
{
    struct arena *arena = problems->arena;
    time_t end = (time_t)(state->expiry.end_ms / 1000);
    char date[32] = "";
    struct tm tm;

    strftime(date, sizeof(date), "%Y-%m-%d %H:%M UTC", gmtime_r(&end, &tm));
    certificates_add(
        problems, listener,
        arena_printf(arena, "has a %s that is valid only until %s",
                     listener->tls->cert == NULL ? "CA" : "certificate", date)
            .ptr,
        listener->tls->cert == NULL
            ? "give the listener a certificate of your own"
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
            certificates_add_due(problems, listener, &state);
        }
        if (state.broken.text[0] != '\0') {
            certificates_add(problems, listener,
                             "cannot use its changed TLS files, so its next "
                             "start would fail",
                             state.broken.text);
        }
    }
}
