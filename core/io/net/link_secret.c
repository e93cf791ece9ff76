/* link_secret.c - the secrets of a hub, and their change while links are up.
 *
 * A hub accepts its secret and its old secret. It dials with the one that the
 * peer is likely to have, and once more with the other if that is refused.
 *
 * Closing a link would get a broker fenced. So on a link that is up, each end
 * proves a new secret in its pings. That proof covers the link's nonces and its
 * TLS session, so it is useless on any other link. */
#include "io/net/link_private.h"

static struct link_key secret_derive(struct str secret)
{
    struct link_key key;

    digest_hmac_sha256(secret, STR_LIT("tidemark link proof"), key.proof);
    digest_hmac_sha256(secret, STR_LIT("tidemark link tls"), key.tls);
    digest_hmac_sha256(secret, STR_LIT("tidemark link name"), key.name);
    return key;
}

void link_hub_set_secrets(struct link_hub *hub, struct str secret,
                          struct str old_secret)
{
    struct link_keys keys = {.current = secret_derive(secret)};

    keys.old = old_secret.len > 0 ? secret_derive(old_secret) : keys.current;
    pthread_mutex_lock(&hub->keys_lock);
    hub->keys = keys;
    pthread_mutex_unlock(&hub->keys_lock);
}

struct link_keys link_secret_keys(struct link_hub *hub)
{
    struct link_keys keys;

    pthread_mutex_lock(&hub->keys_lock);
    keys = hub->keys;
    pthread_mutex_unlock(&hub->keys_lock);
    return keys;
}

bool link_secret_has_old(struct link_hub *hub)
{
    struct link_keys keys = link_secret_keys(hub);

    return !digest_eq(keys.current.proof, keys.old.proof);
}

/* The links to a node that are up, by the secret that it has proved. */
struct secret_links {
    uint32_t current;
    uint32_t other;
};

static struct secret_links secret_count_links(struct link_hub *hub,
                                              int32_t node)
{
    struct link_keys keys = link_secret_keys(hub);
    struct secret_links links = {0};

    list_each(at, &hub->links)
    {
        const struct link *link = container_of(at, struct link, node);

        if (link->stage == STAGE_UP && link_peer(link)->node == node) {
            bool is_current = digest_eq(link->peer_key, keys.current.proof);

            links.current += is_current;
            links.other += !is_current;
        }
    }
    return links;
}

void link_secret_choose(struct link *link)
{
    struct link_hub *hub = link->hub;
    struct link_keys keys = link_secret_keys(hub);
    bool takes_old =
        link->dials_again
            ? digest_eq(link->key.proof, keys.current.proof)
            : link_secret_has_old(hub) &&
                  secret_count_links(hub, link->handshake.self.to).other > 0;

    link->key = takes_old ? keys.old : keys.current;
}

/* The proof of a key on this link, as this end or as the peer makes it. */
static void secret_sign(const struct link *link, const struct link_key *key,
                        bool is_own, uint8_t out[LINK_KEY_BYTES])
{
    const struct link_handshake *h = &link->handshake;
    uint8_t text[1 + 2 * LINK_NONCE_BYTES + LINK_KEY_BYTES];
    uint8_t *at = text;

    *at++ = is_own == h->is_dialler ? 'd' : 'a'; /* a handshake has capitals */
    at = mempcpy(at, is_own ? h->nonce : h->peer_nonce, LINK_NONCE_BYTES);
    at = mempcpy(at, is_own ? h->peer_nonce : h->nonce, LINK_NONCE_BYTES);
    link_tls_binding(link, at);
    digest_hmac_sha256(str_sub(key->proof, LINK_KEY_BYTES),
                       str_sub(text, sizeof(text)), out);
}

bool link_secret_prove(struct link *link, uint8_t out[LINK_KEY_BYTES])
{
    struct link_keys keys = link_secret_keys(link->hub);

    link->proves_in_pings |=
        !digest_eq(keys.current.proof, link->handshake.key);
    if (link->proves_in_pings) {
        secret_sign(link, &keys.current, true, out);
    }
    return link->proves_in_pings;
}

void link_secret_take_proof(struct link *link, const uint8_t *proof)
{
    struct link_keys keys = link_secret_keys(link->hub);
    uint8_t expected[LINK_KEY_BYTES];

    if (digest_eq(link->peer_key, keys.current.proof)) {
        return;
    }
    secret_sign(link, &keys.current, false, expected);
    if (digest_eq(expected, proof)) {
        memcpy(link->peer_key, keys.current.proof, LINK_KEY_BYTES);
    }
}

bool link_secret_is_accepted(const struct link *link)
{
    struct link_keys keys = link_secret_keys(link->hub);

    return digest_eq(link->peer_key, keys.current.proof) ||
           digest_eq(link->peer_key, keys.old.proof);
}

bool link_hub_shares_secret(struct link_hub *hub, int32_t node)
{
    struct secret_links links = secret_count_links(hub, node);

    return links.current > 0 && links.other == 0;
}
