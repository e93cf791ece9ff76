/* scram.h - SCRAM (RFC 5802, RFC 7677) as Kafka speaks it: salted keys, and the
 * messages of both sides.
 *
 * As in Kafka there is no channel binding and no SASLprep: names and passwords
 * are their UTF-8 bytes. The caller supplies random bytes. Any thread.
 *
 *     client                      server
 *     scram_client_first()   ->   scram_server_read_first()
 *     scram_client_final()   <-   scram_server_first()
 *                            ->   scram_server_read_final(), _verify()
 *     scram_client_verify()  <-   scram_server_final() */
#ifndef BASE_SCRAM_H
#define BASE_SCRAM_H

#include "base/arena.h"

/* Kafka's numbers. */
enum scram_mechanism { SCRAM_SHA_256 = 1, SCRAM_SHA_512 = 2 };

enum {
    SCRAM_KEY_BYTES_MAX = 64,
    SCRAM_SALT_BYTES_MAX = 128,
    SCRAM_SALT_BYTES = 24,       /* of the salts that Tidemark makes */
    SCRAM_ITERATIONS = 8192,     /* of the keys that Tidemark makes */
    SCRAM_ITERATIONS_MIN = 4096, /* Kafka's range */
    SCRAM_ITERATIONS_MAX = 16384,
    SCRAM_RANDOM_BYTES = 24, /* of one side's nonce */
};

/* The form in which a server keeps a password. It holds no pointer. */
struct scram_keys {
    enum scram_mechanism mechanism;
    int32_t iterations;
    uint32_t salt_bytes;
    uint8_t salt[SCRAM_SALT_BYTES_MAX];
    uint8_t stored_key[SCRAM_KEY_BYTES_MAX]; /* scram_key_bytes() are used */
    uint8_t server_key[SCRAM_KEY_BYTES_MAX];
};

/* "SCRAM-SHA-256" or "SCRAM-SHA-512". */
const char *scram_name(enum scram_mechanism mechanism);
/* 32 or 64: the size of a key, and of a salted password. */
size_t scram_key_bytes(enum scram_mechanism mechanism);

/* Borrowed from the keys. */
static inline struct str scram_salt(const struct scram_keys *keys)
{
    return str_sub(keys->salt, keys->salt_bytes);
}

/* Takes several milliseconds, so never call it on a loop. salt: at most
 * SCRAM_SALT_BYTES_MAX bytes. iterations: above 0. */
void scram_keys_of_password(enum scram_mechanism mechanism, struct str password,
                            struct str salt, int32_t iterations,
                            struct scram_keys *out);
/* The same from the salted password of AlterUserScramCredentials. Fast. */
void scram_keys_of_salted(enum scram_mechanism mechanism, struct str salted,
                          struct str salt, int32_t iterations,
                          struct scram_keys *out);
/* StoredKey, then ServerKey: the part of the keys that must stay secret. */
struct str scram_secret(const struct scram_keys *keys, struct arena *arena);
/* Whether both come from one password, salt and number of iterations. The time
 * does not depend on where the keys differ. */
bool scram_keys_eq(const struct scram_keys *a, const struct scram_keys *b);

/* One exchange of a client. Its texts are in the caller's arena. */
struct scram_client {
    enum scram_mechanism mechanism; /* all private */
    struct str first_bare;
    struct str nonce;
    struct str server_final;
};

/* Starts an exchange, and returns the first message. */
struct str scram_client_first(struct scram_client *client,
                              enum scram_mechanism mechanism, struct str user,
                              const uint8_t random[SCRAM_RANDOM_BYTES],
                              struct arena *arena);
/* Makes the final message. Takes several milliseconds. False: server_first is
 * malformed, has a wrong nonce, or has iterations outside Kafka's range. */
MUST_USE bool scram_client_final(struct scram_client *client,
                                 struct str password, struct str server_first,
                                 struct arena *arena, struct str *out);
/* Whether the server has proved that it holds the user's keys. */
MUST_USE bool scram_client_verify(const struct scram_client *client,
                                  struct str server_final);

/* One exchange of a server. Its texts are copies in the caller's arena. */
struct scram_server {
    struct str user;   /* unescaped */
    struct str header; /* private from here on */
    struct str first_bare;
    struct str client_nonce;
    struct str nonce;
    struct str first;
    struct str signed_text;
    struct str proof;
};

/* Starts an exchange. False: the message is malformed, or asks to act as
 * another user. */
MUST_USE bool scram_server_read_first(struct scram_server *server,
                                      struct str message, struct arena *arena);
/* The challenge, with the salt and the iterations of the keys. */
struct str scram_server_first(struct scram_server *server,
                              const struct scram_keys *keys,
                              const uint8_t random[SCRAM_RANDOM_BYTES],
                              struct arena *arena);
/* False: the message is malformed, or has a wrong nonce. */
MUST_USE bool scram_server_read_final(struct scram_server *server,
                                      struct str message, struct arena *arena);
/* Whether the client has proved the password of these keys. */
MUST_USE bool scram_server_verify(const struct scram_server *server,
                                  const struct scram_keys *keys);
/* The last message, for the keys that were verified. */
struct str scram_server_final(const struct scram_server *server,
                              const struct scram_keys *keys,
                              struct arena *arena);

#endif
