/* mismatch.c - see mismatch.h. No probe sends a password or a token. */
#include "tools/client/mismatch.h"

#include "tools/client/exchange.h"
#include "tools/client/login.h"

enum { MISMATCH_WAIT_MS = 5000 };

/* A certificate that fails the check is an answer in TLS too. */
static bool mismatch_speaks_tls(struct connection *probe)
{
    static const struct credentials tls = {.uses_tls = true};
    enum err err = connection_dial(probe, NULL);

    probe->credentials = &tls;
    err = err ? err : connection_start_tls(probe, NULL);
    return err == ERR_NONE || err == ERR_DENIED;
}

static bool mismatch_wants_login(struct connection *probe,
                                 const struct credentials *credentials)
{
    probe->credentials = credentials;
    return exchange_connect(probe, NULL) == ERR_NONE &&
           login_is_required(probe, MISMATCH_WAIT_MS);
}

/* options: those of `profile add` that are missing. */
static enum err mismatch_remedy(const struct connection *connection,
                                const char *needs, const char *options,
                                struct why *why)
{
    if (connection->credentials != NULL) {
        return why_set(
            why, ERR_DENIED,
            CREDENTIALS_SAY(connection->credentials,
                            "%s needs %s; in mirrors.%s, set %s",
                            "%s needs %s: add profile \"%s\" again, with %s"),
            connection->address, needs, connection->credentials->profile,
            options);
    }
    return why_set(
        why, ERR_DENIED,
        "%s needs %s: run `tidemark profile add NAME --server %s %s` "
        "and pass --profile NAME; on the broker's machine, pass "
        "--data FOLDER instead",
        connection->address, needs, connection->address, options);
}

static enum err mismatch_probe(const struct connection *connection,
                               struct connection *probe,
                               enum mismatch_stage stage, struct why *why)
{
    const struct credentials *credentials = connection->credentials;

    if (stage == MISMATCH_HANDSHAKE &&
        exchange_connect(probe, NULL) == ERR_NONE) {
        return why_set(
            why, ERR_DENIED,
            CREDENTIALS_SAY(
                credentials,
                "%s does not use TLS; check the port, or set mirrors.%s.tls = "
                "false",
                "%s does not use TLS: is the port right? Otherwise add "
                "profile \"%s\" again, with --no-tls"),
            connection->address, credentials->profile);
    }
    if (stage == MISMATCH_VERSIONS && !credentials_use_tls(credentials) &&
        mismatch_speaks_tls(probe)) {
        return mismatch_remedy(connection, "TLS",
                               credentials == NULL
                                   ? "--ca ca.crt --user USER --password-file "
                                     "FILE"
                                   : CREDENTIALS_SAY(credentials,
                                                     "tls = { ca = FILE }",
                                                     "--ca FILE or --tls"),
                               why);
    }
    if (stage == MISMATCH_REQUEST && !credentials_use_sasl(credentials) &&
        mismatch_wants_login(probe, credentials)) {
        return mismatch_remedy(
            connection, "a login",
            CREDENTIALS_SAY(credentials, "user and password",
                            "--user USER --password-file FILE"),
            why);
    }
    return ERR_CLOSED;
}

enum err mismatch_explain(struct connection *connection,
                          enum mismatch_stage stage, struct why *why)
{
    struct connection probe;
    enum err err;

    if (!connection->may_probe) {
        return ERR_CLOSED;
    }
    connection_init(&probe, str_of(connection->host), connection->port);
    probe.stop = connection->stop;
    probe.silence_ms = MISMATCH_WAIT_MS;
    err = mismatch_probe(connection, &probe, stage, why);
    connection_fini(&probe);
    connection->may_probe = err != ERR_CLOSED;
    return err;
}
