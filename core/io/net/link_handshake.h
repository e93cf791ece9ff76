/* link_handshake.h - two brokers prove the cluster's secret to each other.
 *
 *   dialler  -> greeting: "TMLK", version, nonce
 *   acceptor -> greeting
 *   dialler  -> proof: its identity, HMAC(key, role, both nonces, identity)
 *   acceptor -> proof, or one byte: the fault for which it refuses
 *
 * The version is the feature level of the sender's cluster, or 1 below level 8.
 * A program that does not support that level refuses the link.
 *
 * The nonces prevent replays and the role prevents reflection. The acceptor
 * shows nothing that depends on the secret before the dialler has proved it.
 * No clock and no socket: messages in, messages out. */
#ifndef NET_LINK_HANDSHAKE_H
#define NET_LINK_HANDSHAKE_H

#include "base/digest.h"
#include "base/uuid.h"

enum {
    LINK_KEY_BYTES = DIGEST_SHA256_BYTES,
    LINK_NONCE_BYTES = 16,
    LINK_ADDRESS_BYTES = 264,
    LINK_HANDSHAKE_BYTES = 512, /* no message of the handshake is longer */
};

/* Why a link ended. The numbers up to LINK_NEEDS_TLS travel in refusals. */
enum link_fault {
    LINK_OK,
    LINK_WRONG_SECRET,
    LINK_WRONG_VERSION,
    LINK_NEEDS_TLS,
    LINK_WRONG_NODE,
    LINK_WRONG_CLUSTER,
    LINK_MALFORMED,
    LINK_UNRESOLVED,
    LINK_CROWDED,
    LINK_CLOSED,
    LINK_SILENT,
    LINK_TLS_FORBIDDEN,
    LINK_FAULTS,
};

/* One end of a link. */
struct link_identity {
    int32_t node;
    int32_t to; /* the dialler's: the node that it expects */
    uint8_t purpose;
    uint8_t shard;
    char cluster_id[UUID_TEXT_BYTES]; /* "": none yet */
    char address[LINK_ADDRESS_BYTES]; /* where other nodes can dial it */
    /* Feature levels, of this end only. */
    uint8_t level; /* the cluster's */
    uint8_t supported_level;
};

struct link_handshake {
    bool is_dialler; /* the caller sets these */
    bool lacks_tls;  /* the acceptor requires TLS, and the link is plain */
    uint8_t key[LINK_KEY_BYTES];
    bool has_old_key; /* it takes the place of key if the dialler proves it */
    uint8_t old_key[LINK_KEY_BYTES];
    uint8_t nonce[LINK_NONCE_BYTES];
    struct link_identity self;

    bool is_greeted;
    bool is_done; /* the peer is proved and welcome */
    uint8_t peer_nonce[LINK_NONCE_BYTES];
    struct link_identity peer;
};

struct link_handshake_message {
    uint8_t bytes[LINK_HANDSHAKE_BYTES];
    size_t count; /* 0: there is nothing to send */
};

/* Writes the first message of a dialler. */
void link_handshake_greet(const struct link_handshake *handshake,
                          struct link_handshake_message *out);
/* Takes the peer's next message. out is to be sent, also after a fault. */
enum link_fault link_handshake_take(struct link_handshake *handshake,
                                    struct str in,
                                    struct link_handshake_message *out);
/* Whether nodes with these cluster ids may talk. */
bool link_handshake_clusters_fit(const char *a, const char *b);

#endif
