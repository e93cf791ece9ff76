/* tm_hash.c - tm.hash: numbers out of text, the same on every machine. */
#include "plugin/tm/tm.h"

#include "base/checksum.h"
#include "base/crc32c.h"
#include "base/digest.h"
#include "base/murmur2.h"
#include "plugin/lua/secret.h"
#include <lauxlib.h>

/* The second argument: how many partitions. MAY_LJMP. */
static int32_t tm_check_count(lua_State *lua)
{
    lua_Integer count = luaL_checkinteger(lua, 2);

    luaL_argcheck(lua, count > 0 && count <= INT32_MAX, 2,
                  "a number of partitions is at least 1");
    return (int32_t)count;
}

static int tm_hash_murmur2(lua_State *lua)
{
    lua_pushinteger(lua, murmur2(tm_check_str(lua, 1)));
    return 1;
}

static int tm_hash_kafka(lua_State *lua)
{
    struct str key = tm_check_str(lua, 1);

    lua_pushinteger(lua, murmur2_partition(key, tm_check_count(lua)));
    return 1;
}

/* Source: librdkafka, rd_kafka_msg_partitioner_consistent(). */
static int tm_hash_librdkafka(lua_State *lua)
{
    struct str key = tm_check_str(lua, 1);

    lua_pushinteger(lua, checksum_crc32(key) % (uint32_t)tm_check_count(lua));
    return 1;
}

static int tm_hash_crc32(lua_State *lua)
{
    lua_pushinteger(lua, checksum_crc32(tm_check_str(lua, 1)));
    return 1;
}

static int tm_hash_crc32c(lua_State *lua)
{
    struct str text = tm_check_str(lua, 1);

    lua_pushinteger(lua, crc32c(0, text.ptr, text.len));
    return 1;
}

static int tm_hash_fnv1a(lua_State *lua)
{
    lua_pushinteger(lua, checksum_fnv1a(tm_check_str(lua, 1)));
    return 1;
}

static int tm_hash_xxh64(lua_State *lua)
{
    uint64_t seed = (uint64_t)luaL_optinteger(lua, 2, 0);

    lua_pushinteger(lua,
                    (lua_Integer)checksum_xxh64(tm_check_str(lua, 1), seed));
    return 1;
}

static int tm_hash_sha256(lua_State *lua)
{
    uint8_t digest[DIGEST_SHA256_BYTES];

    digest_sha256(tm_check_str(lua, 1), digest);
    lua_pushlstring(lua, (const char *)digest, sizeof(digest));
    return 1;
}

static int tm_hash_hmac_sha256(lua_State *lua)
{
    struct str secret = secret_text(lua, 1);
    struct str key = str_is_null(secret) ? tm_check_str(lua, 1) : secret;
    uint8_t digest[DIGEST_SHA256_BYTES];

    digest_hmac_sha256(key, tm_check_str(lua, 2), digest);
    lua_pushlstring(lua, (const char *)digest, sizeof(digest));
    return 1;
}

static const struct tm_function hash_functions[] = {
    {"kafka", tm_hash_kafka, "(key: string, partitions: integer): integer",
     "The partition, from 0, that Kafka's Java client gives a key: "
     "(murmur2(key) & 0x7fffffff) % partitions."},
    {"librdkafka", tm_hash_librdkafka,
     "(key: string, partitions: integer): integer",
     "The partition, from 0, that librdkafka's default partitioner gives a "
     "key: crc32(key) % partitions."},
    {"murmur2", tm_hash_murmur2, "(text: string): integer",
     "MurmurHash2 with the seed of Kafka's Java client, 32 bits without a "
     "sign."},
    {"crc32", tm_hash_crc32, "(text: string): integer",
     "The CRC-32 of zlib, 32 bits without a sign."},
    {"crc32c", tm_hash_crc32c, "(text: string): integer",
     "CRC-32C (Castagnoli), 32 bits without a sign."},
    {"fnv1a", tm_hash_fnv1a, "(text: string): integer",
     "FNV-1a, 32 bits without a sign; its low bits mix the last byte badly."},
    {"xxh64", tm_hash_xxh64, "(text: string, seed?: integer): integer",
     "xxHash, 64 bits: half of its results are negative."},
    {"sha256", tm_hash_sha256, "(text: string): string",
     "SHA-256, 32 bytes; tm.hex.encode() makes them readable."},
    {"hmac_sha256", tm_hash_hmac_sha256,
     "(key: string|tidemark.Secret, text: string): string",
     "HMAC with SHA-256, 32 bytes; the key may be an option of type secret."},
};

const struct tm_module tm_hash = {
    .name = "hash",
    .sentence = "Hashes that are the same on every machine.",
    .functions = hash_functions,
    .count = ARRAY_COUNT(hash_functions),
};
