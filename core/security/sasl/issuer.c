/* issuer.c - see issuer.h. */
#include "security/sasl/issuer.h"

#include "base/mem.h"
#include "base/text.h"
#include "base/trace.h"
#include "io/http/http_document.h"
#include "security/sasl/refresh_core.h"

#include <pthread.h>
#include <stdatomic.h>

enum { JWKS_BYTES_MAX = 1 << 20, FETCH_TIMEOUT_S = 5 };

struct issuer {
    struct issuer_options options;
    atomic_bool has_noted_roles;
    pthread_mutex_t lock; /* of the fields below; never held over a fetch */
    struct refresh refresh;
    struct jwks *keys;
    struct why failure; /* of the last fetch; "": none */
};

struct issuer *issuer_open(const struct issuer_options *options)
{
    struct issuer *issuer = MEM_NEW(struct issuer);

    issuer->options = *options;
    pthread_mutex_init(&issuer->lock, NULL);
    return issuer;
}

void issuer_close(struct issuer *issuer)
{
    if (issuer != NULL) {
        jwks_unref(issuer->keys);
        pthread_mutex_destroy(&issuer->lock);
        mem_free(issuer);
    }
}

const struct claims_rules *issuer_rules(const struct issuer *issuer)
{
    return &issuer->options.rules;
}

void issuer_note_missing_roles(struct issuer *issuer, struct str user)
{
    if (!atomic_exchange(&issuer->has_noted_roles, true)) {
        trace(TRACE_INFO,
              "the token of \"%.*s\" has no claim \"%s\", so it gives no "
              "roles; if this user has roles, correct "
              "security.oauth.roles_claim. Further such tokens are not logged",
              STR_ARG(user), issuer->options.rules.roles_claim);
    }
}

struct jwks *issuer_keys(struct issuer *issuer)
{
    struct jwks *keys;

    pthread_mutex_lock(&issuer->lock);
    keys = jwks_ref(issuer->keys);
    pthread_mutex_unlock(&issuer->lock);
    return keys;
}

bool issuer_has_failed(struct issuer *issuer, bool *has_keys, struct why *why)
{
    pthread_mutex_lock(&issuer->lock);
    *has_keys = issuer->keys != NULL && jwks_count(issuer->keys) > 0;
    *why = issuer->failure;
    pthread_mutex_unlock(&issuer->lock);
    return why->text[0] != '\0';
}

/* The clock is read under the lock, or the end of a fetch could be later and
 * look like a clock that was set back. */
bool issuer_is_due(struct issuer *issuer, struct env *env, bool lacks_key)
{
    bool is_due;

    pthread_mutex_lock(&issuer->lock);
    is_due = refresh_is_due(&issuer->refresh, lacks_key, env_wall_ms(env));
    pthread_mutex_unlock(&issuer->lock);
    return is_due;
}

/* A file may have a byte-order mark, or be UTF-16. */
static enum err issuer_parse(const char *bytes, size_t count, struct jwks **out,
                             struct why *why)
{
    struct text text = {0};
    char *clean = mem_alloc(TEXT_ROOM(count) + TEXT_ROOM(0));
    size_t length = text_decode(&text, bytes, count, clean);
    enum err err;

    length += text_decode_end(&text, clean + length);
    err = jwks_parse(str_sub(clean, length), out, why);
    mem_free(clean);
    return err;
}

static enum err issuer_fetch(const struct issuer_options *options,
                             struct env *env, struct jwks **out,
                             struct why *why)
{
    struct http_fetch fetch = {.url = options->jwks,
                               .ca =
                                   options->ca[0] == '\0' ? NULL : options->ca,
                               .timeout_s = FETCH_TIMEOUT_S};
    char *body = NULL;
    size_t bytes = 0;
    enum err err = options->jwks_is_url
                       ? http_document_get(&fetch, JWKS_BYTES_MAX, NULL, &body,
                                           &bytes, why)
                       : disk_read_all(env->disk, options->jwks, JWKS_BYTES_MAX,
                                       &body, &bytes, why);

    if (err == ERR_NONE) {
        err = issuer_parse(body, bytes, out, why);
        mem_free(body);
    }
    return err;
}

/* keys: NULL after a failure. Returns whether the issuer has keys now. */
static bool issuer_end_fetch(struct issuer *issuer, struct env *env,
                             struct jwks *keys, const struct why *failure)
{
    bool has_keys;

    pthread_mutex_lock(&issuer->lock);
    issuer->refresh.is_fetching = false;
    issuer->failure = *failure;
    issuer->refresh.tried_ms = env_wall_ms(env);
    if (keys != NULL) {
        jwks_unref(issuer->keys);
        issuer->keys = keys;
        issuer->refresh.fetched_ms = issuer->refresh.tried_ms;
    }
    has_keys = issuer->keys != NULL;
    pthread_mutex_unlock(&issuer->lock);
    return has_keys;
}

/* Does not repeat the lines of the previous fetch. */
static void issuer_log_skipped(struct issuer *issuer, const struct jwks *keys)
{
    struct jwks *before = issuer_keys(issuer);
    const char *line;

    for (size_t i = 0; (line = jwks_skipped(keys, i)) != NULL; i++) {
        if (!str_eq(str_of(line), str_of(jwks_skipped(before, i)))) {
            trace(TRACE_INFO, "security.oauth.jwks: %s", line);
        }
    }
    jwks_unref(before);
}

void issuer_refresh(struct issuer *issuer, struct env *env, bool lacks_key)
{
    struct jwks *keys = NULL;
    struct why why = {""};

    if (!issuer_is_due(issuer, env, lacks_key)) {
        return;
    }
    pthread_mutex_lock(&issuer->lock);
    issuer->refresh.is_fetching = true;
    pthread_mutex_unlock(&issuer->lock);
    if (issuer_fetch(&issuer->options, env, &keys, &why) != ERR_NONE) {
        bool has_keys = issuer_end_fetch(issuer, env, NULL, &why);

        trace(TRACE_WARN, "could not read security.oauth.jwks: %s; %s",
              why.text,
              has_keys ? "the earlier keys stay in use"
                       : "no token is accepted until that works");
        return;
    }
    issuer_log_skipped(issuer, keys);
    if (jwks_count(keys) == 0) {
        why_set(&why, ERR_INVALID,
                "it has no signing key of the type EC, or RSA with at least "
                "2048 bits");
        trace(TRACE_WARN, "security.oauth.jwks: %s, so no token is accepted",
              why.text);
    }
    issuer_end_fetch(issuer, env, keys, &why);
}
