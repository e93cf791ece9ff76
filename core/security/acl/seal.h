/* seal.h - opens the sealed keys of the metadata.
 *
 * People read and copy meta.db, so passwords' keys and the CA's key are stored
 * under AES-256-GCM, bound to their names. A broker has the sealing key in
 * `image->seal`; another program gets it from seal_key_read(). Any thread. */
#ifndef SECURITY_SEAL_H
#define SECURITY_SEAL_H

#include "metadata/model/auth_change_core.h"
#include "metadata/model/seal_key.h"

/* StoredKey and ServerKey of SCRAM-SHA-512. */
enum { SEAL_PASSWORD_BYTES_MAX = 128 };

/* Opens `sealed` or `old_sealed` of a struct auth_password. out gets StoredKey,
 * then ServerKey: 32 bytes each for SHA-256, 64 for SHA-512.
 * Errors: ERR_NOT_FOUND (this broker lacks the sealing key), ERR_DAMAGED. The
 * text is for the log, not for the client; it names the remedy. */
MUST_USE enum err seal_open_password(const struct seal_key *key,
                                     struct str user,
                                     enum auth_mechanism mechanism,
                                     struct str sealed,
                                     uint8_t out[SEAL_PASSWORD_BYTES_MAX],
                                     struct why *why);
/* Opens auth->ca_sealed_key into the arena. Errors: as above. */
MUST_USE enum err seal_open_ca(const struct seal_key *key,
                               const struct auth *auth, struct arena *arena,
                               struct str *out, struct why *why);

/* Replaces change->secret by its sealed form, in the arena.
 * Errors: ERR_NOT_FOUND as above, ERR_INVALID_REQUEST (keys of another size). */
MUST_USE enum err seal_change(const struct seal_key *key,
                              struct auth_change *change, struct arena *arena,
                              struct why *why);

#endif
