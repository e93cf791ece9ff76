/* live_certificates.c - when the certificates of the listeners expire. */
#include "admin/live.h"

#include "net/tls_server.h"
#include "settings/settings.h"

bool live_certificate(const struct admin_options *options, size_t listener,
                      struct tls_server_state *out)
{
    struct env *env;

    if (options->tls == NULL || options->tls[listener] == NULL) {
        return false;
    }
    env = loop_env(controller_loop(options->controller));
    *out = tls_server_state(options->tls[listener], env_wall_ms(env));
    return true;
}

void live_certificates(struct admin_call *call)
{
    const struct settings *settings = call->options->settings;
    struct tls_server_state state;

    for (size_t i = 0; i < settings->listener_count; i++) {
        const struct settings_listener *listener = &settings->listeners[i];

        if (live_certificate(call->options, i, &state)) {
            live_text(call, "{\"listener\":", str_of(listener->name));
            live_text(call, ",\"file\":", str_of(listener->tls->cert));
            live_number(call, ",\"expires_at\":",
                        state.expiry.end_ms == 0 ? -1 : state.expiry.end_ms);
            fprintf(call->out, ",\"due\":%s}", state.is_due ? "true" : "false");
            admin_end_row(call);
        }
    }
    admin_done(call);
}
