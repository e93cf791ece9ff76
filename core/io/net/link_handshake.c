/* link_handshake.c - see link_handshake.h. */
#include "io/net/link_handshake.h"

#include "base/bytes.h"

static const uint8_t handshake_magic[] = {'T', 'M', 'L', 'K'};

enum {
    HANDSHAKE_VERSION = 1, /* stands for all levels below the next one */
    HANDSHAKE_FIRST_LEVEL = 8,
    GREETING_VERSION_AT = sizeof(handshake_magic),
    GREETING_NONCE_AT = GREETING_VERSION_AT + 1,
    GREETING_BYTES = GREETING_NONCE_AT + LINK_NONCE_BYTES,
    IDENTITY_CLUSTER_AT = 10,
    IDENTITY_ADDRESS_AT = IDENTITY_CLUSTER_AT + UUID_TEXT_BYTES,
    IDENTITY_BYTES = IDENTITY_ADDRESS_AT + LINK_ADDRESS_BYTES,
    PROOF_BYTES = IDENTITY_BYTES + DIGEST_SHA256_BYTES,
};

void link_handshake_greet(const struct link_handshake *handshake,
                          struct link_handshake_message *out)
{
    uint8_t level = handshake->self.level;

    memcpy(out->bytes, handshake_magic, sizeof(handshake_magic));
    out->bytes[GREETING_VERSION_AT] =
        level < HANDSHAKE_FIRST_LEVEL ? HANDSHAKE_VERSION : level;
    memcpy(out->bytes + GREETING_NONCE_AT, handshake->nonce, LINK_NONCE_BYTES);
    out->count = GREETING_BYTES;
}

/* The signature of an identity, as this end or as the peer makes it. */
static void handshake_sign(const struct link_handshake *h, bool is_own,
                           const uint8_t *identity,
                           uint8_t out[DIGEST_SHA256_BYTES])
{
    uint8_t text[1 + 2 * LINK_NONCE_BYTES + IDENTITY_BYTES];
    uint8_t *at = text;

    *at++ = is_own == h->is_dialler ? 'D' : 'A';
    at = mempcpy(at, is_own ? h->nonce : h->peer_nonce, LINK_NONCE_BYTES);
    at = mempcpy(at, is_own ? h->peer_nonce : h->nonce, LINK_NONCE_BYTES);
    memcpy(at, identity, IDENTITY_BYTES);
    digest_hmac_sha256(str_sub(h->key, sizeof(h->key)),
                       str_sub(text, sizeof(text)), out);
}

static void handshake_prove(const struct link_handshake *h,
                            struct link_handshake_message *out)
{
    uint8_t *at = out->bytes;

    bytes_put_i32(at, h->self.node);
    bytes_put_i32(at + 4, h->self.to);
    at[8] = h->self.purpose;
    at[9] = h->self.shard;
    memcpy(at + IDENTITY_CLUSTER_AT, h->self.cluster_id, UUID_TEXT_BYTES);
    memcpy(at + IDENTITY_ADDRESS_AT, h->self.address, LINK_ADDRESS_BYTES);
    handshake_sign(h, true, at, at + IDENTITY_BYTES);
    out->count = PROOF_BYTES;
}

/* The last byte of each text is left out, so it stays a NUL. */
static struct link_identity handshake_identity(const uint8_t *at)
{
    struct link_identity peer = {.node = bytes_get_i32(at),
                                 .to = bytes_get_i32(at + 4),
                                 .purpose = at[8],
                                 .shard = at[9]};

    memcpy(peer.cluster_id, at + IDENTITY_CLUSTER_AT, UUID_TEXT_BYTES - 1);
    memcpy(peer.address, at + IDENTITY_ADDRESS_AT, LINK_ADDRESS_BYTES - 1);
    return peer;
}

static enum link_fault handshake_refuse(enum link_fault fault,
                                        struct link_handshake_message *out)
{
    out->bytes[0] = (uint8_t)fault;
    out->count = 1;
    return fault;
}

static bool handshake_supports(const struct link_handshake *h, uint8_t version)
{
    return version == HANDSHAKE_VERSION || (version >= HANDSHAKE_FIRST_LEVEL &&
                                            version <= h->self.supported_level);
}

static enum link_fault
handshake_take_greeting(struct link_handshake *h, struct str in,
                        struct link_handshake_message *out)
{
    if (in.len < GREETING_BYTES ||
        memcmp(in.ptr, handshake_magic, sizeof(handshake_magic)) != 0) {
        return LINK_MALFORMED;
    }
    if (!handshake_supports(h, (uint8_t)in.ptr[GREETING_VERSION_AT])) {
        return handshake_refuse(LINK_WRONG_VERSION, out);
    }
    if (h->lacks_tls) {
        return handshake_refuse(LINK_NEEDS_TLS, out);
    }
    memcpy(h->peer_nonce, in.ptr + GREETING_NONCE_AT, LINK_NONCE_BYTES);
    h->is_greeted = true;
    if (h->is_dialler) {
        handshake_prove(h, out);
    } else {
        link_handshake_greet(h, out);
    }
    return LINK_OK;
}

bool link_handshake_clusters_fit(const char *a, const char *b)
{
    return a[0] == '\0' || b[0] == '\0' || strcmp(a, b) == 0;
}

static bool handshake_verifies(const struct link_handshake *h,
                               const uint8_t *proof)
{
    uint8_t expected[DIGEST_SHA256_BYTES];

    handshake_sign(h, false, proof, expected);
    return digest_eq(expected, proof + IDENTITY_BYTES);
}

/* An acceptor proves itself to the wrong node or cluster too, so that both ends
 * can name the mistake. */
static enum link_fault handshake_take_proof(struct link_handshake *h,
                                            struct str in,
                                            struct link_handshake_message *out)
{
    const struct link_identity *dialler = h->is_dialler ? &h->self : &h->peer;
    const struct link_identity *acceptor = h->is_dialler ? &h->peer : &h->self;
    const uint8_t *proof = (const uint8_t *)in.ptr;

    if (in.len != PROOF_BYTES) {
        return LINK_MALFORMED;
    }
    if (h->has_old_key && !handshake_verifies(h, proof)) {
        memcpy(h->key, h->old_key, LINK_KEY_BYTES);
    }
    if (!handshake_verifies(h, proof)) {
        return handshake_refuse(LINK_WRONG_SECRET, out);
    }
    h->peer = handshake_identity(proof);
    if (!h->is_dialler) {
        handshake_prove(h, out);
    }
    if (dialler->to != acceptor->node || dialler->node == acceptor->node ||
        dialler->node < 0) {
        return LINK_WRONG_NODE;
    }
    if (!link_handshake_clusters_fit(h->self.cluster_id, h->peer.cluster_id)) {
        return LINK_WRONG_CLUSTER;
    }
    h->is_done = true;
    return LINK_OK;
}

enum link_fault link_handshake_take(struct link_handshake *handshake,
                                    struct str in,
                                    struct link_handshake_message *out)
{
    out->count = 0;
    if (handshake->is_dialler && in.len == 1 && in.ptr[0] > LINK_OK &&
        in.ptr[0] <= LINK_NEEDS_TLS) {
        return (enum link_fault)in.ptr[0];
    }
    /* A dialler refuses the acceptor's greeting. */
    if (handshake->is_greeted && in.len == 1 &&
        in.ptr[0] == LINK_WRONG_VERSION) {
        return LINK_WRONG_VERSION;
    }
    return handshake->is_greeted ? handshake_take_proof(handshake, in, out)
                                 : handshake_take_greeting(handshake, in, out);
}
