/* uuid.h - 16 bytes; printed like Kafka does: URL-safe base64, no padding. */
#ifndef BASE_UUID_H
#define BASE_UUID_H

#include "base/bytes.h"
#include "base/str.h"

struct uuid {
    uint8_t bytes[16];
};

enum { UUID_TEXT_BYTES = 23 }; /* 22 characters and a NUL */

/* A version 4 uuid of 16 random bytes, which the caller draws. Its text never
 * begins with '-': the caller draws again while uuid_is_usable() says no. */
struct uuid uuid_v4(const uint8_t random[16]);
bool uuid_is_usable(struct uuid uuid);
/* The id of a cluster that replaces the one with `old`: it keeps the first 12
 * bytes, counts up the next one, and takes the rest from `random`. */
struct uuid uuid_successor(struct uuid old, struct uuid random);
/* Whether `later` came from `earlier` by 1 to 127 such steps. */
bool uuid_succeeds(struct uuid later, struct uuid earlier);

/* Each batch compares several ids, so this avoids a call of memcmp(). */
static inline bool uuid_eq(struct uuid a, struct uuid b)
{
    return bytes_get_u64(a.bytes) == bytes_get_u64(b.bytes) &&
           bytes_get_u64(a.bytes + 8) == bytes_get_u64(b.bytes + 8);
}

static inline bool uuid_is_zero(struct uuid uuid)
{
    return uuid_eq(uuid, (struct uuid){{0}});
}

/* As memcmp(). */
int uuid_cmp(struct uuid a, struct uuid b);
void uuid_text(struct uuid uuid, char text[UUID_TEXT_BYTES]);
MUST_USE bool uuid_parse(struct str text, struct uuid *out);

#endif
