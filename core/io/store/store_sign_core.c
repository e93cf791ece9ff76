/* store_sign_core.c - see store_sign_core.h.
 *
 * libcurl can sign too, but version 7.88 does it wrongly for some paths. */
#include "io/store/store_sign_core.h"

#include "base/digest.h"

enum { SIGN_DAY_BYTES = 8 };

static const char *sign_hex(const uint8_t hash[DIGEST_SHA256_BYTES],
                            struct arena *arena)
{
    static const char digits[] = "0123456789abcdef";
    char *text = arena_alloc(arena, 2 * (size_t)DIGEST_SHA256_BYTES + 1);

    for (size_t i = 0; i < DIGEST_SHA256_BYTES; i++) {
        text[2 * i] = digits[hash[i] >> 4];
        text[2 * i + 1] = digits[hash[i] & 0xf];
    }
    return text;
}

/* Each part is hashed with the key that the parts before it have given. */
static const char *sign_text(const struct store_signed *request,
                             const char *secret_key, struct str text,
                             struct arena *arena)
{
    const struct str parts[] = {str_sub(request->time, SIGN_DAY_BYTES),
                                str_of(request->region), STR_LIT("s3"),
                                STR_LIT("aws4_request"), text};
    struct str key = arena_printf(arena, "AWS4%s", secret_key);

    for (size_t i = 0; i < ARRAY_COUNT(parts); i++) {
        uint8_t *next = arena_raw(arena, DIGEST_SHA256_BYTES);

        digest_hmac_sha256(key, parts[i], next);
        key = str_sub(next, DIGEST_SHA256_BYTES);
    }
    return sign_hex((const uint8_t *)key.ptr, arena);
}

const char *store_sign(const struct store_signed *request,
                       const struct store_keys *keys, struct arena *arena)
{
    struct str scope =
        arena_printf(arena, "%.*s/%s/s3/aws4_request", SIGN_DAY_BYTES,
                     request->time, request->region);
    struct str names = STR_LIT("");
    struct str lines = STR_LIT("");
    uint8_t hash[DIGEST_SHA256_BYTES];
    struct str text;

    for (size_t i = 0; i < request->header_count; i++) {
        const struct store_header *header = &request->headers[i];

        names = arena_printf(arena, "%s%s%s", names.ptr, i == 0 ? "" : ";",
                             header->name);
        lines = arena_printf(arena, "%s%s:%s\n", lines.ptr, header->name,
                             header->value);
    }
    digest_sha256(arena_printf(arena, "%s\n%s\n\n%s\n%s\n%s", request->method,
                               request->path, lines.ptr, names.ptr,
                               request->content_hash),
                  hash);
    text = arena_printf(arena, "AWS4-HMAC-SHA256\n%s\n%s\n%s", request->time,
                        scope.ptr, sign_hex(hash, arena));
    return arena_printf(arena,
                        "AWS4-HMAC-SHA256 Credential=%s/%s, SignedHeaders=%s, "
                        "Signature=%s",
                        keys->access_key, scope.ptr, names.ptr,
                        sign_text(request, keys->secret_key, text, arena))
        .ptr;
}
