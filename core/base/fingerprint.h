/* fingerprint.h - the hash from which state_digest() is made. Each part of
 * the state has its fingerprint function beside its struct.
 *
 * The digest is a sum of fingerprints, so a change subtracts the old one and
 * adds the new one. They cover only what the tables hold, never the settings of
 * a node. They reveal accidents, not forgeries.
 *
 * Digests are stored and compared between versions: the fingerprint of an
 * existing thing must never change. Hash a new field only where it is set.
 * Pure; any thread. */
#ifndef BASE_FINGERPRINT_H
#define BASE_FINGERPRINT_H

#include "base/uuid.h"

/* Each mixes one value into *h, which starts at 0. A null text counts as empty.
 */
void fingerprint_int(uint64_t *h, int64_t value);
void fingerprint_text(uint64_t *h, struct str text);
void fingerprint_uuid(uint64_t *h, struct uuid id);
void fingerprint_ids(uint64_t *h, const int32_t *ids, int32_t count);

#endif
