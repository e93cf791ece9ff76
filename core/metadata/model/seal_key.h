/* seal_key.h - the key that seals passwords and the CA's key, and its file.
 *
 * The file is seal.key in the data folder. Any thread; file functions block. */
#ifndef AUTH_SEAL_KEY_H
#define AUTH_SEAL_KEY_H

#include "base/str.h"
#include "io/loop/file.h"

#define SEAL_KEY_FILE "seal.key"

/* The end of each message about a missing key. */
#define SEAL_KEY_REMEDY                                                        \
    "Without it, no password works and tls = \"auto\" has no CA. A broker "    \
    "of a cluster gets it from another broker automatically. Otherwise copy "  \
    "seal.key from a backup into the data folder and restart, or start over "  \
    "with `tidemark user forget-passwords`"

enum { SEAL_KEY_BYTES = 32 };

/* Zero is a valid missing key, with which nothing can be opened. */
struct seal_key {
    int64_t id; /* a hash of the bytes; 0: missing */
    uint8_t bytes[SEAL_KEY_BYTES];
};

/* Bytes of another length give the missing key. */
struct seal_key seal_key_of(struct str bytes);

/* Null for the missing key. */
static inline struct str seal_key_bytes(const struct seal_key *key)
{
    return key->id == 0 ? STR_NULL : str_sub(key->bytes, sizeof(key->bytes));
}

/* Reads the file of a data folder or a backup.
 * id: the key that is wanted, auth->seal_id.
 * Errors: ERR_NOT_FOUND, ERR_DAMAGED (also for another key), ERR_DENIED,
 * ERR_DISK. *out is the missing key then. */
MUST_USE enum err seal_key_read(struct disk *disk, const char *folder,
                                int64_t id, struct seal_key *out,
                                struct why *why);
/* Replaces the file atomically, with mode 0600, and syncs it.
 * Errors: ERR_FULL, ERR_DENIED, ERR_DISK. */
MUST_USE enum err seal_key_write(struct disk *disk, const char *folder,
                                 const struct seal_key *key, struct why *why);

#endif
