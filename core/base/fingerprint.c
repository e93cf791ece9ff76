/* fingerprint.c - each field is mixed in by the finaliser of SplitMix64,
 * which gives the same result on every machine. */
#include "base/fingerprint.h"

#include "base/bytes.h"

void fingerprint_int(uint64_t *h, int64_t value)
{
    uint64_t x = (*h ^ (uint64_t)value) + 0x9e3779b97f4a7c15;

    x = (x ^ (x >> 30)) * 0xbf58476d1ce4e5b9;
    x = (x ^ (x >> 27)) * 0x94d049bb133111eb;
    *h = x ^ (x >> 31);
}

void fingerprint_text(uint64_t *h, struct str text)
{
    fingerprint_int(h, (int64_t)text.len);
    for (size_t at = 0; at < text.len; at += sizeof(uint64_t)) {
        uint8_t word[sizeof(uint64_t)] = {0};

        memcpy(word, text.ptr + at, MIN(sizeof(word), text.len - at));
        fingerprint_int(h, (int64_t)bytes_get_u64(word));
    }
}

void fingerprint_uuid(uint64_t *h, struct uuid id)
{
    fingerprint_text(h, str_sub(id.bytes, sizeof(id.bytes)));
}

void fingerprint_ids(uint64_t *h, const int32_t *ids, int32_t count)
{
    fingerprint_int(h, count);
    for (int32_t i = 0; i < count; i++) {
        fingerprint_int(h, ids[i]);
    }
}
