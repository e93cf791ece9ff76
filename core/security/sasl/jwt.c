/* jwt.c - see jwt.h.
 *
 * cjose sees only input whose form was checked here: a header that is a JSON
 * object with an allowed algorithm, and keys with their public members alone.
 */
#include "security/sasl/jwt.h"

#include "base/jsonwrite.h"
#include "base/mem.h"

#include <cjose/base64.h>
#include <cjose/jws.h>
#include <cjose/util.h>
#include <stdatomic.h>

enum { JWKS_KEYS_MAX = 100, RSA_BITS_MIN = 2048 };

struct jwks_key {
    struct str id;        /* null: it has none */
    struct str algorithm; /* null: any that fits its type */
    cjose_jwk_t *key;
};

struct jwks {
    _Atomic uint32_t refs;
    struct arena arena;
    size_t count;
    struct jwks_key items[JWKS_KEYS_MAX];
};

/* Whether it is base64url without padding. cjose aborts on a misplaced "=". */
static bool jwt_is_digits(struct str text)
{
    for (size_t i = 0; i < text.len; i++) {
        char c = text.ptr[i];

        if (!(c >= 'A' && c <= 'Z') && !(c >= 'a' && c <= 'z') &&
            !(c >= '0' && c <= '9') && c != '-' && c != '_') {
            return false;
        }
    }
    return text.len % 4 != 1;
}

/* Splits "header.claims.signature". False: the text has another form. */
static bool jwt_split(struct str text, struct str parts[3])
{
    for (int i = 0; i < 2; i++) {
        const char *dot = memchr(text.ptr, '.', text.len);

        if (dot == NULL || dot == text.ptr) {
            return false;
        }
        parts[i] = str_sub(text.ptr, (size_t)(dot - text.ptr));
        text = str_sub(dot + 1, text.len - parts[i].len - 1);
    }
    parts[2] = text;
    return jwt_is_digits(parts[0]) && jwt_is_digits(parts[1]) &&
           jwt_is_digits(parts[2]);
}

/* Null: the member is missing, or is not a string. */
static struct str jwt_text(const struct jsontree *object, const char *name)
{
    const struct jsontree *member = jsontree_member(object, name);

    return member->kind == JSONTREE_TEXT ? member->text : STR_NULL;
}

static bool jwt_is_allowed(struct str algorithm)
{
    static const char *const allowed[] = {"RS256", "RS384", "RS512",
                                          "PS256", "PS384", "PS512",
                                          "ES256", "ES384", "ES512"};

    for (size_t i = 0; i < ARRAY_COUNT(allowed); i++) {
        if (str_eq(algorithm, str_of(allowed[i]))) {
            return true;
        }
    }
    return false;
}

/* NULL: the digits are not JSON. */
static const struct jsontree *jwt_header(struct str digits, struct arena *arena)
{
    struct jsontree *header = NULL;
    uint8_t *bytes = NULL;
    size_t count = 0;
    cjose_err error;

    if (!cjose_base64url_decode(digits.ptr, digits.len, &bytes, &count,
                                &error)) {
        return NULL;
    }
    if (jsontree_parse(str_sub(bytes, count), arena, &header, NULL) !=
        ERR_NONE) {
        header = NULL;
    }
    cjose_get_dealloc()(bytes);
    return header;
}

enum err jwt_read(struct str text, struct arena *arena, struct jwt *out,
                  struct why *why)
{
    struct str parts[3];
    const struct jsontree *header =
        jwt_split(text, parts) ? jwt_header(parts[0], arena) : NULL;

    if (header == NULL) {
        return why_set(why, ERR_INVALID, "the token is not a JWT");
    }
    *out = (struct jwt){.text = text,
                        .algorithm = jwt_text(header, "alg"),
                        .key_id = jwt_text(header, "kid")};
    if (!jwt_is_allowed(out->algorithm) || parts[2].len == 0) {
        return why_set(why, ERR_INVALID,
                       "the token is not signed with RS256, PS256 or ES256, or "
                       "their 384 or 512 forms");
    }
    if (jsontree_member(header, "crit")->kind != JSONTREE_NULL) {
        return why_set(why, ERR_INVALID,
                       "the token needs an extension (crit), and none is "
                       "supported");
    }
    return ERR_NONE;
}

static bool jwt_verify_with(const struct jwt *jwt, const struct jwks_key *key,
                            struct arena *arena, struct str *claims)
{
    cjose_err error;
    cjose_jws_t *jws;
    uint8_t *bytes = NULL;
    size_t count = 0;
    bool is_verified;

    if (!str_is_null(key->algorithm) &&
        !str_eq(key->algorithm, jwt->algorithm)) {
        return false;
    }
    jws = cjose_jws_import(jwt->text.ptr, jwt->text.len, &error);
    if (jws == NULL) {
        return false;
    }
    is_verified = cjose_jws_verify(jws, key->key, &error) &&
                  cjose_jws_get_plaintext(jws, &bytes, &count, &error);
    if (is_verified) {
        *claims = arena_str(arena, str_sub(bytes, count));
    }
    cjose_jws_release(jws);
    return is_verified;
}

enum err jwt_verify(const struct jwt *jwt, const struct jwks *keys,
                    struct arena *arena, struct str *claims, struct why *why)
{
    bool is_named = !str_is_null(jwt->key_id);
    bool is_found = false;

    for (size_t i = 0; i < keys->count; i++) {
        const struct jwks_key *key = &keys->items[i];

        if (is_named && !str_eq(key->id, jwt->key_id)) {
            continue;
        }
        if (jwt_verify_with(jwt, key, arena, claims)) {
            return ERR_NONE;
        }
        is_found = is_named;
    }
    return is_found ? why_set(why, ERR_DENIED, "the token's signature is wrong")
                    : why_set(why, ERR_NOT_FOUND,
                              "the token is signed with a key that "
                              "security.oauth.jwks does not list");
}

/* A number of a key, without the padding that some issuers add. Empty: it is
 * missing or malformed. */
static struct str jwks_number(const struct jsontree *key, const char *name)
{
    struct str text = jwt_text(key, name);

    while (text.len > 0 && text.ptr[text.len - 1] == '=') {
        text.len--;
    }
    return jwt_is_digits(text) ? text : STR_NULL;
}

/* Null: the key has another type or curve, or lacks a member. */
static struct str jwks_public_json(const struct jsontree *key,
                                   struct arena *arena)
{
    bool is_rsa = str_eq(jwt_text(key, "kty"), STR_LIT("RSA"));
    struct str first = jwks_number(key, is_rsa ? "n" : "x");
    struct str second = jwks_number(key, is_rsa ? "e" : "y");
    struct str curve = jwt_text(key, "crv");

    if (first.len == 0 || second.len == 0) {
        return STR_NULL;
    }
    if (is_rsa) {
        return JSON_PRINT(arena, JSON_WORD("kty", "RSA"), JSON_TEXT("n", first),
                          JSON_TEXT("e", second));
    }
    if (!str_eq(curve, STR_LIT("P-256")) && !str_eq(curve, STR_LIT("P-384")) &&
        !str_eq(curve, STR_LIT("P-521"))) {
        return STR_NULL;
    }
    return JSON_PRINT(arena, JSON_WORD("kty", "EC"), JSON_TEXT("crv", curve),
                      JSON_TEXT("x", first), JSON_TEXT("y", second));
}

static void jwks_add(struct jwks *keys, const struct jsontree *from,
                     struct arena *scratch)
{
    struct str use = jwt_text(from, "use");
    struct str json = jwks_public_json(from, scratch);
    cjose_err error;
    cjose_jwk_t *key;

    if (str_is_null(json) || (use.len > 0 && !str_eq(use, STR_LIT("sig")))) {
        return;
    }
    key = cjose_jwk_import(json.ptr, json.len, &error);
    if (key == NULL) {
        return;
    }
    if (cjose_jwk_get_kty(key, &error) == CJOSE_JWK_KTY_RSA &&
        cjose_jwk_get_keysize(key, &error) < RSA_BITS_MIN) {
        cjose_jwk_release(key);
        return;
    }
    keys->items[keys->count++] = (struct jwks_key){
        .id = arena_str(&keys->arena, jwt_text(from, "kid")),
        .algorithm = arena_str(&keys->arena, jwt_text(from, "alg")),
        .key = key};
}

static struct jwks *jwks_of(const struct jsontree *list, struct arena *scratch)
{
    struct jwks *keys = MEM_NEW(struct jwks);

    keys->refs = 1;
    for (const struct jsontree *at = list->first;
         at != NULL && keys->count < JWKS_KEYS_MAX; at = at->next) {
        jwks_add(keys, at, scratch);
    }
    return keys;
}

enum err jwks_parse(struct str text, struct jwks **out, struct why *why)
{
    struct arena scratch = {0};
    struct jsontree *root;
    enum err err = jsontree_parse(text, &scratch, &root, NULL);

    if (err == ERR_NONE &&
        jsontree_member(root, "keys")->kind == JSONTREE_ARRAY) {
        *out = jwks_of(jsontree_member(root, "keys"), &scratch);
    } else {
        err = why_set(why, ERR_INVALID,
                      "it is not a JSON object with a list \"keys\"; use the "
                      "provider's jwks_uri");
    }
    arena_reset(&scratch);
    return err;
}

size_t jwks_count(const struct jwks *keys)
{
    return keys->count;
}

struct jwks *jwks_ref(struct jwks *keys)
{
    if (keys != NULL) {
        keys->refs++;
    }
    return keys;
}

void jwks_unref(struct jwks *keys)
{
    if (keys == NULL || --keys->refs > 0) {
        return;
    }
    for (size_t i = 0; i < keys->count; i++) {
        cjose_jwk_release(keys->items[i].key);
    }
    arena_reset(&keys->arena);
    mem_free(keys);
}
